//! The definitions that an auto-follow rule keeps from a REST leader. They are read, translated and validated as for a migration.

use super::definitions::{self, COMPONENT_TEMPLATE, Found, INDEX_TEMPLATE, INGEST_PIPELINE, LEGACY_TEMPLATE, POLICY, SCRIPT};
use super::inventory::selects;
use super::plan::{Item, PolicyCheck};
use crate::CcrServices;
use crate::bridge::Connection;
use crate::definitions::with_needs;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::template_body;
use tandem_common::{Action, Context, Error, Result, Subject, log};
use tandem_state::command::Command;
use tandem_state::command::lifecycle::{Expected, LifecycleCommand};
use tandem_state::{ClusterState, FollowRule};

const ACTION: Action = Action("cluster:admin/plugins/replication/definitions/put");
/// The timeout for storing one definition.
const PUT_LIMIT: Duration = Duration::from_secs(30);

/// Stores the definitions that the rule names and that differ here. All are tried.
///
/// # Errors
/// The leader does not answer; otherwise every definition that is refused.
#[tandem_common::boxed]
pub(crate) async fn keep_definitions(services: &CcrServices, connection: &Connection, rule: &FollowRule, check: PolicyCheck) -> Result<()> {
    let is_asked = |kind: &str| !patterns(rule, kind).is_empty() || (kind == SCRIPT && !rule.kept.pipelines.is_empty());
    let (found, mut items) = definitions::list(connection, is_asked).await?;
    let version = connection.version().await?;
    let (pipelines, scripts) = needed(rule, &found);
    let is_wanted = |kind: &str, name: &str| match kind {
        INGEST_PIPELINE => pipelines.contains(name),
        _ => selects(patterns(rule, kind), name) || (kind == SCRIPT && scripts.contains(name)),
    };
    items.extend(definitions::judge_found(services, version, found, is_wanted, check));
    let mut reasons = Vec::new();
    for item in &items {
        if let Some(refusal) = item.refusal() {
            reasons.push(refusal);
        } else if !is_stored(&services.cluster.state(), item) {
            match put(services, rule, item).await {
                Ok(()) => log::info!(kind = item.kind, id = item.name, "replicated a definition of the leader"),
                Err(error) => reasons.push(format!("{} [{}]: {error}", item.kind, item.name)),
            }
        }
    }
    if reasons.is_empty() { Ok(()) } else { Err(Error::illegal_argument(reasons.join("; "))) }
}

fn patterns<'a>(rule: &'a FollowRule, kind: &str) -> &'a [String] {
    match kind {
        SCRIPT => &rule.kept.scripts,
        INGEST_PIPELINE => &rule.kept.pipelines,
        POLICY => &rule.kept.policies,
        COMPONENT_TEMPLATE | INDEX_TEMPLATE | LEGACY_TEMPLATE => &rule.templates,
        _ => &[],
    }
}

/// Returns the rule's pipelines with those that they call, and the scripts that any of them runs. Pure.
fn needed(rule: &FollowRule, found: &[Found]) -> (BTreeSet<String>, BTreeSet<String>) {
    let pipelines = found.iter().filter(|(kind, ..)| *kind == INGEST_PIPELINE);
    let pipelines: BTreeMap<String, Arc<Value>> = pipelines.map(|(_, name, body)| (name.clone(), Arc::new(body.clone()))).collect();
    with_needs(&pipelines, pipelines.keys().filter(|name| selects(&rule.kept.pipelines, name)).cloned().collect())
}

/// Whether this cluster has the definition as it is. Pure.
fn is_stored(state: &ClusterState, item: &Item) -> bool {
    fn is_same<T: PartialEq>(here: Option<&Arc<T>>, there: Result<T>) -> bool {
        here.zip(there.ok()).is_some_and(|(here, there)| **here == there)
    }
    let (name, body, templates) = (&item.name, &item.body, &state.templates);
    match item.kind {
        SCRIPT => definitions::script_of(body).is_ok_and(|script| state.scripts.get(name) == Some(&script)),
        INGEST_PIPELINE => state.ingest_pipelines.get(name).is_some_and(|here| **here == *body),
        COMPONENT_TEMPLATE => is_same(templates.components.get(name), template_body::component(body.to_string().as_bytes())),
        INDEX_TEMPLATE => is_same(templates.composable.get(name), template_body::composable(body.to_string().as_bytes())),
        LEGACY_TEMPLATE => is_same(templates.legacy.get(name), template_body::legacy(body, 0)),
        POLICY => state.lifecycle.policies.get(name).is_some_and(|here| timeless(&here.definition) == timeless(body)),
        _ => false,
    }
}

/// Each validation of a policy gives it the present time.
fn timeless(policy: &Value) -> Value {
    let mut policy = policy.clone();
    policy["last_updated_time"] = Value::Null;
    policy
}

async fn put(services: &CcrServices, rule: &FollowRule, item: &Item) -> Result<()> {
    let context = Context::with_timeout(Subject::Node, ACTION, PUT_LIMIT);
    if item.kind != POLICY {
        return definitions::put(services, &context, item).await;
    }
    let (id, definition, user) = (item.name.clone(), item.body.clone(), rule.user.clone());
    let put = LifecycleCommand::PutPolicy { id, definition, user, expected: Expected::Anything };
    services.cluster.submit(&context, Command::Lifecycle(Box::new(put))).await.map(drop)
}
