//! Adds up the series of a counter. Their plain sum would jump whenever one of them appears, vanishes or restarts.

use super::MetricSeries;

/// The first sum of a counter on one member, plus the increase of each of its series since then.
#[derive(Debug, Default)]
pub struct CounterTotal {
    last: Option<MetricSeries>,
    total: f64,
    skipped_last_page: bool,
}

impl CounterTotal {
    /// Adds the next page and returns the total. The first page that lacks a series yields `None`, because it may be
    /// incomplete.
    pub fn update(&mut self, series: MetricSeries) -> Option<f64> {
        if let Some(last) = &self.last {
            let lacks_series = last.0.keys().any(|labels| !series.0.contains_key(labels));
            self.skipped_last_page = lacks_series && !self.skipped_last_page;
            if self.skipped_last_page {
                return None;
            }
            for (labels, now) in &series.0 {
                self.total += match last.0.get(labels) {
                    Some(before) if now >= before => now - before,
                    // A series that is new or has restarted may have begun at any value, such as an index in a log.
                    _ => 0.0,
                };
            }
        } else {
            self.total = series.sum();
        }
        self.last = Some(series);
        Some(self.total)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn series_that_come_go_or_restart_cause_no_jump() {
        let mut counter = CounterTotal::default();
        for (small, large, total) in [
            ("10", "5000", Some(5010.0)),
            ("20", "", None),
            ("30", "5020", Some(5050.0)),
            ("40", "NaN", None),
            ("50", "", Some(5070.0)),
            ("60", "5050", Some(5080.0)),
            ("3", "5060", Some(5090.0)),
        ] {
            let page = format!("n{{k=\"a\"}} {small}\nn{{k=\"b\"}} {large}\n");
            assert_eq!(
                counter.update(MetricSeries::find("n", &page).unwrap()),
                total,
                "{page}"
            );
        }
    }
}
