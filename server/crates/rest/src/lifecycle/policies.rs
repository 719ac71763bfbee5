//! `_plugins/_ism/policies`.

use super::listing::{self, Listing, SortField};
use super::paths;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use http::header::LOCATION;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_common::{Action, Error, Result};
use tandem_mapping::field_types::with_plain_integers;
use tandem_node::lifecycle::policies;
use tandem_security::access;
use tandem_state::command::lifecycle::Expected;
use tandem_state::lifecycle::StoredPolicy;

const PATH_SEGMENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
/// `refresh` has no effect: a change is always visible once its response is sent.
const REFRESH: &[&str] = &["refresh"];
/// OpenSearch's name for `{id}`, under which it is also a parameter.
const ID: &[&str] = &["policyID"];
const GET: Action = Action("cluster:admin/opendistro/ism/policy/get");
const NUMBERS: &[&str] = &["if_seq_no", "if_primary_term"];

const SORT_FIELDS: &[SortField<Arc<StoredPolicy>>] = &[
    ("policy.policy_id", |policy| policy.id.clone()),
    ("policy.description", |policy| {
        policy.definition["description"]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    }),
    ("policy.last_updated_time", |policy| {
        format!(
            "{:020}",
            policy.definition["last_updated_time"].as_u64().unwrap_or(0)
        )
    }),
];

pub(super) fn routes() -> Vec<Route> {
    let write = Action("cluster:admin/opendistro/ism/policy/write");
    let routes = paths!("/policies")
        .into_iter()
        .zip(paths!("/policies/{id}"))
        .flat_map(|(all, one)| {
            [
                Route::new(
                    &[Method::GET],
                    all,
                    Action("cluster:admin/opendistro/ism/policy/search"),
                    &[ID, listing::PARAMS],
                    list,
                ),
                Route::new(&[Method::PUT], all, write, &[ID, NUMBERS, REFRESH], put),
                Route::new(&[Method::PUT], one, write, &[ID, NUMBERS, REFRESH], put),
                Route::new(&[Method::GET, Method::HEAD], one, GET, &[ID], get),
                Route::new(
                    &[Method::DELETE],
                    one,
                    Action("cluster:admin/opendistro/ism/policy/delete"),
                    &[ID, REFRESH],
                    delete,
                ),
            ]
        });
    routes.collect()
}

fn id_of(call: &Call) -> Option<&str> {
    Some(call.value("id"))
        .filter(|id| !id.is_empty())
        .or_else(|| call.params.text("policyID"))
}

fn render(policy: &StoredPolicy, body: &Value) -> Value {
    json!({"_id": policy.id, "_version": policy.version, "_seq_no": policy.seq_no, "_primary_term": 1, "policy": body})
}

async fn put(app: App, call: Call) -> Result<Response> {
    let id = id_of(&call).ok_or_else(|| Error::illegal_argument("Missing policy ID"))?;
    call.refresh()?;
    let number = |name| {
        Ok::<_, Error>(
            call.params
                .long(name)?
                .and_then(|number| u64::try_from(number).ok()),
        )
    };
    let expected = number("if_seq_no")?
        .zip(number("if_primary_term")?)
        .map_or(Expected::Absent, |(seq_no, term)| {
            Expected::Numbers(seq_no, term)
        });
    let sent = with_plain_integers(call.required_json()?);
    let stored = policies::put(&app.services, &call.context, id, &sent["policy"], expected).await?;
    let body = render(&stored, &json!({"policy": stored.definition}));
    match expected {
        Expected::Absent => Ok(Response::json(201, &body)?.with_header(
            LOCATION,
            &format!(
                "/_plugins/_ism/policies/{}",
                utf8_percent_encode(id, PATH_SEGMENT)
            ),
        )),
        Expected::Numbers(..) | Expected::Anything => Response::ok(&body),
    }
}

async fn get(app: App, call: Call) -> Result<Response> {
    let stored = policies::get(&app.services, id_of(&call).unwrap_or_default())?;
    Response::ok(&render(&stored, &stored.definition))
}

async fn list(app: App, call: Call) -> Result<Response> {
    if id_of(&call).is_some() {
        access::require_cluster(&app.services.access, &call.context, &[GET.0])?;
        return get(app, call).await;
    }
    let listing = Listing::of(&call)?;
    let state = app.services.cluster.state();
    let found: Vec<_> = state
        .lifecycle
        .policies
        .values()
        .filter(|policy| listing.matches(&policy.id))
        .cloned()
        .collect();
    let total = found.len();
    let entry = |policy: Arc<StoredPolicy>| json!({"_id": policy.id, "_seq_no": policy.seq_no, "_primary_term": 1, "policy": policy.definition});
    Response::ok(
        &json!({"policies": listing.page(found, SORT_FIELDS)?.into_iter().map(entry).collect::<Vec<_>>(), "total_policies": total}),
    )
}

/// OpenSearch keeps policies in an index, so clients expect the same response as for deleting a
/// document.
async fn delete(app: App, call: Call) -> Result<Response> {
    call.refresh()?;
    let deleted = policies::delete(&app.services, &call.context, call.value("id")).await?;
    Response::ok(&json!({
        "_index": ".opendistro-ism-config",
        "_id": deleted.id,
        "_version": deleted.version + 1,
        "result": "deleted",
        "forced_refresh": true,
        "_shards": {"total": 1, "successful": 1, "failed": 0},
        "_seq_no": app.services.cluster.state().lifecycle.next_seq_no.saturating_sub(1),
        "_primary_term": 1,
    }))
}
