use std::fmt;

use faults::bench::FidelityCase;
use results::table::thousands;

/// The result of one case.
#[derive(Debug)]
pub(super) struct CaseResult {
    pub(super) case: FidelityCase,
    /// The measured value, or the reason why there is none.
    pub(super) got: Result<MeasuredValue, String>,
    /// The machine's load average at the end, as far as it is known.
    pub(super) load: Option<f64>,
}

/// A measured value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct MeasuredValue {
    /// The value in the unit of the probe.
    pub(super) value: f64,
    /// The number of echoes that were counted, or 1 for a single measurement.
    pub(super) draws: u32,
}

/// Whether the measured value is within the tolerance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Judgement {
    Inside,
    Outside,
    NotMeasured,
}

impl Judgement {
    pub(super) const ALL: [Judgement; 3] = [
        Judgement::Inside,
        Judgement::Outside,
        Judgement::NotMeasured,
    ];
}

impl CaseResult {
    /// Returns whether the measured value is within the tolerance.
    pub(super) fn judgement(&self) -> Judgement {
        let (asked, tolerance) = (self.case.asked, self.case.tolerance());
        match &self.got {
            Ok(got) if tolerance.holds(asked, got.value, f64::from(got.draws)) => Judgement::Inside,
            Ok(_) => Judgement::Outside,
            Err(_) => Judgement::NotMeasured,
        }
    }

    /// Returns why the value is not within the tolerance, as far as that is known; empty if it is.
    pub(super) fn reason(&self) -> String {
        match (&self.got, self.judgement()) {
            (_, Judgement::Inside) => String::new(),
            (Err(reason), _) => reason.clone(),
            (Ok(_), _) if !self.case.note.is_empty() => self.case.note.to_owned(),
            (Ok(_), _) => match self.load {
                Some(load) => {
                    format!("no known limitation explains this; the load average was {load:.1}")
                }
                None => "no known limitation explains this".to_owned(),
            },
        }
    }

    /// Formats the result as cells of a table.
    pub(super) fn cells(&self) -> [String; 7] {
        let probe = self.case.measure.probe();
        let got = match &self.got {
            Ok(got) => with_unit(got.value, probe.unit()),
            Err(_) => String::new(),
        };
        let reason = self.reason();
        let judgement = if reason.is_empty() {
            self.judgement().to_string()
        } else {
            format!("{}: {reason}", self.judgement())
        };
        [
            format!("`{}`", self.case.fault),
            self.case.beside.to_string(),
            probe.name().to_owned(),
            with_unit(self.case.asked, probe.unit()),
            got,
            self.case.tolerance().to_string(),
            judgement,
        ]
    }
}

/// Formats a value and its unit, with enough digits for the tolerances.
fn with_unit(value: f64, unit: &str) -> String {
    let number = if value.abs() >= 1000.0 {
        thousands(value)
    } else {
        format!("{value:.2}")
    };
    format!("{number} {unit}").trim_end().to_owned()
}

impl fmt::Display for Judgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Judgement::Inside => "inside",
            Judgement::Outside => "outside",
            Judgement::NotMeasured => "not measured",
        })
    }
}

impl fmt::Display for CaseResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [fault, beside, quantity, asked, got, tolerance, judgement] = self.cells();
        write!(
            f,
            "{fault:<43} {beside:<13} {quantity:<21} {asked:>14} {got:>14}  {tolerance:<21} {judgement}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(got: Result<f64, String>, note: &'static str) -> CaseResult {
        let case = faults::bench::cases().find(|case| case.fault == "disk.throughput=128KB/s");
        CaseResult {
            case: FidelityCase {
                note,
                ..*case.unwrap()
            },
            got: got.map(|value| MeasuredValue { value, draws: 1 }),
            load: Some(7.25),
        }
    }

    #[test]
    fn results_within_tolerance_need_no_reason() {
        let inside = line(Ok(130e3), "a note");
        assert_eq!(inside.judgement(), Judgement::Inside);
        assert_eq!(inside.reason(), "");
        assert_eq!(line(Ok(160e3), "a note").reason(), "a note");
        let unknown = line(Ok(160e3), "").reason();
        assert!(unknown.contains("load average was 7.2"), "{unknown}");
        let failed = line(Err("no disk".to_owned()), "a note");
        assert_eq!(failed.judgement(), Judgement::NotMeasured);
        assert_eq!(failed.reason(), "no disk");
    }

    #[test]
    fn formats_numbers_readably() {
        let cells = line(Ok(130_123.4), "").cells();
        assert_eq!(cells[3..5], ["128,000 B/s", "130,123 B/s"]);
        assert_eq!(with_unit(0.5, "%"), "0.50 %");
    }
}
