//! The replication sections of `_cluster/state`, as tools for the OpenSearch replication plugin expect them.

use serde_json::{Map, Value, json};
use tandem_common::NodeId;
use tandem_state::{ClusterState, PersistentTask, ReplicationEntry, ReplicationState};

/// Renders `replication_metadata`: the state and leader alias of each follower index.
pub(crate) fn replications_json(state: &ClusterState) -> Value {
    let shown = state.replications.iter().map(|(index, entry)| {
        let details = json!({"REPLICATION_LAST_KNOWN_OVERALL_STATE": entry.state.as_str(), "connection_name": entry.leader_alias});
        (index.clone(), details)
    });
    json!({"replication_details": shown.collect::<Map<_, _>>()})
}

/// Renders `persistent_tasks`: one task per running follower index, per shard of such an index, and per active auto-follow rule. Rules run
/// on the cluster manager.
pub(crate) fn tasks_json(state: &ClusterState, manager: Option<&NodeId>) -> Value {
    let running = state.replications.iter().filter(|(_, entry)| entry.state == ReplicationState::Running);
    let mut tasks: Vec<(PersistentTask<'_>, Value)> = running.flat_map(|(index, entry)| of_index(state, index, entry)).collect();
    tasks.extend(state.follow_rules.iter().filter(|(_, rule)| !rule.paused).map(|(key, rule)| {
        let params = json!({"leader_cluster": rule.leader_alias, "pattern_name": rule.name});
        let task = PersistentTask::Rule(key);
        (task, task_json(task, json!({"params": params}), manager))
    }));
    let last = tasks.iter().map(|(task, _)| task.allocation_id()).max();
    json!({"last_allocation_id": last.unwrap_or(0), "tasks": tasks.into_iter().map(|(_, task)| task).collect::<Vec<_>>()})
}

/// Returns the task of a follower index and, after its bootstrap, the tasks of its shards.
fn of_index<'a>(state: &'a ClusterState, name: &'a str, entry: &ReplicationEntry) -> Vec<(PersistentTask<'a>, Value)> {
    let whole = state.index_by_uuid(&entry.follower_uuid).filter(|index| index.all_shards_have_started());
    let node = |shard| state.primary(&entry.follower_uuid, shard).and_then(|copy| copy.node.as_ref());
    let (leader, leader_uuid) = (&entry.leader_index, &entry.leader_uuid);
    let task = PersistentTask::Index(name);
    let body = json!({
        "params": {
            "leader_alias": entry.leader_alias,
            "leader_index": {"index_name": leader, "index_uuid": leader_uuid},
            "follower_index": name,
        },
        "state": {"state": if whole.is_some() { "MONITORING" } else { "RESTORING" }},
    });
    let mut tasks = vec![(task, task_json(task, body, node(0)))];
    tasks.extend((0..whole.map_or(0, |index| index.number_of_shards())).map(|shard| {
        let task = PersistentTask::Shard(name, shard);
        let body = json!({
            "params": {
                "leader_alias": entry.leader_alias,
                "leader_shard": format!("[{leader}][{shard}]"),
                "leader_index_uuid": leader_uuid,
                "follower_shard": format!("[{name}][{shard}]"),
                "follower_index_uuid": entry.follower_uuid,
            },
            "state": {"state": "FOLLOWING"},
        });
        (task, task_json(task, body, node(shard)))
    }));
    tasks
}

fn task_json(task: PersistentTask<'_>, body: Value, node: Option<&NodeId>) -> Value {
    let explanation = if node.is_some() { "" } else { "No active shard found" };
    json!({
        "id": task.id(), "task": {task.action(): body}, "allocation_id": task.allocation_id(),
        "assignment": {"executor_node": node, "explanation": explanation},
    })
}
