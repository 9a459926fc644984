//! The packet filter rules that send a node's packets to the kernel queue of a delay line.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use node::journal::Undo;
use node::links::LinkName;
use node::tool::iptables::{Chain, Hook, IpVersion, Table};

use crate::applied::AppliedChanges;
use crate::backend::Site;
use crate::error::FaultError;
use crate::net::flow::{Flow, TrafficDirection, chain_name, versions};

/// A table, with the hooks at which it sees all packets of one direction of a link, including the echoes of the probe.
///
/// A packet that a queue has released skips the rest of its table, so each delay line on a link needs another table.
type Slot = (Table, &'static [Hook]);

const ARRIVING: [Slot; 2] = [
    (Table::Mangle, &[Hook::Prerouting]),
    (Table::Raw, &[Hook::Prerouting]),
];

/// The forward hook of `mangle` is left to the latency that all links of a hub may have.
const LEAVING: [Slot; 2] = [
    (Table::Mangle, &[Hook::Postrouting]),
    (Table::Filter, &[Hook::Forward, Hook::Output]),
];

/// A selection of packets and the queue to which they are diverted.
pub(super) struct Diversion<'a> {
    pub(super) fault: &'static str,
    pub(super) site: Site,
    pub(super) way: TrafficDirection,
    pub(super) device: &'a LinkName,
    pub(super) flow: &'a Flow,
    pub(super) queue: u16,
}

impl Diversion<'_> {
    /// Adds the rules for all versions of IP.
    pub(super) fn apply(&self, applied: &mut AppliedChanges) -> Result<(), FaultError> {
        let (flag, slots) = match (self.site, self.way) {
            (Site::Hub, TrafficDirection::In) => ("-o", LEAVING),
            _ => ("-i", ARRIVING),
        };
        let link = format!("{flag} {}", self.device);
        // Faults that begin together must not both take the slot that they found free.
        let lock = lock_of(&link);
        let _held = lock.lock().unwrap_or_else(PoisonError::into_inner);
        for version in versions() {
            let (table, hooks) = self.free_slot(version, slots, &link)?;
            for (index, hook) in hooks.iter().enumerate() {
                let name = chain_name(&format!("{}-{index}", self.queue));
                self.add_chain(&Chain::new(table, *hook, name).of(version), &link, applied)?;
            }
        }
        Ok(())
    }

    fn free_slot(
        &self,
        version: IpVersion,
        slots: [Slot; 2],
        link: &str,
    ) -> Result<Slot, FaultError> {
        for (table, hooks) in slots {
            let chain = Chain::new(table, hooks[0], chain_name(&self.queue)).of(version);
            if !is_diverted(&chain.show_table().run()?, link) {
                return Ok((table, hooks));
            }
        }
        let reason = format!(
            "two delay lines are on link {} already, and there is no room for a third",
            self.device
        );
        Err(FaultError::unavailable(self.fault, reason))
    }

    fn add_chain(
        &self,
        chain: &Chain,
        link: &str,
        applied: &mut AppliedChanges,
    ) -> Result<(), FaultError> {
        let (version, table) = (chain.version(), chain.table());
        // The tables of a hub disappear with it.
        if self.site == Site::Node && chain.creates_table() {
            applied.note(Undo::DeleteTable { version, table })?;
        }
        let undo = Undo::DeleteChain {
            chain: chain.clone(),
        };
        applied.make(undo, || Ok(chain.create().run().map(drop)?))?;
        // Should the line die, packets pass undelayed rather than vanish.
        let target = format!("-j NFQUEUE --queue-num {} --queue-bypass", self.queue);
        for rule in self.flow.iptables(version, self.way, link, &target) {
            chain.append(rule.split(' ')).run()?;
        }
        // Last, so that no packet skips a rule of the machine's own firewall.
        chain.jump_last().run()?;
        Ok(())
    }
}

fn lock_of(link: &str) -> Arc<Mutex<()>> {
    static LOCKS: Mutex<BTreeMap<String, Arc<Mutex<()>>>> = Mutex::new(BTreeMap::new());
    let mut locks = LOCKS.lock().unwrap_or_else(PoisonError::into_inner);
    Arc::clone(locks.entry(link.to_owned()).or_default())
}

/// Whether the rules of a table send the packets that match `link`, such as `-i n1`, to a queue of ours.
fn is_diverted(rules: &str, link: &str) -> bool {
    let link = format!(" {link} ");
    let ours = |rule: &&str| rule.starts_with("-A DEPBENCH-") && rule.contains("NFQUEUE");
    rules.lines().filter(ours).any(|rule| rule.contains(&link))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_which_links_are_already_diverted() {
        let rules = "-P PREROUTING ACCEPT\n-N DEPBENCH-29000\n-A PREROUTING -j DEPBENCH-29000\n\
             -A PREROUTING -i n3 -j NFQUEUE --queue-num 1\n\
             -A DEPBENCH-29000 -i n1 -j NFQUEUE --queue-num 29000 --queue-bypass\n";
        assert!(is_diverted(rules, "-i n1"));
        assert!(!is_diverted(rules, "-o n1"));
        assert!(!is_diverted(rules, "-i n2") && !is_diverted(rules, "-i n3"));
    }
}
