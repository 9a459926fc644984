//! Test hosts that `scripts/testhosts.sh` creates, and controllers that can reach them.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use results::RunDir;
use tempfile::TempDir;

use crate::support::kept::keep_if_failing;
use crate::support::leftovers::{pids, texts};
use crate::support::nohup::Nohup;
use crate::support::program::{Ended, Program};
use crate::support::repeat::repeat_if_stalled;
use crate::support::{
    PROGRAM, install_program, needs_program, needs_root, wait_until, wait_until_none,
};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/testhosts.sh");

/// A script that lists cgroups and loop disks. Its arguments are a run's name and a host.
const GROUPS_AND_DISKS: &str = r#"
run=$1 host=$2 PATH="$PATH:/usr/sbin:/sbin"
find /sys/fs/cgroup -maxdepth 2 -type d -name "*$run-2*-$host" 2>/dev/null
losetup --list --noheadings --output NAME,BACK-FILE | tr -s " " | grep -- "$run-2[^/]*-$host[-/]"
true
"#;

/// A script that lists leftover qdiscs, links and firewall rules. Its argument is a host's network namespace.
const IN_NETWORK: &str = r#"
PATH="$PATH:/usr/sbin:/sbin"
nsenter --net="$1" tc qdisc show | grep -vE 'qdisc (noqueue|pfifo_fast|fq_codel) '
nsenter --net="$1" ip -o link | grep -o 'db-[^:@ ]*'
nsenter --net="$1" iptables-save | grep DEPBENCH
true
"#;

/// A set of test hosts. Dropping it asserts that they are clean, and removes them.
pub(crate) struct Hosts {
    temp: TempDir,
    count: usize,
}

impl Hosts {
    /// Creates the hosts `h1` to `h<count>` with depbench already cached, as after an earlier run. Returns `None` if this machine
    /// cannot create hosts.
    pub(crate) fn up(count: usize) -> Option<Hosts> {
        let hosts = Hosts::bare(count)?;
        for host in 1..=count {
            let cache = hosts.dir().join(format!("h{host}/root/.cache/depbench"));
            fs::create_dir_all(&cache).unwrap();
            install_program(&cache.join(format!("depbench-{}", fingerprint())));
        }
        Some(hosts)
    }

    /// Creates hosts that have no cached copy of depbench.
    pub(crate) fn bare(count: usize) -> Option<Hosts> {
        let test = "hosts that are reached over SSH";
        let programs = ["sshd", "ssh", "nsenter", "script"];
        if !needs_root(test) || !programs.iter().all(|program| needs_program(test, program)) {
            return None;
        }
        // The path must be short, because it contains Unix sockets.
        let temp = tempfile::Builder::new().prefix("dbh-").tempdir().unwrap();
        let hosts = Hosts { temp, count };
        hosts.script(&["up", &count.to_string()]);
        Some(hosts)
    }

    /// Disconnects, reconnects, crashes or boots a host, depending on `verb`.
    pub(crate) fn link(&self, verb: &str, host: usize) {
        self.script(&[verb, &host.to_string()]);
    }

    /// Returns an experiment name that is unique to these hosts, because all tests share this machine's cgroups and disks.
    pub(crate) fn name(&self, experiment: &str) -> String {
        format!("{experiment}-{}", self.tag().trim_start_matches("dbt"))
    }

    fn tag(&self) -> String {
        let tag = fs::read_to_string(self.dir().join("tag")).unwrap();
        tag.split_whitespace().next().unwrap().to_owned()
    }

    pub(crate) fn ssh_config(&self) -> PathBuf {
        self.dir().join("ssh_config")
    }

    /// Writes an experiment on these hosts, the last of which drives load; `rest` follows the cluster.
    pub(crate) fn experiment(&self, name: &str, rest: &str) -> PathBuf {
        let nodes: String = (1..=self.count)
            .map(|i| {
                let role = if i < self.count { "server" } else { "client" };
                format!("      - {{name: h{i}, roles: [{role}]}}\n")
            })
            .collect();
        let text = format!(
            "name: {}\ncluster:\n  ssh:\n    config: {}\n    nodes:\n{nodes}{rest}",
            self.name(name),
            self.ssh_config().display()
        );
        self.file(&format!("{name}.yaml"), &text)
    }

