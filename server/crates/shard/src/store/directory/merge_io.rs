//! What the directory does differently for a merge.
//!
//! A merge gives what it reads new checksums, so it relies on no earlier verification. It syncs its
//! files in steps, so that no translog sync has to wait behind gigabytes, and a slow disk slows the
//! merge down. And it stops in the middle of a file once it is abandoned. Files are opened through
//! tantivy, which passes nothing along, so the merge is known by its thread.

use std::cell::RefCell;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tandem_common::env::fs::File;

/// A file is synced each time it has grown by this much. At 50 MB/s that takes a sixth of a second.
const SYNC_STEP_BYTES: usize = 8 << 20;

thread_local! {
    static CURRENT: RefCell<Option<Arc<MergeIo>>> = const { RefCell::new(None) };
}

/// The state of one merge that its files share.
#[derive(Debug, Default)]
pub(crate) struct MergeIo {
    is_abandoned: AtomicBool,
    ran_out_of_space: AtomicBool,
    written_bytes: AtomicU64,
}

impl MergeIo {
    /// Runs `work` as this merge.
    pub(crate) fn enter<T>(self: &Arc<Self>, work: impl FnOnce() -> T) -> T {
        struct Entered;
        impl Drop for Entered {
            fn drop(&mut self) {
                CURRENT.set(None);
            }
        }
        CURRENT.set(Some(Arc::clone(self)));
        let _entered = Entered;
        work()
    }

    /// Returns the merge that runs on this thread.
    pub(super) fn current() -> Option<Arc<Self>> {
        CURRENT.with_borrow(Clone::clone)
    }

    /// Makes all further writes fail.
    pub(crate) fn abandon(&self) {
        self.is_abandoned.store(true, Ordering::Release);
    }

    pub(crate) fn is_abandoned(&self) -> bool {
        self.is_abandoned.load(Ordering::Acquire)
    }

    /// Fails once the merge is abandoned.
    pub(super) fn check(&self) -> io::Result<()> {
        if self.is_abandoned() {
            Err(io::Error::other("the merge was abandoned"))
        } else {
            Ok(())
        }
    }

    pub(super) fn note_full_disk(&self) {
        self.ran_out_of_space.store(true, Ordering::Release);
    }

    /// Whether a write has hit a full disk.
    pub(crate) fn ran_out_of_space(&self) -> bool {
        self.ran_out_of_space.load(Ordering::Acquire)
    }

    pub(crate) fn written_bytes(&self) -> u64 {
        self.written_bytes.load(Ordering::Relaxed)
    }

    /// Appends to a file of this merge, which has grown by `unsynced_bytes` since its last sync.
    pub(super) fn write(
        &self,
        file: &mut File,
        unsynced_bytes: &mut usize,
        bytes: &[u8],
    ) -> io::Result<()> {
        for step in bytes.chunks(SYNC_STEP_BYTES) {
            self.check()?;
            file.write_all(step)?;
            self.written_bytes
                .fetch_add(step.len() as u64, Ordering::Relaxed);
            *unsynced_bytes += step.len();
            if *unsynced_bytes >= SYNC_STEP_BYTES {
                *unsynced_bytes = 0;
                file.sync_data()?;
            }
        }
        Ok(())
    }
}
