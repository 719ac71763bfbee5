//! `geo_shape` and `xy_shape`: match documents whose shapes or points have a spatial relation to a
//! geometry.
//!
//! - *What it is*: a tree of bounding boxes per segment decides most documents. The others are
//!   decoded and compared exactly.
//! - *Types to know*: [`Region`], the geometry of a query; [`Relation`]; [`Related`], the tantivy
//!   query.
//! - **Invariants**: edges are straight in longitude and latitude. A boundary belongs to its shape.
//! - *How it fails*: an invalid geometry, or a relation that the field's type does not support.
//! - *How it is tested*: `scenarios/search/shapes.yaml` and
//!   `scripts/compare/compare_features/shapes.py`.

mod box_tree;
mod circle;
mod figure;
mod region;
mod related;
mod request;

pub(super) use circle::circle_envelopes;
pub(super) use request::parse;

use super::field::FieldTarget;
use super::{Built, Constant, QueryBuilder, QueryContext, nothing};
use crate::Lookup;
use region::Region;
use related::Related;
use tandem_common::json::java_double;
use tandem_common::{Error, Result};
use tandem_mapping::geometry::{Bounds, Geometry, GeometryOptions, Shape, Surface};
use tandem_mapping::{FieldType, LeafField};

/// The spatial relation of a document's shape to the geometry of the query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Relation {
    Intersects,
    Disjoint,
    Within,
    Contains,
}

#[derive(Debug)]
enum Source {
    Inline(Geometry),
    /// A document, and the path of the shape in its source.
    Indexed(Lookup, String),
}

#[derive(Debug)]
struct ShapeQuery {
    surface: Surface,
    field: String,
    source: Source,
    relation: Relation,
    ignore_unmapped: bool,
    is_boosted: bool,
}

/// The documents whose `geo_shape` intersects a geometry.
pub(super) fn intersecting(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    geometry: &Geometry,
) -> Result<Built> {
    Ok(Related::of(
        context,
        leaf,
        Region::new(geometry, Surface::Earth)?,
        Relation::Intersects,
    ))
}

/// Returns a test of whether a box has a point in common with `shape`.
pub(crate) fn touching(shape: Shape) -> impl Fn(Bounds) -> bool {
    let figure = figure::Figure::new(shape);
    move |bounds| figure.overlap(bounds) != box_tree::Overlap::Outside
}

fn holds_points(leaf: &LeafField) -> bool {
    matches!(leaf.field_type, FieldType::GeoPoint | FieldType::XyPoint)
}

/// Lines and polygons wrap around the earth. The points of a query do not.
fn check_points(geometry: &Geometry) -> Result<()> {
    let positions = match geometry {
        Geometry::Point(position) => position.as_slice(),
        Geometry::MultiPoint(positions) => positions.as_slice(),
        _ => return Ok(()),
    };
    for position in positions {
        for (name, value, limit) in [
            ("latitude", position.point.y, 90.0_f64),
            ("longitude", position.point.x, 180.0),
        ] {
            if value.abs() > limit {
                let value = java_double(value);
                return Err(Error::illegal_argument(format!(
                    "invalid {name} {value}; must be between -{limit:.1} and {limit:.1}"
                )));
            }
        }
    }
    Ok(())
}

impl QueryBuilder for ShapeQuery {
    fn lookups(&self) -> Vec<Lookup> {
        if let Source::Indexed(lookup, _) = &self.source {
            vec![lookup.clone()]
        } else {
            Vec::new()
        }
    }

    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let geometry = self.geometry(context)?;
        let leaf = match FieldTarget::find(context, &self.field) {
            FieldTarget::Leaf(_, leaf) => leaf,
            _ if self.ignore_unmapped => return Ok(nothing()),
            _ => {
                return Err(context.query_shard(
                    format!("failed to find type for field [{}]", self.field),
                    None,
                ));
            }
        };
        self.check_support(context, leaf, &geometry)?;
        // OpenSearch scores a match with the boost, but with 0 if there is none.
        let score = if self.is_boosted { 1.0 } else { 0.0 };
        Ok(Constant::of(
            Related::of(
                context,
                leaf,
                Region::new(&geometry, self.surface)?,
                self.relation,
            ),
            score,
        ))
    }
}

impl ShapeQuery {
    fn geometry(&self, context: &QueryContext<'_>) -> Result<Geometry> {
        let (lookup, path) = match &self.source {
            Source::Inline(geometry) => return Ok(geometry.clone()),
            Source::Indexed(lookup, path) => (lookup, path),
        };
        let id = &lookup.id;
        let source = context
            .resolved
            .document(lookup)?
            .ok_or_else(|| lookup.not_found())?;
        let missing = || Error::IllegalState {
            reason: format!("Shape with name [{id}] found but missing {path} field"),
        };
        Geometry::read(
            path.split('.')
                .try_fold(source, |object, name| object.get(name))
                .ok_or_else(missing)?,
            GeometryOptions::LENIENT,
        )
    }

    fn check_support(
        &self,
        context: &QueryContext<'_>,
        leaf: &LeafField,
        geometry: &Geometry,
    ) -> Result<()> {
        let field = &self.field;
        let members = geometry.members();
        let refuse = |reason: String| Err(context.query_shard(reason, None));
        if Surface::of(leaf.field_type) != Some(self.surface) {
            let name = if self.surface == Surface::Earth {
                "geo_shape"
            } else {
                "xy_shape"
            };
            return refuse(format!(
                "Field [{field}] is of unsupported type [{}] for [{name}] query",
                leaf.field_type.name()
            ));
        }
        // Circles have no index, so each costs as much as a query of its own.
        context.check_clauses(
            members
                .iter()
                .filter(|member| matches!(member, Geometry::Circle(..)))
                .count(),
        )?;
        let line = members.iter().find(|member| {
            matches!(
                member,
                Geometry::LineString(_) | Geometry::MultiLineString(_)
            )
        });
        let point = members
            .iter()
            .find(|member| matches!(member, Geometry::Point(_) | Geometry::MultiPoint(_)));
        if holds_points(leaf) {
            if self.relation != Relation::Intersects {
                return refuse(format!(
                    "{} query relation not supported for Field [{field}].",
                    format!("{:?}", self.relation).to_uppercase()
                ));
            }
            if let Some(without_area) = point.or(line) {
                return refuse(format!(
                    "Field [{field}] does not support {} queries",
                    without_area.name().to_lowercase()
                ));
            }
        }
        if self.surface == Surface::Earth {
            members.iter().copied().try_for_each(check_points)?;
        }
        if line.is_some() && self.relation == Relation::Within && self.surface == Surface::Earth {
            return Err(Error::illegal_argument(
                "LatLonShapeQuery does not support WITHIN queries with line geometries",
            ));
        }
        Ok(())
    }
}
