//! Parses the documents of a run on their primary, with the dynamic mapping updates that they need.

use crate::Services;
use crate::admin::put_mapping;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::budget::{self, Budget, Limits};
use tandem_common::{Context, Error, Result, blocking};
use tandem_mapping::FieldType;
use tandem_query::query::StoredQueryCheck;
use tandem_shard::{IndexShard, ParsedOperation, WriteKind, WriteOperation};
use tandem_state::IndexMetadata;

/// Runs with more documents than this are parsed on the blocking pool.
const PARSE_INLINE_MAX: usize = 8;
/// So are runs with a document of more bytes than this.
const PARSE_INLINE_BYTES_MAX: usize = 256 << 10;
/// The maximum rounds of dynamic mapping updates before a document fails. Concurrent mapping changes can require several.
const MAPPING_ROUNDS_MAX: usize = 8;

/// For each document that has new fields, commits a dynamic mapping update and parses the document again.
pub(super) async fn map_fields(
    services: &Services,
    context: &Context,
    shard: &Arc<IndexShard>,
    index: &IndexMetadata,
    mut parsed: Vec<Result<ParsedOperation>>,
) -> Vec<Result<ParsedOperation>> {
    for _ in 0..MAPPING_ROUNDS_MAX {
        let mut again = Vec::new();
        let mut bodies: Vec<serde_json::Value> = Vec::new();
        for (position, outcome) in parsed.iter().enumerate() {
            if let Some(update) = outcome.as_ref().ok().and_then(ParsedOperation::dynamic_update) {
                again.push(position);
                if !bodies.contains(update) {
                    bodies.push(update.clone());
                }
            }
        }
        if again.is_empty() {
            break;
        }
        let added = add_fields(services, context, shard, index, bodies).await;
        for position in again {
            let slot = &mut parsed[position];
            let Ok(operation) = std::mem::replace(slot, Err(Error::internal("taken"))) else { continue };
            let refused = operation.dynamic_update().and_then(|update| added.iter().find(|(body, _)| body == update));
            let parsed_again = parse(shard, operation.into_operation(), services.background_limits());
            *slot = match (refused, parsed_again) {
                // If another document has mapped some of the fields meanwhile, the rest is a new update, which may succeed.
                (Some((body, error)), Ok(still)) if still.dynamic_update() == Some(body) => Err(error.clone()),
                (_, parsed_again) => parsed_again,
            };
        }
    }
    check_percolator_fields(&services.cluster, shard, index, parsed)
        .await
        .into_iter()
        .map(|outcome| match outcome {
            Ok(operation) if operation.dynamic_update().is_some() => {
                Err(Error::Timeout { reason: "the mapping was changed too often while the document was parsed".into() })
            }
            other => other,
        })
        .collect()
}

/// Fails the operations whose stored queries are invalid.
async fn check_percolator_fields(
    cluster: &ClusterService,
    shard: &Arc<IndexShard>,
    index: &IndexMetadata,
    mut parsed: Vec<Result<ParsedOperation>>,
) -> Vec<Result<ParsedOperation>> {
    if shard.mapping().leaves().iter().all(|leaf| leaf.field_type != FieldType::Percolator) {
        return parsed;
    }
    let (count, shard, settings) = (parsed.len(), Arc::clone(shard), index.settings.clone());
    let scripts = Arc::clone(&cluster.state().scripts);
    let check = move || {
        let queries = StoredQueryCheck::new(&shard.searcher(), shard.mapping(), &settings, &scripts)?;
        for operation in &mut parsed {
            if let Some(Err(error)) = operation.as_ref().ok().and_then(ParsedOperation::document).map(|document| queries.check(document)) {
                *operation = Err(error);
            }
        }
        Ok(parsed)
    };
    let checked = blocking::run_stoppable(blocking::Lane::Short, check).await;
    checked.unwrap_or_else(|error| (0..count).map(|_| Err(error.clone())).collect())
}

/// Parses a document within the budget of its request, or within `limits` if it comes from a background task. This is the last step at which
/// a write can be refused for its memory: no copy has it yet.
fn parse(shard: &IndexShard, operation: WriteOperation, limits: Limits) -> Result<ParsedOperation> {
    let guarded = || budget::guarded(|| shard.parse(operation));
    if budget::limits().is_some() { guarded() } else { Budget::new(limits).enter(guarded) }
}

/// Parses the operations in order. `predecessors` maps operation ids. What was computed from a refused document is not parsed, so that it
/// adds no field to the mapping.
fn parse_each(
    shard: &IndexShard,
    operations: Vec<WriteOperation>,
    predecessors: &BTreeMap<u64, u64>,
    limits: Limits,
) -> Vec<Result<ParsedOperation>> {
    let mut refused: BTreeSet<u64> = BTreeSet::new();
    let parse_next = |operation: WriteOperation| {
        let operation_id = operation.operation_id;
        let is_void = predecessors.get(&operation_id).is_some_and(|predecessor| refused.contains(predecessor));
        let parsed = if is_void { Err(Error::internal("the write before it was refused")) } else { parse(shard, operation, limits) };
        if parsed.is_err() {
            refused.insert(operation_id);
        }
        parsed
    };
    operations.into_iter().map(parse_next).collect()
}

pub(super) async fn parse_all(
    shard: &Arc<IndexShard>,
    operations: Vec<WriteOperation>,
    predecessors: BTreeMap<u64, u64>,
    limits: Limits,
) -> Vec<Result<ParsedOperation>> {
    let is_small = |operation: &WriteOperation| match &operation.kind {
        WriteKind::Index { source } | WriteKind::Create { source } | WriteKind::IndexNew { source } => {
            source.len() <= PARSE_INLINE_BYTES_MAX
        }
        WriteKind::Delete => true,
    };
    if operations.len() <= PARSE_INLINE_MAX && operations.iter().all(is_small) {
        return parse_each(shard, operations, &predecessors, limits);
    }
    let count = operations.len();
    let worker = Arc::clone(shard);
    let parsed = blocking::run(move || Ok(parse_each(&worker, operations, &predecessors, limits))).await;
    parsed.unwrap_or_else(|error| (0..count).map(|_| Err(error.clone())).collect())
}

/// Submits dynamic mapping updates. Returns the rejected ones with their errors.
async fn add_fields(
    services: &Services,
    context: &Context,
    shard: &IndexShard,
    index: &IndexMetadata,
    bodies: Vec<serde_json::Value>,
) -> Vec<(serde_json::Value, Error)> {
    let mut refused = Vec::new();
    for body in bodies {
        if let Err(error) = put_mapping::add_fields(services, context, index, &body).await {
            refused.push((body, error));
        }
    }
    put_mapping::apply_to_shard(&services.cluster.state(), shard);
    refused
}
