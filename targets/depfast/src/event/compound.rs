//! Events that combine other events with "and" or "or".

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use super::Outcome;
use crate::env::Env;
use crate::trace::{Dependency, TracedCall, WaitsOn};

/// Anything that a coroutine can wait for, alone or as a part of an [`AndEvent`] or [`OrEvent`].
///
/// References to events are events too, so that the outcome of each part can be inspected afterwards.
pub trait Event {
    /// Returns [`Outcome::Ready`] once the event is triggered, and [`Outcome::Fail`] once it never can be.
    fn decided(&self) -> Option<Outcome>;

    /// Returns a future that completes when the event is decided. It is meant for compound events, and its wait is not
    /// traced.
    fn decision(&self) -> Pin<Box<dyn Future<Output = ()> + '_>>;

    /// Returns the dependencies of a wait for this event.
    fn dependencies(&self) -> Vec<Dependency>;

    /// Returns the calls to which a wait for this event is [linked](crate::trace::Links). A compound event returns the
    /// calls of its parts.
    fn traced_calls(&self) -> Vec<TracedCall> {
        Vec::new()
    }
}

impl<E: Event + ?Sized> Event for &E {
    fn decided(&self) -> Option<Outcome> {
        (**self).decided()
    }

    fn decision(&self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        (**self).decision()
    }

    fn dependencies(&self) -> Vec<Dependency> {
        (**self).dependencies()
    }

    fn traced_calls(&self) -> Vec<TracedCall> {
        (**self).traced_calls()
    }
}

type Parts<'a> = Vec<Box<dyn Event + 'a>>;

/// An event that is triggered when all its parts are, and fails when any part fails. With no parts, it is triggered.
pub struct AndEvent<'a> {
    env: Env,
    parts: Parts<'a>,
}

/// An event that is triggered when any of its parts is, and fails when all parts fail. With no parts, it fails.
///
/// ```
/// # use std::time::Duration;
/// # use depfast::{NodeId, OrEvent, Outcome, QuorumEvent, Verdict, sim::Sim};
/// # let sim = Sim::new(1);
/// # let env = sim.env();
/// # env.clone().spawn(async move {
/// let (fast, slow) = (QuorumEvent::fast(&env, 7), QuorumEvent::majority(&env, 7));
/// # for member in 1..=5 { fast.vote(NodeId(member), Verdict::Accept) }
/// let path = OrEvent::new(&env).or(&fast).or(&slow);
/// match path.wait_for("either path", Duration::from_millis(10)).await {
///     Outcome::Ready if path.fired() == Some(0) => { /* fast path */ }
///     Outcome::Ready => { /* slow path */ }
///     Outcome::Fail | Outcome::Timeout => { /* recover */ }
/// }
/// # });
/// # sim.run_for(Duration::from_secs(1));
/// ```
pub struct OrEvent<'a> {
    env: Env,
    parts: Parts<'a>,
}

impl<'a> AndEvent<'a> {
    /// An event without parts.
    pub fn new(env: &Env) -> Self {
        Self {
            env: env.clone(),
            parts: Parts::new(),
        }
    }

    /// Adds an event that must be triggered as well.
    #[must_use]
    pub fn and(mut self, part: impl Event + 'a) -> Self {
        self.parts.push(Box::new(part));
        self
    }

    /// Suspends the coroutine until all parts are triggered, or one has failed.
    pub async fn wait(&self, label: &'static str) -> Outcome {
        wait(&self.env, label, self).await
    }

    /// Suspends the coroutine until all parts are triggered, or one has failed, at most for `limit`.
    pub async fn wait_for(&self, label: &'static str, limit: Duration) -> Outcome {
        wait_for(&self.env, label, limit, self).await
    }
}

impl<'a> OrEvent<'a> {
    /// An event without parts.
    pub fn new(env: &Env) -> Self {
        Self {
            env: env.clone(),
            parts: Parts::new(),
        }
    }

    /// Adds an event that is sufficient by itself.
    #[must_use]
    pub fn or(mut self, part: impl Event + 'a) -> Self {
        self.parts.push(Box::new(part));
        self
    }

    /// Returns the zero-based index of the first triggered part, in the order in which the parts were added.
    pub fn fired(&self) -> Option<usize> {
        let mut parts = self.parts.iter();
        parts.position(|part| part.decided() == Some(Outcome::Ready))
    }

    /// Suspends the coroutine until a part is triggered, or all have failed.
    pub async fn wait(&self, label: &'static str) -> Outcome {
        wait(&self.env, label, self).await
    }

