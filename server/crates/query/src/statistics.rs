//! The dfs phase: statistics of several shards, so that all of them score alike.
//!
//! A query passes each statistic of its shard through its context while it is built. In the dfs
//! phase the context records them; in the later phases it replaces them by the sums over all
//! shards.

use super::query::QueryContext;
use super::source::SearchSource;
use crate::term_lookups::TermLookups;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use tandem_common::{Result, Settings};
use tandem_index::searcher::ShardSearcher;
use tantivy::Term;
use tantivy::schema::{Field, Schema};

/// The statistics that `dfs_query_then_fetch` scores with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Statistics {
    fields: BTreeMap<String, FieldCounts>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct FieldCounts {
    all: Counts,
    terms: BTreeMap<String, Counts>,
}

/// The frequency counts of one term, or of all terms of a field together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub(crate) documents: u64,
    /// For a term, 0 unless the similarity needs it.
    pub(crate) occurrences: u64,
}

impl Counts {
    fn merge(&mut self, other: Counts, by: fn(u64, u64) -> u64) {
        *self = Counts {
            documents: by(self.documents, other.documents),
            occurrences: by(self.occurrences, other.occurrences),
        };
    }
}

impl Statistics {
    /// Adds the statistics of another shard.
    pub fn add(&mut self, other: Statistics) {
        for (name, counts) in other.fields {
            let sum = self.fields.entry(name).or_default();
            sum.all.merge(counts.all, u64::saturating_add);
            counts.terms.into_iter().for_each(|(term, counts)| {
                sum.terms
                    .entry(term)
                    .or_default()
                    .merge(counts, u64::saturating_add)
            });
        }
    }

    pub(crate) fn term(&self, schema: &Schema, term: &Term) -> Option<Counts> {
        self.fields
            .get(schema.get_field_name(term.field()))?
            .terms
            .get(&*key_of(term))
            .copied()
    }
}

/// Only text and booleans are scored, and the bytes of both are valid UTF-8.
fn key_of(term: &Term) -> Cow<'_, str> {
    String::from_utf8_lossy(term.serialized_value_bytes())
}

/// Collects the statistics that a search would be scored with on one shard.
///
/// # Errors
/// The query does not fit the mapping.
pub fn dfs_phase(
    shard: &ShardSearcher,
    source: &SearchSource,
    now_millis: i64,
    settings: &Settings,
) -> Result<Statistics> {
    let _lookups = TermLookups::begin(shard);
    let collected = Rc::new(RefCell::new(Statistics::default()));
    let mut failure = None;
    source.visit_queries(&mut |query| {
        let context = QueryContext {
            collected: Some(Rc::clone(&collected)),
            ..QueryContext::of(shard, settings, now_millis, source)
        };
        if failure.is_none() {
            failure = query.build_on_shard(&context).err();
        }
    });
    failure.map_or_else(|| Ok(collected.take()), Err)
}

impl QueryContext<'_> {
    /// Returns the counts that a field is scored with, given those on this shard.
    pub(crate) fn shared_field_counts(&self, field: Field, local: Counts) -> Counts {
        let name = self.shard.searcher.schema().get_field_name(field);
        if let Some(collected) = &self.collected {
            collected
                .borrow_mut()
                .fields
                .entry(name.to_owned())
                .or_default()
                .all
                .merge(local, u64::max);
        }
        self.resolved
            .statistics
            .as_ref()
            .and_then(|sums| sums.fields.get(name))
            .map_or(local, |field| field.all)
    }

    /// Returns the counts that a term is scored with, given those on this shard.
    pub(crate) fn shared_term_counts(&self, term: &Term, local: Counts) -> Counts {
        let schema = self.shard.searcher.schema();
        if let Some(collected) = &self.collected {
            let mut collected = collected.borrow_mut();
            let field = collected
                .fields
                .entry(schema.get_field_name(term.field()).to_owned())
                .or_default();
            field
                .terms
                .entry(key_of(term).into_owned())
                .or_default()
                .merge(local, u64::max);
        }
        self.resolved
            .statistics
            .as_ref()
            .and_then(|sums| sums.term(schema, term))
            .unwrap_or(local)
    }
}
