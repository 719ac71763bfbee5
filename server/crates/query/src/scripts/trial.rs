//! Runs a script on a document that is not in the index.

use super::ShardScript;
use crate::query::{QueryContext, without_nested};
use crate::{SearchSource, index_error};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::{Result, Settings};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{DocumentLimits, ParseMode};
use tandem_script::{Script, contexts};
use tantivy::query::EnableScoring;
use tantivy::{DocSet as _, Score, TERMINATED};

/// A filter or score script with the document to try it on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ScriptTrial {
    /// The script.
    pub script: Script,
    /// Whether it runs as a filter rather than as a score script.
    pub is_filter: bool,
    /// The source of the document.
    pub document: String,
    /// Its query, if it has one, yields `_score`.
    pub search: SearchSource,
}

impl ScriptTrial {
    /// Indexes the document in memory with the shard's mapping, and returns the script's result.
    ///
    /// # Errors
    /// The document does not fit the mapping, or the query or the script fails.
    pub fn evaluate(self, shard: &ShardSearcher, settings: &Settings) -> Result<Value> {
        let source = Bytes::from(self.document);
        let limits = DocumentLimits::from_settings(settings);
        shard.schema.mapping().parse_document_within(
            ShardSearcher::TEMPORARY_ID,
            &source,
            ParseMode::Strict,
            limits,
        )?;
        let index = ShardSearcher::in_memory(
            shard.shard.clone(),
            Arc::clone(&shard.schema),
            Arc::clone(&shard.analysis),
            &[source],
        )?;
        let context = QueryContext::of(&index, settings, clock::wall_millis(), &self.search);
        let segment = index.searcher.segment_reader(0);
        // Nested documents precede their root.
        let root = segment.max_doc() - 1;
        let open = |kind| {
            ShardScript::compile(&context, &self.script, kind).map(|script| script.open(segment))
        };
        if self.is_filter {
            return open(&contexts::FILTER)?.test(root).map(Value::from);
        }
        open(&contexts::SCORE)?
            .number(root, score(&context, &self.search)?)
            .map(Value::from)
    }
}

/// The score of the only root document; 0 without a query or a match.
fn score(context: &QueryContext<'_>, search: &SearchSource) -> Result<Score> {
    let Some(query) = &search.query else {
        return Ok(0.0);
    };
    let searcher = &context.shard.searcher;
    let weight = without_nested(context, query.build_on_shard(context)?)
        .weight(EnableScoring::enabled_from_searcher(searcher));
    let mut scorer = weight
        .and_then(|weight| weight.scorer(searcher.segment_reader(0), 1.0))
        .map_err(index_error)?;
    let score = if scorer.doc() == TERMINATED {
        0.0
    } else {
        scorer.score()
    };
    context.failure.check().map(|()| score)
}
