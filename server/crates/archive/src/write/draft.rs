//! Decides what the next mark says of each index, and which operations it needs for that. Pure.

use super::consistent_point::{View, archived};
use super::requests::{Seen, Wanted};
use super::retention::grace_period;
use crate::format::{
    Base, Catalogue, Lack, MarkId, Pack, Position, ShardLog, ShardPosition, StoredBase,
    names_webhook,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{IndexUuid, NodeId, SeqNo, planted};
use tandem_indices::ShardKey;
use tandem_shard::Fork;
use tandem_state::{ClusterState, IndexMetadata, IndexOrigin};

/// A shard whose translog is whole needs no base, unless it has more operations than this.
const WHOLE_LOG_MAX: i64 = 100_000;

/// A base that is stored, and that no mark names yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NewBase {
    /// The log of its shard when it was begun. It is void if that has changed since.
    pub(super) replaces: ShardLog,
    /// The log that begins with it.
    pub(super) log: ShardLog,
}

/// The indices of the next mark.
pub(super) struct Draft<'a> {
    before: &'a Catalogue,
    view: &'a View,
    /// The mark that `before` is of.
    previous: Option<MarkId>,
    indices: BTreeMap<IndexUuid, (&'a Arc<IndexMetadata>, Vec<Shard>)>,
}

struct Shard {
    log: ShardLog,
    /// The last operation in the archive.
    position: ShardPosition,
    /// The last operation at the time of the view; `None` if the primary has not said.
    target: Option<SeqNo>,
    /// Whether it takes no more operations.
    is_settled: bool,
}

/// Returns the number of the mark after `previous`.
pub(super) fn number_after(previous: Option<MarkId>) -> u64 {
    previous.map_or(1, |previous| previous.number + 1)
}

/// Whether the archive has all of an index that is closed.
pub(super) fn has_closed(catalogue: &Catalogue, index: &IndexMetadata) -> bool {
    catalogue
        .positions
        .get(&index.uuid)
        .is_some_and(|position| position.closed == Some(index.settings_version))
}

impl<'a> Draft<'a> {
    pub(super) fn new(before: &'a Catalogue, previous: Option<MarkId>, view: &'a View) -> Self {
        let mut draft = Self {
            before,
            view,
            previous,
            indices: BTreeMap::new(),
        };
        for index in archived(&view.state) {
            draft.add(index);
        }
        draft
    }

    /// Adds the deleted indices that are kept for the archive. One that the `present` state has
    /// purged since the view is left out.
    pub(super) fn with_deleted(mut self, present: &ClusterState) -> Self {
        // The first mark of a timeline has no events, and a restore finds a deleted index by the
        // event of its deletion.
        if self.previous.is_none() {
            return self;
        }
        for index in self
            .view
            .state
            .kept_for_archive()
            .filter(|index| present.is_kept_for_archive(&index.uuid))
        {
            self.add(index);
        }
        self
    }

    fn add(&mut self, index: &'a Arc<IndexMetadata>) {
        let shards = (0..index.number_of_shards())
            .filter_map(|shard| self.shard(index, shard))
            .collect();
        self.indices.insert(index.uuid.clone(), (index, shards));
    }

    fn shard(&self, index: &IndexMetadata, number: u32) -> Option<Shard> {
        let metadata = index.shards.get(number as usize)?;
        let log = self
            .before
            .logs
            .get(&index.uuid)
            .and_then(|logs| logs.get(number as usize))
            .cloned();
        let known = log.zip(
            self.before
                .positions
                .get(&index.uuid)
                .and_then(|position| position.shards.get(number as usize))
                .copied(),
        );
        let seen = self
            .view
            .seen
            .get(&(index.uuid.clone(), number))
            .map(|(_, seen)| seen);
        // The state is newer than the answer. A primary of another term may have acknowledged
        // writes in between.
        if let Some(seen) = seen.filter(|seen| seen.primary_term == metadata.primary_term) {
            let (log, position) = self.continued(known, seen);
            let target = Some(seen.checkpoint.seq_no).filter(|target| *target >= position.seq_no);
            return Some(Shard {
                log,
                position,
                target,
                is_settled: seen.is_settled,
            });
        }
        // A deleted index that stays unreadable must keep no pack from expiring. If its primary
        // returns, a new log begins.
        let is_dropped = self.is_long_deleted(index)
            && known
                .as_ref()
                .is_some_and(|(log, position)| !log.is_unbegun(*position));
        let known = if is_dropped { None } else { known };
        let is_unborn = metadata.in_sync.is_empty() && index.origin == IndexOrigin::Empty;
        let (log, position) = known.unwrap_or_else(|| {
            let base = if is_unborn {
                Base::Empty
            } else {
                Base::Awaited(None)
            };
            (
                ShardLog::new(
                    metadata.history.clone(),
                    base,
                    self.number(),
                    self.view.at_millis,
                ),
                ShardPosition::START,
            )
        });
        let is_settled = has_closed(self.before, index) && !self.view.state.is_replicable(index);
        let is_known = is_settled || (is_unborn && position == ShardPosition::START);
        Some(Shard {
            log,
            position,
            target: is_known.then_some(position.seq_no),
            is_settled,
        })
    }

