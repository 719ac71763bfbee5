//! Asks the writer for a round before its time: ahead of a deletion, a close, a stop or a shutdown,
//! which would lose the last interval.
//!
//! Requests that wait together share a round, and a round that finds nothing new writes nothing.
//! Every wait has a bound.

use super::draft::Draft;
use super::{call, consistent_point};
use crate::format::{Base, Catalogue, ShardPosition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::Request;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, IndexUuid, Result, feature_level, log};
use tandem_following::CcrServices;
use tandem_state::IndexMetadata;
use tokio::sync::watch;

/// How long an operator waits for a flush.
const FLUSH_LIMIT: Duration = Duration::from_secs(10);
/// How long a deletion or a shutdown waits. It does not wait at all for a round that has already
/// taken longer.
const BRIEF_LIMIT: Duration = Duration::from_secs(3);
/// How long a request waits for a restore point to be taken.
const POINT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a deletion lets the writer work through queued points. Then they become a gap, which is
/// better than writes lost for good. From feature level 14 on, the index is kept instead.
const QUEUE_TIMEOUT: Duration = Duration::from_millis(500);
/// The least time from one round to one that was asked for. It is the shortest interval.
const SPACING: Duration = Duration::from_millis(100);
/// The pause before another round, while a base is being stored.
const BASE_PAUSE: Duration = Duration::from_millis(500);

/// The indices of which the archive had all when their deletion was asked for, each with the
/// positions of its shards then.
pub(super) type Secured = BTreeMap<IndexUuid, Vec<ShardPosition>>;

/// What becomes of restore points that are still queued after [`QUEUE_TIMEOUT`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum QueuedPoints {
    Write,
    Skip,
}

/// What the writer on this node shares with those who wait for it.
#[derive(Default)]
pub(super) struct Rounds(watch::Sender<Shared>);

#[derive(Default)]
struct Shared {
    /// The numbers of the last round that was asked for, that has begun, and that has ended.
    wanted: u64,
    begun: u64,
    ended: u64,
    running_since: Option<Instant>,
    last: Arc<Ended>,
    secured: Secured,
    /// Whether a restore point is asked for that the next poll of the primaries is to take.
    wants_point: bool,
    /// Whether the next round is to skip the queued points, because an index is about to be
    /// deleted.
    wants_present: bool,
    /// The numbers of the last poll that has begun, that has ended, and that has taken a point.
    poll_begun: u64,
    poll_ended: u64,
    poll_taken: u64,
}

/// How a poll of the primaries has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Polled {
    /// A restore point has that time. It may not be written yet.
    Taken,
    Missed,
}

/// How a round has ended.
#[derive(Default)]
pub(super) struct Ended {
    /// That of the newest mark.
    pub(super) catalogue: Arc<Catalogue>,
    pub(super) error: Option<String>,
    /// Whether it has left operations for the next one.
    pub(super) is_behind: bool,
    /// Whether its restore point is older than the round.
    pub(super) was_queued: bool,
    pub(super) stores_bases: bool,
    /// The closed indices whose stores are being opened for the archive. They may have more than
    /// the catalogue says.
    pub(super) opening: BTreeSet<IndexUuid>,
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Archives all that was acknowledged so far.
    Flush -> (), "Archive/Flush" => "Archive/Flushed" {
        within(FLUSH_LIMIT, services.memory::<Rounds>().catch_up(None, QueuedPoints::Write)).await
    }
    /// The same, unless the writer is in trouble.
    FlushBriefly -> (), "Archive/FlushBriefly" => "Archive/Flushed" {
        services.memory::<Rounds>().require_healthy()?;
        within(BRIEF_LIMIT, services.memory::<Rounds>().catch_up(None, QueuedPoints::Write)).await
    }
    /// Takes a restore point, and does not wait until it is written. Returns whether it has.
    TakePoint -> bool, "Archive/TakePoint" => "Archive/TookPoint" {
        Ok(clock::timeout(POINT_TIMEOUT, services.memory::<Rounds>().take_point()).await.unwrap_or(false))
    }
    /// Archives these indices, which are about to be deleted, unless the writer is in trouble.
    Secure(indices: BTreeSet<IndexUuid>) -> (), "Archive/Secure" => "Archive/Secured" {
        let is_kept = services.cluster.state().feature_level >= feature_level::DELETIONS_AWAIT_ARCHIVE;
        within(BRIEF_LIMIT, secure(services, &indices, if is_kept { QueuedPoints::Write } else { QueuedPoints::Skip })).await
    }
    /// The same for indices that stay, and may take writes again before they are deleted.
    FlushIndices(indices: BTreeSet<IndexUuid>) -> (), "Archive/FlushIndices" => "Archive/Flushed" {
        flush_indices(services, &indices).await
    }
}

