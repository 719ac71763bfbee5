//! Nested objects as hits: which object of which document one is, and its part of the source.

use crate::search::query::{Bits, QueryContext, around, bits_of};
use crate::search::sort_keys::index_error;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use tandem_common::json::{NodeValue, parse_tree};
use tandem_common::{Error, Result};
use tantivy::{DocId, SegmentReader, Term};

/// The nested objects of one segment under a path, and all that they stand in.
pub(super) struct NestedHits {
    /// From the outermost on: what the field is called within the one before, and its objects.
    levels: Vec<(String, Bits)>,
    /// Whole documents.
    documents: Bits,
}

/// A nested object.
pub(super) struct Located {
    /// The document that it belongs to.
    pub(super) document: DocId,
    /// From the outermost object on: the field, and its place there.
    steps: Vec<(String, usize)>,
}

impl NestedHits {
    /// `None` where hits are whole documents.
    ///
    /// # Errors
    /// An index that cannot be read.
    pub(super) fn open(context: &QueryContext<'_>, segment: &SegmentReader) -> Result<Option<Self>> {
        let (Some(path), Some(fields)) = (context.scope, context.shard.schema.nested()) else { return Ok(None) };
        let mapping = context.shard.schema.mapping();
        let ends = path.match_indices('.').map(|(at, _)| at).chain([path.len()]);
        let (mut levels, mut outer) = (Vec::new(), 0);
        for outer_path in ends.filter_map(|end| path.get(..end)).filter(|path| mapping.is_nested(path)) {
            let objects = bits_of(segment, &Term::from_field_text(fields.path, outer_path)).map_err(index_error)?;
            levels.push((outer_path.get(outer..).unwrap_or_default().to_owned(), objects));
            outer = outer_path.len() + 1;
        }
        let documents = around(segment, fields.path, None).map_err(index_error)?;
        Ok(Some(NestedHits { levels, documents }))
    }

    /// Where an object is. Objects stand before what they belong to.
    pub(super) fn locate(&self, object: DocId) -> Located {
        let (mut steps, mut doc) = (Vec::with_capacity(self.levels.len()), object);
        for (number, (field, objects)) in self.levels.iter().enumerate().rev() {
            let around = number.checked_sub(1).and_then(|outer| self.levels.get(outer)).map_or(&self.documents, |(_, outer)| outer);
            let before = (0..doc).rev().take_while(|other| !around.has(*other) && !self.documents.has(*other));
            steps.push((field.clone(), before.filter(|other| objects.has(*other)).count()));
            doc = around.next(doc);
        }
        steps.reverse();
        Located { document: doc, steps }
    }
}

impl Located {
    /// `_nested`
    pub(super) fn to_json(&self) -> Value {
        self.steps.iter().rev().fold(Value::Null, |inner, (field, offset)| match inner {
            Value::Null => json!({"field": field, "offset": offset}),
            inner => json!({"field": field, "offset": offset, "_nested": inner}),
        })
    }

    /// The object in the source of its document; `{}` where a source filter has left nothing of it.
    ///
    /// # Errors
    /// A source that is no JSON.
    pub(super) fn source_in(&self, source: &RawValue) -> Result<Box<RawValue>> {
        let root = parse_tree(source.get().as_bytes())?;
        let object = self.steps.iter().try_fold(&root, |source, (field, offset)| {
            let found = field.split('.').try_fold(source, |source, name| source.get(name))?;
            match &found.value {
                NodeValue::Array(items) => items.get(*offset),
                _ => Some(found),
            }
        });
        to_raw_value(object.unwrap_or(&NodeValue::Object(Vec::new()).into())).map_err(|error| Error::internal(error.to_string()))
    }
}
