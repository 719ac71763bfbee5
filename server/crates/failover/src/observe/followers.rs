//! Lists the followers of this cluster's indices and the history retained for them, and removes the
//! leases of abandoned followers.

use crate::group::synchronous::{self, PartStatus};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::Services;
use tandem_action::monitor::copy_stats::{CopyStats, primary_stats};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::RETENTION_LEASE_PERIOD;
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo, log};
use tandem_following::changes;
use tandem_following::{CcrServices, roles};
use tandem_indices::history::leases;
use tandem_indices::history::operations::bytes_behind;
use tandem_proto::history as wire;
use tandem_state::IndexMetadata;
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::synchronous::FollowerIndex;

/// A remote index that follows a local one.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Follower {
    /// The name of the follower cluster.
    pub cluster_name: String,
    /// The UUID of the follower cluster.
    pub cluster_uuid: String,
    /// The name of the follower index.
    pub index: String,
    /// The UUID of the follower index.
    pub index_uuid: String,
    /// Its synchronous state, if it has one. A synchronous follower is listed even if no history is
    /// retained for it.
    pub synchronous: Option<PartStatus>,
    /// The history retained for the follower, in shard order.
    pub shards: Vec<KeptHistory>,
}

/// The history that a shard retains for a follower.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct KeptHistory {
    /// The shard.
    pub shard: u32,
    /// The retention lease id.
    pub lease_id: String,
    /// The lowest retained sequence number.
    pub retaining_seq_no: i64,
    /// The number of operations from `retaining_seq_no` through the last one.
    pub operations: u64,
    /// The approximate size of those operations.
    pub bytes: u64,
    /// How long ago the lease was renewed.
    pub age: Duration,
    /// The time until the lease expires unless renewed.
    pub time_left: Duration,
}

/// The holder of a retention lease, parsed from the lease id: `replication:<cluster>:<cluster
/// uuid>:[<index>/<index uuid>][<shard>]`. A consumer of changes and a push stand for a follower of
/// the cluster `_changes` or `_push`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Holder<'a> {
    cluster_name: &'a str,
    cluster_uuid: &'a str,
    index: &'a str,
    index_uuid: &'a str,
}

impl<'a> Holder<'a> {
    fn of(lease_id: &'a str) -> Option<Self> {
        let consumer = lease_id
            .strip_prefix(changes::LEASE_PREFIX)
            .map(|name| ("_changes", name));
        if let Some((cluster_name, index)) = consumer
            .or_else(|| (lease_id == changes::PUSH_LEASE).then_some(("_push", changes::PUSH_LEASE)))
        {
            return Some(Holder {
                cluster_name,
                cluster_uuid: "",
                index,
                index_uuid: "",
            });
        }
        let (cluster, rest) = lease_id.strip_prefix("replication:")?.split_once(":[")?;
        let (cluster_name, cluster_uuid) = cluster.rsplit_once(':')?;
        let (index, index_uuid) = rest.split_once(']')?.0.rsplit_once('/')?;
        Some(Holder {
            cluster_name,
            cluster_uuid,
            index,
            index_uuid,
        })
    }
}

/// Returns the followers of the matching indices, by leader index name.
///
/// # Errors
/// No such index.
#[tandem_common::boxed]
pub async fn list(
    services: &CcrServices,
    context: &Context,
    indices: &IndexNames,
) -> Result<BTreeMap<String, Vec<Follower>>> {
    let indices = resolve::indices(&services.cluster.state(), indices, Purpose::Metadata)?;
    Ok(with_parts(services, context, &indices).await)
}

/// Returns the followers of every index that the caller may see.
#[tandem_common::boxed]
pub async fn all(services: &CcrServices, context: &Context) -> BTreeMap<String, Vec<Follower>> {
    let is_shown = roles::shown(services, context);
    let indices: Vec<_> = services
        .cluster
        .state()
        .indices
        .values()
        .filter(|index| is_shown(&index.name))
        .cloned()
        .collect();
    with_parts(services, context, &indices).await
}

async fn with_parts(
    services: &CcrServices,
    context: &Context,
    indices: &[Arc<IndexMetadata>],
) -> BTreeMap<String, Vec<Follower>> {
    let (mut found, mut parts) = tokio::join!(
        of(services, context, indices),
        synchronous::parts(services, context, indices)
    );
    for index in indices {
        for status in parts.remove(&index.uuid).unwrap_or_default() {
            add_part(found.entry(index.name.clone()).or_default(), status);
        }
    }
    found
}

