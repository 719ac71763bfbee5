//! Copies the leader's stored scripts, ingest pipelines and lifecycle policies that a rule names. As with templates, deletions on the
//! leader are not replicated.

use crate::definitions::{Definitions, with_needs};
use std::time::Duration;
use tandem_action::admin::scripts::{self, PutScriptRequest};
use tandem_action::{Services, ingest};
use tandem_common::{Action, Context, Error, Result, Subject, log, pattern};
use tandem_state::command::Command;
use tandem_state::command::lifecycle::{Expected, LifecycleCommand};
use tandem_state::standby::Kind;
use tandem_state::{ClusterState, FollowRule, Kept};

const ACTION: Action = Action("cluster:admin/plugins/replication/definitions/put");
/// The timeout for storing one definition.
const PUT_LIMIT: Duration = Duration::from_secs(30);

/// Stores the matching definitions that differ, scripts before the pipelines that run them. All are tried, and the first failure is
/// returned.
///
/// # Errors
/// The definitions cannot be read, or are not valid here.
pub(super) async fn sync_from_leader(services: &Services, rule: &FollowRule, there: &[u8]) -> Result<()> {
    let changes = differences(&rule.kept, &read(there)?, &Definitions::of(&services.cluster.state()));
    let context = || Context::with_timeout(Subject::Node, ACTION, PUT_LIMIT);
    let mut first = Ok(());
    let mut note = |kind: &str, id: &str, outcome: Result<()>| match outcome {
        Ok(()) => log::info!(kind, id, "replicated a definition of the leader"),
        Err(error) if first.is_ok() => first = Err(Error::IllegalArgument { reason: format!("{kind} [{id}]: {error}"), cause: None }),
        Err(_) => {}
    };
    for (id, script) in changes.scripts.iter() {
        let request = PutScriptRequest { id: id.clone(), script: script.clone(), context: None };
        note("script", id, scripts::put(services, &context(), request).await.map(drop));
    }
    for (id, definition) in &changes.pipelines {
        note("pipeline", id, ingest::put(services, &context(), id.clone(), (**definition).clone()).await.map(drop));
    }
    for (id, definition) in changes.policies {
        let put = LifecycleCommand::PutPolicy { id: id.clone(), definition, user: rule.user.clone(), expected: Expected::Anything };
        note("policy", &id, services.cluster.submit(&context(), Command::Lifecycle(Box::new(put))).await.map(drop));
    }
    first
}

/// Names the definitions that [`sync_from_leader`] would store, each with its kind.
pub(super) fn differing(state: &ClusterState, rule: &FollowRule, there: &[u8]) -> Vec<(Kind, String)> {
    let changes = differences(&rule.kept, &read(there).unwrap_or_default(), &Definitions::of(state));
    let scripts = changes.scripts.keys().map(|id| (Kind::Script, id.clone()));
    let pipelines = changes.pipelines.keys().map(|id| (Kind::IngestPipeline, id.clone()));
    scripts.chain(pipelines).chain(changes.policies.keys().map(|id| (Kind::Policy, id.clone()))).collect()
}

/// Parses the definitions in a leader's response.
///
/// # Errors
/// The response has no definitions, or they cannot be parsed.
pub(crate) fn read(there: &[u8]) -> Result<Definitions> {
    if there.is_empty() {
        return Err(Error::illegal_argument("the leader runs a release that does not offer pipelines, scripts and policies; upgrade it"));
    }
    serde_json::from_slice(there).map_err(|error| Error::Corrupt { reason: format!("the leader's definitions cannot be read: {error}") })
}

/// Returns the matching definitions that differ here. A pipeline comes with the pipelines and scripts that it needs. Pure.
fn differences(kept: &Kept, there: &Definitions, here: &Definitions) -> Definitions {
    let fits = |patterns: &[String], id: &str| patterns.iter().any(|wanted| pattern::matches(wanted, id));
    let named = there.pipelines.keys().filter(|id| fits(&kept.pipelines, id)).cloned().collect();
    let (pipelines, scripts) = with_needs(&there.pipelines, named);
    let mut changes = there.clone();
    changes.pipelines.retain(|id, theirs| pipelines.contains(id) && here.pipelines.get(id) != Some(&*theirs));
    changes.policies.retain(|id, theirs| fits(&kept.policies, id) && here.policies.get(id) != Some(&*theirs));
    std::sync::Arc::make_mut(&mut changes.scripts)
        .retain(|id, theirs| (scripts.contains(id) || fits(&kept.scripts, id)) && here.scripts.get(id) != Some(&*theirs));
    changes
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_pipeline_is_copied_with_its_scripts_and_equal_definitions_are_skipped() {
        let script = json!({"lang": "painless", "source": "1"});
        let there: Definitions = serde_json::from_value(json!({
            "pipelines": {"logs": {"processors": [{"script": {"id": "s"}}]}, "other": {"processors": []}},
            "scripts": {"s": script, "t": script},
            "policies": {"logs": {}, "metrics": {}},
        }))
        .unwrap();
        let kept = Kept { pipelines: vec!["log*".into()], scripts: Vec::new(), policies: vec!["logs".into()] };
        let changes = differences(&kept, &there, &Definitions::default());
        let ids: Vec<&String> = changes.scripts.keys().chain(changes.pipelines.keys()).chain(changes.policies.keys()).collect();
        assert_eq!(ids, ["s", "logs", "logs"]);
        assert_eq!(differences(&kept, &there, &there), Definitions::default());
    }
}
