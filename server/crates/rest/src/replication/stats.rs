//! Statistics of replication: `leader_stats`, `follower_stats`, `autofollow_stats`.

use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::ops::AddAssign;
use tandem_common::{Action, Result};
use tandem_replication::rule_progress::{Attempt, RuleStats};
use tandem_replication::stats::{self, FollowerState, FollowerStats, FollowerStatsResponse, LeaderStats};
use tandem_state::FollowRule;

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    let get = &[Method::GET];
    vec![
        Route::new(get, "/_plugins/_replication/leader_stats", Action("indices:admin/plugins/replication/index/stats"), &[], leader),
        Route::new(get, "/_plugins/_replication/follower_stats", Action("indices:admin/plugins/replication/follower/stats"), &[], follower),
        Route::new(
            get,
            "/_plugins/_replication/autofollow_stats",
            Action("indices:admin/plugins/replication/autofollow/stats"),
            &[],
            autofollow,
        ),
    ]
}

async fn leader(app: App, call: Call) -> Result<Response> {
    let indices = stats::leader_stats(&app.services, &call.context).await;
    Ok(Response::ok(&leader_json(&indices))?.pretty_by_default())
}

async fn follower(app: App, call: Call) -> Result<Response> {
    let stats = stats::follower_stats(&app.services, &call.context).await;
    Ok(Response::ok(&follower_json(&stats))?.pretty_by_default())
}

async fn autofollow(app: App, call: Call) -> Result<Response> {
    let rules = stats::rule_stats(&app.services, &call.context).await;
    Ok(Response::ok(&rules_json(&rules))?.pretty_by_default())
}

fn sum<F: AddAssign + Copy + Default>(indices: &BTreeMap<String, F>) -> F {
    indices.values().fold(F::default(), |mut sum, stats| {
        sum += *stats;
        sum
    })
}

fn leader_counters(stats: &LeaderStats) -> Map<String, Value> {
    // History is read only from the translog, so the Lucene counters are zero.
    let counters = [
        ("operations_read", stats.operations_read),
        ("translog_size_bytes", stats.translog_bytes),
        ("operations_read_lucene", 0),
        ("operations_read_translog", stats.operations_read),
        ("total_read_time_lucene_millis", 0),
        ("total_read_time_translog_millis", stats.read_millis),
        ("bytes_read", stats.bytes_read),
    ];
    counters.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect()
}

fn leader_json(indices: &BTreeMap<String, LeaderStats>) -> Value {
    let mut body = Map::new();
    body.insert("num_replicated_indices".into(), indices.len().into());
    body.extend(leader_counters(&sum(indices)));
    let each: Map<String, Value> = indices.iter().map(|(name, stats)| (name.clone(), leader_counters(stats).into())).collect();
    body.insert("index_stats".into(), each.into());
    body.into()
}

fn follower_counters(stats: &FollowerStats) -> Map<String, Value> {
    let mut body = Map::new();
    let mut add = |name: &str, value: Value| drop(body.insert(name.to_owned(), value));
    add("operations_written", stats.operations_written.into());
    add("operations_read", stats.operations_read.into());
    add("failed_read_requests", stats.failed_reads.into());
    add("throttled_read_requests", stats.throttled_reads.into());
    add("failed_write_requests", stats.failed_writes.into());
    add("throttled_write_requests", 0.into());
    add("follower_checkpoint", stats.follower_checkpoint.into());
    add("leader_checkpoint", stats.leader_checkpoint.into());
    add("total_write_time_millis", stats.write_millis.into());
    body
}

