//! Clients that block and time out, in virtual time.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::rc::Rc;
use std::sync::mpsc::channel;
use std::time::Duration;

use rand::prelude::*;
use rand::rngs::Xoshiro256PlusPlus;
use records::ErrorKind;
use vocab::time::Monotonic;

use super::system::{Store, System};
use crate::load::{Backoff, Generator, InFlight, OperationOutcome, Reporter, WaitingClient};
use crate::{LoadJob, LoadReport};

/// Runs a job, and gives each report to `take` until that returns false. `watch` sees each request of the load with the seconds at
/// which it was due and at which it succeeds, which are infinite if it never does.
pub(super) fn run(
    job: &LoadJob,
    (system, store): (&System, &mut Store),
    mut watch: impl FnMut(f64, f64),
    mut take: impl FnMut(LoadReport) -> bool,
) {
    let (reports, inbox) = channel();
    let mut generator = Generator::start(job, &Rc::new(Reporter::to(reports)));
    let (start, count) = (generator.recorder.start, job.workload.clients.get());
    let seconds = |moment: Monotonic| moment.since(start).as_secs_f64();
    let random = &mut Xoshiro256PlusPlus::seed_from_u64(job.seed ^ 0x5eed);
    let mut flights: Vec<Option<(InFlight, OperationOutcome)>> = vec![None; count as usize];
    let mut backoffs = vec![Backoff::default(); count as usize];
    // A client that is not idle waits for its answer, or for the end of a pause.
    let mut wakes = BinaryHeap::from_iter((0..count).map(|client| Reverse((start, client))));
    let (mut idle, mut now) = (VecDeque::new(), start);
    let waiting = |flights: &[Option<(InFlight, _)>]| {
        let flights = flights.iter().flatten();
        Vec::from_iter(flights.map(|(flight, _)| WaitingClient::for_answer(flight)))
    };
    loop {
        generator.drop_overdue(now);
        generator.recorder.advance(now);
        if generator.recorder.is_over() {
            break;
        }
        if generator.recorder.phase_has_ended() {
            generator.recorder.close_phase(&waiting(&flights));
        }
        if !inbox.try_iter().all(&mut take) {
            break;
        }
        while let Some(&Reverse((_, client))) = wakes.peek().filter(|wake| wake.0.0 <= now) {
            wakes.pop();
            let Some((flight, outcome)) = flights[client as usize].take() else {
                idle.push_back(client);
                continue;
            };
            generator.recorder.record(&flight, now, outcome);
            let mut pause = generator.pace.think_time();
            match outcome {
                OperationOutcome::Ok(_) => backoffs[client as usize].succeed(),
                OperationOutcome::Failed(_) => pause += backoffs[client as usize].fail(),
            }
            wakes.push(Reverse((now + pause, client)));
        }
        while let Some(&client) = idle.front()
            && let Some((request, due)) =
                generator.follow_up(now).or_else(|| generator.next_due(now))
        {
            idle.pop_front();
            // Each request may go to any member.
            let asked = (&request, random.random(), seconds(now));
            let (mut end, mut outcome) = system.answer(asked, store, random);
            let give_up = seconds(now + generator.recorder.timeout());
            if end > give_up {
                (end, outcome) = (give_up, OperationOutcome::Failed(ErrorKind::Timeout));
            }
            let is_served = matches!(outcome, OperationOutcome::Ok(_));
            watch(seconds(due), if is_served { end } else { f64::INFINITY });
            let flight = InFlight {
                client,
                request,
                due,
                sent: now,
            };
            flights[client as usize] = Some((flight, outcome));
            wakes.push(Reverse((start + Duration::from_secs_f64(end), client)));
        }
        let moments = [
            wakes.peek().map(|wake| wake.0.0),
            generator.pace.next().filter(|next| *next > now),
            Some(generator.recorder.interval_end()),
            // The real loops look at their queue every few milliseconds.
            (idle.is_empty() && !generator.pace.is_closed())
                .then(|| now + Duration::from_millis(5)),
        ];
        now = moments.into_iter().flatten().min().unwrap();
    }
    generator.drop_waiting(now, idle.len());
    generator.recorder.close_phase(&waiting(&flights));
    for (flight, _) in flights.iter().flatten() {
        generator.recorder.unfinished(flight, now);
    }
    // A read may have seen a write that is still in flight, so the history needs it even if the load was ended early.
    let has_ended = generator.recorder.is_over();
    for report in inbox.try_iter() {
        if has_ended || matches!(report, LoadReport::Operation(_)) {
            take(report);
        }
    }
}
