//! Bugs that can be switched on for a whole node, to prove that the cluster tests would find them.
//!
//! Each is one line at a place where the mistake could really be made. The environment variable [`VARIABLE`] selects the bug of a process.
//! Without debug assertions, and so in every release, the check is a constant `false` and is compiled out. The tests document which of them
//! finds which bug.

/// The environment variable that names the active bug.
pub const VARIABLE: &str = "PLANTED_BUG";

macro_rules! bugs {
    ($($(#[doc = $text:literal])+ $bug:ident,)+) => {
        /// A planted bug.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Bug {
            $($(#[doc = $text])+ $bug,)+
        }

        impl Bug {
            /// All planted bugs.
            pub const ALL: &[Bug] = &[$(Bug::$bug),+];

            /// Returns the name that selects this bug in the environment variable.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Bug::$bug => stringify!($bug),)+
                }
            }
        }
    };
}

bugs! {
    /// A write is acknowledged once the primary has it.
    AcknowledgedBeforeCopies,
    /// The primary stops waiting for an unresponsive replica before the cluster manager has failed it.
    CopyLetGoUnasked,
    /// A copy is reported as in sync although the primary does not track it as in sync.
    InSyncUnasked,
    /// Any available copy is promoted to primary, in sync or not.
    StaleCopyPromoted,
    /// The copies on a node that has left are removed from the in-sync set.
    GoneCopyForgotten,
    /// Operations above the global checkpoint are applied to the index.
    AppliedAboveGlobal,
    /// A replica keeps operations that its primary lacks.
    CutSkipped,
    /// A deletion does not reach the index.
    DeletionLost,
    /// A request that arrives twice is applied twice.
    OperationIdsIgnored,
    /// A realtime read returns an in-flight operation without waiting for it.
    InFlightShown,
    /// A realtime read is answered from the index.
    RealtimeIgnored,
    /// A write succeeds although `if_seq_no` and `if_primary_term` do not match the current document.
    ConditionIgnored,
    /// An external version is accepted even if it is not above the current version.
    ExternalVersionIgnored,
    /// An alias update whose Raft outcome is unknown is reported as committed.
    UnknownTakenForAgreed,
    /// Writes are acknowledged without a node lease.
    LeaseIgnored,
    /// The document of every 50th operation does not reach the index.
    ReplicatedDocumentLost,
    /// Replicated operations get sequence numbers in arrival order, and two of them are swapped.
    NumberedByArrival,
    /// A search reports the checkpoint of the translog instead of that of its searcher.
    CheckpointAhead,
    /// A leader sends followers operations that are not yet on all in-sync copies.
    UncommittedShipped,
    /// Retention leases are not sent to replicas.
    LeasesKeptToOneself,
    /// The translog is trimmed regardless of retention leases.
    TrimmedAboveLease,
    /// A follower index has no write block.
    FollowerNotBlocked,
    /// A promotion reports the leader and follower checkpoints from before the follower was stopped.
    LossUnderstated,
    /// A stopped follower leaves its retention leases on the leader.
    LeaseLeftBehind,
    /// A standby keeps the definitions that its leader has deleted.
    StandbyKeepsDeleted,
    /// A follower does not fetch mapping updates.
    MappingNotFetched,
    /// The target of a delta resync keeps its documents above the shared history.
    ForkKept,
    /// A follower confirms operations before they are on the disks of its in-sync copies.
    ConfirmedOnReceipt,
    /// A retry under the same operation id is answered without waiting for the synchronous followers.
    ReplayAnsweredAlone,
    /// A version conflict is answered before the operation that causes it is confirmed.
    ConflictNotConfirmed,
    /// A leader acknowledges writes without its follower before a quorum of voters has stored the shorter list of heirs.
    AloneBeforeHeirs,
    /// A lead is counted from the arrival of the grant instead of the sending of the request.
    LeadCountedFromAnswer,
    /// A voter votes for another cluster before the lead that it granted has expired.
    VoterForgetsItsWait,
    /// The lead is checked before a write waits, and not after.
    LeadCheckedBeforeWait,
    /// A promoted follower goes on confirming operations of its old leader.
    ConfirmedAfterPromotion,
    /// The sequence numbers of a moment are read while the global checkpoints keep advancing.
    MomentWithoutHold,
    /// A new primary of a delayed follower starts without the ceiling on its global checkpoint.
    CeilingForgotten,
    /// The delay is counted on the wall clock.
    DelayByWallClock,
    /// A promotion to an earlier moment truncates the translog before it has saved the operations above it.
    CutBeforeSaved,
    /// The indices of a group are promoted by separate commands instead of atomically.
    GroupOneByOne,
    /// A forwarded write gets new operation ids when it is sent again.
    ForwardedUnderNewId,
    /// A change of a group's metadata is acknowledged without the follower, which takes it late and index by index.
    AliasesOneByOne,
    /// A cluster that starts to follow a group keeps the indices that its leader lacks.
    StrayIndexKept,
}

/// Returns whether the bug is active in this process.
#[cfg(debug_assertions)]
pub fn is(bug: Bug) -> bool {
    static PLANTED: std::sync::OnceLock<Option<Bug>> = std::sync::OnceLock::new();
    let planted = || std::env::var(VARIABLE).ok().and_then(|name| Bug::ALL.iter().copied().find(|bug| bug.name() == name));
    *PLANTED.get_or_init(planted) == Some(bug) || ON_THREAD.get() == Some(bug)
}

thread_local! {
    /// The bug that a simulation has planted for its own thread.
    pub static ON_THREAD: std::cell::Cell<Option<Bug>> = const { std::cell::Cell::new(None) };
}

/// Returns `false`: no bug is active without debug assertions.
#[cfg(not(debug_assertions))]
pub const fn is(_: Bug) -> bool {
    false
}
