//! What deleted internal users have left under their names, so that a new user of the same name
//! inherits none of it.
//!
//! It is kept apart from users and mappings. So a deleted user that is restored has all that it
//! had, and a mapping stays as it is for the users of LDAP and OpenID, who have the same names.

use super::SecurityDocument;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// How many names are remembered only for the sake of saved objects. Some programs create and
/// delete a user for each session.
const IDLE_NAMES_MAX: usize = 10_000;

/// The history of one user name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FormerUser {
    /// How many users had the name before the one that was created last.
    pub generation: u64,
    /// What those users have left.
    pub withheld: Leftovers,
    /// What the last user has left, if it was deleted and has no successor yet.
    pub deleted: Option<Leftovers>,
    /// The version of the security document at the last deletion.
    pub deleted_in_version: u64,
}

/// The entries that named a user when it was deleted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Leftovers {
    /// The roles whose mappings listed it.
    pub role_mappings: BTreeSet<String>,
    /// The ids of the API tokens that it had created.
    pub api_tokens: BTreeSet<String>,
}

impl FormerUser {
    /// Iterates over the roles whose mappings were made for a deleted user of this name.
    pub fn roles(&self) -> impl Iterator<Item = &String> {
        let pending = self.deleted.iter().flat_map(|left| &left.role_mappings);
        self.withheld.role_mappings.iter().chain(pending)
    }
}

impl SecurityDocument {
    /// Removes a user, and remembers what it leaves.
    pub fn remove_user(&mut self, name: &str) {
        if self.users.remove(name).is_none() {
            return;
        }

        let mappings = self
            .role_mappings
            .iter()
            .filter(|(_, mapping)| mapping.users.iter().any(|listed| listed == name));
        let tokens = self
            .api_tokens
            .iter()
            .filter(|(_, token)| token.created_by == name);
        let left = Leftovers {
            role_mappings: mappings.map(|(role, _)| role.clone()).collect(),
            api_tokens: tokens.map(|(id, _)| id.clone()).collect(),
        };
        let former = self.former_users.entry(name.to_owned()).or_default();
        former.deleted = Some(left);
        former.deleted_in_version = self.version;

        self.forget_oldest_idle_name();
    }

    /// Notes that a new user takes a name, which may be that of a deleted one.
    pub fn note_new_user(&mut self, name: &str) {
        if let Some(former) = self.former_users.get_mut(name)
            && let Some(left) = former.deleted.take()
        {
            former.generation += 1;
            former.withheld = left;
        }
    }

    /// Notes that the mapping of a role was saved or deleted. From now on it applies to new users
    /// too, except to those in `still_former`.
    pub fn note_saved_mapping(&mut self, role: &str, still_former: &[String]) {
        for (name, former) in &mut self.former_users {
            if still_former.contains(name) {
                continue;
            }
            former.withheld.role_mappings.remove(role);
            if let Some(left) = &mut former.deleted {
                left.role_mappings.remove(role);
            }
        }
    }

    /// Returns the names in the mapping of a role that stand for deleted users.
    pub fn former_users_in(&self, role: &str) -> Vec<String> {
        let listed = self
            .role_mappings
            .get(role)
            .into_iter()
            .flat_map(|mapping| &mapping.users);
        let is_former = |name: &&String| {
            self.former_users
                .get(*name)
                .is_some_and(|former| former.roles().any(|other| other == role))
        };
        listed.filter(is_former).cloned().collect()
    }

    /// Whether the mapping of a role lists this name for an earlier internal user than the present
    /// one.
    pub fn is_mapping_withheld(&self, role: &str, name: &str) -> bool {
        self.former_users
            .get(name)
            .is_some_and(|former| former.withheld.role_mappings.contains(role))
    }

    /// Returns the ids of the unexpired API tokens that the present user of this name has created.
    pub fn live_tokens_of(&self, name: &str, now_millis: i64) -> Vec<String> {
        let is_withheld = |id: &String| {
            self.former_users
                .get(name)
                .is_some_and(|former| former.withheld.api_tokens.contains(id))
        };
        let created = self
            .api_tokens
            .iter()
            .filter(|(_, token)| token.created_by == name && token.expires_at_millis > now_millis);
        created
            .map(|(id, _)| id.clone())
            .filter(|id| !is_withheld(id))
            .collect()
    }

    /// Returns how many internal users had this name before the present one.
    pub fn generation_of(&self, name: &str) -> u64 {
        self.former_users
            .get(name)
            .map_or(0, |former| former.generation)
    }

    fn forget_oldest_idle_name(&mut self) {
        if self.former_users.len() <= IDLE_NAMES_MAX {
            return;
        }
        let is_idle = |(name, former): &(&String, &FormerUser)| {
            !self.users.contains_key(*name) && former.roles().next().is_none()
        };
        let idle: Vec<(&String, &FormerUser)> = self.former_users.iter().filter(is_idle).collect();
        let oldest = idle
            .iter()
            .min_by_key(|(_, former)| former.deleted_in_version)
            .map(|(name, _)| (*name).clone());
        if idle.len() > IDLE_NAMES_MAX
            && let Some(name) = oldest
        {
            self.former_users.remove(&name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::{InternalUser, RoleMapping};

    #[test]
    fn a_mapping_is_withheld_from_a_successor_but_not_from_the_restored_user() {
        let mut document = SecurityDocument::default();
        document.role_mappings.insert(
            "payroll".into(),
            RoleMapping {
                users: vec!["ann".into()],
                ..RoleMapping::default()
            },
        );
        document.users.insert("ann".into(), InternalUser::default());

        document.remove_user("ann");
        assert_eq!(document.former_users_in("payroll"), ["ann"]);
        assert!(!document.is_mapping_withheld("payroll", "ann"));
        assert_eq!(document.generation_of("ann"), 0);

        document.note_new_user("ann");
        assert!(document.is_mapping_withheld("payroll", "ann"));
        assert_eq!(document.generation_of("ann"), 1);

        document.note_saved_mapping("payroll", &["ann".into()]);
        assert!(document.is_mapping_withheld("payroll", "ann"));
        document.note_saved_mapping("payroll", &[]);
        assert!(!document.is_mapping_withheld("payroll", "ann"));
    }
}
