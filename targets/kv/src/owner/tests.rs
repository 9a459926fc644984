use std::cell::RefCell;
use std::rc::Rc;

use depfast::sim::{DiskFault, Sim};
use proptest::prelude::*;

use super::*;

const NODE: NodeId = NodeId(1);
const THREE: &[(u32, &str)] = &[(1, "a:1"), (2, "b:1"), (3, "c:1")];

fn owner(protocol: Protocol, id: u32, members: &[(u32, &str)]) -> Owner {
    let member = |(id, peer): &(u32, &str)| {
        let (peer, client) = ((*peer).to_owned(), String::new());
        (NodeId(*id), MemberEndpoints { peer, client })
    };
    Owner::new(
        protocol,
        NodeId(id),
        &members.iter().map(member).collect(),
        false,
    )
}

fn raft(id: u32, members: &[(u32, &str)]) -> Owner {
    owner(Protocol::Raft, id, members)
}

/// Runs a process on the node's disk to its end.
fn process<T: 'static>(sim: &Sim, main: impl AsyncFnOnce(Env) -> T + 'static) -> T {
    let result = Rc::new(RefCell::new(None));
    let out = Rc::clone(&result);
    sim.start(NODE, |env| async move {
        out.replace(Some(main(env).await));
    });
    sim.run_for(Duration::from_secs(1));
    result.take().unwrap()
}

fn log_of(protocol: Protocol) -> &'static str {
    match protocol {
        Protocol::Raft => "0000000001.log",
        Protocol::Copilot => "copilot.log",
    }
}

/// Creates the files in the order in which a replica does.
async fn start(env: &Env, owner: &Owner) {
    env.disk()
        .open(log_of(owner.protocol))
        .wait("create")
        .await
        .unwrap();
    owner.record(env).await;
}

fn claim(sim: &Sim, owner: Owner) -> Result<Owner, NotTheOwner> {
    let claimed = process(sim, async move |env| {
        let owner = owner.check(&env).await?;
        start(&env, &owner).await;
        io::Result::Ok(owner)
    });
    claimed.map_err(|error| error.downcast().unwrap())
}

fn create(sim: &Sim, name: &'static str) {
    process(sim, async move |env| {
        env.disk().open(name).wait("create").await.unwrap();
    });
}

fn is_other_group(claimed: &Result<Owner, NotTheOwner>) -> bool {
    matches!(
        claimed,
        Err(NotTheOwner::Group { .. } | NotTheOwner::Members(_))
    )
}

#[test]
fn another_member_group_or_protocol_is_refused() {
    let sim = Sim::new(1);
    claim(&sim, raft(1, THREE)).unwrap();
    assert_eq!(claim(&sim, raft(2, THREE)), Err(NotTheOwner::Member(1)));
    assert_eq!(
        claim(&sim, owner(Protocol::Copilot, 1, THREE)),
        Err(NotTheOwner::Protocol(Protocol::Raft))
    );
    let alone = &THREE[..1];
    let five = [THREE, &[(4, "d:1"), (5, "e:1")]].concat();
    let elsewhere = [(1, "a:1"), (2, "b:2"), (3, "c:2")];
    for members in [alone, &five, &elsewhere] {
        assert!(
            is_other_group(&claim(&sim, raft(1, members))),
            "{members:?}"
        );
    }
    claim(&sim, raft(1, THREE)).unwrap();
}

#[test]
fn only_other_addresses_are_a_reason_to_remove_the_file() {
    let sim = Sim::new(1);
    claim(&sim, raft(1, &THREE[..1])).unwrap();
    let advises_removal = |members| {
        let refused = claim(&sim, raft(1, members)).unwrap_err();
        refused.to_string().contains("remove the file")
    };
    assert!(advises_removal(&[(1, "x:1")]));
    assert!(!advises_removal(THREE));
}

#[test]
fn rejects_a_directory_that_has_lost_its_log() {
    for protocol in [Protocol::Raft, Protocol::Copilot] {
        let sim = Sim::new(1);
        claim(&sim, owner(protocol, 1, THREE)).unwrap();
        process(&sim, async move |env| {
            env.disk()
                .remove(log_of(protocol))
                .wait("remove")
                .await
                .unwrap();
        });
        for _ in 0..2 {
            assert_eq!(
                claim(&sim, owner(protocol, 1, THREE)),
                Err(NotTheOwner::LostLog(protocol.owner_file()))
            );
        }
    }
}

#[test]
fn members_may_move_one_after_the_other() {
    let (sim, mut members) = (Sim::new(1), THREE.to_vec());
    claim(&sim, raft(1, &members)).unwrap();
    for (position, address) in ["x:1", "y:1", "z:1"].into_iter().enumerate() {
        members[position].1 = address;
        claim(&sim, raft(1, &members)).unwrap();
    }
    assert!(is_other_group(&claim(&sim, raft(1, THREE))));
}

