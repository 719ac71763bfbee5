//! The reads that precede sequencing: the stored versions of documents, and the original results of
//! retried operations.
//!
//! They run without the lock of the write path, so the sequencer validates them under it.

use super::attempts::Attempt;
use super::conditions::Present;
use super::operation_ids::Sequenced;
use crate::operation::{ParsedOperation, WriteResult};
use crate::{Inner, Role};
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::{Result, SeqNo, blocking};

/// The original results of the retried operations of a batch, by operation id.
pub(super) type Replays = HashMap<u64, Option<WriteResult>>;

/// The results of id lookups in one searcher.
pub(super) struct Lookups {
    pub(super) checkpoint: SeqNo,
    pub(super) found: HashMap<String, Present>,
}

impl Inner {
    pub(super) async fn look_up(
        self: &Arc<Self>,
        operations: &[ParsedOperation],
    ) -> Result<Lookups> {
        // Load the searcher before reading the version map, so that entries pruned later are
        // detected by their newer checkpoint.
        let searcher = self.searcher.load_full();
        let ids = self.ids_to_look_up(operations);
        let checkpoint = searcher.checkpoint;
        if ids.is_empty() {
            return Ok(Lookups {
                checkpoint,
                found: HashMap::new(),
            });
        }

        self.count_id_lookups(ids.len());
        blocking::run(move || {
            let present = searcher.find_all(&ids)?.into_iter().map(Present::from);
            Ok(Lookups {
                checkpoint,
                found: ids.into_iter().zip(present).collect(),
            })
        })
        .await
    }

    /// Returns the ids that must be looked up in the index. Returns none if the index is empty.
    fn ids_to_look_up(&self, operations: &[ParsedOperation]) -> Vec<String> {
        if self.searcher.load().searcher.num_docs() == 0 {
            return Vec::new();
        }

        let sequencer = self.sequencer.lock();
        let unknown = |operation: &&ParsedOperation| {
            !sequencer.is_new(operation) && sequencer.versions.get(operation.id()).is_none()
        };
        operations
            .iter()
            .filter(unknown)
            .map(|operation| operation.id().to_owned())
            .collect()
    }

    /// Reads the original results of retried operations, by operation id. An id that only collides
    /// with that of another operation maps to `None`.
    pub(super) async fn find_replays(
        self: &Arc<Self>,
        operations: &[ParsedOperation],
        attempt: Attempt,
    ) -> Result<Replays> {
        let mut replays = Replays::new();
        let mut known: Vec<(u64, String, Sequenced)> = Vec::new();
        {
            let sequencer = self.sequencer.lock();
            for operation in operations {
                let operation_id = operation.operation.operation_id;
                let Some(sequenced) = sequencer.operation_ids.get(operation_id) else {
                    continue;
                };
                // A retry that had reached this primary would have fenced the first attempt, so the
                // operation is of another request.
                if attempt.is_first() && sequencer.role == Role::Primary(sequenced.op_term) {
                    replays.insert(operation_id, None);
                } else {
                    known.push((operation_id, operation.id().to_owned(), sequenced));
                }
            }
        }
        if known.is_empty() {
            return Ok(replays);
        }

        let owned = self.clone();
        blocking::run(move || {
            for (operation_id, id, sequenced) in known {
                let first = owned.read_sequenced(operation_id, &id, sequenced)?;
                replays.insert(
                    operation_id,
                    first.map(|first| sequenced.result(first.version)),
                );
            }
            Ok(replays)
        })
        .await
    }
}