/// Attaches a synchronous state to the matching followers. If none has a retention lease, adds a
/// new entry for it. Pure.
fn add_part(followers: &mut Vec<Follower>, status: PartStatus) {
    let mut is_listed = false;
    for follower in followers.iter_mut() {
        let Follower {
            cluster_uuid,
            cluster_name,
            index,
            index_uuid,
            ..
        } = follower.clone();
        if status.is_of(&FollowerIndex {
            cluster_uuid,
            cluster_name,
            index,
            index_uuid,
        }) {
            is_listed = true;
            // A cluster can be synchronous both by a setting and by a rule. The stronger state is
            // shown.
            if follower
                .synchronous
                .as_ref()
                .is_none_or(|other| !other.part.state.holds_writes())
            {
                follower.synchronous = Some(status.clone());
            }
        }
    }
    if !is_listed {
        let FollowerIndex {
            cluster_uuid,
            index,
            index_uuid,
            ..
        } = status.part.follower.clone();
        let cluster_name = status.part.shown(&status.key).to_owned();
        followers.push(Follower {
            cluster_name,
            cluster_uuid,
            index,
            index_uuid,
            synchronous: Some(status),
            shards: Vec::new(),
        });
    }
}

async fn of(
    services: &Services,
    context: &Context,
    indices: &[Arc<IndexMetadata>],
) -> BTreeMap<String, Vec<Follower>> {
    let uuids: Vec<IndexUuid> = indices.iter().map(|index| index.uuid.clone()).collect();
    let stats = primary_stats(services, context, &services.cluster.state(), uuids).await;
    let mut found = BTreeMap::new();
    for index in indices {
        let primaries = (0..index.number_of_shards())
            .filter_map(|shard| stats.get(&(index.uuid.clone(), shard)));
        let followers = followers_of(index, primaries, clock::wall_millis());
        if !followers.is_empty() {
            found.insert(index.name.clone(), followers);
        }
    }
    found
}

/// Derives the followers of an index from the retention leases of its primaries. Pure.
fn followers_of<'a>(
    index: &IndexMetadata,
    primaries: impl Iterator<Item = &'a CopyStats>,
    now_millis: i64,
) -> Vec<Follower> {
    let period = RETENTION_LEASE_PERIOD.get(&index.settings);
    let mut followers: BTreeMap<Holder<'_>, Follower> = BTreeMap::new();
    for copy in primaries {
        for lease in &copy.leases {
            let Some(holder) = Holder::of(&lease.id) else {
                continue;
            };
            let follower = followers.entry(holder).or_insert_with(|| Follower {
                cluster_name: holder.cluster_name.to_owned(),
                cluster_uuid: holder.cluster_uuid.to_owned(),
                index: holder.index.to_owned(),
                index_uuid: holder.index_uuid.to_owned(),
                ..Follower::default()
            });
            let stats = &copy.stats;
            let from = lease.retaining_seq_no;
            let age =
                Duration::from_millis(u64::try_from(now_millis - lease.timestamp).unwrap_or(0));
            follower.shards.push(KeptHistory {
                shard: copy.shard,
                lease_id: lease.id.clone(),
                retaining_seq_no: from.0,
                operations: u64::try_from(stats.max_seq_no - from.0 + 1).unwrap_or(0),
                bytes: bytes_behind(
                    from,
                    SeqNo(stats.max_seq_no),
                    stats.history_operations,
                    stats.history_bytes,
                ),
                age,
                time_left: period.unwrap_or(Duration::MAX).saturating_sub(age),
            });
        }
    }
    followers.into_values().collect()
}

/// Removes the retention leases of the index `follower` in `cluster` (a name or UUID), and returns
/// how many were removed. A follower that is still running reacquires its leases.
///
/// # Errors
/// No such index or follower, or a shard is unreachable.
#[tandem_common::boxed]
pub async fn forget(
    services: &Services,
    context: &Context,
    index: &str,
    cluster: &str,
    follower: &str,
) -> Result<usize> {
    let state = services.cluster.state();
    let index = Arc::clone(state.index(index)?);
    let known = of(services, context, std::slice::from_ref(&index))
        .await
        .remove(&index.name)
        .unwrap_or_default();
    let meant = known.into_iter().filter(|one| {
        one.index == follower && (one.cluster_name == cluster || one.cluster_uuid == cluster)
    });
    let kept: Vec<KeptHistory> = meant.flat_map(|one| one.shards).collect();
    if kept.is_empty() {
        let reason = format!(
            "index [{follower}] of cluster [{cluster}] does not follow [{}]",
            index.name
        );
        return Err(Error::ResourceNotFound { reason });
    }
    for one in &kept {
        let shard = wire::ShardRef {
            index: index.name.clone(),
            index_uuid: index.uuid.to_string(),
            shard: one.shard,
            role: String::new(),
        };
        let request = wire::RemoveLeaseRequest {
            shard: Some(shard),
            lease_id: one.lease_id.clone(),
        };
        leases::remove(&services.history, context, request).await?;
    }
    log::info!(
        index = index.name,
        cluster,
        follower,
        leases = kept.len(),
        "a follower is forgotten"
    );
    Ok(kept.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_holder_is_parsed_from_a_lease_id() {
        let id = "replication:west:1:w-uuid:[logs/f-uuid][3]";
        let holder = Holder {
            cluster_name: "west:1",
            cluster_uuid: "w-uuid",
            index: "logs",
            index_uuid: "f-uuid",
        };
        assert_eq!(Holder::of(id), Some(holder));
        for other in [
            "peer_recovery/x",
            "replication:west",
            "replication:west:u:[logs][0]",
        ] {
            assert_eq!(Holder::of(other), None);
        }
    }
}
