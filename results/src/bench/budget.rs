//! How much of its CPU budget each server used in paired windows. This is the first thing to check when tail latency grows.

use std::collections::BTreeSet;
use std::fmt;

use records::{EventKind, NodeSample, ResultsError, SampleScope, TrialDir, WindowRecord};
use sheet::Sheet;
use vocab::ids::NodeName;

/// Returns a row for each server of a trial, with its usage in the windows without the fault and in those with it.
pub(super) fn budgets(trial: &TrialDir) -> Result<Sheet, ResultsError> {
    let (events, samples) = (trial.events()?, trial.samples()?);
    let windows = trial.windows()?.unwrap_or_default();
    let servers: BTreeSet<&NodeName> = samples
        .iter()
        .filter(|sample| sample.scope == SampleScope::Server)
        .map(|sample| &sample.node)
        .collect();
    let mut sheet = Sheet::new(["server", "without the fault", "with the fault"]);
    for node in servers {
        let is_slow = events.iter().any(|event| {
            event.kind == EventKind::FaultEffective && event.node.as_ref() == Some(node)
        });
        let [free, fault] = BudgetUsage::of(node, &samples, &windows);
        let name = format!("{node}{}", if is_slow { " (slow)" } else { "" });
        sheet.push([name, free.to_string(), fault.to_string()]);
    }
    Ok(sheet)
}

#[derive(Debug, Clone, Copy, Default)]
struct BudgetUsage {
    elapsed_ns: i64,
    cpu_ns: u64,
    periods: u64,
    throttled_periods: u64,
}

impl BudgetUsage {
    /// Returns the usage without and with the fault. The time between two samples counts only if both are in the same window.
    fn of(node: &NodeName, samples: &[NodeSample], windows: &[WindowRecord]) -> [BudgetUsage; 2] {
        let own = samples
            .iter()
            .filter(|sample| sample.scope == SampleScope::Node && sample.node == *node);
        let mut usage = [BudgetUsage::default(); 2];
        for (before, after) in own.clone().zip(own.skip(1)) {
            let has_both =
                |window: &&WindowRecord| window.start <= before.at && after.at < window.end();
            if let Some(window) = windows.iter().find(has_both) {
                usage[usize::from(window.faulty)].add(before, after);
            }
        }
        usage
    }

    fn add(&mut self, before: &NodeSample, after: &NodeSample) {
        let growth = |counter: fn(&NodeSample) -> Option<u64>| {
            let readings = counter(before).zip(counter(after));
            readings.map_or(0, |(before, after)| after.saturating_sub(before))
        };
        self.elapsed_ns += after.at.nanos() - before.at.nanos();
        self.cpu_ns += growth(|sample| sample.cpu_ns);
        self.periods += growth(|sample| sample.periods);
        self.throttled_periods += growth(|sample| sample.throttled_periods);
    }
}

impl fmt::Display for BudgetUsage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.elapsed_ns == 0 {
            return f.write_str("-");
        }
        write!(f, "{:.2} CPUs", self.cpu_ns as f64 / self.elapsed_ns as f64)?;
        if self.periods > 0 {
            let percent = 100.0 * self.throttled_periods as f64 / self.periods as f64;
            write!(f, ", throttled in {percent:.0} % of periods")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use records::WindowSeries;
    use vocab::time::TrialTime;
    use vocab::units::Span;

    use super::*;

    #[test]
    fn only_seconds_inside_one_window_count() {
        let at = |second| TrialTime::default().plus(Span::seconds(second));
        let windows = [(0, false), (3, true)].map(|(start, faulty)| WindowRecord {
            series: WindowSeries::Given,
            pair: Some(1),
            faulty,
            start: at(start),
            length: Span::seconds(3),
            measured: None,
            washout_p99: None,
        });
        let mut samples = Vec::new();
        for second in 0..9_u64 {
            for node in ["s1", "s2"] {
                let mut sample =
                    NodeSample::new(at(second), node.parse().unwrap(), SampleScope::Node);
                // The usage doubles when the fault starts.
                let used = second + second.saturating_sub(3);
                sample.cpu_ns = Some(used * 100_000_000);
                sample.periods = Some(second * 100);
                sample.throttled_periods = Some(used * 10);
                samples.push(sample);
            }
        }
        let usage = BudgetUsage::of(&"s2".parse().unwrap(), &samples, &windows);
        assert_eq!(usage.map(|usage| usage.elapsed_ns), [2_000_000_000; 2]);
        assert_eq!(
            usage.map(|usage| usage.to_string()),
            [
                "0.10 CPUs, throttled in 10 % of periods",
                "0.20 CPUs, throttled in 20 % of periods"
            ]
        );
    }
}
