//! Deliberate protocol violations, with which tests show that their checks work.

/// A violation that a replica commits on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// Grants its vote to every candidate that asks, twice in a term.
    VoteTwice,
    /// As a leader, commits an entry of an earlier term as soon as a majority holds it.
    CommitOldTerm,
    /// Replies to its peers before its log is on stable storage.
    SkipFsync,
    /// Never lets its lease expire while it believes that it leads.
    StaleLease,
    /// Answers reads while it believes that it leads, without asking a majority.
    UncheckedRead,
    /// Restarts in the term that its log names, also if its snapshot is of a later one.
    TermBehindSnapshot,
    /// Applies what it has read from its log file up to the commit index from after the read.
    ApplyReplaced,
    /// Checks a request to take over at once, but starts the campaign in a later step.
    LateCampaign,
    /// Forgets changes of the members up to a snapshot that it has received, but not installed yet.
    CompactBeforeInstall,
    /// Grants its vote again to a candidate that has restarted and asks once more for the same term.
    RepeatVote,
    /// Stops campaigning as soon as its removal is in its log.
    LeaveEarly,
    /// Leaves the generation out of stamps, so that a reopened session executes old commands again.
    NoGenerations,
    /// Goes on as if it had a majority when a default timeout ends its wait for one.
    TimeoutAsMajority,
    /// Sends a learner the log from wherever it lacks it, with the memberships of the past.
    ReplayOldMembers,
    /// Changes the members without asking whether the new majority answers.
    UncheckedChange,
    /// Bases its lease on its own election timeout, whatever the voters have promised.
    OwnLease,
    /// Forgets in a restart for how long it has promised not to vote.
    ForgetPromise,
    /// Puts the addresses of its command line into changes and snapshots, whether or not it has reached the members there.
    PassOnAnyAddress,
    /// Goes on sending a snapshot after its member was removed, so that a learner with the same ID gets it.
    OutdatedSnapshot,
    /// Keeps its lease when the members change.
    LeaseOfFormerVoters,
    /// Starts with the members of its log, whatever members its command names.
    IgnoreCommand,
}

impl crate::Config {
    /// Whether this deliberate violation is enabled, for steps that come before the replica exists.
    pub(crate) fn mutates(&self, mutation: Mutation) -> bool {
        #[cfg(feature = "mutations")]
        return self.mutation == Some(mutation);
        #[cfg(not(feature = "mutations"))]
        {
            let _never = (self, mutation);
            false
        }
    }
}
