//! Resolves the target shards of a search from its index expression and routing values, and applies
//! alias filters.

use super::copies::Preference;
use crate::Services;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::error::ShardFailure;
use tandem_common::settings::catalogue::MAX_CLAUSE_COUNT;
use tandem_common::{Context, Error, IndexUuid, Result, Settings, budget, pattern};
use tandem_index::searcher::ShardSearcher;
use tandem_query::{Query, SearchSource, Slice};
use tandem_shard::{Freshness, IndexShard};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata};

/// A shard and the search to run on it.
pub(super) struct Target {
    pub(super) index: Arc<IndexMetadata>,
    pub(super) shard: u32,
    pub(super) source: Arc<SearchSource>,
}

/// Returns the shards to search, sorted by shard number and then index name. This order breaks ties
/// between hits, as in OpenSearch.
pub(super) fn targets(
    services: &Services,
    names: &IndexNames,
    source: &SearchSource,
    routing: Option<&str>,
) -> Result<Vec<Target>> {
    targets_for(Purpose::Open, services, names, source, routing)
}

/// Like `targets`, but `purpose` decides whether closed indices are allowed.
pub(super) fn targets_for(
    purpose: Purpose,
    services: &Services,
    names: &IndexNames,
    source: &SearchSource,
    routing: Option<&str>,
) -> Result<Vec<Target>> {
    services.cluster.check_reads()?;
    let state = services.cluster.state();
    let mut targets = Vec::new();
    let shared = Arc::new(source.clone());
    for index in resolve::indices(&state, names, purpose)? {
        budget::tick();
        resolve::refuse_blocked(&index.name, state.read_blocks(&index))?;
        let source = match alias_filter(&state, names, &index) {
            Some(filter) => Arc::new(filtered(source, &Query::parse(&filter)?)?),
            None => Arc::clone(&shared),
        };
        let chosen: BTreeSet<u32> = match alias_routing(names, &index, routing).as_deref() {
            Some(values) => values
                .split(',')
                .inspect(|_| budget::tick())
                .map(|value| resolve::shard_of(&index, value, Some(value)))
                .collect(),
            None => (0..index.number_of_shards()).collect(),
        };
        targets.extend(chosen.into_iter().map(|shard| Target {
            index: Arc::clone(&index),
            shard,
            source: Arc::clone(&source),
        }));
    }
    targets.sort_by(|a, b| (a.shard, &a.index.name).cmp(&(b.shard, &b.index.name)));
    Ok(targets)
}

/// Returns the targets that take part in the slice, each with its position among the targets of its
/// index and the number of those targets.
pub(super) fn in_slice(targets: Vec<Target>, slice: Option<&Slice>) -> Vec<(Target, (u32, u32))> {
    let mut counts: BTreeMap<IndexUuid, u32> = BTreeMap::new();
    let mut placed = Vec::with_capacity(targets.len());
    for target in targets {
        let count = counts.entry(target.index.uuid.clone()).or_default();
        placed.push((target, (*count, 0)));
        *count += 1;
    }
    placed.retain_mut(|(target, (position, count))| {
        *count = counts[&target.index.uuid];
        slice.is_none_or(|slice| slice.includes_shard(*position, *count))
    });
    placed
}

/// Returns `indices.query.bool.max_clause_count`, or `None` if it is not set.
pub(super) fn clauses_max(services: &Services) -> Option<usize> {
    MAX_CLAUSE_COUNT.explicit(&services.cluster_settings())
}

/// Returns the combined alias filter for an index, or `None` if the expression matches it directly
/// or through an unfiltered alias.
pub(super) fn alias_filter(
    state: &ClusterState,
    names: &IndexNames,
    index: &IndexMetadata,
) -> Option<Value> {
    let mut filters = Vec::new();
    for name in &names.names {
        if pattern::matches(name, &index.name) || name == "_all" {
            return None;
        }
        for (alias, metadata) in index
            .aliases
            .iter()
            .filter(|(alias, _)| pattern::matches(name, alias))
        {
            debug_assert!(
                !state.indices.contains_key(alias),
                "an alias has no index of its name"
            );
            filters.push(metadata.filter.clone()?);
        }
    }
    match filters.len() {
        0 => None,
        1 => filters.pop(),
        _ => Some(json!({"bool": {"should": filters}})),
    }
}

