//! Settings of users, signing in and the security API.

use super::int;
use crate::settings::SettingKind::{Bool, List, Text, TimeWithin};
use std::time::Duration;

settings! {
    SIGN_IN in Node;
    /// A file with the first password of admin. Read only until the cluster has users.
    INITIAL_ADMIN_PASSWORD_FILE: String = "plugins.security.initial_admin_password_file", "", Text;
    /// The subjects of admin certificates, which skip every check. A list, or one subject.
    AUTHCZ_ADMIN_DN: Vec<String> = "plugins.security.authcz.admin_dn", "", List;
    /// The users that this user may impersonate.
    AUTHCZ_IMPERSONATION: Vec<String> = "plugins.security.authcz.rest_impersonation_user.*", "", List;
    /// How long a verified password and the roles from LDAP are cached; 0 turns that off.
    SIGN_IN_CACHE_MINUTES: u32 = "plugins.security.cache.ttl_minutes", "60", int(0);
    /// The longest pause after a wrong password from an address that keeps guessing.
    SIGN_IN_BACKOFF_MAX: Option<Duration> = "plugins.security.sign_in.backoff_max", "1s", TimeWithin("0ms", "5s");
    /// The roles that may use the security API.
    RESTAPI_ROLES_ENABLED: Vec<String> = "plugins.security.restapi.roles_enabled", "all_access,security_rest_api_access", List;
    /// The disabled methods of the security API, under ROLE.ENDPOINT or global.ENDPOINT.
    RESTAPI_ENDPOINTS_DISABLED: Vec<String> = "plugins.security.restapi.endpoints_disabled.*", "", List;
    /// Whether restapi:admin/ permissions count; otherwise only an admin certificate has the admin
    /// level.
    RESTAPI_ADMIN_ENABLED: bool = "plugins.security.restapi.admin.enabled", "true", Bool;
    /// The minimum length of a new password.
    RESTAPI_PASSWORD_MIN_LENGTH: usize = "plugins.security.restapi.password_min_length", "8", int(1);
    /// A regular expression that a new password must match.
    RESTAPI_PASSWORD_REGEX: String = "plugins.security.restapi.password_validation_regex", "", Text;
    /// The message for a password that does not match it.
    RESTAPI_PASSWORD_MESSAGE: String = "plugins.security.restapi.password_validation_error_message", "", Text;
    /// Lets the roles of the security API change the sign-in configuration, without the admin
    /// level.
    RESTAPI_CONFIG_MODIFICATION: bool = "plugins.security.unsupported.restapi.allow_securityconfig_modification", "false", Bool;
    /// Whether the security API serves nodesdn.
    RESTAPI_NODES_DN_ENABLED: bool = "plugins.security.nodes_dn_dynamic_config_enabled", "true", Bool;
    /// Passwords are not scored; short and common ones are refused.
    RESTAPI_PASSWORD_STRENGTH: String = "plugins.security.restapi.password_score_based_validation_strength", "strong", Text, Warned;
    /// New passwords are always hashed with argon2id.
    PASSWORD_HASHING_ALGORITHM: String = "plugins.security.password.hashing.algorithm", "argon2", Text, Warned;
    /// Audit events always go to the log of the node.
    AUDIT_TYPE: String = "plugins.security.audit.type", "log4j", Text, Warned;
    /// The security configuration is always created with the cluster.
    DEFAULT_INIT_SECURITY_INDEX: bool = "plugins.security.allow_default_init_securityindex", "false", Bool, NoEffect;
}

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[SIGN_IN];