fn follower_json(stats: &FollowerStatsResponse) -> Value {
    let total = sum(&stats.indices);
    let mut body = Map::new();
    let (syncing, bootstrapping) = (stats.count(FollowerState::Syncing), stats.count(FollowerState::Bootstrapping));
    let states = [
        ("num_syncing_indices", syncing),
        ("num_bootstrapping_indices", bootstrapping),
        ("num_paused_indices", stats.count(FollowerState::Paused)),
        ("num_failed_indices", stats.count(FollowerState::Failed)),
        ("num_shard_tasks", usize::try_from(total.shards).unwrap_or(usize::MAX)),
        ("num_index_tasks", syncing + bootstrapping),
    ];
    body.extend(states.into_iter().map(|(name, value)| (name.to_owned(), value.into())));
    body.extend(follower_counters(&total));
    let each: Map<String, Value> =
        stats.indices.iter().map(|(name, counters)| (name.clone(), follower_counters(counters).into())).collect();
    body.insert("index_stats".into(), each.into());
    body.into()
}

fn rules_json(rules: &[(FollowRule, RuleStats)]) -> Value {
    let failed = |stats: &RuleStats| stats.failed_indices().map(str::to_owned).collect::<Vec<_>>();
    let all_failed: Vec<String> = rules.iter().flat_map(|(_, stats)| failed(stats)).collect();
    let each: Vec<Value> = rules
        .iter()
        .map(|(rule, stats)| {
            let failed = failed(stats);
            json!({
                "name": rule.name,
                "pattern": rule.pattern,
                "leader_alias": rule.leader_alias,
                "num_success_start_replication": stats.started,
                "num_failed_start_replication": failed.len(),
                "num_failed_leader_calls": stats.failed_calls,
                "failed_indices": failed,
                "last_execution_time": stats.looked_millis,
                "tandem": rule_details(rule, stats),
            })
        })
        .collect();
    json!({
        "num_success_start_replication": rules.iter().map(|(_, stats)| stats.started).sum::<u64>(),
        "num_failed_start_replication": all_failed.len(),
        "num_failed_leader_calls": rules.iter().map(|(_, stats)| stats.failed_calls).sum::<u64>(),
        "failed_indices": all_failed,
        "autofollow_stats": each,
    })
}

/// Renders the details that OpenSearch lacks: the outcome for each leader index, and the reasons for failures.
fn rule_details(rule: &FollowRule, stats: &RuleStats) -> Value {
    let attempt = |attempt: &Attempt| {
        let mut body = json!({"follower_index": attempt.follower_index, "last_attempt_millis": attempt.at_millis});
        if let Some(failure) = &attempt.failure {
            body["reason"] = failure.to_string().into();
        }
        if attempt.retry_millis > 0 {
            body["next_attempt_millis"] = attempt.retry_millis.into();
        }
        body
    };
    let indices: Map<String, Value> = stats.attempts.iter().map(|(name, of)| (name.clone(), attempt(of))).collect();
    let mut body = json!({"indices": indices});
    if rule.paused {
        body["paused"] = true.into();
    }
    if let Some(failure) = &stats.template_failure {
        body["template_failure"] = failure.to_string().into();
    }
    if let Some(failure) = &stats.leader_failure {
        body["leader_failure"] = failure.to_string().into();
    }
    body
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_keys_matches_opensearch() {
        let leader = leader_json(&BTreeMap::from([("l".to_owned(), LeaderStats { operations_read: 5, ..LeaderStats::default() })]));
        assert_eq!((leader.as_object().unwrap().len(), leader["index_stats"]["l"].as_object().unwrap().len()), (9, 7));
        assert_eq!(leader["operations_read_translog"], 5);
        let indices = BTreeMap::from([("f".to_owned(), FollowerStats { shards: 2, ..FollowerStats::default() })]);
        let states = [("f", FollowerState::Syncing), ("g", FollowerState::Bootstrapping), ("h", FollowerState::Paused)];
        let states = states.map(|(name, state)| (name.to_owned(), state)).into();
        let follower = follower_json(&FollowerStatsResponse { states, indices, ..FollowerStatsResponse::default() });
        assert_eq!((follower.as_object().unwrap().len(), follower["index_stats"]["f"].as_object().unwrap().len()), (16, 9));
        assert_eq!((&follower["num_shard_tasks"], &follower["num_index_tasks"]), (&json!(2), &json!(2)));
        assert_eq!(rules_json(&[]).as_object().unwrap().len(), 5);
    }
}
