//! The tantivy query of `percolate`. It runs a segment's candidate queries once, when the segment
//! is first searched.

use super::MemoryIndex;
use super::condition::Contents;
use super::stored::StoredQueries;
use crate::failure::Failure;
use crate::query::listed::{Listed, ListedScorer};
use crate::query::{Built, QueryContext};
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tantivy::index::SegmentId;
use tantivy::query::{EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight};
use tantivy::{DocId, Score, SegmentReader, TantivyError};

#[derive(Clone)]
pub(super) struct MatchingQueries(Arc<Percolation>);

struct Percolation {
    shard: ShardSearcher,
    path: Arc<str>,
    documents: MemoryIndex,
    contents: Contents,
    found: HashMap<SegmentId, OnceLock<Listed>>,
    failure: Failure,
}

impl std::fmt::Debug for MatchingQueries {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "PercolateQuery{{field={}}}", self.0.path)
    }
}

impl MatchingQueries {
    pub(super) fn of(
        context: &QueryContext<'_>,
        path: Arc<str>,
        documents: MemoryIndex,
    ) -> Result<Built> {
        let shard = context.shard.clone();
        let contents = Contents::of(&documents.index)?;
        let found = shard
            .searcher
            .segment_readers()
            .iter()
            .map(|segment| (segment.segment_id(), OnceLock::new()))
            .collect();
        Ok(Box::new(MatchingQueries(Arc::new(Percolation {
            shard,
            path,
            documents,
            contents,
            found,
            failure: context.failure.clone(),
        }))))
    }
}

impl Percolation {
    fn matches(&self, segment: &SegmentReader) -> Listed {
        let run = || {
            self.run(segment)
                .map_err(|error| self.failure.record(error))
                .unwrap_or_default()
        };
        self.found
            .get(&segment.segment_id())
            .map_or_else(run, |found| Arc::clone(found.get_or_init(run)))
    }

    fn run(&self, segment: &SegmentReader) -> Result<Listed> {
        let stored = StoredQueries::of(&self.shard, segment, &self.path, &self.documents)?;
        let mut matches = Vec::new();
        for candidate in stored.candidates(&self.contents) {
            let mut live = candidate
                .docs
                .iter()
                .filter(|doc| !segment.is_deleted(**doc))
                .peekable();
            if live.peek().is_some()
                && let Some(best) = self
                    .documents
                    .search(&|context| candidate.query.build_on_shard(context))?
                    .into_iter()
                    .map(|(_, score)| score)
                    .reduce(Score::max)
            {
                matches.extend(live.map(|doc| (*doc, best)));
            }
        }
        matches.sort_unstable_by_key(|(doc, _)| *doc);
        Ok(matches.into())
    }
}

impl IndexQuery for MatchingQueries {
    fn weight(&self, _: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }
}

impl Weight for MatchingQueries {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        Ok(ListedScorer::boxed(self.0.matches(segment), boost))
    }

    fn explain(&self, segment: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        let found = self
            .0
            .matches(segment)
            .iter()
            .find(|(known, _)| *known == doc)
            .map(|(_, score)| Explanation::new("PercolateQuery", *score));
        found.ok_or_else(|| {
            TantivyError::InvalidArgument(format!("Document #({doc}) does not match"))
        })
    }
}
