use std::time::Duration;

use crate::available::{Availability, available};
use crate::backend::Backend;
use crate::context::FaultContext;
use crate::error::FaultError;
use crate::injector::Injector;
use crate::kinds::FaultType;
use crate::reading::Reading;
use crate::servers::Servers;

/// An agent clears a fault itself this long after its time, if it is not asked to.
pub const LEASE_MARGIN: Duration = Duration::from_secs(5);

/// One fault on one node, from the first probe to the last.
///
/// ```no_run
/// # use depbench_faults as faults;
/// # fn run(kind: faults::FaultType, context: &faults::FaultContext) -> Result<(), faults::FaultError> {
/// # use faults::{Fault, effect, residue};
/// let mut fault = Fault::prepare(&kind, context)?;
/// let before = fault.probe()?;
/// fault.inject()?;
/// let during = fault.probe()?;
/// fault.clear()?;
/// let after = fault.probe()?;
/// println!("{}", effect(&kind, &before, &during));
/// if let Some(left) = residue(&kind, &before, &after) {
///     println!("not quite cleared: {left}");
/// }
/// # Ok(())
/// # }
/// ```
///
/// All calls block: [`Fault::probe`] for up to a second and a half, and while the fault is in for as long as it delays what
/// is probed; the others for some milliseconds. Dropping the value clears the fault.
pub struct Fault {
    kind: FaultType,
    backend: Backend,
    injector: Box<dyn Injector>,
    servers: Servers,
    is_in: bool,
    is_suspended: bool,
}

/// No fault delays anything for longer.
const LONGEST: Duration = Duration::from_secs(600);

/// What was done to a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Injected {
    /// The backend that injected the fault.
    pub backend: Backend,
    /// What was set, in absolute values.
    pub detail: String,
}

impl Fault {
    /// Chooses the back end and opens the first measuring window; changes nothing.
    ///
    /// # Errors
    /// It cannot be carried out here, there is no live server, or the parameters do not fit this node.
    pub fn prepare(kind: &FaultType, context: &FaultContext) -> Result<Fault, FaultError> {
        let parameters = kind.parameters();
        let backend = match available(kind, &context.facts, context.topology) {
            Availability::Yes { backend, .. } => parameters.backend_on(context, backend),
            Availability::No { reason, .. } => {
                return Err(FaultError::unavailable(kind.name(), reason));
            }
        };
        let servers = Servers::of(context);
        if !kind.is_of_the_network() {
            servers.check(kind.name())?;
        }
        Ok(Fault {
            kind: kind.clone(),
            backend,
            injector: parameters.injector(backend, context)?,
            servers,
            is_in: false,
            is_suspended: false,
        })
    }

    /// Whether it was prepared as `kind` for the servers of this context.
    pub fn is_for(&self, kind: &FaultType, context: &FaultContext) -> bool {
        self.kind == *kind && self.servers.are_of(context)
    }

    /// Whether the node is slow by it now.
    pub fn is_in(&self) -> bool {
        self.is_in
    }

    /// The type and parameters of the fault.
    pub fn kind(&self) -> &FaultType {
        &self.kind
    }

    /// The backend that was chosen to inject the fault.
    pub fn backend(&self) -> Backend {
        self.backend
    }

    /// Measures what tells whether the fault has its effect, over the time since it was prepared, injected or cleared, whichever
    /// was last.
    ///
    /// # Errors
    /// It cannot be measured, a program behind the fault has died, or somebody has removed the server's group.
    pub fn probe(&mut self) -> Result<Vec<Reading>, FaultError> {
        self.probe_within(LONGEST)
    }

    /// The same, but for what the fault delays it waits no longer than `patience`, and says what is known by then.
    ///
    /// # Errors
    /// As [`Fault::probe`].
    pub fn probe_within(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        self.servers.check_group()?;
        let measured = self.injector.probe(patience)?;
        let slows_servers = !self.kind.is_of_the_network();
        let alive = slows_servers.then(|| self.servers.alive());
        Ok(alive.into_iter().chain(measured).collect())
    }

    /// Reads only the counters of an active fault, without the echoes and the timed writes of a whole probe.
    ///
    /// # Errors
    /// As [`Fault::probe`].
    pub fn probe_passively(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        self.injector.probe_passively(patience)
    }

    /// Makes the node slow. The undo of each change is in the journal before it is made; when one of several changes
    /// fails, those before it are undone.
    ///
    /// # Errors
    /// It is in already, the server has ended or its group is gone, or the system refuses.
    pub fn inject(&mut self) -> Result<Injected, FaultError> {
        let fault = self.kind.name();
        if self.is_in {
            return Err(FaultError::AlreadyIn { fault });
        }
        self.servers.check_group()?;
        if !self.kind.is_of_the_network() {
            self.servers.check(fault)?;
        }
        self.is_suspended = false;
        match self.injector.inject() {
            Ok(detail) => Ok(self.injected(detail)),
            Err(error) => {
                // The reason of the failure matters more; what cannot be undone now stays in the journal.
                let _ = self.injector.clear();
                Err(error)
            }
        }
    }

    /// Begins to measure what was just set.
    fn injected(&mut self, detail: String) -> Injected {
        self.is_in = true;
        self.injector.mark();
        Injected {
            backend: self.backend,
            detail,
        }
    }

    /// Goes over to another severity of the same fault: in place where that can be, so that there is no moment without it;
    /// else it is cleared and injected again.
    ///
    /// # Errors
    /// As for [`Fault::prepare`], [`Fault::clear`] and [`Fault::inject`].
    pub fn change(
        &mut self,
        kind: &FaultType,
        context: &FaultContext,
    ) -> Result<Injected, FaultError> {
        self.servers.check_group()?;
        let is_same = self.kind.name() == kind.name() && self.servers.are_of(context);
        if self.is_in
            && is_same
            && let Some(detail) = self.injector.change(kind)?
        {
            self.kind = kind.clone();
            return Ok(self.injected(detail));
        }
        self.clear()?;
        *self = Fault::prepare(kind, context)?;
        self.inject()
    }

    /// Ends a fault that may be injected again soon. What slows nothing and takes long to remove, such as swap space, may
    /// stay until [`Fault::clear`].
    ///
    /// # Errors
    /// As for [`Fault::clear`].
    pub fn suspend(&mut self) -> Result<(), FaultError> {
        if !std::mem::take(&mut self.is_in) {
            return self.clear();
        }
        self.is_suspended = self.injector.suspend()?;
        self.injector.mark();
        Ok(())
    }

    /// Whether it is not in, but has kept something for the next injection.
    pub fn is_suspended(&self) -> bool {
        self.is_suspended
    }

    /// Restores what was before the fault; fine when it is not in.
    ///
    /// # Errors
    /// Something could not be restored; it stays in the journal.
    pub fn clear(&mut self) -> Result<(), FaultError> {
        let was_in = std::mem::take(&mut self.is_in);
        self.is_suspended = false;
        self.injector.clear()?;
        if was_in {
            self.injector.mark();
        }
        Ok(())
    }
}

impl Drop for Fault {
    fn drop(&mut self) {
        // What cannot be undone now stays in the journal.
        let _ = self.injector.clear();
    }
}
