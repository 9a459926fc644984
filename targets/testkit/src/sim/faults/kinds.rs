//! The kinds of faults. Each lasts for a while, and then undoes itself.

use std::rc::Rc;
use std::time::Duration;

use depfast::NodeId;
use depfast::sim::{CpuSpeed, Link};

use super::mix::{bad_link, slow_disk, slow_log};
use super::{LOG, RandomFaults};
use crate::sim::cluster::Setup;
use crate::sim::draw::{any_magnitude, pick};

#[derive(Clone, Copy, Debug)]
pub(super) enum FaultKind {
    /// The replica crashes and restarts.
    Crash,
    /// The replica crashes several times, each time soon after it has restarted.
    CrashLoop,
    /// All replicas crash, and restart at different times.
    PowerCut,
    /// The replica is cut off from its peers. Clients still reach it.
    Isolation,
    /// The replica's messages to its peers are lost.
    Mute,
    /// The peers' messages to the replica are lost.
    Deaf,
    /// The replica is cut off together with some others.
    Partition,
    /// The replica is cut off. When it returns, a leader is cut off instead, and so on, which lets lagging replicas
    /// become leaders.
    Rotation,
    /// The replica is cut off from all its peers but one, which is a leader if possible.
    Bridge,
    /// The replica's messages to one peer are lost.
    OneWayCut,
    /// The replica's messages to one peer are queued, and are delayed, lost or duplicated.
    BadLink,
    /// All links of the replica behave as in `BadLink`.
    BadLinks,
    /// The replica's messages to or from one peer take so long that they may arrive, or arrive again, under a later
    /// leader.
    Stragglers,
    /// The replica's disk is slow.
    SlowDisk,
    /// The replica's log is slow, so that its snapshots overtake it.
    SlowLog,
    /// The replica's disk fails.
    BrokenDisk,
    /// The replica gets a twentieth of a CPU.
    SlowCpu,
    /// The replica's process is stopped, and then handles all that has arrived in one burst.
    Pause,
    /// The replica is cut off while all others are paused. Their timeouts then expire together, so they compete to
    /// succeed it.
    Contest,
    /// The replica's disk completes nothing.
    StalledDisk,
    /// The replica reads its messages late and in bursts, while its timers and its disk go on.
    Bursts,
    /// The leader is cut off. So are the next few as they are elected, while their predecessors come back or restart.
    Succession,
    /// A protocol-specific fault, identified by its index.
    Own(usize),
}

impl FaultKind {
    /// The faults that can be aimed at a moment, because they have their whole effect at once. Crash loops are listed
    /// twice, because only they hit a replica that has just recovered from that very moment.
    pub(super) const SUDDEN: [Self; 7] = [
        Self::Crash,
        Self::CrashLoop,
        Self::CrashLoop,
        Self::PowerCut,
        Self::Isolation,
        Self::Mute,
        Self::Deaf,
    ];

    /// The faults of [`Setup::TIMING_FAULTS`]. They can be aimed too.
    pub(super) const TIMING: [Self; 4] =
        [Self::Pause, Self::Contest, Self::StalledDisk, Self::Bursts];

    /// The faults that every protocol gets.
    pub(super) const ALL: [Self; 17] = [
        Self::Crash,
        Self::CrashLoop,
        Self::PowerCut,
        Self::Isolation,
        Self::Mute,
        Self::Deaf,
        Self::Partition,
        Self::Rotation,
        Self::Bridge,
        Self::OneWayCut,
        Self::BadLink,
        Self::BadLinks,
        Self::Stragglers,
        Self::SlowDisk,
        Self::SlowLog,
        Self::BrokenDisk,
        Self::SlowCpu,
    ];
}

/// A directed link between two replicas.
type Direction = (NodeId, NodeId);

impl<S: Setup> RandomFaults<S> {
    pub(super) fn inject(self: &Rc<Self>, kind: FaultKind, victim: NodeId) {
        self.last_victim.set(Some(victim));
        self.active.set(self.active.get() + 1);
        let this = Rc::clone(self);
        self.env.spawn(async move {
            this.carry_out(kind, victim).await;
            this.active.set(this.active.get() - 1);
        });
    }

