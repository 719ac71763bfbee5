//! Looks each term up in the term dictionaries once per query phase. Its statistics, its filter and its scorer all need the entry.

use crate::filter::SegmentContext;
use crate::index_error;
use foldhash::HashMap;
use std::cell::RefCell;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tantivy::postings::{SegmentPostings, TermInfo};
use tantivy::schema::IndexRecordOption;
use tantivy::{Searcher, SegmentReader, Term};

/// Further terms are looked up at each use.
const SLOTS_MAX: usize = 32_768;

/// The result of looking a term up in a segment, once that has been done.
type Slot = Option<Option<TermInfo>>;

struct Entries {
    /// Known by the address of its segment readers, which a restricted searcher does not share. A query may also search others, as
    /// `percolate` does.
    searcher: Searcher,
    /// The entry of each term, by segment ordinal.
    terms: HashMap<Term, Vec<Slot>>,
}

impl Entries {
    fn with_slots<T>(&mut self, term: &Term, access: impl FnOnce(&mut [Slot]) -> T) -> Option<T> {
        if let Some(slots) = self.terms.get_mut(term) {
            return Some(access(slots));
        }
        let segments = self.searcher.segment_readers().len();
        if self.terms.len() * segments >= SLOTS_MAX {
            return None;
        }
        Some(access(self.terms.entry(term.clone()).or_insert_with(|| vec![None; segments])))
    }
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
        TermLookups { outer: CURRENT.replace(Some(Entries { searcher: shard.searcher.clone(), terms: HashMap::default() })) }
    }
}

impl Drop for TermLookups {
    fn drop(&mut self) {
        CURRENT.set(self.outer.take());
    }
}

/// Passes what is known of a term in each segment to `access`. Returns `None` if the term is not remembered.
fn with_slots<T>(searcher: &Searcher, term: &Term, access: impl FnOnce(&mut [Slot]) -> T) -> Option<T> {
    CURRENT.with_borrow_mut(|current| {
        let entries = current.as_mut().filter(|entries| std::ptr::eq(entries.searcher.segment_readers(), searcher.segment_readers()))?;
        entries.with_slots(term, access)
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
    unrestricted_doc_freq(&shard.searcher, term)
}

/// As [`Searcher::doc_freq`], which counts hidden documents too.
pub(crate) fn unrestricted_doc_freq(searcher: &Searcher, term: &Term) -> tantivy::Result<u64> {
    let sum = |slots: &mut [Slot]| -> tantivy::Result<u64> {
        let mut sum = 0;
        for (segment, slot) in searcher.segment_readers().iter().zip(slots) {
            sum += look_up(segment, term, slot)?.map_or(0, |info| u64::from(info.doc_freq));
        }
        Ok(sum)
    };
    with_slots(searcher, term, sum).unwrap_or_else(|| searcher.doc_freq(term))
}

/// Returns the entry of a term in a segment's dictionary.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn term_info(leaf: SegmentContext<'_>, term: &Term) -> Result<Option<TermInfo>> {
    let remembered = with_slots(&leaf.shard.searcher, term, |slots| look_up(leaf.segment, term, &mut slots[leaf.ord as usize]));
    remembered.unwrap_or_else(|| look_up(leaf.segment, term, &mut None)).map_err(index_error)
}

/// Opens the postings of a term for a scorer, which knows only its segment.
pub(crate) fn read_postings(segment: &SegmentReader, term: &Term, option: IndexRecordOption) -> tantivy::Result<Option<SegmentPostings>> {
    let remembered = CURRENT.with_borrow_mut(|current| {
        let entries = current.as_mut()?;
        let ord = entries.searcher.segment_readers().iter().position(|own| std::ptr::eq(own, segment))?;
        entries.with_slots(term, |slots| look_up(segment, term, &mut slots[ord]))
    });
    let Some(info) = remembered.unwrap_or_else(|| look_up(segment, term, &mut None))? else { return Ok(None) };
    Ok(Some(segment.inverted_index(term.field())?.read_postings_from_terminfo(&info, option)?))
}
