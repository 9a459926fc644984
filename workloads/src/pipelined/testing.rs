//! Test utilities for all protocols.

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::{ServerAnswer, WireProtocol};
use crate::load::Access;

/// Parses one complete message with a clone of `state`. Also checks that no prefix of it parses as a message, and that corrupted
/// copies are handled safely.
pub(crate) fn answer<'b, P: WireProtocol + Clone + Default>(
    state: &P,
    bytes: &'b [u8],
    op: Access,
) -> Option<ServerAnswer<'b>> {
    for cut in 1..bytes.len() {
        assert_eq!(state.clone().read(&bytes[..cut], Some(op)).unwrap(), None);
    }
    for damaged in damaged(bytes) {
        for mut protocol in [state.clone(), P::default()] {
            if let Ok(Some(message)) = protocol.read(&damaged, Some(op)) {
                assert!((1..=damaged.len()).contains(&message.length), "{damaged:?}");
            }
        }
    }
    let message = state.clone().read(bytes, Some(op)).unwrap().unwrap();
    assert_eq!(message.length, bytes.len());
    message.answer
}

/// Returns copies of `bytes` with a few bytes changed. `DEPBENCH_FUZZ` sets the number of copies.
pub(crate) fn damaged(bytes: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    let copies = std::env::var("DEPBENCH_FUZZ").map_or(1000, |count| count.parse().unwrap());
    let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
    (0..copies).map(move |_: u64| {
        let mut copy = bytes.to_vec();
        for _ in 0..random.random_range(1..4) {
            let values = [0, 1, 0xff, b'9', random.random()];
            copy[random.random_range(0..bytes.len())] =
                values[random.random_range(0..values.len())];
        }
        copy
    })
}
