//! The progress of a migration, gathered from the followers and the pushes of its indices.

use super::blocks::is_blocked;
use super::cutover::for_each;
use super::migration_of;
use crate::{follower, push};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_security::access;
use tandem_state::IndexState;
use tandem_state::migration::{Migration, Phase};

/// How long the shards have to answer.
const ASK_LIMIT: Duration = Duration::from_secs(5);
const RESTORED: &str = "the old index was restored in place and had no fence for a time; what clients wrote to it then is only there, or \
                        in its clone [.tandem-deleted-…]; reindex that here, and delete it there";
const UNBLOCKED: &str =
    "its write block was lifted, so both clusters take its writes; block it again, or delete it";

/// A migration and its progress.
#[derive(Clone, Debug)]
pub struct Status {
    /// The migration.
    pub migration: Arc<Migration>,
    /// Its indices, as far as the caller may see them.
    pub indices: Vec<IndexStatus>,
    /// About how long the first copy will still take, at its pace so far.
    pub time_left: Option<Duration>,
}

/// The progress of one index.
#[derive(Clone, Debug, Default)]
pub struct IndexStatus {
    /// Its name.
    pub index: String,
    /// `waiting`, `copying`, `following`, `pushing`, `paused`, `closed`, `unconnected`, or
    /// `deleted` for one that only the old cluster has.
    pub state: &'static str,
    /// Why it is paused, why its last attempt failed, or that the cluster which does not lead may
    /// take its writes.
    pub reason: Option<String>,
    /// The documents that the first copy has taken.
    pub copied_documents: u64,
    /// The documents that it has to take.
    pub total_documents: u64,
    /// How far the writes of its slowest shard are behind, while it follows.
    pub write_lag_millis: Option<u64>,
    /// The same for deletes.
    pub delete_lag_millis: Option<u64>,
    /// At most this many operations are still to be pushed.
    pub pending_operations: Option<u64>,
}

/// Returns the progress of a migration. It asks only the nodes of this cluster.
///
/// # Errors
/// There is no such migration.
#[tandem_common::boxed]
pub async fn status(services: &CcrServices, context: &Context, alias: &str) -> Result<Status> {
    let mut migration = migration_of(&services.cluster.state(), alias)?;
    if !access::sees_all(&services.access, context) {
        // These texts name indices.
        let migration = Arc::make_mut(&mut migration);
        (migration.detail, migration.failure) = (
            None,
            migration.failure.as_ref().map(|_| "withheld".to_owned()),
        );
        (migration.patterns, migration.definitions) = (Vec::new(), Vec::new());
        migration
            .indices
            .retain(|name, _| access::sees(&services.access, context, name));
        migration
            .ledger
            .closed
            .retain(|name, _| access::sees(&services.access, context, name));
        migration
            .ledger
            .restored
            .retain(|_, name| access::sees(&services.access, context, name));
        migration.ledger.refused.clear();
    }
    let context = &Context {
        deadline: clock::now() + ASK_LIMIT,
        ..context.clone()
    };
    let seen = &*migration;
    let ledger = &migration.ledger;
    let names: BTreeSet<String> = seen
        .indices
        .keys()
        .chain(ledger.closed.keys())
        .chain(ledger.restored.values())
        .cloned()
        .collect();
    let mut indices: Vec<IndexStatus> = for_each(Vec::from_iter(names), |name| async move {
        Ok(of_index(services, context, seen, name).await)
    })
    .await?;
    for index in indices
        .iter_mut()
        .filter(|index| ledger.restored.values().any(|name| *name == index.index))
    {
        index.reason = Some(index.reason.take().map_or_else(
            || RESTORED.to_owned(),
            |other| format!("{other}; {RESTORED}"),
        ));
    }
    let (copied, total) = indices.iter().fold((0, 0), |(copied, total), index| {
        (
            copied + index.copied_documents,
            total + index.total_documents,
        )
    });
    let elapsed = Duration::from_millis(
        u64::try_from(clock::wall_millis() - migration.started_millis).unwrap_or(0),
    );
    let is_copying = indices.iter().any(|index| index.state == "copying");
    let time_left = if is_copying {
        time_left(elapsed, copied, total)
    } else {
        None
    };
    Ok(Status {
        migration,
        indices,
        time_left,
    })
}

fn time_left(elapsed: Duration, copied: u64, total: u64) -> Option<Duration> {
    let millis = (elapsed.as_millis() * u128::from(total.saturating_sub(copied)))
        .checked_div(u128::from(copied))?;
    Some(Duration::from_millis(u64::try_from(millis).ok()?))
}

async fn of_index(
    services: &CcrServices,
    context: &Context,
    migration: &Migration,
    name: String,
) -> IndexStatus {
    let state = services.cluster.state();
    let mut status = IndexStatus {
        index: name.clone(),
        state: "waiting",
        ..IndexStatus::default()
    };
    let has_moved = migration.phase.leads_here()
        || matches!(migration.phase, Phase::DrainingPush | Phase::Restoring);
    let Some(index) = state.indices.get(&name) else {
        let is_deleted = has_moved
            || migration.ledger.closed.contains_key(&name)
            || !migration.indices.contains_key(&name);
        return if is_deleted {
            IndexStatus {
                state: "deleted",
                ..status
            }
        } else {
            status
        };
    };
    if let Some(entry) = state.replications.get(&name) {
        if !entry.is_running() {
            return IndexStatus {
                state: "paused",
                reason: Some(entry.reason.clone()),
                ..status
            };
        }
        match follower::known_progress(services, context, &name).await {
            Ok(shards) => {
                let is_copying = shards.iter().any(|shard| shard.is_copying);
                status.state = if is_copying { "copying" } else { "following" };
                status.copied_documents = shards.iter().map(|shard| shard.copied_documents).sum();
                status.total_documents = shards
                    .iter()
                    .map(|shard| shard.total_documents.max(shard.copied_documents))
                    .sum();
                status.write_lag_millis = if is_copying {
                    None
                } else {
                    shards.iter().map(|shard| shard.write_lag_millis).max()
                };
                status.delete_lag_millis = if is_copying {
                    None
                } else {
                    shards.iter().map(|shard| shard.delete_lag_millis).max()
                };
                status.reason = shards.into_iter().find_map(|shard| shard.failure);
            }
            Err(error) => status.reason = Some(error.to_string()),
        }
    } else if index.state != IndexState::Open {
        status.state = "closed";
    } else if state.pushes.contains_key(&index.uuid) {
        match push::status(services, context, &name).await {
            Ok((found, shards)) => {
                status.state = if found.paused.is_some() && !push::has_not_begun(&found) {
                    "paused"
                } else {
                    "pushing"
                };
                status.pending_operations = Some(shards.iter().map(|shard| shard.pending).sum());
                let paused = if status.state == "paused" {
                    found.paused.clone()
                } else {
                    None
                };
                let is_open = !push::stops_other_writers(&found);
                let open = is_open.then(|| "the old index takes deletes and updates; take the write rights of its clients away".to_owned());
                status.reason = paused
                    .or_else(|| shards.into_iter().find_map(|shard| shard.failure))
                    .or(open);
            }
            Err(error) => status.reason = Some(error.to_string()),
        }
    } else {
        status.state = "unconnected";
        status.reason =
            (migration.has_left(index) && !is_blocked(index)).then(|| UNBLOCKED.to_owned());
    }
    status
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_is_at_the_pace_so_far() {
        assert_eq!(
            time_left(Duration::from_secs(10), 250, 1_000),
            Some(Duration::from_secs(30))
        );
        assert_eq!(time_left(Duration::from_secs(10), 0, 1_000), None);
    }
}
