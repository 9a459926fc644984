//! The packet filter rules that send a node's packets to the kernel queue of a delay line.

use node::journal::Undo;
use node::links::LinkName;
use node::tool::iptables::{Chain, Hook, Table};

use super::passage::Occupants;
use crate::applied::AppliedChanges;
use crate::backend::Site;
use crate::error::FaultError;
use crate::net::flow::{Flow, TrafficDirection, chain_name, versions};

/// A selection of packets and the queue to which they are diverted.
pub(super) struct Diversion<'a> {
    pub(super) site: Site,
    pub(super) way: TrafficDirection,
    pub(super) device: &'a LinkName,
    pub(super) flow: &'a Flow,
    pub(super) queue: u16,
}

impl Diversion<'_> {
    /// Adds the rules for all versions of IP.
    pub(super) fn apply(
        &self,
        applied: &mut AppliedChanges,
        occupants: &mut Occupants,
    ) -> Result<(), FaultError> {
        // These hooks also see the echoes of the probe. The forward hook is left to the latency that all links of a hub may have.
        let (flag, hook) = match (self.site, self.way) {
            (Site::Hub, TrafficDirection::In) => ("-o", Hook::Postrouting),
            _ => ("-i", Hook::Prerouting),
        };
        let (table, link) = (Table::Mangle, format!("{flag} {}", self.device));
        for version in versions() {
            let chain = Chain::new(table, hook, chain_name(&self.queue)).of(version);
            // The tables of a hub disappear with it.
            if self.site == Site::Node && chain.creates_table() {
                occupants
                    .common(applied)
                    .note(Undo::DeleteTable { version, table })?;
            }
            self.add_chain(&chain, &link, applied)?;
        }
        Ok(())
    }

    fn add_chain(
        &self,
        chain: &Chain,
        link: &str,
        applied: &mut AppliedChanges,
    ) -> Result<(), FaultError> {
        let undo = Undo::DeleteChain {
            chain: chain.clone(),
        };
        applied.make(undo, || Ok(chain.create().run().map(drop)?))?;
        // Should the line die, packets pass undelayed rather than vanish.
        let target = format!("-j NFQUEUE --queue-num {} --queue-bypass", self.queue);
        for rule in self.flow.iptables(chain.version(), self.way, link, &target) {
            chain.append(rule.split(' ')).run()?;
        }
        // Last, so that no packet skips a rule of the machine's own firewall.
        chain.jump_last().run()?;
        Ok(())
    }
}
