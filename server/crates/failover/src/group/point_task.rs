//! The task of a followed group on the cluster manager. Once a second it asks the leader for a
//! consistent point and advances the common checkpoint. It records the point if anything has
//! changed or operations are held back. A task belongs to one epoch of its group.
//!
//! A consistent point lists every index. So after one that brought nothing new, the task only asks
//! whether anything has happened on the leader.

use super::leader_calls::{self, LeaderPoint, Purpose};
use super::progress::GroupProgress;
use super::{common, submit};
use crate::group::GroupMemory;
use crate::group::delay;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Action, Context, Error, IndexUuid, Reconciler, Result, Subject, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::groups::{GroupCommand, NewPoint, NotePoint};
use tandem_state::groups::{ConsistentPoint, Group};

const ACTION: Action = Action("internal:replication/group");
/// How often a consistent point is taken.
const INTERVAL: Duration = Duration::from_secs(1);
/// The delay before retrying after an invalid consistent point, as long as the leader responds.
const RETRY_WAIT: Duration = Duration::from_millis(500);
/// The timeout for taking a consistent point.
const POINT_LIMIT: Duration = Duration::from_secs(5);
/// The timeout for a round, including its commit.
const ROUND_LIMIT: Duration = Duration::from_secs(30);
/// How many rounds pass before an announcement that has failed is repeated.
const ANNOUNCE_ROUNDS: u64 = 5;
/// How many rounds pass before a group that its leader may not have stored is announced again.
const REANNOUNCE_ROUNDS: u64 = 60;
/// How long rounds may fail before that is logged. An occasional invalid consistent point is
/// normal.
const QUIET_FAILURES: Duration = Duration::from_secs(10);

/// The observations of a group's task.
#[derive(Debug, Default)]
pub(super) struct Watched {
    /// For each consistent point from the common checkpoint on: when the leader last reported it as
    /// current, and the age that the leader reported.
    current: BTreeMap<u64, (Instant, Duration)>,
    /// The time on the leader's clock at which it was last known to be at the newest consistent
    /// point, and the age of that knowledge when it was asked.
    heard: Option<(i64, Instant, Duration)>,
    waiting_for: Vec<String>,
    /// The error of the last round, and its time in epoch milliseconds.
    failure: Option<(Error, i64)>,
    /// The same for the task that takes the metadata.
    metadata_failure: Option<(Error, i64)>,
}

/// A round that had nothing to record and nothing to wait for.
#[derive(Clone, Copy)]
struct Quiet {
    /// The version of this cluster's state.
    version: u64,
    /// The activity of the leader before that round's consistent point, if it was asked for and
    /// told.
    activity: Option<u64>,
}

/// Starts the loop that reconciles the tasks with the cluster state.
pub(super) fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("groups", async move {
        let mut running = Reconciler::new(&services.tasks, "group-moments");
        let on_state = |state: &ClusterState| {
            reconcile(&services, state, &mut running);
            INTERVAL
        };
        services.cluster.for_each_state(on_state).await;
    });
}

fn reconcile(
    services: &CcrServices,
    state: &ClusterState,
    running: &mut Reconciler<(String, u64)>,
) {
    let is_manager = services.cluster.is_manager();
    let followed = |name: &String| {
        state
            .groups
            .get(name)
            .filter(|group| is_manager && group.is_followed())
    };
    services
        .memory::<GroupMemory>()
        .watched
        .lock()
        .retain(|name, _| followed(name).is_some());

    let (wanted, without_points): (Vec<_>, Vec<_>) = (state
        .groups
        .keys()
        .filter_map(followed)
        .filter(|group| !group.is_paused()))
    .partition(|group| super::leader_takes_part(services, group));
    // The entry lets the status show what the group's rule could not start.
    for group in without_points {
        services
            .memory::<GroupMemory>()
            .watched
            .lock()
            .entry(group.name.clone())
            .or_default();
    }

    running.reconcile(
        wanted
            .into_iter()
            .map(|group| ((group.name.clone(), group.epoch), group.name.clone())),
        |_, name| {
            let services = services.clone();
            async move {
                tokio::select! {
                    biased;
                    () = run(services.clone(), name.clone()) => {}
                    () = super::metadata::run(&services, &name) => {}
                }
            }
        },
    );
}

