//! The difference between two security documents, entry by entry.

use super::{ActionGroup, ApiToken, FormerUser, InternalUser, Role, RoleMapping, SecurityDocument};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;

/// Sets one entry or, with `None`, removes it.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub enum Change {
    /// An internal user.
    User(String, Option<InternalUser>),
    /// A role.
    Role(String, Option<Role>),
    /// A role mapping.
    RoleMapping(String, Option<RoleMapping>),
    /// An action group.
    ActionGroup(String, Option<ActionGroup>),
    /// An API token.
    ApiToken(String, Option<ApiToken>),
    /// A list of node certificate subjects.
    NodesDn(String, Option<Vec<String>>),
    /// A tenant.
    Tenant(String, Option<Value>),
    /// The sign-in configuration.
    Config(Value),
    /// The audit configuration.
    Audit(Value),
    /// What deleted users of this name have left. Needs feature level 14.
    FormerUser(String, Option<FormerUser>),
}

impl Change {
    /// Returns OpenSearch's name for the type of the entry, and the name of the entry.
    pub fn target(&self) -> (&'static str, &str) {
        match self {
            Change::User(name, _) => ("internalusers", name.as_str()),
            Change::Role(name, _) => ("roles", name.as_str()),
            Change::RoleMapping(name, _) => ("rolesmapping", name.as_str()),
            Change::ActionGroup(name, _) => ("actiongroups", name.as_str()),
            Change::ApiToken(id, _) => ("apitokens", id.as_str()),
            Change::NodesDn(name, _) => ("nodesdn", name.as_str()),
            Change::Tenant(name, _) => ("tenants", name.as_str()),
            Change::Config(_) => ("config", "config"),
            Change::Audit(_) => ("audit", "config"),
            Change::FormerUser(name, _) => ("formerusers", name.as_str()),
        }
    }

    /// Returns what the change does to `document`: `CREATE`, `UPDATE` or `DELETE`.
    pub fn operation(&self, document: &SecurityDocument) -> &'static str {
        let (before, after) = match self {
            Change::User(name, entry) => (document.users.contains_key(name), entry.is_some()),
            Change::Role(name, entry) => (document.roles.contains_key(name), entry.is_some()),
            Change::RoleMapping(name, entry) => {
                (document.role_mappings.contains_key(name), entry.is_some())
            }
            Change::ActionGroup(name, entry) => {
                (document.action_groups.contains_key(name), entry.is_some())
            }
            Change::ApiToken(id, entry) => (document.api_tokens.contains_key(id), entry.is_some()),
            Change::NodesDn(name, entry) => (document.nodes_dn.contains_key(name), entry.is_some()),
            Change::Tenant(name, entry) => (document.tenants.contains_key(name), entry.is_some()),
            Change::FormerUser(name, entry) => {
                (document.former_users.contains_key(name), entry.is_some())
            }
            Change::Config(_) | Change::Audit(_) => (true, true),
        };
        match (before, after) {
            (_, false) => "DELETE",
            (false, true) => "CREATE",
            (true, true) => "UPDATE",
        }
    }

    pub(crate) fn apply(&self, document: &mut SecurityDocument) {
        match self {
            Change::User(name, entry) => set(&mut document.users, name, entry.as_ref()),
            Change::Role(name, entry) => set(&mut document.roles, name, entry.as_ref()),
            Change::RoleMapping(name, entry) => {
                set(&mut document.role_mappings, name, entry.as_ref())
            }
            Change::ActionGroup(name, entry) => {
                set(&mut document.action_groups, name, entry.as_ref())
            }
            Change::ApiToken(id, entry) => set(&mut document.api_tokens, id, entry.as_ref()),
            Change::NodesDn(name, entry) => set(&mut document.nodes_dn, name, entry.as_ref()),
            Change::Tenant(name, entry) => set(&mut document.tenants, name, entry.as_ref()),
            Change::Config(config) => document.config = config.clone(),
            Change::Audit(audit) => document.audit = audit.clone(),
            Change::FormerUser(name, entry) => {
                set(&mut document.former_users, name, entry.as_ref())
            }
        }
    }
}

/// Omits the contents, to keep hashes and keys out of logs.
impl fmt::Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Change").field(&self.target()).finish()
    }
}

impl SecurityDocument {
    /// Returns the changes that turn this document into `new`. The salt and the trusted clusters
    /// are not compared.
    pub fn changes_to(&self, new: &SecurityDocument) -> Vec<Change> {
        let mut changes = differences(&self.users, &new.users, Change::User);
        changes.extend(differences(&self.roles, &new.roles, Change::Role));
        changes.extend(differences(
            &self.role_mappings,
            &new.role_mappings,
            Change::RoleMapping,
        ));
        changes.extend(differences(
            &self.action_groups,
            &new.action_groups,
            Change::ActionGroup,
        ));
        changes.extend(differences(
            &self.api_tokens,
            &new.api_tokens,
            Change::ApiToken,
        ));
        changes.extend(differences(&self.nodes_dn, &new.nodes_dn, Change::NodesDn));
        changes.extend(differences(&self.tenants, &new.tenants, Change::Tenant));
        changes.extend(differences(
            &self.former_users,
            &new.former_users,
            Change::FormerUser,
        ));
        if self.config != new.config {
            changes.push(Change::Config(new.config.clone()));
        }
        if self.audit != new.audit {
            changes.push(Change::Audit(new.audit.clone()));
        }
        changes
    }
}

fn set<T: Clone>(entries: &mut BTreeMap<String, T>, name: &str, entry: Option<&T>) {
    match entry {
        Some(entry) => entries.insert(name.to_owned(), entry.clone()),
        None => entries.remove(name),
    };
}

fn differences<T: Clone + PartialEq>(
    old: &BTreeMap<String, T>,
    new: &BTreeMap<String, T>,
    change: fn(String, Option<T>) -> Change,
) -> Vec<Change> {
    let written = new
        .iter()
        .filter(|(name, entry)| old.get(*name) != Some(*entry));
    let removed = old.keys().filter(|name| !new.contains_key(*name));
    written
        .map(|(name, entry)| change(name.clone(), Some(entry.clone())))
        .chain(removed.map(|name| change(name.clone(), None)))
        .collect()
}
