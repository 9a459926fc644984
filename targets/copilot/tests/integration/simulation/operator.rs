//! Whatever a random operator does to a Copilot group, it keeps its writes and can go on.

use std::error::Error;
use std::io;
use std::path::PathBuf;

use depfast::sim::Sim;
use depfast::{Env, Rng};
use depfast_copilot::{Config, FastQuorum, Timing, rebuild, run};
use kv::Store;
use kv::rebuild::{NewLogs, Salvage};
use testkit::sim::operator::{CommandLine, Operated, STEPS, operate};
use testkit::sim::{Life, check_seeds, pick};

/// How many seeds run by default.
const SEEDS: u64 = 300;

#[derive(Clone)]
struct Program {
    log_entries: u64,
    log_bytes: u64,
}

impl Program {
    fn config(&self, line: CommandLine) -> Config {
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

    async fn serve(self, env: Env, line: CommandLine) -> String {
        let config = self.config(line);
        if let Err(error) = config.validate() {
            return error.to_string();
        }
        let error = run(env, config).await.unwrap_err();
        format!("{error}: {}", error.source().unwrap())
    }

    async fn salvage(self, env: Env, line: CommandLine) -> io::Result<Salvage> {
        rebuild::salvage(&env, &self.config(line)).await
    }

    async fn found(
        self,
        env: Env,
        line: CommandLine,
        store: &Store,
        logs: &NewLogs,
    ) -> io::Result<()> {
        rebuild::found(&env, &self.config(line), store, logs).await
    }
}

fn live(seed: u64) -> Result<Life, String> {
    let rng = &mut Rng::new(!seed);
    let (log_entries, log_bytes) = pick(rng, &[(10, 4 << 10), (1000, 64 << 10)]);
    let program = Program {
        log_entries,
        log_bytes,
    };
    operate(&Sim::new(seed), program)
}

#[test]
fn no_operator_loses_a_write() {
    let total = check_seeds(SEEDS, live);
    if total["seeds"] >= SEEDS {
        for name in STEPS
            .into_iter()
            .chain(["completed changes", "rebuilt groups"])
        {
            assert!(total.get(name) > Some(&10), "{name}: {total:?}");
        }
    }
}
