use std::num::NonZeroU32;
use std::sync::mpsc::channel;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, Validate as _};
use vocab::units::{Bytes, Rate, Share, Span};
use workloads::{
    Arrivals, DriverKind, DriverSettings, KeyPrefix, Keys, LoadError, LoadJob, Mode, PhaseSegment,
    Workload,
};

use super::{CliError, Exit, output};
use crate::flags;
use credentials::CredentialOptions;
use printer::Printer;
use server_list::ServerList;

mod addresses;
mod credentials;
mod printer;
mod server_list;

/// Generates load on servers that are already running, and prints throughput and latency.
///
/// It starts no cluster, injects no faults and writes no result files. It uses only keys that begin with `depbench:`, unless you
/// choose others with --key-prefix, and leaves them on the servers.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench load 127.0.0.1:6379
  depbench load http://127.0.0.1:2379,http://127.0.0.1:22379
  depbench load --driver etcd --rate 2000/s --for 30s 192.0.2.1:2379 192.0.2.2:2379 192.0.2.3:2379")]
pub(super) struct LoadArgs {
    /// The client addresses of the servers, as HOST:PORT or as URLs such as redis://HOST:PORT, separated by spaces or commas.
    #[arg(required = true)]
    servers: Vec<String>,
    /// The protocol of the servers. By default it follows from the URLs (etcd for http and https). Without URLs it is redis, which
    /// is also called resp.
    #[arg(long, value_parser = driver_names())]
    driver: Option<DriverKind>,
    /// Connect only to the leader, and follow it when it changes. By default, connections to etcd, ZooKeeper, PostgreSQL and
    /// RethinkDB are spread over the servers, and connections to Redis start at the first server. For MySQL and NATS, the first
    /// server counts as the leader.
    #[arg(long)]
    to_leader: bool,
    /// The number of clients. Each has at most one request in flight.
    #[arg(long, default_value_t = Workload::default().clients, value_parser = flags::count)]
    clients: NonZeroU32,
    /// The number of connections that the clients share.
    #[arg(long, default_value_t = Workload::default().connections, value_parser = flags::count)]
    connections: NonZeroU32,
    /// The share of requests that are writes. The rest are reads.
    #[arg(long, default_value_t = Workload::default().write)]
    write: Share,
    /// The size of each value.
    #[arg(long, default_value_t = Workload::default().value)]
    value: Bytes,
    /// The number of keys. Requests are spread uniformly over them.
    #[arg(long, default_value_t = 100_000, value_parser = flags::whole(0..=u64::MAX))]
    keys: u64,
    /// The text before the twelve digits of each key. The load overwrites the values that these keys have.
    #[arg(long, default_value = "depbench:", value_name = "TEXT")]
    key_prefix: KeyPrefix,
    /// The total number of requests per second. By default each client sends its next request as soon as it has a reply.
    #[arg(long)]
    rate: Option<Rate>,
    /// How long a request may take.
    #[arg(long, default_value_t = Workload::default().timeout, value_name = "TIME")]
    timeout: Span,
    /// Retry each write in a session until it is acknowledged, so that it takes effect exactly once. Only the built-in systems
    /// support this.
    #[arg(long)]
    exactly_once: bool,
    /// How long the load runs before the measurement starts.
    #[arg(long, default_value = "1s", value_name = "TIME")]
    warmup: Span,
    /// How long to measure.
    #[arg(long = "for", default_value = "10s", value_name = "TIME")]
    length: Span,
    /// The seed for the random choice of keys.
    #[arg(long, default_value_t = 42, value_parser = flags::whole(0..=u64::MAX))]
    seed: u64,
    #[command(flatten)]
    credentials: CredentialOptions,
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
        let servers = ServerList::read(&self.servers, self.driver, self.credentials.encrypts())
            .map_err(CliError::Refused)?;
        let mut credentials = self.credentials.read(servers.driver, self.exactly_once)?;
        let addresses = addresses::find(&servers.names)?;
        if let Some(tls) = &mut credentials.tls {
            tls.server_names = self.credentials.server_names(&addresses, &servers.names);
        }
        let segments = [(Phase::Warmup, self.warmup), (Phase::Baseline, self.length)];
        let job = LoadJob {
            hold: false,
            rest: None,
            windows: None,
            probe_key: None,
            checks_beside: None,
            is_ledger: false,
            overtime: None,
            driver: servers.driver,
            servers: addresses,
            to_leader: self.to_leader,
            build: None,
            leader_file: None,
            settings: DriverSettings {
                connector: credentials.into(),
                key_prefix: self.key_prefix.clone(),
                ..DriverSettings::default()
            },
            worker: Default::default(),
            workload,
            seed: self.seed,
            segments: segments
                .into_iter()
                .filter(|(_, length)| *length != Span::ZERO)
                .map(|(phase, length)| PhaseSegment { phase, length })
                .collect(),
        };
        self.announce_keys();
        let (sender, totals) = channel();
        workloads::run_worker(&job, Printer::new(sender))?;
        // There are no totals if the output was closed early.
        let unserved = totals.try_recv().ok().and_then(|totals| {
            let unserved = totals.unserved.map(|unserved| unserved.of(self.clients));
            unserved.or_else(|| (totals.ok == 0).then(|| "no operation succeeded".to_owned()))
        });
        match unserved {
            None => Ok(Exit::Pass),
            Some(unserved) => Err(LoadError::Unserved(unserved).into()),
        }
    }

    fn announce_keys(&self) {
        let verb = if self.write == Share::NONE {
            "reading"
        } else {
            "writing"
        };
        let [first, last] = [0, self.keys - 1].map(|number| self.key_prefix.key(number));
        output::print_error(&format!("{verb} the keys from {first} to {last}\n"));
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
