//! Looks each term up in the term dictionaries once per query phase. Its statistics, its filter and its scorer all need the entry.

use crate::filter::SegmentContext;
use crate::index_error;
use foldhash::HashMap;
use std::cell::RefCell;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tantivy::postings::TermInfo;
use tantivy::{SegmentReader, Term};

/// Further terms are looked up at each use.
const SLOTS_MAX: usize = 32_768;

/// The result of looking a term up in a segment, once that has been done.
type Slot = Option<Option<TermInfo>>;

struct Entries {
    /// The number of the searcher. A query may also search others, as `percolate` does.
    searcher: u64,
    /// The entry of each term, by segment ordinal.
    terms: HashMap<Term, Vec<Slot>>,
}

thread_local! {
    static CURRENT: RefCell<Option<Entries>> = const { RefCell::new(None) };
}

/// A guard during whose lifetime this thread remembers the terms that it looks up in one searcher.
pub(crate) struct TermLookups {
    outer: Option<Entries>,
}

impl TermLookups {
    pub(crate) fn begin(shard: &ShardSearcher) -> Self {
        TermLookups { outer: CURRENT.replace(Some(Entries { searcher: shard.number, terms: HashMap::default() })) }
    }
}

impl Drop for TermLookups {
    fn drop(&mut self) {
        CURRENT.set(self.outer.take());
    }
}

/// Passes what is known of a term in each segment to `access`. Returns `None` if the term is not remembered.
fn with_slots<T>(shard: &ShardSearcher, term: &Term, access: impl FnOnce(&mut [Slot]) -> T) -> Option<T> {
    CURRENT.with_borrow_mut(|current| {
        let terms = &mut current.as_mut().filter(|entries| entries.searcher == shard.number)?.terms;
        if let Some(slots) = terms.get_mut(term) {
            return Some(access(slots));
        }
        let segments = shard.searcher.segment_readers().len();
        if terms.len() * segments >= SLOTS_MAX {
            return None;
        }
        Some(access(terms.entry(term.clone()).or_insert_with(|| vec![None; segments])))
    })
}

fn look_up(segment: &SegmentReader, term: &Term, slot: &mut Slot) -> tantivy::Result<Option<TermInfo>> {
    if slot.is_none() {
        *slot = Some(segment.inverted_index(term.field())?.get_term_info(term)?);
    }
    Ok(slot.clone().flatten())
}

/// As [`ShardSearcher::doc_freq`].
pub(crate) fn doc_freq(shard: &ShardSearcher, term: &Term) -> tantivy::Result<u64> {
    if shard.is_restricted() {
        return shard.doc_freq(term);
    }
    let sum = |slots: &mut [Slot]| -> tantivy::Result<u64> {
        let mut sum = 0;
        for (segment, slot) in shard.searcher.segment_readers().iter().zip(slots) {
            sum += look_up(segment, term, slot)?.map_or(0, |info| u64::from(info.doc_freq));
        }
        Ok(sum)
    };
    with_slots(shard, term, sum).unwrap_or_else(|| shard.doc_freq(term))
}

/// Returns the entry of a term in a segment's dictionary.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn term_info(leaf: SegmentContext<'_>, term: &Term) -> Result<Option<TermInfo>> {
    let remembered = with_slots(leaf.shard, term, |slots| look_up(leaf.segment, term, &mut slots[leaf.ord as usize]));
    remembered.unwrap_or_else(|| look_up(leaf.segment, term, &mut None)).map_err(index_error)
}
