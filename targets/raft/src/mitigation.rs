//! A leader that detects that it is slow transfers its leadership.
//!
//! Quorums tolerate a slow follower, but not a slow leader. A leader counts as slow when its own detectors report it
//! ([`kv::health`]), when its disk is full or backlogged, or when a follower reaches a majority far sooner than it does. The
//! successor may be slow as well, so a new leader first waits for a grace period, which doubles with each consecutive slow
//! leader.

mod network;

use std::rc::Rc;
use std::time::Duration;

use kv::health::is_own_slowness;

use crate::replica::Raft;
use crate::storage::DiskSpace;
use crate::types::Term;

/// The grace period of the first leader.
const GRACE: Duration = Duration::from_secs(3);
const MAX_GRACE_DOUBLINGS: u32 = 6;
const PERIOD: Duration = Duration::from_millis(100);

impl Raft {
    /// Whether this leader refuses writes that a majority of others could store.
    fn is_full_alone(&self, term: Term) -> bool {
        let mut state = self.state.borrow_mut();
        let group = self.group.borrow();
        self.wal.space().get() == DiskSpace::Full
            && state
                .leader_state(term)
                .is_some_and(|leading| leading.followers_with_space(&group) > group.len() / 2)
    }

    /// Transfers leadership when the detectors report that this leader is slow.
    pub(crate) async fn watch_own_health_while_leading(self: Rc<Self>, term: Term) {
        let alerts = self.env.alerts();
        let mut slow_leaders = self.state.borrow().slow_leaders.min(MAX_GRACE_DOUBLINGS);
        loop {
            let grace = GRACE * (1 << slow_leaders);
            self.env.timeout("trust", grace).await;
            let (mut seen, quiet_from) = (alerts.total(), self.env.now());
            let successor = loop {
                self.env.timeout("own health", PERIOD).await;
                if self.state.borrow_mut().leader_state(term).is_none() {
                    return;
                }
                let slow = alerts.since(seen).iter().any(is_own_slowness);
                seen = alerts.total();
                if slow || self.is_backlogged() || self.is_full_alone(term) {
                    break None;
                }
                if let Some(follower) = self.better_connected_follower(term).await {
                    break Some(follower);
                }
                if self.env.now().since(quiet_from) > grace {
                    slow_leaders = 0;
                    self.state.borrow_mut().slow_leaders = 0;
                }
            };
            slow_leaders = (slow_leaders + 1).min(MAX_GRACE_DOUBLINGS);
            self.state.borrow_mut().slow_leaders = slow_leaders;
            if self.transfer_in(term, successor).await {
                return;
            }
        }
    }
}
