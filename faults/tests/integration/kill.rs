//! Tests killing and restarting servers.

use std::process::Stdio;
use std::sync::{Arc, Mutex};

use depbench_faults::{Effect, Fault, FaultContext, RestartServers, Restarter, residue};
use node::identity::ProcessId;

use crate::common::{self, Rig, Server, assert_gone, judged, kind, refusal, value, wait_for};

/// Starts one server again and again.
#[derive(Clone, Default)]
struct Starter(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    expected: usize,
    restarted: Option<Server>,
}

impl RestartServers for Starter {
    fn expect_end(&self, _: ProcessId) -> Result<(), String> {
        self.0.lock().unwrap().expected += 1;
        Ok(())
    }

    fn restart(&self, server: ProcessId) -> Result<Option<ProcessId>, String> {
        let mut command = common::idle();
        let new = command.stdin(Stdio::null()).spawn().unwrap();
        self.0.lock().unwrap().restarted = Some(Server(new));
        Ok(self.successor(server))
    }

    fn successor(&self, server: ProcessId) -> Option<ProcessId> {
        let state = self.0.lock().unwrap();
        let new = state.restarted.as_ref().map(Server::id);
        new.filter(|new| *new != server)
    }
}

impl Starter {
    fn has_restarted(&self) -> bool {
        self.0.lock().unwrap().restarted.is_some()
    }
}

fn prepare(rig: &Rig, starter: &Starter, text: &str) -> Fault {
    let context = FaultContext {
        restarter: Some(Restarter::new(starter.clone())),
        ..rig.context()
    };
    Fault::prepare(&kind(text), &context).unwrap()
}

#[test]
fn a_killed_server_runs_again_when_the_fault_is_cleared() {
    let mut rig = Rig::bare();
    let server = rig.serve(common::idle());
    let starter = Starter::default();
    let mut fault = prepare(&rig, &starter, "{process.kill: {}}");
    let before = fault.probe().unwrap();
    let injected = fault.inject().unwrap();
    assert_eq!(injected.detail, "1 servers ended by SIGKILL");
    assert_eq!(common::state(server), 'Z');
    assert_eq!(starter.0.lock().unwrap().expected, 1);
    let during = fault.probe().unwrap();
    assert_eq!(value(&during, "server_processes"), 0.0);
    assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);
    assert!(residue(fault.kind(), &before, &during).is_some());
    assert!(!starter.has_restarted());
    fault.clear().unwrap();
    fault.clear().unwrap();
    assert!(starter.has_restarted());
    assert_gone(&mut fault, &before);
}

#[test]
fn a_terminated_server_restarts_after_its_delay() {
    let mut rig = Rig::bare();
    rig.serve(common::idle());
    let starter = Starter::default();
    let text = "{process.kill: {signal: term, restart: 100ms}}";
    let mut fault = prepare(&rig, &starter, text);
    fault.inject().unwrap();
    wait_for("its start", || starter.has_restarted());
    fault.clear().unwrap();
}

#[test]
fn refuses_to_kill_a_server_without_a_restarter() {
    let mut rig = Rig::bare();
    let server = rig.serve(common::idle());
    let error = refusal("{process.kill: {}}", &rig.context());
    assert!(error.contains("cannot restart it"), "{error}");
    assert_ne!(common::state(server), 'Z');
}
