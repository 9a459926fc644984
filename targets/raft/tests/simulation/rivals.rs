//! Leader completeness, before an election puts it to the test (Raft paper, figure 8).
//!
//! The rival of an entry is one of a later term at the same index. When the entry is committed, a majority must have entries
//! of a term after the rival's, or they would elect a replica that has the rival.

use std::collections::BTreeMap;
use std::rc::Rc;

use depfast_raft::{LogIndex, Raft, ReplicaId, Term};
use kv::Replica;

use crate::cluster::Cluster;

/// What has been seen of entries that are not committed yet.
#[derive(Default)]
pub(crate) struct Rivals {
    /// The latest term of which an entry was seen at each index.
    latest: BTreeMap<LogIndex, Term>,
    /// The last index at which entries of two terms were seen.
    contested: LogIndex,
    /// Up to where committed entries were compared with their rivals.
    compared: LogIndex,
    /// Each replica as it is, or as it was when it crashed.
    replicas: BTreeMap<ReplicaId, Rc<Raft>>,
}

impl Rivals {
    /// Notes an entry of some log.
    pub(crate) fn note(&mut self, index: LogIndex, term: Term) {
        if index <= self.compared {
            return;
        }
        let latest = self.latest.entry(index).or_insert(term);
        if *latest != term {
            *latest = term.max(*latest);
            self.contested = self.contested.max(index);
        }
    }

    /// Whether the next commit may have a rival. A commit that comes too early is made good by the next message.
    pub(crate) fn is_urgent(&self) -> bool {
        self.contested > self.compared
    }

    /// Looks at what the leader has committed since the last look.
    pub(crate) fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        // One that runs on an empty disk will get its own back.
        let has_log = |(_, raft): &(ReplicaId, Rc<Raft>)| raft.status().term > 0;
        self.replicas
            .extend(cluster.running().into_iter().filter(has_log));
        // A majority is another thing while the members change.
        let Some(leader) = cluster.leader().filter(|_| cluster.setup.spares == 0) else {
            return Ok(());
        };
        let leader = cluster.replica(leader);
        let commit = LogIndex(leader.status().commit);
        if commit <= self.compared {
            return Ok(());
        }
        let mut rival = None;
        leader.inspect_log(self.compared, |index, term, _| {
            let latest = self.latest.get(&index).filter(|_| index <= commit);
            rival = rival.max(latest.filter(|it| **it > term).map(|it| (*it, index)));
        });
        self.compared = commit;
        self.latest = self.latest.split_off(&commit.next());
        let Some((term, index)) = rival else {
            return Ok(());
        };
        let would_vote = |raft: &&Rc<Raft>| raft.last_term() <= term;
        if self.replicas.values().filter(would_vote).count() > cluster.ids.len() / 2 {
            return Err(format!(
                "leader completeness: {index} is committed, but a majority would elect a log that has one of {term} there"
            ));
        }
        Ok(())
    }
}
