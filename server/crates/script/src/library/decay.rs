//! The decay functions of the score context.

use super::dates::time;
use super::point;
use crate::fault::Flow;
use crate::value::Value;
use tandem_common::env::clock;
use tandem_common::units::parse_time;
use tandem_mapping::distance::{distance, meters};
use tandem_mapping::field_types::{
    DATE_FORMAT_DEFAULT, DateFormat, GeoPoint, Rounding, parse_date_math,
};

#[derive(Clone, Copy)]
pub(crate) enum Curve {
    Linear,
    Exp,
    Gauss,
}

impl Curve {
    /// The curve that ends the name of a function.
    #[inline]
    pub(crate) fn of(function: &str) -> Curve {
        match function {
            name if name.ends_with("Linear") => Curve::Linear,
            name if name.ends_with("Exp") => Curve::Exp,
            _ => Curve::Gauss,
        }
    }

    /// Returns the score at a distance from the origin.
    #[inline]
    pub(crate) fn at(self, away: f64, scale: f64, offset: f64, decay: f64) -> f64 {
        let scales = (away - offset).max(0.0) / scale;
        match self {
            Curve::Linear => (1.0 - scales * (1.0 - decay)).max(0.0),
            Curve::Exp => decay.powf(scales),
            Curve::Gauss => decay.powf(scales * scales),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Origin {
    Point(GeoPoint),
    Millis(i64),
}

/// The parsed string arguments of a geo or date decay function, in meters or milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Decay {
    pub(crate) origin: Origin,
    pub(crate) scale: f64,
    pub(crate) offset: f64,
}

impl Decay {
    pub(crate) fn parse(function: &str, origin: &str, scale: &str, offset: &str) -> Flow<Decay> {
        if function.starts_with("decayGeo") {
            let origin = Origin::Point(GeoPoint::read(&origin.into(), false)?);
            return Ok(Decay {
                origin,
                scale: meters(scale, 1.0)?,
                offset: meters(offset, 1.0)?,
            });
        }
        let millis = |text, name| {
            parse_time(text, name).map(|time| time.unwrap_or_default().as_millis() as f64)
        };
        let origin = parse_date_math(
            origin,
            &DateFormat::new(DATE_FORMAT_DEFAULT)?,
            clock::wall_millis(),
            Rounding::Down,
            None,
        )?;
        Ok(Decay {
            origin: Origin::Millis(origin),
            scale: millis(scale, "scale")?,
            offset: millis(offset, "offset")?,
        })
    }

    pub(crate) fn distance_to(&self, value: &Value) -> Flow<f64> {
        Ok(match self.origin {
            Origin::Point(origin) => distance(origin, point(value)?),
            Origin::Millis(origin) => time(value)?.millis()?.abs_diff(origin) as f64,
        })
    }
}
