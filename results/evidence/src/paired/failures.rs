//! The share of failed requests while the faults are held.

use records::{Ops, WindowSeries};

use super::agreement::LastingEffect;
use super::log::WindowLog;
use super::outlasting::{Gap, Outlasting};
use super::parts::HOLDS;
use super::ratios::failed_share;
use super::sample::Sample;
use crate::metric::Metric;
use crate::ratio::{Looks, Ratio};

impl WindowLog {
    /// The share of failures has no reference, so only the holds and the short windows with the faults must agree.
    pub(super) fn lasting_failures(
        &self,
        ops: Ops,
        of_short: Option<Ratio>,
    ) -> Option<LastingEffect> {
        let holds = || self.after_first_fault(WindowSeries::Held, true);
        let share = |skipped, taken| {
            let seconds = holds()
                .skip(skipped)
                .take(taken)
                .flat_map(|slices| Sample::each(slices, ops));
            failed_share(Vec::from_iter(seconds).iter(), Looks::Once)
        };
        let gap = |share: Ratio, reference: Option<Ratio>| {
            let is_higher = share.interval?.0 > reference?.interval?.1;
            is_higher.then_some(Gap::new(
                &Metric::Errors,
                share.estimate / reference?.estimate,
                1.0,
            ))
        };
        let first = share(0, 1)?;
        let only_once = gap(first, share(1, usize::MAX)).map(Outlasting::FirstHoldOnly);
        let held = only_once.map_or_else(|| share(0, usize::MAX), |_| Some(first))?;
        // Only a hold as a whole shows the requests that an outage at its end left unanswered.
        let whole = failed_share(
            Vec::from_iter(holds().map(|slices| Sample::of(slices, ops))).iter(),
            Looks::Once,
        )?;
        let (low, high) = held.interval?;
        let unanswered = (whole.estimate - held.estimate).max(0.0);
        let range = (low + unanswered, high + unanswered);
        let held = Ratio {
            estimate: held.estimate + unanswered,
            interval: Some(range),
            ..held
        };
        Some(LastingEffect {
            estimate: held.estimate,
            range,
            sides: [HOLDS, &[]],
            hidden_by_holds: (range.1 / held.estimate).max(1.0),
            hidden_by_baseline: 1.0,
            replicated: self
                .paired_ratio(WindowSeries::Held, &Metric::Errors, ops)
                .map(|ratio| (ratio, [HOLDS, &[]])),
            disagreement: only_once.or(gap(held, of_short).map(Outlasting::BuildsUp)),
        })
    }
}
