//! A plain client that sends requests without waiting for replies. They must take effect in the order of its connection.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Buf, BytesMut};
use depfast::{Env, Stream};
use resp::parse_reply;

use super::{Setup, SimCluster};
use crate::reply::{command, text};

/// The number of requests on one connection. They alternate between `INCR` and `GET` of the connection's own key.
const REQUESTS: u64 = 12;

/// Sends pipelines on one connection after another, and counts the verified replies in `checked`.
pub async fn pipeline_forever<S: Setup>(
    cluster: SimCluster<S>,
    env: Env,
    think: Duration,
    checked: Rc<Cell<u64>>,
) {
    let mut rng = cluster.sim.rng();
    for connection in 0_u64.. {
        env.timeout("think", rng.duration(&(think..think * 4)))
            .await;
        let Ok(stream) = cluster.connect(cluster.pick_server(&mut rng)) else {
            continue;
        };
        let key = format!("pipeline {connection}");
        for name in ["INCR", "GET"].into_iter().cycle().take(REQUESTS as usize) {
            if stream.write_all(&command(&[name, &key])).await.is_err() {
                break;
            }
            if rng.chance(0.5) {
                env.timeout("think", rng.duration(&(Duration::ZERO..think)))
                    .await;
            }
        }
        let replies = check_replies(&stream, &checked);
        let _any_outcome = env
            .within("answer", Duration::from_millis(800), replies)
            .await;
    }
}

async fn check_replies(stream: &Stream, checked: &Cell<u64>) -> Option<()> {
    let mut input = BytesMut::new();
    let (mut least, mut most) = (0_u64, 0);
    for request in 0..REQUESTS {
        let reply = next_reply(stream, &mut input).await?;
        let step = u64::from(request.is_multiple_of(2));
        most += step;
        if reply.starts_with('-') {
            continue;
        }
        least += step;
        let value = if reply == "nil" {
            0
        } else {
            reply.parse().unwrap()
        };
        assert!(
            (least..=most).contains(&value),
            "pipeline: request {request} is answered {value}, not {least} to {most}"
        );
        (least, most) = (value, value);
        checked.set(checked.get() + 1);
    }
    Some(())
}

/// The next reply as text, unless the connection ends first.
pub async fn next_reply(stream: &Stream, input: &mut BytesMut) -> Option<String> {
    loop {
        if let Some((reply, length)) = parse_reply(input).unwrap() {
            let reply = text(&reply);
            input.advance(length);
            return Some(reply);
        }
        stream.read(input).await.ok().filter(|read| *read > 0)?;
    }
}
