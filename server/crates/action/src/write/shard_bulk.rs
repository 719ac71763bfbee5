//! Executes one shard's items of a bulk request: parse, update the mapping, sequence, wait for durability and
//! for followers, refresh.
//!
//! The items of a document apply in order. They are written in [runs](super::runs), and most bulks are a single run.

use super::chains::{ChainPlanner, Link};
use super::failures::FailureLimit;
use super::followers::FollowerWait;
use super::parsing::RunParser;
use super::runs::{PendingItem, Run, RunQueue};
use super::update::Planned;
use super::update_script::UpdateScripts;
use super::{ANY_VERSION, DocumentAction, WriteResponse, WriteResult, pipelines, refresh};
use crate::admin::{block, put_mapping};
use crate::monitor::slow_log::SlowWrites;
use crate::read::get::{FoundDocument, GetResponse};
use crate::{RefreshPolicy, Services, ShardsHeader};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{MIN_IN_SYNC_COPIES, WAIT_FOR_ACTIVE_SHARDS};
use tandem_common::{Context, Error, PrimaryTerm, Result, SeqNo, budget, log, planted, units};
use tandem_query::SourceFilter;
use tandem_shard::{Condition, IndexShard, Predecessor, WriteKind, WriteOperation, WriteOutcome};
use tandem_state::{ClusterState, IndexMetadata, resolve};

/// The documents of one shard.
#[derive(Clone)]
pub(super) struct ShardBulk {
    pub(super) index: Arc<IndexMetadata>,
    pub(super) shard: u32,
    pub(super) refresh: RefreshPolicy,
    /// The operation id of the item at position 0; the others follow.
    pub(super) first_operation_id: u64,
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
        Self { index, shard, refresh, first_operation_id: 0, fixed_mapping: false, pipes_updates: false, shard_bulks: 1, items: Vec::new() }
    }
}

/// Writes the items on the local primary. Returns one outcome per item, in any order.
pub(super) async fn execute(services: &Services, context: &Context, bulk: ShardBulk, wait_for: Option<&str>) -> Vec<Outcome> {
    let positions: Vec<usize> = bulk.items.iter().map(|(position, _)| *position).collect();
    let refuse = |error: Error| positions.iter().map(|position| (*position, Err(error.clone()))).collect();
    if let Err(error) = services.cluster.wait_for_lease(context).await {
        return refuse(error);
    }
    if let Err(error) = services.cluster.wait_for_lead(context, &bulk.index.name).await {
        return refuse(error);
    }
    if let Err(error) = enough_copies(&services.cluster, context, &bulk, wait_for).await {
        return refuse(error);
    }
    let shard = match services.indices.primary_for_writes(context, &bulk.index, bulk.shard).await {
        Ok(shard) => shard,
        Err(error) => return refuse(error),
    };
    let followers = FollowerWait::of_write(services, context, &shard);
    if let Some(followers) = &followers
        && let Err(error) = followers.admit().await
    {
        return refuse(error);
    }
    let _permit = match block::admit_write(&services.cluster, &shard).await {
        Ok(permit) => permit,
        Err(error) => return refuse(error),
    };
    if let Err(error) = enough_in_sync(&shard, &bulk.index, bulk.shard) {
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
        first_operation_id: bulk.first_operation_id,
        fixed_mapping: bulk.fixed_mapping,
        pipes_updates: bulk.pipes_updates,
        shard_bulks: bulk.shard_bulks,
        highest: SeqNo::NONE,
        rests_on: SeqNo::NONE,
        shown_bytes: 0,
        done: Vec::with_capacity(bulk.items.len()),
    };
    let mut queue = RunQueue::new(bulk.items);
    if bulk.pipes_updates {
        queue.forbid_repeats();
    }
    while let Some(run) = queue.next_run() {
        let unsettled = writer.run(run).await;
        queue.end_run(unsettled);
    }
    let mut outcomes = writer.finish(bulk.refresh, followers).await;
    let failures = FailureLimit::share(services, bulk.shard_bulks);
    outcomes.iter_mut().filter_map(|(_, outcome)| outcome.as_mut().err()).for_each(|error| failures.admit_error(error));
    outcomes
}

