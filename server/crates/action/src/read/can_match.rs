//! Finds the shards that a search skips: those where the mapping or the range of a date field rules
//! out every match.
//!
//! A search of several indices for a range of dates first asks each node which of its copies have
//! no such dates, and does not query these. In any other search a query without matches is cheaper
//! than that round, so it runs, and its shard counts as skipped afterwards.

use super::copies;
use super::phases::ShardRequestParams;
use super::shards::{self, Target};
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::{NodeId, Result, budget, join_all, log};
use tandem_indices::ShardKey;
use tandem_query::{Aggregations, Query, SearchSource};
use tandem_shard::Freshness;

/// How long the round waits for a refresh. The query phase waits longer, and can turn to another
/// copy.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(1);

/// The default of `pre_filter_shard_size`, unless the search is sorted by a field.
const PRE_FILTER_SHARDS: usize = 128;

/// Whether a search of this many shards reports skipped ones.
pub(super) fn applies(
    source: &SearchSource,
    shards: usize,
    pre_filter_shard_size: Option<usize>,
) -> bool {
    let is_sorted = source
        .sort
        .first()
        .is_some_and(|sort| !sort.field.starts_with('_'));
    shards > pre_filter_shard_size.unwrap_or(if is_sorted { 1 } else { PRE_FILTER_SHARDS })
        && source.suggest.is_empty()
        && source.resolved.statistics.is_none()
        && !source
            .aggregations
            .as_ref()
            .is_some_and(Aggregations::sees_all_documents)
}

/// The pre-filter round. Returns for each target that needs no query the node that has said so. At
/// least one target is left, because aggregations take their formats from a shard, and only a shard
/// finds the errors of a query.
pub(super) async fn pre_filter(
    asking: &ShardRequestParams<'_>,
    source: &Arc<SearchSource>,
    targets: &[Target],
) -> Vec<Option<NodeId>> {
    let ShardRequestParams {
        services,
        context,
        now_millis,
        ..
    } = *asking;
    let mut skipped = vec![None; targets.len()];
    let asked = by_node(asking, source, targets)
        .into_iter()
        .map(|(node, positions)| async move {
            let keys = positions
                .iter()
                .map(|position| {
                    (
                        targets[*position].index.uuid.clone(),
                        targets[*position].shard,
                    )
                })
                .collect();
            // The shards of a node that fails are queried.
            let response = ask(
                services,
                context,
                &node,
                CanMatch(Arc::clone(source), now_millis, keys),
                STATS_TIMEOUT,
            )
            .await;
            let response = response.inspect_err(
                |error| log::debug!(%node, %error, "a node did not pre-filter its shards"),
            );
            (node, positions, response.unwrap_or_default())
        });
    for (node, positions, can_match) in join_all(asked).await {
        for (position, _) in positions
            .into_iter()
            .zip(can_match)
            .filter(|(_, can_match)| !can_match)
        {
            skipped[position] = Some(node.clone());
        }
    }
    if skipped.iter().all(Option::is_some) {
        skipped.iter_mut().take(1).for_each(|first| *first = None);
    }
    skipped
}

/// Returns the positions of the targets that are worth asking about, by the node of a copy.
fn by_node(
    asking: &ShardRequestParams<'_>,
    source: &SearchSource,
    targets: &[Target],
) -> BTreeMap<NodeId, Vec<usize>> {
    let mut by_node: BTreeMap<NodeId, Vec<usize>> = BTreeMap::new();
    let needs_every_shard = source.profile
        || source.reports_checkpoint
        || source.awaited.is_some()
        || !source.derived.is_empty();
    // The shards of one index have about the same dates.
    let is_one_index = asking.is_one_index;
    if !asking.pre_filter || needs_every_shard || is_one_index {
        return by_node;
    }
    let Some(query) = &source.query else {
        return by_node;
    };

    let ranges = query.required_ranges();
    let state = asking.services.cluster.state();
    for (position, target) in targets
        .iter()
        .enumerate()
        .filter(|(_, target)| ranges.has_date(&target.index.mapping))
    {
        if let Some(node) = copies::nearest(
            asking.services,
            &state,
            (&target.index, target.shard),
            asking.preference,
        ) {
            by_node.entry(node).or_default().push(position);
        }
    }
    by_node
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Whether each of these copies has dates that a search can match.
    CanMatch(source: Arc<SearchSource>, now_millis: i64, keys: Vec<ShardKey>) -> Vec<bool>, "CanMatch" => "CanMatch" {
        answer(services, source, now_millis, &keys).await
    }
}

/// Returns whether each of these copies can match. One that is not active on this node, or is slow
/// to refresh, can.
async fn answer(
    services: &Services,
    source: Arc<SearchSource>,
    now_millis: i64,
    keys: &[ShardKey],
) -> Result<Vec<bool>> {
    let state = services.cluster.state();
    let refreshed = keys.iter().map(async |key| {
        let (shard, ..) = services.indices.active(key)?;
        shards::begin_search(&state, &shard, Freshness::Acknowledged, REFRESH_TIMEOUT)
            .await
            .ok()?;
        Some(shard)
    });
    let copies = join_all(refreshed).await;
    blocking::run_in(Lane::Requests, move || {
        let ranges = source.query.as_ref().map(Query::required_ranges);
        let can_match = copies.iter().map(|shard| {
            budget::tick();
            !ranges
                .as_ref()
                .zip(shard.as_ref())
                .is_some_and(|(ranges, shard)| {
                    ranges.rule_out(&shards::searcher(&state, shard), now_millis)
                })
        });
        Ok(can_match.collect())
    })
    .await
}
