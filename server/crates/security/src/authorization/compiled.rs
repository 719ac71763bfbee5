//! One version of the security document, with its action groups expanded and its patterns parsed.

use super::attributes::Attributes;
use super::builtin::{DRILL_ACTION, PROMOTE, builtin_action_groups, builtin_roles, default_roles};
use super::grants::{Grant, Grants, Options};
use super::pattern::{Pattern, Patterns};
use super::tenants::{self, TenantPermission, Tenants};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::Settings;
use tandem_common::security::{User, UserKind};
use tandem_common::settings::catalogue::{
    COMPLIANCE_SALT, DFM_EMPTY_OVERRIDES_ALL, DLS_WRITE_BLOCKED, MASK_ALGORITHM,
    ROLES_MAPPING_RESOLUTION, SYSTEM_INDICES, SYSTEM_INDICES_ENABLED, SYSTEM_INDICES_PERMISSION,
};
use tandem_state::security::{IndexPermission, Role, RoleMapping, SecurityDocument};

/// The roles and role mappings of a security document.
pub(super) struct Compiled {
    document: Option<Arc<SecurityDocument>>,
    roles: BTreeMap<String, CompiledRole>,
    /// The permissions of the API tokens, by id.
    tokens: BTreeMap<String, CompiledRole>,
    mappings: Vec<Mapping>,
    /// Whether each backend role also grants the role of the same name.
    takes_backend_roles: bool,
    options: Arc<Options>,
}

struct CompiledRole {
    cluster: Arc<Patterns>,
    entries: Vec<Entry>,
    tenants: Vec<TenantPermission>,
}

/// One entry of `index_permissions`.
struct Entry {
    actions: Arc<Patterns>,
    /// The index patterns that are the same for every user.
    fixed: Patterns,
    source: Arc<IndexPermission>,
}

struct Mapping {
    role: String,
    users: Patterns,
    /// The same without the names that were listed for an internal user who has been replaced
    /// since.
    internal_users: Patterns,
    backend_roles: Patterns,
    and_backend_roles: Vec<Patterns>,
    hosts: Patterns,
}

impl Mapping {
    fn new(document: &SecurityDocument, role: &str, mapping: &RoleMapping) -> Self {
        Self {
            role: role.to_owned(),
            users: Patterns::of(&mapping.users),
            internal_users: Patterns::of(
                mapping
                    .users
                    .iter()
                    .filter(|name| !document.is_mapping_withheld(role, name)),
            ),
            backend_roles: Patterns::of(&mapping.backend_roles),
            and_backend_roles: mapping
                .and_backend_roles
                .iter()
                .map(|text| Patterns::of([text]))
                .collect(),
            hosts: Patterns::of(&mapping.hosts),
        }
    }

    fn fits(&self, user: &User, address: Option<&str>) -> bool {
        let has =
            |patterns: &Patterns| user.backend_roles.iter().any(|role| patterns.matches(role));
        let names = if user.account.is_some() {
            &self.internal_users
        } else {
            &self.users
        };
        names.matches(&user.name)
            || has(&self.backend_roles)
            || (!self.and_backend_roles.is_empty() && self.and_backend_roles.iter().all(has))
            || address.is_some_and(|address| self.hosts.matches(address))
    }
}

