//! Converts sort values to keys that are comparable within a segment.
//!
//! Each sort value becomes a `u64` that is lower for the hit that comes first, for any sort order
//! and any `missing` option.

pub(crate) use super::fields::{has_words, no_columns, unsortable};

use super::cast::{Cast, NumericType};
use super::columns::{Entries, IdOrder, OrdinalLookup, spot_of, spot_of_address, unsigned_of};
use super::fields::check_leaf;
use super::geo::GeoSort;
use super::index_sort::DocNumbers;
use super::key_reader::{
    BlockKeys, KeyReader, MissingText, NumberKind, Numbers, key_of_double, key_of_long,
    key_of_score,
};
use super::script::ScriptSort;
use super::{Computed, Missing, SortMode, SortOrder, SortSpec, SortValue};
use crate::query::{ColumnType, QueryContext, column_type};
use crate::scripts::ShardScript;
use serde_json::Value;
use smallvec::SmallVec;
use std::cmp::Ordering;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_index::columns::{BLOCK, BlockBits, NumberColumn, TextColumn};
use tandem_index::schema::entries_name;
use tandem_mapping::field_types::{Rounding, flat_entry, number_of_query, parse_ip};
use tandem_mapping::{FieldType, LeafField};
use tantivy::schema::Field;
use tantivy::{DocId, Score, SegmentReader};

/// One sort criterion, resolved for a shard.
pub(crate) struct SortKey<'s> {
    spec: &'s SortSpec,
    source: KeySource<'s>,
}

