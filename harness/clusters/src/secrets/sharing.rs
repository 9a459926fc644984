//! Tells `depbench logs`, which is another process, what to mask in the logs of a running cluster.
//!
//! The controller answers on an abstract socket, so no file holds the secrets. It answers only its own account and root, who
//! could read them from the nodes anyway.

use std::io::{self, Read, Write};
use std::os::fd::AsRawFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener, UnixStream};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use nix::sys::socket::sockopt::PeerCredentials;
use nix::sys::socket::{Shutdown, getsockopt, shutdown};
use nix::unistd::geteuid;
use vocab::ids::RunName;

use super::masking::known;
use super::search::Clue;

/// How long either side waits for the other, which may have been stopped.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Offers the secrets of this process until it is dropped.
pub(crate) struct SecretsOffer {
    listener: Arc<UnixListener>,
    thread: Option<JoinHandle<()>>,
}

impl SecretsOffer {
    /// Starts to answer on a thread, which keeps the work away from the one that renews the leases.
    pub(crate) fn for_run(run: &RunName) -> io::Result<SecretsOffer> {
        let listener = Arc::new(UnixListener::bind_addr(&address(run)?)?);
        let accepting = Arc::clone(&listener);
        let thread = thread::Builder::new().spawn(move || {
            while let Ok((stream, _)) = accepting.accept() {
                let _gone_or_refused = answer(stream);
            }
        })?;
        Ok(SecretsOffer {
            listener,
            thread: Some(thread),
        })
    }
}

impl Drop for SecretsOffer {
    fn drop(&mut self) {
        // This ends `accept`. The name must be free before the run's next cluster comes up.
        if shutdown(self.listener.as_raw_fd(), Shutdown::Both).is_ok() {
            let _ended = self.thread.take().map(JoinHandle::join);
        }
    }
}

fn answer(mut stream: UnixStream) -> io::Result<()> {
    check_peer(&stream)?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    let clues = serde_json::to_vec(known().clues())?;
    stream.write_all(&clues)
}

/// Registers the secrets that the controller of a run knows by now.
pub(crate) fn learn_from(run: &RunName) -> io::Result<()> {
    let mut stream = UnixStream::connect_addr(&address(run)?)?;
    // Root may look at the run of any account.
    if !geteuid().is_root() {
        check_peer(&stream)?;
    }
    stream.set_read_timeout(Some(TIMEOUT))?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer)?;
    known().add(serde_json::from_slice::<Vec<Clue>>(&answer)?);
    Ok(())
}

/// An abstract socket has no permissions of its own.
fn check_peer(stream: &UnixStream) -> io::Result<()> {
    let peer = getsockopt(stream, PeerCredentials)?.uid();
    if peer == 0 || peer == geteuid().as_raw() {
        Ok(())
    } else {
        Err(io::Error::other("its socket belongs to another account"))
    }
}

fn address(run: &RunName) -> io::Result<SocketAddr> {
    SocketAddr::from_abstract_name(format!("depbench-masks/{run}"))
}
