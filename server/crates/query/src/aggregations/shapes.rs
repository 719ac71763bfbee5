//! Reads the values of a `geo_shape` field for aggregations.

use super::collector::CollectorContext;
use super::reading::Points;
use super::values::{Accepts, ValuesParams};
use crate::filter::SegmentContext;
use crate::query::QueryContext;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::NumberColumn;
use tandem_mapping::FieldType;
use tandem_mapping::geometry::{Shape, Surface};
use tantivy::DocId;

pub(super) struct Shapes {
    path: Arc<str>,
    column: Option<Arc<NumberColumn>>,
}

impl Shapes {
    /// Returns `None` if the aggregation's field is not a `geo_shape`.
    fn find(values: &ValuesParams, context: &QueryContext<'_>) -> Option<Self> {
        let (_, leaf) = context
            .shard
            .schema
            .mapping()
            .field(values.field.as_deref()?)?;
        (leaf.field_type == FieldType::GeoShape).then(|| Shapes {
            path: Arc::clone(&leaf.path),
            column: None,
        })
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.column = leaf.view.numbers(leaf.segment, &self.path)?;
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
    Points(Box<Points>),
    Shapes(Shapes),
}

impl Geometries {
    /// Returns `None` if the field is not mapped. `geo_centroid` takes no shapes.
    pub(super) fn resolve(
        values: &ValuesParams,
        kind: &'static str,
        building: &CollectorContext<'_>,
    ) -> Result<Option<Self>> {
        if kind != "geo_centroid"
            && let Some(shapes) = Shapes::find(values, &building.query)
        {
            return Ok(Some(Geometries::Shapes(shapes)));
        }
        values
            .resolve(kind, Accepts::Points, building)?
            .map(|field| Ok(Geometries::Points(Box::new(Points::new(field)?))))
            .transpose()
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        match self {
            Geometries::Points(points) => points.open(leaf),
            Geometries::Shapes(shapes) => shapes.open(leaf),
        }
    }
}
