use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use clap::Args;
use copilot::FastQuorum;
use depfast::real::{self, DirectoryLock};
use depfast::{Env, NodeId, Rng};
use kv::owner::Protocol;
use kv::rebuild::{NewLogs, Salvage, new_logs};
use kv::{MemberEndpoints, Store};

use super::{CliError, MemberArg, expect_distinct, members};
use crate::cli::output;

/// Makes a new group from the data directory of one stopped member, after a group has lost its majority for good.
///
/// It writes one directory for each new member, and starts nothing. Writes that the stopped member had not received are missing
/// from the new group. The members of the old group cannot join it.
#[derive(Debug, Args)]
#[command(after_help = "\
Example:
  depbench serve rebuild --from /tmp/r1 --into /tmp/new --member 1=127.0.0.1:7001,127.0.0.1:6381 \\
    --member 2=127.0.0.1:7002,127.0.0.1:6382 --member 3=127.0.0.1:7003,127.0.0.1:6383")]
pub(super) struct RebuildArgs {
    /// The data directory of the surviving member, of either system.
    #[arg(long, value_name = "DIR")]
    from: PathBuf,
    /// A new or empty directory. It gets a data directory for each new member, named after its ID.
    #[arg(long, value_name = "DIR")]
    into: PathBuf,
    /// A new member's ID, its address for peers and its address for clients. Give this option once for every member.
    #[arg(long = "member", value_name = "ID=PEER,CLIENT", required = true)]
    members: Vec<MemberArg>,
    /// The `--fast-quorum` with which a new Copilot group will run.
    #[arg(long, value_name = "QUORUM", default_value_t)]
    fast_quorum: FastQuorum,
}

/// A member of the new group.
#[derive(Clone)]
enum Founder {
    Raft(raft::Config),
    Copilot(copilot::Config),
}

impl Founder {
    async fn salvage(self, env: Env) -> io::Result<Salvage> {
        match self {
            Self::Raft(config) => raft::rebuild::salvage(&env, &config).await,
            Self::Copilot(config) => copilot::rebuild::salvage(&env, &config).await,
        }
    }

    async fn found(self, env: Env, store: Rc<Store>, logs: NewLogs) -> io::Result<()> {
        match self {
            Self::Raft(config) => raft::rebuild::found(&env, &config, &store, &logs).await,
            Self::Copilot(config) => copilot::rebuild::found(&env, &config, &store, &logs).await,
        }
    }
}

impl RebuildArgs {
    pub(super) fn execute(self) -> Result<(), CliError> {
        let (from, into) = (&self.from, &self.into);
        let reading = || CliError::system(format!("read the log in {}", from.display()));
        let writing = || CliError::system(format!("write the new group to {}", into.display()));
        expect_distinct(&self.members)?;
        let protocol = protocol_of(from).map_err(reading())?;
        let founders = self.founders(protocol)?;
        expect_empty(into).map_err(writing())?;
        let first = founders.values().next().expect("it is required").clone();
        let Salvage {
            store,
            entries,
            stranded,
        } = salvage(from, first).map_err(reading())?;
        let keys = store.len();
        write_group(into, founders, store).map_err(writing())?;

        let noun = if keys == 1 { "key" } else { "keys" };
        let gap = if stranded > 0 {
            format!(
                " The log lacks the next entry, so {stranded} later ones with commands are left out."
            )
        } else {
            String::new()
        };
        output::print(&format!(
            "The new {protocol} group has {keys} {noun}, from the old group's log up to entry {entries}.{gap}\n\
             Writes that this member had not received are missing, even if they were acknowledged. Its last entries may also \
             hold writes that were never acknowledged.\n\
             Make sure that no old member is running. Then move each directory in {} to the member with that ID, and start it \
             with these `--member` options.\n",
            into.display()
        ))
    }

    fn founders(&self, protocol: Protocol) -> Result<BTreeMap<NodeId, Founder>, CliError> {
        let all: BTreeMap<NodeId, MemberEndpoints> = members(self.members.clone());
        let founder = |id: &NodeId| {
            let founder = match protocol {
                Protocol::Raft => {
                    let config = raft::Config::new(*id, all.clone(), PathBuf::new());
                    config.validate().map_err(raft::ServeError::from)?;
                    Founder::Raft(config)
                }
                Protocol::Copilot => {
                    let config = copilot::Config {
                        fast_quorum: self.fast_quorum,
                        ..copilot::Config::new(*id, all.clone(), PathBuf::new())
                    };
                    config.validate().map_err(copilot::ServeError::from)?;
                    Founder::Copilot(config)
                }
            };
            Ok((*id, founder))
        };
        all.keys().map(founder).collect()
    }
}

fn protocol_of(directory: &Path) -> io::Result<Protocol> {
    let name =
        |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
    let files: io::Result<Vec<String>> = fs::read_dir(directory)?.map(name).collect();
    Protocol::of_log(&files?).ok_or_else(|| {
        io::Error::other("it is not the data directory of one replica. Give the `--data` of a member that has survived")
    })
}

fn expect_empty(directory: &Path) -> io::Result<()> {
    match fs::read_dir(directory).map(|mut entries| entries.next()) {
        Ok(Some(_)) => Err(io::Error::other(
            "the directory is not empty. If it holds an earlier attempt that was interrupted or never started, remove it. Otherwise choose another one",
        )),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn salvage(directory: &Path, founder: Founder) -> io::Result<Salvage> {
    let _lock = DirectoryLock::acquire(directory).map_err(|error| match error.kind() {
        io::ErrorKind::ResourceBusy => io::Error::other("its replica is running. Stop it first"),
        _ => error,
    })?;
    let salvage = real::run(real::Options::new(directory), |env| founder.salvage(env))??;
    if salvage.entries == 0 {
        return Err(io::Error::other(
            "it has no entries. Give the directory of another member",
        ));
    }
    Ok(salvage)
}

/// A directory gets its name only when it is complete, so that an interruption leaves none that a replica would start on.
fn write_group(into: &Path, founders: BTreeMap<NodeId, Founder>, store: Store) -> io::Result<()> {
    let rng = &mut Rng::new(real::Options::new(into).seed);
    let (store, logs) = (Rc::new(store), new_logs(founders.keys().copied(), rng));
    for (NodeId(id), founder) in founders {
        let unfinished = into.join(format!("{id}.unfinished"));
        fs::create_dir_all(&unfinished)?;
        let (store, logs) = (Rc::clone(&store), logs.clone());
        real::run(real::Options::new(&unfinished), |env| {
            founder.found(env, store, logs)
        })??;
        fs::rename(unfinished, into.join(id.to_string()))?;
    }
    fs::File::open(into)?.sync_all()
}
