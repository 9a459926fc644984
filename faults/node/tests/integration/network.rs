//! Tests links between network namespaces on the real kernel. The tests need real root rather than a user namespace,
//! and are skipped with a reason otherwise.

use std::net::{IpAddr, UdpSocket};
use std::os::fd::AsFd;
use std::time::Duration;

use node::journal::{self, Journal, NodeRef, Undo};
use node::links::{LinkName, Links};
use node::netns::NetNs;
use node::tool::Tool;
use node::tool::iptables::{Chain, Hook, Table};
use node::tool::tc::{self, Netem, Parent, Qdisc, QdiscHandle, Tbf};

fn name(text: &str) -> LinkName {
    text.parse().unwrap()
}

fn ip(text: &str) -> IpAddr {
    text.parse().unwrap()
}

fn namespace() -> Option<NetNs> {
    match NetNs::create() {
        Ok(namespace) => Some(namespace),
        Err(error) => {
            println!("skipped: no network namespace of our own: {error}");
            None
        }
    }
}

/// Two nodes, each with a link to a hub that routes between them.
struct Star {
    hub: NetNs,
    nodes: [NetNs; 2],
}

impl Star {
    fn build() -> Option<Star> {
        let star = Star {
            hub: namespace()?,
            nodes: [namespace()?, namespace()?],
        };
        let hub = Links::open_in(&star.hub).unwrap();
        for (number, node) in star.nodes.iter().enumerate() {
            let (here, there) = (name(&format!("db-s{number}")), name("eth0"));
            let gateway = ip(&format!("10.9.{number}.1"));
            hub.create_veth(&here, &there, node.as_fd()).unwrap();
            hub.add_address(&here, gateway, 24).unwrap();
            hub.set_up(&here).unwrap();
            let links = Links::open_in(node).unwrap();
            links.set_up(&LinkName::loopback()).unwrap();
            links
                .add_address(&there, ip(&format!("10.9.{number}.2")), 24)
                .unwrap();
            links.set_up(&there).unwrap();
            links.add_route(ip("0.0.0.0"), 0, gateway).unwrap();
        }
        star.hub.enable_forwarding().unwrap();
        Some(star)
    }

    /// Sends one datagram from node 0 to node 1 and back, and returns the reply.
    fn echo(&self) -> String {
        let [client, server] = [(0, "10.9.0.2:0"), (1, "10.9.1.2:7000")].map(|(node, address)| {
            let bind = || UdpSocket::bind(address).unwrap();
            let socket = self.nodes[node].run(bind).unwrap();
            let limit = Some(Duration::from_secs(60));
            socket.set_read_timeout(limit).unwrap();
            socket
        });
        let mut buffer = [0; 64];
        client.send_to(b"ping", "10.9.1.2:7000").unwrap();
        let (length, from) = vocab::io::uninterrupted(|| server.recv_from(&mut buffer)).unwrap();
        server.send_to(&buffer[..length], from).unwrap();
        let (length, _) = vocab::io::uninterrupted(|| client.recv_from(&mut buffer)).unwrap();
        String::from_utf8_lossy(&buffer[..length]).into_owned()
    }
}

fn journal(dir: &tempfile::TempDir) -> Journal {
    let purpose = NodeRef {
        run: "net".parse().unwrap(),
        node: "hub".parse().unwrap(),
    };
    Journal::open(&dir.path().join("journal"), &purpose).unwrap()
}

#[test]
fn nodes_talk_through_the_hub() {
    let Some(star) = Star::build() else { return };
    assert_eq!(star.echo(), "ping");
}

#[test]
fn a_link_goes_with_the_namespace_of_its_peer() {
    let (Some(mortal), Some(survivor)) = (namespace(), namespace()) else {
        return;
    };
    let (a, b) = (name("a"), name("b"));
    let links = Links::open_in(&survivor).unwrap();
    let other = Links::open_in(&mortal).unwrap();
    other.create_veth(&a, &b, survivor.as_fd()).unwrap();
    assert!(links.index(&b).is_ok());
    assert_ne!(mortal.id().unwrap(), survivor.id().unwrap());
    drop((mortal, other));
    // The kernel takes namespaces down in the background.
    let gone = || links.index(&b).is_err_and(|error| error.is(libc::ENODEV));
    assert!((0..1000).any(|_| {
        std::thread::sleep(Duration::from_millis(10));
        gone()
    }));
    let here = Links::open().unwrap();
    assert!(here.index(&a).unwrap_err().is(libc::ENODEV));
}

#[test]
fn errors_include_the_kernels_message() {
    let Some(namespace) = namespace() else { return };
    let links = Links::open_in(&namespace).unwrap();
    let (a, b) = (name("a"), name("b"));
    links.create_veth(&a, &b, namespace.as_fd()).unwrap();
    let error = links.create_veth(&a, &b, namespace.as_fd()).unwrap_err();
    assert!(error.is(libc::EEXIST), "{error}");
    assert!(error.to_string().contains("make links a and b"), "{error}");
    links.delete(&a).unwrap();
    links.delete(&a).unwrap();
    let error = links.set_up(&b).unwrap_err();
    assert!(error.is(libc::ENODEV), "the peer went along: {error}");
    assert!(error.to_string().contains("find link b"), "{error}");
    let route = links.add_route(ip("10.0.0.0"), 8, ip("10.9.9.9"));
    let error = route.unwrap_err().to_string();
    assert!(
        error.contains("route 10.0.0.0/8 through 10.9.9.9"),
        "{error}"
    );
}

