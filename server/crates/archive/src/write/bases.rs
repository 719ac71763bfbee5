//! Decides which shards get a new base, and keeps track of those that are being stored.

use super::consistent_point::View;
use super::draft::NewBase;
use super::requests::{BaseOrder, Place, Seen, StoreBase};
use super::{Job, call};
use crate::format::keys::{self, HOUR_MILLIS};
use crate::format::{Base, Catalogue, ShardLog, ShardPosition, StoredBase};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{NodeId, log};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;

/// Bases are renewed when a restore would replay more operations than this.
const REPLAY_MAX: u64 = 200_000;
/// A shard with fewer operations above its base is not worth a new one for that reason.
const REPLAY_OF_SHARD_MIN: u64 = 20_000;
/// A base stores what was merged since the last one, which can be much of its shard. So it must
/// spare a restore one operation for each this many bytes of the shard.
const BYTES_PER_OPERATION: u64 = 10 << 10;
/// A shard that has changed gets a base after an hour for each gigabyte, within these bounds.
const AGE_HOURS: (u64, u64) = (1, 12);
/// How many bases a node is asked for at once. It copies two at a time.
const OF_NODE_MAX: usize = 8;
/// How long one base may take.
const BASE_LIMIT: Duration = Duration::from_secs(24 * 3_600);
/// The pause before a base that has failed is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The bases that no mark names yet.
#[derive(Default)]
pub(super) struct Bases {
    running: BTreeMap<ShardKey, Running>,
    pub(super) stored: BTreeMap<ShardKey, NewBase>,
    /// When and why the last attempt has failed.
    failed: BTreeMap<ShardKey, (Instant, String)>,
}

struct Running {
    node: NodeId,
    replaces: ShardLog,
    /// The number of the mark that was next when it began, and the time.
    since: (u64, i64),
    job: Job<StoredBase>,
}

impl Bases {
    /// Takes the outcomes of those that have ended.
    pub(super) fn collect(&mut self) {
        self.running.retain(|key, running| {
            match running.job.ended() {
                None => return true,
                Some(Ok(base)) => {
                    let replaces = running.replaces.clone();
                    let (since, since_millis) = running.since;
                    let log = ShardLog::new(replaces.history.clone(), Base::Stored(base), since, since_millis);
                    self.stored.insert(key.clone(), NewBase { replaces, log });
                    self.failed.remove(key);
                }
                Some(Err(error)) => {
                    if self.failed.insert(key.clone(), (clock::now(), error.to_string())).is_none() {
                        log::warn!(index_uuid = %key.0, shard = key.1, %error, "a base of the archive was not stored");
                    }
                }
            }
            false
        });
    }

    /// Drops those that `catalogue` names or has no use for, and begins those that are due. `next`
    /// is the number of the next mark.
    pub(super) fn reconcile(
        &mut self,
        services: &CcrServices,
        place: &Place,
        (catalogue, next): (&Catalogue, u64),
        view: &View,
    ) {
        let log_of = |key: &ShardKey| {
            catalogue
                .logs
                .get(&key.0)
                .and_then(|logs| logs.get(key.1 as usize))
        };
        self.running
            .retain(|key, running| log_of(key) == Some(&running.replaces));
        self.stored
            .retain(|key, base| log_of(key) == Some(&base.replaces));
        let due = due(catalogue, view);
        self.failed
            .retain(|key, _| due.iter().any(|(one, ..)| one == key));
        for (shard, log, position) in due {
            let Some((node, _)) = view.seen.get(&shard) else {
                continue;
            };
            let rests = self
                .failed
                .get(&shard)
                .is_some_and(|(at, _)| clock::now() < *at + RETRY_PAUSE);
            let is_busy = self
                .running
                .values()
                .filter(|running| running.node == *node)
                .count()
                >= OF_NODE_MAX;
            if rests
                || is_busy
                || self.running.contains_key(&shard)
                || self.stored.contains_key(&shard)
            {
                continue;
            }
            let order = BaseOrder {
                place: place.clone(),
                folder: format!("{}/", keys::new_in(&keys::bases(&place.timeline), next)),
                shard: shard.clone(),
                history: log.history.clone(),
                at_least: position.seq_no,
                former: log.base.files().cloned(),
            };
            let owned = services.clone();
            let asked = node.clone();
            let job = Job::spawn(services, "archive-base-order", async move {
                call(&owned, &asked, StoreBase(order), BASE_LIMIT).await
            });
            self.running.insert(
                shard,
                Running {
                    node: node.clone(),
                    replaces: log.clone(),
                    since: (next, view.at_millis),
                    job,
                },
            );
        }
    }

