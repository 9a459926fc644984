//! A system thread for blocking calls.
//!
//! Tokio's own pool does not suit them. Its runtime waits for it at the end, so a call that hangs would keep the node
//! from stopping.

use std::io;
use std::sync::mpsc;
use std::thread;

use tokio::sync::oneshot;

use crate::blocking::{SystemThread, Work};
use crate::env::LocalFuture;

type Orders = mpsc::Sender<(Work, oneshot::Sender<()>)>;

/// The thread starts with its first work. If the system refuses it, the next work tries again.
#[derive(Default)]
pub(super) struct RealThread(Option<Orders>);

impl SystemThread for RealThread {
    fn run(&mut self, work: Work) -> LocalFuture<()> {
        let (done, ended) = oneshot::channel();
        if let Ok(orders) = self.0.take().map_or_else(start, Ok)
            && orders.send((work, done)).is_ok()
        {
            self.0 = Some(orders);
        }
        Box::pin(async move {
            let _the_work_may_have_been_dropped = ended.await;
        })
    }
}

fn start() -> io::Result<Orders> {
    let (orders, received): (Orders, _) = mpsc::channel();
    let builder = thread::Builder::new().name("blocking".into());
    builder.spawn(move || {
        for (work, done) in received {
            work();
            let _the_node_may_have_ended = done.send(());
        }
    })?;
    Ok(orders)
}
