//! Restores a deleted item of cluster metadata (a definition), and decides who may do that.

use super::{RestoreRequest, parts};
use crate::forwarding;
use crate::peers::calls::{RestoreOnLeader, call};
use crate::peers::forwarded_user;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::publish::publish;
use tandem_action::security::caller::{CONFIG_UPDATE, Caller, require_full_admin};
use tandem_action::security::needs_admin_level;
use tandem_common::security::User;
use tandem_common::settings::catalogue::STANDBY_ALLOWED_CLUSTERS;
use tandem_common::{Context, Error, Result, Subject, log};
use tandem_following::{CcrServices, roles};
use tandem_security::{access, audit, forwarded};
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::standby::RestoreDefinition;
use tandem_state::definitions::{Change, Definitions, Guard, Kind};
use tandem_state::lost_parts::Part;
use tandem_state::standby::OWN_ADMINISTRATOR;

/// The timeout for the leader's commit, and for this cluster to apply it.
const RESTORE_LIMIT: Duration = Duration::from_secs(30);

/// What a user wants to do with a definition.
#[derive(Clone, Copy)]
pub(super) enum Need {
    Create,
    Delete,
}

fn guard(definition: &Change) -> Guard {
    Kind::named(&definition.kind).map_or(Guard::FullAdmin, Kind::guard)
}

/// Whether the user may see that a definition was deleted.
pub(super) fn is_shown(services: &CcrServices, context: &Context, definition: &Change) -> bool {
    if let Some(part) = Part::of(definition) {
        return parts::is_shown(services, context, part, &definition.name);
    }
    match guard(definition) {
        Guard::Permission(prefix, create, _) => access::Caller::of(&services.access, context)
            .is_none_or(|user| user.grants.allows_cluster(&format!("{prefix}/{create}"))),
        Guard::Endpoint(_) | Guard::FullAdmin | Guard::NoRequest => Caller::of(services, context)
            .ok()
            .is_none_or(|user| user.has_api_access(&services.settings)),
    }
}

/// Requires the permission of the request that creates or deletes such a definition.
pub(super) fn require(
    services: &CcrServices,
    context: &Context,
    definition: &Change,
    need: Need,
) -> Result<()> {
    if let Some(part) = Part::of(definition) {
        return parts::require(services, context, part, &definition.name);
    }
    match guard(definition) {
        Guard::Permission(prefix, create, delete) => {
            let action = format!(
                "{prefix}/{}",
                if matches!(need, Need::Create) {
                    create
                } else {
                    delete
                }
            );
            access::require_cluster(&services.access, context, &[&action])
        }
        Guard::Endpoint(endpoint) => {
            let method = if matches!(need, Need::Create) {
                "PUT"
            } else {
                "DELETE"
            };
            let refusal = Caller::of(services, context)
                .ok()
                .and_then(|user| user.refusal(services, context, endpoint, method));
            refusal.map_or(Ok(()), |reason| {
                Err(Error::named("security_exception", 403, reason))
            })
        }
        Guard::FullAdmin | Guard::NoRequest => {
            require_full_admin(services, context, &format!("a deleted {}", definition.kind))
        }
    }
}

/// Restores a definition here or, if this cluster is a standby, on its leader. Returns once this
/// cluster has it.
pub(super) async fn restore(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    definition: &Change,
    request: RestoreRequest,
) -> Result<()> {
    let command = RestoreDefinition {
        definition: definition.clone(),
        overwrite: request.overwrite,
        if_digest: request.if_digest,
    };
    authorize(services, context, state, &command)?;

    let Some(group) = state.followed_standby_group() else {
        return commit(services, context, context, command).await;
    };
    let user = match Caller::of(services, context) {
        Ok(caller) if group.options.forward_requests => {
            Some(forwarded_user(services, &caller.user))
        }
        _ => None,
    };
    let request = RestoreOnLeader(roles::leader_role(group.rule.roles.as_ref()), command, user);
    call(
        services,
        (&group.rule.leader_alias, &group.peer),
        request,
        RESTORE_LIMIT,
    )
    .await?;

    let is_back = |now: &ClusterState| {
        Definitions::of_cluster(now)
            .change(&definition.kind, &definition.name)
            .is_like(definition)
    };
    if group.is_paused() || !services.cluster.wait_until(&own(context), is_back).await {
        context.warnings.extend([format!(
            "it is restored on the leader [{}], and has not arrived here yet",
            group.peer.name
        )]);
    }
    Ok(())
}

/// Requires that the user may restore a definition in this cluster.
fn authorize(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    command: &RestoreDefinition,
) -> Result<()> {
    let definition = &command.definition;
    require(
        services,
        context,
        definition,
        if definition.text.is_some() {
            Need::Create
        } else {
            Need::Delete
        },
    )?;
    let is_privileged = has_admin_level(services, state, command)?;
    let Ok(caller) = Caller::of(services, context) else {
        return Ok(());
    };
    // A policy runs with the permissions of the user who stored it.
    let is_others = author_of(definition).is_some_and(|author| author != caller.user.name);
    if is_others || (is_privileged && !caller.is_admin(services, context, CONFIG_UPDATE)) {
        require_full_admin(
            services,
            context,
            &format!("{} [{}]", definition.kind, definition.name),
        )?;
    }
    Ok(())
}

