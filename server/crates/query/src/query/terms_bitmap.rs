//! `terms` with `value_type: bitmap`: the integers of a serialized Roaring bitmap.

use super::field::{FieldTarget, not_searchable};
use super::wrapper::decode_base64;
use super::{Built, ColumnPredicate, QueryBuilder, QueryContext, any_of, constant, nothing};
use crate::index_error;
use roaring::RoaringBitmap;
use serde_json::Value;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_mapping::FieldType;
use tantivy::Term;
use tantivy::schema::Field;

/// Looking up one term costs about as much as testing this many doc values.
const DOCUMENTS_PER_TERM: u64 = 256;

#[derive(Debug)]
pub(super) struct BitmapQuery {
    pub(super) field: String,
    serialized: Vec<u8>,
}

impl BitmapQuery {
    pub(super) fn new(field: &str, values: &[Value]) -> Result<Self> {
        let [Value::String(encoded)] = values else {
            return Err(Error::illegal_argument(
                "Invalid value for bitmap type: Expected a single-element array with a base64 encoded serialized bitmap.",
            ));
        };
        Ok(BitmapQuery {
            field: field.to_owned(),
            serialized: decode_base64(encoded)?,
        })
    }
}

impl QueryBuilder for BitmapQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let (number, leaf) = match FieldTarget::find(context, &self.field) {
            FieldTarget::Leaf(number, leaf) if leaf.field_type == FieldType::Integer => {
                (number, leaf)
            }
            FieldTarget::Leaf(_, leaf) if leaf.field_type.is_number() => {
                return Err(Error::illegal_argument(format!(
                    "Field [{0}] of type [{0}] does not support bitmap queries",
                    leaf.field_type.name()
                )));
            }
            _ => return Ok(nothing()),
        };
        context.count_leaves(1)?;
        let field = context
            .shard
            .schema
            .leaf_field(number)
            .ok_or_else(|| not_searchable(leaf))?;
        let bitmap = RoaringBitmap::deserialize_from(self.serialized.as_slice())
            .map_err(|_| Error::illegal_argument("Failed to deserialize the bitmap."))?;
        // A bitmap holds negative integers in two's complement.
        let by_terms = |values: RoaringBitmap| {
            any_of(
                values
                    .iter()
                    .map(|value| Term::from_field_i64(field, (value as i32).into())),
            )
        };
        Ok(constant(
            if leaf.options().index
                && bitmap.len() <= context.shard.searcher.num_docs() / DOCUMENTS_PER_TERM
            {
                by_terms(bitmap)
            } else if leaf.options().doc_values {
                by_column(leaf.path.to_string(), bitmap)
            } else {
                by_terms(indexed_values(context, field)? & bitmap)
            },
        ))
    }
}

fn by_column(path: String, bitmap: RoaringBitmap) -> Built {
    let accepts = Arc::new(move |number| bitmap.contains(tantivy::u64_to_i64(number) as u32));
    Box::new(ColumnPredicate {
        path,
        bounds: (0, u64::MAX),
        longitudes: Vec::new(),
        accepts,
        key: None,
    })
}

fn indexed_values(context: &QueryContext<'_>, field: Field) -> Result<RoaringBitmap> {
    let mut values = RoaringBitmap::new();
    for segment in context.shard.searcher.segment_readers() {
        let index = segment.inverted_index(field).map_err(index_error)?;
        let mut terms = index.terms().stream()?;
        while terms.advance() {
            // A term is big-endian with an inverted sign bit, which leaves the low half as it is.
            values.extend(
                terms
                    .key()
                    .last_chunk::<4>()
                    .map(|bytes| u32::from_be_bytes(*bytes)),
            );
        }
    }
    Ok(values)
}
