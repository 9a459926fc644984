//! Checks one register whose writes have distinct values, after Gibbons and Korach, "Testing shared memories" (1997).
//!
//! A write and the reads of its value must take effect together, before or after those of any other value. One value must come
//! before another if any of its operations returned before any of the other's was invoked. The history is linearizable unless two
//! values must each come before the other, or a read returned before its write was invoked.

use std::collections::BTreeMap;

use crate::operation::{Input, Operation, Output};

/// The operations of one value that limit when it was current.
#[derive(Clone, Copy)]
struct Zone<'a> {
    /// The write, which the empty register lacks.
    write: Option<&'a Operation>,
    /// The operation that returned first, with that time. The empty register was there before all others.
    first: (i64, Option<&'a Operation>),
    /// The operation that was invoked last, with that time.
    last: (i64, Option<&'a Operation>),
}

/// Returns a few operations that have no linearization, if the history has none.
pub(crate) fn contradiction(operations: &[Operation]) -> Option<Vec<Operation>> {
    let empty = Zone {
        write: None,
        first: (i64::MIN, None),
        last: (i64::MIN, None),
    };
    let mut zones = BTreeMap::from([(None, empty)]);
    for write in operations {
        if let Input::Write(value) = write.input {
            // A write without an answer may take effect at any later time, which is as good as never.
            let returned = match write.output {
                Output::Unknown => i64::MAX,
                _ => write.returned.nanos(),
            };
            let zone = Zone {
                write: Some(write),
                first: (returned, Some(write)),
                last: (write.invoked.nanos(), Some(write)),
            };
            zones.insert(Some(value), zone);
        }
    }
    for read in operations {
        let (Input::Read, Output::Value(value)) = (read.input, read.output) else {
            continue;
        };
        let Some(zone) = zones.get_mut(&value) else {
            return Some(vec![*read]);
        };
        if let Some(write) = zone.write.filter(|write| read.returned < write.invoked) {
            return Some(vec![*read, *write]);
        }
        if read.returned.nanos() < zone.first.0 {
            zone.first = (read.returned.nanos(), Some(read));
        }
        if read.invoked.nanos() > zone.last.0 {
            zone.last = (read.invoked.nanos(), Some(read));
        }
    }
    let pair = cycle(Vec::from_iter(zones.into_values()))?;
    let each = pair.map(|zone| [zone.write, zone.first.1, zone.last.1]);
    let mut found = Vec::new();
    for operation in each.into_iter().flatten().flatten() {
        if !found.contains(operation) {
            found.push(*operation);
        }
    }
    Some(found)
}

/// Finds two zones of which each must come before the other.
fn cycle(mut zones: Vec<Zone<'_>>) -> Option<[Zone<'_>; 2]> {
    zones.sort_by_key(|zone| zone.first.0);
    // For each prefix of the zones, this has the one that lasted longest.
    let mut longest: Vec<Zone<'_>> = Vec::with_capacity(zones.len());
    for (index, zone) in zones.iter().enumerate() {
        let before = zones[..index].partition_point(|other| other.first.0 < zone.last.0);
        if let Some(other) = longest[..before].last()
            && zone.first.0 < other.last.0
        {
            return Some([*other, *zone]);
        }
        let earlier = longest.last().filter(|other| other.last.0 > zone.last.0);
        longest.push(*earlier.unwrap_or(zone));
    }
    None
}
