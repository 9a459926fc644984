//! Tests of the Redis front end, with a mock replica that can answer late and in any order.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use bytes::BytesMut;
use depbench_kv::{
    ClientLimits, Command, FrontEnd, Query, Refusal, Replica, ReplicaRole, ReplicaStatus,
    SessionId, Stamp, Ticket,
};
use depfast::sim::Sim;
use depfast::{Env, NodeId, Stream};
use resp::encode;

const MOMENT: Duration = Duration::from_millis(10);

/// A mock replica that holds every request until the test answers it.
#[derive(Default)]
struct Holding {
    tickets: RefCell<Vec<Ticket>>,
    stamps: RefCell<Vec<Option<Stamp>>>,
}

impl Replica for Holding {
    fn write(&self, command: Command<'_>, ticket: Ticket) {
        self.stamps.borrow_mut().push(command.stamp);
        self.tickets.borrow_mut().push(ticket);
    }

    fn read(&self, _query: Query, ticket: Ticket) {
        self.tickets.borrow_mut().push(ticket);
    }

    fn status(&self) -> ReplicaStatus {
        ReplicaStatus {
            id: NodeId(1),
            role: ReplicaRole::Follower,
            leader: Some(NodeId(2)),
            term: 3,
            commit: 4,
            applied: 4,
            last: 5,
            keys: 6,
        }
    }
}

struct Server {
    sim: Sim,
    replica: Rc<Holding>,
}

impl Server {
    fn start(limits: ClientLimits) -> Self {
        let (sim, replica) = (Sim::new(1), Rc::<Holding>::default());
        let served: Rc<dyn Replica> = Rc::<Holding>::clone(&replica);
        sim.start(NodeId(1), move |env: Env| async move {
            let addresses = BTreeMap::from([(NodeId(2), "two:1".to_owned())]);
            let front = FrontEnd {
                env: env.clone(),
                replica: served,
                addresses,
                limits,
            };
            front.serve("one:1").await.unwrap();
            env.terminated().await;
        });
        sim.run_for(MOMENT);
        Self { sim, replica }
    }

    /// Sends `requests` and notes what comes back from then on.
    fn connect(&self, requests: &str) -> (Stream, Rc<RefCell<String>>) {
        let stream = self.sim.connect("one:1").unwrap();
        let received = Rc::<RefCell<String>>::default();
        let (reader, writer, noted) = (stream.clone(), stream.clone(), Rc::clone(&received));
        let requests = requests.to_owned();
        let env = self.sim.env();
        env.spawn(async move {
            let _refused_perhaps = writer.write_all(requests.as_bytes()).await;
        });
        env.spawn(async move {
            let mut input = BytesMut::new();
            while reader.read(&mut input).await.is_ok_and(|count| count > 0) {
                noted
                    .borrow_mut()
                    .push_str(std::str::from_utf8(&input.split()).unwrap());
            }
            noted.borrow_mut().push_str("END");
        });
        self.sim.run_for(MOMENT);
        (stream, received)
    }

    fn held(&self) -> usize {
        self.replica.tickets.borrow().len()
    }

    fn answer_last(&self, number: i64) {
        let ticket = self.replica.tickets.borrow_mut().pop().unwrap();
        ticket.answer(|out| encode::integer(out, number));
        self.sim.run_for(MOMENT);
    }
}

#[test]
fn answers_leave_in_the_order_of_the_requests() {
    let server = Server::start(ClientLimits::default());
    let (_stream, received) = server.connect("SET a 1\r\nPING\r\nGET a\r\nDEL a\r\nPING\r\n");
    assert_eq!((server.held(), received.borrow().as_str()), (3, ""));
    server.answer_last(3);
    server.answer_last(2);
    assert_eq!(received.borrow().as_str(), "");
    server.answer_last(1);
    assert_eq!(
        received.borrow().as_str(),
        ":1\r\n+PONG\r\n:2\r\n:3\r\n+PONG\r\n"
    );
}

