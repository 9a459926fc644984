//! The answer is the one that was asked for, and a reader can recompute it.

use crate::support::{Records, Run};

fn answer(records: &Records) -> String {
    records.depbench(&["report", "."], 0)
}

fn line<'a>(answer: &'a str, beginning: &str) -> Vec<&'a str> {
    let found = answer.lines().find(|line| line.starts_with(beginning));
    found.map_or_else(Vec::new, |line| line.split_whitespace().collect())
}

/// etcd's logs show a new leader after about 0.6 s with an election timeout of 500 ms, and after 2.5 s with one of 2 s. Both lose the
/// same throughput, because the clients wait 5 s for the dead leader.
#[test]
fn a_killed_leader_is_described_by_the_outage() {
    let run = Run::judge("election-timeouts");
    let said = answer(&run.records);
    assert_eq!(
        said.lines().next().unwrap(),
        "With the leader killed, the longest outage of etcd (election_timeout 2s) was 2.53 s, and that of etcd \
         (election_timeout 500ms) was 0.50 s. No difference in longest outage was shown, because one trial cannot rule out chance."
    );
    assert_eq!(line(&said, "outage"), ["outage", "0.50", "s", "2.53", "s"]);
    run.assert_snapshots();
}

#[test]
fn an_objective_leads_with_its_value_and_its_bound() {
    let records = Records::of("election-timeouts").with("expect", "[errors <= 90%, outage <= 1s]");
    let said = answer(&records);
    let headline = said.lines().next().unwrap();
    assert!(
        headline.starts_with("FAIL") && headline.contains("2s) was 2.53 s"),
        "{said}"
    );
    assert!(
        headline
            .contains("The objective is an outage of at most 1s. Another objective is undecided."),
        "{said}"
    );
}

#[test]
fn equal_verdicts_are_not_contrasted() {
    let records =
        Records::of("known-postgres-first-standby").with("expect", "[{never: needless-election}]");
    let said = answer(&records);
    let headline = said.lines().next().unwrap();
    assert!(headline.contains(", and postgres"), "{said}");
    assert!(!headline.contains("while"), "{said}");
}

/// The only member is 10 ms away, so a median of half a millisecond becomes 10.5 ms.
#[test]
fn a_ratio_is_the_quotient_of_its_row() {
    let run = Run::judge("distant-redis");
    let said = answer(&run.records);
    assert_eq!(line(&said, "p50")[1..6], ["498", "µs", "10.5", "ms", "21x"]);
    let timeline = run.records.read("figures/timeline-redis-1.svg");
    assert!(timeline.contains("Fault: the packets from the leader delayed by 10 ms."));
    run.assert_snapshots();
}

/// Three members have no majority without a slow one. Five have, and lose only because two fifths of the clients use a slow member.
#[test]
fn a_loss_to_the_placement_of_clients_comes_with_its_remedy() {
    let run = Run::judge("two-slow-followers");
    let said = answer(&run.records);
    let remedy = line(&said, "remedy:").join(" ");
    assert!(
        remedy.contains("\"servers 5\"") && !remedy.contains("servers 3"),
        "{said}"
    );
    assert!(
        remedy.contains("--set targets.etcd.endpoints=leader"),
        "{said}"
    );
    let report = run.records.read("report.html");
    assert!(report.contains("normally take 40 % of the requests"));
    run.assert_snapshots();
}

/// The store's reads return what was written. That is no pass unless somebody has asked for it.
#[test]
fn a_linearizable_history_earns_a_pass_only_as_an_objective() {
    let records = Records::of("copilot-far-pilot").with("expect", "[linearizable]");
    let said = answer(&records);
    assert!(
        said.starts_with("PASS") && said.lines().next().unwrap().ends_with("were linearizable."),
        "{said}"
    );
    assert!(!records.read("report.html").contains("has no expectations"));
    let said = answer(&records.with("expect", "[]"));
    assert!(said.starts_with("With"), "{said}");
}

/// The leader stops for 1.8 s, in which only seven requests are due.
#[test]
fn a_rate_that_is_too_low_for_an_outage_is_the_advice() {
    let said = answer(&Records::of("rare-requests"));
    assert!(
        said.starts_with("UNDECIDED") && said.contains("--rate 20/s"),
        "{said}"
    );
    assert!(!said.contains("Measuring for"), "{said}");
}
