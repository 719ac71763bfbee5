//! Writes one [run](crate::write::runs) of a shard bulk: plans its updates, sequences its writes,
//! and settles each item or leaves it to the next run.

use super::Writer;
use super::acknowledge::reveals_documents;
use crate::admin::put_mapping;
use crate::monitor::slow_log::SlowWrites;
use crate::write::chains::{ChainPlanner, Link};
use crate::write::parsing::RunParser;
use crate::write::route::should_retry;
use crate::write::runs::{PendingItem, Run};
use crate::write::update::{Planned, ShownSource};
use crate::write::update_script::UpdateScripts;
use crate::write::{ANY_VERSION, DocumentAction, WriteResponse, pipelines};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use tandem_common::{Error, Result, budget, planted};
use tandem_shard::{WriteKind, WriteOperation};

/// An item that is ready to be sequenced.
struct Ready {
    operation: WriteOperation,
    in_flight: InFlight,
}

/// The state kept for an item while it is written.
struct InFlight {
    position: usize,
    /// The item, if it may have to return to the queue.
    pending: Option<Box<PendingItem>>,
    shown: Option<Box<ShownSource>>,
}

/// How far the plans of a run hold.
#[derive(Default)]
struct RunProgress {
    /// The expected versions of the predecessors, by position.
    expected: BTreeMap<usize, i64>,
    /// The results of the predecessors, by position.
    accepted: BTreeMap<usize, tandem_shard::WriteResult>,
    /// The first position that is left to the next run, because a chain has broken.
    end: Option<usize>,
    /// The error of the whole write.
    failure: Option<Error>,
    /// The items for the next run.
    unsettled: Vec<PendingItem>,
}

impl RunProgress {
    fn includes(&self, position: usize) -> bool {
        self.end.is_none_or(|end| position < end)
    }

    fn end_before(&mut self, position: usize) {
        if self.includes(position) {
            self.end = Some(position);
        }
    }

    /// Ends the run after an item that was not written as planned, if later ones depend on it.
    fn end_after_unexpected(&mut self, position: usize) {
        if self.expected.contains_key(&position) {
            self.end_before(position + 1);
        }
    }
}