impl Compiled {
    pub(super) fn new(document: Option<&Arc<SecurityDocument>>, settings: &Settings) -> Self {
        let empty = SecurityDocument::default();
        let stored = document.map_or(&empty, |document| &**document);
        let resolution = ROLES_MAPPING_RESOLUTION.get(settings).to_uppercase();
        let applied = if resolution == "BACKENDROLES_ONLY" {
            None
        } else {
            Some(&stored.role_mappings)
        };
        let mappings = applied.into_iter().flatten();
        let system_indices = if SYSTEM_INDICES_ENABLED.get(settings) {
            SYSTEM_INDICES.get(settings)
        } else {
            Vec::new()
        };
        Self {
            document: document.cloned(),
            // A later role replaces an earlier one of the same name.
            roles: default_roles()
                .iter()
                .chain(&stored.roles)
                .chain(builtin_roles())
                .map(|(name, role)| (name.clone(), compile(stored, role)))
                .collect(),
            tokens: stored
                .api_tokens
                .iter()
                .map(|(id, token)| (id.clone(), compile(stored, &token.permissions)))
                .collect(),
            mappings: mappings
                .map(|(role, mapping)| Mapping::new(stored, role, mapping))
                .collect(),
            takes_backend_roles: resolution != "MAPPING_ONLY",
            options: Arc::new(Options {
                system_indices: Patterns::of(&system_indices),
                has_system_permission: SYSTEM_INDICES_PERMISSION.get(settings),
                empty_overrides_all: DFM_EMPTY_OVERRIDES_ALL.get(settings),
                blocks_writes: DLS_WRITE_BLOCKED.get(settings),
                mask_algorithm: MASK_ALGORITHM.get(settings),
                salt: COMPLIANCE_SALT
                    .explicit(settings)
                    .filter(|salt| !salt.is_empty())
                    .unwrap_or_else(|| stored.salt.clone()),
            }),
        }
    }

    /// Whether it was compiled from this instance of the document. Every change creates a new
    /// instance.
    pub(super) fn is_of(&self, document: Option<&Arc<SecurityDocument>>) -> bool {
        self.document.as_ref().map(Arc::as_ptr) == document.map(Arc::as_ptr)
    }

    fn roles_of(&self, user: &User) -> BTreeSet<String> {
        match user.kind {
            UserKind::Token(_) => BTreeSet::new(),
            UserKind::Injected => user.roles.clone(),
            UserKind::Mapped | UserKind::Admin => {
                let address = user
                    .address
                    .map(|address| address.to_canonical().to_string());
                let mapped = self
                    .mappings
                    .iter()
                    .filter(|mapping| mapping.fits(user, address.as_deref()))
                    .map(|mapping| &mapping.role);
                let named = if self.takes_backend_roles {
                    Some(&user.backend_roles)
                } else {
                    None
                };
                user.roles
                    .iter()
                    .chain(mapped)
                    .chain(named.into_iter().flatten())
                    .cloned()
                    .collect()
            }
        }
    }

    /// Collects the user's roles, and fills in its attributes.
    pub(super) fn grants(&self, user: &User) -> Grants {
        let roles = self.roles_of(user);
        let token = if let UserKind::Token(id) = &user.kind {
            self.tokens.get(id)
        } else {
            None
        };
        let held: Vec<&CompiledRole> = roles
            .iter()
            .filter_map(|name| self.roles.get(name))
            .chain(token)
            .collect();
        let attributes = Attributes {
            user,
            roles: &roles,
        };
        let entries = held
            .iter()
            .flat_map(|role| &role.entries)
            .map(|entry| entry.grant(attributes))
            .collect();
        let holder = if user.kind == UserKind::Injected {
            format!("associated roles [{}]", joined(&roles))
        } else {
            let tenant = user.requested_tenant.as_deref().unwrap_or("null");
            format!(
                "User [name={}, backend_roles=[{}], requestedTenant={tenant}]",
                user.name,
                joined(&user.backend_roles)
            )
        };
        let cluster = held.iter().map(|role| Arc::clone(&role.cluster)).collect();
        let permissions: Vec<&TenantPermission> =
            held.iter().flat_map(|role| &role.tenants).collect();
        let tenants = self
            .document
            .as_ref()
            .and_then(|document| Tenants::of(document, attributes, &permissions));
        Grants {
            holder,
            roles,
            cluster,
            entries,
            tenants,
            options: Arc::clone(&self.options),
        }
    }

    /// Returns the grants of a user that is gone. `fate` says why, for error messages.
    pub(super) fn no_grants(&self, user: &User, fate: &str) -> Grants {
        let holder = format!("User [name={}], which {fate}", user.name);
        Grants {
            holder,
            roles: BTreeSet::new(),
            cluster: Vec::new(),
            entries: Vec::new(),
            tenants: None,
            options: Arc::clone(&self.options),
        }
    }
}

