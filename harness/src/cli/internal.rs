//! Internal commands, which depbench runs as its own subprocesses.

use std::io;
use std::process::ExitCode;

use clap::Subcommand;
use clusters::{agent, runtime};
use faults::helpers;
use nix::sys::signal::{Signal, raise};
use targets::MemberTask;
use workloads::{LoadError, LoadJob};

use super::{CliError, Exit, output};
use crate::selftest::soak;

/// Hidden subcommands with which depbench starts its own helper processes.
#[derive(Debug, Subcommand)]
pub(super) enum Internal {
    /// Serves a controller on standard input and output.
    #[command(hide = true)]
    Agent {
        /// The agent's start-up options, as JSON.
        options: String,
    },
    /// Starts a service of a Compose project, or runs a command inside it.
    #[command(hide = true)]
    Container {
        /// The directory with the container's plan.
        dir: std::path::PathBuf,
        /// The command to run inside it.
        argv: Vec<String>,
    },
    /// Prints the fingerprint of this executable, which shows whether an upload is complete.
    #[command(hide = true)]
    Fingerprint,
    /// Keeps faults active until it is killed.
    #[command(hide = true)]
    SoakHold {
        /// The faults to keep active, as JSON.
        hold: String,
    },
    /// Makes the load that a line of JSON on standard input describes.
    #[command(hide = true)]
    LoadWorker,
    /// Supervises the programs of a member, or forms a group.
    #[command(hide = true)]
    MemberTask {
        /// The task, as JSON.
        task: String,
    },
    /// Keeps CPUs busy.
    #[command(hide = true)]
    Spinner,
    /// Stops and continues processes in turn.
    #[command(hide = true)]
    DutyCycle,
    /// Delays packets.
    #[command(hide = true)]
    DelayLine,
    /// Measures a disk.
    #[command(hide = true)]
    DiskProbe,
    /// Keeps a disk busy.
    #[command(hide = true)]
    DiskWriter,
    /// Forwards file operations to a directory, and delays them on request.
    #[command(hide = true)]
    LatencyLayer,
    /// Keeps memory busy.
    #[command(hide = true)]
    MemoryToucher,
}

impl Internal {
    pub(super) fn execute(self) -> Result<ExitCode, CliError> {
        match self {
            // The agent chooses its own exit code.
            Internal::Agent { options } => return Ok(agent::main(&options)),
            Internal::Container { dir, argv } => return Ok(clusters::container::main(&dir, &argv)),
            Internal::Fingerprint => fingerprint()?,
            Internal::SoakHold { hold } => soak_hold(&hold)?,
            Internal::LoadWorker => load_worker()?,
            Internal::MemberTask { task } => member_task(&task)?,
            Internal::Spinner => helpers::spinner::main()?,
            Internal::DutyCycle => helpers::duty_cycle::main()?,
            Internal::DelayLine => helpers::delay_line::main()?,
            Internal::DiskProbe => helpers::disk_probe::main()?,
            Internal::DiskWriter => helpers::disk_writer::main()?,
            Internal::LatencyLayer => helpers::latency_layer::main()?,
            Internal::MemoryToucher => helpers::memory_toucher::main()?,
        }
        Ok(Exit::Pass.into())
    }
}

fn fingerprint() -> Result<(), CliError> {
    let hash = std::env::current_exe().and_then(|program| agent::program_hash(&program));
    let hash = hash.map_err(CliError::system("read this program"))?;
    output::print(&format!("{hash}\n"))
}

fn soak_hold(hold: &str) -> Result<(), CliError> {
    let hold: soak::Hold = serde_json::from_slice(hold.as_bytes()).map_err(CliError::Job)?;
    hold.end_with_killer()
        .map_err(CliError::system("keep the faults active"))?;
    Ok(runtime::block_on(soak::hold(hold))??)
}

fn member_task(task: &str) -> Result<(), CliError> {
    let task: MemberTask = serde_json::from_slice(task.as_bytes()).map_err(CliError::Job)?;
    let Err(error) = runtime::block_on(task.run())? else {
        return Ok(());
    };
    let was_killed = error.was_killed();
    let error = CliError::from(error);
    if was_killed {
        error.print();
        // The agent only checks for an OOM kill if the process died from a signal.
        let _dead = raise(Signal::SIGKILL);
    }
    Err(error)
}

fn load_worker() -> Result<(), CliError> {
    let mut line = String::new();
    io::stdin()
        .read_line(&mut line)
        .map_err(CliError::system("read standard input"))?;
    let job: LoadJob = serde_json::from_slice(line.as_bytes()).map_err(CliError::Job)?;
    match workloads::run_worker(&job, io::stdout()) {
        // The error has been reported, and standard error should end with the load program's own output.
        Err(LoadError::Program(_)) => Ok(()),
        done => Ok(done?),
    }
}
