//! Whole numbers in requests that are written like `1.0` or `8.64E7`, as programs do that have only
//! floating-point numbers.

use serde_json::Value;
use std::borrow::Cow;

/// From here on a double does not hold every integer.
const INEXACT_FROM: f64 = 9_007_199_254_740_992.0;

fn exact_integer(number: f64) -> Option<i64> {
    (number.fract() == 0.0 && number.abs() < INEXACT_FROM).then_some(number as i64)
}

/// Rewrites a whole number that has a fraction or an exponent as an integer. Any other text stays
/// as it is.
pub fn plain_integer(text: &str) -> Cow<'_, str> {
    if !text.contains(['.', 'e', 'E']) {
        return Cow::Borrowed(text);
    }
    let integer = text.parse::<f64>().ok().and_then(exact_integer);
    integer.map_or(Cow::Borrowed(text), |integer| {
        Cow::Owned(integer.to_string())
    })
}

/// Rewrites all such numbers in a definition that is stored as it was sent, so that nodes of
/// earlier releases can read it too.
pub fn with_plain_integers(mut definition: Value) -> Value {
    let mut pending = vec![&mut definition];
    while let Some(value) = pending.pop() {
        match value {
            Value::Object(fields) => pending.extend(fields.values_mut()),
            Value::Array(items) => pending.extend(items.iter_mut()),
            Value::Number(number) => {
                if let Some(integer) = number.as_f64().and_then(exact_integer) {
                    *number = integer.into();
                }
            }
            _ => {}
        }
    }
    definition
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_exact_whole_numbers_are_rewritten() {
        for (text, expected) in [("1.0", "1"), ("-2.00", "-2"), ("8.64E7", "86400000")] {
            assert_eq!(plain_integer(text), expected);
        }
        for text in [
            "1.5",
            "+0530",
            "1d",
            "1e400",
            "NaN",
            "9007199254740993.0",
            "",
        ] {
            assert_eq!(plain_integer(text), text);
        }
        let sent = json!({"a": [{"b": 7.0}, 0.5, "1.0", i64::MAX]});
        assert_eq!(
            with_plain_integers(sent),
            json!({"a": [{"b": 7}, 0.5, "1.0", i64::MAX]})
        );
    }
}
