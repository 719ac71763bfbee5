//! The API of what replication has deleted: `/_plugins/_replication/_deleted`.

use super::lifecycle::CHANGE;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_common::units::iso_time;
use tandem_common::{Action, Error, Result};
use tandem_replication::deleted::{self, RestoreRequest};
use tandem_replication::retired::RetiredIndex;
use tandem_state::deleted::DeletedDefinition;

/// Returns the routes of this module. The permission that a request needs is that of the kind of thing that it is about.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new(&[Method::GET], "/_plugins/_replication/_deleted", Action("deleted:list"), &[], list),
        Route::new(&[Method::POST], "/_plugins/_replication/_deleted/{id}/_restore", Action("deleted:restore"), CHANGE, restore),
        Route::new(&[Method::DELETE], "/_plugins/_replication/_deleted/{id}", Action("deleted:purge"), CHANGE, purge),
    ]
}

async fn list(app: App, call: Call) -> Result<Response> {
    let (state, found) = (app.services.cluster.state(), deleted::list(&app.services, &call.context).await);
    let head = |id: &str, kind: &str, name: &str, at_millis: i64| {
        let expires_at = state.expiry_of(at_millis).map(iso_time);
        json!({"id": id, "type": kind, "name": name, "deleted_at": iso_time(at_millis), "expires_at": expires_at})
    };
    let index = |RetiredIndex { id, retired, bytes }: &RetiredIndex| {
        let mut body = head(id.as_str(), "index", &retired.index, retired.at_millis);
        body["aliases"] = retired.aliases.keys().cloned().collect();
        body["size_in_bytes"] = json!(bytes);
        body
    };
    let definition = |one: &Arc<DeletedDefinition>| {
        let mut body = head(&one.id, &one.definition.kind, &one.definition.name, one.at_millis);
        body["replaced"] = one.is_replaced.into();
        body
    };
    let all: Vec<Value> = found.indices.iter().map(index).chain(found.definitions.iter().map(definition)).collect();
    Response::ok(&json!({"deleted": all}))
}

async fn restore(app: App, call: Call) -> Result<Response> {
    let wrong = || Error::illegal_argument("the body may only have the name [index], and the booleans [include_aliases] and [overwrite]");
    let mut request = RestoreRequest::default();
    for (key, value) in call.json()?.unwrap_or_else(|| json!({})).as_object().ok_or_else(wrong)? {
        match (key.as_str(), value) {
            ("index", Value::String(name)) => request.index = Some(name.clone()),
            ("include_aliases", Value::Bool(flag)) => request.include_aliases = Some(*flag),
            ("overwrite", Value::Bool(flag)) => request.overwrite = *flag,
            _ => return Err(wrong()),
        }
    }
    let (kind, name) = deleted::restore(&app.services, &call.context, call.value("id"), request).await?;
    Response::ok(&json!({"acknowledged": true, "type": kind, "name": name}))
}

async fn purge(app: App, call: Call) -> Result<Response> {
    deleted::purge(&app.services, &call.context, call.value("id")).await?;
    Response::acknowledged(true)
}
