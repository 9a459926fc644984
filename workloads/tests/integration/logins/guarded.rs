//! A real server that demands a password and a client certificate, and the checks that each driver must pass with it.

use std::net::{SocketAddr, TcpStream};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command};
use std::{fs, thread};

use depbench_workloads::{
    Credentials, DriverKind, LoadError, LoadJob, LoadReport, Login, NoticeKind, Tls,
};
use history::Output;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use records::ErrorKind;
use tempfile::TempDir;
use testenv::{folder_in_memory, reserve_address};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::support::{Running, sleep};

const PASSWORD: &str = "open,se=same";

/// Makes a CA, a certificate that it signs for both sides, and a stranger's self-signed one.
const CERTIFICATES: &str = "
new() { name=$1; shift; openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -subj /CN=$name \
    -addext subjectAltName=DNS:db.test -keyout $name.key -out $name.pem \"$@\"; }
new ca; new stranger; new own -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE
cat own.pem own.key >both.pem
";

pub(super) struct Guarded {
    process: Child,
    folder: TempDir,
    driver: DriverKind,
    pub(super) address: SocketAddr,
    pub(super) login: Login,
}

impl Guarded {
    /// Runs a script beside the certificates, and waits until it listens. It gets `PORT` and `PASSWORD`.
    pub(super) fn start(driver: DriverKind, script: &str) -> Guarded {
        let (folder, address) = (folder_in_memory(), reserve_address());
        let process = Command::new("sh")
            .args(["-ec", &format!("exec >log 2>&1; {CERTIFICATES}{script}")])
            .current_dir(&folder)
            .env("PORT", address.port().to_string())
            .env("PASSWORD", PASSWORD)
            .process_group(0)
            .spawn()
            .unwrap();
        let login = Login {
            user: Some("root".to_owned()),
            password: Some(PASSWORD.to_owned()),
            database: None,
        };
        let mut server = Guarded {
            process,
            folder,
            driver,
            address,
            login,
        };
        server.until(|_| TcpStream::connect(address).is_ok());
        server
    }

    pub(super) fn until(&mut self, condition: impl Fn(&Guarded) -> bool) {
        for _ in 0..1200 {
            if condition(self) {
                return;
            } else if self.process.try_wait().unwrap().is_some() {
                break;
            }
            sleep(100);
        }
        panic!("the server did not start: {}", self.file("log"));
    }

    pub(super) fn until_logged(&mut self, text: &str) {
        self.until(|server| server.file("log").contains(text));
    }

    pub(super) fn file(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap()
    }

    pub(super) fn with_tls(&self, change: impl FnOnce(&mut Tls)) -> Credentials {
        let mut tls = Tls {
            authority: Some(self.file("ca.pem")),
            identity: Some((self.file("own.pem"), self.file("own.key"))),
            server_names: vec![(self.address, "db.test".to_owned())],
            ..Tls::default()
        };
        change(&mut tls);
        Credentials {
            tls: Some(tls),
            login: self.login.clone(),
        }
    }

    pub(super) fn right(&self) -> Credentials {
        self.with_tls(|_| {})
    }

    pub(super) fn as_user(&self, user: Option<&str>) -> Credentials {
        let mut credentials = self.right();
        credentials.login.user = user.map(str::to_owned);
        credentials
    }

    fn load(&self, credentials: Credentials) -> Running {
        // The values exceed the buffers of TLS. Preloading makes sure of a write, however busy the machine is.
        let workload = r#"{"clients": 2, "connections": 1, "write": "50%", "value": "100kB", "keys": {"uniform": {"count": 2}},
            "preload": 2, "sample_keys": 1, "think": "10ms", "reconnect_every": "100ms", "timeout": "30s"}"#;
        let workload = serde_json::from_str(workload).unwrap();
        let phases = [(Phase::Baseline, Span::millis(400))];
        let mut job = LoadJob::new(self.driver, vec![self.address], workload, &phases);
        job.to_leader = true;
        job.settings.connector = credentials.into();
        Running::start(job)
    }

    /// Asserts that a load has no errors, and that its values are read back.
    pub(super) fn serves(&self, credentials: Credentials) {
        let (result, reported) = self.load(credentials).finish();
        assert!(result.is_ok(), "{result:?}\n{}", self.file("log"));
        // On a busy machine, clients may wait for most of so short a phase, which counts as a timeout.
        let totals = reported.totals();
        let has_failed = reported.0.iter().any(|report| matches!(report, LoadReport::Notice(notice) if notice.kind == NoticeKind::ConnectionLost));
        assert!(
            !has_failed && reported.errors(ErrorKind::Server) == 0,
            "{totals:?}"
        );
        let read = reported.operations().pop().unwrap();
        assert_eq!(read.client, depbench_workloads::FINAL_READER);
        assert!(
            matches!(read.output, Output::Value(_)) && read.corrupt.is_none(),
            "{read:?}"
        );
    }

    /// Asserts that each load ends before it starts, with a denial that has these words.
    pub(super) fn denies(&self, cases: impl IntoIterator<Item = (Credentials, &'static str)>) {
        thread::scope(|scope| {
            for (credentials, words) in cases {
                scope.spawn(move || {
                    let error = self.load(credentials).finish().0.expect_err(words);
                    let is_named = matches!(error, LoadError::Denied { .. })
                        && error.to_string().contains(words);
                    assert!(is_named, "expected `{words}`: {error}");
                });
            }
        });
    }

    pub(super) fn mistakes(&self) -> Vec<(Credentials, &'static str)> {
        let mut mistyped = self.right();
        mistyped.login.password = Some("wrong".to_owned());
        let stranger = (self.file("stranger.pem"), self.file("stranger.key"));
        vec![
            (mistyped, "refused the login"),
            (
                self.with_tls(|tls| tls.identity = Some(stranger)),
                "requires a client certificate",
            ),
            (
                self.with_tls(|tls| tls.authority = Some(self.file("stranger.pem"))),
                "not signed by a trusted CA",
            ),
        ]
    }

    pub(super) fn admits_only_the_right_credentials(&self) {
        self.serves(self.right());
        self.denies(self.mistakes());
    }
}

impl Drop for Guarded {
    fn drop(&mut self) {
        // PostgreSQL must get the chance to remove its shared memory.
        let signal = if self.driver == DriverKind::Postgres {
            Signal::SIGQUIT
        } else {
            Signal::SIGKILL
        };
        let _ = killpg(Pid::from_raw(self.process.id() as i32), signal);
        let _ = self.process.wait();
    }
}
