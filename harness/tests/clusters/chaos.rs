//! Does to a loaded group what an operator and bad luck can do, in a random order. No acknowledged write may be lost.
//!
//! `DEPFAST_CHAOS_SECONDS=300` goes on for minutes, and `DEPFAST_SEED` chooses the same faults and victims again.

mod clients;

use std::fs;
use std::net::SocketAddr;
use std::thread::sleep;
use std::time::{Duration, Instant};

use depfast::Rng;
use nix::sys::signal::Signal;
use testenv::reserve_address;
use testkit::number;
use testkit::process::Client;

use crate::support::lab::Lab;
use crate::support::program::Program;
use crate::support::wait_for;

const ALL: [usize; 3] = [0, 1, 2];
/// The longer times exceed the election timeout, and the shorter ones do not.
const OUTAGE: std::ops::Range<Duration> = Duration::from_millis(10)..Duration::from_millis(1600);

struct Member {
    peer: SocketAddr,
    client: SocketAddr,
    /// The options with which it is restarted, apart from its ID and its directory.
    options: String,
    process: Option<Program>,
}

struct Chaos {
    system: &'static str,
    members: [Member; 3],
    rng: Rng,
    lab: Lab,
}

impl Chaos {
    fn new(system: &'static str, seed: u64) -> Self {
        let member = |_| Member {
            peer: reserve_address(),
            client: reserve_address(),
            options: String::new(),
            process: None,
        };
        let mut chaos = Self {
            system,
            members: ALL.map(member),
            rng: Rng::new(seed),
            lab: Lab::new(&format!("chaos-{system}")),
        };
        chaos.start_founders();
        chaos
    }

    fn member_option(&self, id: usize) -> String {
        let Member { peer, client, .. } = self.members[id];
        format!("--member={id}={peer},{client}")
    }

    fn founders(&self) -> String {
        ALL.map(|id| self.member_option(id)).join(" ")
    }

    fn serve(&self, arguments: &str) -> Program {
        let words = ["serve"].into_iter().chain(arguments.split(' '));
        self.lab.depbench(&Vec::from_iter(words))
    }

    fn start(&mut self, id: usize) {
        let (system, options) = (self.system, &self.members[id].options);
        let process = self.serve(&format!("{system} --id={id} --data=data/{id} {options}"));
        self.members[id].process = Some(process);
    }

    fn start_founders(&mut self) {
        for id in ALL {
            self.members[id].options = self.founders();
            self.start(id);
        }
    }

    fn take(&mut self, id: usize) -> Program {
        self.members[id].process.take().unwrap()
    }

    fn signal(&self, id: usize, signal: Signal) {
        self.members[id].process.as_ref().unwrap().signal(signal);
    }

    /// Asks these members in turn until a reply fits, and returns that reply. No member may exit meanwhile.
    fn ask_until(&mut self, ids: &[usize], request: &str, fits: impl Fn(&str) -> bool) -> String {
        let words = Vec::from_iter(request.split(' '));
        wait_for(&format!("one of {ids:?} serves {request}"), || {
            let members = self.members.iter_mut();
            for process in members.filter_map(|member| member.process.as_mut()) {
                assert!(!process.has_ended(), "a member ended: {}", process.said());
            }
            let ask = |id: &usize| {
                Client::connect(&self.members[*id].client.to_string())?.try_ask(&words)
            };
            ids.iter().filter_map(ask).find(|reply| fits(reply))
        })
    }

    fn ask(&mut self, request: &str) -> String {
        self.ask_until(&ALL, request, |reply| !reply.starts_with('-'))
    }

    fn wait_until_all_vote(&mut self) {
        for id in ALL {
            let votes = |info: &str| info.contains("role:") && !info.contains("role:learner");
            self.ask_until(&[id], "INFO", votes);
        }
    }

    fn any(&mut self) -> usize {
        self.rng.below(0..3) as usize
    }

