//! Tests that a delay whose queue drops packets invalidates the trial.

use std::time::Duration;

use depbench_faults::{Effect, Fault};
use nix::sys::signal::{Signal, kill};

use crate::common::network::{Network, within};
use crate::common::{Rig, is_root_with, judged, kind, unwanted, value};

/// A number of packets that overflows the queue of a short delay.
const FLOOD: u32 = 40_000;

#[test]
fn reports_a_delay_whose_queue_overflows() {
    if !is_root_with("a queue that overflows", |facts| &facts.nfqueue) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let mut context = rig.context_of_link(network.link_at_hub(1));
    context.facts.netem = unwanted();
    let delay = kind("{net.delay: {delay: 5ms}}");
    let (mut fault, before, during) = within(&network.hub, || {
        let mut fault = Fault::prepare(&delay, &context).unwrap();
        assert_eq!(fault.backend().to_string(), "delay line in the hub");
        let before = fault.probe().unwrap();
        fault.inject().unwrap();
        let during = fault.probe().unwrap();
        (fault, before, during)
    });
    assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);

    // Stop the delay line, as an overloaded machine would, so that packets pile up.
    let line = rig.helpers()[0];
    kill(line, Signal::SIGSTOP).unwrap();
    let arrived = network.datagrams(FLOOD, 100, Duration::ZERO).len();
    kill(line, Signal::SIGCONT).unwrap();
    let during = within(&network.hub, || fault.probe().unwrap());
    let dropped = value(&during, "dropped_packets");
    println!("{arrived} arrived while the line stood, {dropped} were dropped");
    assert!(dropped > 0.0, "{during:?}");
    let effect = judged(&fault, &before, &during);
    let reason = effect.invalid_reason().unwrap_or_default();
    assert!(reason.contains("its queue had no room for"), "{effect}");
    assert!(matches!(effect, Effect::Impure { .. }), "{effect}");
    within(&network.hub, || fault.clear().unwrap());
    assert_eq!(rig.applied(), 0);
}
