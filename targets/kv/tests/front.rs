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

    /// A key such as `500` has a value of that length.
    fn value_bytes(&self, key: &[u8]) -> usize {
        String::from_utf8_lossy(key).parse().unwrap_or(0)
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
fn a_full_backlog_makes_clients_wait_in_turn_and_answers_local_commands() {
    let server = Server::start(ClientLimits {
        backlog_bytes: 250,
        ..ClientLimits::default()
    });
    let set = |length| format!("SET a {}\r\n", "x".repeat(length));
    let (_first, first) = server.connect(&set(100).repeat(3));
    let (_long, long) = server.connect(&set(300));
    let (_short, short) = server.connect(&set(1));
    let (_other, other) = server.connect("PING\r\n");
    assert_eq!((server.held(), other.borrow().as_str()), (2, "+PONG\r\n"));
    let mut held = Vec::new();
    for number in 1..=5 {
        let ticket = server.replica.tickets.borrow_mut().remove(0);
        ticket.answer(|out| encode::integer(out, number));
        server.sim.run_for(MOMENT);
        held.push(server.held());
    }
    // The long request runs alone, and the short one has not overtaken it.
    assert_eq!(held, [2, 1, 1, 1, 0]);
    let received = [first, long, short].map(|received| received.take());
    assert_eq!(received, [":1\r\n:2\r\n:3\r\n", ":4\r\n", ":5\r\n"]);
}

#[test]
fn clients_that_stop_within_a_long_request_hold_up_no_other() {
    let server = Server::start(ClientLimits::default());
    let request = format!(
        "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$200000\r\n{}\r\n",
        "x".repeat(200_000)
    );
    let stopped = Vec::from_iter((0..40).map(|_| server.connect(&request[..100_000])));
    let _whole = server.connect(&request);
    server.sim.run_for(Duration::from_millis(100));
    assert_eq!(server.held(), 1);
    let (stream, rest) = (stopped[0].0.clone(), request[100_000..].to_owned());
    (server.sim.env()).spawn(async move { stream.write_all(rest.as_bytes()).await.unwrap() });
    server.sim.run_for(MOMENT);
    assert_eq!(server.held(), 2);
}

#[test]
fn most_long_requests_stay_unread_while_the_backlog_is_full() {
    let server = Server::start(ClientLimits::default());
    let request = format!(
        "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n{}\r\n",
        "x".repeat(1_000_000)
    );
    let sent = Rc::new(RefCell::new(0));
    for _ in 0..50 {
        let (stream, request) = (server.sim.connect("one:1").unwrap(), request.clone());
        let sent = Rc::clone(&sent);
        server.sim.env().spawn(async move {
            stream.write_all(request.as_bytes()).await.unwrap();
            *sent.borrow_mut() += 1;
            stream.read(&mut BytesMut::new()).await.unwrap();
        });
    }
    server.sim.run_for(Duration::from_secs(1));
    assert_eq!((server.held(), *sent.borrow()), (4, 20));
    (0..50).for_each(|_| server.answer_last(0));
    assert_eq!((server.held(), *sent.borrow()), (0, 50));
}

#[test]
fn reads_wait_until_their_replies_would_have_room() {
    let limits = ClientLimits {
        unread_bytes: 10_000,
        ..ClientLimits::default()
    };
    let write = format!("SET 0 {}\r\n", "x".repeat(5000));
    for (first, read, held) in [
        ("", "GET 1", 20),
        ("", "GET 5000", 3),
        ("", "GETDEL 5000", 3),
        ("", "GETSET 5000 x", 3),
        ("", "MGET 5000 5000", 2),
        // The value is not long yet.
        (&write, "GET 0", 3),
    ] {
        let server = Server::start(limits);
        let _client = server.connect(&format!("{first}{}", format!("{read}\r\n").repeat(20)));
        assert_eq!(server.held(), held, "{read}");
    }
}

/// Sends `count` requests before it reads any reply. Returns the first word of each reply.
fn send_everything_first(server: &Server, count: usize) -> Vec<String> {
    let stream = server.sim.connect("one:1").unwrap();
    let received = Rc::<RefCell<BytesMut>>::default();
    let noted = Rc::clone(&received);
    server.sim.env().spawn(async move {
        let requests = format!("ECHO {}\r\n", "x".repeat(1000)).repeat(count);
        stream.write_all(requests.as_bytes()).await.unwrap();
        let mut input = BytesMut::new();
        while stream.read(&mut input).await.unwrap() > 0 {
            noted.borrow_mut().extend_from_slice(&input.split());
        }
    });
    server.sim.run_for(Duration::from_secs(60));
    let received = received.borrow();
    let words = first_words(std::str::from_utf8(&received).unwrap()).into_iter();
    Vec::from_iter(
        words
            .filter(|word| !word.starts_with('x'))
            .map(str::to_owned),
    )
}

#[test]
fn a_client_that_sends_everything_first_gets_replies_up_to_a_limit_and_then_errors() {
    let server = Server::start(ClientLimits {
        unread_bytes: 10_000,
        read_ahead_bytes: 4_000_000,
        ..ClientLimits::default()
    });
    assert_eq!(send_everything_first(&server, 3900), ["$1000"; 3900]);
    let mut replies = send_everything_first(&server, 12_000);
    assert_eq!(replies.len(), 12_000);
    replies.dedup();
    assert_eq!(replies[..2], ["$1000", "-ERR"]);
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
