//! The Raft snapshot of the cluster state on disk. It is only ever replaced by a newer one.
//!
//! openraft builds snapshots in a separate task, even while a newer snapshot from the leader is
//! being installed. The log is then purged up to the newer snapshot, so the older one must not
//! replace it.

use super::retry_until_disk_works;
use openraft::LogId;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::blocking::Lane;
use tandem_common::env::fs;
use tandem_common::{Result, blocking, checked_file};

/// Clones share the file.
#[derive(Clone)]
pub(super) struct SnapshotFile {
    path: PathBuf,
    /// The last entry that the file durably covers.
    last: Arc<Mutex<Option<LogId<u64>>>>,
    /// Held while the file is replaced.
    replacing: Arc<Mutex<()>>,
}

impl SnapshotFile {
    /// The file at `path`, which covers the log up to `last`.
    pub(super) fn new(path: PathBuf, last: Option<LogId<u64>>) -> Self {
        Self {
            path,
            last: Arc::new(Mutex::new(last)),
            replacing: Arc::default(),
        }
    }

    /// Reads the file at `path`, if it exists. Blocking.
    pub(super) fn read(path: &Path) -> Result<Option<Vec<u8>>> {
        fs::read_if_exists(path)?
            .map(|bytes| checked_file::unseal(path, &bytes))
            .transpose()
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the last entry that the file durably covers.
    pub(super) fn last(&self) -> Option<LogId<u64>> {
        *self.last.lock()
    }

    /// Whether the file durably covers the log up to `entry`.
    pub(super) fn covers(&self, entry: LogId<u64>) -> bool {
        self.last().is_some_and(|last| last.index >= entry.index)
    }

    /// Stores a snapshot that covers the log up to `last`, unless a newer one is stored.
    pub(super) async fn store(&self, last: Option<LogId<u64>>, bytes: &[u8]) -> Result<()> {
        let sealed = Arc::new(checked_file::seal(bytes));
        let write = || {
            let file = self.clone();
            let sealed = Arc::clone(&sealed);
            blocking::run_in(Lane::Express, move || {
                let _replacing = file.replacing.lock();
                if last >= file.last() {
                    fs::write_durably(&file.path, &sealed)?;
                    *file.last.lock() = last;
                }
                Ok(())
            })
        };

        retry_until_disk_works("a snapshot of the cluster state", write).await
    }
}
