//! `_search_shards` and `_resolve/index`: the shards and indices that an expression resolves to.

use super::cluster_state::{copy_json, node_json};
use crate::framework::call::INDICES;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::admin::resolve_index::{self, ResolvedIndex};
use tandem_action::read::search_shards::{self, SearchShardsResponse, SearchedIndex};
use tandem_common::{Action, Result};
use tandem_query::SearchSource;
use tandem_state::resolve::IndicesOptions;

const SEARCH_SHARDS: &[&[&str]] = &[INDICES, &["routing", "preference", "local"]];

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("indices:admin/shards/search_shards");
    let methods: &[Method] = &[Method::GET, Method::POST];
    vec![
        Route::new(
            methods,
            "/_search_shards",
            action,
            SEARCH_SHARDS,
            search_shards,
        ),
        Route::new(
            methods,
            "/{index}/_search_shards",
            action,
            SEARCH_SHARDS,
            search_shards,
        ),
        Route::new(
            &[Method::GET],
            "/_resolve/index/{index}",
            Action("indices:admin/resolve/index"),
            &[&["expand_wildcards"]],
            resolve,
        ),
    ]
}

async fn search_shards(app: App, call: Call) -> Result<Response> {
    let lenient = IndicesOptions {
        ignore_unavailable: true,
        ..IndicesOptions::default()
    };
    let found = search_shards::execute(
        &app.services,
        &call.context,
        call.indices(lenient)?,
        call.params.text("routing"),
        call.params.text("preference"),
        SearchSource::parse_text(&call.body)?.slice,
    )
    .await?;
    Response::ok(&search_shards_json(&found))
}

fn search_shards_json(found: &SearchShardsResponse) -> Value {
    let mut nodes = Map::new();
    let mut shards = Vec::new();
    for shard in &found.shards {
        for node in shard
            .copies
            .iter()
            .filter_map(|copy| found.state.nodes.get(copy.node.as_ref()?))
        {
            nodes.insert(node.id.to_string(), json!(node_json(node)));
        }
        shards.push(
            shard
                .copies
                .iter()
                .map(|copy| copy_json(copy, &shard.copies, &shard.index, shard.shard as usize))
                .collect::<Value>(),
        );
    }
    let index_json = |index: &SearchedIndex| {
        let mut fields = Map::new();
        if !index.aliases.is_empty() {
            fields.insert("aliases".into(), index.aliases.clone().into());
        }
        fields.extend(
            index
                .filter
                .as_ref()
                .map(|filter| ("filter".to_owned(), written_out(filter))),
        );
        Value::Object(fields)
    };
    let indices: Map<String, Value> = found
        .indices
        .iter()
        .map(|(name, index)| (name.clone(), index_json(index)))
        .collect();
    json!({"nodes": nodes, "indices": indices, "shards": shards})
}

/// Expands a filter as OpenSearch prints it: `term` in its long form, and `bool` with its defaults.
fn written_out(filter: &Value) -> Value {
    let short = |fields: &Map<String, Value>| {
        fields.len() == 1 && fields.values().all(|value| !value.is_object())
    };
    if let Some(fields) = filter
        .get("term")
        .and_then(Value::as_object)
        .filter(|fields| short(fields))
    {
        let full = |(name, value): (&String, &Value)| {
            (name.clone(), json!({"value": value, "boost": 1.0}))
        };
        return json!({"term": fields.iter().map(full).collect::<Map<_, _>>()});
    }
    if let Some(clauses) = filter.get("bool").and_then(Value::as_object) {
        let all = |(name, clause): (&String, &Value)| {
            let clause = match clause {
                Value::Array(list) => list.iter().map(written_out).collect(),
                other => other.clone(),
            };
            (name.clone(), clause)
        };
        let mut clauses: Map<String, Value> = clauses.iter().map(all).collect();
        clauses.entry("adjust_pure_negative").or_insert(true.into());
        clauses.entry("boost").or_insert(1.0.into());
        return json!({"bool": clauses});
    }
    filter.clone()
}

async fn resolve(app: App, call: Call) -> Result<Response> {
    let found = resolve_index::execute(
        &app.services,
        &call.context,
        call.indices(IndicesOptions::default())?,
    )
    .await?;
    let index_json = |index: &ResolvedIndex| {
        let mut body = json!({"name": index.name});
        if !index.aliases.is_empty() {
            body["aliases"] = index.aliases.clone().into();
        }
        body["attributes"] = index.attributes.clone().into();
        if let Some(stream) = &index.data_stream {
            body["data_stream"] = stream.as_str().into();
        }
        body
    };
    let aliases: Vec<Value> = found
        .aliases
        .iter()
        .map(|(name, indices)| json!({"name": name, "indices": indices}))
        .collect();
    let streams = found.data_streams.iter();
    let streams: Vec<Value> = streams
        .map(|(name, stream)| json!({"name": name, "backing_indices": stream.indices, "timestamp_field": stream.timestamp_field}))
        .collect();
    Response::ok(&json!({
        "indices": found.indices.iter().map(index_json).collect::<Vec<_>>(), "aliases": aliases, "data_streams": streams,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_short_form_of_a_filter_is_written_out() {
        assert_eq!(
            written_out(&json!({"term": {"a": "x"}})),
            json!({"term": {"a": {"value": "x", "boost": 1.0}}})
        );
        let two = json!({"bool": {"should": [{"term": {"a": "x"}}]}});
        assert_eq!(
            written_out(&two),
            json!({"bool": {"should": [{"term": {"a": {"value": "x", "boost": 1.0}}}], "adjust_pure_negative": true, "boost": 1.0}})
        );
        for full in [
            json!({"term": {"a": {"value": "x"}}}),
            json!({"match_all": {}}),
        ] {
            assert_eq!(written_out(&full), full);
        }
    }
}
