//! What tantivy calls on an [`NrtDirectory`].

use super::{Inner, MergeIo, NrtDirectory};
use crate::store::block_checksums::{BlockHasher, StoreVerifier};
use crate::store::commit_point::CommitPoint;
use crate::store::files::META;
use crate::store::{checksum, norms};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::env::fs::{self, File};
use tandem_common::planted;
use tandem_index::verified::ChecksummedFile;
use tantivy::directory::error::{DeleteError, LockError, OpenReadError, OpenWriteError};
use tantivy::directory::{
    AntiCallToken, Directory, DirectoryLock, FileHandle, Lock, OwnedBytes, TerminatingWrite,
    WatchCallback, WatchHandle, WritePtr,
};

const MANAGED: &str = ".managed.json";

/// A file being written. It is synced by the next flush that needs it, not here.
struct NrtFile {
    file: File,
    name: PathBuf,
    hasher: BlockHasher,
    directory: NrtDirectory,
    merge: Option<Arc<MergeIo>>,
    /// Counted only in a merge.
    unsynced_bytes: usize,
}

impl Write for NrtFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        planted!(LibraryPanics, self.file.path(), panic!("a planted panic"));
        let written = match &self.merge {
            Some(merge) => merge.write(&mut self.file, &mut self.unsynced_bytes, bytes),
            None => self.file.write_all(bytes),
        };
        written.map_err(|error| self.directory.inner.note_space(error))?;
        self.hasher.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl TerminatingWrite for NrtFile {
    fn terminate_ref(&mut self, _: AntiCallToken) -> io::Result<()> {
        let mut state = self.directory.inner.state.lock();
        state.unsynced.insert(self.name.clone());
        if self.directory.check_epoch(&state).is_ok()
            && let Some(checksums) = std::mem::take(&mut self.hasher).store(self.file.path())
        {
            state
                .checksums
                .insert(self.name.clone(), Arc::new(checksums));
        }
        Ok(())
    }
}

/// A tantivy directory lock, released on drop.
struct HeldLock {
    inner: Arc<Inner>,
    path: PathBuf,
}

impl Drop for HeldLock {
    fn drop(&mut self) {
        self.inner.locks.lock().remove(&self.path);
        self.inner.unlocked.notify_all();
    }
}

impl Directory for NrtDirectory {
    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        let contents = self.contents(path).map_err(|error| {
            if error.kind() == io::ErrorKind::NotFound {
                OpenReadError::FileDoesNotExist(path.to_owned())
            } else {
                OpenReadError::wrap_io_error(error, path.to_owned())
            }
        })?;
        let bytes = if contents.is_empty() {
            OwnedBytes::empty()
        } else {
            OwnedBytes::new(contents)
        };
        let checksums = self.inner.state.lock().checksums.get(path).cloned();
        let is_merge = MergeIo::current().is_some();
        let checksums = checksums.map(|checksums| {
            if is_merge {
                Arc::new(checksums.unverified())
            } else {
                checksums
            }
        });
        if checksums.is_none() && is_merge {
            let whole = self.root().join(path);
            let damaged = |error| {
                OpenReadError::wrap_io_error(
                    io::Error::other(self.damage().report(&whole, error)),
                    path.to_owned(),
                )
            };
            checksum::verify(&whole, &bytes).map_err(damaged)?;
        }
        let file: Arc<dyn FileHandle> = match checksums {
            Some(checksums) => {
                let verifier = StoreVerifier {
                    checksums,
                    damage: Arc::clone(&self.inner.damage),
                };
                Arc::new(ChecksummedFile::new(bytes, Arc::new(verifier)))
            }
            None => Arc::new(bytes),
        };
        if path
            .extension()
            .is_some_and(|extension| extension == "fieldnorm")
        {
            let (meta, normed) = {
                let state = self.inner.state.lock();
                (
                    state
                        .meta
                        .as_ref()
                        .map(|meta| meta.without_schema().to_vec())
                        .unwrap_or_default(),
                    state.normed.clone(),
                )
            };
            return norms::padded(path, file, &normed, &meta)
                .map_err(|error| OpenReadError::wrap_io_error(error, path.to_owned()));
        }
        Ok(file)
    }

    /// tantivy only forgets the file. The directory deletes it when no commit and no merge needs it
    /// any more.
    fn delete(&self, _: &Path) -> Result<(), DeleteError> {
        Ok(())
    }

    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        if path == Path::new(META) {
            return Ok(self.inner.state.lock().meta.is_some());
        }
        Ok(fs::exists(&self.inner.root.join(path)))
    }

    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        let failed = |error: io::Error| OpenWriteError::wrap_io_error(error, path.to_owned());
        let full = self.inner.root.join(path);
        let mut state = self.inner.state.lock();
        self.check_epoch(&state).map_err(failed)?;
        let merge = MergeIo::current();
        merge
            .as_deref()
            .map_or(Ok(()), MergeIo::check)
            .map_err(failed)?;
        if fs::exists(&full) {
            if state.names(&path.to_string_lossy()).unwrap_or(true) {
                return Err(OpenWriteError::FileAlreadyExists(path.to_owned()));
            }
            fs::remove_file_if_exists(&full).map_err(failed)?;
        }
        state.deferred.remove(path);
        state.forget(self.root(), path);
        let file = File::create_new(&full).map_err(|error| failed(self.inner.note_space(error)))?;
        state.uncommitted.insert(path.to_owned());
        let name = path.to_owned();
        let hasher = BlockHasher::default();
        let directory = self.clone();
        Ok(BufWriter::new(Box::new(NrtFile {
            file,
            name,
            hasher,
            directory,
            merge,
            unsynced_bytes: 0,
        })))
    }

    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        let state = self.inner.state.lock();
        let content = if path == Path::new(META) {
            state.meta.as_ref().map(CommitPoint::to_bytes)
        } else {
            state.managed.clone()
        };
        content.ok_or_else(|| OpenReadError::FileDoesNotExist(path.to_owned()))
    }

    fn atomic_write(&self, path: &Path, data: &[u8]) -> io::Result<()> {
        let mut state = self.inner.state.lock();
        self.check_epoch(&state)?;
        if path == Path::new(META) {
            state.set_meta(data).map_err(io::Error::other)?;
        } else if path == Path::new(MANAGED) {
            state.managed = Some(data.to_vec());
        } else {
            return Err(io::Error::other(format!(
                "unexpected file [{}]",
                path.display()
            )));
        }
        Ok(())
    }

    fn sync_directory(&self) -> io::Result<()> {
        Ok(())
    }

    fn acquire_lock(&self, lock: &Lock) -> Result<DirectoryLock, LockError> {
        let mut held = self.inner.locks.lock();
        while held.contains(&lock.filepath) {
            if !lock.is_blocking {
                return Err(LockError::LockBusy);
            }
            self.inner.unlocked.wait(&mut held);
        }
        held.insert(lock.filepath.clone());
        Ok(DirectoryLock::from(Box::new(HeldLock {
            inner: self.inner.clone(),
            path: lock.filepath.clone(),
        })))
    }

    fn watch(&self, _: WatchCallback) -> tantivy::Result<WatchHandle> {
        Ok(WatchHandle::empty())
    }
}
