//! Looks each term up in the term dictionaries once per query phase. Its statistics, its filter and
//! its scorer all need the entry.
//!
//! A scorer of tantivy is given only its segment, so the view of that segment is found here too. On
//! a thread that searches no shard, a lookup goes through tantivy, which is as correct and verifies
//! the whole dictionary first.

use crate::filter::SegmentContext;
use crate::index_error;
use foldhash::HashMap;
use std::cell::RefCell;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::SegmentView;
use tandem_index::inverted::InvertedIndex;
use tandem_index::searcher::ShardSearcher;
use tantivy::postings::{SegmentPostings, TermInfo};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{Searcher, SegmentReader, Term};

/// Further terms are looked up at each use.
const SLOTS_MAX: usize = 32_768;

/// The result of looking a term up in a segment, once that has been done.
type Slot = Option<Option<TermInfo>>;

struct Entries {
    /// Known by the address of its segment readers, which a restricted searcher does not share. A
    /// query may also search others, as `percolate` does.
    searcher: Searcher,
    /// By segment ordinal.
    views: Arc<[Arc<SegmentView>]>,
    /// The entry of each term, by segment ordinal.
    terms: HashMap<Term, Vec<Slot>>,
}

impl Entries {
    fn with_slots<T>(
        &mut self,
        term: &Term,
        access: impl FnOnce(&mut [Slot], &[Arc<SegmentView>]) -> T,
    ) -> Option<T> {
        if let Some(slots) = self.terms.get_mut(term) {
            return Some(access(slots, &self.views));
        }
        let segments = self.searcher.segment_readers().len();
        if self.terms.len() * segments >= SLOTS_MAX {
            return None;
        }
        Some(access(
            self.terms
                .entry(term.clone())
                .or_insert_with(|| vec![None; segments]),
            &self.views,
        ))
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
        let entries = Entries {
            searcher: shard.searcher.clone(),
            views: shard.shared_views(),
            terms: HashMap::default(),
        };
        TermLookups {
            outer: CURRENT.replace(Some(entries)),
        }
    }

    /// Returns what begins the lookups of this thread's searcher on a thread that helps it.
    pub(crate) fn for_helper() -> impl FnOnce() -> Self + Send {
        let copy = |entries: &Entries| Entries {
            searcher: entries.searcher.clone(),
            views: Arc::clone(&entries.views),
            terms: HashMap::default(),
        };
        let entries = CURRENT.with_borrow(|current| current.as_ref().map(copy));
        move || TermLookups {
            outer: CURRENT.replace(entries),
        }
    }
}

impl Drop for TermLookups {
    fn drop(&mut self) {
        CURRENT.set(self.outer.take());
    }
}

/// Passes what is known of a term in each segment, and the views of those, to `access`. Returns
/// `None` if the term is not remembered.
fn with_slots<T>(
    searcher: &Searcher,
    term: &Term,
    access: impl FnOnce(&mut [Slot], &[Arc<SegmentView>]) -> T,
) -> Option<T> {
    CURRENT.with_borrow_mut(|current| {
        let entries = current.as_mut().filter(|entries| {
            std::ptr::eq(
                entries.searcher.segment_readers(),
                searcher.segment_readers(),
            )
        })?;
        entries.with_slots(term, access)
    })
}

fn look_up(
    segment: &SegmentReader,
    view: &SegmentView,
    term: &Term,
    slot: &mut Slot,
) -> tantivy::Result<Option<TermInfo>> {
    if slot.is_none() {
        *slot = Some(
            view.inverted_index(segment, term.field())?
                .get_term_info(term)?,
        );
    }
    Ok(slot.clone().flatten())
}

/// Returns the terms and postings of a field, for a scorer, which knows only its segment.
pub(crate) fn inverted_index(
    segment: &SegmentReader,
    field: Field,
) -> tantivy::Result<Arc<InvertedIndex>> {
    let of_view = CURRENT.with_borrow(|current| {
        let entries = current.as_ref()?;
        let ord = entries
            .searcher
            .segment_readers()
            .iter()
            .position(|own| own.segment_id() == segment.segment_id())?;
        Some(entries.views[ord].inverted_index(segment, field))
    });
    of_view.unwrap_or_else(|| InvertedIndex::verified_whole(segment, field))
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
    let documents = |info: Option<TermInfo>| info.map_or(0, |info| u64::from(info.doc_freq));
    let segments = searcher.segment_readers();
    let remembered = with_slots(searcher, term, |slots, views| {
        segments
            .iter()
            .zip(views)
            .zip(slots)
            .map(|((segment, view), slot)| look_up(segment, view, term, slot).map(documents))
            .sum()
    });
    remembered.unwrap_or_else(|| {
        segments
            .iter()
            .map(|segment| {
                Ok(documents(
                    inverted_index(segment, term.field())?.get_term_info(term)?,
                ))
            })
            .sum()
    })
}

/// Returns the entry of a term in a segment's dictionary.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn term_info(leaf: SegmentContext<'_>, term: &Term) -> Result<Option<TermInfo>> {
    let remembered = with_slots(&leaf.shard.searcher, term, |slots, _| {
        look_up(leaf.segment, leaf.view, term, &mut slots[leaf.ord as usize])
    });
    remembered
        .unwrap_or_else(|| look_up(leaf.segment, leaf.view, term, &mut None))
        .map_err(index_error)
}

/// Opens the postings of a term for a scorer, which knows only its segment.
pub(crate) fn read_postings(
    segment: &SegmentReader,
    term: &Term,
    option: IndexRecordOption,
) -> tantivy::Result<Option<SegmentPostings>> {
    let remembered = CURRENT.with_borrow_mut(|current| {
        let entries = current.as_mut()?;
        let ord = entries
            .searcher
            .segment_readers()
            .iter()
            .position(|own| std::ptr::eq(own, segment))?;
        entries.with_slots(term, |slots, views| {
            look_up(segment, &views[ord], term, &mut slots[ord])
        })
    });
    match remembered.transpose()? {
        Some(None) => Ok(None),
        Some(Some(info)) => Ok(Some(
            inverted_index(segment, term.field())?.read_postings_from_terminfo(&info, option)?,
        )),
        None => Ok(inverted_index(segment, term.field())?.read_postings(term, option)?),
    }
}
