//! Records the history of the leader's shards, from which any of its states can be computed.
//!
//! It reads as a follower does, under its own retention lease. The recording is validated against
//! the acknowledged writes.

use super::pair::{Pair, Side};
use crate::checkers::prefix::{Histories, Operation};
use serde_json::Value;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tandem_cluster::transport::RemoteClusters;
use tandem_common::{Error, Settings};
use tandem_proto::history as wire;
use tandem_state::ClusterState;

/// The id of the recorder's retention leases.
pub const LEASE: &str = "scribe";
/// The maximum size of one response.
const BATCH_BYTES: u32 = 4 << 20;
/// How long a call may take.
const CALL_LIMIT: Duration = Duration::from_secs(10);
/// The timeout for reading a whole history.
const READ_LIMIT: Duration = Duration::from_secs(30);

/// Reads and stores the histories of shards.
pub struct HistoryRecorder {
    runtime: tokio::runtime::Runtime,
    /// The operations read so far.
    pub histories: Histories,
}

/// The identity and position of a shard in its cluster.
#[derive(Clone, Debug)]
pub struct Shard {
    /// Its index.
    pub index: String,
    /// The UUID of its index.
    pub uuid: String,
    /// Its number.
    pub number: u32,
    /// Its history id.
    pub history: String,
    /// Its global checkpoint.
    pub end: i64,
}

impl HistoryRecorder {
    /// Creates an empty recorder.
    ///
    /// # Panics
    /// When no thread can be started.
    pub fn new() -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build();
        Self {
            runtime: runtime.expect("a runtime"),
            histories: Histories::new(),
        }
    }

    /// Records that a history forks from another after an operation.
    pub fn fork(&mut self, parent: &str, child: &str, shard: u32, last: i64) {
        let known = self
            .histories
            .get(&(parent.to_owned(), shard))
            .map(Vec::as_slice)
            .unwrap_or_default();
        let shared = known[..usize::try_from(last + 1).unwrap_or(0).min(known.len())].to_vec();
        self.histories.insert((child.to_owned(), shard), shared);
    }

    /// Reads the rest of the history of these shards. There must be no concurrent writes.
    ///
    /// # Errors
    /// The history cannot be read.
    pub fn read(&mut self, pair: &Pair, side: Side, shards: &[Shard]) -> io::Result<()> {
        let seeds: Vec<String> = pair
            .cluster(side)
            .nodes
            .iter()
            .map(crate::process::TestNode::seed)
            .collect();
        let mut settings = Settings::default();
        settings.set("cluster.remote.leader.seeds", seeds.join(","));
        let clusters = RemoteClusters::new(Arc::new(settings));
        let state = ClusterState {
            cluster_uuid: LEASE.to_owned(),
            cluster_name: LEASE.to_owned(),
            ..ClusterState::default()
        };
        let remote = clusters.get(&state, "leader").map_err(io::Error::other)?;
        for shard in shards {
            let known = self
                .histories
                .entry((shard.history.clone(), shard.number))
                .or_default();
            let end = Instant::now() + READ_LIMIT;
            loop {
                let read = self.runtime.block_on(read_on(&remote, shard, known));
                match read {
                    Ok(()) if known.len() as i64 > shard.end => break,
                    Ok(()) => {}
                    Err(error) if error.is_retryable() && Instant::now() < end => {
                        std::thread::sleep(Duration::from_millis(100))
                    }
                    Err(error) => {
                        return Err(io::Error::other(format!(
                            "the history of {shard:?} from [{}] on: {error}",
                            known.len()
                        )));
                    }
                }
                if Instant::now() >= end {
                    return Err(io::Error::other(format!(
                        "the history of {shard:?} ends at [{}]",
                        known.len() as i64 - 1
                    )));
                }
            }
        }
        Ok(())
    }
}

impl Default for HistoryRecorder {
    fn default() -> Self {
        Self::new()
    }
}

/// Reads one batch, and advances the retention lease past it.
async fn read_on(
    remote: &tandem_cluster::transport::RemoteCluster,
    shard: &Shard,
    known: &mut Vec<Operation>,
) -> Result<(), Error> {
    let place = || {
        Some(wire::ShardRef {
            index: shard.index.clone(),
            index_uuid: shard.uuid.clone(),
            shard: shard.number,
            role: String::new(),
        })
    };
    let request = wire::ReadOperationsRequest {
        shard: place(),
        from_seq_no: known.len() as i64,
        bytes_max: BATCH_BYTES,
        previous_op_term: known.last().map(|last| last.op_term.unsigned_abs()),
        history_id: shard.history.clone(),
        mapping_version: u64::MAX,
        ..wire::ReadOperationsRequest::default()
    };
    let answer = remote.read_operations(request, CALL_LIMIT).await?;
    for operation in answer.operations {
        if operation.seq_no != known.len() as i64 {
            let detail = format!("[{}] was sent", operation.seq_no);
            return Err(Error::HistoryMismatch {
                seq_no: known.len() as i64,
                detail,
            });
        }
        let value = operation
            .source
            .map(|source| value_of(&serde_json::from_slice::<Value>(&source).unwrap_or_default()));
        known.push(Operation {
            id: operation.id,
            version: operation.version,
            op_term: operation.op_term.cast_signed(),
            value,
        });
    }
    let renewal = wire::RenewLeaseRequest {
        shard: place(),
        lease_id: LEASE.to_owned(),
        retaining_seq_no: known.len() as i64,
        lease_source: LEASE.to_owned(),
        ..Default::default()
    };
    remote.renew_lease(renewal, CALL_LIMIT).await.map(drop)
}

/// Returns the value that a document holds.
pub fn value_of(source: &Value) -> u64 {
    source["v"].as_u64().unwrap_or(u64::MAX)
}
