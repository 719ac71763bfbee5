//! How far the shards of a follower have come, and waiting until they have everything.

use super::round::Rounds;
use super::second_source::lacks_documents;
use super::{GetRestProgress, poller};
use crate::Connection;
use crate::follower::Memory;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, ErrorClass, Result, blocking};
use tandem_following::CcrServices;
use tandem_following::catch_up::{SILENCE_TIMEOUT, receiving};
use tandem_following::drain::{Drain, LOOK_INTERVAL};
use tandem_following::sections::RestLeaderStatus;
use tandem_following::status::{BootstrapDetails, Lag, LeaderContact, ShardStatus, SyncingDetails};
use tandem_state::ReplicationEntry;
use tokio::sync::watch;

/// The timeout for the leader's present sequence numbers. After it, the last known ones are shown.
const ASK_LIMIT: Duration = Duration::from_secs(1);
/// How many polls are remembered to measure the lag. Beyond that the lag is overstated.
const POLLS_MAX: usize = 256;

/// The progress of one shard, in the sequence numbers of its leader.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ShardProgress {
    /// The shard number.
    pub shard: u32,
    /// Whether the shard has not reached the leader's newest document since it was opened on its
    /// node.
    pub is_copying: bool,
    /// When it was opened there, in epoch milliseconds.
    pub began_millis: i64,
    /// The follower's documents, nested ones included.
    pub copied_documents: u64,
    /// The leader's.
    pub total_documents: u64,
    /// The size of the follower's shard.
    pub copied_bytes: u64,
    /// The leader's highest known sequence number.
    pub leader_max_seq_no: i64,
    /// The follower has every write up to this number.
    pub sealed: i64,
    /// It has every delete too up to this number.
    pub swept: i64,
    /// For how long the follower has known of a write that it lacks.
    pub write_lag_millis: u64,
    /// The same for an operation that may be a delete.
    pub delete_lag_millis: u64,
    /// Whether the leader has just told its highest sequence number.
    pub leader_answered: bool,
    /// Whether the follower has everything up to that number.
    pub is_drained: bool,
    /// Whether a drain has reached that number with fewer documents than the leader counts.
    #[serde(skip)]
    pub lacks_documents: bool,
    /// The error that interrupts following.
    pub failure: Option<String>,
    /// The same error, and its time in epoch milliseconds.
    pub error: Option<(Error, i64)>,
    /// When a round last succeeded, in epoch milliseconds.
    pub answered_millis: Option<i64>,
    /// How many documents have a value that was not indexed, by field.
    pub ignored: BTreeMap<String, u64>,
}

/// What the task of a shard shares with the requests about it. It outlasts the task, so that a
/// paused shard still has a position.
pub(super) struct Position {
    /// Held by the task.
    pub(super) writer: Arc<tokio::sync::Mutex<()>>,
    /// The number of the last drain that was requested.
    pub(super) drains: watch::Sender<u64>,
    /// The number of the last that has ended, well or not.
    drained: watch::Sender<u64>,
    known: Mutex<Known>,
}

struct Known {
    progress: ShardProgress,
    /// The highest number that was applied.
    top: i64,
    /// When each `max_seq_no` above `swept` was first polled.
    polls: VecDeque<(i64, Instant)>,
}

impl Default for Position {
    fn default() -> Self {
        let progress = ShardProgress {
            is_copying: true,
            began_millis: clock::wall_millis(),
            ..ShardProgress::unknown(0)
        };
        Self {
            writer: Arc::default(),
            drains: watch::Sender::new(0),
            drained: watch::Sender::new(0),
            known: Mutex::new(Known {
                progress,
                top: -1,
                polls: VecDeque::new(),
            }),
        }
    }
}

impl Position {
    pub(super) fn publish(&self, rounds: &Rounds) {
        let Known {
            progress,
            top,
            polls,
        } = &mut *self.known.lock();
        progress.is_copying &= !rounds.has_caught_up();
        progress.sealed = rounds.cursor().sealed().max(progress.sealed);
        progress.swept = rounds.checkpoint().max(progress.swept);
        *top = rounds.cursor().top().max(progress.sealed);
        if let Some(poll) = rounds.last_poll() {
            (progress.leader_max_seq_no, progress.total_documents) =
                (poll.max_seq_no, poll.documents);
            match polls.len() {
                _ if polls
                    .back()
                    .is_some_and(|(max_seq_no, _)| *max_seq_no >= poll.max_seq_no) => {}
                POLLS_MAX => polls[POLLS_MAX - 1].0 = poll.max_seq_no,
                _ => polls.push_back((poll.max_seq_no, clock::now())),
            }
        }
        polls.retain(|(max_seq_no, _)| *max_seq_no > progress.swept);
    }

