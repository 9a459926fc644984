//! The one judge. It decides a bound on a comparison, and names what else than the interval has decided it.

use std::fmt;

use evidence::{Comparison, Crashes, Metric, Ratio};
use records::Ops;

use crate::bound::{Bound, BoundVerdict};
use crate::check::Check;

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
    /// The interval lies on one side of the bound, but this check objects.
    Check(Check),
    /// A percentile has only the first number of requests, and needs the second.
    TooFewRequests([u64; 2]),
    /// An outage lasted until the end of the load, so its length is unknown.
    UnendedOutage,
    /// A request was still waiting when its phase ended, so its latency is unknown.
    UnendedRequest,
    /// A CPU budget paused a healthy server in this share of its periods.
    Paused(f64),
}

/// Judges bounds on a metric for the operations `op`, or else for the total and each kind.
pub fn judge(
    comparison: Comparison<'_>,
    metric: &Metric,
    op: Option<Ops>,
    bounds: &[Bound],
) -> Judgement {
    let checks = applied(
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
            ratio.and_then(|ratio| reason(bound, ratio, metric)),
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
pub(crate) fn applied(
    metric: &Metric,
    op: Option<Ops>,
    bounds: &[Bound],
    kinds: &[Ops],
    is_absolute: bool,
) -> Vec<(Ops, Bound)> {
    let is_by_kind = metric.is_by_kind() && !(is_absolute && metric.more_is_better());
    let of_bound = |&bound: &Bound| {
        let ops = match op {
            None if bound.limits_harm(metric) && is_by_kind => kinds.to_vec(),
            op => vec![op.unwrap_or(Ops::All)],
        };
        ops.into_iter().map(move |ops| (ops, bound))
    };
    bounds.iter().flat_map(of_bound).collect()
}

fn reason(bound: Bound, ratio: Ratio, metric: &Metric) -> Option<Reason> {
    match Check::judge(bound, &ratio) {
        _ if ratio.interval.is_none() => Some(Reason::SingleValue),
        (_, Some(check)) => Some(Reason::Check(check)),
        (BoundVerdict::Undecided, _)
            if *metric == Metric::Outage && ratio.count > 1 && ratio.range.1.is_infinite() =>
        {
            Some(Reason::UnendedOutage)
        }
        (BoundVerdict::Undecided, _)
            if *metric == Metric::Max && ratio.range.1.is_infinite() && ratio.count > 1 =>
        {
            Some(Reason::UnendedRequest)
        }
        (BoundVerdict::Undecided, _) => ratio.too_few_requests().map(Reason::TooFewRequests),
        _ => None,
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
            Reason::UnendedOutage => f.write_str("an outage was not over when the load ended"),
            Reason::UnendedRequest => {
                f.write_str("a request was still waiting when its phase ended")
            }
            Reason::Paused(share) => write!(
                f,
                "its CPU budget paused a healthy server in {:.0} % of the periods, so the test bed set the pace; use \
                 fewer clients, or slower links (`machine.link_latency`)",
                100.0 * share
            ),
            Reason::SingleValue => f.write_str("a single value has no interval"),
            Reason::Check(check) => check.fmt(f),
            Reason::TooFewRequests([found, needed]) => write!(
                f,
                "this rests on only {found} requests, but this percentile needs {needed}, so \
                 lengthen the phases or raise the load"
            ),
        }
    }
}