/// Returns the routing values that restrict a search of an index. Alias routing applies only if
/// every matching alias has it, and is intersected with the request's routing, `given`.
fn alias_routing(names: &IndexNames, index: &IndexMetadata, given: Option<&str>) -> Option<String> {
    let mut values: Vec<&str> = Vec::new();
    for name in &names.names {
        let by_name = pattern::matches(name, &index.name) || name == "_all";
        let aliases = index
            .aliases
            .iter()
            .filter(|(alias, _)| pattern::matches(name, alias));
        if by_name
            || aliases
                .clone()
                .any(|(_, metadata)| metadata.search_routing.is_none())
        {
            return given.map(str::to_owned);
        }
        values.extend(
            aliases
                .filter_map(|(_, metadata)| metadata.search_routing.as_deref())
                .flat_map(|routing| routing.split(',')),
        );
    }
    if values.is_empty() {
        return given.map(str::to_owned);
    }
    if let Some(given) = given {
        values.retain(|value| given.split(',').any(|given| given == *value));
    }
    // As in OpenSearch, an empty intersection restricts nothing.
    (!values.is_empty()).then(|| values.join(","))
}

/// Restricts a search by an alias filter.
pub(super) fn filtered(source: &SearchSource, filter: &Query) -> Result<SearchSource> {
    // A suggest-only search returns no hits, and adding a query would make it return some. As in
    // OpenSearch, suggestions are not filtered.
    if source.is_only_suggest() {
        return Ok(source.clone());
    }
    Ok(SearchSource {
        query: Some(Query::filtered(source.query.as_ref(), filter)),
        alias_filter: Some(filter.clone()),
        ..source.clone()
    })
}

/// Returns the settings of an index that another node has named.
pub(super) fn index_settings(cluster: &ClusterService, uuid: &IndexUuid) -> Result<Arc<Settings>> {
    let settings = cluster
        .state()
        .index_by_uuid(uuid)
        .map(|index| Arc::clone(&index.settings));
    settings.ok_or_else(|| Error::ShardNotReady {
        reason: format!("the index [{uuid}] is not known here"),
    })
}

/// Returns what a search with this `preference` waits for. One that asks for the local copies takes
/// them as they are, so it still works on a node that has lost its cluster.
pub(super) fn freshness(preference: &Preference) -> Freshness {
    match preference {
        Preference::Local { .. } => Freshness::Committed,
        _ => Freshness::Acknowledged,
    }
}

/// Waits until this node knows which copies have the acknowledged writes. Call it before a search
/// resolves its names.
///
/// # Errors
/// The node is cut off from its cluster.
pub(super) async fn await_recent_state(
    services: &Services,
    context: &Context,
    preference: Option<&str>,
) -> Result<()> {
    if freshness(&Preference::parse(preference)?) == Freshness::Committed {
        return Ok(());
    }
    services.cluster.wait_for_recent_state(context).await
}

/// Lets the mapping and the searcher of a shard catch up.
///
/// # Errors
/// The refresh that the read needs takes longer than `timeout`, or fails.
pub(super) async fn begin_search(
    state: &ClusterState,
    shard: &IndexShard,
    freshness: Freshness,
    timeout: Duration,
) -> Result<()> {
    crate::admin::put_mapping::apply_to_shard(state, shard);
    shard.begin_search(freshness, timeout).await
}

/// Returns the current searcher of a shard, with the aliases and the derived fields of its index.
pub(super) fn searcher(state: &ClusterState, shard: &IndexShard) -> ShardSearcher {
    let mut searcher = shard.searcher();
    let aliases = state
        .indices
        .get(&searcher.shard.index)
        .into_iter()
        .flat_map(|index| index.aliases.keys());
    let stream = state
        .data_stream_of(&searcher.shard.index)
        .map(|(name, _)| name);
    searcher.aliases = aliases.chain(stream).cloned().collect();
    if let Some(index) = state
        .indices
        .get(&searcher.shard.index)
        .filter(|index| *index.mapping.derived() != *searcher.derived)
    {
        searcher.derived = Arc::new(index.mapping.derived().clone());
    }
    searcher
}

/// The failure of one shard.
pub(super) fn failure(
    cluster: &ClusterService,
    index: String,
    shard: u32,
    error: Error,
) -> ShardFailure {
    ShardFailure {
        shard,
        index,
        node: Some(cluster.local_node().id.to_string()),
        reason: Box::new(error),
    }
}
