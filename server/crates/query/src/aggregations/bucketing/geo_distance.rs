//! `geo_distance`: a bucket for each range of distances from an origin.

use super::numbered::{Numbered, by_number};
use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::format::number;
use crate::aggregations::partial::{Key, Partial};
use crate::aggregations::reading::Points;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesParams};
use crate::filter::SegmentContext;
use crate::query::{failed_at, parsing_at};
use serde_json::Map;
use tandem_common::json::{Node, NodeValue, Params, double_of, java_double, text_of};
use tandem_common::{Error, Result};
use tandem_mapping::distance::{EARTH_RADIUS, UNITS, distance};
use tandem_mapping::field_types::GeoPoint;

/// A range of distances, `from` inclusive and `to` exclusive.
#[derive(Clone, Debug, PartialEq)]
struct DistanceRange {
    name: String,
    from: f64,
    to: Option<f64>,
}

impl DistanceRange {
    fn read(node: &Node<'_>) -> Result<Self> {
        if !node.is_object() {
            return Err(parsing_at(
                node.location,
                format!(
                    "Failed to parse object: unexpected token [{}] found",
                    node.kind_name()
                ),
            ));
        }
        let mut name = None;
        let mut from = None;
        let mut to = None;
        for field in node.fields() {
            let (key, value) = field?;
            let end = || match &value.value {
                NodeValue::Null => Ok(None),
                NodeValue::Number(_) => double_of(value).map(Some),
                _ => Err(Error::illegal_argument(format!(
                    "[{key}] of a range of distances must be a number"
                ))),
            };
            match key {
                "key" if value.is_null() => {}
                "key" => name = Some(text_of(value)?),
                "from" => from = end()?,
                "to" => to = end()?,
                _ => {
                    return Err(parsing_at(
                        value.location,
                        format!("Failed to parse object: unknown field [{key}] found"),
                    ));
                }
            }
        }
        let from = from.unwrap_or(0.0);
        let lower = if from == 0.0 {
            "*".to_owned()
        } else {
            java_double(from)
        };
        let upper = to.map_or_else(|| "*".to_owned(), java_double);
        Ok(DistanceRange {
            name: name.unwrap_or_else(|| format!("{lower}-{upper}")),
            from,
            to,
        })
    }

    fn has(&self, distance: f64) -> bool {
        self.from <= distance && self.to.is_none_or(|to| distance < to)
    }
}

/// `geo_distance` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct GeoDistanceAggregation {
    name: String,
    values: ValuesParams,
    origin: GeoPoint,
    /// The unit of the distances, in meters.
    unit: f64,
    /// `distance_type: plane`, which is faster and less accurate than `arc`.
    is_plane: bool,
    /// In the order of the request.
    ranges: Vec<DistanceRange>,
    keyed: bool,
}

impl GeoDistanceAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let origin = params.get("origin")?.map(|node| {
            let point = node.to_value().and_then(|mut value| {
                // OpenSearch reads only these two keys.
                if let Some(fields) = value
                    .as_object_mut()
                    .filter(|fields| fields.contains_key("lat") && fields.contains_key("lon"))
                {
                    fields.retain(|key, _| key == "lat" || key == "lon");
                }
                GeoPoint::read(&value, true)
            });
            point.map_err(|cause| params.failed("origin", node, cause))
        });
        let origin = origin.transpose()?;
        let unit = match params.text("unit")? {
            None => 1.0,
            Some(unit) => {
                let found = UNITS
                    .iter()
                    .find(|(known, _)| *known == unit)
                    .map(|(_, meters)| *meters);
                found.ok_or_else(|| {
                    params.refused(
                        "unit",
                        Error::illegal_argument(format!("No distance unit match [{unit}]")),
                    )
                })?
            }
        };
        let is_plane = match params.text("distance_type")? {
            None => false,
            Some(kind) if kind.eq_ignore_ascii_case("arc") => false,
            Some(kind) if kind.eq_ignore_ascii_case("plane") => true,
            Some(kind) => {
                return Err(params.refused(
                    "distance_type",
                    Error::illegal_argument(format!("No geo distance for [{kind}]")),
                ));
            }
        };
        let mut ranges = Vec::new();
        for item in params
            .list("ranges")?
            .into_iter()
            .flatten()
            .filter(|item| !item.is_null())
        {
            ranges.push(
                DistanceRange::read(item)
                    .map_err(|cause| failed_at("geo_distance", "ranges", item.close, cause))?,
            );
        }
        let keyed = params.flag("keyed")?.unwrap_or(false);
        params.finish()?;
        let origin = origin.ok_or_else(|| {
            Error::illegal_argument(format!("Aggregation [{name}] must define an [origin]."))
        })?;
        values.check_field()?;
        Ok(GeoDistanceAggregation {
            name: name.to_owned(),
            values,
            origin,
            unit,
            is_plane,
            ranges,
            keyed,
        })
    }

    /// The distance of a point from the origin, in the unit of the request.
    fn distance(&self, point: GeoPoint) -> f64 {
        let meters = if self.is_plane {
            plane_distance(self.origin, point)
        } else {
            distance(self.origin, point)
        };
        meters / self.unit
    }
}

