//! Opens a tantivy index with a schema that is parsed already.
//!
//! `Index::open` parses a schema of its own, and tantivy parses it again for each new writer and
//! searcher, only to learn the segments. With many fields that is most of a small refresh, and with
//! many shards most of their memory. `Index::create` takes a schema as it is. So the index is
//! "created" in a directory that drops the empty first commit, and from then on shows the real
//! commits without their schema.

use super::directory::NrtDirectory;
use super::files::META;
use serde::Deserialize;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tantivy::directory::error::{DeleteError, LockError, OpenReadError, OpenWriteError};
use tantivy::directory::{
    Directory, DirectoryLock, FileHandle, Lock, WatchCallback, WatchHandle, WritePtr,
};
use tantivy::schema::Schema;
use tantivy::{Index, IndexSettings};

/// Opens the current commit of `directory`, whose schema is `schema`.
pub(crate) fn open(directory: &NrtDirectory, schema: &Schema) -> tantivy::Result<Index> {
    #[derive(Deserialize)]
    struct Meta {
        #[serde(default)]
        index_settings: IndexSettings,
    }
    let Meta { index_settings } = serde_json::from_slice(&directory.meta().unwrap_or_default())?;
    let is_open = Arc::new(AtomicBool::new(false));
    let index = Index::create(
        KnownSchema {
            directory: directory.clone(),
            is_open: Arc::clone(&is_open),
        },
        schema.clone(),
        index_settings,
    )?;
    is_open.store(true, Ordering::Release);
    Ok(index)
}

#[derive(Clone, Debug)]
struct KnownSchema {
    directory: NrtDirectory,
    is_open: Arc<AtomicBool>,
}

impl Directory for KnownSchema {
    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        let meta = (path == Path::new(META))
            .then(|| self.directory.meta())
            .flatten();
        meta.map_or_else(|| self.directory.atomic_read(path), Ok)
    }

    fn atomic_write(&self, path: &Path, data: &[u8]) -> io::Result<()> {
        if path == Path::new(META) && !self.is_open.load(Ordering::Acquire) {
            Ok(())
        } else {
            self.directory.atomic_write(path, data)
        }
    }

    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        self.directory.get_file_handle(path)
    }

    fn delete(&self, path: &Path) -> Result<(), DeleteError> {
        self.directory.delete(path)
    }

    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        self.directory.exists(path)
    }

    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        self.directory.open_write(path)
    }

    fn sync_directory(&self) -> io::Result<()> {
        self.directory.sync_directory()
    }

    fn acquire_lock(&self, lock: &Lock) -> Result<DirectoryLock, LockError> {
        self.directory.acquire_lock(lock)
    }

    fn watch(&self, callback: WatchCallback) -> tantivy::Result<WatchHandle> {
        self.directory.watch(callback)
    }
}
