//! Parses the documents of a run on their primary, with the dynamic mapping updates that they need.

use super::permissions;
use crate::Services;
use crate::admin::put_mapping;
use serde_json::Value;
use std::collections::BTreeSet;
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
/// The maximum rounds of dynamic mapping updates before a document fails. Concurrent mapping
/// changes can require several.
const MAPPING_ROUNDS_MAX: usize = 8;

/// Parses documents in order, each under the mapping that the ones before it have left.
pub(super) struct RunParser<'a> {
    pub(super) services: &'a Services,
    pub(super) context: &'a Context,
    pub(super) shard: &'a Arc<IndexShard>,
    pub(super) index: &'a IndexMetadata,
    /// Whether the user may not add fields.
    pub(super) fixed_mapping: bool,
}

impl RunParser<'_> {
    /// Returns the outcomes in order. They end at a failed operation whose id is among
    /// `predecessors`, so that what was computed from it adds no field to the mapping.
    pub(super) async fn parse_all(
        &self,
        operations: Vec<WriteOperation>,
        predecessors: BTreeSet<u64>,
    ) -> Vec<Result<ParsedOperation>> {
        let count = operations.len();
        let limits = self.services.background_limits();
        let mut run = ParseProgress {
            pending: operations.into_iter(),
            predecessors,
            parsed: Vec::with_capacity(count),
        };
        let mut refused_updates = Vec::new();

        loop {
            let unmapped = if run.is_small() {
                run.parse_mapped(self.shard, limits)
            } else {
                let shard = Arc::clone(self.shard);
                match blocking::run(move || Ok((run.parse_mapped(&shard, limits), run))).await {
                    Ok((unmapped, advanced)) => {
                        run = advanced;
                        unmapped
                    }
                    Err(error) => return (0..count).map(|_| Err(error.clone())).collect(),
                }
            };

            let Some((operation_id, operation)) = unmapped else {
                break;
            };
            let outcome = Box::pin(self.map_fields(operation, &mut refused_updates)).await;
            run.record(operation_id, outcome);
        }

        check_percolator_fields(&self.services.cluster, self.shard, self.index, run.parsed).await
    }

    /// Commits the dynamic mapping update of a document, and parses it again. An update that was
    /// `refused` is not submitted twice.
    async fn map_fields(
        &self,
        mut operation: ParsedOperation,
        refused: &mut Vec<(Value, Error)>,
    ) -> Result<ParsedOperation> {
        if self.fixed_mapping {
            return Err(permissions::mapping_refusal());
        }

        for _ in 0..=MAPPING_ROUNDS_MAX {
            let Some(update) = operation.dynamic_update() else {
                return Ok(operation);
            };
            if let Some((_, error)) = refused.iter().find(|(body, _)| body == update) {
                return Err(error.clone());
            }

            // If another request has mapped some of the fields meanwhile, the rest is a new update,
            // which may succeed.
            if let Err(error) =
                put_mapping::add_fields(self.services, self.context, self.index, update).await
            {
                refused.push((update.clone(), error));
            }

            put_mapping::apply_to_shard(&self.services.cluster.state(), self.shard);
            operation = parse(
                self.shard,
                operation.into_operation(),
                self.services.background_limits(),
            )?;
        }
        Err(Error::Timeout {
            reason: "the mapping was changed too often while the document was parsed".into(),
        })
    }
}

struct ParseProgress {
    pending: std::vec::IntoIter<WriteOperation>,
    predecessors: BTreeSet<u64>,
    parsed: Vec<Result<ParsedOperation>>,
}

impl ParseProgress {
    /// Whether the rest is parsed without the blocking pool.
    fn is_small(&self) -> bool {
        let is_small = |operation: &WriteOperation| match &operation.kind {
            WriteKind::Index { source }
            | WriteKind::Create { source }
            | WriteKind::IndexNew { source } => source.len() <= PARSE_INLINE_BYTES_MAX,
            WriteKind::Delete => true,
        };
        self.pending.len() <= PARSE_INLINE_MAX && self.pending.as_slice().iter().all(is_small)
    }

    /// Parses up to the first document that has new fields, and returns that one with its operation
    /// id.
    fn parse_mapped(
        &mut self,
        shard: &IndexShard,
        limits: Limits,
    ) -> Option<(u64, ParsedOperation)> {
        loop {
            let operation = self.pending.next()?;
            let operation_id = operation.operation_id;
            match parse(shard, operation, limits) {
                Ok(parsed) if parsed.dynamic_update().is_some() => {
                    return Some((operation_id, parsed));
                }
                outcome => self.record(operation_id, outcome),
            }
        }
    }

    fn record(&mut self, operation_id: u64, outcome: Result<ParsedOperation>) {
        if outcome.is_err() && self.predecessors.contains(&operation_id) {
            self.pending = Vec::new().into_iter();
        }
        self.parsed.push(outcome);
    }
}

/// Fails the operations whose stored queries are invalid.
async fn check_percolator_fields(
    cluster: &ClusterService,
    shard: &Arc<IndexShard>,
    index: &IndexMetadata,
    mut parsed: Vec<Result<ParsedOperation>>,
) -> Vec<Result<ParsedOperation>> {
    if shard
        .mapping()
        .leaves()
        .iter()
        .all(|leaf| leaf.field_type != FieldType::Percolator)
    {
        return parsed;
    }

    let count = parsed.len();
    let shard = Arc::clone(shard);
    let settings = index.settings.clone();
    let scripts = Arc::clone(&cluster.state().scripts);
    let check = move || {
        let queries =
            StoredQueryCheck::new(&shard.searcher(), shard.mapping(), &settings, &scripts)?;
        for operation in &mut parsed {
            if let Some(Err(error)) = operation
                .as_ref()
                .ok()
                .and_then(ParsedOperation::document)
                .map(|document| queries.check(document))
            {
                *operation = Err(error);
            }
        }
        Ok(parsed)
    };

    let checked = blocking::run_stoppable(blocking::Lane::Short, check).await;
    checked.unwrap_or_else(|error| (0..count).map(|_| Err(error.clone())).collect())
}

/// Parses a document within the budget of its request, or within `limits` if it comes from a
/// background task. This is the last step at which a write can be refused for its memory: no copy
/// has it yet.
fn parse(shard: &IndexShard, operation: WriteOperation, limits: Limits) -> Result<ParsedOperation> {
    let guarded = || budget::guarded(|| shard.parse(operation));
    if budget::limits().is_some() {
        guarded()
    } else {
        Budget::new(limits).enter(guarded)
    }
}
