//! Recognizes tantivy's merge threads, and observes their merges.
//!
//! tantivy reports neither the start nor the end of a background merge. But a merge holds the stored fields of its segments open for as
//! long as it runs, however it ends.

use crate::stats::{MergeCounts, RunningMerge};
use std::cell::{Cell, RefCell};
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Weak};
use tandem_common::blocking;
use tantivy::HasLen;
use tantivy::directory::{FileHandle, OwnedBytes};

/// tantivy spawns its merge threads itself, and only their names identify them.
pub(super) fn is_current() -> bool {
    std::thread::current().name().is_some_and(|name| name.starts_with("merge_thread"))
}

/// Lowers the priority of the current thread if it is a merge thread, so that searches and writes go first.
pub(super) fn lower_priority() {
    thread_local! {
        static ASKED: Cell<bool> = const { Cell::new(false) };
    }
    if !ASKED.replace(true) && is_current() {
        blocking::lower_thread_priority();
    }
}

/// Returns `file`. If a merge has opened it for stored fields, that merge counts as running until the file is dropped.
pub(super) fn observed(path: &Path, file: Arc<dyn FileHandle>, counts: &Arc<MergeCounts>) -> Arc<dyn FileHandle> {
    thread_local! {
        static RUNNING: RefCell<Weak<RunningMerge>> = const { RefCell::new(Weak::new()) };
    }
    if path.extension().is_none_or(|extension| extension != "store") || !is_current() {
        return file;
    }
    let merge = RUNNING.with_borrow(Weak::upgrade).unwrap_or_else(|| Arc::new(counts.begin()));
    RUNNING.set(Arc::downgrade(&merge));
    Arc::new(MergedFile { file, _merge: merge })
}

#[derive(Debug)]
struct MergedFile {
    file: Arc<dyn FileHandle>,
    _merge: Arc<RunningMerge>,
}

impl HasLen for MergedFile {
    fn len(&self) -> usize {
        self.file.len()
    }
}

impl FileHandle for MergedFile {
    fn read_bytes(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        self.file.read_bytes(range)
    }
}
