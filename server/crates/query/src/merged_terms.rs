//! Merges sorted lists of terms, such as the dictionaries of several segments.

use crate::dictionary::each_term;
use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use tandem_common::{Result, budget};
use tandem_index::columns::TextColumn;

/// The number of terms that a list reads at once.
const PAGE: usize = 2_048;

/// Terms in memory, one after the other.
#[derive(Default)]
pub(crate) struct Terms {
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl Terms {
    pub(crate) fn push(&mut self, term: &[u8]) {
        self.bytes.extend_from_slice(term);
        self.ends.push(self.bytes.len());
    }

    pub(crate) fn get(&self, at: usize) -> Option<&[u8]> {
        let start = self.ends.get(at.wrapping_sub(1)).copied().unwrap_or(0);
        self.bytes.get(start..*self.ends.get(at)?)
    }

    /// Returns the memory in use.
    pub(crate) fn size(&self) -> usize {
        self.bytes.len() + size_of_val(self.ends.as_slice())
    }

    pub(crate) fn shrink_to_fit(&mut self) {
        self.bytes.shrink_to_fit();
        self.ends.shrink_to_fit();
    }
}

/// Where the terms of a list are.
#[derive(Clone, Copy)]
pub(crate) enum TermSource<'t> {
    Column(&'t TextColumn),
    Memory(&'t Terms),
}

/// A source, and the ascending ordinals of those of its terms that take part.
pub(crate) type TermList<'t> = (TermSource<'t>, Box<dyn Iterator<Item = u64> + 't>);

/// The lists that have a term, each by its index and with its ordinal of the term.
pub(crate) type Holders = [(usize, u64)];

/// Goes through a list. The cursor at the lowest term is the greatest.
struct Cursor<'t> {
    number: usize,
    list: TermList<'t>,
    page: Terms,
    ordinals: Vec<u64>,
    at: usize,
}

impl Cursor<'_> {
    fn term(&self) -> &[u8] {
        self.page.get(self.at).unwrap_or_default()
    }

    /// Returns whether there is another term.
    fn advance(&mut self) -> Result<bool> {
        self.at += 1;
        if self.at < self.ordinals.len() {
            return Ok(true);
        }
        (self.page, self.at) = (Terms::default(), 0);
        self.ordinals = self.list.1.by_ref().take(PAGE).collect();
        let ordinals = self.ordinals.iter().copied();
        match self.list.0 {
            TermSource::Column(column) => {
                each_term(column, ordinals, &mut |_, term| self.page.push(term))?
            }
            TermSource::Memory(terms) => ordinals.for_each(|ordinal| {
                self.page
                    .push(terms.get(ordinal as usize).unwrap_or_default())
            }),
        }
        Ok(!self.ordinals.is_empty())
    }
}

impl Ord for Cursor<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        other.term().cmp(self.term())
    }
}

impl PartialOrd for Cursor<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Cursor<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.term() == other.term()
    }
}

impl Eq for Cursor<'_> {}

/// Calls `take` once for each term of any list, in ascending order.
///
/// # Errors
/// A dictionary cannot be read.
pub(crate) fn merge_terms<'t>(
    lists: impl Iterator<Item = TermList<'t>>,
    take: &mut dyn FnMut(&[u8], &Holders),
) -> Result<()> {
    let mut cursors = BinaryHeap::new();
    for (number, list) in lists.enumerate() {
        let mut cursor = Box::new(Cursor {
            number,
            list,
            page: Terms::default(),
            ordinals: Vec::new(),
            at: 0,
        });
        if cursor.advance()? {
            cursors.push(cursor);
        }
    }
    let mut term = Vec::new();
    let mut holders = Vec::new();
    while let Some(first) = cursors.peek() {
        budget::tick();
        first.term().clone_into(&mut term);
        holders.clear();
        while let Some(mut cursor) = cursors.peek_mut().filter(|cursor| cursor.term() == term) {
            holders.push((cursor.number, cursor.ordinals[cursor.at]));
            if !cursor.advance()? {
                PeekMut::pop(cursor);
            }
        }
        take(&term, &holders);
    }
    Ok(())
}
