//! `indices:data/write/update`: reads a document, merges the changes, and writes it back if it has not changed since the read.

use super::UpdateBody;
use super::partial_document::merge;
use super::shard_bulk::ShardItem;
use super::versioning::Versioning;
use crate::action::read::get::FoundDocument;
use bytes::Bytes;
use serde_json::Value;
use tandem_cluster::IndexMetadata;
use tandem_common::env::clock::Instant;
use tandem_common::json::to_bytes;
use tandem_common::json::{self, Fields, Node, NodeValue, token_name};
use tandem_common::{Error, Result};
use tandem_engine::search::SourceFilter;
use tandem_engine::shard::{Condition, GetResult, IndexShard, WriteKind};

/// The plan for an update.
pub(super) enum Planned {
    /// The update changes nothing.
    Noop {
        /// The current document.
        found: FoundDocument,
        /// The filtered source for the response, if requested.
        shown: Option<Bytes>,
    },
    /// The update needs a write.
    Write {
        /// The index or create operation.
        kind: WriteKind,
        /// The document must not have changed since it was read.
        condition: Condition,
        /// The routing value.
        routing: Option<String>,
        /// The filter and new source for the response, if requested.
        shown: Option<(SourceFilter, Bytes)>,
    },
}

/// The parsed body of an update.
struct Update<'a> {
    doc: Fields<'a>,
    upsert: Option<Fields<'a>>,
    doc_as_upsert: bool,
    detect_noop: bool,
    source_filter: Option<SourceFilter>,
    /// `if_seq_no` and `if_primary_term` from the body. They override the request parameters.
    condition: Option<Condition>,
}

/// Checks the body of an update without the document.
///
/// # Errors
/// `x_content_parse_exception`, `action_request_validation_exception`.
pub(super) fn validate(body: &[u8], conditional: bool) -> Result<()> {
    parse(body, conditional).map(|_| ())
}

fn shape(reason: String) -> Error {
    Error::XContentParse { reason, cause: None }
}

fn parse(body: &[u8], conditional: bool) -> Result<Update<'_>> {
    let mut update =
        Update { doc: Vec::new(), upsert: None, doc_as_upsert: false, detect_noop: true, source_filter: None, condition: None };
    let mut has_doc = false;
    let mut has_script = false;
    let (mut if_seq_no, mut if_primary_term) = (None, None);
    if !body.iter().all(u8::is_ascii_whitespace) {
        let root = json::parse_tree(body)?;
        let NodeValue::Object(fields) = root.value else {
            return Err(shape(format!("[1:1] [UpdateRequest] Expected START_OBJECT but was: {}", root.kind_name())));
        };
        for (key, node) in fields {
            let value = match (&*key, node.value) {
                ("doc", NodeValue::Object(doc)) => {
                    (update.doc, has_doc) = (doc, true);
                    continue;
                }
                ("upsert", NodeValue::Object(upsert)) => {
                    update.upsert = Some(upsert);
                    continue;
                }
                (_, option) => Node::from(option).to_value()?,
            };
            let place = position_of(body, &key);
            match (&*key, value) {
                ("script", Value::Object(_) | Value::String(_)) => has_script = true,
                ("doc_as_upsert", value) => update.doc_as_upsert = flag(&key, &value, place.1)?,
                ("scripted_upsert", value) => {
                    flag(&key, &value, place.1)?;
                }
                ("detect_noop", value) => update.detect_noop = flag(&key, &value, place.1)?,
                ("if_seq_no", value) => if_seq_no = Some(number(&key, &value, place.1)?),
                ("if_primary_term", value) => if_primary_term = Some(number(&key, &value, place.1)?),
                ("_source", value) if !value.is_null() && !value.is_number() => {
                    let filter = SourceFilter::parse(&value).map_err(|cause| misread(&key, place.1, Some(cause)))?;
                    update.source_filter = Some(filter);
                }
                (known @ ("doc" | "upsert" | "script" | "_source"), value) => {
                    return Err(shape(format!(
                        "[1:{}] [UpdateRequest] {known} doesn't support values of type: {}",
                        place.1,
                        token_name(&value)
                    )));
                }
                (unknown, _) => return Err(shape(format!("[1:{}] [UpdateRequest] unknown field [{unknown}]", place.0))),
            }
        }
    }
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
    match (Versioning { if_seq_no, if_primary_term, ..Versioning::default() }).condition(false) {
        Ok(condition) => update.condition = Some(condition).filter(|condition| *condition != Condition::None),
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
    if has_script {
        return Err(Error::illegal_argument("scripts are not available yet; send the changes as [doc]"));
    }
    Ok(update)
}

fn misread(key: &str, column: usize, cause: Option<Error>) -> Error {
    Error::XContentParse { reason: format!("[1:{column}] [UpdateRequest] failed to parse field [{key}]"), cause: cause.map(Box::new) }
}

fn number(key: &str, value: &Value, column: usize) -> Result<i64> {
    let number = value.as_i64().or_else(|| value.as_str()?.parse().ok()).filter(|number| *number >= 0);
    number.ok_or_else(|| misread(key, column, None))
}

