//! Settings that control how roles are evaluated.

use crate::settings::Definition;
use crate::settings::SettingKind::{Bool, List, OneOf, Text};

pub(super) const LISTS: &[&[Definition]] = &[ROLES, COPIES];

settings! {
    ROLES in Node;
    /// Whether backend roles become roles through role mappings, by having a role's name, or both.
    ROLES_MAPPING_RESOLUTION: String = "plugins.security.roles_mapping_resolution", "MAPPING_ONLY", OneOf(&["MAPPING_ONLY", "BACKENDROLES_ONLY", "BOTH"]);
    /// Whether a role without document or field rules for an index lifts the rules of the user's
    /// other roles.
    DFM_EMPTY_OVERRIDES_ALL: bool = "plugins.security.dfm_empty_overrides_all", "false", Bool;
    /// Whether only an admin certificate may access the system indices.
    SYSTEM_INDICES_ENABLED: bool = "plugins.security.system_indices.enabled", "false", Bool;
    /// The patterns of the system indices.
    SYSTEM_INDICES: Vec<String> = "plugins.security.system_indices.indices", "", List;
    /// Whether the permission system:admin/system_index opens a system index to a role.
    SYSTEM_INDICES_PERMISSION: bool = "plugins.security.system_indices.permission.enabled", "false", Bool;
    /// The salt of masked fields, the same on every node; by default one that the cluster has
    /// generated.
    COMPLIANCE_SALT: String = "plugins.security.compliance.salt", "", Text;
    /// The default hash algorithm of masked fields. Default: BLAKE2b.
    MASK_ALGORITHM: String = "plugins.security.masked_fields.algorithm.default", "", Text;
    /// Blocks a user's writes to an index in which the user's roles hide documents or fields.
    DLS_WRITE_BLOCKED: bool = "plugins.security.dls.write_blocked", "false", Bool;
    /// Document-level security has only one mode, which also supports queries with lookups.
    DLS_MODE: String = "plugins.security.dls.mode", "adaptive", Text, NoEffect;
}

settings! {
    COPIES in IndexDynamic;
    /// The sources of a copy, each as `name|alias|…`, whose document and field rules and audit
    /// watches apply to it. An administrator resets it to lift them.
    RULES_OF: Vec<String> = "index.plugins.security.rules_of", "", List;
}
