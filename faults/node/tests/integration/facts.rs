//! Tests that facts are gathered without side effects and survive a JSON round trip.

use node::facts::{Facts, IsolationSupport};

#[test]
fn facts_round_trip_through_json() {
    let facts = Facts::gather().unwrap();
    println!("{}", serde_json::to_string_pretty(&facts).unwrap());
    assert!(facts.cpus > 0 && facts.memory.0 > 0 && !facts.kernel.is_empty());
    assert_eq!(facts.arch, std::env::consts::ARCH);
    if nix::unistd::geteuid().is_root() && facts.isolation == IsolationSupport::AsRoot {
        assert!(facts.is_root());
    }
    let text = serde_json::to_string(&facts).unwrap();
    assert_eq!(serde_json::from_str::<Facts>(&text).unwrap(), facts);
}

#[test]
fn congestion_control_is_reported_and_optional() {
    let facts = Facts::gather().unwrap();
    let here = std::fs::read_to_string("/proc/sys/net/ipv4/tcp_congestion_control").unwrap();
    assert_eq!(facts.congestion_control.as_deref(), Some(here.trim()));
    // Imitate the facts from an older version.
    let mut older = serde_json::to_value(&facts).unwrap();
    older.as_object_mut().unwrap().remove("congestion_control");
    let older: Facts = serde_json::from_value(older).unwrap();
    assert_eq!(older.congestion_control, None);
}
