//! A group of replicas, each a process of its own.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Display;
use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use depfast::NodeId;
use kv::MemberEndpoints;
use tempfile::TempDir;

use super::Client;

/// The environment variable that makes a process a replica. It holds the replica's number, data directory and options,
/// and all addresses.
const SPEC: &str = "DEPFAST_TEST_REPLICA";
/// The options of replicas that run with the settings of the product.
pub const DEFAULTS: &str = "defaults";
/// These attempts add up to half a minute, which is far longer than any step takes.
const ATTEMPTS: usize = 1200;
/// The share of a core that an idle group may use, as `docs/evidence/verification.md` states it.
const MAX_IDLE_CPU: f64 = if cfg!(debug_assertions) { 0.04 } else { 0.02 };

/// Replicas on this machine, numbered from 0. They are killed when this is dropped.
pub struct Group {
    directory: TempDir,
    /// The standard error of each replica. It is kept apart, because some tests fill the disk of `directory`.
    errors: TempDir,
    options: String,
    /// The members with which replicas are started from now on.
    pub members: Vec<MemberEndpoints>,
    processes: BTreeMap<usize, Child>,
}

/// Becomes a replica if a [`Group`] has started this process to be one, and does not return then.
///
/// `serve` gets the replica's number, all members, its data directory and the group's options.
pub fn become_replica_if_asked<E: Error>(
    serve: impl FnOnce(NodeId, BTreeMap<NodeId, MemberEndpoints>, PathBuf, &str) -> Result<(), E>,
) {
    let Ok(spec) = std::env::var(SPEC) else {
        return;
    };
    let mut words = spec.split(' ');
    let mut next = || words.next().unwrap();
    let (id, data_dir, options) = (next().parse().unwrap(), next().into(), next());
    let member = |text: &str| {
        let (peer, client) = text.split_once(',').unwrap();
        MemberEndpoints {
            peer: peer.into(),
            client: client.into(),
        }
    };
    let members = (0..).map(NodeId).zip(words.map(member)).collect();
    match serve(NodeId(id), members, data_dir, options) {
        Ok(()) => std::process::exit(0),
        Err(error) => {
            eprintln!("{error}: {:?}", error.source());
            std::process::exit(1);
        }
    }
}

impl Group {
    /// Starts replicas that keep their data in `directory`. The options are one word.
    ///
    /// The calling test executable must have an ignored test `replica_process` that calls [`become_replica_if_asked`].
    pub fn start(directory: TempDir, size: usize, options: &impl Display) -> Self {
        let mut group = Self::stopped(directory, size, options);
        for id in 0..size {
            group.start_replica(id);
        }
        group
    }

    /// Reserves the addresses of a group, and starts no replica.
    pub fn stopped(directory: TempDir, size: usize, options: &impl Display) -> Self {
        let address = || testenv::reserve_address().to_string();
        let members = (0..size)
            .map(|_| MemberEndpoints {
                peer: address(),
                client: address(),
            })
            .collect();
        Self {
            directory,
            errors: tempfile::tempdir().unwrap(),
            options: options.to_string(),
            members,
            processes: BTreeMap::new(),
        }
    }

    /// Starts a replica, or restarts it with the data that it had.
    pub fn start_replica(&mut self, id: usize) {
        self.start_with(id, &self.options.clone());
    }

    /// Starts a replica with options of its own.
    pub fn start_with(&mut self, id: usize, options: &str) {
        let mut spec = format!("{id} {} {options}", self.data(id).display());
        let errors = fs::File::options()
            .create(true)
            .append(true)
            .open(self.errors.path().join(id.to_string()));
        for MemberEndpoints { peer, client } in &self.members {
            spec.push_str(&[" ", peer, ",", client].concat());
        }
        let child = Command::new(std::env::current_exe().unwrap())
            .args([
                "processes::replica_process",
                "--exact",
                "--include-ignored",
                "--nocapture",
            ])
            .env(SPEC, spec)
            .stdout(Stdio::null())
            .stderr(errors.unwrap())
            .spawn()
            .unwrap();
        self.processes.insert(id, child);
    }

    /// The data directory of a replica.
    pub fn data(&self, id: usize) -> PathBuf {
        self.directory.path().join(id.to_string())
    }

    /// Kills a replica and removes its data directory.
    pub fn lose_disk(&mut self, id: usize) {
        self.kill(id);
        fs::remove_dir_all(self.data(id)).unwrap();
    }

    /// Whether a replica's process has not ended.
    pub fn is_running(&mut self, id: usize) -> bool {
        self.processes
            .get_mut(&id)
            .is_some_and(|child| child.try_wait().unwrap().is_none())
    }

    /// What all processes of a replica have written to their standard error.
    pub fn said(&self, id: usize) -> String {
        fs::read_to_string(self.errors.path().join(id.to_string())).unwrap_or_default()
    }

    /// Waits until a replica has written `text` to its standard error.
    ///
    /// # Panics
    ///
    /// Panics if that takes more than half a minute.
    pub fn expect_said(&self, id: usize, text: &str) {
        let has_said = |_| {
            pause();
            self.said(id).contains(text)
        };
        assert!(
            (0..ATTEMPTS).any(has_said),
            "replica {id} has not said: {text}"
        );
    }

