//! `_reindex`, `_update_by_query`, `_delete_by_query`, and `_rethrottle` of each.

mod body;
mod response;

use super::search::parse_search;
use super::{App, Call};
use crate::framework::call::{INDICES, SOURCE};
use crate::framework::params::Params;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::tasks;
use http::Method;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_action::monitor::tasks::TaskId;
use tandem_action::read::search::SearchRequest;
use tandem_action::reindex::{self, ByScrollRequest, Operation, Slices};
use tandem_common::{Action, Error, Result, json};
use tandem_mapping::field_types::plain_integer;

const TASK: &[&str] = &[
    "refresh",
    "timeout",
    "wait_for_active_shards",
    "wait_for_followers",
    "wait_for_completion",
    "requests_per_second",
    "scroll",
    "slices",
    "max_docs",
];
const QUERY: &[&str] = &[
    "q",
    "df",
    "analyzer",
    "analyze_wildcard",
    "default_operator",
    "lenient",
    "routing",
    "preference",
    "terminate_after",
    "from",
    "size",
    "sort",
    "stats",
    "version",
    "request_cache",
    "search_type",
    "search_pipeline",
    "search_timeout",
    "scroll_size",
    "conflicts",
    "track_total_hits",
    "allow_partial_search_results",
    "explain",
    "track_scores",
    "seq_no_primary_term",
    "stored_fields",
    "docvalue_fields",
    "batched_reduce_size",
    "max_concurrent_shard_requests",
    "pre_filter_shard_size",
    "ccs_minimize_roundtrips",
];

/// The default number of documents in a batch.
const BATCH_SIZE: usize = 1_000;
/// The default of `scroll`.
const KEEP_ALIVE: Duration = Duration::from_secs(300);

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    const POST: &[Method] = &[Method::POST];
    let update = Action("indices:data/write/update/byquery");
    let delete = Action("indices:data/write/delete/byquery");
    let mut routes = vec![
        Route::new(
            POST,
            "/_reindex",
            Action("indices:data/write/reindex"),
            &[TASK, &["require_alias", "pipeline"]],
            copy,
        ),
        Route::new(
            POST,
            "/{index}/_update_by_query",
            update,
            &[TASK, QUERY, INDICES, SOURCE, &["pipeline"]],
            update_by_query,
        ),
        Route::new(
            POST,
            "/{index}/_delete_by_query",
            delete,
            &[TASK, QUERY, INDICES, SOURCE],
            delete_by_query,
        ),
    ];
    for path in [
        "/_reindex/{task_id}/_rethrottle",
        "/_update_by_query/{task_id}/_rethrottle",
        "/_delete_by_query/{task_id}/_rethrottle",
    ] {
        routes.push(Route::new(
            POST,
            path,
            Action("cluster:admin/reindex/rethrottle"),
            &[&["requests_per_second"]],
            rethrottle,
        ));
    }
    routes
}

async fn copy(app: App, call: Call) -> Result<Response> {
    if call.params.get("pipeline").is_some() {
        let reason = "_reindex doesn't support [pipeline] as a query parameter. Specify it in the [dest] object instead.";
        return Err(Error::illegal_argument(reason));
    }
    let mut request = body::reindex(&call.required_body()?)?;
    if let Operation::Reindex(destination) = &mut request.operation {
        destination.require_alias = call.params.bool("require_alias", false)?;
    }
    run(app, call, Box::new(request)).await
}

async fn update_by_query(app: App, mut call: Call) -> Result<Response> {
    let mut fields = fields(&call)?;
    let script = fields
        .shift_remove("script")
        .filter(|script| !script.is_null())
        .map(|script| body::script(&script))
        .transpose()?;
    let operation = Operation::Update(call.params.owned("pipeline"));
    let request = Box::new(ByScrollRequest {
        script,
        ..by_query(&mut call, fields, operation)?
    });
    run(app, call, request).await
}

async fn delete_by_query(app: App, mut call: Call) -> Result<Response> {
    let fields = fields(&call)?;
    let request = Box::new(by_query(&mut call, fields, Operation::Delete)?);
    run(app, call, request).await
}

fn fields(call: &Call) -> Result<Map<String, Value>> {
    match call.json()? {
        None => Ok(Map::new()),
        Some(Value::Object(fields)) => Ok(fields),
        Some(other) => Err(Error::parsing(format!(
            "Expected [START_OBJECT] but found [{}]",
            json::token_name(&other)
        ))),
    }
}

/// Returns a request with the defaults.
fn request(operation: Operation, search: SearchRequest) -> ByScrollRequest {
    ByScrollRequest {
        operation,
        search,
        remote: None,
        script: None,
        max_docs: None,
        proceeds_on_conflict: false,
        refresh: false,
        wait_for_active_shards: None,
        requests_per_second: None,
        slices: Slices::Count(1),
    }
}