    pub(super) fn awaits_drain(&self, requested: u64) -> bool {
        *self.drained.borrow() < requested
    }

    pub(super) fn end_drain(&self, requested: u64) {
        self.drained.send_replace(requested);
    }

    /// Makes the task catch up, and waits for that or for its next error. Returns `false` after
    /// `limit`.
    pub(super) async fn drain(&self, limit: Duration) -> bool {
        let mut number = 0;
        let mut drained = self.drained.subscribe();
        self.drains.send_modify(|last| {
            *last += 1;
            number = *last;
        });
        clock::timeout(limit, async {
            drained.wait_for(|drained| *drained >= number).await.is_ok()
        })
        .await
        .unwrap_or(false)
    }

    pub(super) fn get(&self) -> ShardProgress {
        let known = self.known.lock();
        let lag = |reached: i64| {
            let since = known
                .polls
                .iter()
                .find(|(max_seq_no, _)| *max_seq_no > reached)
                .map(|(_, since)| *since);
            since.map_or(0, |since| {
                clock::now().saturating_duration_since(since).as_millis() as u64
            })
        };
        ShardProgress {
            write_lag_millis: lag(known.top),
            delete_lag_millis: lag(known.progress.swept),
            ..known.progress.clone()
        }
    }
}

impl ShardProgress {
    fn unknown(shard: u32) -> Self {
        Self {
            shard,
            leader_max_seq_no: -1,
            sealed: -1,
            swept: -1,
            ..Self::default()
        }
    }

    /// Whether waiting for the shard is of no use, because its leader cannot be reached.
    fn is_cut_off(&self) -> bool {
        !self.leader_answered
            && self
                .error
                .as_ref()
                .is_some_and(|(error, _)| matches!(error, Error::Connect { .. } | Error::Io { .. }))
    }

    /// Whether the leader's cluster answers, if only to say that the index is gone or closed.
    fn is_leader_reachable(&self) -> bool {
        let is_answer = |error: &Error| {
            error.is_missing_index() || (error.is_status() && error.class() == ErrorClass::Invalid)
        };
        self.leader_answered
            || self
                .error
                .as_ref()
                .is_some_and(|(error, _)| is_answer(error))
    }

    pub(crate) fn status(&self, index: &str) -> ShardStatus {
        let shard_id = format!("[{index}][{}]", self.shard);
        let (failure, failed_millis) = self.error.clone().unzip();
        if self.is_copying {
            let share =
                ((self.sealed + 1) as f64 / (self.leader_max_seq_no + 1).max(1) as f64).min(1.0);
            let details = BootstrapDetails {
                bytes_total: if share > 0.0 {
                    (self.copied_bytes as f64 / share) as u64
                } else {
                    self.copied_bytes
                },
                bytes_recovered: self.copied_bytes,
                bytes_percent: share * 100.0,
                start_time: self.began_millis,
                running_time: (clock::wall_millis() - self.began_millis).max(0),
                ..BootstrapDetails::default()
            };
            return ShardStatus::Bootstrapping {
                shard_id,
                details,
                failure,
                failed_millis,
            };
        }
        let (details, lag) = self.numbers();
        let leader = LeaderContact {
            is_reachable: self.is_leader_reachable(),
            answered_millis: self.answered_millis,
            failure,
            failed_millis,
        };
        ShardStatus::Syncing {
            shard_id,
            details,
            lag,
            leader,
        }
    }

    /// Returns the checkpoints and the lag. An operation counts as replicated once it would be if
    /// it were a delete.
    pub(crate) fn numbers(&self) -> (SyncingDetails, Lag) {
        let leader_checkpoint = self.leader_max_seq_no.max(self.swept);
        let lag = Lag {
            operations: leader_checkpoint - self.swept,
            bytes: 0,
            seconds: self.delete_lag_millis as f64 / 1_000.0,
        };
        (
            SyncingDetails {
                leader_checkpoint,
                follower_checkpoint: self.swept,
                seq_no: self.swept + 1,
            },
            lag,
        )
    }
}

