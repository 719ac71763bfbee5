//! What a user may do with the saved objects of the tenants of Dashboards.
//!
//! The role `kibana_user` covers the indices of all tenants, so index permissions cannot keep them
//! apart. These rules come first, for every request and under every name of such an index.

use super::ANY_ACTION;
use super::attributes::Attributes;
use super::pattern::Patterns;
use std::collections::BTreeMap;
use tandem_common::security::UserKind;
use tandem_state::security::SecurityDocument;
use tandem_state::security::tenancy::{GLOBAL_TENANT, Tenancy, alias_of, owner_of};

/// The action that makes a tenant writable.
pub(super) const WRITE: &str = "kibana:saved_objects/*/write";
/// The name under which a request asks for its user's private tenant.
const PRIVATE: &str = "__user__";
/// The role that has the global tenant unless a role says otherwise.
const DASHBOARDS_ROLE: &str = "kibana_user";
/// The prefix of the actions that manage replication. Those that move documents begin with
/// `indices:data/`.
const REPLICATION: &str = "indices:admin/plugins/replication/";

/// The prefixes of the actions that neither show nor change an object. Monitoring and maintenance
/// of `*` need no tenant.
const HARMLESS: [&str; 13] = [
    "indices:monitor/",
    "indices:admin/get",
    "indices:admin/exists",
    "indices:admin/mappings/",
    "indices:admin/aliases/get",
    "indices:admin/resolve/",
    "indices:admin/shards/search_shards",
    "indices:admin/refresh",
    "indices:admin/flush",
    "indices:admin/forcemerge",
    "indices:admin/cache/clear",
    REPLICATION,
    ANY_ACTION,
];
/// The prefixes of the actions that show objects, or their words.
const READS: [&str; 3] = [
    "indices:data/read/",
    "indices:admin/validate/query",
    "indices:admin/analyze",
];
/// What a follower cluster does when it forwards a write. It has applied these rules to its user.
const FORWARDED: [&str; 5] = [
    "indices:data/write/index",
    "indices:data/write/update",
    "indices:data/write/delete",
    "indices:admin/mapping/put",
    "indices:admin/create",
];

/// One entry of the `tenant_permissions` of a role.
pub(super) struct TenantPermission {
    pub(super) patterns: Vec<String>,
    pub(super) writes: bool,
}

/// The tenants of one user, in a cluster that has tenants on.
pub struct Tenants {
    /// The index that Dashboards addresses, which is also the alias of the global tenant.
    index: String,
    /// Whether each permitted tenant is writable, by its name.
    by_name: BTreeMap<String, bool>,
    /// The same by alias.
    by_alias: BTreeMap<String, bool>,
    /// The alias of the tenant that the request names; `None` if that is not permitted.
    selected: Option<String>,
    is_cluster: bool,
}

impl Tenants {
    /// Returns `None` if tenants are off, or do not apply to the user, who is Dashboards itself.
    pub(super) fn of(
        document: &SecurityDocument,
        attributes: Attributes<'_>,
        permissions: &[&TenantPermission],
    ) -> Option<Self> {
        let tenancy = Tenancy::of(&document.config);
        let user = attributes.user;
        let is_person = matches!(user.kind, UserKind::Mapped | UserKind::Admin);
        if !tenancy.is_on() || (is_person && user.name == tenancy.server_user()) {
            return None;
        }
        let index = tenancy.index();
        let mut by_name = permitted(document, attributes, permissions);
        // Tokens and clusters have no tenant permissions, so their index permissions alone decide
        // about the global tenant.
        if !is_person || attributes.roles.contains(DASHBOARDS_ROLE) {
            by_name.entry(GLOBAL_TENANT.to_owned()).or_insert(true);
        }
        if is_person && has_own_alias(document, &user.name) {
            by_name.insert(user.name.clone(), true);
        }
        let mut by_alias: BTreeMap<String, bool> = by_name
            .iter()
            .map(|(name, writes)| (alias_of(index, name), *writes))
            .collect();
        by_alias.extend(
            by_name
                .get(GLOBAL_TENANT)
                .map(|writes| (index.to_owned(), *writes)),
        );
        let named = |name: &str| by_name.contains_key(name).then(|| alias_of(index, name));
        let selected = match user.requested_tenant.as_deref().unwrap_or_default() {
            "" => by_name
                .contains_key(GLOBAL_TENANT)
                .then(|| index.to_owned()),
            PRIVATE if tenancy.has_private_tenants() => named(&user.name),
            PRIVATE => None,
            name => named(name),
        };
        Some(Self {
            index: index.to_owned(),
            by_name,
            by_alias,
            selected,
            is_cluster: user.kind == UserKind::Injected,
        })
    }

    /// The index that Dashboards addresses.
    pub fn index(&self) -> &str {
        &self.index
    }

    /// Whether each permitted tenant is writable, by its name.
    pub fn by_name(&self) -> &BTreeMap<String, bool> {
        &self.by_name
    }

    /// Returns the alias of the tenant that the request names, and whether it is writable; `None`
    /// if it is not permitted.
    pub fn selected(&self) -> Option<(&str, bool)> {
        let alias = self.selected.as_deref()?;
        Some((alias, *self.by_alias.get(alias)?))
    }

    /// Whether an index or alias belongs to a tenant on which the user may not do this, whatever
    /// its index permissions.
    pub(super) fn forbid(&self, action: &str, name: &str) -> bool {
        let Some(alias) = owner_of(&self.index, name) else {
            return false;
        };
        let is_among = |prefixes: &[&str]| prefixes.iter().any(|prefix| action.starts_with(prefix));
        let is_forwarded = self.is_cluster && FORWARDED.contains(&action);
        !(is_among(&HARMLESS)
            || is_forwarded
            || self
                .by_alias
                .get(alias)
                .is_some_and(|writes| *writes || is_among(&READS)))
    }

    /// Whether an index or alias belongs to the tenant that the request names. Except for the
    /// global tenant, index permissions and document rules then do not apply.
    pub(super) fn is_selected(&self, name: &str) -> bool {
        self.selected
            .as_deref()
            .is_some_and(|alias| alias != self.index && owner_of(&self.index, name) == Some(alias))
    }

    /// Whether the permission on the selected tenant is enough for an action.
    pub(super) fn grant(&self, action: &str, name: &str) -> bool {
        self.is_selected(name)
            && !self.forbid(action, name)
            && !action.contains("/plugins/replication/")
    }
}

/// Returns the defined tenants that the permissions match, and whether each is writable.
fn permitted(
    document: &SecurityDocument,
    attributes: Attributes<'_>,
    permissions: &[&TenantPermission],
) -> BTreeMap<String, bool> {
    let mut permitted = BTreeMap::new();
    for permission in permissions {
        let patterns = Patterns(
            permission
                .patterns
                .iter()
                .filter_map(|text| attributes.index_pattern(text).ok()?)
                .collect(),
        );
        for name in document
            .tenants
            .keys()
            .map(String::as_str)
            .chain([GLOBAL_TENANT])
            .filter(|name| patterns.matches(name))
        {
            *permitted.entry(name.to_owned()).or_default() |= permission.writes;
        }
    }
    permitted
}

/// Whether the alias of a user's private tenant is nobody else's. A user may have the name of a
/// tenant, and two names may have one hash.
fn has_own_alias(document: &SecurityDocument, user: &str) -> bool {
    let own = alias_of("", user);
    let others = document
        .users
        .keys()
        .filter(|name| *name != user)
        .chain(document.tenants.keys());
    others
        .map(String::as_str)
        .chain([GLOBAL_TENANT])
        .all(|name| alias_of("", name) != own)
}
