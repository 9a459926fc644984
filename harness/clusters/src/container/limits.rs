//! The kernel settings and resource limits of a container.

use std::collections::BTreeMap;

use nix::sys::resource::{Resource, getrlimit, setrlimit};

use super::cannot;

/// The families of settings that belong to a container's own namespaces.
const OWN_SYSCTLS: [&str; 6] = [
    "kernel.domainname",
    "net.",
    "fs.mqueue.",
    "kernel.shm",
    "kernel.msg",
    "kernel.sem",
];

pub(super) fn set_sysctls(sysctls: &BTreeMap<String, String>) -> Result<(), String> {
    let set = |name: &str, value: &str| {
        if !OWN_SYSCTLS.iter().any(|family| name.starts_with(family)) {
            return Err(format!(
                "the sysctl `{name}` would change the whole machine"
            ));
        }
        let path = format!("/proc/sys/{}", name.replace('.', "/"));
        std::fs::write(path, value).map_err(cannot(format!("set the sysctl `{name}`")))
    };
    // Docker sets these too, and images without root rely on them.
    set("net.ipv4.ping_group_range", "0 2147483647")?;
    set("net.ipv4.ip_unprivileged_port_start", "0")?;
    sysctls
        .iter()
        .try_for_each(|(name, value)| set(name, value))
}

pub(super) fn set_ulimits(ulimits: &BTreeMap<String, [u64; 2]>) -> Result<(), String> {
    for (name, &[soft, hard]) in ulimits {
        let resource = match name.as_str() {
            "core" => Resource::RLIMIT_CORE,
            "fsize" => Resource::RLIMIT_FSIZE,
            "memlock" => Resource::RLIMIT_MEMLOCK,
            "nofile" => Resource::RLIMIT_NOFILE,
            "nproc" => Resource::RLIMIT_NPROC,
            "stack" => Resource::RLIMIT_STACK,
            _ => return Err(format!("the ulimit `{name}` is not supported")),
        };
        // Where even root may not raise a limit, the container gets as much as there is.
        let at_most = |(_, most): (u64, u64)| setrlimit(resource, soft.min(most), hard.min(most));
        setrlimit(resource, soft, hard)
            .or_else(|_| getrlimit(resource).and_then(at_most))
            .map_err(cannot(format!("set the ulimit `{name}`")))?;
    }
    Ok(())
}
