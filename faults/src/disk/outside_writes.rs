//! What the servers write to disks without going through the layer.

use node::identity::ProcessId;
use node::procfs::{Listener, ProcessSample};

use crate::servers::Servers;

/// The bytes that the servers and their reaped children have dirtied or written directly since they started.
///
/// A write through the layer is charged to the layer's process instead. The result is `None`
/// if a counter cannot be read, or if none of the processes listens: then the real server runs elsewhere, as in a container.
pub(crate) fn bytes(servers: &Servers) -> Option<u64> {
    let processes = servers.all();
    let listeners = Listener::all();
    let listens = |process: &&ProcessId| listeners.iter().any(|one| one.is_held_by(process.pid));
    processes.iter().find(listens)?;
    let written = |process: &ProcessId| ProcessSample::of(process.pid).ok()??.disk_write_bytes;
    processes.iter().map(written).sum()
}