    /// Whether an index was deleted so long ago that a restart does not explain why the archive
    /// still lacks it.
    fn is_long_deleted(&self, index: &IndexMetadata) -> bool {
        let state = &self.view.state;
        let Some((deleted, config)) = state
            .retired
            .get(&index.uuid)
            .zip(state.archive.config.as_ref())
        else {
            return false;
        };
        let age_millis = self.view.at_millis.saturating_sub(deleted.at_millis);
        age_millis > grace_period(config.retention).as_millis() as i64
            && !has_closed(self.before, index)
    }

    /// Returns the log that a primary goes on with. It is a new one unless the primary has all that
    /// the archive lacks.
    fn continued(
        &self,
        known: Option<(ShardLog, ShardPosition)>,
        seen: &Seen,
    ) -> (ShardLog, ShardPosition) {
        let former = match known {
            Some((log, position)) if log.is_provisional => {
                if let Some(shared) = shared_log(&log, position, seen) {
                    return shared;
                }
                log.base.files().cloned()
            }
            Some((log, position)) => {
                // An awaited base makes the operations before it useless.
                let begins_anew =
                    log.is_unbegun(position) && (seen.has_whole_log || seen.checkpoint != position);
                if log.history == seen.history && seen.continues && !begins_anew {
                    return (log, position);
                }
                log.base.files().cloned()
            }
            None => None,
        };
        let (base, position) = beginning(seen, former);
        (
            ShardLog::new(
                seen.history.clone(),
                base,
                self.number(),
                self.view.at_millis,
            ),
            position,
        )
    }

    fn number(&self) -> u64 {
        number_after(self.previous)
    }

    /// Returns the operations that the archive lacks, by the node that has them.
    pub(super) fn wanted(&self) -> BTreeMap<NodeId, Vec<Wanted>> {
        let mut by_node = BTreeMap::<NodeId, Vec<Wanted>>::new();
        for (uuid, (_, shards)) in &self.indices {
            for (number, shard) in (0u32..).zip(shards) {
                let Some(last) = shard
                    .target
                    .filter(|target| *target > shard.position.seq_no)
                else {
                    continue;
                };
                let key = (uuid.clone(), number);
                let Some((node, _)) = self.view.seen.get(&key) else {
                    continue;
                };
                let wanted = Wanted {
                    shard: key,
                    history: shard.log.history.clone(),
                    first: shard.position.seq_no.next(),
                    last,
                };
                by_node.entry(node.clone()).or_default().push(wanted);
            }
        }
        by_node
    }

    /// Returns the catalogue with these packs and bases. Its definitions and floors are still the
    /// previous ones, and it has no events.
    pub(super) fn finish(
        mut self,
        packs: &[Pack],
        bases: &BTreeMap<ShardKey, NewBase>,
    ) -> Catalogue {
        let number = self.number();
        let at_millis = self.view.at_millis;
        for span in packs.iter().flat_map(Pack::spans) {
            let Some(shard) = self.shard_mut(&span.index, span.shard) else {
                continue;
            };
            if span.first == shard.position.seq_no.next() {
                if shard.log.base.checkpoint() == Some(shard.position.seq_no) {
                    (shard.log.since, shard.log.since_millis) = (number, at_millis);
                }
                shard.position = ShardPosition {
                    seq_no: span.last,
                    op_term: span.op_term,
                };
            }
        }
        for ((uuid, shard), base) in bases {
            if let Some(shard) = self.shard_mut(uuid, *shard)
                && shard.log == base.replaces
                && base.log.base.checkpoint() <= Some(shard.position.seq_no)
            {
                shard.log = base.log.clone();
            }
        }
        let state = &self.view.state;
        let before = self.before;
        let mut catalogue = Catalogue {
            streams: state
                .data_streams
                .iter()
                .filter(|(name, _)| state.drill_over(name).is_none())
                .map(cloned)
                .collect(),
            managed: state
                .lifecycle
                .managed
                .iter()
                .filter(|(uuid, one)| self.indices.contains_key(*uuid) && !names_webhook(one))
                .map(cloned)
                .collect(),
            definitions: Arc::clone(&before.definitions),
            secrets: before.secrets.clone(),
            floors: before.floors.clone(),
            by_query_sequence: state.by_query.sequence,
            ..Catalogue::default()
        };
        for (uuid, (index, shards)) in &self.indices {
            catalogue
                .positions
                .insert(uuid.clone(), Arc::new(self.position(index, shards)));
            catalogue.logs.insert(
                uuid.clone(),
                Arc::new(shards.iter().map(|shard| shard.log.clone()).collect()),
            );
            catalogue
                .indices
                .insert(uuid.clone(), as_catalogued(state, index));
        }
        catalogue
    }

