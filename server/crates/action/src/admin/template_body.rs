//! Parses the bodies of template requests as OpenSearch does.

use super::aliases;
use crate::streams::rollover_body::wrong_type;
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::json::{self, Location, Node, NodeValue};
use tandem_common::settings::SettingValue;
use tandem_common::{Error, Result, Settings};
use tandem_mapping::TIMESTAMP_FIELD;
use tandem_mapping::field_types::plain_integer;
use tandem_state::streams::DataStreamTemplate;
use tandem_state::{
    AliasMetadata, ComponentTemplate, IndexTemplate, LegacyTemplate, TemplateParts, index_names,
};

/// The parser name that appears in error messages.
type Parser = &'static str;

pub(super) const NO_CONTEXTS: &str =
    "an index [context] is not supported: there are no application-based templates";

/// Parses the body of a component template.
///
/// # Errors
/// `x_content_parse_exception` with line and column; `illegal_argument_exception` if a required
/// field is missing.
pub fn component(body: &[u8]) -> Result<ComponentTemplate> {
    let parser = "component_template";
    let mut template = None;
    let mut version = None;
    let mut meta = None;
    for_each_field(&json::parse_tree(body)?, |name, node| {
        match name {
            "template" => template = Some(within(parser, name, node, parts(node))?),
            "version" => version = Some(within(parser, name, node, whole(node))?),
            "_meta" => meta = object(node)?,
            unknown => return Err(json::unknown_field(parser, unknown, node, &[])),
        }
        Ok(())
    })?;
    let template = template.ok_or_else(|| Error::illegal_argument("Required [template]"))?;
    Ok(ComponentTemplate {
        template,
        version,
        meta,
    })
}

/// Parses the body of a composable template.
///
/// # Errors
/// As [`component`].
pub fn composable(body: &[u8]) -> Result<IndexTemplate> {
    let parser = "index_template";
    let mut read = IndexTemplate::default();
    let mut patterns = None;
    for_each_field(&json::parse_tree(body)?, |name, node| {
        match name {
            "index_patterns" => patterns = Some(within(parser, name, node, texts(node))?),
            "template" => read.template = Some(within(parser, name, node, parts(node))?),
            "composed_of" => read.composed_of = Some(within(parser, name, node, texts(node))?),
            "priority" => read.priority = Some(within(parser, name, node, whole(node))?),
            "version" => read.version = Some(within(parser, name, node, whole(node))?),
            "_meta" => read.meta = object(node)?,
            "context" => {
                return Err(Error::named(
                    "invalid_index_template_exception",
                    400,
                    NO_CONTEXTS,
                ));
            }
            "data_stream" => read.data_stream = Some(data_stream(node)?),
            unknown => return Err(json::unknown_field(parser, unknown, node, &[])),
        }
        Ok(())
    })?;
    read.index_patterns =
        patterns.ok_or_else(|| Error::illegal_argument("Required [index_patterns]"))?;
    if read.index_patterns.is_empty() {
        return Err(Error::illegal_argument(
            "There must be at least one pattern, zero given",
        ));
    }
    // OpenSearch always lists `composed_of` for a template that has a `template` section.
    if read.template.is_some() {
        read.composed_of.get_or_insert_default();
    }
    Ok(read)
}

/// Parses the `data_stream` section. As in OpenSearch, unknown keys are ignored.
fn data_stream(node: &Node<'_>) -> Result<DataStreamTemplate> {
    if !node.is_object() {
        return Err(wrong_type("index_template", ("data_stream", node)));
    }
    let Some(field) = node.get("timestamp_field") else {
        return Ok(DataStreamTemplate {
            timestamp_field: TIMESTAMP_FIELD.to_owned(),
        });
    };
    if let Some(name) = field
        .get("name")
        .and_then(Node::as_str)
        .filter(|name| !name.is_empty())
    {
        return Ok(DataStreamTemplate {
            timestamp_field: name.to_owned(),
        });
    }
    let missing = Error::illegal_argument("Required [name]");
    let cause = json::failed_at(
        "data_stream_template",
        "timestamp_field",
        field.close,
        missing,
    );
    Err(json::failed_at(
        "index_template",
        "data_stream",
        field.close,
        cause,
    ))
}

