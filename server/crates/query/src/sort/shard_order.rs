//! The order of shards, which breaks ties between hits.
//!
//! In a search sorted by a field, OpenSearch orders shards by their minimum or maximum value of it,
//! so that it can skip non-competitive shards. Tied hits come in the order of their shards.

use super::{SortOrder, SortSpec, SortValue};
use crate::query::{ColumnType, QueryContext, column_type};
use std::cmp::Ordering;
use tandem_common::Result;
use tandem_mapping::FieldType;

/// Returns a shard's best value of the primary sort field, or `None` if that field does not order
/// shards.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn best_value(
    context: &QueryContext<'_>,
    specs: &[SortSpec],
) -> Result<Option<SortValue>> {
    let Some(spec) = specs.first() else {
        return Ok(None);
    };
    let Some((_, leaf)) = context.shard.schema.mapping().field(&spec.field) else {
        return Ok(None);
    };
    // Nested sorts read their values differently, and do not order shards.
    // The bounds of a column include hidden documents.
    if !leaf.options().doc_values || spec.nested.is_some() || context.shard.hides_documents() {
        return Ok(None);
    }
    let is_ascending = spec.order == SortOrder::Asc;
    let mut best: Option<SortValue> = None;
    for (segment, view) in context
        .shard
        .searcher
        .segment_readers()
        .iter()
        .zip(context.shard.views())
    {
        let value = match (leaf.field_type, column_type(leaf)) {
            (FieldType::Keyword, _) => {
                let Some(texts) = view
                    .texts(segment, &leaf.path)?
                    .filter(|texts| texts.num_terms() > 0)
                else {
                    continue;
                };
                let mut text = String::new();
                texts.ord_to_str(
                    if is_ascending {
                        0
                    } else {
                        texts.num_terms() as u64 - 1
                    },
                    &mut text,
                )?;
                SortValue::Text(text)
            }
            (_, kind @ (ColumnType::Long | ColumnType::Double)) => {
                let Some(numbers) = view
                    .numbers(segment, &leaf.path)?
                    .filter(|numbers| numbers.rows() > 0)
                else {
                    continue;
                };
                let number = if is_ascending {
                    numbers.least()
                } else {
                    numbers.most()
                };
                match kind {
                    ColumnType::Double => SortValue::Double(tantivy::u64_to_f64(number)),
                    _ => SortValue::Long(tantivy::u64_to_i64(number)),
                }
            }
            _ => return Ok(None),
        };
        best = Some(match best {
            Some(known) if spec.compare(&known, &value) != Ordering::Greater => known,
            _ => value,
        });
    }
    Ok(best)
}

/// Compares two shards by their best values. Those without one come last.
pub fn compare_shards(
    specs: &[SortSpec],
    a: Option<&SortValue>,
    b: Option<&SortValue>,
) -> Ordering {
    match (specs.first(), a, b) {
        (Some(spec), Some(a), Some(b)) => spec.compare(a, b),
        (Some(_), Some(_), None) => Ordering::Less,
        (Some(_), None, Some(_)) => Ordering::Greater,
        _ => Ordering::Equal,
    }
}
