//! A searchable index of a few documents that belong to no shard, such as those that are percolated.

use super::{DocumentMeta, ShardSchema};
use crate::analysis::AnalyzerRegistry;
use crate::shard::ShardSearcher;
use crate::shard::index_document::IndexDocument;
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::mapping::ParseMode;
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, ShardId};
use tantivy::directory::RamDirectory;
use tantivy::store::Compressor;
use tantivy::tokenizer::TokenizerManager;
use tantivy::{Index, IndexSettings, ReloadPolicy, TantivyError};

/// Sizes the writer's first hash table. It is no limit.
const WRITER_BYTES: usize = 64 << 10;

impl ShardSearcher {
    /// The id of every document in memory.
    pub(crate) const TEMPORARY_ID: &'static str = "_temp_id";

    /// Indexes documents into one segment, with their positions in `sources` as sequence numbers. Unmapped fields, values that do not
    /// fit, and vectors are left out.
    ///
    /// # Errors
    /// The index cannot be written.
    pub fn in_memory(shard: ShardId, schema: Arc<ShardSchema>, analysis: Arc<AnalyzerRegistry>, sources: &[Bytes]) -> Result<Self> {
        let failed = |error: TantivyError| Error::internal(format!("cannot index documents in memory: {error}"));
        let mapping = schema.mapping();
        let tokenizers = TokenizerManager::default();
        analysis.register(&tokenizers);
        analysis.register_search_as_you_type(mapping, &tokenizers);
        let settings =
            IndexSettings { docstore_compression: Compressor::None, docstore_compress_dedicated_thread: false, ..IndexSettings::default() };
        let mut writer = Index::builder()
            .schema(schema.tantivy().clone())
            .settings(settings)
            .tokenizers(tokenizers.clone())
            .fast_field_tokenizers(tokenizers.clone())
            .single_segment_index_writer::<IndexDocument>(RamDirectory::create(), WRITER_BYTES)
            .map_err(failed)?;
        for (slot, source) in (0..).zip(sources) {
            let id = Self::TEMPORARY_ID;
            let mut parsed = mapping.parse_document(id, source, ParseMode::Replay(mapping.version))?;
            schema.analyze_values(&mut parsed, &tokenizers, &analysis);
            let meta = DocumentMeta { id, routing: None, seq_no: SeqNo(slot), op_term: PrimaryTerm(1), version: 1, source: source.clone() };
            schema.documents(parsed, meta).into_iter().try_for_each(|document| writer.add_document(document)).map_err(failed)?;
        }
        let reader =
            writer.finalize().and_then(|index| index.reader_builder().reload_policy(ReloadPolicy::Manual).try_into()).map_err(failed)?;
        Ok(ShardSearcher::new(
            shard,
            reader.searcher(),
            schema,
            SeqNo(sources.len() as i64 - 1),
            (analysis, Arc::default(), Arc::default()),
        ))
    }
}
