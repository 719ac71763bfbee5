//! Looks for evidence that the old cluster has no write that this one lacks, without blocking
//! writes here.
//!
//! An old index is cleared if it has not changed since the cut-over, or if its push has caught up
//! and has found no other writer. A push that cannot count needs a fence that was never found open
//! instead. What takes no writes meanwhile must also have as many documents. A data stream has to
//! rest for that, and must not have taken more operations there than here.

use super::counts::{self, Group};
use super::cutover::for_each;
use super::only_blocked;
use super::phases::Work;
use super::survey::{OldIndex, Survey, counterpart};
use super::way_back::present;
use crate::push::{self, CountDocuments, ShardPush, other_writers};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::Result;
use tandem_following::changes::ask_primaries;
use tandem_following::drain::Drain;
use tandem_state::migration::{Ledger, WriteMark};
use tandem_state::push::{FeedPosition, Push};
use tandem_state::{IndexMetadata, IndexState};

/// How long the pushes have to catch up.
const DRAIN_LIMIT: Duration = Duration::from_secs(15);

/// How far the pushes are, by the names of the indices here. One whose primaries do not answer is
/// missing.
type Progress = BTreeMap<String, Vec<ShardPush>>;

/// What is known of the push of one shard.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Watch {
    /// It has to reach this position, and so to deliver all that was written before the first look.
    Behind(i64),
    /// It has reached this position since. The task counts before each batch, so the next move
    /// shows that it has found nothing.
    Reached(i64),
    Counted,
}

impl Watch {
    fn begin(shard: &ShardPush) -> Self {
        Self::Behind(
            shard
                .position
                .snapshot
                .unwrap_or(shard.position.next)
                .saturating_add_unsigned(shard.pending.max(1)),
        )
    }

    fn after(self, shard: &ShardPush) -> Self {
        match self {
            _ if shard.position.snapshot.is_some() => self,
            Self::Behind(goal) if shard.position.next >= goal => Self::Reached(shard.position.next),
            Self::Reached(reached) if shard.position.next > reached => Self::Counted,
            _ => self,
        }
    }
}

/// Whether a push has had nothing to send from one look to the other. Pure.
fn is_quiet(before: &ShardPush, after: &ShardPush) -> bool {
    before.pending == 0 && after.pending == 0 && before.position == after.position
}

/// Returns why old indices may have writes that this cluster lacks. A push whose target is known to
/// have some is paused instead.
#[tandem_common::boxed]
pub(super) async fn find(work: &Work<'_>, old: &Survey) -> Result<Vec<String>> {
    let state = work.services.cluster.state();
    let ledger = &work.migration.ledger;
    let indices = present(&state, work.migration);
    let pairs: Vec<(&IndexMetadata, &OldIndex)> = indices
        .iter()
        .filter_map(|index| Some((&**index, counterpart(old, work.migration, &index.name)?)))
        .collect();
    let open: BTreeSet<String> = pairs
        .iter()
        .filter(|(_, there)| !there.is_closed())
        .map(|(_, there)| there.name.clone())
        .collect();
    let marks = only_blocked::marks(&work.connection, &open).await?;
    let mut doubts: Vec<String> = ledger
        .restored
        .values()
        .map(|name| format!("[{name}] was restored in the old cluster"))
        .collect();
    let mut pushed = BTreeMap::new();
    for (index, there) in pairs {
        let at_cutover = ledger
            .cutover_marks
            .as_ref()
            .and_then(|marks| marks.get(&index.name));
        if at_cutover.is_some() && at_cutover == marks.get(&there.name) {
            continue;
        }
        let found: Option<&Push> = state.pushes.get(&index.uuid).map(|found| &**found);
        if let Some(why) = obstacle(ledger, index, there, found) {
            doubts.push(format!("[{}] {why}", index.name));
        } else if found.is_some_and(|found| found.paused.is_none()) {
            pushed.insert(index.name.clone(), there.name.clone());
        }
    }
    let behind = watch(work, pushed).await?;
    doubts.extend(
        behind
            .iter()
            .map(|name| format!("the push of [{name}] has not caught up")),
    );
    doubts.extend(count_quiet(work, old).await?);
    Ok(doubts)
}