    /// Writes an experiment in which the first server's node has these additional fields.
    pub(crate) fn experiment_with(&self, name: &str, fields: &str, rest: &str) -> PathBuf {
        let file = self.experiment(name, rest);
        let first = "{name: h1, roles: [server]";
        change(&file, first, &format!("{first}, {fields}"));
        file
    }

    /// Writes a file beside the hosts.
    pub(crate) fn file(&self, name: &str, text: &str) -> PathBuf {
        let path = self.temp.path().join(name);
        fs::write(&path, text).unwrap();
        path
    }

    /// Runs depbench where the hosts can be reached.
    pub(crate) fn depbench(&self, arguments: &[&str]) -> Ended {
        self.start(arguments).end()
    }

    /// Runs `depbench check`.
    pub(crate) fn check(&self, file: &Path) -> Ended {
        self.depbench(&["check", file.to_str().unwrap()])
    }

    /// Starts a run of an experiment; its results are beside the file, which they are named after.
    pub(crate) fn start_run(&self, file: &Path) -> Program {
        let out = file.with_extension("out");
        self.start(&[
            "run",
            file.to_str().unwrap(),
            "--out",
            out.to_str().unwrap(),
        ])
    }

    /// Runs an experiment, asserts that it succeeds, and returns the results.
    pub(crate) fn run_valid(&self, file: &Path) -> RunDir {
        let out = file.with_extension("out");
        repeat_if_stalled(&out, || self.start_run(file).end().decided()).expect(0);
        RunDir::open(&out).unwrap()
    }

    /// Runs `depbench heal` on the named experiment and returns all output. The hosts share this machine's cgroups, so each also
    /// reports the leftovers of other hosts until they are healed, but must not undo them.
    pub(crate) fn heal(&self, experiment: &str) -> String {
        let file = self.temp.path().join(format!("{experiment}.yaml"));
        let own = format!("/depbench-{}-", self.name(experiment));
        let mut said = String::new();
        wait_until("it is healed", || {
            let healed = self.depbench(&["heal", file.to_str().unwrap()]);
            let now = healed.said();
            said.push_str(&now);
            let mut left = now.lines().filter(|line| line.contains("not healed: "));
            let is_of_others =
                |line| str::contains(line, "/sys/fs/cgroup/") && !line.contains(&own);
            healed.status.success() || left.clone().next().is_some() && left.all(is_of_others)
        });
        said
    }

    /// Runs any program where the hosts can be reached.
    pub(crate) fn run(&self, program: &str, arguments: &[&str]) -> Ended {
        let mut command = self.command(program);
        command.args(arguments);
        Program::start(command, self.temp.path()).end()
    }

    /// Runs a shell command as root on a host, and returns its output.
    pub(crate) fn on(&self, host: usize, line: &str) -> String {
        let config = self.ssh_config();
        let ssh = ["-F", config.to_str().unwrap(), &format!("h{host}"), line];
        let ran = self.run("ssh", &ssh);
        ran.expect(0);
        ran.out
    }

    /// Hides programs from one host while `work` runs.
    pub(crate) fn without(&self, host: usize, programs: &str, work: impl FnOnce()) {
        let each = |does: &str| {
            format!(
                "for program in {programs}; do file=$(PATH=$PATH:/usr/sbin:/sbin command -v $program) && {does}; done"
            )
        };
        self.on(host, &each("mount --bind /dev/null $(readlink -f $file)"));
        work();
        self.on(host, &each("umount $(readlink -f $file)"));
    }

    /// Installs a script on a host that shadows `program`.
    pub(crate) fn shadow_program(&self, host: usize, program: &str, script: &str) {
        let path = self.dir().join(format!("h{host}/tmp/{program}"));
        fs::write(path, format!("#!/bin/sh\n{script}\n")).unwrap();
        self.on(
            host,
            &format!("install /tmp/{program} /usr/local/bin/{program}"),
        );
    }

