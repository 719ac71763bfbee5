//! `_bulk`: many writes as lines of JSON.

use super::document::{WrittenJson, with_checkpoints};
use crate::framework::call::SOURCE;
use crate::framework::errors;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call, forwarding};
use bytes::Bytes;
use http::Method;
use serde::Serialize;
use serde::ser::{SerializeMap as _, Serializer};
use serde_json::Value;
use tandem_action::tenants;
use tandem_action::write::bulk::{self, BulkItemResponse, BulkRequest};
use tandem_action::write::versioning::{VersionType, Versioning};
use tandem_action::write::{DocumentAction, DocumentWrite, UpdateBody};
use tandem_common::env::clock;
use tandem_common::json::{NodeValue, parse_partial, token_name};
use tandem_common::{Action, Error, Result, budget};
use tandem_mapping::field_types::{date_math_names, plain_integer};
use tandem_query::SourceFilter;

const BULK: &[&[&str]] = &[
    SOURCE,
    &[
        "refresh",
        "routing",
        "pipeline",
        "require_alias",
        "timeout",
        "wait_for_active_shards",
        "wait_for_followers",
    ],
];
const ACTIONS: [&str; 4] = ["create", "delete", "index", "update"];
/// serde_json reads the parameters of an unusual action line, and cannot be stopped.
const PARAMETERS_BYTES_MAX: usize = 4 << 20;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action::BULK;
    let methods: &[Method] = &[Method::POST, Method::PUT];
    vec![
        Route::new(methods, "/_bulk", action, BULK, bulk),
        Route::new(methods, "/{index}/_bulk", action, BULK, bulk),
    ]
}

/// The estimated memory overhead of one item: its request, its response and intermediate state.
const ITEM_BYTES: u64 = 512;

async fn bulk(app: App, mut call: Call) -> Result<Response> {
    let body = call.required_body()?;
    let defaults = Defaults {
        index: Some(call.value("index").to_owned()).filter(|index| !index.is_empty()),
        routing: call.params.owned("routing"),
        pipeline: call.params.owned("pipeline"),
        require_alias: call.params.bool("require_alias", false)?,
        source_filter: call.source_filter()?,
    };
    // An item has two lines, or one for a delete. Tiny items need far more memory than their size
    // in the body.
    call.permit.grow(
        memchr::memchr_iter(b'\n', &body).count() as u64 / 2
            * defaults.name_bytes().max(ITEM_BYTES),
    )?;
    let mut request = BulkRequest {
        items: parse(&body, &defaults)?,
        refresh: call.refresh()?,
        wait_for_active_shards: call.active_shards()?,
    };
    tenants::redirect(
        &app.services,
        &call.context,
        request.items.iter_mut().map(|item| &mut item.index),
    )?;
    let written = bulk::execute(&app.services, &call.context, request).await?;
    forwarding::refuse_unavailable(&app, &written.items)?;
    let items: Vec<ItemJson<'_>> = written
        .items
        .iter()
        .map(ItemJson::of)
        .collect::<Result<_>>()?;
    let errors = written.items.iter().any(|item| item.outcome.is_err());
    let took = u64::try_from(written.took.as_millis()).unwrap_or(u64::MAX);
    let ingest_took = written
        .ingest_took
        .map(|took| u64::try_from(took.as_millis()).unwrap_or(u64::MAX));
    let response = Response::ok(&BulkJson {
        took,
        ingest_took,
        errors,
        items,
    })?;
    Ok(with_checkpoints(
        response,
        written
            .items
            .iter()
            .filter_map(|item| item.outcome.as_ref().ok()),
    ))
}

/// Log shippers look for `"errors":false,"items":[` as text, so the order matters.
#[derive(Serialize)]
struct BulkJson<'a> {
    took: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    ingest_took: Option<u64>,
    errors: bool,
    items: Vec<ItemJson<'a>>,
}