    async fn carry_out(self: &Rc<Self>, kind: FaultKind, victim: NodeId) {
        let ids = &self.cluster.ids;
        let both_ways = |island: &[NodeId]| {
            self.links(|from, to| island.contains(&from) != island.contains(&to))
        };
        match kind {
            FaultKind::Crash => self.crash(victim, self.length()).await,
            FaultKind::CrashLoop => self.crash_loop(victim).await,
            FaultKind::PowerCut => {
                for id in ids {
                    self.inject(FaultKind::Crash, *id);
                }
            }
            FaultKind::Isolation => self.cut(both_ways(&[victim])).await,
            FaultKind::Mute => self.cut(self.links(|from, _| from == victim)).await,
            FaultKind::Deaf => self.cut(self.links(|_, to| to == victim)).await,
            FaultKind::Partition => {
                let mut island = ids.clone();
                island.retain(|id| *id == victim || self.rng().chance(0.3));
                self.cut(both_ways(&island)).await;
            }
            FaultKind::Rotation => {
                let (turns, mut away) = (self.rng().below(2..5), victim);
                for _ in 0..turns {
                    self.cut(both_ways(&[away])).await;
                    let leader = self.leader(Some(away));
                    away = leader.unwrap_or_else(|| self.any_replica());
                }
            }
            FaultKind::Bridge => {
                let leader = self.leader(Some(victim));
                let bridge = leader.unwrap_or_else(|| self.any_replica());
                let mut links = both_ways(&[victim]);
                links.retain(|(from, to)| *from != bridge && *to != bridge);
                self.cut(links).await;
            }
            FaultKind::OneWayCut => self.cut(vec![(victim, self.any_replica())]).await,
            FaultKind::BadLink => self.queue_up((victim, self.any_replica())).await,
            FaultKind::BadLinks => self.spoil(&both_ways(&[victim])).await,
            FaultKind::Stragglers => self.straggle(victim).await,
            FaultKind::SlowDisk => self.slow_disk(victim).await,
            FaultKind::SlowLog => self.slow_log(victim).await,
            FaultKind::BrokenDisk => self.break_disk(victim).await,
            FaultKind::SlowCpu => self.slow_cpu(victim).await,
            FaultKind::Pause => self.pause(&[victim]).await,
            FaultKind::Contest => {
                self.inject(FaultKind::Isolation, victim);
                let others = Vec::from_iter(ids.iter().copied().filter(|id| *id != victim));
                self.pause(&others).await;
            }
            FaultKind::StalledDisk => self.stall_disk(victim).await,
            FaultKind::Bursts => self.bursts(victim).await,
            FaultKind::Succession => self.succession(victim).await,
            FaultKind::Own(position) => self.options.own[position](self, victim),
        }
    }

    fn links(&self, is_meant: impl Fn(NodeId, NodeId) -> bool) -> Vec<Direction> {
        let ids = &self.cluster.ids;
        let from = |from: &NodeId| ids.iter().map(|to| (*from, *to)).collect::<Vec<_>>();
        let all = ids.iter().flat_map(from);
        all.filter(|(from, to)| is_meant(*from, *to)).collect()
    }

    fn length(&self) -> Duration {
        let range = self.mix.lengths.draw(&mut self.rng());
        any_magnitude(&mut self.rng(), range)
    }

    async fn last(&self) {
        self.env.timeout("fault", self.length()).await;
    }

    async fn crash(&self, id: NodeId, downtime: Duration) {
        let cluster = &self.cluster;
        let down = cluster.ids.iter().filter(|id| !cluster.sim.is_up(**id));
        let may_crash = self.options.restarts || down.count() < (cluster.ids.len() - 1) / 2;
        if !may_crash || !cluster.sim.is_up(id) {
            return;
        }
        self.count("crashes");
        cluster.crash(id);
        self.env.timeout("downtime", downtime).await;
        self.restart(id);
    }

    fn restart(&self, id: NodeId) {
        if self.options.restarts && !self.cluster.sim.is_up(id) {
            self.cluster.start_replica(id);
        }
    }

    /// The replica dies while it reads its log, or has just long enough to hear from the others.
    async fn crash_loop(&self, id: NodeId) {
        self.count("crash loops");
        let (crashes, failover) = (self.rng().below(2..5), self.options.failover);
        for _ in 0..crashes {
            let downtime = Duration::from_micros(100)..failover / 4;
            let downtime = any_magnitude(&mut self.rng(), downtime);
            self.crash(id, downtime).await;
            let uptime = if self.rng().chance(0.3) {
                Duration::from_micros(100)..failover / 8
            } else {
                failover / 8..failover
            };
            let uptime = any_magnitude(&mut self.rng(), uptime);
            self.env.timeout("uptime", uptime).await;
        }
    }

    async fn cut(&self, links: Vec<Direction>) {
        self.count("partitions");
        self.change_cuts(&links, 1);
        self.last().await;
        self.change_cuts(&links, -1);
    }

    /// A link works again when the last of the faults that have cut it is over.
    fn change_cuts(&self, links: &[Direction], by: i32) {
        let (mut cuts, sim) = (self.cuts.borrow_mut(), &self.cluster.sim);
        for link in links {
            let faults = cuts.entry(*link).or_default();
            *faults = faults.saturating_add_signed(by);
        }
        cuts.retain(|_, faults| *faults > 0);
        sim.restore();
        for (from, to) in cuts.keys() {
            sim.cut(*from, *to);
        }
    }

