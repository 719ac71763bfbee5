//! `_plugins/_ism/{add,remove,change_policy,retry}`.

use super::paths;
use crate::framework::call::OPEN_AND_CLOSED;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Value, json};
use tandem_common::{Action, Error, Result};
use tandem_node::lifecycle::managed::{self, ChangeRequest, Updated};
use tandem_state::resolve::{IndexNames, IndicesOptions};

/// A missing index is left out.
pub(super) const LENIENT: IndicesOptions = IndicesOptions {
    ignore_unavailable: true,
    ..OPEN_AND_CLOSED
};

/// OpenSearch does not tell the segments of a path from parameters, so clients send the index
/// either way.
pub(super) const INDEX: &[&str] = &["index"];

/// Returns the call with the parameter `index` in the place of a missing `{index}`. The actions
/// check their indices themselves.
pub(super) fn with_index(mut call: Call) -> Call {
    if let Some(index) = call.params.owned("index")
        && call.value("index").is_empty()
    {
        call.values.insert("index", index);
    }
    call
}

pub(super) fn routes() -> Vec<Route> {
    let both = |bare: [&'static str; 2], named: [&'static str; 2]| bare.into_iter().chain(named);
    let mut routes = Vec::new();
    for path in both(paths!("/add"), paths!("/add/{index}")) {
        routes.push(Route::new(
            &[Method::POST],
            path,
            Action("cluster:admin/opendistro/ism/managedindex/add"),
            &[INDEX],
            add,
        ));
    }
    for path in both(paths!("/remove"), paths!("/remove/{index}")) {
        routes.push(Route::new(
            &[Method::POST],
            path,
            Action("cluster:admin/opendistro/ism/managedindex/remove"),
            &[INDEX],
            remove,
        ));
    }
    for path in both(paths!("/change_policy"), paths!("/change_policy/{index}")) {
        routes.push(Route::new(
            &[Method::POST],
            path,
            Action("cluster:admin/opendistro/ism/managedindex/change"),
            &[INDEX],
            change,
        ));
    }
    for path in both(paths!("/retry"), paths!("/retry/{index}")) {
        routes.push(Route::new(
            &[Method::POST],
            path,
            Action("cluster:admin/opendistro/ism/managedindex/retry"),
            &[INDEX],
            retry,
        ));
    }
    routes
}

fn indices(call: &Call, options: IndicesOptions, missing: &str) -> Result<IndexNames> {
    Some(call.indices(options)?)
        .filter(|indices| !indices.names.is_empty())
        .ok_or_else(|| Error::illegal_argument(missing))
}

/// The body, which may have only `known` keys; null if there is none.
pub(super) fn body_with(call: &Call, owner: &str, known: &[&str]) -> Result<Value> {
    let body = call.json()?.unwrap_or_default();
    check_keys(&body, owner, known).map(|()| body)
}

pub(super) fn check_keys(object: &Value, owner: &str, known: &[&str]) -> Result<()> {
    if !(object.is_object() || object.is_null()) {
        return Err(Error::illegal_argument(format!(
            "{owner} must be an object"
        )));
    }
    let unknown = object
        .as_object()
        .into_iter()
        .flatten()
        .find(|(key, _)| !known.contains(&key.as_str()));
    unknown.map_or(Ok(()), |(key, _)| {
        Err(Error::illegal_argument(format!(
            "Invalid field: [{key}] found in {owner}."
        )))
    })
}

/// Null and the empty string count as absent.
pub(super) fn text(body: &Value, key: &str) -> Result<Option<String>> {
    match &body[key] {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text.clone()).filter(|text| !text.is_empty())),
        _ => Err(Error::illegal_argument(format!("[{key}] must be a string"))),
    }
}

fn policy_id(body: &Value) -> Result<String> {
    text(body, "policy_id")?.ok_or_else(|| Error::illegal_argument("Missing policy_id"))
}

fn render(outcome: &Updated) -> Result<Response> {
    let failed = outcome.failed.iter().map(|(index, reason)| json!({"index_name": index.name, "index_uuid": index.uuid, "reason": reason}));
    let failed: Vec<Value> = failed.collect();
    Response::ok(
        &json!({"updated_indices": outcome.updated.len(), "failures": !failed.is_empty(), "failed_indices": failed}),
    )
}

async fn add(app: App, call: Call) -> Result<Response> {
    let call = with_index(call);
    let names = indices(&call, LENIENT, "Missing indices")?;
    // Clients send the body of `change_policy` here too, and OpenSearch ignores the other keys.
    render(
        &managed::add(
            &app.services,
            &call.context,
            &names,
            &policy_id(&call.json()?.unwrap_or_default())?,
        )
        .await?,
    )
}

async fn remove(app: App, call: Call) -> Result<Response> {
    let call = with_index(call);
    render(
        &managed::remove(
            &app.services,
            &call.context,
            &indices(&call, OPEN_AND_CLOSED, "Missing indices")?,
        )
        .await?,
    )
}

async fn change(app: App, call: Call) -> Result<Response> {
    let call = with_index(call);
    let names = indices(&call, OPEN_AND_CLOSED, "Missing index")?;
    let body = body_with(
        &call,
        "ChangePolicy",
        &["policy_id", "state", "include", "is_safe", "user"],
    )?;
    let wrong = || Error::illegal_argument("[include] must be an array of objects with a state");
    let include = match &body["include"] {
        Value::Null => Vec::new(),
        filters => filters
            .as_array()
            .ok_or_else(wrong)?
            .iter()
            .map(|filter| text(filter, "state")?.ok_or_else(wrong))
            .collect::<Result<_>>()?,
    };
    let request = ChangeRequest {
        policy: policy_id(&body)?,
        state: text(&body, "state")?,
        include,
    };
    render(&managed::change(&app.services, &call.context, &names, request).await?)
}

async fn retry(app: App, call: Call) -> Result<Response> {
    let call = with_index(call);
    let names = indices(&call, OPEN_AND_CLOSED, "Missing indices")?;
    let state = text(&call.json()?.unwrap_or_default(), "state")?;
    render(&managed::retry(&app.services, &call.context, &names, state.as_deref()).await?)
}
