//! Brings a new member up to date before it becomes a voter. [`membership`](crate::membership) explains why it begins with a
//! snapshot.

use std::rc::Rc;
use std::time::Duration;

use depfast::handshake::Mismatch;

use super::change::ChangeId;
use super::{LeaderState, Progress};
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::RoleState;
use crate::storage::is_full;
use crate::types::{LogIndex, ReplicaId};

/// The time without a reply after which a learner is abandoned.
const LEARNER_TIMEOUT: Duration = Duration::from_secs(10);

const SILENT: &str = "the new member does not answer. Check its address for peers. If it is running, its standard error says why it is refused";
const FULL: &str = "the disk of the new member is full. Give it more space, and add it again";
const OWN_DISK: &str = "the leader cannot write what the new member needs. Give the leader more disk space, or transfer the leadership";

impl Raft {
    /// Returns when the learner of a change has caught up, if there is one.
    pub(super) async fn teach_learner(self: &Rc<Self>, id: ChangeId) -> Result<(), &'static str> {
        let (learner, floor) = {
            let mut state = self.state.borrow_mut();
            let Some((learner, at)) = state.preparing(id).and_then(|leading| leading.learner())
            else {
                return Ok(());
            };
            self.connect_members(&state);
            self.rpc.add_peer(learner, &at.peer);
            (learner, state.membership.since().max(LogIndex(1)))
        };
        let floor = Some(floor).filter(|_| !self.mutates(Mutation::ReplayOldMembers));
        if self.snapshots.latest().map(|meta| meta.index) < floor
            && let Err(error) = self.take_snapshot().await
        {
            if !is_full(&error) {
                self.wal.fail(error);
            }
            return Err(OWN_DISK);
        }
        {
            let mut state = self.state.borrow_mut();
            let mut progress = Progress::new(state.log.last().next(), self.env.now());
            progress.floor = floor.unwrap_or_default();
            let leading = state.preparing(id).ok_or(SILENT)?;
            leading.peers.insert(learner, progress);
        }
        // The log grows while the learner catches up, so there are several rounds (Raft dissertation, section 4.2.1).
        loop {
            let (began, goal) = (self.env.now(), self.state.borrow().log.last());
            self.learner_reaches(id, learner, goal).await?;
            if self.env.now().since(began) < self.timing.election_timeout.start {
                let accepted = self.accept_learner(id.term);
                let accepted = self.env.within("learner", LEARNER_TIMEOUT, accepted);
                return accepted.await.ok_or(OWN_DISK);
            }
        }
    }

    /// Suspends the coroutine until the learner holds everything up to `goal`.
    async fn learner_reaches(
        &self,
        id: ChangeId,
        learner: ReplicaId,
        goal: LogIndex,
    ) -> Result<(), &'static str> {
        let is_decided = |leading: &LeaderState| {
            let progress = &leading.peers[&learner];
            progress.full || progress.matched >= goal
        };
        loop {
            let is_decided = self
                .reaches(id, "learner", LEARNER_TIMEOUT, is_decided)
                .await;
            let mut state = self.state.borrow_mut();
            let progress = &state.preparing(id).ok_or(SILENT)?.peers[&learner];
            if progress.full {
                return Err(FULL);
            } else if is_decided {
                return Ok(());
            } else if self.env.now().since(progress.last_reply) >= LEARNER_TIMEOUT {
                return Err(SILENT);
            }
        }
    }

    /// Ends an addition at once if the handshake refuses the replica at the learner's address.
    pub(crate) fn learner_refused(&self, peer: ReplicaId, why: &Mismatch) {
        let reason = match why {
            Mismatch::OtherGroup | Mismatch::LostLog { .. } => {
                "the new member belongs to another group, or was started without `--join`. Empty its directory, start it with `--join`, and add it again"
            }
            Mismatch::WrongPeer { .. } => {
                "a replica with another ID listens at that address. Check the ID and the address for peers"
            }
            Mismatch::Version { .. } | Mismatch::NoHandshake => {
                "the new member runs another version than the group. Start it with the same program"
            }
            Mismatch::Setting { .. } => {
                "the new member has other settings than the group, such as `--durability`. Its standard error says which one must be changed"
            }
            _ => return,
        };
        let mut state = self.state.borrow_mut();
        if matches!(&state.role_state, RoleState::Leader(leading) if leading.is_teaching(peer)) {
            self.abandon_change(&mut state, reason);
        }
    }
}
