//! The environment of a process: files, timers, sockets.

use std::cell::RefCell;
use std::future::Future;
use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use depfast::disk::Flush;
use depfast::handshake::{Identity, Mismatch, Observer};
use depfast::{Env, NodeId, RpcError, real};

use crate::support::{MILLI, ONE, TWO, call, endpoint, free_addresses, join_at, open, read, write};

pub(crate) fn run<T: 'static, F: Future<Output = T> + 'static>(main: impl FnOnce(Env) -> F) -> T {
    let directory = tempfile::tempdir().unwrap();
    real::run(real::Options::new(directory.path().join("data")), main).unwrap()
}

#[test]
fn timers_fire_in_order_however_short() {
    let order = run(|env| async move {
        let order = Rc::new(RefCell::new(Vec::new()));
        for micros in [3000, 200, 900, 50, 2000] {
            let (env, order) = (env.clone(), Rc::clone(&order));
            env.clone().spawn(async move {
                let start = env.now();
                env.timeout("short", Duration::from_micros(micros)).await;
                assert!(env.now() - start >= Duration::from_micros(micros));
                order.borrow_mut().push(micros);
            });
        }
        env.timeout("all", 20 * MILLI).await;
        order.take()
    });
    assert_eq!(order, [50, 200, 900, 2000, 3000]);
}

#[test]
fn written_data_can_be_read_back() {
    let directory = tempfile::tempdir().unwrap();
    let options = real::Options::new(directory.path().join("new"));
    real::run(options.clone(), |env| async move {
        let file = open(&env, "file").await;
        let part = |number: u32| Bytes::copy_from_slice(&number.to_le_bytes());
        let written = file.write(3, (0..2000).map(part).collect(), Flush::Data);
        written.wait("write").await.unwrap();
        let last = file.read(3 + 4 * 1999, 100).wait("read").await.unwrap();
        assert_eq!(last, part(1999));
        file.truncate(7).wait("truncate").await.unwrap();
    })
    .unwrap();
    real::run(options, |env| async move {
        let file = open(&env, "file").await;
        assert_eq!(file.length_when_opened(), 7);
        assert_eq!(read(&file, 100).await[..], [0; 7]);
    })
    .unwrap();
}

#[test]
fn files_are_renamed_and_removed() {
    run(|env| async move {
        let disk = env.disk();
        for name in ["one", "two"] {
            let file = open(&env, name).await;
            write(&file, 0, name, Flush::Data).await.unwrap();
        }
        disk.rename("one", "two").wait("rename").await.unwrap();
        assert_eq!(disk.list().wait("list").await.unwrap(), ["two"]);
        let file = open(&env, "two").await;
        assert_eq!(read(&file, 100).await, "one");
        disk.remove("two").wait("remove").await.unwrap();
        disk.remove("two").wait("remove").await.unwrap();
        let gone = disk.open_existing("two").wait("open").await;
        assert_eq!(gone.err().unwrap().kind(), ErrorKind::NotFound);
        // An open file can still be used.
        assert_eq!(read(&file, 100).await, "one");
    });
}

#[test]
fn allocated_space_reads_as_zeros() {
    run(|env| async move {
        let file = open(&env, "file").await;
        write(&file, 0, "old", Flush::No).await.unwrap();
        file.allocate(5000).wait("allocate").await.unwrap();
        let bytes = read(&file, 6000).await;
        assert_eq!((bytes.len(), &bytes[..4]), (5000, &b"old\0"[..]));
    });
}

#[test]
#[should_panic(expected = "a coroutine is lost")]
fn a_panic_anywhere_ends_the_run() {
    run(|env| async move {
        env.spawn(async { panic!("a coroutine is lost") });
        env.timeout("forever", Duration::from_secs(3600)).await;
    });
}

#[test]
fn peers_call_each_other() {
    run(|env| async move {
        let [one, two] = free_addresses();
        let first = join_at(&env, endpoint(ONE, &one, &[(TWO, &two)])).await;
        let early = first.call(TWO, 1, Vec::new()).wait("early").await;
        assert_eq!(early, Err(RpcError::Disconnected));
        let second = join_at(&env, endpoint(TWO, &two, &[(ONE, &one)])).await;
        for size in [0, 1, 3000, 5 << 20] {
            let body = Bytes::from(vec![7; size]);
            for (rpc, other) in [(&first, TWO), (&second, ONE)] {
                let answer = call(&env, rpc, other, &body).await;
                assert!(answer.as_ref() == Ok(&body), "{size} bytes to {other}");
            }
        }
    });
}

#[test]
fn a_peer_that_reads_nothing_costs_a_bounded_queue() {
    run(|env| async move {
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = silent.local_addr().unwrap().to_string();
        let [own] = free_addresses();
        let rpc = join_at(&env, endpoint(ONE, &own, &[(TWO, &address)])).await;
        let body = Bytes::from(vec![7; 100_000]);
        let mut refused = 0;
        for _ in 0..1000 {
            match rpc.call(TWO, 1, vec![body.clone()]).error() {
                Some(RpcError::QueueFull) => refused += 1,
                Some(RpcError::Disconnected) => env.timeout("connecting", MILLI).await,
                Some(other) => panic!("{other}"),
                None => env.yield_now().await,
            }
        }
        assert!(refused > 100, "{refused} of a thousand are dropped at once");
    });
}

#[derive(Default)]
struct Refusals(RefCell<Vec<Mismatch>>);

impl Observer for Refusals {
    fn logs_changed(&self, _: &Identity) {}

    fn refused(&self, _: NodeId, why: &Mismatch, _: bool) {
        self.0.borrow_mut().push(why.clone());
    }
}

#[test]
fn a_call_without_a_handshake_is_refused() {
    run(|env| async move {
        let [own] = free_addresses();
        let rpc = join_at(&env, endpoint(ONE, &own, &[])).await;
        let refusals = Rc::new(Refusals::default());
        rpc.handshake()
            .observe(Rc::<Refusals>::downgrade(&refusals));
        let mut stream = TcpStream::connect(own).unwrap();
        let call = b"\x0e\0\0\0\0\x01\x01\0\0\0\0\0\0\0echo";
        stream
            .write_all(&[b"DPF1\x02\0\0\0", &call[..]].concat())
            .unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
        let reader = std::thread::spawn(move || {
            let mut received = Vec::new();
            stream.read_to_end(&mut received).unwrap();
            received
        });
        while !reader.is_finished() {
            env.timeout("end of the connection", MILLI).await;
        }
        assert!(!reader.join().unwrap().ends_with(b"echo"));
        assert_eq!(refusals.0.take(), [Mismatch::NoHandshake]);
    });
}

#[test]
fn clients_are_served_over_tcp() {
    run(|env| async move {
        let listener = env.listen("127.0.0.1:0").await.unwrap();
        let address = listener.address();
        let client = std::thread::spawn(move || {
            let mut stream = TcpStream::connect(address).unwrap();
            stream.write_all(b"hello").unwrap();
            stream.shutdown(Shutdown::Write).unwrap();
            let mut answer = String::new();
            stream.read_to_string(&mut answer).unwrap();
            answer
        });
        let stream = listener.accept().await.unwrap();
        let mut input = BytesMut::new();
        while stream.read(&mut input).await.unwrap() > 0 {}
        input.extend_from_slice(&vec![b'.'; 1 << 20]);
        stream.write_all(&input).await.unwrap();
        stream.close();
        let answer = client.join().unwrap();
        assert_eq!((answer.len(), &answer[..6]), (5 + (1 << 20), "hello."));
    });
}
