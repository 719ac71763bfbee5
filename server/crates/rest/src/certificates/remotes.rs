//! Pairing with other clusters, and the clusters that are trusted.

use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::security::refuse_unless_admin;
use crate::{App, Call};
use http::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use tandem_action::certificates::remotes::{self, AddRemote};
use tandem_action::certificates::{pairing, trusted};
use tandem_common::{Action, Error, Result, units};
use tandem_state::trust::trusted_clusters;

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    const ONE: &str = "/_plugins/_security/api/remote_clusters/{id}";
    let action = Action("security:api/remote_clusters");
    vec![
        Route::new(
            &[Method::GET],
            "/_plugins/_security/api/remote_clusters",
            action,
            &[],
            get,
        ),
        Route::new(&[Method::GET], ONE, action, &[], get),
        Route::new(&[Method::PUT], ONE, action, &[], put),
        Route::new(&[Method::DELETE], ONE, action, &[], delete),
        Route::new(
            &[Method::POST],
            "/_plugins/_security/api/remote_clusters/_invite",
            action,
            &[],
            invite,
        ),
        Route::new(
            &[Method::POST],
            "/_remote/_add",
            Action("cluster:admin/settings/update"),
            &[],
            add,
        ),
    ]
}

/// Requires the `nodesdn` permission: a user who may manage node certificates may also manage those
/// of remote clusters.
fn refusal(app: &App, call: &Call, method: &'static str) -> Result<Option<Response>> {
    refuse_unless_admin(app, call, "NODESDN", method, "nodesdn")
}

pub(super) fn body<T: DeserializeOwned>(value: Value) -> Result<T> {
    serde_json::from_value(value)
        .map_err(|error| Error::illegal_argument(format!("the body is not valid: {error}")))
}

fn status_message(status: u16, word: &str, message: &str) -> Result<Response> {
    Response::json(status, &json!({"status": word, "message": message}))
}

fn not_found(id: &str) -> Result<Response> {
    status_message(
        404,
        "NOT_FOUND",
        &format!("remote cluster '{id}' not found."),
    )
}

async fn get(app: App, call: Call) -> Result<Response> {
    if let Some(refusal) = refusal(&app, &call, "GET")? {
        return Ok(refusal);
    }
    let state = app.services.cluster.state();
    let id = call.value("id");
    let wanted = if id.is_empty() {
        None
    } else {
        trusted::find(&state, id)?
    };
    if wanted.is_none() && !id.is_empty() {
        return not_found(id);
    }
    let mut shown = Map::new();
    for (uuid, cluster) in trusted_clusters(&state)
        .iter()
        .filter(|(uuid, _)| wanted.as_ref().is_none_or(|wanted| wanted == *uuid))
    {
        let certificates = &cluster.certificates;
        let fingerprints = trusted::fingerprints(&cluster.certificates);
        let entry = json!({
            "name": cluster.name,
            "roles": cluster.roles,
            "nodes_dn": certificates.nodes_dn,
            "fingerprints": fingerprints,
            "trusted_cas": certificates.trusted_cas,
        });
        shown.insert(uuid.clone(), entry);
    }
    Response::ok(&shown)
}

async fn put(app: App, call: Call) -> Result<Response> {
    if let Some(refusal) = refusal(&app, &call, "PUT")? {
        return Ok(refusal);
    }
    let id = call.value("id");
    let change = body(call.required_json()?)?;
    match trusted::put(&app.services, &call.context, id, change).await? {
        true => status_message(201, "CREATED", &format!("'{id}' created.")),
        false => status_message(200, "OK", &format!("'{id}' updated.")),
    }
}

async fn delete(app: App, call: Call) -> Result<Response> {
    if let Some(refusal) = refusal(&app, &call, "DELETE")? {
        return Ok(refusal);
    }
    let id = call.value("id");
    match trusted::remove(&app.services.cluster, &call.context, id).await? {
        true => status_message(200, "OK", &format!("'{id}' deleted.")),
        false => not_found(id),
    }
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Invite {
    valid_for: Option<String>,
    roles: Option<BTreeSet<String>>,
}

async fn invite(app: App, call: Call) -> Result<Response> {
    if let Some(refusal) = refusal(&app, &call, "PUT")? {
        return Ok(refusal);
    }
    let request: Invite = body(call.json()?.unwrap_or_else(|| json!({})))?;
    let lifetime = request
        .valid_for
        .map(|text| units::parse_time(&text, "valid_for"))
        .transpose()?
        .flatten();
    let (code, expires) =
        pairing::invite(&app.services, &call.context, lifetime, request.roles).await?;
    Response::ok(&json!({"code": code, "expires_at": units::iso_time(expires)}))
}

async fn add(app: App, call: Call) -> Result<Response> {
    let request: AddRemote = body(call.required_json()?)?;
    if request.code.is_some() {
        if app.services.cluster.state().security.is_none() {
            return Err(Error::illegal_argument(
                "only a cluster with users and roles is paired by a code; leave the code out",
            ));
        }
        if let Some(refusal) = refusal(&app, &call, "PUT")? {
            return Ok(refusal);
        }
    }
    let added = remotes::add(&app.services, &call.context, request).await?;
    Response::ok(
        &json!({"acknowledged": true, "cluster_name": added.cluster_name, "cluster_uuid": added.cluster_uuid}),
    )
}
