//! Refuses a change after which nobody could administer security.
//!
//! The cluster knows its internal users, but of external ones only the caller. A mapping of a group
//! proves nothing, since the group may be mistyped or empty.

use super::Refusal;
use super::bootstrap::ADMIN;
use super::caller::Caller;
use std::path::Path;
use std::sync::Arc;
use tandem_common::Settings;
use tandem_common::security::User;
use tandem_security::authentication::config::SignInConfig;
use tandem_security::authentication::internal_user;
use tandem_security::authorization::Authorizer;
use tandem_state::ClusterState;
use tandem_state::security::SecurityDocument;

/// Checks the change from the document of `state` to `after`. Blocking.
pub(super) fn check(
    state: &ClusterState,
    after: &Arc<SecurityDocument>,
    settings: &Settings,
    caller: &User,
) -> Result<(), Refusal> {
    let changed = ClusterState {
        security: Some(Arc::clone(after)),
        ..state.clone()
    };
    if has_administrator(&changed, settings, caller) || !has_administrator(state, settings, caller)
    {
        return Ok(());
    }
    Err(Refusal::bad(
        "After this change nobody could administer security. First give another internal user a role such as 'all_access', or make the \
         change as a user who keeps such a role.",
    ))
}

fn has_administrator(state: &ClusterState, settings: &Settings, caller: &User) -> bool {
    let Some(document) = &state.security else {
        return false;
    };
    let config = SignInConfig::parse(&document.config, Path::new(""));
    let authorizer = Authorizer::default();
    let is_administrator = |user: User| {
        let roles = authorizer.grants(state, settings, &user).roles().clone();
        Caller {
            user: Arc::new(user),
            roles,
        }
        .may_grant_roles(settings)
    };
    let has_password_domain = |name: &str| {
        config.lets_internal_users_in() || (name == ADMIN && document.admits_own_administrator)
    };

    // Only for the caller are the address and the groups of a directory known.
    let can_caller_sign_in = if caller.account.is_some() {
        has_password_domain(&caller.name)
    } else {
        config.has_external_users()
    };
    if can_caller_sign_in && is_administrator(caller.clone()) {
        return true;
    }

    let mut users = document
        .users
        .iter()
        .filter(|(name, user)| !user.is_disabled() && has_password_domain(name));
    users.any(|(name, user)| is_administrator(internal_user(name, user)))
}
