//! Sorting by `_geo_distance`.

use super::columns::{pick_double, values};
use super::keys::{no_columns, text_of};
use super::{Computed, SortMode, SortOrder, SortSpec};
use crate::distance_bounds::DistanceBounds;
use crate::query::{QueryContext, parsing_at};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_common::json::{Node, java_double};
use tandem_common::{Error, Result};
use tandem_index::columns::{BLOCK, BlockBits, NumberColumn};
use tandem_mapping::FieldType;
use tandem_mapping::distance::{EARTH_RADIUS, UNITS, distance};
use tandem_mapping::field_types::GeoPoint;
use tantivy::columnar::Cardinality;
use tantivy::{DocId, SegmentReader};

/// The options of a `_geo_distance` sort.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct GeoSort {
    field: String,
    /// Pairs of longitude and latitude.
    origins: Vec<(f64, f64)>,
    unit: String,
    is_plane: bool,
    /// Whether origins may lie outside the valid ranges.
    is_lenient: bool,
    ignore_unmapped: bool,
}

impl GeoSort {
    pub(crate) fn read(options: &Node<'_>) -> Result<SortSpec> {
        let mut spec = SortSpec::by("_geo_distance");
        let mut sort = GeoSort {
            unit: "m".to_owned(),
            ..GeoSort::default()
        };
        for field in options.fields() {
            let (key, node) = field?;
            if !node.is_null() && !spec.take_shared(key, node)? && !sort.take(key, node)? {
                sort.read_origins(key, node)?;
            }
        }
        if sort.origins.is_empty() {
            return Err(Error::illegal_argument(
                "Geo distance sorting needs at least one point.",
            ));
        }
        if spec.mode == Some(SortMode::Sum) {
            return Err(Error::illegal_argument(
                "sort_mode [sum] isn't supported for sorting by geo distance",
            ));
        }
        sort.unit_meters()?;
        Ok(SortSpec {
            computed: Some(Box::new(Computed::GeoDistance(sort))),
            ..spec
        })
    }

    fn take(&mut self, key: &str, node: &Node<'_>) -> Result<bool> {
        let text = text_of(&node.to_value()?);
        match (key, text.to_lowercase().as_str()) {
            _ if node.is_object() || node.is_array() => return Ok(false),
            ("unit", _) => self.unit = text,
            ("ignore_unmapped", _) => self.ignore_unmapped = node.flag()?,
            ("distance_type", name @ ("arc" | "plane")) => self.is_plane = name == "plane",
            ("distance_type", name) => {
                return Err(Error::illegal_argument(format!(
                    "No geo distance for [{name}]"
                )));
            }
            ("validation_method", name @ ("strict" | "coerce" | "ignore_malformed")) => {
                self.is_lenient = name != "strict"
            }
            ("validation_method", _) => {
                return Err(Error::illegal_argument(format!(
                    "operator needs to be either [COERCE, IGNORE_MALFORMED, STRICT], but not [{text}]"
                )));
            }
            _ if node.as_str().is_some() => return Ok(false),
            _ => {
                return Err(parsing_at(
                    node.location,
                    format!("[_geo_distance] does not support [{key}]"),
                ));
            }
        }
        Ok(true)
    }

    fn read_origins(&mut self, field: &str, node: &Node<'_>) -> Result<()> {
        if !self.field.is_empty() {
            return Err(parsing_at(
                node.location,
                format!(
                    "Trying to reset fieldName to [{field}], already set to [{}].",
                    self.field
                ),
            ));
        }
        self.field = field.to_owned();
        let points = match node.to_value()? {
            Value::Array(items) if !items.first().is_some_and(Value::is_number) => items,
            point => vec![point],
        };
        for point in points {
            let point = GeoPoint::read(&point, true)?;
            if !(point.latitude.is_finite() && point.longitude.is_finite()) {
                return Err(Error::parse(format!(
                    "illegal point [{point}] for [GeoDistanceSort] for field [{field}]."
                )));
            }
            self.origins.push((point.longitude, point.latitude));
        }
        Ok(())
    }

    fn unit_meters(&self) -> Result<f64> {
        let found = UNITS
            .iter()
            .find(|(name, _)| *name == self.unit)
            .map(|(_, meters)| *meters);
        found.ok_or_else(|| {
            Error::illegal_argument(format!("No distance unit match [{}]", self.unit))
        })
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({
            self.field.as_str(): self.origins,
            "unit": self.unit,
            "distance_type": if self.is_plane { "plane" } else { "arc" },
            "validation_method": if self.is_lenient { "COERCE" } else { "STRICT" },
            "ignore_unmapped": self.ignore_unmapped,
        })
    }

    /// Checks the origins and the field.
    pub(crate) fn check(&self, context: &QueryContext<'_>) -> Result<()> {
        let field = &self.field;
        let mut parts = self.origins.iter().flat_map(|(longitude, latitude)| {
            [
                ("latitude", *latitude, 90.0),
                ("longitude", *longitude, 180.0),
            ]
        });
        if let Some((name, value, _)) =
            parts.find(|(_, value, limit)| !self.is_lenient && value.abs() > *limit)
        {
            return Err(Error::parse(format!(
                "illegal {name} value [{}] for [GeoDistanceSort] for field [{field}].",
                java_double(value)
            )));
        }
        match context.shard.schema.mapping().field(field) {
            None if self.ignore_unmapped => Ok(()),
            None => Err(Error::illegal_argument(format!(
                "failed to find mapper for [{field}] for geo distance based sort"
            ))),
            Some((_, leaf)) if leaf.field_type == FieldType::GeoPoint => {
                no_columns(field, leaf).map_or(Ok(()), Err)
            }
            Some(_) => Err(Error::illegal_argument(format!(
                "field [{field}] is not a geo_point field"
            ))),
        }
    }

