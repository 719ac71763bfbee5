//! Looks each scored term up in the term dictionaries once per query phase. Its statistics, its filter and its scorer all need the entry.

use crate::filter::SegmentContext;
use crate::index_error;
use foldhash::HashMap;
use std::cell::RefCell;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tantivy::Term;
use tantivy::postings::TermInfo;

/// Further terms are looked up at each use.
const TERMS_MAX: usize = 4_096;

struct Entries {
    /// The number of the searcher. A query may also search others, as `percolate` does.
    searcher: u64,
    /// The entry of each term, by segment ordinal.
    terms: HashMap<Term, Vec<Option<TermInfo>>>,
}

thread_local! {
    static CURRENT: RefCell<Option<Entries>> = const { RefCell::new(None) };
}

/// A guard during whose lifetime this thread remembers the terms that [`doc_freq`] looks up in one searcher.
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

fn with_entries<T>(shard: &ShardSearcher, access: impl FnOnce(&mut Entries) -> Option<T>) -> Option<T> {
    CURRENT.with_borrow_mut(|current| current.as_mut().filter(|entries| entries.searcher == shard.number).and_then(access))
}

/// As [`ShardSearcher::doc_freq`].
pub(crate) fn doc_freq(shard: &ShardSearcher, term: &Term) -> tantivy::Result<u64> {
    if shard.is_restricted() {
        return shard.doc_freq(term);
    }
    let sum = |infos: &[Option<TermInfo>]| infos.iter().flatten().map(|info| u64::from(info.doc_freq)).sum::<u64>();
    if let Some(known) = with_entries(shard, |entries| Some(sum(entries.terms.get(term)?))) {
        return Ok(known);
    }
    let segments = shard.searcher.segment_readers();
    let mut infos = Vec::with_capacity(segments.len());
    for segment in segments {
        infos.push(segment.inverted_index(term.field())?.get_term_info(term)?);
    }
    let frequency = sum(&infos);
    with_entries(shard, |entries| if entries.terms.len() < TERMS_MAX { entries.terms.insert(term.clone(), infos) } else { None });
    Ok(frequency)
}

/// Returns the entry of a term in a segment's dictionary.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn term_info(leaf: SegmentContext<'_>, term: &Term) -> Result<Option<TermInfo>> {
    match with_entries(leaf.shard, |entries| entries.terms.get(term)?.get(leaf.ord as usize).cloned()) {
        Some(known) => Ok(known),
        None => Ok(leaf.segment.inverted_index(term.field()).map_err(index_error)?.get_term_info(term)?),
    }
}