    /// Ends a replica with SIGKILL.
    pub fn kill(&mut self, id: usize) {
        let mut child = self.processes.remove(&id).unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
    }

    /// Ends a replica with SIGTERM and waits for it.
    pub fn terminate(&mut self, id: usize) -> ExitStatus {
        self.signal(id, "TERM");
        let mut child = self.processes.remove(&id).unwrap();
        child.wait().unwrap()
    }

    /// Sends a signal, such as `STOP` or `CONT`.
    pub fn signal(&self, id: usize, signal: &str) {
        let pid = self.process(id).to_string();
        let sent = Command::new("kill").args(["-s", signal, &pid]).status();
        assert!(sent.unwrap().success());
    }

    /// The process id of a replica.
    pub fn process(&self, id: usize) -> u32 {
        self.processes[&id].id()
    }

    /// Checks that idle replicas together use less than 2 % of a core, or 4 % in a debug build.
    ///
    /// # Panics
    ///
    /// Panics if the replicas use more.
    pub fn expect_idle(&self) {
        // This lets earlier work finish.
        thread::sleep(Duration::from_secs(1));
        let (start, before) = (Instant::now(), self.cpu_time());
        thread::sleep(Duration::from_secs(5));
        let share = (self.cpu_time() - before).as_secs_f64() / start.elapsed().as_secs_f64();
        println!("idle replicas use {:.2} % of a core", share * 100.0);
        assert!(share < MAX_IDLE_CPU, "idle replicas use {share} of a core");
    }

    /// The CPU time of all threads of all replicas.
    fn cpu_time(&self) -> Duration {
        let time = |thread: fs::DirEntry| -> Option<u64> {
            // A thread may end meanwhile.
            let line = fs::read_to_string(thread.path().join("schedstat")).ok()?;
            line.split(' ').next()?.parse().ok()
        };
        let threads = self.processes.values().flat_map(|child| {
            let threads = fs::read_dir(format!("/proc/{}/task", child.id()));
            threads.unwrap()
        });
        Duration::from_nanos(threads.filter_map(|thread| time(thread.ok()?)).sum())
    }

    /// The replicas that run.
    pub fn ids(&self) -> Vec<usize> {
        self.processes.keys().copied().collect()
    }

    /// Returns a replica's client address.
    pub fn client_address(&self, id: usize) -> &str {
        &self.members[id].client
    }

    /// Connects to a replica, if it listens.
    pub fn connect(&self, id: usize) -> Option<Client> {
        Client::connect(self.client_address(id))
    }

    /// Returns a replica's `INFO` reply, if it answers.
    pub fn info(&self, id: usize) -> Option<String> {
        self.connect(id)?.try_ask(&["INFO"])
    }

    /// Waits until the `INFO` reply of a replica in `among` satisfies `fits`, and returns the first such replica.
    ///
    /// # Panics
    ///
    /// Panics if no replica matches within half a minute.
    pub fn find(&self, among: &[usize], fits: impl Fn(&str) -> bool) -> usize {
        for _ in 0..ATTEMPTS {
            let mut ids = among.iter().copied();
            if let Some(found) = ids.find(|id| self.info(*id).is_some_and(|info| fits(&info))) {
                return found;
            }
            pause();
        }
        panic!("none of {among:?} reached the expected state");
    }

    /// Waits until a replica in `among` reports `role` in `INFO`, and returns the first such replica.
    ///
    /// # Panics
    ///
    /// In the same cases as [`find`](Self::find).
    pub fn with_role(&self, role: &str, among: &[usize]) -> usize {
        let line = format!("role:{role}\r\n");
        self.find(among, |info| info.contains(&line))
    }

    /// Waits for a leader, and returns it.
    pub fn leader(&self) -> usize {
        self.with_role("leader", &self.ids())
    }

    /// Waits for a follower that knows its leader, and returns it.
    pub fn follower(&self) -> usize {
        self.find(&self.ids(), |info| {
            info.contains("role:follower\r\n") && !info.contains("leader:\r\n")
        })
    }

    /// Connects to the leader.
    pub fn connect_to_leader(&self) -> Client {
        loop {
            if let Some(client) = self.connect(self.leader()) {
                return client;
            }
        }
    }

    /// Sends a command to the replicas in `among` in turn, until one replies without an error.
    ///
    /// # Panics
    ///
    /// Panics if none succeeds within half a minute.
    pub fn retry_until_served(&self, among: &[usize], words: &[&str]) -> String {
        for _ in 0..ATTEMPTS {
            for id in among {
                let answer = self
                    .connect(*id)
                    .and_then(|mut client| client.try_ask(words));
                if let Some(answer) = answer.filter(|answer| !answer.starts_with('-')) {
                    return answer;
                }
            }
            pause();
        }
        panic!("none of {among:?} answers {words:?}");
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        for child in self.processes.values_mut() {
            let _gone_already = child.kill();
            let _status = child.wait();
        }
        for id in 0..self.members.len() {
            eprint!("{}", self.said(id));
        }
    }
}

/// Waits a moment before something is tried again.
pub fn pause() {
    thread::sleep(Duration::from_millis(25));
}
