//! The position of a scroll in one shard.
//!
//! A query costs nearly the same for one page as for several, and with many shards a page uses only
//! a few of each shard's top docs. So the cursor keeps the unused ones, and asks for more with each
//! query.

use std::sync::Arc;
use tandem_query::{QueryResult, ScrollCursor, SearchSource, TopDoc, TrackTotalHits};

/// The maximum number of top docs that are kept beyond one page.
const READ_AHEAD_MAX: usize = 4_096;

pub(super) struct Cursor {
    pub(super) source: Arc<SearchSource>,
    pub(super) now_millis: i64,
    /// The totals of the first page, which every later page repeats.
    totals: QueryResult,
    /// The last top doc that was fetched.
    after: Option<TopDoc>,
    /// The top docs that follow it.
    ahead: Vec<TopDoc>,
    /// Whether nothing follows `ahead`.
    is_exhausted: bool,
    /// The size of the last query.
    batch: usize,
}

impl Cursor {
    pub(super) fn new(source: Arc<SearchSource>, now_millis: i64, first: &QueryResult) -> Self {
        let QueryResult {
            total,
            max_score,
            terminated_early,
            ..
        } = *first;
        let totals = QueryResult {
            total,
            max_score,
            terminated_early,
            best_value: first.best_value.clone(),
            ..QueryResult::nothing()
        };
        let mut cursor = Self {
            source: Arc::clone(&source),
            now_millis,
            totals,
            after: None,
            ahead: Vec::new(),
            is_exhausted: false,
            batch: 0,
        };
        cursor.fill(&source, first);
        cursor
    }

    /// Returns the query to run before the next page, if one is needed. `window` is
    /// `index.max_result_window`.
    pub(super) fn next_query(&self, window: usize) -> Option<SearchSource> {
        let size = self.source.size();
        (self.ahead.len() < size && !self.is_exhausted).then(|| SearchSource {
            size: Some(
                (self.batch * 4)
                    .min(size + READ_AHEAD_MAX)
                    .min(window)
                    .max(size),
            ),
            scroll: Some(ScrollCursor {
                after: self.after.clone(),
            }),
            track_total_hits: Some(TrackTotalHits::Off),
            aggregations: None,
            suggest: Vec::new(),
            awaited: None,
            profile: false,
            ..SearchSource::clone(&self.source)
        })
    }

    /// Stores the result of a query, unless a concurrent request has moved the cursor since.
    pub(super) fn fill(&mut self, query: &SearchSource, result: &QueryResult) {
        if query
            .scroll
            .as_ref()
            .and_then(|scroll| scroll.after.as_ref())
            .map(address)
            == self.after.as_ref().map(address)
        {
            self.batch = query.size();
            self.is_exhausted = result.top_docs.len() < self.batch && !result.timed_out;
            self.totals.timed_out = result.timed_out;
            self.ahead.clone_from(&result.top_docs);
        }
    }

    /// Returns this shard's candidates for the next page.
    pub(super) fn page(&self) -> QueryResult {
        QueryResult {
            top_docs: self
                .ahead
                .iter()
                .take(self.source.size())
                .cloned()
                .collect(),
            ..self.totals.clone()
        }
    }

    /// Moves past `last`. Idempotent.
    pub(super) fn advance(&mut self, last: &TopDoc) {
        if let Some(position) = self
            .ahead
            .iter()
            .position(|top_doc| address(top_doc) == address(last))
        {
            self.after = self.ahead.drain(..=position).next_back();
        }
    }
}

fn address(top_doc: &TopDoc) -> (u32, u32) {
    (top_doc.segment, top_doc.doc)
}
