//! Evaluates roles.

/// Evaluates roles.
#[derive(Default)]
pub struct Authorizer {}

/// The built-in (`static`) roles.
pub fn builtin_roles() -> &'static std::collections::BTreeMap<String, tandem_cluster::state::security::Role> {
    static NONE: std::collections::BTreeMap<String, tandem_cluster::state::security::Role> = std::collections::BTreeMap::new();
    &NONE
}

/// The built-in (`static`) action groups.
pub fn builtin_action_groups() -> &'static std::collections::BTreeMap<String, tandem_cluster::state::security::ActionGroup> {
    static NONE: std::collections::BTreeMap<String, tandem_cluster::state::security::ActionGroup> = std::collections::BTreeMap::new();
    &NONE
}
