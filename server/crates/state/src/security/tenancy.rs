//! The section `kibana` of the sign-in configuration, and the names of the indices in which tenants
//! keep their saved objects.

use serde_json::Value;
use tandem_common::hash::java_hash;

/// The name of the tenant that all users share, in roles.
pub const GLOBAL_TENANT: &str = "global_tenant";

/// The key of the section that switches tenants on. Earlier releases have stored
/// `multitenancy_enabled` without obeying it, so that key cannot tell. This one is in the
/// configuration because a standby of any release carries that as it is.
const IN_EFFECT: &str = "tenants_in_effect";

/// A view of a sign-in configuration.
#[derive(Clone, Copy, Debug)]
pub struct Tenancy<'a>(&'a Value);

impl<'a> Tenancy<'a> {
    /// Reads the `dynamic` section of a configuration.
    pub fn of(config: &'a Value) -> Self {
        Self(&config["kibana"])
    }

    /// Whether tenants are on.
    pub fn is_on(self) -> bool {
        self.0[IN_EFFECT] == true
    }

    /// What `multitenancy_enabled` says, if it is there.
    pub fn written(self) -> Option<bool> {
        self.flag("multitenancy_enabled")
    }

    /// Whether `__user__` selects a tenant.
    pub fn has_private_tenants(self) -> bool {
        self.flag("private_tenant_enabled").unwrap_or(true)
    }

    /// The tenant that Dashboards opens first.
    pub fn default_tenant(self) -> &'a str {
        self.0["default_tenant"].as_str().unwrap_or_default()
    }

    /// The ways to sign in that Dashboards offers.
    pub fn sign_in_options(self) -> &'a [Value] {
        self.0["sign_in_options"]
            .as_array()
            .map(Vec::as_slice)
            .unwrap_or_default()
    }

    /// The index that Dashboards addresses.
    pub fn index(self) -> &'a str {
        self.0["index"].as_str().unwrap_or(".kibana")
    }

    /// The user that Dashboards itself signs in as.
    pub fn server_user(self) -> &'a str {
        self.0["server_username"].as_str().unwrap_or("kibanaserver")
    }

    /// A value from an environment variable is a string.
    fn flag(self, key: &str) -> Option<bool> {
        self.0[key]
            .as_bool()
            .or_else(|| self.0[key].as_str()?.parse().ok())
    }
}

/// Switches tenants on in a configuration.
pub fn switch_on(config: &mut Value) {
    config["kibana"][IN_EFFECT] = Value::Bool(true);
}

/// Switches tenants off in a configuration, which is then as its author wrote it.
pub fn switch_off(config: &mut Value) {
    let Some(Value::Object(section)) = config.get_mut("kibana") else {
        return;
    };
    if section.shift_remove(IN_EFFECT).is_some()
        && section.is_empty()
        && let Some(config) = config.as_object_mut()
    {
        config.shift_remove("kibana");
    }
}

/// Returns the alias of a tenant's indices. It is OpenSearch's, because existing data has these
/// names: Java's `String.hashCode` of the tenant, and its letters and digits.
pub fn alias_of(index: &str, tenant: &str) -> String {
    let hash = java_hash(tenant);
    let plain: String = tenant
        .to_lowercase()
        .chars()
        .filter(char::is_ascii_alphanumeric)
        .collect();
    format!("{index}_{hash}_{plain}")
}

/// Returns the alias of the tenant that an index or alias belongs to by its name; for the global
/// tenant that is `index` itself.
pub fn owner_of<'n>(index: &str, name: &'n str) -> Option<&'n str> {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let rest = name.strip_prefix(index)?;
    if rest.is_empty() {
        return Some(name);
    }
    let mut parts = rest.strip_prefix('_')?.split('_');
    match (parts.next()?, parts.next()) {
        (generation, None) if is_number(generation) => name.get(..index.len()),
        (hash, Some(plain)) if is_number(hash.strip_prefix('-').unwrap_or(hash)) => {
            name.get(..index.len() + hash.len() + plain.len() + 2)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_alias_of_a_tenant_is_that_of_opensearch() {
        assert_eq!(alias_of(".kibana", "admin"), ".kibana_92668751_admin");
        assert_eq!(
            alias_of(".kibana", "admin_tenant"),
            ".kibana_-152937574_admintenant"
        );
    }

    #[test]
    fn a_name_tells_its_tenant() {
        for (name, owner) in [
            (".kibana", Some(".kibana")),
            (".kibana_12", Some(".kibana")),
            (".kibana_-15_sales", Some(".kibana_-15_sales")),
            (".kibana_15_sales_2", Some(".kibana_15_sales")),
            (".kibana_15__1", Some(".kibana_15_")),
            (".kibana_task_manager", None),
            (".kibana-6", None),
            ("logs_1_a", None),
        ] {
            assert_eq!(owner_of(".kibana", name), owner, "{name}");
        }
    }
}
