//! Reads the values of a `geo_shape` field for aggregations.

use super::values::ValuesParams;
use crate::search::filter::SegmentContext;
use crate::search::query::QueryContext;
use crate::shard::columns::NumberColumn;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::mapping::FieldType;
use tandem_common::mapping::geometry::{Shape, Surface};
use tantivy::DocId;

pub(super) struct Shapes {
    path: Arc<str>,
    column: Option<Arc<NumberColumn>>,
}

impl Shapes {
    /// Returns `None` if the aggregation's field is not a `geo_shape`.
    pub(super) fn find(values: &ValuesParams, context: &QueryContext<'_>) -> Option<Self> {
        let (_, leaf) = context.shard.schema.mapping().field(values.field.as_deref()?)?;
        (leaf.field_type == FieldType::GeoShape).then(|| Shapes { path: Arc::clone(&leaf.path), column: None })
    }

    pub(super) fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        self.column = place.view.numbers(place.segment, &self.path)?;
        Ok(())
    }

    /// All shapes of a document as one. It has no parts if the document has none.
    pub(super) fn of(&self, doc: DocId) -> Shape {
        let mut shape = Shape::default();
        if let Some(column) = &self.column {
            shape.decode(column.values(doc), Surface::Earth);
        }
        shape
    }
}

/// The field of an aggregation that takes points and shapes.
pub(super) enum Geometries {
    Points(Box<super::reading::Points>),
    Shapes(Shapes),
}

impl Geometries {
    pub(super) fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        match self {
            Geometries::Points(points) => points.open(place),
            Geometries::Shapes(shapes) => shapes.open(place),
        }
    }
}