/// One item: an object whose only key is the action.
struct ItemJson<'a> {
    action: &'static str,
    fields: ItemFields<'a>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum ItemFields<'a> {
    Written {
        #[serde(flatten)]
        written: WrittenJson<'a>,
        status: u16,
    },
    Failed {
        _index: &'a str,
        _id: Option<&'a str>,
        status: u16,
        error: Value,
    },
}

impl<'a> ItemJson<'a> {
    fn of(item: &'a BulkItemResponse) -> Result<Self> {
        let fields = match &item.outcome {
            Ok(written) => ItemFields::Written {
                written: WrittenJson::of(written)?,
                status: written.result.status(),
            },
            Err(error) => ItemFields::Failed {
                _index: &item.index,
                _id: item.id.as_deref(),
                status: error.status(),
                error: errors::item(error),
            },
        };
        Ok(Self {
            action: item.action,
            fields,
        })
    }
}

impl Serialize for ItemJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_map(Some(1))?;
        fields.serialize_entry(self.action, &self.fields)?;
        fields.end()
    }
}

/// The defaults from the URL, which an action line can override.
#[derive(Debug, Default)]
struct Defaults {
    index: Option<String>,
    routing: Option<String>,
    pipeline: Option<String>,
    require_alias: bool,
    source_filter: Option<SourceFilter>,
}

impl Defaults {
    /// Returns the length of the names that each item gets a copy of.
    fn name_bytes(&self) -> u64 {
        [&self.index, &self.routing, &self.pipeline]
            .into_iter()
            .flatten()
            .map(|name| name.len() as u64)
            .sum()
    }
}

/// Parses a bulk body. The sources are slices of `body`.
///
/// # Errors
/// A malformed action line, a missing last newline.
fn parse(body: &Bytes, defaults: &Defaults) -> Result<Vec<DocumentWrite>> {
    if body
        .trim_ascii_start()
        .strip_prefix(b"[")
        .is_some_and(|inside| inside.trim_ascii_start().starts_with(b"{"))
    {
        return Err(Error::illegal_argument(
            "Malformed action/metadata line [1], expected START_OBJECT but found [START_ARRAY]: the body is a JSON array, but a bulk \
             request has each action and each document on a line of its own. [tandem load] takes arrays",
        ));
    }
    let mut items = Vec::new();
    let mut lines = Lines {
        body,
        at: 0,
        number: 0,
    };
    while let Some(line) = lines.next()? {
        budget::tick();
        if line.iter().all(u8::is_ascii_whitespace) {
            continue;
        }
        let number = lines.number;
        let Some(Metadata { action, fields }) = metadata(&line, number)? else {
            continue;
        };
        let source = if action == "delete" {
            Bytes::new()
        } else {
            match lines.next()? {
                Some(source) => source,
                None => break,
            }
        };
        items.push(item(action, fields, source, defaults)?);
    }
    Ok(items)
}

struct Lines<'a> {
    body: &'a Bytes,
    at: usize,
    number: usize,
}

impl Lines<'_> {
    /// Returns the next line without its terminator. A missing newline is an error.
    fn next(&mut self) -> Result<Option<Bytes>> {
        let rest = self.body.get(self.at..).unwrap_or_default();
        if rest.is_empty() {
            return Ok(None);
        }
        let Some(length) = memchr::memchr(b'\n', rest) else {
            return Err(Error::illegal_argument(
                "The bulk request must be terminated by a newline [\\n]",
            ));
        };
        let end = if rest[..length].ends_with(b"\r") {
            length - 1
        } else {
            length
        };
        let line = self.body.slice(self.at..self.at + end);
        self.at += length + 1;
        self.number += 1;
        Ok(Some(line))
    }
}

/// An action line.
struct Metadata {
    action: &'static str,
    fields: Fields,
}

/// The fields of an action line.
#[derive(Debug, Default)]
struct Fields {
    index: Option<String>,
    id: Option<String>,
    routing: Option<String>,
    pipeline: Option<String>,
    op_type: Option<String>,
    versioning: Versioning,
    retry_on_conflict: u32,
    require_alias: Option<bool>,
    source_filter: Option<SourceFilter>,
}

