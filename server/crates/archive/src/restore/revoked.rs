//! Tells who gets back access that was taken away after the time of a restore.

use super::definitions::Changes;
use super::listed;
use super::selection::Selection;
use crate::format::TimelineStore;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_state::definitions::{Change, Definitions, Kind};
use tandem_state::security::{ApiToken, InternalUser, RoleMapping};
use tandem_state::standby::OWN_ADMINISTRATOR;

impl Selection<'_> {
    /// Compares a whole cluster with the end of the archive, and single definitions with this cluster.
    #[tandem_common::boxed]
    pub(super) async fn warn_of_revoked_access(&mut self, changes: &Changes) {
        if self.state.security.is_none() || changes.changes.is_empty() {
            return;
        }
        if !self.request.is_whole() {
            self.warnings.extend(regained(&changes.changes, &Definitions::of_cluster(self.state)));
            return;
        }
        if self.request.without_key {
            return;
        }
        if let Some(millis) = self.request.ignore_after_millis {
            self.warnings.push(format!("users, passwords and tokens that were revoked after [{}] work again", iso_time(millis)));
        }
        let Ok(catalogue) = self.catalogue(self.mark).await else { return };
        let Ok(then) = self.secrets(&catalogue) else { return };
        let restored: Vec<Change> = then.definitions.names().map(|(kind, name)| then.definitions.change(kind.name(), name)).collect();
        for (timeline, mark) in self.timeline_ends.clone() {
            let store = TimelineStore { timeline, ..self.store.clone() };
            match store.open(mark).await.and_then(|(_, catalogue)| self.secrets_in(&store.timeline, &catalogue)) {
                Ok(latest) => {
                    self.warnings.extend(regained(&restored, &latest.definitions));
                    return;
                }
                Err(error) => self.warnings.push(format!(
                    "users, passwords and tokens that were revoked in timeline [{}] work again, and cannot be listed: {error}",
                    store.timeline
                )),
            }
        }
    }
}

/// Returns a warning for each way in which the `restored` definitions may allow what the `latest` do not. It quotes no secret.
fn regained(restored: &[Change], latest: &Definitions) -> Vec<String> {
    let mut warnings = Vec::new();
    let mut affected = BTreeMap::<&str, Vec<String>>::new();
    for change in restored {
        let later = latest.change(&change.kind, &change.name);
        if later.text == change.text {
            continue;
        }
        let mut note = |effect: &'static str, name: &str| affected.entry(effect).or_default().push(name.to_owned());
        match Kind::named(&change.kind) {
            Some(Kind::User) => user_effects(change, &later).into_iter().for_each(|effect| note(effect, &change.name)),
            Some(Kind::ApiToken) => {
                if let Some(token) = parsed::<ApiToken>(change).filter(|token| token.expires_at_millis > clock::wall_millis()) {
                    note("these revoked API tokens work again", &token.name);
                }
            }
            Some(Kind::RoleMapping) => {
                let kept = members(&parsed(&later).unwrap_or_default());
                for member in members(&parsed(change).unwrap_or_default()).iter().filter(|member| !kept.contains(member)) {
                    note("these role mappings apply again", &format!("{member} as {}", change.name));
                }
            }
            Some(Kind::Role) => note("the holders of these roles get back their earlier permissions", &change.name),
            Some(Kind::ActionGroup) => note("the roles with these action groups get back their earlier permissions", &change.name),
            Some(Kind::SignIn) => {
                warnings.push("the earlier sign-in configuration applies again, with its keys and directories".to_owned())
            }
            _ => {}
        }
    }
    warnings.extend(affected.into_iter().map(|(effect, names)| format!("{effect}: {}", listed(&names))));
    warnings
}

fn user_effects(restored: &Change, later: &Change) -> Vec<&'static str> {
    const PASSWORD: &str = "these users get back an earlier password";
    let Some(then) = parsed::<InternalUser>(restored).filter(|user| !user.is_disabled()) else { return Vec::new() };
    let Some(now) = parsed::<InternalUser>(later).filter(|user| !user.is_disabled()) else {
        // The administrator exists, but is not among the definitions.
        return vec![if restored.name == OWN_ADMINISTRATOR { PASSWORD } else { "these deleted or disabled users can sign in again" }];
    };
    let mut effects = Vec::new();
    if then.hash != now.hash {
        effects.push(PASSWORD);
    }
    if then.roles != now.roles || then.backend_roles != now.backend_roles || then.attributes != now.attributes {
        effects.push("these users get back their earlier roles or attributes");
    }
    effects
}

/// Describes those whom a mapping gives its role.
fn members(mapping: &RoleMapping) -> Vec<String> {
    let mut members: Vec<String> = mapping.users.iter().map(|name| format!("user {name}")).collect();
    members.extend(mapping.backend_roles.iter().map(|name| format!("backend role {name}")));
    members.extend(mapping.hosts.iter().map(|name| format!("host {name}")));
    if !mapping.and_backend_roles.is_empty() {
        members.push(format!("backend roles {}", mapping.and_backend_roles.join(" and ")));
    }
    members
}

fn parsed<T: DeserializeOwned>(change: &Change) -> Option<T> {
    change.read().ok().flatten()
}
