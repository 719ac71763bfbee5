//! The values of range fields. Both bounds are stored as inclusive, so that queries compare plain
//! numbers.

use super::values::{Number, not_numeric, read_number, round_to_float};
use super::{
    DateFormat, FieldType, Rounding, ValueError, parse_cidr, parse_date_math, parse_ip, print_ip,
};
use std::net::Ipv6Addr;
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node, NodeValue, java_double};

/// The inclusive bounds of a range.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum RangeBounds {
    /// Integers, epoch milliseconds, or floats encoded by [`sortable_double`].
    Number(i64, i64),
    /// Addresses.
    Ip(Ipv6Addr, Ipv6Addr),
}

/// Encodes a float as an integer with the same sort order.
pub fn sortable_double(value: f64) -> i64 {
    let bits = value.to_bits().cast_signed();
    bits ^ ((bits >> 63) & i64::MAX)
}

/// Reverses [`sortable_double`].
pub fn unsortable_double(bits: i64) -> f64 {
    f64::from_bits((bits ^ ((bits >> 63) & i64::MAX)).cast_unsigned())
}

/// One bound of a range, lower or upper.
#[derive(Clone, Copy)]
enum End {
    Number(i64),
    Ip(Ipv6Addr),
}

impl FieldType {
    /// The bounds of an unbounded range of this type.
    fn unbounded_range(self) -> (End, End) {
        match self {
            FieldType::Integer => (
                End::Number(i64::from(i32::MIN)),
                End::Number(i64::from(i32::MAX)),
            ),
            FieldType::Float | FieldType::Double => (
                End::Number(sortable_double(f64::NEG_INFINITY)),
                End::Number(sortable_double(f64::INFINITY)),
            ),
            FieldType::Ip => (
                End::Ip(Ipv6Addr::UNSPECIFIED),
                End::Ip(Ipv6Addr::from_bits(u128::MAX)),
            ),
            _ => (End::Number(i64::MIN), End::Number(i64::MAX)),
        }
    }

    /// The next value of this type, up or down. It wraps around, as in Java.
    pub fn next_bound(self, value: i64, up: bool) -> i64 {
        match self {
            FieldType::Float => {
                let single = unsortable_double(value) as f32;
                sortable_double(f64::from(if up {
                    single.next_up()
                } else {
                    single.next_down()
                }))
            }
            FieldType::Double => {
                let double = unsortable_double(value);
                sortable_double(if up {
                    double.next_up()
                } else {
                    double.next_down()
                })
            }
            FieldType::Integer => {
                let narrow = value as i32;
                i64::from(if up {
                    narrow.wrapping_add(1)
                } else {
                    narrow.wrapping_sub(1)
                })
            }
            _ => {
                if up {
                    value.wrapping_add(1)
                } else {
                    value.wrapping_sub(1)
                }
            }
        }
    }
}

/// The next address, up or down. It wraps around.
pub(super) fn next_address(address: Ipv6Addr, up: bool) -> Ipv6Addr {
    let bits = address.to_bits();
    Ipv6Addr::from_bits(if up {
        bits.wrapping_add(1)
    } else {
        bits.wrapping_sub(1)
    })
}

/// How the values of a range field are read.
#[derive(Clone, Copy)]
pub(crate) struct RangeReader<'r> {
    /// The type of the bounds.
    pub(crate) bound: FieldType,
    /// The last part of the field's name, for errors.
    pub(crate) field: &'r str,
    pub(crate) coerce: bool,
    pub(crate) format: &'r DateFormat,
    pub(crate) source: &'r [u8],
}

/// Reads a range.
pub(crate) fn read_range(
    node: &Node<'_>,
    reader: RangeReader<'_>,
) -> Result<RangeBounds, ValueError> {
    let field = reader.field;
    let fields = match &node.value {
        NodeValue::Object(fields) => fields,
        NodeValue::Text(text) if reader.bound == FieldType::Ip => {
            let (low, high) = parse_cidr(text)?;
            return Ok(RangeBounds::Ip(low, high));
        }
        _ => {
            let reason =
                format!("error parsing field [{field}], expected an object but got {field}");
            return Err(ValueError::grave(Error::mapper_parsing(reason)));
        }
    };
    let (mut low, mut high) = reader.bound.unbounded_range();
    for (key, value) in fields {
        let (is_low, includes) = match key.as_ref() {
            "gte" => (true, true),
            "gt" => (true, false),
            "lte" => (false, true),
            "lt" => (false, false),
            other => {
                let reason =
                    format!("error parsing field [{field}], with unknown parameter [{other}]");
                return Err(
                    ValueError::grave(Error::mapper_parsing(reason)).showing(value.preview())
                );
            }
        };
        if value.is_absent() {
            continue;
        }
        let end = reader.end(value, includes, is_low)?;
        if is_low { low = end } else { high = end }
    }
    match (low, high) {
        (End::Number(low), End::Number(high)) if low <= high => Ok(RangeBounds::Number(low, high)),
        (End::Ip(low), End::Ip(high)) if low <= high => Ok(RangeBounds::Ip(low, high)),
        (End::Number(low), End::Number(high)) => {
            let low = reader.shown(low);
            let high = reader.shown(high);
            let reason = format!("min value ({low}) is greater than max value ({high})");
            Err(ValueError::grave(Error::illegal_argument(reason)).showing("null"))
        }
        _ => {
            let reason = "min value cannot be greater than max value for InetAddressRange field";
            Err(ValueError::grave(Error::illegal_argument(reason)).showing("null"))
        }
    }
}

