//! Reopens the segments of a searcher with different live documents and a different schema.
//!
//! tantivy builds a searcher only from a directory. The directory here serves the segments' own files from memory, together with a commit
//! and delete files that exist only in memory.

use super::STORED_BLOCKS_CACHED;
use crate::columns::SegmentView;
use serde_json::json;
use std::collections::HashMap;
use std::io::{self, Write as _};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tantivy::directory::error::{DeleteError, OpenReadError, OpenWriteError};
use tantivy::directory::{
    Directory, FileHandle, FileSlice, ManagedDirectory, OwnedBytes, RamDirectory, TerminatingWrite as _, WatchCallback, WatchHandle,
    WritePtr,
};
use tantivy::schema::Schema;
use tantivy::{HasLen, Index, IndexReader, ReloadPolicy, Searcher};

/// Returns a searcher on the segments of `searcher`, in the same order. `live` has a bit for each document of each segment.
pub(super) fn reopen(searcher: &Searcher, views: &[Arc<SegmentView>], live: &[Vec<u64>], schema: &Schema) -> tantivy::Result<Searcher> {
    let memory = RamDirectory::create();
    let managed = ManagedDirectory::wrap(Box::new(memory.clone()))?;
    // tantivy expects a footer at the end of every file. An empty file consists of just that footer.
    managed.open_write(Path::new("footer"))?.terminate()?;
    let footer = OwnedBytes::new(memory.atomic_read(Path::new("footer"))?);
    let (mut files, mut segments) = (HashMap::new(), Vec::new());
    for ((segment, view), words) in searcher.segment_readers().iter().zip(views).zip(live) {
        let stem = segment.segment_id().uuid_string();
        for (extension, body) in view.files.iter() {
            let file: Arc<dyn FileHandle> = Arc::new(WithFooter { body: body.clone(), footer: footer.clone() });
            files.insert(PathBuf::from(format!("{stem}.{extension}")), file);
        }
        let deleted = segment.max_doc().saturating_sub(words.iter().map(|word| word.count_ones()).sum());
        if deleted > 0 {
            let mut file = managed.open_write(Path::new(&format!("{stem}.0.del")))?;
            file.write_all(&segment.max_doc().to_le_bytes())?;
            words.iter().try_for_each(|word| file.write_all(&word.to_le_bytes()))?;
            file.terminate()?;
        }
        let deletes = (deleted > 0).then(|| json!({"num_deleted_docs": deleted, "opstamp": 0}));
        segments.push(json!({"segment_id": segment.segment_id(), "max_doc": segment.max_doc(), "deletes": deletes}));
    }
    let meta = json!({"index_settings": searcher.index().settings(), "segments": segments, "schema": schema, "opstamp": 0});
    memory.atomic_write(Path::new("meta.json"), meta.to_string().as_bytes())?;
    let mut index = Index::open(Overlay { files: Arc::new(files), memory })?;
    index.set_tokenizers(searcher.index().tokenizers().clone());
    index.set_fast_field_tokenizers(searcher.index().fast_field_tokenizer().clone());
    let builder = index.reader_builder().reload_policy(ReloadPolicy::Manual).doc_store_cache_num_blocks(STORED_BLOCKS_CACHED);
    let reader: IndexReader = builder.try_into()?;
    Ok(reader.searcher())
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

/// A directory in memory, with the files of segments laid over it.
#[derive(Clone, Debug)]
struct Overlay {
    files: Arc<HashMap<PathBuf, Arc<dyn FileHandle>>>,
    memory: RamDirectory,
}

impl Directory for Overlay {
    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        self.files.get(path).cloned().map_or_else(|| self.memory.get_file_handle(path), Ok)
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
