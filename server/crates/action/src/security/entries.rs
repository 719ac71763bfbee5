//! The named entries of the security document in OpenSearch's JSON, which the API and the YAML
//! files share.

use super::shape::Shape::{Flag, Map, Object, Objects, Text, Texts};
use super::shape::{self, Fields, items, texts};
use super::{LiveTokens, Refusal, service_accounts, users};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tandem_common::Settings;
use tandem_security::authentication::passwords;
use tandem_security::authorization::{
    builtin_action_groups, builtin_roles, default_roles, effective_role, validate_role,
    validate_role_mapping,
};
use tandem_state::security::tenancy::{GLOBAL_TENANT, alias_of};
use tandem_state::security::{
    ActionGroup, Flags, IndexPermission, InternalUser, Role, RoleMapping, SecurityDocument,
};

const NAME_BYTES_MAX: usize = 256;
/// The maximum number of entries of one kind.
const ENTRIES_MAX: usize = 100_000;

/// The object of an entry with the fields that OpenSearch lacks.
pub(super) const OWN_FIELDS: &str = "tandem";
/// The names in a role mapping that were listed for deleted users. A new internal user of such a
/// name does not get the role.
pub(super) const FORMER_USERS: &str = "former_users";

const COMMON: Fields = &[
    ("description", Text),
    ("reserved", Flag),
    ("hidden", Flag),
    ("static", Flag),
];
const USER: Fields = &[
    ("hash", Text),
    ("password", Text),
    ("backend_roles", Texts),
    ("opendistro_security_roles", Texts),
    ("attributes", Map),
];
const ROLE: Fields = &[
    ("cluster_permissions", Texts),
    (
        "index_permissions",
        Objects(&[
            ("index_patterns", Texts),
            ("allowed_actions", Texts),
            ("dls", Text),
            ("fls", Texts),
            ("masked_fields", Texts),
        ]),
    ),
    (
        "tenant_permissions",
        Objects(&[("tenant_patterns", Texts), ("allowed_actions", Texts)]),
    ),
];
const MAPPING: Fields = &[
    ("backend_roles", Texts),
    ("and_backend_roles", Texts),
    ("hosts", Texts),
    ("users", Texts),
    (OWN_FIELDS, Object(&[(FORMER_USERS, Texts)])),
];
const GROUP: Fields = &[("allowed_actions", Texts), ("type", Text)];
const NODES_DN: Fields = &[("nodes_dn", Texts)];

/// A kind of named entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Internal users.
    Users,
    /// Roles.
    Roles,
    /// Role mappings.
    RoleMappings,
    /// Action groups.
    ActionGroups,
    /// Tenants.
    Tenants,
    /// Subjects of node certificates.
    NodesDn,
}

impl Kind {
    /// Every kind.
    pub const ALL: [Kind; 6] = [
        Kind::Users,
        Kind::Roles,
        Kind::RoleMappings,
        Kind::ActionGroups,
        Kind::Tenants,
        Kind::NodesDn,
    ];