/// Archives all that was acknowledged so far. Returns why the newest mark may lack some of it.
#[tandem_common::boxed]
pub(crate) async fn now(services: &CcrServices) -> Option<String> {
    // The cluster manager's own bound comes first, so that its reason arrives.
    ask_manager(services, Flush, FLUSH_LIMIT + BRIEF_LIMIT)
        .await
        .err()
        .map(|error| error.to_string())
}

/// Has a restore point taken after this call, and returns whether that has worked. It never waits
/// for the repository.
#[tandem_common::boxed]
pub async fn take_point(services: &CcrServices) -> bool {
    ask_manager(services, TakePoint, POINT_TIMEOUT)
        .await
        .unwrap_or(false)
}

/// Returns for how long the present round on this node has run.
pub(crate) fn round_duration(services: &CcrServices) -> Duration {
    let since = services.memory::<Rounds>().0.borrow().running_since;
    since
        .map(|since| clock::now().saturating_duration_since(since))
        .unwrap_or_default()
}

/// Tries to archive all that was acknowledged so far, if this cluster archives.
#[tandem_common::boxed]
pub async fn before_shutdown(services: &CcrServices) {
    if services.cluster.state().written_archive().is_some()
        && let Err(error) = ask_manager(services, FlushBriefly, BRIEF_LIMIT).await
    {
        log::info!(%error, "the archive has not confirmed the last writes before this node stops");
    }
}

/// Tries to archive what these indices have acknowledged, if this cluster archives. The wait is
/// added to the deadline of `context`, so that it cannot fail the deletion.
#[tandem_common::boxed]
pub async fn before_deletion(
    services: &CcrServices,
    context: &mut Context,
    indices: &[Arc<IndexMetadata>],
) {
    before_change(services, context, indices, Secure).await;
}

/// The same before these indices are closed, or replaced by the restore of a snapshot. Returns
/// whether the archive has all of them.
#[tandem_common::boxed]
pub async fn before_close(
    services: &CcrServices,
    context: &mut Context,
    indices: &[Arc<IndexMetadata>],
) -> bool {
    before_change(services, context, indices, FlushIndices).await
}

/// Archives what the new index of an alter has acknowledged. Only the cluster manager may call
/// this.
///
/// # Errors
/// The archive does not have all of the index yet.
#[tandem_common::boxed]
pub async fn before_switch(services: &CcrServices, index: &IndexUuid) -> Result<()> {
    flush_indices(services, &BTreeSet::from([index.clone()])).await
}

async fn flush_indices(services: &CcrServices, indices: &BTreeSet<IndexUuid>) -> Result<()> {
    let outcome = within(BRIEF_LIMIT, secure(services, indices, QueuedPoints::Write)).await;
    services.memory::<Rounds>().forget_secured(indices);
    outcome
}

async fn before_change<R: Request<Services = CcrServices>>(
    services: &CcrServices,
    context: &mut Context,
    indices: &[Arc<IndexMetadata>],
    request: fn(BTreeSet<IndexUuid>) -> R,
) -> bool {
    if indices.is_empty() || services.cluster.state().written_archive().is_none() {
        return true;
    }

    let began = clock::now();
    let uuids = indices.iter().map(|index| index.uuid.clone()).collect();
    let outcome = ask_manager(services, request(uuids), BRIEF_LIMIT).await;
    if let Err(error) = &outcome {
        log::warn!(index = indices[0].name, indices = indices.len(), %error, "the archive does not have the last writes of an index yet");
    }
    context.deadline += clock::now().saturating_duration_since(began);
    outcome.is_ok()
}

