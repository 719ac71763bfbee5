//! Builds the axum router from the list of routes.

use super::acknowledgement::MetadataChange;
use super::audit;
use super::respond::{Outcome, Response};
use super::typed::Json;
use crate::forwarding::{self, Origin};
use crate::{App, Call, missing_plugins};
use axum::Router;
use axum::extract::{FromRef, OriginalUri, State};
use axum::routing::{MethodFilter, MethodRouter};
use futures::TryFutureExt as _;
use http::header::ALLOW;
use http::{Method, Uri};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use tandem_action::memory::{HEAVY_BODY_BYTES, require_room_for_metadata};
use tandem_common::settings::catalogue::MAX_VALIDATION_TIME;
use tandem_common::{Action, Error, Result, budget};

const SEARCH: &str = "indices:data/read/search";
/// The actions that a client may cancel. They are read-only, so nothing is left half done.
const CANCELLABLE: [&str; 2] = [SEARCH, "indices:data/read/msearch"];

/// The actions of writes. They are not parsed on the blocking pool, where they would wait for
/// searches.
const WRITES: [&str; 3] = [
    "indices:data/write/bulk",
    "indices:data/write/index",
    "indices:data/write/update",
];

/// Whether a request changes nothing, so that it can be stopped at any point and sent again.
fn is_read(action: Action) -> bool {
    const FAMILIES: [&str; 3] = ["indices:data/read/", "indices:monitor/", "cluster:monitor/"];
    const LAST_PARTS: [&str; 7] = [
        "get",
        "analyze",
        "query",
        "simulate",
        "simulate_index",
        "execute",
        "top_queries",
    ];
    let has_context = ["scroll", "point_in_time"]
        .iter()
        .any(|kind| action.0.contains(kind));
    let ends_as_read = action
        .0
        .rsplit_once('/')
        .is_some_and(|(_, last)| LAST_PARTS.contains(&last));
    !has_context && (ends_as_read || FAMILIES.iter().any(|family| action.0.starts_with(family)))
}