/// The equirectangular approximation of a distance, in meters.
fn plane_distance(a: GeoPoint, b: GeoPoint) -> f64 {
    let middle = f64::midpoint(a.latitude, b.latitude).to_radians();
    let x = (b.longitude - a.longitude).to_radians() * middle.cos();
    let y = (b.latitude - a.latitude).to_radians();
    x.hypot(y) * EARTH_RADIUS
}

impl Aggregation for GeoDistanceAggregation {
    fn fixed_buckets(&self) -> usize {
        self.ranges.len()
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        if self.ranges.is_empty() {
            return Err(Error::illegal_argument(format!(
                "No [ranges] specified for the [{}] aggregation",
                self.name
            )));
        }
        let field = self
            .values
            .resolve("geo_distance", Accepts::Points, building)?;
        let points = field.map(Points::new).transpose()?;
        Ok(Box::new(GeoDistanceCollector {
            asked: self,
            points,
            buckets: Numbered::new(self.ranges.len(), subs, building)?,
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        reducing.add_buckets(self.ranges.len())?;
        let mut rows = Vec::with_capacity(self.ranges.len());
        for (range, (doc_count, partials)) in
            self.ranges
                .iter()
                .zip(by_number(partial, self.ranges.len(), subs))
        {
            let mut fields = Map::new();
            if !self.keyed {
                fields.insert("key".to_owned(), range.name.as_str().into());
            }
            fields.insert("from".to_owned(), number(range.from));
            fields.extend(range.to.map(|to| ("to".to_owned(), number(to))));
            fields.insert("doc_count".to_owned(), doc_count.into());
            let name = range.name.clone();
            let key = Key::Text(range.name.clone());
            rows.push(Row {
                name,
                key,
                doc_count,
                fields,
                subs: subs.finish(partials, reducing)?,
            });
        }
        Ok(Body::Buckets(BucketList {
            typed: "geo_distance",
            fields: Map::new(),
            rows,
            keyed: self.keyed,
            dates: None,
        }))
    }
}

struct GeoDistanceCollector<'s> {
    asked: &'s GeoDistanceAggregation,
    /// `None` if the field is unmapped.
    points: Option<Points>,
    buckets: Numbered<'s>,
}

impl Collector for GeoDistanceCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.points
            .iter_mut()
            .try_for_each(|points| points.open(leaf))?;
        self.buckets.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let Some(points) = &mut self.points else {
            return Ok(());
        };
        points.read(batch.docs);
        self.buckets.begin();
        for (at, point) in points.each() {
            let distance = self.asked.distance(point);
            for (number, range) in self.asked.ranges.iter().enumerate() {
                if range.has(distance) {
                    self.buckets.put(batch, at, number)?;
                }
            }
        }
        self.buckets.end()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        self.buckets.take(owning)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::json::parse_tree;

    #[test]
    fn ranges_start_at_zero_by_default() {
        let range =
            |json: &str| DistanceRange::read(&parse_tree(json.as_bytes()).unwrap()).unwrap();
        assert_eq!(
            range(r#"{"to":100000}"#),
            DistanceRange {
                name: "*-100000.0".to_owned(),
                from: 0.0,
                to: Some(100_000.0)
            }
        );
        assert_eq!(range(r#"{"from":0,"to":5}"#).name, "*-5.0");
        assert_eq!(range(r#"{"from":-5,"to":5}"#).name, "-5.0-5.0");
        assert!(range(r#"{"from":3}"#).has(3.0) && !range(r#"{"to":3}"#).has(3.0));
    }

    #[test]
    fn plane_distance_approximates_short_arcs() {
        let amsterdam = GeoPoint {
            latitude: 52.374,
            longitude: 4.912,
        };
        let haarlem = GeoPoint {
            latitude: 52.381,
            longitude: 4.637,
        };
        assert!((plane_distance(amsterdam, haarlem) - distance(amsterdam, haarlem)).abs() < 10.0);
    }
}
