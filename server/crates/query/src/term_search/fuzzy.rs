//! Finds the terms of a shard within an edit distance of a word.

use super::SegmentTerms;
use super::edit_distance::{BitParallelDistance, Levenshtein};
use super::list::TermList;
use crate::filter::SegmentContext;
use crate::index_error;
use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::io;
use std::ops::ControlFlow;
use tandem_common::{Result, budget};
use tandem_index::searcher::ShardSearcher;
use tantivy::postings::TermInfo;
use tantivy::schema::Field;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct FuzzyTerm {
    pub(crate) word: String,
    /// At most 2.
    pub(crate) edits: u8,
    /// The number of leading characters that must match exactly.
    pub(crate) prefix_length: usize,
    pub(crate) transpositions: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct FuzzyMatch {
    pub(crate) edits: u8,
    pub(crate) doc_freq: u64,
}

impl FuzzyTerm {
    /// Returns the exact prefix, and the rest of the word.
    pub(super) fn split(&self) -> (&str, &str) {
        self.word.split_at(
            self.word
                .char_indices()
                .nth(self.prefix_length)
                .map_or(self.word.len(), |(at, _)| at),
        )
    }

    /// Returns the matching terms, without those that only hidden documents have.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn search(
        &self,
        shard: &ShardSearcher,
        field: Field,
    ) -> Result<BTreeMap<String, FuzzyMatch>> {
        budget::checkpoint();
        let bit_parallel = BitParallelDistance::new(self);
        let automaton = LazyCell::new(|| Levenshtein::new(self));
        let mut found: BTreeMap<String, FuzzyMatch> = BTreeMap::new();
        for leaf in SegmentContext::all(shard) {
            let terms = SegmentTerms::open(leaf.segment, leaf.view, field).map_err(index_error)?;
            let mut add = |term: &str, edits: u8, info: &TermInfo| -> io::Result<()> {
                let doc_freq = shard.doc_freq_in(leaf.segment, &terms.index, info)?;
                if let Some(known) = found.get_mut(term) {
                    known.doc_freq += doc_freq;
                } else if doc_freq > 0 {
                    found.insert(term.to_owned(), FuzzyMatch { edits, doc_freq });
                }
                Ok(())
            };
            if let Some(bit_parallel) = &bit_parallel
                && let Some(list) = terms.list()?
                && let Some(matches) = self.scan(&list, bit_parallel)
            {
                for (ordinal, edits) in matches {
                    add(list.term(ordinal), edits, &list.info(ordinal))?;
                }
            } else {
                terms.walk(&*automaton, &mut |term, info| {
                    add(
                        &String::from_utf8_lossy(term),
                        automaton.distance(term).unwrap_or(0),
                        info,
                    )
                    .map(ControlFlow::Continue)
                })?;
            }
        }
        Ok(found)
    }

    /// Returns the ordinals and distances of the matches, or `None` if walking the FST is faster.
    pub(super) fn scan(
        &self,
        list: &TermList,
        bit_parallel: &BitParallelDistance,
    ) -> Option<Vec<(usize, u8)>> {
        let candidates = list.signatures.candidates(
            &self.word,
            self.edits.into(),
            list.with_prefix(self.split().0),
        )?;
        // In a loop of their own, the cache misses of the candidates overlap.
        let terms: Vec<&str> = candidates
            .iter()
            .map(|ordinal| list.term(*ordinal as usize))
            .collect();
        let mut matches = Vec::new();
        for (ordinal, term) in candidates.into_iter().zip(terms) {
            budget::tick();
            // A common prefix does not change the distance.
            let edits = bit_parallel.distance(term);
            if edits <= u32::from(self.edits) {
                matches.push((ordinal as usize, edits as u8));
            }
        }
        Some(matches)
    }
}
