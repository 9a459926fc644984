//! Says what a rebuilt group has, and what it may lack.

use std::path::PathBuf;

use kv::owner::Protocol;
use kv::rebuild::Salvage;

pub(super) fn describe(protocol: Protocol, salvage: &Salvage, directories: &[PathBuf]) -> String {
    let (keys, entries) = (salvage.store.len(), salvage.entries);
    let noun = if keys == 1 { "key" } else { "keys" };
    let mut lines = vec![format!(
        "The new {protocol} group has {keys} {noun}, from the old group's log up to entry {entries}."
    )];
    if salvage.gaps > 0 {
        lines.push(format!("The directories lack {} of those entries, and the later ones were applied without them.", salvage.gaps));
    }
    if salvage.dropped > 0 {
        lines.push(format!(
            "Commands that the old group had dropped without executing them were left out: {}.",
            salvage.dropped
        ));
    }
    for position in &salvage.cut_short {
        lines.push(format!(
            "{} was used, but its log is known to have been longer. If it is a copy, copy it again now that its replica has stopped, and repeat the rebuild.",
            directories[*position].display()
        ));
    }
    lines.push("If any writes are in none of these directories, they are missing, even if they were acknowledged.".to_owned());
    lines.push("The last entries may hold writes that were never acknowledged.".to_owned());
    lines.join("\n")
}
