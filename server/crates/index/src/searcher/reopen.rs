//! Reopens the segments of a searcher with different live documents and a different schema.
//!
//! tantivy builds a searcher only from a directory. The directory here serves the segments' own
//! files from memory, together with a commit and delete files that exist only in memory.

use super::STORED_BLOCKS_CACHED;
use crate::columns::SegmentView;
use crate::overlay::Overlay;
use serde_json::json;
use std::io::Write as _;
use std::path::Path;
use std::sync::Arc;
use tantivy::directory::{Directory as _, ManagedDirectory, RamDirectory, TerminatingWrite as _};
use tantivy::schema::Schema;
use tantivy::{Index, IndexReader, ReloadPolicy, Searcher};

/// Returns a searcher on the segments of `searcher`, in the same order. `live` has a bit for each
/// document of each segment.
pub(super) fn reopen(
    searcher: &Searcher,
    views: &[Arc<SegmentView>],
    live: &[Vec<u64>],
    schema: &Schema,
) -> tantivy::Result<Searcher> {
    let memory = RamDirectory::create();
    let managed = ManagedDirectory::wrap(Box::new(memory.clone()))?;
    let mut files = Vec::new();
    let mut segments = Vec::new();
    for ((segment, view), words) in searcher.segment_readers().iter().zip(views).zip(live) {
        let stem = segment.segment_id().uuid_string();
        files.extend(
            view.files
                .iter()
                .map(|(extension, body)| (segment.segment_id(), extension, body.clone())),
        );
        let deleted = segment
            .max_doc()
            .saturating_sub(words.iter().map(|word| word.count_ones()).sum());
        if deleted > 0 {
            let mut file = managed.open_write(Path::new(&format!("{stem}.0.del")))?;
            file.write_all(&segment.max_doc().to_le_bytes())?;
            words
                .iter()
                .try_for_each(|word| file.write_all(&word.to_le_bytes()))?;
            file.terminate()?;
        }
        let deletes = (deleted > 0).then(|| json!({"num_deleted_docs": deleted, "opstamp": 0}));
        segments.push(json!({"segment_id": segment.segment_id(), "max_doc": segment.max_doc(), "deletes": deletes}));
    }
    let meta = json!({"index_settings": searcher.index().settings(), "segments": segments, "schema": schema, "opstamp": 0});
    memory.atomic_write(Path::new("meta.json"), meta.to_string().as_bytes())?;
    let mut index = Index::open(Overlay::new(memory, files.into_iter())?)?;
    index.set_tokenizers(searcher.index().tokenizers().clone());
    index.set_fast_field_tokenizers(searcher.index().fast_field_tokenizer().clone());
    let builder = index
        .reader_builder()
        .reload_policy(ReloadPolicy::Manual)
        .doc_store_cache_num_blocks(STORED_BLOCKS_CACHED);
    let reader: IndexReader = builder.try_into()?;
    Ok(reader.searcher())
}
