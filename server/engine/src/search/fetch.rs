//! The fetch phase: loads the hits for the top docs.

use super::named::matched;
use super::query::QueryContext;
use super::query_phase::TopDoc;
use super::sort_keys::{index_error, no_columns};
use super::source::SearchSource;
use super::source_filter::SourceFilter;
use super::stored_fields::{StoredFields, StoredValues};
use crate::shard::schema::entries_name;
use crate::shard::searcher::ShardSearcher;
use crate::shard::stored_document::StoredDocument;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::net::Ipv6Addr;
use tandem_common::mapping::field_types::{DateFormat, GeoPoint, Moment, print_ip, split_flat_entry};
use tandem_common::mapping::{FieldType, LeafField};
use tandem_common::settings::catalogue::MAX_DOCVALUE_FIELDS;
use tandem_common::{Error, Result, Settings, pattern};
use tantivy::DocAddress;
use tantivy::columnar::{Column, DynamicColumn, HasAssociatedColumnType};

/// A search hit.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Hit {
    /// The document id; empty with `stored_fields: _none_`.
    pub id: String,
    /// The score, if requested.
    pub score: Option<f32>,
    /// `_source`, after source filtering.
    pub source: Option<Box<RawValue>>,
    /// The custom routing value, if any.
    pub routing: Option<String>,
    /// The version, if requested.
    pub version: Option<i64>,
    /// The sequence number of the document's last change, if requested.
    pub seq_no: Option<i64>,
    /// The primary term of the document's last change, if requested.
    pub primary_term: Option<u64>,
    /// The sort values; empty when sorting by score alone.
    pub sort: Vec<Value>,
    /// `_ignored`: the fields whose values were skipped at index time.
    pub ignored: Vec<String>,
    /// The requested stored fields and doc values, by field name.
    pub fields: Option<Map<String, Value>>,
    /// The named queries that match the hit, each with its score, or with 0 if scores were not requested.
    #[serde(default)]
    pub matched_queries: Vec<(String, f32)>,
}

/// Loads the hits for `top_docs`, in the same order. `shard` and `now_millis` must be those used in the query phase.
///
/// # Errors
/// A top doc that is not in this searcher, or an invalid format.
pub fn fetch_phase(
    shard: &ShardSearcher,
    source: &SearchSource,
    top_docs: &[TopDoc],
    now_millis: i64,
    settings: &Settings,
) -> Result<Vec<Hit>> {
    let stored = StoredValues::of_search(shard, source.stored_fields.as_ref())?;
    let context = QueryContext::of(shard, settings, now_millis, source);
    let columns =
        docvalue_fields(&context, source)?.into_iter().map(|asked| ShownColumn::find(shard, asked)).collect::<Result<Vec<_>>>()?;
    let named = matched(&context, source.query.as_ref(), top_docs, source.named_queries_score)?;
    let hits = top_docs.iter().zip(named).map(|(top_doc, matched_queries)| {
        let hit = fetch(shard, source, top_doc, (&stored, columns.as_slice()))?;
        Ok(Hit { matched_queries, ..hit })
    });
    hits.collect()
}

/// Returns the `docvalue_fields` with their formats. A wildcard pattern expands to the matching fields that have doc values.
///
/// # Errors
/// More fields than `index.max_docvalue_fields_search` allows.
pub(super) fn docvalue_fields<'s>(context: &QueryContext<'s>, source: &'s SearchSource) -> Result<Vec<(&'s str, Option<&'s str>)>> {
    let mut fields = Vec::new();
    for (name, format) in &source.docvalue_fields {
        if name.contains('*') {
            let matching = context.shard.schema.mapping().leaves().iter().filter(|leaf| pattern::matches(name, &leaf.path));
            let shown = matching.filter(|leaf| !leaf.field_type.is_range() && no_columns(&leaf.path, leaf).is_none());
            fields.extend(shown.map(|leaf| (&*leaf.path, format.as_deref())));
        } else {
            fields.push((name.as_str(), format.as_deref()));
        }
    }
    let (count, limit) = (fields.len(), MAX_DOCVALUE_FIELDS.get(context.settings));
    if count > limit {
        return Err(Error::illegal_argument(format!(
            "Trying to retrieve too many docvalue_fields. Must be less than or equal to: [{limit}] but was [{count}]. \
             This limit can be set by changing the [index.max_docvalue_fields_search] index level setting."
        )));
    }
    Ok(fields)
}