/// Iterates over the roles that hide documents or fields, and that a backend role can give.
pub(crate) fn restricting_group_roles<'a>(
    document: &'a SecurityDocument,
    settings: &Settings,
) -> impl Iterator<Item = &'a String> {
    let takes_backend_roles = !ROLES_MAPPING_RESOLUTION
        .get(settings)
        .eq_ignore_ascii_case("MAPPING_ONLY");
    let is_given_by_group = move |name: &&String| {
        let mapping = document.role_mappings.get(*name);
        takes_backend_roles
            || mapping.is_some_and(|mapping| {
                !mapping.backend_roles.is_empty() || !mapping.and_backend_roles.is_empty()
            })
    };
    let restricting = document.roles.iter().filter(|(_, role)| {
        role.index_permissions
            .iter()
            .any(IndexPermission::restricts)
    });
    restricting.map(|(name, _)| name).filter(is_given_by_group)
}

fn joined(names: &BTreeSet<String>) -> String {
    names
        .iter()
        .map(String::as_str)
        .collect::<Vec<_>>()
        .join(", ")
}

fn is_personal(pattern: &str) -> bool {
    pattern.contains("${")
}

impl Entry {
    fn grant(&self, attributes: Attributes<'_>) -> Grant {
        let mut indices = self.fixed.clone();
        let mut lacking = None;
        for template in self
            .source
            .index_patterns
            .iter()
            .filter(|pattern| is_personal(pattern))
        {
            match attributes.index_pattern(template) {
                Ok(pattern) => indices.0.extend(pattern),
                Err(name) => lacking = Some(name),
            }
        }
        let dls = self
            .source
            .dls
            .as_deref()
            .filter(|text| !text.trim().is_empty());
        let dls = dls.map(|template| {
            attributes
                .query(template)
                .map(|query| Arc::new(query.into()))
        });
        Grant {
            actions: Arc::clone(&self.actions),
            indices,
            lacking,
            dls,
            source: Arc::clone(&self.source),
        }
    }
}

fn compile(document: &SecurityDocument, role: &Role) -> CompiledRole {
    let entry = |permission: &IndexPermission| {
        let fixed = permission
            .index_patterns
            .iter()
            .filter(|pattern| !is_personal(pattern));
        Entry {
            actions: expand(document, &permission.allowed_actions),
            fixed: Patterns(
                fixed
                    .filter_map(|text| Pattern::parse_index(text).ok())
                    .collect(),
            ),
            source: Arc::new(permission.clone()),
        }
    };
    let tenant = |permission: &Value| {
        let texts = |key: &str| {
            permission[key]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        let writes = actions_of(document, &texts("allowed_actions"))
            .iter()
            .any(|action| *action == tenants::WRITE);
        TenantPermission {
            patterns: texts("tenant_patterns"),
            writes,
        }
    };
    CompiledRole {
        cluster: expand(document, &role.cluster_permissions),
        entries: role.index_permissions.iter().map(entry).collect(),
        tenants: role.tenant_permissions.iter().map(tenant).collect(),
    }
}

fn expand(document: &SecurityDocument, names: &[String]) -> Arc<Patterns> {
    let mut actions = Patterns::of(actions_of(document, names));
    if actions.matches(PROMOTE) {
        actions.0.extend(Pattern::parse(DRILL_ACTION).ok());
    }
    Arc::new(actions)
}

/// Expands action groups into their actions. Groups may refer to each other cyclically.
fn actions_of<'a>(document: &'a SecurityDocument, names: &'a [String]) -> Vec<&'a String> {
    let mut waiting = names.iter().collect::<Vec<_>>();
    let mut seen = BTreeSet::new();
    let mut actions = Vec::new();
    while let Some(name) = waiting.pop() {
        if !seen.insert(name) {
            continue;
        }
        match builtin_action_groups()
            .get(name)
            .or_else(|| document.action_groups.get(name))
        {
            Some(group) => waiting.extend(&group.allowed_actions),
            None => actions.push(name),
        }
    }
    actions
}