async fn ask_manager<R: Request<Services = CcrServices>>(
    services: &CcrServices,
    request: R,
    limit: Duration,
) -> Result<R::Response> {
    let manager = services
        .cluster
        .manager()
        .ok_or_else(|| Error::unreachable("there is no cluster manager".to_owned()))?;
    call(services, &manager.id, request, limit).await
}

async fn within(limit: Duration, work: impl Future<Output = Result<()>>) -> Result<()> {
    let outcome = clock::timeout(limit, work).await;
    outcome.unwrap_or_else(|| {
        Err(Error::Timeout {
            reason: "the repository or a node is slow".into(),
        })
    })
}

fn is_among(indices: Option<&BTreeSet<IndexUuid>>, uuid: &IndexUuid) -> bool {
    indices.is_none_or(|indices| indices.contains(uuid))
}

#[tandem_common::boxed]
async fn secure(
    services: &CcrServices,
    indices: &BTreeSet<IndexUuid>,
    queued: QueuedPoints,
) -> Result<()> {
    let rounds = services.memory::<Rounds>();
    rounds.forget_secured(indices);
    let last = rounds.last();
    if note_secured(services, &last, indices).await {
        return Ok(());
    }
    rounds.require_healthy()?;
    let outcome = rounds.catch_up(Some(indices), queued).await;
    // An index that still takes writes is not secured: those since the round go with it.
    let last = rounds.last();
    note_secured(services, &last, indices).await;
    outcome
}

/// Records those of `indices` that are just as the `last` round has left them. Returns whether that
/// is all of them that the archive takes.
#[tandem_common::boxed]
async fn note_secured(services: &CcrServices, last: &Ended, indices: &BTreeSet<IndexUuid>) -> bool {
    let catalogue = &last.catalogue;
    let view = consistent_point::survey_of(services, catalogue, indices).await;
    let next = Draft::new(catalogue, None, &view).finish(&[], &BTreeMap::new());
    let mut secured = Secured::new();
    let mut has_all = true;
    for (uuid, position) in next
        .positions
        .iter()
        .filter(|(uuid, _)| indices.contains(*uuid))
    {
        let is_same = catalogue.positions.get(uuid) == Some(position)
            && catalogue.indices.get(uuid) == next.indices.get(uuid);
        if is_same && position.lacks.is_none() && !last.opening.contains(uuid) {
            secured.insert(uuid.clone(), position.shards.clone());
        } else {
            has_all = false;
        }
    }
    services
        .memory::<Rounds>()
        .0
        .send_modify(|shared| shared.secured.extend(secured));
    has_all
}

impl Rounds {
    pub(super) fn begin(&self) {
        self.0.send_modify(|shared| {
            (shared.begun, shared.running_since) = (shared.begun + 1, Some(clock::now()))
        });
    }

    pub(super) fn end(&self, ended: Ended) {
        self.0.send_modify(|shared| {
            shared.secured.retain(|uuid, shards| {
                ended
                    .catalogue
                    .positions
                    .get(uuid)
                    .is_some_and(|position| position.shards == *shards)
            });
            (shared.ended, shared.running_since, shared.last) =
                (shared.begun, None, Arc::new(ended));
        });
    }

    /// Returns, once, whether a deletion cannot wait for the queued points.
    pub(super) fn take_wants_present(&self) -> bool {
        self.0
            .send_if_modified(|shared| std::mem::take(&mut shared.wants_present))
    }

    /// Records that a poll begins, and returns whether it was asked for.
    pub(super) fn begin_poll(&self) -> bool {
        let mut is_requested = false;
        self.0.send_modify(|shared| {
            shared.poll_begun += 1;
            is_requested = std::mem::take(&mut shared.wants_point);
        });
        is_requested
    }

    pub(super) fn end_poll(&self, polled: Polled) {
        self.0.send_modify(|shared| {
            shared.poll_ended = shared.poll_begun;
            if polled == Polled::Taken {
                shared.poll_taken = shared.poll_begun;
            }
        });
    }

    /// Returns when a restore point is asked for.
    pub(super) async fn point_wanted(&self) {
        self.wait_for(|shared| shared.wants_point).await;
    }