    async fn queue_up(&self, (from, to): Direction) {
        let sim = &self.cluster.sim;
        sim.set_queue(from, to, bad_link(&mut self.rng()).delay);
        self.spoil(&[(from, to)]).await;
        sim.set_queue(from, to, Duration::ZERO..Duration::ZERO);
    }

    async fn spoil(&self, links: &[Direction]) {
        self.count("bad links");
        let (sim, bad) = (&self.cluster.sim, bad_link(&mut self.rng()));
        for (from, to) in links {
            sim.set_link(*from, *to, bad.clone());
        }
        self.last().await;
        for (from, to) in links {
            sim.set_link(*from, *to, self.mix.link_to(*to));
        }
    }

    async fn straggle(&self, victim: NodeId) {
        self.count("stragglers");
        let (sim, peer) = (&self.cluster.sim, self.any_replica());
        let (from, to) = pick(&mut self.rng(), &[(victim, peer), (peer, victim)]);
        let late = Link {
            delay: Duration::ZERO..Duration::from_millis(600),
            loss: 0.0,
            duplication: 0.5,
        };
        sim.set_link(from, to, late);
        self.last().await;
        sim.set_link(from, to, self.mix.link_to(to));
    }

    async fn slow_disk(&self, id: NodeId) {
        self.count("slow disks");
        let speed = slow_disk(&mut self.rng(), Duration::from_millis(80));
        self.cluster.sim.set_disk_speed(id, speed);
        self.last().await;
        self.cluster.sim.set_disk_speed(id, self.mix.disk.clone());
    }

    async fn slow_log(&self, id: NodeId) {
        self.count("slow logs");
        let speed = slow_log(&mut self.rng(), self.options.failover);
        self.cluster.sim.set_file_speed(id, LOG, Some(speed));
        self.last().await;
        self.cluster
            .sim
            .set_file_speed(id, LOG, self.mix.log_of(id));
    }

    /// The replica may stop at its next write. It is restarted when the disk works again.
    async fn break_disk(&self, id: NodeId) {
        if self.options.disk_faults.is_empty() {
            return;
        }
        self.count("broken disks");
        let (sim, usual) = (&self.cluster.sim, self.options.usual_disk);
        sim.set_disk_fault(id, pick(&mut self.rng(), self.options.disk_faults));
        self.last().await;
        sim.set_disk_fault(id, usual);
        self.restart(id);
    }

    async fn succession(&self, victim: NodeId) {
        self.count("successions");
        let failover = self.options.failover;
        let sent = |id| self.links(|from, _| from == id);
        let received = |id| self.links(|_, to| to == id);
        let mut away = self.leader(None).unwrap_or(victim);
        let turns = pick(&mut self.rng(), &[1, 1, 2, 3]);
        for turn in 1..=turns {
            // A candidate has sent its requests by now, and still gets the votes.
            self.change_cuts(&sent(away), 1);
            self.env.timeout("votes", failover / 4).await;
            self.change_cuts(&received(away), 1);
            if self.options.restarts && self.rng().chance(0.6) {
                self.crash(away, Duration::ZERO).await;
            }
            self.candidate.set(None);
            let stands = self.candidate.wait("candidate", Option::is_some);
            self.env.within("candidate", failover * 3, stands).await;
            if turn == turns && self.rng().chance(0.7) {
                // The replica returns to a leader that has committed other entries.
                self.env.timeout("late return", failover / 2).await;
            }
            self.change_cuts(&[sent(away), received(away)].concat(), -1);
            let Some(next) = self.candidate.get() else {
                return;
            };
            away = next;
        }
    }

    async fn pause(&self, ids: &[NodeId]) {
        self.count("pauses");
        // Healing does not end a pause, so it must not last much longer.
        let (sim, length) = (
            &self.cluster.sim,
            self.length().min(self.options.failover * 3),
        );
        for id in ids {
            sim.set_bursts(*id, Some(Duration::ZERO));
            sim.pause(*id, length);
        }
        self.env.timeout("fault", length).await;
        for id in ids {
            sim.set_bursts(*id, self.mix.bursts);
        }
    }

    async fn stall_disk(&self, id: NodeId) {
        self.count("stalled disks");
        self.cluster.sim.set_disk_stalled(id, true);
        self.last().await;
        self.cluster.sim.set_disk_stalled(id, false);
    }

    async fn bursts(&self, id: NodeId) {
        self.count("bursts");
        let window = self.length().min(self.options.failover * 3);
        self.cluster.sim.set_bursts(id, Some(window));
        self.last().await;
        self.cluster.sim.set_bursts(id, self.mix.bursts);
    }

    async fn slow_cpu(&self, id: NodeId) {
        self.count("slow CPUs");
        let speed = CpuSpeed {
            step: Duration::from_nanos(500)..Duration::from_micros(20),
            share: 0.05,
        };
        self.cluster.sim.set_cpu(id, Some(speed));
        self.last().await;
        self.cluster.sim.set_cpu(id, None);
    }
}
