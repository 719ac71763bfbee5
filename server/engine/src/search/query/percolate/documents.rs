//! The documents of a `percolate` query, in an index of their own.

use crate::search::query::{Query, QueryContext, without_nested};
use crate::search::{Resolved, index_error};
use crate::shard::ShardSearcher;
use crate::shard::columns::{NumberColumn, seq_no_of};
use crate::shard::schema::ShardSchema;
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::mapping::{DocumentLimits, MappingRules, ParseMode};
use tandem_common::settings::catalogue::PERCOLATE_UNMAPPED_AS_TEXT;
use tandem_common::{Result, Settings};
use tantivy::query::EnableScoring;
use tantivy::{DocSet as _, Score, TERMINATED};

pub(super) struct Documents {
    /// By slot.
    pub(super) sources: Vec<Bytes>,
    pub(super) index: ShardSearcher,
    slots: Option<Arc<NumberColumn>>,
    settings: Settings,
    now_millis: i64,
    clauses_max: usize,
    resolved: Arc<Resolved>,
}

impl Documents {
    pub(super) fn index(context: &QueryContext<'_>, sources: Vec<Bytes>) -> Result<Self> {
        let (shard, settings) = (context.shard, context.settings);
        let (mut schema, limits) = (Arc::clone(&shard.schema), DocumentLimits::from_settings(settings));
        for source in &sources {
            let parsed = schema.mapping().parse_document_within(ShardSearcher::TEMPORARY_ID, source, ParseMode::Strict, limits)?;
            if let Some(update) = parsed.dynamic_update.filter(|_| PERCOLATE_UNMAPPED_AS_TEXT.get(settings)) {
                let mapping = schema.mapping().merge(&only_texts(update), &MappingRules::from_settings(settings))?;
                schema = Arc::new(ShardSchema::derive(Arc::new(mapping), Some(schema.tantivy())));
            }
        }
        let index = ShardSearcher::in_memory(shard.shard.clone(), schema, Arc::clone(&shard.analysis), &sources)?;
        let slots = index.views()[0].numbers(index.searcher.segment_reader(0), "_seq_no")?;
        // Leave out the dfs statistics: they describe the index of the stored queries, not these documents.
        let resolved = Arc::new(Resolved { scripts: context.resolved.scripts.clone(), ..Resolved::default() });
        Ok(Documents {
            sources,
            index,
            slots,
            settings: settings.clone(),
            now_millis: context.now_millis,
            clauses_max: context.clauses_max,
            resolved,
        })
    }

    /// A context for one stored query.
    pub(super) fn context(&self) -> QueryContext<'_> {
        QueryContext {
            clauses_max: self.clauses_max,
            resolved: Arc::clone(&self.resolved),
            ..QueryContext::new(&self.index, &self.settings, self.now_millis)
        }
    }

    /// The slots of the documents that a query matches, ascending, with their scores.
    pub(super) fn search(&self, query: &Query) -> Result<Vec<(usize, Score)>> {
        let (context, searcher) = (self.context(), &self.index.searcher);
        let weight = without_nested(&context, query.build_on_shard(&context)?).weight(EnableScoring::enabled_from_searcher(searcher));
        let mut scorer = weight.and_then(|weight| weight.scorer(searcher.segment_reader(0), 1.0)).map_err(index_error)?;
        let mut found = Vec::new();
        while scorer.doc() != TERMINATED {
            found.push((seq_no_of(self.slots.as_deref(), scorer.doc()) as usize, scorer.score()));
            scorer.advance();
        }
        context.failure.check().map(|()| found)
    }
}

/// Keeps the text fields of a dynamic mapping update.
fn only_texts(mut update: serde_json::Value) -> serde_json::Value {
    if let Some(fields) = update["properties"].as_object_mut() {
        fields.retain(|_, field| field["type"] == "text");
    }
    update
}
