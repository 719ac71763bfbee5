//! `docvalue_fields`: reads a hit's values from doc values.

use super::document::Document;
use crate::SearchSource;
use crate::filter::SegmentContext;
use crate::query::{ColumnType, QueryContext, column_type};
use crate::sort::keys::{has_words, no_columns};
use crate::term_vectors::DocumentTerms;
use serde_json::Value;
use std::net::Ipv6Addr;
use tandem_common::settings::catalogue::MAX_DOCVALUE_FIELDS;
use tandem_common::{Error, Result, pattern};
use tandem_index::schema::entries_name;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::{DateFormat, GeoPoint, Moment, print_ip, split_flat_entry};
use tandem_mapping::{FieldType, LeafField, Mapping};
use tandem_script::DecimalFormat;
use tantivy::{DocId, u64_to_f64, u64_to_i64};

/// Returns the `docvalue_fields` with their formats. A wildcard pattern expands to the matching
/// fields that have doc values.
///
/// # Errors
/// More fields than `index.max_docvalue_fields_search` allows.
pub(super) fn docvalue_fields<'s>(
    context: &QueryContext<'s>,
    source: &'s SearchSource,
) -> Result<Vec<(&'s str, Option<&'s str>)>> {
    let mut fields = Vec::new();
    for (name, format) in &source.docvalue_fields {
        if name.contains('*') {
            let mapping = context.shard.schema.mapping();
            let matching = mapping
                .leaves()
                .iter()
                .filter(|leaf| pattern::matches(name, &leaf.path));
            let shown = matching.filter(|leaf| {
                !leaf.field_type.is_range()
                    && unsupported_field_error(mapping, &leaf.path, leaf).is_none()
            });
            fields.extend(shown.map(|leaf| (&*leaf.path, format.as_deref())));
        } else {
            fields.push((name.as_str(), format.as_deref()));
        }
    }
    let count = fields.len();
    let limit = MAX_DOCVALUE_FIELDS.get(context.settings);
    if count > limit {
        return Err(Error::illegal_argument(format!(
            "Trying to retrieve too many docvalue_fields. Must be less than or equal to: [{limit}] but was [{count}]. \
             This limit can be set by changing the [index.max_docvalue_fields_search] index level setting."
        )));
    }
    // A collapsed hit shows the value of its group.
    let collapsed = source
        .collapse
        .as_ref()
        .map(|collapse| collapse.field.as_str());
    let unlisted = collapsed.filter(|collapsed| fields.iter().all(|(name, _)| name != collapsed));
    fields.extend(unlisted.map(|name| (name, None)));
    Ok(fields)
}

/// A resolved entry of `docvalue_fields`.
pub(crate) struct DocValueField<'s> {
    /// The requested name, which may be an alias.
    pub(super) name: &'s str,
    leaf: Option<&'s LeafField>,
    date_format: Option<DateFormat>,
    decimal_format: Option<DecimalFormat>,
    /// For a subfield of a flat object: the column of the object's entries, and the subfield's
    /// path.
    below: Option<(String, &'s str)>,
}

impl<'s> DocValueField<'s> {
    pub(crate) fn resolve(
        shard: &'s ShardSearcher,
        name: &'s str,
        format: Option<&str>,
    ) -> Result<Self> {
        if matches!(
            name,
            "_version" | "_source" | "_routing" | "_ignored" | "_field_names"
        ) {
            return Err(Error::illegal_argument(format!(
                "Fielddata is not supported on field [{name}] of type [{name}]"
            )));
        }
        let mapping = shard.schema.mapping();
        let leaf = mapping.field(name).map(|(_, leaf)| leaf);
        if let Some(error) = leaf.and_then(|leaf| unsupported_field_error(mapping, name, leaf)) {
            return Err(error);
        }
        let below = if leaf.is_none() {
            mapping
                .flat_field(name)
                .map(|(_, flat, path)| (entries_name(&flat.path), path))
        } else {
            None
        };
        let mut field = DocValueField {
            name,
            leaf,
            date_format: None,
            decimal_format: None,
            below,
        };
        match leaf.zip(format) {
            None | Some((_, "use_field_mapping")) => {}
            Some((leaf, format)) if leaf.field_type.is_date() => {
                field.date_format =
                    Some(DateFormat::new(format)?.in_locale(leaf.options().date_format.locale()));
            }
            Some((leaf, format)) if leaf.field_type.is_number() => {
                field.decimal_format = Some(DecimalFormat::new(format)?)
            }
            Some((leaf, _)) => {
                let path = &leaf.path;
                let type_name = leaf.field_type.name();
                return Err(Error::illegal_argument(format!(
                    "Field [{path}] of type [{type_name}] does not support custom formats"
                )));
            }
        }
        Ok(field)
    }

    /// Returns the values of a document in ascending order.
    pub(crate) fn values(
        &self,
        segment_context: SegmentContext<'_>,
        doc: DocId,
    ) -> Result<Vec<Value>> {
        if let Some((column, path)) = &self.below {
            let entries = texts(segment_context, column, doc)?;
            let below = entries
                .iter()
                .map(|entry| split_flat_entry(entry))
                .filter(|(found, _)| found == path);
            return Ok(below.map(|(_, value)| value.into()).collect());
        }
        match (self.leaf, self.name) {
            (Some(leaf), _) => self.leaf_values(leaf, segment_context, doc),
            (None, "_seq_no") => Ok(numbers(segment_context, self.name, doc)?
                .into_iter()
                .map(|raw| u64_to_i64(raw).into())
                .collect()),
            (None, "_id") => Ok(vec![
                Document::load_root(segment_context, doc, &|_| false)?
                    .id
                    .into(),
            ]),
            (None, "_index") => Ok(vec![segment_context.shard.shard.index.as_str().into()]),
            (None, _) => Ok(Vec::new()),
        }
    }

