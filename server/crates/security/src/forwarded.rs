//! The users that a standby forwards to its leader.
//!
//! A standby signs users in with its copy of the security document, which may be outdated. So it
//! sends a digest of the entries that admitted the user, and the leader compares that with its own
//! entries. A change of one user thus affects no other.
//!
//! The roles and action groups that a standby never takes from its leader cannot be outdated. It
//! names them, and both leave them out.

use crate::access::AccessControl;
use crate::audit::IMPERSONATED_BY;
use crate::authentication::token_hash;
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_common::security::{User, UserKind};
use tandem_common::{Context, Error, Result, Subject};
use tandem_state::ClusterState;
use tandem_state::security::{ApiToken, InternalUser, Role};
use tandem_state::standby::{OWN_ADMINISTRATOR, OwnEntries};

/// The type of the error for a user that has changed in the leader. Its status is 503, so that a
/// client tries its other address.
pub const OUTDATED_USER: &str = "outdated_user_exception";

/// All that decides the access of one user. Clusters of two releases must serialize it alike, so a
/// new field of an entry is left out while it has its default.
#[derive(Default)]
struct AccessEntries<'a> {
    sign_in: Value,
    /// The user, and the one who impersonates it.
    accounts: Vec<Option<&'a InternalUser>>,
    token: Option<&'a ApiToken>,
    roles: BTreeMap<&'a str, Option<&'a Role>>,
    action_groups: BTreeMap<&'a str, &'a [String]>,
}

/// Returns the user as it is sent to the other cluster. `state` must be that at the arrival of the
/// request: a later one may have a password that the client does not know.
pub fn with_digest(access: &AccessControl, state: &ClusterState, user: &User) -> User {
    let own = OwnEntries::of(state);
    let encode = |digest: String| {
        serde_json::to_string(&(digest, &own.roles, &own.action_groups))
            .expect("strings are valid JSON")
    };
    User {
        access_digest: digest(access, state, user, &own).map(encode),
        ..user.clone()
    }
}

/// Returns a user that the caller has forwarded, as this cluster knows it. A caller without a
/// security document sends no digest.
///
/// # Errors
/// The caller is not the leader of this cluster, and has admitted the user by entries that were
/// changed or deleted here.
pub fn admit(access: &AccessControl, context: &Context, user: &User) -> Result<User> {
    let state = access.cluster.state();
    let mut user = user.clone();
    // An internal user gets the roles that it has in this cluster. Only `admin` is not the same in
    // both.
    if user.name != OWN_ADMINISTRATOR
        && let Some(account) = &mut user.account
    {
        account.cluster.clone_from(&state.cluster_uuid);
    }
    let Some(theirs) = user.access_digest.take() else {
        return Ok(user);
    };
    let Subject::RemoteCluster {
        uuid,
        name: standby,
    } = &context.subject
    else {
        return Ok(user);
    };
    let is_from_leader = state
        .followed_standby_group()
        .is_some_and(|group| group.peer.uuid == *uuid)
        || state
            .pair_removal
            .as_ref()
            .is_some_and(|removal| removal.is_standby && removal.peer.uuid == *uuid);
    if is_from_leader {
        return Ok(user);
    }
    let here = &state.cluster_name;
    let name = &user.name;
    if is_deleted(&state, &user) {
        let reason = format!(
            "[{name}] was deleted in cluster [{here}], and its standby [{standby}] has outdated users"
        );
        return Err(Error::named("security_exception", 403, reason));
    }
    let (theirs, roles, action_groups): (String, _, _) = serde_json::from_str(&theirs)
        .map_err(|_| Error::illegal_argument("the digest of a forwarded user cannot be read"))?;
    if digest(
        access,
        &state,
        &user,
        &OwnEntries {
            roles,
            action_groups,
        },
    ) != Some(theirs)
    {
        let reason = format!(
            "the credentials or roles of [{name}] have changed in cluster [{here}], and its standby [{standby}] has outdated users. \
             Nothing was done; send the request to [{here}]"
        );
        return Err(Error::named(OUTDATED_USER, 503, reason));
    }
    Ok(user)
}

fn is_deleted(state: &ClusterState, user: &User) -> bool {
    let Some(document) = &state.security else {
        return false;
    };
    if let UserKind::Token(id) = &user.kind {
        return !document.api_tokens.contains_key(id);
    }
    user.account.is_some() && !document.users.contains_key(&user.name)
}

fn digest(
    access: &AccessControl,
    state: &ClusterState,
    user: &User,
    left_out: &OwnEntries,
) -> Option<String> {
    let document = state.security.as_ref()?;
    let grants = access.authorizer.grants(state, &access.settings, user);
    let account = user.account.is_some().then_some(&user.name);
    let names = account
        .into_iter()
        .chain(user.attributes.get(IMPERSONATED_BY));
    let accounts = names
        .filter(|name| *name != OWN_ADMINISTRATOR)
        .map(|name| document.users.get(name))
        .collect();
    let mut entries = AccessEntries {
        accounts,
        ..AccessEntries::default()
    };
    // The administrators of a standby depend on nothing that it takes from its leader.
    if user.kind != UserKind::Admin && account.is_none_or(|name| name != OWN_ADMINISTRATOR) {
        entries.sign_in = document.config.clone();
        entries.sign_in.sort_all_objects();
        for name in grants.roles() {
            entries.roles.insert(
                name,
                if left_out.roles.contains(name) {
                    None
                } else {
                    document.roles.get(name)
                },
            );
        }
    }
    if let UserKind::Token(id) = &user.kind {
        entries.token = document.api_tokens.get(id);
    }
    let mut actions: Vec<&String> = Vec::new();
    for role in entries
        .roles
        .values()
        .copied()
        .flatten()
        .chain(entries.token.map(|token| &token.permissions))
    {
        actions.extend(&role.cluster_permissions);
        actions.extend(
            role.index_permissions
                .iter()
                .flat_map(|permission| &permission.allowed_actions),
        );
    }
    while let Some(name) = actions.pop() {
        if let Some(group) = document.action_groups.get(name)
            && !left_out.action_groups.contains(name)
            && entries
                .action_groups
                .insert(name, &group.allowed_actions)
                .is_none()
        {
            actions.extend(&group.allowed_actions);
        }
    }
    // Descriptions and flags grant nothing.
    let accounts: Vec<_> = entries
        .accounts
        .into_iter()
        .map(|account| account.map(|one| (&one.hash, &one.backend_roles, &one.attributes)))
        .collect();
    let roles: Vec<_> = entries
        .roles
        .into_iter()
        .map(|(name, role)| {
            (
                name,
                role.map(|one| {
                    (
                        &one.cluster_permissions,
                        &one.index_permissions,
                        &one.tenant_permissions,
                    )
                }),
            )
        })
        .collect();
    let parts = (
        entries.sign_in,
        accounts,
        entries.token,
        roles,
        entries.action_groups,
    );
    Some(token_hash(
        &serde_json::to_string(&parts).expect("the security document is stored as JSON"),
    ))
}
