//! Per-segment sort keys: a `u64` for each document that compares like its sort value.
//!
//! String keys are derived from term ordinals, so they are not comparable across segments. Sort
//! values are resolved only for the top docs.

use super::cast::Cast;
use super::columns::{
    Entries, IdOrder, OrdinalLookup, pick_double, pick_end, pick_long, pick_unsigned, values,
};
use super::geo::Distances;
use super::index_sort::DocNumbers;
use super::nested::Children;
use super::script::ScriptKeys;
use super::{SortMode, SortValue};
use crate::filter;
use std::cmp::Ordering;
use std::net::Ipv6Addr;
use std::sync::Arc;
use tandem_common::budget;
use tandem_index::columns::TextColumn;
use tandem_index::columns::{BLOCK, BlockBits, BlockValues, NumberColumn, set_bits};
use tandem_index::field_data::FieldData;
use tandem_mapping::field_types::{round_to_float, split_flat_entry};
use tantivy::columnar::Cardinality;
use tantivy::{DocId, Score};

/// Reads the keys of one sort field in one segment.
pub(crate) enum KeyReader {
    Score,
    Number(Numbers),
    /// Keyword doc values. For a flat object subfield, `entries` selects its term ordinals, and the
    /// path prefix is stripped from values.
    Text {
        texts: Option<(Arc<NumberColumn>, TextColumn)>,
        mode: SortMode,
        missing: MissingText,
        entries: Option<Entries>,
    },
    /// The fielddata of a text field, which has no doc values.
    Words {
        data: Arc<FieldData>,
        mode: SortMode,
        missing: MissingText,
    },
    /// IP addresses, by their segment-local compact values.
    Ip {
        column: Option<Arc<NumberColumn>>,
        mode: SortMode,
        missing: u64,
    },
    Ids(IdOrder),
    /// `_doc` in a sorted index.
    Docs(DocNumbers),
    Same(String),
    Distance(Distances),
    Script(Box<ScriptKeys>),
    /// A nested sort: uses the values of the nested documents, which precede their parent.
    Nested(Box<KeyReader>, Children),
}

/// A numeric sort field.
pub(crate) struct Numbers {
    pub(crate) column: Option<Arc<NumberColumn>>,
    pub(crate) kind: NumberKind,
    /// Converts the raw values to `kind`.
    pub(crate) cast: Option<Cast>,
    pub(crate) mode: SortMode,
    /// The key of documents without a value.
    pub(crate) missing: u64,
}

/// How to interpret a column's raw values.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum NumberKind {
    Long,
    Bool,
    Unsigned,
    Double,
    /// Stored as doubles, returned as 32-bit floats.
    Float,
    /// `scaled_float`: integers to be divided by the scaling factor.
    Scaled {
        inverse: f64,
    },
}

/// The sort key of documents without a string value, and the custom `missing` string, if any.
pub(crate) struct MissingText {
    pub(crate) key: u64,
    pub(crate) text: Option<String>,
}

impl MissingText {
    /// Compares `text` with the `missing` string. Returns `Less` if there is none.
    pub(crate) fn compared(&self, text: &str) -> Ordering {
        self.text
            .as_deref()
            .map_or(Ordering::Less, |missing| text.cmp(missing))
    }
}

pub(crate) fn key_of_long(value: i64) -> u64 {
    tantivy::i64_to_u64(value)
}

pub(crate) fn key_of_double(value: f64) -> u64 {
    tantivy::f64_to_u64(value)
}

pub(crate) fn key_of_score(score: Score) -> u64 {
    key_of_double(f64::from(score))
}

impl Numbers {
    fn converted(&self, number: u64) -> u64 {
        self.cast.map_or(number, |cast| cast.apply(number))
    }

