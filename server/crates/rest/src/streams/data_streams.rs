//! `_data_stream`: create, get, delete and statistics.

use crate::documents::document::CopiesJson;
use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call, archive};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::streams::{data_streams, stats};
use tandem_common::settings::split_list;
use tandem_common::{Action, Result, units};
use tandem_state::ClusterState;
use tandem_state::health::{self, Health};
use tandem_state::resolve::Purpose;
use tandem_state::streams::DataStream;

pub(super) fn routes() -> Vec<Route> {
    let one = "/_data_stream/{name}";
    let get_action = Action("indices:admin/data_stream/get");
    let stats_action = Action("indices:monitor/data_stream/stats");
    vec![
        Route::new(
            &[Method::PUT],
            one,
            Action("indices:admin/data_stream/create"),
            &[CLUSTER_MANAGER],
            create,
        ),
        Route::new(
            &[Method::GET],
            "/_data_stream",
            get_action,
            &[CLUSTER_MANAGER, &["local"]],
            get,
        ),
        Route::new(
            &[Method::GET],
            one,
            get_action,
            &[CLUSTER_MANAGER, &["local"]],
            get,
        ),
        Route::new(
            &[Method::DELETE],
            one,
            Action("indices:admin/data_stream/delete"),
            &[CLUSTER_MANAGER],
            delete,
        ),
        Route::new(
            &[Method::GET],
            "/_data_stream/_stats",
            stats_action,
            &[],
            statistics,
        ),
        Route::new(
            &[Method::GET],
            "/_data_stream/{name}/_stats",
            stats_action,
            &[],
            statistics,
        ),
    ]
}

async fn create(app: App, call: Call) -> Result<Response> {
    Response::acknowledged(
        data_streams::create(&app.services, &call.context, call.value("name"))
            .await?
            .acknowledged,
    )
}

async fn delete(app: App, mut call: Call) -> Result<Response> {
    let names = split_list(call.value("name"));
    archive::before_deletion(
        &app,
        &mut call,
        &archive::any_named(&names),
        Purpose::Metadata,
    )
    .await;
    Response::acknowledged(
        data_streams::delete(&app.services, &call.context, &names)
            .await?
            .acknowledged,
    )
}

async fn get(app: App, call: Call) -> Result<Response> {
    let state = app.services.cluster.state();
    let mut shown = Vec::new();
    for (name, stream) in data_streams::get(
        &app.services,
        &call.context,
        &state,
        &split_list(call.value("name")),
    )? {
        let mut body = stream_json(&state, &name, &stream);
        let status = state
            .backing_indices(&stream)
            .map(|index| health::of_index(&state, index).0)
            .min()
            .unwrap_or(Health::Green);
        body["status"] = status.as_str().to_uppercase().into();
        if let Some((template, _)) = state
            .templates
            .composable_for(state.name_for_templates(&name), false)
        {
            body["template"] = template.as_str().into();
        }
        shown.push(body);
    }
    Response::ok(&json!({"data_streams": shown}))
}

/// A data stream as the cluster state API shows it.
pub(crate) fn stream_json(state: &ClusterState, name: &str, stream: &DataStream) -> Value {
    let indices: Vec<Value> = state
        .backing_indices(stream)
        .map(|index| json!({"index_name": index.name, "index_uuid": index.uuid}))
        .collect();
    json!({"name": name, "timestamp_field": {"name": stream.timestamp_field}, "indices": indices, "generation": stream.generation})
}

async fn statistics(app: App, call: Call) -> Result<Response> {
    let (shards, streams) = stats::execute(
        &app.services,
        &call.context,
        &split_list(call.value("name")),
    )
    .await?;
    let human = call.params.bool("human", false)?;
    // These keys do not end in `_in_bytes`, so `human` does not add their readable form
    // automatically.
    let add_size = |body: &mut Map<String, Value>, key: &str, bytes: u64| {
        if human {
            body.insert(key.to_owned(), Value::from(units::format_bytes(bytes)));
        }
        body.insert(format!("{key}_bytes"), bytes.into());
    };
    let mut shown = Vec::new();
    for stream in &streams {
        let mut body = Map::new();
        body.insert("data_stream".into(), stream.name.as_str().into());
        body.insert("backing_indices".into(), stream.backing_indices.into());
        add_size(&mut body, "store_size", stream.store_bytes);
        body.insert("maximum_timestamp".into(), stream.maximum_timestamp.into());
        shown.push(Value::Object(body));
    }
    let mut body = Map::new();
    body.insert("_shards".into(), json!(CopiesJson::of(&shards)));
    body.insert("data_stream_count".into(), streams.len().into());
    body.insert(
        "backing_indices".into(),
        streams
            .iter()
            .map(|stream| stream.backing_indices)
            .sum::<usize>()
            .into(),
    );
    add_size(
        &mut body,
        "total_store_size",
        streams.iter().map(|stream| stream.store_bytes).sum(),
    );
    body.insert("data_streams".into(), shown.into());
    Response::ok(&body)
}
