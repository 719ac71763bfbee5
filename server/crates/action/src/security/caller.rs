//! Decides which users may use the security API, and which have its admin level.

use crate::Services;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::security::{User, UserKind};
use tandem_common::settings::catalogue::{
    RESTAPI_ADMIN_ENABLED, RESTAPI_ENDPOINTS_DISABLED, RESTAPI_ROLES_ENABLED,
};
use tandem_common::{Context, Error, Result, Settings, Subject};
use tandem_security::authorization::builtin_action_groups;
use tandem_security::{access, audit};
use tandem_state::security::SecurityDocument;
use tandem_state::security::tenancy::GLOBAL_TENANT;

/// The permission for the sign-in configuration and for import and export. A user who has it can
/// obtain every other permission.
pub const CONFIG_UPDATE: &str = "config/update";
/// The prefix of the admin-level permissions.
pub(super) const ADMIN_PERMISSIONS: &str = "restapi:admin/";

/// The names that `plugins.security.restapi.endpoints_disabled` knows.
const ENDPOINTS: [&str; 14] = [
    "ACCOUNT",
    "ACTIONGROUPS",
    "APITOKENS",
    "AUDIT",
    "CACHE",
    "CONFIG",
    "INTERNALUSERS",
    "NODESDN",
    "PERMISSIONSINFO",
    "RATELIMITERS",
    "ROLES",
    "ROLESMAPPING",
    "SSL",
    "TENANTS",
];
const METHODS: [&str; 5] = ["GET", "PUT", "POST", "DELETE", "PATCH"];

/// A signed-in user at the security API.
#[derive(Debug)]
pub struct Caller {
    /// The user.
    pub user: Arc<User>,
    /// All its roles.
    pub roles: BTreeSet<String>,
}

impl Caller {
    /// Returns the user of a request.
    ///
    /// # Errors
    /// The request is not authenticated.
    pub fn of(services: &Services, context: &Context) -> Result<Self> {
        let Subject::User(user) = &context.subject else {
            return Err(Error::named(
                "security_exception",
                403,
                "No user specified.",
            ));
        };
        Ok(Self {
            user: Arc::clone(user),
            roles: access::roles_of(&services.access, user),
        })
    }

    /// Returns whether each of the user's tenants is writable, by its name. While tenants are off,
    /// everybody has the global one and a private one, which are the same.
    pub fn tenants(&self, services: &Services) -> BTreeMap<String, bool> {
        match services
            .access
            .authorizer
            .grants(&services.cluster.state(), &services.settings, &self.user)
            .tenants()
        {
            Some(tenants) => tenants.by_name().clone(),
            None => [
                (GLOBAL_TENANT.to_owned(), true),
                (self.user.name.clone(), true),
            ]
            .into(),
        }
    }

    /// Whether the user may use the API at all. A token never may, or it could create access that
    /// outlasts its expiry.
    pub fn has_api_access(&self, settings: &Settings) -> bool {
        self.user.kind == UserKind::Admin || !self.api_roles(settings).is_empty()
    }

    /// Whether the user may give roles to users, in one way or the other.
    pub(super) fn may_grant_roles(&self, settings: &Settings) -> bool {
        let may_change = |endpoint: &str| {
            ["PUT", "PATCH"]
                .iter()
                .any(|method| !self.is_disabled(settings, endpoint, method))
        };
        self.has_api_access(settings) && (may_change("ROLESMAPPING") || may_change("INTERNALUSERS"))
    }

    /// Whether the user has the admin level for `permission`, the part after `restapi:admin/`.
    pub fn is_admin(&self, services: &Services, context: &Context, permission: &str) -> bool {
        match self.user.kind {
            UserKind::Admin => true,
            UserKind::Mapped => {
                RESTAPI_ADMIN_ENABLED.get(&services.settings)
                    && access::has_spelled_out(
                        &services.access,
                        context,
                        &format!("{ADMIN_PERMISSIONS}{permission}"),
                    )
            }
            UserKind::Token(_) | UserKind::Injected => false,
        }
    }

