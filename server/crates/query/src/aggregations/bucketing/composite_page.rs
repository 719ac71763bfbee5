//! Keeps documents from a `composite` aggregation whose keys cannot be on its page: those before
//! `after`, and those behind the worst of the best `size` keys so far. It compares raw doc values,
//! one source after the other for as long as a document ties.

use crate::aggregations::partial::Key;
use crate::aggregations::reading::Read;
use crate::filter::SegmentContext;
use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::NumberColumn;
use tandem_index::columns::TextColumn;
use tandem_mapping::field_types::DateRounding;
use tantivy::columnar::{Cardinality, TermOrdHit};
use tantivy::{DocId, i64_to_u64, u64_to_i64};

/// A source whose keys have the order of its raw doc values.
pub(super) struct OrderedSource {
    pub(super) column: String,
    pub(super) keys: RawKeys,
    pub(super) descending: bool,
}

pub(super) enum RawKeys {
    Text,
    Long,
    /// In a zone whose offset never changes.
    Dates(DateRounding),
}

/// One end of the page.
struct Bound {
    key: Vec<Key>,
    /// For the first sources, the raw values of this segment that tie with the key.
    ties: Vec<Range<u64>>,
    /// How a key beyond this end compares with it.
    beyond: Ordering,
}

pub(super) struct PageBounds {
    /// The sources before the first that is not ordered.
    sources: Vec<OrderedSource>,
    has_all_sources: bool,
    /// Their columns in this segment, up to the first that is missing. A multi-valued one is the
    /// last.
    columns: Vec<(Arc<NumberColumn>, Option<TextColumn>)>,
    /// `after`, and the last key of the page.
    bounds: [Bound; 2],
    read: Read<u64>,
}

fn parts_of(key: Option<&Key>) -> Vec<Key> {
    if let Some(Key::Several(parts)) = key {
        parts.clone()
    } else {
        Vec::new()
    }
}

impl OrderedSource {
    fn ties(&self, key: &Key, texts: Option<&TextColumn>) -> Result<Option<Range<u64>>> {
        Ok(match (&self.keys, key, texts) {
            (RawKeys::Text, Key::Text(text), Some(texts)) => {
                Some(match texts.dictionary().term_ord_or_next(text)? {
                    TermOrdHit::Exact(ord) => ord..ord + 1,
                    TermOrdHit::Next(ord) => ord..ord,
                })
            }
            (RawKeys::Long, Key::Long(value), _) => value
                .checked_add(1)
                .map(|next| i64_to_u64(*value)..i64_to_u64(next)),
            (RawKeys::Dates(rounding), Key::Long(start), _) if rounding.round(*start) == *start => {
                Some(i64_to_u64(*start)..i64_to_u64(rounding.next(*start)))
                    .filter(|ties| !ties.is_empty())
            }
            _ => None,
        })
    }

    fn compare(&self, value: u64, ties: &Range<u64>) -> Ordering {
        let ascending = if ties.contains(&value) {
            Ordering::Equal
        } else {
            value.cmp(&ties.start).then(Ordering::Greater)
        };
        if self.descending {
            ascending.reverse()
        } else {
            ascending
        }
    }
}

impl PageBounds {
    pub(super) fn new(sources: Vec<Option<OrderedSource>>, after: Option<&Key>) -> Self {
        let bound = |key, beyond| Bound {
            key: parts_of(key),
            ties: Vec::new(),
            beyond,
        };
        Self {
            has_all_sources: sources.iter().all(Option::is_some),
            sources: sources.into_iter().map_while(|source| source).collect(),
            columns: Vec::new(),
            bounds: [bound(after, Ordering::Less), bound(None, Ordering::Greater)],
            read: Read::default(),
        }
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.columns.clear();
        for source in &self.sources {
            let Some(numbers) = leaf.view.numbers(leaf.segment, &source.column)? else {
                break;
            };
            let is_last = numbers.cardinality() == Cardinality::Multivalued;
            let texts = if matches!(source.keys, RawKeys::Text) {
                leaf.view.texts(leaf.segment, &source.column)?
            } else {
                None
            };
            self.columns.push((numbers, texts));
            if is_last {
                break;
            }
        }
        self.look_up(0)?;
        self.look_up(1)
    }

