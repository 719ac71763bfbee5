//! The response of `_cluster/health`.

use super::{Level, active_percent};
use crate::certificates::TlsHealthJson;
use crate::framework::typed::{Named, response};
use std::collections::BTreeMap;
use tandem_action::monitor::health::{HealthResponse, IndexHealth, ShardCounts};
use tandem_state::health::{Health as HealthStatus, NodesOfValue};

/// The health of a cluster. A wait that times out has the same body, with status 408.
#[response]
pub(super) struct HealthJson {
    cluster_name: String,
    status: &'static str,
    timed_out: bool,
    number_of_nodes: u32,
    number_of_data_nodes: u32,
    discovered_master: bool,
    discovered_cluster_manager: bool,
    active_primary_shards: u32,
    #[serde(flatten)]
    copies: CopyCountsJson,
    delayed_unassigned_shards: u32,
    number_of_pending_tasks: u32,
    number_of_in_flight_fetch: u32,
    task_max_waiting_in_queue_millis: u64,
    active_shards_percent_as_number: f64,
    indices: Option<Named<IndexHealthJson>>,
    awareness_attributes: Option<Named<Named<AttributeHealthJson>>>,
    tls: Option<TlsHealthJson>,
}

impl HealthJson {
    pub(super) fn of(health: &HealthResponse, level: Level, tls: Option<TlsHealthJson>) -> Self {
        let indices = health
            .indices
            .iter()
            .map(|(name, index)| (name.clone(), IndexHealthJson::of(index, level)));
        let values = |values: &BTreeMap<String, NodesOfValue>| -> Named<AttributeHealthJson> {
            values
                .iter()
                .map(|(value, nodes)| (value.clone(), AttributeHealthJson::of(nodes)))
                .collect()
        };
        let attributes = health
            .attributes
            .iter()
            .map(|(name, of)| (name.clone(), values(of)));
        Self {
            cluster_name: health.cluster_name.clone(),
            status: health.status.as_str(),
            timed_out: health.timed_out,
            number_of_nodes: health.number_of_nodes,
            number_of_data_nodes: health.number_of_data_nodes,
            discovered_master: health.discovered_cluster_manager,
            discovered_cluster_manager: health.discovered_cluster_manager,
            active_primary_shards: health.shards.active_primary,
            copies: CopyCountsJson::of(&health.shards),
            delayed_unassigned_shards: health.shards.delayed,
            number_of_pending_tasks: health.pending_changes,
            number_of_in_flight_fetch: 0,
            task_max_waiting_in_queue_millis: health.pending_millis,
            active_shards_percent_as_number: active_percent(&health.shards),
            indices: matches!(level, Level::Indices | Level::Shards).then(|| indices.collect()),
            awareness_attributes: (level == Level::Attributes).then(|| attributes.collect()),
            tls,
        }
    }
}

#[response]
struct CopyCountsJson {
    active_shards: u32,
    relocating_shards: u32,
    initializing_shards: u32,
    unassigned_shards: u32,
}

impl CopyCountsJson {
    fn of(counts: &ShardCounts) -> Self {
        Self {
            active_shards: counts.active,
            relocating_shards: counts.relocating,
            initializing_shards: counts.initializing,
            unassigned_shards: counts.unassigned,
        }
    }
}

/// An unassigned copy belongs to no attribute value, which OpenSearch shows as -1. All values have
/// the same search weight.
#[response]
struct AttributeHealthJson {
    active_shards: u32,
    initializing_shards: u32,
    relocating_shards: u32,
    unassigned_shards: i32,
    data_nodes: u32,
    weight: f64,
}

impl AttributeHealthJson {
    fn of(NodesOfValue { data_nodes, copies }: &NodesOfValue) -> Self {
        Self {
            active_shards: copies.active,
            initializing_shards: copies.initializing,
            relocating_shards: copies.relocating,
            unassigned_shards: -1,
            data_nodes: *data_nodes,
            weight: 1.0,
        }
    }
}

#[response]
struct IndexHealthJson {
    status: &'static str,
    number_of_shards: u32,
    number_of_replicas: u32,
    active_primary_shards: u32,
    #[serde(flatten)]
    copies: CopyCountsJson,
    shards: Option<Named<ShardHealthJson>>,
}

#[response]
struct ShardHealthJson {
    status: &'static str,
    primary_active: bool,
    #[serde(flatten)]
    copies: CopyCountsJson,
}

impl IndexHealthJson {
    fn of(index: &IndexHealth, level: Level) -> Self {
        let shard = |(status, counts): &(HealthStatus, ShardCounts)| ShardHealthJson {
            status: status.as_str(),
            primary_active: counts.active_primary > 0,
            copies: CopyCountsJson::of(counts),
        };
        Self {
            status: index.status.as_str(),
            number_of_shards: index.number_of_shards,
            number_of_replicas: index.number_of_replicas,
            active_primary_shards: index.counts.active_primary,
            copies: CopyCountsJson::of(&index.counts),
            shards: (level == Level::Shards).then(|| {
                index
                    .shards
                    .iter()
                    .map(|(number, one)| (number.to_string(), shard(one)))
                    .collect()
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn health_has_opensearchs_fields_in_its_order() {
        let counts = ShardCounts {
            active_primary: 3,
            active: 3,
            unassigned: 1,
            ..ShardCounts::default()
        };
        let index = IndexHealth {
            status: HealthStatus::Yellow,
            number_of_shards: 3,
            number_of_replicas: 1,
            counts,
            shards: BTreeMap::from([(0, (HealthStatus::Green, counts))]),
        };
        let health = HealthResponse {
            cluster_name: "c".into(),
            status: HealthStatus::Yellow,
            timed_out: false,
            number_of_nodes: 1,
            number_of_data_nodes: 1,
            discovered_cluster_manager: true,
            shards: counts,
            indices: BTreeMap::from([("i".to_owned(), index)]),
            attributes: Vec::new(),
            pending_changes: 0,
            pending_millis: 0,
        };
        let shown = |level| json!(HealthJson::of(&health, level, None));
        let text = shown(Level::Cluster).to_string();
        assert!(
            text.starts_with(r#"{"cluster_name":"c","status":"yellow","timed_out":false,"number_of_nodes":1,"number_of_data_nodes":1,"#),
            "{text}"
        );
        assert!(
            text.ends_with(r#""active_shards_percent_as_number":75.0}"#),
            "{text}"
        );
        assert_eq!(
            shown(Level::Shards)["indices"]["i"]["shards"]["0"]["primary_active"],
            true
        );
        assert!(
            shown(Level::Indices)["indices"]["i"]
                .get("shards")
                .is_none()
        );
    }
}