/// Fails if there are fewer in-sync copies than `index.write.min_in_sync_copies`. Checked before sequencing and again before acknowledging,
/// because a copy may be lost in between.
fn enough_in_sync(shard: &IndexShard, index: &IndexMetadata, number: u32) -> Result<()> {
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

async fn enough_copies(cluster: &ClusterService, context: &Context, bulk: &ShardBulk, wait_for: Option<&str>) -> Result<()> {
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

/// The state of one shard's part of a bulk.
struct Writer<'a> {
    services: &'a Services,
    context: &'a Context,
    shard: Arc<IndexShard>,
    /// The term of `shard` when the write was admitted; zero if it had ceased to be the primary.
    primary_term: PrimaryTerm,
    index: Arc<IndexMetadata>,
    number: u32,
    copies: u32,
    /// The operation id of the item at position 0; the others follow.
    first_operation_id: u64,
    fixed_mapping: bool,
    pipes_updates: bool,
    shard_bulks: u32,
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
    position: usize,
    operation: WriteOperation,
    chained: Option<Box<ChainedWrite>>,
}

/// The state kept for an item of a chain while its write is in flight.
struct ChainedWrite {
    pending: PendingItem,
    predecessor: Option<Predecessor>,
    /// The filter and new source for the `get` section of the response.
    shown: Option<(SourceFilter, bytes::Bytes)>,
}

/// What the write of a run means for its chains.
#[derive(Default)]
struct RunResults {
    /// The accepted writes of chains, by operation id.
    accepted: BTreeMap<u64, tandem_shard::WriteResult>,
    /// The error of the whole write.
    failure: Option<Error>,
    /// The items for the next run.
    unsettled: Vec<PendingItem>,
}

impl RunResults {
    /// Returns the result of a predecessor if it is the expected one.
    fn confirmed(&self, predecessor: Predecessor) -> Option<tandem_shard::WriteResult> {
        self.accepted.get(&predecessor.operation_id).copied().filter(|result| result.version == predecessor.version)
    }
}

impl Writer<'_> {
    /// Writes one run. Returns the updates to retry after a version conflict, and the items whose chain broke.
    async fn run(&mut self, run: Run) -> Vec<PendingItem> {
        let mut ready = Vec::with_capacity(run.plain.len() + run.chains.len());
        for PendingItem { position, item, .. } in run.plain {
            match item.into_operation(self.operation_id(position)) {
                Ok(operation) => ready.push(Ready { position, operation, chained: None }),
                Err(error) => self.done.push((position, Err(error))),
            }
        }
        let unwritten = if run.chains.is_empty() { Vec::new() } else { Box::pin(self.plan_chains(run.chains, &mut ready)).await };
        // Sequenced in the order of the request.
        ready.sort_by_key(|ready| ready.position);
        let mut results = self.write(ready).await;
        for link in unwritten {
            self.settle_unwritten(link, &mut results);
        }
        results.unsettled
    }

    /// An item keeps its operation id in a later run, because its earlier attempts were rejected.
    fn operation_id(&self, position: usize) -> u64 {
        self.first_operation_id.saturating_add(position as u64)
    }

    /// Adds the writes of the chains to `ready`, and returns their other items.
    async fn plan_chains(&mut self, chains: Vec<Vec<PendingItem>>, ready: &mut Vec<Ready>) -> Vec<Link> {
        let planner = ChainPlanner {
            index: Arc::clone(&self.index),
            shard: self.number,
            scripts: UpdateScripts::new(self.services.cluster.state(), self.context.deadline),
            first_operation_id: self.first_operation_id,
            chained_bytes: AtomicUsize::new(0),
        };
        let links = planner.plan(&self.shard, chains, self.context.deadline).await;
        let settled_before = self.done.len();
        let mut unwritten = Vec::new();
        for Link { pending, predecessor, planned } in links {
            let planned = planned.map(|planned| planned.and_then(|planned| self.require_room_to_show(&planned).map(|()| planned)));
            let Some(Ok(Planned::Write { mut kind, condition, routing, shown })) = planned else {
                unwritten.push(Link { pending, predecessor, planned });
                continue;
            };
            let position = pending.position;
            let id = pending.item.id.clone();
            let is_piped = self.pipes_updates && matches!(pending.item.action, DocumentAction::Update(_));
            if is_piped && let WriteKind::Index { source } | WriteKind::Create { source } = &mut kind {
                match pipelines::of_update(self.services, &self.index, &id, routing.clone(), source.clone()).await {
                    Ok(Some(piped)) => *source = piped,
                    other => {
                        let outcome = other.map(|_| WriteResponse::dropped(&self.index.name, Some(&id), ANY_VERSION));
                        self.done.push((position, outcome));
                        continue;
                    }
                }
            }
            let operation = WriteOperation { id, routing, kind, condition, operation_id: self.operation_id(position) };
            ready.push(Ready { position, operation, chained: Some(Box::new(ChainedWrite { pending, predecessor, shown })) });
        }
        if !unwritten.is_empty() || self.done.len() > settled_before {
            self.rests_on = self.rests_on.max(self.shard.max_seq_no());
        }
        unwritten
    }

    /// Records the noop or the error of an item of a chain, unless the chain broke before it.
    fn settle_unwritten(&mut self, Link { pending, predecessor, planned }: Link, results: &mut RunResults) {
        let confirmed = predecessor.and_then(|predecessor| results.confirmed(predecessor));
        let is_valid = predecessor.is_none() || confirmed.is_some();
        let outcome = match (planned, &results.failure) {
            (Some(Ok(Planned::Noop { mut found, shown })), _) if is_valid => {
                if let Some(written) = confirmed.filter(|written| written.version == found.version) {
                    found.seq_no = written.seq_no;
                    found.primary_term = written.op_term;
                }
                Ok(self.noop(&pending.item, found, shown))
            }
            (Some(Err(error)), _) if is_valid => Err(error),
            // Later items of the chain may have been written, so this one cannot be applied after them.
            (_, Some(error)) => Err(error.clone()),
            (planned, None) => {
                if let Some(Ok(Planned::Noop { shown: Some(source), .. })) = planned {
                    self.shown_bytes -= source.len() as u64;
                }
                results.unsettled.push(pending);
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
    async fn write(&mut self, ready: Vec<Ready>) -> RunResults {
        let mut rest = Vec::with_capacity(ready.len());
        let mut operations = Vec::with_capacity(ready.len());
        let mut predecessors = BTreeMap::new();
        for Ready { position, operation, chained } in ready {
            if let Some(predecessor) = chained.as_ref().and_then(|chained| chained.predecessor) {
                predecessors.insert(operation.operation_id, predecessor.operation_id);
            }
            operations.push(operation);
            rest.push((position, chained));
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
        let parsed = parser.parse_all(operations, predecessors).await;
        let mut sequenced = Vec::with_capacity(parsed.len());
        let mut waiting = Vec::with_capacity(parsed.len());
        let mut refused = Vec::new();
        for (parsed, (position, chained)) in parsed.into_iter().zip(rest) {
            match parsed {
                Ok(parsed) => {
                    let parsed = parsed.after(chained.as_ref().and_then(|chained| chained.predecessor));
                    waiting.push((parsed.id().to_owned(), position, chained));
                    sequenced.push(parsed);
                }
                Err(error) => refused.push((position, chained, error)),
            }
        }
        let mut results = RunResults::default();
        if !sequenced.is_empty() {
            let mut forgotten = SeqNo::NONE;
            planted!(ReplayAnsweredAlone, forgotten = self.shard.max_seq_no());
            let written = self.shard.write(sequenced, self.context.deadline).await;
            if let Some(slow) = slow {
                slow.end();
            }
            // Check the node lease and the in-sync copies again after the write, before acknowledging it.
            match written.and_then(|outcomes| self.may_acknowledge().map(|()| outcomes)) {
                Ok(outcomes) => {
                    for ((id, position, chained), outcome) in waiting.into_iter().zip(outcomes) {
                        match outcome {
                            Ok(result) => {
                                self.highest = self.highest.max(result.seq_no);
                                if result.seq_no > forgotten {
                                    self.rests_on = self.rests_on.max(result.seq_no);
                                }
                                if chained.is_some() {
                                    results.accepted.insert(self.operation_id(position), result);
                                }
                                let response = self.written(id, result, chained.and_then(|chained| chained.shown));
                                self.done.push((position, response));
                            }
                            Err(error) => refused.push((position, chained, error)),
                        }
                    }
                }
                Err(error) => {
                    self.done.extend(waiting.into_iter().map(|(_, position, _)| (position, Err(error.clone()))));
                    results.failure = Some(error);
                }
            }
        }
        for (position, chained, error) in refused {
            self.settle_refused(position, chained, error, &mut results);
        }
        results
    }

    /// Records the error of a write, unless it gets another attempt.
    fn settle_refused(&mut self, position: usize, chained: Option<Box<ChainedWrite>>, error: Error, results: &mut RunResults) {
        if let Some(chained) = chained {
            let ChainedWrite { mut pending, predecessor, shown } = *chained;
            self.shown_bytes -= shown.map_or(0, |(_, source)| source.len() as u64);
            let is_conflict = matches!(error, Error::VersionConflict { .. });
            if predecessor.is_some() {
                // A conflict may only mean that the chain broke. A real one recurs when the item is the first of its chain.
                let planned = if is_conflict { None } else { Some(Err(error)) };
                self.settle_unwritten(Link { pending, predecessor, planned }, results);
                return;
            }
            if is_conflict && pending.may_retry() {
                pending.conflicts += 1;
                results.unsettled.push(pending);
                return;
            }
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
        enough_in_sync(&self.shard, &self.index, self.number)
    }

    /// Waits for the refresh and the followers, and only then decides whether the outcomes may be acknowledged.
    async fn finish(mut self, policy: RefreshPolicy, followers: Option<FollowerWait<'_>>) -> Vec<Outcome> {
        self.refresh(policy).await;
        let is_vouched = |outcome: &Result<WriteResponse>| outcome.as_ref().err().is_none_or(reveals_documents);
        if !self.done.iter().any(|(_, outcome)| is_vouched(outcome)) {
            return self.done;
        }
        if let Err(error) = self.await_acknowledgeable(followers).await {
            self.done.iter_mut().filter(|(_, outcome)| is_vouched(outcome)).for_each(|(_, outcome)| *outcome = Err(error.clone()));
        }
        self.done
    }

    async fn await_acknowledgeable(&self, followers: Option<FollowerWait<'_>>) -> Result<()> {
        // The index may have become synchronous since the write was admitted.
        let followers = followers.or_else(|| FollowerWait::of_write(self.services, self.context, &self.shard));
        if let Some(followers) = &followers {
            followers.confirmed(self.rests_on).await?;
        }
        self.services.cluster.wait_for_heirs(self.context, &self.index.name).await;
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
