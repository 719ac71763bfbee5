//! The body of a rollover request: its conditions, and the parts of the new index.

use super::stats::Contents;
use serde_json::{Map, Value};
use std::time::Duration;
use tandem_common::json::{self, Node, failed_exactly_at, located, unknown_field};
use tandem_common::{Error, Result, units};
use tandem_mapping::field_types::plain_integer;

/// A limit at which an index is rolled over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    /// The time since it was created.
    Age(Duration),
    /// The documents in its primaries, nested ones included.
    Docs(i64),
    /// The bytes of its primaries.
    Size(u64),
}

impl Condition {
    /// Returns `None` for an unknown condition name.
    fn parse(name: &str, value: &Value) -> Option<Result<Condition>> {
        let text = value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned);
        Some(match name {
            "max_age" => {
                units::parse_time(&text, name).map(|age| Condition::Age(age.unwrap_or_default()))
            }
            "max_docs" => plain_integer(&text)
                .parse()
                .map(Condition::Docs)
                .map_err(|_| Error::illegal_argument(format!("For input string: \"{text}\""))),
            "max_size" => units::parse_bytes(&text, name)
                .map(|bytes| Condition::Size(u64::try_from(bytes).unwrap_or(0))),
            _ => return None,
        })
    }

    /// Its name and its limit, as responses show them.
    pub(crate) fn shown(self) -> (&'static str, String) {
        match self {
            Condition::Age(age) if age.is_zero() => ("max_age", "0s".to_owned()),
            Condition::Age(age) => ("max_age", units::format_time(age)),
            Condition::Docs(docs) => ("max_docs", docs.to_string()),
            Condition::Size(bytes) => ("max_size", units::format_bytes(bytes)),
        }
    }

    pub(crate) fn is_met(self, age: Duration, contents: Contents) -> bool {
        match self {
            Condition::Age(limit) => age >= limit,
            Condition::Docs(limit) => i128::from(contents.docs) >= i128::from(limit),
            Condition::Size(limit) => contents.bytes >= limit,
        }
    }
}

/// Splits a body into its conditions and the body for the new index.
pub(crate) fn split(body: Value) -> Result<(Vec<Condition>, Map<String, Value>)> {
    let Value::Object(mut parts) = body else {
        return Ok((Vec::new(), Map::new()));
    };
    let given = parts.remove("conditions").unwrap_or_default();
    let read = |(name, value): (&String, &Value)| {
        Condition::parse(name, value).unwrap_or_else(|| {
            Err(Error::illegal_argument(format!(
                "[conditions] unknown field [{name}]"
            )))
        })
    };
    Ok((
        given
            .as_object()
            .into_iter()
            .flatten()
            .map(read)
            .collect::<Result<_>>()?,
        parts,
    ))
}

/// Parses the body of a rollover request; null if there is none.
///
/// # Errors
/// `x_content_parse_exception` with line and column.
pub fn read_rollover(body: &[u8]) -> Result<Value> {
    if body.is_empty() {
        return Ok(Value::Null);
    }
    let root = json::parse_tree(body)?;
    for field in object_fields("rollover", &root)? {
        match field {
            ("conditions" | "settings" | "mappings" | "aliases", node) if !node.is_object() => {
                return Err(wrong_type("rollover", field));
            }
            ("conditions", node) => check_conditions(node)?,
            ("mappings", node) if node.get("_doc").is_some() => {
                let cause =
                    Error::illegal_argument("The mapping definition cannot be nested under a type");
                return Err(failed_exactly_at("rollover", "mappings", node.close, cause));
            }
            ("settings" | "mappings" | "aliases", _) => {}
            (name, node) => return Err(unknown_field("rollover", name, node, &[])),
        }
    }
    root.to_value()
}

fn check_conditions(conditions: &Node<'_>) -> Result<()> {
    for (name, node) in object_fields("conditions", conditions)? {
        let cause = match Condition::parse(name, &node.to_value()?) {
            Some(Ok(_)) => continue,
            Some(Err(error)) => failed_exactly_at("conditions", name, node.location, error),
            None => unknown_field("conditions", name, node, &[]),
        };
        return Err(failed_exactly_at(
            "rollover",
            "conditions",
            node.location,
            cause,
        ));
    }
    Ok(())
}

/// A key and its value.
type Field<'a> = (&'a str, &'a Node<'a>);

pub(crate) fn object_fields<'a>(parser: &str, node: &'a Node<'a>) -> Result<Vec<Field<'a>>> {
    if !node.is_object() {
        return Err(located(
            parser,
            node.location,
            &format!("Expected START_OBJECT but was: {}", node.token_name()),
            None,
        ));
    }
    node.fields().collect()
}

pub(crate) fn wrong_type(parser: &str, (name, node): Field<'_>) -> Error {
    located(
        parser,
        node.location,
        &format!(
            "{name} doesn't support values of type: {}",
            node.token_name()
        ),
        None,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_is_met_at_its_limit() {
        let body = read_rollover(br#"{"conditions": {"max_age": "90m", "max_docs": "2", "max_size": "1kb"}, "aliases": {}}"#).unwrap();
        let (conditions, parts) = split(body).unwrap();
        let met = |seconds, docs, bytes| -> Vec<bool> {
            conditions
                .iter()
                .map(|condition| {
                    condition.is_met(Duration::from_secs(seconds), Contents { docs, bytes })
                })
                .collect()
        };
        assert_eq!(
            (met(5399, 1, 1023), met(5400, 2, 1024), parts.len()),
            (vec![false; 3], vec![true; 3], 1)
        );
        assert_eq!(conditions[0].shown(), ("max_age", "1.5h".to_owned()));
    }
}
