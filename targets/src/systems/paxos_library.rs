//! What S-Paxos and libPaxos share: their sample servers take writes, and answer neither reads nor questions about themselves.

use std::net::SocketAddr;

use workloads::Workload;

use crate::{LoadProblem, Question, StatusFuture, status};

pub(super) fn size_problem(target: &str, members: usize) -> Option<String> {
    (!(3..=9).contains(&members))
        .then(|| format!("{target} runs on 3 to 9 servers, not on {members}"))
}

pub(super) fn load_problem(target: &str, workload: &Workload) -> Option<LoadProblem> {
    let (field, consequence) = if !workload.only_writes() {
        (
            workload.ycsb.map_or("write", |_| "ycsb"),
            "all requests must be writes",
        )
    } else if workload.sample_keys > 0 {
        ("sample_keys", "there is nothing to check")
    } else {
        return None;
    };
    let problem = format!("`{target}` has no reads, so {consequence}");
    Some(LoadProblem { field, problem })
}

/// A replica is ready once its port accepts connections.
pub(super) fn status(address: SocketAddr) -> StatusFuture<'static> {
    Box::pin(async move {
        status::connect(address).await?;
        status::from_role(async { Ok(None) }).await
    })
}

/// Asks the kernel whether a node has `count` established sockets with `port` at either end. Replicas retry their connections
/// only every second or two, and a load that began earlier would measure a smaller group.
pub(super) fn has_connections(port: u16, count: usize) -> Question {
    let established = format!(":{port:04X}( [0-9A-F:]+)? 01 ");
    Question {
        command: ["grep", "-cE", &established, "/proc/net/tcp"]
            .map(str::to_owned)
            .into(),
        is: Some(count.to_string()),
        ..Question::default()
    }
}

#[cfg(test)]
mod tests {
    use regex_lite::Regex;

    use super::*;

    #[test]
    fn refuses_loads_that_read() {
        let field = |json: &str| {
            let workload: Workload = serde_json::from_str(json).unwrap();
            load_problem("libpaxos", &workload).map(|problem| problem.field)
        };
        assert_eq!(field("{}"), None);
        assert_eq!(field(r#"{"write": "50%"}"#), Some("write"));
        assert_eq!(field(r#"{"ycsb": "a"}"#), Some("ycsb"));
        assert_eq!(field(r#"{"sample_keys": 1}"#), Some("sample_keys"));
    }

    #[test]
    fn counts_only_established_connections_of_the_port() {
        let pattern = Regex::new(&has_connections(2021, 2).command[2]).unwrap();
        assert!(pattern.is_match("0100000A:07E5 0200000A:9C40 01 00000000:00000000"));
        assert!(pattern.is_match("0100000A:9C40 0200000A:07E5 01 00000000:00000000"));
        assert!(!pattern.is_match("0100000A:9C40 0200000A:07E5 02 00000000:00000000"));
        assert!(!pattern.is_match("0100000A:0BB9 0200000A:9C40 01 00000000:000007E5"));
    }
}
