//! Indexes the documents of a `percolate` query.

use crate::query::{MemoryIndex, QueryContext};
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::settings::catalogue::PERCOLATE_UNMAPPED_AS_TEXT;
use tandem_index::schema::ShardSchema;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{DocumentLimits, MappingRules, ParseMode};

pub(super) fn index(context: &QueryContext<'_>, sources: Vec<Bytes>) -> Result<MemoryIndex> {
    let settings = context.settings;
    let mut schema = Arc::clone(&context.shard.schema);
    let limits = DocumentLimits::from_settings(settings);
    for source in &sources {
        let parsed = schema.mapping().parse_document_within(
            ShardSearcher::TEMPORARY_ID,
            source,
            ParseMode::Strict,
            limits,
        )?;
        if let Some(update) = parsed.dynamic_update
            && PERCOLATE_UNMAPPED_AS_TEXT.get(settings)
        {
            let mapping = schema
                .mapping()
                .merge(&only_texts(update), &MappingRules::from_settings(settings))?;
            schema = Arc::new(ShardSchema::derive(
                Arc::new(mapping),
                Some(schema.tantivy()),
            ));
        }
    }
    MemoryIndex::new(context, schema, sources)
}

/// Keeps the text fields of a dynamic mapping update.
fn only_texts(mut update: serde_json::Value) -> serde_json::Value {
    if let Some(fields) = update["properties"].as_object_mut() {
        fields.retain(|_, field| field["type"] == "text");
    }
    update
}