async fn run(services: CcrServices, name: String) {
    let mut is_announced = false;
    let mut is_logged = false;
    let mut succeeded = clock::now();
    let mut quiet = None;
    for number in 0u64.. {
        let began = clock::now();
        let state = services.cluster.state();
        let context = Context::with_timeout(Subject::Node, ACTION, ROUND_LIMIT);
        let Ok(group) = state.followed_group(&name) else {
            return;
        };

        // A leader stores a group that only forwards writes once it is upgraded and allows that.
        let only_forwards = group.options.forward_writes && !group.options.binds_leader();
        if only_forwards && number % REANNOUNCE_ROUNDS == 0 {
            is_announced = false;
        }

        // The request that created the group has already announced it, unless it was interrupted.
        if !is_announced && number % ANNOUNCE_ROUNDS == ANNOUNCE_ROUNDS - 1 {
            is_announced = leader_calls::tell(&services, &context, group, Purpose::Announce)
                .await
                .is_ok();
        }

        let outcome = Box::pin(round_if_needed(&services, &context, &state, group, quiet)).await;
        quiet = outcome.as_ref().ok().copied().flatten();
        let failure = outcome.err();
        match &failure {
            None => (is_logged, succeeded) = (false, clock::now()),
            Some(error)
                if !is_logged
                    && clock::now().saturating_duration_since(succeeded) > QUIET_FAILURES =>
            {
                log::warn!(group = name, %error, "cannot fetch the consistent points of a group");
                is_logged = true;
            }
            Some(_) => {}
        }

        let wait = if failure.is_some() && !is_logged {
            RETRY_WAIT
        } else {
            INTERVAL
        };
        watch(&services, &name, |watched| {
            watched.failure = failure.map(|error| (error, clock::wall_millis()))
        });
        clock::sleep((began + wait).saturating_duration_since(clock::now())).await;
    }
}

/// Takes a consistent point, unless that of the last round, `before`, is still current.
async fn round_if_needed(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
    before: Option<Quiet>,
) -> Result<Option<Quiet>> {
    let mut activity = None;
    if let Some(before) = before.filter(|before| before.version == state.version) {
        let asked = clock::now();
        let at_millis;
        (activity, at_millis) = leader_calls::activity(services, state, group, POINT_LIMIT)
            .await?
            .unzip();
        if activity.is_some() && activity == before.activity {
            watch(services, &group.name, |watched| {
                watched.heard = at_millis.map(|at_millis| (at_millis, asked, Duration::ZERO));
                watched
                    .current
                    .insert(group.points.last_id, (asked, Duration::ZERO));
            });
            return Ok(Some(before));
        }
    }
    Ok(round(services, context, state, group)
        .await?
        .then_some(Quiet {
            version: state.version,
            activity,
        }))
}

