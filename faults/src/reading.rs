use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// One measurement of a probe.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Reading {
    /// The quantity that was measured.
    pub probe: Probe,
    /// The measured value, in [`Probe::unit`].
    pub value: f64,
}

/// A quantity that shows whether a fault has an effect. Rates, shares and counts cover the time since the fault was
/// last prepared, injected or cleared.
///
/// Probes that several faults use are in [`crate::probes`], and the others are in the file of their fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Probe {
    name: &'static str,
    unit: &'static str,
}

impl Probe {
    /// Creates a probe from its name in result files, such as `cpu_share`, and its unit.
    pub(crate) const fn new(name: &'static str, unit: &'static str) -> Probe {
        Probe { name, unit }
    }

    /// A count whose name is only known at run time.
    pub(crate) fn counting(name: String) -> Probe {
        Probe::new(kept(name), "")
    }

    /// The name in files: `cpu_share`.
    pub fn name(self) -> &'static str {
        self.name
    }

    /// The unit of its values.
    pub fn unit(self) -> &'static str {
        self.unit
    }

    /// A reading of this quantity.
    pub fn reading(self, value: f64) -> Reading {
        Reading { probe: self, value }
    }
}

impl Serialize for Probe {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        [self.name, self.unit].serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Probe {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Probe, D::Error> {
        let [name, unit] = <[String; 2]>::deserialize(deserializer)?.map(kept);
        Ok(Probe { name, unit })
    }
}

/// Interns a name or unit that an agent sent, for the lifetime of this process.
fn kept(text: String) -> &'static str {
    static KEPT: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut all = KEPT.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = all.get(text.as_str()) {
        return known;
    }
    let new: &'static str = text.leak();
    all.insert(new);
    new
}

impl fmt::Display for Reading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Probe { name, unit } = self.probe;
        write!(f, "{name} {:.3}{unit}", self.value)
    }
}

/// The value of one quantity among readings.
pub(crate) fn value(readings: &[Reading], probe: Probe) -> Option<f64> {
    let found = readings.iter().find(|reading| reading.probe == probe);
    found.map(|reading| reading.value)
}

/// Returns the seconds since `start`. The result is never zero, so it is safe to divide by.
pub(crate) fn seconds_since(start: Instant) -> f64 {
    start.elapsed().as_secs_f64().max(1e-3)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::probes::CPU_SHARE;

    #[test]
    fn a_deserialized_reading_equals_the_original() {
        let text = serde_json::to_string(&CPU_SHARE.reading(5.5)).unwrap();
        let reading: Reading = serde_json::from_str(&text).unwrap();
        assert_eq!(reading, CPU_SHARE.reading(5.5));
        assert_eq!(reading.to_string(), "cpu_share 5.500%");
    }
}
