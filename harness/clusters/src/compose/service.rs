//! A service as `docker compose config` prints it, in which every short form is expanded.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Deserialize;
use serde_json::Value;

use crate::container::capabilities;

/// Keys that only concern the engine, the way to the outside, or limits that the node's budgets replace.
const IGNORED: [&str; 37] = [
    "annotations",
    "attach",
    "blkio_config",
    "build",
    "cgroup_parent",
    "cpu_count",
    "cpu_period",
    "cpu_quota",
    "cpu_shares",
    "cpus",
    "cpuset",
    "develop",
    "dns",
    "dns_opt",
    "dns_search",
    "expose",
    "init",
    "label_file",
    "labels",
    "logging",
    "mac_address",
    "mem_reservation",
    "mem_swappiness",
    "memswap_limit",
    "oom_kill_disable",
    "oom_score_adj",
    "pids_limit",
    "platform",
    "ports",
    "pre_stop",
    "profiles",
    "pull_policy",
    "shm_size",
    "stdin_open",
    "stop_grace_period",
    "stop_signal",
    "tty",
];

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Service {
    pub(super) image: Option<String>,
    pub(super) entrypoint: Option<Vec<String>>,
    pub(super) command: Option<Vec<String>>,
    pub(super) environment: BTreeMap<String, Option<String>>,
    pub(super) working_dir: Option<String>,
    pub(super) user: Option<String>,
    pub(super) group_add: Vec<String>,
    pub(super) read_only: bool,
    cap_add: Vec<String>,
    cap_drop: Vec<String>,
    pub(super) security_opt: Vec<String>,
    pub(super) sysctls: BTreeMap<String, String>,
    ulimits: BTreeMap<String, Value>,
    pub(super) hostname: Option<String>,
    pub(super) domainname: Option<String>,
    pub(super) container_name: Option<String>,
    pub(super) networks: BTreeMap<String, Option<Attachment>>,
    pub(super) links: Vec<String>,
    pub(super) extra_hosts: Vec<String>,
    pub(super) volumes: Vec<Volume>,
    pub(super) tmpfs: Vec<String>,
    pub(super) secrets: Vec<Grant>,
    pub(super) configs: Vec<Grant>,
    pub(super) depends_on: BTreeMap<String, Dependency>,
    pub(super) healthcheck: Healthcheck,
    restart: Option<String>,
    mem_limit: Value,
    scale: Option<u64>,
    deploy: Value,
    #[serde(flatten)]
    others: BTreeMap<String, Value>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Attachment {
    pub(super) aliases: Vec<String>,
    pub(super) ipv4_address: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Volume {
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) source: Option<String>,
    pub(super) target: PathBuf,
    pub(super) read_only: bool,
    pub(super) volume: Value,
}

/// A service's use of a secret or a config.
#[derive(Debug, Deserialize)]
pub(super) struct Grant {
    pub(super) source: String,
    pub(super) target: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Dependency {
    pub(super) condition: Condition,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
pub(super) enum Condition {
    #[serde(rename = "service_started")]
    Started,
    #[serde(rename = "service_healthy")]
    Healthy,
    #[serde(rename = "service_completed_successfully")]
    Completed,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Healthcheck {
    #[serde(alias = "Test")]
    pub(super) test: Option<Vec<String>>,
    pub(super) disable: bool,
}

impl Service {
    /// The first setting that a private copy cannot have. Unknown keys count, because they might reach outside.
    pub(super) fn unsupported(&self) -> Option<String> {
        let mut others = self.others.iter();
        let unknown = others.find(|(key, value)| {
            let is_default = **value == false || (*key == "network_mode" && **value == "bridge");
            !is_default && !key.starts_with("x-") && !IGNORED.contains(&key.as_str())
        });
        let odd_volume = self.volumes.iter().find(|volume| {
            !["bind", "volume", "tmpfs"].contains(&volume.kind.as_str())
                || !volume.volume["subpath"].is_null()
        });
        if let Some((key, _)) = unknown {
            Some(format!("`{key}`"))
        } else if let Err(name) = self.capabilities() {
            Some(format!("`cap_add: {name}`"))
        } else if self.replicas() > 1 {
            Some("several `replicas`".to_owned())
        } else {
            odd_volume.map(|volume| format!("the kind of volume at {}", volume.target.display()))
        }
    }

    pub(super) fn replicas(&self) -> u64 {
        self.scale.or(self.deploy["replicas"].as_u64()).unwrap_or(1)
    }

    pub(super) fn capabilities(&self) -> Result<u64, &str> {
        capabilities(&self.cap_add, &self.cap_drop)
    }

    pub(super) fn restarts(&self) -> bool {
        let policy = &self.deploy["restart_policy"];
        self.restart.as_ref().is_some_and(|policy| policy != "no")
            || (policy.is_object() && policy["condition"] != "none")
    }

    pub(super) fn memory_limit(&self) -> Option<u64> {
        let bytes = |value: &Value| value.as_u64().or_else(|| value.as_str()?.parse().ok());
        bytes(&self.mem_limit).or(bytes(&self.deploy["resources"]["limits"]["memory"]))
    }

    pub(super) fn ulimits(&self) -> BTreeMap<String, [u64; 2]> {
        // Compose leaves out a zero, and its -1 has the bits of the kernel's infinity.
        let values = |limit: &Value| {
            ["soft", "hard"].map(|kind| {
                limit
                    .as_i64()
                    .or(limit[kind].as_i64())
                    .unwrap_or(0)
                    .cast_unsigned()
            })
        };
        self.ulimits
            .iter()
            .map(|(name, limit)| (name.clone(), values(limit)))
            .collect()
    }
}