    fn leaf_values(
        &self,
        leaf: &LeafField,
        segment_context: SegmentContext<'_>,
        doc: DocId,
    ) -> Result<Vec<Value>> {
        let path = &*leaf.path;
        Ok(match leaf.field_type {
            FieldType::ConstantKeyword => vec![segment_context.shard.shard.index.as_str().into()],
            field_type if field_type.is_range() => {
                return Err(Error::UnsupportedOperation {
                    reason: format!("the ranges of [{}] cannot be shown", self.name),
                });
            }
            FieldType::GeoPoint => numbers(segment_context, path, doc)?
                .into_iter()
                .map(|raw| GeoPoint::decode(raw).to_string().into())
                .collect(),
            FieldType::Ip => {
                let column = segment_context
                    .view
                    .numbers(segment_context.segment, path)?;
                let address = |code| {
                    Some(Ipv6Addr::from_bits(
                        column
                            .as_ref()?
                            .addresses()?
                            .address_of(u32::try_from(code).ok()?),
                    ))
                };
                numbers(segment_context, path, doc)?
                    .into_iter()
                    .filter_map(address)
                    .map(|address| print_ip(address).into())
                    .collect()
            }
            _ if has_words(leaf) => words(segment_context, leaf, doc)?,
            _ if matches!(column_type(leaf), ColumnType::Text) => {
                texts(segment_context, path, doc)?
                    .into_iter()
                    .map(Value::from)
                    .collect()
            }
            _ => numbers(segment_context, path, doc)?
                .into_iter()
                .map(|raw| self.number(leaf, raw))
                .collect(),
        })
    }

    fn number(&self, leaf: &LeafField, raw: u64) -> Value {
        let options = leaf.options();
        let date_format = || {
            self.date_format.as_ref().unwrap_or_else(|| {
                options
                    .print_format
                    .as_deref()
                    .unwrap_or(&options.date_format)
            })
        };
        let value: Value = match leaf.field_type {
            FieldType::Boolean => (raw > 0).into(),
            FieldType::Date => date_format().print(u64_to_i64(raw)).into(),
            FieldType::DateNanos => date_format()
                .print_moment(Moment::of_nanos(u64_to_i64(raw)))
                .into(),
            // As in OpenSearch, `format` does not apply to `unsigned_long`.
            FieldType::UnsignedLong => return raw.into(),
            FieldType::Double | FieldType::Float | FieldType::HalfFloat => u64_to_f64(raw).into(),
            FieldType::ScaledFloat => {
                (u64_to_i64(raw) as f64 * (1.0 / options.scaling_factor)).into()
            }
            _ => u64_to_i64(raw).into(),
        };
        self.decimal_format
            .as_ref()
            .zip(value.as_f64())
            .map_or(value, |(format, number)| format.print(number).into())
    }
}

/// Returns the error for a field that cannot be fetched. Fielddata terms come from the source,
/// which only root documents have.
fn unsupported_field_error(mapping: &Mapping, name: &str, leaf: &LeafField) -> Option<Error> {
    let is_nested = || {
        leaf.path
            .match_indices('.')
            .any(|(dot, _)| mapping.is_nested(leaf.path.split_at(dot).0))
    };
    if has_words(leaf) && !is_nested() {
        None
    } else {
        no_columns(name, leaf)
    }
}

/// Returns the distinct terms of a text field with `fielddata`, in order. Analyzing one document
/// costs less than uninverting its segment.
fn words(segment_context: SegmentContext<'_>, leaf: &LeafField, doc: DocId) -> Result<Vec<Value>> {
    let Some((number, _)) = segment_context.shard.schema.mapping().field(&leaf.path) else {
        return Ok(Vec::new());
    };
    let document = Document::load_root(segment_context, doc, &|_| false)?;
    let terms =
        DocumentTerms::new(segment_context.shard, &document.source).terms(number, leaf, None);
    Ok(terms.into_keys().map(Value::from).collect())
}

/// Returns a document's raw doc values in ascending order.
fn numbers(leaf: SegmentContext<'_>, path: &str, doc: DocId) -> Result<Vec<u64>> {
    let mut values: Vec<u64> = leaf
        .view
        .numbers(leaf.segment, path)?
        .iter()
        .flat_map(|column| column.values(doc))
        .collect();
    values.sort_unstable();
    Ok(values)
}

/// Returns a document's distinct string doc values in term order.
pub(super) fn texts(leaf: SegmentContext<'_>, path: &str, doc: DocId) -> Result<Vec<String>> {
    let Some(column) = leaf.view.texts(leaf.segment, path)? else {
        return Ok(Vec::new());
    };
    let mut ordinals = numbers(leaf, path, doc)?;
    ordinals.dedup();
    let text = |ordinal| {
        let mut text = String::new();
        column.ord_to_str(ordinal, &mut text)?;
        Ok(text)
    };
    ordinals.into_iter().map(text).collect()
}
