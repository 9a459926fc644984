//! Sets the faults of a trial going.

use std::cell::OnceCell;

use faults::spec::{FaultSpec, Reaction};
use futures_util::future::LocalBoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, TryFutureExt};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use vocab::time::Monotonic;

use crate::trial::attempt::Trial;
use crate::trial::deploy::Deployment;
use crate::trial::error::TrialError;
use crate::trial::fault::{ActiveFaults, FaultEvent, FaultRunner, MemberRoles};

/// What the faults share with each other and with the trial's loop.
pub(super) struct FaultSchedule {
    /// The start of the load.
    pub(super) zero: Instant,
    pub(super) member_roles: watch::Receiver<MemberRoles>,
    /// The faults, with one entry for each turn of those that move from member to member.
    turns: Vec<FaultSpec>,
}

/// The faults of a trial while they run.
pub(super) struct RunningFaults<'a> {
    pub(super) tasks: FuturesUnordered<LocalBoxFuture<'a, Result<(), TrialError>>>,
    pub(super) events: mpsc::UnboundedReceiver<FaultEvent>,
    /// When the first fault was ordered.
    pub(super) first_order: &'a OnceCell<Monotonic>,
}

impl FaultSchedule {
    pub(super) fn new(
        trial: &Trial<'_>,
        zero: Instant,
        member_roles: watch::Receiver<MemberRoles>,
    ) -> FaultSchedule {
        let turns = Vec::from_iter(trial.cell.faults.iter().flat_map(|fault| {
            let phase = trial.cell.phases.length(fault.during).unwrap_or_default();
            fault.turns(phase, &member_roles.borrow())
        }));
        FaultSchedule {
            zero,
            member_roles,
            turns,
        }
    }

    pub(super) fn start<'a>(
        &'a self,
        trial: &Trial<'a>,
        deployment: &'a Deployment,
        active: &ActiveFaults,
        first_order: &'a OnceCell<Monotonic>,
    ) -> RunningFaults<'a> {
        let (fault_events, events) = mpsc::unbounded_channel();
        let runners = self.turns.iter().map(|spec| FaultRunner {
            spec,
            deployment,
            phases: &trial.cell.phases,
            start: self.zero,
            receiver: OnceCell::new(),
            seed: trial.seed,
            sites: trial
                .cluster
                .injection_sites()
                .sharing_packets(trial.cell.shares_packets(spec)),
            member_roles: self.member_roles.clone(),
            fault_events: fault_events.clone(),
            active: active.clone(),
            first_order,
            // Another fault may raise the demand of this one's victim later, for example by making it the leader.
            may_give_up: trial.may_end_early()
                && trial.cell.faults.len() == 1
                && spec.allow.is_empty(),
            may_lose_members: trial
                .cell
                .faults
                .iter()
                .any(|fault| fault.allow.contains(&Reaction::Exit)),
        });
        let tasks = runners.map(|runner| {
            let failed = runner.failed();
            runner.run().map_err(failed).boxed_local()
        });
        RunningFaults {
            tasks: tasks.collect(),
            events,
            first_order,
        }
    }
}
