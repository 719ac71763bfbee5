//! `indices:admin/validate/query`: builds a query on the shards without running it.

use super::shard_read::{self, ShardRead};
use super::{lookups, permission, shards};
use crate::{Services, ShardsHeader};
use serde::{Deserialize, Serialize};
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, Settings, budget};
use tandem_index::searcher::ShardSearcher;
use tandem_query::{SearchSource, describe_query};
use tandem_security::access;
use tandem_state::resolve::IndexNames;

/// A request to validate a query.
#[derive(Clone, Debug)]
pub struct ValidateRequest {
    /// The indices.
    pub indices: IndexNames,
    /// Only `query` is used.
    pub source: SearchSource,
    /// Whether to ask all shards instead of one of each index.
    pub all_shards: bool,
}

/// The results of a validation.
#[derive(Clone, Debug, Default)]
pub struct ValidateResponse {
    /// The shards asked.
    pub shards: ShardsHeader,
    /// One for each shard that responded.
    pub validations: Vec<Validation>,
}

/// The result of a validation on one shard.
#[derive(Clone, Debug)]
pub struct Validation {
    /// The index and shard number; `None` if the query failed before it reached a shard.
    pub shard: Option<(String, u32)>,
    /// The description of the query, or why it is invalid.
    pub outcome: Result<String>,
}

/// Validates a query.
///
/// # Errors
/// No such index. An invalid query is not an error.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    mut request: ValidateRequest,
) -> Result<ValidateResponse> {
    request.indices = access::cut(
        &services.access,
        context,
        &[Validate::ACTION],
        &request.indices,
    )?;
    let mut response = ValidateResponse::default();
    match lookups::resolve(services, context, &request.indices, &mut request.source).await {
        Ok(()) => {}
        Err(error @ (Error::IndexNotFound { .. } | Error::IndexNotFoundForWrite { .. })) => {
            return Err(error);
        }
        Err(error) if permission::is_refusal(&error) => return Err(error),
        Err(error) => {
            return Ok(ValidateResponse {
                validations: vec![Validation {
                    shard: None,
                    outcome: Err(error),
                }],
                ..response
            });
        }
    }
    let mut targets = shards::targets(services, &request.indices, &request.source, None)?;
    if !request.all_shards {
        targets.sort_by(|a, b| a.index.name.cmp(&b.index.name));
        targets.dedup_by(|a, b| a.index.name == b.index.name);
    }
    let now_millis = clock::wall_millis();
    let running = targets.into_iter().map(|target| async move {
        budget::tick();
        let read = Validate {
            source: SearchSource::clone(&target.source),
            now_millis,
        };
        let answer = shard_read::execute(
            services,
            context,
            (&target.index, target.shard),
            None,
            &read,
        )
        .await;
        (target.index.name.clone(), target.shard, answer)
    });
    for (index, shard, answer) in tandem_common::join_all(running).await {
        response.shards.total += 1;
        match answer {
            Ok(outcome) => {
                response.shards.successful += 1;
                response.validations.push(Validation {
                    shard: Some((index, shard)),
                    outcome,
                });
            }
            Err(error) => {
                response.shards.failed += 1;
                response.shards.failures.push(shards::failure(
                    &services.cluster,
                    index,
                    shard,
                    error,
                ));
            }
        }
    }
    Ok(response)
}

#[derive(Serialize, Deserialize)]
pub(super) struct Validate {
    source: SearchSource,
    now_millis: i64,
}

impl ShardRead for Validate {
    const NAME: &'static str = "_validate/query";
    const ACTION: &'static str = "indices:admin/validate/query";
    type Response = Result<String>;

    fn run(self, searcher: &ShardSearcher, settings: &Settings) -> Result<Self::Response> {
        Ok(describe_query(
            searcher,
            &self.source,
            self.now_millis,
            settings,
        ))
    }
}
