//! Serves the web console, whose source is in `server/web`.
//!
//! The page, its files and `/_console/config` need no credentials and hold no data. The page gets
//! all data from the REST API, with an `Authorization` header that it adds itself. There is no
//! cookie or session that another site could exploit.

mod assets;
mod cors;
mod load;
pub(crate) mod saved_objects;

pub(crate) use cors::Cors;

use super::{App, Call};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, REFERRER_POLICY};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tandem_action::Services;
use tandem_common::settings::catalogue::{self, CONSOLE_CLUSTERS, CONSOLE_DEMO_URL};
use tandem_common::settings::origins::origin_of;
use tandem_common::settings::{Definition, Effect, SettingKind, SettingScope};
use tandem_common::{Action, Error, Result};
use tandem_security::authentication::{ConsoleClient, Endpoints};

const PAGE: &str = "/_console";
const CONFIG: &str = "/_console/config";

/// The content security policy: only the console's own files load, no string becomes markup or
/// script, and no other page can frame it.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'; connect-src 'self'";

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    const READ: &[Method] = &[Method::HEAD, Method::GET];
    // Routes of this action are served before the node has joined a cluster, which is when an
    // operator needs the console most.
    let main = Action("cluster:monitor/main");
    vec![
        Route::new(READ, PAGE, main, &[], page),
        Route::new(READ, "/_console/{file}", main, &[], file),
        Route::new(&[Method::GET], CONFIG, main, &[], config),
        Route::typed(
            &[Method::GET],
            "/_console/doctor",
            crate::doctor::ACTION,
            &[&["answer_timeout", "max_lag"]],
            crate::doctor::findings,
        ),
        Route::new(
            &[Method::GET],
            "/_console/settings",
            Action("cluster:monitor/settings"),
            &[],
            settings,
        ),
        Route::new(
            &[Method::POST],
            "/_console/load",
            Action("console:load/execute"),
            &[],
            load::step,
        ),
    ]
}

/// Whether `path` needs no credentials. A prefix check would be unsafe, because `/_console/_doc/1`
/// matches an index route.
pub(crate) fn is_open(path: &str) -> bool {
    path == PAGE || path == CONFIG || path.strip_prefix("/_console/").is_some_and(assets::exists)
}

/// Whether the query is for the page's script. An OpenID provider sends the browser back to the
/// page with parameters of its choice.
pub(crate) fn reads_own_query(path: &str) -> bool {
    path == PAGE
}

/// Returns the origins of `console.clusters`.
fn listed_origins(services: &Services) -> Vec<String> {
    CONSOLE_CLUSTERS
        .get(&services.cluster_settings())
        .iter()
        .filter_map(|url| origin_of(url))
        .collect()
}

fn demo_origin(services: &Services) -> Option<String> {
    origin_of(&CONSOLE_DEMO_URL.get(&services.settings))
}

async fn page(app: App, _call: Call) -> Result<Response> {
    let services = &app.services;
    let state = services.cluster.state();
    let clients = services.authenticator.console_clients(&state).await;
    let providers: BTreeSet<String> = clients
        .iter()
        .filter_map(|client| client.provider.as_ref())
        .flat_map(Endpoints::called_origins)
        .collect();
    let origins = listed_origins(services)
        .into_iter()
        .chain(demo_origin(services))
        .chain(providers);
    let policy = origins.fold(POLICY.to_owned(), |policy, origin| {
        format!("{policy} {origin}")
    });
    Ok(assets::page(&policy)
        .with_header(CONTENT_SECURITY_POLICY, &policy)
        .with_header(REFERRER_POLICY, "same-origin"))
}

async fn file(_app: App, call: Call) -> Result<Response> {
    let name = call.value("file");
    assets::file(name).ok_or_else(|| Error::ResourceNotFound {
        reason: format!("the console has no file [{name}]"),
    })
}

#[derive(Serialize)]
struct ConfigJson {
    cluster: Option<String>,
    secured: bool,
    clusters: Vec<String>,
    demo_url: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    single_sign_on: Vec<ConsoleClient>,
}

/// Returns the configuration that the page needs before sign-in. `cluster` groups the URLs by
/// cluster, so that a password is sent only to the cluster that it is meant for. The URLs are not
/// secret: they are in the page's content security policy anyway.
async fn config(app: App, _call: Call) -> Result<Response> {
    let services = &app.services;
    let state = services.cluster.state();
    let cluster =
        (!state.cluster_uuid.is_empty()).then(|| assets::digest(&[state.cluster_uuid.as_bytes()]));
    let single_sign_on = services.authenticator.console_clients(&state).await;
    let secured = services.authenticator.is_enabled();
    let body = ConfigJson {
        cluster,
        secured,
        clusters: listed_origins(services),
        demo_url: demo_origin(services),
        single_sign_on,
    };
    Ok(Response::ok(&body)?.with_header(CACHE_CONTROL, "no-store"))
}

/// The definitions of the node and cluster settings that take effect. `_cluster/settings` has their
/// values.
async fn settings(_app: App, _call: Call) -> Result<Response> {
    let obeyed = catalogue::all()
        .filter(|setting| !setting.scope.is_index() && setting.effect == Effect::Obeyed);
    Response::ok(&json!({"settings": obeyed.map(definition_json).collect::<Vec<_>>()}))
}

fn definition_json(setting: &Definition) -> Value {
    let choices: &[&str] = match setting.kind {
        SettingKind::Bool => &["true", "false"],
        SettingKind::OneOf(words) => words,
        _ => &[],
    };
    json!({
        "key": setting.key,
        "default": setting.default,
        "dynamic": setting.scope == SettingScope::ClusterDynamic,
        "list": setting.kind == SettingKind::List,
        "choices": choices,
        "description": setting.doc,
    })
}
