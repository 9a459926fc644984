use std::net::SocketAddr;
use std::time::Duration;

use super::client::reason;
use super::connector::Connector;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// What a member says of itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberStatus {
    /// The cluster that it belongs to.
    pub cluster: u64,
    /// The member that answered.
    pub member: u64,
    /// The member it takes for the leader; none during an election.
    pub leader: Option<u64>,
    /// The Raft term it is in.
    pub term: u64,
    /// The version of etcd it runs.
    pub version: String,
    /// The alarms that it has raised itself, such as `NOSPACE`; the cluster refuses writes as long as there is one.
    pub alarms: Vec<String>,
}

impl MemberStatus {
    /// Whether the member takes itself for the leader.
    pub fn is_leader(&self) -> bool {
        self.leader == Some(self.member)
    }
}

/// Asks the member that serves clients at `server`; it answers for itself, without asking the others. Bounded in time by
/// the caller.
///
/// # Errors
/// Why it could not be asked.
pub async fn member_status(server: SocketAddr) -> Result<MemberStatus, String> {
    member_status_by(&Connector::new(CONNECT_TIMEOUT), server).await
}

/// The same for clients with credentials.
pub(crate) async fn member_status_by(
    connector: &Connector,
    server: SocketAddr,
) -> Result<MemberStatus, String> {
    let mut client = connector.lazy(server);
    let response = client.status().await.map_err(|status| {
        let reason = reason(&status);
        format!("etcd at {server} could not be polled: {reason}")
    })?;
    let header = response.header.unwrap_or_default();
    let member = header.member_id;
    Ok(MemberStatus {
        cluster: header.cluster_id,
        member,
        alarms: alarms(&response.errors, member),
        leader: Some(response.leader).filter(|leader| *leader != 0),
        term: response.raft_term,
        version: response.version,
    })
}

/// The alarms of a member among the errors that any member lists: `memberID:1234 alarm:NOSPACE`. How many blanks are in
/// between differs from call to call.
fn alarms(errors: &[String], member: u64) -> Vec<String> {
    let alarm = |error: &String| {
        let field = |name| {
            error
                .split_whitespace()
                .find_map(|one| one.strip_prefix(name))
        };
        let own = field("memberID:") == Some(member.to_string().as_str());
        field("alarm:").filter(|_| own).map(str::to_owned)
    };
    errors.iter().filter_map(alarm).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_has_its_own_alarms() {
        let errors = [
            "etcdserver: no leader",
            "memberID:12 alarm:NOSPACE ",
            "memberID:120  alarm:CORRUPT",
        ];
        let errors = errors.map(str::to_owned);
        assert_eq!(alarms(&errors, 12), ["NOSPACE"]);
        assert_eq!(alarms(&errors, 120), ["CORRUPT"]);
        assert_eq!(alarms(&errors, 1), [""; 0]);
    }
}
