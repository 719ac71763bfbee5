//! Executes one shard's items of a bulk request: parse, update the mapping, sequence, wait for durability and
//! for followers, refresh.
//!
//! Items apply in order, in batches called runs. A run is sequenced together and waits for one translog sync. An update reads its document
//! first, so it starts a new run if the current run already writes that document.

use super::failures::FailureLimit;
use super::followers::FollowerWait;
use super::update::{Planned, Planner};
use super::update_script::UpdateScripts;
use super::{ANY_VERSION, DocumentAction, WriteResponse, WriteResult, permissions, pipelines, refresh};
use crate::admin::{block, put_mapping};
use crate::monitor::slow_log::SlowWrites;
use crate::read::get::{FoundDocument, GetResponse};
use crate::{RefreshPolicy, Services, ShardsHeader};
use futures::StreamExt as _;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_cluster::ClusterService;
use tandem_common::budget::{self, Budget, Limits};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{MIN_IN_SYNC_COPIES, WAIT_FOR_ACTIVE_SHARDS};
use tandem_common::{Context, Error, PrimaryTerm, Result, SeqNo, blocking, log, planted, units};
use tandem_index::stored_document::GetResult;
use tandem_mapping::FieldType;
use tandem_query::SourceFilter;
use tandem_query::query::StoredQueryCheck;
use tandem_shard::{Condition, IndexShard, ParsedOperation, WriteKind, WriteOperation, WriteOutcome};
use tandem_state::{ClusterState, IndexMetadata, resolve};

/// Runs with more documents than this are parsed on the blocking pool.
const PARSE_INLINE_MAX: usize = 8;
/// So are runs with a document of more bytes than this.
const PARSE_INLINE_BYTES_MAX: usize = 256 << 10;
/// The maximum rounds of dynamic mapping updates before a document fails. Concurrent mapping changes can require several.
const MAPPING_ROUNDS_MAX: usize = 8;
/// The documents of this many updates are read in one job of the blocking pool. A change of threads costs as much as a read.
const GETS_PER_BATCH: usize = 32;
/// How many of those batches are under way at a time.
const BATCHES_MAX: usize = 4;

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
        scripts: UpdateScripts::new(services.cluster.state(), context.deadline),
        highest: SeqNo::NONE,
        rests_on: SeqNo::NONE,
        shown_bytes: AtomicU64::new(0),
        done: Vec::with_capacity(bulk.items.len()),
    };
    let is_update = |item: &ShardItem| matches!(item.action, DocumentAction::Update(_));
    let has_updates = bulk.items.iter().any(|(_, item)| is_update(item));
    let mut run = Vec::with_capacity(bulk.items.len());
    let mut written: BTreeSet<String> = BTreeSet::new();
    for (position, item) in bulk.items {
        if is_update(&item) && written.contains(&item.id) {
            writer.run(std::mem::take(&mut run)).await;
            written.clear();
        }
        // Only updates need to know which ids the run has written.
        if has_updates {
            written.insert(item.id.clone());
        }
        run.push((position, item));
    }
    writer.run(run).await;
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
    scripts: UpdateScripts,
    highest: SeqNo,
    /// The highest operation that an outcome depends on: the write itself, an earlier one with the same operation id, or the one that
    /// caused a conflict or a noop.
    rests_on: SeqNo,
    /// The sources that updates return. The response holds them a second time.
    shown_bytes: AtomicU64,
    done: Vec<Outcome>,
}

/// An item with its position, and how often it has met a version conflict.
type Waiting = (usize, ShardItem, u32);

/// An item that is ready to be sequenced.
struct Ready {
    position: usize,
    operation: WriteOperation,
    update: Option<Box<PlannedUpdate>>,
}

/// The state kept for an update while its write is in flight.
struct PlannedUpdate {
    /// The filter and new source for the `get` section of the response.
    shown: Option<(SourceFilter, bytes::Bytes)>,
    /// The item and its attempt count, if it may be retried after a conflict.
    again: Option<(ShardItem, u32)>,
}

