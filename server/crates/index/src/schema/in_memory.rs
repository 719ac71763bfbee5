//! A searchable index of a few documents that belong to no shard, such as those that are
//! percolated.

use super::{DocumentMeta, ShardSchema};
use crate::searcher::ShardSearcher;
use crate::segment_writer::SegmentWriter;
use bytes::Bytes;
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, ShardId};
use tandem_mapping::ParseMode;
use tantivy::store::Compressor;
use tantivy::tokenizer::TokenizerManager;
use tantivy::{
    Directory as _, Index, IndexMeta, IndexReader, IndexSettings, ReloadPolicy, TantivyError,
};

impl ShardSearcher {
    /// The id of every document in memory.
    pub const TEMPORARY_ID: &'static str = "_temp_id";

    /// Indexes documents into one segment, with their positions in `sources` as sequence numbers.
    /// Unmapped fields, values that do not fit, and vectors are left out.
    ///
    /// # Errors
    /// The index cannot be written.
    pub fn in_memory(
        shard: ShardId,
        schema: Arc<ShardSchema>,
        analysis: Arc<AnalyzerRegistry>,
        sources: &[Bytes],
    ) -> Result<Self> {
        let failed = |error: TantivyError| {
            Error::internal(format!("cannot index documents in memory: {error}"))
        };
        let mapping = schema.mapping();
        let tokenizers = TokenizerManager::default();
        analysis.register(&tokenizers);
        analysis.register_for_mapping(mapping, &tokenizers)?;
        let settings = IndexSettings {
            docstore_compression: Compressor::None,
            docstore_compress_dedicated_thread: false,
            ..IndexSettings::default()
        };
        let index = Index::builder()
            .schema(schema.tantivy().clone())
            .settings(settings)
            .tokenizers(tokenizers.clone())
            .fast_field_tokenizers(tokenizers.clone())
            .create_in_ram()
            .map_err(failed)?;
        let mut writer = SegmentWriter::begin(index.new_segment()).map_err(failed)?;
        for (slot, source) in (0..).zip(sources) {
            let id = Self::TEMPORARY_ID;
            let mut parsed =
                mapping.parse_document(id, source, ParseMode::Replay(mapping.version))?;
            schema.analyze_values(&mut parsed, &tokenizers, &analysis);
            let meta = DocumentMeta {
                id,
                routing: None,
                seq_no: SeqNo(slot),
                op_term: PrimaryTerm(1),
                version: 1,
                source: source.clone(),
            };
            for mut document in schema.documents(parsed, meta) {
                // Nothing looks the id up, and the term dictionary of each field takes a megabyte
                // to build.
                document.remove(schema.id());
                writer.add(&document).map_err(failed)?;
            }
        }
        let reader = commit(&index, writer).map_err(failed)?;
        Ok(ShardSearcher::new(
            shard,
            reader.searcher(),
            schema,
            SeqNo(sources.len() as i64 - 1),
            (analysis, Arc::default()),
        ))
    }
}

/// Makes the written segment the only one of `index`.
fn commit(index: &Index, writer: SegmentWriter) -> tantivy::Result<IndexReader> {
    let max_doc = writer.max_doc();
    let segments = vec![writer.finish()?.with_max_doc(max_doc).meta().clone()];
    let meta = IndexMeta {
        segments,
        index_settings: index.settings().clone(),
        ..IndexMeta::with_schema(index.schema())
    };
    index
        .directory()
        .atomic_write("meta.json".as_ref(), &serde_json::to_vec(&meta)?)?;
    index
        .reader_builder()
        .reload_policy(ReloadPolicy::Manual)
        .try_into()
}
