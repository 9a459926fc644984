//! Sorts every key of a Compose file: it is applied, or the guide lists it as having no effect, or it is refused.

use serde_json::Value;

/// The known keys of a section, as paths with dots between their parts. A path covers everything below it, skips lists, may have
/// `*` for a name, and may end with `=` and the only value that it covers.
pub(super) struct Keys {
    applied: &'static str,
    without_effect: &'static str,
}

pub(super) const SERVICE: Keys = Keys {
    applied: "
        cap_add cap_drop command configs.gid configs.mode configs.source configs.target configs.uid container_name
        depends_on.*.condition deploy.replicas deploy.resources.limits.memory deploy.restart_policy.condition domainname
        entrypoint environment extra_hosts group_add healthcheck.disable healthcheck.test hostname image links mem_limit
        network_mode=bridge networks.*.aliases networks.*.ipv4_address profiles read_only restart scale secrets.gid
        secrets.mode secrets.source secrets.target secrets.uid security_opt shm_size sysctls tmpfs ulimits user
        volumes.read_only volumes.source volumes.target volumes.tmpfs.mode volumes.tmpfs.size volumes.type=bind
        volumes.type=tmpfs volumes.type=volume volumes.volume.nocopy working_dir",
    without_effect: "
        annotations attach blkio_config build cgroup_parent cpu_count cpu_period cpu_quota cpu_shares cpus cpuset
        depends_on.*.required depends_on.*.restart deploy.endpoint_mode deploy.labels deploy.mode deploy.placement
        deploy.resources.limits.cpus deploy.resources.limits.pids deploy.resources.reservations.cpus
        deploy.resources.reservations.memory deploy.restart_policy.delay deploy.restart_policy.max_attempts
        deploy.restart_policy.window deploy.rollback_config deploy.update_config develop dns dns_opt dns_search expose
        healthcheck.interval healthcheck.retries healthcheck.start_interval healthcheck.start_period healthcheck.timeout
        init label_file labels logging mac_address mem_reservation mem_swappiness memswap_limit networks.*.gw_priority
        networks.*.mac_address networks.*.priority oom_kill_disable oom_score_adj pids_limit platform ports pre_stop
        pull_policy stdin_open stop_grace_period stop_signal tty volumes.bind volumes.consistency volumes.volume.labels",
};

pub(super) const VOLUME: Keys = Keys {
    applied: "driver=local driver_opts.device driver_opts.o driver_opts.type",
    without_effect: "external labels name",
};

pub(super) const NETWORK: Keys = Keys {
    applied: "ipam.config.subnet name",
    without_effect: "
        attachable driver driver_opts enable_ipv4 enable_ipv6 external internal ipam.config.aux_addresses
        ipam.config.gateway ipam.config.ip_range ipam.driver ipam.options labels",
};

/// The keys of a config or a secret.
pub(super) const CONTENT: Keys = Keys {
    applied: "content environment file",
    without_effect: "labels name",
};

impl Keys {
    /// The path of the first key in `section` that is not known.
    pub(super) fn first_unknown(&self, section: &Value) -> Option<String> {
        self.unknown_below(&[], section)
    }

    fn unknown_below(&self, path: &[&str], value: &Value) -> Option<String> {
        if self.patterns().any(|pattern| covers(pattern, path, value)) {
            return None;
        }
        match value {
            Value::Null | Value::Bool(false) => None,
            Value::Array(items) => items.iter().find_map(|item| self.unknown_below(path, item)),
            Value::Object(fields) => fields
                .iter()
                .filter(|(key, _)| !key.starts_with("x-"))
                .find_map(|(key, value)| self.unknown_below(&[path, &[key]].concat(), value)),
            _ => Some(self.name(path, value)),
        }
    }

    fn patterns(&self) -> impl Iterator<Item = &str> {
        let unused = self.without_effect.split_whitespace();
        self.applied.split_whitespace().chain(unused)
    }

    /// Names the outermost part of a path that is not known, or else its value.
    fn name(&self, path: &[&str], value: &Value) -> String {
        let known = self
            .patterns()
            .map(|pattern| shared_parts(pattern, path))
            .max();
        match path.get(..=known.unwrap_or(0)) {
            Some(unknown) => unknown.join("."),
            None => format!(
                "{}: {}",
                path.join("."),
                value.to_string().trim_matches('"')
            ),
        }
    }
}

/// How many parts at the start of a path agree with a pattern.
fn shared_parts(pattern: &str, path: &[&str]) -> usize {
    let parts = pattern.split(['.', '=']).zip(path);
    parts
        .take_while(|(part, key)| *part == "*" || part == *key)
        .count()
}

fn covers(pattern: &str, path: &[&str], value: &Value) -> bool {
    let (pattern, only) = pattern.split_once('=').unwrap_or((pattern, ""));
    [pattern.split('.').count(), shared_parts(pattern, path)] == [path.len(); 2]
        && (only.is_empty() || value == only)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_guide_lists_exactly_the_keys_without_effect() {
        let guide = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/guides/compose.md");
        let guide = std::fs::read_to_string(guide).unwrap();
        for keys in [SERVICE, VOLUME, NETWORK, CONTENT] {
            let cell = Vec::from_iter(keys.without_effect.split_whitespace()).join("`, `");
            assert!(guide.contains(&format!("| `{cell}` |")), "{cell}");
        }
    }
}