/// Parses an action line. As in OpenSearch, anything after the first action is ignored.
fn metadata(line: &[u8], number: usize) -> Result<Option<Metadata>> {
    if let Some(plain) = plain_metadata(line) {
        return Ok(Some(plain));
    }
    let malformed = |expected: &str, found: &str| {
        Error::illegal_argument(format!(
            "Malformed action/metadata line [{number}], expected {expected} but found [{found}]"
        ))
    };
    let start = skip_blanks(line, 0);
    if line.get(start) != Some(&b'{') {
        let value = tandem_common::json::parse(line)?;
        return Err(malformed("START_OBJECT", token_name(&value)));
    }
    let name_start = skip_blanks(line, start + 1);
    if line.get(name_start) == Some(&b'}') {
        return Err(malformed("FIELD_NAME", "END_OBJECT"));
    }
    let (name, after) = read_value(line, name_start)?;
    let Value::String(name) = name else {
        return Err(malformed("FIELD_NAME", token_name(&name)));
    };
    let Some(action) = ACTIONS.into_iter().find(|action| *action == name) else {
        return Err(malformed("one of [create, delete, index, update]", &name));
    };
    let colon = skip_blanks(line, after);
    if line.get(colon) != Some(&b':') {
        return Err(Error::JsonParse {
            reason: format!("line [{number}]: expected a colon after the name of the action"),
        });
    }
    let (value, _) = read_value(line, skip_blanks(line, colon + 1))?;
    let Value::Object(values) = value else {
        return Err(malformed("START_OBJECT or END_OBJECT", token_name(&value)));
    };
    let mut fields = Fields::default();
    let (written, _) = parse_partial(line.get(colon + 1..).unwrap_or_default());
    for (name, value) in values {
        // A numeric id keeps the exact text that the client sent. Nulls are not looked up: any
        // number of unknown names may have one.
        let number_node = (value.is_number() && name != "_source")
            .then(|| written.get(&name))
            .flatten();
        let value = match number_node.map(|node| &node.value) {
            Some(NodeValue::Number(text)) => Value::from(*text),
            _ => value,
        };
        field(&mut fields, &name, value, number)?;
    }
    fields.versioning = fields.versioning.checked()?;
    if action == "update"
        && (fields.versioning.version.is_some()
            || fields.versioning.version_type != VersionType::Internal)
    {
        let reason = "Update requests do not support versioning. Please use `if_seq_no` and `if_primary_term` instead";
        return Err(Error::illegal_argument(reason));
    }
    Ok(Some(Metadata { action, fields }))
}

/// The fast path for the usual action line: one action with only `_index`, `_id` and `routing`, as
/// strings without escapes. Returns `None` for any other line, valid or not.
fn plain_metadata(line: &[u8]) -> Option<Metadata> {
    let mut rest = Plain { line };
    rest.mark(b'{')?;
    let name = rest.string()?;
    let action = ACTIONS.into_iter().find(|action| *action == name)?;
    rest.mark(b':')?;
    rest.mark(b'{')?;
    let mut fields = Fields::default();
    if rest.mark(b'}').is_none() {
        loop {
            let name = rest.string()?;
            rest.mark(b':')?;
            let value = Some(rest.string()?.to_owned());
            match name {
                "_index" => fields.index = value,
                "_id" => fields.id = value,
                "routing" => fields.routing = value,
                _ => return None,
            }
            if rest.mark(b',').is_none() {
                break;
            }
        }
        rest.mark(b'}')?;
    }
    rest.mark(b'}')?;
    rest.line.is_empty().then_some(Metadata { action, fields })
}

/// The unparsed rest of a line.
struct Plain<'a> {
    line: &'a [u8],
}

impl<'a> Plain<'a> {
    /// Consumes the byte `mark` and any whitespace after it.
    fn mark(&mut self, mark: u8) -> Option<()> {
        self.line = self.line.strip_prefix(&[mark])?.trim_ascii_start();
        Some(())
    }

