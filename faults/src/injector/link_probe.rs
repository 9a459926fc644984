use std::net::IpAddr;
use std::time::Duration;

use crate::backend::Site;
use crate::context::FaultLink;
use crate::error::FaultError;
use crate::net::direction::Direction;
use crate::net::echo::{EchoBurst, echo};
use crate::net::flow::{Flow, RemoteHosts};
use crate::net::impairment::{AffectedPackets, Impairment};
use crate::probes::{DUPLICATED_ECHOES, LOST_ECHOES, OVERTAKEN_ECHOES, ROUND_TRIP};
use crate::reading::Reading;

/// Probes a link with ICMP echoes.
pub(crate) struct LinkProbe {
    target: Option<IpAddr>,
    volley: EchoBurst,
    /// The reply timeout without the fault.
    spare: Duration,
    /// The maximum time that the fault adds to a reply.
    longer: Duration,
}

/// The wait for echoes that should all return. It can be long, because it ends with the last reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// One lost echo makes a probe wait this long, so it trades the length of the probe against counting late echoes as
/// lost.
const LOSSY_REPLY_TIMEOUT: Duration = Duration::from_millis(300);

/// Every probe of a cut link waits this long. A shorter wait could mistake a slow link for a cut one.
const PARTITION_REPLY_TIMEOUT: Duration = Duration::from_millis(500);

impl LinkProbe {
    /// Creates a probe that measures an impairment of `link` from `site`.
    pub(crate) fn of_impairment(
        link: &FaultLink,
        flow: &Flow,
        site: Site,
        impairment: &dyn Impairment,
    ) -> LinkProbe {
        let longer = 2 * impairment.longest();
        let (volley, spare, longer) = match impairment.extent() {
            AffectedPackets::All => (EchoBurst::FEW, REPLY_TIMEOUT, longer),
            AffectedPackets::Share => (EchoBurst::MANY, LOSSY_REPLY_TIMEOUT, longer),
            // A rate limit is verified by its counters rather than by echoes.
            AffectedPackets::Above(_) => (EchoBurst::FEW, REPLY_TIMEOUT, Duration::ZERO),
        };
        LinkProbe {
            target: target(link, flow, site),
            volley,
            spare,
            longer,
        }
    }

    /// Creates a probe that checks from `site` whether `link` carries any packets.
    pub(crate) fn of_partition(
        link: &FaultLink,
        flow: &Flow,
        site: Site,
        direction: Direction,
    ) -> LinkProbe {
        // The hub's own packets are not forwarded, so the partition does not drop them.
        let is_cut = (site, direction) != (Site::Hub, Direction::In);
        LinkProbe {
            target: target(link, flow, site).filter(|_| is_cut),
            volley: EchoBurst::FEW,
            spare: PARTITION_REPLY_TIMEOUT,
            longer: Duration::ZERO,
        }
    }

    /// Probes the link while the fault is inactive.
    pub(crate) fn without(&self) -> Result<Vec<Reading>, FaultError> {
        self.listen(self.spare)
    }

    /// Probes the link while the fault is active, waiting at most `patience`.
    pub(crate) fn within(&self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        self.listen((self.spare + self.longer).min(patience))
    }

    /// Sends a burst of echoes. There are no readings if no echo from this site can follow the affected path.
    fn listen(&self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let Some(target) = self.target else {
            return Ok(Vec::new());
        };
        let echoes = match echo(target, self.volley, patience) {
            // On a partitioned node, the fault's own rule makes the send fail.
            Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied && is_root() => {
                return Ok(vec![LOST_ECHOES.reading(100.0)]);
            }
            echoes => echoes.map_err(FaultError::system(format!("send an echo to {target}")))?,
        };
        let mut readings = vec![
            LOST_ECHOES.reading(100.0 * echoes.lost()),
            DUPLICATED_ECHOES.reading(100.0 * echoes.duplicated()),
            OVERTAKEN_ECHOES.reading(100.0 * echoes.overtaken()),
        ];
        let median = echoes.median().map(|median| median.as_secs_f64() * 1e3);
        readings.extend(median.map(|median| ROUND_TRIP.reading(median)));
        Ok(readings)
    }
}

fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}

/// Chooses a destination whose echoes the fault affects. A node can reach any of its peers, but the hub counts as a
/// peer only if the fault affects all hosts.
fn target(link: &FaultLink, flow: &Flow, site: Site) -> Option<IpAddr> {
    match (&flow.peers, site) {
        (RemoteHosts::Everyone, _) if !flow.exempt.contains(&link.peer) => Some(link.peer),
        (RemoteHosts::Only(peers), Site::Node) => {
            let hit = |peer: &&IpAddr| !flow.exempt.contains(peer);
            peers.iter().find(hit).copied()
        }
        _ => None,
    }
}
