//! The requests to the primaries of both indices.

use crate::{live_index, sink};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_action::write::staged::{self, CopiedDocument};
use tandem_common::env::{clock, fs};
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo, blocking};
use tandem_following::CcrServices;
use tandem_following::changes::{LEASE_PREFIX, ask_primaries};
use tandem_shard::IndexShard;
use tandem_state::IndexMetadata;
use tandem_state::alter::Refusal;

/// A sample is taken from this many places in the history of a shard.
const SAMPLE_PLACES: i64 = 4;
const SAMPLE_BYTES_PER_DOCUMENT: usize = 8 << 10;
const TOMBSTONES_MAX: usize = 10_000;
const DOCUMENTS_BYTES_MAX: usize = 4 << 20;
/// How long a drain waits before it refreshes, which ends the writes that have `refresh=wait_for`.
const DRAIN_REFRESH_INTERVAL: Duration = Duration::from_millis(40);

/// What a shard holds at one sequence number.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[allow(
    unreachable_pub,
    reason = "it is part of a request, and those are public"
)]
pub struct ShardTotals {
    pub(crate) checkpoint: i64,
    pub(crate) documents: u64,
    /// The wrapping sum of a hash of each document's version.
    pub(crate) versions: u64,
    pub(crate) set_aside: usize,
    pub(crate) bytes: u64,
}

/// How far the follower clusters of a shard are.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[allow(
    unreachable_pub,
    reason = "it is part of a request, and those are public"
)]
pub struct ShardFollowers {
    pub(crate) checkpoint: i64,
    /// By cluster UUID: its name, and the first operation that it may lack.
    pub(crate) clusters: BTreeMap<String, (String, i64)>,
    /// The consumers of `_changes`.
    pub(crate) consumers: Vec<String>,
}

/// Who works on an index.
#[derive(Default)]
pub(crate) struct IndexUse {
    pub(crate) has_readers: bool,
    /// The task id of an update or delete by query.
    pub(crate) rewrite: Option<String>,
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The total and the available bytes of the node's disk.
    GetDiskSpace -> (u64, u64), "Alter/DiskSpace" => "Alter/DiskSpace" {
        let mut folder = services.indices.lost_writes_folder();
        folder.pop();
        blocking::run(move || Ok(fs::disk_space(&folder).map(|space| (space.total, space.available))?)).await
    }
    /// Refreshes a primary, and sums it up.
    GetTotals(uuid: IndexUuid, shard: u32) -> ShardTotals, "Alter/Totals" => "Alter/Totals" {
        totals(&*services.primary_here(&uuid, shard).await?).await
    }
    /// The follower clusters, by their retention leases.
    GetFollowers(uuid: IndexUuid, shard: u32) -> ShardFollowers, "Alter/Followers" => "Alter/Followers" {
        let primary = services.primary_here(&uuid, shard).await?;
        let mut clusters = BTreeMap::new();
        for lease in primary.leases() {
            if let Some((name, uuid)) = tandem_indices::history::guard::lease_cluster(&lease.id) {
                let (_, next) = clusters.entry(uuid.to_owned()).or_insert_with(|| (name.to_owned(), 0));
                *next = lease.retaining_seq_no.0.max(*next);
            }
        }
        let consumers = primary.leases().iter().filter_map(|lease| lease.id.strip_prefix(LEASE_PREFIX)).map(str::to_owned).collect();
        Ok(ShardFollowers { checkpoint: primary.history().global_checkpoint.0, clusters, consumers })
    }
    /// Whether the node has a reader of an index, and a task that changes it by query.
    GetIndexUse(uuid: IndexUuid) -> (bool, Option<u64>), "Alter/Use" => "Alter/Use" {
        Ok((services.contexts.has_reader(&uuid), services.rewrites.task_on(&uuid)))
    }
    /// About `count` documents, old and new.
    GetSample(uuid: IndexUuid, shard: u32, count: usize) -> Vec<CopiedDocument>, "Alter/Sample" => "Alter/Documents" {
        sample(&*services.primary_here(&uuid, shard).await?, count).await
    }
    /// The next tombstones of the deletes up to `last`, in the order of their ids.
    GetTombstones(uuid: IndexUuid, shard: u32, last: i64, after: String) -> Vec<CopiedDocument>, "Alter/Tombstones" => "Alter/Documents" {
        let deletes = services.primary_here(&uuid, shard).await?.recent_deletes(SeqNo(last));
        let page = deletes.into_iter().filter(|(id, _)| *id > after).take(TOMBSTONES_MAX);
        Ok(page.map(|(id, version)| CopiedDocument { shard, id, routing: None, version, source: None }).collect())
    }
    /// The first of these documents that exist.
    GetDocuments(uuid: IndexUuid, shard: u32, ids: Vec<String>) -> Vec<CopiedDocument>, "Alter/Get" => "Alter/Documents" {
        let primary = services.primary_here(&uuid, shard).await?;
        let mut documents = Vec::new();
        let mut bytes = 0;
        for id in ids {
            if bytes < DOCUMENTS_BYTES_MAX && let Some(found) = primary.get(&id, true, context.deadline).await? {
                bytes += found.source.len();
                documents.push(CopiedDocument { shard, id, routing: found.routing, version: found.version, source: text(&found.source) });
            }
        }
        Ok(documents)
    }
    /// Waits for the writes that were admitted before the cluster state `version`. Returns the last
    /// operation.
    DrainPrimary(uuid: IndexUuid, shard: u32, version: u64, timeout: Duration) -> i64, "Alter/Drain" => "Alter/Drained" {
        let context = context.within(timeout);
        let drained = clock::timeout(context.remaining(), drain(services, &context, &uuid, shard, version)).await;
        drained.unwrap_or_else(|| Err(Error::Timeout { reason: "the writes in flight took too long for the switch".to_owned() }))
    }
    /// Applies changes to a primary of the new index. Returns the documents that it refuses.
    ApplyBatch(batch: sink::Batch) -> Vec<Refusal>, "Alter/Apply" => "Alter/Applied" { sink::apply(services, context, batch).await }
}

