//! Bugs that a test switches on, to prove that the tests would find them.
//!
//! Each is one `planted!` statement where the mistake could really be made. Without debug
//! assertions, and so in every release, it is compiled out. The tests document which of them finds
//! which bug. A bug is planted in one of three scopes:
//!
//! - a process, by [`in_process`], which only the programs of the tests call;
//! - a thread, by [`with`];
//! - a folder, by [`cover`], for code that runs on threads which parallel tests share.

use parking_lot::Mutex;
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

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

            /// Returns the name that a test selects this bug by.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Bug::$bug => stringify!($bug),)+
                }
            }
        }
    };
}

bugs! {
    // The unit tests of the shard crate plant these, by folder.
    /// A group commit is not synced.
    SyncSkipped,
    /// The sync of a group commit is delayed until the next.
    AcknowledgedBeforeSync,
    /// A failed sync is retried and trusted.
    SyncRetried,
    /// Data cached after a failed sync is treated as durable.
    TailNotWrittenAgain,
    /// The translog is truncated one byte too far.
    CutTooFar,
    /// Records are not checked.
    LogChecksumSkipped,
    /// Segment files are not checked.
    IndexChecksumSkipped,
    /// The next log file reuses the current name.
    NameReused,
    /// A checkpoint names a log file whose name is not durable.
    LogNameNotSynced,
    /// Operations go into a file that no checkpoint names.
    CheckpointAfterRoll,
    /// Operations above the global checkpoint are applied to the index.
    AppliedAboveGlobal,
    /// A refresh skips applying.
    RefreshedBeforeApplied,
    /// A deletion does not reach the index.
    DeletionLost,
    /// A deletion is not read back into the version map.
    TombstoneLost,
    /// A durable commit claims one operation more than it holds.
    CommitAhead,
    /// A durable commit references unsynced files.
    SegmentNotSynced,
    /// A durable commit references unsynced directory entries.
    SegmentNameNotSynced,
    /// The translog is trimmed regardless of retention leases.
    TrimmedAboveLease,
    /// A lease is granted before it is stored.
    LeaseNotStored,
    /// Operations are sequenced under a term that is not stored.
    TermNotStored,
    /// Tantivy panics while it writes a segment.
    LibraryPanics,
    /// A write that hit a full disk is not retried.
    FullDiskForgets,
    /// A new primary does not count the in-sync copies.
    CopyNotCounted,
    /// A replica takes operations of a deposed primary.
    LowerTermAccepted,
    /// A replica takes a global checkpoint above what it has on disk.
    GlobalAboveLocal,
    /// A replica keeps operations that its primary lacks, and reports them as shared.
    CutSkipped,
    /// A replica acknowledges before it has synced.
    CopyAcknowledgedBeforeSync,

    // These are planted in a process, or in the thread of a simulation.
    /// A write is acknowledged once the primary has it.
    AcknowledgedBeforeCopies,
    /// The primary stops waiting for an unresponsive replica before the cluster manager has failed
    /// it.
    CopyLetGoUnasked,
    /// A copy is reported as in sync although the primary does not track it as in sync.
    InSyncUnasked,
    /// Any available copy is promoted to primary, in sync or not.
    StaleCopyPromoted,
    /// The copies on a node that has left are removed from the in-sync set.
    GoneCopyForgotten,
    /// A request that arrives twice is applied twice.
    OperationIdsIgnored,
    /// A realtime read returns an in-flight operation without waiting for it.
    InFlightShown,
    /// A realtime read is answered from the index.
    RealtimeIgnored,
    /// A write succeeds although `if_seq_no` and `if_primary_term` do not match the current
    /// document.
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
    /// A follower index has no write block.
    FollowerNotBlocked,
    /// A promotion reports the leader and follower checkpoints from before the follower was
    /// stopped.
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
    /// A retry under the same operation id is answered without waiting for the synchronous
    /// followers.
    ReplayAnsweredAlone,
    /// A version conflict is answered before the operation that causes it is confirmed.
    ConflictNotConfirmed,
    /// A leader acknowledges writes without its follower before a quorum of voters has stored the
    /// shorter list of in-sync standbys.
    AloneBeforeHeirs,
    /// A voter takes every incarnation of a contender for the same.
    CopiesTrusted,
    /// A voter that was started from an old copy votes at once.
    CopyVotesAtOnce,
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
    /// A promotion to an earlier moment truncates the translog before it has saved the operations
    /// above it.
    CutBeforeSaved,
    /// The indices of a group are promoted by separate commands instead of atomically.
    GroupOneByOne,
    /// A forwarded write gets new operation ids when it is sent again.
    ForwardedUnderNewId,
    /// A change of a group's metadata is acknowledged without the follower, which takes it late and
    /// index by index.
    AliasesOneByOne,
    /// A cluster that starts to follow a group keeps the indices that its leader lacks.
    StrayIndexKept,
    /// A token of `_changes` is taken by its sequence numbers alone.
    TokenTermIgnored,
    /// A push advances its retention lease before its target has answered.
    LeaseAheadOfAcknowledgement,
    /// A push sends the version of a document, which falls when it is deleted and written again.
    PushUsesDocumentVersion,
    /// A push takes a bulk request with status 200 as done, whatever its items say.
    BulkItemErrorIgnored,
    /// `push_back` takes its retention leases after the index has opened for writes.
    PushLeaseAfterOpen,
    /// A migration keeps the copy of an index that the old cluster has deleted.
    MigrationKeepsDeleted,
    /// A rollback opens the old cluster without checking that it has every write.
    RollbackUnchecked,
    /// The archive writes a mark before the operations of its moment are in packs.
    MarkBeforePacks,
    /// The archive takes no base of a shard that began with documents.
    BaseSkipped,
    /// The retention of the archive removes the packs that its oldest base needs.
    NeededPackExpired,

    // The tests of the follower of a REST leader plant these.
    /// A follower asks only for sequence numbers above the highest that it has seen.
    GapsForgotten,
    /// A follower takes the leader's global checkpoint as searchable.
    SealedWithoutRefresh,
    /// A follower applies hits before the leader's global checkpoint covers them.
    AppliedAboveLeaderCheckpoint,
    /// A follower applies hits although the leader's primary has changed since.
    LeaderTermNotChecked,
    /// A follower deletes a missing document without looking for a newer version.
    DeleteNotConfirmed,
    /// A follower trusts a search that reached no shard.
    EmptyAnswerTrusted,
    /// A follower searches any copy of the leader's shard.
    ReplicaRead,
    /// A follower goes on after the leader index was restored in place.
    HistoryNotChecked,
    /// A follower takes a page's last sequence number as complete, although a shrunk index repeats
    /// numbers.
    BootstrapPagedBySeqNo,
    /// A follower skips a hit whose version is not above its own.
    VersionCompared,
    /// A follower parses a source and writes it again.
    SourceRewritten,
    /// A follower moves its position past hits that it has not stored yet.
    SealedBeforeDurable,
    /// A follower counts as drained before it has looked for deletes.
    PromotedBeforeSweep,
    /// A follower reads through the default search pipeline of the leader index.
    SearchPipelineApplied,

    // The model checker of the failover crate plants these, by thread.
    /// A restored or resized index that the follower does not follow yet can be weakened like any
    /// other.
    NewIndexFenceUnguarded,
    /// The fences of restored and resized indices end when any other member stops being in sync.
    FencesClearedTogether,
    /// A follower deletes its group although it has promoted a member.
    GroupDeletedAfterPromotion,
    /// A restore ends the wait of a strict index for its follower.
    RestoreEndsWait,
    /// A follower lets its leader fall back to asynchronous replication although it has promoted a
    /// member.
    FallbackAfterPromotion,
    /// The assessment forgets a promoted member once its leader index is deleted, and so misses a
    /// split alias.
    SplitAliasUnnoticed,
    /// The assessment takes a follower's cached sync state for proof, also while the leader is
    /// silent.
    CachedSyncStateTrusted,
    /// A leader without a witness takes as many promotions as its own for a replacement.
    TieStopsLeader,
    /// Such a leader believes a promoted copy of its standby, while the standby still follows.
    CloneStopsLeader,
}

