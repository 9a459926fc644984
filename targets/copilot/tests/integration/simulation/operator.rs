//! Whatever a random operator does to a Copilot group, it keeps its writes and can go on.

use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use depfast::handshake::Identity;
use depfast::sim::Sim;
use depfast::{Env, Rng};
use depfast_copilot::{Config, Copilot, FastQuorum, Timing, rebuild, run};
use kv::Store;
use kv::rebuild::Logs;
use testkit::sim::operator::{CommandLine, Operated, REBUILDS, STEPS, copy_of, operate};
use testkit::sim::{Life, check_seeds, first_violation, pick};

/// How many seeds run by default.
const SEEDS: u64 = 300;

#[derive(Clone)]
pub(crate) struct Program {
    log_entries: u64,
    log_bytes: u64,
    keeps_longest_log: bool,
}

impl Program {
    pub(crate) const USUAL: Self = Self {
        log_entries: 1000,
        log_bytes: 64 << 10,
        keeps_longest_log: false,
    };

    /// Compacts its log after a few writes.
    pub(crate) const COMPACTING: Self = Self {
        log_bytes: 4 << 10,
        ..Self::USUAL
    };

    pub(crate) fn config(&self, line: CommandLine) -> Config {
        Config {
            replace: line.is_newcomer,
            durability: line.settings.durability,
            timing: Timing {
                suspicion: line.settings.timeout,
                heartbeat: line.settings.timeout / 3,
                ..Timing::default()
            },
            fast_quorum: if line.settings.has_shortcut {
                FastQuorum::Majority
            } else {
                FastQuorum::AllButOne
            },
            log_entries: self.log_entries,
            log_bytes: self.log_bytes,
            ..Config::new(line.id, line.members, PathBuf::new())
        }
    }
}

impl Operated for Program {
    const CAN_GROW: bool = false;
    const SIZES: &'static [u32] = &[3, 3, 3, 5];

    type Merge = rebuild::OldLogs;

    async fn serve(self, env: Env, line: CommandLine) -> String {
        let config = self.config(line);
        if let Err(error) = config.validate() {
            return error.to_string();
        }
        let error = run(env, config).await.unwrap_err();
        format!("{error}: {}", error.source().unwrap())
    }

    async fn inspect(self, env: Env, line: CommandLine) -> Option<(Identity, Store)> {
        let config = self.config(line);
        config.validate().ok()?;
        let copilot = Copilot::start(&env, &config).await.ok()?;
        env.timeout("execution", Duration::from_millis(1)).await;
        let store = copilot.inspect(|_, machine| copy_of(&machine.store));
        Some((copilot.identity(), store))
    }

    fn keeps_longest_log(&self) -> bool {
        self.keeps_longest_log
    }

    async fn found(
        self,
        env: Env,
        line: CommandLine,
        store: &Store,
        logs: &Logs,
    ) -> io::Result<()> {
        rebuild::found(&env, &self.config(line), store, logs).await
    }
}

fn live(seed: u64, keeps_longest_log: bool) -> Result<Life, String> {
    let rng = &mut Rng::new(!seed);
    let (log_entries, log_bytes) = pick(rng, &[(10, 4 << 10), (1000, 64 << 10)]);
    let program = Program {
        log_entries,
        log_bytes,
        keeps_longest_log,
    };
    operate(&Sim::new(seed), program)
}

#[test]
fn no_operator_loses_a_write() {
    let total = check_seeds(SEEDS, |seed| live(seed, false));
    if total["seeds"] >= SEEDS {
        for name in STEPS.into_iter().chain(REBUILDS).chain([
            "completed changes",
            "refused directories",
            "accepted directories",
        ]) {
            assert!(total.get(name) > Some(&10), "{name}: {total:?}");
        }
    }
}

mod planted {
    use super::*;

    #[test]
    fn rebuilding_from_the_longest_log() {
        let (seed, violation) = first_violation(0, 50_000, |seed| live(seed, true))
            .expect("the operator finds the violation");
        println!("it is found by seed {seed}: {violation:.200}");
        live(seed, false).expect("the seed passes without the violation");
    }
}
