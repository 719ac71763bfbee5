//! Decides what has expired.
//!
//! The writer first raises the floor in a mark, so that readers stop offering what is below it.
//! Some time later it removes what neither the floor nor a later mark needs. What is needed is read
//! from the floor itself. A listing only names candidates. In an append-only repository it only
//! announces, and [another cluster](crate::cleanup) deletes.
//!
//! A timeline has no floor until it is as old as the retention, which none gets if the lead changes
//! more often than that. So until then the floor is looked for in the timelines before it, and
//! those that ended earlier are removed.

use super::Job;
use super::bases::replayed;
use super::removal::Removal;
use super::timeline::config_of;
use crate::format::{Catalogue, MarkId, Timeline, TimelineStore, keys};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result, log, planted, wait_until};
use tandem_following::CcrServices;
use tandem_state::archive::{ArchiveConfig, Succession};

/// About how many candidates for the floor there are within the retention.
const FLOORS_MAX: u32 = 200;
/// Full marks are at most about this far apart.
const FULL_INTERVAL: Duration = Duration::from_secs(3_600);
/// The longest time between the raising of the floor and the removal. A restore that has begun just
/// before has this long to read.
const GRACE_MAX: Duration = Duration::from_secs(3_600);
/// How often a removal looks whether the restores have ended.
const RESTORE_INTERVAL: Duration = Duration::from_secs(1);
/// How many timelines before the present one are looked at. Earlier ones would never be found
/// again.
const ANCESTORS_MAX: usize = 10_000;
/// The longest pause before a timeline without a floor looks at those before it, and so between two
/// attempts.
const ANCESTORS_PAUSE_MAX: Duration = Duration::from_secs(60);

/// What may have expired.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Due {
    /// What is below this floor, which a mark names.
    Below(MarkId),
    /// Former timelines. The present one has no floor, but these candidates for it.
    Ancestors(Vec<MarkId>),
}

impl Due {
    /// Pure.
    pub(super) fn of(
        floor: Option<MarkId>,
        catalogue: &Catalogue,
        timeline: &Timeline,
        config: &ArchiveConfig,
    ) -> Option<Self> {
        let is_successor = timeline
            .parent
            .as_ref()
            .is_some_and(|parent| parent.cause != Succession::Copy);
        let may_expire = catalogue
            .floors
            .last()
            .is_some_and(|newest| newest.at_millis >= config.kept_until_millis);
        floor.map(Self::Below).or_else(|| {
            (is_successor && may_expire).then(|| Self::Ancestors(catalogue.floors.clone()))
        })
    }
}

/// The removal that is under way, and how the last one went.
#[derive(Default)]
pub(super) struct Expiry {
    running: Option<(Due, Job<()>)>,
    /// What the last removal has completed.
    done: Option<Due>,
    pub(super) problem: Option<String>,
}

impl Expiry {
    /// Begins a removal if none runs, and the last one was for something else.
    pub(super) fn reconcile(
        &mut self,
        services: &CcrServices,
        store: &TimelineStore,
        due: Option<Due>,
        retention: Duration,
    ) {
        if let Some((begun, job)) = &mut self.running {
            let Some(outcome) = job.ended() else { return };
            if let Err(error) = &outcome {
                log::warn!(%error, "what has expired in the archive was not removed");
            }
            self.done = outcome.is_ok().then(|| begun.clone());
            self.problem = outcome
                .err()
                .map(|error| format!("what has expired was not removed: {error}"));
        }
        self.running = due
            .filter(|due| self.done.as_ref() != Some(due))
            .map(|due| {
                let store = store.clone();
                let cluster = services.cluster.clone();
                let begun = due.clone();
                let removal = async move {
                    let grace = grace_period(retention);
                    clock::sleep(if matches!(due, Due::Below(_)) {
                        grace
                    } else {
                        grace.min(ANCESTORS_PAUSE_MAX)
                    })
                    .await;
                    // A restore in this cluster may have begun below the floor.
                    let is_quiet = || cluster.state().snapshots.restores.is_empty();
                    if !wait_until(RESTORE_INTERVAL, GRACE_MAX, is_quiet).await {
                        return Err(Error::Timeout {
                            reason: "a restore is running".into(),
                        });
                    }
                    match due {
                        Due::Below(floor) => {
                            expire(&store, Some(floor), expired_ancestors(&store, floor).await?)
                                .await
                        }
                        Due::Ancestors(candidates) => {
                            // No mark has announced this removal, so a retention that was
                            // lengthened during the wait still counts.
                            let longest = config_of(&cluster.state())?.retention.max(retention);
                            // The timeline may not last for the grace, so that is added to the age
                            // instead.
                            expire_ancestors(&store, candidates, longest + grace).await
                        }
                    }
                };
                (begun, Job::spawn(services, "archive-expiry", removal))
            });
    }
}

