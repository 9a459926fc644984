//! Quorums: what decides them, and what becomes of the calls that they no longer need.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use bytes::Bytes;
use depfast::sim::{Link, Sim};
use depfast::{
    Endpoint, Env, NodeId, Outcome, QuorumEvent, Responder, Rpc, RpcError, Service, Verdict,
};

use crate::support::{MILLI, SECOND, endpoint, join, run, run_on, vote_later};

const ME: NodeId = NodeId(0);
const LAST: NodeId = NodeId(4);

#[test]
fn a_quorum_is_as_fast_as_its_fastest_members() {
    use Outcome::{Fail, Ready, Timeout};
    let (yes, no) = (Verdict::Accept, Verdict::Reject);
    let cases = [
        (2, &[(1, yes), (2, yes), (99, yes)][..], Ready, 2),
        (2, &[(99, yes), (3, yes), (1, yes)], Ready, 3),
        (2, &[(1, no), (2, yes), (3, yes)], Ready, 3),
        (2, &[(1, no), (5, no), (99, yes)], Fail, 5),
        (2, &[(1, yes), (99, no), (99, yes)], Timeout, 10),
        (
            4,
            &[(1, yes), (1, yes), (2, no), (3, yes), (4, yes)],
            Ready,
            4,
        ),
    ];
    for (needed, plan, outcome, seconds) in cases {
        let vote = |(delay, verdict): &(u32, Verdict)| (SECOND * *delay, *verdict);
        let votes: Vec<_> = plan.iter().map(vote).collect();
        let found = run(move |env| async move {
            let quorum = QuorumEvent::new(&env, needed, votes.len());
            vote_later(&env, &quorum, &votes);
            quorum.wait_for("members", 10 * SECOND).await
        });
        assert_eq!(found, (outcome, seconds * SECOND), "{needed} of {plan:?}");
    }
}

#[test]
fn late_and_repeated_answers_are_counted_but_decide_nothing() {
    let (counts, _) = run(|env| async move {
        let quorum = QuorumEvent::majority(&env, 5);
        vote_later(&env, &quorum, &[(SECOND, Verdict::Accept); 3]);
        assert_eq!(quorum.wait("members").await, Outcome::Ready);
        quorum.vote(NodeId(4), Verdict::Reject);
        quorum.vote(NodeId(5), Verdict::Accept);
        quorum.vote(NodeId(5), Verdict::Reject);
        (quorum.accepts(), quorum.rejects(), quorum.to_string())
    });
    assert_eq!(counts, (4, 1, "4+1- of 3/5".to_owned()));
}

#[test]
fn a_fast_quorum_is_larger_than_a_majority() {
    let env = Sim::new(1).env();
    let needed = |quorum: fn(&Env, usize) -> QuorumEvent| {
        [1, 2, 3, 4, 5, 7, 9].map(|total| quorum(&env, total).needed())
    };
    assert_eq!(needed(QuorumEvent::majority), [1, 2, 2, 3, 3, 4, 5]);
    assert_eq!(needed(QuorumEvent::fast), [1, 2, 2, 3, 3, 5, 6]);
}

/// Answers with its number, and counts how often it was asked.
struct Member {
    number: u8,
    asked: Rc<Cell<u32>>,
}

impl Service for Member {
    fn handle(&self, _from: NodeId, _method: u8, _body: Bytes, respond: Responder) {
        self.asked.set(self.asked.get() + 1);
        respond.send(vec![Bytes::from(vec![self.number])]);
    }
}

/// Starts members 1 to 4, which answer after 10, 20, 30 and 40 milliseconds. Returns how often the last one was asked.
fn start_members(sim: &Sim) -> Rc<Cell<u32>> {
    let asked = Rc::<Cell<u32>>::default();
    for number in 1..=4u8 {
        let (id, delay) = (NodeId(number.into()), MILLI * (10 * u32::from(number)));
        let link = Link {
            delay: delay..delay,
            ..Link::default()
        };
        sim.set_link(ME, id, link);
        let asked = match id {
            LAST => Rc::clone(&asked),
            _ => Rc::default(),
        };
        sim.start(id, move |env| async move {
            let rpc = join(&env, id, &[ME]).await;
            rpc.serve(Rc::new(Member { number, asked }));
            env.terminated().await;
        });
    }
    asked
}

fn members() -> [NodeId; 4] {
    [1, 2, 3, 4].map(NodeId)
}

