//! Index APIs: create, get, open, close and delete; mappings; refresh, flush and force merge.

pub(crate) mod aliases;
pub(crate) mod settings;
pub(crate) mod templates;

use super::{App, Call, archive, replication};
use crate::documents::document::CopiesJson;
use crate::framework::call::{
    CLUSTER_MANAGER, INDICES, OPEN_AND_CLOSED, OPEN_AND_CLOSED_TO_CHANGE,
};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::Services;
use tandem_action::admin::broadcast::{self, BroadcastAction};
use tandem_action::admin::create_index::{self, CreateIndexRequest, CreateIndexResponse};
use tandem_action::admin::get_index::{self, IndexDescription};
use tandem_action::admin::{delete_index, open_close, put_mapping};
use tandem_common::settings::split_list;
use tandem_common::{Action, Context, Error, Result};
use tandem_failover::group::force_merge::in_both_regions;
use tandem_security::audit::AuditedChange;
use tandem_state::resolve::{IndexNames, IndicesOptions, Purpose};

const GET: &[&[&str]] = &[
    CLUSTER_MANAGER,
    INDICES,
    &["flat_settings", "include_defaults", "local"],
];
const MAPPING: &[&[&str]] = &[CLUSTER_MANAGER, INDICES, &["local"]];
const FIELD_MAPPING: &[&[&str]] = &[INDICES, &["include_defaults", "local"]];
const CHANGE_MAPPING: &[&[&str]] = &[CLUSTER_MANAGER, INDICES, &["write_index_only"]];
const GET_OR_POST: &[Method] = &[Method::GET, Method::POST];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let create: &[&[&str]] = &[CLUSTER_MANAGER, &["wait_for_active_shards"]];
    let flush: &[&[&str]] = &[INDICES, &["force", "wait_if_ongoing"]];
    let merge: &[&[&str]] = &[
        INDICES,
        &[
            "max_num_segments",
            "only_expunge_deletes",
            "flush",
            "primary_only",
            "wait_for_completion",
        ],
    ];
    let get_mapping = Action("indices:admin/mappings/get");
    let put_mapping_action = Action("indices:admin/mapping/put");
    let refresh = Action("indices:admin/refresh");
    let mut routes = vec![
        Route::new(
            &[Method::HEAD],
            "/{index}",
            Action("indices:admin/exists"),
            GET,
            exists,
        ),
        Route::new(
            &[Method::PUT],
            "/{index}",
            Action("indices:admin/create"),
            create,
            create_index,
        ),
        Route::new(
            &[Method::GET],
            "/{index}",
            Action("indices:admin/get"),
            GET,
            get,
        ),
        // This route exists only to return OpenSearch's error for a missing index name.
        Route::new(
            &[Method::DELETE],
            "/",
            Action("indices:admin/delete"),
            &[CLUSTER_MANAGER, INDICES],
            delete,
        ),
        Route::new(
            &[Method::DELETE],
            "/{index}",
            Action("indices:admin/delete"),
            &[CLUSTER_MANAGER, INDICES],
            delete,
        ),
        Route::new(
            GET_OR_POST,
            "/_refresh",
            refresh,
            &[INDICES],
            refresh_indices,
        ),
        Route::new(
            GET_OR_POST,
            "/{index}/_refresh",
            refresh,
            &[INDICES],
            refresh_indices,
        ),
        Route::new(
            GET_OR_POST,
            "/_flush",
            Action("indices:admin/flush"),
            flush,
            flush_indices,
        ),
        Route::new(
            GET_OR_POST,
            "/{index}/_flush",
            Action("indices:admin/flush"),
            flush,
            flush_indices,
        ),
        // A synced flush is an ordinary one, as in OpenSearch.
        Route::new(
            GET_OR_POST,
            "/_flush/synced",
            Action("indices:admin/flush"),
            &[INDICES],
            flush_indices,
        ),
        Route::new(
            GET_OR_POST,
            "/{index}/_flush/synced",
            Action("indices:admin/flush"),
            &[INDICES],
            flush_indices,
        ),
        Route::new(
            &[Method::POST],
            "/_forcemerge",
            Action("indices:admin/forcemerge"),
            merge,
            force_merge,
        ),
        Route::new(
            &[Method::POST],
            "/{index}/_forcemerge",
            Action("indices:admin/forcemerge"),
            merge,
            force_merge,
        ),
    ];
    let open: &[&[&str]] = &[
        CLUSTER_MANAGER,
        INDICES,
        &[
            "wait_for_active_shards",
            "wait_for_completion",
            "task_execution_timeout",
        ],
    ];
    let close: &[&[&str]] = &[CLUSTER_MANAGER, INDICES, &["wait_for_active_shards"]];
    for path in ["/_open", "/{index}/_open"] {
        routes.push(Route::new(
            &[Method::POST],
            path,
            Action("indices:admin/open"),
            open,
            open_indices,
        ));
    }
    for path in ["/_close", "/{index}/_close"] {
        routes.push(Route::new(
            &[Method::POST],
            path,
            Action("indices:admin/close"),
            close,
            close_indices,
        ));
    }
    for path in ["/_mapping", "/_mappings"] {
        routes.push(Route::new(
            &[Method::GET],
            path,
            get_mapping,
            MAPPING,
            mapping,
        ));
    }
    for path in [
        "/_mapping/field/{fields}",
        "/{index}/_mapping/field/{fields}",
    ] {
        let action = Action("indices:admin/mappings/fields/get");
        routes.push(Route::new(
            &[Method::GET],
            path,
            action,
            FIELD_MAPPING,
            field_mapping,
        ));
    }
    for path in ["/{index}/_mapping", "/{index}/_mappings"] {
        routes.push(Route::new(
            &[Method::GET],
            path,
            get_mapping,
            MAPPING,
            mapping,
        ));
        routes.push(Route::new(
            &[Method::PUT, Method::POST],
            path,
            put_mapping_action,
            CHANGE_MAPPING,
            change_mapping,
        ));
    }
    routes
}

