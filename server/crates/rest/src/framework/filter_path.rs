//! `filter_path`: selects the parts of a response to send. `*` matches within one name, `**` any
//! depth, `-` excludes.

use tandem_common::json::{Node, NodeValue};
use tandem_common::pattern::matches;

/// One pattern, split at its dots.
type Pattern = Vec<String>;

/// The patterns of a request.
#[derive(Clone, Debug, Default)]
pub(crate) struct FilterPath {
    includes: Vec<Pattern>,
    excludes: Vec<Pattern>,
}

impl FilterPath {
    /// Parses the comma-separated list. An empty list means no filter.
    pub(crate) fn parse(list: &str) -> Option<Self> {
        let mut filter = Self::default();
        for pattern in list
            .split(',')
            .map(str::trim)
            .filter(|pattern| !pattern.is_empty())
        {
            let (patterns, text) = match pattern.strip_prefix('-') {
                Some(rest) => (&mut filter.excludes, rest),
                None => (&mut filter.includes, pattern),
            };
            let mut parts: Pattern = text.split('.').map(str::to_owned).collect();
            parts.dedup_by(|part, before| part == "**" && before == "**");
            patterns.push(parts);
        }
        (!filter.includes.is_empty() || !filter.excludes.is_empty()).then_some(filter)
    }

    /// Keeps the matching parts of `root`, or leaves `{}` if there are none.
    pub(crate) fn apply(&self, root: &mut Node<'_>) {
        let wanted: Vec<&[String]> = self.includes.iter().map(Vec::as_slice).collect();
        let unwanted: Vec<&[String]> = self.excludes.iter().map(Vec::as_slice).collect();
        let stays = (wanted.is_empty() || include(root, &wanted))
            && (unwanted.is_empty() || exclude(root, &unwanted));
        if !stays {
            root.value = NodeValue::Object(Vec::new());
        }
    }
}

/// Returns the remainders of the patterns below the field `name`, and whether a pattern ends at
/// this field.
fn step<'a>(patterns: &[&'a [String]], name: &str) -> (Vec<&'a [String]>, bool) {
    let mut rest: Vec<&[String]> = Vec::new();
    let mut ends = false;
    for mut pattern in patterns.iter().copied() {
        while let Some((head, tail)) = pattern.split_first() {
            if head != "**" {
                if matches(head, name) {
                    if tail.is_empty() {
                        ends = true
                    } else {
                        rest.push(tail)
                    }
                }
                break;
            }
            rest.push(pattern);
            ends |= tail.is_empty();
            // `**` also matches zero levels.
            pattern = tail;
        }
    }
    // Several `**` reach the same remainder in many ways, which would multiply at each level.
    rest.sort_unstable_by_key(|pattern| pattern.as_ptr());
    rest.dedup_by_key(|pattern| pattern.as_ptr());
    (rest, ends)
}

/// Keeps the parts that the patterns match. Returns whether anything is left.
fn include(node: &mut Node<'_>, patterns: &[&[String]]) -> bool {
    match &mut node.value {
        NodeValue::Object(fields) => {
            fields.retain_mut(|(name, inner)| {
                let (rest, ends) = step(patterns, name);
                ends || (!rest.is_empty() && include(inner, &rest))
            });
            !fields.is_empty()
        }
        NodeValue::Array(items) => {
            items.retain_mut(|item| include(item, patterns));
            !items.is_empty()
        }
        _ => false,
    }
}

/// Removes the parts that the patterns match. Returns whether the value is kept. As in OpenSearch,
/// an object or list that becomes empty is removed too, while one that was already empty is kept.
fn exclude(node: &mut Node<'_>, patterns: &[&[String]]) -> bool {
    match &mut node.value {
        NodeValue::Object(fields) if !fields.is_empty() => {
            fields.retain_mut(|(name, inner)| {
                let (rest, ends) = step(patterns, name);
                !ends && exclude(inner, &rest)
            });
            !fields.is_empty()
        }
        NodeValue::Array(items) if !items.is_empty() => {
            items.retain_mut(|item| exclude(item, patterns));
            !items.is_empty()
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn filtered(list: &str, value: Value) -> Value {
        let text = value.to_string();
        let mut root = tandem_common::json::parse_tree(text.as_bytes()).unwrap();
        FilterPath::parse(list).unwrap().apply(&mut root);
        root.to_value().unwrap()
    }

    #[test]
    fn only_the_named_parts_are_kept() {
        let root = json!({"name": "n", "version": {"number": "3", "build_type": "t", "lucene_version": "l"}, "cluster_name": "c"});
        for (list, expected) in [
            ("version.number", json!({"version": {"number": "3"}})),
            (
                "version.n*,cluster_n*",
                json!({"version": {"number": "3"}, "cluster_name": "c"}),
            ),
            ("-version", json!({"name": "n", "cluster_name": "c"})),
            ("nosuch", json!({})),
            ("**.number", json!({"version": {"number": "3"}})),
            (
                "version,-version.build*,-version.*version",
                json!({"version": {"number": "3"}}),
            ),
            ("*.number", json!({"version": {"number": "3"}})),
        ] {
            assert_eq!(filtered(list, root.clone()), expected, "{list}");
        }
        assert!(FilterPath::parse("").is_none());
    }

    #[test]
    fn patterns_apply_to_the_items_of_lists() {
        let hits = json!({"hits": {"total": {"value": 1}, "hits": [{"_id": "1", "_source": {"a": 1}}, {"_source": {"a": 2}}]}});
        assert_eq!(
            filtered("hits.hits._id,hits.total.value", hits.clone()),
            json!({"hits": {"total": {"value": 1}, "hits": [{"_id": "1"}]}})
        );
        assert_eq!(
            filtered("hits.hits._source,-hits.hits._source.a", hits),
            json!({})
        );
    }
}