/// Returns the floor for the mark `id`, and brings the candidates up to date. Only a full mark with
/// every index is one, so the last state that could be restored as a whole never expires. Pure.
pub(super) fn raise_floor(
    catalogue: &mut Catalogue,
    id: MarkId,
    floor: Option<MarkId>,
    config: &ArchiveConfig,
) -> Option<MarkId> {
    let spacing = config.retention / FLOORS_MAX;
    let expired = newest_expired(&catalogue.floors, id, config.retention);
    let floor = if id.at_millis >= config.kept_until_millis {
        floor.max(expired)
    } else {
        floor
    };
    catalogue.floors.retain(|mark| Some(*mark) >= floor);
    if id.is_full
        && catalogue.is_whole()
        && catalogue
            .floors
            .last()
            .is_none_or(|last| between(*last, id) >= spacing)
    {
        catalogue.floors.push(id);
    }
    floor
}

/// Returns the newest of the candidates, which are oldest first, that is at least as old as
/// `retention` at the mark `now`. Pure.
fn newest_expired(candidates: &[MarkId], now: MarkId, retention: Duration) -> Option<MarkId> {
    // No step counts for more than a usual one, so neither a clock that jumps ahead nor a long
    // pause uses up the retention.
    let step_max = retention / FLOORS_MAX + (retention / 2).min(FULL_INTERVAL);
    let mut age = Duration::ZERO;
    let mut later = now;
    candidates.iter().copied().rfind(|mark| {
        age += between(*mark, later).min(step_max);
        later = *mark;
        age >= retention
    })
}

fn between(earlier: MarkId, later: MarkId) -> Duration {
    Duration::from_millis(later.at_millis.abs_diff(earlier.at_millis))
}

/// Puts the candidates of an earlier timeline before the others, and returns the newest of all that
/// is as old as `age`. What an old leader has written beside its successor adds no age. Pure.
fn reach_back(
    candidates: &mut Vec<MarkId>,
    mut earlier: Vec<MarkId>,
    age: Duration,
) -> Option<MarkId> {
    let first = *candidates.first()?;
    let now = *candidates.last()?;
    earlier.retain(|mark| mark.at_millis < first.at_millis);
    earlier.append(candidates);
    *candidates = earlier;
    newest_expired(candidates, now, age)
}

/// Returns the lowest number of the marks, packs and unfinished bases that the floor or a later
/// mark needs. Pure.
pub(super) fn needed_from(catalogue: &Catalogue, floor: MarkId) -> u64 {
    planted!(NeededPackExpired, return floor.number);
    let begun = catalogue
        .shards()
        .filter(|(_, _, log, position)| !log.is_unbegun(*position));
    let above_base = begun.filter(|(_, _, log, position)| {
        log.base.checkpoint().is_none() || replayed(log, *position) > 0
    });
    above_base
        .map(|(_, _, log, _)| log.since)
        .fold(floor.number, u64::min)
}

/// Returns the time from the raising of a floor until what is below it may be removed.
pub(crate) fn grace_period(retention: Duration) -> Duration {
    (retention / 2).min(GRACE_MAX)
}

/// Removes what is below the floor of the writer's timeline, the timelines `expired`, and what
/// earlier removals have left.
#[tandem_common::boxed]
async fn expire(store: &TimelineStore, floor: Option<MarkId>, expired: Vec<String>) -> Result<()> {
    let mut removal = Removal::new(Arc::clone(&store.repository)).await?;
    // The listing may lack them.
    removal.timelines.extend(
        ancestors_of(store)
            .await?
            .into_iter()
            .map(|ancestor| ancestor.timeline),
    );
    removal.timelines.insert(store.timeline.clone());
    if removal.tombstones.contains(&store.timeline) {
        return Err(Error::IllegalState {
            reason: "the present timeline was removed".into(),
        });
    }
    removal.expired = removal.tombstones.iter().cloned().chain(expired).collect();
    removal
        .floors
        .extend(floor.map(|floor| (store.timeline.clone(), floor)));
    if store.repository.is_append_only() {
        return removal.write_tombstones().await;
    }
    removal.run().await?;
    Ok(())
}