    /// Suspends the coroutine until a part is triggered, or all have failed, at most for `limit`.
    pub async fn wait_for(&self, label: &'static str, limit: Duration) -> Outcome {
        wait_for(&self.env, label, limit, self).await
    }
}

impl Event for AndEvent<'_> {
    fn decided(&self) -> Option<Outcome> {
        decided(&self.parts, self.parts.len())
    }

    fn decision(&self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        decision(self, &self.parts)
    }

    fn dependencies(&self) -> Vec<Dependency> {
        let parts = self.parts.iter();
        parts.flat_map(|part| part.dependencies()).collect()
    }

    fn traced_calls(&self) -> Vec<TracedCall> {
        self.parts
            .iter()
            .flat_map(|part| part.traced_calls())
            .collect()
    }
}

impl Event for OrEvent<'_> {
    fn decided(&self) -> Option<Outcome> {
        decided(&self.parts, 1)
    }

    fn decision(&self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        decision(self, &self.parts)
    }

    /// The wait is slow only if all parts are. Parts that depend on single peers therefore count together as a quorum
    /// of one, and local dependencies are reported only if there are no others.
    fn dependencies(&self) -> Vec<Dependency> {
        let is_peer = |dependency: &Dependency| matches!(dependency.on, WaitsOn::Peer(_));
        let is_remote = |dependency: &Dependency| {
            is_peer(dependency) || matches!(dependency.on, WaitsOn::Quorum { .. })
        };
        let parts = self.parts.iter().map(|part| part.dependencies());
        let (remote, local): (Vec<_>, Vec<_>) =
            parts.partition(|dependencies| dependencies.iter().any(is_remote));
        if remote.is_empty() {
            return local.concat();
        }
        let (needed, total) = (1, remote.len());
        let mut all = remote.concat();
        all.retain(is_remote);
        if total > 1 && all.iter().any(is_peer) {
            let peers = all.extract_if(.., |dependency| is_peer(dependency));
            let peers = peers.flat_map(|dependency| dependency.members).collect();
            all.push(Dependency::new(WaitsOn::Quorum { needed, total }, peers));
        }
        all
    }

    fn traced_calls(&self) -> Vec<TracedCall> {
        self.parts
            .iter()
            .flat_map(|part| part.traced_calls())
            .collect()
    }
}

/// Returns the outcome of a compound event that requires `needed` triggered parts.
fn decided(parts: &[Box<dyn Event + '_>], needed: usize) -> Option<Outcome> {
    let (mut ready, mut open) = (0, 0);
    for part in parts {
        match part.decided() {
            Some(Outcome::Ready) => ready += 1,
            Some(Outcome::Fail | Outcome::Timeout) => {}
            None => open += 1,
        }
    }
    if ready >= needed {
        Some(Outcome::Ready)
    } else if ready + open < needed {
        Some(Outcome::Fail)
    } else {
        None
    }
}

/// Returns a future that completes when `whole` is decided. Only the undecided parts have to be polled for that.
fn decision<'e>(
    whole: &'e dyn Event,
    parts: &'e [Box<dyn Event + '_>],
) -> Pin<Box<dyn Future<Output = ()> + 'e>> {
    let mut open: Vec<_> = parts.iter().map(|_| None).collect();
    Box::pin(poll_fn(move |cx: &mut Context<'_>| {
        for (part, open) in parts.iter().zip(&mut open) {
            // A part can become undecided again, because a condition can stop holding.
            if part.decided().is_none()
                && open
                    .get_or_insert_with(|| part.decision())
                    .as_mut()
                    .poll(cx)
                    .is_ready()
            {
                *open = None;
                cx.waker().wake_by_ref();
            }
        }
        match whole.decided() {
            Some(_) => Poll::Ready(()),
            None => Poll::Pending,
        }
    }))
}

/// Waits for any event, and traces it.
pub(super) async fn wait(env: &Env, label: &'static str, event: &dyn Event) -> Outcome {
    if event.decided().is_none() {
        let dependencies = event.dependencies();
        let _waiting = env
            .trace()
            .begin_all(label, &dependencies, || event.traced_calls());
        let on = || {
            let on: Vec<_> = dependencies
                .iter()
                .map(|dependency| dependency.on.to_string())
                .collect();
            on.join(", ")
        };
        let decided = env.within_default(label, on, event.decision()).await;
        if decided.is_none() {
            return Outcome::Timeout;
        }
    }
    event.decided().expect("it was waited for")
}

pub(super) async fn wait_for(
    env: &Env,
    label: &'static str,
    limit: Duration,
    event: &dyn Event,
) -> Outcome {
    let waiting = wait(env, label, event);
    let decided = env.within(label, limit, waiting).await;
    decided.unwrap_or(Outcome::Timeout)
}
