use std::panic::resume_unwind;
use std::time::Duration;

use super::delay_line::DelayLine;
use crate::error::FaultError;
use crate::kind::{FaultKind, Injector};
use crate::reading::Reading;

/// A fault on a full-duplex link: each direction has its own queue, and so its own bandwidth and its own random draws.
pub(crate) struct BothDirections {
    pub(crate) outgoing: DelayLine,
    pub(crate) incoming: DelayLine,
}

impl BothDirections {
    /// Runs a step for both lines at once, because each mostly waits for `tc` or `iptables`, and a window may be short.
    fn in_parallel<T: Send>(
        &mut self,
        step: fn(&mut DelayLine) -> Result<T, FaultError>,
    ) -> Result<[T; 2], FaultError> {
        std::thread::scope(|scope| {
            let incoming = scope.spawn(|| step(&mut self.incoming));
            let outgoing = step(&mut self.outgoing);
            let incoming = incoming.join().unwrap_or_else(|panic| resume_unwind(panic));
            Ok([outgoing?, incoming?])
        })
    }
}

impl Injector for BothDirections {
    fn inject(&mut self) -> Result<String, FaultError> {
        Ok(self.in_parallel(DelayLine::inject)?.join("; "))
    }

    fn change(&mut self, kind: &dyn FaultKind) -> Result<Option<String>, FaultError> {
        let details = self.outgoing.change(kind)?.zip(self.incoming.change(kind)?);
        Ok(details.map(|(outgoing, incoming)| format!("{outgoing}; {incoming}")))
    }

    fn mark(&mut self) {
        self.outgoing.mark();
        self.incoming.mark();
    }

    fn probe(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        // One set of echoes passes through both queues.
        Ok([
            self.outgoing.probe(patience)?,
            self.incoming.probe_passively(patience)?,
        ]
        .concat())
    }

    fn probe_passively(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        Ok([
            self.outgoing.probe_passively(patience)?,
            self.incoming.probe_passively(patience)?,
        ]
        .concat())
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        self.in_parallel(DelayLine::clear).map(drop)
    }
}