#[test]
fn accepts_any_member_list_of_the_group_after_a_membership_change() {
    let sim = Sim::new(1);
    let first = claim(&sim, raft(1, THREE)).unwrap();
    process(&sim, async move |env| {
        first.with_changed_members().record(&env).await;
    });
    let four = [THREE, &[(4, "d:1")]].concat();
    for members in [&four, &THREE[..1], THREE] {
        let admitted = claim(&sim, raft(1, members)).unwrap();
        assert_eq!(admitted.members(), raft(1, THREE).members());
    }
    assert!(is_other_group(&claim(&sim, raft(1, &[(1, "x:1")]))));
}

#[test]
fn only_raft_may_have_missed_a_change_and_it_keeps_its_first_members() {
    let four = [THREE, &[(4, "d:1")]].concat();
    for members in [&four, &THREE[..2]] {
        let sim = Sim::new(1);
        let first = claim(&sim, raft(1, THREE)).unwrap();
        assert_eq!(claim(&sim, raft(1, members)), Ok(first));

        let sim = Sim::new(1);
        let copilot = |members| owner(Protocol::Copilot, 1, members);
        claim(&sim, copilot(THREE)).unwrap();
        assert!(is_other_group(&claim(&sim, copilot(members))));
    }
}

#[test]
fn joining_never_lets_a_replica_found_another_group() {
    let joining = |members| Owner {
        membership: Membership::Joining,
        ..raft(1, members)
    };
    let alone = &THREE[..1];
    let sim = Sim::new(1);
    let waiting = claim(&sim, joining(alone)).unwrap();
    assert!(!waiting.is_changed_by(&BTreeMap::new()));
    assert!(waiting.is_changed_by(raft(1, THREE).members()));
    assert_eq!(claim(&sim, raft(1, alone)), Err(NotTheOwner::Joining));

    let sim = Sim::new(1);
    let founder = claim(&sim, raft(1, THREE)).unwrap();
    assert_eq!(claim(&sim, joining(THREE)), Ok(founder));
    assert!(is_other_group(&claim(&sim, raft(1, alone))));
}

#[test]
fn a_full_disk_only_delays_the_record() {
    let sim = Sim::new(1);
    sim.set_disk_fault(NODE, DiskFault::Full);
    sim.start(NODE, |env| async move {
        let owner = raft(1, THREE).check(&env).await.unwrap();
        start(&env, &owner).await;
    });
    sim.run_for(PAUSE * 3);
    sim.set_disk_fault(NODE, DiskFault::None);
    sim.run_for(PAUSE * 2);
    assert_eq!(claim(&sim, raft(2, THREE)), Err(NotTheOwner::Member(1)));
}

#[test]
fn a_directory_of_an_earlier_version_goes_to_its_protocol() {
    let logs = [
        (Protocol::Raft, "0000000001.log"),
        (Protocol::Copilot, "copilot.log"),
    ];
    let shared = Sim::new(1);
    for (protocol, log) in logs {
        let sim = Sim::new(1);
        create(&sim, log);
        create(&shared, log);
        let refused = claim(&sim, owner(protocol.other(), 2, THREE));
        assert_eq!(refused, Err(NotTheOwner::Protocol(protocol)));
        claim(&sim, owner(protocol, 2, THREE)).unwrap();
        let refused = claim(&sim, owner(protocol, 1, THREE));
        assert_eq!(refused, Err(NotTheOwner::Member(2)));
    }
    for (protocol, _) in logs {
        claim(&shared, owner(protocol, 1, THREE)).unwrap();
    }
}

#[test]
fn a_file_that_cannot_be_read_is_not_replaced() {
    let sim = Sim::new(1);
    create(&sim, "raft.owner");
    for _ in 0..2 {
        let refused = claim(&sim, raft(1, THREE));
        assert_eq!(refused, Err(NotTheOwner::Unreadable("raft.owner")));
    }
}

#[test]
fn a_crash_during_a_claim_does_not_lock_the_owner_out() {
    for seed in 0..200 {
        let sim = Sim::new(seed);
        sim.start(NODE, |env| async move {
            start(&env, &raft(1, THREE)).await;
        });
        sim.run_for(Duration::from_micros(10 * seed));
        sim.crash(NODE);
        claim(&sim, raft(1, THREE)).unwrap();
        assert_eq!(claim(&sim, raft(2, THREE)), Err(NotTheOwner::Member(1)));
    }
}

proptest! {
    #[test]
    fn any_address_round_trips(
        address in "(?s).*",
        membership in prop::sample::select(&[Membership::Founded, Membership::Joining, Membership::Changed]),
    ) {
        let written = Owner { membership, ..raft(7, &[(7, &address), (9, "b:1")]) };
        for text in [written.text(), written.text().replace('\n', "\r\n")] {
            prop_assert_eq!(Owner::parse(Protocol::Raft, text.as_bytes()), Some(written.clone()));
        }
    }

    #[test]
    fn any_end_of_the_file_is_read_without_panic(end: Vec<u8>, cut: prop::sample::Index) {
        let text = raft(1, THREE).text().into_bytes();
        Owner::parse(Protocol::Raft, &[&text[..cut.index(text.len())], &end].concat());
    }
}
