//! Finds the mark that a writer goes on from, or begins a timeline.
//!
//! A timeline is continued only on evidence that this cluster has written its newest mark. Beginning one is always safe, and costs new
//! bases.

use super::primaries::shelf_at;
use super::requests::Place;
use super::{commit, confirm};
use crate::format::{Catalogue, Key, Mark, Parent, Shelf, Timeline, keys};
use tandem_common::env::clock;
use tandem_common::ids::random_text_id;
use tandem_common::{Error, Result, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::archive::{ArchiveConfig, CurrentTimeline, Succession};
use tandem_state::command::archive::ArchiveCommand;
use tandem_state::snapshots::RepositoryMetadata;

/// The times of marks only rise. If the newest is further ahead of the clock than this, they would be wrong for too long.
pub(super) const AHEAD_MILLIS_MAX: i64 = 600_000;

/// A timeline that this node may write.
pub(super) struct Opened {
    pub(super) place: Place,
    pub(super) shelf: Shelf,
    pub(super) key: Key,
    /// The term of this node as the cluster manager.
    pub(super) term: u64,
    /// The newest mark.
    pub(super) newest: Option<(Mark, Catalogue)>,
}

/// Continues the timeline of this cluster if it can, and begins one otherwise. Returns it with its record.
#[tandem_common::boxed]
pub(super) async fn open(services: &CcrServices) -> Result<(Opened, Timeline)> {
    let term = confirm(services).await?;
    let state = services.cluster.state();
    let config = config_of(&state)?;
    let Some(current) = &config.timeline else { return begin(services, &state, term, Succession::Renewal).await };
    if let Some(cause) = succession(&state, current) {
        return begin(services, &state, term, cause).await;
    }
    let opened = at(services, &state, term, current.id.clone()).await?;
    let cause = match newest(&opened).await {
        Ok(Some((mark, _))) if !has_written(&state, &mark) => Succession::Copy,
        Ok(Some(newest)) if newest.0.id.at_millis <= clock::wall_millis() + AHEAD_MILLIS_MAX => {
            let record = opened.shelf.describe().await?;
            return Ok((Opened { newest: Some(newest), ..opened }, record));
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

/// Returns why this cluster must not continue `current`. Pure.
fn succession(state: &ClusterState, current: &CurrentTimeline) -> Option<Succession> {
    if current.cluster_uuid == state.cluster_uuid || current.ended == Some(Succession::Copy) {
        return current.ended;
    }
    // A promoted standby keeps its group. One whose group was deleted has taken nobody's place.
    Some(if state.standby_group().is_some() { Succession::Failover } else { Succession::Copy })
}

/// Begins a timeline, because the present one was removed, or a copy of this cluster writes it too.
#[tandem_common::boxed]
pub(super) async fn leave(services: &CcrServices) -> Result<(Opened, Timeline)> {
    let term = confirm(services).await?;
    begin(services, &services.cluster.state(), term, Succession::Renewal).await
}

/// Reads the newest mark, unless the timeline has another key.
async fn newest(opened: &Opened) -> Result<Option<(Mark, Catalogue)>> {
    if opened.shelf.describe().await?.key_id != opened.key.id() {
        return Ok(None);
    }
    let Some(id) = opened.shelf.newest().await? else { return Ok(None) };
    opened.shelf.open(id).await.map(Some)
}

/// Whether a mark is of this cluster, and not of the one whose disks it was copied from.
fn has_written(state: &ClusterState, mark: &Mark) -> bool {
    mark.state.as_ref().is_none_or(|position| {
        let incarnation = state.incarnations.latest.iter().find(|one| one.id == position.incarnation);
        state.descends_from(position) && incarnation.is_none_or(|one| one.number >= state.incarnations.copied)
    })
}

#[tandem_common::boxed]
async fn begin(services: &CcrServices, state: &ClusterState, term: u64, cause: Succession) -> Result<(Opened, Timeline)> {
    let after = config_of(state)?.timeline.clone();
    let opened = at(services, state, term, random_text_id()).await?;
    let id = opened.place.timeline.clone();
    let missing_timeline = missing_before(&opened.shelf, after.as_ref()).await?;
    let restored_to = |timeline: &str| {
        let point = state.snapshots.archive_restores.restored_from.as_ref();
        point.filter(|point| cause == Succession::Copy && point.timeline == timeline).map(|point| point.at_millis)
    };
    let timeline = Timeline {
        id: id.clone(),
        cluster_name: state.cluster_name.clone(),
        cluster_uuid: state.cluster_uuid.clone(),
        began_millis: clock::wall_millis(),
        key_id: opened.key.id(),
        parent: after.as_ref().map(|after| Parent { timeline: after.id.clone(), cause, restored_to_millis: restored_to(&after.id) }),
        missing_timeline,
    };
    opened.shelf.write(&keys::timeline(&id), timeline.clone()).await?;
    commit(services, ArchiveCommand::BeginTimeline { id: id.clone(), after }).await?;
    log::info!(repository = opened.place.repository, timeline = id, "the archive begins a timeline");
    Ok((opened, timeline))
}

/// Returns the timeline that the repository of `shelf` should have and lacks: `after`, or one that `after` has missed. An operator who has
/// ended `after` has accepted that.
async fn missing_before(shelf: &Shelf, after: Option<&CurrentTimeline>) -> Result<Option<String>> {
    let Some(after) = after.filter(|after| after.ended.is_none()) else { return Ok(None) };
    let parent = Shelf { timeline: after.id.clone(), ..shelf.clone() };
    Ok(parent.find().await?.map_or_else(|| Some(after.id.clone()), |record| record.missing_timeline))
}

async fn at(services: &CcrServices, state: &ClusterState, term: u64, timeline: String) -> Result<Opened> {
    let config = config_of(state)?;
    let metadata = RepositoryMetadata::clone(state.snapshots.repository(&config.repository)?);
    let place = Place { repository: config.repository.clone(), metadata, timeline };
    Ok(Opened { shelf: shelf_at(services, &place).await?, place, key: Key::parse(&config.key.0)?, term, newest: None })
}

pub(super) fn config_of(state: &ClusterState) -> Result<&ArchiveConfig> {
    state.written_archive().ok_or_else(|| Error::IllegalState { reason: "the archive is stopped".into() })
}
