//! What a caveat is about. Code decides by the topic, and never by the words of a caveat, which may be the user's.

use crate::string_enum;

string_enum! {
    /// The subject of a limitation of a run, the most important first.
    pub enum Topic {
        /// A system runs in a build that differs from its authors' own.
        ChangedBuild = "changed-build",
        /// The nodes have neither CPU budgets nor separate disks.
        NoBudgets = "no-budgets",
        /// The cluster has limitations.
        Cluster = "cluster",
        /// The load differs from that of YCSB.
        Ycsb = "ycsb",
        /// Clients also connect to slow members.
        SpreadClients = "spread-clients",
        /// The systems differ in durability.
        Durability = "durability",
        /// The systems may differ in read consistency.
        Reads = "reads",
        /// The systems differ in their number of replicas.
        Replicas = "replicas",
        /// The members were not verified to be one group.
        UnprovenGroup = "unproven-group",
        /// Clients of some systems cannot share connections.
        Connections = "connections",
        /// Crashes of child processes could not be seen.
        UnwatchedChildren = "unwatched-children",
        /// Some trials were repeated because the cluster failed before the fault.
        RepeatedTrials = "repeated-trials",
        /// The load program does not report every metric.
        Unreported = "unreported",
        /// Part of a phase is excluded from the results.
        ExcludedTime = "excluded-time",
        /// Other work disturbed the machines.
        Interference = "interference",
        /// There are notes on how the systems were set up.
        Setup = "setup",
    }
}