#[test]
fn a_client_has_a_bounded_number_of_requests_under_way() {
    let server = Server::start(ClientLimits {
        pipeline: 4,
        ..ClientLimits::default()
    });
    let (_stream, received) = server.connect(&"GET a\r\n".repeat(10));
    assert_eq!(server.held(), 4);
    for _ in 0..4 {
        server.answer_last(0);
    }
    assert_eq!(
        server.held(),
        4,
        "the next ones are read when answers have gone out"
    );
    for _ in 0..6 {
        server.answer_last(0);
    }
    assert_eq!(received.borrow().as_str(), ":0\r\n".repeat(10));
}

#[test]
fn each_refusal_has_its_redis_error() {
    let server = Server::start(ClientLimits::default());
    let (_stream, received) = server.connect(&"GET a\r\n".repeat(4));
    let refusals = [
        Refusal::NotLeader(Some(NodeId(2))),
        Refusal::NotLeader(None),
        Refusal::Busy,
        Refusal::Unknown,
    ];
    let tickets = server.replica.tickets.take();
    for (ticket, refusal) in tickets.into_iter().zip(refusals) {
        ticket.refuse(refusal);
    }
    server.sim.run_for(MOMENT);
    let received = received.borrow();
    let kinds: Vec<_> = received
        .lines()
        .map(|line| line.split(' ').next().unwrap())
        .collect();
    assert_eq!(kinds, ["-MOVED", "-CLUSTERDOWN", "-TRYAGAIN", "-UNKNOWN"]);
    assert!(
        received.starts_with("-MOVED 15495 two:1\r\n"),
        "the slot of \"a\""
    );
}

#[test]
fn the_replica_and_its_group_are_described() {
    let server = Server::start(ClientLimits::default());
    let id = "0000000000000000000000000000000000000002";
    let nodes = format!("{id} two:1@1 master - 0 0 3 connected 0-16383\n");
    let slots =
        format!("*1\r\n*3\r\n:0\r\n:16383\r\n*4\r\n$3\r\ntwo\r\n:1\r\n$40\r\n{id}\r\n*0\r\n");
    for (request, part) in [
        // depbench polls these fields.
        (
            "INFO",
            "\r\nrole:follower\r\nleader:2\r\nleader_address:two:1\r\nterm:3\r\ncommit:4\r\n",
        ),
        ("INFO", "\r\nkeys:6\r\n"),
        // A cluster of one shard.
        ("CLUSTER NODES", &nodes),
        ("CLUSTER SLOTS", &slots),
        ("CLUSTER KEYSLOT a", ":15495\r\n"),
        ("CLUSTER X", "-ERR CLUSTER takes"),
        (
            "COMMAND GETKEYS MSET a 1 b 2",
            "*2\r\n$1\r\na\r\n$1\r\nb\r\n",
        ),
        ("DF.TRACE", "\"nodes\":"),
        ("DF.ALERTS", ",\"total\":0,\"alerts\":[]}\r\n"),
    ] {
        let (_stream, received) = server.connect(&format!("{request}\r\n"));
        let received = received.borrow();
        assert!(received.contains(part), "{request}: {received}");
    }
}

#[test]
fn frees_the_connection_after_a_disconnect_or_malformed_input() {
    let server = Server::start(ClientLimits {
        connections: 1,
        ..ClientLimits::default()
    });
    let (_stream, received) = server.connect("*1\r\n:1\r\n");
    assert!(received.borrow().starts_with("-ERR Protocol error"));
    assert!(received.borrow().ends_with("END"));

    let (stream, received) = server.connect("GET a\r\n");
    let (_second, refused) = server.connect("PING\r\n");
    assert_eq!(
        refused.borrow().as_str(),
        "-ERR max number of clients reached\r\nEND"
    );
    stream.close();
    server.sim.run_for(MOMENT);
    server.answer_last(0);
    let (_third, welcome) = server.connect("PING\r\n");
    assert_eq!(welcome.borrow().as_str(), "+PONG\r\n");
    drop(received);
}

