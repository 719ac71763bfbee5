//! Sends the query phase of a search to its shards.

use super::boosts::Boosts;
use super::merge::{Merge, Outcome, ShardResult};
use super::{SearchRequest, SearchResponse, expand};
use crate::Services;
use crate::read::contexts::{ContextResponse, Queried, Reader, Step};
use crate::read::copies::{self, Preference};
use crate::read::phases::{self, Found, Keep, ShardRequestParams, Snapshot};
use crate::read::replicated::Unconfirmed;
use crate::read::shards::Target;
use crate::read::{can_match, permission, shards};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::settings::catalogue::DEFAULT_ALLOW_PARTIAL_RESULTS;
use tandem_common::{Context, NodeId, Result, join_all, log};
use tandem_query::{SearchSource, Statistics};
use tandem_state::IndexMetadata;

/// The maximum number of attempts when copies are lost between the query and fetch phases.
const TRIES: u32 = 3;

/// The shards that a search reads.
#[derive(Clone, Copy)]
pub(super) enum Shards<'a> {
    /// The current searcher of any copy of each shard that the request names.
    AnyCopy,
    /// Open contexts, and the shards where none could be opened.
    Readers {
        readers: &'a [Reader],
        failures: &'a [ShardFailure],
    },
}

/// A running search. The source is passed separately, because the searches for collapsed groups use
/// different sources.
pub(super) struct Search<'a> {
    pub(super) services: &'a Services,
    pub(super) context: &'a Context,
    pub(super) request: &'a SearchRequest,
    pub(super) shards: Shards<'a>,
    pub(super) now_millis: i64,
}

impl Search<'_> {
    /// Runs all phases.
    pub(super) async fn run(&self, source: Arc<SearchSource>) -> Result<SearchResponse> {
        let mut response = self.query_then_fetch(&source).await?;
        if source.size() > 0 || source.aggregations.is_some() {
            let results = response
                .shards
                .successful
                .saturating_sub(response.shards.skipped);
            response.reduce_phases = self.request.reduce_phases(results as usize);
        }
        if source.collapse.is_some() {
            let began = clock::now();
            expand::groups(self, &source, &mut response.hits).await?;
            response.phase_took.expand = clock::now().saturating_duration_since(began);
        }
        self.services
            .top_queries
            .record(self.context, self.request, &source, &response);
        Ok(response)
    }

    /// If a copy, and with it its searcher, is lost between the two phases, the search restarts on
    /// the remaining copies.
    #[tandem_common::boxed]
    pub(super) async fn query_then_fetch(
        &self,
        source: &Arc<SearchSource>,
    ) -> Result<SearchResponse> {
        let Self {
            services,
            context,
            request,
            now_millis,
            ..
        } = *self;
        let allow_partial_results = request
            .allow_partial_results
            .unwrap_or_else(|| DEFAULT_ALLOW_PARTIAL_RESULTS.get(&services.cluster_settings()));
        let mut tries = 1;
        loop {
            let began = clock::now();
            let outcomes = match self.shards {
                Shards::AnyCopy => self.query_copies(source).await?,
                Shards::Readers { readers, failures } => {
                    self.query_readers(source, readers, failures).await?
                }
            };
            let queried = clock::now();
            let merged = Merge {
                services,
                context,
                source,
                now_millis,
                allow_partial_results,
            }
            .run(outcomes)
            .await?;
            if merged.lost_a_copy() && tries < TRIES && matches!(self.shards, Shards::AnyCopy) {
                log::debug!("a search begins again");
                tries += 1;
                continue;
            }
            let mut response = merged.finish()?;
            response.phase_took.query = queried.saturating_duration_since(began);
            response.phase_took.fetch = clock::now().saturating_duration_since(queried);
            return Ok(response);
        }
    }

    async fn query_copies(&self, source: &Arc<SearchSource>) -> Result<Vec<Outcome>> {
        let Self {
            services,
            context,
            request,
            now_millis,
            ..
        } = *self;
        let mut targets = shards::targets(
            services,
            &request.indices,
            source,
            request.routing.as_deref(),
        )?;
        copies::retain_named(&mut targets, request.preference.as_deref())?;
        let preference = &Preference::parse(request.preference.as_deref())?;
        copies::check_search(services, &targets, preference)?;
        let boosts = &Boosts::resolve(services, context, source, request.indices.options)?;
        let is_single = targets.len() == 1;
        let keep = match source.suggest.is_empty() {
            true if source.size() == 0 => Keep::Nothing,
            true if is_single => Keep::Hits,
            _ => Keep::Searcher,
        };
        let pre_filter = can_match::applies(source, targets.len(), request.pre_filter_shard_size);
        let is_one_index = targets
            .windows(2)
            .all(|pair| Arc::ptr_eq(&pair[0].index, &pair[1].index));
        let asking = &ShardRequestParams {
            services,
            context,
            preference,
            now_millis,
            keep,
            is_single,
            is_one_index,
            pre_filter,
        };
        let mut restrictions = BTreeMap::new();
        let indices: BTreeMap<&str, &IndexMetadata> = targets
            .iter()
            .map(|target| (target.index.name.as_str(), &*target.index))
            .collect();
        for index in indices.into_values() {
            let restriction =
                permission::admit(services, context, permission::SEARCH, index).await?;
            restrictions.extend(restriction.map(|restriction| (index.name.clone(), restriction)));
        }
        let restrictions = &restrictions;
        let unconfirmed = Unconfirmed::among(
            &services.cluster.state(),
            context,
            targets.iter().map(|target| (&target.index, target.shard)),
        );
        let mut skipped = can_match::pre_filter(asking, source, &targets).await;
        // The round knows nothing of restrictions, and a role may refuse the query.
        skipped
            .iter_mut()
            .zip(&targets)
            .filter(|(_, target)| restrictions.contains_key(&target.index.name))
            .for_each(|(node, _)| *node = None);
        let query = |target: &Target| {
            let index = target.index.name.clone();
            let shard = target.shard;
            let target = Target {
                index: Arc::clone(&target.index),
                shard,
                source: boosts.apply(&target.source, &index),
            };
            async move {
                let found = phases::query_any(asking, &target, restrictions.get(&index)).await?;
                Ok(ShardResult {
                    source: boosts.apply(source, &index),
                    index,
                    shard,
                    found,
                })
            }
        };
        let queried = targets
            .iter()
            .zip(&skipped)
            .filter(|(_, node)| node.is_none());
        let queried: Vec<Outcome> = join_all(queried.map(|(target, _)| query(target))).await;
        let outcomes = if queried.len() == targets.len() {
            queried
        } else if queried.iter().all(Result::is_err) {
            // Skipped shards must not make a partial result of a query that every shard refuses.
            join_all(targets.iter().map(query)).await
        } else {
            with_skipped(queried, targets.iter().zip(skipped), source)
        };
        unconfirmed.wait(services, context, None).await?;
        Ok(outcomes)
    }

    async fn query_readers(
        &self,
        source: &Arc<SearchSource>,
        readers: &[Reader],
        failures: &[ShardFailure],
    ) -> Result<Vec<Outcome>> {
        let Self {
            services,
            context,
            request,
            now_millis,
            ..
        } = *self;
        let mut options = request.indices.options;
        options.ignore_unavailable |= readers.iter().any(|reader| reader.host.cluster.is_some());
        let boosts = Boosts::resolve(services, context, source, options)?;
        let pre_filter = can_match::applies(source, readers.len(), request.pre_filter_shard_size);
        let running = readers.iter().enumerate().map(|(position, reader)| {
            let boosted = boosts.apply(source, &reader.qualified_index());
            let step = Step::Query {
                source: boosted.for_shard_at(position).map_or(boosted, Arc::new),
                now_millis,
                pre_filter,
            };
            async move {
                let mut answered = query_reader(services, context, reader, step).await?;
                source.add_shard_position(position, &mut answered.found.result);
                Ok(answered)
            }
        });
        let mut outcomes = join_all(running).await;
        outcomes.extend(failures.iter().cloned().map(Err));
        Ok(outcomes)
    }

    /// Sums the term statistics of all shards. The failure of a shard is left for the query phase
    /// to report.
    pub(super) async fn statistics(&self, readers: &[Reader], source: &SearchSource) -> Statistics {
        let step = Step::Dfs {
            source: Arc::new(source.clone()),
            now_millis: self.now_millis,
        };
        let mut sum = Statistics::default();
        for response in join_all(
            readers
                .iter()
                .map(|reader| reader.run(self.services, self.context, step.clone())),
        )
        .await
        {
            if let Ok(ContextResponse::Statistics(statistics)) = response {
                sum.add(statistics);
            }
        }
        sum
    }
}

