//! The process that listens for a server's clients. It need not be the one that the agent started: a script may run the
//! server, and start it again after a crash without ending itself.

use std::fs;
use std::net::SocketAddr;

use node::identity::ProcessId;
use node::procfs::{Listener, ProcessTree};

use crate::agent::wire::ListenerState;

/// What is known of the process that listens.
#[derive(Debug, Default)]
pub(super) enum ListeningProcess {
    /// It has not been looked for, or nothing listened then.
    #[default]
    NotYet,
    /// It is the started process, whose end the agent hears of anyway, or it cannot be seen from here.
    Unwatched,
    /// It is another process than the started one.
    Below { process: ProcessId, name: String },
}

impl ListeningProcess {
    pub(super) fn state(&self) -> ListenerState {
        match self {
            ListeningProcess::NotYet => ListenerState::NotNoted,
            ListeningProcess::Below { process, name } if process.has_ended() => {
                ListenerState::Ended(format!("`{name}`, process {}", process.pid))
            }
            ListeningProcess::Below { .. } | ListeningProcess::Unwatched => {
                ListenerState::AsExpected
            }
        }
    }

    /// The one that listens at `address` for the process `started`.
    pub(super) fn find(started: i32, address: SocketAddr) -> ListeningProcess {
        let serving = Listener::all()
            .into_iter()
            .filter(|one| one.serves(address));
        // The kernel prefers a socket that is bound to this very address.
        let Some(listener) = serving.min_by_key(|one| one.address.ip().is_unspecified()) else {
            return ListeningProcess::NotYet;
        };
        if listener.is_held_by(started) {
            return ListeningProcess::Unwatched;
        }
        let Some(process) = listener.owner() else {
            return ListeningProcess::Unwatched;
        };
        let name = fs::read_to_string(format!("/proc/{}/comm", process.pid)).unwrap_or_default();
        let name = name.trim().escape_debug().to_string();
        ListeningProcess::Below { process, name }
    }
}

/// The addresses at which a process and its descendants listen.
pub(super) fn addresses(started: i32) -> Vec<SocketAddr> {
    let tree = ProcessTree::under(started).unwrap_or_default().processes;
    let is_own = |listener: &Listener| tree.iter().any(|one| listener.is_held_by(one.process.pid));
    let own = Listener::all().into_iter().filter(is_own);
    own.map(|listener| listener.address).collect()
}