    async fn take_point(&self) -> bool {
        let mut number = 0;
        self.0.send_modify(|shared| {
            shared.wants_point = true;
            number = shared.poll_begun + 1;
        });
        self.wait_for(move |shared| shared.poll_ended >= number)
            .await;
        self.0.borrow().poll_taken >= number
    }

    /// Forgets what a writer knew that no longer runs on this node.
    pub(super) fn forget(&self) {
        self.0.send_modify(|shared| {
            (shared.running_since, shared.last, shared.secured) =
                (None, Arc::default(), Secured::new())
        });
    }

    /// Returns when a round is asked for and may begin. The last one began at `began`.
    pub(super) async fn wanted(&self, began: Instant) {
        self.wait_for(|shared| shared.wanted > shared.begun || shared.wants_point)
            .await;
        clock::sleep((began + SPACING).saturating_duration_since(clock::now())).await;
    }

    pub(super) fn secured(&self) -> Secured {
        self.0.borrow().secured.clone()
    }

    fn forget_secured(&self, indices: &BTreeSet<IndexUuid>) {
        self.0
            .send_modify(|shared| shared.secured.retain(|uuid, _| !indices.contains(uuid)));
    }

    fn last(&self) -> Arc<Ended> {
        Arc::clone(&self.0.borrow().last)
    }

    async fn wait_for(&self, is_so: impl Fn(&Shared) -> bool) {
        let mut changes = self.0.subscribe();
        _ = changes.wait_for(is_so).await;
    }

    fn require_healthy(&self) -> Result<()> {
        let is_slow = self
            .0
            .borrow()
            .running_since
            .is_some_and(|since| clock::now() > since + BRIEF_LIMIT);
        let trouble = self
            .last()
            .error
            .clone()
            .or_else(|| is_slow.then(|| "the repository or a node is slow".to_owned()));
        trouble.map_or(Ok(()), |reason| Err(Error::IllegalState { reason }))
    }

    /// Waits for a round that begins after this call, and for more while they may bring what it
    /// lacks of `indices`, by default of all.
    async fn catch_up(
        &self,
        indices: Option<&BTreeSet<IndexUuid>>,
        queued: QueuedPoints,
    ) -> Result<()> {
        let began = clock::now();
        loop {
            let number = self.0.borrow().begun + 1;
            self.0
                .send_modify(|shared| shared.wanted = shared.wanted.max(number));
            self.wait_for(move |shared| shared.ended >= number).await;
            let ended = self.last();
            if let Some(reason) = ended.error.clone() {
                return Err(Error::IllegalState { reason });
            }
            if ended.was_queued
                && queued == QueuedPoints::Skip
                && clock::now() > began + QUEUE_TIMEOUT
            {
                self.0.send_modify(|shared| shared.wants_present = true);
            }
            if ended.was_queued || ended.opening.iter().any(|uuid| is_among(indices, uuid)) {
                continue;
            }
            let Some((reason, awaits_base)) = first_lack(&ended.catalogue, indices) else {
                return Ok(());
            };
            if awaits_base && ended.stores_bases {
                clock::sleep(BASE_PAUSE).await;
            } else if !ended.is_behind {
                return Err(Error::IllegalState { reason });
            }
        }
    }
}

/// Returns why a catalogue lacks one of `indices`, and whether any of them waits for a base.
fn first_lack(
    catalogue: &Catalogue,
    indices: Option<&BTreeSet<IndexUuid>>,
) -> Option<(String, bool)> {
    let wanted = catalogue
        .positions
        .iter()
        .filter(|(uuid, _)| is_among(indices, uuid) && !catalogue.is_unreadable_deletion(uuid));
    let lacks = wanted.filter_map(|(uuid, position)| {
        let lack = position.lacks.as_ref()?;
        let index = catalogue.indices.get(uuid)?;
        let logs = catalogue.logs.get(uuid)?;
        Some((
            format!("index [{}]: {}", index.name, lack.reason),
            logs.iter().any(|log| matches!(log.base, Base::Awaited(_))),
        ))
    });
    lacks.reduce(|(first, awaits_base), (_, other)| (first, awaits_base || other))
}
