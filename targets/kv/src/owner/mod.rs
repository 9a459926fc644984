//! Records which replica owns a data directory.
//!
//! A log holds the promises of one member to one group. Under another number, or among other members, the same log would let
//! two majorities decide without each other, and acknowledged writes would be lost. So a directory names its owner in a
//! small text file, and every other replica is refused before anything is changed.
//!
//! Safety does not rest on that file, because each log also names its replica and the members with which it began. The file
//! adds their addresses, and may be removed when those change. No message advises that for any other reason.
//!
//! The file is written only after the log has been created, and a log is never removed whole. A crash during the first start
//! therefore leaves no owner file, and an owner file without a log shows that the log was lost. Such a replica is refused too.
//!
//! A group is known by the numbers of its members and the addresses at which they reach each other. It is still the same
//! group while a majority keep their addresses, so that one machine after the other can be replaced.
//!
//! Raft can change its members, so a replica may be restarted with a different list of them. Its log then decides whether it has
//! had those members.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::time::Duration;

use depfast::disk::Flush;
use depfast::{Disk, Env, NodeId};

use crate::server::MemberEndpoints;

const HEADING: &str = "depbench data directory, format 1";
const JOINING: &str = "joining";
const MEMBERS_CHANGED: &str = "members changed";
/// The size limit for an owner file, which is far more than any group needs.
const MAX_FILE_BYTES: usize = 1 << 20;
/// The pause before the next attempt at writing the file.
const PAUSE: Duration = Duration::from_secs(1);

/// The protocols that keep data directories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// The directory holds the log segments and the snapshot of DepFast-Raft.
    Raft,
    /// The directory holds the log file of DepFast-Copilot.
    Copilot,
}

impl Protocol {
    const fn other(self) -> Self {
        match self {
            Self::Raft => Self::Copilot,
            Self::Copilot => Self::Raft,
        }
    }

    /// The name of the file that names the owner.
    pub const fn owner_file(self) -> &'static str {
        match self {
            Self::Raft => "raft.owner",
            Self::Copilot => "copilot.owner",
        }
    }

    /// The protocol whose log is among these files, unless there is none or both have one.
    pub fn of_log(files: &[String]) -> Option<Self> {
        let has_log = |protocol: &Self| files.iter().any(|file| protocol.is_log(file));
        let found = [Self::Raft, Self::Copilot].into_iter().find(has_log);
        found.filter(|protocol| !has_log(&protocol.other()))
    }

    /// Whether a file shows that this protocol uses its directory.
    fn has_written(self, file: &str) -> bool {
        self.is_log(file) || file == self.owner_file()
    }

    fn is_log(self, file: &str) -> bool {
        let is_segment = |stem: &str| stem.len() == 10 && stem.bytes().all(|b| b.is_ascii_digit());
        match self {
            Self::Raft => file.strip_suffix(".log").is_some_and(is_segment),
            Self::Copilot => file == "copilot.log",
        }
    }
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Raft => "depfast-raft",
            Self::Copilot => "depfast-copilot",
        })
    }
}

/// Why a replica may not use a data directory.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotTheOwner {
    /// The directory has the files of the other protocol.
    #[error(
        "the data directory belongs to a replica of {0}. Give this replica a directory of its own. Nothing was changed"
    )]
    Protocol(Protocol),
    /// The directory belongs to another member.
    #[error(
        "the data directory belongs to replica {0}. Start that replica on it, or give this one a directory of its own. If that replica refuses it too, the `.owner` file does not belong to the log: delete that file, and start the replica that the log names. Nothing was changed"
    )]
    Member(u32),
    /// Most members have other addresses.
    #[error(
        "the data directory belongs to another group, whose members reach each other at {members}. Check `--data`, or start the replica with those members. If the same members have moved to other addresses, remove the file `{file}` from the directory. Nothing was changed"
    )]
    Group {
        /// The members that the directory names.
        members: String,
        /// The file that names them.
        file: &'static str,
    },
    /// The log names other members than the replica was given.
    #[error(
        "the log in the data directory names the members {}, but the `--member` options name others, and options cannot change the members of a group. Start the replica with its own `--id`, and with one `--member` option for each member of its group, including itself. Only if it has never served in a group may you empty its directory to give it other members",
        list(.0)
    )]
    Members(Vec<NodeId>),
    /// The replica would start a new group with data that it received from another group.
    #[error(
        "the data directory belongs to a replica that was joining a group. Start it with `--join` again, or empty the directory to begin a new group. Nothing was changed"
    )]
    Joining,
    /// The replica is to wait for a group, but its log has begun with one.
    #[error(
        "the data directory belongs to a founder of a group, so the replica cannot wait to be added to one. Start it without `--join`, and with the members of its group. Only if it has been removed from that group, or its data is no longer needed, may you empty its directory to let it join"
    )]
    Founder,
    /// The replica has run in this directory, but its log is gone.
    #[error(
        "the data directory has the file `{0}` but no log, so this replica has lost votes and writes that it may have acknowledged. Replace the member, because an earlier copy of its log would lack them too. If most members have lost their logs, make a new group from the others with `depbench serve rebuild`. To begin without any data, give all members new directories. Nothing was changed"
    )]
    LostLog(&'static str),
    /// The file that names the owner is damaged, or a later version has written it.
    #[error(
        "this version cannot read the file `{0}`, which records the owner of the data directory. If you are sure that the directory belongs to this replica, remove that file. Nothing was changed"
    )]
    Unreadable(&'static str),
}