    pub(crate) fn open(
        &self,
        context: &QueryContext<'_>,
        segment: &SegmentReader,
        spec: &SortSpec,
    ) -> Result<Distances> {
        let leaf = context.shard.schema.mapping().field(&self.field);
        let mode = spec.effective_mode();
        let unit = self.unit_meters()?;
        // OpenSearch leaves the simplest sort to Lucene, which always measures arcs.
        let is_simplest = self.origins.len() == 1
            && unit == 1.0
            && spec.nested.is_none()
            && (mode, spec.order) == (SortMode::Min, SortOrder::Asc);
        let origins: Vec<GeoPoint> = self
            .origins
            .iter()
            .map(|&(longitude, latitude)| {
                GeoPoint {
                    latitude,
                    longitude,
                }
                .normalized()
            })
            .collect();
        let is_plane = self.is_plane && !is_simplest;
        Ok(Distances {
            column: leaf.map_or(Ok(None), |(_, leaf)| {
                context.shard.view(segment).numbers(segment, &leaf.path)
            })?,
            arc_bounds: if is_plane {
                None
            } else {
                origins.first().copied().map(DistanceBounds::new)
            },
            origins,
            is_plane,
            unit,
            mode,
        })
    }
}

/// The distances of the documents of one segment.
pub(crate) struct Distances {
    pub(crate) column: Option<Arc<NumberColumn>>,
    /// For the first origin, unless distances are measured on a plane.
    arc_bounds: Option<DistanceBounds>,
    origins: Vec<GeoPoint>,
    is_plane: bool,
    unit: f64,
    mode: SortMode,
}

impl Distances {
    /// Returns the distance of the points of `docs`, which is infinite if they have none.
    pub(crate) fn of(&self, docs: &[DocId]) -> f64 {
        let Some(column) = &self.column else {
            return f64::INFINITY;
        };
        let measure = if self.is_plane {
            plane_distance
        } else {
            distance
        };
        let from_origins = |point| {
            self.origins
                .iter()
                .map(move |origin| measure(*origin, point) / self.unit)
        };
        pick_double(
            values(column, docs)
                .map(GeoPoint::decode)
                .flat_map(from_origins),
            self.mode,
        )
        .unwrap_or(f64::INFINITY)
    }

    /// Returns a cheap lower bound on the distance of a document.
    pub(crate) fn at_least(&self, doc: DocId) -> f64 {
        let (Some(column), [origin]) = (&self.column, self.origins.as_slice()) else {
            return 0.0;
        };
        let bound = |point: GeoPoint| {
            distance_at_least(*origin, point)
                .max(self.arc_bounds.map_or(0.0, |bounds| bounds.at_least(point)))
        };
        column
            .values(doc)
            .map(GeoPoint::decode)
            .map(bound)
            .fold(f64::INFINITY, f64::min)
            / self.unit
    }

    /// Clears the bits of documents of a block whose latitude alone puts them beyond `distance`. It
    /// leads the encoding of a point, so this only compares numbers. `points` is room to decode
    /// them.
    pub(crate) fn keep_within(
        &self,
        distance: f64,
        block: usize,
        points: &mut [u64; BLOCK],
        bits: &mut BlockBits,
    ) {
        let (Some(column), [origin]) = (&self.column, self.origins.as_slice()) else {
            return;
        };
        if !distance.is_finite() || column.cardinality() == Cardinality::Multivalued {
            return;
        }
        let degrees = (distance * self.unit / EARTH_RADIUS).to_degrees() * 1.000_01 + 1e-6;
        let low = GeoPoint {
            latitude: (origin.latitude - degrees).max(-90.0),
            longitude: -180.0,
        }
        .encode();
        let high = GeoPoint {
            latitude: (origin.latitude + degrees).min(90.0),
            longitude: 180.0,
        }
        .encode();
        if column
            .document_bounds(block)
            .0
            .is_none_or(|(least, most)| most < low || least > high)
        {
            return bits.fill(0);
        }

        let present = column.read_documents(block, points);
        for ((word, present), points) in bits.iter_mut().zip(present).zip(points.chunks(64)) {
            let is_near = |point: &u64| point.wrapping_sub(low) <= high - low;
            *word &= present
                & points.iter().enumerate().fold(0, |near, (at, point)| {
                    near | u64::from(is_near(point)) << at
                });
        }
    }
}

/// Returns the distance in meters on an equirectangular projection.
fn plane_distance(a: GeoPoint, b: GeoPoint) -> f64 {
    let east =
        (b.longitude - a.longitude) * f64::midpoint(a.latitude, b.latitude).to_radians().cos();
    east.hypot(b.latitude - a.latitude).to_radians() * EARTH_RADIUS
}

/// Returns a lower bound on the distance in meters: the distance between the two latitudes, minus a
/// margin for rounding.
pub(crate) fn distance_at_least(a: GeoPoint, b: GeoPoint) -> f64 {
    (a.latitude - b.latitude).abs().to_radians() * (EARTH_RADIUS * 0.999_999)
}