/// Whether a definition has or grants the admin level of the security API.
///
/// # Errors
/// It cannot be restored.
fn has_admin_level(
    services: &CcrServices,
    state: &ClusterState,
    command: &RestoreDefinition,
) -> Result<bool> {
    let mut after = state.clone();
    command.apply(&mut after)?;
    let is_of_admins = matches!(guard(&command.definition), Guard::FullAdmin)
        || (command.definition.kind == Kind::User.name()
            && command.definition.name == OWN_ADMINISTRATOR);
    Ok(state
        .security
        .as_ref()
        .zip(after.security.as_ref())
        .is_some_and(|(old, new)| is_of_admins || needs_admin_level(services, old, new)))
}

fn author_of(definition: &Change) -> Option<String> {
    if !matches!(
        Kind::named(&definition.kind),
        Some(Kind::Policy | Kind::SnapshotPolicy)
    ) {
        return None;
    }
    let text = definition.text.as_ref()?;
    Some(
        serde_json::from_slice::<Value>(text.as_bytes()).ok()?["user"]["name"]
            .as_str()?
            .to_owned(),
    )
}

/// On the leader: restores a definition for its standby, which has checked its user.
///
/// # Errors
/// The definition has the admin level. This cluster has not deleted it, and neither the standby nor
/// the `user` that it forwards requests for may store it here. Neither applies to the revocation of
/// an API token.
pub(crate) async fn restore_for_standby(
    services: &CcrServices,
    context: &Context,
    command: RestoreDefinition,
    user: Option<Arc<User>>,
) -> Result<()> {
    if let Some(user) = &user {
        forwarded::admit(&services.access, context, user)?;
    }
    let state = services.cluster.state();
    let asked = &command.definition;
    let Change { kind, name, .. } = asked;
    let present = Definitions::of_cluster(&state).change(kind, name);
    let deleted = state
        .deleted_definitions
        .0
        .iter()
        .rev()
        .map(|one| &one.definition)
        .filter(|one| one.text.is_some());
    // A template gets this cluster's filters that name nodes, not the standby's.
    let known = std::iter::once(&present)
        .chain(deleted)
        .find(|one| one.is_like(asked))
        .cloned();
    let is_known = known.is_some();
    let definition = known.unwrap_or_else(|| asked.with_node_filters(&present.node_filters()));
    let command = RestoreDefinition {
        definition,
        overwrite: command.overwrite,
        if_digest: command.if_digest.clone(),
    };

    // A revocation that a failover has lost is on record only in the standby. It grants nothing, so
    // the standby is trusted.
    if *kind == Kind::ApiToken.name() && asked.text.is_none() {
        let forwarded = user.and_then(|user| forwarding::admit_user(services, context, &user).ok());
        return commit(
            services,
            forwarded.as_ref().unwrap_or(context),
            &own(context),
            command,
        )
        .await;
    }

    if has_admin_level(services, &state, &command)? {
        let leader = &state.cluster_name;
        let reason = if is_known {
            format!(
                "{kind} [{name}] has the admin level; restore it on the leader [{leader}], or after a promotion"
            )
        } else {
            format!(
                "{kind} [{name}] has the admin level, and the leader [{leader}] has no record of this change; make the change again there \
                 with the security API, or restore it after a promotion"
            )
        };
        return Err(Error::named("security_exception", 403, reason));
    }

    // Unlike `require_cluster`, this audits no refusal.
    let may_put = access::Caller::of(&services.access, context)
        .is_none_or(|caller| caller.grants.allows_cluster(roles::PUT_DEFINITIONS));
    if !is_known
        && !may_put
        && let Some(user) = user
    {
        let asked = forwarding::admit_user(services, context, &user)?;
        authorize(services, &asked, &state, &command)?;
        return commit(services, &asked, &own(context), command).await;
    }

    if !is_known
        && access::require_cluster(&services.access, context, &[roles::PUT_DEFINITIONS]).is_err()
    {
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
async fn commit(
    services: &CcrServices,
    asked: &Context,
    context: &Context,
    command: RestoreDefinition,
) -> Result<()> {
    let before = services.cluster.state();
    let Change { kind, name, .. } = command.definition.clone();
    let mut after = ClusterState::clone(&before);
    command.apply(&mut after)?;
    let outcome = publish(
        services,
        context,
        Command::RestoreDefinition(Box::new(command)),
    )
    .await;
    // A change that a standby has not confirmed is in effect all the same.
    if outcome.as_ref().err().is_none_or(Error::is_timeout) {
        log::info!(kind, name, "a deleted definition is restored");
        if let Some((old, new)) = before.security.as_ref().zip(after.security.as_ref()) {
            audit::security_changed(&before, asked, old, &old.changes_to(new));
        }
    }
    outcome?;
    Ok(())
}
