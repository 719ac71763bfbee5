//! `indices:data/read/explain`: how a query scores one document.

use super::get::{self, GetRequest, GetResponse};
use super::shard_read::{self, ShardRead};
use super::{lookups, shards};
use crate::Services;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, Settings};
use tandem_index::searcher::ShardSearcher;
use tandem_query::{SearchSource, explain_document};
use tandem_state::resolve::{self, IndexNames};

/// An explain request.
#[derive(Clone, Debug)]
pub struct ExplainRequest {
    /// The document, and what to return of it.
    pub document: GetRequest,
    /// Only `query` is used.
    pub source: SearchSource,
}

/// An explain response.
#[derive(Clone, Debug)]
pub struct ExplainResponse {
    /// The concrete index.
    pub index: String,
    /// Whether the query matches the document.
    pub matched: bool,
    /// `None` if the document does not exist.
    pub explanation: Option<Box<RawValue>>,
    /// The document, if its source or stored fields were requested.
    pub document: Option<GetResponse>,
}

/// Explains a document as searches see it, that is, as of the last refresh.
///
/// # Errors
/// No such index, missing routing, or a query that is missing or does not fit the mapping.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: ExplainRequest,
) -> Result<ExplainResponse> {
    let ExplainRequest {
        document,
        mut source,
    } = request;
    if source.query.is_none() {
        return Err(Error::invalid_request("query is missing"));
    }
    let index = get::permitted_index(services, context, Explain::ACTION, &document.index)?;
    let routing = match index.aliases.get(&document.index) {
        Some(alias) => alias.routing_for(&document.index, document.routing.clone())?,
        None => document.routing.clone(),
    };
    if routing.is_none() && index.mapping.routing_required() {
        return Err(Error::RoutingMissing {
            index: index.name.clone(),
            id: document.id,
        });
    }
    let names = IndexNames {
        names: vec![document.index.clone()],
        ..IndexNames::default()
    };
    lookups::resolve(services, context, &names, &mut source).await?;
    // The source of every target has the alias filter applied.
    let source = shards::targets(services, &names, &source, None)?
        .first()
        .map_or(source, |target| SearchSource::clone(&target.source));
    let read = Explain {
        id: document.id.clone(),
        source,
        now_millis: clock::wall_millis(),
    };
    let shard = resolve::shard_of(&index, &document.id, routing.as_deref());
    let (matched, explanation) = shard_read::execute(
        services,
        context,
        (&index, shard),
        document.preference.as_deref(),
        &read,
    )
    .await?
    .unzip();

    let is_wanted = document.stored_fields.is_some()
        || document
            .source_filter
            .as_ref()
            .is_some_and(|filter| !filter.is_off());
    let document = match is_wanted && explanation.is_some() {
        true => Some(
            get::read(
                services,
                context,
                Explain::ACTION,
                GetRequest {
                    realtime: false,
                    ..document
                },
            )
            .await?,
        ),
        false => None,
    };
    Ok(ExplainResponse {
        index: index.name.clone(),
        matched: matched.unwrap_or(false),
        explanation,
        document,
    })
}

#[derive(Serialize, Deserialize)]
pub(super) struct Explain {
    id: String,
    source: SearchSource,
    now_millis: i64,
}

impl ShardRead for Explain {
    const NAME: &'static str = "_explain";
    const ACTION: &'static str = "indices:data/read/explain";
    type Response = Option<(bool, Box<RawValue>)>;

    fn run(self, searcher: &ShardSearcher, settings: &Settings) -> Result<Self::Response> {
        explain_document(searcher, &self.source, &self.id, self.now_millis, settings)
    }
}