    /// Returns its name in paths, permissions and files.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Users => "internalusers",
            Kind::Roles => "roles",
            Kind::RoleMappings => "rolesmapping",
            Kind::ActionGroups => "actiongroups",
            Kind::Tenants => "tenants",
            Kind::NodesDn => "nodesdn",
        }
    }

    pub(super) fn not_found(self, name: &str) -> Refusal {
        let one = match self {
            Kind::Users => "user",
            Kind::Roles => "role",
            Kind::ActionGroups => "actiongroup",
            Kind::Tenants => "tenant",
            Kind::RoleMappings | Kind::NodesDn => self.name(),
        };
        Refusal::Status(404, format!("{one} '{name}' not found."))
    }

    pub(super) fn is_builtin(self, name: &str) -> bool {
        match self {
            Kind::Roles => builtin_roles().contains_key(name),
            Kind::ActionGroups => builtin_action_groups().contains_key(name),
            Kind::Tenants => name == GLOBAL_TENANT,
            Kind::Users | Kind::RoleMappings | Kind::NodesDn => false,
        }
    }

    /// Whether it is a built-in role that a stored one may replace, and none has.
    pub(super) fn is_default(self, document: &SecurityDocument, name: &str) -> bool {
        self == Kind::Roles
            && default_roles().contains_key(name)
            && !document.roles.contains_key(name)
    }

    /// Returns the names of the entries, the built-in ones included.
    pub(super) fn names(self, document: &SecurityDocument) -> Vec<String> {
        match self {
            Kind::Users => document.users.keys().cloned().collect(),
            Kind::Roles => {
                let defaults = default_roles()
                    .keys()
                    .filter(|name| self.is_default(document, name));
                builtin_roles()
                    .keys()
                    .chain(defaults)
                    .chain(document.roles.keys())
                    .cloned()
                    .collect()
            }
            Kind::RoleMappings => document.role_mappings.keys().cloned().collect(),
            Kind::ActionGroups => builtin_action_groups()
                .keys()
                .chain(document.action_groups.keys())
                .cloned()
                .collect(),
            Kind::Tenants => [GLOBAL_TENANT.to_owned()]
                .into_iter()
                .chain(document.tenants.keys().cloned())
                .collect(),
            Kind::NodesDn => document.nodes_dn.keys().cloned().collect(),
        }
    }

    /// Returns an entry as the API shows it, which is without a hash.
    pub(super) fn get(self, document: &SecurityDocument, name: &str) -> Option<Value> {
        let (mut entry, flags, description) = match self {
            Kind::Users => {
                let user = document.users.get(name)?;
                let entry = json!({
                    "hash": "",
                    "backend_roles": user.backend_roles,
                    "attributes": user.attributes,
                    "opendistro_security_roles": user.roles,
                });
                (entry, user.flags.clone(), user.description.clone())
            }
            Kind::Roles => {
                let role = effective_role(document, name)?;
                let entry = json!({
                    "cluster_permissions": role.cluster_permissions,
                    "index_permissions": role.index_permissions.iter().map(index_permission_json).collect::<Vec<_>>(),
                    "tenant_permissions": role.tenant_permissions,
                });
                (entry, role.flags.clone(), role.description.clone())
            }
            Kind::RoleMappings => {
                let mapping = document.role_mappings.get(name)?;
                let mut entry = json!({
                    "hosts": mapping.hosts,
                    "users": mapping.users,
                    "backend_roles": mapping.backend_roles,
                    "and_backend_roles": mapping.and_backend_roles,
                });
                let former_users = document.former_users_in(name);
                if !former_users.is_empty() {
                    entry[OWN_FIELDS][FORMER_USERS] = former_users.into();
                }
                (entry, mapping.flags.clone(), mapping.description.clone())
            }
            Kind::ActionGroups => {
                let group = builtin_action_groups()
                    .get(name)
                    .or_else(|| document.action_groups.get(name))?;
                (
                    json!({"allowed_actions": group.allowed_actions, "type": group.kind}),
                    group.flags.clone(),
                    group.description.clone(),
                )
            }
            Kind::Tenants if name == GLOBAL_TENANT => (
                json!({}),
                Flags::default(),
                Some("Global tenant".to_owned()),
            ),
            Kind::Tenants => {
                let tenant = document.tenants.get(name)?;
                (json!({}), flags_of(tenant), description_of(tenant))
            }
            Kind::NodesDn => {
                return document
                    .nodes_dn
                    .get(name)
                    .map(|subjects| json!({"nodes_dn": subjects}));
            }
        };
        entry["reserved"] = json!(flags.reserved || self.is_builtin(name));
        entry["hidden"] = json!(flags.hidden);
        entry["description"] = json!(description);
        if self != Kind::RoleMappings {
            entry["static"] = json!(self.is_builtin(name));
        }
        Some(without_nulls(entry))
    }

    /// Validates an entry by itself and stores it. It may hash a password.
    pub(super) fn put(
        self,
        document: &mut SecurityDocument,
        settings: &Settings,
        name: &str,
        body: &Value,
    ) -> Result<(), Refusal> {
        if name.trim().is_empty()
            || name.len() > NAME_BYTES_MAX
            || name.contains(char::is_control)
            || name == "_meta"
        {
            return Err(Refusal::bad(format!(
                "A name must have 1 to {NAME_BYTES_MAX} bytes, no control character, and not be '_meta'."
            )));
        }
        let (fields, mandatory): (Fields, &[&str]) = match self {
            Kind::Users => (USER, &[]),
            Kind::Roles => (ROLE, &[]),
            Kind::RoleMappings => (MAPPING, &[]),
            Kind::ActionGroups => (GROUP, &["allowed_actions"]),
            Kind::Tenants => (&[], &[]),
            Kind::NodesDn => (NODES_DN, &["nodes_dn"]),
        };
        shape::check(body, &[fields, COMMON].concat(), mandatory)?;
        let flags = flags_of(body);
        let description = description_of(body);
        let list = |key: &str| texts(&body[key]);
        match self {
            Kind::Users => {
                if name.contains(':') {
                    return Err(Refusal::bad(
                        "A restricted character(s) was detected in the account name. Please remove: ':'",
                    ));
                }
                let attributes = body["attributes"]
                    .as_object()
                    .into_iter()
                    .flatten()
                    .filter(|(_, value)| !value.is_null());
                let mut user = InternalUser {
                    hash: hash_of(settings, name, body, document.users.get(name))?,
                    backend_roles: list("backend_roles"),
                    roles: list("opendistro_security_roles"),
                    attributes: attributes
                        .map(|(key, value)| (key.clone(), shape::text(value)))
                        .collect(),
                    description,
                    flags,
                };
                match document.users.get(name) {
                    Some(before) => users::keep_standing(name, before, &mut user),
                    None => document.note_new_user(name),
                }
                insert(&mut document.users, name, user)
            }
            Kind::Roles => {
                let role = Role {
                    cluster_permissions: list("cluster_permissions"),
                    index_permissions: items(&body["index_permissions"])
                        .map(index_permission)
                        .collect(),
                    tenant_permissions: items(&body["tenant_permissions"]).cloned().collect(),
                    description,
                    flags,
                };
                validate_role(&role).map_err(|error| Refusal::bad(error.to_string()))?;
                insert(&mut document.roles, name, role)
            }
            Kind::RoleMappings => {
                let [backend_roles, and_backend_roles, hosts, users] =
                    ["backend_roles", "and_backend_roles", "hosts", "users"].map(list);
                let mapping = RoleMapping {
                    users,
                    backend_roles,
                    and_backend_roles,
                    hosts,
                    description,
                    flags,
                };
                validate_role_mapping(&mapping).map_err(|error| Refusal::bad(error.to_string()))?;
                let mut still_former = texts(&body[OWN_FIELDS][FORMER_USERS]);
                still_former.retain(|user| mapping.users.contains(user));
                document.note_saved_mapping(name, &still_former);
                insert(&mut document.role_mappings, name, mapping)
            }
            Kind::ActionGroups => {
                let allowed_actions = list("allowed_actions");
                let kind = body["type"].as_str().map(str::to_owned);
                if allowed_actions.iter().any(|action| action == name) {
                    return Err(Refusal::bad(format!(
                        "{name} cannot be an allowed_action of itself"
                    )));
                }
                let as_role = Role {
                    cluster_permissions: allowed_actions.clone(),
                    ..Role::default()
                };
                validate_role(&as_role).map_err(|error| Refusal::bad(error.to_string()))?;
                insert(
                    &mut document.action_groups,
                    name,
                    ActionGroup {
                        allowed_actions,
                        kind,
                        description,
                        flags,
                    },
                )
            }
            Kind::Tenants => {
                let alias = alias_of("", name);
                let is_new = !document.tenants.contains_key(name);
                if let Some(other) = document
                    .tenants
                    .keys()
                    .find(|other| is_new && alias_of("", other) == alias)
                {
                    return Err(Refusal::bad(format!(
                        "'{name}' would share its index with the tenant '{other}'."
                    )));
                }
                insert(
                    &mut document.tenants,
                    name,
                    json!({"reserved": flags.reserved, "hidden": flags.hidden, "description": description}),
                )
            }
            Kind::NodesDn => insert(&mut document.nodes_dn, name, list("nodes_dn")),
        }
    }

    pub(super) fn remove(
        self,
        document: &mut SecurityDocument,
        name: &str,
        tokens: LiveTokens,
    ) -> Result<(), Refusal> {
        match self {
            Kind::Users => users::delete(document, name, tokens)?,
            Kind::Roles => {
                document.roles.remove(name);
            }
            Kind::RoleMappings => {
                document.role_mappings.remove(name);
                document.note_saved_mapping(name, &[]);
            }
            Kind::ActionGroups => {
                document.action_groups.remove(name);
            }
            Kind::Tenants => {
                document.tenants.remove(name);
            }
            Kind::NodesDn => {
                document.nodes_dn.remove(name);
            }
        }
        Ok(())
    }

    /// Refuses the removal of a role whose users would get the built-in one of its name, because a
    /// deletion must not grant anything.
    pub(super) fn check_removed(
        self,
        document: &SecurityDocument,
        name: &str,
    ) -> Result<(), Refusal> {
        let is_held = || {
            document.role_mappings.contains_key(name)
                || document
                    .users
                    .values()
                    .any(|user| user.roles.iter().any(|role| role == name))
        };
        if self.is_default(document, name) && is_held() {
            return Err(Refusal::bad(format!(
                "The users of '{name}' would get the built-in role of that name. Take it from them, and delete its mapping first."
            )));
        }
        Ok(())
    }

    /// Returns the names of the entries that are stored, and not built in.
    pub(super) fn stored_names(self, document: &SecurityDocument) -> Vec<String> {
        let mut names = self.names(document);
        names.retain(|name| !self.is_builtin(name) && !self.is_default(document, name));
        names
    }
}

