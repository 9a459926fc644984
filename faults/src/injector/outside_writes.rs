//! Measures the servers' disk writes that bypass the FUSE layer.

use node::identity::ProcessId;
use node::procfs::{Listener, ProcessSample};

use crate::servers::Servers;
use crate::setup::layer::LatencyLayer;

/// The bytes that the servers and their reaped children have dirtied or written directly since they started.
///
/// Writes through the layer are left out, including those of earlier servers, so only differences have a meaning. The result is `None`
/// if a counter cannot be read, or if none of the processes listens: then the real server runs elsewhere, as in a container.
pub(crate) fn bytes(servers: &Servers, layer: &LatencyLayer) -> Option<f64> {
    let processes = servers.all();
    let listeners = Listener::all();
    let listens = |process: &&ProcessId| {
        listeners
            .iter()
            .any(|listener| listener.is_held_by(process.pid))
    };
    processes.iter().find(listens)?;
    let written = |process: &ProcessId| ProcessSample::of(process.pid).ok()??.disk_write_bytes;
    let charged: u64 = processes.iter().map(written).sum::<Option<_>>()?;
    let within = if layer.charges_writers {
        layer.state().ok()?.counts.written_bytes
    } else {
        0
    };
    Some(charged as f64 - within as f64)
}