impl Writer<'_> {
    /// Writes one run. Updates that hit a version conflict are retried in a run of their own.
    async fn run(&mut self, items: Vec<(usize, ShardItem)>) {
        let mut waiting: Vec<Waiting> = items.into_iter().map(|(position, item)| (position, item, 0)).collect();
        while !waiting.is_empty() {
            let mut ready = Vec::with_capacity(waiting.len());
            let (mut updates, mut done) = (Vec::new(), Vec::new());
            for (position, item, tried) in waiting.drain(..) {
                match plan(position, item) {
                    Ok(planned) => ready.push(planned),
                    Err(update) => updates.push((position, *update, tried)),
                }
            }
            for planned in self.plan_updates(updates).await {
                match planned {
                    Ok(planned) => ready.push(planned),
                    Err(outcome) => done.push(*outcome),
                }
            }
            if !done.is_empty() {
                self.rests_on = self.rests_on.max(self.shard.max_seq_no());
            }
            self.done.append(&mut done);
            // Sequenced in the order of the request.
            ready.sort_by_key(|ready| ready.position);
            waiting = self.write(ready).await;
        }
    }

    /// Reads the documents of the updates in batches, and plans each write. The results are in any order.
    async fn plan_updates(&self, updates: Vec<Waiting>) -> Vec<Result<Ready, Box<Outcome>>> {
        if updates.is_empty() {
            return Vec::new();
        }
        let batches = futures::stream::iter(updates).chunks(GETS_PER_BATCH).map(|batch| async move {
            let found = self.shard.get_many(batch.iter().map(|(_, item, _)| item.id.clone()).collect(), self.context.deadline).await;
            tandem_common::join_all(batch.into_iter().zip(found).map(|(update, found)| self.plan_update(update, found))).await
        });
        batches.buffer_unordered(BATCHES_MAX).boxed().concat().await
    }

    async fn plan_update(&self, (position, item, tried): Waiting, found: Result<Option<GetResult>>) -> Result<Ready, Box<Outcome>> {
        let DocumentAction::Update(body) = &item.action else {
            return Err(Box::new((position, Err(Error::internal("what is no update was planned as one")))));
        };
        let failed = |error| Box::new((position, Err(error)));
        let found = found.map_err(failed)?;
        let planner = Planner { index: &self.index, shard: self.number, item: &item, scripts: &self.scripts };
        let planned = budget::guard(Box::pin(planner.plan(body, found))).await;
        match planned.and_then(|planned| self.require_room_to_show(&planned).map(|()| planned)).map_err(failed)? {
            Planned::Noop { found, shown } => Err(Box::new((position, Ok(self.noop(&item, found, shown))))),
            Planned::Write { mut kind, condition, routing, shown } => {
                if let (true, WriteKind::Index { source } | WriteKind::Create { source }) = (self.pipes_updates, &mut kind) {
                    let piped = pipelines::of_update(self.services, &self.index, &item.id, routing.clone(), source.clone()).await;
                    let dropped = || Box::new((position, Ok(WriteResponse::dropped(&self.index.name, Some(&item.id), ANY_VERSION))));
                    *source = piped.map_err(failed)?.ok_or_else(dropped)?;
                }
                let operation = WriteOperation { id: item.id.clone(), routing, kind, condition, operation_id: 0 };
                let again = (tried < body.retry_on_conflict).then_some((item, tried + 1));
                Ok(Ready { position, operation, update: Some(Box::new(PlannedUpdate { shown, again })) })
            }
        }
    }

    /// Refuses an update whose source would not fit into the response, while that is still possible.
    fn require_room_to_show(&self, planned: &Planned) -> Result<()> {
        let (Planned::Noop { shown: Some(source), .. } | Planned::Write { shown: Some((_, source)), .. }) = planned else { return Ok(()) };
        let bytes = source.len() as u64;
        let before = self.shown_bytes.load(Ordering::Relaxed);
        // The other shard bulks may return as much, and the response copies it all. Only this one's sources are on this account for sure.
        let copies = if before == 0 { 1 } else { 2 * u64::from(self.shard_bulks) - 1 };
        budget::require(copies.saturating_mul(before + bytes))?;
        self.shown_bytes.fetch_add(bytes, Ordering::Relaxed);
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

    /// Writes the items and records their outcomes. Returns the updates to retry.
    async fn write(&mut self, ready: Vec<Ready>) -> Vec<Waiting> {
        let (mut rest, mut operations) = (Vec::with_capacity(ready.len()), Vec::with_capacity(ready.len()));
        for item in ready {
            // A retried update can reuse its operation id, because the earlier attempt was rejected.
            let operation_id = self.first_operation_id.saturating_add(item.position as u64);
            operations.push(WriteOperation { operation_id, ..item.operation });
            rest.push((item.position, item.update));
        }
        let slow = SlowWrites::begin(&self.index, self.number, &operations);
        let _running = self.shard.running_writes(&operations);
        put_mapping::apply_to_shard(&self.services.cluster.state(), &self.shard);
        let mut parsed = parse_all(&self.shard, operations, self.services.background_limits()).await;
        if self.fixed_mapping {
            for outcome in parsed.iter_mut().filter(|outcome| outcome.as_ref().is_ok_and(|parsed| parsed.dynamic_update().is_some())) {
                *outcome = Err(permissions::mapping_refusal());
            }
        }
        let parsed = map_fields(self.services, self.context, &self.shard, &self.index, parsed).await;
        let (mut sequenced, mut waiting) = (Vec::with_capacity(parsed.len()), Vec::with_capacity(parsed.len()));
        for (parsed, rest) in parsed.into_iter().zip(rest) {
            match parsed {
                Ok(parsed) => {
                    waiting.push((parsed.id().to_owned(), rest));
                    sequenced.push(parsed);
                }
                Err(error) => self.done.push((rest.0, Err(error))),
            }
        }
        if sequenced.is_empty() {
            return Vec::new();
        }
        // Check the node lease and the in-sync copies again after the write, before acknowledging it.
        let mut forgotten = SeqNo::NONE;
        planted!(ReplayAnsweredAlone, forgotten = self.shard.max_seq_no());
        let written = self.shard.write(sequenced, self.context.deadline).await;
        if let Some(slow) = slow {
            slow.end();
        }
        let outcomes = match written.and_then(|outcomes| self.may_acknowledge().map(|()| outcomes)) {
            Ok(outcomes) => outcomes,
            Err(error) => {
                self.done.extend(waiting.into_iter().map(|(_, (position, _))| (position, Err(error.clone()))));
                return Vec::new();
            }
        };
        let mut again = Vec::new();
        for ((id, (position, update)), outcome) in waiting.into_iter().zip(outcomes) {
            let (shown, retry) = update.map_or((None, None), |update| (update.shown, update.again));
            match (outcome, retry) {
                (Err(Error::VersionConflict { .. }), Some((item, tried))) => again.push((position, item, tried)),
                (Err(error), _) => {
                    let mut must_be_confirmed = reveals_documents(&error);
                    planted!(ConflictNotConfirmed, must_be_confirmed = false);
                    if must_be_confirmed {
                        self.rests_on = self.rests_on.max(self.shard.max_seq_no());
                    }
                    self.done.push((position, Err(error)));
                }
                (Ok(result), _) => {
                    self.highest = self.highest.max(result.seq_no);
                    if result.seq_no > forgotten {
                        self.rests_on = self.rests_on.max(result.seq_no);
                    }
                    let response = self.written(id, result, shown);
                    self.done.push((position, response));
                }
            }
        }
        again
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

/// Plans an item that does not need the current document. Returns an update unchanged as `Err`.
fn plan(position: usize, item: ShardItem) -> Result<Ready, Box<ShardItem>> {
    let kind = match item.action {
        DocumentAction::Index { source } | DocumentAction::Create { source } if item.generated => WriteKind::IndexNew { source },
        DocumentAction::Index { source } => WriteKind::Index { source },
        DocumentAction::Create { source } => WriteKind::Create { source },
        DocumentAction::Delete => WriteKind::Delete,
        update @ DocumentAction::Update(_) => return Err(Box::new(ShardItem { action: update, ..item })),
    };
    let operation = WriteOperation { id: item.id, routing: item.routing, kind, condition: item.condition, operation_id: 0 };
    Ok(Ready { position, operation, update: None })
}

/// For each document that has new fields, commits a dynamic mapping update and parses the document again.
async fn map_fields(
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

async fn parse_all(shard: &Arc<IndexShard>, operations: Vec<WriteOperation>, limits: Limits) -> Vec<Result<ParsedOperation>> {
    let is_small = |operation: &WriteOperation| match &operation.kind {
        WriteKind::Index { source } | WriteKind::Create { source } | WriteKind::IndexNew { source } => {
            source.len() <= PARSE_INLINE_BYTES_MAX
        }
        WriteKind::Delete => true,
    };
    if operations.len() <= PARSE_INLINE_MAX && operations.iter().all(is_small) {
        return operations.into_iter().map(|operation| parse(shard, operation, limits)).collect();
    }
    let count = operations.len();
    let worker = Arc::clone(shard);
    let parse_each = move || Ok(operations.into_iter().map(|operation| parse(&worker, operation, limits)).collect::<Vec<_>>());
    let parsed = blocking::run(parse_each).await;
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