/// Returns why no push can clear an old index that may have changed since the cut-over. Pure.
fn obstacle(
    ledger: &Ledger,
    index: &IndexMetadata,
    there: &OldIndex,
    found: Option<&Push>,
) -> Option<&'static str> {
    let had_gap = ledger.unfenced.contains(&there.name);
    // Release 0.10 has left no marks, so only the block can speak for an index that is not pushed
    // to.
    let trusts_block = ledger.cutover_marks.is_none() && !had_gap;
    match found {
        _ if there.is_closed() => Some("is closed in the old cluster"),
        None => (!trusts_block)
            .then_some("has no push, and is not as it was at the cut-over in the old cluster"),
        Some(found) if push::has_not_begun(found) && trusts_block => None,
        Some(_) if index.state != IndexState::Open => Some("is closed here"),
        Some(found) if found.paused.is_some() => Some("has a push that does not run"),
        Some(found) if other_writers::can_be_counted(found) => None,
        Some(found) => (had_gap || !push::stops_other_writers(found))
            .then_some("had no fence for a time, and its writes cannot be counted"),
    }
}

#[tandem_common::boxed]
async fn progress(work: &Work<'_>, names: Vec<String>) -> Result<Progress> {
    let asked = for_each(names, |name| async move {
        let status = push::status(work.services, &work.context, &name).await;
        Ok(status.ok().map(|(_, shards)| (name, shards)))
    });
    Ok(asked.await?.into_iter().flatten().collect())
}

/// Waits until the operations of the old indices are counted. `targets` has their names by those
/// here. Returns the indices that are left.
#[tandem_common::boxed]
async fn watch(work: &Work<'_>, mut targets: BTreeMap<String, String>) -> Result<Vec<String>> {
    let time = Drain::within(DRAIN_LIMIT);
    let mut watches = BTreeMap::<String, Vec<Watch>>::new();
    loop {
        let (names, names_there): (Vec<String>, BTreeSet<String>) =
            targets.clone().into_iter().unzip();
        let before = progress(work, names.clone()).await?;
        let marks = only_blocked::marks(&work.connection, &names_there).await?;
        for (name, after) in progress(work, names).await? {
            let (Some(before), Some(mark)) = (before.get(&name), marks.get(&targets[&name])) else {
                continue;
            };
            let shards = watches
                .entry(name.clone())
                .or_insert_with(|| before.iter().map(Watch::begin).collect());
            let mut quiet = Vec::new();
            for (number, (seen, (before, after))) in
                (0_u32..).zip(shards.iter_mut().zip(before.iter().zip(&after)))
            {
                *seen = seen.after(after);
                if let Some((_, there)) = mark
                    .max_seq_nos
                    .iter()
                    .find(|(other, _)| *other == number && is_quiet(before, after))
                {
                    quiet.push((number, *there, after.position.next - 1));
                    *seen = Watch::Counted;
                }
            }
            let is_counted = shards.iter().all(|seen| *seen == Watch::Counted);
            if other_writers::pause_if_any(work.services, &work.context, &name, &quiet).await?
                || is_counted
            {
                targets.remove(&name);
            }
        }
        if !time.goes_on(!targets.is_empty()).await {
            return Ok(targets.into_keys().collect());
        }
    }
}

/// Returns the differences in the numbers of documents, for what has taken no write while it was
/// counted, and the data streams that are not cleared.
#[tandem_common::boxed]
async fn count_quiet(work: &Work<'_>, old: &Survey) -> Result<Vec<String>> {
    let mut groups = counts::groups(work, old);
    let names: Vec<String> = groups
        .values()
        .flat_map(|group| group.names.iter().cloned())
        .collect();
    let streams: Vec<String> = groups
        .iter()
        .filter(|(_, group)| group.is_stream)
        .map(|(name, _)| name.clone())
        .collect();
    let before = progress(work, names.clone()).await?;
    let has_rested = |name: &String, after: &Progress| {
        before
            .get(name)
            .zip(after.get(name))
            .is_some_and(|(before, after)| {
                before
                    .iter()
                    .zip(after)
                    .all(|(one, other)| is_quiet(one, other))
            })
    };
    groups.retain(|_, group| group.names.iter().all(|name| has_rested(name, &before)));
    let mut differences: BTreeMap<String, String> = counts::differences(work, &groups)
        .await?
        .into_iter()
        .collect();
    let backing: BTreeSet<String> = groups
        .values()
        .filter(|group| group.is_stream)
        .flat_map(|group| group.targets.iter().cloned())
        .collect();
    let marks = only_blocked::marks(&work.connection, &backing).await?;
    let state = work.services.cluster.state();
    let mut live = BTreeMap::new();
    let backing_here: Vec<String> = groups
        .values()
        .filter(|group| group.is_stream)
        .flat_map(|group| group.names.iter().cloned())
        .collect();
    for name in backing_here {
        let documents: Vec<u64> = ask_primaries(
            work.services,
            &work.context,
            state.index(&name)?,
            CountDocuments,
        )
        .await?;
        live.insert(name, documents);
    }
    let after = progress(work, names).await?;
    groups.retain(|_, group| group.names.iter().all(|name| has_rested(name, &after)));
    differences.retain(|group, _| groups.contains_key(group));
    for name in streams {
        let doubt = match groups
            .get(&name)
            .and_then(|group| foreign_operations(work, group, &marks, &after, &live))
        {
            Some(0) => continue,
            Some(count) => format!(
                "the writes of the data stream [{name}] in the old cluster differ by [{count}] from those known to be pushed, which a \
                 delete that the push has repeated or an interrupted first copy can cause too: compare its documents in both \
                 clusters, repeat here what is missing, and then use [force], because the difference stays"
            ),
            None => format!(
                "the data stream [{name}] was not counted, for which its writers have to pause for a moment"
            ),
        };
        differences.entry(name).or_insert(doubt);
    }
    Ok(differences.into_values().collect())
}

