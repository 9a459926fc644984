//! The lines of the live view. They are redrawn above the bar, so the terminal keeps its mode, and no exit can leave it unusable.

use std::collections::{BTreeMap, VecDeque};

use results::Metric;
use results::answer::wrapped;
use results::{EventKind, SampleScope};
use vocab::ids::{FaultName, NodeName, Phase, Role};
use vocab::terminal::escape_control;
use vocab::time::Monotonic;

use crate::trial::TrialUpdate;

/// The number of seconds that fit into a terminal of 80 columns.
const SECONDS_SHOWN: usize = 54;
const COLUMNS: usize = SECONDS_SHOWN + 24;
const LEVELS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// The state of the trial that is running.
#[derive(Default)]
pub(super) struct Dashboard {
    seconds: VecDeque<Second>,
    nodes: BTreeMap<NodeName, NodeRow>,
}

/// The clients' results for one second.
pub(super) struct Second {
    pub(super) phase: Phase,
    pub(super) rps: f64,
    pub(super) p99: Option<f64>,
    pub(super) errors: u64,
}

#[derive(Default)]
struct NodeRow {
    role: Option<Role>,
    /// The time of the node's last sample, and its CPU time in that sample.
    sampled: Option<(Monotonic, u64)>,
    /// The CPU usage, where 1 is one full CPU.
    cpu: Option<f64>,
    faults: BTreeMap<FaultName, String>,
}

impl Dashboard {
    pub(super) fn add(&mut self, second: Second) {
        if self.seconds.len() == SECONDS_SHOWN {
            self.seconds.pop_front();
        }
        self.seconds.push_back(second);
    }

    pub(super) fn update(&mut self, update: &TrialUpdate<'_>) {
        match update {
            TrialUpdate::Roles(roles) => roles
                .iter()
                .for_each(|(node, role)| self.row(node).role = *role),
            TrialUpdate::Sample(sample)
                if sample.usage.scope == SampleScope::Node
                    && sample.usage.node.as_str() != "hub" =>
            {
                let (row, now) = (
                    self.row(&sample.usage.node),
                    sample.usage.cpu_ns.map(|used| (sample.at, used)),
                );
                let share = |(before, now): ((Monotonic, u64), (Monotonic, u64))| {
                    Some(
                        now.1.checked_sub(before.1)? as f64
                            / now.0.since(before.0).as_nanos().max(1) as f64,
                    )
                };
                row.cpu = row.sampled.zip(now).and_then(share);
                row.sampled = now;
            }
            TrialUpdate::Event { event, .. } => match (event.kind, &event.node, &event.fault) {
                (EventKind::FaultEffective, Some(node), Some(fault)) => drop(
                    self.row(node)
                        .faults
                        .insert(fault.clone(), event.detail.clone()),
                ),
                (EventKind::FaultCleared, Some(node), Some(fault)) => {
                    self.row(node).faults.remove(fault);
                }
                _ => {}
            },
            _ => {}
        }
    }

    fn row(&mut self, node: &NodeName) -> &mut NodeRow {
        self.nodes.entry(node.clone()).or_default()
    }

    /// Renders the dashboard. Every line ends with a newline.
    pub(super) fn text(&self) -> String {
        let Some(last) = self.seconds.back() else {
            return String::new();
        };
        let phases: String = self
            .seconds
            .iter()
            .map(|second| {
                if second.phase == Phase::Fault {
                    '━'
                } else {
                    '·'
                }
            })
            .collect();
        let p99 = last.p99.map_or("-".to_owned(), |p99| Metric::P99.show(p99));
        let mut lines = vec![
            "─".repeat(COLUMNS),
            format!("phase      {:>11}  {phases}", last.phase.to_string()),
            format!(
                "throughput {:>11}  {}",
                Metric::Throughput.show(last.rps),
                self.sparkline(|second| second.rps)
            ),
            format!(
                "p99        {p99:>11}  {}",
                self.sparkline(|second| second.p99.unwrap_or(0.0))
            ),
            format!(
                "errors     {:>11}  {}",
                last.errors,
                self.sparkline(|second| second.errors as f64)
            ),
        ];
        for (name, row) in &self.nodes {
            let role = row.role.map(|role| role.to_string()).unwrap_or_default();
            let cpu = row
                .cpu
                .map_or("-".to_owned(), |cpu| format!("{:.0} %", cpu * 100.0));
            lines.push(format!("{:<13} {role:>8}  CPU {cpu:>5}", name.as_str()));
            for (name, detail) in &row.faults {
                let text = escape_control(&format!("  {name}: {detail}"));
                lines.push(wrapped(&text, COLUMNS).trim_end().to_owned());
            }
        }
        lines.join("\n") + "\n"
    }

    /// Renders a sparkline that is scaled from zero, which is blank, to the highest value.
    fn sparkline(&self, value: fn(&Second) -> f64) -> String {
        let highest = self.seconds.iter().map(value).fold(0.0, f64::max);
        let level = |value: f64| {
            if value > 0.0 {
                LEVELS[(value / highest * 7.0).round() as usize]
            } else {
                ' '
            }
        };
        self.seconds.iter().map(value).map(level).collect()
    }
}
