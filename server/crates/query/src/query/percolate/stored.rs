//! The parsed queries of one segment, cached with an index of the terms that they need.

use super::MemoryIndex;
use super::condition::{Condition, Contents, TermKey};
use crate::query::Query;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::json::parse_tree;
use tandem_common::settings::catalogue::QUERY_DEFAULT_FIELD;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::unpack_query;
use tantivy::{DocId, SegmentReader};

/// The estimated memory of a parsed query, per `u64` of its stored form.
const BYTES_PER_WORD: usize = 96;

/// The cache key of a segment's [`StoredQueries`].
#[derive(PartialEq, Eq, Hash)]
struct QueriesIn {
    path: String,
    mapping_version: Option<u64>,
    default_fields: Vec<String>,
}

pub(super) fn parse_stored(words: impl Iterator<Item = u64>) -> Result<Query> {
    Query::parse_at(&parse_tree(&unpack_query(words))?, 0)
}

pub(super) struct StoredQuery {
    /// The documents that store this query.
    pub(super) docs: Vec<DocId>,
    pub(super) query: Query,
    condition: Condition,
}

#[derive(Default)]
pub(super) struct StoredQueries {
    /// Each distinct query once.
    queries: Vec<StoredQuery>,
    /// Sorted pairs of a needed term and a position in `queries`.
    by_term: Vec<(TermKey, usize)>,
    /// The positions of the queries that need no term.
    termless: Vec<usize>,
    bytes: usize,
}

impl StoredQueries {
    /// Returns the stored queries of a segment. Their conditions are built with the mapping of
    /// `documents`.
    pub(super) fn of(
        shard: &ShardSearcher,
        segment: &SegmentReader,
        path: &str,
        documents: &MemoryIndex,
    ) -> Result<Arc<Self>> {
        let view = shard.view(segment);
        // Fields that were mapped dynamically for these documents may differ next time, so no
        // cached condition may rely on them.
        let mapping_version = Arc::ptr_eq(&shard.schema, &documents.index.schema)
            .then_some(shard.schema.mapping().version);
        let read = || {
            let mut stored = StoredQueries::default();
            let Some(column) = view.numbers(segment, path)? else {
                return Ok(stored);
            };
            let mut positions: HashMap<Vec<u64>, usize> = HashMap::new();
            for doc in (0..segment.max_doc()).filter(|doc| column.count(*doc) > 0) {
                let position = *positions
                    .entry(column.values(doc).collect())
                    .or_insert(stored.queries.len());
                if position == stored.queries.len() {
                    let query = parse_stored(column.values(doc))?;
                    let condition = mapping_version.map_or(Condition::Always, |_| {
                        Condition::of(&query, &documents.context())
                    });
                    stored.push(StoredQuery {
                        docs: Vec::new(),
                        query,
                        condition,
                    });
                    stored.bytes +=
                        size_of::<StoredQuery>() + column.count(doc) as usize * BYTES_PER_WORD;
                }
                stored.queries[position].docs.push(doc);
                stored.bytes += size_of::<DocId>();
            }
            stored.by_term.sort_unstable();
            Ok(stored)
        };
        let default_fields = QUERY_DEFAULT_FIELD.get(documents.context().settings);
        view.derived.get(
            QueriesIn {
                path: path.to_owned(),
                mapping_version,
                default_fields,
            },
            |stored: &Self| stored.bytes,
            read,
        )
    }

    fn push(&mut self, query: StoredQuery) {
        let position = self.queries.len();
        match query.condition.needed_terms() {
            Some(terms) => self
                .by_term
                .extend(terms.into_iter().map(|(key, _)| (key, position))),
            None => self.termless.push(position),
        }
        self.queries.push(query);
    }

    /// The queries that may match.
    pub(super) fn candidates(&self, contents: &Contents) -> impl Iterator<Item = &StoredQuery> {
        let mut positions = self.termless.clone();
        for key in &contents.terms {
            let from = self.by_term.partition_point(|(known, _)| known < key);
            positions.extend(
                self.by_term[from..]
                    .iter()
                    .take_while(|(known, _)| known == key)
                    .map(|(_, position)| *position),
            );
        }
        positions.retain(|position| self.queries[*position].condition.holds(contents));
        positions.sort_unstable();
        positions.dedup();
        positions
            .into_iter()
            .map(|position| &self.queries[position])
    }
}
