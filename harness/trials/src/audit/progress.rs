//! Prints what an audit has learned and found so far, and which trial is next.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;

use results::audit::Audit;
use vocab::terminal::print_error;

use super::assessment::{Purpose, Wanted};
use super::evidence::Evidence;
use super::scenario::in_words;
use crate::run::minutes;

/// A progress printer. It remembers its output, because each step passes it the whole state of the audit.
#[derive(Default)]
pub(super) struct Progress(RefCell<BTreeSet<String>>);

impl Progress {
    pub(super) fn show_invalid(&self, evidence: &Evidence) {
        for (cell, trials) in &evidence.0 {
            for (number, (_, reason)) in trials
                .iter()
                .filter_map(|trial| Some((trial.number, trial.invalid.as_ref()?)))
            {
                let line = format!(
                    "       Trial {number} of {cell} is invalid: {}",
                    reason
                        .lines()
                        .next()
                        .unwrap_or_default()
                        .trim_end_matches(':')
                );
                self.once(&line, &line);
            }
        }
    }

    pub(super) fn show(&self, audit: &Audit, next: &[&Wanted], left: Duration) {
        for sentence in &audit.learned {
            self.once(sentence, &format!("       {sentence}"));
        }
        for scenario in &audit.scenarios {
            for finding in &scenario.findings {
                self.once(
                    &finding.file,
                    &format!("       Found: {}", finding.text(scenario)),
                );
            }
        }
        let elapsed = format!("{:>2}:{:02}", audit.seconds / 60, audit.seconds % 60);
        let left = format!(
            "about {} left, unless there are new suspects",
            minutes(left)
        );
        let line = match &Vec::from_iter(next.iter().copied().map(activity))[..] {
            [only] => format!("{elapsed}  {only} ({left})"),
            all => format!(
                "{elapsed}  running {} trials side by side ({left}):\n         {}",
                all.len(),
                all.join("\n         ")
            ),
        };
        self.once(&line, &line);
    }

    fn once(&self, key: &str, line: &str) {
        if self.0.borrow_mut().insert(key.to_owned()) {
            print_error(&format!("{line}\n"));
        }
    }
}

fn activity(Wanted { purpose, cell, .. }: &Wanted) -> String {
    let doing = match purpose {
        Purpose::Learn if cell.id.as_str() == "learn-capacity" => {
            "measuring the highest throughput"
        }
        Purpose::Learn => "learning the system",
        Purpose::Reference => "measuring the reference",
        Purpose::Screen => "testing",
        Purpose::ConfirmSevere | Purpose::Confirm => "confirming a suspicion",
        Purpose::Repeat | Purpose::Recount => "testing again",
        Purpose::FindMildest => "looking for a milder fault",
        Purpose::Vary(_) => "varying the timing",
    };
    format!("{doing} with {}", in_words(cell))
}
