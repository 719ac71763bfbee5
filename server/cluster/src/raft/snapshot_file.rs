//! The snapshot of the cluster state on disk, which only ever moves forward.
//!
//! openraft builds a snapshot in a task of its own, also while a newer one from the leader is being installed. The log up to the
//! newer one is purged then, so the older one must not replace it.

use super::once_there_is_space;
use openraft::LogId;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::env::fs;
use tandem_common::{Result, blocking, checked_file};

/// Clones share the file.
#[derive(Clone)]
pub(super) struct SnapshotFile {
    path: PathBuf,
    /// The last entry that the file covers. Held while the file is replaced.
    last: Arc<Mutex<Option<LogId<u64>>>>,
}

impl SnapshotFile {
    /// The file at `path`, which covers the log up to `last`.
    pub(super) fn new(path: PathBuf, last: Option<LogId<u64>>) -> Self {
        Self { path, last: Arc::new(Mutex::new(last)) }
    }

    /// What the file at `path` holds, if there is one. Blocking.
    pub(super) fn read(path: &Path) -> Result<Option<Vec<u8>>> {
        fs::read_if_exists(path)?.map(|bytes| checked_file::unseal(path, &bytes)).transpose()
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Stores a snapshot that covers the log up to `last`, unless a newer one is stored.
    pub(super) async fn store(&self, last: Option<LogId<u64>>, bytes: &[u8]) -> Result<()> {
        let sealed = Arc::new(checked_file::seal(bytes));
        let write = || {
            let (file, sealed) = (self.clone(), Arc::clone(&sealed));
            blocking::run(move || {
                let mut stored = file.last.lock();
                if last >= *stored {
                    fs::write_durably(&file.path, &sealed)?;
                    *stored = last;
                }
                Ok(())
            })
        };
        once_there_is_space("a snapshot of the cluster state", write).await
    }
}
