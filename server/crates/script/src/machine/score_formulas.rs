//! The functions of the score context and the distances of geo points, as parts of a
//! [formula](super::formula).

use super::Machine;
use super::formula::{Compute, Number, field_of, is_fixed};
use crate::library::Method;
use crate::library::decay::{Curve, Decay, Origin};
use crate::library::scores::{saturation, sigmoid};
use crate::program::{Expression, FieldPart, Invocation, Node};
use tandem_mapping::distance::{distance, plane_distance};
use tandem_mapping::field_types::GeoPoint;

/// A script with more decay functions of geo points and dates leaves the others to the interpreter.
const DECAY_SITES_MAX: usize = 16;

fn all_fit(arguments: &[Expression]) -> bool {
    arguments.iter().all(|argument| argument.compute.is_some())
}

/// The [`Compute`] for a call without a receiver, if it has one.
pub(super) fn of_function(method: &Method, arguments: &[Expression]) -> Option<Compute> {
    Some(match (method.class, method.name, arguments) {
        ("score", "saturation", _) if all_fit(arguments) => |run, call| {
            run.doubles(call)
                .and_then(|(_, [value, pivot])| Number::double(saturation(value, pivot)))
        },
        ("score", "sigmoid", _) if all_fit(arguments) => |run, call| {
            run.doubles(call).and_then(|(_, [value, pivot, exponent])| {
                Number::double(sigmoid(value, pivot, exponent))
            })
        },
        ("score", name, _) if name.starts_with("decayNumeric") && all_fit(arguments) => {
            |run, call| {
                let (name, [origin, scale, offset, decay, value]) = run.doubles(call)?;
                Number::double(Curve::of(name).at((value - origin).abs(), scale, offset, decay))
            }
        }
        ("score", name, [strings @ .., decay, value])
            if (name.starts_with("decayGeo") || name.starts_with("decayDate"))
                && strings.iter().all(is_fixed)
                && decay.compute.is_some()
                && matches!(field_of(value), Some((_, FieldPart::First))) =>
        {
            |run, call| run.parsed_decay(call)
        }
        _ => return None,
    })
}

/// The [`Compute`] for the distance from a field to a latitude and a longitude.
pub(super) fn of_distance(receiver: &Expression, invocation: &Invocation) -> Option<Compute> {
    if !matches!(field_of(receiver), Some((_, FieldPart::All))) || !all_fit(&invocation.arguments) {
        return None;
    }
    Some(match invocation.methods.signature.as_str() {
        "arcDistance/2" => |run, call| {
            run.points(call)
                .and_then(|(own, other)| Number::double(distance(own, other)))
        },
        "planeDistance/2" => |run, call| {
            run.points(call)
                .and_then(|(own, other)| Number::double(plane_distance(own, other)))
        },
        _ => return None,
    })
}

impl Machine<'_> {
    /// Returns the name of a function and the values of its arguments.
    #[inline]
    fn doubles<const ARITY: usize>(
        &mut self,
        call: &Expression,
    ) -> Option<(&'static str, [f64; ARITY])> {
        let Node::Static(method, arguments) = &call.node else {
            return None;
        };
        let mut values = [0.0; ARITY];
        for (value, argument) in values.iter_mut().zip(arguments) {
            *value = self.double(argument)?;
        }
        Some((method.name, values))
    }

    fn first_point(&mut self, field: &Expression) -> Option<GeoPoint> {
        self.point(field_of(field)?.0)
            .map(|(latitude, longitude)| GeoPoint {
                latitude,
                longitude,
            })
    }

    fn points(&mut self, call: &Expression) -> Option<(GeoPoint, GeoPoint)> {
        let Node::Invoke(receiver, invocation) = &call.node else {
            return None;
        };
        let [latitude, longitude] = invocation.arguments.as_slice() else {
            return None;
        };
        Some((
            self.first_point(receiver)?,
            GeoPoint {
                latitude: self.double(latitude)?,
                longitude: self.double(longitude)?,
            },
        ))
    }

    fn parsed_decay(&mut self, call: &Expression) -> Option<Number> {
        let Node::Static(method, arguments) = &call.node else {
            return None;
        };
        let [origin, scale, offset, decay, value] = arguments.as_slice() else {
            return None;
        };
        let site = (call.id, self.state.params.version());
        let parsed = match self
            .state
            .decay_sites
            .iter()
            .find(|(id, version, _)| (*id, *version) == site)
        {
            Some((.., parsed)) => *parsed,
            None => self.parse_decay(call.id, method.name, [origin, scale, offset])?,
        };
        let away = match parsed.origin {
            Origin::Point(origin) => distance(origin, self.first_point(value)?),
            Origin::Millis(_) => {
                let slot = self.slot(field_of(value)?.0).ok()?;
                parsed.distance_to(&self.document.value(slot, 0)?).ok()?
            }
        };
        Number::double(Curve::of(method.name).at(
            away,
            parsed.scale,
            parsed.offset,
            self.double(decay)?,
        ))
    }

    /// Parses the strings of a call once. If `params` changes, they are left to the interpreter,
    /// which compares them.
    #[cold]
    fn parse_decay(
        &mut self,
        id: usize,
        function: &str,
        strings: [&Expression; 3],
    ) -> Option<Decay> {
        let sites = &self.state.decay_sites;
        if sites.len() >= DECAY_SITES_MAX || sites.iter().any(|(known, ..)| *known == id) {
            return None;
        }
        let [origin, scale, offset] = strings.map(|string| self.evaluate(string).ok());
        let parsed = Decay::parse(
            function,
            origin?.as_str()?,
            scale?.as_str()?,
            offset?.as_str()?,
        )
        .ok()?;
        self.state
            .decay_sites
            .push((id, self.state.params.version(), parsed));
        Some(parsed)
    }
}
