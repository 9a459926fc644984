use node::journal::{Journal, Undo};
use node::tool::iptables::{Chain, Hook, Table};
use vocab::units::Span;

use crate::applied::AppliedChanges;
use crate::error::FaultError;
use crate::helpers::delay_line::{LineJob, LineState, Medium};
use crate::net::flow::chain_name;
use crate::net::packet_fault::delay::NetDelay;
use crate::process::{HelperProcess, HelperProgram};

const VERB: &str = "delay-line";

/// The latency that all links of a local cluster have without a fault: a delay line in the hub for everything that it forwards.
///
/// Network faults act on a packet before the hub routes it, and this acts afterwards, so their delays add up.
#[derive(Debug)]
pub struct LinkLatency {
    line: HelperProcess,
    applied: AppliedChanges,
}

impl LinkLatency {
    /// Delays every packet from one node to another by `delay`. It must be called in the network namespace of the hub.
    ///
    /// # Errors
    /// Fails if the kernel has no NFQUEUE, or `iptables` is missing. Any changes made so far are in the journal.
    pub fn start(
        delay: Span,
        journal: &Journal,
        program: &HelperProgram,
    ) -> Result<LinkLatency, FaultError> {
        let mut applied = AppliedChanges::new(journal);
        let mut line = HelperProcess::start_journaled(VERB, program.command(VERB), &mut applied)?;
        let state: LineState = line.send_order(&LineJob {
            fault: NetDelay::constant(delay).into(),
            medium: Medium::Queue,
            seed: 0,
        })?;
        let queue = state.queue.expect("a line on a queue tells its number");
        let chain = Chain::new(Table::Mangle, Hook::Forward, chain_name(&queue));
        let undo = Undo::DeleteChain {
            chain: chain.clone(),
        };
        applied.make(undo, || Ok(chain.create().run().map(drop)?))?;
        // Without `--queue-bypass`: if the line dies, the run must fail rather than measure a faster network.
        let rule = format!("-j NFQUEUE --queue-num {queue}");
        chain.append(rule.split(' ')).run()?;
        chain.jump_last().run()?;
        Ok(LinkLatency { line, applied })
    }

    /// Stops the delay line and removes its rules.
    ///
    /// # Errors
    /// Fails if the rules cannot be removed. The undo then stays in the journal.
    pub fn end(mut self) -> Result<(), FaultError> {
        self.line.end();
        self.applied.undo()
    }
}
