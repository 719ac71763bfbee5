//! The values of `flat_object` fields. Each leaf of the object becomes one keyword entry, which
//! contains its path and its value.

use super::ValueError;
use tandem_common::budget;
use tandem_common::error::Error;
use tandem_common::json::{Node, NodeValue};

/// Separates the path of an entry from its value.
const SEPARATOR: char = '\u{0}';

/// Encodes a value and its path as an entry. The path is relative to the field, such as `a.b`.
pub fn flat_entry(path: &str, value: &str) -> String {
    budget::tick();
    format!("{path}{SEPARATOR}{value}")
}

/// The path and the value of an entry.
pub fn split_flat_entry(entry: &str) -> (&str, &str) {
    entry.split_once(SEPARATOR).unwrap_or(("", entry))
}

/// Returns the half-open range that contains all entries under a path.
pub fn flat_path_bounds(path: &str) -> (String, String) {
    (flat_entry(path, ""), format!("{path}\u{1}"))
}

/// A value that is still to be read.
struct Pending<'n, 'a> {
    path: String,
    node: &'n Node<'a>,
}

/// The entries of an object, in no particular order.
pub(crate) fn read_flat_object(node: &Node<'_>, field: &str) -> Result<Vec<String>, ValueError> {
    if !node.is_object() {
        let reason = format!(
            "[{field}] unexpected token [{}] in flat_object field value",
            node.kind_name()
        );
        return Err(ValueError::grave(Error::Parsing {
            reason,
            position: Some(node.location),
            cause: None,
        }));
    }
    let mut entries = Vec::new();
    // An explicit stack is used, because objects may nest too deep for recursion.
    let mut pending = vec![Pending {
        path: String::new(),
        node,
    }];
    while let Some(Pending { path, node }) = pending.pop() {
        budget::tick();
        match &node.value {
            NodeValue::Null | NodeValue::Broken(_) => {}
            NodeValue::Text(text) => entries.push(flat_entry(&path, text)),
            NodeValue::Number(text) => entries.push(flat_entry(&path, text)),
            NodeValue::Bool(flag) => {
                entries.push(flat_entry(&path, if *flag { "true" } else { "false" }))
            }
            NodeValue::Array(items) => pending.extend(
                items
                    .iter()
                    .rev()
                    .inspect(|_| budget::tick())
                    .map(|node| Pending {
                        path: path.clone(),
                        node,
                    }),
            ),
            NodeValue::Object(fields) => {
                let below = |key: &str| {
                    if path.is_empty() {
                        key.to_owned()
                    } else {
                        format!("{path}.{key}")
                    }
                };
                pending.extend(fields.iter().rev().inspect(|_| budget::tick()).map(
                    |(key, node)| Pending {
                        path: below(key),
                        node,
                    },
                ));
            }
        }
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::json::parse_tree as parse;

    #[test]
    fn leaves_become_entries() {
        let source = br#"{"a":{"b":1,"c":[true,null,"x"]},"d.e":2.50,"f":[{"g":1},{"g":"y"}]}"#;
        let entries = read_flat_object(&parse(source).unwrap(), "o").unwrap();
        let split: Vec<(&str, &str)> = entries
            .iter()
            .map(|entry| split_flat_entry(entry))
            .collect();
        assert_eq!(
            split,
            [
                ("a.b", "1"),
                ("a.c", "true"),
                ("a.c", "x"),
                ("d.e", "2.50"),
                ("f.g", "1"),
                ("f.g", "y")
            ]
        );
        let (low, high) = flat_path_bounds("a.b");
        assert!(low <= entries[0] && entries[0] < high && entries[1] > high);
    }

    #[test]
    fn values_other_than_objects_are_rejected() {
        let misfit = read_flat_object(&parse(b"5").unwrap(), "o").unwrap_err();
        assert_eq!(
            misfit.cause.to_string(),
            "[o] unexpected token [VALUE_NUMBER] in flat_object field value"
        );
    }
}
