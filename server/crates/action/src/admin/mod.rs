//! Administrative actions: changes to indices, mappings and settings, and refresh, flush and force
//! merge.

pub mod aliases;
pub(crate) mod awareness_balance;
pub mod block;
pub mod broadcast;
pub mod clear_cache;
pub mod cluster_settings;
pub mod create_index;
mod defaults;
pub mod delete_index;
pub mod dictionaries;
pub mod get_index;
pub mod open_close;
mod pair_connections;
pub mod publish;
pub mod put_mapping;
pub mod put_settings;
pub mod refresh_search_analyzers;
pub mod reroute;
pub mod resize;
pub mod resolve_index;
pub mod scripts;
pub mod search_pipelines;
mod shown_mapping;
pub mod template_body;
pub mod template_json;
pub mod templates;
pub mod token_rule;
pub mod vector_format;
pub mod voting;
pub mod workload;

/// The response to most changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acknowledged {
    /// Whether the change was applied in time.
    pub acknowledged: bool,
}
