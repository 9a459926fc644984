//! Builds the experiment that `bench tolerance` runs.

use faults::FaultType;
use serde_json::json;
use targets::TargetSpec;

use super::{OFFERED, ToleranceArgs};

impl ToleranceArgs {
    /// Returns the experiment as JSON, which is valid YAML. Each node has its own CPU budget and disk, so a fault affects only
    /// that node.
    pub(super) fn file(&self, target: &TargetSpec, faults: &[FaultType]) -> String {
        let paired = json!({"windows": self.windows, "on": self.window, "off": self.window});
        let file = json!({
            "name": "tolerance",
            "cluster": {"local": {"servers": self.servers}},
            "targets": [target],
            "workload": {"clients": 256, "find": {"no_queue": {}}, "load": format!("{:.0}%", OFFERED * 100.0)},
            "phases": {"warmup": "3s", "baseline": "5s", "paired": paired, "recovery": "3s"},
            "faults": [{"name": "slow", "type": faults[0], "on": {"role": self.role}}],
            "sweep": {"faults.slow.type": faults},
        });
        format!("{file:#}")
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::super::of_the_papers;
    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        options: ToleranceArgs,
    }

    #[test]
    fn generates_valid_experiments() {
        let faults = of_the_papers();
        for (target, role, servers) in [
            ("depfast-raft", "follower", "3"),
            ("depfast-copilot: {durability: memory}", "pilot", "5"),
        ] {
            let words = [
                "tolerance",
                "--target",
                target,
                "--role",
                role,
                "--servers",
                servers,
            ];
            let Line { options } = Line::try_parse_from(words).unwrap();
            for faults in [&faults[..1], &faults[..]] {
                let text = options.file(&options.targets[0], faults);
                let experiment = experiment::from_text("(tolerance)", text)
                    .unwrap_or_else(|error| panic!("{error}"));
                assert_eq!(experiment.cells.len(), faults.len());
                assert_eq!(experiment.cells[0].target, options.targets[0]);
                assert_eq!(trials::plan::Plan::of(&experiment).searches.len(), 1);
            }
        }
    }
}
