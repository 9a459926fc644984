//! The one judge. It decides a bound on a comparison, and names what else than the interval has decided it.

use std::fmt;

use evidence::{Comparison, Crashes, Metric, Outlasting, Ratio, Weakness};
use records::Ops;

use crate::bound::{Bound, BoundVerdict};

/// The verdict on a metric of a comparison.
#[derive(Debug, Clone, PartialEq)]
pub struct Judgement {
    /// Whether the bounds are kept.
    pub verdict: BoundVerdict,
    /// The operations with the worst verdict. This is the total, unless one kind has a worse one.
    pub ops: Ops,
    /// Their ratio, or `None` if nothing could be compared.
    pub ratio: Option<Ratio>,
    /// What a reader cannot tell from that ratio's interval.
    pub reason: Option<Reason>,
}

/// Why a verdict is not simply what its interval shows. It is displayed as a clause.
#[derive(Debug, Clone, PartialEq)]
pub enum Reason {
    /// The subject crashed, which breaks every bound.
    Crashed(Crashes),
    /// The reference crashed, so its other trials are no fair sample.
    ReferenceCrashed(Crashes),
    /// There is no interval.
    SingleValue,
    /// Other work on the machines could explain the result.
    Disturbed,
    /// A percentile has only the first number of requests, and needs the second.
    TooFewRequests([u64; 2]),
    /// The parts of a trial with windows disagree.
    Windows(Outlasting),
    /// An outage lasted until the end of its phase, so its length is unknown.
    UnendedOutage,
    /// The samples may flatter the system.
    Weak(Weakness),
    /// This many values decide without their interval.
    ClearCase(usize),
}

/// Judges bounds on a metric for the operations `op`, or else for the total and each kind.
pub fn judge(
    comparison: Comparison<'_>,
    metric: &Metric,
    op: Option<Ops>,
    bounds: &[Bound],
) -> Judgement {
    let checks = checks(
        metric,
        op,
        bounds,
        &comparison.kinds(),
        comparison.is_absolute(),
    )
    .into_iter();
    let found = checks.map(|(ops, bound)| (ops, bound, comparison.ratio(metric, ops)));
    let Some((ops, bound, ratio)) = found
        .rev()
        .max_by_key(|(_, bound, ratio)| bound.judge(*ratio))
    else {
        return Judgement::OPEN;
    };
    let (verdict, reason) = match comparison.crashes() {
        [_, Some(crashes)] => (
            BoundVerdict::Undecided,
            Some(Reason::ReferenceCrashed(crashes)),
        ),
        [Some(crashes), None] => (BoundVerdict::Outside, Some(Reason::Crashed(crashes))),
        [None, None] => (
            bound.judge(ratio),
            ratio.and_then(|ratio| reason(bound, ratio, metric, comparison.doubt(metric, ops))),
        ),
    };
    Judgement {
        verdict,
        ops,
        ratio,
        reason,
    }
}

/// Pairs each bound with the operations among `kinds` that must keep it. A bound that limits harm applies to every kind of
/// operation, whereas a bound that demands harm applies only to the total. So does an absolute throughput.
pub(crate) fn checks(
    metric: &Metric,
    op: Option<Ops>,
    bounds: &[Bound],
    kinds: &[Ops],
    is_absolute: bool,
) -> Vec<(Ops, Bound)> {
    let is_by_kind = metric.suits_windows() && !(is_absolute && metric.more_is_better());
    let of_bound = |&bound: &Bound| {
        let ops = match op {
            None if bound.limits_harm(metric) && is_by_kind => kinds.to_vec(),
            op => vec![op.unwrap_or(Ops::All)],
        };
        ops.into_iter().map(move |ops| (ops, bound))
    };
    bounds.iter().flat_map(of_bound).collect()
}

fn reason(
    bound: Bound,
    ratio: Ratio,
    metric: &Metric,
    doubt: Option<Outlasting>,
) -> Option<Reason> {
    match bound.judge(Some(ratio)) {
        _ if ratio.interval.is_none() => Some(Reason::SingleValue),
        BoundVerdict::Undecided
            if *metric == Metric::Outage && ratio.count > 1 && ratio.range.1.is_infinite() =>
        {
            Some(Reason::UnendedOutage)
        }
        BoundVerdict::Undecided => bound
            .is_vetoed(ratio)
            .then_some(Reason::Disturbed)
            .or(ratio.too_few_requests().map(Reason::TooFewRequests))
            .or(doubt.map(Reason::Windows))
            .or(bound
                .withheld_by(ratio)
                .map(|possible| Reason::Weak(possible.weakness))),
        _ => bound
            .is_clear_case(ratio)
            .then_some(Reason::ClearCase(ratio.count)),
    }
}

impl Judgement {
    /// The judgement without any evidence.
    pub(crate) const OPEN: Judgement = Judgement {
        verdict: BoundVerdict::Undecided,
        ops: Ops::All,
        ratio: None,
        reason: None,
    };

    /// The crashes that have decided the verdict, whatever the ratio is.
    pub fn crashes(&self) -> Option<&Crashes> {
        match &self.reason {
            Some(Reason::Crashed(crashes) | Reason::ReferenceCrashed(crashes)) => Some(crashes),
            _ => None,
        }
    }

    /// Returns a suffix such as ` for read requests` if one kind of operation decided the verdict, and otherwise an empty string.
    pub fn for_kind(&self) -> String {
        match self.ops {
            Ops::All => String::new(),
            kind => format!(" for {kind} requests"),
        }
    }

    /// Returns the reason as a suffix that begins with a semicolon, or an empty string.
    pub fn remark(&self) -> String {
        self.reason
            .iter()
            .map(|reason| format!("; {reason}"))
            .collect()
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::Crashed(crashes) => crashes.fmt(f),
            Reason::ReferenceCrashed(crashes) => write!(f, "the reference {crashes}"),
            Reason::UnendedOutage => f.write_str("an outage was not over when the phase ended"),
            Reason::SingleValue => f.write_str("a single value has no interval"),
            Reason::Disturbed => f.write_str(
                "the machines were not quiet, and disturbed one phase so much more than the \
                 other that this could be the cause",
            ),
            Reason::TooFewRequests([found, needed]) => write!(
                f,
                "this rests on only {found} requests, but this percentile needs {needed}, so \
                 lengthen the phases or raise the load"
            ),
            Reason::Windows(doubt) if doubt.needs_trials() => write!(
                f,
                "{doubt}, so deciding it takes whole trials, which need a longer time limit"
            ),
            Reason::Windows(doubt) => write!(f, "{doubt}, so deciding it takes more holds"),
            Reason::Weak(Weakness::UnevenBaseline) => f.write_str(
                "the service dipped in the baseline, which makes the fault look milder, so \
                 lengthen `phases.warmup` or `phases.baseline`",
            ),
            Reason::Weak(Weakness::RisingBaseline) => f.write_str(
                "the system seemed to be getting faster in the baseline, which makes the fault \
                 look milder, so lengthen `phases.warmup`",
            ),
            Reason::Weak(Weakness::ShortBaseline) => f.write_str(
                "the baseline is too short or too noisy to rule out permanent harm, so lengthen \
                 `phases.baseline`",
            ),
            Reason::Weak(Weakness::FewHolds) => f.write_str(
                "the holds were too noisy to prove it for a lasting fault, so deciding it takes \
                 more holds",
            ),
            Reason::ClearCase(count) => write!(
                f,
                "this is decided because all {count} values are far from the bound"
            ),
        }
    }
}
