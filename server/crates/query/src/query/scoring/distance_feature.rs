//! `distance_feature`: scores a date or a point by `pivot / (pivot + distance)`.

use super::feature::{Curve, Feature, FeatureQuery};
use super::required;
use crate::explain::Explanation;
use crate::query::{
    Built, Common, Query, QueryBuilder, QueryContext, nothing, text, text_of, unknown_field,
    wrong_kind,
};
use crate::sort::geo::distance_at_least;
use crate::sort::keys::no_columns;
use serde_json::Value;
use std::sync::Arc;
use tandem_common::json::{Node, java_double};
use tandem_common::units::parse_time;
use tandem_common::{Error, Result};
use tandem_mapping::distance::{distance, meters};
use tandem_mapping::field_types::{GeoPoint, Moment, Rounding};
use tandem_mapping::{FieldType, LeafField};
use tantivy::{DocId, Score, i64_to_u64, u64_to_i64};

const NAME: &str = "distance_feature";

#[derive(Debug)]
struct DistanceFeatureQuery {
    field: String,
    origin: Value,
    pivot: String,
}

pub(in crate::query) fn parse(body: &Node<'_>, _depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let mut name = None;
    let mut origin = None;
    let mut pivot = None;
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "field" | "pivot" if value.as_str().is_none() => {
                return Err(wrong_kind(NAME, key, value));
            }
            "field" => name = Some(text(value)?),
            "pivot" => pivot = Some(text(value)?),
            "origin" => origin = Some(value.to_value()?),
            _ if common.take_strictly(NAME, key, value)? => {}
            _ => {
                return Err(unknown_field(
                    NAME,
                    key,
                    value,
                    &["field", "origin", "pivot", "boost", "_name"],
                ));
            }
        }
    }
    let (Some(field), Some(origin), Some(pivot)) = (name, origin, pivot) else {
        return Err(required(body, &["field", "origin", "pivot"]));
    };
    common.query(
        NAME,
        DistanceFeatureQuery {
            field,
            origin,
            pivot,
        },
    )
}

impl QueryBuilder for DistanceFeatureQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let Some((number, leaf)) = context.shard.schema.mapping().field(&self.field) else {
            return Ok(nothing());
        };
        let origin = match leaf.field_type {
            FieldType::Date | FieldType::DateNanos => self.date(leaf, context.now_millis),
            FieldType::GeoPoint => self.point(),
            other => Err(Error::illegal_argument(format!(
                "Illegal data type of [{}]![distance_feature] query can only be run on a date, date_nanos or geo_point field type!",
                other.name()
            ))),
        };
        let curve = Arc::new(Closeness {
            path: Arc::clone(&leaf.path),
            origin: origin.map_err(|cause| context.failed_to_create(cause))?,
        });
        no_columns(&self.field, leaf).map_or(Ok(()), Err)?;
        context.count_leaves(1)?;
        Ok(context
            .shard
            .schema
            .leaf_field(number)
            .map_or_else(nothing, |field| {
                FeatureQuery::of(context.shard, Feature::Column(field), curve)
            }))
    }
}

impl DistanceFeatureQuery {
    fn date(&self, leaf: &LeafField, now_millis: i64) -> Result<Origin> {
        let moment = Moment::parse_math(
            &text_of(&self.origin),
            &leaf.options().date_format,
            now_millis,
            Rounding::Up,
            None,
        )?;
        let pivot = parse_time(&self.pivot, "distance_feature.pivot")?.unwrap_or_default();
        let (origin, pivot) = match leaf.field_type {
            FieldType::DateNanos => (moment.to_nanos()?, pivot.as_nanos()),
            _ => (moment.millis, pivot.as_millis()),
        };
        if pivot == 0 {
            return Err(Error::illegal_argument("pivotDistance must be > 0, got 0"));
        }
        Ok(Origin::Date {
            origin,
            pivot: pivot.try_into().unwrap_or(i64::MAX),
        })
    }

