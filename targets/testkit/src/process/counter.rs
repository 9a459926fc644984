//! A counter that shows whether a group has lost or repeated a command.

use super::{Group, pause};

/// Increments a counter with command `number` of a session, which must bring the counter to that number.
///
/// # Panics
///
/// Panics if the reply differs, or if no replica serves the command.
pub fn increment(group: &Group, number: u64) {
    let number = number.to_string();
    let ask = |id| {
        pause();
        let mut client = group.connect(id)?;
        let mut ask = |words: &[&str]| {
            client
                .try_ask(words)
                .filter(|reply| !reply.starts_with('-'))
        };
        // Copilot holds a plain request until it has a pilot, but leaves the retries of a session to its client.
        ask(&["EXISTS", "counter"])?;
        ask(&["DF.SESSION", "77"])?;
        ask(&["DF.DO", &number, "INCR", "counter"])
    };
    let reply = group.ids().into_iter().cycle().take(1200).find_map(ask);
    assert_eq!(reply, Some(number));
}