/// Runs a statement if a bug is planted: `planted!(LeaseIgnored, return Ok(()))`. A bug that is
/// planted by folder also takes the path that the code works on:
/// `planted!(SyncSkipped, &self.folder, return Ok(()))`.
#[macro_export]
macro_rules! planted {
    ($bug:ident, $effect:expr $(,)?) => {
        if $crate::planted::is($crate::planted::Bug::$bug) {
            $effect;
        }
    };
    ($bug:ident, $path:expr, $effect:expr $(,)?) => {
        if $crate::planted::is_in($crate::planted::Bug::$bug, $path) {
            $effect;
        }
    };
}

thread_local! {
    static ON_THREAD: Cell<Option<Bug>> = const { Cell::new(None) };
}

static IN_PROCESS: OnceLock<Bug> = OnceLock::new();
static IN_FOLDERS: Mutex<Vec<(Bug, PathBuf)>> = Mutex::new(Vec::new());
/// Spares the lock in processes that never plant by folder.
static HAS_FOLDERS: AtomicBool = AtomicBool::new(false);
static FAILS_ON_MARK: AtomicBool = AtomicBool::new(false);

/// The field that makes indexing panic after [`fail_on_mark`], if a document begins with it.
pub const FAILING_FIELD: &str = "planted_failure";