fn list(ids: &[NodeId]) -> String {
    Vec::from_iter(ids.iter().map(|id| id.0.to_string())).join(", ")
}

/// Checks that replica `id` among these members can have met the peers that its log knows.
///
/// # Errors
///
/// Fails if one of them is no member, or is the replica itself.
pub fn check_peers(
    id: NodeId,
    members: &BTreeMap<NodeId, MemberEndpoints>,
    peers: impl Iterator<Item = NodeId>,
) -> Result<(), NotTheOwner> {
    let peers = Vec::from_iter(peers);
    if peers
        .iter()
        .all(|peer| *peer != id && members.contains_key(peer))
    {
        return Ok(());
    }
    Err(NotTheOwner::Members(peers))
}

impl From<NotTheOwner> for io::Error {
    fn from(why: NotTheOwner) -> Self {
        Self::new(io::ErrorKind::InvalidInput, why)
    }
}

/// The relation between a replica's initial members and its current group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Membership {
    /// The initial members are still the group, as far as the replica knows.
    Founded,
    /// The replica waits to be added to a group, whose members it does not know yet.
    Joining,
    /// The log has committed other members.
    Changed,
}

/// The identity of a replica, as recorded in its data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    protocol: Protocol,
    id: NodeId,
    /// The initial members, with their latest addresses.
    members: BTreeMap<NodeId, MemberEndpoints>,
    membership: Membership,
}

impl Owner {
    /// Describes replica `id` of a group with these members. If `joins` is true, the replica waits to be added to a
    /// group.
    pub fn new(
        protocol: Protocol,
        id: NodeId,
        members: &BTreeMap<NodeId, MemberEndpoints>,
        joins: bool,
    ) -> Self {
        // No valid address contains such characters.
        let word = |text: &str| text.replace(|c: char| c.is_whitespace() || c.is_control(), "?");
        let plain = |member: &MemberEndpoints| MemberEndpoints {
            peer: word(&member.peer),
            client: word(&member.client),
        };
        Self {
            protocol,
            id,
            members: members
                .iter()
                .map(|(id, member)| (*id, plain(member)))
                .collect(),
            membership: if joins {
                Membership::Joining
            } else {
                Membership::Founded
            },
        }
    }

    /// Checks that this replica may use the data directory, and changes nothing in it. Returns the owner that is to be
    /// [recorded](Self::record) once the replica has started.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. If the directory belongs to another replica or has lost its log, the error holds a
    /// [`NotTheOwner`].
    pub async fn check(self, env: &Env) -> io::Result<Self> {
        let files = env.disk().list().wait("list directory").await?;
        let uses_it = |protocol: Protocol| files.iter().any(|file| protocol.has_written(file));
        // Earlier versions let both protocols use one directory, and each still finds its own log there.
        if uses_it(self.protocol.other()) && !uses_it(self.protocol) {
            return Err(NotTheOwner::Protocol(self.protocol.other()).into());
        }
        match Self::read(&env.disk(), self.protocol).await? {
            Some(_) if !files.iter().any(|file| self.protocol.is_log(file)) => {
                Err(NotTheOwner::LostLog(self.protocol.owner_file()).into())
            }
            Some(known) => Ok(known.admit(&self)?),
            None => Ok(self),
        }
    }

    /// The number that identifies the replica within its group.
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// The members with which the replica began.
    pub const fn members(&self) -> &BTreeMap<NodeId, MemberEndpoints> {
        &self.members
    }

    /// Whether the replica began without members, given whether it is now started with `--join`. Once the members have changed
    /// the file no longer tells, but the log then names them.
    pub fn has_joined(&self, joins: bool) -> bool {
        self.membership == Membership::Joining || (self.membership == Membership::Changed && joins)
    }

    /// Whether a group that the log has committed shows that the members have changed. A joining replica begins with none.
    pub fn is_changed_by(&self, group: &BTreeMap<NodeId, MemberEndpoints>) -> bool {
        let is_other = !self.members.keys().eq(group.keys());
        !group.is_empty() && (is_other || self.membership == Membership::Joining)
    }

    /// Marks that the log has changed the members, so that the replica may be restarted with a different list.
    #[must_use]
    pub fn with_changed_members(self) -> Self {
        Self {
            membership: Membership::Changed,
            ..self
        }
    }

