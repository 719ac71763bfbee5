//! The index that a push writes to: its identity, its settings and its sequence numbers.

use crate::{Connection, Method, encode};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, BLOCKS_READ_ONLY, BLOCKS_WRITE, GC_DELETES, INDEX_ALLOCATION_ENABLE,
    NUMBER_OF_REPLICAS, NUMBER_OF_ROUTING_SHARDS, NUMBER_OF_SHARDS, WAIT_FOR_ACTIVE_SHARDS,
};
use tandem_common::{Error, ErrorKind, Result, log};
use tandem_mapping::field_types::date_math_names;
use tandem_state::IndexMetadata;
use tandem_state::push::Push;

/// The id of the ingest pipeline that refuses the old writers. The push passes it by.
pub(crate) const FENCE: &str = "tandem-fence";
/// How long the target remembers a delete. A request that is delayed for longer would bring the
/// document back.
const REMEMBER_DELETES: &str = "1h";
const DEFAULT_PIPELINE: &str = "index.default_pipeline";
const FINAL_PIPELINE: &str = "index.final_pipeline";
/// The beginnings of the settings that a new target needs to take the mapping and the documents.
const COPIED: [&str; 5] = [
    "index.analysis.",
    "index.similarity.",
    "index.mapping.",
    "index.max_ngram_diff",
    "index.max_shingle_diff",
];
/// The settings of [`Target::settings_that_stall`].
const STALLING: [&str; 4] = [
    WAIT_FOR_ACTIVE_SHARDS.definition().key,
    NUMBER_OF_REPLICAS.definition().key,
    AUTO_EXPAND_REPLICAS.definition().key,
    INDEX_ALLOCATION_ENABLE.definition().key,
];

pub(super) fn refused(reason: String) -> Error {
    ErrorKind::PushRefused.because(reason)
}

/// Returns the date math of an index if it still gives `name`, so that the target rolls over with
/// the date too. The target evaluates it by its own clock, so it must give that name for a while
/// before and after.
fn name_to_create<'n>(name: &'n str, date_math: Option<&'n str>, now_millis: i64) -> &'n str {
    const CLOCK_SKEW_MILLIS: i64 = 300_000;
    let gives_name = |math: &str, skew: i64| {
        date_math_names(math.to_owned(), || now_millis + skew)
            .is_ok_and(|resolved| resolved == name)
    };
    date_math
        .filter(|math| {
            [-CLOCK_SKEW_MILLIS, 0, CLOCK_SKEW_MILLIS]
                .into_iter()
                .all(|skew| gives_name(math, skew))
        })
        .unwrap_or(name)
}

/// An index of another cluster.
#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) uuid: String,
    /// Its mapping type, in Elasticsearch 6.
    pub(super) type_name: Option<String>,
    /// The data stream that it backs.
    pub(crate) stream: Option<String>,
    /// Its mappings, without the type.
    pub(super) mappings: Value,
    /// Its settings, with flat keys.
    pub(crate) settings: Value,
}

impl Target {
    pub(crate) async fn describe(connection: &Connection, name: &str) -> Result<Self> {
        let has_types = connection.version().await?.has_types();
        let answer = connection
            .fetch(&format!("/{}?flat_settings=true", encode(name)))
            .await?;
        let index = answer.get(name).ok_or_else(|| {
            refused(format!(
                "[{name}] is an alias or a data stream there, and not an index"
            ))
        })?;
        Ok(Self::parse(index, has_types))
    }

    /// Reads one index of the answer to `GET /{index}?flat_settings=true`. Pure.
    pub(crate) fn parse(index: &Value, has_types: bool) -> Self {
        let own_type = || {
            index["mappings"]
                .as_object()?
                .keys()
                .find(|name| *name != "_default_")
                .cloned()
        };
        let type_name = has_types.then(|| own_type().unwrap_or_else(|| "_doc".to_owned()));
        Self {
            uuid: index["settings"]["index.uuid"]
                .as_str()
                .unwrap_or_default()
                .to_owned(),
            mappings: type_name
                .as_ref()
                .map_or(&index["mappings"], |name| &index["mappings"][name])
                .clone(),
            type_name,
            stream: index["data_stream"].as_str().map(str::to_owned),
            settings: index["settings"].clone(),
        }
    }

