//! Lengthens a scenario until the system has shown its answer.

use std::time::Duration;

use results::audit::Extent;
use results::stats::{Sighting, Symptom};
use results::table::thousands;
use serde_json::json;
use vocab::ids::{CellId, Phase};
use vocab::units::Span;

use super::evidence::Observation;
use super::judge::Check;
use super::scenario::Scenario;

/// A declining service doubles the fault until it is this many times as long, and growing memory goes there at once.
const MAX_FACTOR: u32 = 4;
/// No fault is made longer than this to reach its number of writes.
const MAX_FAULT_FOR_WRITES: Duration = Duration::from_secs(240);
/// A fault is planned for this multiple of its writes, because the next trial may be slower.
const WRITES_MARGIN: f64 = 1.25;

impl Scenario {
    /// Gives the phases the lengths that the trials so far call for.
    pub(super) fn lengthen(&mut self, trials: &[Observation]) {
        let planned = self.fault();
        // A longer backlog could fill the members' disks.
        let longest = planned * if self.writes > 0 { 2 } else { MAX_FACTOR };
        let wanted = trials
            .iter()
            .filter_map(|trial| self.length_after(trial, longest));
        let mut fault = wanted.fold(planned, Duration::max);
        // A system may decline under its load alone, so the reference must be as long.
        if let Some(dead) = self.dead.as_mut().filter(|_| fault > planned) {
            dead.id = CellId::new(&format!("{}-{}s", dead.id, fault.as_secs()));
            dead.phases.fault = Some(fault.into());
        }
        // A buffer may have a bound, and a recovery may be slow.
        if self.has_hint(trials, Symptom::MemoryGrowth) {
            fault = fault.max(longest);
        }
        let recovers_slowly = Symptom::ALL
            .into_iter()
            .any(|symptom| symptom.phase() == Phase::Recovery && self.has_hint(trials, symptom));
        let phases = &mut self.cell.phases;
        phases.fault = phases.fault.map(|_| fault.into());
        if self.writes > 0 && fault > planned && !planned.is_zero() {
            // A system that needs longer for the writes also needs longer to send them again.
            let factor = fault.div_duration_f64(planned);
            phases.recovery = phases
                .recovery
                .map(|length| Span::seconds((factor * length.as_secs_f64()).ceil() as u64));
        }
        if recovers_slowly {
            // The judged part of the longer recovery begins after the first one had ended.
            phases.recovery = phases.recovery.map(|length| (2 * length.duration()).into());
        }
        self.document["phases"] = json!(phases);
    }

    fn fault(&self) -> Duration {
        self.cell
            .phases
            .fault
            .map_or(Duration::ZERO, Span::duration)
    }

    fn has_hint(&self, trials: &[Observation], symptom: Symptom) -> bool {
        let mut valid = trials
            .iter()
            .filter(|trial| trial.invalid.is_none())
            .enumerate();
        valid.any(
            |(index, trial)| match Check::Never(symptom).sighting(trial, &[]) {
                Sighting::Seen(_) => true,
                Sighting::Undecided(_) => index == 0 && self.never.contains(&symptom),
                Sighting::Absent => false,
            },
        )
    }

    /// The length that the fault needs if this trial has not shown the answer. A decline asks for at most `longest`.
    fn length_after(&self, trial: &Observation, longest: Duration) -> Option<Duration> {
        let service = trial
            .service()
            .filter(|service| !service.needs_reference())?;
        let for_decline = service
            .declined_to
            .filter(|_| self.dead.is_some())
            .map(|_| longest.min(2 * trial.fault));
        let seconds = trial.fault.as_secs_f64() * self.writes as f64 / service.writes.max(1) as f64;
        let for_writes = Duration::from_secs((WRITES_MARGIN * seconds).ceil() as u64);
        for_decline.max(
            (service.writes < self.writes && for_writes <= MAX_FAULT_FOR_WRITES)
                .then_some(for_writes),
        )
    }

    /// Whether a trial ended too early to speak for the system, and a longer one takes its place.
    pub(super) fn supersedes(&self, trial: &Observation) -> bool {
        self.length_after(trial, self.fault())
            .is_some_and(|wanted| wanted > trial.fault)
    }

    /// How far a trial has tried the scenario.
    pub(super) fn extent(&self, trial: &Observation) -> Option<Extent> {
        trial.service().map(|service| Extent {
            bytes: service.writes * self.cell.workload.value.0,
            writes: service.writes,
            seconds: service.fault_seconds.round() as u64,
        })
    }

    /// Says so if the scenario was not tried as far as it demands.
    pub(super) fn shortfall(&self, tried: Option<Extent>) -> Option<String> {
        let writes = tried.map_or(0, |tried| tried.writes);
        (writes < self.writes).then(|| {
            let [writes, wanted] = [writes, self.writes].map(|count| thousands(count as f64));
            format!("the system was so slow here that the fault covered only {writes} of the {wanted} writes that it needs")
        })
    }
}

/// The trials that can speak for the memory. Once it has levelled off under a longer fault, the shorter ones only show a buffer filling.
pub(super) fn without_early_growth<'a>(trials: &[&'a Observation]) -> Vec<&'a Observation> {
    let all = || trials.iter().copied();
    let level = all().filter(|trial| Check::MEMORY.sighting(trial, &[]) == Sighting::Absent);
    let enough = level.map(|trial| trial.fault).max().unwrap_or_default();
    all().filter(|trial| trial.fault >= enough).collect()
}
