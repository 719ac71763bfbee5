//! The functions of the score context, and the distances of geo points.

use super::decay::{Curve, Decay};
use super::{Call, MEMOS_MAX, Members, Statics, void};
use crate::fault::Flow;
use crate::value::family::{DOC_VALUES, EXPLANATION, POINT};
use crate::value::{ListKind, Primitive, Value};
use tandem_mapping::distance::{distance, plane_distance};
use tandem_mapping::field_types::GeoPoint;

pub(super) const MEMBERS: Members = &[
    (POINT | DOC_VALUES, "getLat/0 getLon/0", |call| {
        coordinate(call.name, call.this)
    }),
    (DOC_VALUES, "getLats/0 getLons/0", |call| {
        ListKind::Array(Some(Primitive::Double)).of(call
            .this
            .elements()?
            .iter()
            .map(|point| coordinate(call.name, point))
            .collect::<Flow<_>>()?)
    }),
    (
        DOC_VALUES,
        "arcDistance/2 planeDistance/2 geohashDistance/1",
        distance_to,
    ),
    (
        DOC_VALUES,
        "arcDistanceWithDefault/3 planeDistanceWithDefault/3 geohashDistanceWithDefault/2",
        |call| {
            if call.this.length() == 0 {
                Ok(call.double(call.args.len() - 1)?.into())
            } else {
                distance_to(call)
            }
        },
    ),
    (EXPLANATION, "set/1", |call| {
        void(
            call.text(0)
                .map(|description| call.machine.document.explain(description)),
        )
    }),
];

pub(super) const STATICS: Statics = &[
    ("derived_field", "emit/1 emit/2", |call| {
        Ok(call
            .machine
            .document
            .emit(call.args)
            .map(|()| Value::Null)?)
    }),
    ("score", "saturation/2", |call| {
        Ok(saturation(call.double(0)?, call.double(1)?).into())
    }),
    ("score", "sigmoid/3", |call| {
        Ok(sigmoid(call.double(0)?, call.double(1)?, call.double(2)?).into())
    }),
    ("score", "randomScore/1 randomScore/2", |call| {
        let seed = call.int(0)?;
        let field = call.args.get(1).map(Value::text).transpose()?;
        Ok(call.machine.document.random_score(seed, field)?.into())
    }),
    (
        "score",
        "termFreq/2 totalTermFreq/2 sumTotalTermFreq/1",
        |call| {
            let field = call.text(0)?;
            let term = call.args.get(1).map_or(Ok(""), Value::text)?;
            Ok(call
                .machine
                .document
                .term_statistic(call.name, field, term)?)
        },
    ),
    (
        "score",
        "decayNumericLinear/5 decayNumericExp/5 decayNumericGauss/5",
        |call| {
            Ok(Curve::of(call.name)
                .at(
                    (call.double(4)? - call.double(0)?).abs(),
                    call.double(1)?,
                    call.double(2)?,
                    call.double(3)?,
                )
                .into())
        },
    ),
    (
        "score",
        "decayGeoLinear/5 decayGeoExp/5 decayGeoGauss/5 decayDateLinear/5 decayDateExp/5 decayDateGauss/5",
        parsed_decay,
    ),
];

pub(crate) fn point(value: &Value) -> Flow<GeoPoint> {
    match value {
        Value::Point(latitude, longitude) => Ok(GeoPoint {
            latitude: *latitude,
            longitude: *longitude,
        }),
        Value::List(values) if values.kind == ListKind::DocValues => point(&values.get(0)?),
        _ => Err(value.class_cast_fault("org.opensearch.common.geo.GeoPoint")),
    }
}

fn coordinate(getter: &str, value: &Value) -> Flow<Value> {
    point(value).map(|point| {
        if getter.starts_with("getLat") {
            point.latitude
        } else {
            point.longitude
        }
        .into()
    })
}

fn distance_to(call: &mut Call<'_, '_>) -> Flow<Value> {
    let other = if call.name.starts_with("geohash") {
        GeoPoint::read(&call.text(0)?.into(), true)?
    } else {
        GeoPoint {
            latitude: call.double(0)?,
            longitude: call.double(1)?,
        }
    };
    let measure = if call.name.starts_with("plane") {
        plane_distance
    } else {
        distance
    };
    Ok(measure(point(call.this)?, other).into())
}

pub(crate) fn saturation(value: f64, pivot: f64) -> f64 {
    value / (pivot + value)
}

pub(crate) fn sigmoid(value: f64, pivot: f64, exponent: f64) -> f64 {
    saturation(value.powf(exponent), pivot.powf(exponent))
}

fn parsed_decay(call: &mut Call<'_, '_>) -> Flow<Value> {
    let is_same = |(arguments, _): &&(Vec<Value>, Decay)| {
        arguments
            .iter()
            .zip(call.args)
            .all(|(known, given)| known.is_same(given))
    };
    let Some((_, decay)) = call.machine.state.memos.decays.iter().find(is_same) else {
        let decay = Decay::parse(call.name, call.text(0)?, call.text(1)?, call.text(2)?)?;
        let known = &mut call.machine.state.memos.decays;
        known.truncate(MEMOS_MAX - 1);
        known.push((call.args[..3].to_vec(), decay));
        return parsed_decay(call);
    };
    let away = decay.distance_to(&call.args[4])?;
    Ok(Curve::of(call.name)
        .at(away, decay.scale, decay.offset, call.double(3)?)
        .into())
}
