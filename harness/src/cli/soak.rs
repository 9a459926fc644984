use clap::Args;
use trials::run::this_program;

use super::{CliError, Exit, heal, output};
use crate::flags;
use crate::selftest::soak::{SoakRound, soak};

/// Tests depbench's own cleanup by injecting faults and killing its processes at random.
///
/// Each round starts a node with a server, or uses a bystander process, and injects random faults. It then kills some or all of
/// depbench's processes (the controller, the agents on the nodes, and the guardians that clean up after the agents), or cuts the
/// connection between controller and agents. In two of three rounds, it first deletes all or part of the undo journal. Afterwards it
/// checks that cgroups, network links and queues, packet filter rules, mounts, loop devices, processes, files, kernel settings and the
/// bystander are as they were before. If all processes were killed, `heal` must restore them.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  sudo depbench soak --rounds 300 --seed 7")]
pub(super) struct SoakArgs {
    /// The number of rounds. Each takes a few seconds.
    #[arg(long, default_value = "10", value_parser = flags::whole(1_u32..=100_000))]
    rounds: u32,
    /// The random seed. The same seed kills the same processes at nearly the same moments.
    #[arg(long, default_value = "42", value_parser = flags::whole(0..=u64::MAX))]
    seed: u64,
}

impl SoakArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let program = this_program()?;
        heal::before_a_run();
        let told = |round: &SoakRound| output::print_error(&format!("{round}\n"));
        let tally =
            soak(self.rounds, self.seed, &program, told).map_err(CliError::system("go on"))?;
        output::print(&format!("{tally}\n"))?;
        Ok(if tally.is_clean() {
            Exit::Pass
        } else {
            Exit::InfrastructureFailed
        })
    }
}