fn flag(key: &str, value: &Value, column: usize) -> Result<bool> {
    match value {
        Value::Bool(flag) => Ok(*flag),
        Value::String(text) => tandem_common::settings::parse_bool(text).map_err(|cause| misread(key, column, Some(cause))),
        other => Err(shape(format!("[1:{column}] [UpdateRequest] {key} doesn't support values of type: {}", token_name(other)))),
    }
}

/// Returns the 1-based columns of a top-level key and its value. Assumes a single-line body.
fn position_of(body: &[u8], key: &str) -> (usize, usize) {
    let text = String::from_utf8_lossy(body);
    let quoted = format!("\"{key}\"");
    match text.find(&quoted) {
        Some(at) => {
            let after = &text[at + quoted.len()..];
            let skipped = after.len() - after.trim_start_matches([' ', '\t', ':', '\n', '\r']).len();
            (at + 1, at + quoted.len() + skipped + 1)
        }
        None => (1, 1),
    }
}

/// Reads the document and plans the write.
pub(super) async fn plan(
    shard: &IndexShard,
    index: &IndexMetadata,
    number: u32,
    item: &ShardItem,
    body: &UpdateBody,
    deadline: Instant,
) -> Result<Planned> {
    let conditional = item.condition != Condition::None;
    let update = parse(&body.body, conditional)?;
    let filter = body.source_filter.clone().or(update.source_filter.clone()).filter(|filter| !filter.is_off());
    match shard.get(&item.id, true, deadline).await? {
        Some(found) => change(index, number, item, update, filter, found),
        None => create(index, number, item, update, filter),
    }
}

fn create(index: &IndexMetadata, number: u32, item: &ShardItem, update: Update<'_>, filter: Option<SourceFilter>) -> Result<Planned> {
    let document = match (update.upsert, update.doc_as_upsert) {
        (_, true) => update.doc,
        (Some(upsert), false) => upsert,
        (None, false) => {
            return Err(Error::DocumentMissing { id: item.id.clone(), index: index.name.clone(), uuid: index.uuid.clone(), shard: number });
        }
    };
    let source = source_of(document)?;
    let shown = filter.map(|filter| (filter, source.clone()));
    Ok(Planned::Write { kind: WriteKind::Create { source }, condition: Condition::None, routing: item.routing.clone(), shown })
}

fn change(
    index: &IndexMetadata,
    number: u32,
    item: &ShardItem,
    update: Update<'_>,
    filter: Option<SourceFilter>,
    found: GetResult,
) -> Result<Planned> {
    if let Condition::IfSeqNo { seq_no, primary_term } = update.condition.unwrap_or(item.condition)
        && (seq_no, primary_term) != (found.seq_no, found.op_term)
    {
        let detail = format!(
            "required seqNo [{seq_no}], primary term [{primary_term}]. current document has seqNo [{}] and primary term [{}]",
            found.seq_no, found.op_term
        );
        return Err(Error::VersionConflict {
            id: item.id.clone(),
            detail,
            index: index.name.clone(),
            uuid: index.uuid.clone(),
            shard: number,
        });
    }
    if !index.mapping.source_enabled() {
        let (id, index, uuid) = (item.id.clone(), index.name.clone(), index.uuid.clone());
        return Err(Error::DocumentSourceMissing { id, index, uuid, shard: number });
    }
    let NodeValue::Object(mut document) = json::parse_tree(&found.source)?.value else {
        return Err(Error::internal("a stored document is no object"));
    };
    let changed = merge(&mut document, update.doc);
    if !changed && update.detect_noop {
        let shown = filter.map(|filter| filter.apply(&found.source)).transpose()?;
        let found = FoundDocument {
            version: found.version,
            seq_no: found.seq_no,
            primary_term: found.op_term,
            routing: found.routing,
            source: None,
        };
        return Ok(Planned::Noop { found, shown });
    }
    let source = source_of(document)?;
    let shown = filter.map(|filter| (filter, source.clone()));
    let condition = Condition::IfSeqNo { seq_no: found.seq_no, primary_term: found.op_term };
    let routing = item.routing.clone().or(found.routing);
    Ok(Planned::Write { kind: WriteKind::Index { source }, condition, routing, shown })
}

fn source_of(document: Fields<'_>) -> Result<Bytes> {
    to_bytes(&Node::from(NodeValue::Object(document)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_is_refused_in_the_words_that_clients_know() {
        let reason = |body: &str| validate(body.as_bytes(), false).unwrap_err().to_string();
        assert_eq!(reason("{}"), "Validation Failed: 1: script or doc is missing;");
        assert_eq!(reason(r#"{"doc": 5}"#), "[1:9] [UpdateRequest] doc doesn't support values of type: VALUE_NUMBER");
        assert_eq!(reason(r#"{"foo": {}}"#), "[1:2] [UpdateRequest] unknown field [foo]");
        assert_eq!(reason(r#"{"doc": {}, "if_seq_no": 1}"#), "Validation Failed: 1: ifSeqNo is set, but primary term is [0];");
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
        assert_eq!(reason("[]"), "[1:1] [UpdateRequest] Expected START_OBJECT but was: START_ARRAY");
        assert_eq!(
            reason(r#"{"doc_as_upsert": true}"#),
            "Validation Failed: 1: script or doc is missing;2: doc must be specified if doc_as_upsert is enabled;"
        );
    }
}
