//! Reads sort values from the doc values of a segment: one value of a document, or its ordinal.

use super::SortMode;
use super::keys::{index_error, text_of};
use serde_json::Value;
use std::cmp::Ordering;
use std::net::Ipv6Addr;
use std::ops::{Bound, Range};
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::NumberColumn;
use tandem_index::columns::TextColumn;
use tandem_mapping::FieldValue;
use tandem_mapping::field_types::{flat_path_bounds, number_of_query, query_unsigned};
use tantivy::columnar::column_values::CompactHit;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet, InvertedIndexReader, SegmentReader, TERMINATED};

/// The result of looking a value up in a segment's dictionary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OrdinalLookup {
    /// The value has this ordinal.
    At(u64),
    /// The value is absent, and the next greater one has this ordinal.
    Before(u64),
}

impl OrdinalLookup {
    /// Converts the result of a binary search.
    pub(crate) fn of(position: std::result::Result<u64, u64>) -> Self {
        position.map_or_else(OrdinalLookup::Before, OrdinalLookup::At)
    }

    /// Returns a sort key between the keys for `_first` and `_last`. Each gap between ordinals has
    /// three keys, so that an absent value can sort before, with or after a custom `missing` value
    /// in the same gap.
    pub(crate) fn key(self, compared_with_missing: Ordering) -> u64 {
        match self {
            OrdinalLookup::At(ord) => ord * 4 + 4,
            OrdinalLookup::Before(ord) => match compared_with_missing {
                Ordering::Less => ord * 4 + 1,
                Ordering::Equal => ord * 4 + 2,
                Ordering::Greater => ord * 4 + 3,
            },
        }
    }
}

/// The ordinals of a flat object's entries under one path.
pub(crate) struct Entries {
    pub(crate) path: String,
    positions: Range<u64>,
}

impl Entries {
    pub(crate) fn find(texts: Option<&TextColumn>, path: &str) -> Result<Entries> {
        let (first, last) = flat_path_bounds(path);
        let position = |text: &str| {
            spot_of(texts, text).map(|(OrdinalLookup::At(ord) | OrdinalLookup::Before(ord))| ord)
        };
        let positions = if texts.is_some() {
            position(&first)?..position(&last)?
        } else {
            0..0
        };
        Ok(Entries {
            path: path.to_owned(),
            positions,
        })
    }

    pub(crate) fn has(&self, ord: u64) -> bool {
        self.positions.contains(&ord)
    }
}

/// Looks a string up in the dictionary of a column.
pub(crate) fn spot_of(texts: Option<&TextColumn>, text: &str) -> Result<OrdinalLookup> {
    let Some(texts) = texts else {
        return Ok(OrdinalLookup::Before(0));
    };
    let dictionary = texts.dictionary();
    if let Some(ord) = dictionary.term_ord(text.as_bytes())? {
        return Ok(OrdinalLookup::At(ord));
    }
    let (lower, _) =
        dictionary.term_bounds_to_ord(Bound::Included(text.as_bytes()), Bound::Unbounded)?;
    let ord = match lower {
        Bound::Included(ord) => ord,
        Bound::Excluded(ord) => ord.saturating_add(1),
        Bound::Unbounded => 0,
    };
    // For a string after the last term, tantivy returns an ordinal that is out of range.
    Ok(OrdinalLookup::Before(
        ord.min(dictionary.num_terms() as u64),
    ))
}

/// Looks an IP address up among the values of a column.
pub(crate) fn spot_of_address(column: Option<&NumberColumn>, address: Ipv6Addr) -> OrdinalLookup {
    let Some(addresses) = column.and_then(NumberColumn::addresses) else {
        return OrdinalLookup::Before(0);
    };
    match addresses.code_of(address.to_bits()) {
        CompactHit::Exact(code) => OrdinalLookup::At(code.into()),
        CompactHit::Next(code) => OrdinalLookup::Before(code.into()),
        CompactHit::AfterLast => OrdinalLookup::Before(u64::from(u32::MAX) + 1),
    }
}

/// Returns all values of the documents.
pub(crate) fn values<'c>(
    column: &'c NumberColumn,
    docs: &'c [DocId],
) -> impl Iterator<Item = u64> + 'c {
    docs.iter().flat_map(|doc| column.values(*doc))
}

/// Returns the minimum or the maximum.
pub(crate) fn pick_end<T: Ord>(values: impl Iterator<Item = T>, mode: SortMode) -> Option<T> {
    if mode == SortMode::Max {
        values.max()
    } else {
        values.min()
    }
}

pub(crate) fn unsigned_of(value: &Value) -> Result<u64> {
    match query_unsigned(&text_of(value))? {
        Some(FieldValue::Unsigned(number)) => Ok(number),
        _ => Ok(number_of_query(&text_of(value))?.trunc() as u64),
    }
}

/// Reduces integers by the sort mode. Means are rounded as in OpenSearch.
pub(crate) fn pick_long(values: impl Iterator<Item = i64>, mode: SortMode) -> Option<i64> {
    match mode {
        SortMode::Min => values.min(),
        SortMode::Max => values.max(),
        SortMode::Sum => values.fold(None, |sum, value| {
            Some(sum.unwrap_or(0_i64).wrapping_add(value))
        }),
        SortMode::Avg => {
            // The sum wraps before it is divided, as that of `sum` does.
            let (sum, count) = values.fold((0_i64, 0_u32), |(sum, count), value| {
                (sum.wrapping_add(value), count + 1)
            });
            match count {
                0 => None,
                // A single value is returned without loss of precision.
                1 => Some(sum),
                _ => Some((sum as f64 / f64::from(count) + 0.5).floor() as i64),
            }
        }
        SortMode::Median => {
            let mut values: Vec<i64> = values.collect();
            values.sort_unstable();
            match values.len() {
                count if count.is_multiple_of(2) => {
                    let low = values.get(count.checked_sub(2)? / 2)?;
                    let high = values.get(count / 2)?;
                    Some(((*low as f64 + *high as f64) / 2.0 + 0.5).floor() as i64)
                }
                count => values.get(count / 2).copied(),
            }
        }
    }
}