fn fetch(
    shard: &ShardSearcher,
    source: &SearchSource,
    top_doc: &TopDoc,
    (stored, columns): (&StoredValues<'_>, &[ShownColumn<'_>]),
) -> Result<Hit> {
    let schema = &shard.schema;
    let Some(segment) = usize::try_from(top_doc.segment).ok().and_then(|ord| shard.searcher.segment_readers().get(ord)) else {
        return Err(Error::internal(format!("the searcher has no segment [{}]", top_doc.segment)));
    };
    if top_doc.doc >= segment.max_doc() {
        return Err(Error::internal(format!("the segment has no document [{}]", top_doc.doc)));
    }
    let mut hit = Hit {
        id: String::new(),
        score: top_doc.score,
        source: None,
        routing: None,
        version: None,
        seq_no: None,
        primary_term: None,
        sort: top_doc.sort.iter().map(super::SortValue::to_json).collect(),
        ignored: Vec::new(),
        fields: None,
        matched_queries: Vec::new(),
    };
    let mut fields = Map::new();
    if source.stored_fields != Some(StoredFields::None) {
        let document: StoredDocument = shard.searcher.doc(DocAddress::new(top_doc.segment, top_doc.doc)).map_err(index_error)?;
        hit.id = document.text(schema.id()).unwrap_or_default().to_owned();
        hit.routing = document.text(schema.routing()).map(str::to_owned);
        hit.ignored = document.texts(schema.ignored()).map(str::to_owned).collect();
        let kept = SourceFilter::of_mapping(schema.mapping());
        let shows_source = source.shows_source() && !kept.is_off();
        if shows_source || !stored.is_empty() {
            let whole = document.into_bytes(schema.source());
            fields = stored.of_source(&whole);
            if shows_source {
                hit.source = Some(raw_json(&source.source.apply(&kept.apply(&whole)?)?)?);
            }
        }
    }
    let fast = segment.fast_fields();
    if source.version {
        hit.version = fast.i64("_version").map_err(index_error)?.first(top_doc.doc);
    }
    if source.seq_no_primary_term {
        hit.seq_no = Some(top_doc.seq_no);
        hit.primary_term = fast.u64("_primary_term").map_err(index_error)?.first(top_doc.doc);
    }
    for column in columns {
        let values = column.values(segment, top_doc.doc)?;
        if !values.is_empty() {
            // A field requested twice returns its values twice.
            match fields.entry(column.path).or_insert_with(|| Value::Array(Vec::new())) {
                Value::Array(shown) => shown.extend(values),
                other => *other = values.into(),
            }
        }
    }
    hit.fields = Some(fields).filter(|fields| !fields.is_empty());
    Ok(hit)
}

fn raw_json(bytes: &[u8]) -> Result<Box<RawValue>> {
    serde_json::from_slice(bytes).map_err(|error| Error::Corrupt { reason: format!("a stored source is no JSON: {error}") })
}

/// A resolved entry of `docvalue_fields`.
struct ShownColumn<'s> {
    path: &'s str,
    leaf: Option<&'s LeafField>,
    format: Option<DateFormat>,
    /// For a subfield of a flat object: the column of the object's entries, and the subfield's path.
    below: Option<(String, &'s str)>,
    index: &'s str,
}

