//! An audit, whose findings are derived again from its trials.

use results::audit::{Audit, Coverage, Harm};
use results::stats::Cause;

use crate::support::{Records, snapshot};

/// The tutorial's store needs only one follower, so late packets of the other do no harm. But it holds a lock while it sends to
/// both, so a full connection slows every write down, which a dead follower does not.
#[test]
fn an_audit_tells_a_weakness_from_a_harmless_fault() {
    let records = Records::of("audit-backlog").with_stand_in("python3");
    // The recorded trials have used up this time limit, so no further one can start.
    let text = records.depbench(&["audit", "--resume=.", "--within=1s", "--quiet"], 1);
    let audit: Audit = serde_json::from_str(&records.read("audit.json")).unwrap();
    let found = Vec::from_iter(audit.scenarios.iter().map(|scenario| {
        let findings = scenario.findings.iter();
        let findings = Vec::from_iter(findings.map(|finding| (finding.harm, finding.cause)));
        (scenario.id.as_str(), findings)
    }));
    let weakness = (Harm::Slowdown, Some(Cause::BlockedSender));
    assert_eq!(
        found,
        [
            ("follower-packets-late", vec![]),
            ("follower-backlog", vec![weakness])
        ]
    );
    assert_eq!(audit.scenarios[0].coverage, Coverage::Complete);
    snapshot::assert_text(&records, "terminal", &text);
    snapshot::assert_files(
        &records,
        &["audit.json", "summary.md", "junit.xml", "report.html"],
    );
}