    /// Returns the key of one raw doc value.
    fn key_of(&self, number: u64) -> u64 {
        match self.kind {
            NumberKind::Long | NumberKind::Unsigned | NumberKind::Double | NumberKind::Float => {
                self.converted(number)
            }
            NumberKind::Bool => key_of_long(i64::from(number > 0)),
            NumberKind::Scaled { inverse } => {
                key_of_double(tantivy::u64_to_i64(number) as f64 * inverse)
            }
        }
    }

    fn key(&self, docs: &[DocId]) -> u64 {
        let Some(column) = &self.column else {
            return self.missing;
        };
        if let (SortMode::Min | SortMode::Max, [doc]) = (self.mode, docs) {
            return pick_end(column.values(*doc), self.mode)
                .map_or(self.missing, |number| self.key_of(number));
        }
        let numbers = values(column, docs).map(|number| self.converted(number));
        let key = match self.kind {
            NumberKind::Long => {
                pick_long(numbers.map(tantivy::u64_to_i64), self.mode).map(key_of_long)
            }
            NumberKind::Bool => {
                pick_long(numbers.map(|number| i64::from(number > 0)), self.mode).map(key_of_long)
            }
            NumberKind::Double => {
                pick_double(numbers.map(tantivy::u64_to_f64), self.mode).map(key_of_double)
            }
            // Sort sums at the precision of the response, or `search_after` could not resume from
            // the returned value.
            NumberKind::Float => pick_double(numbers.map(tantivy::u64_to_f64), self.mode)
                .map(round_to_float)
                .map(key_of_double),
            NumberKind::Scaled { inverse } => pick_double(
                numbers.map(|number| tantivy::u64_to_i64(number) as f64 * inverse),
                self.mode,
            )
            .map(key_of_double),
            NumberKind::Unsigned => pick_unsigned(numbers, self.mode),
        };
        key.unwrap_or(self.missing)
    }

    fn value(&self, key: u64) -> SortValue {
        match self.kind {
            NumberKind::Long | NumberKind::Bool => SortValue::Long(tantivy::u64_to_i64(key)),
            NumberKind::Unsigned => SortValue::Unsigned(key),
            NumberKind::Double | NumberKind::Scaled { .. } => {
                SortValue::Double(tantivy::u64_to_f64(key))
            }
            NumberKind::Float => SortValue::Float(tantivy::u64_to_f64(key) as f32),
        }
    }
}

fn text_ord(
    column: &NumberColumn,
    mode: SortMode,
    entries: Option<&Entries>,
    docs: &[DocId],
) -> Option<u64> {
    let ords = values(column, docs).filter(|ord| entries.is_none_or(|entries| entries.has(*ord)));
    pick_end(ords, mode)
}

/// Returns the lowest or highest term ordinal of `docs`, depending on `mode`.
fn word_ord(data: &FieldData, mode: SortMode, docs: &[DocId]) -> Option<u64> {
    let ends = docs.iter().filter_map(|doc| data.ends(*doc));
    pick_end(
        ends.map(|(first, last)| if mode == SortMode::Max { last } else { first }),
        mode,
    )
}

impl KeyReader {
    /// Returns a document's key for an ascending sort.
    #[inline]
    pub(crate) fn key(&self, doc: DocId, score: Score) -> u64 {
        match self {
            KeyReader::Score => key_of_score(score),
            KeyReader::Nested(inner, children) => inner.key_of(
                &children.before(doc, |child| inner.has_value(child)),
                (doc, score),
            ),
            reader => reader.key_of(&[doc], (doc, score)),
        }
    }

    /// Begins to load the values of these documents from memory.
    pub(crate) fn prefetch(&self, docs: impl Iterator<Item = DocId>) {
        if let KeyReader::Number(Numbers {
            column: Some(column),
            ..
        })
        | KeyReader::Text {
            texts: Some((column, _)),
            ..
        }
        | KeyReader::Distance(Distances {
            column: Some(column),
            ..
        }) = self
        {
            column.prefetch(docs);
        }
    }