    /// Consumes a string without escapes and any whitespace after it.
    fn string(&mut self) -> Option<&'a str> {
        let inside = self.line.strip_prefix(b"\"")?;
        let end = inside
            .iter()
            .position(|byte| matches!(byte, b'"' | b'\\' | 0..0x20))?;
        let (text, rest) = inside.split_at(end);
        self.line = rest.strip_prefix(b"\"")?.trim_ascii_start();
        std::str::from_utf8(text).ok()
    }
}

fn field(fields: &mut Fields, name: &str, value: Value, number: usize) -> Result<()> {
    if name == "_source" && !value.is_array() && !value.is_null() {
        fields.source_filter = Some(SourceFilter::parse(&value)?);
        return Ok(());
    }
    let text = match value {
        Value::Null => return Ok(()),
        Value::String(text) => text,
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        Value::Array(_) | Value::Object(_) => {
            let found = token_name(&value);
            let reason = format!(
                "Malformed action/metadata line [{number}], expected a simple value for field [{name}] but found [{found}]"
            );
            return Err(Error::illegal_argument(reason));
        }
    };
    match name {
        "_index" => fields.index = Some(text),
        "_id" => fields.id = Some(text),
        "routing" => fields.routing = Some(text),
        "pipeline" => fields.pipeline = Some(text),
        "op_type" => fields.op_type = Some(text),
        "if_seq_no" => fields.versioning.if_seq_no = Some(long(&text)?),
        "if_primary_term" => fields.versioning.if_primary_term = Some(long(&text)?),
        "version" => fields.versioning.version = Some(long(&text)?),
        "version_type" => fields.versioning.version_type = VersionType::parse(Some(&text))?,
        "retry_on_conflict" => fields.retry_on_conflict = u32::try_from(long(&text)?).unwrap_or(0),
        "require_alias" => fields.require_alias = Some(tandem_common::settings::parse_bool(&text)?),
        other => {
            let reason =
                format!("Action/metadata line [{number}] contains an unknown parameter [{other}]");
            return Err(Error::illegal_argument(reason));
        }
    }
    Ok(())
}

fn long(text: &str) -> Result<i64> {
    // A double cannot hold the largest versions, so their digits are read as they are.
    plain_integer(text.strip_suffix(".0").unwrap_or(text))
        .parse()
        .map_err(|_| Error::illegal_argument(format!("For input string: \"{text}\"")))
}

fn item(action: &str, fields: Fields, source: Bytes, defaults: &Defaults) -> Result<DocumentWrite> {
    let creates =
        action == "create" || (action == "index" && fields.op_type.as_deref() == Some("create"));
    let index = fields.index.or_else(|| defaults.index.clone());
    let index = date_math_names(index.unwrap_or_default(), clock::wall_millis)?;
    let action = match action {
        "delete" => DocumentAction::Delete,
        "update" => DocumentAction::Update(UpdateBody {
            body: source,
            retry_on_conflict: fields.retry_on_conflict,
            source_filter: fields
                .source_filter
                .or_else(|| defaults.source_filter.clone()),
        }),
        _ if creates => DocumentAction::Create { source },
        _ => DocumentAction::Index { source },
    };
    let require_alias = fields.require_alias.unwrap_or(defaults.require_alias)
        && !matches!(action, DocumentAction::Delete);
    Ok(DocumentWrite {
        index,
        id: fields.id,
        action,
        routing: fields.routing.or_else(|| defaults.routing.clone()),
        versioning: fields.versioning,
        require_alias,
        pipeline: fields.pipeline.or_else(|| defaults.pipeline.clone()),
    })
}

fn skip_blanks(line: &[u8], from: usize) -> usize {
    from + line
        .get(from..)
        .unwrap_or_default()
        .iter()
        .take_while(|byte| byte.is_ascii_whitespace())
        .count()
}