enum KeySource<'s> {
    Score,
    /// The order of indexing.
    Doc,
    /// The order of the index sort.
    SortedDoc(&'s [SortSpec]),
    /// An integer column that is not a field of the mapping.
    Metadata(&'static str),
    Leaf(&'s LeafField),
    /// A field with `numeric_type`.
    Cast(&'s LeafField, Cast),
    Distance(&'s GeoSort),
    Script(&'s ScriptSort, Box<ShardScript>),
    /// A text field with `fielddata`.
    Words(Field),
    /// A path below a flat object: the column of its entries, and the path.
    Flat(String, &'s str),
    /// `_index`, which is the same for all documents.
    Index,
    /// `_id`, which has terms and no column.
    Id,
    /// A field that is not mapped, sorted as this type.
    Unmapped(FieldType),
}

fn no_mapping(context: &QueryContext<'_>, field: &str) -> Error {
    context.query_shard(
        format!("No mapping found for [{field}] in order to sort on"),
        None,
    )
}

impl<'s> SortKey<'s> {
    /// Looks a field up.
    ///
    /// # Errors
    /// The field is unmapped or cannot be sorted on.
    pub(crate) fn resolve(context: &QueryContext<'s>, spec: &'s SortSpec) -> Result<SortKey<'s>> {
        // An unmapped field is not inside any nested object.
        let is_unmapped = spec.unmapped_type.is_some()
            && context.shard.schema.mapping().field(&spec.field).is_none();
        if !is_unmapped && let Some(nested) = &spec.nested {
            nested.check(context)?;
        }
        let source = match spec.computed.as_deref() {
            Some(Computed::GeoDistance(sort)) => {
                sort.check(context).map(|()| KeySource::Distance(sort))?
            }
            Some(Computed::Script(sort)) => {
                KeySource::Script(sort, Box::new(sort.compile(context)?))
            }
            None => Self::field_source(context, spec)?,
        };
        let source = match (source, spec.numeric_type) {
            (KeySource::Leaf(leaf), Some(to)) => {
                KeySource::Cast(leaf, Cast::new(context, leaf, to)?)
            }
            (KeySource::Unmapped(_), Some(to)) => KeySource::Unmapped(to.field_type()),
            (source, _) => source,
        };
        Ok(SortKey { spec, source })
    }

    fn field_source(context: &QueryContext<'s>, spec: &'s SortSpec) -> Result<KeySource<'s>> {
        Ok(match spec.field.as_str() {
            "_score" => KeySource::Score,
            "_doc" | "_shard_doc" => KeySource::Doc,
            "_seq_no" => KeySource::Metadata("_seq_no"),
            "_version" => KeySource::Metadata("_version"),
            "_index" => KeySource::Index,
            "_id" => KeySource::Id,
            field => match (
                context.shard.schema.mapping().field(field),
                &spec.unmapped_type,
            ) {
                (Some((number, leaf)), _) => {
                    check_leaf(
                        context,
                        spec,
                        leaf,
                        context.shard.schema.leaf_field(number).is_some(),
                    )?;
                    match context.shard.schema.leaf_field(number) {
                        Some(field) if has_words(leaf) => KeySource::Words(field),
                        _ => KeySource::Leaf(leaf),
                    }
                }
                (None, _) if context.shard.schema.mapping().flat_field(field).is_some() => {
                    let (_, leaf, path) = context
                        .shard
                        .schema
                        .mapping()
                        .flat_field(field)
                        .ok_or_else(|| no_mapping(context, field))?;
                    KeySource::Flat(entries_name(&leaf.path), path)
                }
                (None, Some(unmapped)) => {
                    let field_type = FieldType::from_name(unmapped);
                    let field_type = field_type.ok_or_else(|| {
                        Error::illegal_argument(format!("No mapper found for type [{unmapped}]"))
                    })?;
                    match field_type {
                        FieldType::ScaledFloat => {
                            return Err(Error::illegal_argument(
                                "Field [scaling_factor] is required",
                            ));
                        }
                        FieldType::GeoPoint | FieldType::Binary => {
                            return Err(unsortable(field_type));
                        }
                        _ => {}
                    }
                    KeySource::Unmapped(field_type)
                }
                (None, None) => return Err(no_mapping(context, field)),
            },
        })
    }

    /// Makes `_doc` follow the index sort, if there is one.
    pub(crate) fn follow(&mut self, index_sort: &'s [SortSpec]) {
        if matches!(self.source, KeySource::Doc) && !index_sort.is_empty() {
            self.source = KeySource::SortedDoc(index_sort);
        }
    }

    pub(crate) fn spec(&self) -> &'s SortSpec {
        self.spec
    }

    /// Whether it needs scores.
    pub(crate) fn needs_score(&self) -> bool {
        match &self.source {
            KeySource::Script(_, script) => script.uses_score(),
            source => matches!(source, KeySource::Score),
        }
    }

    pub(crate) fn is_ascending(&self) -> bool {
        self.spec.order == SortOrder::Asc
    }

    fn mode(&self) -> SortMode {
        self.spec.effective_mode()
    }

    /// Whether missing values sort as the lowest values.
    fn missing_is_low(&self) -> bool {
        (self.spec.missing == Missing::First) == self.is_ascending()
    }

    /// Opens the doc values of a segment.
    ///
    /// # Errors
    /// A column cannot be read, or `missing` is not a valid value of the field.
    pub(crate) fn reader(
        &self,
        context: &QueryContext<'_>,
        segment: &SegmentReader,
    ) -> Result<KeyReader> {
        let own = self.own_reader(context, segment)?;
        match &self.spec.nested {
            Some(nested)
                if self.spec.computed.is_some()
                    || matches!(
                        self.source,
                        KeySource::Leaf(_) | KeySource::Cast(..) | KeySource::Words(_)
                    ) =>
            {
                Ok(KeyReader::Nested(
                    Box::new(own),
                    nested.children(context, segment)?,
                ))
            }
            _ => Ok(own),
        }
    }

    fn own_reader(&self, context: &QueryContext<'_>, segment: &SegmentReader) -> Result<KeyReader> {
        let view = context.shard.view(segment);
        let column = |path: &str| view.numbers(segment, path);
        let cast = if let KeySource::Cast(_, cast) = self.source {
            Some(cast)
        } else {
            None
        };
        let number = |column, kind, missing| {
            KeyReader::Number(Numbers {
                column,
                kind,
                cast,
                mode: self.mode(),
                missing,
            })
        };
        let long = |missing: Result<i64>| missing.map(key_of_long);
        let texts = |path: &str| Ok::<_, Error>(column(path)?.zip(view.texts(segment, path)?));
        Ok(match &self.source {
            KeySource::Score => KeyReader::Score,
            KeySource::Distance(sort) => {
                KeyReader::Distance(sort.open(context, segment, self.spec)?)
            }
            KeySource::Script(sort, script) => KeyReader::Script(Box::new(sort.open(
                context,
                script.open(segment),
                self.spec,
            ))),
            KeySource::Cast(leaf, cast) if cast.to == NumericType::Double => number(
                column(&leaf.path)?,
                NumberKind::Double,
                key_of_double(self.missing_double()?),
            ),
            KeySource::Cast(leaf, _) => number(
                column(&leaf.path)?,
                NumberKind::Long,
                long(self.missing_long(i64::MIN, i64::MAX))?,
            ),
            KeySource::Doc => number(column("_seq_no")?, NumberKind::Long, key_of_long(0)),
            KeySource::SortedDoc(sort) => {
                KeyReader::Docs(DocNumbers::open(context, segment, sort)?)
            }
            KeySource::Metadata(name) => number(
                column(name)?,
                NumberKind::Long,
                long(self.missing_long(i64::MIN, i64::MAX))?,
            ),
            KeySource::Id => KeyReader::Ids(IdOrder::read(segment, context.shard.schema.id())?),
            KeySource::Index => KeyReader::Same(context.shard.shard.index.clone()),
            KeySource::Unmapped(field_type) => match field_type {
                FieldType::Ip => self.ip_reader(None)?,
                FieldType::UnsignedLong => {
                    number(None, NumberKind::Unsigned, self.missing_unsigned()?)
                }
                field_type if field_type.is_text() || field_type.is_keyword() => {
                    self.text_reader(None, None)?
                }
                field_type if field_type.is_float() => number(
                    None,
                    float_kind(*field_type),
                    self.missing_float(*field_type)?,
                ),
                field_type => {
                    let (low, high) = sort_range(*field_type);
                    number(None, NumberKind::Long, long(self.missing_long(low, high))?)
                }
            },
            KeySource::Flat(name, path) => {
                let texts = texts(name)?;
                let entries = Entries::find(texts.as_ref().map(|(_, texts)| texts), path)?;
                self.text_reader(texts, Some(entries))?
            }
            KeySource::Words(field) => {
                let data = context.shard.field_data(segment, *field)?;
                let missing =
                    self.missing_text(|text| data.place_of(text).map(OrdinalLookup::of))?;
                KeyReader::Words {
                    data,
                    mode: self.mode(),
                    missing,
                }
            }
            KeySource::Leaf(leaf) if leaf.field_type == FieldType::ConstantKeyword => {
                KeyReader::Same(context.shard.shard.index.clone())
            }
            KeySource::Leaf(leaf) => match column_type(leaf) {
                ColumnType::Text => self.text_reader(texts(&leaf.path)?, None)?,
                ColumnType::Ip => self.ip_reader(column(&leaf.path)?)?,
                ColumnType::Unsigned => number(
                    column(&leaf.path)?,
                    NumberKind::Unsigned,
                    self.missing_unsigned()?,
                ),
                ColumnType::Scaled => {
                    let kind = NumberKind::Scaled {
                        inverse: 1.0 / leaf.options().scaling_factor,
                    };
                    number(
                        column(&leaf.path)?,
                        kind,
                        key_of_double(self.missing_double()?),
                    )
                }
                ColumnType::Double => number(
                    column(&leaf.path)?,
                    float_kind(leaf.field_type),
                    self.missing_float(leaf.field_type)?,
                ),
                ColumnType::Bool => number(
                    column(&leaf.path)?,
                    NumberKind::Bool,
                    long(self.missing_long(i64::from(i32::MIN), i64::from(i32::MAX)))?,
                ),
                ColumnType::Long => {
                    let (low, high) = sort_range(leaf.field_type);
                    number(
                        column(&leaf.path)?,
                        NumberKind::Long,
                        long(self.missing_long(low, high))?,
                    )
                }
            },
        })
    }

    fn missing_long(&self, low: i64, high: i64) -> Result<i64> {
        match &self.spec.missing {
            Missing::First | Missing::Last => Ok(if self.missing_is_low() { low } else { high }),
            Missing::Value(value) => {
                match value.as_i64().or_else(|| value.as_str()?.parse().ok()) {
                    Some(number) => Ok(number),
                    None => Ok(number_of_query(&text_of(value))?.trunc() as i64),
                }
            }
        }
    }

    fn missing_double(&self) -> Result<f64> {
        match &self.spec.missing {
            Missing::First | Missing::Last => Ok(if self.missing_is_low() {
                f64::NEG_INFINITY
            } else {
                f64::INFINITY
            }),
            Missing::Value(value) => number_of_query(&text_of(value)),
        }
    }

    /// Returns the key for missing values, at the precision of the field.
    fn missing_float(&self, field_type: FieldType) -> Result<u64> {
        let missing = self.missing_double()?;
        Ok(key_of_double(
            if float_kind(field_type) == NumberKind::Float {
                f64::from(missing as f32)
            } else {
                missing
            },
        ))
    }

    fn missing_unsigned(&self) -> Result<u64> {
        match &self.spec.missing {
            Missing::First | Missing::Last => Ok(if self.missing_is_low() { 0 } else { u64::MAX }),
            Missing::Value(value) => unsigned_of(value),
        }
    }

    /// Returns the key for documents without an IP address. A custom `missing` value is rejected.
    fn missing_code(&self) -> Result<u64> {
        match &self.spec.missing {
            Missing::First | Missing::Last => Ok(if self.missing_is_low() { 0 } else { u64::MAX }),
            Missing::Value(_) => Err(Error::illegal_argument(
                "encoded bytes are of incorrect length",
            )),
        }
    }

    fn text_reader(
        &self,
        texts: Option<(Arc<NumberColumn>, TextColumn)>,
        entries: Option<Entries>,
    ) -> Result<KeyReader> {
        let dictionary = texts.as_ref().map(|(_, texts)| texts);
        let missing = self.missing_text(|text| match &entries {
            Some(entries) => spot_of(dictionary, &flat_entry(&entries.path, text)),
            None => spot_of(dictionary, text),
        })?;
        Ok(KeyReader::Text {
            texts,
            mode: self.mode(),
            missing,
            entries,
        })
    }

    fn ip_reader(&self, column: Option<Arc<NumberColumn>>) -> Result<KeyReader> {
        Ok(KeyReader::Ip {
            column,
            mode: self.mode(),
            missing: self.missing_code()?,
        })
    }

    /// Returns the substitute for a missing string, and its sort key.
    fn missing_text(&self, spot_of: impl Fn(&str) -> Result<OrdinalLookup>) -> Result<MissingText> {
        let text = match &self.spec.missing {
            Missing::First | Missing::Last => None,
            Missing::Value(value) => Some(text_of(value)),
        };
        let key = match &text {
            Some(text) => spot_of(text)?.key(Ordering::Equal),
            None if self.missing_is_low() => 0,
            None => u64::MAX,
        };
        Ok(MissingText { key, text })
    }

    /// Returns the key of a document. Lower keys come first.
    pub(crate) fn key(&self, reader: &KeyReader, doc: DocId, score: Score) -> u64 {
        self.in_sort_order(reader.key(doc, score))
    }

    /// Whether the key of a document is known to be above `worst` without computing it.
    pub(crate) fn exceeds(&self, reader: &KeyReader, doc: DocId, worst: u64) -> bool {
        matches!(reader, KeyReader::Distance(distances) if self.is_ascending() && key_of_double(distances.at_least(doc)) > worst)
    }

    /// As [`Self::exceeds`], for many documents of a block. Clears the bits of those that it rules
    /// out. `room` is overwritten.
    pub(crate) fn drop_exceeding(
        &self,
        reader: &KeyReader,
        block: usize,
        worst: u64,
        room: &mut [u64; BLOCK],
        bits: &mut BlockBits,
    ) {
        if let KeyReader::Distance(distances) = reader
            && self.is_ascending()
        {
            distances.keep_within(tantivy::u64_to_f64(worst), block, room, bits);
        }
    }

    /// Applies the sort order to a key from a reader.
    pub(crate) fn in_sort_order(&self, key: u64) -> u64 {
        if self.is_ascending() { key } else { !key }
    }

    /// Returns a reader of keys block by block, if the column supports that.
    pub(crate) fn blocks<'r>(&self, reader: &'r KeyReader) -> Option<BlockKeys<'r>> {
        BlockKeys::new(reader, self.is_ascending())
    }

    /// Whether keys are comparable across segments.
    pub(crate) fn is_shared(&self, reader: &KeyReader) -> bool {
        matches!(
            reader,
            KeyReader::Score
                | KeyReader::Number(_)
                | KeyReader::Docs(_)
                | KeyReader::Same(_)
                | KeyReader::Distance(_)
                | KeyReader::Script(_)
        )
    }

    /// The key of a value of `search_after` in this segment.
    ///
    /// # Errors
    /// The value is not valid for the field.
    pub(crate) fn key_after(&self, reader: &KeyReader, value: &Value) -> Result<u64> {
        let field = &self.spec.field;
        let failed = |cause: Error| Error::IllegalArgument {
            reason: format!("Failed to parse search_after value for field [{field}]."),
            cause: Some(Box::new(cause)),
        };
        let text = text_of(value);
        let key = match reader {
            KeyReader::Nested(inner, _) => return self.key_after(inner, value),
            KeyReader::Same(_) if value.is_null() => self.missing_code()?,
            KeyReader::Same(name) => KeyReader::key_beside(name, &text),
            KeyReader::Docs(_) => key_of_long(self.whole_after(value, &text).map_err(failed)?),
            KeyReader::Ids(ids) => ids.key_of(&text)?,
            KeyReader::Distance(_) | KeyReader::Script(_) => {
                key_of_double(number_of_query(&text).map_err(failed)?)
            }
            KeyReader::Text { missing, .. } | KeyReader::Words { missing, .. }
                if value.is_null() =>
            {
                missing.key
            }
            KeyReader::Words { data, missing, .. } => {
                OrdinalLookup::of(data.place_of(&text)?).key(missing.compared(&text))
            }
            KeyReader::Text {
                texts,
                entries,
                missing,
                ..
            } => {
                let dictionary = texts.as_ref().map(|(_, texts)| texts);
                let spot = match entries {
                    Some(entries) => spot_of(dictionary, &flat_entry(&entries.path, &text))?,
                    None => spot_of(dictionary, &text)?,
                };
                spot.key(missing.compared(&text))
            }
            KeyReader::Ip { missing, .. } if value.is_null() => *missing,
            KeyReader::Ip { column, .. } => {
                spot_of_address(column.as_deref(), parse_ip(&text)?).key(Ordering::Less)
            }
            KeyReader::Score => key_of_score(number_of_query(&text).map_err(failed)? as f32),
            KeyReader::Number(numbers) if value.is_null() => numbers.missing,
            KeyReader::Number(numbers) => match numbers.kind {
                NumberKind::Unsigned => unsigned_of(value).map_err(failed)?,
                NumberKind::Scaled { .. } | NumberKind::Double => {
                    key_of_double(number_of_query(&text).map_err(failed)?)
                }
                // A value that was returned as a 32-bit float is compared as one.
                NumberKind::Float => {
                    key_of_double(f64::from(number_of_query(&text).map_err(failed)? as f32))
                }
                NumberKind::Long | NumberKind::Bool => {
                    key_of_long(self.whole_after(value, &text).map_err(failed)?)
                }
            },
        };
        Ok(self.in_sort_order(key))
    }

    fn whole_after(&self, value: &Value, text: &str) -> Result<i64> {
        if let Some(number) = value.as_i64() {
            return Ok(number);
        }
        if let Some(flag) = value.as_bool() {
            return Ok(i64::from(flag));
        }
        if let Ok(number) = text.parse() {
            return Ok(number);
        }
        match &self.source {
            KeySource::Leaf(leaf) | KeySource::Cast(leaf, _) if leaf.field_type.is_date() => {
                match self
                    .spec
                    .numeric_type
                    .map_or(leaf.field_type, NumericType::field_type)
                {
                    FieldType::DateNanos => leaf
                        .options()
                        .date_format
                        .parse_moment(text, Rounding::Down, None)?
                        .to_nanos(),
                    _ => leaf.options().date_format.parse(text, Rounding::Down, None),
                }
            }
            _ => number_of_query(text).map(|number| number.trunc() as i64),
        }
    }
}

fn float_kind(field_type: FieldType) -> NumberKind {
    if field_type == FieldType::Double {
        NumberKind::Double
    } else {
        NumberKind::Float
    }
}

/// Returns the range of a type's sort values. Small integer types are sorted as 32 bits.
fn sort_range(field_type: FieldType) -> (i64, i64) {
    match field_type {
        FieldType::Integer
        | FieldType::Short
        | FieldType::Byte
        | FieldType::TokenCount
        | FieldType::Boolean => (i64::from(i32::MIN), i64::from(i32::MAX)),
        _ => (i64::MIN, i64::MAX),
    }
}

pub(crate) fn index_error(error: tantivy::TantivyError) -> Error {
    Error::internal(error.to_string())
}

pub(crate) fn text_of(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the `u64` values that order a document: one for each sort key, or several where a script
/// computes a string.
pub(crate) fn all_keys(
    keys: &[SortKey<'_>],
    readers: &[KeyReader],
    doc: DocId,
    score: Score,
) -> SmallVec<[u64; 2]> {
    let mut words = SmallVec::new();
    push_keys(&mut words, keys, readers, doc, score);
    words
}

#[inline]
fn push_keys(
    words: &mut SmallVec<[u64; 2]>,
    keys: &[SortKey<'_>],
    readers: &[KeyReader],
    doc: DocId,
    score: Score,
) {
    for (key, reader) in keys.iter().zip(readers) {
        match reader.text_script() {
            None => words.push(key.key(reader, doc, score)),
            Some(script) => {
                let text = if let SortValue::Text(text) = reader.value(doc, score) {
                    Some(text)
                } else {
                    None
                };
                words.extend(
                    script
                        .words(text.as_deref())
                        .map(|word| key.in_sort_order(word)),
                );
            }
        }
    }
}

/// As [`all_keys`], where the first value is known.
pub(crate) fn keys_from(
    first: u64,
    keys: &[SortKey<'_>],
    readers: &[KeyReader],
    doc: DocId,
    score: Score,
) -> SmallVec<[u64; 2]> {
    match (keys, readers) {
        ([_, keys @ ..], [reader, readers @ ..]) if reader.text_script().is_none() => {
            let mut words = SmallVec::from_buf_and_len([first, 0], 1);
            push_keys(&mut words, keys, readers, doc, score);
            words
        }
        _ => all_keys(keys, readers, doc, score),
    }
}
