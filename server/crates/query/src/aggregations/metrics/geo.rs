//! `geo_bounds` and `geo_centroid`: the bounding box and the centroid of geo points.

use super::Unmapped;
use super::moments::Sum;
use crate::aggregations::answer::{Body, Metric};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::Partial;
use crate::aggregations::shapes::Geometries;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::ValuesParams;
use crate::filter::SegmentContext;
use serde::{Deserialize, Serialize};
use serde_json::{Map, json};
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::json::Params;
use tandem_mapping::field_types::GeoPoint;
use tandem_mapping::geometry::Bounds;

/// The count, coordinate sums and bounds of a set of geo points.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Places {
    count: u64,
    latitudes: Sum,
    longitudes: Sum,
    /// The minimum and maximum latitude.
    latitude: (f64, f64),
    /// The minimum and maximum non-negative longitude.
    east: (f64, f64),
    /// The minimum and maximum negative longitude.
    west: (f64, f64),
}

const NOTHING: (f64, f64) = (f64::INFINITY, f64::NEG_INFINITY);

impl Default for Places {
    fn default() -> Self {
        let latitudes = Sum::default();
        let longitudes = Sum::default();
        Places {
            count: 0,
            latitudes,
            longitudes,
            latitude: NOTHING,
            east: NOTHING,
            west: NOTHING,
        }
    }
}

fn widen(ends: &mut (f64, f64), other: (f64, f64)) {
    *ends = (ends.0.min(other.0), ends.1.max(other.1));
}

impl Places {
    fn add(&mut self, point: GeoPoint) {
        self.count += 1;
        self.latitudes.add(point.latitude);
        self.longitudes.add(point.longitude);
        widen(&mut self.latitude, (point.latitude, point.latitude));
        let side = if point.longitude >= 0.0 {
            &mut self.east
        } else {
            &mut self.west
        };
        widen(side, (point.longitude, point.longitude));
    }

    pub(in crate::aggregations) fn merge(&mut self, other: &Places) {
        self.count += other.count;
        self.latitudes.add_sum(other.latitudes);
        self.longitudes.add_sum(other.longitudes);
        widen(&mut self.latitude, other.latitude);
        widen(&mut self.east, other.east);
        widen(&mut self.west, other.west);
    }

    /// Returns the western and eastern bounds. The western bound is greater if the box crosses the
    /// date line.
    fn longitude(&self, wraps: bool) -> (f64, f64) {
        match (self.west.0.is_finite(), self.east.0.is_finite()) {
            (false, _) => self.east,
            (_, false) => self.west,
            _ => {
                let plain = self.east.1 - self.west.0;
                let wrapped = (180.0 - self.east.0) + (180.0 + self.west.1);
                if wraps && wrapped < plain {
                    (self.east.0, self.west.1)
                } else {
                    (self.west.0, self.east.1)
                }
            }
        }
    }
}

/// `geo_bounds` or `geo_centroid` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct PlacesAggregation {
    kind: &'static str,
    values: ValuesParams,
    wraps: bool,
}

impl PlacesAggregation {
    /// Parses an aggregation of type `kind`.
    ///
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(kind: &'static str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let wraps = if kind == "geo_bounds" {
            params.flag("wrap_longitude")?.unwrap_or(true)
        } else {
            false
        };
        params.finish()?;
        values.check_field()?;
        Ok(PlacesAggregation {
            kind,
            values,
            wraps,
        })
    }
}

impl Aggregation for PlacesAggregation {
    fn takes_subs(&self) -> bool {
        false
    }

    fn collector<'s>(
        &'s self,
        _subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let Some(geometries) = Geometries::resolve(&self.values, self.kind, building)? else {
            return Ok(Box::new(Unmapped));
        };
        Ok(Box::new(PlacesCollector {
            geometries,
            found: Vec::new(),
            memory: Arc::clone(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, _subs: &Tree, _reducing: &Reducing) -> Result<Body> {
        let places = if let Partial::Places(places) = partial {
            places
        } else {
            Places::default()
        };
        let mut fields = Map::new();
        let mut numbers = Vec::new();
        if self.kind == "geo_bounds" {
            if places.count > 0 {
                let (south, north) = places.latitude;
                let (west, east) = places.longitude(self.wraps);
                let corners = json!({"top_left": {"lat": north, "lon": west}, "bottom_right": {"lat": south, "lon": east}});
                fields.insert("bounds".to_owned(), corners);
                numbers = vec![
                    ("top".into(), north),
                    ("left".into(), west),
                    ("bottom".into(), south),
                    ("right".into(), east),
                ];
            }
        } else {
            if places.count > 0 {
                let count = places.count as f64;
                let latitude = places.latitudes.value / count;
                let longitude = places.longitudes.value / count;
                fields.insert(
                    "location".to_owned(),
                    json!({"lat": latitude, "lon": longitude}),
                );
                numbers = vec![("lat".into(), latitude), ("lon".into(), longitude)];
            }
            fields.insert("count".to_owned(), places.count.into());
            numbers.push(("count".into(), places.count as f64));
        }
        Ok(Body::Metric(Metric {
            typed: self.kind,
            fields,
            numbers,
        }))
    }
}

struct PlacesCollector {
    geometries: Geometries,
    found: Vec<Places>,
    memory: Arc<Memory>,
}

impl Collector for PlacesCollector {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.geometries.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let mut add = |at: usize, point: GeoPoint| -> Result<()> {
            let owning = batch.owning.of(at) as usize;
            if self.found.len() <= owning {
                self.memory.grow(&mut self.found, owning + 1)?;
            }
            if let Some(places) = self.found.get_mut(owning) {
                places.add(point);
            }
            Ok(())
        };
        match &mut self.geometries {
            Geometries::Points(points) => {
                points.read(batch.docs);
                points.each().try_for_each(|(at, point)| add(at, point))
            }
            Geometries::Shapes(shapes) => {
                batch.docs.iter().enumerate().try_for_each(|(at, doc)| {
                    let bounds = shapes.of(*doc).bounds();
                    if bounds == Bounds::EMPTY {
                        return Ok(());
                    }
                    let corners = [bounds.min, bounds.max].into_iter();
                    corners
                        .map(GeoPoint::from)
                        .try_for_each(|corner| add(at, corner))
                })
            }
        }
    }

    fn is_sliceable(&self) -> bool {
        true
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        Ok(Partial::Places(
            self.found
                .get_mut(owning as usize)
                .map(std::mem::take)
                .unwrap_or_default(),
        ))
    }
}