/// Returns the progress of a shard whose primary is on this node, after it has drained for at most
/// `limit`.
pub(super) async fn of_local_shard(
    services: &CcrServices,
    index: &str,
    number: u32,
    limit: Duration,
) -> Result<ShardProgress> {
    let state = services.cluster.state();
    let entry = tandem_following::api::entry_of(&state, index)?;
    let key = (entry.follower_uuid.clone(), number);
    let position = services.memory::<Memory>().position(&key);
    if !limit.is_zero() && entry.is_running() {
        position.drain(limit).await;
    }
    let (shard, ..) = services
        .indices
        .active(&key)
        .ok_or_else(|| super::not_here(index))?;
    let stats = shard.stats();
    let searcher = shard.searcher();
    let ignored = blocking::run(move || searcher.ignored_counts()).await?;
    let contact = services.follow_progress(&key).unwrap_or_default();
    let error = contact.failure();
    let answered_millis = contact.get().answered_millis;
    let known = position.get();
    // A leader that cannot be asked may have been written to all that time.
    let silent_since = error
        .as_ref()
        .map(|_| answered_millis.unwrap_or(known.began_millis));
    let silence = silent_since.map_or(0, |since| {
        u64::try_from(clock::wall_millis() - since).unwrap_or(0)
    });
    Ok(ShardProgress {
        shard: number,
        copied_documents: stats.docs,
        copied_bytes: stats.store_bytes,
        write_lag_millis: known.write_lag_millis.max(silence),
        delete_lag_millis: known.delete_lag_millis.max(silence),
        failure: error.as_ref().map(|(error, _)| error.to_string()),
        error,
        answered_millis,
        ignored,
        ..known
    })
}

/// Returns the progress of each shard of a follower. A shard without an active primary shows as
/// copying, with the error.
///
/// # Errors
/// The index is no follower.
pub async fn progress(
    services: &CcrServices,
    context: &Context,
    index: &str,
) -> Result<Vec<ShardProgress>> {
    collect(services, context, index, Duration::ZERO).await
}

/// As [`progress`], without a request to the leader. So no shard counts as drained.
pub(crate) async fn known_progress(
    services: &CcrServices,
    context: &Context,
    index: &str,
) -> Result<Vec<ShardProgress>> {
    ask_shards(services, context, index, Duration::ZERO).await
}

/// Lets a follower catch up: barrier, read, sweep and confirmation, until each shard is drained or
/// `limit` has passed. It does not wait for a paused follower, or for a leader that cannot be
/// reached. A shard that has fewer documents than the leader's statistics count is not drained,
/// whatever the searches have shown.
///
/// # Errors
/// The index is no follower.
pub async fn drain(
    services: &CcrServices,
    context: &Context,
    index: &str,
    limit: Duration,
) -> Result<Vec<ShardProgress>> {
    let drain = Drain::within(limit);
    let is_behind = |seen: &Result<Vec<ShardProgress>>| {
        let runs = services
            .cluster
            .state()
            .replications
            .get(index)
            .is_some_and(|entry| entry.is_running());
        let lacks = seen.as_ref().is_ok_and(|shards| {
            shards
                .iter()
                .any(|shard| !shard.is_drained && !shard.is_cut_off())
        });
        // A shard reads its leader only for the time that is left after the pause.
        runs && lacks && drain.left() > LOOK_INTERVAL
    };
    let mut shards = drain
        .run(
            || collect(services, context, index, drain.left()),
            is_behind,
        )
        .await?;
    let state = services.cluster.state();
    tandem_following::api::entry_of(&state, index)?;
    let mapping = Arc::clone(&state.index(index)?.mapping);
    for shard in shards.iter_mut().filter(|shard| shard.is_drained) {
        let theirs = shard.total_documents;
        let ours = shard.copied_documents;
        if lacks_documents(&mapping, (theirs, ours), 0) {
            (shard.is_drained, shard.lacks_documents) = (false, true);
            shard.failure = Some(format!(
                "[docs.count] is [{theirs}] there and [{ours}] here"
            ));
        }
    }
    Ok(shards)
}

