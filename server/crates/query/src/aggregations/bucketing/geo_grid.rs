//! `geohash_grid` and `geotile_grid`: a bucket for each grid cell that contains points or touches
//! shapes. The largest buckets are returned.

use super::parameter_checks::{positive, shard_size_of};
use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::buckets::BucketTable;
use crate::aggregations::cells::Cells;
use crate::aggregations::collector::{Batch, Chosen, Collector, CollectorContext};
use crate::aggregations::metrics::Unmapped;
use crate::aggregations::order::by_key;
use crate::aggregations::partial::{Bucket, Buckets, Key, Partial};
use crate::aggregations::shapes::Geometries;
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::ValuesParams;
use crate::filter::SegmentContext;
use crate::query::{touching, wrong_kind};
use serde_json::Map;
use std::cmp::Ordering;
use tandem_common::json::{Node, NodeValue, Params, double_of};
use tandem_common::{Error, Result};
use tandem_mapping::field_types::GeoPoint;
use tandem_mapping::geometry::{self, Point};

/// The default `size`.
const SIZE_DEFAULT: usize = 10_000;

/// `bounds`: only points inside the box count. If `left` is greater than `right`, the box crosses
/// the date line.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Bounds {
    top: f64,
    left: f64,
    bottom: f64,
    right: f64,
}

impl Bounds {
    /// Parses a bounding box. Returns `None` if a side is missing.
    fn read(node: &Node<'_>) -> Result<Option<Self>> {
        let mut bounds = Bounds {
            top: f64::NAN,
            left: f64::NAN,
            bottom: f64::NAN,
            right: f64::NAN,
        };
        let corner = |value: &Node<'_>| {
            GeoPoint::read(&value.to_value()?, true).map(|point| (point.latitude, point.longitude))
        };
        for field in node.fields() {
            let (key, value) = field?;
            match key {
                "top" => bounds.top = double_of(value)?,
                "left" => bounds.left = double_of(value)?,
                "bottom" => bounds.bottom = double_of(value)?,
                "right" => bounds.right = double_of(value)?,
                "top_left" => (bounds.top, bounds.left) = corner(value)?,
                "bottom_right" => (bounds.bottom, bounds.right) = corner(value)?,
                "top_right" => (bounds.top, bounds.right) = corner(value)?,
                "bottom_left" => (bounds.bottom, bounds.left) = corner(value)?,
                _ => {
                    return Err(Error::parse(format!(
                        "failed to parse bounding box. unexpected field [{key}]"
                    )));
                }
            }
        }
        let sides = [bounds.top, bounds.left, bounds.bottom, bounds.right];
        Ok(sides.iter().all(|side| side.is_finite()).then_some(bounds))
    }

    /// The box, as two if it crosses the date line.
    fn boxes(&self) -> Vec<geometry::Bounds> {
        let sides = if self.left <= self.right {
            vec![(self.left, self.right)]
        } else {
            vec![(self.left, 180.0), (-180.0, self.right)]
        };
        let corners = |(left, right)| geometry::Bounds {
            min: Point {
                x: left,
                y: self.bottom,
            },
            max: Point {
                x: right,
                y: self.top,
            },
        };
        sides.into_iter().map(corners).collect()
    }

    fn has(&self, point: GeoPoint) -> bool {
        let between = if self.left <= self.right {
            (self.left..=self.right).contains(&point.longitude)
        } else {
            point.longitude >= self.left || point.longitude <= self.right
        };
        between && (self.bottom..=self.top).contains(&point.latitude)
    }
}

/// `geohash_grid` or `geotile_grid` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct GeoGridAggregation {
    kind: &'static str,
    values: ValuesParams,
    cells: Cells,
    bounds: Option<Bounds>,
    size: usize,
    shard_size: usize,
}

impl GeoGridAggregation {
    /// Parses an aggregation of type `kind`.
    ///
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(
        name: &str,
        kind: &'static str,
        params: Params<'_>,
    ) -> Result<Self> {
        let values = ValuesParams::read(&params)?;
        let precision = params.get("precision")?;
        if let Some(node) = precision
            .filter(|node| !matches!(node.value, NodeValue::Number(_) | NodeValue::Text(_)))
        {
            return Err(wrong_kind(kind, "precision", node));
        }
        let cells = if kind == "geohash_grid" {
            Cells::geohash(precision)
        } else {
            Cells::tiles(precision)
        };
        let cells = cells.map_err(|cause| params.refused("precision", cause))?;
        let bounds = match params.object("bounds")? {
            Some(node) => {
                Bounds::read(node).map_err(|cause| params.failed("bounds", node, cause))?
            }
            None => None,
        };
        let size = positive(&params, "size", "size", name)?.unwrap_or(SIZE_DEFAULT);
        let shard_size = positive(&params, "shard_size", "shardSize", name)?
            .unwrap_or_else(|| shard_size_of(size))
            .max(size);
        params.finish()?;
        if values.field.is_none() {
            return Err(Error::illegal_argument(
                "Required one of fields [field], but none were specified. ",
            ));
        }
        Ok(GeoGridAggregation {
            kind,
            values,
            cells,
            bounds,
            size,
            shard_size,
        })
    }
}

