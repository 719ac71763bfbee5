//! Deals with access that was taken away after the time of a restore.
//!
//! A whole cluster gets such users and tokens back disabled. The end of the archive only decides
//! which: no later value is taken, because the restore may be meant to undo an intruder's changes.
//! Single definitions are asked for by name, so they come back as they were.

use super::definitions::Changes;
use super::listed;
use super::selection::Selection;
use crate::format::TimelineStore;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_security::authentication::passwords;
use tandem_state::definitions::{Change, Definitions, Kind};
use tandem_state::security::{ApiToken, InternalUser, RoleMapping};
use tandem_state::standby::OWN_ADMINISTRATOR;

impl Selection<'_> {
    /// Compares single definitions with this cluster.
    pub(super) fn warn_of_revoked_access(&mut self, changes: &Changes) {
        if self.state.security.is_some() && !self.request.is_whole() {
            self.warnings.extend(regained(
                &changes.changes,
                &Definitions::of_cluster(self.state),
            ));
        }
    }

    /// Disables those users and tokens of a whole cluster that the end of the archive shows as
    /// revoked, and warns of what else comes back.
    #[tandem_common::boxed]
    pub(super) async fn disable_revoked_access(&mut self, restored: &mut Definitions) {
        if self.state.security.is_none() || self.request.without_key {
            return;
        }
        if let Some(millis) = self.request.ignore_after_millis {
            self.warnings.push(format!(
                "users, passwords and tokens that were revoked after [{}] work again",
                iso_time(millis)
            ));
        }
        let Some(latest) = self.latest_definitions().await else {
            return;
        };

        self.warnings.extend(disable_users(restored, &latest));
        self.warnings
            .extend(disable_tokens(restored, &latest, self.mark.at_millis));
        let changes: Vec<Change> = restored
            .names()
            .map(|(kind, name)| restored.change(kind.name(), name))
            .collect();
        self.warnings.extend(regained(&changes, &latest));
    }

    /// Returns the secret definitions at the newest end of a timeline that the key opens.
    async fn latest_definitions(&mut self) -> Option<Definitions> {
        for (timeline, mark) in self.timeline_ends.clone() {
            let store = TimelineStore {
                timeline,
                ..self.store.clone()
            };
            match store.open(mark).await.and_then(|(_, catalogue)| self.secrets_in(&store.timeline, &catalogue)) {
                Ok(latest) => return Some(latest.definitions),
                Err(error) => self.warnings.push(format!(
                    "users, passwords and tokens that were revoked in timeline [{}] work again, and cannot be listed: {error}",
                    store.timeline
                )),
            }
        }
        None
    }
}

/// Returns the warnings. `admin` is not among the definitions, so it is never disabled.
fn disable_users(restored: &mut Definitions, latest: &Definitions) -> Vec<String> {
    let mut disabled = BTreeMap::<&str, Vec<String>>::new();
    for (name, mut user) in entries::<InternalUser>(restored, Kind::User) {
        let cause = match parsed::<InternalUser>(&latest.change(Kind::User.name(), &name)) {
            _ if user.is_disabled() => continue,
            None => "they were deleted later",
            Some(later) if later.is_disabled() => "they were disabled later",
            Some(later) if !passwords::is_same_password(&user.hash, &later.hash) => {
                "their passwords were changed later"
            }
            Some(_) => continue,
        };
        user.disable();
        restored.replace(Kind::User, &name, &user);
        disabled.entry(cause).or_default().push(name);
    }
    disabled
        .iter()
        .map(|(cause, names)| {
            format!(
                "these users come back disabled, because {cause}: {}",
                listed(names)
            )
        })
        .collect()
}

/// Returns the warning. A token is disabled by letting it expire at the time of the restore point,
/// which every release obeys.
fn disable_tokens(
    restored: &mut Definitions,
    latest: &Definitions,
    at_millis: i64,
) -> Option<String> {
    let mut disabled = Vec::new();
    for (id, mut token) in entries::<ApiToken>(restored, Kind::ApiToken) {
        let is_valid = |token: &ApiToken| token.expires_at_millis > clock::wall_millis();
        let later = parsed::<ApiToken>(&latest.change(Kind::ApiToken.name(), &id));
        if is_valid(&token) && !later.is_some_and(|later| is_valid(&later)) {
            token.expires_at_millis = at_millis.min(clock::wall_millis());
            restored.replace(Kind::ApiToken, &id, &token);
            disabled.push(token.name);
        }
    }
    if disabled.is_empty() {
        return None;
    }
    Some(format!(
        "these API tokens come back disabled, because they were revoked later: {}",
        listed(&disabled)
    ))
}