/// Returns how many more operations a resting data stream has taken there since the cut-over than
/// its pushes are known to have sent, unless an index has not answered. An update leaves the number
/// of documents as it is, but not this one. Below 0, the count is no evidence. `live` has the
/// numbers of documents here, by index and shard.
fn foreign_operations(
    work: &Work<'_>,
    stream: &Group,
    marks: &BTreeMap<String, WriteMark>,
    sent: &Progress,
    live: &BTreeMap<String, Vec<u64>>,
) -> Option<i64> {
    // Release 0.10 has left no marks to count from.
    let Some(at_cutover) = &work.migration.ledger.cutover_marks else {
        return Some(0);
    };
    let operations = |mark: &WriteMark| {
        mark.max_seq_nos
            .iter()
            .map(|(_, max_seq_no)| max_seq_no + 1)
            .sum::<i64>()
    };
    let state = work.services.cluster.state();
    let mut count = 0_i64;
    for target in &stream.targets {
        let now = marks.get(target)?;
        count += operations(now)
            - at_cutover
                .values()
                .find(|then| then.uuid == now.uuid)
                .map_or(0, operations);
    }
    for name in &stream.names {
        let found = state.pushes.get(&state.index(name).ok()?.uuid)?;
        for (number, ((start, shard), documents)) in found
            .starts
            .iter()
            .zip(sent.get(name)?)
            .zip(live.get(name)?)
            .enumerate()
        {
            count -= sent_at_least(
                *start,
                found.snapshot_documents_of(number),
                shard.position.next,
                *documents,
            );
        }
    }
    Some(count)
}

/// Returns how many operations a push that has caught up at `next` has surely sent. `of_snapshot`
/// is too low if the snapshot was interrupted, but each of the shard's live `documents` was sent.
/// Pure.
fn sent_at_least(start: FeedPosition, of_snapshot: u64, next: i64, documents: u64) -> i64 {
    let since = (next - start.next).saturating_add_unsigned(of_snapshot);
    if start.snapshot.is_some() {
        since.max(i64::try_from(documents).unwrap_or(0))
    } else {
        since
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_snapshot_has_left_out_does_not_count_as_sent() {
        for (snapshot, of_snapshot, next, documents, expected) in [
            (None, 0, 9, 9, 2),
            (Some(0), 0, 9, 9, 9),
            (Some(0), 0, 7, 3, 3),
            (Some(0), 0, 12, 2, 5),
            (Some(0), 7, 12, 2, 12),
        ] {
            let start = FeedPosition {
                next: 7,
                snapshot,
                ..FeedPosition::default()
            };
            assert_eq!(sent_at_least(start, of_snapshot, next, documents), expected);
        }
    }

    #[test]
    fn a_busy_push_has_counted_once_it_has_moved_after_it_has_caught_up() {
        let at = |next, pending| ShardPush {
            position: FeedPosition {
                next,
                ..FeedPosition::default()
            },
            pending,
            failure: None,
        };
        let mut seen = Watch::begin(&at(10, 5));
        for (next, expected) in [
            (14, Watch::Behind(15)),
            (20, Watch::Reached(20)),
            (20, Watch::Reached(20)),
            (21, Watch::Counted),
        ] {
            seen = seen.after(&at(next, 3));
            assert_eq!(seen, expected, "{next}");
        }
    }
}
