//! A signal that depbench inherits as ignored stays ignored.

use std::fs;
use std::net::TcpStream;

use nix::sys::signal::Signal;
use results::Validity;
use testenv::reserve_address;

use crate::support::PROGRAM;
use crate::support::bystander::Bystander;
use crate::support::lab::{Lab, QUICK};
use crate::support::live::Live;
use crate::support::nohup::Nohup;
use crate::support::program::Program;

/// Returns whether a signal is in one of the sets that the kernel shows for a process, such as `SigIgn`.
fn has_signal(pid: i32, set: &str, signal: Signal) -> bool {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let bits = status.lines().find_map(|line| line.strip_prefix(set));
    let bits = u64::from_str_radix(bits.unwrap().trim_start_matches([':', '\t']), 16).unwrap();
    bits & (1 << (signal as i32 - 1)) != 0
}

#[test]
fn a_run_survives_its_terminal() {
    let lab = Lab::new("nohup");
    lab.file(&(QUICK.replace("baseline: 1s", "baseline: 4s") + "trials: 2\n"));
    let run = Nohup::start(
        lab.command("script", &[]),
        "run experiment.yaml --out out",
        lab.path(),
    );
    run.until("baseline");
    // A server has no terminal, and may be asked to stop with any signal.
    let server = Live::find(lab.state(), lab.name()).started_with("s1", "serve")[0];
    assert!(!has_signal(server, "SigIgn", Signal::SIGHUP));
    assert!(!has_signal(server, "SigBlk", Signal::SIGINT));
    run.assert_survives_terminal();
    assert_eq!(lab.validities(), [Validity::Valid, Validity::Valid]);
    lab.assert_clean();
}

#[test]
fn an_injection_survives_its_terminal() {
    let (lab, victim) = (Lab::new("nohup-inj"), Bystander::start());
    let arguments = format!(
        "inject --fault process.pause --pid {} --for 4s",
        victim.pid()
    );
    let injection = Nohup::start(lab.command("script", &[]), &arguments, lab.path());
    injection.until("injected");
    injection.assert_survives_terminal();
    let said = fs::read_to_string(lab.path().join("nohup.out")).unwrap();
    assert!(said.contains("the fault took effect"), "{said}");
}

#[test]
fn a_hang_up_that_is_not_ignored_interrupts_a_run() {
    let lab = Lab::new("hup");
    let mut run = lab.start(&QUICK.replace("baseline: 1s", "baseline: 600s"));
    run.until("baseline", 1);
    run.signal(Signal::SIGHUP);
    run.end().expect(130);
    lab.assert_clean();
}

#[test]
fn a_replica_is_not_stopped_by_an_ignored_signal() {
    let lab = Lab::new("ignored");
    let (peer, client) = (reserve_address(), reserve_address());
    let line = format!(
        "trap '' INT && exec \"$0\" serve raft --id 1 --member 1={peer},{client} --data data"
    );
    let mut replica = Program::start(lab.command("sh", &["-c", &line, PROGRAM]), lab.path());
    let pid = replica.pid();
    replica.wait_until("it serves", || {
        TcpStream::connect(client).is_ok() && has_signal(pid, "SigCgt", Signal::SIGTERM)
    });
    replica.signal(Signal::SIGINT);
    let load = [
        "load",
        &client.to_string(),
        "--clients=1",
        "--warmup=0s",
        "--for=2s",
    ];
    lab.depbench(&load).end().expect(0);
    assert!(!replica.has_ended());
    replica.signal(Signal::SIGTERM);
    replica.end().expect(0);
}
