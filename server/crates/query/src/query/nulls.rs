//! Programs write an option that is not set as `null`. Such options are left out before a query is
//! parsed, so no parser has to know.

use std::borrow::Cow;
use tandem_common::json::{Node, NodeValue};

/// The queries whose key is the name of a field, with the options below it.
const KEYED_BY_FIELD: [&str; 16] = [
    "common",
    "fuzzy",
    "intervals",
    "knn",
    "match",
    "match_bool_prefix",
    "match_phrase",
    "match_phrase_prefix",
    "prefix",
    "range",
    "regexp",
    "span_gap",
    "term",
    "terms",
    "terms_set",
    "wildcard",
];

/// What a query searches for. Here `null` has a meaning or an error of its own.
const OPERANDS: [&str; 9] = [
    "field", "query", "value", "from", "to", "gt", "gte", "lt", "lte",
];

fn is_unset(key: &str, value: &Node<'_>) -> bool {
    value.is_null() && !OPERANDS.contains(&key)
}

fn has_unset(node: &Node<'_>) -> bool {
    node.fields()
        .flatten()
        .any(|(key, value)| is_unset(key, value))
}

fn drop_unset(node: &mut Node<'_>) {
    if let NodeValue::Object(fields) = &mut node.value {
        fields.retain(|(key, value)| !is_unset(key, value));
    }
}

/// Returns the body of the query `name` without the options that are `null`.
pub(super) fn without_unset<'n, 'a>(name: &str, body: &'n Node<'a>) -> Cow<'n, Node<'a>> {
    let is_keyed = KEYED_BY_FIELD.contains(&name);
    let mut kept = Cow::Borrowed(body);
    // The only key of such a query is its field.
    if has_unset(body) && !(is_keyed && body.fields().count() == 1) {
        drop_unset(kept.to_mut());
    }
    if is_keyed
        && body
            .fields()
            .flatten()
            .any(|(_, options)| has_unset(options))
        && let NodeValue::Object(fields) = &mut kept.to_mut().value
    {
        for (_, options) in fields {
            drop_unset(options);
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_common::json::parse_tree;

    #[test]
    fn options_that_are_null_are_left_out_but_operands_and_documents_stay() {
        for (name, body, expected) in [
            (
                "bool",
                json!({"minimum_should_match": null}),
                Some(json!({})),
            ),
            (
                "match",
                json!({"f": {"query": "a", "analyzer": null}, "boost": null}),
                Some(json!({"f": {"query": "a"}})),
            ),
            ("term", json!({"f": null}), None),
            ("range", json!({"f": {"gte": 1, "gt": null}}), None),
            ("percolate", json!({"document": {"f": null}}), None),
        ] {
            let text = body.to_string();
            let tree = parse_tree(text.as_bytes()).unwrap();
            assert_eq!(
                without_unset(name, &tree).to_value().unwrap(),
                expected.unwrap_or(body),
                "{name}"
            );
        }
    }
}
