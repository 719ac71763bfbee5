//! Deletes from an archive on request: what has expired, or a dead timeline. Any cluster that may
//! delete in the repository can do it, without the key, so the cluster that writes the archive
//! needs no such permission.

pub use crate::write::removal::Removed;

use crate::control::check_retention;
use crate::format::{MarkId, TimelineStore, keys};
use crate::read::needs::Needs;
use crate::read::timelines::{Survey, own_timeline};
use crate::status::{self, exact_time};
use crate::write::removal::Removal;
use crate::write::retention::{ancestors_of, expired_ancestors, grace_period};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::security::caller::require_full_admin;
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_repository::Repository;

/// For how long a timeline that has no readable mark may still get one.
const FIRST_MARK_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Where to delete.
#[derive(Clone, Debug)]
pub struct CleanupRequest {
    /// The name of the repository.
    pub repository: String,
    /// Whether only to count.
    pub dry_run: bool,
}

/// Deletes what the writers of the archive have declared expired, and what no time within
/// `retention` needs. Ages go by the store's clock, so a writer cannot hasten it.
///
/// # Errors
/// The caller is no full administrator; this cluster may not delete there; a retained timeline
/// cannot be read.
#[tandem_common::boxed]
pub async fn expire(
    services: &CcrServices,
    context: &Context,
    request: &CleanupRequest,
    retention: Duration,
) -> Result<Removed> {
    let repository = open(services, context, request).await?;
    check_retention(retention)?;
    let mut removal = Removal::new(repository).await?;
    removal.dry_run = request.dry_run;
    for store in removal.retained() {
        if is_older(&store, &keys::removed(&store.timeline), retention).await? {
            removal.expired.insert(store.timeline);
        } else if !removal.tombstones.contains(&store.timeline)
            && let Some(floor) = floor_beyond(&store, retention).await?
        {
            removal
                .expired
                .extend(expired_ancestors(&store, floor).await?);
            removal.floors.insert(store.timeline, floor);
        }
    }
    for store in removal.retained() {
        if !removal.floors.contains_key(&store.timeline) {
            add_all_needs(&mut removal.needs, &store).await?;
        }
    }
    let mut removed = removal.run().await?;
    let words = exact_time(retention).1;
    let cutoff = iso_time(clock::wall_millis() - retention.as_millis() as i64);
    removed.notes.insert(0, format!("The retention is {words}: times before {cutoff} expire, unless their writer's retention is longer."));
    Ok(removed)
}

/// Removes a timeline that nobody writes. Its objects that other timelines need stay until those no
/// longer do.
///
/// # Errors
/// As [`expire`]; there is no such timeline; it may still be written.
#[tandem_common::boxed]
pub async fn remove_timeline(
    services: &CcrServices,
    context: &Context,
    request: &CleanupRequest,
    timeline: &str,
) -> Result<Removed> {
    let repository = open(services, context, request).await?;
    let mut removal = Removal::new(Arc::clone(&repository)).await?;
    if !removal.timelines.contains(timeline) {
        return Err(Error::ResourceNotFound {
            reason: format!(
                "repository [{}] has no timeline [{timeline}]",
                request.repository
            ),
        });
    }
    let refuse = |why: &str| {
        Error::illegal_argument(format!("timeline [{timeline}] cannot be removed: {why}"))
    };
    let state = services.cluster.state();
    if state.written_archive().is_some() && own_timeline(&state) == Some(timeline) {
        return Err(refuse("this cluster writes it"));
    }
    if !removal.tombstones.contains(timeline) {
        // It may be in another repository.
        if state.written_archive().is_some()
            && status::get(services, context)
                .await
                .progress
                .restorable_from_millis
                .is_none()
        {
            return Err(refuse(
                "the present timeline of this cluster has no restore point with every index yet",
            ));
        }
        let survey = Survey::of(&repository).await?;
        let is_recent = |millis: i64| clock::wall_since(millis) < FIRST_MARK_TIMEOUT;
        let is_live = match survey.get(timeline) {
            Some(line) => line.is_live,
            None => removal
                .store(timeline)
                .newest()
                .await?
                .is_some_and(|newest| is_recent(newest.at_millis)),
        };
        if is_live {
            return Err(refuse(
                "it has a recent restore point, so its cluster seems to run",
            ));
        }
        if survey
            .get(timeline)
            .is_some_and(|line| line.extent.is_none() && is_recent(line.record.began_millis))
        {
            return Err(refuse("it has just begun"));
        }
        if let Some(successor) = incomplete_successor(&removal, timeline).await? {
            return Err(refuse(&format!(
                "its successor [{successor}] has no restore point with every index yet"
            )));
        }
    }
    removal.dry_run = request.dry_run;
    removal.expired.insert(timeline.to_owned());
    if_intact(removal.release_ancestors(timeline).await)?;
    for store in removal.retained() {
        add_all_needs(&mut removal.needs, &store).await?;
    }
    removal.run().await
}

/// Returns a timeline that has taken the place of `timeline`, if none of those can restore the
/// whole cluster.
#[tandem_common::boxed]
async fn incomplete_successor(removal: &Removal, timeline: &str) -> Result<Option<String>> {
    let mut incomplete = None;
    for store in removal.retained() {
        if removal.tombstones.contains(&store.timeline) || !descends_from(&store, timeline).await? {
            continue;
        }
        // The first mark with every index is a full one, and the first candidate for the floor.
        if let Some(full) = store.full_marks().await?.pop()
            && if_intact(store.open(full).await)?
                .is_some_and(|(_, catalogue)| !catalogue.floors.is_empty())
        {
            return Ok(None);
        }
        incomplete = Some(store.timeline);
    }
    Ok(incomplete)
}

