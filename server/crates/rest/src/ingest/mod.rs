//! `_ingest`: stores, returns, deletes and simulates ingest pipelines.

use super::{App, Call};
use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::errors;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::ingest;
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result};
use tandem_ingest::grok_patterns;
use tandem_ingest::simulate::{ProcessorResult, Simulated, Status};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let one = "/_ingest/pipeline/{id}";
    let read = Action("cluster:admin/ingest/pipeline/get");
    let trial = Action("cluster:admin/ingest/pipeline/simulate");
    vec![
        Route::new(
            &[Method::GET],
            "/_ingest/pipeline",
            read,
            &[CLUSTER_MANAGER],
            get,
        ),
        Route::new(&[Method::GET], one, read, &[CLUSTER_MANAGER], get),
        Route::new(
            &[Method::PUT],
            one,
            Action("cluster:admin/ingest/pipeline/put"),
            &[CLUSTER_MANAGER],
            put,
        ),
        Route::new(
            &[Method::DELETE],
            one,
            Action("cluster:admin/ingest/pipeline/delete"),
            &[CLUSTER_MANAGER],
            delete,
        ),
        Route::new(
            &[Method::GET, Method::POST],
            "/_ingest/pipeline/_simulate",
            trial,
            &[&["verbose"]],
            simulate,
        ),
        Route::new(
            &[Method::GET, Method::POST],
            "/_ingest/pipeline/{id}/_simulate",
            trial,
            &[&["verbose"]],
            simulate,
        ),
        Route::new(
            &[Method::GET],
            "/_ingest/processor/grok",
            Action("cluster:admin/ingest/processor/grok/get"),
            &[&["s"]],
            grok,
        ),
    ]
}

async fn get(app: App, call: Call) -> Result<Response> {
    let found = ingest::get(&app.services.cluster.state(), &split_list(call.value("id")));
    Response::json(if found.is_empty() { 404 } else { 200 }, &found)
}

async fn put(app: App, call: Call) -> Result<Response> {
    Response::acknowledged(
        ingest::put(
            &app.services,
            &call.context,
            call.value("id").to_owned(),
            body(&call)?,
        )
        .await?
        .acknowledged,
    )
}

async fn delete(app: App, call: Call) -> Result<Response> {
    Response::acknowledged(
        ingest::delete(&app.services, &call.context, call.value("id").to_owned())
            .await?
            .acknowledged,
    )
}

async fn simulate(app: App, call: Call) -> Result<Response> {
    let outcomes = ingest::simulate(
        &app.services,
        call.values.get("id").cloned(),
        body(&call)?,
        call.params.bool("verbose", false)?,
    )
    .await?;
    let docs = outcomes.into_iter().map(|outcome| match outcome {
        Simulated::Kept(document) => object("doc", document),
        Simulated::Dropped => Value::Null,
        Simulated::Failed(error) => object("error", failure(&error)),
        Simulated::Traced(results) => object(
            "processor_results",
            results.into_iter().map(result_json).collect(),
        ),
    });
    Response::ok(&object("docs", docs.collect()))
}

/// The patterns are always sorted, so `s` is only checked.
async fn grok(_app: App, call: Call) -> Result<Response> {
    call.params.bool("s", false)?;
    Response::ok(&json!({"patterns": grok_patterns()}))
}

fn body(call: &Call) -> Result<Value> {
    call.json_map()?
        .ok_or_else(|| Error::parse("request body or source parameter is required"))
}

fn result_json(result: ProcessorResult) -> Value {
    let mut fields = result.header;
    match result.error.as_ref().map(failure) {
        Some(error) if result.status == Status::ErrorIgnored => {
            fields.insert("ignored_error".to_owned(), object("error", error))
        }
        Some(error) => fields.insert("error".to_owned(), error),
        None => None,
    };
    fields.extend(result.document.map(|document| ("doc".to_owned(), document)));
    Value::Object(fields)
}

fn failure(error: &Error) -> Value {
    errors::body(error, false)["error"].take()
}

/// Unlike `json!`, this does not copy the value.
fn object(key: &str, value: Value) -> Value {
    Value::Object(Map::from_iter([(key.to_owned(), value)]))
}
