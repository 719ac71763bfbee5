//! Source filtering: which parts of `_source` are returned.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::borrow::Cow;
use tandem_common::json::{Node, NodeValue, parse_tree};
use tandem_common::pattern::matches;
use tandem_common::{Error, Result};
use tandem_mapping::Mapping;

/// Below this depth a value is kept or removed as a whole, which bounds recursion.
const DEPTH_MAX: usize = 100;

/// A source filter. The default keeps everything.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SourceFilter {
    off: bool,
    includes: Vec<String>,
    excludes: Vec<String>,
}

fn list(node: &Node<'_>) -> Result<Vec<String>> {
    let text = |node: &Node<'_>| -> Result<String> {
        let value = node.to_value()?;
        Ok(value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned))
    };
    if node.is_array() {
        node.items().map(|item| text(item?)).collect()
    } else {
        Ok(vec![text(node)?])
    }
}

/// As [`list`], but accepts only strings.
fn texts(key: &str, node: &Node<'_>) -> Result<Vec<String>> {
    for item in node.items() {
        let item = item?;
        if item.as_str().is_none() {
            let reason = format!("Unknown key for a {} in [{key}].", item.kind_name());
            return Err(Error::Parsing {
                reason,
                position: Some(item.location),
                cause: None,
            });
        }
    }
    list(node)
}

impl SourceFilter {
    /// A filter that returns no source.
    pub fn none() -> Self {
        SourceFilter {
            off: true,
            ..SourceFilter::default()
        }
    }

    /// Keeps what matches `includes` (everything if empty) and does not match `excludes`.
    pub fn new(includes: Vec<String>, excludes: Vec<String>) -> Self {
        SourceFilter {
            off: false,
            includes,
            excludes,
        }
    }

    /// The filter that `_source` of a mapping defines.
    pub fn of_mapping(mapping: &Mapping) -> Self {
        if !mapping.source_enabled() {
            return Self::none();
        }
        let (includes, excludes) = mapping.source_patterns();
        Self::new(includes.to_vec(), excludes.to_vec())
    }

    /// Reads `_source` of a body: true, false, a pattern, patterns, or
    /// `{"includes": …, "excludes": …}`.
    ///
    /// # Errors
    /// The value has another form.
    pub fn parse(value: &Value) -> Result<SourceFilter> {
        Self::read(&parse_tree(value.to_string().as_bytes())?)
    }

    /// As [`SourceFilter::parse`], for a parsed JSON node.
    pub(crate) fn read(node: &Node<'_>) -> Result<SourceFilter> {
        let refused = |node: &Node<'_>, reason: String| Error::Parsing {
            reason,
            position: Some(node.location),
            cause: None,
        };
        match &node.value {
            NodeValue::Bool(true) => Ok(Self::default()),
            NodeValue::Bool(false) => Ok(Self::none()),
            NodeValue::Text(_) | NodeValue::Array(_) => Ok(Self::new(list(node)?, Vec::new())),
            NodeValue::Object(_) => {
                let mut filter = Self::default();
                for field in node.fields() {
                    let (key, node) = field?;
                    match (key, &node.value) {
                        ("includes" | "include", NodeValue::Array(_) | NodeValue::Text(_)) => {
                            filter.includes = texts(key, node)?
                        }
                        ("excludes" | "exclude", NodeValue::Array(_) | NodeValue::Text(_)) => {
                            filter.excludes = texts(key, node)?
                        }
                        _ => {
                            return Err(refused(
                                node,
                                format!("Unknown key for a {} in [{key}].", node.kind_name()),
                            ));
                        }
                    }
                }
                Ok(filter)
            }
            _ => {
                let found = node.kind_name();
                Err(refused(
                    node,
                    format!("Expected one of [VALUE_BOOLEAN, START_OBJECT] but found [{found}]"),
                ))
            }
        }
    }

    /// Returns JSON that [`SourceFilter::parse`] reads back as this filter.
    pub fn to_json(&self) -> Value {
        if self.off {
            return false.into();
        }
        if self.shows_all() {
            return true.into();
        }
        json!({"includes": self.includes, "excludes": self.excludes})
    }

    /// Whether the source is not shown at all.
    pub fn is_off(&self) -> bool {
        self.off
    }

    /// Whether nothing is shown of the numbers at `path`.
    pub(crate) fn removes(&self, path: &str) -> bool {
        self.off
            || matches_path(&self.excludes, path, path)
            || !(self.includes.is_empty() || matches_path(&self.includes, path, path))
    }

    /// Whether all of the source is shown.
    pub fn shows_all(&self) -> bool {
        !self.off && self.includes.is_empty() && self.excludes.is_empty()
    }

    /// Returns the filtered source, or the same bytes if everything is kept. The caller checks
    /// [`SourceFilter::is_off`] separately.
    ///
    /// # Errors
    /// The source is not JSON.
    pub fn apply(&self, source: &[u8]) -> Result<Bytes> {
        if self.shows_all() || self.off {
            return Ok(Bytes::copy_from_slice(source));
        }
        let mut root = parse_tree(source)?;
        self.prune(&mut root, "", self.includes.is_empty(), 0);
        root.to_bytes()
    }

    /// Removes the filtered parts of a value. Returns whether the value stays, which it does if
    /// anything inside it is kept.
    fn prune(&self, node: &mut Node<'_>, path: &str, is_included: bool, depth: usize) -> bool {
        if depth > DEPTH_MAX
            || (depth > 0
                && is_included
                && !self
                    .excludes
                    .iter()
                    .any(|pattern| reaches_below(pattern, path)))
        {
            return is_included;
        }
        let is_container = node.is_object() || node.is_array();
        if is_container
            && !is_included
            && !path.is_empty()
            && !self
                .includes
                .iter()
                .any(|pattern| reaches_below(pattern, path))
        {
            return false;
        }
        match &mut node.value {
            NodeValue::Object(fields) => fields.retain_mut(|(key, value)| {
                let path: Cow<'_, str> = if path.is_empty() {
                    Cow::Borrowed(&**key)
                } else {
                    Cow::Owned([path, ".", &**key].concat())
                };
                !matches_path(&self.excludes, &path, key)
                    && self.prune(
                        value,
                        &path,
                        is_included || matches_path(&self.includes, &path, key),
                        depth + 1,
                    )
            }),
            NodeValue::Array(items) => items.retain_mut(|item| {
                self.prune(item, path, is_included, depth + 1) && !is_empty(item)
            }),
            _ => return is_included,
        }
        is_included || !is_empty(node)
    }
}

