//! A few documents in an index of their own, to run queries on.

use super::{Built, QueryContext, without_nested};
use crate::{Resolved, index_error};
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::{Result, Settings, budget};
use tandem_index::columns::{NumberColumn, seq_no_of};
use tandem_index::schema::ShardSchema;
use tandem_index::searcher::ShardSearcher;
use tantivy::query::EnableScoring;
use tantivy::{DocSet as _, Score, TERMINATED};

pub(crate) struct MemoryIndex {
    /// By slot.
    pub(super) sources: Vec<Bytes>,
    pub(crate) index: ShardSearcher,
    slots: Option<Arc<NumberColumn>>,
    settings: Settings,
    now_millis: i64,
    clauses_max: usize,
    resolved: Arc<Resolved>,
}

impl MemoryIndex {
    /// Indexes `sources` with the analyzers of the context's shard.
    pub(crate) fn new(
        context: &QueryContext<'_>,
        schema: Arc<ShardSchema>,
        sources: Vec<Bytes>,
    ) -> Result<Self> {
        let index = ShardSearcher::in_memory(
            context.shard.shard.clone(),
            schema,
            Arc::clone(&context.shard.analysis),
            &sources,
        )?;
        let slots = index.views()[0].numbers(index.searcher.segment_reader(0), "_seq_no")?;
        // Leave out the dfs statistics: they describe the shards of the search, not these
        // documents.
        let resolved = Arc::new(Resolved {
            scripts: context.resolved.scripts.clone(),
            ..Resolved::default()
        });
        let settings = context.settings.clone();
        let now_millis = context.now_millis;
        let clauses_max = context.clauses_max;
        Ok(MemoryIndex {
            sources,
            index,
            slots,
            settings,
            now_millis,
            clauses_max,
            resolved,
        })
    }

    /// A context for one query.
    pub(crate) fn context(&self) -> QueryContext<'_> {
        QueryContext {
            clauses_max: self.clauses_max,
            resolved: Arc::clone(&self.resolved),
            ..QueryContext::new(&self.index, &self.settings, self.now_millis)
        }
    }

    /// The slots of the documents that a query matches, ascending, with their scores.
    pub(super) fn search(
        &self,
        build: &dyn Fn(&QueryContext<'_>) -> Result<Built>,
    ) -> Result<Vec<(usize, Score)>> {
        budget::spend(64);
        let context = self.context();
        let searcher = &self.index.searcher;
        let weight = without_nested(&context, build(&context)?)
            .weight(EnableScoring::enabled_from_searcher(searcher));
        let mut scorer = weight
            .and_then(|weight| weight.scorer(searcher.segment_reader(0), 1.0))
            .map_err(index_error)?;
        let mut found = Vec::new();
        while scorer.doc() != TERMINATED {
            found.push((
                seq_no_of(self.slots.as_deref(), scorer.doc()) as usize,
                scorer.score(),
            ));
            budget::tick();
            scorer.advance();
        }
        context.failure.check().map(|()| found)
    }
}
