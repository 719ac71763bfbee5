//! `_plugins/_knn`: statistics, warming and clearing. There are no trained models.

use crate::framework::params::did_you_mean;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::nodes::responses_json;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::monitor::node_stats::{self, NodeStats};
use tandem_action::vectors::{self, VectorOrder};
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result};
use tandem_security::access;
use tandem_state::resolve::IndicesOptions;

/// Returns a path under both the current and the legacy prefix.
macro_rules! both {
    ($path:literal) => {
        [
            concat!("/_plugins/_knn/", $path),
            concat!("/_opendistro/_knn/", $path),
        ]
    };
}

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let get: &[Method] = &[Method::GET];
    let post: &[Method] = &[Method::POST];
    let stats_paths = [
        both!("stats"),
        both!("stats/{stat}"),
        both!("{node_id}/stats"),
        both!("{node_id}/stats/{stat}"),
    ]
    .concat();
    let mut routes: Vec<Route> = stats_paths
        .into_iter()
        .map(|path| {
            Route::new(
                get,
                path,
                Action("cluster:admin/knn_stats_action"),
                &[&["timeout"]],
                stats,
            )
        })
        .collect();
    let ordering = |methods, path, action, order| {
        Route::new(methods, path, Action(action), &[], move |app, call| {
            give(app, call, order)
        })
    };
    routes.extend(both!("warmup/{index}").map(|path| {
        ordering(
            get,
            path,
            "cluster:admin/knn_warmup_action",
            VectorOrder::Warm,
        )
    }));
    let model = "/_plugins/_knn/models/{model_id}";
    let train = Action("cluster:admin/knn_training_model_action");
    routes.extend([
        ordering(
            post,
            "/_plugins/_knn/clear_cache/{index}",
            "cluster:admin/clear_cache_action",
            VectorOrder::Close,
        ),
        Route::new(
            get,
            model,
            Action("cluster:admin/knn_get_model_action"),
            &[],
            find_model,
        ),
        Route::new(
            &[Method::DELETE],
            model,
            Action("cluster:admin/knn_delete_model_action"),
            &[],
            find_model,
        ),
        Route::new(
            &[Method::GET, Method::POST],
            "/_plugins/_knn/models/_search",
            Action("cluster:admin/knn_search_model_action"),
            &[],
            find_model,
        ),
        Route::new(
            post,
            "/_plugins/_knn/models/_train",
            train,
            &[&["preference"]],
            train_model,
        ),
        Route::new(
            post,
            "/_plugins/_knn/models/{model_id}/_train",
            train,
            &[&["preference"]],
            train_model,
        ),
    ]);
    routes
}

async fn give(app: App, call: Call, order: VectorOrder) -> Result<Response> {
    let shards = vectors::execute(
        &app.services,
        &call.context,
        call.indices(IndicesOptions::default())?,
        order,
    )
    .await?;
    Response::broadcast(&shards)
}

async fn find_model(_app: App, _call: Call) -> Result<Response> {
    Err(Error::ResourceNotFound {
        reason: "there are no trained models".into(),
    })
}

async fn train_model(_app: App, _call: Call) -> Result<Response> {
    Err(Error::illegal_argument(
        "models cannot be trained; use the method [hnsw], which needs none",
    ))
}

async fn stats(app: App, call: Call) -> Result<Response> {
    let of_cluster = [
        ("circuit_breaker_triggered", json!(false)),
        ("model_index_status", Value::Null),
    ];
    let of_node = node_json(&NodeStats::default(), &|_| true);
    let known = || {
        of_node
            .keys()
            .map(String::as_str)
            .chain(of_cluster.iter().map(|(name, _)| *name))
    };
    let mut wanted = split_list(call.value("stat"));
    wanted.retain(|name| name != "_all");
    if let Some(name) = wanted
        .iter()
        .find(|name| !known().any(|other| other == *name))
    {
        return Err(Error::illegal_argument(format!(
            "request contains unrecognized stat: [{name}]{}",
            did_you_mean(name, known())
        )));
    }
    let is_wanted = |name: &str| wanted.is_empty() || wanted.iter().any(|wanted| wanted == name);
    let responses =
        node_stats::execute(&app.services, &call.context, call.value("node_id")).await?;
    let sees = |index: &str| access::sees(&app.services.access, &call.context, index);
    let shown = |stats: &NodeStats| {
        node_json(stats, &sees)
            .into_iter()
            .filter(|(name, _)| is_wanted(name))
            .collect::<Map<_, _>>()
    };
    let mut body = json!(responses_json(&app, &responses, |_, stats| shown(stats)));
    of_cluster
        .iter()
        .filter(|(name, _)| is_wanted(name))
        .for_each(|(name, value)| body[*name] = value.clone());
    Response::ok(&body)
}

/// Vectors are memory-mapped, so there is no capacity to reach and nothing to evict. The share is
/// that of the node's memory.
fn node_json(node: &NodeStats, sees: &dyn Fn(&str) -> bool) -> Map<String, Value> {
    let counts = node.vectors.counts;
    let open = &node.vectors.open;
    let queries = node.requests.vector_queries;
    let percentage = |bytes: u64| bytes as f64 * 100.0 / node.memory_max.max(1) as f64;
    let of_index = |&(fields, bytes): &(u64, u64)| json!({"graph_memory_usage": bytes.div_ceil(1024), "graph_memory_usage_percentage": percentage(bytes), "graph_count": fields});
    let indices: Map<String, Value> = open
        .iter()
        .filter(|(name, _)| sees(name))
        .map(|(name, sum)| (name.clone(), of_index(sum)))
        .collect();
    let bytes: u64 = open.values().map(|(_, bytes)| bytes).sum();
    let stats = [
        ("knn_query_requests", json!(queries.nearest.0)),
        ("knn_query_with_filter_requests", json!(queries.nearest.1)),
        ("min_score_query_requests", json!(queries.min_score.0)),
        (
            "min_score_query_with_filter_requests",
            json!(queries.min_score.1),
        ),
        ("max_distance_query_requests", json!(queries.max_distance.0)),
        (
            "max_distance_query_with_filter_requests",
            json!(queries.max_distance.1),
        ),
        ("script_query_requests", json!(queries.scripts)),
        ("graph_query_requests", json!(counts.graph_searches)),
        ("graph_index_requests", json!(counts.graph_builds)),
        ("graph_memory_usage", json!(bytes.div_ceil(1024))),
        ("graph_memory_usage_percentage", json!(percentage(bytes))),
        ("indices_in_cache", indices.into()),
        ("hit_count", json!(counts.hits)),
        ("miss_count", json!(counts.loads + counts.failed_loads)),
        ("load_success_count", json!(counts.loads)),
        ("load_exception_count", json!(counts.failed_loads)),
        ("cache_capacity_reached", json!(false)),
    ];
    // Dashboards of the k-NN plugin plot these too. Opening a mapped file takes no time to speak
    // of, and a graph has no errors of its own.
    let zero = [
        "eviction_count",
        "total_load_time",
        "graph_query_errors",
        "graph_index_errors",
        "script_query_errors",
    ]
    .map(|name| (name, json!(0)));
    let engines = [
        "faiss_initialized",
        "lucene_initialized",
        "nmslib_initialized",
    ]
    .map(|name| (name, json!(true)));
    stats
        .into_iter()
        .chain(zero)
        .chain(engines)
        .map(|(name, value)| (name.to_owned(), value))
        .collect()
}
