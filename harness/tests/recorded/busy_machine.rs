//! Short runs on two very busy cores, whose answers must still say only what was measured.

use std::collections::HashMap;
use std::fs;

use crate::support::{Records, assert_within};

/// Returns the answer on one line.
fn answer(records: &Records) -> String {
    let said = records.depbench(&["report", "."], 0);
    Vec::from_iter(said.split_whitespace()).join(" ")
}

/// Returns the ratio of a metric during the fault, once it is confirmed by the two values beside it.
fn ratio(records: &Records, metric: &str) -> f64 {
    let summary = records.read("summary.csv");
    let mut rows = csv::Reader::from_reader(summary.as_bytes())
        .into_deserialize::<HashMap<String, String>>()
        .map(Result::unwrap);
    let row = rows.find(|row| row["phase"] == "fault").unwrap();
    let [ratio, value, baseline] = ["", "_value", "_baseline"]
        .map(|end| row[&format!("{metric}_ratio{end}")].parse::<f64>().unwrap());
    assert_within(value / baseline / ratio, 0.999..1.001);
    ratio
}

/// The p99 rose 3, 14 and 9 times in the three trials.
#[test]
fn a_noisy_control_changes_no_ratio() {
    let records = Records::of("noisy-control");
    answer(&records);
    let with_control = ratio(&records, "p99");
    assert_within(with_control, 6.5..8.0);
    fs::remove_dir_all(records.path().join("trials/etcd,control=1")).unwrap();
    answer(&records);
    assert_eq!(ratio(&records, "p99"), with_control);
}

/// The trial with a usual baseline kept 0.056 of its throughput.
#[test]
fn a_low_baseline_does_not_turn_a_loss_into_a_gain() {
    let records = Records::of("low-baseline");
    let said = answer(&records);
    assert!(
        said.contains("1 of 2 trials left out for a low baseline"),
        "{said}"
    );
    assert_within(ratio(&records, "rps"), 0.05..0.06);
}

/// The first trials of the two builds kept 0.64 and 0.62.
#[test]
fn builds_are_not_contrasted_without_a_difference() {
    let said = answer(&Records::of("two-alike-builds"));
    assert!(
        said.contains("No difference") && !said.contains(", while "),
        "{said}"
    );
}

/// etcd served every request.
#[test]
fn only_the_system_that_failed_requests_is_said_to() {
    let said = answer(&Records::of("one-system-fails-requests"));
    assert!(
        said.contains(
            "mystore (unknown durability) was 11.0 %, and that of etcd (synced writes) was 0 %"
        ),
        "{said}"
    );
}

/// Requests take 40 ms at first and 80 ms later, without any fault. The fault adds 20 ms, so it leaves 0.8 of the throughput.
#[test]
fn disturbed_controls_still_show_that_a_system_slows_by_itself() {
    let records = Records::of("slows-by-itself");
    let said = answer(&records);
    assert!(said.starts_with("UNDECIDED"), "{said}");
    assert_within(ratio(&records, "rps"), 0.39..0.42);
    assert!(
        records
            .read("summary.md")
            .contains("changed by itself to 0.52 times")
    );
}

/// Two trials kept half of their throughput, and two had none.
#[test]
fn a_headline_counts_the_trials_that_were_not_served() {
    let records = Records::of("half-not-served");
    let said = answer(&records);
    assert!(
        said.starts_with("UNDECIDED")
            && said.contains("times normal (2 of its 4 trials were not served)."),
        "{said}"
    );
    let compared = records.depbench(&["compare", ".", "."], 2);
    assert!(
        compared.contains("(2 of 4 trials not served)"),
        "{compared}"
    );
}
