//! Statistics of replication: `leader_stats`, `follower_stats`, `autofollow_stats`.

use crate::framework::routes::Route;
use crate::framework::typed::{Json, Named, response};
use crate::{App, Call};
use http::Method;
use std::collections::BTreeMap;
use std::ops::AddAssign;
use tandem_api::replication::{
    AttemptJson, AutofollowStatsJson, OwnRuleStatsJson, RuleCountersJson, RuleStatsJson,
};
use tandem_common::{Action, Result};
use tandem_following::rule_progress::{Attempt, RuleStats};
use tandem_following::stats::{
    self, FollowerState, FollowerStats, FollowerStatsResponse, LeaderStats,
};
use tandem_state::FollowRule;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let get = &[Method::GET];

    vec![
        Route::typed(
            get,
            "/_plugins/_replication/leader_stats",
            Action("indices:admin/plugins/replication/index/stats"),
            &[],
            leader,
        ),
        Route::typed(
            get,
            "/_plugins/_replication/follower_stats",
            Action("indices:admin/plugins/replication/follower/stats"),
            &[],
            follower,
        ),
        Route::typed(
            get,
            "/_plugins/_replication/autofollow_stats",
            Action("indices:admin/plugins/replication/autofollow/stats"),
            &[],
            autofollow,
        ),
    ]
}

async fn leader(app: App, call: Call) -> Result<Json<LeaderStatsJson>> {
    let indices = stats::leader_stats(&app.services, &call.context).await;
    Ok(Json::ok(&LeaderStatsJson::of(&indices))?.pretty_by_default())
}

async fn follower(app: App, call: Call) -> Result<Json<FollowerStatsJson>> {
    let stats = stats::follower_stats(&app.services, &call.context).await;
    Ok(Json::ok(&FollowerStatsJson::of(&stats))?.pretty_by_default())
}

async fn autofollow(app: App, call: Call) -> Result<Json<AutofollowStatsJson>> {
    let rules = stats::rule_stats(&app.services, &call.context).await;
    Ok(Json::ok(&autofollow_stats_json(&rules))?.pretty_by_default())
}

fn sum<F: AddAssign + Copy + Default>(indices: &BTreeMap<String, F>) -> F {
    indices.values().fold(F::default(), |mut sum, stats| {
        sum += *stats;
        sum
    })
}

/// What followers have read from this cluster.
#[response]
struct LeaderStatsJson {
    num_replicated_indices: usize,
    #[serde(flatten)]
    total: LeaderCountersJson,
    index_stats: Named<LeaderCountersJson>,
}

impl LeaderStatsJson {
    fn of(indices: &BTreeMap<String, LeaderStats>) -> Self {
        let index_stats = indices
            .iter()
            .map(|(name, stats)| (name.clone(), LeaderCountersJson::of(stats)))
            .collect();
        Self {
            num_replicated_indices: indices.len(),
            total: LeaderCountersJson::of(&sum(indices)),
            index_stats,
        }
    }
}

/// History is read only from the translog, so the Lucene counters are zero.
#[response]
struct LeaderCountersJson {
    operations_read: u64,
    translog_size_bytes: u64,
    operations_read_lucene: u64,
    operations_read_translog: u64,
    total_read_time_lucene_millis: u64,
    total_read_time_translog_millis: u64,
    bytes_read: u64,
}

impl LeaderCountersJson {
    fn of(stats: &LeaderStats) -> Self {
        Self {
            operations_read: stats.operations_read,
            translog_size_bytes: stats.translog_bytes,
            operations_read_lucene: 0,
            operations_read_translog: stats.operations_read,
            total_read_time_lucene_millis: 0,
            total_read_time_translog_millis: stats.read_millis,
            bytes_read: stats.bytes_read,
        }
    }
}

/// What the follower indices of this cluster have done.
#[response]
struct FollowerStatsJson {
    num_syncing_indices: usize,
    num_bootstrapping_indices: usize,
    num_paused_indices: usize,
    num_failed_indices: usize,
    num_shard_tasks: u64,
    num_index_tasks: usize,
    #[serde(flatten)]
    total: FollowerCountersJson,
    index_stats: Named<FollowerCountersJson>,
}

impl FollowerStatsJson {
    fn of(stats: &FollowerStatsResponse) -> Self {
        let total = sum(&stats.indices);
        let syncing = stats.count(FollowerState::Syncing);
        let bootstrapping = stats.count(FollowerState::Bootstrapping);

        Self {
            num_syncing_indices: syncing,
            num_bootstrapping_indices: bootstrapping,
            num_paused_indices: stats.count(FollowerState::Paused),
            num_failed_indices: stats.count(FollowerState::Failed),
            num_shard_tasks: total.shards,
            num_index_tasks: syncing + bootstrapping,
            total: FollowerCountersJson::of(&total),
            index_stats: stats
                .indices
                .iter()
                .map(|(name, counters)| (name.clone(), FollowerCountersJson::of(counters)))
                .collect(),
        }
    }
}

