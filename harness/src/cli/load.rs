use std::num::NonZeroU32;
use std::sync::mpsc::channel;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problem, Problems, Validate as _};
use vocab::units::{Bytes, Rate, Share, Span};
use workloads::{
    Arrivals, Credentials, DriverKind, Keys, LoadError, LoadJob, Mode, PhaseSegment, Workload,
};

use super::{CliError, Exit};
use credentials::CredentialFiles;
use printer::Printer;
use server_list::ServerList;

mod addresses;
mod credentials;
mod printer;
mod server_list;

/// Drives load on servers that are up already, by hand: no cluster, no faults, no results but what is printed.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench load 127.0.0.1:6379
  depbench load http://127.0.0.1:2379,http://127.0.0.1:22379
  depbench load --driver etcd --rate 2000/s --for 30s 192.0.2.1:2379 192.0.2.2:2379 192.0.2.3:2379")]
pub(super) struct LoadArgs {
    /// Where the servers take requests of clients: HOST:PORT or a URL such as redis://HOST:PORT, separated by blanks or
    /// commas.
    #[arg(required = true)]
    servers: Vec<String>,
    /// The protocol they speak. Without it, it is that of the URLs (etcd for http and https), or else redis, which
    /// is also called resp.
    #[arg(long, value_parser = driver_names())]
    driver: Option<DriverKind>,
    /// All connections go to the leader, and to the next one when it has changed. Otherwise those to etcd, ZooKeeper,
    /// PostgreSQL and RethinkDB are spread over the servers, and those to Redis start at the first. For MySQL and NATS, the first
    /// server counts as the leader.
    #[arg(long)]
    to_leader: bool,
    /// Clients, each with at most one request in flight.
    #[arg(long, default_value_t = Workload::default().clients)]
    clients: NonZeroU32,
    /// Connections that the clients share.
    #[arg(long, default_value_t = Workload::default().connections)]
    connections: NonZeroU32,
    /// Share of the requests that write; the others read.
    #[arg(long, default_value_t = Workload::default().write)]
    write: Share,
    /// Size of a value.
    #[arg(long, default_value_t = Workload::default().value)]
    value: Bytes,
    /// How many keys are used, each as often as any other.
    #[arg(long, default_value_t = 100_000)]
    keys: u64,
    /// Requests per second, all clients together; without it each client sends as soon as it has its answer.
    #[arg(long)]
    rate: Option<Rate>,
    /// How long a request may take.
    #[arg(long, default_value_t = Workload::default().timeout)]
    timeout: Span,
    /// Writes take effect once: they are sent again, in a session, until they are answered. Built-in systems only.
    #[arg(long)]
    exactly_once: bool,
    /// How long before anything counts.
    #[arg(long, default_value = "1s")]
    warmup: Span,
    /// How long to measure.
    #[arg(long = "for", default_value = "10s")]
    length: Span,
    /// Chooses the keys.
    #[arg(long, default_value_t = 42)]
    seed: u64,
    #[command(flatten)]
    credentials: CredentialFiles,
}

/// Reads the name of a driver that needs no experiment file.
fn driver_names() -> impl TypedValueParser<Value = DriverKind> {
    let drivers = DriverKind::ALL
        .iter()
        .filter(|driver| driver.capabilities().by_hand);
    let values = drivers.map(|driver| {
        PossibleValue::new(driver.name())
            .aliases(driver.names())
            .help(driver.about())
    });
    PossibleValuesParser::new(values)
        .map(|name| DriverKind::named(&name).expect("it is a possible value"))
}

impl LoadArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        let workload = self.workload()?;
        let credentials = self.credentials.read()?;
        let servers = ServerList::read(&self.servers, self.driver, credentials.tls.is_some())
            .map_err(CliError::Refused)?;
        if credentials != Credentials::default() && servers.driver != DriverKind::Etcd {
            return Err(CliError::Option(Problem {
                at: FieldPath::root().key("driver"),
                message: "only etcd's takes certificates and users".to_owned(),
                help: None,
            }));
        }
        let segments = [(Phase::Warmup, self.warmup), (Phase::Baseline, self.length)];
        let job = LoadJob {
            hold: false,
            rest: None,
            windows: None,
            driver: servers.driver,
            servers: addresses::find(&servers.names)?,
            to_leader: self.to_leader,
            build: None,
            leader_file: None,
            settings: Default::default(),
            worker: Default::default(),
            credentials,
            workload,
            seed: self.seed,
            segments: segments
                .into_iter()
                .filter(|(_, length)| *length != Span::ZERO)
                .map(|(phase, length)| PhaseSegment { phase, length })
                .collect(),
        };
        let (sender, totals) = channel();
        workloads::run_worker(&job, Printer::new(sender))?;
        // There are none when nobody read the output to its end.
        let unserved = totals.try_recv().ok().and_then(|totals| {
            let unserved = totals.unserved.map(|unserved| unserved.of(self.clients));
            unserved.or_else(|| (totals.ok == 0).then(|| "no operation succeeded".to_owned()))
        });
        match unserved {
            None => Ok(Exit::Pass),
            Some(unserved) => Err(LoadError::Unserved(unserved).into()),
        }
    }

    fn workload(&self) -> Result<Workload, CliError> {
        let mode = match self.rate {
            Some(rate) => Mode::Open {
                rate,
                arrivals: Arrivals::Constant,
            },
            None => Mode::Closed {},
        };
        let workload = Workload {
            clients: self.clients,
            connections: self.connections.min(self.clients),
            write: self.write,
            value: self.value,
            keys: Keys::Uniform { count: self.keys },
            mode,
            timeout: self.timeout,
            exactly_once: self.exactly_once,
            ..Workload::default()
        };
        let mut problems = Problems::default();
        workload.validate(&FieldPath::root(), &mut problems);
        match problems.into_vec().into_iter().next() {
            Some(problem) => Err(CliError::Option(problem)),
            None => Ok(workload),
        }
    }
}
