//! Parses and validates the body of an update.

use super::versioning::Versioning;
use serde_json::Value;
use tandem_common::json::{
    self, Fields, Location, Node, NodeValue, failed_exactly_at, located, token_name,
};
use tandem_common::settings::parse_bool;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::plain_integer;
use tandem_query::SourceFilter;
use tandem_script::Script;
use tandem_shard::Condition;

/// The parsed body of an update.
#[derive(Default)]
pub(super) struct Update<'a> {
    pub(super) script: Option<Script>,
    pub(super) scripted_upsert: bool,
    pub(super) doc: Fields<'a>,
    pub(super) upsert: Option<Fields<'a>>,
    pub(super) doc_as_upsert: bool,
    pub(super) detect_noop: bool,
    pub(super) source_filter: Option<SourceFilter>,
    /// `if_seq_no` and `if_primary_term` from the body. They override the request parameters.
    pub(super) condition: Option<Condition>,
}

/// The name of OpenSearch's parser for this body, as error messages show it.
const PARSER: &str = "UpdateRequest";

/// Parses the body of an item. The `_source` parameters of its request come before those of the
/// body.
pub(super) fn parse_item(body: &super::UpdateBody, conditional: bool) -> Result<Update<'_>> {
    let mut update = parse(&body.body, conditional)?;
    update.source_filter = body
        .source_filter
        .clone()
        .or(update.source_filter)
        .filter(|filter| !filter.is_off());
    Ok(update)
}

/// Parses a body. `conditional` tells whether the request has `if_seq_no` outside of it.
pub(super) fn parse(body: &[u8], conditional: bool) -> Result<Update<'_>> {
    let mut update = Update {
        detect_noop: true,
        ..Update::default()
    };
    let mut has_doc = false;
    let mut if_seq_no = None;
    let mut if_primary_term = None;
    if !body.iter().all(u8::is_ascii_whitespace) {
        let root = json::parse_tree(body)?;
        let NodeValue::Object(fields) = root.value else {
            return Err(located(
                PARSER,
                (1, 1),
                &format!("Expected START_OBJECT but was: {}", root.kind_name()),
                None,
            ));
        };
        for (key, node) in fields {
            let value = match (&*key, node.value) {
                ("doc", NodeValue::Object(doc)) => {
                    update.doc = doc;
                    has_doc = true;
                    continue;
                }
                ("upsert", NodeValue::Object(upsert)) => {
                    update.upsert = Some(upsert);
                    continue;
                }
                (_, option) => Node::from(option).to_value()?,
            };

            let (key_at, at) = locations_of(body, &key);
            let failed = |cause| failed_exactly_at(PARSER, &key, at, cause);
            let wrong_kind = || {
                located(
                    PARSER,
                    at,
                    &format!(
                        "{key} doesn't support values of type: {}",
                        token_name(&value)
                    ),
                    None,
                )
            };
            let flag = || match &value {
                Value::Bool(flag) => Ok(*flag),
                Value::String(text) => parse_bool(text).map_err(failed),
                _ => Err(wrong_kind()),
            };
            let number = || {
                let text = value
                    .as_str()
                    .map_or_else(|| value.to_string(), str::to_owned);
                let number = plain_integer(&text)
                    .parse::<i64>()
                    .ok()
                    .filter(|number| *number >= 0);
                number.ok_or_else(|| {
                    located(PARSER, at, &format!("failed to parse field [{key}]"), None)
                })
            };

            match &*key {
                "script" if value.is_object() || value.is_string() => {
                    update.script = Some(Script::from_json(&value).map_err(failed)?)
                }
                "doc_as_upsert" => update.doc_as_upsert = flag()?,
                "scripted_upsert" => update.scripted_upsert = flag()?,
                "detect_noop" => update.detect_noop = flag()?,
                "if_seq_no" => if_seq_no = Some(number()?),
                "if_primary_term" => if_primary_term = Some(number()?),
                "_source" if !value.is_null() && !value.is_number() => {
                    update.source_filter = Some(SourceFilter::parse(&value).map_err(failed)?);
                }
                "doc" | "upsert" | "script" | "_source" => return Err(wrong_kind()),
                unknown => {
                    return Err(located(
                        PARSER,
                        key_at,
                        &format!("unknown field [{unknown}]"),
                        None,
                    ));
                }
            }
        }
    }

    let has_script = update.script.is_some();
    let mut reasons = Vec::new();
    if !has_doc && !has_script {
        reasons.push("script or doc is missing".to_owned());
    }
    if has_doc && has_script {
        reasons.push("can't provide both script and doc".to_owned());
    }
    if !has_doc && update.doc_as_upsert {
        reasons.push("doc must be specified if doc_as_upsert is enabled".to_owned());
    }

    match (Versioning {
        if_seq_no,
        if_primary_term,
        ..Versioning::default()
    })
    .condition(false)
    {
        Ok(condition) => {
            update.condition = Some(condition).filter(|condition| *condition != Condition::None)
        }
        Err(found) => reasons.extend(found),
    }
    let conditional = conditional || update.condition.is_some();
    if conditional && update.doc_as_upsert {
        reasons.push("compare and write operations can not be used with upsert".to_owned());
    }
    if conditional && update.upsert.is_some() {
        reasons.push("upsert requests don't support `if_seq_no` and `if_primary_term`".to_owned());
    }

    if !reasons.is_empty() {
        return Err(Error::ActionRequestValidation { reasons });
    }
    Ok(update)
}