    fn point(&self) -> Result<Origin> {
        if self.origin.is_number() {
            let reason = "Illegal type [class java.lang.Long] for [origin]! Must be of type [geo_point] or [string] for geo_point fields!";
            return Err(Error::illegal_argument(reason));
        }
        let origin = GeoPoint::read(&self.origin, false)?;
        let pivot = meters(&self.pivot, 1.0)?;
        for (name, value, limit) in [
            ("latitude", origin.latitude, 90.0),
            ("longitude", origin.longitude, 180.0),
        ] {
            if !(-limit..=limit).contains(&value) {
                return Err(Error::illegal_argument(format!(
                    "invalid {name} {}; must be between -{limit:.1} and {limit:.1}",
                    java_double(value)
                )));
            }
        }
        if !pivot.is_finite() || pivot <= 0.0 {
            return Err(Error::illegal_argument(format!(
                "pivotDistance must be > 0, got {}",
                java_double(pivot)
            )));
        }
        Ok(Origin::Point { origin, pivot })
    }
}

#[derive(Clone, Copy, Debug)]
enum Origin {
    /// In the resolution of the field.
    Date { origin: i64, pivot: i64 },
    /// In meters.
    Point { origin: GeoPoint, pivot: f64 },
}

#[derive(Debug)]
struct Closeness {
    path: Arc<str>,
    origin: Origin,
}

impl Curve for Closeness {
    fn score(&self, code: u64) -> f64 {
        match self.origin {
            Origin::Date { origin, pivot } => {
                pivot as f64 / (pivot as f64 + u64_to_i64(code).abs_diff(origin) as f64)
            }
            Origin::Point { origin, pivot } => {
                pivot / (pivot + distance(origin, GeoPoint::decode(code)))
            }
        }
    }

    fn bound(&self, low: u64, high: u64) -> f64 {
        match self.origin {
            Origin::Date { origin, .. } => self.score(i64_to_u64(origin).max(low).min(high)),
            Origin::Point { origin, pivot } if low == high => {
                pivot / (pivot + distance_at_least(origin, GeoPoint::decode(low)))
            }
            Origin::Point { .. } => 1.0,
        }
    }

    fn describe(&self) -> String {
        match self.origin {
            Origin::Date { origin, pivot } => {
                format!("LongDistanceFeatureQuery(field=,origin={origin},pivotDistance={pivot})")
            }
            Origin::Point { origin, pivot } => {
                let [latitude, longitude, pivot] =
                    [origin.latitude, origin.longitude, pivot].map(java_double);
                format!(
                    "LatLonPointDistanceFeatureQuery(field=,originLat={latitude},originLon={longitude},pivotDistance={pivot})"
                )
            }
        }
    }

    fn explain(&self, code: u64, boost: Score, score: Score) -> Explanation {
        let summary = |distance: &str| {
            Explanation::new(score, format!("Distance score, computed as weight * pivotDistance / (pivotDistance + abs({distance})) from:"))
                .with([Explanation::new(boost, "weight")])
        };
        match self.origin {
            Origin::Date { origin, pivot } => summary("value - origin").with([
                Explanation::long(pivot, "pivotDistance"),
                Explanation::long(origin, "origin"),
                Explanation::long(u64_to_i64(code), "current value"),
            ]),
            Origin::Point { origin, pivot } => {
                let point = GeoPoint::decode(code);
                summary("distance").with([
                    Explanation::double(pivot, "pivotDistance"),
                    Explanation::double(origin.latitude, "originLat"),
                    Explanation::double(origin.longitude, "originLon"),
                    Explanation::double(point.latitude, "current lat"),
                    Explanation::double(point.longitude, "current lon"),
                    Explanation::double(distance(origin, point), "distance"),
                ])
            }
        }
    }

    fn describe_missing(&self, doc: DocId) -> String {
        format!(
            "Document {doc} doesn't have a value for field {}",
            self.path
        )
    }
}