/// Returns the names of the clusters that follow an index, by their UUIDs.
#[tandem_common::boxed]
pub(crate) async fn followers(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
) -> Result<BTreeMap<String, String>> {
    let shards = ask_primaries(services, context, index, GetFollowers).await?;
    // The leases of a standby that was replaced stay until they expire.
    let state = services.cluster.state();
    let clusters = shards
        .into_iter()
        .flat_map(|shard| shard.clusters)
        .filter(|(uuid, _)| !state.revoked_clusters.contains(uuid));
    Ok(clusters.map(|(uuid, (name, _))| (uuid, name)).collect())
}

/// Asks all nodes, and leaves out those that do not answer.
#[tandem_common::boxed]
pub(crate) async fn index_use(
    services: &CcrServices,
    context: &Context,
    uuid: &IndexUuid,
) -> IndexUse {
    let state = services.cluster.state();
    let mut found = IndexUse::default();
    for node in state.nodes.keys() {
        let (has_readers, task) = ask(
            services,
            context,
            node,
            GetIndexUse(uuid.clone()),
            STATS_TIMEOUT,
        )
        .await
        .unwrap_or_default();
        found.has_readers |= has_readers;
        found.rewrite = task.map(|task| format!("{node}:{task}")).or(found.rewrite);
    }
    found
}

/// Waits until this node has the cluster state `version`.
pub(crate) async fn await_state(
    services: &CcrServices,
    context: &Context,
    version: u64,
) -> Result<()> {
    if !services
        .cluster
        .wait_until(context, |state| state.version >= version)
        .await
    {
        return Err(Error::Timeout {
            reason: "a node lags behind the cluster state".to_owned(),
        });
    }
    Ok(())
}

fn text(source: &[u8]) -> Option<String> {
    Some(String::from_utf8_lossy(source).into_owned())
}

async fn totals(primary: &IndexShard) -> Result<ShardTotals> {
    primary.refresh().await?;
    let searcher = primary.searcher();
    let mut totals = ShardTotals {
        checkpoint: searcher.checkpoint.0,
        bytes: primary.stats().store_bytes,
        ..ShardTotals::default()
    };
    blocking::run(move || {
        for segment in searcher.searcher.segment_readers() {
            let versions = segment
                .fast_fields()
                .i64(searcher.name(searcher.schema.version()));
            let versions = versions
                .map_err(|error| Error::internal(format!("cannot read the index: {error}")))?;
            // Nested documents have no version of their own.
            for version in segment
                .doc_ids_alive()
                .filter_map(|document| versions.first(document))
            {
                let spread = version.cast_unsigned().wrapping_mul(0x9e37_79b9_7f4a_7c15);
                totals.versions = totals.versions.wrapping_add(spread ^ (spread >> 29));
                totals.documents += 1;
            }
        }
        totals.set_aside = searcher.set_aside()?.len();
        Ok(totals)
    })
    .await
}

async fn sample(primary: &IndexShard, count: usize) -> Result<Vec<CopiedDocument>> {
    let end = primary.history().global_checkpoint.0 + 1;
    let count = count.div_ceil(SAMPLE_PLACES as usize);
    let shard = primary.shard_id().shard;
    let mut documents = Vec::new();
    for place in 0..SAMPLE_PLACES {
        let first = SeqNo(end * place / SAMPLE_PLACES);
        let last = SeqNo(end * (place + 1) / SAMPLE_PLACES - 1);
        for found in primary
            .live_documents(first, last, count, count * SAMPLE_BYTES_PER_DOCUMENT)
            .await?
            .documents
        {
            documents.push(CopiedDocument {
                shard,
                id: found.id,
                routing: found.routing,
                version: found.version,
                source: text(&found.source),
            });
        }
    }
    Ok(documents)
}

#[tandem_common::boxed]
async fn drain(
    services: &CcrServices,
    context: &Context,
    uuid: &IndexUuid,
    shard: u32,
    version: u64,
) -> Result<i64> {
    await_state(services, context, version).await?;
    let index = live_index(services, uuid)?;
    let primary = services.primary_here(uuid, shard).await?;
    let refreshing = async {
        loop {
            clock::sleep(DRAIN_REFRESH_INTERVAL).await;
            staged::refresh_copies(services, context, &index, &primary)
                .await
                .ok();
        }
    };
    tokio::select! {
        biased;
        () = primary.drain_writes() => {}
        () = refreshing => {}
    }
    Ok(primary.max_seq_no().0)
}
