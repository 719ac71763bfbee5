//! How the partial document of an update is merged into the stored one.

use std::collections::HashMap;
use tandem_common::json::{Fields, Node, NodeValue, is_whole};

/// Up to this many changes, searching the keys for each is quicker than hashing them.
const SEARCHED_CHANGES_MAX: usize = 16;

/// Merges `changes` into `document`: objects are merged, and everything else is replaced. Returns
/// whether anything changed.
pub(super) fn merge<'a>(document: &mut Fields<'a>, changes: Fields<'a>) -> bool {
    let positions: Option<HashMap<_, _>> = (changes.len() > SEARCHED_CHANGES_MAX).then(|| {
        document
            .iter()
            .enumerate()
            .map(|(at, (key, _))| (key.clone(), at))
            .collect()
    });

    let mut changed = false;
    for (key, change) in changes {
        let position = match &positions {
            Some(positions) => positions.get(&key).copied(),
            None => document.iter().position(|(known, _)| *known == key),
        };
        let Some((_, present)) = position.and_then(|at| document.get_mut(at)) else {
            document.push((key, change));
            changed = true;
            continue;
        };

        match (&mut present.value, change.value) {
            (NodeValue::Object(inner), NodeValue::Object(change)) => {
                changed |= merge(inner, change)
            }
            (present, change) if is_same(present, &change) => {}
            (present, change) => {
                *present = change;
                changed = true;
            }
        }
    }
    changed
}

/// Compares two values, ignoring the order of keys and the notation of decimal numbers.
fn is_same(a: &NodeValue<'_>, b: &NodeValue<'_>) -> bool {
    match (a, b) {
        (NodeValue::Number(a), NodeValue::Number(b)) if a != b && !is_whole(a) && !is_whole(b) => {
            // Two decimal numbers may round to the same double and still differ in their last
            // digits.
            a.parse::<f64>() == b.parse() && significant_digits(a) == significant_digits(b)
        }
        (NodeValue::Array(a), NodeValue::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same(&a.value, &b.value))
        }
        (NodeValue::Object(a), NodeValue::Object(b)) => {
            let b: HashMap<&str, &Node<'_>> =
                b.iter().map(|(key, value)| (&**key, value)).collect();
            a.len() == b.len()
                && a.iter()
                    .all(|(key, a)| b.get(&**key).is_some_and(|b| is_same(&a.value, &b.value)))
        }
        _ => a == b,
    }
}

fn significant_digits(number: &str) -> String {
    number
        .split(['e', 'E'])
        .next()
        .unwrap_or_default()
        .replace(['-', '.'], "")
        .trim_matches('0')
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::json::{parse_tree, to_bytes};

    fn fields(text: &str) -> Fields<'_> {
        let NodeValue::Object(fields) = parse_tree(text.as_bytes()).unwrap().value else {
            panic!("no object")
        };
        fields
    }

    #[test]
    fn objects_are_merged_and_everything_else_is_replaced() {
        for (stored, changes, expected) in [
            (
                r#"{"a":{"b":1,"c":2}}"#,
                r#"{"a":{"b":9}}"#,
                r#"{"a":{"b":9,"c":2}}"#,
            ),
            (r#"{"a":[1,2]}"#, r#"{"a":[3]}"#, r#"{"a":[3]}"#),
            (r#"{"a":{"b":1}}"#, r#"{"a":{"b":1}}"#, r#"{"a":{"b":1}}"#),
            (r#"{"a":1.10}"#, r#"{"z":null}"#, r#"{"a":1.10,"z":null}"#),
            (
                r#"{"a":[{"b":1.50,"c":2}]}"#,
                r#"{"a":[{"c":2,"b":15e-1}]}"#,
                r#"{"a":[{"b":1.50,"c":2}]}"#,
            ),
            (r#"{"a":1}"#, r#"{"a":1.0}"#, r#"{"a":1.0}"#),
            (
                r#"{"a":0.1}"#,
                r#"{"a":0.10000000000000000001}"#,
                r#"{"a":0.10000000000000000001}"#,
            ),
        ] {
            let mut document = fields(stored);
            assert_eq!(
                merge(&mut document, fields(changes)),
                stored != expected,
                "{changes}"
            );
            assert_eq!(
                to_bytes(&Node::from(NodeValue::Object(document))).unwrap(),
                expected
            );
        }
    }
}