    /// Returns the methods that are disabled for the user, by endpoint.
    pub fn disabled_endpoints(
        &self,
        settings: &Settings,
    ) -> BTreeMap<&'static str, Vec<&'static str>> {
        let closed = |endpoint: &'static str| {
            let methods: Vec<_> = METHODS
                .into_iter()
                .filter(|method| self.is_disabled(settings, endpoint, method))
                .collect();
            (!methods.is_empty()).then_some((endpoint, methods))
        };
        ENDPOINTS.into_iter().filter_map(closed).collect()
    }

    /// Returns OpenSearch's message if the user may not call this method of this endpoint, and
    /// audits that.
    pub fn refusal(
        &self,
        services: &Services,
        context: &Context,
        endpoint: &str,
        method: &str,
    ) -> Option<String> {
        let lack = if !self.has_api_access(&services.settings) {
            "any role privileged for admin access".to_owned()
        } else if self.is_disabled(&services.settings, endpoint, method) {
            format!("any access to endpoint {endpoint} and method {method}")
        } else {
            return None;
        };
        audit_refusal(&services.cluster, context);
        let roles = self
            .roles
            .iter()
            .map(String::as_str)
            .collect::<Vec<_>>()
            .join(", ");
        Some(format!(
            "No permission to access REST API: User {} with Security roles [{roles}] does not have {lack}. No client TLS certificate found \
             in request",
            self.user.name
        ))
    }

    fn api_roles(&self, settings: &Settings) -> Vec<String> {
        let enabled = RESTAPI_ROLES_ENABLED.get(settings).into_iter();
        enabled
            .filter(|role| self.user.kind == UserKind::Mapped && self.roles.contains(role))
            .collect()
    }

    /// A method is disabled if it is disabled globally, or for each of the user's roles that grant
    /// access to the API.
    fn is_disabled(&self, settings: &Settings, endpoint: &str, method: &str) -> bool {
        let closes = |role: &str| {
            let keys = [
                format!("{role}.{endpoint}"),
                format!("{role}.{}", endpoint.to_ascii_lowercase()),
            ];
            let mut methods = keys
                .iter()
                .filter_map(|key| RESTAPI_ENDPOINTS_DISABLED.explicit_for(key, settings))
                .flatten();
            methods.any(|closed| closed == "*" || closed.eq_ignore_ascii_case(method))
        };
        self.user.kind != UserKind::Admin
            && (closes("global") || self.api_roles(settings).iter().all(|role| closes(role)))
    }
}

/// Requires a user who may read every password hash and write every user, as export and import do.
/// `what` names the request.
///
/// # Errors
/// `security_exception`.
pub fn require_full_admin(services: &Services, context: &Context, what: &str) -> Result<()> {
    let Ok(caller) = Caller::of(services, context) else {
        return Ok(());
    };
    if caller.has_api_access(&services.settings)
        && caller.is_admin(services, context, CONFIG_UPDATE)
        && access::is_unlimited(&services.access, context)
    {
        return Ok(());
    }
    audit_refusal(&services.cluster, context);
    let name = &caller.user.name;
    let reason = format!(
        "{what} needs all permissions and [{ADMIN_PERMISSIONS}{CONFIG_UPDATE}], which user [{name}] does not have"
    );
    Err(Error::named("security_exception", 403, reason))
}

/// Records in the audit log that the request was refused.
pub fn audit_refusal(cluster: &ClusterService, context: &Context) {
    audit::missing_privileges(&cluster.state(), context, &[context.action.0], &[]);
}

/// Replaces the action groups among `permissions` with their actions.
pub(super) fn expand(document: &SecurityDocument, permissions: &[String]) -> BTreeSet<String> {
    let mut actions = BTreeSet::new();
    let mut seen = BTreeSet::new();
    let mut open = permissions.to_vec();
    while let Some(name) = open.pop() {
        match builtin_action_groups()
            .get(&name)
            .or_else(|| document.action_groups.get(&name))
        {
            Some(group) if seen.insert(name.clone()) => {
                open.extend(group.allowed_actions.iter().cloned())
            }
            Some(_) => {}
            None => {
                actions.insert(name);
            }
        }
    }
    actions
}