/// Finds the former timeline with the newest whole state that is as old as `age`. That one stays,
/// and those before it are removed.
#[tandem_common::boxed]
async fn expire_ancestors(
    store: &TimelineStore,
    mut candidates: Vec<MarkId>,
    age: Duration,
) -> Result<()> {
    for ancestor in ancestors_of(store).await? {
        if ancestor.is_removed().await? {
            continue;
        }
        let Some(full) = ancestor.full_marks().await?.pop() else {
            continue;
        };
        let earlier = match ancestor.open(full).await {
            // A damaged timeline is no state to fall back on.
            Err(Error::Corrupt { .. }) => continue,
            opened => opened?.1.floors,
        };
        if let Some(floor) = reach_back(&mut candidates, earlier, age) {
            return expire(store, None, expired_ancestors(&ancestor, floor).await?).await;
        }
    }
    Ok(())
}

/// Returns the timelines whose place this one has taken, newest first.
pub(crate) async fn ancestors_of(store: &TimelineStore) -> Result<Vec<TimelineStore>> {
    let mut ancestors = Vec::new();
    let mut parent = store.describe().await?.parent;
    while let Some(link) = parent
        .take()
        .filter(|link| link.cause != Succession::Copy && ancestors.len() < ANCESTORS_MAX)
    {
        let ancestor = TimelineStore {
            timeline: link.timeline,
            ..store.clone()
        };
        parent = match ancestor.describe().await {
            // It has expired, or is in another repository.
            Err(Error::Corrupt { .. }) => break,
            described => described?.parent,
        };
        ancestors.push(ancestor);
    }
    Ok(ancestors)
}

/// Returns the timelines whose place this one has taken, if they ended before its floor. One that
/// is still written has not.
#[tandem_common::boxed]
pub(crate) async fn expired_ancestors(store: &TimelineStore, floor: MarkId) -> Result<Vec<String>> {
    let mut expired = Vec::new();
    // Listings that lack the floor are too old to show that another timeline has ended.
    if !store.full_marks().await?.contains(&floor) {
        return Ok(expired);
    }
    for ancestor in ancestors_of(store).await?.into_iter().rev() {
        let Some(newest) = ancestor.newest().await? else {
            continue;
        };
        if newest.at_millis >= floor.at_millis || has_recent_mark(&ancestor, floor).await? {
            break;
        }
        expired.push(ancestor.timeline);
    }
    Ok(expired)
}

/// Whether the last two hours have a mark that is not older than `floor`. The listing of the full
/// marks may have lacked the later ones.
async fn has_recent_mark(store: &TimelineStore, floor: MarkId) -> Result<bool> {
    let hour = clock::wall_millis().div_euclid(keys::HOUR_MILLIS);
    let marks = [
        store.marks_of_hour(hour - 1).await?,
        store.marks_of_hour(hour).await?,
    ]
    .concat();
    Ok(marks.iter().any(|mark| mark.at_millis >= floor.at_millis))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marks(seconds: &[i64]) -> Vec<MarkId> {
        seconds
            .iter()
            .map(|second| MarkId {
                number: 1,
                at_millis: second * 1_000,
                tag: 0,
                is_full: true,
            })
            .collect()
    }

    #[test]
    fn timelines_that_are_each_shorter_than_the_retention_add_up_to_it() {
        // The seconds of the candidates of each timeline, the present one first, and the floor for
        // an age of 100 s.
        let cases: [(&[&[i64]], Option<i64>); 5] = [
            (
                &[&[180, 200], &[140, 160], &[80, 100, 120], &[40, 60]],
                Some(100),
            ),
            (&[&[180, 200], &[140, 160]], None),
            (&[&[180, 200], &[], &[60, 100, 140]], Some(100)),
            // The clock has jumped.
            (&[&[9_000], &[140, 160]], None),
            // The old leader has gone on.
            (&[&[180, 200], &[160, 220, 260, 300]], None),
        ];
        for (timelines, expected) in cases {
            let mut candidates = marks(timelines[0]);
            let floor = timelines[1..].iter().find_map(|earlier| {
                reach_back(&mut candidates, marks(earlier), Duration::from_secs(100))
            });
            assert_eq!(
                floor.map(|floor| floor.at_millis / 1_000),
                expected,
                "{timelines:?}"
            );
        }
    }
}