fn entries<T: DeserializeOwned>(definitions: &Definitions, kind: Kind) -> Vec<(String, T)> {
    let names = definitions
        .names()
        .filter(|(other, _)| *other == kind)
        .map(|(_, name)| name);
    names
        .filter_map(|name| {
            Some((
                name.clone(),
                parsed(&definitions.change(kind.name(), name))?,
            ))
        })
        .collect()
}

/// Returns a warning for each way in which the `restored` definitions may allow what the `latest`
/// do not. It quotes no secret.
fn regained(restored: &[Change], latest: &Definitions) -> Vec<String> {
    let mut warnings = Vec::new();
    let mut affected = BTreeMap::<&str, Vec<String>>::new();
    for change in restored {
        let later = latest.change(&change.kind, &change.name);
        if later.text == change.text {
            continue;
        }
        let mut note = |effect: &'static str, name: &str| {
            affected.entry(effect).or_default().push(name.to_owned())
        };
        match Kind::named(&change.kind) {
            Some(Kind::User) => user_effects(change, &later)
                .into_iter()
                .for_each(|effect| note(effect, &change.name)),
            Some(Kind::ApiToken) => {
                if let Some(token) = parsed::<ApiToken>(change)
                    .filter(|token| token.expires_at_millis > clock::wall_millis())
                {
                    note("these revoked API tokens work again", &token.name);
                }
            }
            Some(Kind::RoleMapping) => {
                let kept = members(&parsed(&later).unwrap_or_default());
                for member in members(&parsed(change).unwrap_or_default())
                    .iter()
                    .filter(|member| !kept.contains(member))
                {
                    note(
                        "these role mappings apply again",
                        &format!("{member} as {}", change.name),
                    );
                }
            }
            Some(Kind::Role) => note(
                "the holders of these roles get back their earlier permissions",
                &change.name,
            ),
            Some(Kind::ActionGroup) => note(
                "the roles with these action groups get back their earlier permissions",
                &change.name,
            ),
            Some(Kind::SignIn) => warnings.push(
                "the earlier sign-in configuration applies again, with its keys and directories"
                    .to_owned(),
            ),
            _ => {}
        }
    }
    warnings.extend(
        affected
            .into_iter()
            .map(|(effect, names)| format!("{effect}: {}", listed(&names))),
    );
    warnings
}

fn user_effects(restored: &Change, later: &Change) -> Vec<&'static str> {
    const PASSWORD: &str = "these users get back an earlier password";
    let Some(then) = parsed::<InternalUser>(restored).filter(|user| !user.is_disabled()) else {
        return Vec::new();
    };
    let Some(now) = parsed::<InternalUser>(later).filter(|user| !user.is_disabled()) else {
        // The administrator exists, but is not among the definitions.
        return vec![if restored.name == OWN_ADMINISTRATOR {
            PASSWORD
        } else {
            "these deleted or disabled users can sign in again"
        }];
    };
    let mut effects = Vec::new();
    if !passwords::is_same_password(&then.hash, &now.hash) {
        effects.push(PASSWORD);
    }
    if then.roles != now.roles
        || then.backend_roles != now.backend_roles
        || then.attributes != now.attributes
    {
        effects.push("these users get back their earlier roles or attributes");
    }
    effects
}

/// Describes those whom a mapping gives its role.
fn members(mapping: &RoleMapping) -> Vec<String> {
    let mut members: Vec<String> = mapping
        .users
        .iter()
        .map(|name| format!("user {name}"))
        .collect();
    members.extend(
        mapping
            .backend_roles
            .iter()
            .map(|name| format!("backend role {name}")),
    );
    members.extend(mapping.hosts.iter().map(|name| format!("host {name}")));
    if !mapping.and_backend_roles.is_empty() {
        members.push(format!(
            "backend roles {}",
            mapping.and_backend_roles.join(" and ")
        ));
    }
    members
}

fn parsed<T: DeserializeOwned>(change: &Change) -> Option<T> {
    change.read().ok().flatten()
}
