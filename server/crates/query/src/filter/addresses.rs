//! Matches a range of IP addresses, through the terms if it has few, and otherwise through the
//! column.

use super::SegmentContext;
use super::column::InColumn;
use super::matcher::{Matcher, Same};
use super::narrow_range::TermRange;
use crate::sort::columns::{OrdinalLookup, spot_of_address};
use std::net::Ipv6Addr;
use std::ops::Bound;
use tandem_common::Result;

/// Reading a posting takes as long as scanning this many documents.
const DOCUMENTS_PER_POSTING: usize = 8;

/// Returns the matcher for an inclusive range of the field with this path.
pub(super) fn matcher(
    path: &str,
    bounds: (Ipv6Addr, Ipv6Addr),
    leaf: SegmentContext<'_>,
) -> Result<Box<dyn Matcher>> {
    let documents = leaf.segment.max_doc();
    let nothing = || {
        Ok(Box::new(Same {
            matches: false,
            documents,
        }) as Box<dyn Matcher>)
    };

    let [low, high] = [bounds.0.octets(), bounds.1.octets()];
    let terms = (
        Bound::Included(low.as_slice()),
        Bound::Included(high.as_slice()),
    );
    if let Some(matcher) = (TermRange {
        path,
        bounds: terms,
        fits: &|_| true,
        documents_per_posting: DOCUMENTS_PER_POSTING,
    })
    .matcher(leaf)?
    {
        return Ok(matcher);
    }

    // Find the segment's first address at or above the lower bound, and its last at or below the
    // upper one.
    let Some(column) = leaf.view.numbers(leaf.segment, path)? else {
        return nothing();
    };
    let (OrdinalLookup::At(first) | OrdinalLookup::Before(first)) =
        spot_of_address(Some(&column), bounds.0);
    let last = match spot_of_address(Some(&column), bounds.1) {
        OrdinalLookup::At(last) => Some(last),
        OrdinalLookup::Before(behind) => behind.checked_sub(1),
    };
    match last.filter(|last| first <= *last) {
        Some(last) => Ok(Box::new(InColumn::new(column, (first, last), documents))),
        None => nothing(),
    }
}
