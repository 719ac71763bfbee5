//! `indices:admin/shards/search_shards`: the shards that a search would run on.

use super::copies::{self, Preference};
use super::shards::{self, alias_filter};
use crate::Services;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Context, Result, pattern};
use tandem_query::{SearchSource, Slice};
use tandem_security::access;
use tandem_state::resolve::{IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata, ShardRouting};

/// One shard and its active copies.
#[derive(Clone, Debug)]
pub struct SearchedShard {
    /// Its index.
    pub index: String,
    /// Its number.
    pub shard: u32,
    /// Its copies.
    pub copies: Vec<ShardRouting>,
}

/// How an index is searched.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SearchedIndex {
    /// The aliases by which the expression names it.
    pub aliases: Vec<String>,
    /// The combined filter of those aliases.
    pub filter: Option<Value>,
}

/// The indices and shards that a search would run on.
#[derive(Clone, Debug)]
pub struct SearchShardsResponse {
    /// The state from which it was read.
    pub state: Arc<ClusterState>,
    /// The indices by name.
    pub indices: BTreeMap<String, SearchedIndex>,
    /// The shards, in the order of indices and numbers.
    pub shards: Vec<SearchedShard>,
}

/// Returns the shards that a search of `indices` with this routing would run on.
///
/// # Errors
/// No such index.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
    routing: Option<&str>,
    preference: Option<&str>,
    slice: Option<Slice>,
) -> Result<SearchShardsResponse> {
    let indices = access::cut(
        &services.access,
        context,
        &["indices:admin/shards/search_shards"],
        &indices,
    )?;
    let state = services.cluster.state();
    let mut found = SearchShardsResponse {
        state: Arc::clone(&state),
        indices: BTreeMap::new(),
        shards: Vec::new(),
    };
    let mut targets = shards::targets_for(
        Purpose::Metadata,
        services,
        &indices,
        &SearchSource::default(),
        routing,
    )?;
    copies::retain_named(&mut targets, preference)?;
    Preference::parse(preference)?;
    for (target, _) in shards::in_slice(targets, slice.as_ref()) {
        let index = &target.index;
        found
            .indices
            .entry(index.name.clone())
            .or_insert_with(|| searched(&state, &indices, index));
        let copies = state
            .copies(&index.uuid, target.shard)
            .iter()
            .filter(|copy| copy.node.is_some())
            .cloned()
            .collect();
        found.shards.push(SearchedShard {
            index: index.name.clone(),
            shard: target.shard,
            copies,
        });
    }
    Ok(found)
}

fn searched(state: &ClusterState, names: &IndexNames, index: &IndexMetadata) -> SearchedIndex {
    let named = |alias: &&String| names.names.iter().any(|name| pattern::matches(name, alias));
    SearchedIndex {
        aliases: index.aliases.keys().filter(named).cloned().collect(),
        filter: alias_filter(state, names, index),
    }
}