/// Parses one JSON value, and returns it with its end offset.
fn read_value(line: &[u8], from: usize) -> Result<(Value, usize)> {
    let rest = line.get(from..).unwrap_or_default();
    let head = rest.get(..PARAMETERS_BYTES_MAX).unwrap_or(rest);
    let mut values = serde_json::Deserializer::from_slice(head).into_iter::<Value>();
    match values.next() {
        Some(Ok(value)) => Ok((value, from + values.byte_offset())),
        Some(Err(error)) if error.is_eof() && head.len() < rest.len() => {
            Err(Error::illegal_argument(format!(
                "the parameters of an action/metadata line may have at most [{PARAMETERS_BYTES_MAX}] bytes"
            )))
        }
        Some(Err(error)) if error.is_eof() => Err(Error::JsonEof {
            reason: error.to_string(),
        }),
        Some(Err(error)) => Err(Error::JsonParse {
            reason: error.to_string(),
        }),
        None => Err(Error::JsonEof {
            reason: "Unexpected end-of-input".to_owned(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_action::ShardsHeader;
    use tandem_action::write::{WriteResponse, WriteResult};
    use tandem_common::{PrimaryTerm, SeqNo};

    fn parsed(body: &str, index: Option<&str>) -> Result<Vec<DocumentWrite>> {
        parse(
            &Bytes::from(body.to_owned()),
            &Defaults {
                index: index.map(str::to_owned),
                ..Defaults::default()
            },
        )
    }

    fn refusal(body: &str) -> String {
        parsed(body, Some("i")).unwrap_err().to_string()
    }

    #[test]
    fn lines_become_items_in_their_order() {
        let body = "{\"index\":{\"_id\":7}}\r\n{\"a\":1}\r\n\n{\"delete\":{\"_id\":\"x\",\"_index\":\"j\"}}\n{\"create\":{\"routing\":\"r\"}}\n{}\n{\"update\":{\"_id\":\"u\",\"retry_on_conflict\":2}}\n{\"doc\":{}}\n";
        let items = parsed(body, Some("i")).unwrap();
        assert_eq!(
            items
                .iter()
                .map(|item| item.action.name())
                .collect::<Vec<_>>(),
            ["index", "delete", "create", "update"]
        );
        assert_eq!(items[0].id.as_deref(), Some("7"));
        assert_eq!(
            items[0].action,
            DocumentAction::Index {
                source: Bytes::from_static(b"{\"a\":1}")
            }
        );
        assert_eq!(
            (
                items[1].index.as_str(),
                items[2].routing.as_deref(),
                items[2].id.as_deref()
            ),
            ("j", Some("r"), None)
        );
        assert!(
            matches!(&items[3].action, DocumentAction::Update(update) if update.retry_on_conflict == 2)
        );
    }

    #[test]
    fn malformed_lines_are_rejected_with_opensearchs_messages() {
        for (body, reason) in [
            (
                "{\"index\":{}}",
                "The bulk request must be terminated by a newline [\\n]",
            ),
            (
                "{\"index\":{}}\n{}",
                "The bulk request must be terminated by a newline [\\n]",
            ),
            (
                "{\"foo\":{}}\n{}\n",
                "Malformed action/metadata line [1], expected one of [create, delete, index, update] but found [foo]",
            ),
            (
                "{\"index\":\"x\"}\n{}\n",
                "Malformed action/metadata line [1], expected START_OBJECT or END_OBJECT but found [VALUE_STRING]",
            ),
            (
                "[\"index\"]\n{}\n",
                "Malformed action/metadata line [1], expected START_OBJECT but found [START_ARRAY]",
            ),
            (
                "{\"index\":{\"_id\":\"1\",\"foo\":1}}\n{}\n",
                "Action/metadata line [1] contains an unknown parameter [foo]",
            ),
            (
                "{}\n{}\n",
                "Malformed action/metadata line [1], expected FIELD_NAME but found [END_OBJECT]",
            ),
        ] {
            assert_eq!(refusal(body), reason, "{body}");
        }
        assert_eq!(parsed("\n{\"index\":{}}\n", Some("i")), Ok(Vec::new()));
        assert!(matches!(
            parsed("not json\n{}\n", Some("i")),
            Err(Error::JsonParse { .. })
        ));
    }

    #[test]
    fn the_parameters_of_an_action_have_a_limit() {
        let line = |bytes: usize| {
            format!(
                "{{\"delete\":{{\"_id\":1,\"routing\":\"{}\"}}}}\n",
                "r".repeat(bytes)
            )
        };
        assert_eq!(
            parsed(&line(PARAMETERS_BYTES_MAX - 100), Some("i"))
                .unwrap()
                .len(),
            1
        );
        assert_eq!(
            refusal(&line(PARAMETERS_BYTES_MAX)),
            "the parameters of an action/metadata line may have at most [4194304] bytes"
        );
    }

    #[test]
    fn text_after_the_action_is_ignored() {
        for line in [
            "{\"index\":{\"_id\":\"1\"}",
            "{\"index\":{\"_id\":\"1\"},\"x\":1}",
        ] {
            assert_eq!(
                parsed(&format!("{line}\n{{}}\n"), Some("i")).unwrap().len(),
                1,
                "{line}"
            );
        }
    }

    #[test]
    fn the_fast_path_agrees_with_the_slow_path() {
        let lines = [
            r#"{"index":{}}"#,
            r#"{"index":{"_id":"1"}}"#,
            r#"{"create": {"_index": "j", "_id": "\u00e4", "routing": "r"}}"#,
            r#"{"create": {"_index": "j", "_id": "\u{e9}", "routing": "r"}}"#,
            r#"{"delete":{"_id":"x", "_index":"j"} } "#,
            r#"{"update":{"_id":"u","_id":"v"}}"#,
            "{\"index\":{\"_id\":\"a\tb\"}}",
            r#"{"index":{"_id":"1",}}"#,
            r#"{"indexes":{"_id":"1"}}"#,
            r#"{"index":{"_id":"1"}"#,
        ];
        let mut plain = 0;
        for line in lines {
            let Some(quick) = plain_metadata(line.as_bytes()) else {
                continue;
            };
            plain += 1;
            // A leading space forces the slow path.
            let slow = metadata(format!(" {line}").as_bytes(), 1).unwrap().unwrap();
            let shown = |metadata: &Metadata| format!("{} {:?}", metadata.action, metadata.fields);
            assert_eq!(shown(&quick), shown(&slow), "{line}");
        }
        assert_eq!(plain, 4);
    }

    #[test]
    fn conditions_of_items_are_read() {
        let items = parsed(
            "{\"index\":{\"_id\":\"1\",\"if_seq_no\":9,\"if_primary_term\":1}}\n{}\n",
            Some("i"),
        )
        .unwrap();
        assert_eq!(
            items[0].versioning,
            Versioning {
                if_seq_no: Some(9),
                if_primary_term: Some(1),
                ..Versioning::default()
            }
        );
    }

    #[test]
    fn items_show_their_status_and_error() {
        let written = WriteResponse {
            index: "i".into(),
            id: "1".into(),
            version: 1,
            result: WriteResult::NotFound,
            forced_refresh: false,
            shards: ShardsHeader::default(),
            seq_no: SeqNo(0),
            primary_term: PrimaryTerm(1),
            get: None,
            history: None,
        };
        let ok = BulkItemResponse {
            action: "delete",
            index: "i".into(),
            id: Some("1".into()),
            outcome: Ok(written),
        };
        assert_eq!(
            serde_json::to_value(ItemJson::of(&ok).unwrap()).unwrap()["delete"]["status"],
            404
        );
        let failed = BulkItemResponse {
            action: "index",
            index: "i".into(),
            id: None,
            outcome: Err(Error::illegal_argument("bad")),
        };
        assert_eq!(
            serde_json::to_string(&ItemJson::of(&failed).unwrap()).unwrap(),
            r#"{"index":{"_index":"i","_id":null,"status":400,"error":{"type":"illegal_argument_exception","reason":"bad"}}}"#
        );
    }
}