    /// Creates an index that routes and maps documents as `like` does, and has these `settings`
    /// too.
    pub(crate) async fn create(
        connection: &Connection,
        name: &str,
        like: &IndexMetadata,
        mut settings: Map<String, Value>,
    ) -> Result<Self> {
        let is_copied =
            |key: &str| key == "index.knn" || COPIED.iter().any(|start| key.starts_with(start));
        let copied = like.settings.iter().filter(|(key, _)| is_copied(key));
        settings.extend(copied.map(|(key, value)| (key.to_owned(), value.to_json())));
        settings.insert(NUMBER_OF_SHARDS.key.into(), like.number_of_shards().into());
        settings.insert(
            NUMBER_OF_ROUTING_SHARDS.key.into(),
            like.number_of_routing_shards().into(),
        );
        let mappings = like.mapping.to_json();
        let mappings = if connection.version().await?.has_types() {
            json!({"_doc": mappings})
        } else {
            mappings
        };
        let provided = name_to_create(name, like.date_math_name(), clock::wall_millis());
        connection
            .json(
                Method::PUT,
                &format!("/{}", encode(provided)),
                Some(&json!({"settings": settings, "mappings": mappings})),
            )
            .await?;
        Self::describe(connection, name).await
    }

    pub(crate) fn number_of_shards(&self) -> Option<usize> {
        self.settings[NUMBER_OF_SHARDS.key].as_str()?.parse().ok()
    }

    pub(crate) fn is_blocked(&self) -> bool {
        self.settings[BLOCKS_WRITE.key] == "true"
    }

    /// Returns the settings that a push needs, and their present values.
    pub(crate) fn settings_while_pushed(
        &self,
        is_fenced: bool,
    ) -> (Map<String, Value>, Map<String, Value>) {
        let mut needed = Map::new();
        needed.insert(BLOCKS_WRITE.key.into(), Value::Null);
        if self.settings[BLOCKS_READ_ONLY.key] == "true" {
            needed.insert(BLOCKS_READ_ONLY.key.into(), Value::Null);
        }
        needed.insert(GC_DELETES.key.into(), REMEMBER_DELETES.into());
        // The documents have been through it here, and no request can skip it.
        if !self.settings[FINAL_PIPELINE].is_null() {
            needed.insert(FINAL_PIPELINE.into(), Value::Null);
        }
        if is_fenced {
            needed.insert(DEFAULT_PIPELINE.into(), FENCE.into());
        }
        self.with_present(needed)
    }

    /// Returns the settings under which no write of another client is carried out, and their
    /// present values.
    ///
    /// A pipeline sees neither deletes nor updates, and a block would refuse the push too. The
    /// number of active copies that a write waits for is the one condition that a request can
    /// waive. It cannot exceed the number of copies, so one is added that is never allocated.
    pub(crate) fn settings_that_stall(&self) -> (Map<String, Value>, Map<String, Value>) {
        let replicas: u64 = self.settings[NUMBER_OF_REPLICAS.key]
            .as_str()
            .and_then(|count| count.parse().ok())
            .unwrap_or(1);
        let mut needed = Map::new();
        needed.insert(WAIT_FOR_ACTIVE_SHARDS.key.into(), "all".into());
        needed.insert(
            NUMBER_OF_REPLICAS.key.into(),
            replicas.saturating_add(1).to_string().into(),
        );
        needed.insert(INDEX_ALLOCATION_ENABLE.key.into(), "primaries".into());
        if !self.settings[AUTO_EXPAND_REPLICAS.key].is_null() {
            needed.insert(AUTO_EXPAND_REPLICAS.key.into(), "false".into());
        }
        self.with_present(needed)
    }

    fn with_present(&self, needed: Map<String, Value>) -> (Map<String, Value>, Map<String, Value>) {
        let present = needed
            .keys()
            .map(|key| (key.clone(), self.settings[key].clone()))
            .collect();
        (needed, present)
    }
}

/// Whether the target of a push carries out no write of another client.
pub fn stops_other_writers(push: &Push) -> bool {
    push.settings.contains_key(WAIT_FOR_ACTIVE_SHARDS.key)
}

/// Takes the settings of [`Target::settings_that_stall`] out of a push.
pub(super) fn give_up_stalling(push: &mut Push) {
    for settings in [&mut push.settings, &mut push.former_settings] {
        settings.retain(|key, _| !STALLING.contains(&key.as_str()));
    }
}

/// Stores the pipeline [`FENCE`], and returns whether that has succeeded. It refuses new documents
/// at once, where they would otherwise stall.
pub(crate) async fn put_fence(connection: &Connection) -> bool {
    let fence = json!({
        "description": "Refuses documents for an index that has moved to Tandem",
        "processors": [{"fail": {"message": "this index has moved to another cluster, and takes no writes here"}}],
    });
    let stored = connection
        .json(
            Method::PUT,
            &format!("/_ingest/pipeline/{FENCE}"),
            Some(&fence),
        )
        .await;
    stored.inspect_err(|error| log::warn!(alias = connection.alias(), %error, "old writers are not fenced by a pipeline")).is_ok()
}

