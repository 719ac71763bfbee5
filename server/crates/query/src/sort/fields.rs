//! Checks that a field can be sorted on.

use super::{SortMode, SortSpec};
use crate::query::{ColumnType, QueryContext, column_type};
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, LeafField};

/// The error for a text field, which has no doc values.
fn no_columns_of_text(field: &str) -> Error {
    Error::illegal_argument(format!(
        "Text fields are not optimised for operations that require per-document field data like aggregations and sorting, so these \
         operations are disabled by default. Please use a keyword field instead. Alternatively, set fielddata=true on [{field}] in \
         order to load field data by uninverting the inverted index. Note that this can use significant memory."
    ))
}

/// Returns the error for a field that has no doc values to sort on or to fetch.
pub(crate) fn no_columns(field: &str, leaf: &LeafField) -> Option<Error> {
    let type_name = leaf.field_type.name();
    match leaf.field_type {
        FieldType::Text | FieldType::MatchOnlyText => Some(no_columns_of_text(field)),
        FieldType::Completion | FieldType::SearchAsYouType => Some(Error::illegal_argument(
            format!("Fielddata is not supported on field [{field}] of type [{type_name}]"),
        )),
        FieldType::FlatObject => Some(Error::illegal_argument(format!(
            "Field [{field}] of type [{type_name}] does not support doc_value in root field"
        ))),
        FieldType::ConstantKeyword => None,
        other if other.has_dedicated_query() && other != FieldType::GeoPoint => {
            leaf.check_field_data().err()
        }
        _ if !leaf.options().doc_values => Some(Error::illegal_argument(format!(
            "Can't load fielddata on [{field}] because fielddata is unsupported on fields of type [{type_name}]. Use doc values instead."
        ))),
        _ => None,
    }
}

pub(crate) fn unsortable(field_type: FieldType) -> Error {
    Error::illegal_argument(match field_type {
        FieldType::GeoPoint => "can't sort on geo_point field without using specific sorting feature, like geo_distance".to_owned(),
        _ => format!("can't sort on {} field", field_type.name()),
    })
}

/// Whether a text field has `fielddata` enabled.
pub(crate) fn has_words(leaf: &LeafField) -> bool {
    matches!(leaf.field_type, FieldType::Text | FieldType::MatchOnlyText)
        && leaf.options().fielddata
}

pub(crate) fn check_leaf(
    context: &QueryContext<'_>,
    spec: &SortSpec,
    leaf: &LeafField,
    has_field: bool,
) -> Result<()> {
    let with_words = has_words(leaf);
    if !with_words && let Some(refusal) = no_columns(&spec.field, leaf) {
        return Err(refusal);
    }
    match leaf.field_type {
        FieldType::ConstantKeyword => return Ok(()),
        FieldType::Binary | FieldType::GeoPoint => return Err(unsortable(leaf.field_type)),
        field_type if field_type.is_range() => {
            let reason = format!("can't sort on [{}] field", field_type.name());
            return Err(Error::illegal_argument(reason));
        }
        _ => {}
    }
    if !has_field || (!leaf.options().doc_values && !with_words) {
        let field = &spec.field;
        return Err(Error::illegal_argument(format!(
            "Can't load fielddata on [{field}] because fielddata is unsupported on fields of type [{}]. Use doc values instead.",
            leaf.field_type.name()
        )));
    }
    let is_text = matches!(column_type(leaf), ColumnType::Text | ColumnType::Ip);
    if !is_text && spec.nested.is_some() && spec.mode == Some(SortMode::Median) {
        return Err(Error::illegal_argument("Unsupported sort mode: MEDIAN"));
    }
    if is_text
        && matches!(
            spec.mode,
            Some(SortMode::Sum | SortMode::Avg | SortMode::Median)
        )
    {
        return Err(context.query_shard(
            "we only support AVG, MEDIAN and SUM on number based fields".to_owned(),
            None,
        ));
    }
    Ok(())
}
