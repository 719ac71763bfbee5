//! `_search` and its relatives. URL parameters are converted to the equivalent body fields, so that
//! the query DSL is parsed in one place.

pub(crate) mod analyze;
mod contexts;
mod count;
pub(crate) mod explain;
pub(crate) mod field_caps;
pub(crate) mod knn;
mod msearch;
pub(crate) mod pipelines;
mod rank_eval;
mod request;
mod response;

pub(crate) use contexts::{cleared_scroll_ids, pit_ids, scroll_id_in_url};
pub(crate) use count::count_source;
pub(crate) use msearch::{MSEARCH, msearch_with};
pub(crate) use request::{SEARCH, add_query, parse as parse_search};

use super::{App, Call};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use response::{Rendered, ResponseFormat};
use tandem_action::read::search::{self, SearchRequest, SearchType};
use tandem_action::task_manager::Description;
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Result, json};

const GET_OR_POST: &[Method] = &[Method::GET, Method::POST];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("indices:data/read/search");
    let multiple = Action("indices:data/read/msearch");
    let msearch = |app, call| msearch_with(app, call, None);
    let mut routes = vec![
        Route::new(GET_OR_POST, "/_search", action, SEARCH, search),
        Route::new(GET_OR_POST, "/{index}/_search", action, SEARCH, search),
        Route::new(GET_OR_POST, "/_count", action, count::COUNT, count::count),
        Route::new(
            GET_OR_POST,
            "/{index}/_count",
            action,
            count::COUNT,
            count::count,
        ),
        Route::new(GET_OR_POST, "/_msearch", multiple, MSEARCH, msearch),
        Route::new(GET_OR_POST, "/{index}/_msearch", multiple, MSEARCH, msearch),
    ];
    routes.extend(contexts::routes());
    routes.extend(rank_eval::routes());
    routes
}

/// Handles `_search`.
async fn search(app: App, call: Call) -> Result<Response> {
    respond(app, call, |rendered| rendered).await
}

/// Handles a rendered search template, whose response also has a `status`.
pub(crate) async fn search_with_status(app: App, call: Call) -> Result<Response> {
    respond(app, call, |rendered| rendered.with_status()).await
}

/// Runs a search for another handler, and returns its response.
pub(crate) async fn search_json(app: &App, call: Call) -> Result<serde_json::Value> {
    let context = Context {
        deadline: clock::now() + DEFAULT_TIMEOUT,
        ..call.context.clone()
    };
    let request = request::parse(&call)?;
    let format = ResponseFormat::of(app, &call.params)?;
    let found = search::execute(&app.services, &context, request).await?;
    json::parse(&json::to_bytes(&Rendered::of(&found, format))?)
}

/// What the task API shows of a search.
#[derive(Debug)]
struct SearchDescription(SearchRequest);

impl Description for SearchDescription {}

impl std::fmt::Display for SearchDescription {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self(request) = self;
        let indices = request.indices.names.join(",");
        let dfs = if request.search_type == SearchType::DfsQueryThenFetch {
            "DFS_"
        } else {
            ""
        };
        write!(
            f,
            "indices[{indices}], search_type[{dfs}QUERY_THEN_FETCH], source[{}]",
            request.source.to_json()
        )
    }
}

async fn respond(
    app: App,
    call: Call,
    finish: fn(Rendered<'_>) -> Rendered<'_>,
) -> Result<Response> {
    let request = request::parse(&call)?;
    let format = ResponseFormat::of(&app, &call.params)?;
    // A search's `timeout` is passed in its body, and shards that reach it return partial results.
    // The call itself gets the default timeout plus the wait for checkpoints.
    let arrival = request
        .source
        .awaited
        .as_ref()
        .map(|awaited| awaited.timeout)
        .unwrap_or_default();
    let mut context = call.context.clone();
    context.deadline = clock::now() + DEFAULT_TIMEOUT + arrival;
    app.services
        .task_manager
        .describe(context.task, || SearchDescription(request.clone()));
    let found = search::execute(&app.services, &context, request).await?;
    Response::ok(&finish(Rendered::of(&found, format)))
}
