//! The agent: the one process through which a node is reached.
//!
//! A controller starts `depbench agent OPTIONS` and speaks [`wire`] with it over standard input and output. While the
//! agent has a single thread it starts its guardian and enters the namespaces of its node (`isolation`). It then serves
//! requests (`serve`) until the controller says goodbye, closes the connection, or is silent for the length of the lease.
//! At the end it undoes all of its changes (`shutdown`).
//!
//! Every change is in the undo journal before it is made. If the agent is killed, the guardian restores the machine. If
//! both are killed, the next `heal` does.

mod answer;
mod canary;
pub mod clock;
mod disk;
mod faults;
mod files;
mod firewall;
mod interfaces;
mod isolation;
mod lease;
mod logs;
mod observer;
mod options;
mod outbox;
mod process;
mod resources;
mod restart;
mod serve;
mod setup;
mod shutdown;
mod stdio;
pub(crate) mod uploads;
mod usage;
pub mod wire;

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::process::ExitCode;

use nix::libc;
use node::claim::{Claim, Extent};
use vocab::terminal::print_error;

pub use faults::CONTROL_UNKNOWN;
pub(crate) use isolation::link_to_hub;
pub use logs::{KEPT_BYTES_PER_LOG_END, read_log};
pub use options::{AgentOptions, DEFAULT_LEASE, DeviceOverrides, Isolation, Privilege, Uplink};
use setup::AgentSetup;
pub use setup::{data_dir, logs_dir};
use wire::{Greeting, Hello};

/// The exit code of an agent that could not set itself up.
const REFUSED: u8 = 4;

/// Runs the `agent` command. It must be called in `main` before a second thread exists. `argument` is [`AgentOptions`]
/// as JSON.
///
/// Returns when the agent has undone all of its changes.
pub fn main(argument: &str) -> ExitCode {
    match set_up(argument) {
        Ok((setup, pipes)) => serve::run(setup, pipes),
        Err(reason) => {
            let hello = Hello::new(own_program_hash(), Greeting::Refused(reason));
            // The controller may be gone already.
            let _unheard = std::io::stdout()
                .write_all(&hello.line())
                .and_then(|()| std::io::stdout().flush());
            ExitCode::from(REFUSED)
        }
    }
}

fn set_up(argument: &str) -> Result<(AgentSetup, stdio::ControllerPipes), String> {
    let options: AgentOptions = serde_json::from_slice(argument.as_bytes())
        .map_err(|error| format!("cannot understand the agent's options: {error}"))?;
    // The guardian inherits the claim, which therefore lasts until everything is undone.
    let claim = matches!(options.isolation, Isolation::Machine { .. })
        .then(|| Claim::take(&options.purpose.run, Extent::Whole))
        .transpose();
    std::mem::forget(claim.map_err(|error| error.to_string())?);
    let guardian = isolation::enter(&options)?;
    raise_priority();
    let setup = AgentSetup::make(options, guardian)?;
    let pipes = stdio::take()
        .map_err(|error| format!("cannot take over standard input and output: {error}"))?;
    Ok((setup, pipes))
}

/// Returns the length and the CRC-32 of an executable, which identify a build of depbench. This detects an accidental
/// mismatch, but not tampering.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn program_hash(program: &Path) -> io::Result<String> {
    let mut file = File::open(program)?;
    let mut hasher = crc32fast::Hasher::new();
    let mut piece = vec![0; 1 << 20];
    let mut length = 0;
    loop {
        match file.read(&mut piece)? {
            0 => return Ok(format!("{length}-{:08x}", hasher.finalize())),
            n => {
                hasher.update(&piece[..n]);
                length += n;
            }
        }
    }
}

/// Returns the hash of the running executable, or an error message that matches no hash.
fn own_program_hash() -> String {
    program_hash("/proc/self/exe".as_ref()).unwrap_or_else(|error| format!("unreadable: {error}"))
}

/// Prints a line to the agent's standard error.
fn log(text: &str) {
    print_error(&format!("depbench agent: {text}\n"));
}

/// Raises the agent's priority, so that it also answers on a busy machine. Its child processes get the ordinary priority.
fn raise_priority() {
    // SAFETY: the system call takes only integers. It fails without the privilege, and the agent then keeps its
    // priority.
    let _refused = unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, -10) };
}
