//! `collapse` on one shard: the best document of each of the best groups.
//!
//! A group that is among the best of the shard is also among the best in the segment of its best
//! document. So each segment keeps only as many groups as the page needs.

use super::TopDoc;
use super::search::Search;
use crate::fetch::{DocValueField, segment_of};
use crate::filter::SegmentContext;
use crate::query::QueryContext;
use crate::source::Collapse;
use crate::top_docs::collect::{Candidate, SegmentCollector};
use foldhash::{HashMap, HashSet};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_index::columns::NumberColumn;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::FieldType;
use tantivy::DocId;
use tantivy::columnar::Cardinality;

/// When ranking by score, a first pass looks for the groups in this many top docs per requested
/// group. That pass need not visit every match.
const OVERSAMPLING: usize = 10;

/// The resolved field of `collapse`.
pub(super) struct CollapseField<'s> {
    shard: &'s ShardSearcher,
    path: &'s str,
    values: DocValueField<'s>,
}

impl<'s> CollapseField<'s> {
    pub(super) fn resolve(context: &QueryContext<'s>, collapse: &'s Collapse) -> Result<Self> {
        let shard = context.shard;
        let field = &collapse.field;
        let is_accepted = |field_type: FieldType| {
            field_type == FieldType::Keyword
                || (field_type.is_number() && field_type != FieldType::ScaledFloat)
        };
        Err(Error::illegal_argument(
            match shard.schema.mapping().field(field).map(|(_, leaf)| leaf) {
                None => format!("no mapping found for `{field}` in order to collapse on"),
                Some(leaf) if !is_accepted(leaf.field_type) => {
                    format!(
                        "unknown type for collapse field `{field}`, only keywords and numbers are accepted"
                    )
                }
                Some(leaf) if !leaf.options().doc_values => {
                    format!("cannot collapse on field `{field}` without `doc_values`")
                }
                Some(leaf) if !leaf.options().index && !collapse.inner_hits.is_empty() => {
                    format!(
                        "cannot expand `inner_hits` for collapse field `{field}`, only indexed field can retrieve `inner_hits`"
                    )
                }
                Some(leaf) => {
                    return Ok(CollapseField {
                        shard,
                        path: &leaf.path,
                        values: DocValueField::resolve(shard, field, None)?,
                    });
                }
            },
        ))
    }

    /// Returns the best document and the value of each of the best `limit` groups, best first.
    pub(super) fn top_groups(
        &self,
        search: &mut Search<'_>,
        limit: usize,
    ) -> Result<(Vec<TopDoc>, Vec<Value>)> {
        let columns = SegmentContext::all(self.shard)
            .map(|leaf| self.column(leaf))
            .collect::<Result<Vec<_>>>()?;
        let open = |leaf: SegmentContext<'_>| {
            Ok(Groups {
                column: self.column(leaf)?,
                limit,
                worst_key: u64::MAX,
                ..Groups::default()
            })
        };
        // A match with several values is an error, which only a scan finds.
        if limit == 0
            || columns
                .iter()
                .flatten()
                .all(|column| column.cardinality() != Cardinality::Multivalued)
        {
            if limit > 0 && search.is_sorted_by_fields() {
                return self.first_of_each_group(search.sorted(open)?, limit);
            }
            let sample = search.top_docs(limit * OVERSAMPLING)?;
            let is_complete = sample.len() < limit * OVERSAMPLING;
            let groups = self.first_of_each_group(sample, limit)?;
            if is_complete || groups.0.len() == limit {
                return Ok(groups);
            }
            return self.first_of_each_group(search.competitive(open)?, limit);
        }
        self.first_of_each_group(search.scan(open)?, limit)
    }

    /// Returns the value of a document; `null` if it has none.
    pub(super) fn group_of(&self, top_doc: &TopDoc) -> Result<Value> {
        Ok(self
            .values
            .values(segment_of(self.shard, top_doc.address())?, top_doc.doc)?
            .pop()
            .unwrap_or_default())
    }

    fn column(&self, leaf: SegmentContext<'_>) -> Result<Option<Arc<NumberColumn>>> {
        leaf.view.numbers(leaf.segment, self.path)
    }

    fn first_of_each_group(
        &self,
        sorted: Vec<TopDoc>,
        limit: usize,
    ) -> Result<(Vec<TopDoc>, Vec<Value>)> {
        let mut heads = Vec::new();
        let mut values = Vec::new();
        let mut seen_in_segment = HashSet::default();
        let mut seen = HashSet::default();
        for top_doc in sorted {
            if heads.len() == limit {
                break;
            }
            let leaf = segment_of(self.shard, top_doc.address())?;
            // Comparing ordinals first saves most dictionary lookups.
            if seen_in_segment.insert((
                leaf.ord,
                self.column(leaf)?
                    .and_then(|column| column.first(top_doc.doc)),
            )) {
                let value = self.group_of(&top_doc)?;
                if seen.insert(value.clone()) {
                    heads.push(top_doc);
                    values.push(value);
                }
            }
        }
        Ok((heads, values))
    }
}

/// The raw doc value of a group. Documents without a value form one group.
type Group = Option<u64>;

/// The best groups of one segment.
#[derive(Default)]
struct Groups {
    column: Option<Arc<NumberColumn>>,
    limit: usize,
    heads: HashMap<Group, Candidate>,
    ranked: BTreeMap<Candidate, Group>,
    /// The highest first sort key that a new group can have and still be competitive.
    worst_key: u64,
    /// The group of the document that is being collected.
    current: Group,
}

fn first_key(candidate: &Candidate) -> u64 {
    candidate.keys.first().copied().unwrap_or(u64::MAX)
}

impl SegmentCollector for Groups {
    fn worst_key(&self) -> u64 {
        self.worst_key
    }

    fn refuses_from(&self, key: u64, seq_no: i64) -> bool {
        if self.ranked.len() < self.limit {
            return false;
        }
        let worst = self.ranked.keys().next_back();
        worst.is_some_and(|worst| first_key(worst) == key && worst.seq_no < seq_no)
    }

    fn worst_key_for(&mut self, doc: DocId) -> Result<u64> {
        if let Some(column) = &self.column {
            self.current = column.first(doc);
            if column.cardinality() == Cardinality::Multivalued
                && column.values(doc).any(|value| Some(value) != self.current)
            {
                return Err(Error::IllegalState {
                    reason: format!(
                        "failed to collapse {doc}, the collapse field must be single valued"
                    ),
                });
            }
        }
        Ok(self
            .heads
            .get(&self.current)
            .map_or(self.worst_key, first_key))
    }

    fn collect(&mut self, candidate: Candidate) {
        let worst = || {
            if self.ranked.len() >= self.limit {
                self.ranked.keys().next_back()
            } else {
                None
            }
        };
        match self.heads.get(&self.current).or_else(worst) {
            Some(rival) if *rival < candidate => return,
            Some(rival) => {
                let rival = rival.clone();
                if let Some(group) = self.ranked.remove(&rival) {
                    self.heads.remove(&group);
                }
            }
            None => {}
        }
        self.heads.insert(self.current, candidate.clone());
        self.ranked.insert(candidate, self.current);
        if self.ranked.len() >= self.limit {
            self.worst_key = self.ranked.keys().next_back().map_or(u64::MAX, first_key);
        }
    }

    fn finish(self) -> Vec<Candidate> {
        self.ranked.into_keys().collect()
    }
}
