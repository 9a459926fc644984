//! Says what a rebuilt group has, and what it may lack.

use std::path::PathBuf;

use kv::owner::Protocol;
use kv::rebuild::{Salvage, Uncounted};

pub(super) fn describe(protocol: Protocol, salvage: &Salvage, directories: &[PathBuf]) -> String {
    let (keys, entries) = (salvage.store.len(), salvage.entries);
    let noun = if keys == 1 { "key" } else { "keys" };
    let mut lines = vec![format!(
        "The new {protocol} group has {keys} {noun}, from the old group's log up to entry {entries}."
    )];
    if salvage.gaps > 0 {
        lines.push(format!("The directories lack {} of those entries, and the later ones were applied without them.", salvage.gaps));
    }
    for (position, why) in &salvage.uncounted {
        let (directory, why) = (directories[*position].display(), reason(*why));
        lines.push(format!(
            "{directory} was used, but does not count towards a majority, because {why}."
        ));
    }
    lines.push(completeness(salvage));
    lines.push("The last entries may hold writes that were never acknowledged.".to_owned());
    lines.join("\n")
}

const fn reason(why: Uncounted) -> &'static str {
    match why {
        Uncounted::CutShort => {
            "its log is known to have been longer. If it is a copy, copy it again now that its replica has stopped, and repeat the rebuild"
        }
        Uncounted::Unknown => "nothing shows whose directory it was in this group",
        Uncounted::NoMember => "its replica was not a voting member at the end",
        Uncounted::Duplicate => "another directory belongs to the same member",
    }
}

fn completeness(salvage: &Salvage) -> String {
    const RISK: &str = "If any writes had reached only other members, they are missing, even if they were acknowledged.";
    let ids = Vec::from_iter(salvage.present.iter().map(|id| id.0.to_string()));
    let present = match &ids[..] {
        [] => return RISK.to_owned(),
        [id] => format!("Member {id} is"),
        [others @ .., last] => format!("Members {} and {last} are", others.join(", ")),
    };
    let size = salvage.members.len();
    if salvage.is_complete() {
        format!(
            "{present} a majority of the old group of {size}. So the new group has every acknowledged write, unless a directory is an earlier backup."
        )
    } else {
        format!("{present} not a majority of the old group of {size}. {RISK}")
    }
}
