//! The replication sections of `_cluster/state`, as tools for the OpenSearch replication plugin
//! expect them.

use crate::framework::typed::{Named, Nullable, response};
use schemars::JsonSchema;
use serde::Serialize;
use tandem_common::NodeId;
use tandem_state::{ClusterState, PersistentTask, ReplicationEntry};

/// `replication_metadata`: the state and leader alias of each follower index.
#[response]
pub(crate) struct ReplicationMetadataJson {
    replication_details: Named<ReplicationDetailsJson>,
}

#[response]
struct ReplicationDetailsJson {
    #[serde(rename = "REPLICATION_LAST_KNOWN_OVERALL_STATE")]
    state: &'static str,
    connection_name: String,
}

impl ReplicationMetadataJson {
    pub(crate) fn of(state: &ClusterState) -> Self {
        let details = |entry: &ReplicationEntry| ReplicationDetailsJson {
            state: entry.plugin_state().as_str(),
            connection_name: entry.leader_alias.clone(),
        };
        Self {
            replication_details: state
                .replications
                .iter()
                .map(|(index, entry)| (index.clone(), details(entry)))
                .collect(),
        }
    }
}

/// `persistent_tasks`: one task per running follower index, per shard of such an index, and per
/// active auto-follow rule. Rules run on the cluster manager.
#[response]
pub(crate) struct PersistentTasksJson {
    last_allocation_id: u64,
    tasks: Vec<PersistentTaskJson>,
}

impl PersistentTasksJson {
    pub(crate) fn of(state: &ClusterState, manager: Option<&NodeId>) -> Self {
        let running = state
            .replications
            .iter()
            .filter(|(_, entry)| entry.is_running());
        let mut tasks: Vec<PersistentTaskJson> = running
            .flat_map(|(index, entry)| index_tasks(state, index, entry))
            .collect();

        for (key, rule) in state.follow_rules.iter().filter(|(_, rule)| !rule.paused) {
            let params = TaskParamsJson::Rule {
                leader_cluster: rule.leader_alias.clone(),
                pattern_name: rule.name.clone(),
            };
            tasks.push(PersistentTaskJson::of(
                PersistentTask::Rule(key),
                params,
                None,
                manager,
            ));
        }

        Self {
            last_allocation_id: tasks
                .iter()
                .map(|task| task.allocation_id)
                .max()
                .unwrap_or(0),
            tasks,
        }
    }
}

/// Returns the task of a follower index and, after its bootstrap, the tasks of its shards.
fn index_tasks(
    state: &ClusterState,
    name: &str,
    entry: &ReplicationEntry,
) -> Vec<PersistentTaskJson> {
    let bootstrapped = state
        .index_by_uuid(&entry.follower_uuid)
        .filter(|index| index.all_shards_have_started());
    let node = |shard| {
        state
            .primary(&entry.follower_uuid, shard)
            .and_then(|copy| copy.node.as_ref())
    };
    let leader = &entry.leader_index;
    let leader_uuid = &entry.leader_uuid;

    let params = TaskParamsJson::Index {
        leader_alias: entry.leader_alias.clone(),
        leader_index: LeaderIndexJson {
            index_name: leader.clone(),
            index_uuid: leader_uuid.to_string(),
        },
        follower_index: name.to_owned(),
    };
    let phase = if bootstrapped.is_some() {
        "MONITORING"
    } else {
        "RESTORING"
    };
    let mut tasks = vec![PersistentTaskJson::of(
        PersistentTask::Index(name),
        params,
        Some(phase),
        node(0),
    )];

    let shard_count = bootstrapped.map_or(0, |index| index.number_of_shards());
    for shard in 0..shard_count {
        let params = TaskParamsJson::Shard {
            leader_alias: entry.leader_alias.clone(),
            leader_shard: format!("[{leader}][{shard}]"),
            leader_index_uuid: leader_uuid.to_string(),
            follower_shard: format!("[{name}][{shard}]"),
            follower_index_uuid: entry.follower_uuid.to_string(),
        };
        tasks.push(PersistentTaskJson::of(
            PersistentTask::Shard(name, shard),
            params,
            Some("FOLLOWING"),
            node(shard),
        ));
    }
    tasks
}

#[response]
struct PersistentTaskJson {
    id: String,
    /// Its only key is the action.
    task: Named<TaskBodyJson>,
    allocation_id: u64,
    assignment: AssignmentJson,
}

#[response]
struct TaskBodyJson {
    params: TaskParamsJson,
    state: Option<TaskStateJson>,
}

#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
enum TaskParamsJson {
    Rule {
        leader_cluster: String,
        pattern_name: String,
    },
    Index {
        leader_alias: String,
        leader_index: LeaderIndexJson,
        follower_index: String,
    },
    Shard {
        leader_alias: String,
        leader_shard: String,
        leader_index_uuid: String,
        follower_shard: String,
        follower_index_uuid: String,
    },
}

#[response]
struct LeaderIndexJson {
    index_name: String,
    index_uuid: String,
}

#[response]
struct TaskStateJson {
    state: &'static str,
}

#[response]
struct AssignmentJson {
    executor_node: Nullable<String>,
    explanation: &'static str,
}

impl PersistentTaskJson {
    fn of(
        task: PersistentTask<'_>,
        params: TaskParamsJson,
        state: Option<&'static str>,
        node: Option<&NodeId>,
    ) -> Self {
        let body = TaskBodyJson {
            params,
            state: state.map(|state| TaskStateJson { state }),
        };
        let explanation = if node.is_some() {
            ""
        } else {
            "No active shard found"
        };

        Self {
            id: task.id(),
            task: Named::from([(task.action().to_owned(), body)]),
            allocation_id: task.allocation_id(),
            assignment: AssignmentJson {
                executor_node: node.map(ToString::to_string),
                explanation,
            },
        }
    }
}
