use std::io;
use std::net::SocketAddr;

use super::client::{EtcdClient, reason};
use super::dialer::{lazy_channel, try_tls};
use super::login::{lacks_login, login_request};
use super::messages::StatusResponse;
use crate::connector::Destination;

/// The status that a member reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberStatus {
    /// The ID of the member's cluster.
    pub cluster: u64,
    /// The member that answered.
    pub member: u64,
    /// The leader according to this member, or `None` during an election.
    pub leader: Option<u64>,
    /// The member's current Raft term.
    pub term: u64,
    /// The member's version of etcd.
    pub version: String,
    /// The alarms that this member has raised, such as `NOSPACE`. The cluster rejects writes while an alarm is active.
    pub alarms: Vec<String>,
}

impl MemberStatus {
    /// Returns whether the member considers itself the leader.
    pub fn is_leader(&self) -> bool {
        self.leader == Some(self.member)
    }
}

/// Queries the member whose client address is `server`. It responds without consulting the others. The caller must apply a
/// timeout.
///
/// # Errors
/// Fails if the member cannot be queried.
pub async fn member_status(server: Destination) -> io::Result<MemberStatus> {
    let response = match ask(&server).await {
        Ok(response) => response,
        Err(status) if lacks_login(&status) => {
            return Err(server.connector.refusal(reason(&status)));
        }
        Err(status) => {
            try_tls(&server).await?;
            return Err(poll_error(server.address, &status));
        }
    };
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

/// Logs in only if the member demands it, and then keeps the token: a login needs a majority, and costs the member a slow hash.
async fn ask(server: &Destination) -> Result<StatusResponse, tonic::Status> {
    let connector = &server.connector;
    let mut client = EtcdClient::new(lazy_channel(server.clone()), None);
    let login = match (client.status(None).await, login_request(connector)) {
        (Err(status), Some(login)) if lacks_login(&status) || is_forbidden(&status) => login,
        (answer, _) => return answer,
    };
    // The token is put back only after a success, because it may have expired or belong to an earlier cluster.
    if let Some(token) = connector.replace_token(None)
        && let Ok(response) = client.status(Some(&token)).await
    {
        connector.replace_token(Some(token));
        return Ok(response);
    }
    let token = client.authenticate(login).await?;
    connector.replace_token(Some(token.clone()));
    client.status(Some(&token)).await
}

fn is_forbidden(status: &tonic::Status) -> bool {
    status.message().contains("permission denied")
}

fn poll_error(server: SocketAddr, status: &tonic::Status) -> io::Error {
    let reason = reason(status);
    let kind = if is_forbidden(status) {
        io::ErrorKind::PermissionDenied
    } else {
        io::ErrorKind::Other
    };
    io::Error::new(
        kind,
        format!("etcd at {server} could not be polled: {reason}"),
    )
}

/// Extracts the alarms of `member` from the errors in a status, such as `memberID:1234 alarm:NOSPACE`. The number of spaces
/// between the fields varies from call to call.
fn alarms(errors: &[String], member: u64) -> Vec<String> {
    let alarm = |error: &String| {
        let field = |name| {
            error
                .split_whitespace()
                .find_map(|word| word.strip_prefix(name))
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
    fn a_denied_poll_has_its_own_kind() {
        let kind = |message: &str| {
            poll_error(
                ([127, 0, 0, 1], 2379).into(),
                &tonic::Status::unknown(message),
            )
            .kind()
        };
        assert_eq!(
            kind("etcdserver: permission denied"),
            io::ErrorKind::PermissionDenied
        );
        assert_eq!(kind("etcdserver: no leader"), io::ErrorKind::Other);
    }

    #[test]
    fn alarms_are_filtered_by_member() {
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
