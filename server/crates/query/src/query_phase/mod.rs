//! The query phase: counts the matches on one shard and finds its top docs.

mod collapse;
mod hybrid;
mod profile;
mod ranking;
mod rescore;
mod result;
mod score_collector;
mod search;
mod slice;
#[cfg(test)]
mod tests;

pub(crate) use hybrid::subsearches;
pub(crate) use profile::{ProfileNode, Timer};
pub(crate) use ranking::Ranking;
pub(crate) use rescore::{Rescoring, Windows};
pub use result::{QueryResult, TopDoc, TotalRelation};
pub(crate) use result::{compare_top_docs, counted, sort_top_docs};
pub(crate) use slice::SliceKey;

use super::aggregations::Limits;
use super::deadline::Deadline;
use super::fetch::check_fetch;
use super::filter::{Filter, Order, Segment, SegmentContext, count_matches};
use super::query::{Boosted, Built, Query, QueryContext, without_nested};
use super::source::SearchSource;
use super::term_lookups::TermLookups;
use super::threads::Searching;
use crate::aggregations::aggregate::aggregate;
use crate::sort::index_sort::index_sort;
use crate::sort::shard_order::best_value;
use collapse::CollapseField;
use profile::{Profile, profiled};
use search::Search;
use slice::SliceQuery;
use std::sync::Arc;
use tandem_common::{Error, Result, Settings};
use tandem_index::searcher::ShardSearcher;

/// Finds the top docs of a shard.
///
/// `now_millis` is the value of `now` in date math. `settings` are the index settings.
///
/// # Errors
/// The result window is too large, or a query or a sort does not fit the mapping.
pub fn query_phase(
    shard: &ShardSearcher,
    source: &SearchSource,
    now_millis: i64,
    settings: &Settings,
) -> Result<QueryResult> {
    query_phase_limited(
        shard,
        source,
        now_millis,
        settings,
        &Limits::without_memory_limit(),
    )
}

/// As `query_phase`, with aggregation limits.
///
/// # Errors
/// As [`query_phase`].
pub fn query_phase_limited(
    shard: &ShardSearcher,
    source: &SearchSource,
    now_millis: i64,
    settings: &Settings,
    limits: &Limits,
) -> Result<QueryResult> {
    let _searching = Searching::begin();
    let _lookups = TermLookups::begin(shard);
    if let Some(result) = Deadline::after(source.timeout, |deadline| {
        run(shard, source, now_millis, settings, (limits, deadline))
    })? {
        return Ok(result);
    }
    let aggregations = source
        .aggregations
        .as_ref()
        .map(|aggregations| aggregations.nothing());
    Ok(QueryResult {
        aggregations,
        subqueries: subsearches(source)?.iter().map(|_| Vec::new()).collect(),
        ..timed_out(source)
    })
}

/// The result of a search that has found nothing before its timeout.
fn timed_out(source: &SearchSource) -> QueryResult {
    let (total, relation) = counted(source.track_total_hits(), 0);
    QueryResult {
        total,
        relation,
        timed_out: true,
        ..QueryResult::nothing()
    }
}