/// Takes one consistent point, and returns whether the round was quiet. The common checkpoint
/// advances even if taking the point fails.
async fn round(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
) -> Result<bool> {
    let asked = clock::now();
    let asked_millis = clock::wall_millis();
    let response = leader_calls::take_moment(services, state, group, POINT_LIMIT).await;
    let mut note = NotePoint {
        group: group.name.clone(),
        epoch: group.epoch,
        after: group.points.last_id,
        ..NotePoint::default()
    };
    if let Ok(point) = &response {
        note.point = difference(state, group, point);
        note.deleted = departed(state, group, point);
    }

    let new = note.point.as_mut().map(|new| {
        new.elapsed_millis = delay::contact_millis_since(services, group);
        let heard = services
            .memory::<GroupMemory>()
            .watched
            .lock()
            .get(&group.name)
            .and_then(|watched| watched.heard);
        new.gap_from_millis =
            delay::gap_before(group, new, heard.map(|(until_millis, ..)| until_millis));
        new.after(group.points.newest(), note.after + 1)
    });

    // Advance the common checkpoint even without a new point: operations of earlier points may have
    // arrived meanwhile.
    let above = group
        .points
        .kept
        .iter()
        .map(|point| &**point)
        .filter(|point| Some(point.id) > group.points.common);
    let open: Vec<&ConsistentPoint> = above.chain(&new).collect();
    let confirmed = if open.is_empty() {
        common::Confirmed::new()
    } else {
        common::confirmed(services, context, state, group).await
    };
    let is_exempt = |leader: &IndexUuid| {
        !confirmed.contains_key(leader)
            && (group.has_promoted(leader) || state.lifecycle.was_deleted(leader))
    };
    let reached = common::reached(&open, &confirmed, &is_exempt);
    note.common = reached.common;

    // A quiet group commits nothing.
    let newest = note.after + u64::from(new.is_some());
    let is_quiet = open.is_empty() && note.deleted.is_empty();
    if new.is_some() || note.common.is_some() || !note.deleted.is_empty() {
        submit(services, context, GroupCommand::NotePoint(note)).await?;
    }

    let now = services.cluster.state();
    let points = &now.group(&group.name)?.points;
    watch(services, &group.name, |watched| {
        watched.waiting_for = reached.waiting_for;
        watched.heard = response
            .as_ref()
            .ok()
            .map(|point| (current_until(point, asked_millis), asked, point.age))
            .or(watched.heard);
        watched.current.extend(
            response
                .as_ref()
                .ok()
                .map(|point| (newest, (asked, point.age))),
        );
        watched
            .current
            .retain(|id, _| Some(*id) >= points.common && points.get(*id).is_some());
    });
    response.map(|_| is_quiet)
}

/// Returns the last time at which a consistent point is known to have been current. One that is
/// handed on in a chain keeps its timestamp while the leader is idle, so its age tells. Pure.
fn current_until(point: &LeaderPoint, asked_millis: i64) -> i64 {
    let by_age =
        asked_millis.saturating_sub(i64::try_from(point.age.as_millis()).unwrap_or(i64::MAX));
    if point.age.is_zero() {
        point.at_millis
    } else {
        point.at_millis.max(by_age)
    }
}

/// Returns a consistent point as a diff against the group's newest consistent point, or `None` if
/// it need not be recorded. Pure.
fn difference(state: &ClusterState, group: &Group, point: &LeaderPoint) -> Option<NewPoint> {
    let before = group.points.newest().map(|newest| &newest.indices);
    let is_changed = |uuid: &IndexUuid| {
        before.and_then(|before| before.get(uuid)).map(Arc::as_ref) != point.indices.get(uuid)
    };
    let changed = point.indices.iter().filter(|(uuid, _)| is_changed(uuid));
    let new = NewPoint {
        at_millis: point.at_millis,
        elapsed_millis: 0,
        changed: changed
            .map(|(uuid, position)| (uuid.clone(), position.clone()))
            .collect(),
        gone: before
            .into_iter()
            .flat_map(BTreeMap::keys)
            .filter(|uuid| !point.indices.contains_key(*uuid))
            .cloned()
            .collect(),
        metadata: point.metadata.clone(),
        gap_from_millis: None,
    };

    // Consistent points drive the clock of a delay, so they are recorded for as long as operations
    // are held back.
    let is_clock =
        group.may_hold_back() && (group.points.holds_back() || awaits_first_release(state, group));
    let ends_gap = group
        .points
        .newest()
        .is_none_or(|newest| newest.gap_from_millis.is_some());
    (ends_gap || !new.changed.is_empty() || !new.gone.is_empty() || is_clock).then_some(new)
}

/// Whether the journal of a member has begun after the released consistent point. That point has
/// then released none of its operations. Pure.
fn awaits_first_release(state: &ClusterState, group: &Group) -> bool {
    let mut journals = state
        .followers_of(group)
        .into_iter()
        .filter_map(|(_, entry)| state.delays.journals.get(&entry.follower_uuid));
    journals.any(|journal| {
        group
            .points
            .released
            .is_some_and(|released| released < journal.first_point)
    })
}