/// Formats a range with its original inclusive or exclusive bounds: `[1 : 5)`.
pub(crate) fn shown_range(node: &Node<'_>, bounds: RangeBounds, bound: FieldType) -> String {
    let excludes = |key: &str| {
        node.fields()
            .any(|field| field.is_ok_and(|(name, value)| name == key && !value.is_absent()))
    };
    let after = excludes("gt");
    let before = excludes("lt");
    let number = |value: i64, is_open: bool, up: bool| {
        let value = if is_open {
            bound.next_bound(value, up)
        } else {
            value
        };
        if bound.is_float() {
            java_double(unsortable_double(value))
        } else {
            value.to_string()
        }
    };
    let address = |value: Ipv6Addr, is_open: bool, up: bool| {
        print_ip(if is_open {
            next_address(value, up)
        } else {
            value
        })
    };
    let (low, high) = match bounds {
        RangeBounds::Number(low, high) => (number(low, after, false), number(high, before, true)),
        RangeBounds::Ip(low, high) => (address(low, after, false), address(high, before, true)),
    };
    format!(
        "{}{low} : {high}{}",
        if after { '(' } else { '[' },
        if before { ')' } else { ']' }
    )
}

impl RangeReader<'_> {
    fn end(&self, node: &Node<'_>, includes: bool, is_low: bool) -> Result<End, ValueError> {
        let read = match self.bound {
            FieldType::Ip => self
                .text(node)
                .and_then(|text| parse_ip(&text))
                .map(End::Ip),
            FieldType::Date => self
                .text(node)
                .and_then(|text| self.date(&text))
                .map(End::Number),
            bound => match read_number(node, bound, self.coerce, self.source) {
                Ok(Some(Number::Whole(value))) => Ok(End::Number(value)),
                Ok(Some(Number::Float(value))) => Ok(End::Number(sortable_double(value))),
                Ok(None) => Err(not_numeric(node, self.source)),
                Err(cause) => Err(cause),
            },
        };
        let end = read.map_err(|cause| ValueError::from(cause).showing(self.preview(node)))?;
        Ok(match end {
            end if includes => end,
            End::Number(value) => End::Number(self.bound.next_bound(value, is_low)),
            End::Ip(address) => End::Ip(next_address(address, is_low)),
        })
    }

    fn text(&self, node: &Node<'_>) -> Result<String> {
        super::read_text(node, self.source).map(|text| text.into_owned())
    }

    fn date(&self, text: &str) -> Result<i64> {
        if text.starts_with("now") {
            let cause = Error::illegal_argument("now is not used at indexing time");
            return Err(Error::Parse {
                reason: "could not read the current timestamp".to_owned(),
                cause: Some(Box::new(cause)),
            });
        }
        parse_date_math(text, self.format, 0, Rounding::Down, None)
    }

    /// Returns the value to show in an error. For a float that is out of range, that is the parsed
    /// value.
    fn preview(&self, node: &Node<'_>) -> String {
        match (&node.value, self.bound) {
            (NodeValue::Number(text), FieldType::Float)
                if text
                    .parse()
                    .is_ok_and(|value: f64| round_to_float(value).is_infinite()) =>
            {
                if text.starts_with('-') {
                    "-Infinity"
                } else {
                    "Infinity"
                }
                .to_owned()
            }
            _ => node.preview(),
        }
    }

    fn shown(&self, value: i64) -> String {
        if self.bound.is_float() {
            java_double(unsortable_double(value))
        } else {
            value.to_string()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::json::parse_tree as parse;

    fn read(source: &str, bound: FieldType) -> Result<RangeBounds, ValueError> {
        let reader = RangeReader {
            bound,
            field: "r",
            coerce: true,
            format: &DateFormat::default(),
            source: source.as_bytes(),
        };
        read_range(&parse(source.as_bytes()).unwrap(), reader)
    }

    #[test]
    fn floats_keep_their_order() {
        let values = [
            f64::NEG_INFINITY,
            -1e300,
            -1.5,
            -0.0,
            0.0,
            1e-300,
            2.5,
            f64::INFINITY,
        ];
        assert!(
            values
                .windows(2)
                .all(|pair| sortable_double(pair[0]) < sortable_double(pair[1]))
        );
        assert!(
            values.iter().all(
                |value| unsortable_double(sortable_double(*value)).to_bits() == value.to_bits()
            )
        );
    }

    #[test]
    fn both_bounds_are_inclusive() {
        let int = FieldType::Integer;
        for (source, bound, low, high) in [
            (r#"{"gte":1,"lt":5}"#, int, 1, 4),
            (r#"{"gt":"1"}"#, int, 2, i64::from(i32::MAX)),
            ("{}", FieldType::Long, i64::MIN, i64::MAX),
            (r#"{"gte":null,"lte":7.9}"#, FieldType::Long, i64::MIN, 7),
            (
                r#"{"gte":"1970","lt":"1971"}"#,
                FieldType::Date,
                0,
                31_535_999_999,
            ),
        ] {
            assert_eq!(
                read(source, bound).unwrap(),
                RangeBounds::Number(low, high),
                "{source}"
            );
        }
        let double = read(r#"{"gt":1.5,"lte":2.5}"#, FieldType::Double).unwrap();
        assert_eq!(
            double,
            RangeBounds::Number(sortable_double(1.5_f64.next_up()), sortable_double(2.5))
        );
        let ip = |text: &str| parse_ip(text).unwrap();
        assert_eq!(
            read(r#""10.0.0.0/31""#, FieldType::Ip).unwrap(),
            RangeBounds::Ip(ip("10.0.0.0"), ip("10.0.0.1"))
        );
        assert_eq!(
            read(r#"{"gt":"::1","lt":"::5"}"#, FieldType::Ip).unwrap(),
            RangeBounds::Ip(ip("::2"), ip("::4"))
        );
    }

    #[test]
    fn a_range_is_shown_as_it_was_given() {
        for (source, bound, expected) in [
            (r#"{"gte":1,"lt":5}"#, FieldType::Integer, "[1 : 5)"),
            (r#"{"gt":5}"#, FieldType::Integer, "(5 : 2147483647]"),
            (r#"{"gt":1.5,"lte":2.5}"#, FieldType::Double, "(1.5 : 2.5]"),
            (r#""10.0.0.0/31""#, FieldType::Ip, "[10.0.0.0 : 10.0.0.1]"),
            (r#"{"gt":"::1","lt":"::5"}"#, FieldType::Ip, "(::1 : ::5)"),
        ] {
            assert_eq!(
                shown_range(
                    &parse(source.as_bytes()).unwrap(),
                    read(source, bound).unwrap(),
                    bound
                ),
                expected
            );
        }
    }

    #[test]
    fn invalid_ranges_are_rejected_with_a_reason() {
        for (source, bound, reason, shown, ignorable) in [
            (
                r#"{"gte":5,"lte":1}"#,
                FieldType::Integer,
                "min value (5) is greater than max value (1)",
                "null",
                false,
            ),
            (
                r#"{"gte":2,"lt":1}"#,
                FieldType::Double,
                "min value (2.0) is greater than max value (0.9999999999999999)",
                "null",
                false,
            ),
            (
                r#"{"foo":1}"#,
                FieldType::Integer,
                "error parsing field [r], with unknown parameter [foo]",
                "1",
                false,
            ),
            (
                r#"{"gte":"x"}"#,
                FieldType::Integer,
                "For input string: \"x\"",
                "x",
                true,
            ),
            (
                r#"{"gte":1e50}"#,
                FieldType::Float,
                "[float] supports only finite values, but got [Infinity]",
                "Infinity",
                true,
            ),
            (
                r#"{"gte":"now"}"#,
                FieldType::Date,
                "could not read the current timestamp",
                "now",
                true,
            ),
            (
                r#"{"gte":"x"}"#,
                FieldType::Ip,
                "'x' is not an IP string literal.",
                "x",
                true,
            ),
        ] {
            let misfit = read(source, bound).unwrap_err();
            assert_eq!(misfit.cause.to_string(), reason);
            assert_eq!(
                (misfit.shown.as_deref(), misfit.ignorable),
                (Some(shown), ignorable),
                "{source}"
            );
        }
        assert_eq!(
            read("5", FieldType::Long).unwrap_err().cause.to_string(),
            "error parsing field [r], expected an object but got r"
        );
    }
}
