//! The intermediate values for converting between JSON and the other formats, with integers of up
//! to 128 bits.

use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;
use std::collections::HashMap;
use tandem_common::budget;
use tandem_common::json::{Node, NodeValue, is_whole};

/// A JSON tree for CBOR or Smile. A number that they cannot hold is written as its text.
pub(super) struct Binary<'n>(pub(super) &'n Node<'n>);

impl Serialize for Binary<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.0.value {
            NodeValue::Number(text) => serialize_number(text, serializer),
            NodeValue::Array(items) => serializer.collect_seq(items.iter().map(Binary)),
            NodeValue::Object(fields) => {
                serializer.collect_map(fields.iter().map(|(key, value)| (key, Binary(value))))
            }
            _ => self.0.serialize(serializer),
        }
    }
}

fn serialize_number<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    if let Ok(number) = text.parse() {
        return serializer.serialize_i128(number);
    }
    if let Ok(number) = text.parse() {
        return serializer.serialize_u128(number);
    }
    match text.parse::<f64>() {
        Ok(number) if number.is_finite() && !is_whole(text) => serializer.serialize_f64(number),
        _ => serializer.serialize_str(text),
    }
}

/// A body that was read from YAML, CBOR or Smile, to be written as JSON.
pub(super) enum Decoded {
    Scalar(Value),
    Signed(i128),
    Unsigned(u128),
    Array(Vec<Decoded>),
    Object(Vec<(String, Decoded)>),
}

impl Serialize for Decoded {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Decoded::Scalar(value) => value.serialize(serializer),
            Decoded::Signed(number) => serializer.serialize_i128(*number),
            Decoded::Unsigned(number) => serializer.serialize_u128(*number),
            Decoded::Array(items) => serializer.collect_seq(items),
            Decoded::Object(fields) => {
                // For a duplicate key, the last value wins.
                let mut last: HashMap<_, _> =
                    fields.iter().map(|(key, value)| (key, value)).collect();
                serializer.collect_map(fields.iter().filter_map(|(key, _)| last.remove_entry(key)))
            }
        }
    }
}

impl<'de> Deserialize<'de> for Decoded {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        budget::tick();
        deserializer.deserialize_any(Decoder)
    }
}

struct Decoder;

impl<'de> Visitor<'de> for Decoder {
    type Value = Decoded;

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("any valid JSON value")
    }

    fn visit_unit<E: Error>(self) -> Result<Decoded, E> {
        Ok(Decoded::Scalar(Value::Null))
    }

    fn visit_none<E: Error>(self) -> Result<Decoded, E> {
        Ok(Decoded::Scalar(Value::Null))
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Decoded, E> {
        Ok(Decoded::Scalar(value.into()))
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<Decoded, E> {
        Ok(Decoded::Scalar(value.into()))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<Decoded, E> {
        Ok(Decoded::Scalar(value.into()))
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<Decoded, E> {
        Ok(Decoded::Scalar(value.into()))
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<Decoded, E> {
        Ok(Decoded::Scalar(value.into()))
    }

    fn visit_i128<E: Error>(self, value: i128) -> Result<Decoded, E> {
        Ok(Decoded::Signed(value))
    }

    fn visit_u128<E: Error>(self, value: u128) -> Result<Decoded, E> {
        Ok(Decoded::Unsigned(value))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Decoded, A::Error> {
        std::iter::from_fn(|| items.next_element().transpose())
            .collect::<Result<_, _>>()
            .map(Decoded::Array)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Decoded, A::Error> {
        std::iter::from_fn(|| fields.next_entry().transpose())
            .collect::<Result<_, _>>()
            .map(Decoded::Object)
    }
}
