mod copilot;
mod raft;
mod rebuild;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use ::raft::{ClientLimits, Durability, MemberEndpoints, ReplicaId};
use clap::{Args, Subcommand};

use super::{CliError, Exit};
use crate::flags;
use crate::open_files;

/// Runs one replica of a built-in system, by hand or for an experiment.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench serve raft --help")]
pub(super) struct ServeArgs {
    #[command(subcommand)]
    system: ServedSystem,
}

#[derive(Debug, Subcommand)]
enum ServedSystem {
    Raft(raft::RaftArgs),
    Copilot(copilot::CopilotArgs),
    Rebuild(rebuild::RebuildArgs),
}

/// The options that replicas of both systems have. Those with an order of their own are shown last.
#[derive(Debug, Args)]
struct ReplicaArgs {
    /// The ID of this replica among the members.
    #[arg(long, value_parser = flags::whole(0..=u32::MAX))]
    id: u32,
    /// A member's ID, its address for peers and its address for clients. Give this option once for every member, including this
    /// replica.
    #[arg(long = "member", value_name = "ID=PEER,CLIENT", required = true)]
    members: Vec<MemberArg>,
    /// The directory for the replica's log.
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// When a write is acknowledged: once a majority has synced it to disk (`fsync`), or has it in memory (`memory`).
    #[arg(long, default_value = "fsync")]
    durability: Durability,
    /// Listen for peers here instead of at the member's address.
    #[arg(long, value_name = "ADDRESS", display_order = 100)]
    peer_listen: Option<String>,
    /// Listen for clients here instead of at the member's address.
    #[arg(long, value_name = "ADDRESS", display_order = 101)]
    client_listen: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct MemberArg {
    id: u32,
    member: MemberEndpoints,
}

impl FromStr for MemberArg {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let (id, addresses) = text.split_once('=')?;
            let (peer, client) = addresses.split_once(',')?;
            Some(MemberArg {
                id: id.parse().ok()?,
                member: MemberEndpoints::parse(peer, client)?,
            })
        };
        parse().ok_or_else(|| {
            "expected ID=PEER,CLIENT, such as 1=127.0.0.1:7000,127.0.0.1:6379".to_owned()
        })
    }
}

fn members(args: Vec<MemberArg>) -> BTreeMap<ReplicaId, MemberEndpoints> {
    let members = args.into_iter().map(|arg| (ReplicaId(arg.id), arg.member));
    members.collect()
}

/// Refuses an ID that is given with different addresses, because the group would silently be smaller than meant.
fn expect_distinct(args: &[MemberArg]) -> Result<(), CliError> {
    let all = members(args.to_vec());
    let repeated = args
        .iter()
        .find(|arg| all[&ReplicaId(arg.id)] != arg.member);
    repeated.map_or(Ok(()), |MemberArg { id, .. }| {
        let why = format!("the ID {id} is given twice. Give each member its own ID");
        Err(CliError::system("use the `--member` options")(
            io::Error::other(why),
        ))
    })
}

/// Returns the client limits, with the number of clients capped by the limit on open files.
fn limits() -> ClientLimits {
    ClientLimits::default().within(open_files::allowed())
}

/// Logs the replica's start to standard error, which is unbuffered. Write errors are ignored, because the server reports
/// a full disk itself.
fn announce(system: &str, id: ReplicaId, members: usize, data: &Path) {
    let data = data.display();
    let _full = writeln!(
        io::stderr(),
        "{system}: replica {id} of {members}, data in {data}"
    );
}

impl ServeArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        clusters::runtime::block_ignored_signals().map_err(CliError::system("block signals"))?;
        match self.system {
            ServedSystem::Raft(args) => args.serve()?,
            ServedSystem::Copilot(args) => args.serve()?,
            ServedSystem::Rebuild(args) => args.execute()?,
        }
        Ok(Exit::Pass)
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use targets::{DepfastCopilot, DepfastRaft, Layout, MemberAddress, Target};

    use super::*;

    #[test]
    fn members_are_read_with_both_addresses() {
        let arg: MemberArg = "2=[::1]:7000,host.example:6379".parse().unwrap();
        assert_eq!((arg.id, arg.member.peer.as_str()), (2, "[::1]:7000"));
        let other = "2=a:1,b:2".parse().unwrap();
        assert!(expect_distinct(&[arg.clone(), arg.clone()]).is_ok());
        assert!(expect_distinct(&[arg, other]).is_err());
        for text in [
            "",
            "1",
            "1=a:1",
            "x=a:1,b:2",
            "1=a,b:2",
            "1=a:1,b:99999",
            "1=:1,b:2",
        ] {
            assert!(text.parse::<MemberArg>().is_err(), "{text}");
        }
    }

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        serve: ServeArgs,
    }

    /// Reads the command with which a target starts the second of its members.
    fn second(target: &dyn Target, members: u8) -> ServedSystem {
        let node = |number: u8| MemberAddress {
            node: format!("s{number}").parse().unwrap(),
            ip: [10, 77, number, 2].into(),
            data: "/data".into(),
            is_local: true,
        };
        let layout = Layout {
            members: (1..=members).map(node).collect(),
            program: "/depbench".into(),
        };
        let command = target.member(&layout, 1);
        let line = Line::try_parse_from(&command.argv[1..]).unwrap();
        line.serve.system
    }

    #[test]
    fn targets_start_replicas_with_these_options() {
        let ServedSystem::Raft(args) = second(&DepfastRaft::default(), 3) else {
            panic!("another system")
        };
        let config = args.config();
        assert_eq!((config.id, config.members.len()), (ReplicaId(2), 3));
        assert_eq!(config.validate(), Ok(()));

        let ServedSystem::Copilot(args) = second(&DepfastCopilot::default(), 5) else {
            panic!("another system")
        };
        let config = args.config();
        assert_eq!((config.id, config.members.len()), (ReplicaId(2), 5));
        assert_eq!(config.durability, Durability::Fsync);
        assert_eq!(config.timing, ::copilot::Timing::default());
        assert_eq!(config.validate(), Ok(()));
    }
}
