//! The end of an internal user's access: its deletion, with its API tokens, and its disabling.

use super::Refusal;
use super::bootstrap::{ADMIN, ADMIN_LEVEL_ROLE};
use tandem_common::env::clock;
use tandem_common::feature_level;
use tandem_state::ClusterState;
use tandem_state::security::{Change, InternalUser, SecurityDocument};

/// What the deletion of a user does with the unexpired API tokens that it has created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LiveTokens {
    /// The deletion is refused if there are any. A program may depend on them, and so may the
    /// person who has left.
    #[default]
    Refuse,
    /// They are revoked.
    Revoke,
    /// They work until they expire.
    Keep,
}

impl LiveTokens {
    /// Parses the parameter `api_tokens`.
    ///
    /// # Errors
    /// It is neither `revoke` nor `keep`.
    pub fn parse(parameter: Option<&str>) -> Result<Self, Refusal> {
        match parameter {
            None => Ok(Self::Refuse),
            Some("revoke") => Ok(Self::Revoke),
            Some("keep") => Ok(Self::Keep),
            Some(other) => Err(Refusal::bad(format!(
                "[api_tokens] must be [revoke] or [keep], not [{other}]."
            ))),
        }
    }
}

pub(super) fn delete(
    document: &mut SecurityDocument,
    name: &str,
    tokens: LiveTokens,
) -> Result<(), Refusal> {
    let live = document.live_tokens_of(name, clock::wall_millis());
    match tokens {
        LiveTokens::Refuse if !live.is_empty() => {
            let names: Vec<&str> = live
                .iter()
                .map(|id| document.api_tokens[id].name.as_str())
                .collect();
            let names = names.join(", ");
            let reason = format!(
                "'{name}' has created API tokens that are still valid: [{names}]. Repeat the request with api_tokens=revoke or api_tokens=keep."
            );
            return Err(Refusal::Status(409, reason));
        }
        LiveTokens::Revoke => document.api_tokens.retain(|id, _| !live.contains(id)),
        LiveTokens::Refuse | LiveTokens::Keep => {}
    }
    document.remove_user(name);
    Ok(())
}

/// Keeps what a save that does not mention it must not change: a disabled person stays out, and
/// `admin` keeps the admin level, without which it could not repair itself.
pub(super) fn keep_standing(name: &str, before: &InternalUser, saved: &mut InternalUser) {
    if before.is_disabled_person() && !saved.attributes.contains_key("enabled") {
        saved.disable();
    }

    let has_admin_level =
        |user: &InternalUser| user.roles.iter().any(|role| role == ADMIN_LEVEL_ROLE);
    if name == ADMIN && has_admin_level(before) && !has_admin_level(saved) {
        saved.roles.insert(0, ADMIN_LEVEL_ROLE.to_owned());
    }
}

/// Refuses to disable `admin`, on which a standby and a restored cluster rely, and a person whom an
/// older node would still admit.
pub(super) fn check_disabling(
    state: &ClusterState,
    before: &SecurityDocument,
    changes: &[Change],
) -> Result<(), Refusal> {
    for change in changes {
        let Change::User(name, Some(user)) = change else {
            continue;
        };
        if !user.is_disabled()
            || before
                .users
                .get(name)
                .is_some_and(InternalUser::is_disabled)
        {
            continue;
        }
        if name == ADMIN {
            return Err(Refusal::bad(format!("'{ADMIN}' cannot be disabled.")));
        }
        if user.is_disabled_person() {
            state.require_feature_level(
                feature_level::FORMER_USERS,
                "the disabling of a person's account",
            )?;
        }
    }
    Ok(())
}