/// Returns the deleted leader indices whose followers leave the group now. Under a delay, they stay
/// while a retained consistent point lists them. Pure.
fn departed(state: &ClusterState, group: &Group, point: &LeaderPoint) -> Vec<IndexUuid> {
    // Such a member leaves with the change of metadata that deletes it. Until then a promotion must
    // open it.
    if !group.may_hold_back() {
        return Vec::new();
    }
    let is_held = |leader: &IndexUuid| {
        group
            .points
            .kept
            .iter()
            .any(|kept| kept.indices.contains_key(leader))
    };
    let leaders = state
        .followers_of(group)
        .into_iter()
        .map(|(_, entry)| &entry.leader_uuid);
    leaders
        .filter(|leader| point.deleted.contains(leader) && !is_held(leader))
        .cloned()
        .collect()
}

fn watch(services: &CcrServices, group: &str, change: impl FnOnce(&mut Watched)) {
    change(
        services
            .memory::<GroupMemory>()
            .watched
            .lock()
            .entry(group.to_owned())
            .or_default(),
    );
}

/// Records the outcome of the last attempt to take a group's metadata.
pub(super) fn note_metadata_failure(services: &CcrServices, group: &str, failure: Option<Error>) {
    watch(services, group, |watched| {
        watched.metadata_failure = failure.map(|error| (error, clock::wall_millis()))
    });
}

/// Returns the progress of each group that this node has observed as the cluster manager.
pub(super) fn progress_here(services: &CcrServices) -> BTreeMap<String, GroupProgress> {
    let state = services.cluster.state();
    let mut all = BTreeMap::new();
    for (name, watched) in services.memory::<GroupMemory>().watched.lock().iter() {
        let Some(group) = state.groups.get(name) else {
            continue;
        };
        let current = group.points.common.and_then(|id| watched.current.get(&id));
        let mut attempts = services.rules.of(&group.rule.key()).attempts;
        if group.takes_metadata() {
            attempts.clear();
        }
        let progress = GroupProgress {
            age: current.map(|(asked, age)| {
                age.saturating_add(clock::now().saturating_duration_since(*asked))
            }),
            heard: watched.heard.map(|(until, asked, age)| {
                (
                    until,
                    age.saturating_add(clock::now().saturating_duration_since(asked)),
                )
            }),
            waiting_for: watched.waiting_for.clone(),
            failure: watched
                .failure
                .clone()
                .or_else(|| watched.metadata_failure.clone()),
            not_followed: attempts
                .into_values()
                .filter_map(|attempt| Some((attempt.follower_index, attempt.failure?)))
                .collect(),
        };
        all.insert(name.clone(), progress);
    }
    all
}

#[cfg(test)]
mod tests {
    use super::super::common::tests::point;
    use super::*;

    fn answered(positions: &[(&str, i64)]) -> LeaderPoint {
        let indices = point(0, positions)
            .indices
            .into_iter()
            .map(|(uuid, position)| (uuid, Arc::unwrap_or_clone(position)))
            .collect();
        LeaderPoint {
            indices,
            ..LeaderPoint::default()
        }
    }

    #[test]
    fn a_point_is_recorded_as_a_diff_and_only_if_something_changed_or_is_held_back() {
        let state = ClusterState::default();
        let mut group = Group::default();
        assert!(
            difference(&state, &group, &answered(&[])).is_some(),
            "the first one"
        );
        group
            .points
            .kept
            .push(Arc::new(point(1, &[("a", 1), ("b", 2), ("c", 3)])));
        let same = answered(&[("a", 1), ("b", 2), ("c", 3)]);
        assert_eq!(difference(&state, &group, &same), None);
        let new = difference(&state, &group, &answered(&[("a", 1), ("b", 4), ("d", -1)])).unwrap();
        assert_eq!((new.changed.len(), new.gone.len()), (2, 1));
        assert_eq!(
            new.after(group.points.newest(), 2),
            point(2, &[("a", 1), ("b", 4), ("d", -1)])
        );
        group.options.apply_delay = Duration::from_secs(5);
        assert!(difference(&state, &group, &same).is_some_and(|new| new.changed.is_empty()));
        group.points.release(1);
        assert_eq!(difference(&state, &group, &same), None);
    }
}
