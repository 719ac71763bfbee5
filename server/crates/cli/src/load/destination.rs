//! The index, alias or data stream that is loaded into. Each function takes its name as a path
//! segment.

use crate::answer::{entries, number, text};
use crate::api::{Api, segment};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tandem_common::Result;
use tandem_common::settings::catalogue::{APPEND_ONLY, INDEX_UUID};
use tandem_load::Plan;

/// What a load has had to create.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Created {
    Index,
    DataStream,
}

/// What stands behind the name, as far as the user may know.
pub(super) struct Indices {
    pub(super) uuids: Vec<String>,
    /// A row may then be in another index than the one that takes the writes.
    pub(super) are_several: bool,
    /// Data streams and append-only indices refuse the action `index`.
    pub(super) take_only_create: bool,
    /// Nothing can be deleted from one of them.
    pub(super) is_append_only: bool,
    /// The routing that an alias gives to the documents of each index.
    pub(super) routings: Vec<(String, String)>,
}

impl Indices {
    pub(super) async fn behind(api: &Api, index: &str) -> Self {
        let read = async |what: &str| {
            api.get(&format!("/{index}/{what}"))
                .await
                .unwrap_or_default()
        };
        let mappings = read("_mapping").await;
        let settings = read("_settings?flat_settings=true").await;
        let aliases = read("_alias").await;
        let setting = |key: &str| {
            entries(&settings)
                .map(|(_, found)| text(&found["settings"][key]).to_owned())
                .collect::<Vec<_>>()
        };
        let is_stream = entries(&mappings).any(|(name, found)| {
            name != index && found["mappings"]["_data_stream_timestamp"]["enabled"] == true
        });
        let routing = |(name, found): (&str, &Value)| {
            let (_, alias) =
                entries(&found["aliases"]).find(|(alias, _)| segment(alias) == index)?;
            Some((name.to_owned(), alias["index_routing"].as_str()?.to_owned()))
        };
        let is_append_only = setting(APPEND_ONLY.key).iter().any(|value| value == "true");
        Self {
            uuids: setting(INDEX_UUID.key),
            are_several: entries(&mappings).count() > 1,
            take_only_create: is_stream || is_append_only,
            is_append_only,
            routings: entries(&aliases).filter_map(routing).collect(),
        }
    }
}

/// The mapping of the newest index behind a name; `None` if there is no index.
pub(super) async fn existing_mapping(api: &Api, index: &str) -> Result<Option<Value>> {
    match api.get(&format!("/{index}/_mapping")).await {
        Ok(found) => Ok(entries(&found)
            .max_by_key(|(name, _)| *name)
            .map(|(_, index)| index["mappings"].clone())),
        Err(error) if error.status() == 404 => Ok(None),
        Err(error) => Err(error),
    }
}

/// What templates would give a new index, as far as the user may know.
pub(super) async fn template_mapping(api: &Api, index: &str) -> Value {
    let simulated = api
        .call(
            "POST",
            &format!("/_index_template/_simulate_index/{index}"),
            None,
        )
        .await;
    simulated
        .map(|simulated| simulated["template"]["mappings"].clone())
        .unwrap_or_default()
}

/// How many documents a search finds; `None` unless every shard has answered.
pub(super) async fn count(api: &Api, index: &str) -> Option<u64> {
    count_at(api, &format!("/{index}/_count")).await
}

/// The same for the documents with a value that `ignore_malformed` has kept out of the index.
pub(super) async fn count_malformed(api: &Api, index: &str) -> Option<u64> {
    count_at(api, &format!("/{index}/_count?q=_exists_:_ignored")).await
}

async fn count_at(api: &Api, path: &str) -> Option<u64> {
    let found = api.get(path).await.ok()?;
    let shards = &found["_shards"];
    if number(&shards["successful"]) != number(&shards["total"]) {
        return None;
    }
    found["count"].as_u64()
}

/// Returns whether it has worked. A user who may write but not refresh sees the documents a second
/// later.
pub(super) async fn refresh(api: &Api, index: &str) -> bool {
    api.call("POST", &format!("/{index}/_refresh"), None)
        .await
        .is_ok_and(|refreshed| refreshed["_shards"]["failed"] == 0)
}

pub(super) async fn create(api: &Api, index: &str, plan: &Plan) -> Result<Created> {
    let body = Value::from_iter([
        ("settings", Value::from(plan.settings.clone())),
        ("mappings", plan.mappings.clone()),
    ]);
    let Err(error) = api.call("PUT", &format!("/{index}"), Some(&body)).await else {
        return Ok(Created::Index);
    };
    // A template may keep the name for a data stream.
    api.call("PUT", &format!("/_data_stream/{index}"), None)
        .await
        .map_err(|_| error)?;
    add_fields(api, index, plan)
        .await
        .map(|()| Created::DataStream)
}

pub(super) async fn add_fields(api: &Api, index: &str, plan: &Plan) -> Result<()> {
    if entries(&plan.mappings["properties"]).next().is_some() {
        api.call("PUT", &format!("/{index}/_mapping"), Some(&plan.mappings))
            .await?;
    }
    Ok(())
}
