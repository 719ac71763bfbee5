//! Converts the values of `search_after` to the sort keys of one segment.

use super::key_reader::{KeyReader, NumberKind, key_of_long};
use super::keys::{SortKey, text_of};
use serde_json::Value;
use smallvec::SmallVec;
use tandem_common::Result;

/// Returns the sort keys after which the page begins, or `None` if no document of the segment can
/// have been on an earlier page.
///
/// # Errors
/// A value is not valid for its field.
pub(crate) fn keys_after(
    keys: &[SortKey<'_>],
    readers: &[KeyReader],
    values: Option<&[Value]>,
) -> Result<Option<SmallVec<[u64; 2]>>> {
    let Some(values) = values else {
        return Ok(None);
    };
    let mut after = SmallVec::new();
    let mut remaining = keys.len();
    for ((key, reader), value) in keys.iter().zip(readers).zip(values) {
        remaining -= 1;
        if let Some(script) = reader.text_script() {
            let text = (!value.is_null()).then(|| text_of(value));
            after.extend(
                script
                    .words(text.as_deref())
                    .map(|word| key.in_sort_order(word)),
            );
            continue;
        }
        let Some(number) = between_integers(reader, value) else {
            after.push(key.key_after(reader, value)?);
            continue;
        };
        // No document equals a fraction, so the later sort values do not matter. The search
        // continues after the preceding integer.
        let before = if key.is_ascending() {
            number.floor()
        } else {
            number.ceil()
        };
        if before.abs() > i64::MAX as f64 && (before < 0.0) == key.is_ascending() {
            // No integer precedes the value. Return the keys so far: as a prefix, they sort before
            // every document that shares them.
            return Ok(Some(after).filter(|after| !after.is_empty()));
        }
        after.push(key.in_sort_order(key_of_long(before as i64)));
        break;
    }
    after.extend(std::iter::repeat_n(u64::MAX, remaining));
    Ok(Some(after))
}

/// Returns `value` if an integer field cannot hold it. Such a value comes from a hit in an index
/// that maps the field as floating-point.
fn between_integers(reader: &KeyReader, value: &Value) -> Option<f64> {
    match reader {
        KeyReader::Nested(inner, _) => between_integers(inner, value),
        KeyReader::Number(numbers) if numbers.kind == NumberKind::Long => match value.as_str() {
            Some("Infinity") => Some(f64::INFINITY),
            Some("-Infinity") => Some(f64::NEG_INFINITY),
            _ => value
                .as_f64()
                .filter(|number| number.fract() != 0.0 || number.abs() > i64::MAX as f64),
        },
        _ => None,
    }
}
