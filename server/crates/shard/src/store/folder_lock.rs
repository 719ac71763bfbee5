//! Keeps a copy from being opened twice, also while the background work of a dropped one is still
//! ending.
//!
//! The lock on the data directory keeps other processes out. So this lock is in memory, where it
//! takes no file descriptor.

use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use tandem_common::env::fs;
use tandem_common::{Error, Result, ShardId};

/// A path and the birthmark of its folder. A recovery that removes a folder and makes it anew need
/// not wait for the old one's lock.
type Folder = (PathBuf, String);

static LOCKED: Mutex<BTreeSet<Folder>> = Mutex::new(BTreeSet::new());

/// The lock on the folder of a copy, until it is dropped.
pub(crate) struct FolderLock(Folder);

impl FolderLock {
    /// Locks a folder, and creates it if it is missing. Blocking.
    pub(crate) fn take(path: &Path, shard: &ShardId) -> Result<FolderLock> {
        fs::create_folders(path)?;
        let folder = (path.to_owned(), fs::birthmark(path)?);
        if LOCKED.lock().insert(folder.clone()) {
            Ok(FolderLock(folder))
        } else {
            Err(Error::ShardNotReady {
                reason: format!("{shard} is open already: [{}] is locked", path.display()),
            })
        }
    }
}

impl Drop for FolderLock {
    fn drop(&mut self) {
        LOCKED.lock().remove(&self.0);
    }
}
