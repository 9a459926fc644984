//! Decides whether a system stays slow after its faults.
//!
//! Only the timeline says whether it has recovered. If it has not, this module tells lasting harm from the noise of the machine.

use records::EventKind;
use vocab::ids::Phase;

use super::Sighting;
use super::harm::{Harm, Speeds};
use super::period::{Period, Stretch, length, part};
use super::scene::Scene;
use super::symptoms::{GRACE, end_of, undecided, worst};
use super::words::percent;
use crate::scale::{SLOW_LATENCY, SLOW_THROUGHPUT};
use crate::timeline::{Recovery, Series, seconds, served};

/// A busy machine freezes now and then, but hardly so often in one phase.
const MIN_STALLS: usize = 3;

pub(super) fn stays_slow(scene: &Scene<'_>, after: &Stretch) -> Sighting {
    let recovery = scene.trial.timeline.rough_recovery();
    let end = end_of(scene, after);
    let judge = |series: &Series| {
        if Speeds::throughput(scene, series, &end).is_none() {
            undecided(&format!(
                "the load had too few {}s to measure their speed at the end",
                series.noun()
            ))
        } else if let Recovery::After(time) = recovery {
            // One good second at the end may be chance.
            if time.as_secs_f64() + 0.5 < length(after) {
                Sighting::Absent
            } else {
                undecided(
                    "the service was normal again only at the very end; lengthen the recovery phase",
                )
            }
        } else {
            lasting_harm(scene, series, after)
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
fn lasting_harm(scene: &Scene<'_>, series: &Series, after: &Stretch) -> Sighting {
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
    match (slowness, series.steady_failures(&rows)) {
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