#[test]
fn the_commands_of_a_session_carry_its_stamps() {
    let server = Server::start(ClientLimits::default());
    let (_stream, received) = server.connect(
        "DF.DO 1 SET a 1\r\nDF.SESSION x\r\nDF.SESSION 7\r\nDF.DO 1 SET a 1\r\nDF.DO 5 3 GET a\r\nSET a 1\r\n\
         DF.DO 5 6 GET a\r\nDF.DO 5 PING\r\nDF.DO 5 GET\r\nDF.DO x GET a\r\nRESET\r\nDF.DO 1 SET a 1\r\n",
    );
    let opening = Some(Stamp::opening(SessionId(7)));
    assert_eq!(server.replica.stamps.take(), [opening]);
    server.answer_last(9);
    let stamp = |seq, below| {
        let session = SessionId(7);
        Some(Stamp {
            session,
            generation: Some(9),
            seq,
            below,
        })
    };
    assert_eq!(
        server.replica.stamps.take(),
        [stamp(1, 0), stamp(5, 3), None]
    );
    for _ in 0..3 {
        server.answer_last(0);
    }
    let received = received.borrow();
    let errors: Vec<_> = received
        .lines()
        .filter(|line| line.starts_with('-'))
        .collect();
    let expected = [
        "-ERR DF.DO needs a session",
        "-ERR expected DF.SESSION",
        "-ERR a command cannot be acknowledged before",
        "-ERR PING has no place in a session",
        "-ERR wrong number of arguments for 'get'",
        "-ERR expected DF.DO",
        "-ERR DF.DO needs a session",
    ];
    assert_eq!(errors.len(), expected.len(), "{errors:?}");
    for (error, start) in errors.iter().zip(expected) {
        assert!(error.starts_with(start), "{error}");
    }
}

#[test]
fn a_client_of_resp3_gets_maps_and_its_own_null() {
    let server = Server::start(ClientLimits::default());
    let (_stream, received) =
        server.connect("HELLO 3\r\nGET a\r\nCONFIG GET save\r\nCLIENT GETNAME\r\n");
    let ticket = server.replica.tickets.borrow_mut().pop().unwrap();
    ticket.answer(encode::nil);
    server.sim.run_for(MOMENT);
    let received = received.borrow();
    assert!(received.starts_with("%7\r\n$6\r\nserver\r\n"));
    assert!(
        received.ends_with("_\r\n%1\r\n$4\r\nsave\r\n$0\r\n\r\n_\r\n"),
        "{received}"
    );
}

#[test]
fn disconnects_only_the_client_that_reads_too_little() {
    let server = Server::start(ClientLimits {
        answer_bytes: 1000,
        ..ClientLimits::default()
    });
    let (_other, well) = server.connect("PING\r\n");
    let (_stream, received) = server.connect(&"GET a\r\n".repeat(4));
    // The replies become ready both in and out of order, before any could be sent.
    let mut tickets = server.replica.tickets.take();
    tickets.swap(0, 2);
    for ticket in tickets {
        ticket.answer(|out| encode::bulk(out, &[b'x'; 400]));
    }
    server.sim.run_for(MOMENT);
    assert_eq!(received.borrow().as_str(), "END");
    assert_eq!(well.borrow().as_str(), "+PONG\r\n");
    let (_next, welcome) = server.connect("PING\r\n");
    assert_eq!(welcome.borrow().as_str(), "+PONG\r\n");
}

