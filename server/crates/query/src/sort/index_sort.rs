//! `index.sort.*`: the order of an index's documents.
//!
//! Segments are written in sequence number order, which replication and top docs collection rely
//! on. The index sort is applied at search time, wherever document order is visible: in tie-breaks
//! and when sorting by `_doc`.

use super::keys::{SortKey, no_columns, unsortable};
use super::{Missing, SortMode, SortOrder, SortSpec};
use crate::filter::SegmentContext;
use crate::query::QueryContext;
use std::sync::Arc;
use tandem_common::settings::catalogue::INDEX_SORT;
use tandem_common::{Error, Result, Settings};
use tandem_index::columns::seq_no_of;
use tandem_mapping::{FieldType, Mapping};
use tantivy::{DocId, SegmentReader};

/// The cache key of the ranks of a segment's documents in the index sort.
#[derive(PartialEq, Eq, Hash)]
struct Ranks;

/// Validates the sort settings of a new index.
///
/// # Errors
/// An option is invalid or does not have one value per field, or a field is unmapped, unsortable or
/// has no doc values.
pub fn check_index_sort(settings: &Settings, mapping: &Mapping) -> Result<()> {
    for SortSpec { field, .. } in read(settings)?
        .iter()
        .filter(|spec| spec.field != "_seq_no")
    {
        let Some((_, leaf)) = mapping.field(field) else {
            let why = if field == "_id" { "invalid" } else { "unknown" };
            return Err(Error::illegal_argument(format!(
                "{why} index sort field:[{field}]"
            )));
        };
        if let Some(cause) = no_columns(field, leaf) {
            let reason = format!("docvalues not found for index sort field:[{field}]");
            return Err(Error::IllegalArgument {
                reason,
                cause: Some(Box::new(cause)),
            });
        }
        match leaf.field_type {
            FieldType::GeoPoint | FieldType::Binary => return Err(unsortable(leaf.field_type)),
            range if range.is_range() => {
                return Err(Error::illegal_argument(format!(
                    "invalid index sort field:[{field}]"
                )));
            }
            _ => {}
        }
    }
    Ok(())
}

fn read(settings: &Settings) -> Result<Vec<SortSpec>> {
    let fields = settings
        .list(&INDEX_SORT.key_for("field"))
        .unwrap_or_default();
    let mut specs: Vec<SortSpec> = fields.iter().map(|field| SortSpec::by(field)).collect();
    for (key, _) in settings.iter() {
        let option = match key.strip_prefix(INDEX_SORT.prefix()) {
            None | Some("field") => continue,
            Some(option @ ("order" | "mode" | "missing")) => option,
            Some(_) => {
                return Err(Error::Settings {
                    reason: format!("unknown setting [{key}]"),
                });
            }
        };
        let Some(values) = settings.list(key) else {
            continue;
        };
        if values.len() != fields.len() {
            let fields = fields.join(", ");
            let values = values.join(", ");
            return Err(Error::illegal_argument(format!(
                "index.sort.field:[{fields}] {key}:[{values}], size mismatch"
            )));
        }
        specs
            .iter_mut()
            .zip(&values)
            .try_for_each(|(spec, value)| take(spec, option, value))
            .map_err(Error::illegal_argument)?;
    }
    Ok(specs)
}

fn take(spec: &mut SortSpec, option: &str, value: &str) -> Result<(), String> {
    match (option, value.to_uppercase().as_str()) {
        ("order", "ASC") => spec.order = SortOrder::Asc,
        ("order", "DESC") => spec.order = SortOrder::Desc,
        ("order", _) => return Err(format!("Illegal sort order:{value}")),
        ("mode", "MIN") => spec.mode = Some(SortMode::Min),
        ("mode", "MAX") => spec.mode = Some(SortMode::Max),
        ("mode", mode) => {
            return Err(format!(
                "Illegal index sort mode:[{mode}], must be one of [MAX, MIN]"
            ));
        }
        (_, "_FIRST") => spec.missing = Missing::First,
        (_, "_LAST") => spec.missing = Missing::Last,
        _ => {
            return Err(format!(
                "Illegal missing value:[{value}], must be one of [_last, _first]"
            ));
        }
    }
    Ok(())
}

/// Returns the index sort. Templates and earlier releases accept it unvalidated, so unusable sort
/// fields are skipped.
pub(crate) fn index_sort(context: &QueryContext<'_>) -> Vec<SortSpec> {
    if !context.settings.has_below("index.sort") {
        return Vec::new();
    }
    let mut specs = read(context.settings).unwrap_or_default();
    specs.retain(|spec| SortKey::resolve(context, spec).is_ok_and(|key| !key.needs_score()));
    specs
}

/// The doc ids that a segment's documents would have in Lucene: oldest segment first, each segment
/// in index sort order.
pub(crate) struct DocNumbers {
    base: i64,
    ranks: Arc<Vec<u32>>,
}

impl DocNumbers {
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn open(
        context: &QueryContext<'_>,
        segment: &SegmentReader,
        sort: &[SortSpec],
    ) -> Result<Self> {
        let mut by_age = Vec::new();
        for leaf in SegmentContext::all(context.shard) {
            by_age.push((
                leaf.view
                    .numbers(leaf.segment, "_seq_no")?
                    .map(|seq_nos| seq_nos.least()),
                leaf.segment,
            ));
        }
        by_age.sort_by_key(|(first, _)| *first);
        let older = by_age
            .iter()
            .take_while(|(_, other)| other.segment_id() != segment.segment_id());
        let base = older.map(|(_, other)| i64::from(other.max_doc())).sum();
        let bytes = |ranks: &Vec<u32>| size_of_val(ranks.as_slice());
        let ranks = context
            .shard
            .view(segment)
            .derived
            .get(Ranks, bytes, || ranks(context, segment, sort))?;
        Ok(DocNumbers { base, ranks })
    }

    pub(crate) fn of(&self, doc: DocId) -> i64 {
        self.base + i64::from(self.ranks.get(doc as usize).copied().unwrap_or(doc))
    }
}

fn ranks(
    context: &QueryContext<'_>,
    segment: &SegmentReader,
    sort: &[SortSpec],
) -> Result<Vec<u32>> {
    let seq_nos = context.shard.view(segment).numbers(segment, "_seq_no")?;
    let mut docs: Vec<DocId> = (0..segment.max_doc()).collect();
    // One stable sort per key, from last to first, keeps only one key in memory at a time.
    docs.sort_by_cached_key(|doc| seq_no_of(seq_nos.as_deref(), *doc));
    for spec in sort.iter().rev() {
        let key = SortKey::resolve(context, spec)?;
        let reader = key.reader(context, segment)?;
        docs.sort_by_cached_key(|doc| key.key(&reader, *doc, 0.0));
    }
    let mut ranks = vec![0; docs.len()];
    (0..)
        .zip(docs)
        .for_each(|(rank, doc)| ranks[doc as usize] = rank);
    Ok(ranks)
}
