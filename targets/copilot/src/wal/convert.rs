//! Converts the directory of version 0.6.0 or earlier. No other code knows that format.
//!
//! | part | what differs in it |
//! |---|---|
//! | the header | It has another magic number, and does not name the log. Before 0.6.0, each file has a salt of its own. |
//! | the owner | It is in the header's page since 0.6.0, and before that at most in `copilot.owner`. |
//! | the roster | There is none before 0.3.0. It names the fast quorum only if that is three of five. |
//! | the checkpoint | It lacks the last change before 0.3.0, and has the executed dependencies only if there are any. |
//! | `copilot.end` | It holds only the salt and the end. |
//!
//! # Why a crash does no harm
//!
//! The new log is written beside the old one, and one rename puts it in its place. Until then nothing else is changed or sent, so
//! the conversion can begin again any number of times. Afterwards the old `copilot.end` fails the checksum of the new format, and
//! counts as missing until it is written again. Old programs refuse the new log by its magic number.

use std::io;

use bytes::{Buf, Bytes, BytesMut};
use depfast::{Disk, Env};
use kv::owner::{Owner, Protocol};
use kv::wal::{FIRST, Sidecar, read_checked, read_header};

use super::compact::write_log;
use super::file::{Position, WalHeader};
use super::piece::FramePart;
use super::recovery::{self, Recovered};
use super::{Damage, DamageKind, END, NAME, REMEDY};
use crate::config::Config;
use crate::core::{ExecutedDeps, Index, PerPilot, ViewState};
use crate::executed::ExecutedCommands;
use crate::roster::{LogOwner, Roster};
use crate::wire::Wire;

const MAGIC: &[u8; 8] = b"DFCOPLT\x01";
/// The length of the file header.
const HEADER: usize = 28;
/// The offset of the owner.
const OWNER: usize = 512;
/// No log is replaced more often than this, and salts that were drawn at random are almost never so close.
const MAX_COMPACTIONS: u64 = 1 << 32;

/// Gives the directory today's format, if it has the old one.
///
/// # Errors
///
/// Fails on a disk error, or if the replica may not start on the old log. That is then left as it is.
pub(crate) async fn convert(env: &Env, config: &Config, new: &Roster) -> io::Result<()> {
    let read = read_old(&env.disk(), new).await;
    let Some((old, lack)) = read.map_err(|error| Damage::explain(error, REMEDY))? else {
        return Ok(());
    };
    if let Some(lack) = lack {
        return Err(Damage::explain(lack.into(), REMEDY));
    }
    let roster = old.roster.map(|roster| roster.claim(new)).transpose()?;
    let state = old.state.map(|(head, store)| (head, store.snapshot()));
    let written = write_log(env, config.log_bytes, state, roster, old.records).await;
    written.map_err(|error| {
        let text = format!("cannot convert the log of an earlier version, which needs the space for a copy of it: {error}");
        io::Error::new(error.kind(), text)
    })
}

/// Reads an old log as if it had today's format, and changes nothing. `new` supplies what the directory does not tell. Also returns
/// what shows that the log has been longer.
pub(super) async fn read_old(
    disk: &Disk,
    new: &Roster,
) -> io::Result<Option<(Recovered, Option<DamageKind>)>> {
    let Some(mut reader) = recovery::open(disk).await? else {
        return Ok(None);
    };
    let page = reader.ahead(FIRST as usize).await?;
    let Some(header) = header(page) else {
        return Ok(None);
    };
    let mut owner = page.get(OWNER..).and_then(read_checked);
    if owner.is_none() {
        // An owner file that cannot be read must not keep the data from being saved.
        let file = Owner::read(disk, Protocol::Copilot)
            .await
            .unwrap_or_default();
        owner = file.map(|file| LogOwner::new(file.id(), file.members()));
    }
    let owner = owner.unwrap_or_else(|| new.owner.clone());
    let found = recovery::scan(reader, header, |bytes| part(bytes, &owner)).await?;
    let (mut recovered, end) = (found.recovered, found.file.end());
    if recovered.roster.is_none() && !recovered.is_blank() {
        let mut roster = Roster::new(owner, new.own.id, false, false);
        roster.has_met_peers = true;
        recovered.roster = Some(roster);
    }
    let outdated = DamageKind::Outdated { file: NAME.into() };
    let is_converted = Sidecar::<Position>::read(disk, END).await?.is_some();
    let noted = Sidecar::<(u64, u64)>::read(disk, END).await?;
    let lack = match noted.map(|(salt, end)| (salt.wrapping_sub(header.salt), end)) {
        _ if is_converted => Some(outdated),
        Some((0, noted)) if end < noted => Some(recovery::ends_at(end)),
        Some((1..=MAX_COMPACTIONS, _)) => Some(outdated),
        _ => None,
    };
    Ok(Some((recovered, lack)))
}

fn header(page: &[u8]) -> Option<WalHeader> {
    let mut fields = read_header(page, HEADER, MAGIC)?;
    let (salt, step) = (fields.try_get_u64_le().ok()?, fields.try_get_u64_le().ok()?);
    (step > 0).then_some(WalHeader {
        salt,
        step,
        log: salt,
    })
}

fn part(mut bytes: Bytes, owner: &LogOwner) -> Option<FramePart> {
    if bytes.first() != Some(&FramePart::ROSTER) {
        return match FramePart::decode(bytes)? {
            FramePart::Head(old) => head(old).map(FramePart::Head),
            other => Some(other),
        };
    }
    bytes.advance(1);
    let (own, is_voter, peers): (_, _, Vec<_>) = Wire::take(&mut bytes)?;
    Some(FramePart::Roster(Roster {
        owner: owner.clone(),
        own,
        is_voter,
        has_met_peers: !peers.is_empty(),
        peers,
        is_three_of_five: !bytes.is_empty() && bool::decode(bytes)?,
    }))
}

/// Appends the fields that a checkpoint's header lacks.
fn head(old: Bytes) -> Option<Bytes> {
    let (mut head, mut rest) = (BytesMut::from(&old[..]), old);
    let (_, executed, _): (PerPilot<ViewState>, PerPilot<Index>, Index) = Wire::take(&mut rest)?;
    let _commands_and_counts: (ExecutedCommands, u64, u64) = Wire::take(&mut rest)?;
    if rest.is_empty() {
        // Any entry that it has executed may be its last change.
        executed.put(&mut head);
    } else {
        let _last_change = PerPilot::<Index>::take(&mut rest)?;
    }
    if rest.is_empty() {
        PerPilot::<ExecutedDeps>::default().put(&mut head);
    }
    Some(head.freeze())
}
