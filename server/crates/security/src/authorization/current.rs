//! Brings a user up to date. A task or a policy keeps the user that started it, who may since have
//! been changed or deleted.

use tandem_common::env::clock;
use tandem_common::security::{INTERNAL_ATTRIBUTES, User, UserKind};
use tandem_state::ClusterState;

/// Returns the user as it would sign in now, or `None` if it was deleted or disabled. Of an
/// external user only what it brought is known.
pub(super) fn current(state: &ClusterState, user: &User) -> Option<User> {
    let mut now = user.clone();
    let account = user
        .account
        .as_ref()
        .filter(|account| !account.cluster.is_empty() && account.cluster == state.cluster_uuid);
    let (Some(account), Some(document)) = (account, &state.security) else {
        return Some(now);
    };
    let stored = document
        .users
        .get(&user.name)
        .filter(|stored| !stored.is_disabled())?;
    now.roles = stored.roles.iter().cloned().collect();
    now.backend_roles = user
        .backend_roles
        .difference(&account.backend_roles)
        .chain(&stored.backend_roles)
        .cloned()
        .collect();
    now.attributes
        .retain(|name, _| !name.starts_with(INTERNAL_ATTRIBUTES));
    now.attributes.extend(
        stored
            .attributes
            .iter()
            .map(|(name, value)| (format!("{INTERNAL_ATTRIBUTES}{name}"), value.clone())),
    );
    Some(now)
}

/// Whether the user is an API token whose time is over.
pub(super) fn has_expired(state: &ClusterState, user: &User) -> bool {
    let (UserKind::Token(id), Some(document)) = (&user.kind, &state.security) else {
        return false;
    };
    document
        .api_tokens
        .get(id)
        .is_some_and(|token| token.expires_at_millis <= clock::wall_millis())
}
