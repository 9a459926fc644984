use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::spec::Workload;

/// The port of the first server. The others use the following ports, because each server listens on all addresses.
const FIRST_PORT: u16 = 8100;

/// The run time of the artifact's client in seconds, which is longer than any trial.
const DURATION: &str = "90000";

/// The replication protocol that the servers run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CppProtocol {
    /// Raft with a fixed leader.
    #[default]
    Raft,
    /// Copilot with fixed pilots, in memory.
    Copilot,
}

/// A user's build of the artifact, and the protocol to run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CppBuild {
    /// The checkout in which the artifact was built.
    pub folder: PathBuf,
    /// The replication protocol that the servers run.
    pub protocol: CppProtocol,
}

/// The role of one of the artifact's processes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CppSite {
    /// The server of the member with this zero-based index.
    Server(usize),
    /// The client.
    Client,
}

impl CppSite {
    fn name(self) -> String {
        match self {
            CppSite::Server(index) => format!("s{index}"),
            CppSite::Client => "c0".to_owned(),
        }
    }
}

/// Returns the port on which a process accepts control RPCs. A server listens there once it is connected to its peers.
pub fn control_port(site: CppSite) -> u16 {
    match site {
        // The artifact hard-codes this offset.
        CppSite::Server(index) => FIRST_PORT + index as u16 + 10_000,
        CppSite::Client => 5555,
    }
}

impl CppBuild {
    /// The path of the built executable.
    pub fn program(&self) -> PathBuf {
        self.folder.join("build/deptran_server")
    }

    /// The path of the header that defines the RPC numbers, which differ in every build.
    pub fn header(&self) -> PathBuf {
        self.folder.join("src/deptran/rcc_rpc.h")
    }

    /// Writes a process's configuration to its working directory and returns its arguments. A server uses only the number of keys
    /// from the workload.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn configure(
        &self,
        site: CppSite,
        members: &[IpAddr],
        workload: &Workload,
        directory: &Path,
    ) -> io::Result<Vec<String>> {
        const FILE: &str = "deptran.yml";
        std::fs::write(
            directory.join(FILE),
            format!("{:#}\n", self.configuration(members, workload)),
        )?;
        let port = control_port(CppSite::Client).to_string();
        let arguments = [
            "-b",
            "-d",
            DURATION,
            "-f",
            FILE,
            "-P",
            &site.name(),
            "-p",
            &port,
        ];
        Ok(arguments.map(str::to_owned).into())
    }

    /// Returns the configuration as JSON, which is valid YAML. Each site has a process and a host of the same name.
    fn configuration(&self, members: &[IpAddr], workload: &Workload) -> Value {
        let servers = (0..members.len()).map(|index| CppSite::Server(index).name());
        let client = (CppSite::Client.name(), json!(Ipv4Addr::LOCALHOST));
        let hosts: Map<_, _> = servers
            .clone()
            .zip(members.iter().map(|ip| json!(ip)))
            .chain([client])
            .collect();
        let processes: Map<_, _> = hosts
            .keys()
            .map(|name| (name.clone(), json!(name)))
            .collect();
        let sites: Vec<_> = servers
            .zip(FIRST_PORT..)
            .map(|(name, port)| format!("{name}:{port}"))
            .collect();
        let (transactions, replication) = match self.protocol {
            CppProtocol::Raft => ("none", "fpga_raft"),
            CppProtocol::Copilot => ("none_copilot", "copilot"),
        };
        let write = workload.write.fraction();
        json!({
            "host": hosts,
            "process": processes,
            "site": {"server": [sites], "client": [[CppSite::Client.name()]]},
            "mode": {"cc": transactions, "ab": replication, "read_only": "occ", "batch": false, "retry": 20, "ongoing": 1},
            "bench": {
                "workload": "rw",
                "scale": 1,
                "weight": {"read": 1.0 - write, "write": write},
                "population": {"history": workload.keys.count()},
            },
            "schema": [{
                "name": "history",
                "column": [{"name": "h_key", "type": "integer", "primary": true}, {"name": "h_c_id", "type": "integer"}],
            }],
            "sharding": {"history": "MOD"},
            "client": {"type": "closed", "max_undone": -1, "rate": -1, "forwarding": false},
            "n_concurrent": workload.clients,
        })
    }
}