/// Parses the body of a legacy template. `order` is the default if the body has none.
///
/// # Errors
/// Unknown keys, values of the wrong shape.
pub fn legacy(body: &Value, order: i32) -> Result<LegacyTemplate> {
    let mut read = LegacyTemplate {
        order,
        mappings: Value::Object(Default::default()),
        ..LegacyTemplate::default()
    };
    let Value::Object(fields) = body else {
        return Err(Error::parse("request body is required"));
    };
    for (key, value) in fields {
        match (key.as_str(), value) {
            ("template" | "index_patterns", Value::String(pattern)) => {
                read.index_patterns = vec![pattern.clone()]
            }
            ("index_patterns", Value::Array(patterns)) => {
                read.index_patterns = patterns
                    .iter()
                    .map(|pattern| {
                        pattern
                            .as_str()
                            .map_or_else(|| pattern.to_string(), str::to_owned)
                    })
                    .collect();
            }
            ("template", _) => {}
            ("index_patterns", _) => {
                return Err(Error::illegal_argument(
                    "Malformed [index_patterns] value, should be a string or a list of strings",
                ));
            }
            ("order", Value::Null) => {}
            ("order", value) => read.order = number(value)?,
            ("version", Value::Number(version)) if version.is_i64() => {
                read.version = Some(number(value)?)
            }
            ("version", _) => {
                return Err(Error::illegal_argument(
                    "Malformed [version] value, should be an integer",
                ));
            }
            ("settings", Value::Object(_)) => read.settings = index_settings(value)?,
            ("settings", _) => {
                return Err(Error::illegal_argument(
                    "Malformed [settings] section, should include an inner object",
                ));
            }
            ("mappings", Value::Object(_)) => {
                if value.get("_doc").is_some_and(Value::is_object) {
                    return Err(Error::illegal_argument(
                        "The mapping definition cannot be nested under a type",
                    ));
                }
                read.mappings = value.clone();
            }
            ("mappings", _) => {
                return Err(Error::illegal_argument(
                    "Malformed [mappings] section for type [_doc], should include an inner object describing the mapping",
                ));
            }
            ("aliases", Value::Object(_)) => read.aliases = named_aliases(value)?,
            ("aliases", _) => {
                return Err(Error::illegal_argument(
                    "Malformed [aliases] section, should include an inner object",
                ));
            }
            (unknown, _) => {
                return Err(Error::parse(format!(
                    "unknown key [{unknown}] in the template "
                )));
            }
        }
    }
    if read.index_patterns.is_empty() {
        return Err(Error::invalid_request("index patterns are missing"));
    }
    Ok(read)
}

/// Reads the settings of a new index or a template. A null in place of a normalizer's filters
/// becomes an empty list: nulls are not stored, and the normalizer may have no other setting.
pub(super) fn index_settings(value: &Value) -> Result<Settings> {
    let mut settings = Settings::from_json(value)?.with_index_prefix();
    let normalizers = settings.under("index.analysis.normalizer.");
    for (key, value) in normalizers.iter() {
        if *value == SettingValue::Null
            && matches!(key.rsplit('.').next(), Some("filter" | "char_filter"))
        {
            settings.insert(key, SettingValue::List(Vec::new()));
        }
    }
    Ok(settings)
}

fn number(value: &Value) -> Result<i32> {
    let text = value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned);
    plain_integer(&text)
        .parse()
        .map_err(|_| Error::NumberFormat {
            input: text.clone(),
        })
}

fn parts(node: &Node<'_>) -> Result<TemplateParts> {
    let mut parts = TemplateParts::default();
    for_each_field(node, |name, node| {
        match name {
            "settings" => parts.settings = Some(index_settings(&node.to_value()?)?),
            "mappings" => {
                let mappings = node.to_value()?;
                // The mapping may be nested under the legacy type name `_doc`.
                let inner = mappings
                    .get("_doc")
                    .filter(|inner| inner.is_object())
                    .cloned();
                parts.mappings = Some(inner.unwrap_or(mappings)).filter(Value::is_object);
            }
            "aliases" => parts.aliases = Some(named_aliases(&node.to_value()?)?),
            unknown => return Err(json::unknown_field("template", unknown, node, &[])),
        }
        Ok(())
    })?;
    Ok(parts)
}

pub(super) fn named_aliases(value: &Value) -> Result<BTreeMap<String, AliasMetadata>> {
    let read = |(name, body): (&String, &Value)| {
        index_names::validate_alias(name)?;
        Ok((name.clone(), aliases::read(name, body)?))
    };
    value.as_object().into_iter().flatten().map(read).collect()
}