    /// Starts depbench where the hosts can be reached.
    pub(crate) fn start(&self, arguments: &[&str]) -> Program {
        let mut command = self.command(PROGRAM);
        command.args(arguments);
        Program::start(command, self.temp.path())
    }

    /// Starts depbench at a terminal.
    pub(crate) fn at_terminal(&self, arguments: &[&str]) -> Program {
        let line = [&[PROGRAM], arguments].concat().join(" ");
        Program::at_terminal(self.command("script"), &line, self.temp.path())
    }

    /// Starts depbench under `nohup` at a terminal.
    pub(crate) fn under_nohup(&self, arguments: &str) -> Nohup {
        Nohup::start(self.command("script"), arguments, self.temp.path())
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(SCRIPT);
        command.arg("in").arg(self.dir()).arg(program);
        command.current_dir(self.temp.path());
        // Tests wait for single events, which only the full output has.
        command.env("DEPBENCH_VERBOSE", "1");
        command
    }

    /// Gives a host a new boot ID for its next boot.
    pub(crate) fn next_boot(&self, host: usize) {
        let fresh = fs::read_to_string("/proc/sys/kernel/random/uuid").unwrap();
        fs::write(self.dir().join(format!("h{host}/boot_id")), fresh).unwrap();
    }

    /// Reboots a host with its time since boot `seconds` ahead of this machine's.
    pub(crate) fn boot_ahead(&self, host: usize, seconds: u64) {
        self.link("crash", host);
        let clock = self.dir().join(format!("h{host}/clock"));
        fs::write(clock, seconds.to_string()).unwrap();
        self.link("boot", host);
    }

    /// Removes the empty control groups that a run left on a host.
    pub(crate) fn remove_groups(&self, experiment: &str, host: usize) {
        let run = self.name(experiment);
        let find = format!(
            "find /sys/fs/cgroup -depth -type d -path '*{run}-2*-h{host}*' -exec rmdir {{}} + 2>&1"
        );
        wait_until("the groups are empty", || {
            self.run("/bin/sh", &["-c", &find]).status.success()
        });
    }

    /// Returns a host's state directory.
    pub(crate) fn state(&self, host: usize) -> PathBuf {
        self.dir().join(format!("h{host}/state"))
    }

    /// Returns the journal entries and node directories that remain on all hosts.
    pub(crate) fn left(&self) -> Vec<PathBuf> {
        let mut left = Vec::new();
        for host in 1..=self.count {
            for sub in ["journal", "nodes"] {
                let entries = fs::read_dir(self.state(host).join(sub));
                left.extend(entries.into_iter().flatten().flatten().map(|e| e.path()));
            }
        }
        left.retain(|path| !path.ends_with("gate"));
        left
    }

    /// Returns the journal entries and node directories on all hosts except `host`.
    pub(crate) fn leftovers_except_on(&self, host: usize) -> Vec<PathBuf> {
        let mut left = self.left();
        left.retain(|path| !path.starts_with(self.state(host)));
        left
    }

    /// Returns a run's cgroups and loop disks for `host`, and any leftovers in the host's network, whichever run made them.
    pub(crate) fn traces(&self, experiment: &str, host: usize) -> Vec<String> {
        let (run, network) = (self.name(experiment), self.network(host));
        let mut traces = lines(GROUPS_AND_DISKS, &[&run, &format!("h{host}")]);
        traces.extend(lines(IN_NETWORK, &[network.to_str().unwrap()]));
        traces
    }

    /// Waits until nothing of a run is on a host, and nothing runs there.
    pub(crate) fn assert_gone(&self, experiment: &str, host: usize) {
        wait_until_none(&format!("{experiment} on h{host}"), || {
            let programs = self.programs(host).into_iter();
            let mut left = self.traces(experiment, host);
            left.extend(programs.map(|(pid, line)| format!("{pid} {line}")));
            left
        });
    }

