//! Executes one shard's items of a bulk request: parse, update the mapping, sequence, wait for
//! durability and for followers, refresh.
//!
//! Items apply in order. They are written in [runs](super::runs), and most bulks are a single run.

mod acknowledge;
mod admission;
mod responses;
mod run;

use super::failures::FailureLimit;
use super::followers::FollowerWait;
use super::retries::{self, Recalled};
use super::route::should_retry;
use super::runs::{RunQueue, repeated_documents};
use super::{DocumentAction, WriteResponse};
use crate::admin::block;
use crate::{RefreshPolicy, Services};
use admission::{require_in_sync_copies, wait_for_active_copies, wait_until_restored};
use std::collections::HashSet;
use std::sync::Arc;
use tandem_common::{Context, Error, PrimaryTerm, Result, SeqNo, planted};
use tandem_shard::{Attempt, Condition, IndexShard, WriteKind, WriteOperation};
use tandem_state::{ClusterState, IndexMetadata};

/// The documents of one shard.
#[derive(Clone)]
pub(super) struct ShardBulk {
    pub(super) index: Arc<IndexMetadata>,
    pub(super) shard: u32,
    pub(super) refresh: RefreshPolicy,
    /// The operation id of the item at position 0; the others follow.
    pub(super) first_operation_id: u64,
    /// The [number](Attempt::number) of this attempt.
    pub(super) attempt: u64,
    /// The client may not add fields to the mapping.
    pub(super) fixed_mapping: bool,
    /// The results of updates go through the pipelines of the index.
    pub(super) pipes_updates: bool,
    /// How many shard bulks the request has, this one included. The coordinating node holds all
    /// their responses at once.
    pub(super) shard_bulks: u32,
    /// (position in the request, document).
    pub(super) items: Vec<(usize, ShardItem)>,
}

/// A bulk item that has been routed to a shard.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ShardItem {
    pub(super) id: String,
    pub(super) generated: bool,
    pub(super) action: DocumentAction,
    pub(super) routing: Option<String>,
    pub(super) condition: Condition,
}

impl ShardItem {
    /// Converts an item that is no update.
    pub(super) fn into_operation(self, operation_id: u64) -> Result<WriteOperation> {
        let kind = match self.action {
            DocumentAction::Index { source } | DocumentAction::Create { source }
                if self.generated =>
            {
                WriteKind::IndexNew { source }
            }
            DocumentAction::Index { source } => WriteKind::Index { source },
            DocumentAction::Create { source } => WriteKind::Create { source },
            DocumentAction::Delete => WriteKind::Delete,
            DocumentAction::Update(_) => return Err(Error::internal("an update was not planned")),
        };
        Ok(WriteOperation {
            id: self.id,
            routing: self.routing,
            kind,
            condition: self.condition,
            operation_id,
        })
    }
}

/// The position of an item in the request, and its response or error.
pub(super) type Outcome = (usize, Result<WriteResponse>);

impl ShardBulk {
    pub(super) fn new(index: Arc<IndexMetadata>, shard: u32, refresh: RefreshPolicy) -> Self {
        Self {
            index,
            shard,
            refresh,
            first_operation_id: 0,
            attempt: Attempt::FIRST,
            fixed_mapping: false,
            pipes_updates: false,
            shard_bulks: 1,
            items: Vec::new(),
        }
    }

    /// Makes it a later attempt, unless it comes from a cluster that does not count them.
    pub(super) fn count_attempts(&mut self, count: u64) {
        if self.attempt != Attempt::UNCOUNTED.number {
            self.attempt = self.attempt.saturating_add(count);
        }
    }
}

