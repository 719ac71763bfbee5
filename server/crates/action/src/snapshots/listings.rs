//! Lists each repository in the background, so that a scrape of the metrics neither waits for a
//! store nor adds to the calls that hang.

use super::get::SnapshotInfo;
use super::{SnapshotState, jobs};
use crate::Services;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Reconciler, Result, log};
use tandem_state::ClusterState;
use tandem_state::command::snapshots::SnapshotCommand;

/// How often a repository is listed while this cluster does not change it.
const INTERVAL: Duration = Duration::from_secs(60);
/// While a listing takes longer than this, its repository counts as unreadable.
const PATIENCE: Duration = Duration::from_secs(3);

/// What is known of one snapshot.
#[derive(Clone, Copy, Debug)]
pub struct Summary {
    /// Its state.
    pub state: SnapshotState,
    /// When it ended, in epoch milliseconds.
    pub end_millis: Option<i64>,
}

/// The snapshots that have a manifest, by UUID; `None` if the repository cannot be read.
type Listing = Option<BTreeMap<String, Summary>>;

/// The latest listing of each repository on this node.
#[derive(Default)]
pub struct Listings(Mutex<BTreeMap<String, Listing>>);

impl Listings {
    /// Returns the repositories that were listed, each with its snapshots unless it cannot be read.
    /// Running and failed snapshots are those of `state`.
    pub fn latest<'a>(&self, state: &'a ClusterState) -> Vec<(&'a str, Option<Vec<Summary>>)> {
        let with_state = |name: &str, finished: &BTreeMap<String, Summary>| {
            let failed = state
                .snapshots
                .failed
                .iter()
                .filter(|failed| failed.repository == name);
            let mut all: BTreeMap<&String, Summary> = failed
                .map(|failed| {
                    (
                        &failed.header.uuid,
                        Summary {
                            state: SnapshotState::Failed,
                            end_millis: Some(failed.end_millis),
                        },
                    )
                })
                .collect();
            all.extend(finished.iter().map(|(uuid, summary)| (uuid, *summary)));
            let in_progress = Summary {
                state: SnapshotState::InProgress,
                end_millis: None,
            };
            all.extend(
                state
                    .snapshots
                    .running_in(name)
                    .map(|running| (&running.header.uuid, in_progress)),
            );
            all.into_values().collect()
        };
        let listings = self.0.lock();
        let of = |name: &'a String| {
            Some((
                name.as_str(),
                listings
                    .get(name)?
                    .as_ref()
                    .map(|finished| with_state(name, finished)),
            ))
        };
        state.snapshots.repositories.keys().filter_map(of).collect()
    }
}

/// Keeps one task running for each repository. It starts over when the settings change.
pub(super) fn start(services: &Services) {
    let services = services.clone();
    services
        .tasks
        .clone()
        .spawn("repository-listings", async move {
            let mut states = services.cluster.watch();
            let mut running = Reconciler::new(&services.tasks, "repository-listing");
            loop {
                let known = states.borrow_and_update().snapshots.repositories.clone();
                let keys = known.iter().map(|(name, one)| {
                    (
                        (
                            name.clone(),
                            one.kind.clone(),
                            one.settings.to_flat_json().to_string(),
                        ),
                        (),
                    )
                });
                running.reconcile(keys, |(name, ..), ()| {
                    keep_listing(services.clone(), name.clone())
                });
                services
                    .listings
                    .0
                    .lock()
                    .retain(|name, _| known.contains_key(name));
                if states
                    .wait_for(|state| state.snapshots.repositories != known)
                    .await
                    .is_err()
                {
                    return;
                }
            }
        });
}

async fn keep_listing(services: Services, name: String) {
    let note = |listing: Listing| drop(services.listings.0.lock().insert(name.clone(), listing));
    let last_outcome = |state: &ClusterState| {
        state
            .snapshots
            .outcomes
            .back()
            .map(|outcome| outcome.id.clone())
    };
    let mut states = services.cluster.watch();
    services.listings.0.lock().remove(&name);
    loop {
        let before = Arc::clone(&states.borrow_and_update());
        let seen = last_outcome(&before);
        let mut listing = pin!(list(&services, &name));
        let listed = match clock::timeout(PATIENCE, &mut listing).await {
            Some(listed) => listed,
            None => {
                note(None);
                listing.await
            }
        };
        let has_snapshots = listed.as_ref().is_ok_and(|snapshots| !snapshots.is_empty());
        note(
            listed
                .inspect_err(
                    |error| log::debug!(repository = name, %error, "a repository was not listed"),
                )
                .ok(),
        );
        if has_snapshots {
            note_used_folder(&services, &before, &name).await;
        }
        drop(before);
        let changed = async {
            states
                .wait_for(|state| last_outcome(state) != seen)
                .await
                .is_ok()
        };
        if clock::timeout(INTERVAL, changed).await == Some(false) {
            return;
        }
    }
}

/// Tells the cluster of a folder with snapshots that another cluster or an earlier release has
/// taken.
async fn note_used_folder(services: &Services, state: &ClusterState, name: &str) {
    let Some(location) = state
        .snapshots
        .repositories
        .get(name)
        .and_then(|metadata| metadata.folder())
    else {
        return;
    };
    if state.snapshots.is_used_folder(location) {
        return;
    }
    if let Err(error) = jobs::commit(
        services,
        SnapshotCommand::NoteUsedFolder(name.to_owned(), location.to_owned()),
    )
    .await
    {
        log::debug!(repository = name, %error, "the use of a folder was not recorded; the next listing tries again");
    }
}

async fn list(services: &Services, name: &str) -> Result<BTreeMap<String, Summary>> {
    let repository = services
        .repositories
        .get(&services.cluster.state(), name)
        .await?;
    let manifests = repository.snapshots().await?;
    let described = manifests
        .iter()
        .map(|manifest| SnapshotInfo::finished(manifest));
    Ok(described
        .map(|info| {
            (
                info.header.uuid,
                Summary {
                    state: info.state,
                    end_millis: info.end_millis,
                },
            )
        })
        .collect())
}
