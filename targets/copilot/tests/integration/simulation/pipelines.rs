//! Requests that are sent without waiting for replies.

use std::cell::Cell;
use std::rc::Rc;

use bytes::BytesMut;
use testkit::sim::pipelines::next_reply;

use super::scene::{FOLLOWER, Scene, millis};

#[test]
fn commands_may_be_pipelined_after_the_opening_of_their_session() {
    let scene = Scene::new(3);
    let stream = scene.cluster.connect(FOLLOWER).unwrap();
    let replies = Rc::new(Cell::new(Vec::new()));
    let received = Rc::clone(&replies);
    scene.sim.env().spawn(async move {
        let requests = b"SET n 40\r\nDF.SESSION 6\r\nDF.SESSION 7\r\nDF.DO 1 INCRBY m 5\r\n\
                         DF.SESSION 7 99\r\nDF.DO 2 INCR m\r\nQUIT\r\n";
        stream.write_all(requests).await.unwrap();
        let (mut input, mut words) = (BytesMut::new(), Vec::new());
        while let Some(reply) = next_reply(&stream, &mut input).await {
            words.extend(reply.split(' ').next().map(str::to_owned));
        }
        received.set(words);
    });
    scene.run(millis(100));
    assert_eq!(
        replies.take(),
        ["OK", "1", "2", "5", "-NOSESSION", "-NOSESSION", "OK"]
    );
}
