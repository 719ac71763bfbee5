//! Restores a deleted definition, and says who may.

use crate::operations::{Call, call};
use crate::{CcrServices, roles};
use std::time::Duration;
use tandem_action::admin::publish::publish;
use tandem_action::security::caller::{CONFIG_UPDATE, Caller, require_full_admin};
use tandem_action::security::needs_admin_level;
use tandem_common::settings::catalogue::STANDBY_ALLOWED_CLUSTERS;
use tandem_common::{Context, Error, Result, Subject, log};
use tandem_security::{access, audit};
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::standby::RestoreDefinition;
use tandem_state::standby::{Change, Definitions, Kind};

/// The timeout for the leader's commit, and for this cluster to take it.
const RESTORE_LIMIT: Duration = Duration::from_secs(30);

/// What a user wants to do with a definition.
#[derive(Clone, Copy)]
pub(super) enum Need {
    Create,
    Delete,
}

/// What guards the requests that make a kind of definition.
enum Guard {
    Permission(String),
    /// An endpoint of the security API.
    Endpoint(&'static str),
    FullAdmin,
}

fn guard(definition: &Change, need: Need) -> Guard {
    let permission = |prefix: &str, create: &str, delete: &str| {
        Guard::Permission(format!("{prefix}/{}", if matches!(need, Need::Create) { create } else { delete }))
    };
    match Kind::named(&definition.kind) {
        Some(Kind::User) => Guard::Endpoint("INTERNALUSERS"),
        Some(Kind::Role) => Guard::Endpoint("ROLES"),
        Some(Kind::RoleMapping) => Guard::Endpoint("ROLESMAPPING"),
        Some(Kind::ActionGroup) => Guard::Endpoint("ACTIONGROUPS"),
        Some(Kind::Tenant) => Guard::Endpoint("TENANTS"),
        Some(Kind::ComponentTemplate) => permission("cluster:admin/component_template", "put", "delete"),
        Some(Kind::IndexTemplate) => permission("indices:admin/index_template", "put", "delete"),
        Some(Kind::LegacyTemplate) => permission("indices:admin/template", "put", "delete"),
        Some(Kind::IngestPipeline) => permission("cluster:admin/ingest/pipeline", "put", "delete"),
        Some(Kind::SearchPipeline) => permission("cluster:admin/search/pipeline", "put", "delete"),
        Some(Kind::Script) => permission("cluster:admin/script", "put", "delete"),
        Some(Kind::Policy) => permission("cluster:admin/opendistro/ism/policy", "write", "delete"),
        Some(Kind::WorkloadGroup) => permission("cluster:admin/opensearch/wlm/workload_group", "_create", "_delete"),
        Some(Kind::Repository) => permission("cluster:admin/repository", "put", "delete"),
        Some(Kind::SnapshotPolicy) => permission("cluster:admin/opensearch/snapshot_management/policy", "write", "delete"),
        Some(Kind::NotificationChannel) => permission("cluster:admin/opensearch/notifications/configs", "create", "delete"),
        Some(Kind::Setting) => permission("cluster:admin/settings", "update", "update"),
        Some(Kind::ApiToken | Kind::SignIn | Kind::Salt | Kind::AwaitedPipeline | Kind::Member | Kind::AnalysisFile) | None => {
            Guard::FullAdmin
        }
    }
}

/// Whether the user may see that a definition was deleted.
pub(super) fn is_shown(services: &CcrServices, context: &Context, definition: &Change) -> bool {
    match guard(definition, Need::Create) {
        Guard::Permission(action) => access::Caller::of(&services.access, context).is_none_or(|user| user.grants.allows_cluster(&action)),
        Guard::Endpoint(_) | Guard::FullAdmin => {
            Caller::of(services, context).ok().is_none_or(|user| user.has_api_access(&services.settings))
        }
    }
}

/// Requires the permission of the request that creates or deletes such a definition.
pub(super) fn require(services: &CcrServices, context: &Context, definition: &Change, need: Need) -> Result<()> {
    match guard(definition, need) {
        Guard::Permission(action) => access::require_cluster(&services.access, context, &[&action]),
        Guard::Endpoint(endpoint) => {
            let method = if matches!(need, Need::Create) { "PUT" } else { "DELETE" };
            let refusal = Caller::of(services, context).ok().and_then(|user| user.refusal(services, context, endpoint, method));
            refusal.map_or(Ok(()), |reason| Err(Error::named("security_exception", 403, reason)))
        }
        Guard::FullAdmin => require_full_admin(services, context, &format!("a deleted {}", definition.kind)),
    }
}

/// Restores a definition here or, if this cluster is a standby, on its leader. Returns once this cluster has it.
pub(super) async fn restore(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    definition: &Change,
    overwrite: bool,
) -> Result<()> {
    require(services, context, definition, Need::Create)?;
    let (command, mut after) = (RestoreDefinition { definition: definition.clone(), overwrite }, state.clone());
    command.apply(&mut after)?;
    let is_below_admin = Caller::of(services, context).is_ok_and(|user| !user.is_admin(services, context, CONFIG_UPDATE));
    if is_below_admin
        && state.security.as_ref().zip(after.security.as_ref()).is_some_and(|(old, new)| needs_admin_level(services, old, new))
    {
        require_full_admin(services, context, &format!("{} [{}]", definition.kind, definition.name))?;
    }
    let Some(group) = state.followed_standby_group() else { return commit(services, context, context, command).await };
    let request = Call::RestoreDefinition(roles::leader_role(group.rule.roles.as_ref()), command);
    call::<()>(services, (&group.rule.leader_alias, &group.peer), &request, RESTORE_LIMIT).await?;
    let is_back =
        |now: &ClusterState| (Definitions::of_cluster(now).change(&definition.kind, &definition.name) == *definition).then_some(());
    if group.is_paused() || services.cluster.wait_for(&own(context), is_back).await.is_none() {
        context.warnings.extend([format!("it is restored on the leader [{}], and has not arrived here yet", group.peer.name)]);
    }
    Ok(())
}

/// On the leader: restores a definition for its standby, which has checked its user.
///
/// # Errors
/// This cluster has not deleted that definition, and the standby may not store definitions here.
pub(crate) async fn restore_for_standby(services: &CcrServices, context: &Context, command: RestoreDefinition) -> Result<()> {
    let (state, Change { kind, name, .. }) = (services.cluster.state(), &command.definition);
    let is_known = Definitions::of_cluster(&state).change(kind, name) == command.definition
        || state.deleted_definitions.0.iter().any(|one| one.definition == command.definition);
    if !is_known && access::require_cluster(&services.access, context, &[roles::PUT_DEFINITIONS]).is_err() {
        let reason = format!(
            "cluster [{}] has no record of {kind} [{name}], and [{STANDBY_ALLOWED_CLUSTERS}] does not let its standby write there. Give the \
             standby's connection a role with [{}], or restore it after a promotion",
            state.cluster_name,
            roles::PUT_DEFINITIONS
        );
        return Err(Error::named("security_exception", 403, reason));
    }
    commit(services, context, &own(context), command).await
}

fn own(context: &Context) -> Context {
    Context::with_timeout(Subject::Node, context.action, RESTORE_LIMIT)
}

/// Commits a restore in `context`, and audits it as a request of `asked`.
async fn commit(services: &CcrServices, asked: &Context, context: &Context, command: RestoreDefinition) -> Result<()> {
    let (before, Change { kind, name, .. }) = (services.cluster.state(), command.definition.clone());
    let mut after = ClusterState::clone(&before);
    command.apply(&mut after)?;
    let outcome = publish(services, context, Command::RestoreDefinition(Box::new(command))).await;
    // A change that a standby has not confirmed is in effect all the same.
    if outcome.as_ref().err().is_none_or(Error::is_timeout) {
        log::info!(kind, name, "a deleted definition is restored");
        if let Some((old, new)) = before.security.as_ref().zip(after.security.as_ref()) {
            audit::security_changed(&before, asked, old, &old.changes_to(new));
        }
    }
    outcome.map(drop)
}
