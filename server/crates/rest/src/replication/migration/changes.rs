//! `_changes`: the feed of an index's operations, and its consumers.

use crate::framework::fields;
use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, response};
use crate::{App, Call};
use http::Method;
use serde_json::value::RawValue;
use tandem_common::{Action, Error, Result};
use tandem_following::changes::{
    self, Change, MANAGE, READ, ReadRequest, SIZE_MAX, Start, WAIT_MAX,
};

const PARSER: &str = "changes";
const SIZE: usize = 1_000;
const CONSUMER: &str = "/{index}/_changes/{consumer}";

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::GET, Method::POST],
            "/{index}/_changes",
            Action(READ),
            &[&["consumer", "since", "size", "timeout", "wait"]],
            read,
        ),
        Route::typed(
            &[Method::PUT],
            CONSUMER,
            Action(MANAGE),
            &[&["timeout"]],
            put,
        ),
        Route::typed(
            &[Method::DELETE],
            CONSUMER,
            Action(MANAGE),
            &[&["timeout"]],
            delete,
        ),
    ]
}

/// A page of the feed.
#[response]
struct ChangesJson {
    changes: Vec<ChangeJson>,
    next: String,
    pending: u64,
}

#[response]
struct ChangeJson {
    op: &'static str,
    _id: String,
    _routing: Option<String>,
    _version: i64,
    _shard: u32,
    _seq_no: i64,
    _source: Option<Box<RawValue>>,
}

impl ChangeJson {
    fn of((shard, change): (u32, Change)) -> Result<Self> {
        let source = change.source.map(RawValue::from_string).transpose();
        let source = source.map_err(|error| Error::Corrupt {
            reason: format!("the source of [{}] is not JSON: {error}", change.id),
        })?;

        Ok(Self {
            op: if source.is_some() { "index" } else { "delete" },
            _id: change.id,
            _routing: change.routing,
            _version: change.version,
            _shard: shard,
            _seq_no: change.seq_no,
            _source: source,
        })
    }
}

#[response]
struct ConsumerJson {
    acknowledged: bool,
    next: String,
}

/// Returns the one field that a body may have.
fn only_field(call: &Call, name: &str) -> Result<Option<String>> {
    let mut found = None;
    if !call.body.is_empty() {
        for field in fields::of_object(&call.body, PARSER)? {
            if field.name != name {
                return Err(field.unknown());
            }
            found = Some(field.text()?);
        }
    }
    Ok(found)
}

/// Parses the value of `from`.
pub(super) fn start_of(name: &str) -> Result<Start> {
    Start::named(name).ok_or_else(|| {
        Error::illegal_argument(format!("[from] must be [now] or [snapshot], not [{name}]"))
    })
}

async fn read(app: App, call: Call) -> Result<Json<ChangesJson>> {
    let size = call
        .params
        .long("size")?
        .map_or(Ok(SIZE), usize::try_from)
        .ok()
        .filter(|size| (1..=SIZE_MAX).contains(size));
    let wait = call.params.time("wait")?.unwrap_or_default();
    if wait > WAIT_MAX {
        return Err(Error::illegal_argument(format!(
            "[wait] must be at most [{}s]",
            WAIT_MAX.as_secs()
        )));
    }

    let request = ReadRequest {
        index: call.value("index").to_owned(),
        consumer: call.params.get("consumer").map(str::to_owned),
        since: only_field(&call, "since")?.or_else(|| call.params.get("since").map(str::to_owned)),
        size: size.ok_or_else(|| {
            Error::illegal_argument(format!("[size] must be between [1] and [{SIZE_MAX}]"))
        })?,
        wait,
    };

    let found = changes::read(&app.services, &call.context, request).await?;
    let changes = found
        .changes
        .into_iter()
        .map(ChangeJson::of)
        .collect::<Result<_>>()?;
    Json::ok(&ChangesJson {
        changes,
        next: found.next,
        pending: found.pending,
    })
}

async fn put(app: App, call: Call) -> Result<Json<ConsumerJson>> {
    let start = only_field(&call, "from")?
        .as_deref()
        .map_or(Ok(Start::Now), start_of)?;
    let next = changes::put_consumer(
        &app.services,
        &call.context,
        call.value("index"),
        call.value("consumer"),
        start,
    )
    .await?;

    Json::ok(&ConsumerJson {
        acknowledged: true,
        next,
    })
}

async fn delete(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    changes::delete_consumer(
        &app.services,
        &call.context,
        call.value("index"),
        call.value("consumer"),
    )
    .await?;
    Json::acknowledged()
}