    fn shard_mut(&mut self, index: &IndexUuid, shard: u32) -> Option<&mut Shard> {
        self.indices.get_mut(index)?.1.get_mut(shard as usize)
    }

    fn position(&self, index: &IndexMetadata, shards: &[Shard]) -> Position {
        let reason = (0u32..)
            .zip(shards)
            .find_map(|(number, shard)| Some(format!("shard [{number}] {}", shard.fault()?)));
        let whole_at = self.before.positions.get(&index.uuid).and_then(|was| {
            was.lacks
                .as_ref()
                .map_or(self.previous, |lack| lack.whole_at)
        });
        // A closed index ends at its bases, so that it keeps no pack from expiring. A deleted one
        // expires with its packs.
        let is_deleted = self.view.state.is_kept_for_archive(&index.uuid);
        let is_final = |shard: &Shard| {
            shard.is_settled
                && (is_deleted || shard.log.base.checkpoint() == Some(shard.position.seq_no))
        };
        let is_closed = reason.is_none()
            && !self.view.state.is_replicable(index)
            && shards.iter().all(is_final);
        Position {
            shards: shards.iter().map(|shard| shard.position).collect(),
            lacks: reason.map(|reason| Lack { reason, whole_at }),
            closed: is_closed.then_some(index.settings_version),
        }
    }
}

impl Shard {
    fn fault(&self) -> Option<&'static str> {
        match self.target {
            None => Some("has no active primary"),
            Some(_) if self.log.base.checkpoint().is_none() => Some("waits for its base"),
            Some(target) => (target != self.position.seq_no)
                .then_some("has operations that are not in the archive yet"),
        }
    }
}

/// Returns an index as a catalogue has it. A deleted one has the name and the aliases that its
/// restore needs.
fn as_catalogued(state: &ClusterState, index: &Arc<IndexMetadata>) -> Arc<IndexMetadata> {
    let Some(deleted) = state.retired.get(&index.uuid) else {
        return Arc::clone(index);
    };
    let name = Catalogue::deleted_name(&deleted.index);
    Arc::new(IndexMetadata {
        name,
        aliases: deleted.aliases.clone(),
        ..IndexMetadata::clone(index)
    })
}

/// Returns the part of a provisional log, which ends at `position`, that a promoted primary shares
/// and can continue.
fn shared_log(
    log: &ShardLog,
    position: ShardPosition,
    seen: &Seen,
) -> Option<(ShardLog, ShardPosition)> {
    let checkpoint = log.base.checkpoint()?;
    let first_fork = if log.history == seen.history {
        seen.forks.len()
    } else {
        seen.forks
            .iter()
            .position(|fork| fork.parent == log.history)?
    };
    let forks = &seen.forks[first_fork..];
    let end = match forks.iter().min_by_key(|fork| fork.last_shared.seq_no) {
        // The failover has lost archived writes. One op term has one primary, which proves that the
        // earlier ones are the same.
        Some(fork) if fork.last_shared.seq_no < position.seq_no => {
            let is_shared = fork.last_shared.op_term == position.op_term
                && fork.last_shared.seq_no >= checkpoint;
            (is_shared && fork.is_retained).then_some(fork.last_shared)?
        }
        _ => seen.continues.then_some(position)?,
    };
    let mut shared = ShardLog {
        history: seen.history.clone(),
        is_provisional: false,
        ..log.clone()
    };
    shared.forks.extend(forks.iter().map(|fork| Fork {
        parent: fork.parent.clone(),
        fork: fork.last_shared.seq_no,
    }));
    let mut reached = checkpoint;
    shared.inherited.retain_mut(|part| {
        part.last = part.last.min(end.seq_no);
        std::mem::replace(&mut reached, part.last) < part.last
    });
    Some((shared, end))
}

/// Returns where a new log of a shard begins.
fn beginning(seen: &Seen, former: Option<StoredBase>) -> (Base, ShardPosition) {
    planted!(BaseSkipped, return (Base::Empty, seen.checkpoint));
    if seen.has_whole_log && seen.checkpoint.seq_no.0 < WHOLE_LOG_MAX {
        return (Base::Empty, ShardPosition::START);
    }
    (Base::Awaited(former), seen.checkpoint)
}

fn cloned<K: Clone, V>((key, value): (&K, &Arc<V>)) -> (K, Arc<V>) {
    (key.clone(), Arc::clone(value))
}
