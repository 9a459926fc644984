//! Several audits side by side.

use sheet::Sheet;

use super::{Audit, Coverage, ScenarioResult};

/// Audits, each with the name of its column.
#[derive(Debug)]
pub struct Overview(pub Vec<(String, Audit)>);

impl Overview {
    /// The roles and catalogue entries that any of the audits has, with the leader's before the follower's.
    pub fn rows(&self) -> Vec<(&str, &str)> {
        let mut rows = Vec::new();
        for scenario in self.0.iter().flat_map(|(_, audit)| &audit.scenarios) {
            let row = (scenario.role.as_str(), scenario.entry.as_str());
            if !rows.contains(&row) {
                rows.push(row);
            }
        }
        rows.sort_by_key(|(role, _)| super::role_order(role));
        rows
    }

    /// The worst outcome of a row in each audit, since an entry may have a scenario for each file or follower.
    pub fn outcomes(&self, (role, entry): (&str, &str)) -> Vec<Option<&ScenarioResult>> {
        Vec::from_iter(self.0.iter().map(|(_, audit)| {
            let scenarios = audit.scenarios.iter();
            scenarios
                .filter(|scenario| scenario.role == role && scenario.entry == entry)
                .min_by_key(|scenario| {
                    (
                        scenario.findings.is_empty(),
                        scenario.findings.first().map(|finding| finding.harm),
                        !scenario.has_gap(),
                        scenario.coverage != Coverage::Complete,
                    )
                })
        }))
    }

    /// The outcomes in words, with a column for each audit.
    pub fn sheet(&self) -> Sheet {
        let names = self.0.iter().map(|(name, _)| name.as_str());
        let mut sheet = Sheet::new(["scenario"].into_iter().chain(names));
        for row @ (role, entry) in self.rows() {
            let outcomes = self.outcomes(row).into_iter();
            let words =
                outcomes.map(|worst| worst.map(ScenarioResult::outcome).unwrap_or_default());
            sheet.push([format!("{role}-{entry}")].into_iter().chain(words));
        }
        sheet
    }
}
