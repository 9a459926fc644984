//! Decides whether a system stays slow after its faults.
//!
//! Only the timeline says whether it has recovered. If it has not, this module tells lasting harm from the noise of the machine.

use records::{EventKind, Ops};
use vocab::ids::Phase;

use super::Sighting;
use super::harm::{Harm, Speeds};
use super::period::{Period, Stretch, length, part};
use super::scene::Scene;
use super::symptoms::{GRACE, end_of, undecided, worst};
use super::words::percent;
use crate::metric::Metric;
use crate::scale::{SEVERE_LATENCY, SLOW_LATENCY, SLOW_THROUGHPUT};
use crate::timeline::{Recovery, Series, Shortfall, seconds, served};

/// A busy machine freezes now and then, but hardly so often in one phase.
const MIN_STALLS: usize = 3;

pub(super) fn stays_slow(scene: &Scene<'_>, after: &Stretch) -> Sighting {
    let timeline = &scene.trial.timeline;
    let is_normal_at_end =
        matches!(timeline.rough_recovery(), Recovery::After(_)) && timeline.has_settled();
    let has_recovered = is_normal_at_end && !timeline.has_lasting_shortfall();
    let end = end_of(scene, after);
    let judge = |series: &Series| {
        if Speeds::throughput(scene, series, &end).is_none() {
            undecided(&format!(
                "the load had too few {}s to measure their speed at the end",
                series.noun()
            ))
        } else if !has_recovered {
            lasting_harm(scene, series, after, is_normal_at_end)
        } else {
            Sighting::Absent
        }
    };
    // Starting clients takes the CPU time that the others need to answer in time, so restarts can sustain themselves.
    let is_restarting = scene.trial.events.iter().any(|event| {
        event.kind == EventKind::ClientsBack && event.at.seconds() >= part(after, GRACE, 1.0).start
    });
    match worst(scene.operations.iter().map(judge)) {
        Sighting::Seen(_) if is_restarting => undecided(
            "the service was slow at the end, but depbench was still restarting many clients, which may be the reason; use fewer \
             clients or a longer timeout",
        ),
        sighting => sighting,
    }
}

/// The few seconds at the end may fall into a stall of the machine, so the whole phase has to bear them out.
fn lasting_harm(
    scene: &Scene<'_>,
    series: &Series,
    after: &Stretch,
    is_normal_at_end: bool,
) -> Sighting {
    let (whole, end) = (
        Period::within(scene.trial, after.clone()),
        end_of(scene, after),
    );
    let (noun, rows) = (series.noun(), whole.rows(series));
    let seen = |evidence: String| {
        Sighting::Seen(format!(
            "The system was still slow {:.0} s after the fault: {evidence}.",
            length(after)
        ))
    };
    let stalls = Series::outages(&rows).count();
    // A system that stalls again and again has good seconds in between, so only its total shows that it is slow.
    let overall = served(&rows) / seconds(&rows) / series.normal.rps;
    if stalls >= MIN_STALLS && overall < SLOW_THROUGHPUT {
        return seen(format!(
            "it had stalled {stalls} times, and the throughput of {noun}s was {overall:.2} times normal"
        ));
    }
    if is_normal_at_end {
        return undecided(
            "the service was normal again only at the very end; lengthen the recovery phase",
        );
    }
    let throughput = Speeds::throughput(scene, series, &end).map(|speeds| speeds.sustained());
    let latency = Speeds::latency(scene, series, &end).map(|speeds| speeds.sustained().recip());
    let slowness = match (throughput, latency) {
        (Some(throughput), _) if throughput < SLOW_THROUGHPUT => Some((
            format!("the throughput of {noun}s was {throughput:.2} times normal"),
            Speeds::throughput(scene, series, &whole),
        )),
        (_, Some(latency)) if latency > SLOW_LATENCY => Some((
            format!("the latency of {noun}s was {latency:.1} times normal"),
            Speeds::latency(scene, series, &whole),
        )),
        _ => None,
    };
    let slowness = slowness.and_then(|(evidence, throughout)| {
        let throughout = throughout.filter(|speeds| !speeds.reaches_baseline())?;
        Some((evidence, throughout.harm()))
    });
    let lasting = Vec::from_iter(scene.trial.timeline.lasting_shortfalls());
    let failing = lasting
        .iter()
        .find(|(own, shortfall, _)| own.ops == series.ops && *shortfall == Shortfall::Failed);
    let minority = lasting
        .iter()
        .find_map(|(own, shortfall, share)| slow_minority(scene, own, *shortfall, *share, &whole));
    let slowness = slowness.filter(|(_, harm)| *harm > Harm::WithinNoise);
    let slowness = slowness.or(minority
        .filter(|_| failing.is_none())
        .map(|words| (words, Harm::Clear)));
    match (slowness, failing.map(|(.., share)| *share)) {
        (Some((evidence, Harm::Clear)), _) if scene.is_disturbed(Phase::Recovery, &end) => {
            undecided(&format!(
                "{evidence} at the end, but other work on the machine may account for that"
            ))
        }
        (Some((evidence, Harm::Clear | Harm::Severe)), _) => seen(evidence),
        (_, Some(share)) => Sighting::Seen(format!(
            "The system was still failing {:.0} s after the fault: {} of the {noun}s failed in that time.",
            length(after),
            percent(share)
        )),
        _ => undecided(
            "the service was not normal at the end, but that was too brief or too uneven to tell from noise; lengthen the recovery phase",
        ),
    }
}

/// Describes the overdue requests of a lasting shortfall, if they were far slower than a shared machine makes them.
fn slow_minority(
    scene: &Scene<'_>,
    series: &Series,
    shortfall: Shortfall,
    share: f64,
    period: &Period<'_>,
) -> Option<String> {
    let kinds = scene.operations.iter();
    let mut kinds = kinds.filter(|kind| series.ops == Ops::All || kind.ops == series.ops);
    // Requests that hang have no latency yet.
    kinds.find(|kind| {
        let rows = period.rows(kind);
        let count: u64 = rows.iter().map(|row| row.ok - row.on_time).sum();
        let ms: f64 = rows.iter().map(|row| row.overdue_ms).sum();
        let is_severe = |normal: f64| ms > SEVERE_LATENCY * normal * count as f64;
        kind.normal.p50_ms.is_some_and(is_severe) || rows.iter().any(|row| row.failed() > 0)
    })?;
    let (share, noun) = (percent(share), series.noun());
    match shortfall {
        Shortfall::Overdue => Some(format!(
            "{share} of the {noun}s took more than {}",
            Metric::P50.show(series.normal.overdue_ms?)
        )),
        Shortfall::OverdueTime => Some(format!(
            "the clients spent {share} of their time waiting for overdue requests"
        )),
        Shortfall::Failed | Shortfall::Pace => None,
    }
}
