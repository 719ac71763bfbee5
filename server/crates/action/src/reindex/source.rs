//! The pages of a scroll, from this cluster or from a remote server.

use super::permissions::{SCROLL, SEARCH};
use super::remote::RemoteScroll;
use super::{ByScrollRequest, Operation};
use crate::Services;
use crate::read::scroll;
use crate::read::search::{self, SearchRequest};
use crate::write::versioning::VersionType;
use bytes::Bytes;
use serde_json::{Map, json};
use std::time::Duration;
use tandem_common::budget::{self, Budget};
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::{Action, Context, Error, ErrorClass, Result, log};
use tandem_query::{SortSpec, SourceFilter};

/// How long one page may take.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(300);

/// A document that was found.
#[derive(Debug)]
pub(super) struct Found {
    pub index: String,
    pub id: String,
    pub routing: Option<String>,
    pub version: Option<i64>,
    /// (sequence number, primary term).
    pub position: Option<(i64, u64)>,
    pub source: Option<Bytes>,
}

#[derive(Debug, Default)]
pub(super) struct Page {
    pub documents: Vec<Found>,
    /// The documents of all pages.
    pub total: u64,
    pub timed_out: bool,
    pub failures: Vec<ShardFailure>,
}

pub(super) enum Source {
    Local {
        search: Box<SearchRequest>,
        scroll_id: Option<String>,
    },
    Remote(Box<RemoteScroll>),
}

impl Source {
    /// Prepares the scroll of one slice.
    pub(super) async fn new(
        services: &Services,
        request: &ByScrollRequest,
        (slice, slices): (u32, u32),
    ) -> Result<Self> {
        // A task may have a thousand slices, and each has a copy of the search.
        let copy = || (request.search.clone(), budget::require(0));
        let (mut search, room) = Budget::new(services.background_limits()).enter(copy);
        room?;
        let source = &mut search.source;
        match &request.operation {
            Operation::Reindex(destination) => {
                source.version |= destination.version_type != VersionType::Internal
            }
            Operation::Update(_) => source.seq_no_primary_term = true,
            Operation::Delete => {
                (
                    source.seq_no_primary_term,
                    source.source,
                    source.source_is_asked,
                ) = (true, SourceFilter::none(), false)
            }
        }
        if let Some(remote) = &request.remote {
            return Ok(Source::Remote(Box::new(
                RemoteScroll::new(services, remote, &search, request.max_docs).await?,
            )));
        }
        if source.sort.is_empty() {
            source.sort.push(SortSpec::by("_doc"));
        }
        if slices > 1 {
            source.merge(&Map::from_iter([(
                "slice".to_owned(),
                json!({"id": slice, "max": slices}),
            )]))?;
        }
        Ok(Source::Local {
            search: Box::new(search),
            scroll_id: None,
        })
    }

    /// Returns the next page, which is empty at the end. After an error for which
    /// [`Self::may_repeat`] holds, the next call returns the same page, or the scroll ends with an
    /// error.
    #[tandem_common::boxed]
    pub(super) async fn next(
        &mut self,
        services: &Services,
        context: &Context,
        keep_alive: Duration,
    ) -> Result<Page> {
        let (search, scroll_id) = match self {
            Source::Local { search, scroll_id } => (search, scroll_id),
            Source::Remote(remote) => return remote.next(services, keep_alive).await,
        };
        let response = match scroll_id.clone() {
            None => {
                search::execute_for_documents(
                    services,
                    &step(context, SEARCH),
                    SearchRequest::clone(search),
                )
                .await?
            }
            Some(id) => {
                scroll::execute(services, &step(context, SCROLL), id, Some(keep_alive)).await?
            }
        };
        *scroll_id = response.scroll_id.or(scroll_id.take());
        let documents = response.hits.into_iter().map(|(index, hit)| Found {
            index,
            id: hit.id,
            routing: hit.routing,
            version: hit.version,
            position: hit.seq_no.zip(hit.primary_term),
            source: hit
                .source
                .map(|source| Bytes::copy_from_slice(source.get().as_bytes())),
        });
        let total = response.total.map_or(0, |total| total.value);
        Ok(Page {
            documents: documents.collect(),
            total,
            timed_out: response.timed_out,
            failures: response.shards.failures,
        })
    }

    /// Whether the request may be sent again without a page getting lost unnoticed.
    pub(super) fn may_repeat(&self, error: &Error) -> bool {
        // A page that exceeded its budget was stopped halfway, and would not fit next time either.
        let is_rejected = error.class() == ErrorClass::Overloaded && !is_over_budget(error);
        is_rejected || matches!(self, Source::Remote(remote) if remote.may_repeat(error))
    }

    /// Frees the scroll. If that fails, the scroll expires.
    #[tandem_common::boxed]
    pub(super) async fn close(self, services: &Services, context: &Context) {
        let failure = match self {
            Source::Local {
                scroll_id: Some(id),
                ..
            } => scroll::clear(
                services,
                &step(context, "indices:data/read/scroll/clear"),
                vec![id],
            )
            .await
            .err(),
            Source::Local {
                scroll_id: None, ..
            } => None,
            Source::Remote(remote) => remote.close().await.err(),
        };
        if let Some(error) = failure {
            log::debug!(%error, "the scroll of a task was not freed");
        }
    }
}

fn is_over_budget(error: &Error) -> bool {
    matches!(error, Error::CircuitBreaking { .. }) || error.cause().is_some_and(is_over_budget)
}

fn step(context: &Context, action: &'static str) -> Context {
    Context {
        action: Action(action),
        timeout: SEARCH_TIMEOUT,
        deadline: clock::now() + SEARCH_TIMEOUT,
        ..context.clone()
    }
}