#[test]
fn one_answer_counts_in_several_quorums() {
    let sim = Sim::new(1);
    start_members(&sim);
    run_on(&sim, ME, |env| async move {
        let rpc = join(&env, ME, &members()).await;
        let (all_small, any) = (QuorumEvent::new(&env, 3, 4), QuorumEvent::new(&env, 3, 4));
        for member in members() {
            let call = rpc.call(member, 1, Vec::new());
            all_small.watch(&call, |answer| match answer {
                Ok(number) if number[0] < 3 => Verdict::Accept,
                _ => Verdict::Reject,
            });
            any.add(call, |_| Verdict::Accept);
        }
        assert_eq!(any.wait("any").await, Outcome::Ready);
        let counts = (any.accepts(), all_small.accepts(), all_small.rejects());
        assert_eq!(counts, (3, 2, 1));
        assert_eq!(all_small.verdict(NodeId(3)), Some(Verdict::Reject));
        assert_eq!(all_small.verdict(LAST), None);
        assert_eq!(all_small.wait("all small").await, Outcome::Fail);
    });
}

#[test]
fn late_answers_are_awaited_for_a_while_and_then_released() {
    let sim = Sim::new(1);
    start_members(&sim);
    sim.cut(ME, LAST);
    run_on(&sim, ME, |env| async move {
        let rpc = join(&env, ME, &members()).await;
        let held = Rc::new(());
        let quorum = QuorumEvent::new(&env, 2, 4);
        let last = Rc::new(Cell::new(None));
        for member in members() {
            let (held, last) = (Rc::clone(&held), Rc::clone(&last));
            let call = rpc.call(member, 1, Vec::new());
            quorum.add(call, move |answer| {
                last.set(Some(answer.as_ref().err().copied()));
                drop(held);
                answer.as_ref().map_or(Verdict::Reject, |_| Verdict::Accept)
            });
        }
        quorum.release(SECOND);
        assert_eq!(quorum.wait("two of four").await, Outcome::Ready);
        env.timeout("the third", SECOND / 2).await;
        assert_eq!((quorum.accepts(), Rc::strong_count(&held)), (3, 2));
        env.timeout("the release", SECOND).await;
        assert_eq!(Rc::strong_count(&held), 1, "nothing is kept for the last");
        assert_eq!(last.get(), Some(Some(RpcError::Released)));
        assert_eq!((quorum.accepts(), quorum.rejects()), (3, 1));

        // A release that is due earlier does not wait for one that is due later.
        for seconds in [50, 1] {
            let quorum = QuorumEvent::new(&env, 1, 1);
            let held = Rc::clone(&held);
            quorum.add(rpc.call(LAST, 1, Vec::new()), move |_| {
                drop(held);
                Verdict::Reject
            });
            quorum.vote(NodeId(9), Verdict::Accept);
            quorum.release(SECOND * seconds);
        }
        env.timeout("the second", 2 * SECOND).await;
        assert_eq!(Rc::strong_count(&held), 2);
    });
}

#[test]
fn unsent_calls_are_dropped_when_the_quorum_is_decided() {
    let sim = Sim::new(1);
    sim.set_queue(ME, LAST, SECOND..SECOND);
    let arrived = start_members(&sim);
    run_on(&sim, ME, |env| async move {
        let endpoint = Endpoint {
            // There is room for one message only.
            queue_bytes: 100,
            ..endpoint(ME, "", &members().map(|id| (id, "")))
        };
        let rpc = Rpc::join(&env, endpoint).await.unwrap();
        let message = || vec![Bytes::from_static(&[0; 80])];
        let call = || rpc.call(LAST, 1, message()).wait("one call");
        let votes = QuorumEvent::majority(&env, 5);
        votes.vote(ME, Verdict::Accept);
        let errors = Rc::new(RefCell::new(Vec::new()));
        let noted = Rc::clone(&errors);
        rpc.broadcast(&votes, 1, &message(), move |member, answer| match answer {
            Ok(_) => Verdict::Accept,
            Err(error) => {
                noted.borrow_mut().push((member, *error));
                Verdict::Reject
            }
        });
        assert_eq!(call().await, Err(RpcError::QueueFull));
        assert_eq!(errors.take(), []);
        assert_eq!(votes.wait("votes").await, Outcome::Ready);
        assert_eq!(errors.take(), [(LAST, RpcError::NotNeeded)]);
        // Now there is room again.
        assert!(call().await.is_ok());
    });
    assert_eq!(arrived.get(), 1, "what was dropped never arrives");
}
