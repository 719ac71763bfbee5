//! The order of the hits on one shard, and the position in that order at which a page begins.

use super::{TopDoc, sort_top_docs};
use crate::fetch::segment_of;
use crate::query::QueryContext;
use crate::sort::key_reader::KeyReader;
use crate::sort::keys::{SortKey, keys_from};
use crate::top_docs::collect::Candidate;
use crate::{SearchSource, SortOrder, SortSpec};
use serde_json::Value;
use smallvec::SmallVec;
use std::sync::LazyLock;
use tandem_common::{Error, Result, budget};
use tantivy::{DocId, Score, SegmentReader};

static BY_SCORE: LazyLock<SortSpec> = LazyLock::new(|| SortSpec::by("_score"));
static BY_SEQ_NO: LazyLock<SortSpec> = LazyLock::new(|| SortSpec::by("_seq_no"));

/// The resolved sort of a search.
pub(crate) struct Ranking<'c> {
    /// The requested criteria, followed by those that only break ties.
    pub(super) keys: Vec<SortKey<'c>>,
    /// The sort values after which the page begins.
    pub(super) after: Option<Vec<Value>>,
    /// Whether the score is the only criterion.
    pub(super) by_score: bool,
    /// Whether the sequence number is the only criterion.
    pub(super) by_seq_no: bool,
}

impl<'c> Ranking<'c> {
    pub(crate) fn new(context: &QueryContext<'c>, source: &'c SearchSource) -> Result<Self> {
        let by_score = source.is_by_score();
        let specs: &[SortSpec] = if by_score {
            std::slice::from_ref(&*BY_SCORE)
        } else {
            &source.sort
        };
        let keys = specs
            .iter()
            .inspect(|_| budget::tick())
            .map(|spec| SortKey::resolve(context, spec))
            .collect::<Result<Vec<_>>>()?;
        if let Some(after) = &source.search_after {
            if source.sort.is_empty() {
                return Err(Error::illegal_argument(
                    "Sort must contain at least one field.",
                ));
            }
            if after.len() != keys.len() {
                return Err(Error::illegal_argument(format!(
                    "search_after has {} value(s) but sort has {}.",
                    after.len(),
                    keys.len()
                )));
            }
        }
        let by_seq_no =
            matches!(specs, [only] if only.field == "_doc" && only.order == SortOrder::Asc);
        Ok(Ranking {
            keys,
            after: source.search_after.clone(),
            by_score,
            by_seq_no,
        })
    }

    /// Breaks ties by the sort of the index. In a sort by score, all hits must score the same.
    pub(super) fn follow(
        &mut self,
        context: &QueryContext<'c>,
        index_sort: &'c [SortSpec],
    ) -> Result<()> {
        if self.by_score {
            self.keys.clear();
        }
        (self.by_score, self.by_seq_no) = (false, false);
        // As a secondary key `_doc` only breaks ties. It then remains the sequence number, which is
        // the same on every copy.
        self.keys
            .iter_mut()
            .take(1)
            .for_each(|first| first.follow(index_sort));
        for spec in index_sort {
            if self.keys.iter().all(|key| key.spec().field != spec.field) {
                self.keys.push(SortKey::resolve(context, spec)?);
            }
        }
        Ok(())
    }

    /// Begins the page right after `last`. A top doc does not carry its tiebreaker values, so they
    /// are read again.
    pub(super) fn resume(&mut self, context: &QueryContext<'c>, last: &TopDoc) -> Result<()> {
        self.keys.push(SortKey::resolve(context, &BY_SEQ_NO)?);
        let readers = self.readers(context, segment_of(context.shard, last.address())?.segment)?;
        let tie_breakers = readers
            .iter()
            .skip(last.sort.len())
            .map(|reader| reader.value(last.doc, last.score.unwrap_or(0.0)));
        self.after = Some(
            last.sort
                .iter()
                .cloned()
                .chain(tie_breakers)
                .map(|value| value.to_json())
                .collect(),
        );
        Ok(())
    }

    /// Whether a higher score always ranks first.
    pub(super) fn begins_with_score(&self) -> bool {
        self.keys
            .first()
            .is_some_and(|first| first.spec().is_best_score_first())
    }

    /// Whether the first key is the score, and the others alone order the page if all matches have
    /// this `score`.
    pub(super) fn can_skip_score(&self, score: Score) -> bool {
        let is_same = |after: &Vec<Value>| {
            after
                .first()
                .and_then(Value::as_f64)
                .is_some_and(|last| last as Score == score)
        };
        !self.by_score
            && self.begins_with_score()
            && !self.keys[1..].iter().any(SortKey::needs_score)
            && self.after.as_ref().is_none_or(is_same)
    }

    pub(crate) fn needs_scores(&self) -> bool {
        self.keys.iter().any(SortKey::needs_score)
    }

    pub(crate) fn readers(
        &self,
        context: &QueryContext<'_>,
        segment: &SegmentReader,
    ) -> Result<Vec<KeyReader>> {
        self.keys
            .iter()
            .map(|key| key.reader(context, segment))
            .collect()
    }

    /// Returns the segment-local keys of a document, or `None` if the first is above `worst`.
    pub(crate) fn keys_of(
        &self,
        readers: &[KeyReader],
        doc: DocId,
        score: Score,
        worst: u64,
    ) -> Option<SmallVec<[u64; 2]>> {
        let first = self.keys.first()?.key(readers.first()?, doc, score);
        (first <= worst).then(|| keys_from(first, &self.keys, readers, doc, score))
    }

    pub(crate) fn sort(&self, top_docs: &mut [TopDoc]) {
        sort_top_docs(self.keys.iter().map(SortKey::spec), top_docs);
    }
}

impl TopDoc {
    /// Resolves the sort values of a candidate, which compare across segments.
    pub(crate) fn of(candidate: &Candidate, readers: &[KeyReader]) -> TopDoc {
        let Candidate {
            segment,
            doc,
            score,
            seq_no,
            ..
        } = *candidate;
        let sort = readers
            .iter()
            .map(|reader| reader.value(doc, score))
            .collect();
        TopDoc {
            shard_position: 0,
            segment,
            doc,
            score: Some(score),
            sort,
            seq_no,
        }
    }

    /// Drops the score and the sort values that the search does not show.
    pub(crate) fn trimmed_for(mut self, source: &SearchSource) -> TopDoc {
        self.sort.truncate(if source.is_by_score() {
            0
        } else {
            source.sort.len()
        });
        if !source.shows_scores() {
            self.score = None;
        }
        self
    }
}
