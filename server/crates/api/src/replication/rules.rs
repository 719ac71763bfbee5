//! Auto-follow rules.

use serde::Deserialize;
use serde_json::Value;
use tandem_macros::response;

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RulesJson {
    pub rules: Vec<RuleJson>,
}

/// An auto-follow rule.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RuleJson {
    pub name: String,
    pub leader_alias: String,
    pub pattern: String,
    pub follower_index_pattern: Option<String>,
    #[serde(flatten)]
    pub options: RuleOptionsJson,
    pub paused: Option<bool>,
}

/// The options that rules and groups share.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RuleOptionsJson {
    pub filters: Option<FiltersJson>,
    pub settings: Value,
    pub templates: Option<Vec<String>>,
    pub pipelines: Option<Vec<String>>,
    pub scripts: Option<Vec<String>>,
    pub policies: Option<Vec<String>>,
    pub use_roles: Option<RolesJson>,
    pub synchronous: Option<bool>,
    pub accept_filtered_source: Option<bool>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct FiltersJson {
    pub exclude_index: Vec<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RolesJson {
    pub leader_cluster_role: String,
    pub follower_cluster_role: String,
}