impl<'s> ShownColumn<'s> {
    fn find(shard: &'s ShardSearcher, (field, format): (&'s str, Option<&str>)) -> Result<Self> {
        let mapping = shard.schema.mapping();
        let leaf = mapping.field(field).map(|(_, leaf)| leaf);
        if let Some(refusal) = leaf.and_then(|leaf| no_columns(field, leaf)) {
            return Err(refusal);
        }
        let below = mapping.flat_field(field).filter(|_| leaf.is_none()).map(|(_, flat, path)| (entries_name(&flat.path), path));
        let format = match (leaf, format) {
            (Some(leaf), Some(format)) if leaf.field_type.is_date() && format != "use_field_mapping" => Some(DateFormat::new(format)?),
            _ => None,
        };
        Ok(ShownColumn { path: field, leaf, format, below, index: &shard.shard.index })
    }

    fn values(&self, segment: &tantivy::SegmentReader, doc: u32) -> Result<Vec<Value>> {
        if let Some((name, path)) = &self.below {
            let entries = texts(segment, name, doc)?;
            let below = entries.iter().map(|entry| split_flat_entry(entry)).filter(|(found, _)| found == path);
            return Ok(below.map(|(_, value)| value.into()).collect());
        }
        let Some(leaf) = self.leaf else { return Ok(Vec::new()) };
        let options = leaf.options();
        // An alias is requested by its own name, but its doc values are stored under the target field.
        let path = &*leaf.path;
        let format = || self.format.as_ref().unwrap_or_else(|| options.print_format.as_deref().unwrap_or(&options.date_format));
        Ok(match leaf.field_type {
            FieldType::ConstantKeyword => vec![self.index.into()],
            FieldType::Boolean => numbers::<bool>(segment, path, doc)?.map(Value::from).collect(),
            FieldType::Double | FieldType::Float | FieldType::HalfFloat => numbers::<f64>(segment, path, doc)?.map(Value::from).collect(),
            FieldType::ScaledFloat => {
                let inverse = 1.0 / options.scaling_factor;
                numbers::<i64>(segment, path, doc)?.map(|steps| (steps as f64 * inverse).into()).collect()
            }
            FieldType::UnsignedLong => numbers::<u64>(segment, path, doc)?.map(Value::from).collect(),
            FieldType::GeoPoint => numbers::<u64>(segment, path, doc)?.map(|bits| GeoPoint::decode(bits).to_string().into()).collect(),
            FieldType::Ip => numbers::<Ipv6Addr>(segment, path, doc)?.map(|address| print_ip(address).into()).collect(),
            FieldType::Date => numbers::<i64>(segment, path, doc)?.map(|millis| format().print(millis).into()).collect(),
            FieldType::DateNanos => {
                numbers::<i64>(segment, path, doc)?.map(|nanos| format().print_moment(Moment::of_nanos(nanos)).into()).collect()
            }
            field_type if field_type.is_whole_number() => numbers::<i64>(segment, path, doc)?.map(Value::from).collect(),
            field_type if field_type.is_range() => {
                return Err(Error::UnsupportedOperation { reason: format!("the ranges of [{}] cannot be shown", self.path) });
            }
            _ => texts(segment, path, doc)?.into_iter().map(Value::from).collect(),
        })
    }
}

/// Returns a document's numeric doc values in ascending order.
fn numbers<T>(segment: &tantivy::SegmentReader, path: &str, doc: u32) -> Result<impl Iterator<Item = T>>
where
    T: PartialOrd + Copy + HasAssociatedColumnType + Send + Sync + std::fmt::Debug + 'static,
    DynamicColumn: Into<Option<Column<T>>>,
{
    let column: Option<Column<T>> = segment.fast_fields().column_opt(path).map_err(index_error)?;
    let mut values: Vec<T> = column.iter().flat_map(|column| column.values_for_doc(doc)).collect();
    values.sort_by(|a, b| a.partial_cmp(b).unwrap_or(std::cmp::Ordering::Equal));
    Ok(values.into_iter())
}

/// Returns a document's string doc values in term order.
fn texts(segment: &tantivy::SegmentReader, path: &str, doc: u32) -> Result<Vec<String>> {
    let Some(column) = segment.fast_fields().str(path).map_err(index_error)? else { return Ok(Vec::new()) };
    let mut ords: Vec<u64> = column.term_ords(doc).collect();
    // Duplicate terms are returned once.
    ords.sort_unstable();
    ords.dedup();
    let mut found = Vec::with_capacity(ords.len());
    for ord in ords {
        let mut text = String::new();
        column.ord_to_str(ord, &mut text)?;
        found.push(text);
    }
    Ok(found)
}
