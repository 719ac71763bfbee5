//! The values of `rank_feature` and `rank_features` fields.
//!
//! A value is indexed as a 16-bit code: the exponent and the first eight mantissa bits of its
//! float. This is Lucene's precision, so the scores are equal.

use super::vector::read_float;
use crate::{FieldType, LeafField, PositionedToken};
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node, NodeValue, java_double};

/// The number of low bits of a float that its code drops.
const DROPPED_BITS: u32 = 15;

/// Reads the code of one feature.
pub(crate) fn read_feature(
    node: &Node<'_>,
    feature: &str,
    leaf: &LeafField,
    source: &[u8],
) -> Result<u32> {
    let value = read_float(node, source)?;
    let value = if leaf.options().positive_score_impact {
        value
    } else {
        value.recip()
    };
    if value.is_normal() && value > 0.0 {
        return Ok(value.to_bits() >> DROPPED_BITS);
    }
    let field = if leaf.field_type == FieldType::RankFeature {
        "_feature"
    } else {
        &leaf.path
    };
    let got = format!(
        "got: {} for feature {feature} on field {field}",
        java_double(value.to_string().parse().unwrap_or(f64::NAN))
    );
    Err(Error::illegal_argument(if value.is_finite() {
        format!(
            "featureValue must be a positive normal float, {got} which is less than the minimum positive normal float: 1.1754944E-38"
        )
    } else {
        format!("featureValue must be finite, {got}")
    }))
}

/// Reads an object of features, or an array of them. Each feature becomes a term whose position is
/// its code.
pub(crate) fn read_features(
    node: &Node<'_>,
    leaf: &LeafField,
    source: &[u8],
) -> Result<Vec<PositionedToken>> {
    let refuse = |what: String| {
        Err(Error::illegal_argument(format!(
            "[rank_features] fields {what}"
        )))
    };
    let mut words = Vec::new();
    for object in if let NodeValue::Array(items) = &node.value {
        items.as_slice()
    } else {
        std::slice::from_ref(node)
    } {
        let NodeValue::Object(features) = &object.value else {
            return refuse(format!(
                "must be json objects, expected a START_OBJECT but got: {}",
                object.kind_name()
            ));
        };
        for (name, value) in features.iter().filter(|(_, value)| !value.is_absent()) {
            if !matches!(value.value, NodeValue::Number(_) | NodeValue::Text(_)) {
                let token = value.kind_name();
                return refuse(format!(
                    "take hashes that map a feature to a strictly positive float, but got unexpected token {token}"
                ));
            }
            words.push(PositionedToken {
                text: name.to_string(),
                position: read_feature(value, name, leaf, source)? as usize,
                length: 1,
            });
        }
    }
    words.sort_unstable_by(|one, other| one.text.cmp(&other.text));
    if let Some(pair) = words.windows(2).find(|pair| pair[0].text == pair[1].text) {
        let feature = format!("{}.{}", leaf.path, pair[0].text);
        return refuse(format!(
            "do not support indexing multiple values for the same rank feature [{feature}] in the same document"
        ));
    }
    Ok(words)
}
