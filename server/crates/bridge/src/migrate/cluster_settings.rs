//! The cluster settings that move: those that decide which requests are answered, and not those
//! that are about nodes.

use super::plan::{Item, Plan};
use crate::Connection;
use crate::translate::{Note, Verdict};
use serde_json::{Map, Value};
use tandem_action::admin::cluster_settings;
use tandem_common::settings::catalogue::{
    ALLOW_EXPENSIVE_QUERIES, CANCEL_SEARCH_AFTER, DEFAULT_ALLOW_PARTIAL_RESULTS,
    DEFAULT_KEEP_ALIVE, DEFAULT_SEARCH_TIMEOUT, DESTRUCTIVE_REQUIRES_NAME, MAX_BUCKETS,
    MAX_CLAUSE_COUNT, MAX_KEEP_ALIVE, MAX_OPEN_PITS, MAX_OPEN_SCROLLS, SCRIPT_MAX_BYTES,
    SHARD_COUNT_LIMIT,
};
use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::migration::selects;

pub(super) const KIND: &str = "cluster_setting";

const MOVED: [&str; 13] = [
    ALLOW_EXPENSIVE_QUERIES.definition().key,
    CANCEL_SEARCH_AFTER.definition().key,
    DEFAULT_ALLOW_PARTIAL_RESULTS.definition().key,
    DEFAULT_KEEP_ALIVE.definition().key,
    DEFAULT_SEARCH_TIMEOUT.definition().key,
    DESTRUCTIVE_REQUIRES_NAME.definition().key,
    MAX_BUCKETS.definition().key,
    MAX_CLAUSE_COUNT.definition().key,
    MAX_KEEP_ALIVE.definition().key,
    MAX_OPEN_PITS.definition().key,
    MAX_OPEN_SCROLLS.definition().key,
    SCRIPT_MAX_BYTES.definition().key,
    SHARD_COUNT_LIMIT.definition().key,
];

/// Returns the settings of the old cluster, transient ones over persistent ones.
#[tandem_common::boxed]
pub(super) async fn read(connection: &Connection) -> Result<Map<String, Value>> {
    let answer = connection
        .fetch("/_cluster/settings?flat_settings=true")
        .await?;
    Ok(["persistent", "transient"]
        .into_iter()
        .flat_map(|scope| answer[scope].as_object().cloned().unwrap_or_default())
        .collect())
}

/// Returns the value that a setting was given in this cluster. Pure.
pub(super) fn value_here(state: &ClusterState, key: &str) -> Option<Value> {
    Some(
        state
            .transient
            .get(key)
            .or(state.persistent.get(key))
            .or(state.configured.get(key))?
            .to_json(),
    )
}

/// Returns the selected settings that move. One that has been set here keeps its value. Pure.
pub(super) fn items(
    state: &ClusterState,
    there: Map<String, Value>,
    patterns: &[String],
) -> Vec<Item> {
    let moved = there.into_iter().filter(|(key, _)| {
        MOVED.contains(&key.as_str()) && selects(patterns, key) && value_here(state, key).is_none()
    });
    moved
        .map(|(key, value)| Item::new(KIND, &key, Vec::new(), value))
        .collect()
}

/// Stores the settings of a plan, together because they limit each other. A refusal does not stop
/// the migration.
#[tandem_common::boxed]
pub(super) async fn copy(services: &CcrServices, context: &Context, plan: &mut Plan) {
    let settings: Map<String, Value> = plan
        .items
        .iter()
        .filter(|item| item.kind == KIND)
        .map(|item| (item.name.clone(), item.body.clone()))
        .collect();
    if settings.is_empty() {
        return;
    }
    if let Err(error) = cluster_settings::update(
        services,
        context,
        Value::from_iter([("persistent", Value::Object(settings))]),
    )
    .await
    {
        for item in plan.items.iter_mut().filter(|item| item.kind == KIND) {
            item.notes.push(Note::new(
                Verdict::WithoutEffect,
                "storing it",
                error.to_string(),
            ));
            item.verdict = Verdict::WithoutEffect;
        }
    }
}