async fn create_index(app: App, call: Call) -> Result<Response> {
    // The index remembers its date math, so that a rollover can name the next one.
    let written = call.values.get("provided_index").cloned();
    let request = CreateIndexRequest {
        index: written.unwrap_or_else(|| call.value("index").to_owned()),
        body: call.json_map()?.unwrap_or(Value::Null),
        wait_for_active_shards: call.active_shards()?,
    };
    Response::ok(&created_json(
        &create_index::execute(&app.services, &call.context, request).await?,
    ))
}

/// The response to a request that has created an index.
pub(crate) fn created_json(created: &CreateIndexResponse) -> Value {
    json!({"acknowledged": created.acknowledged, "shards_acknowledged": created.shards_acknowledged, "index": created.index})
}

async fn open_indices(app: App, call: Call) -> Result<Response> {
    let indices = some_indices(
        &call,
        IndicesOptions {
            expand_open: false,
            expand_closed: true,
            ..IndicesOptions::default()
        },
    )?;
    let wanted = call.active_shards()?;
    if !call.params.bool("wait_for_completion", true)? {
        let description = format!(
            "open indices [{}]",
            split_list(call.value("index")).join(", ")
        );
        return detached(
            &app,
            &call,
            description,
            move |services, context| async move {
                let opened =
                    open_close::open(&services, &context, indices, wanted.as_deref()).await?;
                Ok(json!({"acknowledged": true, "shards_acknowledged": opened.shards_acknowledged}))
            },
        );
    }
    let opened = open_close::open(&app.services, &call.context, indices, wanted.as_deref()).await?;
    Response::ok(&json!({"acknowledged": true, "shards_acknowledged": opened.shards_acknowledged}))
}