/// Parses a by-query request, which is a search with a few more fields. The search itself is left
/// in `call`.
fn by_query(
    call: &mut Call,
    mut fields: Map<String, Value>,
    operation: Operation,
) -> Result<ByScrollRequest> {
    let conflicts = fields.shift_remove("conflicts");
    let max_docs = fields.shift_remove("max_docs");
    // Here `size` is the old name of `max_docs`, and `timeout` applies to the writes.
    let size = call.params.int("size")?;
    let batch = call
        .params
        .int("scroll_size")?
        .map(Value::from)
        .or_else(|| fields.get("size").cloned());
    call.params.set(
        "size",
        batch.as_ref().map_or_else(
            || BATCH_SIZE.to_string(),
            |size| plain_integer(&body::text(size)).into_owned(),
        ),
    );
    call.params.set(
        "timeout",
        call.params.owned("search_timeout").unwrap_or_default(),
    );
    call.body = json::to_bytes(&fields)?;
    let mut request = request(operation, parse_search(call)?);
    if let Some(conflicts) = call
        .params
        .get("conflicts")
        .map(str::to_owned)
        .or_else(|| conflicts.as_ref().map(body::text))
    {
        request.proceeds_on_conflict = body::proceeds(&conflicts)?;
    }
    for limit in max_docs
        .as_ref()
        .map(body::integer)
        .transpose()?
        .into_iter()
        .chain(size)
    {
        body::limit(&mut request, limit)?;
    }
    Ok(request)
}

/// Applies the parameters that all three APIs share, and runs the request.
async fn run(app: App, call: Call, mut request: Box<ByScrollRequest>) -> Result<Response> {
    let params = &call.params;
    request.refresh = params.bool("refresh", false)?;
    request.wait_for_active_shards = call.active_shards()?;
    request.requests_per_second = params
        .get("requests_per_second")
        .map(rate)
        .transpose()?
        .flatten();
    request.slices = slices(params)?;
    request.search.scroll = Some(params.time("scroll")?.unwrap_or(KEEP_ALIVE));
    request.search.source.size.get_or_insert(BATCH_SIZE);
    request.search.allow_partial_results.get_or_insert(false);
    if let Some(limit) = params.int("max_docs")? {
        body::limit(&mut request, limit)?;
    }
    if !params.bool("wait_for_completion", true)? {
        let id = reindex::detach(&app.services, &call.context, *request, response::stored)?;
        return Response::ok(
            &json!({"task": format!("{}:{id}", app.services.cluster.local_node().id)}),
        );
    }
    let omitted: &[&str] = match request.operation {
        Operation::Reindex(_) => &[],
        Operation::Update(_) => &["created"],
        Operation::Delete => &["created", "updated"],
    };
    let is_human = params.bool("human", false)?;
    let done = reindex::execute(&app.services, &call.context, *request).await?;
    Response::json(
        response::status(&done),
        &response::json(&done, omitted, is_human),
    )
}

async fn rethrottle(app: App, call: Call) -> Result<Response> {
    let task = TaskId::parse(call.value("task_id"))?;
    let asked = call
        .params
        .get("requests_per_second")
        .ok_or_else(|| Error::illegal_argument("requests_per_second is a required parameter"));
    let rate = rate(asked?)?;
    Response::ok(&tasks::detailed_json(
        reindex::rethrottle(&app.services, &call.context, &task, rate).await,
    ))
}

/// Parses `requests_per_second`; `None` for no limit.
fn rate(text: &str) -> Result<Option<f64>> {
    let wrong = |cause| Error::IllegalArgument {
        reason:
            "[requests_per_second] must be a float greater than 0. Use -1 to disable throttling."
                .to_owned(),
        cause,
    };
    let rate: f64 = text.parse().map_err(|_| {
        wrong(Some(Box::new(Error::NumberFormat {
            input: text.to_owned(),
        })))
    })?;
    if rate == -1.0 || rate == f64::INFINITY {
        return Ok(None);
    }
    if rate > 0.0 {
        Ok(Some(rate))
    } else {
        Err(wrong(None))
    }
}

fn slices(params: &Params) -> Result<Slices> {
    let text = params.get("slices").unwrap_or("1");
    if text == "auto" {
        return Ok(Slices::Auto);
    }
    let reason =
        format!("[slices] must be a positive integer or the string \"auto\", but was [{text}]");
    match text.parse::<i32>() {
        Ok(count) if count > 0 => Ok(Slices::Count(count.unsigned_abs())),
        Ok(_) => Err(Error::illegal_argument(reason)),
        Err(_) => Err(Error::IllegalArgument {
            reason,
            cause: Some(Box::new(Error::NumberFormat {
                input: text.to_owned(),
            })),
        }),
    }
}