/// Whether a timeline comes after `timeline`, also as that of a cluster which was restored from it.
async fn descends_from(store: &TimelineStore, timeline: &str) -> Result<bool> {
    let ancestors = if_intact(ancestors_of(store).await)?.unwrap_or_default();
    let original = ancestors
        .last()
        .unwrap_or(store)
        .find()
        .await?
        .and_then(|record| record.parent);
    Ok(ancestors
        .iter()
        .any(|ancestor| ancestor.timeline == timeline)
        || original.is_some_and(|parent| parent.timeline == timeline))
}

async fn open(
    services: &CcrServices,
    context: &Context,
    request: &CleanupRequest,
) -> Result<Arc<Repository>> {
    require_full_admin(services, context, "deleting from the archive")?;
    let state = services.cluster.read_index(context).await?;
    state.refuse_on_standby("the archive")?;
    if !state.snapshots.restores.is_empty() {
        return Err(Error::illegal_argument(
            "nothing is deleted from an archive while this cluster restores",
        ));
    }
    let repository = services
        .repositories
        .get(&state, &request.repository)
        .await?;
    if repository.is_readonly() || repository.is_append_only() {
        return Err(Error::illegal_argument(format!(
            "repository [{}] is [readonly] or [append_only]; send this request to a cluster that may delete there",
            request.repository
        )));
    }
    Ok(repository)
}

/// Returns the newest full mark that has every index, is older than `retention`, and is not above
/// the floor that the writer has announced.
#[tandem_common::boxed]
async fn floor_beyond(store: &TimelineStore, retention: Duration) -> Result<Option<MarkId>> {
    let announced_by = clock::wall_millis() - grace_period(retention).as_millis() as i64;
    let Some(announcement) = store.last_until(announced_by).await? else {
        return Ok(None);
    };
    let Some(floor) = store.mark(announcement).await?.floor else {
        return Ok(None);
    };
    let listed = store.full_marks().await?;
    // A listed mark may be a failed attempt that nothing builds on, but the one that it names is
    // not.
    let mut candidate = match listed
        .iter()
        .find(|id| **id <= floor && clock::wall_since(id.at_millis) < retention)
    {
        Some(first_retained) => store.mark(*first_retained).await?.previous_full,
        None => Some(floor),
    };
    while let Some(id) = candidate.filter(|id| listed.first().is_some_and(|first| first <= id)) {
        let (mark, catalogue) = store.open(id).await?;
        if catalogue.is_whole()
            && clock::wall_since(id.at_millis) >= retention
            && is_older(store, &id.key(&store.timeline), retention).await?
        {
            return Ok(Some(id));
        }
        candidate = mark
            .previous_full
            .filter(|previous| previous.number < id.number);
    }
    Ok(None)
}

/// Adds what a timeline needs from its first intact full mark on, whatever its writer has declared
/// expired.
async fn add_all_needs(needs: &mut Needs, store: &TimelineStore) -> Result<()> {
    for full in store.full_marks().await? {
        if if_intact(needs.add_from(store, full).await)?.is_some() {
            break;
        }
    }
    Ok(())
}

/// Whether an object exists, and has been stored for `age`.
async fn is_older(store: &TimelineStore, key: &str, age: Duration) -> Result<bool> {
    Ok(store
        .repository
        .written_millis(key)
        .await?
        .is_some_and(|millis| clock::wall_since(millis) >= age))
}

/// Turns a missing or damaged object into `None`. An earlier run with a shorter retention may have
/// deleted it.
fn if_intact<T>(read: Result<T>) -> Result<Option<T>> {
    match read {
        Err(Error::Corrupt { .. }) => Ok(None),
        read => read.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::{Parent, Timeline};
    use tandem_common::Settings;
    use tandem_repository::Repositories;
    use tandem_state::ClusterState;
    use tandem_state::archive::Succession;
    use tandem_state::snapshots::RepositoryMetadata;

    #[tokio::test]
    async fn a_timeline_descends_from_its_ancestors_and_from_the_one_that_its_cluster_was_restored_from()
     {
        let folder = tempfile::tempdir().unwrap();
        let data = tempfile::tempdir().unwrap();
        let mut node = Settings::new();
        let mut settings = Settings::new();
        node.set("path.repo", folder.path().to_str().unwrap())
            .set("path.data", data.path().to_str().unwrap());
        settings.set("location", "vault");
        let metadata = RepositoryMetadata {
            kind: "fs".into(),
            settings,
        };
        let repository = Repositories::new(Arc::new(node))
            .open(&ClusterState::default(), "vault", &metadata)
            .await
            .unwrap();
        repository.create(None).await.unwrap();
        let store = |id: &str| TimelineStore {
            repository: Arc::clone(&repository),
            timeline: id.into(),
        };

        let copy = Some(("original", Succession::Copy));
        let failover = Some(("restored", Succession::Failover));
        for (id, parent) in [
            ("original", None),
            ("unrelated", None),
            ("restored", copy),
            ("promoted", failover),
        ] {
            let record = Timeline {
                id: id.into(),
                cluster_name: String::new(),
                cluster_uuid: String::new(),
                began_millis: 0,
                key_id: String::new(),
                parent: parent.map(|(id, cause)| Parent {
                    timeline: id.into(),
                    cause,
                    restored_to_millis: None,
                    is_continued: false,
                }),
                missing_timeline: None,
                is_encrypted: false,
            };
            store(id).begin(&record).await.unwrap();
        }

        for (earlier, descends) in [("restored", true), ("original", true), ("unrelated", false)] {
            assert_eq!(
                descends_from(&store("promoted"), earlier).await.unwrap(),
                descends,
                "{earlier}"
            );
        }
    }
}