#[response]
struct FollowerCountersJson {
    operations_written: u64,
    operations_read: u64,
    failed_read_requests: u64,
    throttled_read_requests: u64,
    failed_write_requests: u64,
    throttled_write_requests: u64,
    follower_checkpoint: i64,
    leader_checkpoint: i64,
    total_write_time_millis: u64,
}

impl FollowerCountersJson {
    fn of(stats: &FollowerStats) -> Self {
        Self {
            operations_written: stats.operations_written,
            operations_read: stats.operations_read,
            failed_read_requests: stats.failed_reads,
            throttled_read_requests: stats.throttled_reads,
            failed_write_requests: stats.failed_writes,
            throttled_write_requests: 0,
            follower_checkpoint: stats.follower_checkpoint,
            leader_checkpoint: stats.leader_checkpoint,
            total_write_time_millis: stats.write_millis,
        }
    }
}

fn autofollow_stats_json(rules: &[(FollowRule, RuleStats)]) -> AutofollowStatsJson {
    let rule_json = |(rule, stats): &(FollowRule, RuleStats)| RuleStatsJson {
        name: rule.name.clone(),
        pattern: rule.pattern.clone(),
        leader_alias: rule.leader_alias.clone(),
        counters: rule_counters_json(&[stats]),
        last_execution_time: stats.looked_millis,
        tandem: own_rule_stats_json(rule, stats),
    };

    let all: Vec<&RuleStats> = rules.iter().map(|(_, stats)| stats).collect();
    AutofollowStatsJson {
        total: rule_counters_json(&all),
        autofollow_stats: rules.iter().map(rule_json).collect(),
    }
}

fn rule_counters_json(rules: &[&RuleStats]) -> RuleCountersJson {
    let failed_indices: Vec<String> = rules
        .iter()
        .flat_map(|stats| stats.failed_indices())
        .map(str::to_owned)
        .collect();

    RuleCountersJson {
        num_success_start_replication: rules.iter().map(|stats| stats.started).sum(),
        num_failed_start_replication: failed_indices.len(),
        num_failed_leader_calls: rules.iter().map(|stats| stats.failed_calls).sum(),
        failed_indices,
    }
}

fn own_rule_stats_json(rule: &FollowRule, stats: &RuleStats) -> OwnRuleStatsJson {
    let attempt = |attempt: &Attempt| AttemptJson {
        follower_index: attempt.follower_index.clone(),
        last_attempt_millis: attempt.at_millis,
        reason: attempt.failure.as_ref().map(ToString::to_string),
        next_attempt_millis: (attempt.retry_millis > 0).then_some(attempt.retry_millis),
    };

    OwnRuleStatsJson {
        indices: stats
            .attempts
            .iter()
            .map(|(name, last)| (name.clone(), attempt(last)))
            .collect(),
        paused: rule.paused.then_some(true),
        template_failure: stats.template_failure.as_ref().map(ToString::to_string),
        leader_failure: stats.leader_failure.as_ref().map(ToString::to_string),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_number_of_keys_matches_opensearch() {
        let read = LeaderStats {
            operations_read: 5,
            ..LeaderStats::default()
        };
        let leader = json!(LeaderStatsJson::of(&BTreeMap::from([(
            "l".to_owned(),
            read
        )])));
        assert_eq!(
            (
                leader.as_object().unwrap().len(),
                leader["index_stats"]["l"].as_object().unwrap().len()
            ),
            (9, 7)
        );
        assert_eq!(leader["operations_read_translog"], 5);
        let indices = BTreeMap::from([(
            "f".to_owned(),
            FollowerStats {
                shards: 2,
                ..FollowerStats::default()
            },
        )]);
        let states = [
            ("f", FollowerState::Syncing),
            ("g", FollowerState::Bootstrapping),
            ("h", FollowerState::Paused),
        ];
        let states = states.map(|(name, state)| (name.to_owned(), state)).into();
        let follower = json!(FollowerStatsJson::of(&FollowerStatsResponse {
            states,
            indices,
            ..FollowerStatsResponse::default()
        }));
        assert_eq!(
            (
                follower.as_object().unwrap().len(),
                follower["index_stats"]["f"].as_object().unwrap().len()
            ),
            (16, 9)
        );
        assert_eq!(
            (&follower["num_shard_tasks"], &follower["num_index_tasks"]),
            (&json!(2), &json!(2))
        );
        assert_eq!(
            json!(autofollow_stats_json(&[])).as_object().unwrap().len(),
            5
        );
    }
}