impl Writer<'_> {
    /// Writes one run. Returns the updates to retry after a version conflict, and the items after
    /// the break of a chain.
    pub(super) async fn write_run(&mut self, run: Run) -> Vec<PendingItem> {
        let may_break = run.chains.iter().any(|chain| chain.len() > 1);
        let mut ready = Vec::with_capacity(run.plain.len() + run.chains.len());
        for PendingItem {
            position,
            item,
            conflicts,
        } in run.plain
        {
            // If a chain breaks, the items after it return to the queue, so a copy of each is kept.
            let pending = may_break.then(|| {
                Box::new(PendingItem {
                    position,
                    item: item.clone(),
                    conflicts,
                })
            });
            match item.into_operation(self.operation_id(position)) {
                Ok(operation) => ready.push(Ready {
                    operation,
                    in_flight: InFlight {
                        position,
                        pending,
                        shown: None,
                    },
                }),
                Err(error) => self.outcomes.push((position, Err(error))),
            }
        }

        let mut progress = RunProgress::default();
        let unwritten = if run.chains.is_empty() {
            Vec::new()
        } else {
            Box::pin(self.plan_chains(run.chains, &mut ready, &mut progress)).await
        };

        // Sequenced in the order of the request.
        ready.sort_by_key(|ready| ready.in_flight.position);
        self.write(ready, &mut progress).await;

        // Noops and errors are settled after the write, because they may depend on the result of an
        // earlier item of their chain.
        for link in unwritten {
            self.settle_unwritten(link, &mut progress);
        }
        progress.unsettled
    }

    /// An item keeps its operation id in a later run, because its earlier attempts were rejected.
    fn operation_id(&self, position: usize) -> u64 {
        self.first_operation_id.saturating_add(position as u64)
    }

    /// Adds the writes of the chains to `ready`, and returns their other items.
    async fn plan_chains(
        &mut self,
        chains: Vec<Vec<PendingItem>>,
        ready: &mut Vec<Ready>,
        progress: &mut RunProgress,
    ) -> Vec<Link> {
        let planner = ChainPlanner {
            index: Arc::clone(&self.index),
            shard: self.shard_number,
            scripts: UpdateScripts::new(self.services.cluster.state(), self.context.deadline),
            chained_bytes: AtomicUsize::new(0),
        };
        let links = planner
            .plan(&self.shard, chains, self.context.deadline)
            .await;
        progress.expected = links
            .iter()
            .filter_map(|link| link.predecessor)
            .map(|write| (write.position, write.version))
            .collect();

        let settled_before = self.outcomes.len();
        let mut unwritten = Vec::new();
        for Link {
            pending,
            predecessor,
            planned,
        } in links
        {
            let planned = match planned {
                Some(Ok(planned)) => Some(self.require_room_to_show(&planned).map(|()| planned)),
                other => other,
            };
            let Some(Ok(Planned::Write {
                mut kind,
                condition,
                routing,
                mut shown,
            })) = planned
            else {
                if planned.is_none() {
                    progress.end_before(pending.position);
                }
                progress.end_after_unexpected(pending.position);
                unwritten.push(Link {
                    pending,
                    predecessor,
                    planned,
                });
                continue;
            };

            let position = pending.position;
            let id = pending.item.id.clone();
            let is_piped =
                self.pipes_updates && matches!(pending.item.action, DocumentAction::Update(_));
            if is_piped
                && let WriteKind::Index { source } | WriteKind::Create { source } = &mut kind
            {
                match pipelines::of_update(
                    self.services,
                    &self.index,
                    &id,
                    routing.clone(),
                    source.clone(),
                )
                .await
                {
                    Ok(Some(piped)) => {
                        if let Some(shown) = &mut shown {
                            self.shown_bytes =
                                self.shown_bytes + piped.len() as u64 - shown.source.len() as u64;
                            shown.source.clone_from(&piped);
                        }
                        *source = piped;
                    }
                    other => {
                        let outcome = other.map(|_| {
                            WriteResponse::dropped(&self.index.name, Some(&id), ANY_VERSION)
                        });
                        self.outcomes.push((position, outcome));
                        continue;
                    }
                }
            }

            let operation = WriteOperation {
                id,
                routing,
                kind,
                condition,
                operation_id: self.operation_id(position),
            };
            ready.push(Ready {
                operation,
                in_flight: InFlight {
                    position,
                    pending: Some(Box::new(pending)),
                    shown: shown.map(Box::new),
                },
            });
        }

        // A noop or an error depends on the documents that were read, so a synchronous follower
        // must confirm those too.
        if !unwritten.is_empty() || self.outcomes.len() > settled_before {
            self.highest_dependency = self.highest_dependency.max(self.shard.max_seq_no());
        }
        unwritten
    }

    /// Records the noop or the error of an item of a chain, unless the run ended before it.
    fn settle_unwritten(
        &mut self,
        Link {
            pending,
            predecessor,
            planned,
        }: Link,
        progress: &mut RunProgress,
    ) {
        let is_included = progress.includes(pending.position);
        let outcome = match (planned, &progress.failure) {
            // Later items of the chain may have been written, so this one cannot be applied after
            // them.
            (_, Some(error)) if is_included && predecessor.is_some() => Err(error.clone()),
            (Some(Ok(Planned::Noop { mut found, shown })), _) if is_included => {
                let written = predecessor
                    .and_then(|predecessor| progress.accepted.get(&predecessor.position));
                if let Some(written) = written.filter(|written| written.version == found.version) {
                    found.seq_no = written.seq_no;
                    found.primary_term = written.op_term;
                }
                Ok(self.response_of_noop(&pending.item, found, shown))
            }
            (Some(Err(error)), _) if is_included => Err(error),
            (planned, _) => {
                if let Some(Ok(Planned::Noop {
                    shown: Some(source),
                    ..
                })) = planned
                {
                    self.shown_bytes -= source.len() as u64;
                }
                progress.unsettled.push(pending);
                return;
            }
        };

        self.outcomes.push((pending.position, outcome));
    }

    /// Refuses an update whose source would not fit into the response, while that is still
    /// possible.
    fn require_room_to_show(&mut self, planned: &Planned) -> Result<()> {
        let (Planned::Noop {
            shown: Some(source),
            ..
        }
        | Planned::Write {
            shown: Some(ShownSource { source, .. }),
            ..
        }) = planned
        else {
            return Ok(());
        };
        let bytes = self.shown_bytes + source.len() as u64;

        // The other shard bulks may return as much, and the response copies it all. Only this one's
        // sources are on this account for sure.
        let copies = if self.shown_bytes == 0 {
            1
        } else {
            2 * u64::from(self.shard_bulks) - 1
        };
        budget::require(copies.saturating_mul(bytes))?;
        self.shown_bytes = bytes;
        Ok(())
    }

    /// Writes the items and records their outcomes.
    async fn write(&mut self, ready: Vec<Ready>, progress: &mut RunProgress) {
        // Items beyond the end of the run are not written. They stay in `items`, to return to the
        // queue below.
        let mut items = Vec::with_capacity(ready.len());
        let mut operations = Vec::with_capacity(ready.len());
        for Ready {
            operation,
            in_flight,
        } in ready
        {
            if progress.includes(in_flight.position) {
                operations.push(operation);
            }
            items.push(in_flight);
        }

        let slow = SlowWrites::begin(&self.index, self.shard_number, &operations);
        let _running = self.shard.running_writes(&operations);
        put_mapping::apply_to_shard(&self.services.cluster.state(), &self.shard);
        let parser = RunParser {
            services: self.services,
            context: self.context,
            shard: &self.shard,
            index: &self.index,
            fixed_mapping: self.fixed_mapping,
        };

        let predecessors: BTreeSet<u64> = progress
            .expected
            .keys()
            .map(|position| self.operation_id(*position))
            .collect();
        let parsed = parser.parse_all(operations, predecessors).await;

        // `ids` gets an entry for each item that the run includes, `sequenced` only for those that
        // go to the shard.
        let mut sequenced = Vec::with_capacity(parsed.len());
        let mut ids: Vec<Result<String>> = Vec::with_capacity(parsed.len());
        let mut transient_error: Option<Error> = None;
        for (parsed, item) in parsed.into_iter().zip(&items) {
            match parsed {
                _ if !progress.includes(item.position) => break,
                Ok(parsed) => {
                    // The item that will be sent again may be an earlier one of this document,
                    // which would then undo this one.
                    if let Some(error) = &transient_error
                        && self.repeated_ids.contains(parsed.id())
                    {
                        progress.end_after_unexpected(item.position);
                        ids.push(Err(error.clone()));
                        continue;
                    }

                    ids.push(Ok(parsed.id().to_owned()));
                    sequenced
                        .push(parsed.expecting(progress.expected.get(&item.position).copied()));
                }
                Err(error) => {
                    if should_retry(&error) {
                        transient_error = Some(error.clone());
                    }
                    progress.end_after_unexpected(item.position);
                    ids.push(Err(error));
                }
            }
        }

        let mut results = Vec::new();
        if !sequenced.is_empty() {
            let written = self
                .shard
                .write_as(self.attempt, sequenced, self.context.deadline)
                .await;
            if let Some(slow) = slow {
                slow.end();
            }
            // Check the node lease and the in-sync copies again after the write, before
            // acknowledging it.
            match written.and_then(|written| self.may_acknowledge().map(|()| written)) {
                Ok(written) => results = written,
                Err(error) => progress.failure = Some(error),
            }
        }

        // The results are in the order of the items that were sequenced, and end early if a chain
        // broke.
        let mut ids = ids.into_iter();
        let mut results = results.into_iter();
        for item in items {
            let position = item.position;
            let id = if progress.includes(position) {
                ids.next()
            } else {
                None
            };
            match (id, &progress.failure) {
                (None, _) => self.requeue(item, progress),
                (Some(Err(error)), _) => self.outcomes.push((position, Err(error))),
                (Some(Ok(_)), Some(error)) => self.outcomes.push((position, Err(error.clone()))),
                (Some(Ok(id)), None) => match results.next() {
                    Some(Ok(result)) => {
                        self.highest_dependency = self.highest_dependency.max(result.seq_no);
                        self.settle_accepted(item, id, result, progress);
                    }
                    Some(Err(error)) => self.settle_refused(item, error, progress),
                    None => {
                        progress.end_before(position);
                        self.requeue(item, progress);
                    }
                },
            }
        }
    }

    /// Leaves an item to the next run.
    fn requeue(&mut self, item: InFlight, progress: &mut RunProgress) {
        self.shown_bytes -= item.shown.map_or(0, |shown| shown.source.len() as u64);
        match item.pending {
            Some(pending) => progress.unsettled.push(*pending),
            None => self.outcomes.push((
                item.position,
                Err(Error::internal("a run without chains ended early")),
            )),
        }
    }

    /// Records the result of a write. If it has not got the expected version, the plans that depend
    /// on it are void.
    fn settle_accepted(
        &mut self,
        item: InFlight,
        id: String,
        result: tandem_shard::WriteResult,
        progress: &mut RunProgress,
    ) {
        self.highest_written = self.highest_written.max(result.seq_no);
        if progress.expected.get(&item.position) == Some(&result.version) {
            progress.accepted.insert(item.position, result);
        } else {
            progress.end_after_unexpected(item.position);
        }

        let response = self.response_of_write(id, result, item.shown.map(|shown| *shown));
        self.outcomes.push((item.position, response));
    }

    /// Records the error of a write, unless it gets another attempt.
    fn settle_refused(&mut self, mut item: InFlight, error: Error, progress: &mut RunProgress) {
        let position = item.position;
        progress.end_after_unexpected(position);
        if let Some(pending) = &mut item.pending
            && matches!(error, Error::VersionConflict { .. })
            && pending.may_retry()
        {
            pending.conflicts += 1;
            self.requeue(item, progress);
            return;
        }

        let mut must_be_confirmed = reveals_documents(&error);
        planted!(ConflictNotConfirmed, must_be_confirmed = false);
        if must_be_confirmed {
            self.highest_dependency = self.highest_dependency.max(self.shard.max_seq_no());
        }
        self.outcomes.push((position, Err(error)));
    }
}
