//! Finds the mark that a writer goes on from, or begins a timeline.
//!
//! A timeline is continued only on evidence that this cluster has written its newest mark.
//! Beginning one is always safe, and costs new bases unless it follows a failover.

use super::chain::Chain;
use super::primaries::store_at;
use super::requests::Place;
use super::{commit, confirm, inheritance};
use crate::format::{Catalogue, Key, Mark, Parent, Timeline, TimelineStore};
use tandem_common::env::clock;
use tandem_common::ids::random_text_id;
use tandem_common::{Error, Result, join_in_batches, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::archive::{ArchiveConfig, CurrentTimeline, Succession};
use tandem_state::command::archive::{ArchiveCommand, StartArchive};
use tandem_state::snapshots::RepositoryMetadata;

/// The times of marks only rise. If the newest is further ahead of the clock than this, they would
/// be wrong for too long.
pub(super) const AHEAD_MILLIS_MAX: i64 = 600_000;
/// How many records of timelines are read at once.
const READS_MAX: usize = 32;

/// A timeline that this node may write.
pub(super) struct Opened {
    pub(super) place: Place,
    pub(super) store: TimelineStore,
    pub(super) key: Key,
    /// The term of this node as the cluster manager.
    pub(super) term: u64,
    /// Where it goes on.
    pub(super) chain: Chain,
}

/// Continues the timeline of this cluster if it can, and begins one otherwise. Returns it with its
/// record.
#[tandem_common::boxed]
pub(super) async fn open(services: &CcrServices) -> Result<(Opened, Timeline)> {
    let term = confirm(services).await?;
    let state = services.cluster.state();
    let config = config_of(&state)?;
    let Some(current) = &config.timeline else {
        return begin(services, &state, term, Succession::Renewal).await;
    };
    if let Some(cause) = succession(&state, current) {
        if cause == Succession::Failover {
            keep_encryption(services, &state, current).await?;
        }
        let state = services.cluster.state();
        return begin(services, &state, term, cause).await;
    }
    let opened = at(services, &state, term, current.id.clone()).await?;
    let cause = match newest(&opened).await {
        Ok(Some((mark, _))) if !has_written(&state, &mark) => Succession::Copy,
        Ok(Some((mark, catalogue)))
            if mark.id.at_millis <= clock::wall_millis() + AHEAD_MILLIS_MAX =>
        {
            let record = opened.store.describe().await?;
            return Ok((
                Opened {
                    chain: Chain::after(record.clone(), &mark, catalogue),
                    ..opened
                },
                record,
            ));
        }
        Ok(_) => Succession::Renewal,
        Err(error @ Error::Corrupt { .. }) => {
            log::warn!(%error, "the timeline of the archive cannot be continued");
            Succession::Renewal
        }
        Err(error) => return Err(error),
    };
    begin(services, &state, term, cause).await
}

/// Switches encryption on if the former leader had done so without this cluster learning of it, as
/// while their group was paused.
#[tandem_common::boxed]
async fn keep_encryption(
    services: &CcrServices,
    state: &ClusterState,
    former: &CurrentTimeline,
) -> Result<()> {
    let config = config_of(state)?;
    if config.encrypt || former.ended.is_some() {
        return Ok(());
    }
    let repository = services.repositories.get(state, &config.repository).await?;
    let stores = TimelineStore::all(&repository).await?;
    let reads: Vec<_> = stores.iter().map(TimelineStore::find).collect();
    let records = join_in_batches(READS_MAX, reads)
        .await
        .into_iter()
        .collect::<Result<Vec<_>>>()?;
    let newest = records
        .into_iter()
        .flatten()
        .filter(|record| record.cluster_uuid == former.cluster_uuid)
        .max_by_key(|record| record.began_millis);
    let Some(encrypted) = newest.filter(|record| record.is_encrypted) else {
        return Ok(());
    };
    if encrypted.key_id != Key::parse(&config.key.0)?.id() {
        // The operator may have destroyed the key that this cluster knows, so it must not encrypt
        // with it.
        log::error!(
            key_id = encrypted.key_id,
            "the archive continues unencrypted, because this cluster lacks the former leader's key"
        );
        return Ok(());
    }
    let start = StartArchive {
        repository: config.repository.clone(),
        interval: config.interval,
        retention: config.retention,
        check_every: config.check_every,
        key: config.key.clone(),
        encrypt: true,
        new_timeline: false,
        restored_from: None,
    };
    commit(services, ArchiveCommand::Start(start)).await
}

/// Returns why this cluster must not continue `current`. Pure.
fn succession(state: &ClusterState, current: &CurrentTimeline) -> Option<Succession> {
    if current.cluster_uuid == state.cluster_uuid || current.ended == Some(Succession::Copy) {
        return current.ended;
    }
    // A promoted standby keeps its group. One whose group was deleted has taken nobody's place.
    Some(if state.standby_group().is_some() {
        Succession::Failover
    } else {
        Succession::Copy
    })
}

/// Begins a timeline, because the present one was removed, or a copy of this cluster writes it too.
#[tandem_common::boxed]
pub(super) async fn leave(services: &CcrServices) -> Result<(Opened, Timeline)> {
    let term = confirm(services).await?;
    begin(
        services,
        &services.cluster.state(),
        term,
        Succession::Renewal,
    )
    .await
}

/// Reads the newest mark, unless the timeline was removed, or has another key or another kind of
/// encryption.
async fn newest(opened: &Opened) -> Result<Option<(Mark, Catalogue)>> {
    let record = opened.store.describe().await?;
    if record.key_id != opened.key.id()
        || record.is_encrypted != opened.place.encrypted_with.is_some()
    {
        return Ok(None);
    }
    if opened.store.is_removed().await? {
        return Ok(None);
    }
    let Some(id) = opened.store.newest().await? else {
        return Ok(None);
    };
    opened.store.open(id).await.map(Some)
}

/// Whether a mark is of this cluster, and not of the one whose disks it was copied from.
fn has_written(state: &ClusterState, mark: &Mark) -> bool {
    mark.state.as_ref().is_none_or(|position| {
        let incarnation = state
            .incarnations
            .latest
            .iter()
            .find(|one| one.id == position.incarnation);
        state.descends_from(position)
            && incarnation.is_none_or(|one| one.number >= state.incarnations.copied)
    })
}

#[tandem_common::boxed]
async fn begin(
    services: &CcrServices,
    state: &ClusterState,
    term: u64,
    cause: Succession,
) -> Result<(Opened, Timeline)> {
    let after = config_of(state)?.timeline.clone();
    let opened = at(services, state, term, random_text_id()).await?;
    let id = opened.place.timeline.clone();
    let missing_timeline = missing_before(&opened.store, after.as_ref()).await?;
    let restored_to = |timeline: &str| {
        let point = state.snapshots.archive_restores.restored_from.as_ref();
        point
            .filter(|point| cause == Succession::Copy && point.timeline == timeline)
            .map(|point| point.at_millis)
    };
    let mut timeline = Timeline {
        id: id.clone(),
        cluster_name: state.cluster_name.clone(),
        cluster_uuid: state.cluster_uuid.clone(),
        began_millis: clock::wall_millis(),
        key_id: opened.key.id(),
        parent: after.as_ref().map(|after| Parent {
            timeline: after.id.clone(),
            cause,
            restored_to_millis: restored_to(&after.id),
            is_continued: false,
        }),
        missing_timeline,
        is_encrypted: opened.place.encrypted_with.is_some(),
    };
    // An operator who ends a timeline wants one that needs nothing of it.
    let may_inherit = after.as_ref().is_some_and(|after| after.ended.is_none());
    let inherited = if may_inherit {
        inheritance::find(state, &opened.store, &timeline).await?
    } else {
        None
    };
    if let Some(parent) = &mut timeline.parent {
        parent.is_continued = inherited.is_some();
    }
    opened.store.begin(&timeline).await?;
    commit(
        services,
        ArchiveCommand::BeginTimeline {
            id: id.clone(),
            after,
        },
    )
    .await?;
    log::info!(
        repository = opened.place.repository,
        timeline = id,
        "the archive begins a timeline"
    );
    let catalogue = match inherited {
        Some(provisional) => inheritance::await_primaries(services, provisional).await,
        None => Catalogue::default(),
    };
    Ok((
        Opened {
            chain: Chain::begin(timeline.clone(), catalogue),
            ..opened
        },
        timeline,
    ))
}

/// Returns the timeline that the repository of `store` should have and lacks: `after`, or one that
/// `after` has missed. An operator who has ended `after` has accepted that.
async fn missing_before(
    store: &TimelineStore,
    after: Option<&CurrentTimeline>,
) -> Result<Option<String>> {
    let Some(after) = after.filter(|after| after.ended.is_none()) else {
        return Ok(None);
    };
    let parent = TimelineStore {
        timeline: after.id.clone(),
        ..store.clone()
    };
    Ok(parent
        .find()
        .await?
        .map_or_else(|| Some(after.id.clone()), |record| record.missing_timeline))
}

async fn at(
    services: &CcrServices,
    state: &ClusterState,
    term: u64,
    timeline: String,
) -> Result<Opened> {
    let config = config_of(state)?;
    let metadata = RepositoryMetadata::clone(state.snapshots.repository(&config.repository)?);
    let key = Key::parse(&config.key.0)?;
    let place = Place {
        repository: config.repository.clone(),
        metadata,
        timeline,
        encrypted_with: config.encrypt.then(|| key.id()),
    };
    Ok(Opened {
        store: store_at(services, &place).await?,
        place,
        key,
        term,
        chain: Chain::default(),
    })
}

pub(super) fn config_of(state: &ClusterState) -> Result<&ArchiveConfig> {
    state.written_archive().ok_or_else(|| Error::IllegalState {
        reason: "the archive is stopped".into(),
    })
}
