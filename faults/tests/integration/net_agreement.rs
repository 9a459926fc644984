//! Compares the delay line with netem as a user would configure it, for every fault alone and in pairs.
//!
//! This compares times, so it runs only on request: `scripts/realkernel.sh network` has a kernel with netem.

use std::collections::BTreeSet;
use std::net::UdpSocket;
use std::time::{Duration, Instant};

use depbench_faults::Topology;
use nix::sys::socket::{setsockopt, sockopt};

use crate::common::Rig;
use crate::common::network::{Network, clear, inject, node_address, tc, within};

/// Each fault, with the words for netem. The times are long because the test machine's timers tick every 10 ms.
const FAULTS: [(&str, &str); 6] = [
    ("{net.delay: {delay: 200ms}}", "delay 200ms"),
    ("{net.loss: {share: 30%}}", "loss 30%"),
    ("{net.corrupt: {share: 30%}}", "corrupt 30%"),
    ("{net.rate: {rate: 250KB/s, queue: 20s}}", "rate 2000kbit"),
    (
        "{net.reorder: {share: 30%, delay: 200ms}}",
        "delay 200ms reorder 70%",
    ),
    ("{net.duplicate: {share: 30%}}", "duplicate 30%"),
];

const COUNT: u32 = 1000;
const SPACING: Duration = Duration::from_millis(2);
const BYTES: usize = 1000;

/// A virtual machine that stands still delays every packet on its way. The sender notices that by waking this late.
const STALL: Duration = Duration::from_millis(60);
const ATTEMPTS: usize = 20;

/// What the receiver saw of a stream of datagrams. The counts are shares of those that were sent.
#[derive(Debug, Default)]
struct Stream {
    delivered: f64,
    repeated: f64,
    overtaken: f64,
    mean_ms: f64,
}

impl Stream {
    fn measure(network: &Network) -> Stream {
        let stream = (0..ATTEMPTS).find_map(|_| Stream::unless_stalled(network));
        stream.expect("the machine stalled during every stream")
    }

    fn unless_stalled(network: &Network) -> Option<Stream> {
        let [to, from] = [0, 1].map(|node| {
            within(&network.nodes[node], || {
                UdpSocket::bind((node_address(node), 0)).unwrap()
            })
        });
        setsockopt(&to, sockopt::RcvBufForce, &(32 << 20)).unwrap();
        setsockopt(&from, sockopt::SndBufForce, &(32 << 20)).unwrap();
        to.set_read_timeout(Some(Duration::from_millis(700)))
            .unwrap();
        let (address, start) = (to.local_addr().unwrap(), Instant::now());
        let sender = std::thread::spawn(move || {
            let mut has_stalled = false;
            for number in 0..COUNT {
                std::thread::sleep((SPACING * number).saturating_sub(start.elapsed()));
                has_stalled |= start.elapsed() > SPACING * number + STALL;
                let mut datagram = [0; BYTES];
                datagram[..4].copy_from_slice(&number.to_be_bytes());
                datagram[BYTES - 8..].copy_from_slice(&start.elapsed().as_secs_f64().to_be_bytes());
                from.send_to(&datagram, address).unwrap();
            }
            has_stalled
        });
        let (mut stream, mut seen, mut datagram) = (Stream::default(), BTreeSet::new(), [0; BYTES]);
        let one = f64::from(COUNT).recip();
        while to.recv(&mut datagram).is_ok() {
            let number = u32::from_be_bytes(*datagram.first_chunk().unwrap());
            if seen.insert(number) {
                let sent = f64::from_be_bytes(*datagram.last_chunk().unwrap());
                stream.delivered += one;
                stream.overtaken += one * f64::from(seen.last() != Some(&number));
                stream.mean_ms += 1e3 * (start.elapsed().as_secs_f64() - sent);
            } else {
                stream.repeated += one;
            }
        }
        stream.mean_ms /= seen.len() as f64;
        (!sender.join().unwrap()).then_some(stream)
    }

    /// Chance moves the difference of two shares by 0.02, and the wait behind a rate with them.
    fn agrees_with(&self, netem: &Stream) -> bool {
        let shares = [
            self.delivered - netem.delivered,
            self.repeated - netem.repeated,
            self.overtaken - netem.overtaken,
        ];
        shares.iter().all(|difference| difference.abs() < 0.08)
            && (self.mean_ms - netem.mean_ms).abs() < 25.0 + 0.25 * netem.mean_ms
    }
}

/// Gives the first fault to the sender's link, and the second to the next link on the way.
fn by_netem(faults: &[(&str, &str)]) -> Stream {
    let network = Network::new();
    let links = [(&network.nodes[1], "eth0"), (&network.hub, "n0")];
    for ((namespace, link), (_, words)) in links.into_iter().zip(faults) {
        tc(
            namespace,
            &format!("qdisc add dev {link} root netem limit 9999 {words}"),
        );
    }
    Stream::measure(&network)
}

fn by_lines(network: &Network, topology: Topology, faults: &[(&str, &str)]) -> Stream {
    let rig = Rig::bare();
    let (site, link) = match topology {
        Topology::Hub => (&network.hub, network.link_at_hub(1)),
        _ => (&network.nodes[1], network.link_at_node(1)),
    };
    let mut context = rig.context_of_link(link);
    (context.topology, context.flow.is_shared) = (topology, true);
    let injected = Vec::from_iter(
        faults
            .iter()
            .map(|(text, _)| inject(site, text, &context).0),
    );
    let stream = Stream::measure(network);
    for mut fault in injected {
        assert!(fault.backend().to_string().starts_with("delay line"));
        clear(site, &mut fault);
    }
    stream
}

fn assert_agreement(comparisons: impl Iterator<Item = (String, Stream, [Stream; 2])>) {
    let different = comparisons.filter(|(name, netem, [hub, node])| {
        println!("{name}\n  netem: {netem:.2?}\n  hub:   {hub:.2?}\n  node:  {node:.2?}");
        !hub.agrees_with(netem) || !node.agrees_with(netem)
    });
    let different = Vec::from_iter(different.map(|(name, ..)| name));
    assert!(different.is_empty(), "{different:#?}");
}

#[test]
#[ignore = "needs root, netem and a quiet machine"]
fn delay_lines_do_what_netem_does() {
    let pairs = (0..FAULTS.len()).flat_map(|second| (0..=second).map(move |first| (first, second)));
    assert_agreement(pairs.map(|(first, second)| {
        let mut faults = vec![FAULTS[first], FAULTS[second]];
        faults.dedup();
        let lines = [Topology::Hub, Topology::Direct]
            .map(|topology| by_lines(&Network::new(), topology, &faults));
        (format!("{faults:?}"), by_netem(&faults), lines)
    }));
}

#[test]
#[ignore = "needs root, netem and a quiet machine"]
fn a_delay_line_adds_to_the_delay_that_the_link_has() {
    let own = FAULTS[0];
    assert_agreement(FAULTS.into_iter().map(|fault| {
        let network = Network::new();
        tc(
            &network.nodes[1],
            &format!("qdisc add dev eth0 root netem {}", own.1),
        );
        let lines = [Topology::Hub, Topology::Direct]
            .map(|topology| by_lines(&network, topology, &[fault]));
        (
            format!("{fault:?} on a long link"),
            by_netem(&[fault, own]),
            lines,
        )
    }));
}
