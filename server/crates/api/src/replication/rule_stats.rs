//! What the auto-follow rules have done.

use crate::Named;
use serde::Deserialize;
use tandem_macros::response;

/// What the auto-follow rules have done.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct AutofollowStatsJson {
    #[serde(flatten)]
    pub total: RuleCountersJson,
    pub autofollow_stats: Vec<RuleStatsJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RuleStatsJson {
    pub name: String,
    pub pattern: String,
    pub leader_alias: String,
    #[serde(flatten)]
    pub counters: RuleCountersJson,
    pub last_execution_time: i64,
    pub tandem: OwnRuleStatsJson,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RuleCountersJson {
    pub num_success_start_replication: u64,
    pub num_failed_start_replication: usize,
    pub num_failed_leader_calls: u64,
    pub failed_indices: Vec<String>,
}

/// The details that OpenSearch lacks: the outcome for each leader index, and the reasons for
/// failures.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct OwnRuleStatsJson {
    pub indices: Named<AttemptJson>,
    pub paused: Option<bool>,
    pub template_failure: Option<String>,
    pub leader_failure: Option<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct AttemptJson {
    pub follower_index: String,
    pub last_attempt_millis: i64,
    pub reason: Option<String>,
    pub next_attempt_millis: Option<i64>,
}