/// Reduces unsigned integers by the sort mode, exactly. As in OpenSearch, sums wrap and halves are
/// rounded up.
pub(crate) fn pick_unsigned(values: impl Iterator<Item = u64>, mode: SortMode) -> Option<u64> {
    if matches!(mode, SortMode::Min | SortMode::Max) {
        return pick_end(values, mode);
    }
    let mut values: Vec<u64> = values.collect();
    values.sort_unstable();
    let counted = if mode == SortMode::Median {
        values.get(values.len().checked_sub(1)? / 2..=values.len() / 2)?
    } else {
        &values
    };
    let sum = counted.iter().copied().reduce(u64::wrapping_add)?;
    let count = counted.len() as u64;
    Some(if mode == SortMode::Sum {
        sum
    } else {
        sum / count + u64::from(sum % count * 2 >= count)
    })
}

pub(crate) fn pick_double(mut values: impl Iterator<Item = f64>, mode: SortMode) -> Option<f64> {
    let first = values.next()?;
    let Some(second) = values.next() else {
        return Some(first);
    };
    let mut values: smallvec::SmallVec<[f64; 8]> =
        [first, second].into_iter().chain(values).collect();
    values.sort_by(f64::total_cmp);
    let count = values.len();
    match mode {
        SortMode::Min => values.first().copied(),
        SortMode::Max => values.last().copied(),
        SortMode::Sum => Some(values.iter().sum()),
        SortMode::Avg => Some(values.iter().sum::<f64>() / count as f64),
        SortMode::Median if count.is_multiple_of(2) => {
            Some((values.get(count.checked_sub(2)? / 2)? + values.get(count / 2)?) / 2.0)
        }
        SortMode::Median => values.get(count / 2).copied(),
    }
}

/// The order of the ids of a segment, read from its terms.
pub(crate) struct IdOrder {
    index: Arc<InvertedIndexReader>,
    /// The ordinal of each document's id.
    positions: Vec<u64>,
}

impl IdOrder {
    pub(crate) fn read(segment: &SegmentReader, field: Field) -> Result<IdOrder> {
        let index = segment.inverted_index(field).map_err(index_error)?;
        let mut positions = vec![0; segment.max_doc() as usize];
        let mut stream = index.terms().stream()?;
        while stream.advance() {
            let mut postings =
                index.read_postings_from_terminfo(stream.value(), IndexRecordOption::Basic)?;
            while postings.doc() != TERMINATED {
                if let Some(position) = positions.get_mut(postings.doc() as usize) {
                    *position = stream.term_ord();
                }
                postings.advance();
            }
        }
        Ok(IdOrder { index, positions })
    }

    pub(crate) fn key(&self, doc: DocId) -> u64 {
        self.positions
            .get(doc as usize)
            .map_or(0, |position| position * 2 + 1)
    }

    pub(crate) fn id(&self, doc: DocId) -> Option<String> {
        let mut bytes = Vec::new();
        let found = self
            .index
            .terms()
            .ord_to_term(*self.positions.get(doc as usize)?, &mut bytes)
            .ok()?;
        if !found {
            return None;
        }
        String::from_utf8(bytes).ok()
    }

    /// Returns the sort key of an id, which need not be in the segment.
    pub(crate) fn key_of(&self, id: &str) -> Result<u64> {
        if let Some(ord) = self.index.terms().term_ord(id.as_bytes())? {
            return Ok(ord * 2 + 1);
        }
        let mut after = self.index.terms().range().ge(id.as_bytes()).into_stream()?;
        Ok(if after.advance() {
            after.term_ord() * 2
        } else {
            self.index.terms().num_terms() as u64 * 2
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn multiple_values_are_reduced_by_the_sort_mode() {
        for (mode, expected) in [
            (SortMode::Min, 3),
            (SortMode::Max, 30),
            (SortMode::Sum, 33),
            (SortMode::Avg, 17),
            (SortMode::Median, 17),
        ] {
            assert_eq!(
                pick_long([30, 3].into_iter(), mode),
                Some(expected),
                "{mode:?}"
            );
            assert_eq!(pick_long([].into_iter(), mode), None);
        }
        assert_eq!(
            pick_long([i64::MAX, 1].into_iter(), SortMode::Avg),
            Some(-4_611_686_018_427_387_904)
        );
        assert_eq!(
            pick_long([i64::MAX, 1].into_iter(), SortMode::Median),
            Some(4_611_686_018_427_387_904)
        );
    }

    #[test]
    fn unsigned_values_lose_no_precision() {
        let large = (1 << 53) + 1;
        for (values, expected) in [
            (vec![large], [large; 3]),
            (vec![1, 2], [3, 2, 2]),
            (vec![1, 2, 1], [4, 1, 1]),
            (vec![u64::MAX, 3], [2, 1, 1]),
        ] {
            let picked = [SortMode::Sum, SortMode::Avg, SortMode::Median]
                .map(|mode| pick_unsigned(values.iter().copied(), mode));
            assert_eq!(picked, expected.map(Some), "{values:?}");
        }
    }
}