async fn close_indices(app: App, mut call: Call) -> Result<Response> {
    let indices = some_indices(&call, IndicesOptions::default())?;
    archive::before_close(&app, &mut call, &indices).await;
    let closed = open_close::close(&app.services.cluster, &call.context, indices).await?;
    let shown: Map<String, Value> = closed
        .changed
        .into_iter()
        .map(|name| (name, json!({"closed": true})))
        .collect();
    Response::ok(
        &json!({"acknowledged": true, "shards_acknowledged": closed.shards_acknowledged, "indices": shown}),
    )
}

/// Returns the indices of a request. At least one name is required.
fn some_indices(call: &Call, defaults: IndicesOptions) -> Result<IndexNames> {
    if split_list(call.value("index")).is_empty() {
        return Err(Error::invalid_request("index is missing"));
    }
    refuse_underscore(call.indices(defaults)?)
}

async fn exists(app: App, call: Call) -> Result<Response> {
    let indices = refuse_underscore(call.indices(IndicesOptions::default())?)?;
    let exists = get_index::exists(&app.services.cluster, &call.context, indices).await?;
    Response::json(if exists { 200 } else { 404 }, &json!({}))
}

async fn get(app: App, call: Call) -> Result<Response> {
    if replication::metrics::is_metrics_call(&app, &call) {
        return replication::metrics::metrics(app, call).await;
    }
    let indices = refuse_underscore(call.indices(IndicesOptions::default())?)?;
    let found = get_index::execute(&app.services, &call.context, indices, call.view()?).await?;
    let flat = call.params.bool("flat_settings", false)?;
    let with_defaults = call.params.bool("include_defaults", false)?;
    let shown = |index: &IndexDescription| {
        let mut parts = Map::new();
        parts.insert("aliases".into(), index.aliases.clone());
        parts.insert("mappings".into(), index.mappings.clone());
        parts.extend(settings::parts(
            &index.settings,
            with_defaults.then(|| index.defaults()),
            flat,
        ));
        parts.extend(
            index
                .data_stream
                .as_deref()
                .map(|stream| ("data_stream".to_owned(), Value::from(stream))),
        );
        Value::Object(parts)
    };
    Response::ok(
        &found
            .iter()
            .map(|index| (index.index.clone(), shown(index)))
            .collect::<Map<_, _>>(),
    )
}

async fn delete(app: App, mut call: Call) -> Result<Response> {
    // In other APIs an omitted name means all indices. Here it must not delete anything.
    if split_list(call.value("index")).is_empty() {
        return Err(Error::invalid_request("index / indices is missing"));
    }
    let indices = refuse_underscore(call.indices(OPEN_AND_CLOSED)?)?;
    archive::before_deletion(&app, &mut call, &indices, Purpose::Delete).await;
    Response::acknowledged(
        delete_index::execute(&app.services, &call.context, indices)
            .await?
            .acknowledged,
    )
}

async fn mapping(app: App, call: Call) -> Result<Response> {
    let found = get_index::execute(
        &app.services,
        &call.context,
        call.indices(IndicesOptions::default())?,
        call.view()?,
    )
    .await?;
    let shown =
        |index: &IndexDescription| (index.index.clone(), json!({"mappings": index.mappings}));
    Response::ok(&found.iter().map(shown).collect::<Map<_, _>>())
}

async fn field_mapping(app: App, call: Call) -> Result<Response> {
    let indices = call.indices(IndicesOptions::default())?;
    let fields = split_list(call.value("fields"));
    let with_defaults = call.params.bool("include_defaults", false)?;
    let found = get_index::field_mappings(
        &app.services.cluster,
        &call.context,
        indices,
        &fields,
        with_defaults,
    )
    .await?;
    let status = if found.is_empty() { 404 } else { 200 };
    let shown: Map<_, _> = found
        .into_iter()
        .map(|(index, fields)| (index, json!({"mappings": fields})))
        .collect();
    Response::json(status, &Value::Object(shown))
}