    /// Durably records this replica as the owner of its directory. A replica can run even if the write fails, for
    /// example on a full disk, so this retries until it succeeds. The log must already exist.
    pub async fn record(&self, env: &Env) {
        while self.write(env).await.is_err() {
            env.timeout("disk that refuses", PAUSE).await;
        }
    }

    /// Returns this owner with the claimant's addresses. Fails if the claimant is a different replica.
    fn admit(mut self, claimant: &Self) -> Result<Self, NotTheOwner> {
        if claimant.id != self.id {
            return Err(NotTheOwner::Member(self.id.0));
        }
        if (self.membership, claimant.membership) == (Membership::Joining, Membership::Founded) {
            return Err(NotTheOwner::Joining);
        }
        if !self.is_same_group(&claimant.members) {
            if self.membership == Membership::Founded
                && !self.members.keys().eq(claimant.members.keys())
            {
                return Err(NotTheOwner::Members(self.members.into_keys().collect()));
            }
            let address =
                |(id, member): (&NodeId, &MemberEndpoints)| format!("{}={}", id.0, member.peer);
            return Err(NotTheOwner::Group {
                members: Vec::from_iter(self.members.iter().map(address)).join(", "),
                file: self.protocol.owner_file(),
            });
        }
        for (id, member) in &mut self.members {
            *member = claimant.members.get(id).unwrap_or(member).clone();
        }
        Ok(self)
    }

    fn is_same_group(&self, given: &BTreeMap<NodeId, MemberEndpoints>) -> bool {
        let has_stayed = |(id, known): &(&NodeId, &MemberEndpoints)| {
            given
                .get(id)
                .is_some_and(|member| member.peer == known.peer)
        };
        let stayed = self.members.iter().filter(has_stayed).count();
        if self.membership != Membership::Founded {
            return stayed > 0;
        }
        let common = given.keys().filter(|id| self.members.contains_key(id));
        let differing = self.members.len() + given.len() - 2 * common.count();
        // A replica of Raft may have been down while a member was added or removed.
        let may_differ = usize::from(self.protocol == Protocol::Raft);
        2 * stayed > self.members.len() && differing <= may_differ
    }

    /// Reads the owner that a directory records, if any.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, or if the file is damaged.
    pub async fn read(disk: &Disk, protocol: Protocol) -> io::Result<Option<Self>> {
        let name = protocol.owner_file();
        let file = match disk.open_existing(name).wait("read owner").await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };
        let length = usize::try_from(file.length_when_opened()).unwrap_or(usize::MAX);
        let bytes = file.read(0, length.min(MAX_FILE_BYTES));
        let known = Self::parse(protocol, &bytes.wait("read owner").await?);
        Ok(Some(known.ok_or(NotTheOwner::Unreadable(name))?))
    }

    /// Makes one attempt to [record](Self::record) the owner. A crash leaves the old file or the new one.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub async fn write(&self, env: &Env) -> io::Result<()> {
        if Self::read(&env.disk(), self.protocol).await?.as_ref() == Some(self) {
            return Ok(());
        }
        let (disk, name) = (env.disk(), self.protocol.owner_file());
        let new = format!("{name}.new");
        disk.remove(&new).wait("write owner").await?;
        let file = disk.open(&new).wait("write owner").await?;
        let written = file.write(0, vec![self.text().into()], Flush::Data);
        written.wait("write owner").await?;
        disk.rename(&new, name).wait("write owner").await
    }

    fn text(&self) -> String {
        let mut lines = vec![HEADING.to_owned(), format!("replica {}", self.id.0)];
        for (id, MemberEndpoints { peer, client }) in &self.members {
            lines.push(format!("member {} {peer} {client}", id.0));
        }
        match self.membership {
            Membership::Founded => {}
            Membership::Joining => lines.push(JOINING.into()),
            Membership::Changed => lines.push(MEMBERS_CHANGED.into()),
        }
        lines.join("\n") + "\n"
    }

    fn parse(protocol: Protocol, bytes: &[u8]) -> Option<Self> {
        let mut lines = std::str::from_utf8(bytes).ok()?.lines();
        lines.next().filter(|line| *line == HEADING)?;
        let id = NodeId(lines.next()?.strip_prefix("replica ")?.parse().ok()?);
        let (mut members, mut membership) = (BTreeMap::new(), Membership::Founded);
        for line in lines {
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["member", id, peer, client] => {
                    let (peer, client) = (peer.to_owned(), client.to_owned());
                    members.insert(NodeId(id.parse().ok()?), MemberEndpoints { peer, client });
                }
                _ if line == JOINING => membership = Membership::Joining,
                _ if line == MEMBERS_CHANGED => membership = Membership::Changed,
                _ if line.is_empty() => {}
                _ => return None,
            }
        }
        members.contains_key(&id).then(|| Self {
            membership,
            ..Self::new(protocol, id, &members, false)
        })
    }
}

#[cfg(test)]
mod tests;