    /// Returns the PIDs and command lines of the processes in a host's network namespace, except for sshd.
    pub(crate) fn programs(&self, host: usize) -> Vec<(i32, String)> {
        let identity = |path: &Path| fs::metadata(path).map(|found| (found.dev(), found.ino()));
        let network = identity(&self.network(host)).unwrap();
        let mut programs = Vec::new();
        for pid in pids() {
            let own = identity(Path::new(&format!("/proc/{pid}/ns/net")));
            let line = texts(pid, "cmdline");
            let is_host = line.starts_with("sshd: ") || line.starts_with("unshare ");
            // An exiting process has no command line.
            if own.is_ok_and(|own| own == network) && !is_host && !line.is_empty() {
                programs.push((pid, line));
            }
        }
        programs
    }

    /// Whether a program runs on a host, by the beginning of its command line.
    pub(crate) fn runs(&self, host: usize, program: &str) -> bool {
        let mut programs = self.programs(host).into_iter();
        programs.any(|(_, line)| line.starts_with(program))
    }

    fn network(&self, host: usize) -> PathBuf {
        format!("/run/netns/{}-h{host}", self.tag()).into()
    }

    /// Waits until no host has anything left.
    pub(crate) fn assert_clean(&self) {
        wait_until_none("journals or directories", || self.left());
    }

    /// Returns the ssh processes, mainly control masters, that are connected to the hosts.
    pub(crate) fn masters(&self) -> Vec<String> {
        let config = format!(" -F {}", self.temp.path().display());
        let lines = pids().map(|pid| texts(pid, "cmdline"));
        lines.filter(|line| line.contains(&config)).collect()
    }

    /// Waits until no ssh connection to the hosts is left on the controller's side. The masters of a dead controller stay
    /// for 20 s.
    pub(crate) fn assert_no_masters(&self) {
        wait_until_none("ssh processes", || self.masters());
    }

    pub(crate) fn dir(&self) -> PathBuf {
        self.temp.path().join("hosts")
    }

    fn script(&self, arguments: &[&str]) {
        let (verb, rest) = arguments.split_first().unwrap();
        let mut script = Command::new(SCRIPT);
        let status = script.arg(verb).arg(self.dir()).args(rest).status();
        assert!(status.unwrap().success(), "testhosts.sh {arguments:?}");
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        /// Removes the hosts even if an assertion about leftovers fails.
        struct Down<'a>(&'a Hosts);
        impl Drop for Down<'_> {
            fn drop(&mut self) {
                let mut script = Command::new(SCRIPT);
                let _status = script.arg("down").arg(self.0.dir()).status();
            }
        }
        let down = Down(self);
        keep_if_failing(&down.0.dir());
        if !std::thread::panicking() {
            down.0.assert_clean();
            down.0.assert_no_masters();
        }
    }
}

/// Replaces every occurrence of `from` in a file, and panics if nothing changes.
pub(crate) fn change(file: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(file).unwrap();
    let changed = text.replace(from, to);
    assert_ne!(changed, text, "no {from}");
    fs::write(file, changed).unwrap();
}

/// Returns the fingerprint that identifies this build.
fn fingerprint() -> &'static str {
    static OF_PROGRAM: OnceLock<String> = OnceLock::new();
    OF_PROGRAM.get_or_init(|| {
        let told = Command::new(PROGRAM).arg("fingerprint").output().unwrap();
        String::from_utf8(told.stdout).unwrap().trim().to_owned()
    })
}

/// Runs a script and returns the lines of its output.
fn lines(script: &str, arguments: &[&str]) -> Vec<String> {
    let mut shell = Command::new("/bin/sh");
    let ran = shell.args(["-c", script, "sh"]).args(arguments).output();
    let ran = ran.unwrap();
    assert!(ran.status.success(), "{ran:?}");
    let said = String::from_utf8_lossy(&ran.stdout);
    said.lines().map(str::to_owned).collect()
}