/// Returns the outcomes of all targets in their order: an empty one where a node has skipped the
/// target, and else the next of `queried`.
fn with_skipped<'a>(
    queried: Vec<Outcome>,
    targets: impl Iterator<Item = (&'a Target, Option<NodeId>)>,
    source: &Arc<SearchSource>,
) -> Vec<Outcome> {
    let mut queried = queried.into_iter();
    let outcome = |(target, skipped): (&Target, Option<NodeId>)| {
        let Some(node) = skipped else {
            return queried.next();
        };
        Some(Ok(ShardResult {
            index: target.index.name.clone(),
            shard: target.shard,
            source: Arc::clone(source),
            found: Found::skipped(node),
        }))
    };
    targets.filter_map(outcome).collect()
}

/// Runs the query phase on a reader context.
#[tandem_common::boxed]
pub(in crate::read) async fn query_reader(
    services: &Services,
    context: &Context,
    reader: &Reader,
    step: Step,
) -> Outcome {
    let sent = if let Step::Query { source, .. } = &step {
        Some(Arc::clone(source))
    } else {
        None
    };
    let ContextResponse::Queried(queried) = reader
        .run(services, context, step)
        .await
        .map_err(|error| reader.failure(error))?
    else {
        return Err(reader.failure(ContextResponse::unexpected()));
    };
    let Queried {
        answer: (mut result, suggested, checkpoint, awaited),
        aggregations,
        skipped,
        page,
    } = *queried;
    result.aggregations = aggregations;
    let found = Found {
        snapshot: Snapshot::Reader(reader.clone()),
        node: reader.host.node.clone(),
        checkpoint,
        awaited,
        result,
        suggested,
        skipped,
    };
    Ok(ShardResult {
        index: reader.qualified_index(),
        shard: reader.shard,
        source: sent.or(page.map(Arc::new)).unwrap_or_default(),
        found,
    })
}