/// Waits until a follower has every write and delete that its leader has now, or can get no more of
/// them. Returns `false` if the time of `drain` ends first.
#[tandem_common::boxed]
pub(crate) async fn catch_up(
    services: &CcrServices,
    context: &Context,
    index: &str,
    drain: Drain,
) -> bool {
    let mut goals: BTreeMap<u32, i64> = BTreeMap::new();
    let mut last_heard = clock::now();
    // The first look does not wait for the shards, because the leader may be silent.
    let mut wait = Duration::ZERO;
    loop {
        if receiving(&services.cluster.state(), index).is_none() {
            return true;
        }
        let Ok(shards) = collect(services, context, index, wait).await else {
            return true;
        };
        for shard in shards.iter().filter(|shard| shard.leader_answered) {
            goals.entry(shard.shard).or_insert(shard.leader_max_seq_no);
        }

        let has_reached_goal = |shard: &ShardProgress| {
            let goal = goals.get(&shard.shard);
            !shard.is_copying && goal.is_some_and(|goal| shard.swept >= *goal)
        };
        let behind: Vec<&ShardProgress> = shards
            .iter()
            .filter(|shard| !has_reached_goal(shard) && !shard.is_cut_off())
            .collect();
        if behind.iter().any(|shard| shard.leader_answered) {
            last_heard = clock::now();
        }
        if behind.is_empty() || last_heard.elapsed() >= SILENCE_TIMEOUT {
            return true;
        }
        if !drain.goes_on(true).await {
            return false;
        }
        wait = drain.left().min(ASK_LIMIT);
    }
}

#[tandem_common::boxed]
async fn ask_shards(
    services: &CcrServices,
    context: &Context,
    index: &str,
    limit: Duration,
) -> Result<Vec<ShardProgress>> {
    let state = services.cluster.state();
    tandem_following::api::entry_of(&state, index)?;
    let follower = state.index(index)?;
    let asked = (0..follower.number_of_shards()).map(async |number| {
        let request = GetRestProgress(index.to_owned(), number, limit.as_millis() as u64);
        let answer = match state.primary_node(&follower.uuid, number) {
            Some(node) => ask(services, context, node, request, limit + STATS_TIMEOUT).await,
            None => Err(super::not_here(index)),
        };
        answer.unwrap_or_else(|error| ShardProgress {
            is_copying: true,
            began_millis: clock::wall_millis(),
            failure: Some(error.to_string()),
            error: Some((error, clock::wall_millis())),
            ..ShardProgress::unknown(number)
        })
    });
    Ok(tandem_common::join_all(asked).await)
}

#[tandem_common::boxed]
async fn collect(
    services: &CcrServices,
    context: &Context,
    index: &str,
    limit: Duration,
) -> Result<Vec<ShardProgress>> {
    let state = services.cluster.state();
    let entry = tandem_following::api::entry_of(&state, index)?;
    let mut shards = ask_shards(services, context, index, limit).await?;
    let ends = leader_ends(services, entry, shards.len()).await;
    for (shard, end) in shards.iter_mut().zip(ends) {
        shard.leader_max_seq_no = end.unwrap_or(shard.leader_max_seq_no);
        shard.leader_answered = end.is_some();
        shard.is_drained = end == Some(shard.swept) && !shard.is_copying && shard.error.is_none();
    }
    Ok(shards)
}

/// Asks the leader for the `max_seq_no` of each shard. That of another history says nothing.
pub(crate) async fn leader_ends(
    services: &CcrServices,
    entry: &ReplicationEntry,
    shards: usize,
) -> Vec<Option<i64>> {
    let polled = async {
        poller::poll_index(
            &Connection::get(services, &entry.leader_alias)?,
            &entry.leader_index,
        )
        .await
    };
    let stats = clock::timeout(ASK_LIMIT, polled)
        .await
        .and_then(Result::ok)
        .unwrap_or_default();
    let end = |number: usize| {
        let poll = stats
            .shard(&entry.leader_index, &entry.leader_uuid, number as u32)
            .ok()?;
        (entry.rest.as_ref()?.histories.get(number) == Some(&poll.history))
            .then_some(poll.max_seq_no)
    };
    (0..shards).map(end).collect()
}

/// Returns the totals over the shards. Pure.
pub(crate) fn summary(shards: &[ShardProgress]) -> RestLeaderStatus {
    let mut ignored_values: BTreeMap<String, u64> = BTreeMap::new();
    for (field, count) in shards.iter().flat_map(|shard| &shard.ignored) {
        *ignored_values.entry(field.clone()).or_default() += count;
    }
    RestLeaderStatus {
        leader_documents: shards.iter().map(|shard| shard.total_documents).sum(),
        follower_documents: shards.iter().map(|shard| shard.copied_documents).sum(),
        write_lag_millis: shards.iter().map(|shard| shard.write_lag_millis).max(),
        delete_lag_millis: shards.iter().map(|shard| shard.delete_lag_millis).max(),
        ignored_values,
        failure: shards.iter().find_map(|shard| shard.failure.clone()),
    }
}
