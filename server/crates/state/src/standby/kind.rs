//! The kinds of definition that a standby takes from its leader.

macro_rules! kinds {
    ($(#[doc = $text:literal] $kind:ident = $name:literal,)+) => {
        /// A kind of definition.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Kind {
            $(#[doc = $text] $kind,)+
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
        }
    };
}

kinds! {
    /// An internal user.
    User = "user",
    /// A role.
    Role = "role",
    /// A role mapping.
    RoleMapping = "role_mapping",
    /// An action group.
    ActionGroup = "action_group",
    /// A tenant.
    Tenant = "tenant",
    /// An API token, by its id.
    ApiToken = "api_token",
    /// The sign-in configuration.
    SignIn = "sign_in",
    /// The salt of masked fields.
    Salt = "salt",
    /// A component template.
    ComponentTemplate = "component_template",
    /// A composable template.
    IndexTemplate = "index_template",
    /// A legacy template.
    LegacyTemplate = "legacy_template",
    /// An ingest pipeline.
    IngestPipeline = "ingest_pipeline",
    /// An ingest pipeline that writes skip until it is stored.
    AwaitedPipeline = "awaited_pipeline",
    /// A search pipeline.
    SearchPipeline = "search_pipeline",
    /// A stored script.
    Script = "script",
    /// A lifecycle policy.
    Policy = "policy",
    /// The age of a member and its place in its policy, by `name/UUID on the leader`.
    Member = "index_lifecycle",
    /// A workload group.
    WorkloadGroup = "workload_group",
    /// A snapshot repository.
    Repository = "repository",
    /// A policy of snapshot management. Clusters below feature level 7 do not have this kind.
    SnapshotPolicy = "snapshot_policy",
    /// A notification channel. Clusters below feature level 8 do not have this kind.
    NotificationChannel = "notification_channel",
    /// A persistent cluster setting.
    Setting = "setting",
    /// An analysis file, by the path that settings give.
    AnalysisFile = "analysis_file",
}

impl Kind {
    /// Whether a definition of this kind is kept when it is deleted. The others are not made by requests.
    pub fn is_restorable(self) -> bool {
        !matches!(self, Kind::Salt | Kind::AwaitedPipeline | Kind::Member | Kind::AnalysisFile)
    }

    /// Looks up a kind by its name. A leader of a later release may have kinds that this one does not know.
    pub fn named(name: &str) -> Option<Kind> {
        Kind::ALL.iter().copied().find(|kind| kind.name() == name)
    }
}