    /// Sets the last key that may be on the page.
    pub(super) fn end_at(&mut self, last: &Key) -> Result<()> {
        self.bounds[1].key = parts_of(Some(last));
        self.look_up(1)
    }

    fn look_up(&mut self, end: usize) -> Result<()> {
        let bound = &mut self.bounds[end];
        bound.ties.clear();
        for ((source, (_, texts)), key) in self.sources.iter().zip(&self.columns).zip(&bound.key) {
            let Some(ties) = source.ties(key, texts.as_ref())? else {
                break;
            };
            bound.ties.push(ties);
        }
        Ok(())
    }

    /// Whether no document of a block can be on the page.
    pub(super) fn excludes_block(&self, block: usize) -> bool {
        let (Some(source), Some((column, _))) = (self.sources.first(), self.columns.first()) else {
            return false;
        };
        let (Some(ends), true) = column.document_bounds(block) else {
            return false;
        };
        let excludes = |bound: &Bound| {
            bound.ties.first().is_some_and(|ties| {
                [ends.0, ends.1]
                    .into_iter()
                    .all(|value| source.compare(value, ties) == bound.beyond)
            })
        };
        self.bounds.iter().any(excludes)
    }

    /// Whether all documents with these bounds, of a block or a group, have one key, and the same.
    pub(super) fn has_one_key(
        &self,
        bounds: impl Fn(&NumberColumn) -> (Option<(u64, u64)>, bool),
    ) -> bool {
        let is_constant = |(source, (column, _)): (&OrderedSource, &(Arc<NumberColumn>, _))| match (
            bounds(column),
            &source.keys,
        ) {
            _ if column.cardinality() == Cardinality::Multivalued => false,
            ((Some((least, most)), true), RawKeys::Dates(rounding)) => {
                rounding.round(u64_to_i64(least)) == rounding.round(u64_to_i64(most))
            }
            ((Some((least, most)), true), _) => least == most,
            _ => false,
        };
        self.has_all_sources
            && self.columns.len() == self.sources.len()
            && self.sources.iter().zip(&self.columns).all(is_constant)
    }

    /// Returns for each document whether it is known to be off the page; `None` if nothing is known
    /// yet.
    pub(super) fn excluded(&mut self, docs: &[DocId]) -> Option<Vec<bool>> {
        self.bounds.iter().find(|bound| !bound.ties.is_empty())?;
        let mut excluded = vec![false; docs.len()];
        for bound in self.bounds.iter().filter(|bound| !bound.ties.is_empty()) {
            let (mut positions, mut tied): (Vec<usize>, Vec<DocId>) = docs
                .iter()
                .copied()
                .enumerate()
                .filter(|(at, _)| !excluded[*at])
                .unzip();
            for ((source, (column, _)), ties) in
                self.sources.iter().zip(&self.columns).zip(&bound.ties)
            {
                self.read.read(Some(column), &tied);
                if column.cardinality() == Cardinality::Multivalued {
                    self.read
                        .at
                        .iter()
                        .for_each(|at| excluded[positions[*at as usize]] = true);
                    for (at, value) in self.read.at.iter().zip(&self.read.values) {
                        excluded[positions[*at as usize]] &=
                            source.compare(*value, ties) == bound.beyond;
                    }
                    break;
                }
                let mut still_tied = 0;
                for (at, value) in self
                    .read
                    .at
                    .iter()
                    .map(|at| *at as usize)
                    .zip(&self.read.values)
                {
                    let ordering = source.compare(*value, ties);
                    excluded[positions[at]] = ordering == bound.beyond;
                    (positions[still_tied], tied[still_tied]) = (positions[at], tied[at]);
                    still_tied += usize::from(ordering.is_eq());
                }
                positions.truncate(still_tied);
                tied.truncate(still_tied);
            }
        }
        Some(excluded)
    }
}
