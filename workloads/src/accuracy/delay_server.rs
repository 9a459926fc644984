use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::ops::Range;
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use nix::sys::socket::{Backlog, listen};
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use rand_distr::Exp1;
use records::Latency;
use vocab::time::Monotonic;

use crate::clock;
use crate::event_loop::poller::Poller;

/// Each delay is this minimum plus an exponential delay with the mean `MEAN_EXTRA_DELAY`. At this size, the kernel's round trip,
/// which the worker correctly measures too, adds less than 1 %.
const MIN_DELAY: Duration = Duration::from_millis(50);
const MEAN_EXTRA_DELAY: Duration = Duration::from_millis(15);

const LISTENER: usize = usize::MAX - 1;

/// A server on loopback that answers `+OK` after seeded delays. A connection may have one short request in flight.
pub(super) struct DelayServer {
    pub(super) address: SocketAddr,
    /// Dropping this sender stops the thread.
    running: Sender<()>,
    thread: JoinHandle<io::Result<Latency>>,
}

impl DelayServer {
    pub(super) fn start(stall: Range<Monotonic>) -> io::Result<DelayServer> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listen(&listener, Backlog::MAXCONN)?;
        listener.set_nonblocking(true)?;
        let (running, stopped) = channel();
        Ok(DelayServer {
            address: listener.local_addr()?,
            running,
            thread: std::thread::spawn(move || serve(&listener, &stall, &stopped)),
        })
    }

    /// Stops the server and returns the delays of all its responses.
    pub(super) fn stop(self) -> io::Result<Latency> {
        drop(self.running);
        self.thread
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}

fn serve(
    listener: &TcpListener,
    stall: &Range<Monotonic>,
    stopped: &Receiver<()>,
) -> io::Result<Latency> {
    let mut poller = Poller::new()?;
    poller.watch(listener, LISTENER)?;
    let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
    let (mut streams, mut tokens) = (Vec::<TcpStream>::new(), Vec::new());
    let (mut answers, mut drawn) = (BinaryHeap::new(), Latency::new());
    while stopped.try_recv() == Err(TryRecvError::Empty) {
        poller.wait(Duration::from_millis(100), &mut tokens)?;
        let now = clock::now();
        if stall.contains(&now) {
            std::thread::sleep(stall.end.since(now));
        }
        for token in tokens.drain(..) {
            if token == LISTENER {
                while let Ok((stream, _)) = listener.accept() {
                    stream.set_nonblocking(true)?;
                    poller.watch(&stream, streams.len())?;
                    streams.push(stream);
                }
            } else if let Ok(1..) = streams[token].read(&mut [0; 256]) {
                let delay = MIN_DELAY + MEAN_EXTRA_DELAY.mul_f64(random.sample(Exp1));
                answers.push(Reverse((now + delay, token, delay)));
            }
        }
        while let Some(&Reverse((due, token, delay))) = answers.peek() {
            if due > clock::now() {
                poller.set_alarm(due)?;
                break;
            }
            answers.pop();
            if streams[token].write_all(b"+OK\r\n").is_ok() {
                drawn.record(delay);
            }
        }
    }
    Ok(drawn)
}
