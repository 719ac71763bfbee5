//! Matches a range of IP addresses, through the terms if it has few, and otherwise through the column.
//!
//! Addresses are scattered, so no block of the column can be skipped, and a scan reads all of it together with the list of its addresses.

use super::SegmentContext;
use super::column::InColumn;
use super::matcher::{Matcher, Same};
use super::postings;
use crate::sort::columns::{OrdinalLookup, spot_of_address};
use std::net::Ipv6Addr;
use std::ops::ControlFlow;
use tandem_common::{Result, budget};
use tandem_index::inverted::InvertedIndex;
use tantivy::postings::TermInfo;
use tantivy_fst::automaton::AlwaysMatch;

/// A segment may visit one term for this many documents. A range that turns out to have more has then wasted a part of a scan's time.
const DOCUMENTS_PER_TERM: usize = 4_096;
const TERMS_MIN: usize = 16;

/// Reading a posting takes as long as scanning this many documents.
const DOCUMENTS_PER_POSTING: u32 = 8;

/// Returns the matcher for an inclusive range of the field with this path.
pub(super) fn matcher(path: &str, bounds: (Ipv6Addr, Ipv6Addr), leaf: SegmentContext<'_>) -> Result<Box<dyn Matcher>> {
    let documents = leaf.segment.max_doc();
    let nothing = || Ok(Box::new(Same { matches: false, documents }) as Box<dyn Matcher>);

    let schema = leaf.shard.schema.tantivy();
    if let Some(field) = schema.get_field(path).ok().filter(|field| schema.get_field_entry(*field).is_indexed()) {
        let index = leaf.inverted_index(field)?;
        match few_terms(&index, bounds, documents)? {
            Some(terms) if terms.is_empty() => return nothing(),
            Some(terms) => return Ok(Box::new(postings::of_entries(&index, &terms, documents)?)),
            None => {}
        }
    }

    // Find the segment's first address at or above the lower bound, and its last at or below the upper one.
    let Some(column) = leaf.view.numbers(leaf.segment, path)? else { return nothing() };
    let (OrdinalLookup::At(first) | OrdinalLookup::Before(first)) = spot_of_address(Some(&column), bounds.0);
    let last = match spot_of_address(Some(&column), bounds.1) {
        OrdinalLookup::At(last) => Some(last),
        OrdinalLookup::Before(behind) => behind.checked_sub(1),
    };
    match last.filter(|last| first <= *last) {
        Some(last) => Ok(Box::new(InColumn::new(column, (first, last), documents))),
        None => nothing(),
    }
}

/// Returns the entries of the addresses in the range, unless the column is faster.
fn few_terms(index: &InvertedIndex, (low, high): (Ipv6Addr, Ipv6Addr), documents: u32) -> Result<Option<Vec<TermInfo>>> {
    let terms_max = TERMS_MIN + documents as usize / DOCUMENTS_PER_TERM;
    let mut entries = Vec::new();
    let mut postings = 0;
    let mut are_few = true;
    index.search(&AlwaysMatch, &low.octets(), &mut |term, entry| {
        if term > high.octets().as_slice() {
            return Ok(ControlFlow::Break(()));
        }
        budget::spend(16);
        entries.push(entry.clone());
        postings += u64::from(entry.doc_freq);
        are_few = entries.len() <= terms_max && postings <= u64::from(documents / DOCUMENTS_PER_POSTING);
        Ok(if are_few { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    })?;
    Ok(are_few.then_some(entries))
}