/// Writes the items on the local primary. Returns one outcome per item, in any order.
pub(super) async fn execute(
    services: &Services,
    context: &Context,
    mut bulk: ShardBulk,
    wait_for: Option<&str>,
) -> Vec<Outcome> {
    let positions: Vec<usize> = bulk.items.iter().map(|(position, _)| *position).collect();
    let attempt = Attempt {
        batch: bulk.first_operation_id,
        number: bulk.attempt,
    };
    let refuse = |error: Error| {
        let error = if attempt.is_retry() {
            retries::before_recall(error)
        } else {
            error
        };
        positions
            .iter()
            .map(|position| (*position, Err(error.clone())))
            .collect()
    };

    if bulk.index.is_staged()
        && !bulk
            .items
            .iter()
            .all(|(_, item)| matches!(item.condition, Condition::Copied(_)))
    {
        // The sender has seen the switch of an online reindex before this node. A synchronous
        // follower must not confirm this write without the switch.
        let switched = |state: &ClusterState| {
            state
                .index_by_uuid(&bulk.index.uuid)
                .filter(|index| !index.is_staged())
                .cloned()
        };
        let Some(index) = services.cluster.wait_for(context, switched).await else {
            return refuse(Error::ShardNotReady {
                reason: "this node has not seen the switch of the index yet".to_owned(),
            });
        };
        bulk.index = index;
    }

    if let Err(error) = wait_until_restored(&services.cluster, context, &bulk).await {
        return refuse(error);
    }

    // A deposed node or cluster must not sequence anything.
    if let Err(error) = services.cluster.wait_for_lease(context).await {
        return refuse(error);
    }
    if let Err(error) = services
        .cluster
        .wait_for_lead(context, &bulk.index.name)
        .await
    {
        return refuse(error);
    }

    if let Err(error) = wait_for_active_copies(&services.cluster, context, &bulk, wait_for).await {
        return refuse(error);
    }
    let shard = match services
        .indices
        .primary_for_writes(context, &bulk.index, bulk.shard)
        .await
    {
        Ok(shard) => shard,
        Err(error) => return refuse(error),
    };

    // Refuse now if a required follower is disconnected, while the client can still be told that
    // nothing was written.
    let followers = FollowerWait::of_write(services, context, &shard);
    if let Some(followers) = &followers
        && let Err(error) = followers.admit().await
    {
        return refuse(error);
    }

    // A write block may have been added since the request was routed. The permit is held until the
    // outcomes are known. A retry still answers the items that were applied before the block.
    let permit = block::admit_write(&services.cluster, context, &shard).await;
    if let Err(error) = &permit
        && !attempt.is_retry()
    {
        return refuse(error.clone());
    }

    if let Err(error) = require_in_sync_copies(&shard, &bulk.index, bulk.shard) {
        return refuse(error);
    }

    let total_copies = 1 + bulk.index.number_of_replicas();
    let mut writer = Writer {
        services,
        context,
        primary_term: shard.primary_term().unwrap_or(PrimaryTerm(0)),
        shard,
        index: bulk.index,
        shard_number: bulk.shard,
        total_copies,
        attempt,
        first_operation_id: bulk.first_operation_id,
        fixed_mapping: bulk.fixed_mapping,
        pipes_updates: bulk.pipes_updates,
        shard_bulks: bulk.shard_bulks,
        repeated_ids: repeated_documents(&bulk.items),
        highest_written: SeqNo::NONE,
        highest_dependency: SeqNo::NONE,
        shown_bytes: 0,
        outcomes: Vec::with_capacity(bulk.items.len()),
    };

    // An item that an earlier attempt has applied gets its original result, and is not written
    // again.
    let mut items = bulk.items;
    if !attempt.is_first() {
        items = match Box::pin(writer.settle_earlier_attempts(items)).await {
            Ok(items) => items,
            Err(error) => return refuse(error),
        };
    }

    // The block refuses the items of a retry that no earlier attempt has applied.
    if let Err(error) = &permit {
        for (position, _) in items.drain(..) {
            writer.outcomes.push((position, Err(error.clone())));
        }
    }

    let mut queue = RunQueue::new(items);
    if bulk.pipes_updates {
        queue.forbid_repeats();
    }
    while let Some(run) = queue.next_run() {
        let settled_before = writer.outcomes.len();
        let unsettled = writer.write_run(run).await;
        queue.end_run(unsettled);

        // Later runs must not overtake an item that the coordinating node will send again.
        let mut errors = writer.outcomes[settled_before..]
            .iter()
            .filter_map(|(_, outcome)| outcome.as_ref().err());
        let transient_error = errors.find(|error| should_retry(error)).cloned();
        if let Some(error) = transient_error {
            for position in queue.abandon() {
                writer.outcomes.push((position, Err(error.clone())));
            }
        }
    }

    let mut outcomes = writer.finish(bulk.refresh, followers).await;
    let failures = FailureLimit::share(services, bulk.shard_bulks);
    for (_, outcome) in &mut outcomes {
        if let Err(error) = outcome {
            failures.admit_error(error);
        }
    }
    outcomes
}

/// The state of a shard bulk while it is written.
struct Writer<'a> {
    services: &'a Services,
    context: &'a Context,
    shard: Arc<IndexShard>,
    /// The term of `shard` when the write was admitted; zero if it had ceased to be the primary.
    primary_term: PrimaryTerm,
    index: Arc<IndexMetadata>,
    shard_number: u32,
    /// The primary and its configured replicas.
    total_copies: u32,
    attempt: Attempt,
    /// The operation id of the item at position 0; the others follow.
    first_operation_id: u64,
    fixed_mapping: bool,
    pipes_updates: bool,
    shard_bulks: u32,
    /// The ids of the documents with several items.
    repeated_ids: HashSet<String>,
    /// The highest operation that this or an earlier attempt has written. A refresh must reach it.
    highest_written: SeqNo,
    /// The highest operation that an outcome depends on: the write itself, an earlier one with the
    /// same operation id, or the one that caused a conflict or a noop.
    highest_dependency: SeqNo,
    /// The sources that updates return. The response holds them a second time.
    shown_bytes: u64,
    /// The outcomes so far. None may be acknowledged before [`Self::finish`].
    outcomes: Vec<Outcome>,
}

impl Writer<'_> {
    /// Answers the items that an earlier attempt has settled. Returns the others.
    async fn settle_earlier_attempts(
        &mut self,
        items: Vec<(usize, ShardItem)>,
    ) -> Result<Vec<(usize, ShardItem)>> {
        let recalled = retries::recall(
            &self.shard,
            self.attempt,
            self.first_operation_id,
            items,
            self.context.deadline,
        )
        .await?;
        self.may_acknowledge()?;

        let mut open = Vec::new();
        for (position, recalled) in recalled {
            match recalled {
                Recalled::Open(item) => open.push((position, item)),
                Recalled::Failed(error) => self.outcomes.push((position, Err(error))),
                Recalled::Applied { id, result, shown } => {
                    self.highest_written = self.highest_written.max(result.seq_no);
                    let response = self.response_of_write(id, result, shown);
                    self.outcomes.push((position, response));
                }
            }
        }

        planted!(ReplayAnsweredAlone, return Ok(open));
        self.highest_dependency = self.highest_dependency.max(self.highest_written);
        Ok(open)
    }
}