/// Whether a pattern matches the path that ends with `key`, or a prefix of it that ends before a
/// dot in the key.
fn matches_path(patterns: &[String], path: &str, key: &str) -> bool {
    let start = path.len() - key.len();
    let mut ends = key
        .match_indices('.')
        .map(|(at, _)| start + at)
        .chain([path.len()]);
    !patterns.is_empty()
        && ends.any(|end| {
            patterns
                .iter()
                .any(|pattern| matches(pattern, &path[..end]))
        })
}

/// Whether a pattern could match something below a path.
fn reaches_below(pattern: &str, path: &str) -> bool {
    let known = pattern.split('*').next().unwrap_or_default();
    match path.strip_prefix(known) {
        // The `*` can match the rest.
        Some(_) => known.len() < pattern.len(),
        None => known
            .strip_prefix(path)
            .is_some_and(|rest| rest.starts_with('.')),
    }
}

fn is_empty(node: &Node<'_>) -> bool {
    match &node.value {
        NodeValue::Object(fields) => fields.is_empty(),
        NodeValue::Array(items) => items.is_empty(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filtered(filter: Value, source: &str) -> String {
        let filter = SourceFilter::parse(&filter).unwrap();
        String::from_utf8(filter.apply(source.as_bytes()).unwrap().to_vec()).unwrap()
    }

    #[test]
    fn filtering_matches_opensearch() {
        let source =
            r#"{"a":1,"o":{"x":"u","y":{"z":2}},"list":[{"p":1,"q":2},{"q":3},5],"a.b":7}"#;
        for (filter, expected) in [
            (
                json!(["o.*", "a"]),
                r#"{"a":1,"o":{"x":"u","y":{"z":2}},"a.b":7}"#,
            ),
            (json!("o"), r#"{"o":{"x":"u","y":{"z":2}}}"#),
            (
                json!({"includes": ["o"], "excludes": ["o.x"]}),
                r#"{"o":{"y":{"z":2}}}"#,
            ),
            (
                json!({"includes": ["o.y"], "excludes": ["o.y.z"]}),
                r#"{"o":{"y":{}}}"#,
            ),
            (json!({"excludes": ["o", "list", "a*"]}), "{}"),
            (json!("*.z"), r#"{"o":{"y":{"z":2}}}"#),
            (json!("list.p"), r#"{"list":[{"p":1}]}"#),
            (
                json!({"excludes": ["list.q"]}),
                r#"{"a":1,"o":{"x":"u","y":{"z":2}},"list":[{"p":1},5],"a.b":7}"#,
            ),
            (
                json!({"excludes": ["list.*", "o"]}),
                r#"{"a":1,"list":[5],"a.b":7}"#,
            ),
            (json!("a"), r#"{"a":1,"a.b":7}"#),
            (json!("nope"), "{}"),
            (json!([]), source),
            (json!(true), source),
        ] {
            assert_eq!(filtered(filter.clone(), source), expected, "{filter}");
        }
    }

    #[test]
    fn deeply_nested_sources_are_filtered() {
        let source = format!("{}1{}", r#"{"a":"#.repeat(300), "}".repeat(300));
        assert_eq!(filtered(json!("b"), &source), "{}");
        assert_eq!(filtered(json!("a"), &source), source);
    }

    #[test]
    fn bytes_are_unchanged_if_nothing_is_removed() {
        let source = b"{ \"a\" : 1.50e2 }";
        assert_eq!(SourceFilter::default().apply(source).unwrap(), &source[..]);
    }

    #[test]
    fn a_malformed_filter_is_refused() {
        for (body, expected) in [
            (
                json!({"foo": []}),
                "Unknown key for a START_ARRAY in [foo].",
            ),
            (
                json!(5),
                "Expected one of [VALUE_BOOLEAN, START_OBJECT] but found [VALUE_NUMBER]",
            ),
        ] {
            assert_eq!(
                SourceFilter::parse(&body).unwrap_err().to_string(),
                expected
            );
        }
    }
}