#[test]
fn version_6_addresses_work_too() {
    let Some(namespace) = namespace() else { return };
    if !std::fs::exists("/proc/net/if_inet6").unwrap() {
        println!("skipped: this kernel has no version 6");
        return;
    }
    let links = Links::open_in(&namespace).unwrap();
    let (a, b) = (name("a"), name("b"));
    links.create_veth(&a, &b, namespace.as_fd()).unwrap();
    links.add_address(&a, ip("fd00::1"), 64).unwrap();
    links.set_up(&a).unwrap();
    links.add_route(ip("fd01::"), 64, ip("fd00::2")).unwrap();
}

/// Puts a qdisc of ours on a link.
fn add_qdisc(device: &LinkName) {
    let tbf = Tbf::new("1MB/s".parse().unwrap(), Duration::from_millis(100));
    let call = tc::add(device, Parent::Root, QdiscHandle::ours(1), &Qdisc::Tbf(tbf));
    call.run().unwrap();
}

fn delete_qdisc(device: &LinkName, handle: u8) -> Undo {
    Undo::DeleteQdisc {
        device: device.clone(),
        parent: Parent::Root,
        handle: QdiscHandle::ours(handle),
    }
}

#[test]
fn our_qdisc_is_deleted_and_only_ours() {
    let Some(star) = Star::build() else { return };
    if Tool::Tc.find().is_none() {
        println!("skipped: no tc");
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let journal = journal(&dir);
    let link = name("db-s0");
    let kinds = || {
        let shown = star.hub.run(|| tc::show(&link).run().unwrap()).unwrap();
        let qdiscs: serde_json::Value = serde_json::from_str(&shown).unwrap();
        let list = qdiscs.as_array().unwrap().iter();
        list.map(|qdisc| qdisc["kind"].as_str().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    let record = |handle| {
        let undo = delete_qdisc(&link, handle);
        star.hub.run(|| journal.record(undo).unwrap()).unwrap()
    };
    let before = kinds();
    let entry = record(1);
    star.hub.run(|| add_qdisc(&link)).unwrap();
    assert_eq!(kinds(), ["tbf"]);
    // The undo of another handle finds nothing of its own and leaves this one in place.
    record(2).undo().unwrap();
    assert_eq!(kinds(), ["tbf"]);
    // From this namespace, the undo finds its way into the one it was recorded in.
    assert_eq!(star.echo(), "ping");
    drop(entry);
    drop(journal);
    let report = journal::heal(&dir.path().join("journal")).unwrap();
    assert!(report.is_complete() && report.healed.len() == 1, "{report}");
    assert_eq!(kinds(), before);
}

#[test]
fn our_chain_is_deleted_with_its_jumps() {
    let Some(star) = Star::build() else { return };
    let facts = node::facts::Facts::gather().unwrap();
    if let Some(reason) = facts.nfqueue.reason() {
        println!("skipped: no packet filter: {reason}");
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let journal = journal(&dir);
    let name = "DEPBENCH-test".parse().unwrap();
    let chain = Chain::new(Table::Mangle, Hook::Forward, name);
    let undo = Undo::DeleteChain {
        chain: chain.clone(),
    };
    let test = || {
        let entry = journal.record(undo.clone()).unwrap();
        let rule = chain.append(["-d", "10.9.1.2", "-j", "DROP"]);
        for call in [chain.create(), rule, chain.jump(), chain.jump()] {
            call.run().unwrap();
        }
        assert!(
            chain
                .create()
                .run()
                .unwrap_err()
                .stderr()
                .contains("exists")
        );
        entry.undo().unwrap();
        // Repeating the undo succeeds, although nothing is left to remove.
        journal.record(undo).unwrap().undo().unwrap();
        chain.create().run().unwrap();
    };
    star.hub.run(test).unwrap();
    assert_eq!(star.echo(), "ping");
}

#[test]
fn netem_delays_packets_where_available() {
    let Some(star) = Star::build() else { return };
    let facts = node::facts::Facts::gather().unwrap();
    if let Some(reason) = facts.netem.reason() {
        println!("skipped: {reason}");
        return;
    }
    let netem = Netem::delay(Duration::from_millis(40), Duration::ZERO);
    let (link, qdisc) = (name("db-s0"), Qdisc::Netem(netem));
    let call = tc::add(&link, Parent::Root, QdiscHandle::ours(1), &qdisc);
    star.hub.run(|| call.run().unwrap()).unwrap();
    let start = std::time::Instant::now();
    assert_eq!(star.echo(), "ping");
    assert!(start.elapsed() >= Duration::from_millis(39));
}

#[test]
fn spares_a_namespace_that_reuses_a_dead_ones_inode() {
    if namespace().is_none() || Tool::Tc.find().is_none() {
        println!("skipped: no network namespace of our own, or no tc");
        return;
    }
    let link = LinkName::loopback();
    let dir = tempfile::tempdir().unwrap();
    let journal = journal(&dir);
    // The kernel reuses an inode immediately, unless a concurrent test takes it first.
    for _ in 0..40 {
        let dead = namespace().unwrap();
        let id = dead.id().unwrap();
        let undo = delete_qdisc(&link, 1);
        let stands = dead.run(|| journal.record(undo).unwrap()).unwrap();
        drop(dead);
        std::thread::sleep(Duration::from_millis(50));
        let living = namespace().unwrap();
        if living.id().unwrap().inode != id.inode {
            stands.undone().unwrap();
            continue;
        }
        living.run(|| add_qdisc(&link)).unwrap();
        stands.undo().unwrap();
        let shown = living.run(|| tc::show(&link).run().unwrap()).unwrap();
        assert!(shown.contains("tbf"), "{shown}");
        return;
    }
    println!("skipped: this kernel did not reuse an inode");
}