fn insert<T>(entries: &mut BTreeMap<String, T>, name: &str, entry: T) -> Result<(), Refusal> {
    if entries.len() >= ENTRIES_MAX && !entries.contains_key(name) {
        return Err(Refusal::bad(format!(
            "There may be at most {ENTRIES_MAX} entries of one kind."
        )));
    }
    entries.insert(name.to_owned(), entry);
    Ok(())
}

/// Returns the hash of the body's `password`, else its `hash`, else the hash that the user has.
pub(super) fn hash_of(
    settings: &Settings,
    name: &str,
    body: &Value,
    existing: Option<&InternalUser>,
) -> Result<String, Refusal> {
    // Dashboards sends an empty password for a service account.
    if let Some(password) = body["password"]
        .as_str()
        .filter(|password| !password.is_empty() || !service_accounts::is_service(body))
    {
        passwords::check_new(settings, name, password).map_err(Refusal::body)?;
        return Ok(match existing {
            Some(user) => passwords::hash_unless_stored(password, &user.hash)?,
            None => passwords::hash(password)?,
        });
    }
    match (
        body["hash"].as_str().filter(|hash| !hash.is_empty()),
        existing,
    ) {
        (Some(hash), _) => passwords::check_hash(hash)
            .map(|()| hash.to_owned())
            .map_err(Refusal::body),
        (None, Some(user)) => Ok(user.hash.clone()),
        // Nobody knows this password. The account is of use once it has been issued one.
        (None, None) if service_accounts::is_service(body) => {
            Ok(passwords::hash(&passwords::generate())?)
        }
        (None, None) => Err(Refusal::bad(
            "Please specify either 'hash' or 'password' when creating a new internal user.",
        )),
    }
}

fn index_permission(entry: &Value) -> IndexPermission {
    IndexPermission {
        index_patterns: texts(&entry["index_patterns"]),
        allowed_actions: texts(&entry["allowed_actions"]),
        // Dashboards sends an empty string when there is no query.
        dls: entry["dls"]
            .as_str()
            .filter(|query| !query.trim().is_empty())
            .map(str::to_owned),
        fls: texts(&entry["fls"]),
        masked_fields: texts(&entry["masked_fields"]),
    }
}

fn index_permission_json(permission: &IndexPermission) -> Value {
    without_nulls(json!({
        "index_patterns": permission.index_patterns,
        "dls": permission.dls,
        "fls": permission.fls,
        "masked_fields": permission.masked_fields,
        "allowed_actions": permission.allowed_actions,
    }))
}

fn flags_of(entry: &Value) -> Flags {
    Flags {
        reserved: entry["reserved"] == true,
        hidden: entry["hidden"] == true,
    }
}

fn description_of(entry: &Value) -> Option<String> {
    entry["description"].as_str().map(str::to_owned)
}

fn without_nulls(mut entry: Value) -> Value {
    if let Some(fields) = entry.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    entry
}
