//! The phases of a search on a reader context of this node.

use super::cursor::Cursor;
use super::owner::ContextAuthorizer;
use super::registry::{Kind, ReaderContext};
use super::requests::ContextResponse;
use crate::Services;
use crate::read::local_query::{Answered, LocalQuery};
use crate::read::{permission, phases, shards};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::settings::catalogue::MAX_RESULT_WINDOW;
use tandem_common::{Error, Result, Settings};
use tandem_index::searcher::ShardSearcher;
use tandem_query::{AggregationPartial, Restriction, SearchSource, TopDoc, dfs_phase};
use tandem_security::access;
use tandem_state::resolve;

/// What to do with a context.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Step {
    /// Collects the term statistics of a query.
    Dfs {
        source: Arc<SearchSource>,
        now_millis: i64,
    },
    /// The query phase. In a scroll, that of the first page.
    Query {
        source: Arc<SearchSource>,
        now_millis: i64,
        pre_filter: bool,
    },
    /// The query phase of a later page of a scroll.
    Scroll { keep_alive: Option<Duration> },
    /// The fetch phase. The first `hits` top docs are hits, the others suggestions. A scroll uses
    /// its own source, and moves past the hits.
    Fetch {
        source: Arc<SearchSource>,
        now_millis: i64,
        top_docs: Vec<TopDoc>,
        hits: usize,
    },
    /// Lists the segments.
    Segments,
}

/// The result of a query phase.
#[derive(Debug, Serialize, Deserialize)]
pub struct Queried {
    pub answer: Answered,
    #[serde(with = "binary")]
    pub aggregations: Option<Vec<AggregationPartial>>,
    pub skipped: bool,
    /// For a later page of a scroll, the part of its request that the coordinating node needs.
    pub page: Option<SearchSource>,
}

pub(super) async fn run(
    services: &Services,
    judge: Option<&ContextAuthorizer<'_>>,
    kind: Kind,
    id: u64,
    step: Step,
) -> Result<ContextResponse> {
    let keep_alive = match &step {
        Step::Query { source, .. } => source.pit.as_ref().and_then(|pit| pit.keep_alive),
        Step::Scroll { keep_alive } => *keep_alive,
        _ => None,
    };
    keep_alive.map_or(Ok(()), |keep_alive| {
        kind.check_keep_alive(services, keep_alive)
    })?;
    let reader = services.contexts.get(kind, id)?;
    let state = services.cluster.state();
    let index = state
        .index_of_reader(&reader.index)
        .ok_or_else(|| kind.missing(id))?;
    let restriction = match (judge, &step) {
        (None, _) => None,
        (Some(judge), Step::Segments) => {
            judge.require_manager(&reader)?;
            access::require_index(
                &services.access,
                &judge.context,
                &["indices:monitor/point_in_time/segments"],
                &index.name,
            )?;
            None
        }
        (Some(judge), _) => {
            judge.require_owner(&reader)?;
            let restriction =
                permission::admit(services, &judge.context, permission::SEARCH, index).await?;
            // A scroll keeps the rules with which it began. A point in time would get those for the
            // fields of the new index.
            if state.has_new_roles_since_switch(&reader.index) && reader.cursor.lock().is_none() {
                let known = reader.restricted.lock().clone();
                let has_same_rules = known
                    .zip(restriction.as_ref())
                    .is_some_and(|((before, _), now)| before.rules == now.rules);
                if !has_same_rules && !access::is_unlimited(&services.access, &judge.context) {
                    return Err(kind.missing(id));
                }
            }
            restriction
        }
    };
    services.contexts.keep_alive(kind, id, keep_alive);
    resolve::refuse_blocked(&index.name, state.read_blocks(index))?;
    let settings = Arc::clone(&index.settings);
    let searcher = visible(&reader, restriction, &settings).await?;
    match step {
        Step::Dfs { source, now_millis } => {
            let statistics = blocking::run_in(Lane::Requests, move || {
                dfs_phase(&searcher, &source, now_millis, &settings)
            });
            reader
                .shard
                .unless_damaged(statistics.await)
                .map(ContextResponse::Statistics)
        }
        Step::Query {
            source,
            now_millis,
            pre_filter,
        } => {
            let source = filtered(&reader, source)?;
            let query = LocalQuery {
                pre_filter,
                ..local_query(
                    services,
                    &reader,
                    searcher,
                    Arc::clone(&source),
                    now_millis,
                    settings,
                )
            };
            let mut queried = query.run(&services.light_searches).await?;
            if kind == Kind::Scroll {
                *reader.cursor.lock() = Some(Cursor::new(source, now_millis, &queried.answer.0));
            }
            let aggregations = queried.answer.0.aggregations.take();
            Ok(ContextResponse::Queried(Box::new(Queried {
                answer: queried.answer,
                aggregations,
                skipped: queried.skipped,
                page: None,
            })))
        }
        Step::Scroll { .. } => Ok(ContextResponse::Queried(Box::new(
            next_page(services, &reader, searcher, settings).await?,
        ))),
        Step::Fetch {
            source,
            now_millis,
            top_docs,
            hits,
        } => {
            let of_scroll = reader
                .cursor
                .lock()
                .as_ref()
                .map(|cursor| (Arc::clone(&cursor.source), cursor.now_millis));
            let (source, now_millis) = of_scroll.unwrap_or((source, now_millis));
            let last = top_docs.iter().take(hits).next_back().cloned();
            let found = phases::fetch_here(
                &services.cluster,
                Arc::clone(&reader.shard),
                searcher,
                source,
                top_docs,
                now_millis,
            )
            .await?;
            if let (Some(cursor), Some(last)) = (reader.cursor.lock().as_mut(), last) {
                cursor.advance(&last);
            }
            Ok(ContextResponse::Hits(found))
        }
        Step::Segments => reader
            .shard
            .segments_of(reader.searcher.clone())
            .await
            .map(ContextResponse::Segments),
    }
}