fn for_each_field(
    node: &Node<'_>,
    mut read: impl FnMut(&str, &Node<'_>) -> Result<()>,
) -> Result<()> {
    if !node.is_object() {
        return Err(Error::XContentParse {
            reason: format!("Expected START_OBJECT but was: {}", node.token_name()),
            cause: None,
        });
    }
    for field in node.fields() {
        let (name, node) = field?;
        read(name, node)?;
    }
    Ok(())
}

/// Wraps a parse error in a "failed to parse field" error. Validation errors pass through
/// unchanged.
fn within<T>(parser: Parser, name: &str, node: &Node<'_>, read: Result<T>) -> Result<T> {
    read.map_err(|error| match error {
        error @ (Error::XContentParse { .. } | Error::NumberFormat { .. }) => {
            let location = match &error {
                Error::XContentParse { .. } => unknown_field_location(node),
                _ => node.location,
            };
            let cause = if let Error::NumberFormat { .. } = error {
                Error::illegal_argument(error.to_string())
            } else {
                error
            };
            json::failed_exactly_at(parser, name, location, cause)
        }
        other => other,
    })
}

/// Returns the location that OpenSearch reports for an unknown field in `node`: that of the field's
/// value.
fn unknown_field_location(node: &Node<'_>) -> Location {
    let known = ["settings", "mappings", "aliases"];
    node.fields()
        .filter_map(Result::ok)
        .find(|(name, _)| !known.contains(name))
        .map_or(node.location, |(_, value)| value.location)
}

fn texts(node: &Node<'_>) -> Result<Vec<String>> {
    let text = |node: &Node<'_>| match &node.value {
        NodeValue::Text(text) => Ok(text.to_string()),
        NodeValue::Number(text) => Ok((*text).to_owned()),
        _ => Err(Error::XContentParse {
            reason: format!("expected a text but found [{}]", node.token_name()),
            cause: None,
        }),
    };
    if node.is_array() {
        node.items().map(|item| item.and_then(text)).collect()
    } else {
        Ok(vec![text(node)?])
    }
}

fn whole(node: &Node<'_>) -> Result<i64> {
    let text = match &node.value {
        NodeValue::Number(text) => *text,
        NodeValue::Text(text) => text,
        _ => {
            return Err(Error::XContentParse {
                reason: format!("expected a number but found [{}]", node.token_name()),
                cause: None,
            });
        }
    };
    plain_integer(text)
        .parse()
        .map_err(|_| Error::NumberFormat {
            input: text.to_owned(),
        })
}

fn object(node: &Node<'_>) -> Result<Option<Value>> {
    if node.is_null() {
        Ok(None)
    } else {
        node.to_value().map(Some)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_composable_template_is_read_whole() {
        let read = composable(
            br#"{"index_patterns":"a*","composed_of":["c"],"priority":"5","version":7,"_meta":{"k":1},
                "template":{"settings":{"number_of_shards":2},"mappings":{"_doc":{"properties":{}}},"aliases":{"{index}-x":{"routing":"r"}}}}"#,
        )
        .unwrap();
        let parts = read.template.unwrap();
        assert_eq!(
            (read.priority, read.version, read.index_patterns),
            (Some(5), Some(7), vec!["a*".to_owned()])
        );
        assert_eq!(
            parts.settings.unwrap().text("index.number_of_shards"),
            Some("2")
        );
        assert_eq!(parts.mappings, Some(json!({"properties": {}})));
        assert_eq!(
            parts.aliases.unwrap()["{index}-x"].index_routing.as_deref(),
            Some("r")
        );
    }

    #[test]
    fn parse_errors_include_their_location() {
        for (body, reason) in [
            (r#"{}"#, "Required [index_patterns]"),
            (
                r#"{"index_patterns": []}"#,
                "There must be at least one pattern, zero given",
            ),
            (
                r#"{"index_patterns": ["q"], "foo": 1}"#,
                "[1:27] [index_template] unknown field [foo]",
            ),
            (
                r#"{"index_patterns": ["q"], "template": {"foo": 1}}"#,
                "[1:47] [index_template] failed to parse field [template]",
            ),
            (
                r#"{"index_patterns": ["a5h*"], "priority": "5", "version": "x"}"#,
                "[1:58] [index_template] failed to parse field [version]",
            ),
        ] {
            assert_eq!(
                composable(body.as_bytes()).unwrap_err().to_string(),
                reason,
                "{body}"
            );
        }
        assert_eq!(
            component(b"{}").unwrap_err().to_string(),
            "Required [template]"
        );
    }

    #[test]
    fn a_legacy_template_rejects_unknown_keys() {
        let read = legacy(&json!({"template": "q*", "order": "3", "version": 2, "settings": {"number_of_shards": 1}}), 0).unwrap();
        assert_eq!(
            (read.index_patterns, read.order, read.version),
            (vec!["q*".to_owned()], 3, Some(2))
        );
        for (body, reason) in [
            (
                json!({"index_patterns": []}),
                "Validation Failed: 1: index patterns are missing;",
            ),
            (
                json!({"index_patterns": "q", "foo": 1}),
                "unknown key [foo] in the template ",
            ),
            (
                json!({"index_patterns": "q", "order": "x"}),
                "For input string: \"x\"",
            ),
            (
                json!({"index_patterns": "q", "mappings": {"_doc": {}}}),
                "The mapping definition cannot be nested under a type",
            ),
        ] {
            assert_eq!(legacy(&body, 0).unwrap_err().to_string(), reason, "{body}");
        }
    }
}