    /// Returns one member, or sometimes all of them.
    fn victims(&mut self) -> Vec<usize> {
        if self.rng.chance(0.25) {
            ALL.to_vec()
        } else {
            vec![self.any()]
        }
    }

    fn restart_after(&mut self, signal: Signal) {
        let victims = self.victims();
        victims.iter().for_each(|id| self.signal(*id, signal));
        for id in &victims {
            let ended = self.take(*id).end();
            assert!(matches!(ended.status.code(), None | Some(0)), "{ended}");
        }
        sleep(self.rng.duration(&OUTAGE));
        victims.into_iter().for_each(|id| self.start(id));
    }

    fn pause(&mut self) {
        let victims = self.victims();
        for id in &victims {
            self.signal(*id, Signal::SIGSTOP);
        }
        sleep(self.rng.duration(&OUTAGE));
        for id in victims {
            self.signal(id, Signal::SIGCONT);
        }
    }

    /// Deletes a member's directory, and replaces the member as the manual says.
    fn replace(&mut self) {
        self.wait_until_all_vote();
        let id = self.any();
        self.take(id).kill();
        fs::remove_dir_all(self.lab.path().join(format!("data/{id}"))).unwrap();
        if self.system == "raft" {
            self.ask(&format!("DF.MEMBER REMOVE {id}"));
            self.members[id].options = format!("--join {}", self.member_option(id));
            self.start(id);
            let Member { peer, client, .. } = self.members[id];
            self.ask(&format!("DF.MEMBER ADD {id} {peer} {client}"));
        } else {
            self.members[id].options = format!("--replace {}", self.founders());
            self.start(id);
        }
        self.wait_until_all_vote();
    }

    /// Kills all members while one lags, and makes a new group from two of their directories.
    fn rebuild(&mut self) {
        let (lagging, lost) = (self.any(), self.any());
        self.signal(lagging, Signal::SIGSTOP);
        sleep(self.rng.duration(&OUTAGE));
        ALL.into_iter().for_each(|id| self.take(id).kill());
        let (data, old) = (self.lab.path().join("data"), self.lab.path().join("old"));
        fs::rename(data, &old).unwrap();
        let (one, other, founders) = ((lost + 1) % 3, (lost + 2) % 3, self.founders());
        let command = format!("rebuild --from old/{one} old/{other} --into data {founders}");
        self.serve(&command).end().expect(0);
        fs::remove_dir_all(old).unwrap();
        self.start_founders();
    }
}

fn loses_no_write(system: &'static str) {
    let seed = number("DEPFAST_SEED").unwrap_or_else(|| std::process::id().into());
    println!("DEPFAST_SEED={seed}");
    let length = Duration::from_secs(number("DEPFAST_CHAOS_SECONDS").unwrap_or(0));
    let end = Instant::now() + length;
    let mut chaos = Chaos::new(system, seed);
    let addresses = ALL.map(|id| chaos.members[id].client);
    let acknowledged = clients::under_load(addresses, |load| {
        load.wait_for_progress();
        // Each round has every fault once.
        let mut faults = Vec::new();
        loop {
            if faults.is_empty() {
                faults = vec!["kill", "terminate", "pause", "replace", "rebuild"];
            }
            let fault = faults.swap_remove(chaos.rng.below(0..faults.len() as u64) as usize);
            println!("{fault}");
            match fault {
                "kill" => chaos.restart_after(Signal::SIGKILL),
                "terminate" => chaos.restart_after(Signal::SIGTERM),
                "pause" => chaos.pause(),
                "replace" => chaos.replace(),
                _ => chaos.rebuild(),
            }
            chaos.ask("DBSIZE");
            load.wait_for_progress();
            if faults.is_empty() && Instant::now() > end {
                break;
            }
        }
    });
    acknowledged.assert_kept(|key| chaos.ask(&format!("GET {key}")));
}

#[test]
fn raft_loses_no_write() {
    loses_no_write("raft");
}

#[test]
fn copilot_loses_no_write() {
    loses_no_write("copilot");
}