#[test]
fn errors_for_oversized_requests_name_the_limit() {
    let server = Server::start(ClientLimits {
        key_bytes: 4,
        value_bytes: 8,
        args: 4,
        ..ClientLimits::default()
    });
    let long = "x".repeat(17);
    for (request, answer) in [
        (
            "SET longer 1\r\n",
            "-ERR a key of 6 bytes is longer than the limit of 4\r\n",
        ),
        (
            "SET k 123456789\r\n",
            "-ERR a value of 9 bytes is longer than the limit of 8\r\n",
        ),
        (
            "MGET a b c d\r\n",
            "-ERR Protocol error: invalid multibulk length: a request has at most 4 arguments\r\nEND",
        ),
        (
            &format!("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$17\r\n{long}\r\n"),
            "-ERR Protocol error: invalid bulk length: a key has at most 4 bytes, a value 8\r\nEND",
        ),
    ] {
        let (_stream, received) = server.connect(request);
        assert_eq!(received.borrow().as_str(), answer, "{request}");
    }
    assert_eq!(server.held(), 0);
}

/// Returns the first word of each line.
fn first_words(received: &str) -> Vec<&str> {
    let lines = received.lines();
    lines.map(|line| line.split(' ').next().unwrap()).collect()
}

#[test]
fn no_command_of_a_transaction_reaches_the_replica() {
    let server = Server::start(ClientLimits::default());
    for (end, reply) in [
        ("exec", "-EXECABORT"),
        ("DISCARD", "+OK"),
        ("RESET", "+RESET"),
    ] {
        let (_stream, received) = server.connect(&format!(
            "multi\r\nINCR n\r\nMULTI\r\nEXEC now\r\nDF.SESSION 7\r\nGET n\r\n{end}\r\nPING\r\nEXEC\r\nDISCARD\r\n"
        ));
        let received = received.borrow();
        let expected = [
            &["+OK"],
            &["-ERR"; 5][..],
            &[reply, "+PONG", "-ERR", "-ERR"],
        ];
        assert_eq!(first_words(&received), expected.concat());
        let refusal = received.lines().nth(1).unwrap();
        assert!(refusal.contains("a pipeline without a transaction"));
    }
    let (_stream, received) = server.connect("MULTI\r\nQUIT\r\n");
    assert_eq!(received.borrow().as_str(), "+OK\r\n+OK\r\nEND");
    assert_eq!(server.held(), 0);
}

#[test]
fn a_refused_hello_changes_neither_the_name_nor_the_protocol() {
    let server = Server::start(ClientLimits::default());
    let (_stream, received) = server.connect("HELLO 3 SETNAME x NONSENSE\r\nCLIENT GETNAME\r\n");
    assert_eq!(first_words(&received.borrow()), ["-ERR", "$-1"]);
    let (_stream, received) = server.connect("HELLO 2 SETNAME x\r\nCLIENT GETNAME\r\n");
    assert!(received.borrow().ends_with("$1\r\nx\r\n"));
}

#[test]
fn a_refused_session_command_does_not_attach_the_connection() {
    for opening in ["DF.SESSION 7", "DF.SESSION 7 9"] {
        let server = Server::start(ClientLimits::default());
        let _client = server.connect(&format!("{opening}\r\nDF.DO 1 INCR n\r\n"));
        assert_eq!(server.held(), 1, "{opening}");
        let ticket = server.replica.tickets.borrow_mut().pop().unwrap();
        ticket.refuse(Refusal::Busy);
        server.sim.run_for(MOMENT);
        // No session has the generation 0, so the store refuses the command.
        let stamp = server.replica.stamps.take()[1].unwrap();
        assert_eq!(stamp.generation, Some(0), "{opening}");
    }
}

#[test]
fn a_command_with_one_bad_argument_does_not_reach_the_replica() {
    let server = Server::start(ClientLimits {
        key_bytes: 6,
        value_bytes: 8,
        ..ClientLimits::default()
    });
    for request in [
        "MSET a 1 b",
        "MSET a 1 b 123456789",
        "MSETNX a 1 too-long 2",
        "DEL a too-long",
        "SET a 1 NX EX 5",
        "SET a 1 NX XX",
        "INCRBY a x",
        "FLUSHALL NOW",
        "WATCH a",
    ] {
        let (_stream, received) = server.connect(&format!("{request}\r\n"));
        assert_eq!(first_words(&received.borrow()), ["-ERR"], "{request}");
    }
    assert_eq!(server.held(), 0);
}
