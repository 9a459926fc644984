//! `depbench bench faults`.

use std::fs;

use crate::support::lab::Lab;

/// Returns the arguments that benchmark one type of fault and write the table to `csv`.
fn bench<'a>(kind: &'a str, hold: &'a str, csv: &'a str) -> [&'a str; 8] {
    [
        "bench", "faults", "--hold", hold, "--type", kind, "--csv", csv,
    ]
}

#[test]
fn compares_requested_and_measured_severities() {
    let Some(lab) = Lab::as_root("fidelity").map(Lab::alone) else {
        return;
    };
    let csv = lab.path().join("fidelity.csv");
    let ended = lab
        .depbench(&bench("net.partition", "200ms", csv.to_str().unwrap()))
        .end();
    ended
        .expect(0)
        .says(&["0 not measured", "saturated group", "waiting group"])
        .never_says(&["not measured:"]);
    let lines = fs::read_to_string(&csv).unwrap();
    let lines: Vec<&str> = lines.lines().collect();
    assert!(lines[0].starts_with("fault,beside,quantity,unit,asked,got,"));
    // A partition drops all packets, however busy the machine is.
    let cut = lines.iter().find(|line| line.starts_with("net.partition"));
    assert!(cut.unwrap().contains(",100.000,"), "{lines:?}");
    // Four pairs of windows decide nothing, but a partition that hit either group would leave it almost no throughput.
    let throughputs = lines
        .iter()
        .filter_map(|line| line.split_once("bystander_throughput,x,1.000,"));
    let ratios = Vec::from_iter(
        throughputs.map(|(_, rest)| rest.split(',').next().unwrap().parse::<f64>().unwrap()),
    );
    assert!(
        ratios.len() == 2 && ratios.iter().all(|ratio| *ratio > 0.3),
        "{lines:?}"
    );
    assert_eq!(lines.len(), 6, "{lines:?}");
    let wrong = ["bench", "faults", "--type", "net.partitoin"];
    let ended = lab.depbench(&wrong).end();
    ended.expect(3).says(&["did you mean `net.partition`"]);
}

#[test]
fn reports_partial_results_when_interrupted() {
    let Some(lab) = Lab::as_root("fidelity-cut") else {
        return;
    };
    let csv = lab.path().join("fidelity.csv");
    let mut bench = lab.depbench(&bench("process.pause", "5s", csv.to_str().unwrap()));
    bench.until("process.pause", 1);
    let ended = bench.interrupt();
    ended.expect(130).says(&["| fault", "interrupted, "]);
    let measured = fs::read_to_string(&csv).unwrap().lines().count() - 1;
    assert!((1..3).contains(&measured), "{measured}");
    let nodes = fs::read_dir(lab.state().join("nodes"))
        .into_iter()
        .flatten();
    assert_eq!(nodes.count(), 0);
    let healed = lab.depbench(&["heal"]).end();
    healed.expect(0).says(&["nothing to heal"]);
}