async fn change_mapping(app: App, call: Call) -> Result<Response> {
    let body = call
        .json_map()?
        .ok_or_else(|| Error::parse("request body is required"))?;
    let mut indices = call.indices(OPEN_AND_CLOSED_TO_CHANGE)?;
    if call.params.bool("write_index_only", false)? {
        indices = put_mapping::write_indices(&app.services.cluster, indices)?;
    }
    Response::acknowledged(
        put_mapping::execute(&app.services, &call.context, indices, body)
            .await?
            .acknowledged,
    )
}

async fn refresh_indices(app: App, call: Call) -> Result<Response> {
    run_broadcast(app, call, BroadcastAction::Refresh).await
}

async fn flush_indices(app: App, call: Call) -> Result<Response> {
    if call.params.bool("force", false)? && !call.params.bool("wait_if_ongoing", true)? {
        return Err(Error::invalid_request(
            "wait_if_ongoing must be true for a force flush",
        ));
    }
    run_broadcast(app, call, BroadcastAction::Flush).await
}

async fn force_merge(app: App, call: Call) -> Result<Response> {
    let only_deletes = call.params.bool("only_expunge_deletes", false)?;
    let only_primaries = call.params.bool("primary_only", false)?;
    let max_segments = call
        .params
        .int("max_num_segments")?
        .and_then(|number| usize::try_from(number).ok())
        .filter(|number| *number > 0);
    let max_segments = if only_deletes {
        Some(tandem_shard::ONLY_DELETES)
    } else {
        max_segments
    };
    let order_to_merge = BroadcastAction::ForceMerge {
        max_segments,
        only_primaries,
    };
    let flush = call.params.bool("flush", true)?;
    let asked = call.params.int("max_num_segments")?.unwrap_or(-1);
    let description = format!(
        "Force-merge indices [{}], maxSegments[{asked}], onlyExpungeDeletes[{only_deletes}], flush[{flush}], primaryOnly[{only_primaries}]",
        split_list(call.value("index")).join(", ")
    );
    let indices = call.indices(IndicesOptions::default())?;
    let services = app.services.clone();
    if call.params.bool("wait_for_completion", true)? {
        services
            .task_manager
            .describe(call.context.task, || description);
        return Response::broadcast(
            &in_both_regions(&services, &call.context, indices, order_to_merge).await?,
        );
    }
    detached(&app, &call, description, move |_, context| async move {
        let shards = in_both_regions(&services, &context, indices, order_to_merge).await?;
        Ok(json!({"_shards": CopiesJson::of(&shards)}))
    })
}

/// Runs `work` as a background task, and responds with the task id.
pub(crate) fn detached<F: Future<Output = Result<Value>> + Send + 'static>(
    app: &App,
    call: &Call,
    description: String,
    work: impl FnOnce(Services, Context) -> F,
) -> Result<Response> {
    let mut context = call.context.within(call.context.timeout);
    context.opaque_id = call.context.opaque_id.clone();
    let work = work(Services::clone(&app.services), context.clone());
    let change = AuditedChange::begin(&app.services.cluster.state(), &context);
    let work = Box::pin(work);
    let work = async move {
        let result = work.await;
        change.end_with(&result);
        result
    };
    let id = app
        .services
        .task_manager
        .detach(&app.services.tasks, &context, description, work);
    Response::ok(&json!({"task": format!("{}:{id}", app.services.cluster.local_node().id)}))
}

async fn run_broadcast(app: App, call: Call, order: BroadcastAction) -> Result<Response> {
    let indices = call.indices(IndicesOptions::default())?;
    let shards = broadcast::execute(&app.services, &call.context, indices, order).await?;
    Response::broadcast(&shards)
}

/// A path of one segment that starts with `_` is a mistyped endpoint, never an index.
fn refuse_underscore(indices: IndexNames) -> Result<IndexNames> {
    match indices
        .names
        .iter()
        .find(|name| name.starts_with('_') && *name != "_all")
    {
        Some(name) => Err(Error::InvalidIndexName {
            name: name.clone(),
            detail: "must not start with '_'.".into(),
        }),
        None => Ok(indices),
    }
}
