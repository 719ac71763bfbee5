//! Index maintenance: `_block`, `_cache/clear`, `_scale`, `_upgrade` and `_dangling`.

use crate::documents::document::CopiesJson;
use crate::framework::call::{CLUSTER_MANAGER, INDICES};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::nodes::header_json;
use crate::root::{LUCENE_VERSION, VERSION};
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::admin::block;
use tandem_action::admin::clear_cache::{self, Caches};
use tandem_action::monitor::listing::{self, Unit};
use tandem_action::monitor::stats::{self, IndexStats};
use tandem_action::monitor::{node_stats, nodes};
use tandem_common::{Action, Error, Result};
use tandem_state::resolve::IndicesOptions;

const CLEAR: &[&[&str]] = &[
    INDICES,
    &["query", "request", "fielddata", "fields", "file"],
];
const UPGRADE: &[&[&str]] = &[INDICES, &["only_ancient_segments", "wait_for_completion"]];
const DANGLING: &[&[&str]] = &[CLUSTER_MANAGER, &["accept_data_loss"]];

pub(super) fn routes() -> Vec<Route> {
    let dangling = "/_dangling/{index_uuid}";
    let mut routes = vec![
        Route::new(
            &[Method::PUT],
            "/{index}/_block/{block}",
            Action("indices:admin/block/add"),
            &[CLUSTER_MANAGER, INDICES],
            add_block,
        ),
        Route::new(
            &[Method::POST],
            "/{index}/_scale",
            Action("indices:admin/scale/search_only"),
            &[],
            scale,
        ),
        Route::new(
            &[Method::GET],
            "/_dangling",
            Action("cluster:admin/indices/dangling/list"),
            &[],
            list_dangling,
        ),
        Route::new(
            &[Method::POST],
            dangling,
            Action("cluster:admin/indices/dangling/import"),
            DANGLING,
            find_dangling,
        ),
        Route::new(
            &[Method::DELETE],
            dangling,
            Action("cluster:admin/indices/dangling/delete"),
            DANGLING,
            find_dangling,
        ),
    ];
    for path in ["/_cache/clear", "/{index}/_cache/clear"] {
        routes.push(Route::new(
            &[Method::POST],
            path,
            Action("indices:admin/cache/clear"),
            CLEAR,
            clear,
        ));
    }
    for path in ["/_upgrade", "/{index}/_upgrade"] {
        routes.push(Route::new(
            &[Method::POST],
            path,
            Action("indices:admin/upgrade"),
            UPGRADE,
            upgrade,
        ));
        routes.push(Route::new(
            &[Method::GET],
            path,
            Action("indices:monitor/upgrade"),
            &[INDICES],
            upgrade_status,
        ));
    }
    routes
}

async fn add_block(app: App, call: Call) -> Result<Response> {
    let indices = call.indices(IndicesOptions::default())?;
    if indices.names.is_empty() {
        return Err(Error::invalid_request("index is missing"));
    }
    let blocked = block::add(&app.services, &call.context, indices, call.value("block")).await?;
    let shown = |(name, outcome): &(String, Result<()>)| match outcome {
        Ok(()) => json!({"name": name, "blocked": true}),
        Err(error) => {
            json!({"name": name, "exception": {"type": error.type_name(), "reason": error.to_string()}})
        }
    };
    let acknowledged = blocked.iter().all(|(_, outcome)| outcome.is_ok());
    let indices = blocked.iter().map(shown).collect::<Vec<_>>();
    Response::ok(
        &json!({"acknowledged": acknowledged, "shards_acknowledged": acknowledged && !indices.is_empty(), "indices": indices}),
    )
}

/// No index has search replicas, so none can be scaled down to them, or is.
async fn scale(app: App, call: Call) -> Result<Response> {
    listing::count(
        &app.services,
        &call.indices(IndicesOptions::default())?,
        Unit::Index,
    )?;
    let index = call.value("index");
    Err(
        match call
            .json_map()?
            .and_then(|body| body["search_only"].as_bool())
        {
            Some(true) => Error::illegal_argument(format!(
                "Cannot scale to zero without search replicas for index: {index}"
            )),
            Some(false) => Error::IllegalState {
                reason: format!("Index [{index}] is not in search-only mode"),
            },
            None => Error::illegal_argument(
                "Parameter [search_only] is required, and must be a boolean",
            ),
        },
    )
}

async fn clear(app: App, call: Call) -> Result<Response> {
    let request = call.params.bool("request", false)?;
    let field_data = call.params.bool("fielddata", false)?;
    let fields = call.params.list("fields");
    let query = call.params.bool("query", false)?;
    // There is no file cache, but naming it still keeps the other caches from being cleared.
    let file = call.params.bool("file", false)?;
    let none_named = !(request || field_data || query || file);
    let all = none_named && fields.is_empty();
    let caches = Caches {
        request: request || all,
        field_data: (field_data || none_named).then_some(fields),
        filters: query || all,
        segments: all,
    };
    let shards = clear_cache::execute(
        &app.services,
        &call.context,
        call.indices(IndicesOptions::default())?,
        caches,
    )
    .await?;
    Response::broadcast(&shards)
}

/// Every release reads the segments of earlier ones as they are, so there is nothing to rewrite.
async fn upgrade(app: App, call: Call) -> Result<Response> {
    let (shards, indices) = stats::execute(
        &app.services,
        &call.context,
        call.indices(IndicesOptions::default())?,
        true,
        false,
    )
    .await?;
    let current = |index: IndexStats| {
        (
            index.index,
            json!({"upgrade_version": VERSION, "oldest_lucene_segment_version": LUCENE_VERSION}),
        )
    };
    Response::ok(
        &json!({"_shards": CopiesJson::of(&shards), "upgraded_indices": indices.into_iter().map(current).collect::<Map<_, _>>()}),
    )
}

async fn upgrade_status(app: App, call: Call) -> Result<Response> {
    let (_, indices) = stats::execute(
        &app.services,
        &call.context,
        call.indices(IndicesOptions::default())?,
        true,
        false,
    )
    .await?;
    let bytes =
        |index: &IndexStats| stats::sum_of(&index.copies).map_or(0, |sum| sum.index_bytes());
    let sizes = |bytes: u64| json!({"size_in_bytes": bytes, "size_to_upgrade_in_bytes": 0, "size_to_upgrade_ancient_in_bytes": 0});
    let mut body = sizes(indices.iter().map(bytes).sum());
    body["indices"] = Value::Object(
        indices
            .iter()
            .map(|index| (index.index.clone(), sizes(bytes(index))))
            .collect(),
    );
    Response::ok(&body)
}

/// There are never dangling indices: a node removes the data of deleted indices, and refuses to
/// start with indices that lack cluster metadata.
async fn list_dangling(app: App, call: Call) -> Result<Response> {
    let responses = node_stats::execute(&app.services, &call.context, "").await?;
    let cluster_name = nodes::main(&app.services.cluster).cluster_name;
    Response::ok(
        &json!({"_nodes": header_json(&responses), "cluster_name": cluster_name, "dangling_indices": []}),
    )
}

async fn find_dangling(_app: App, call: Call) -> Result<Response> {
    call.params.bool("accept_data_loss", false)?;
    Err(Error::illegal_argument(format!(
        "No dangling index found for UUID [{}]",
        call.value("index_uuid")
    )))
}