pub(crate) async fn put_settings(
    connection: &Connection,
    name: &str,
    settings: &Map<String, Value>,
) -> Result<()> {
    put_settings_of(connection, &encode(name), settings).await
}

/// As [`put_settings`], for a list of encoded names.
pub(crate) async fn put_settings_of(
    connection: &Connection,
    list: &str,
    settings: &Map<String, Value>,
) -> Result<()> {
    // A read-only index takes only a request that lifts the block and does nothing else.
    if settings.len() > 1 && settings.contains_key(BLOCKS_READ_ONLY.key) {
        send_settings(
            connection,
            list,
            Value::from_iter([(BLOCKS_READ_ONLY.key, Value::Null)]),
        )
        .await?;
    }
    send_settings(connection, list, Value::Object(settings.clone())).await
}

/// As [`put_settings_of`], but always in one request.
#[tandem_common::boxed]
pub(crate) async fn send_settings(connection: &Connection, list: &str, body: Value) -> Result<()> {
    let answer = connection
        .json(Method::PUT, &format!("/{list}/_settings"), Some(&body))
        .await?;
    if answer["acknowledged"] == true {
        Ok(())
    } else {
        Err(Error::Timeout {
            reason: format!(
                "not every node of [{}] has taken the settings of [{list}]",
                connection.alias()
            ),
        })
    }
}

/// Refuses the writes that wait at the fence of a push that has ended, with a block that its former
/// settings lift again. They could otherwise be carried out long after their clients have given up,
/// or go on waiting for a replica that was missing before.
pub(crate) async fn refuse_stalled(connection: &Connection, push: &Push) -> Result<()> {
    if !stops_other_writers(push) {
        return Ok(());
    }
    put_write_block(connection, &push.target, "true".into()).await
}

/// Sets the write block of an index; null lifts it.
pub(crate) async fn put_write_block(
    connection: &Connection,
    name: &str,
    value: Value,
) -> Result<()> {
    put_settings(
        connection,
        name,
        &Map::from_iter([(BLOCKS_WRITE.key.to_owned(), value)]),
    )
    .await
}

/// Whether each document is known to be in the shard of the same number there and here.
pub(super) async fn routes_alike(
    connection: &Connection,
    name: &str,
    index: &IndexMetadata,
) -> bool {
    let state = connection
        .fetch(&format!("/_cluster/state/metadata/{}", encode(name)))
        .await
        .unwrap_or_default();
    let there = &state["metadata"]["indices"][name];
    let shards = there["settings"]["index"]["number_of_shards"]
        .as_str()
        .and_then(|shards| shards.parse().ok());
    shards == Some(index.number_of_shards())
        && (shards == Some(1) || there["routing_num_shards"] == index.number_of_routing_shards())
}

/// Returns the `max_seq_no` of each primary that answers.
///
/// # Errors
/// The index is not the one with this UUID. Even a delete would create a missing one.
pub(crate) async fn max_seq_nos(
    connection: &Connection,
    name: &str,
    uuid: &str,
) -> Result<BTreeMap<u32, i64>> {
    let stats = connection
        .fetch(&format!("/{}/_stats/docs?level=shards", encode(name)))
        .await?;
    max_seq_nos_in(&stats["indices"][name], name, uuid)
}

/// As [`max_seq_nos`], from the statistics of the index. Pure.
pub(crate) fn max_seq_nos_in(index: &Value, name: &str, uuid: &str) -> Result<BTreeMap<u32, i64>> {
    match index["uuid"].as_str() {
        None => {
            return Err(Error::UnavailableShards {
                reason: format!("no shard of the target [{name}] is active"),
            });
        }
        Some(found) if found != uuid => {
            return Err(refused(format!(
                "the target [{name}] was deleted and created again"
            )));
        }
        Some(_) => {}
    }
    let of_primary = |(number, copies): (&String, &Value)| {
        let primary = copies
            .as_array()?
            .iter()
            .find(|copy| copy["routing"]["primary"] == true)?;
        Some((
            number.parse().ok()?,
            primary["seq_no"]["max_seq_no"].as_i64()?,
        ))
    };
    Ok(index["shards"]
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(of_primary)
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_created_with_date_math_only_while_that_gives_its_name() {
        let name = "logs-1970.01.01-000002";
        let math = "<logs-{now/d}-000002>";
        for (minute, expected) in [(720, math), (1_439, name), (2_000, name)] {
            assert_eq!(
                name_to_create(name, Some(math), minute * 60_000),
                expected,
                "{minute}"
            );
        }
    }
}
