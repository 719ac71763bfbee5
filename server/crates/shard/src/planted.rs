//! Planted bugs of the `shard` room: faults that a test switches on, to prove that the tests would find them.
//!
//! Each bug is one line, at a place where the mistake could really be made. In a release build the check is a constant `false` and is
//! optimized away. A test plants one bug at a time, and only in the folders of its own thread, so that other tests can run in parallel.
//! `tests/rig/planted.rs` plants each bug and requires the test named here to find it.
//!
//! | bug | what it does | found by |
//! |---|---|---|
//! | [`Bug::SyncSkipped`] | a group commit is not synced | `single_writes_survive_every_crash` |
//! | [`Bug::AcknowledgedBeforeSync`] | the sync of a group commit is delayed until the next | `single_writes_survive_every_crash` |
//! | [`Bug::SyncRetried`] | a failed sync is retried and trusted | `a_device_that_fails_once_loses_nothing_acknowledged` |
//! | [`Bug::TailNotWrittenAgain`] | data cached after a failed sync is treated as durable | `a_device_that_fails_once_loses_nothing_acknowledged` |
//! | [`Bug::CutTooFar`] | the translog is truncated one byte too far | `restarts_survive_every_crash` |
//! | [`Bug::LogChecksumSkipped`] | records are not checked | `a_flipped_bit_in_any_byte_of_any_file_is_found_or_harmless` |
//! | [`Bug::IndexChecksumSkipped`] | segment files are not checked | `a_flipped_bit_in_any_byte_of_any_file_is_found_or_harmless` |
//! | [`Bug::NameReused`] | the next log file reuses the current name | `bulks_survive_every_crash` |
//! | [`Bug::LogNameNotSynced`] | a checkpoint names a log file whose name is not durable | `bulks_survive_every_crash` |
//! | [`Bug::CheckpointAfterRoll`] | operations go into a file that no checkpoint names | `bulks_survive_every_crash` |
//! | [`Bug::AppliedAboveGlobal`] | operations above the global checkpoint are indexed | `single_writes_survive_every_crash` |
//! | [`Bug::RefreshedBeforeApplied`] | a refresh skips applying | `updates_and_deletions_survive_every_crash` |
//! | [`Bug::DeletionLost`] | a deletion does not reach the index | `updates_and_deletions_survive_every_crash` |
//! | [`Bug::TombstoneLost`] | a deletion is not read back into the version map | `updates_and_deletions_survive_every_crash` |
//! | [`Bug::CommitAhead`] | a durable commit claims one operation more than it holds | `flushes_survive_every_crash` |
//! | [`Bug::SegmentNotSynced`] | a durable commit references unsynced files | `flushes_survive_every_crash` |
//! | [`Bug::SegmentNameNotSynced`] | a durable commit references unsynced directory entries | `leases_survive_every_crash` |
//! | [`Bug::TrimmedAboveLease`] | trimming ignores retention leases | `leases_survive_every_crash` |
//! | [`Bug::LeaseNotStored`] | a lease is granted before it is stored | `leases_survive_every_crash` |
//! | [`Bug::TermNotStored`] | operations are sequenced under a term that is not stored | `changes_of_role_survive_every_crash` |
//! | [`Bug::LibraryPanics`] | tantivy panics while it writes a segment | `a_panic_of_the_index_library_fails_the_copy_alone` |
//! | [`Bug::FullDiskForgets`] | a write that hit a full disk is not retried | `a_disk_that_is_full_for_a_moment_loses_nothing_and_heals` |
//! | [`Bug::CopyNotCounted`] | a new primary does not count the in-sync copies | `copies_agree_whatever_happens` |
//! | [`Bug::LowerTermAccepted`] | a replica takes operations of a deposed primary | `copies_agree_whatever_happens` |
//! | [`Bug::GlobalAboveLocal`] | a replica takes a global checkpoint above what it has on disk | `copies_agree_whatever_happens` |
//! | [`Bug::CutSkipped`] | a replica keeps operations that its primary lacks | `copies_agree_whatever_happens` |
//! | [`Bug::CopyAcknowledgedBeforeSync`] | a replica acknowledges before it has synced | `copies_agree_whatever_happens` |

use std::path::Path;

/// A planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the table above tells what each does")]
pub(crate) enum Bug {
    SyncSkipped,
    AcknowledgedBeforeSync,
    SyncRetried,
    TailNotWrittenAgain,
    CutTooFar,
    LogChecksumSkipped,
    IndexChecksumSkipped,
    NameReused,
    LogNameNotSynced,
    CheckpointAfterRoll,
    AppliedAboveGlobal,
    RefreshedBeforeApplied,
    DeletionLost,
    TombstoneLost,
    CommitAhead,
    SegmentNotSynced,
    SegmentNameNotSynced,
    TrimmedAboveLease,
    LeaseNotStored,
    TermNotStored,
    LibraryPanics,
    FullDiskForgets,
    CopyNotCounted,
    LowerTermAccepted,
    GlobalAboveLocal,
    CutSkipped,
    CopyAcknowledgedBeforeSync,
}

/// Whether the bug is planted. Outside unit tests the path is ignored, and only a few bugs can be planted, for whole nodes.
#[cfg(not(test))]
pub(crate) fn is(bug: Bug, _: &Path) -> bool {
    use tandem_common::planted::{self, Bug as OfNode};
    match bug {
        Bug::AppliedAboveGlobal => planted::is(OfNode::AppliedAboveGlobal),
        Bug::CutSkipped => planted::is(OfNode::CutSkipped),
        Bug::DeletionLost => planted::is(OfNode::DeletionLost),
        Bug::TrimmedAboveLease => planted::is(OfNode::TrimmedAboveLease),
        _ => false,
    }
}

#[cfg(test)]
pub(crate) use switch::is;

#[cfg(test)]
pub(crate) mod switch {
    //! Switches planted bugs on. Compiled only in tests.

    use super::{Bug, Path};
    use parking_lot::Mutex;
    use std::cell::Cell;
    use std::path::PathBuf;
    use std::sync::atomic::{AtomicUsize, Ordering};

    thread_local! {
        static CURRENT: Cell<Option<Bug>> = const { Cell::new(None) };
    }

    static COUNT: AtomicUsize = AtomicUsize::new(0);
    static COVERED: Mutex<Vec<(Bug, PathBuf)>> = Mutex::new(Vec::new());

    /// Runs `work` with the bug planted in every folder that `work` passes to `cover`.
    pub(crate) fn with<T>(bug: Bug, work: impl FnOnce() -> T) -> T {
        CURRENT.set(Some(bug));
        let outcome = work();
        CURRENT.set(None);
        COVERED.lock().retain(|(planted, _)| *planted != bug);
        outcome
    }

    /// Plants this thread's bug, if any, in `folder`.
    pub(crate) fn cover(folder: &Path) {
        if let Some(bug) = CURRENT.get() {
            COVERED.lock().push((bug, folder.to_owned()));
            COUNT.fetch_add(1, Ordering::SeqCst);
        }
    }

    /// Whether the bug is planted in the shard copy that contains `path`.
    pub(crate) fn is(bug: Bug, path: &Path) -> bool {
        COUNT.load(Ordering::Relaxed) > 0 && COVERED.lock().iter().any(|(planted, folder)| *planted == bug && path.starts_with(folder))
    }
}
