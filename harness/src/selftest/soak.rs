//! Tests the undo: injects random faults on this machine and kills controllers, agents and guardians at random moments. After
//! each round the machine must be as before.
//!
//! - `hold`: the controller that is killed, in its own process;
//! - `soak_dir`: the state directory of a soak;
//! - `bystander`: an unrelated process, which must stay unharmed;
//! - `kill`: which processes are killed, and in which order;
//! - `loss`: which part of the journal is deleted before that;
//! - `machine_state`: the state that is compared before and after;
//! - `tally`: what became of each round.

mod bystander;
mod hold;
mod kill;
mod loss;
mod machine_state;
mod soak_dir;
mod tally;

use std::io::{self, BufRead as _, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use clusters::run_of;
use faults::FaultType;
use node::cgroup;
use node::journal;
use trials::plan::ShuffleRng;
use vocab::ids::RunName;
use vocab::units::Span;

use super::ChildGuard;
use bystander::Bystander;
pub use hold::{Hold, hold};
use kill::{Healer, KillTarget};
use loss::Loss;
use machine_state::{machine_state, wait_until_restored};
use soak_dir::SoakDir;
pub use soak_dir::heal_abandoned;
pub use tally::{SoakRound, Tally};

/// A short lease keeps the rounds short.
const LEASE: Span = Span::seconds(3);

/// How long the machine may take until its state is as before. A busy machine is slow.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(90);

/// How long a controller may take until its faults are injected.
const START_TIMEOUT: Duration = Duration::from_secs(90);

/// Runs `rounds` rounds with this depbench program; `on_round` is called after each. The same seed makes the same
/// choices.
///
/// # Errors
/// Fails if a round cannot be started, for reasons unrelated to undoing.
pub fn soak(
    rounds: u32,
    seed: u64,
    program: &Path,
    mut on_round: impl FnMut(&SoakRound),
) -> io::Result<Tally> {
    let name = run_of("soak");
    let home = SoakDir::make(&name)?;
    let mut random = ShuffleRng::new(seed);
    let mut tally = Tally::default();
    let bystander = Bystander::start()?;
    for number in 1..=rounds {
        let run = format!("{name}-{number}").parse();
        let context = RoundContext {
            run: run.map_err(io::Error::other)?,
            home: home.path(),
            program,
            bystander: &bystander,
        };
        let round = context.round(number, &mut random)?;
        on_round(&round);
        tally.rounds.push(round);
    }
    drop(bystander);
    home.remove().map_err(io::Error::other)?;
    Ok(tally)
}

struct RoundContext<'a> {
    run: RunName,
    /// The state directory.
    home: &'a Path,
    program: &'a Path,
    bystander: &'a Bystander,
}

impl RoundContext<'_> {
    fn round(&self, number: u32, random: &mut ShuffleRng) -> io::Result<SoakRound> {
        let on_node = random.below(2) == 0;
        let target = KillTarget::ALL[random.below(KillTarget::ALL.len())];
        // If the controller survives, the kill waits for all faults, because it would otherwise go on injecting them.
        let early = random.below(3) == 0 && !target.spares_controller();
        let count = if on_node { 1 + random.below(2) } else { 1 };
        let faults: Vec<FaultType> = (0..count)
            .map(|_| hold::random_fault(random, on_node))
            .collect();
        let wait = Duration::from_millis(random.below(if early { 1200 } else { 600 }) as u64);
        let before = machine_state(self);

        let controller = Controller::start(self, &faults, on_node)?;
        let injected = if early { None } else { controller.until_up() };
        std::thread::sleep(wait);
        // A node that is being made has no marks yet, nor has a bystander outside of our cgroups.
        let loss = Loss::of_round(
            number,
            !early && cgroup::are_marked(&self.tag()).unwrap_or(on_node),
        );
        loss.cause(self.home);
        let begun = Instant::now();
        kill::kill_target(target, controller.pid());
        if target.healer() == Healer::Heal {
            // A user would run `heal` after all processes have died.
            self.heal()?;
        }
        let mut left = wait_until_restored(&before, self, target.spares_controller());
        let healed = begun.elapsed();
        drop(controller);
        if left.is_empty() {
            // Everything must be undone once the controller is dead, too.
            left = wait_until_restored(&before, self, false);
        }
        if !left.is_empty() {
            // Clean up for the next rounds.
            self.heal()?;
        }
        Ok(SoakRound {
            number,
            victim: if on_node { "node" } else { "process" },
            faults: faults.iter().map(ToString::to_string).collect(),
            target,
            early,
            loss,
            injected,
            healed,
            left,
        })
    }

    /// The beginning of the names of this round's cgroups and directories.
    fn tag(&self) -> String {
        format!("{}{}-", node::tag::PREFIX, self.run)
    }

    fn heal(&self) -> io::Result<()> {
        let healed = journal::heal(&self.home.join("journal"));
        healed.map(drop).map_err(io::Error::other)
    }
}

/// The process that keeps the faults injected; killed when this value is dropped.
struct Controller {
    process: ChildGuard,
    lines: Receiver<String>,
}

impl Controller {
    fn start(
        context: &RoundContext<'_>,
        faults: &[FaultType],
        on_node: bool,
    ) -> io::Result<Controller> {
        let hold = Hold {
            run: context.run.clone(),
            state: context.home.to_owned(),
            lease: LEASE,
            faults: faults.to_vec(),
            process: (!on_node).then(|| context.bystander.pid()),
            killer: std::process::id() as i32,
        };
        let mut child = Command::new(context.program)
            .arg("soak-hold")
            .arg(serde_json::to_string(&hold)?)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        let out = child.stdout.take().expect("it was asked to be a pipe");
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            let mut lines = BufReader::new(out).lines().map_while(Result::ok);
            lines.try_for_each(|line| sender.send(line))
        });
        Ok(Controller {
            process: ChildGuard(child),
            lines,
        })
    }

    fn pid(&self) -> i32 {
        self.process.0.id() as i32
    }

    /// Waits until its faults are injected. Returns how many are, because some may not be possible here.
    fn until_up(&self) -> Option<usize> {
        let line = self.lines.recv_timeout(START_TIMEOUT).ok()?;
        line.parse().ok()
    }
}
