//! The "reversed backlog": one peer's delayed messages arrive in a burst, which must not keep other peers waiting.

use std::cell::{Cell, RefCell};
use std::io::Write;
use std::net::TcpStream;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use bytes::Bytes;
use depfast::{NodeId, Responder, Service, ValueEvent, real};

use crate::support::{endpoint, free_addresses, join_at};

const LATE: u32 = 1;
const PROMPT: u32 = 2;
/// More than several turns' worth of messages, but few enough for the sockets' buffers.
const BACKLOG: u32 = 4000;

/// Notes how many late messages were handled before a prompt one that arrived with them.
struct Counting {
    handled: Cell<u32>,
    before_prompt: ValueEvent<Option<u32>>,
    greeted: ValueEvent<u32>,
    /// Signals that all messages have been sent.
    sent: RefCell<Option<Receiver<()>>>,
}

const GREETING: u8 = 0;

impl Service for Counting {
    fn handle(&self, from: NodeId, method: u8, _body: Bytes, _respond: Responder) {
        if method == GREETING {
            return self.greeted.update(|greeted| *greeted += 1);
        }
        if let Some(sent) = self.sent.take() {
            // The very first message blocks the worker until the others have arrived as well.
            sent.recv_timeout(Duration::from_secs(60)).unwrap();
        }
        match from.0 {
            LATE => self.handled.set(self.handled.get() + 1),
            _ => self.before_prompt.set(Some(self.handled.get())),
        }
    }
}

/// Encodes a call's frame: length, kind, method and ID.
fn call(method: u8) -> Vec<u8> {
    [&10u32.to_le_bytes()[..], &[0, method], &[0; 8]].concat()
}

/// Encodes the hello of a node that says nothing about itself but its ID. All other fields of an empty identity are zeros.
fn hello(me: u32) -> Vec<u8> {
    let (kind, to, identity) = ([2], 0_u32.to_le_bytes(), [0; 64]);
    let body = [&kind[..], &to, &me.to_le_bytes(), &identity].concat();
    [&(body.len() as u32).to_le_bytes()[..], &body].concat()
}

fn dial(address: &str, me: u32) -> TcpStream {
    let mut stream = TcpStream::connect(address).unwrap();
    let opening = [&b"DPF1"[..], &me.to_le_bytes(), &hello(me), &call(GREETING)];
    stream.write_all(&opening.concat()).unwrap();
    stream
}

#[test]
fn a_burst_from_one_peer_does_not_starve_others() {
    let [address] = free_addresses();
    let directory = tempfile::tempdir().unwrap();
    let before_prompt = real::run(real::Options::new(directory.path()), |env| async move {
        let rpc = join_at(&env, endpoint(NodeId(0), &address, &[])).await;
        let (done, sent) = channel();
        let service = Rc::new(Counting {
            handled: Cell::new(0),
            before_prompt: ValueEvent::new(&env, None),
            greeted: ValueEvent::new(&env, 0),
            sent: RefCell::new(Some(sent)),
        });
        rpc.serve(Rc::<Counting>::clone(&service));
        let mut peers = [LATE, PROMPT].map(|me| dial(&address, me));
        service.greeted.at_least(2).wait("both are connected").await;
        let sender = std::thread::spawn(move || {
            peers[0]
                .write_all(&call(1).repeat(BACKLOG as usize))
                .unwrap();
            peers[1].write_all(&call(1)).unwrap();
            done.send(()).unwrap();
            peers
        });
        let prompt = service.before_prompt.when(Option::is_some);
        prompt.wait("the prompt one").await;
        let _kept_open = sender.join().unwrap();
        service.before_prompt.get().unwrap()
    });
    let before_prompt = before_prompt.unwrap();
    assert!(
        before_prompt < BACKLOG / 2,
        "{before_prompt} of {BACKLOG} came first"
    );
}