/// Makes indexing panic on marked documents for the rest of this process. Unlike a bug, the node
/// must survive it.
pub fn fail_on_mark() {
    FAILS_ON_MARK.store(true, Ordering::Relaxed);
}

/// Returns whether indexing this `_source` is to panic.
#[inline]
pub fn fails_on(source: &[u8]) -> bool {
    cfg!(debug_assertions)
        && FAILS_ON_MARK.load(Ordering::Relaxed)
        && source
            .strip_prefix(b"{\"")
            .is_some_and(|rest| rest.starts_with(FAILING_FIELD.as_bytes()))
}

/// Plants a bug for the rest of this process. Only the first call counts.
pub fn in_process(bug: Bug) {
    IN_PROCESS.get_or_init(|| bug);
}

/// Runs `work` with the bug planted in this thread, and in every folder that `work` passes to
/// [`cover`].
pub fn with<T>(bug: Bug, work: impl FnOnce() -> T) -> T {
    ON_THREAD.set(Some(bug));
    let outcome = work();
    ON_THREAD.set(None);
    IN_FOLDERS.lock().retain(|(planted, _)| *planted != bug);
    outcome
}

/// Plants this thread's bug, if any, in `folder`.
pub fn cover(folder: &Path) {
    if let Some(bug) = ON_THREAD.get() {
        IN_FOLDERS.lock().push((bug, folder.to_owned()));
        HAS_FOLDERS.store(true, Ordering::SeqCst);
    }
}

/// Returns whether the bug is planted in this process or this thread.
#[inline]
pub fn is(bug: Bug) -> bool {
    cfg!(debug_assertions) && (is_in_process(bug) || ON_THREAD.get() == Some(bug))
}

/// Returns whether the bug is planted in this process or in a folder that contains `path`.
#[inline]
pub fn is_in(bug: Bug, path: &Path) -> bool {
    cfg!(debug_assertions) && (is_in_process(bug) || is_in_folder(bug, path))
}

fn is_in_process(bug: Bug) -> bool {
    IN_PROCESS.get() == Some(&bug)
}

fn is_in_folder(bug: Bug, path: &Path) -> bool {
    HAS_FOLDERS.load(Ordering::Relaxed)
        && IN_FOLDERS
            .lock()
            .iter()
            .any(|(planted, folder)| *planted == bug && path.starts_with(folder))
}