/// Orders by doc count and then by cell, both descending.
fn by_count_desc((a, a_cell): (u64, u64), (b, b_cell): (u64, u64)) -> Ordering {
    b.cmp(&a).then(b_cell.cmp(&a_cell))
}

fn cell_of(bucket: &Bucket) -> u64 {
    if let Key::Unsigned(cell) = bucket.key {
        cell
    } else {
        0
    }
}

impl Aggregation for GeoGridAggregation {
    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let Some(geometries) = Geometries::resolve(&self.values, self.kind, building)? else {
            return Ok(Box::new(Unmapped));
        };
        Ok(Box::new(GeoGridCollector {
            asked: self,
            geometries,
            subs: Subs::new(subs, &building.cut())?,
            table: BucketTable::new(&building.memory),
            chosen: Chosen::default(),
            found: Vec::new(),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        let mut list = if let Partial::Buckets(buckets) = partial {
            buckets.list
        } else {
            Vec::new()
        };
        list.sort_by(|a, b| by_count_desc((a.doc_count, cell_of(a)), (b.doc_count, cell_of(b))));
        list.truncate(self.size);
        reducing.add_buckets(list.len())?;
        let mut rows = Vec::with_capacity(list.len());
        for bucket in list {
            let name = self.cells.name(cell_of(&bucket));
            let fields = Map::from_iter([
                ("key".to_owned(), name.as_str().into()),
                ("doc_count".to_owned(), bucket.doc_count.into()),
            ]);
            let subs = subs.finish(bucket.subs, reducing)?;
            rows.push(Row {
                key: Key::Text(name.clone()),
                name,
                doc_count: bucket.doc_count,
                fields,
                subs,
            });
        }
        Ok(Body::Buckets(BucketList {
            typed: self.kind,
            fields: Map::new(),
            rows,
            keyed: false,
            dates: None,
        }))
    }
}

struct GeoGridCollector<'s> {
    asked: &'s GeoGridAggregation,
    geometries: Geometries,
    subs: Subs<'s>,
    table: BucketTable,
    chosen: Chosen,
    /// The cells already counted for the current document.
    found: Vec<u64>,
}

impl Collector for GeoGridCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.geometries.open(leaf)?;
        self.subs.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.chosen.clear();
        let GeoGridAggregation { cells, bounds, .. } = self.asked;
        let has_subs = !self.subs.is_empty();
        let mut count = |chosen: &mut Chosen, at: usize, cell: u64| -> Result<()> {
            let ordinal = self.table.collect(batch, at, cell)?;
            if has_subs {
                chosen.push(batch, at, ordinal);
            }
            Ok(())
        };
        match &mut self.geometries {
            Geometries::Points(points) => {
                points.read(batch.docs);
                let mut last = None;
                for (at, point) in points.each() {
                    if last.replace(at) != Some(at) {
                        self.found.clear();
                    }
                    let cell = cells.of(point);
                    // Several points of a document in one cell count once.
                    if bounds.is_none_or(|bounds| bounds.has(point)) && !self.found.contains(&cell)
                    {
                        self.found.push(cell);
                        count(&mut self.chosen, at, cell)?;
                    }
                }
            }
            Geometries::Shapes(shapes) => {
                for (at, doc) in batch.docs.iter().enumerate() {
                    let touches = touching(shapes.of(*doc));
                    // A shape that reaches into the bounds counts in all its cells.
                    if bounds.is_none_or(|bounds| bounds.boxes().into_iter().any(&touches)) {
                        cells
                            .touched(&touches)?
                            .into_iter()
                            .try_for_each(|cell| count(&mut self.chosen, at, cell))?;
                        // One shape can touch many thousands of cells.
                        self.subs.collect(&self.chosen.batch())?;
                        self.chosen.clear();
                    }
                }
            }
        }
        self.subs.collect(&self.chosen.batch())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let mut found = self.table.take(owning);
        if found.len() > self.asked.shard_size {
            found.select_nth_unstable_by(self.asked.shard_size, |a, b| {
                by_count_desc((a.2, a.0), (b.2, b.0))
            });
            found.truncate(self.asked.shard_size);
        }
        let make = |(cell, ordinal, count): (u64, u32, u64)| {
            self.subs.bucket(Key::Unsigned(cell), (ordinal, count))
        };
        let mut list = found
            .into_iter()
            .map(make)
            .collect::<Result<Vec<Bucket>>>()?;
        by_key(&mut list);
        Ok(Partial::Buckets(Buckets {
            list,
            ..Buckets::default()
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::json::parse_tree;

    #[test]
    fn a_box_may_cross_the_date_line() {
        let read = |json: &str| Bounds::read(&parse_tree(json.as_bytes()).unwrap()).unwrap();
        let bounds = read(r#"{"top_left":"50,170","bottom_right":"-10,15"}"#).unwrap();
        let has = |latitude, longitude| {
            bounds.has(GeoPoint {
                latitude,
                longitude,
            })
        };
        assert!(
            has(0.0, 175.0)
                && has(0.0, -175.0)
                && has(10.0, 10.0)
                && !has(20.0, 20.0)
                && !has(60.0, 0.0)
        );
        assert_eq!(read(r#"{"top_left":"50,170"}"#), None);
    }
}