/// Returns the locations of a top-level key and its value, as if the body had a single line.
fn locations_of(body: &[u8], key: &str) -> (Location, Location) {
    let text = std::str::from_utf8(body).unwrap_or_default();
    let quoted = ["\"", key, "\""].concat();
    let Some(at) = text.find(&quoted) else {
        return ((1, 1), (1, 1));
    };
    let value = text[at + quoted.len()..].trim_start_matches([' ', '\t', ':', '\n', '\r']);
    let location = |offset: usize| (1, u32::try_from(offset + 1).unwrap_or(u32::MAX));
    (location(at), location(text.len() - value.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_body_gets_the_error_messages_of_opensearch() {
        let reason = |body: &str| parse(body.as_bytes(), false).err().unwrap().to_string();
        assert_eq!(
            reason("{}"),
            "Validation Failed: 1: script or doc is missing;"
        );
        assert_eq!(
            reason(r#"{"doc": 5}"#),
            "[1:9] [UpdateRequest] doc doesn't support values of type: VALUE_NUMBER"
        );
        assert_eq!(
            reason(r#"{"foo": {}}"#),
            "[1:2] [UpdateRequest] unknown field [foo]"
        );
        assert_eq!(
            reason(r#"{"doc": {}, "if_seq_no": 1}"#),
            "Validation Failed: 1: ifSeqNo is set, but primary term is [0];"
        );
        assert_eq!(
            reason(r#"{"doc": {}, "upsert": {}, "if_seq_no": 1, "if_primary_term": 1}"#),
            "Validation Failed: 1: upsert requests don't support `if_seq_no` and `if_primary_term`;"
        );
        assert_eq!(
            reason(r#"{"doc": {}, "doc_as_upsert": true, "if_seq_no": 1, "if_primary_term": 1}"#),
            "Validation Failed: 1: compare and write operations can not be used with upsert;"
        );
        assert_eq!(
            reason(r#"{"doc":{},"doc_as_upsert":1}"#),
            "[1:27] [UpdateRequest] doc_as_upsert doesn't support values of type: VALUE_NUMBER"
        );
        assert_eq!(
            reason("[]"),
            "[1:1] [UpdateRequest] Expected START_OBJECT but was: START_ARRAY"
        );
        assert_eq!(
            reason(r#"{"doc_as_upsert": true}"#),
            "Validation Failed: 1: script or doc is missing;2: doc must be specified if doc_as_upsert is enabled;"
        );
    }
}