    /// Returns the key of `doc`, computed from the values of `docs`.
    fn key_of(&self, docs: &[DocId], (doc, score): (DocId, Score)) -> u64 {
        match self {
            KeyReader::Nested(..) => 0,
            KeyReader::Score => key_of_score(score),
            KeyReader::Same(_) => SAME,
            KeyReader::Distance(distances) => key_of_double(distances.of(docs)),
            KeyReader::Script(script) => script.key(docs, score),
            KeyReader::Docs(numbers) => key_of_long(numbers.of(doc)),
            KeyReader::Ids(ids) => ids.key(doc),
            KeyReader::Number(numbers) => numbers.key(docs),
            KeyReader::Text {
                texts,
                mode,
                missing,
                entries,
            } => {
                let ord = texts
                    .as_ref()
                    .and_then(|(column, _)| text_ord(column, *mode, entries.as_ref(), docs));
                ord.map_or(missing.key, |ord| {
                    OrdinalLookup::At(ord).key(Ordering::Equal)
                })
            }
            KeyReader::Words {
                data,
                mode,
                missing,
            } => word_ord(data, *mode, docs).map_or(missing.key, |ord| {
                OrdinalLookup::At(ord).key(Ordering::Equal)
            }),
            KeyReader::Ip {
                column,
                mode,
                missing,
            } => {
                let code = column
                    .as_ref()
                    .and_then(|column| pick_end(values(column, docs), *mode));
                code.map_or(*missing, |code| {
                    OrdinalLookup::At(code).key(Ordering::Equal)
                })
            }
        }
    }

    /// Returns the sort script if it computes strings. A string key consists of several `u64`
    /// values; [`Self::key`] returns the first.
    pub(crate) fn text_script(&self) -> Option<&ScriptKeys> {
        match self {
            KeyReader::Script(script) if script.is_text => Some(script),
            KeyReader::Nested(inner, _) => inner.text_script(),
            _ => None,
        }
    }

    /// Returns the key of `name` in a field where every document has the value `own`.
    pub(crate) fn key_beside(own: &str, name: &str) -> u64 {
        match name.cmp(own) {
            Ordering::Less => SAME - 1,
            Ordering::Equal => SAME,
            Ordering::Greater => SAME + 1,
        }
    }

    /// Returns a document's sort value for the response.
    pub(crate) fn value(&self, doc: DocId, score: Score) -> SortValue {
        match self {
            KeyReader::Nested(inner, children) => inner.value_of(
                &children.before(doc, |child| inner.has_value(child)),
                (doc, score),
            ),
            reader => reader.value_of(&[doc], (doc, score)),
        }
    }

    fn value_of(&self, docs: &[DocId], (doc, score): (DocId, Score)) -> SortValue {
        budget::tick();
        match self {
            KeyReader::Nested(..) => SortValue::Null,
            KeyReader::Score => SortValue::Float(score),
            KeyReader::Distance(distances) => SortValue::Double(distances.of(docs)),
            KeyReader::Script(script) => script.value(docs, score),
            KeyReader::Same(text) => SortValue::Text(text.clone()),
            KeyReader::Docs(numbers) => SortValue::Long(numbers.of(doc)),
            KeyReader::Ids(ids) => ids.id(doc).map_or(SortValue::Null, SortValue::Text),
            KeyReader::Number(numbers) => numbers.value(numbers.key(docs)),
            KeyReader::Text {
                texts,
                mode,
                missing,
                entries,
            } => {
                let found = texts.as_ref().and_then(|(column, texts)| {
                    let mut text = String::new();
                    let ord = text_ord(column, *mode, entries.as_ref(), docs)?;
                    let text = texts.ord_to_str(ord, &mut text).ok()?.then_some(text)?;
                    Some(if entries.is_some() {
                        split_flat_entry(&text).1.to_owned()
                    } else {
                        text
                    })
                });
                found
                    .or_else(|| missing.text.clone())
                    .map_or(SortValue::Null, SortValue::Text)
            }
            KeyReader::Words {
                data,
                mode,
                missing,
            } => {
                let found = word_ord(data, *mode, docs).and_then(|ord| data.word(ord));
                found
                    .or_else(|| missing.text.clone())
                    .map_or(SortValue::Null, SortValue::Text)
            }
            KeyReader::Ip { column, mode, .. } => {
                let address = column.as_ref().and_then(|column| {
                    let code = pick_end(values(column, docs), *mode)?;
                    Some(column.addresses()?.address_of(u32::try_from(code).ok()?))
                });
                address.map_or(SortValue::Null, |bits| {
                    SortValue::Ip(Ipv6Addr::from_bits(bits))
                })
            }
        }
    }