/// Returns the searcher of a context under the user's current restrictions. A scroll has already
/// read ahead, so it keeps its first searcher, or fails if the user now has different rules.
async fn visible(
    reader: &ReaderContext,
    restriction: Option<Arc<Restriction>>,
    settings: &Arc<Settings>,
) -> Result<ShardSearcher> {
    let (known, has_begun) = (
        reader.restricted.lock().clone(),
        reader.cursor.lock().is_some(),
    );
    match (known, restriction) {
        (Some((_, searcher)), None) if has_begun => Ok(searcher),
        (_, None) => Ok(reader.searcher.clone()),
        (Some((before, searcher)), Some(now))
            if before.rules == now.rules && (has_begun || before.key() == now.key()) =>
        {
            Ok(searcher)
        }
        _ if has_begun => Err(Error::named(
            "security_exception",
            403,
            "The user's document or field rules have changed since the scroll began",
        )),
        (_, Some(now)) => {
            let restriction = Arc::clone(&now);
            let whole = reader.searcher.clone();
            let settings = Arc::clone(settings);
            let searcher =
                blocking::run_in(Lane::Requests, move || restriction.apply(&whole, &settings))
                    .await?;
            *reader.restricted.lock() = Some((now, searcher.clone()));
            Ok(searcher)
        }
    }
}

/// Applies the alias filter of the context, and its share of the slice.
fn filtered(reader: &ReaderContext, mut source: Arc<SearchSource>) -> Result<Arc<SearchSource>> {
    if let Some(alias) = &reader.alias
        && let Some(filter) = &alias.alias_filter
    {
        let mut filtered = shards::filtered(&source, filter)?;
        let resolved = Arc::make_mut(&mut filtered.resolved);
        resolved
            .documents
            .splice(..0, alias.resolved.documents.iter().cloned());
        resolved.scripts.extend(alias.resolved.scripts.clone());
        source = Arc::new(filtered);
    }
    if let Some(slice) = source
        .slice
        .as_ref()
        .map(|slice| slice.for_shard(reader.position.0, reader.position.1))
    {
        Arc::make_mut(&mut source).slice = Some(slice);
    }
    Ok(source)
}

fn local_query(
    services: &Services,
    reader: &ReaderContext,
    searcher: ShardSearcher,
    source: Arc<SearchSource>,
    now_millis: i64,
    settings: Arc<Settings>,
) -> LocalQuery {
    LocalQuery {
        searcher: Some(searcher),
        ..LocalQuery::new(
            services,
            Arc::clone(&reader.shard),
            source,
            now_millis,
            settings,
        )
    }
}

async fn next_page(
    services: &Services,
    reader: &ReaderContext,
    searcher: ShardSearcher,
    settings: Arc<Settings>,
) -> Result<Queried> {
    let window = MAX_RESULT_WINDOW.get(&settings);
    let needed = reader
        .cursor
        .lock()
        .as_ref()
        .and_then(|cursor| Some((Arc::new(cursor.next_query(window)?), cursor.now_millis)));
    if let Some((query, now_millis)) = needed {
        let queried = local_query(
            services,
            reader,
            searcher,
            Arc::clone(&query),
            now_millis,
            settings,
        )
        .run(&services.light_searches)
        .await?;
        reader
            .cursor
            .lock()
            .iter_mut()
            .for_each(|cursor| cursor.fill(&query, &queried.answer.0));
    }
    let cursor = reader.cursor.lock();
    let cursor = cursor.as_ref().ok_or_else(|| {
        Error::illegal_argument("the first page of the scroll failed on this shard")
    })?;
    let SearchSource {
        size,
        ref sort,
        track_total_hits,
        named_queries_score,
        terminate_after,
        ..
    } = *cursor.source;
    let page = SearchSource {
        size,
        sort: sort.clone(),
        track_total_hits,
        named_queries_score,
        terminate_after,
        ..SearchSource::default()
    };
    Ok(Queried {
        answer: (cursor.page(), Vec::new(), None, 0),
        aggregations: None,
        skipped: false,
        page: Some(page),
    })
}

/// Aggregation results travel in their binary form, because JSON cannot represent all their
/// numbers.
mod binary {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
    use tandem_query::{AggregationPartial, from_wire, to_wire};

    type Partials = Option<Vec<AggregationPartial>>;

    pub(super) fn serialize<S: Serializer>(
        partials: &Partials,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let bytes = partials
            .as_deref()
            .map(to_wire)
            .transpose()
            .map_err(ser::Error::custom)?;
        bytes
            .map(|bytes| STANDARD.encode(bytes))
            .serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Partials, D::Error> {
        let Some(text) = Option::<String>::deserialize(deserializer)? else {
            return Ok(None);
        };
        from_wire(&STANDARD.decode(text).map_err(de::Error::custom)?)
            .map(Some)
            .map_err(de::Error::custom)
    }
}