fn run(
    shard: &ShardSearcher,
    source: &SearchSource,
    now_millis: i64,
    settings: &Settings,
    (limits, deadline): (&Limits, &Deadline),
) -> Result<QueryResult> {
    source.check(settings)?;
    if source.profile && shard.is_restricted() {
        // The counts in a profile would include the hidden documents that were skipped.
        return Err(Error::named(
            "security_exception",
            500,
            "Profiling is not supported when FLS or DLS or Fieldmasking is activated",
        ));
    }
    let profile = Profile::new(source);
    let context = QueryContext {
        search: Some(source),
        profile: profile.aggregations.clone(),
        ..QueryContext::of(shard, settings, now_millis, source)
    };
    let phase = QueryPhase {
        context,
        deadline,
        profile,
    };
    let subsearches = subsearches(source)?;
    // The hybrid query itself is run only to count hits and to aggregate.
    let counting = (!subsearches.is_empty()).then(|| SearchSource {
        from: None,
        size: Some(0),
        min_score: None,
        ..source.clone()
    });
    let main = counting.as_ref().unwrap_or(source);
    let matching = phase.select_matching(main)?;
    check_fetch(&phase.context, source)?;
    let (aggregations, held) = phase.profile.aggregating.time(1, || {
        aggregate(
            &phase.context,
            matching.query(),
            main,
            &limits.of_index(settings),
            deadline,
        )
    })?;
    let rank = |source: &SearchSource, matching: Selection| {
        let ranked = deadline.attempt(|| phase.rank(source, matching))?;
        Ok::<_, Error>(ranked.map_or_else(|| timed_out(source), |(result, _)| result))
    };
    let mut result = rank(main, matching)?;
    for subsearch in &subsearches {
        subsearch.check(settings)?;
        let top_docs = |search: &SearchSource| {
            Ok::<_, Error>(rank(search, phase.select_matching(search)?)?.top_docs)
        };
        result.subqueries.push(match subsearch.collapse {
            Some(_) => hybrid::with_heads(
                top_docs(&SearchSource {
                    collapse: None,
                    ..subsearch.clone()
                })?,
                top_docs(subsearch)?,
            ),
            None => top_docs(subsearch)?,
        });
    }
    if !subsearches.is_empty()
        && let Some(collapse) = &source.collapse
    {
        let field = CollapseField::resolve(&phase.context, collapse)?;
        result.groups = hybrid::distinct(&result.subqueries)
            .into_iter()
            .map(|top_doc| field.group_of(top_doc))
            .collect::<Result<_>>()?;
    }
    let best_value = if source.size() > 0 {
        best_value(&phase.context, &source.sort)?
    } else {
        None
    };
    phase.context.failure.check()?;
    result.timed_out = deadline.was_over();
    Ok(QueryResult {
        aggregations,
        held,
        best_value,
        profile: phase.profile.to_json(source),
        ..result
    })
}

/// Ranks the hits again to learn which of them were rescored. Only explanations need that, so top
/// docs do not record it.
pub(crate) fn rescore_windows(
    context: &QueryContext<'_>,
    source: &SearchSource,
) -> Result<Windows> {
    let phase = QueryPhase {
        context: context.clone(),
        deadline: &Deadline::default(),
        profile: Profile::default(),
    };
    Ok(phase.rank(source, phase.select_matching(source)?)?.1)
}

struct QueryPhase<'c> {
    context: QueryContext<'c>,
    deadline: &'c Deadline,
    profile: Profile,
}

impl QueryPhase<'_> {
    /// Selects the matches of the query of a search, before its `post_filter`.
    fn select_matching(&self, source: &SearchSource) -> Result<Selection> {
        let Some(filter) = &source.post_filter else {
            return self.select(source, source.query.as_ref());
        };
        let built = self.profile.building.time(1, || {
            build_boosted(&self.context.separate(None), source.query.as_ref(), None)
        })?;
        let query = Query::prebuilt(built);
        let selection = self.select(source, Some(&query))?;
        Ok(Selection {
            post_filtered: Some(query.post_filtered(filter)),
            ..selection
        })
    }

    fn select(&self, source: &SearchSource, query: Option<&Query>) -> Result<Selection> {
        let mut selection = self.profile.building.time(1, || {
            Selection::new(&self.context.separate(None), source, query)
        })?;
        selection.profiled = self
            .profile
            .queries
            .as_ref()
            .map(|parent| profiled(self.context.shard, selection.query(), parent, 0));
        Ok(selection)
    }

    /// Counts the hits among the `matching` documents and finds the best.
    fn rank(&self, source: &SearchSource, matching: Selection) -> Result<(QueryResult, Windows)> {
        let QueryPhase {
            context,
            deadline,
            profile,
        } = self;
        let selection = match &matching.post_filtered {
            Some(query) => self.select(source, Some(query))?,
            None => matching,
        };
        let index_sort = index_sort(context);
        let rescoring = Rescoring::new(context, &source.rescore)?;
        let mut search = Search::new(context, source, &selection, &index_sort, deadline)?;
        let limit = source.from() + source.size();
        let (top_docs, groups) = profile.collecting.time(1, || match &source.collapse {
            Some(collapse) => {
                CollapseField::resolve(context, collapse)?.top_groups(&mut search, limit)
            }
            None => Ok((search.top_docs(rescoring.needed(limit))?, Vec::new())),
        })?;
        let mut result = QueryResult {
            groups,
            ..search.finish(top_docs)
        };
        let windows = profile.rescoring.time(1, || {
            rescoring.apply(&mut result.top_docs, &mut result.max_score)
        })?;
        result.top_docs.truncate(limit);
        Ok((result, windows))
    }
}

