//! Compaction of the log file.

use std::rc::Rc;
use std::time::Duration;

use super::Copilot;
use super::header::SnapshotHeader;

use crate::wal;
use crate::wire::Wire;

/// The pause before the next attempt after a disk error.
const PAUSE: Duration = Duration::from_secs(1);

impl Copilot {
    /// Replaces the log file by the current state, whenever the file has grown too long or a snapshot was installed.
    pub(crate) async fn compact_forever(self: Rc<Self>) {
        loop {
            self.wal.compaction_due().await;
            let state = {
                let mut state = self.state.borrow_mut();
                self.record_changes(&mut state);
                wal::Checkpoint {
                    roster: self.roster(),
                    head: SnapshotHeader::of(&state).encode(),
                    store: state.machine.store.snapshot(),
                    records: state.core.records_after_executed(),
                }
            };
            if self.wal.compact(state).await.is_err() {
                self.env.timeout("disk that refuses", PAUSE).await;
            }
        }
    }
}
