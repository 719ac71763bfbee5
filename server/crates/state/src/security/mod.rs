//! The security document: users, roles, role mappings, action groups and the sign-in configuration.

mod change;
mod copies;
mod former_users;
pub mod tenancy;

pub use change::Change;
pub use copies::CopySource;
pub use former_users::{FormerUser, Leftovers};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;

/// The attribute that disables a user if it is `false`.
const ENABLED: &str = "enabled";

/// Everything that decides who may do what. Built-in roles and action groups are not stored here.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SecurityDocument {
    /// Incremented by every change.
    pub version: u64,
    /// The internal users, by name.
    pub users: BTreeMap<String, InternalUser>,
    /// The roles, by name.
    pub roles: BTreeMap<String, Role>,
    /// The role mappings, by role.
    pub role_mappings: BTreeMap<String, RoleMapping>,
    /// The action groups, by name.
    pub action_groups: BTreeMap<String, ActionGroup>,
    /// The API tokens, by id.
    pub api_tokens: BTreeMap<String, ApiToken>,
    /// Named lists of certificate subjects that count as nodes or remote clusters.
    pub nodes_dn: BTreeMap<String, Vec<String>>,
    /// The tenants of Dashboards, besides the global and the private ones.
    pub tenants: BTreeMap<String, Value>,
    /// The `dynamic` section of `config.yml`.
    pub config: Value,
    /// The `config` section of `audit.yml`.
    pub audit: Value,
    /// The salt of masked fields, unless `plugins.security.compliance.salt` is set.
    pub salt: String,
    /// Join tokens, pairing codes and paired clusters.
    pub trust: super::trust::Trust,
    /// Whether the password of `admin` is accepted whatever `config` says, because `config` may
    /// have come from another cluster.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub admits_own_administrator: bool,
    /// What deleted users have left, by name. From feature level 14.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub former_users: BTreeMap<String, FormerUser>,
}

/// Omits the contents, to keep hashes and keys out of logs.
impl fmt::Debug for SecurityDocument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SecurityDocument")
            .field("version", &self.version)
            .finish_non_exhaustive()
    }
}

/// The flags of an entry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Flags {
    /// Only an admin may change the entry.
    pub reserved: bool,
    /// Only an admin may see the entry.
    pub hidden: bool,
}

/// A user who signs in with a password.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct InternalUser {
    /// The password hash: argon2id, or bcrypt until the next sign-in.
    pub hash: String,
    /// The backend roles.
    pub backend_roles: Vec<String>,
    /// The roles that need no mapping (`opendistro_security_roles`).
    pub roles: Vec<String>,
    /// The attributes, without the prefix `attr.internal.`.
    pub attributes: BTreeMap<String, String>,
    /// A human-readable description.
    pub description: Option<String>,
    /// Who may see and change it.
    pub flags: Flags,
}

impl InternalUser {
    /// Whether it is a service account, whose password only the cluster generates.
    pub fn is_service(&self) -> bool {
        self.has("service", "true")
    }

    /// Whether it is a service account that may get a password.
    pub fn is_enabled_service(&self) -> bool {
        self.is_service() && self.has(ENABLED, "true")
    }

    /// Whether it may not sign in.
    pub fn is_disabled(&self) -> bool {
        self.has(ENABLED, "false")
    }

    /// Whether it is disabled in a way that a release below feature level 14 ignores.
    pub fn is_disabled_person(&self) -> bool {
        self.is_disabled() && !self.is_service()
    }

    /// Keeps it from signing in.
    pub fn disable(&mut self) {
        self.attributes
            .insert(ENABLED.to_owned(), "false".to_owned());
    }

    /// Lets a disabled user sign in again.
    pub fn enable(&mut self) {
        if self.is_disabled() {
            self.attributes
                .insert(ENABLED.to_owned(), "true".to_owned());
        }
    }

    fn has(&self, attribute: &str, value: &str) -> bool {
        self.attributes
            .get(attribute)
            .is_some_and(|given| given.eq_ignore_ascii_case(value))
    }
}

/// A role.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Role {
    /// Actions, patterns and action groups.
    pub cluster_permissions: Vec<String>,
    /// What the role may do with indices.
    pub index_permissions: Vec<IndexPermission>,
    /// Objects with `tenant_patterns` and `allowed_actions`.
    pub tenant_permissions: Vec<Value>,
    /// A human-readable description.
    pub description: Option<String>,
    /// Who may see and change it.
    pub flags: Flags,
}

/// One entry of the `index_permissions` of a role.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct IndexPermission {
    /// The indices, aliases and data streams.
    pub index_patterns: Vec<String>,
    /// Actions, patterns and action groups.
    pub allowed_actions: Vec<String>,
    /// The query of document-level security, as JSON text.
    pub dls: Option<String>,
    /// Fields to keep, or with `~` to drop.
    pub fls: Vec<String>,
    /// Fields whose values are masked.
    pub masked_fields: Vec<String>,
}

impl IndexPermission {
    /// Whether it hides documents or fields, or masks them.
    pub fn restricts(&self) -> bool {
        self.dls
            .as_ref()
            .is_some_and(|query| !query.trim().is_empty())
            || !self.fls.is_empty()
            || !self.masked_fields.is_empty()
    }
}

/// Maps users, backend roles and hosts to a role.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RoleMapping {
    /// Patterns of user names.
    pub users: Vec<String>,
    /// Patterns of backend roles, of which one must match.
    pub backend_roles: Vec<String>,
    /// Patterns of backend roles, of which all must match.
    pub and_backend_roles: Vec<String>,
    /// Patterns of client addresses.
    pub hosts: Vec<String>,
    /// A human-readable description.
    pub description: Option<String>,
    /// Who may see and change it.
    pub flags: Flags,
}

/// A named list of actions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ActionGroup {
    /// Actions, patterns and other action groups.
    pub allowed_actions: Vec<String>,
    /// `cluster` or `index`; for display only.
    pub kind: Option<String>,
    /// A human-readable description.
    pub description: Option<String>,
    /// Who may see and change it.
    pub flags: Flags,
}

/// An API token.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ApiToken {
    /// Its name. Its user is `token:<name>`.
    pub name: String,
    /// The SHA-256 of the token, in hex.
    pub hash: String,
    /// What the token may do.
    pub permissions: Role,
    /// The user who created it.
    pub created_by: String,
    /// When it was created.
    pub issued_at_millis: i64,
    /// When it expires.
    pub expires_at_millis: i64,
}
