//! Deliberate protocol violations, with which tests show that their checks work.

/// A violation that a replica commits on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Mutation {
    /// Counts every vote for the fast path, also votes for another dependency.
    CountEveryVote,
    /// Accepts its own proposal while it has another dependency accepted by the others.
    AcceptTwoValues,
    /// Decides its own proposal, as on the fast path, after it had another dependency accepted.
    FastAfterAccept,
    /// Claims that a majority knows a dependency, however many replicas do.
    SeenByMajority,
    /// Treats every fast quorum as if it were all replicas.
    NeverFlushDecisions,
    /// Assumes after a restart that every proposal that it sent is in its log.
    NoPlaceholder,
    /// Takes a placeholder for a vote when it recovers an entry.
    CountPlaceholders,
    /// Counts a command of a closed session as a change, although other replicas have skipped it as a duplicate.
    CountRefusedCommands,
    /// Leaves the generation out of stamps, so that a reopened session executes old commands again.
    NoGenerations,
    /// Lets the commands of plain clients overtake earlier ones that were lost.
    UnorderedGroups,
    /// Tells the pilots that a command was executed while the decision on it is still being flushed.
    AcknowledgeBeforeFlush,
    /// Votes as a replacement as soon as its peers know it.
    VoteBeforeCatchingUp,
    /// Answers a validation without recording a fence.
    NoFence,
    /// Keeps a doubtful proposal although a conflicting entry is committed.
    IgnoreCommittedConflicts,
    /// Waits for a conflicting proposal of the fifth replica instead of choosing a no-op.
    IgnoreRivals,
    /// Discards a doubtful proposal whoever has proposed a conflicting one.
    AnyProposerIsRival,
    /// Keeps a doubtful proposal without waiting for the conflicting entries.
    IgnoreUndecidedConflicts,
    /// Agrees to a dependency before its own last proposal.
    ForgetOwnProposals,
    /// Agrees as a replacement to a dependency before its predecessor's last proposal.
    ForgetPredecessorProposals,
    /// Assumes in a validation that truncated entries do not conflict.
    ForgetTruncatedDeps,
    /// Claims to have seen a view's entries although it lacks some, where a validation can choose older ones.
    SeeAcrossGaps,
}
