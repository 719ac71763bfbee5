//! Reads how old an index is in the old cluster, and how far it has come in its policy, so that its
//! retention goes on after a cut-over.

use super::phases::Work;
use super::survey::OldIndex;
use crate::encode;
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::Result;
use tandem_state::lifecycle::{ActionProgress, IndexAge, Progress, Step, StepStatus};
use tandem_state::streams::RolloverInfo;

/// The actions that have several steps in OpenSearch, each with its last one.
const LAST_STEPS: [(&str, &str); 3] = [
    ("force_merge", "wait_for_force_merge"),
    ("shrink", "wait_for_shrink_step"),
    ("snapshot", "wait_for_snapshot"),
];

/// Returns the age of an old index. Its rollovers cost a request, and matter only to policies.
#[tandem_common::boxed]
pub(super) async fn age_of(work: &Work<'_>, there: &OldIndex) -> Result<Option<IndexAge>> {
    let creation_date = there.target.settings["index.creation_date"]
        .as_str()
        .and_then(|date| date.parse().ok());
    let Some(creation_date) = creation_date else {
        return Ok(None);
    };

    let mut rollover_info = BTreeMap::new();
    if !work.migration.policies.is_empty() {
        let path = format!(
            "/_cluster/state/metadata/{}?filter_path=metadata.indices.*.rollover_info",
            encode(&there.name)
        );
        let state = work.connection.fetch(&path).await?;
        for (target, rollover) in state["metadata"]["indices"][&there.name]["rollover_info"]
            .as_object()
            .into_iter()
            .flatten()
        {
            if let Some(time) = rollover["time"].as_i64() {
                rollover_info.insert(
                    target.clone(),
                    RolloverInfo {
                        time,
                        met_conditions: BTreeMap::new(),
                    },
                );
            }
        }
    }
    Ok(Some(IndexAge {
        creation_date,
        rollover_info,
    }))
}

/// Translates the entry of an index in `_ism/explain`. The index may run an earlier version of
/// `policy`, so what that lacks is begun anew: the state, or the whole policy. Pure.
pub(super) fn progress_of(explained: &Value, policy: &Value, now_millis: i64) -> Option<Progress> {
    let next_state = explained["transition_to"].as_str();
    let name = next_state.or(explained["state"]["name"].as_str())?;
    let state = policy["states"]
        .as_array()?
        .iter()
        .find(|state| state["name"] == name)?;
    let mut progress = Progress {
        state: Some((name.to_owned(), now_millis)),
        rolled_over: explained["rolled_over"].as_bool(),
        info: explained["info"].clone(),
        ..Progress::default()
    };
    if next_state.is_some() {
        return Some(progress);
    }

    progress.state = Some((
        name.to_owned(),
        explained["state"]["start_time"]
            .as_i64()
            .unwrap_or(now_millis),
    ));
    progress.completed = explained["policy_completed"] == true;
    let Some(action) = explained["action"]["name"].as_str() else {
        return Some(progress);
    };
    let position = explained["action"]["index"]
        .as_u64()
        .and_then(|position| usize::try_from(position).ok());
    let is_known = match position {
        Some(position) => state["actions"][position].get(action).is_some(),
        None => action == "transition",
    };
    if !is_known {
        return Some(progress);
    }

    let step = explained["step"]["name"].as_str().unwrap_or(action);
    let is_last_step = LAST_STEPS
        .iter()
        .all(|(name, last)| *name != action || *last == step);
    let failed = explained["action"]["failed"] == true;
    let step_status = match explained["step"]["step_status"].as_str() {
        _ if failed => StepStatus::Failed,
        Some("completed") if is_last_step && position.is_some() => StepStatus::Completed,
        _ => StepStatus::Starting,
    };
    // The timeout of the action, and the grace before a deletion, begin anew.
    progress.action = Some(ActionProgress {
        name: action.to_owned(),
        position,
        start_time: now_millis,
        failed,
        ..ActionProgress::default()
    });
    progress.step = Some(Step {
        name: step.to_owned(),
        start_time: now_millis,
        step_status,
    });
    Some(progress)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_index_goes_on_where_the_policy_here_has_its_state_and_its_action() {
        let policy =
            json!({"states": [{"name": "warm", "actions": [{"read_only": {}}, {"snapshot": {}}]}]});
        let at = |action: &str, position: i64, step: &str| {
            let explained = json!({
                "state": {"name": "warm", "start_time": 5},
                "action": {"name": action, "index": position},
                "step": {"name": step, "step_status": "completed"},
            });
            let progress = progress_of(&explained, &policy, 9).unwrap();
            assert_eq!(progress.state, Some(("warm".to_owned(), 5)));
            progress
                .action
                .zip(progress.step)
                .map(|(action, step)| (action.position, step.step_status))
        };

        assert_eq!(
            at("read_only", 0, "set_read_only"),
            Some((Some(0), StepStatus::Completed))
        );
        assert_eq!(
            at("snapshot", 1, "attempt_snapshot"),
            Some((Some(1), StepStatus::Starting))
        );
        assert_eq!(
            at("snapshot", 1, "wait_for_snapshot"),
            Some((Some(1), StepStatus::Completed))
        );
        assert_eq!(
            at("transition", -1, "attempt_transition_step"),
            Some((None, StepStatus::Starting))
        );
        assert_eq!(at("close", 0, "attempt_close"), None);
        assert_eq!(
            progress_of(&json!({"state": {"name": "gone"}}), &policy, 9),
            None
        );
    }
}
