//! A service as `docker compose config` prints it, in which every short form is expanded.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Deserialize;
use serde_json::Value;

use crate::container::capabilities;

/// Docker's default size of `/dev/shm`.
const SHM_BYTES: u64 = 64 << 20;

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
    security_opt: Vec<String>,
    sysctls: BTreeMap<String, String>,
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
    shm_size: Value,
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
    tmpfs: Value,
    /// Whether it is a named volume that a bound folder backs.
    #[serde(skip)]
    pub(super) is_backed: bool,
}

impl Volume {
    /// An anonymous volume.
    pub(super) fn at(target: PathBuf) -> Volume {
        Volume {
            target,
            ..Volume::default()
        }
    }

    pub(super) fn tmpfs_options(&self) -> String {
        let size = bytes(&self.tmpfs["size"]).map(|size| format!("size={size}"));
        let mode = file_mode(&self.tmpfs["mode"]).map(|mode| format!("mode={mode:o}"));
        Vec::from_iter(size.into_iter().chain(mode)).join(",")
    }
}

/// Versions of Compose differ in whether they print sizes and modes as numbers or as texts.
fn bytes(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}

pub(super) fn file_mode(value: &Value) -> Option<u32> {
    let number = value.as_u64().and_then(|mode| mode.try_into().ok());
    number.or_else(|| u32::from_str_radix(value.as_str()?, 8).ok())
}

/// A service's use of a secret or a config.
#[derive(Debug, Deserialize)]
pub(super) struct Grant {
    pub(super) source: String,
    pub(super) target: Option<String>,
    pub(super) uid: Option<String>,
    pub(super) gid: Option<String>,
    #[serde(default)]
    pub(super) mode: Value,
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
    /// The first value of a known key that a private copy cannot have.
    pub(super) fn unsupported(&self) -> Option<String> {
        let odd_option = self.security_options().find(|option| {
            !matches!(
                option,
                ("no-new-privileges" | "apparmor" | "label", _)
                    | ("seccomp", "unconfined" | "builtin")
            )
        });
        if let Err(name) = self.capabilities() {
            Some(format!("`cap_add: {name}`"))
        } else if self.replicas() > 1 {
            Some("several `replicas`".to_owned())
        } else {
            odd_option.map(|(name, value)| format!("`security_opt: {name}={value}`"))
        }
    }

    pub(super) fn security_options(&self) -> impl Iterator<Item = (&str, &str)> {
        self.security_opt
            .iter()
            .map(|option| option.split_once(['=', ':']).unwrap_or((option, "true")))
    }

    pub(super) fn all_sysctls(&self) -> BTreeMap<String, String> {
        let domain = self.domainname.clone();
        let domain = domain.map(|name| ("kernel.domainname".to_owned(), name));
        domain.into_iter().chain(self.sysctls.clone()).collect()
    }

    pub(super) fn shm_bytes(&self) -> u64 {
        bytes(&self.shm_size).unwrap_or(SHM_BYTES)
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
