//! Executes one shard's items of a bulk request: parse, update the mapping, sequence, wait for durability and
//! for followers, refresh.
//!
//! Items apply in order. They are written in [runs](super::runs), and most bulks are a single run.

use super::chains::{ChainPlanner, Link};
use super::failures::FailureLimit;
use super::followers::FollowerWait;
use super::parsing::RunParser;
use super::retries::{self, Recalled};
use super::route::should_retry;
use super::runs::{PendingItem, Run, RunQueue, repeated_documents};
use super::update::Planned;
use super::update_script::UpdateScripts;
use super::{ANY_VERSION, DocumentAction, WriteResponse, WriteResult, pipelines, refresh};
use crate::admin::{block, put_mapping};
use crate::monitor::slow_log::SlowWrites;
use crate::read::get::{FoundDocument, GetResponse};
use crate::{RefreshPolicy, Services, ShardsHeader};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{MIN_IN_SYNC_COPIES, WAIT_FOR_ACTIVE_SHARDS};
use tandem_common::{Context, Error, PrimaryTerm, Result, SeqNo, budget, log, planted, units};
use tandem_query::SourceFilter;
use tandem_shard::{Attempt, Condition, IndexShard, WriteKind, WriteOperation, WriteOutcome};
use tandem_state::{ClusterState, IndexMetadata, IndexOrigin, IndexState, resolve};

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
    /// How many shard bulks the request has, this one included. The coordinating node holds all their responses at once.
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
            DocumentAction::Index { source } | DocumentAction::Create { source } if self.generated => WriteKind::IndexNew { source },
            DocumentAction::Index { source } => WriteKind::Index { source },
            DocumentAction::Create { source } => WriteKind::Create { source },
            DocumentAction::Delete => WriteKind::Delete,
            DocumentAction::Update(_) => return Err(Error::internal("an update was not planned")),
        };
        Ok(WriteOperation { id: self.id, routing: self.routing, kind, condition: self.condition, operation_id })
    }
}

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
pub(super) async fn execute(services: &Services, context: &Context, mut bulk: ShardBulk, wait_for: Option<&str>) -> Vec<Outcome> {
    let positions: Vec<usize> = bulk.items.iter().map(|(position, _)| *position).collect();
    let attempt = Attempt { batch: bulk.first_operation_id, number: bulk.attempt };
    let refuse = |error: Error| {
        let error = if attempt.is_retry() { retries::before_recall(error) } else { error };
        positions.iter().map(|position| (*position, Err(error.clone()))).collect()
    };

    if bulk.index.is_staged() && !bulk.items.iter().all(|(_, item)| matches!(item.condition, Condition::Copied(_))) {
        // The sender has seen the switch of an online reindex before this node. A synchronous follower must not confirm this write without
        // the switch.
        let switched = |state: &ClusterState| state.index_by_uuid(&bulk.index.uuid).filter(|index| !index.is_staged()).cloned();
        let Some(index) = services.cluster.wait_for(context, switched).await else {
            return refuse(Error::ShardNotReady { reason: "this node has not seen the switch of the index yet".to_owned() });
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
    if let Err(error) = services.cluster.wait_for_lead(context, &bulk.index.name).await {
        return refuse(error);
    }

    if let Err(error) = wait_for_active_copies(&services.cluster, context, &bulk, wait_for).await {
        return refuse(error);
    }
    let shard = match services.indices.primary_for_writes(context, &bulk.index, bulk.shard).await {
        Ok(shard) => shard,
        Err(error) => return refuse(error),
    };

    // Refuse now if a required follower is disconnected, while the client can still be told that nothing was written.
    let followers = FollowerWait::of_write(services, context, &shard);
    if let Some(followers) = &followers
        && let Err(error) = followers.admit().await
    {
        return refuse(error);
    }

    // A write block may have been added since the request was routed. The permit is held until the outcomes are known.
    // A retry still answers the items that were applied before the block.
    let permit = block::admit_write(&services.cluster, context, &shard).await;
    if let Err(error) = &permit
        && !attempt.is_retry()
    {
        return refuse(error.clone());
    }
    if let Err(error) = require_in_sync_copies(&shard, &bulk.index, bulk.shard) {
        return refuse(error);
    }

    let copies = 1 + bulk.index.number_of_replicas();
    let mut writer = Writer {
        services,
        context,
        primary_term: shard.primary_term().unwrap_or(PrimaryTerm(0)),
        shard,
        index: bulk.index,
        number: bulk.shard,
        copies,
        attempt,
        first_operation_id: bulk.first_operation_id,
        fixed_mapping: bulk.fixed_mapping,
        pipes_updates: bulk.pipes_updates,
        shard_bulks: bulk.shard_bulks,
        repeated: repeated_documents(&bulk.items),
        highest: SeqNo::NONE,
        rests_on: SeqNo::NONE,
        shown_bytes: 0,
        done: Vec::with_capacity(bulk.items.len()),
    };

    let mut items = bulk.items;
    if !attempt.is_first() {
        items = match Box::pin(writer.settle_earlier_attempts(items)).await {
            Ok(items) => items,
            Err(error) => return refuse(error),
        };
    }

    if let Err(error) = &permit {
        writer.done.extend(items.drain(..).map(|(position, _)| (position, Err(error.clone()))));
    }

    let mut queue = RunQueue::new(items);
    if bulk.pipes_updates {
        queue.forbid_repeats();
    }
    while let Some(run) = queue.next_run() {
        let settled_before = writer.done.len();
        let unsettled = writer.run(run).await;
        queue.end_run(unsettled);

        // Later runs must not overtake an item that the coordinating node will send again.
        let transient =
            writer.done[settled_before..].iter().filter_map(|(_, outcome)| outcome.as_ref().err()).find(|error| should_retry(error));
        if let Some(error) = transient.cloned() {
            writer.done.extend(queue.abandon().into_iter().map(|position| (position, Err(error.clone()))));
        }
    }

    let mut outcomes = writer.finish(bulk.refresh, followers).await;
    let failures = FailureLimit::share(services, bulk.shard_bulks);
    outcomes.iter_mut().filter_map(|(_, outcome)| outcome.as_mut().err()).for_each(|error| failures.admit_error(error));
    outcomes
}

/// Holds a write until all shards of its index are restored from the archive. If one of them fails for good, the index has to be deleted,
/// and an acknowledged write would go with it. The same holds for a snapshot over a closed index, which comes back after a failure.
async fn wait_until_restored(cluster: &ClusterService, context: &Context, bulk: &ShardBulk) -> Result<()> {
    if !matches!(bulk.index.origin, IndexOrigin::Snapshot(_)) {
        return Ok(());
    }

    let uuid = &bulk.index.uuid;
    let is_open_afterwards = |state: &ClusterState| {
        if state.still_awaits_archive(&bulk.index) || state.snapshots.replaced.contains_key(uuid) {
            return None;
        }
        Some(state.index_by_uuid(uuid).is_none_or(|index| index.state == IndexState::Open))
    };
    match cluster.wait_for(context, is_open_afterwards).await {
        Some(true) => Ok(()),
        _ => Err(Error::UnavailableShards {
            reason: format!("[{}][{}] primary shard is not active: the index is not restored yet", bulk.index.name, bulk.shard),
        }),
    }
}

/// Fails if there are fewer in-sync copies than `index.write.min_in_sync_copies`. Checked before sequencing and again before acknowledging,
/// because a copy may be lost in between.
fn require_in_sync_copies(shard: &IndexShard, index: &IndexMetadata, number: u32) -> Result<()> {
    let wanted = MIN_IN_SYNC_COPIES.get(&index.settings);
    let in_sync = 1 + shard.copies_in_sync().len();
    if in_sync >= wanted {
        return Ok(());
    }
    let index = &index.name;
    Err(Error::UnavailableShards {
        reason: format!("[{index}][{number}] Not enough copies in sync to meet index.write.min_in_sync_copies [{wanted}] (have {in_sync})"),
    })
}

async fn wait_for_active_copies(cluster: &ClusterService, context: &Context, bulk: &ShardBulk, wait_for: Option<&str>) -> Result<()> {
    let configured = WAIT_FOR_ACTIVE_SHARDS.text(&bulk.index.settings);
    let wanted = match wait_for.unwrap_or(configured) {
        "all" => 1 + bulk.index.number_of_replicas(),
        number => number.parse().map_err(|_| Error::NumberFormat { input: number.to_owned() })?,
    };
    // The caller always waits for the primary.
    if wanted <= 1 {
        return Ok(());
    }

    let count = |state: &ClusterState| state.copies(&bulk.index.uuid, bulk.shard).iter().filter(|copy| copy.is_started()).count();
    let waiting = Context { deadline: context.deadline.min(clock::now() + context.timeout), ..context.clone() };
    // As in OpenSearch, a write that waits is refused by a block that is added meanwhile.
    let ends = |state: &ClusterState| {
        if count(state) >= wanted as usize {
            return Some(Ok(()));
        }
        resolve::refuse_blocked(&bulk.index.name, state.write_blocks(state.index_by_uuid(&bulk.index.uuid)?)).err().map(Err)
    };
    cluster.wait_for(&waiting, ends).await.transpose()?;

    let active = count(&cluster.state());
    if active < wanted as usize {
        return Err(Error::UnavailableShards {
            reason: format!(
                "[{}][{}] Not enough active copies to meet shard count of [{wanted}] (have {active}, needed {wanted}). Timeout: [{}]",
                bulk.index.name,
                bulk.shard,
                units::format_time(context.timeout)
            ),
        });
    }
    Ok(())
}

/// The state of a shard bulk while it is written.
struct Writer<'a> {
    services: &'a Services,
    context: &'a Context,
    shard: Arc<IndexShard>,
    /// The term of `shard` when the write was admitted; zero if it had ceased to be the primary.
    primary_term: PrimaryTerm,
    index: Arc<IndexMetadata>,
    number: u32,
    copies: u32,
    attempt: Attempt,
    /// The operation id of the item at position 0; the others follow.
    first_operation_id: u64,
    fixed_mapping: bool,
    pipes_updates: bool,
    shard_bulks: u32,
    /// The ids of the documents with several items.
    repeated: HashSet<String>,
    highest: SeqNo,
    /// The highest operation that an outcome depends on: the write itself, an earlier one with the same operation id, or the one that
    /// caused a conflict or a noop.
    rests_on: SeqNo,
    /// The sources that updates return. The response holds them a second time.
    shown_bytes: u64,
    done: Vec<Outcome>,
}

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
    /// The filter and new source for the `get` section of the response.
    shown: Option<Box<(SourceFilter, bytes::Bytes)>>,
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
    /// Answers the items that an earlier attempt has settled. Returns the others.
    async fn settle_earlier_attempts(&mut self, items: Vec<(usize, ShardItem)>) -> Result<Vec<(usize, ShardItem)>> {
        let recalled = retries::recall(&self.shard, self.attempt, self.first_operation_id, items, self.context.deadline).await?;
        self.may_acknowledge()?;

        let mut open = Vec::new();
        for (position, recalled) in recalled {
            match recalled {
                Recalled::Open(item) => open.push((position, item)),
                Recalled::Failed(error) => self.done.push((position, Err(error))),
                Recalled::Applied { id, result, shown } => {
                    self.highest = self.highest.max(result.seq_no);
                    let response = self.written(id, result, shown);
                    self.done.push((position, response));
                }
            }
        }

        planted!(ReplayAnsweredAlone, return Ok(open));
        self.rests_on = self.rests_on.max(self.highest);
        Ok(open)
    }

    /// Writes one run. Returns the updates to retry after a version conflict, and the items after the break of a chain.
    async fn run(&mut self, run: Run) -> Vec<PendingItem> {
        let may_break = run.chains.iter().any(|chain| chain.len() > 1);
        let mut ready = Vec::with_capacity(run.plain.len() + run.chains.len());
        for PendingItem { position, item, conflicts } in run.plain {
            // If a chain breaks, the items after it return to the queue, so a copy of each is kept.
            let pending = may_break.then(|| Box::new(PendingItem { position, item: item.clone(), conflicts }));
            match item.into_operation(self.operation_id(position)) {
                Ok(operation) => ready.push(Ready { operation, in_flight: InFlight { position, pending, shown: None } }),
                Err(error) => self.done.push((position, Err(error))),
            }
        }

        let mut progress = RunProgress::default();
        let unwritten =
            if run.chains.is_empty() { Vec::new() } else { Box::pin(self.plan_chains(run.chains, &mut ready, &mut progress)).await };

        // Sequenced in the order of the request.
        ready.sort_by_key(|ready| ready.in_flight.position);
        self.write(ready, &mut progress).await;

        // Noops and errors are settled after the write, because they may depend on the result of an earlier item of their chain.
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
    async fn plan_chains(&mut self, chains: Vec<Vec<PendingItem>>, ready: &mut Vec<Ready>, progress: &mut RunProgress) -> Vec<Link> {
        let planner = ChainPlanner {
            index: Arc::clone(&self.index),
            shard: self.number,
            scripts: UpdateScripts::new(self.services.cluster.state(), self.context.deadline),
            chained_bytes: AtomicUsize::new(0),
        };
        let links = planner.plan(&self.shard, chains, self.context.deadline).await;
        progress.expected = links.iter().filter_map(|link| link.predecessor).map(|write| (write.position, write.version)).collect();

        let settled_before = self.done.len();
        let mut unwritten = Vec::new();
        for Link { pending, predecessor, planned } in links {
            let planned = planned.map(|planned| planned.and_then(|planned| self.require_room_to_show(&planned).map(|()| planned)));
            let Some(Ok(Planned::Write { mut kind, condition, routing, mut shown })) = planned else {
                if planned.is_none() {
                    progress.end_before(pending.position);
                }
                progress.end_after_unexpected(pending.position);
                unwritten.push(Link { pending, predecessor, planned });
                continue;
            };

            let position = pending.position;
            let id = pending.item.id.clone();
            let is_piped = self.pipes_updates && matches!(pending.item.action, DocumentAction::Update(_));
            if is_piped && let WriteKind::Index { source } | WriteKind::Create { source } = &mut kind {
                match pipelines::of_update(self.services, &self.index, &id, routing.clone(), source.clone()).await {
                    Ok(Some(piped)) => {
                        if let Some((_, shown)) = &mut shown {
                            self.shown_bytes = self.shown_bytes + piped.len() as u64 - shown.len() as u64;
                            shown.clone_from(&piped);
                        }
                        *source = piped;
                    }
                    other => {
                        let outcome = other.map(|_| WriteResponse::dropped(&self.index.name, Some(&id), ANY_VERSION));
                        self.done.push((position, outcome));
                        continue;
                    }
                }
            }

            let operation = WriteOperation { id, routing, kind, condition, operation_id: self.operation_id(position) };
            ready.push(Ready { operation, in_flight: InFlight { position, pending: Some(Box::new(pending)), shown: shown.map(Box::new) } });
        }

        // A noop or an error depends on the documents that were read, so a synchronous follower must confirm those too.
        if !unwritten.is_empty() || self.done.len() > settled_before {
            self.rests_on = self.rests_on.max(self.shard.max_seq_no());
        }
        unwritten
    }

    /// Records the noop or the error of an item of a chain, unless the run ended before it.
    fn settle_unwritten(&mut self, Link { pending, predecessor, planned }: Link, progress: &mut RunProgress) {
        let is_included = progress.includes(pending.position);
        let outcome = match (planned, &progress.failure) {
            // Later items of the chain may have been written, so this one cannot be applied after them.
            (_, Some(error)) if is_included && predecessor.is_some() => Err(error.clone()),
            (Some(Ok(Planned::Noop { mut found, shown })), _) if is_included => {
                let written = predecessor.and_then(|predecessor| progress.accepted.get(&predecessor.position));
                if let Some(written) = written.filter(|written| written.version == found.version) {
                    found.seq_no = written.seq_no;
                    found.primary_term = written.op_term;
                }
                Ok(self.noop(&pending.item, found, shown))
            }
            (Some(Err(error)), _) if is_included => Err(error),
            (planned, _) => {
                if let Some(Ok(Planned::Noop { shown: Some(source), .. })) = planned {
                    self.shown_bytes -= source.len() as u64;
                }
                progress.unsettled.push(pending);
                return;
            }
        };
        self.done.push((pending.position, outcome));
    }

    /// Refuses an update whose source would not fit into the response, while that is still possible.
    fn require_room_to_show(&mut self, planned: &Planned) -> Result<()> {
        let (Planned::Noop { shown: Some(source), .. } | Planned::Write { shown: Some((_, source)), .. }) = planned else { return Ok(()) };
        let bytes = self.shown_bytes + source.len() as u64;
        // The other shard bulks may return as much, and the response copies it all. Only this one's sources are on this account for sure.
        let copies = if self.shown_bytes == 0 { 1 } else { 2 * u64::from(self.shard_bulks) - 1 };
        budget::require(copies.saturating_mul(bytes))?;
        self.shown_bytes = bytes;
        Ok(())
    }

    fn noop(&self, item: &ShardItem, found: FoundDocument, shown: Option<bytes::Bytes>) -> WriteResponse {
        self.shard.count_noop_update();
        let get = shown.map(|source| self.get_response(&item.id, &found, Some(source)));
        WriteResponse {
            index: self.index.name.clone(),
            id: item.id.clone(),
            version: found.version,
            result: WriteResult::Noop,
            forced_refresh: false,
            shards: self.header(),
            seq_no: found.seq_no,
            primary_term: found.primary_term,
            get,
            history: None,
        }
    }

    fn header(&self) -> ShardsHeader {
        ShardsHeader { total: self.copies, successful: 1 + self.shard.copies_in_sync().len() as u32, ..ShardsHeader::default() }
    }

    fn get_response(&self, id: &str, found: &FoundDocument, source: Option<bytes::Bytes>) -> Box<GetResponse> {
        let found = FoundDocument { source, ..found.clone() };
        Box::new(GetResponse {
            index: self.index.name.clone(),
            id: id.to_owned(),
            found: Some(found),
            fields: serde_json::Map::new(),
            ignored: Vec::new(),
        })
    }

    /// Writes the items and records their outcomes.
    async fn write(&mut self, ready: Vec<Ready>, progress: &mut RunProgress) {
        // Items beyond the end of the run are not written. They stay in `items`, to return to the queue below.
        let mut items = Vec::with_capacity(ready.len());
        let mut operations = Vec::with_capacity(ready.len());
        for Ready { operation, in_flight } in ready {
            if progress.includes(in_flight.position) {
                operations.push(operation);
            }
            items.push(in_flight);
        }

        let slow = SlowWrites::begin(&self.index, self.number, &operations);
        let _running = self.shard.running_writes(&operations);
        put_mapping::apply_to_shard(&self.services.cluster.state(), &self.shard);
        let parser = RunParser {
            services: self.services,
            context: self.context,
            shard: &self.shard,
            index: &self.index,
            fixed_mapping: self.fixed_mapping,
        };

        let predecessors: BTreeSet<u64> = progress.expected.keys().map(|position| self.operation_id(*position)).collect();
        let parsed = parser.parse_all(operations, predecessors).await;

        // `ids` gets an entry for each item that the run includes, `sequenced` only for those that go to the shard.
        let mut sequenced = Vec::with_capacity(parsed.len());
        let mut ids: Vec<Result<String>> = Vec::with_capacity(parsed.len());
        let mut transient: Option<Error> = None;
        for (parsed, item) in parsed.into_iter().zip(&items) {
            match parsed {
                _ if !progress.includes(item.position) => break,
                Ok(parsed) => {
                    // The item that will be sent again may be an earlier one of this document, which would then undo this one.
                    if let Some(error) = &transient
                        && self.repeated.contains(parsed.id())
                    {
                        progress.end_after_unexpected(item.position);
                        ids.push(Err(error.clone()));
                        continue;
                    }

                    ids.push(Ok(parsed.id().to_owned()));
                    sequenced.push(parsed.expecting(progress.expected.get(&item.position).copied()));
                }
                Err(error) => {
                    if should_retry(&error) {
                        transient = Some(error.clone());
                    }
                    progress.end_after_unexpected(item.position);
                    ids.push(Err(error));
                }
            }
        }

        let mut results = Vec::new();
        if !sequenced.is_empty() {
            let written = self.shard.write_as(self.attempt, sequenced, self.context.deadline).await;
            if let Some(slow) = slow {
                slow.end();
            }
            // Check the node lease and the in-sync copies again after the write, before acknowledging it.
            match written.and_then(|written| self.may_acknowledge().map(|()| written)) {
                Ok(written) => results = written,
                Err(error) => progress.failure = Some(error),
            }
        }

        // The results are in the order of the items that were sequenced, and end early if a chain broke.
        let mut ids = ids.into_iter();
        let mut results = results.into_iter();
        for item in items {
            let position = item.position;
            let id = if progress.includes(position) { ids.next() } else { None };
            match (id, &progress.failure) {
                (None, _) => self.requeue(item, progress),
                (Some(Err(error)), _) => self.done.push((position, Err(error))),
                (Some(Ok(_)), Some(error)) => self.done.push((position, Err(error.clone()))),
                (Some(Ok(id)), None) => match results.next() {
                    Some(Ok(result)) => {
                        self.rests_on = self.rests_on.max(result.seq_no);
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

    fn requeue(&mut self, item: InFlight, progress: &mut RunProgress) {
        self.shown_bytes -= item.shown.map_or(0, |shown| shown.1.len() as u64);
        match item.pending {
            Some(pending) => progress.unsettled.push(*pending),
            None => self.done.push((item.position, Err(Error::internal("a run without chains ended early")))),
        }
    }

    fn settle_accepted(&mut self, item: InFlight, id: String, result: tandem_shard::WriteResult, progress: &mut RunProgress) {
        self.highest = self.highest.max(result.seq_no);
        if progress.expected.get(&item.position) == Some(&result.version) {
            progress.accepted.insert(item.position, result);
        } else {
            progress.end_after_unexpected(item.position);
        }
        let response = self.written(id, result, item.shown.map(|shown| *shown));
        self.done.push((item.position, response));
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
            self.rests_on = self.rests_on.max(self.shard.max_seq_no());
        }
        self.done.push((position, Err(error)));
    }

    fn written(&self, id: String, result: tandem_shard::WriteResult, shown: Option<(SourceFilter, bytes::Bytes)>) -> Result<WriteResponse> {
        let found =
            FoundDocument { version: result.version, seq_no: result.seq_no, primary_term: result.op_term, routing: None, source: None };
        let get = match shown {
            Some(_) if result.outcome == WriteOutcome::Deleted => Some(self.get_response(&id, &found, None)),
            Some((filter, source)) => Some(self.get_response(&id, &found, Some(filter.apply(&source)?))),
            None => None,
        };

        Ok(WriteResponse {
            index: self.index.name.clone(),
            id,
            version: result.version,
            result: match result.outcome {
                WriteOutcome::Created => WriteResult::Created,
                WriteOutcome::Updated => WriteResult::Updated,
                WriteOutcome::Deleted => WriteResult::Deleted,
                WriteOutcome::NotFound => WriteResult::NotFound,
            },
            forced_refresh: false,
            shards: self.header(),
            seq_no: result.seq_no,
            primary_term: result.op_term,
            get,
            history: None,
        })
    }

    fn may_acknowledge(&self) -> Result<()> {
        self.services.cluster.check_lease()?;
        if self.services.indices.is_replaced(&(self.index.uuid.clone(), self.number), &self.shard, self.primary_term) {
            return Err(Error::ShardNotReady { reason: format!("[{}][{}] primary shard was replaced", self.index.name, self.number) });
        }
        require_in_sync_copies(&self.shard, &self.index, self.number)
    }

    /// Waits for the refresh and the followers, and only then decides whether the outcomes may be acknowledged.
    async fn finish(mut self, policy: RefreshPolicy, followers: Option<FollowerWait<'_>>) -> Vec<Outcome> {
        self.refresh(policy).await;

        // A conflict or a missing document reveals stored state, so it needs the same confirmation as a success.
        let needs_confirmation = |outcome: &Result<WriteResponse>| outcome.as_ref().err().is_none_or(reveals_documents);
        if !self.done.iter().any(|(_, outcome)| needs_confirmation(outcome)) {
            return self.done;
        }

        if let Err(error) = self.await_acknowledgeable(followers).await {
            self.done.iter_mut().filter(|(_, outcome)| needs_confirmation(outcome)).for_each(|(_, outcome)| *outcome = Err(error.clone()));
        }
        self.done
    }

    async fn await_acknowledgeable(&self, followers: Option<FollowerWait<'_>>) -> Result<()> {
        // The index may have become synchronous since the write was admitted.
        let followers = followers.or_else(|| FollowerWait::of_write(self.services, self.context, &self.shard));
        if let Some(followers) = &followers {
            followers.confirmed(self.rests_on).await?;
        }

        // The checks come after the last wait, because this primary or this cluster may have been deposed during it.
        self.services.cluster.wait_for_in_sync(self.context, &self.index.name).await;
        if followers.is_some() {
            self.may_acknowledge()?;
        }
        self.services.cluster.check_lead(&self.index.name).map(drop)
    }

    async fn refresh(&mut self, policy: RefreshPolicy) {
        if self.highest == SeqNo::NONE {
            return;
        }

        let written = self.done.iter_mut().filter_map(|(_, outcome)| outcome.as_mut().ok());
        if let Some(last) = written.max_by_key(|response| response.seq_no) {
            last.history = Some(self.shard.history().lineage.history_at(last.seq_no).clone());
        }

        let place = (self.number, &self.shard);
        let refreshed = refresh::everywhere(&self.services.cluster, self.context, &self.index, place, self.highest, policy).await;
        match refreshed {
            Ok(()) if policy == RefreshPolicy::Immediate => {
                for response in self.done.iter_mut().filter_map(|(_, outcome)| outcome.as_mut().ok()) {
                    response.forced_refresh = response.result != WriteResult::Noop;
                }
            }
            Ok(()) => {}
            // The writes are durable; only their visibility is delayed.
            Err(error) => log::warn!(index = self.index.name, shard = self.number, %error, "refresh after a write failed"),
        }
    }
}

/// Whether an error reveals the state of stored documents. That state must then be as durable as an acknowledged write.
fn reveals_documents(error: &Error) -> bool {
    matches!(error, Error::VersionConflict { .. } | Error::DocumentMissing { .. })
}
