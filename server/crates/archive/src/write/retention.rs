//! Removes what has expired.
//!
//! The writer first raises the floor in a mark, so that readers stop offering what is below it. Some time later it removes what neither
//! the floor nor a later mark needs. What is needed is read from the floor itself. A listing only names candidates.

use super::Job;
use super::bases::replayed;
use crate::format::{Catalogue, MarkId, Shelf, keys};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result, join_in_batches, log, planted, wait_until};
use tandem_following::CcrServices;
use tandem_state::archive::{ArchiveConfig, Succession};

/// About how many candidates for the floor there are within the retention.
const FLOORS_MAX: u32 = 200;
/// Full marks are at most about this far apart.
const FULL_INTERVAL: Duration = Duration::from_secs(3_600);
/// The longest time between the raising of the floor and the removal. A restore that has begun just before has this long to read.
const GRACE_MAX: Duration = Duration::from_secs(3_600);
/// How often a removal looks whether the restores have ended.
const RESTORE_INTERVAL: Duration = Duration::from_secs(1);
/// How many objects are removed at once.
const REMOVALS_MAX: usize = 16;
/// How many timelines before the present one are looked at.
const ANCESTORS_MAX: usize = 64;

/// The removal that is under way, and how the last one went.
#[derive(Default)]
pub(super) struct Expiry {
    running: Option<(MarkId, Job<()>)>,
    /// The floor below which everything is removed.
    done: Option<MarkId>,
    pub(super) problem: Option<String>,
}

impl Expiry {
    /// Begins a removal if none runs, and the last one was for another floor. A mark must name `floor`.
    pub(super) fn reconcile(&mut self, services: &CcrServices, shelf: &Shelf, floor: Option<MarkId>, retention: Duration) {
        if let Some((below, job)) = &mut self.running {
            let Some(outcome) = job.ended() else { return };
            if let Err(error) = &outcome {
                log::warn!(%error, "what has expired in the archive was not removed");
            }
            self.done = outcome.is_ok().then_some(*below);
            self.problem = outcome.err().map(|error| format!("what has expired was not removed: {error}"));
        }
        self.running = floor.filter(|_| floor != self.done).map(|floor| {
            let (shelf, cluster) = (shelf.clone(), services.cluster.clone());
            let removal = async move {
                clock::sleep((retention / 2).min(GRACE_MAX)).await;
                // A restore in this cluster may have begun below the floor.
                let is_quiet = || cluster.state().snapshots.restores.is_empty();
                if !wait_until(RESTORE_INTERVAL, GRACE_MAX, is_quiet).await {
                    return Err(Error::Timeout { reason: "a restore is running".into() });
                }
                expire(&shelf, floor).await
            };
            (floor, Job::spawn(services, "archive-expiry", removal))
        });
    }
}

/// Returns the floor for the mark `id`, and brings the candidates up to date. Only a full mark with every index is one, so the last
/// state that could be restored as a whole never expires. Pure.
pub(super) fn raise_floor(catalogue: &mut Catalogue, id: MarkId, floor: Option<MarkId>, config: &ArchiveConfig) -> Option<MarkId> {
    let between = |earlier: MarkId, later: MarkId| Duration::from_millis(later.at_millis.abs_diff(earlier.at_millis));
    let spacing = config.retention / FLOORS_MAX;
    // No step counts for more than a usual one, so neither a clock that jumps ahead nor a long pause uses up the retention.
    let step_max = spacing + (config.retention / 2).min(FULL_INTERVAL);
    let (mut age, mut later) = (Duration::ZERO, id);
    let expired = catalogue.floors.iter().copied().rfind(|mark| {
        age += between(*mark, later).min(step_max);
        later = *mark;
        age >= config.retention
    });
    let floor = floor.max(expired.filter(|_| id.at_millis >= config.kept_until_millis));
    catalogue.floors.retain(|mark| Some(*mark) >= floor);
    if id.is_full && catalogue.is_whole() && catalogue.floors.last().is_none_or(|last| between(*last, id) >= spacing) {
        catalogue.floors.push(id);
    }
    floor
}

/// Returns the lowest number of the marks, packs and unfinished bases that the floor or a later mark needs. Pure.
pub(super) fn needed_from(catalogue: &Catalogue, floor: MarkId) -> u64 {
    planted!(NeededPackExpired, return floor.number);
    let above_base = catalogue.shards().filter(|(_, _, log, position)| log.base.checkpoint().is_none() || replayed(log, *position) > 0);
    above_base.map(|(_, _, log, _)| log.since).fold(floor.number, u64::min)
}

