//! What the writer on the cluster manager asks of the nodes that have primaries.

use super::{Job, leases, primaries};
use crate::format::{Pack, ShardPosition, StoredBase};
use serde::{Deserialize, Serialize};
use tandem_common::{HistoryId, PrimaryTerm, SeqNo};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_state::snapshots::RepositoryMetadata;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// How these primaries stand, each against its position in the archive; `None` for one that is
    /// not active. `hold` is the id of the consistent point for which to hold their global
    /// checkpoints.
    Look { shards: Vec<(ShardKey, ShardPosition)>, hold: Option<u64> } -> Vec<Option<Seen>>, "Archive/Look" => "Archive/Seen" {
        Ok(primaries::look(services, &shards, hold).await)
    }
    /// Releases the holds of a consistent point. Returns whether no global checkpoint has passed
    /// its hold.
    Release(id: u64) -> bool, "Archive/Release" => "Archive/Released" { Ok(primaries::release(services, id)) }
    /// Writes one pack.
    WritePack(order: PackOrder) -> Packed, "Archive/Pack" => "Archive/Packed" {
        Job::spawn(services, "archive-pack", primaries::write_pack(services.clone(), order)).outcome().await
    }
    /// Stores a base.
    StoreBase(order: BaseOrder) -> StoredBase, "Archive/Base" => "Archive/Based" {
        Job::spawn(services, "archive-base", primaries::store_base(services.clone(), order)).outcome().await
    }
    /// Moves the leases that these primaries have forward, and adds none.
    Advance(shards: Vec<(ShardKey, SeqNo)>) -> (), "Archive/Advance" => "Archive/Retained" {
        leases::advance(services, &shards).await;
        Ok(())
    }
    /// Retains the operations of these primaries from these sequence numbers on.
    Retain(shards: Vec<(ShardKey, SeqNo)>) -> (), "Archive/Retain" => "Archive/Retained" {
        leases::retain(services, &shards).await;
        Ok(())
    }
}

/// Where a timeline is.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Place {
    /// The name of the repository.
    pub repository: String,
    /// Its settings. A node that knows others writes nothing.
    pub metadata: RepositoryMetadata,
    /// The id of the timeline.
    pub timeline: String,
    /// The id of the key, if the timeline is encrypted. A node that has another writes nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encrypted_with: Option<String>,
}

/// How a primary stands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seen {
    /// Its global checkpoint.
    pub checkpoint: ShardPosition,
    /// The term under which it is the primary.
    pub primary_term: PrimaryTerm,
    /// Its history.
    pub history: HistoryId,
    /// Whether it has the operation that the archive has last, and retains all later ones.
    pub continues: bool,
    /// Whether its translog has all that it consists of.
    pub has_whole_log: bool,
    /// Whether its index is closed, and no operation is above the checkpoint.
    pub is_settled: bool,
    /// The latest forks that have led to its history, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub forks: Vec<SeenFork>,
    /// How many deleted documents its segments hold; `None` unless it is refreshed up to the
    /// checkpoint. From feature level 14 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted_documents: Option<u64>,
}

/// Where the history of a primary has forked from an earlier one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenFork {
    /// The earlier history.
    pub parent: HistoryId,
    /// The last operation that both share.
    pub last_shared: ShardPosition,
    /// Whether the primary retains all later operations.
    pub is_retained: bool,
}

/// The operations of one shard that a pack is to hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wanted {
    /// The shard.
    pub shard: ShardKey,
    /// The history that it must be in.
    pub history: HistoryId,
    /// The first operation.
    pub first: SeqNo,
    /// The last one.
    pub last: SeqNo,
}

/// A pack to write.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PackOrder {
    /// Its timeline.
    pub place: Place,
    /// Its key.
    pub key: String,
    /// It takes no more operations once it has this size.
    pub bytes_max: usize,
    /// Its operations.
    pub wanted: Vec<Wanted>,
}

/// A pack that is written. It may hold less than was wanted.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Packed {
    /// Its table. Without blocks, nothing was written.
    pub pack: Pack,
    /// Whether it has reached its size.
    pub is_full: bool,
    /// Why a shard could not be read.
    pub problem: Option<String>,
}

/// A base to store.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BaseOrder {
    /// Its timeline.
    pub place: Place,
    /// Its folder, with a slash at the end.
    pub folder: String,
    /// The shard.
    pub shard: ShardKey,
    /// The history that it must be in.
    pub history: HistoryId,
    /// It must hold at least the operations up to this one.
    pub at_least: SeqNo,
    /// The base whose files it may reuse.
    pub former: Option<StoredBase>,
}
