//! Collects scored matches under any sort, and tells the scorer which scores still count.

use super::ranking::Ranking;
use crate::sort::key_reader::KeyReader;
use crate::top_docs::collect::{Candidate, SegmentCollector};
use crate::top_docs::max_score::ScoreCollector;
use smallvec::SmallVec;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{NumberColumn, seq_no_of};
use tantivy::{DocId, Score, u64_to_f64};

/// What a search carries from segment to segment.
pub(super) struct ScoreProgress {
    /// The score that a match must exceed, from `min_score`.
    pub(super) match_threshold: Score,
    /// The score that a top doc must exceed, from earlier segments.
    pub(super) top_threshold: Score,
    /// No match may be skipped before this many have been collected.
    pub(super) collected_min: u64,
    pub(super) collected: u64,
    pub(super) max_score: Option<Score>,
}

/// Passes the matches of one segment on, with their sort keys.
pub(super) struct BySortKeys<'a, 'c, C> {
    pub(super) ranking: &'a Ranking<'c>,
    pub(super) readers: &'a [KeyReader],
    pub(super) after: Option<SmallVec<[u64; 2]>>,
    pub(super) segment: u32,
    pub(super) seq_nos: Option<Arc<NumberColumn>>,
    pub(super) progress: &'a mut ScoreProgress,
    pub(super) inner: C,
}

impl<C: SegmentCollector> BySortKeys<'_, '_, C> {
    fn top_threshold(&self) -> Score {
        let worst_key = self.inner.worst_key();
        if worst_key == u64::MAX || !self.ranking.begins_with_score() {
            return self.progress.top_threshold;
        }
        // Later keys break ties, so an equal score is competitive.
        self.progress
            .top_threshold
            .max((u64_to_f64(!worst_key) as Score).next_down())
    }

    pub(super) fn finish(self) -> Vec<Candidate> {
        self.progress.top_threshold = self.top_threshold();
        self.inner.finish()
    }
}

impl<C: SegmentCollector> ScoreCollector for BySortKeys<'_, '_, C> {
    fn threshold(&self, _blocks: Range<usize>) -> Score {
        let ScoreProgress {
            match_threshold,
            collected_min,
            collected,
            ..
        } = *self.progress;
        if collected < collected_min {
            match_threshold
        } else {
            match_threshold.max(self.top_threshold())
        }
    }

    fn collect(&mut self, doc: DocId, score: Score) -> Result<()> {
        self.progress.collected += 1;
        self.progress.max_score = Some(self.progress.max_score.map_or(score, |max| max.max(score)));
        let keys = self
            .ranking
            .keys_of(self.readers, doc, score, self.inner.worst_key_for(doc)?);
        // Hits up to and including the `after` values belong to earlier pages.
        if let Some(keys) = keys.filter(|keys| self.after.as_ref().is_none_or(|after| keys > after))
        {
            self.inner.collect(Candidate {
                keys,
                seq_no: seq_no_of(self.seq_nos.as_deref(), doc),
                segment: self.segment,
                doc,
                score,
            });
        }
        Ok(())
    }
}
