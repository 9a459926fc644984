//! Clients that keep writing at the leader. They record no history, so a test can run them for many minutes.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use testkit::sim::ask;

use super::scene::Scene;

/// How long a client waits before it looks for the leader again.
const RECONNECT: Duration = Duration::from_millis(20);

/// The clients stop when this is dropped.
pub(crate) struct Load(Rc<Cell<u64>>);

impl Load {
    pub(crate) fn start(scene: &Scene, clients: u32, think: Duration) -> Self {
        let written = Rc::new(Cell::new(0));
        for _ in 0..clients {
            let (cluster, env) = (scene.cluster.clone(), scene.sim.env());
            let written = Rc::downgrade(&written);
            scene.sim.env().spawn(async move {
                while written.strong_count() > 0 {
                    env.timeout("reconnect", RECONNECT).await;
                    let Some(Ok(stream)) = cluster.leader().map(|id| cluster.connect(id)) else {
                        continue;
                    };
                    while ask(&stream, &["SET", "load", "v"]).await.as_deref() == Some("OK") {
                        match written.upgrade() {
                            Some(count) => count.set(count.get() + 1),
                            None => return,
                        }
                        let pause = env.random_duration(&(think / 2..think * 3 / 2));
                        env.timeout("think", pause).await;
                    }
                }
            });
        }
        Self(written)
    }

    /// Returns the number of acknowledged writes.
    pub(crate) fn written(&self) -> u64 {
        self.0.get()
    }
}