/// One entry of the route list. Every route must name its action.
#[derive(Clone)]
pub struct Route {
    /// Its HTTP methods.
    pub methods: &'static [Method],
    /// The path pattern, with `{name}` placeholders.
    pub path: &'static str,
    /// The OpenSearch action name.
    pub action: Action,
    /// The parameters that it takes besides the common ones, in groups.
    pub params: &'static [&'static [&'static str]],
    /// Derives the schema of its successful response, if that has a type.
    pub(crate) schema: Option<fn(&mut SchemaGenerator) -> Schema>,
    served: MethodRouter<RouteState>,
}

/// The state of a route's handler: the node, and what the route declares.
#[derive(Clone)]
pub(crate) struct RouteState {
    /// The node.
    pub(crate) app: App,
    /// The path pattern, with `{name}` placeholders.
    pub(crate) path: &'static str,
    /// The OpenSearch action name.
    pub(crate) action: Action,
    /// The parameters that it takes besides the common ones, in groups.
    pub(crate) params: &'static [&'static [&'static str]],
}

impl FromRef<RouteState> for App {
    fn from_ref(at: &RouteState) -> Self {
        at.app.clone()
    }
}

impl Route {
    /// Creates a route for `methods` at `path`, which may have `{name}` placeholders. The route
    /// accepts `params` in addition to the common parameters.
    ///
    /// # Panics
    /// If a method is not a standard HTTP method, which is a bug in the route list.
    pub(crate) fn new<F, Fut>(
        methods: &'static [Method],
        path: &'static str,
        action: Action,
        params: &'static [&'static [&'static str]],
        handler: F,
    ) -> Self
    where
        F: Fn(App, Call) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<Response>> + Send + 'static,
    {
        let served = served(
            methods,
            Arc::new(move |app, call| Box::pin(handler(app, call))),
        );
        Self {
            methods,
            path,
            action,
            params,
            schema: None,
            served,
        }
    }

    /// As [`Route::new`], for a handler whose response has a type. The OpenAPI document describes
    /// that type.
    pub(crate) fn typed<F, Fut, T>(
        methods: &'static [Method],
        path: &'static str,
        action: Action,
        params: &'static [&'static [&'static str]],
        handler: F,
    ) -> Self
    where
        F: Fn(App, Call) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<Json<T>>> + Send + 'static,
        T: Serialize + JsonSchema + 'static,
    {
        let untyped = move |app: App, call: Call| handler(app, call).map_ok(Json::into_response);
        Self {
            schema: Some(SchemaGenerator::subschema_for::<T>),
            ..Self::new(methods, path, action, params, untyped)
        }
    }
}

/// A type-erased handler, so that axum's generic code is compiled once instead of once per handler.
pub(crate) type Handler =
    Arc<dyn Fn(App, Call) -> Pin<Box<dyn Future<Output = Result<Response>> + Send>> + Send + Sync>;

fn served(methods: &[Method], handler: Handler) -> MethodRouter<RouteState> {
    let handler = move |State(app): State<App>, origin: Origin, mut call: Call| {
        let audited = audit::begin(&app, &origin, &mut call);
        let task = app
            .services
            .task_manager
            .begin(&call.context, CANCELLABLE.contains(&call.context.action.0));
        let counter = (call.context.action.0 == SEARCH).then(|| Arc::clone(&app.services.requests));
        let warnings = call.context.warnings.clone();
        let action = call.context.action;
        let mut room = Ok(());
        if call.body.len() >= HEAVY_BODY_BYTES && !WRITES.contains(&action.0) {
            budget::mark_heavy();
            if !is_read(action) && !action.0.starts_with("indices:data/") {
                MAX_VALIDATION_TIME
                    .get(&app.services.settings)
                    .into_iter()
                    .for_each(budget::limit_validation);
                room = require_room_for_metadata(&call.body);
            }
        }
        let change = if is_read(action) {
            None
        } else {
            MetadataChange::begin(&app, &call)
        };
        let handled = forwarding::serve(&handler, app, origin, call);
        async move {
            let response = async move {
                room?;
                if is_read(action) {
                    budget::serve_read(handled).await.map(Response::repeatable)
                } else {
                    let response = budget::serve_change(handled).await?;
                    if let Some(change) = change
                        && !change.await_other_nodes().await
                    {
                        return Ok(response.unacknowledged());
                    }
                    Ok(response)
                }
            };
            let _counted = counter.as_ref().map(|counter| counter.begin_search());
            let outcome = tokio::select! {
                response = response => Outcome(response.map(|response| response.with_warnings(&warnings.take()))),
                reason = task.cancelled() => Outcome(Err(Error::TaskCancelled { reason })),
            };
            if let Some(audited) = audited {
                audit::end(*audited, &outcome.0);
            }
            outcome
        }
    };
    methods.iter().fold(MethodRouter::new(), |served, method| {
        let filter =
            MethodFilter::try_from(method.clone()).expect("the list names methods of HTTP");
        served.on(filter, handler.clone())
    })
}

/// Builds the router. Literal segments take precedence over placeholders. Unmatched requests get
/// OpenSearch's errors.
///
/// # Panics
/// If two routes have the same method and path, which is a bug in the route list.
pub(crate) fn router(app: &App, routes: Vec<Route>) -> Router {
    let mut paths: BTreeMap<&'static str, Vec<Route>> = BTreeMap::new();
    for route in routes {
        paths.entry(route.path).or_default().push(route);
    }
    let router = paths
        .into_iter()
        .fold(Router::new(), |router, (path, routes)| {
            router.route(path, methods(app, routes))
        });
    router.fallback(no_route)
}

/// The routes of one path.
fn methods(app: &App, routes: Vec<Route>) -> MethodRouter {
    let allowed: Vec<&'static str> = routes
        .iter()
        .flat_map(|route| route.methods)
        .map(Method::as_str)
        .collect();
    let mut methods = MethodRouter::new();
    for Route {
        path,
        action,
        params,
        served,
        ..
    } in routes
    {
        methods = methods.merge(served.with_state(RouteState {
            app: app.clone(),
            path,
            action,
            params,
        }));
    }
    // axum would serve HEAD with the GET handler. OpenSearch allows HEAD only on routes that
    // declare it.
    let names_head = allowed.contains(&Method::HEAD.as_str());
    let refused = async move |OriginalUri(uri): OriginalUri, method: Method| {
        Outcome(Ok(wrong_method(&uri, &method, &allowed)))
    };
    if !names_head {
        methods = methods.on(MethodFilter::HEAD, refused.clone());
    }
    methods.fallback(refused)
}

async fn no_route(OriginalUri(uri): OriginalUri, method: Method) -> Outcome {
    if method == Method::OPTIONS {
        return Outcome(Ok(Response::text("")));
    }
    let text = format!(
        "no handler found for uri [{}] and method [{method}]",
        uri.path()
    );
    Outcome(
        missing_plugins::answer(uri.path(), &text)
            .unwrap_or_else(|| Ok(Response::refusal(400, text, false))),
    )
}

fn wrong_method(uri: &Uri, method: &Method, allowed: &[&str]) -> Response {
    let response = match *method {
        Method::OPTIONS => Response::text(""),
        _ => {
            let uri = uri.path_and_query().map_or("/", |uri| uri.as_str());
            let names = allowed.join(", ");
            Response::refusal(
                405,
                format!(
                    "Incorrect HTTP method for uri [{uri}] and method [{method}], allowed: [{names}]"
                ),
                true,
            )
        }
    };
    response.with_header(ALLOW, &allowed.join(","))
}
