//! Writing one document: `_doc`, `_create`, and deletes.

use crate::framework::errors;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::framework::typed::{non_empty, response};
use crate::{App, Call};
use http::Method;
use http::header::{HeaderName, LOCATION};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use tandem_action::ShardsHeader;
use tandem_action::write::single::{self, SingleWriteRequest};
use tandem_action::write::versioning::{VersionType, Versioning};
use tandem_action::write::{DocumentAction, DocumentWrite, WriteResponse, WriteResult};
use tandem_common::{Action, Checkpoint, Error, HistoryId, Result, SeqNo};

/// The parameters of every write of one document.
pub(crate) const DOCUMENT: &[&str] = &[
    "refresh",
    "routing",
    "if_seq_no",
    "if_primary_term",
    "version",
    "version_type",
    "timeout",
    "wait_for_active_shards",
    "wait_for_followers",
];
const WRITE: &[&[&str]] = &[DOCUMENT, &["op_type", "pipeline", "require_alias"]];
const DELETE: &[&[&str]] = &[DOCUMENT];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let index = Action("indices:data/write/index");
    vec![
        Route::new(&[Method::POST], "/{index}/_doc", index, WRITE, write),
        Route::new(
            &[Method::PUT, Method::POST],
            "/{index}/_doc/{id}",
            index,
            WRITE,
            write,
        ),
        Route::new(
            &[Method::PUT, Method::POST],
            "/{index}/_create/{id}",
            index,
            WRITE,
            create,
        ),
        Route::new(
            &[Method::DELETE],
            "/{index}/_doc/{id}",
            Action("indices:data/write/delete"),
            DELETE,
            delete,
        ),
    ]
}

async fn write(app: App, call: Call) -> Result<Response> {
    let creates = match call
        .params
        .get("op_type")
        .map(str::to_ascii_lowercase)
        .as_deref()
    {
        None | Some("index") => false,
        Some("create") => true,
        Some(_) => {
            let found = call.params.get("op_type").unwrap_or_default();
            return Err(Error::illegal_argument(format!(
                "opType must be 'create' or 'index', found: [{found}]"
            )));
        }
    };
    index(app, call, creates).await
}

async fn create(app: App, call: Call) -> Result<Response> {
    if let Some(found) = call
        .params
        .get("op_type")
        .filter(|kind| !kind.eq_ignore_ascii_case("create"))
    {
        return Err(Error::illegal_argument(format!(
            "opType must be 'create', found: [{found}]"
        )));
    }
    index(app, call, true).await
}

async fn index(app: App, call: Call, creates: bool) -> Result<Response> {
    let source = call.required_body()?;
    // Without an id, `op_type` defaults to `create`.
    let creates =
        creates || (!call.values.contains_key("id") && call.params.get("op_type").is_none());
    send(
        app,
        call,
        if creates {
            DocumentAction::Create { source }
        } else {
            DocumentAction::Index { source }
        },
    )
    .await
}

async fn delete(app: App, call: Call) -> Result<Response> {
    send(app, call, DocumentAction::Delete).await
}

/// Executes one write and renders the response.
pub(crate) async fn send(app: App, call: Call, action: DocumentAction) -> Result<Response> {
    let write = DocumentWrite {
        index: call.value("index").to_owned(),
        id: call.values.get("id").cloned(),
        action,
        routing: call.params.owned("routing"),
        versioning: versioning(&call)?,
        require_alias: call.params.bool("require_alias", false)?,
        pipeline: call.params.owned("pipeline"),
    };
    let routing = write.routing.clone();
    let request = SingleWriteRequest {
        write,
        refresh: call.refresh()?,
        wait_for_active_shards: call.active_shards()?,
    };
    let written = match single::execute(&app.services, &call.context, request).await {
        // Return the error as a `Response`, because only that carries headers. A conflict that was
        // decided without a synchronous follower needs its warning header.
        Err(error) if error.status() < 500 && !call.context.warnings.is_empty() => {
            return Response::json(
                error.status(),
                &errors::body(&error, call.params.bool("error_trace", false)?),
            );
        }
        outcome => outcome?,
    };
    let response = with_checkpoints(
        Response::json(written.result.status(), &WrittenJson::of(&written)?)?,
        [&written],
    );
    Ok(if written.result == WriteResult::Created {
        response.with_header(LOCATION, &location(&written, routing.as_deref()))
    } else {
        response
    })
}

/// The response header with a write's checkpoint token: one checkpoint per shard, for searches to
/// wait for.
const CHECKPOINT: HeaderName = HeaderName::from_static("x-tandem-checkpoint");

/// Adds the checkpoint token to a response: the highest sequence number written to each history.
pub(crate) fn with_checkpoints<'a>(
    answer: Response,
    written: impl IntoIterator<Item = &'a WriteResponse>,
) -> Response {
    let mut last: BTreeMap<&HistoryId, SeqNo> = BTreeMap::new();
    for response in written {
        if let Some(history) = &response.history {
            let seq_no = last.entry(history).or_insert(response.seq_no);
            *seq_no = response.seq_no.max(*seq_no);
        }
    }
    let each = last.into_iter().map(|(history, seq_no)| {
        Checkpoint {
            history: history.clone(),
            seq_no,
        }
        .to_string()
    });
    let each = each.collect::<Vec<_>>().join(",");
    if each.is_empty() {
        answer
    } else {
        answer.with_header(CHECKPOINT, &each)
    }
}