    /// Whether a base is under way for a shard that `catalogue` has at its base. Such a catalogue
    /// needs nothing that was begun before it, so if it became the floor, the removal would take
    /// the files of the new base.
    pub(super) fn renews_unchanged_shard(&self, catalogue: &Catalogue) -> bool {
        if self.running.is_empty() && self.stored.is_empty() {
            return false;
        }
        catalogue.shards().any(|(uuid, shard, log, position)| {
            let key = (uuid.clone(), shard);
            let is_under_way = self.running.contains_key(&key)
                || self
                    .stored
                    .get(&key)
                    .is_some_and(|base| base.replaces == *log);
            is_under_way && log.base.checkpoint().is_some() && replayed(log, position) == 0
        })
    }

    pub(super) fn running(&self) -> usize {
        self.running.len()
    }

    /// Returns why a base that is still due has failed.
    pub(super) fn problem(&self) -> Option<String> {
        self.failed
            .values()
            .next()
            .map(|(_, error)| format!("a base was not stored: {error}"))
    }
}

/// Returns how many operations a restore of a shard replays.
pub(super) fn replayed(log: &ShardLog, position: ShardPosition) -> u64 {
    log.base.checkpoint().map_or(0, |checkpoint| {
        u64::try_from(position.seq_no.0 - checkpoint.0).unwrap_or(0)
    })
}

/// Returns the shards that need a new base, first those that have none. A shard that is at its base
/// is among them only after a merge that has dropped deleted documents; see
/// [`Bases::renews_unchanged_shard`]. Pure.
pub(super) fn due<'a>(
    catalogue: &'a Catalogue,
    view: &View,
) -> Vec<(ShardKey, &'a ShardLog, ShardPosition)> {
    let total: u64 = catalogue
        .shards()
        .map(|(_, _, log, position)| replayed(log, position))
        .sum();
    let retention = view
        .state
        .archive
        .config
        .as_ref()
        .map_or(Duration::MAX, |config| config.retention);
    let mut due = Vec::new();
    for (uuid, shard, log, position) in catalogue
        .shards()
        .filter(|(_, _, log, _)| !log.is_provisional)
    {
        let operations = replayed(log, position);
        let bytes = log.base.files().map_or(0, |base| base.bytes);
        let is_long = total > REPLAY_MAX
            && operations >= REPLAY_OF_SHARD_MIN.max(bytes / BYTES_PER_OPERATION);
        let age_max = Duration::from_millis(
            (bytes >> 30).clamp(AGE_HOURS.0, AGE_HOURS.1) * HOUR_MILLIS as u64,
        )
        .min(retention);
        let is_old = view.at_millis.saturating_sub(log.since_millis) >= age_max.as_millis() as i64;
        let index = catalogue.indices.get(uuid);
        let is_closed = index.is_some_and(|index| !view.state.is_replicable(index));
        let is_deleted =
            index.is_some_and(|index| Catalogue::name_before_deletion(index).is_some());
        let key = (uuid.clone(), shard);
        let has_changed = operations > 0 && (is_long || is_old || is_closed);
        let has_erased = is_old
            && !is_closed
            && holds_erased_documents(log, view.seen.get(&key).map(|(_, seen)| seen));
        // A deleted index leaves with its packs, unless another of its shards keeps it waiting.
        let stays = !is_deleted || catalogue.is_unreadable_deletion(uuid);
        if log.base.checkpoint().is_none() || (stays && (has_changed || has_erased)) {
            due.push((key, log, position));
        }
    }
    due.sort_by_key(|(_, log, _)| (log.base.checkpoint().is_some(), log.since));
    due
}

/// Whether a base may hold deleted documents that a merge has since dropped from its shard. Pure.
fn holds_erased_documents(log: &ShardLog, seen: Option<&Seen>) -> bool {
    let Some(base) = log.base.files() else {
        return false;
    };
    let Some(live) = seen.and_then(|seen| seen.deleted_documents) else {
        return false;
    };
    base.deleted_documents.is_none_or(|stored| live < stored)
}
