//! A directory in memory that shows open segment files to tantivy, which opens segments only from a
//! directory.

use std::collections::HashMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tantivy::HasLen;
use tantivy::directory::error::{DeleteError, OpenReadError, OpenWriteError};
use tantivy::directory::{
    Directory, FileHandle, FileSlice, ManagedDirectory, OwnedBytes, RamDirectory,
    TerminatingWrite as _, WatchCallback, WatchHandle, WritePtr,
};
use tantivy::index::SegmentId;

/// A directory in memory, with the files of segments laid over it.
#[derive(Clone, Debug)]
pub(crate) struct Overlay {
    files: Arc<HashMap<PathBuf, Arc<dyn FileHandle>>>,
    memory: RamDirectory,
}

impl Overlay {
    /// Lays files over `memory`. Each is given by its segment, its extension, and its bytes without
    /// the footer.
    pub(crate) fn new<'e>(
        memory: RamDirectory,
        bodies: impl Iterator<Item = (SegmentId, &'e str, FileSlice)>,
    ) -> tantivy::Result<Self> {
        // tantivy expects a footer at the end of every file. An empty file consists of just that
        // footer.
        ManagedDirectory::wrap(Box::new(memory.clone()))?
            .open_write(Path::new("footer"))?
            .terminate()?;
        let footer = OwnedBytes::new(memory.atomic_read(Path::new("footer"))?);

        let mut files: HashMap<PathBuf, Arc<dyn FileHandle>> = HashMap::new();
        for (segment, extension, body) in bodies {
            let name = format!("{}.{extension}", segment.uuid_string());
            files.insert(
                name.into(),
                Arc::new(WithFooter {
                    body,
                    footer: footer.clone(),
                }),
            );
        }
        Ok(Overlay {
            files: Arc::new(files),
            memory,
        })
    }
}

impl Directory for Overlay {
    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        self.files
            .get(path)
            .cloned()
            .map_or_else(|| self.memory.get_file_handle(path), Ok)
    }

    fn delete(&self, path: &Path) -> Result<(), DeleteError> {
        self.memory.delete(path)
    }

    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        Ok(self.files.contains_key(path) || self.memory.exists(path)?)
    }

    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        self.memory.open_write(path)
    }

    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        self.memory.atomic_read(path)
    }

    fn atomic_write(&self, path: &Path, data: &[u8]) -> io::Result<()> {
        self.memory.atomic_write(path, data)
    }

    fn sync_directory(&self) -> io::Result<()> {
        Ok(())
    }

    fn watch(&self, callback: WatchCallback) -> tantivy::Result<WatchHandle> {
        self.memory.watch(callback)
    }
}

#[derive(Debug)]
struct WithFooter {
    body: FileSlice,
    footer: OwnedBytes,
}

impl HasLen for WithFooter {
    fn len(&self) -> usize {
        self.body.len() + self.footer.len()
    }
}

impl FileHandle for WithFooter {
    fn read_bytes(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        let border = self.body.len();
        match range.start.checked_sub(border) {
            _ if range.end <= border => self.body.read_bytes_slice(range),
            Some(start) => Ok(self.footer.slice(start..range.end - border)),
            None => Err(io::Error::other("a read spans a file and its footer")),
        }
    }
}
