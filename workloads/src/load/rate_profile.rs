use vocab::units::Span;

use crate::spec::RateChange;

/// Steps and ramps of a rate, as a change of the time scale. Times are nanoseconds.
#[derive(Debug)]
pub(super) struct RateProfile(Vec<RateSegment>);

/// A period in which the rate is constant or changes linearly.
#[derive(Debug, Clone, Copy)]
struct RateSegment {
    start: f64,
    /// The time that all earlier requests would take at the initial rate.
    before: f64,
    /// The rate at the start of the segment, as a multiple of the initial rate. It grows by `slope` per nanosecond.
    factor: f64,
    slope: f64,
}

impl RateSegment {
    fn followed_by(self, start: f64, factor: f64, slope: f64) -> RateSegment {
        let length = start - self.start;
        let before = self.before + length * (self.factor + self.slope * length / 2.0);
        RateSegment {
            start,
            before,
            factor,
            slope,
        }
    }
}

impl RateProfile {
    pub(super) fn new(changes: &[RateChange]) -> RateProfile {
        let nanos = |span: Span| span.as_secs_f64() * 1e9;
        let mut last = RateSegment {
            start: 0.0,
            before: 0.0,
            factor: 1.0,
            slope: 0.0,
        };
        let mut segments = vec![last];
        for change in changes {
            let (at, over, to) = (
                nanos(change.at),
                change.over.map_or(0.0, nanos),
                change.to.ratio(),
            );
            let ramp = last.followed_by(at, last.factor, (to - last.factor) / over.max(1.0));
            last = ramp.followed_by(at + over, to, 0.0);
            segments.extend([ramp, last]);
        }
        RateProfile(segments)
    }

    /// Maps the due time `even` at a constant rate to the due time under this profile.
    pub(super) fn moment(&self, even: f64) -> f64 {
        let RateSegment {
            start,
            before,
            factor,
            slope,
        } = self.0[self.0.partition_point(|segment| segment.before <= even) - 1];
        // Solves factor * t + slope * t^2 / 2 = rest, in the form that also holds without a slope.
        let rest = even - before;
        start + 2.0 * rest / (factor + (factor * factor + 2.0 * slope * rest).max(0.0).sqrt())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_second_gets_its_rate() {
        let changes = r#"[{"at": "1s", "to": "3x"}, {"at": "2s", "to": "1x", "over": "2s"}]"#;
        let profile = RateProfile::new(&serde_json::from_str::<Vec<_>>(changes).unwrap());
        let mut seconds = [0; 5];
        for request in 0..900 {
            seconds[(profile.moment((f64::from(request) + 0.5) * 1e7) / 1e9) as usize] += 1;
        }
        assert_eq!(seconds, [100, 300, 250, 150, 100]);
    }
}