    /// Whether a document has a value in the sort field.
    fn has_value(&self, doc: DocId) -> bool {
        let has = |column: Option<&Arc<NumberColumn>>| {
            column.is_some_and(|column| column.first(doc).is_some())
        };
        match self {
            KeyReader::Score
            | KeyReader::Ids(_)
            | KeyReader::Docs(_)
            | KeyReader::Same(_)
            | KeyReader::Nested(..)
            | KeyReader::Script(_) => true,
            KeyReader::Distance(distances) => has(distances.column.as_ref()),
            KeyReader::Number(numbers) => has(numbers.column.as_ref()),
            KeyReader::Ip { column, .. } => has(column.as_ref()),
            KeyReader::Words { data, .. } => data.ends(doc).is_some(),
            KeyReader::Text { texts, entries, .. } => texts.as_ref().is_some_and(|(column, _)| {
                text_ord(column, SortMode::Min, entries.as_ref(), &[doc]).is_some()
            }),
        }
    }
}

/// The key of a field whose value is the same for all documents.
const SAME: u64 = 1;

/// Reads a segment's sort keys one block of documents at a time.
pub(crate) struct BlockKeys<'r> {
    column: Option<&'r NumberColumn>,
    of: KeyOf<'r>,
    mode: SortMode,
    missing: u64,
    is_ascending: bool,
}

/// How a raw doc value maps to a key.
#[derive(Clone, Copy)]
enum KeyOf<'r> {
    Number(&'r Numbers),
    /// The raw value is a segment-local ordinal.
    Ordinal,
}

impl<'r> BlockKeys<'r> {
    /// Returns `None` unless each key derives from a document's lowest or highest doc value.
    pub(crate) fn new(reader: &'r KeyReader, is_ascending: bool) -> Option<Self> {
        let (column, of, mode, missing) = match reader {
            KeyReader::Number(numbers) => (
                numbers.column.as_deref(),
                KeyOf::Number(numbers),
                numbers.mode,
                numbers.missing,
            ),
            KeyReader::Text {
                texts,
                mode,
                missing,
                entries: None,
            } => (
                texts.as_ref().map(|(column, _)| &**column),
                KeyOf::Ordinal,
                *mode,
                missing.key,
            ),
            KeyReader::Ip {
                column,
                mode,
                missing,
            } => (column.as_deref(), KeyOf::Ordinal, *mode, *missing),
            KeyReader::Same(_) => (None, KeyOf::Ordinal, SortMode::Min, SAME),
            _ => return None,
        };
        // A cast to a narrower type need not keep the order of a document's values.
        let is_cast = matches!(of, KeyOf::Number(Numbers { cast: Some(_), .. }));
        let is_ordered = !is_cast
            || column.is_none_or(|column| column.cardinality() != Cardinality::Multivalued);
        (matches!(mode, SortMode::Min | SortMode::Max) && is_ordered).then_some(BlockKeys {
            column,
            of,
            mode,
            missing,
            is_ascending,
        })
    }

    fn apply_direction(&self, key: u64) -> u64 {
        if self.is_ascending { key } else { !key }
    }