/// The root documents that a search selects, with their scores.
struct Selection {
    unsliced: Built,
    /// The slice, and the query restricted to it.
    sliced: Option<(SliceQuery, Built)>,
    /// The whole query wrapped with timers. If set, it runs instead of the plain query.
    profiled: Option<Built>,
    /// The query for the hits, if `post_filter` has yet to be applied.
    post_filtered: Option<Query>,
}

impl Selection {
    fn new(
        context: &QueryContext<'_>,
        source: &SearchSource,
        query: Option<&Query>,
    ) -> Result<Self> {
        let unsliced = without_nested(context, build_boosted(context, query, source.index_boost)?);
        let slice = source
            .slice
            .as_ref()
            .map(|slice| SliceQuery::resolve(context, slice))
            .transpose()?;
        let sliced = slice.map(|slice| (slice.clone(), slice.restrict(&*unsliced)));
        Ok(Selection {
            unsliced,
            sliced,
            profiled: None,
            post_filtered: None,
        })
    }

    fn query(&self) -> &dyn tantivy::query::Query {
        &**self
            .profiled
            .as_ref()
            .or(self.sliced.as_ref().map(|(_, query)| query))
            .unwrap_or(&self.unsliced)
    }

    fn filter(&self, shard: &ShardSearcher) -> Result<Filter> {
        match (&self.sliced, &self.profiled) {
            (Some((slice, _)), None) => Ok(Filter::Every(vec![
                Filter::of(shard, &*self.unsliced)?,
                slice.filter(),
            ])),
            _ => Filter::of(shard, self.query()).map(Filter::cacheable_if_costly),
        }
    }
}

/// Builds the query of a search with the boost of its index.
pub(crate) fn build_boosted(
    context: &QueryContext<'_>,
    query: Option<&Query>,
    index_boost: Option<f32>,
) -> Result<Built> {
    let built = query
        .unwrap_or(&Query::match_all())
        .build_on_shard(context)?;
    Ok(match index_boost {
        Some(boost) => Box::new(Boosted {
            inner: Arc::from(built),
            boost,
        }),
        None => built,
    })
}

/// Counts the matching documents, using default index settings.
///
/// # Errors
/// The query does not fit the mapping.
pub fn count(shard: &ShardSearcher, query: Option<&Query>, now_millis: i64) -> Result<u64> {
    let _lookups = TermLookups::begin(shard);
    let settings = Settings::new();
    let context = QueryContext::new(shard, &settings, now_millis);
    let filter = Selection::new(&context, &SearchSource::default(), query)?.filter(shard)?;
    let count = count_matches(
        &mut segments(shard, &filter, Order::Ascending),
        u64::MAX,
        &Deadline::default(),
    )?;
    context.failure.check()?;
    Ok(count)
}

fn segments<'s>(shard: &'s ShardSearcher, filter: &'s Filter, order: Order) -> Vec<Segment<'s>> {
    SegmentContext::all(shard)
        .map(|leaf| Segment::new(leaf, filter, order))
        .collect()
}
