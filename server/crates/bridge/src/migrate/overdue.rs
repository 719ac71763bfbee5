//! Finds the indices that their policies would delete right after a cut-over. An index keeps its
//! age, and its policy may have been stopped or stuck in the old cluster.

use super::definitions::POLICY;
use super::plan::Plan;
use crate::translate::Verdict;
use crate::{Connection, encode};
use serde_json::Value;
use tandem_common::env::clock;
use tandem_common::{Result, units};
use tandem_following::CcrServices;

const NAMES_MAX: usize = 20;
const TIMES: &str =
    "metadata.indices.*.rollover_info,metadata.indices.*.settings.index.creation_date";

/// Since when the ages of an index count, in epoch milliseconds.
struct Times<'a> {
    created: Option<i64>,
    rolled_over: Option<i64>,
    /// The name of its state, and when it has entered it.
    state: Option<(&'a str, i64)>,
}

/// Returns the warning of a plan about such indices.
#[tandem_common::boxed]
pub(super) async fn warning(
    services: &CcrServices,
    alias: &str,
    plan: &Plan,
) -> Result<Option<String>> {
    let moved = plan
        .items
        .iter()
        .filter(|item| item.kind == POLICY && item.verdict != Verdict::Refused);
    let policies: Vec<_> = moved
        .filter(|item| states(&item.body).any(deletes))
        .collect();
    if policies.is_empty() {
        return Ok(None);
    }

    let connection = Connection::guarded(services, alias)?.patient();
    let mut overdue = Vec::new();
    for name in plan.accepted_indices() {
        // An index may have been deleted since it was listed.
        let explained = connection
            .fetch(&format!("/_plugins/_ism/explain/{}", encode(name)))
            .await
            .unwrap_or_default();
        let explained = &explained[name];
        let id = &explained["index.plugins.index_state_management.policy_id"];
        let Some(policy) = policies.iter().find(|policy| *id == policy.name) else {
            continue;
        };

        let shown = connection
            .fetch(&format!(
                "/_cluster/state/metadata/{}?filter_path={TIMES}",
                encode(name)
            ))
            .await
            .unwrap_or_default();
        let metadata = &shown["metadata"]["indices"][name];
        let rollovers = metadata["rollover_info"].as_object().into_iter().flatten();
        let times = Times {
            created: metadata["settings"]["index"]["creation_date"]
                .as_str()
                .and_then(|date| date.parse().ok()),
            rolled_over: rollovers
                .filter_map(|(_, rollover)| rollover["time"].as_i64())
                .min(),
            state: explained["state"]["name"]
                .as_str()
                .zip(explained["state"]["start_time"].as_i64()),
        };
        if is_overdue(&policy.body, &times, clock::wall_millis()) {
            overdue.push(name.as_str());
        }
    }
    if overdue.is_empty() {
        return Ok(None);
    }

    let (named, others) = overdue.split_at(overdue.len().min(NAMES_MAX));
    let rest = if others.is_empty() {
        String::new()
    } else {
        format!(" and {} more", others.len())
    };
    Ok(Some(format!(
        "These indices are overdue for deletion by their policies, and may be deleted here right after the cutover: [{}]{rest}. To keep \
         one, remove its policy in the old cluster.",
        named.join(", ")
    )))
}

fn states(policy: &Value) -> impl Iterator<Item = &Value> {
    policy["states"].as_array().into_iter().flatten()
}

fn deletes(state: &Value) -> bool {
    state["actions"]
        .as_array()
        .into_iter()
        .flatten()
        .any(|action| action.get("delete").is_some())
}

/// Whether an index is in a state that deletes it, or has the age for a transition to one. Pure.
fn is_overdue(policy: &Value, times: &Times<'_>, now_millis: i64) -> bool {
    let is_deleting =
        |name: &Value| states(policy).any(|state| state["name"] == *name && deletes(state));
    let has_passed = |age: &Value, since: Option<i64>| {
        let age = age
            .as_str()
            .and_then(|age| units::parse_time(age, "age").ok().flatten());
        age.zip(since).is_some_and(|(age, since)| {
            u128::try_from(now_millis.saturating_sub(since)).is_ok_and(|own| own >= age.as_millis())
        })
    };

    for state in states(policy) {
        let entered = times
            .state
            .filter(|(name, _)| state["name"] == *name)
            .map(|(_, since)| since);
        if entered.is_some() && deletes(state) {
            return true;
        }
        for transition in state["transitions"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|transition| is_deleting(&transition["state_name"]))
        {
            let conditions = &transition["conditions"];
            let ages = [
                ("min_index_age", times.created),
                ("min_rollover_age", times.rolled_over),
                ("min_state_age", entered),
            ];
            if ages
                .into_iter()
                .any(|(key, since)| has_passed(&conditions[key], since))
            {
                return true;
            }
        }
    }
    false
}