fn versioning(call: &Call) -> Result<Versioning> {
    let versioning = Versioning {
        if_seq_no: call.params.long("if_seq_no")?,
        if_primary_term: call.params.long("if_primary_term")?,
        version: call.params.long("version")?,
        version_type: VersionType::parse(call.params.text("version_type"))?,
    };
    versioning.checked()
}

/// The characters that Java's form encoding escapes. `location` also turns spaces into `+`.
const FORM: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'*');

fn location(written: &WriteResponse, routing: Option<&str>) -> String {
    let escape = |text: &str| {
        utf8_percent_encode(text, FORM)
            .to_string()
            .replace("%20", "+")
    };
    let routing = routing
        .map(|routing| format!("?routing={}", escape(routing)))
        .unwrap_or_default();
    format!(
        "/{}/_doc/{}{routing}",
        escape(&written.index),
        escape(&written.id)
    )
}

/// The response to a single write or a bulk item.
#[derive(Serialize)]
pub(crate) struct WrittenJson<'a> {
    _index: &'a str,
    _id: &'a str,
    _version: i64,
    result: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    forced_refresh: Option<bool>,
    _shards: CopiesJson,
    #[serde(skip_serializing_if = "Option::is_none")]
    _seq_no: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    _primary_term: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    get: Option<UpdatedJson<'a>>,
}

/// The document after an update.
#[derive(Default, Serialize)]
struct UpdatedJson<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    _seq_no: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    _primary_term: Option<u64>,
    found: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    _source: Option<&'a RawValue>,
}

impl<'a> WrittenJson<'a> {
    /// # Errors
    /// A stored source is not valid JSON.
    pub(crate) fn of(written: &'a WriteResponse) -> Result<Self> {
        let found = written.get.as_ref().and_then(|get| get.found.as_ref());
        // A scripted upsert may decide not to create the document.
        let is_sequenced = written.seq_no != SeqNo::UNASSIGNED;
        let get = match found {
            Some(found) => {
                let source = found.source.as_ref().map(super::get::raw).transpose()?;
                Some(UpdatedJson {
                    _seq_no: Some(found.seq_no.0),
                    _primary_term: Some(found.primary_term.0),
                    found: true,
                    _source: source,
                })
            }
            None => (!is_sequenced && !written.is_dropped()).then(UpdatedJson::default),
        };
        Ok(Self {
            _index: &written.index,
            _id: &written.id,
            _version: written.version,
            result: written.result.as_str(),
            forced_refresh: written.forced_refresh.then_some(true),
            _shards: CopiesJson::of(&written.shards),
            _seq_no: is_sequenced.then_some(written.seq_no.0),
            _primary_term: is_sequenced.then_some(written.primary_term.0),
            get,
        })
    }
}

/// The `_shards` header of a write or a broadcast. It counts shard copies.
#[response]
pub(crate) struct CopiesJson {
    total: u32,
    successful: u32,
    failed: u32,
    failures: Option<Vec<Value>>,
}

impl CopiesJson {
    pub(crate) fn of(shards: &ShardsHeader) -> Self {
        let failures = non_empty(shards.failures.iter().map(errors::shard_failure));
        Self {
            total: shards.total,
            successful: shards.successful,
            failed: shards.failed,
            failures,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::PrimaryTerm;

    fn written(result: WriteResult, forced_refresh: bool) -> WriteResponse {
        WriteResponse {
            index: "i".into(),
            id: "a/b".into(),
            version: 3,
            result,
            forced_refresh,
            shards: ShardsHeader {
                total: 2,
                successful: 1,
                ..ShardsHeader::default()
            },
            seq_no: SeqNo(7),
            primary_term: PrimaryTerm(1),
            get: None,
            history: None,
        }
    }

    #[test]
    fn a_written_document_is_shown_in_opensearchs_order() {
        let text =
            serde_json::to_string(&WrittenJson::of(&written(WriteResult::Updated, true)).unwrap())
                .unwrap();
        assert_eq!(
            text,
            r#"{"_index":"i","_id":"a/b","_version":3,"result":"updated","forced_refresh":true,"_shards":{"total":2,"successful":1,"failed":0},"_seq_no":7,"_primary_term":1}"#
        );
    }

    #[test]
    fn the_location_of_a_new_document_is_escaped() {
        let written = WriteResponse {
            id: "a/b c".into(),
            ..written(WriteResult::Created, false)
        };
        assert_eq!(location(&written, None), "/i/_doc/a%2Fb+c");
        assert_eq!(
            location(&written, Some("x/y")),
            "/i/_doc/a%2Fb+c?routing=x%2Fy"
        );
    }
}
