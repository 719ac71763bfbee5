//! `cluster:admin/opendistro/ism/policy/*`: stores, lists and deletes policies.

use super::notification::Notification;
use super::policy::Policy;
use super::templates::Templates;
use super::{submit, user_of};
use serde_json::Value;
use std::sync::Arc;
use tandem_action::Services;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{ISM_ALLOW_LIST, OLD_ISM_ALLOW_LIST};
use tandem_common::{Context, Error, Result};
use tandem_state::command::lifecycle::{Expected, LifecycleCommand};
use tandem_state::lifecycle::StoredPolicy;
use tandem_state::resolve;

/// The maximum size of a policy. Each managed index keeps a copy of its policy in the cluster
/// state.
const POLICY_BYTES_MAX: usize = 64 << 10;

/// Stores a policy; `sent` is the value of `policy` in the request.
///
/// # Errors
/// An invalid policy; an action outside the allow list; templates that overlap another policy's; a
/// version conflict.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    id: &str,
    sent: &Value,
    expected: Expected,
) -> Result<Arc<StoredPolicy>> {
    resolve::refuse_read_only(&services.cluster.state())?;
    let definition = check(services, id, sent)?;
    let command = LifecycleCommand::PutPolicy {
        id: id.to_owned(),
        definition,
        user: user_of(context),
        expected,
    };
    let after = submit(services, context, command).await?;
    after
        .lifecycle
        .policies
        .get(id)
        .cloned()
        .ok_or_else(not_found)
}

/// Validates a policy, and returns it as it would be stored.
///
/// # Errors
/// As [`put`], but for the conflict.
pub fn check(services: &Services, id: &str, sent: &Value) -> Result<Value> {
    let state = services.cluster.state();
    if id.len() + sent.to_string().len() > POLICY_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "a policy must not be larger than {POLICY_BYTES_MAX} bytes"
        )));
    }
    let policy = Policy::parse(sent)?;
    check_allowed(services, &policy)?;
    Templates::of(&state.lifecycle).check_overlap(id, &policy)?;
    // It is no part of `Policy`, because earlier releases have stored it unchecked.
    if !sent["error_notification"].is_null() {
        Notification::parse(&sent["error_notification"], "ErrorNotification")?;
    }
    Ok(policy.definition(id, sent, clock::wall_millis()))
}

fn check_allowed(services: &Services, policy: &Policy) -> Result<()> {
    let settings = services.cluster_settings();
    let Some(allowed) = ISM_ALLOW_LIST
        .explicit(&settings)
        .or_else(|| OLD_ISM_ALLOW_LIST.explicit(&settings))
    else {
        return Ok(());
    };
    let names = policy
        .states
        .iter()
        .flat_map(|state| &state.actions)
        .map(|action| action.name);
    let refused: Vec<&str> = names
        .filter(|name| !allowed.iter().any(|allowed| allowed == name))
        .collect();
    if refused.is_empty() {
        return Ok(());
    }
    Err(Error::named(
        "status_exception",
        403,
        format!(
            "You have actions that are not allowed in your policy [{}]",
            refused.join(", ")
        ),
    ))
}

/// Returns a policy.
///
/// # Errors
/// There is none with this id.
pub fn get(services: &Services, id: &str) -> Result<Arc<StoredPolicy>> {
    services
        .cluster
        .state()
        .lifecycle
        .policies
        .get(id)
        .cloned()
        .ok_or_else(not_found)
}

/// Deletes a policy, and returns it as it was. Its indices keep their copy.
///
/// # Errors
/// There is none with this id; the cluster is read-only.
#[tandem_common::boxed]
pub async fn delete(services: &Services, context: &Context, id: &str) -> Result<Arc<StoredPolicy>> {
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    submit(
        services,
        context,
        LifecycleCommand::DeletePolicy(id.to_owned()),
    )
    .await?;
    state
        .lifecycle
        .policies
        .get(id)
        .cloned()
        .ok_or_else(not_found)
}

fn not_found() -> Error {
    Error::named("status_exception", 404, "Policy not found")
}