    fn key_of(&self, number: u64) -> u64 {
        self.apply_direction(match self.of {
            KeyOf::Number(numbers) => numbers.key_of(number),
            KeyOf::Ordinal => OrdinalLookup::At(number).key(Ordering::Equal),
        })
    }

    /// Returns lower and upper bounds on the keys in a block.
    pub(crate) fn bounds(&self, block: usize) -> (u64, u64) {
        self.keys_between(self.column.map(|column| column.document_bounds(block)))
    }

    /// Returns lower and upper bounds on the keys in a group of blocks.
    pub(crate) fn group_bounds(&self, group: usize) -> (u64, u64) {
        self.keys_between(self.column.map(|column| column.group_bounds(group)))
    }

    fn keys_between(&self, bounds: Option<(Option<(u64, u64)>, bool)>) -> (u64, u64) {
        let missing = self.apply_direction(self.missing);
        let Some((Some((low, high)), all_present)) = bounds else {
            return (missing, missing);
        };
        let low = self.key_of(low);
        let high = self.key_of(high);
        let (low, high) = (low.min(high), low.max(high));
        if all_present {
            (low, high)
        } else {
            (low.min(missing), high.max(missing))
        }
    }

    /// Whether the key of an ascending sort is the raw doc value.
    fn has_raw_keys(&self) -> bool {
        let KeyOf::Number(numbers) = self.of else {
            return false;
        };
        numbers.cast.is_none()
            && !matches!(numbers.kind, NumberKind::Scaled { .. } | NumberKind::Bool)
    }

    /// Clears the bits of the documents of a block whose keys are outside `low..=high`, if that
    /// takes less than reading the keys. Returns whether it has.
    pub(crate) fn keep_between(
        &self,
        block: usize,
        (low, high): (u64, u64),
        bits: &mut BlockBits,
    ) -> bool {
        let column = self
            .column
            .filter(|column| self.has_raw_keys() && column.cardinality() == Cardinality::Full);
        let Some(reader) = column.and_then(NumberColumn::steps) else {
            return false;
        };
        let bounds = if self.is_ascending {
            (low, high)
        } else {
            (!high, !low)
        };
        filter::keep_between(reader, block, bounds, &mut [0; BLOCK], bits);
        true
    }

    /// Reads the keys of a block's documents into `keys`.
    pub(crate) fn read(&self, block: usize, keys: &mut [u64; BLOCK]) {
        let missing = self.apply_direction(self.missing);
        let Some(column) = self.column else {
            keys.fill(missing);
            return;
        };
        // Documents without a value would otherwise keep keys from the previous block, which are
        // not valid input for `key_of`.
        keys.fill(0);
        let present = if column.cardinality() == Cardinality::Multivalued {
            let mut values = BlockValues::default();
            column.read_block(block, &mut values);
            keys.iter_mut().enumerate().for_each(|(at, key)| {
                *key = pick_end(values.of(at).iter().copied(), self.mode).unwrap_or(0)
            });
            column.present(block)
        } else {
            column.read_documents(block, keys)
        };
        if !self.has_raw_keys() {
            keys.iter_mut().for_each(|key| *key = self.key_of(*key));
        } else if !self.is_ascending {
            keys.iter_mut().for_each(|key| *key = !*key);
        }
        if present.iter().any(|word| *word != u64::MAX) {
            set_bits(&present.map(|word| !word)).for_each(|at| keys[at % BLOCK] = missing);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_keep_the_order_of_numbers() {
        let longs = [i64::MIN, -5, 0, 7, i64::MAX];
        assert!(
            longs
                .windows(2)
                .all(|pair| key_of_long(pair[0]) < key_of_long(pair[1]))
        );
        let doubles = [
            f64::NEG_INFINITY,
            -1.5,
            -0.1,
            0.0,
            0.1,
            3e300,
            f64::INFINITY,
        ];
        assert!(
            doubles
                .windows(2)
                .all(|pair| key_of_double(pair[0]) < key_of_double(pair[1]))
        );
    }
}