#[tandem_common::boxed]
async fn expire(shelf: &Shelf, floor: MarkId) -> Result<()> {
    let (_, catalogue) = shelf.open(floor).await?;
    // A later base shares files only with the one that it replaces, so it needs no older file that these lack.
    let bases: Vec<_> = catalogue.shards().filter_map(|(_, _, log, _)| log.base.files().cloned()).collect();
    let mut kept = BTreeSet::new();
    for base in bases {
        kept.extend(shelf.base(&base).await?.files.into_iter().map(|file| file.key));
        kept.insert(base.record);
    }
    // Readers find the hours by their full marks, so what stays begins with one.
    let (needed, full_marks) = (needed_from(&catalogue, floor), shelf.full_marks().await?);
    if let Some(first) = full_marks.iter().rfind(|full| full.number <= needed) {
        remove_below(shelf, &full_marks, first.number, &kept).await?;
    }
    // Listings that lack the floor are too old to show that another timeline has ended.
    if full_marks.contains(&floor) { remove_ancestors(shelf, floor).await } else { Ok(()) }
}

/// Removes the timelines whose place this one has taken, if they ended before its floor. One that is still written has not.
async fn remove_ancestors(shelf: &Shelf, floor: MarkId) -> Result<()> {
    let (mut ancestors, mut parent) = (Vec::new(), shelf.describe().await?.parent);
    while let Some(link) = parent.take().filter(|link| link.cause != Succession::Copy && ancestors.len() < ANCESTORS_MAX) {
        let ancestor = Shelf { timeline: link.timeline, ..shelf.clone() };
        parent = match ancestor.describe().await {
            // It has expired, or is in another repository.
            Err(Error::Corrupt { .. }) => break,
            described => described?.parent,
        };
        ancestors.push(ancestor);
    }
    // The oldest first, and its record last, so that what is left after a failure is found again.
    for ancestor in ancestors.iter().rev() {
        let Some(newest) = ancestor.newest().await? else { continue };
        if newest.at_millis >= floor.at_millis || has_recent_mark(ancestor, floor).await? {
            break;
        }
        let full_marks = ancestor.full_marks().await?;
        remove_below(ancestor, &full_marks, u64::MAX, &BTreeSet::new()).await?;
        ancestor.repository.remove(&keys::timeline(&ancestor.timeline)).await?;
        log::info!(timeline = ancestor.timeline, "a former timeline of the archive has expired");
    }
    Ok(())
}

/// Whether the last two hours have a mark that is not older than `floor`. The listing of the full marks may have lacked the later ones.
async fn has_recent_mark(shelf: &Shelf, floor: MarkId) -> Result<bool> {
    let hour = clock::wall_millis().div_euclid(keys::HOUR_MILLIS);
    let marks = [shelf.marks_of_hour(hour - 1).await?, shelf.marks_of_hour(hour).await?].concat();
    Ok(marks.iter().any(|mark| mark.at_millis >= floor.at_millis))
}

/// Removes the objects with a number below `first`, except `kept`. The full marks go last, because their hours say where to look.
#[tandem_common::boxed]
async fn remove_below(shelf: &Shelf, full_marks: &[MarkId], first: u64, kept: &BTreeSet<String>) -> Result<()> {
    let timeline = &shelf.timeline;
    let (mut folders, mut in_use) = (BTreeSet::<String>::new(), BTreeSet::<String>::new());
    for full in full_marks {
        let of_hour = [keys::marks(timeline, full.hour()), keys::packs(timeline, full.hour())];
        if full.number < first { folders.extend(of_hour) } else { in_use.extend(of_hour) }
    }
    for folder in folders.into_iter().chain([keys::bases(timeline), keys::full_marks(timeline)]) {
        let mut expired = shelf.repository.list(&folder).await?;
        expired.retain(|(key, _)| keys::number_in(&folder, key).is_some_and(|number| number < first) && !kept.contains(key));
        let removals: Vec<_> = expired.iter().map(|(key, _)| shelf.repository.remove(key)).collect();
        join_in_batches(REMOVALS_MAX, removals).await.into_iter().collect::<Result<()>>()?;
        // The folder of an hour that is still written may be empty now, and have a new object when it is removed.
        expired.retain(|_| !in_use.contains(&folder));
        let emptied: BTreeSet<&str> = expired.iter().filter_map(|(key, _)| Some(key.rsplit_once('/')?.0)).collect();
        for name in emptied {
            shelf.repository.prune(name).await?;
        }
    }
    Ok(())
}
