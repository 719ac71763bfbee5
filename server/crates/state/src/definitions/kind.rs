//! The catalogue of the kinds of definition.

use super::stores::{self, Store, map, secured, security, set, shared, single, texts};
use crate::differing_keys;
use Guard::{Endpoint, FullAdmin, NoRequest, Permission};
use std::sync::Arc;

/// What guards the requests that create and delete a kind of definition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guard {
    /// Cluster permissions: what their names begin with, the end of that for creating, and the end
    /// of that for deleting.
    Permission(&'static str, &'static str, &'static str),
    /// An endpoint of the security API.
    Endpoint(&'static str),
    /// Only a full administrator makes them.
    FullAdmin,
    /// No request makes them, so they are not kept when they are deleted.
    NoRequest,
}

macro_rules! kinds {
    ($($kind:ident = $name:literal, $store:expr, $guard:expr;)+) => {
        /// A kind of definition. They are ordered so that none needs a later one.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Kind {
            $(#[doc = $name] $kind,)+
        }

        impl Kind {
            /// All kinds.
            pub const ALL: &[Kind] = &[$(Kind::$kind),+];

            /// Returns its name, in messages and between clusters.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Kind::$kind => $name,)+
                }
            }

            /// Returns what guards its requests.
            pub fn guard(self) -> Guard {
                match self {
                    $(Kind::$kind => $guard,)+
                }
            }

            pub(super) fn store(self) -> Store {
                match self {
                    $(Kind::$kind => $store,)+
                }
            }
        }
    };
}

kinds! {
    Setting = "setting", stores::SETTINGS, Permission("cluster:admin/settings", "update", "update");
    // By the path that settings give. The text is the file's contents.
    AnalysisFile = "analysis_file", stores::ANALYSIS_FILES, NoRequest;
    SignIn = "sign_in", single!(config), FullAdmin;
    // The salt of masked fields.
    Salt = "salt", single!(salt), NoRequest;
    ActionGroup = "action_group", secured!(action_groups), Endpoint("ACTIONGROUPS");
    Tenant = "tenant", secured!(tenants), Endpoint("TENANTS");
    Role = "role", secured!(roles), Endpoint("ROLES");
    User = "user", stores::USERS, Endpoint("INTERNALUSERS");
    // What deleted users have left, which a new user of the same name does not get.
    FormerUser = "former_user", stores::FORMER_USERS, NoRequest;
    RoleMapping = "role_mapping", secured!(role_mappings), Endpoint("ROLESMAPPING");
    ApiToken = "api_token", secured!(api_tokens), FullAdmin;
    WorkloadGroup =
        "workload_group", map!(workload_groups), Permission("cluster:admin/opensearch/wlm/workload_group", "_create", "_delete");
    NotificationChannel =
        "notification_channel", stores::CHANNELS, Permission("cluster:admin/opensearch/notifications/configs", "create", "delete");
    Repository = "repository", stores::REPOSITORIES, Permission("cluster:admin/repository", "put", "delete");
    SnapshotPolicy =
        "snapshot_policy", stores::SNAPSHOT_POLICIES, Permission("cluster:admin/opensearch/snapshot_management/policy", "write", "delete");
    // The settings of the archive, with its key and its timeline.
    Archive = "archive", stores::ARCHIVE, NoRequest;
    Script = "script", stores::SCRIPTS, Permission("cluster:admin/script", "put", "delete");
    IngestPipeline = "ingest_pipeline", map!(ingest_pipelines), Permission("cluster:admin/ingest/pipeline", "put", "delete");
    // An ingest pipeline that writes skip until it is stored.
    AwaitedPipeline = "awaited_pipeline", stores::AWAITED_PIPELINES, NoRequest;
    SearchPipeline = "search_pipeline", map!(search_pipelines), Permission("cluster:admin/search/pipeline", "put", "delete");
    Policy = "policy", stores::POLICIES, Permission("cluster:admin/opendistro/ism/policy", "write", "delete");
    ComponentTemplate =
        "component_template", shared!(templates.components), Permission("cluster:admin/component_template", "put", "delete");
    IndexTemplate = "index_template", shared!(templates.composable), Permission("indices:admin/index_template", "put", "delete");
    LegacyTemplate = "legacy_template", shared!(templates.legacy), Permission("indices:admin/template", "put", "delete");
    // The age of a member of a standby group and its place in its policy.
    Member = "index_lifecycle", stores::MEMBERS, NoRequest;
}

impl Kind {
    /// The kinds of template.
    pub const TEMPLATES: [Kind; 3] = [
        Kind::ComponentTemplate,
        Kind::IndexTemplate,
        Kind::LegacyTemplate,
    ];

    /// Whether a definition of this kind is kept when it is deleted.
    pub fn is_restorable(self) -> bool {
        self.guard() != NoRequest
    }

    /// Whether the names of its definitions are those of users, roles and the like, which only an
    /// administrator may see.
    pub fn names_security_entries(self) -> bool {
        matches!(self.guard(), Endpoint(_)) || matches!(self, Kind::ApiToken | Kind::FormerUser)
    }

    /// Looks up a kind by its name. A leader of a later release may have kinds that this one does
    /// not know.
    pub fn named(name: &str) -> Option<Kind> {
        Kind::ALL.iter().copied().find(|kind| kind.name() == name)
    }
}
