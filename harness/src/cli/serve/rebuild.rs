mod summary;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use clap::Args;
use copilot::FastQuorum;
use depfast::real::{self, DirectoryLock};
use depfast::{Env, NodeId, Rng};
use kv::owner::Protocol;
use kv::rebuild::{DifferentGroups, Logs, Merge, Salvage, Source, Survivors, new_logs};
use kv::{MemberEndpoints, Store};

use super::{CliError, MemberArg, expect_distinct, members};
use crate::cli::output;

/// Makes a new group from the data directories of stopped members, after a group has lost its majority for good.
///
/// It only reads those directories, writes one for each new member, and starts nothing. Writes that none of the stopped members had
/// received are missing from the new group. The members of the old group cannot join it.
#[derive(Debug, Args)]
#[command(after_help = "\
Example:
  depbench serve rebuild --from /tmp/r1 /tmp/r2 --into /tmp/new \\
    --member 1=127.0.0.1:7001,127.0.0.1:6381 \\
    --member 2=127.0.0.1:7002,127.0.0.1:6382 \\
    --member 3=127.0.0.1:7003,127.0.0.1:6383")]
pub(super) struct RebuildArgs {
    /// The data directories of all surviving members, or backups of them, of either system.
    #[arg(long, value_name = "DIR", required = true, num_args = 1..)]
    from: Vec<PathBuf>,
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
    async fn found(self, env: Env, store: Rc<Store>, logs: Logs) -> io::Result<()> {
        match self {
            Self::Raft(config) => raft::rebuild::found(&env, &config, &store, &logs).await,
            Self::Copilot(config) => copilot::rebuild::found(&env, &config, &store, &logs).await,
        }
    }
}

impl RebuildArgs {
    pub(super) fn execute(self) -> Result<(), CliError> {
        let into = &self.into;
        let writing = || CliError::system(format!("write the new group to {}", into.display()));
        expect_distinct(&self.members)?;
        let protocol = common_protocol(&self.from)?;
        let founders = self.founders(protocol)?;
        expect_outside(into, &self.from).map_err(writing())?;
        expect_empty(into).map_err(writing())?;
        let salvage = match protocol {
            Protocol::Raft => salvage::<raft::rebuild::OldLogs>(&self.from),
            Protocol::Copilot => salvage::<copilot::rebuild::OldLogs>(&self.from),
        }?;
        let result = summary::describe(protocol, &salvage, &self.from);
        let logs = new_logs(
            &members(self.members.clone()),
            &mut Rng::new(real::Options::new(into).seed),
        );
        let unfinished = |error| {
            io::Error::other(format!(
                "{error}. Remove what it holds, and repeat the command where there is room to write"
            ))
        };
        write_group(into, founders, salvage.store, &logs)
            .map_err(unfinished)
            .map_err(writing())?;
        output::print(&format!(
            "{result}\n\
             Make sure that no old member is running. Then move each directory in {} to the member with that ID, and start it \
             with these `--member` options.\n",
            into.display()
        ))
    }

    fn founders(&self, protocol: Protocol) -> Result<BTreeMap<NodeId, Founder>, CliError> {
        let all: BTreeMap<NodeId, MemberEndpoints> = members(self.members.clone());
        let mut addresses = BTreeSet::new();
        if let Some(member) = all.values().find(|member| !addresses.insert(&member.peer)) {
            let why = format!(
                "two members have the address {} for peers. Give each its own",
                member.peer.escape_debug()
            );
            return Err(CliError::system("use the `--member` options")(
                io::Error::other(why),
            ));
        }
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

fn reading(directory: &Path) -> impl FnOnce(io::Error) -> CliError {
    CliError::system(format!("read the log in {}", directory.display()))
}

fn different_groups(one: &Path, other: &Path) -> CliError {
    let text = "nothing shows that they belong to the same group. Give only directories of the group that you want to rebuild";
    CliError::system(format!(
        "combine {} with {}",
        one.display(),
        other.display()
    ))(io::Error::other(text))
}

fn common_protocol(directories: &[PathBuf]) -> Result<Protocol, CliError> {
    let first = &directories[0];
    let protocol = protocol_of(first).map_err(reading(first))?;
    for other in directories {
        if protocol_of(other).map_err(reading(other))? != protocol {
            return Err(different_groups(first, other));
        }
    }
    Ok(protocol)
}

fn protocol_of(directory: &Path) -> io::Result<Protocol> {
    let name =
        |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
    let files: io::Result<Vec<String>> = fs::read_dir(directory)?.map(name).collect();
    Protocol::of_log(&files?).ok_or_else(|| {
        io::Error::other("it is not the data directory of one replica, or its log is missing. That is the file `copilot.log`, or files such as `0000000001.log`. Give the `--data` of a member that has survived")
    })
}

fn expect_outside(directory: &Path, sources: &[PathBuf]) -> io::Result<()> {
    let directory = std::path::absolute(directory)?;
    let existing = directory
        .ancestors()
        .find_map(|path| path.canonicalize().ok());
    let existing = existing.unwrap_or_default();
    for source in sources {
        if existing.starts_with(source.canonicalize()?) {
            let why = format!(
                "that would change {}, which is one of the old directories. Choose a directory outside them",
                source.display()
            );
            return Err(io::Error::other(why));
        }
    }
    Ok(())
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

fn salvage<M: Merge>(directories: &[PathBuf]) -> Result<Salvage, CliError> {
    let mut survivors = Survivors::<M>::default();
    for directory in directories {
        survivors.add(read::<M>(directory).map_err(reading(directory))?);
    }
    let salvage = survivors.finish().map_err(|DifferentGroups(one, other)| {
        different_groups(&directories[one], &directories[other])
    })?;
    if salvage.entries == 0 && salvage.store.is_empty() {
        let text = "it has no entries. Give the directory of another member";
        return Err(reading(&directories[0])(io::Error::other(text)));
    }
    Ok(salvage)
}

fn read<M: Merge>(directory: &Path) -> io::Result<(Source, M::Log)> {
    let _lock = DirectoryLock::acquire(directory).map_err(|error| match error.kind() {
        io::ErrorKind::ResourceBusy => io::Error::other("its replica is running. Stop it first"),
        _ => error,
    })?;
    real::run(real::Options::new(directory), M::read)?.map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => io::Error::other(format!(
            "{error}. Keep this directory as it is. If it is a copy, copy all its files again. Otherwise leave it out, and give the directories of other members or a backup"
        )),
        _ => error,
    })
}

/// A directory gets its name only when it is complete, so that an interruption leaves none that a replica would start on.
fn write_group(
    into: &Path,
    founders: BTreeMap<NodeId, Founder>,
    store: Store,
    logs: &Logs,
) -> io::Result<()> {
    let store = Rc::new(store);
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
