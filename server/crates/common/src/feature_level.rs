//! The feature levels, named by what they brought. A cluster is at the level of its oldest node.
//!
//! Code compares the level of a cluster or a node with one of these, never with a number. A
//! released value never changes.

/// The lowest level of a node or cluster that this release works with.
pub const OLDEST_PEER: u32 = 13;

/// Returns the reason for refusing a node or cluster below [`OLDEST_PEER`], with the way out.
pub fn too_old(peer: &str) -> String {
    format!(
        "{peer} is below feature level [{OLDEST_PEER}], which is too old for this release. Stop all nodes of its cluster and upgrade them, \
         or upgrade them one by one through each release up to 0.13 first"
    )
}

// Only `apply` compares with the levels up to `OLDEST_PEER`, so that an old Raft log replays as it
// did.

/// The shards of closed indices are allocated.
pub const CLOSED_INDEX_ALLOCATION: u32 = 2;
/// Vector, join, percolator, rank feature and shape fields.
pub const SEARCH_FIELD_TYPES: u32 = 3;
/// Ingest pipelines.
pub const INGEST_PIPELINES: u32 = 4;
/// Data streams.
pub const DATA_STREAMS: u32 = 4;
/// Replication of the metadata of a group.
pub const GROUP_METADATA: u32 = 6;
/// Retired indices.
pub const RETIRED_INDICES: u32 = 6;
/// Delayed followers that keep their delay across a fork.
pub const DELAY_ACROSS_FORKS: u32 = 6;
/// Snapshot policies.
pub const SNAPSHOT_MANAGEMENT: u32 = 7;
/// A mapping holds its rule for field lengths.
pub const FIELD_LENGTH_RULE: u32 = 7;
/// Notification channels.
pub const NOTIFICATIONS: u32 = 8;
/// The cluster state knows which folders of repositories have held a snapshot.
pub const USED_FOLDERS: u32 = 11;
/// The outcomes of snapshots, restores and deletions have a time, and expire.
pub const EXPIRING_OUTCOMES: u32 = 11;
/// The lineage of the cluster state, and the positions in it that followers keep.
pub const STATE_LINEAGE: u32 = 11;
/// Promotions are recorded, and clusters tell each other of them.
pub const PROMOTION_RECORDS: u32 = 11;
/// Followers keep what they delete on their leader's word.
pub const KEPT_DELETIONS: u32 = 11;
/// The requests, between nodes and between clusters, that read and replay lost writes.
pub const LOST_WRITES: u32 = 11;
/// A follower keeps the sources of an index until it has copied that index.
pub const REPLACEMENTS: u32 = 11;
/// Nothing is restored into a data stream that a group follows.
pub const FOLLOWED_STREAMS: u32 = 11;
/// A standby creates no index that its group covers.
pub const STANDBY_PATTERN: u32 = 11;
/// `alone_after` as an option of a group.
pub const GROUP_ALONE_AFTER: u32 = 11;
/// Putting a group restarts only the replications that it changes.
pub const UNDISTURBED_MEMBERS: u32 = 11;
/// Allocation filters that name nodes or are overridden stay with their cluster, and overrides
/// apply without a running shard.
pub const FOLLOWER_PLACEMENT: u32 = 11;
/// Incarnations, by which voters tell a cluster from its copies; a new identity for a copy.
pub const INCARNATIONS: u32 = 11;
/// A migration takes deletions and alias swaps in one step, fences new names here, and keeps a
/// ledger.
pub const MIGRATION_PATTERN: u32 = 11;
/// A mapping holds its rule for tokens.
pub const TOKEN_RULE: u32 = 11;
/// `index.auto_expand_replicas` counts only the nodes that pass the allocation filters.
pub const FILTERED_EXPANSION: u32 = 11;
/// The archive: its record in the cluster state, and its requests between nodes.
pub const ARCHIVE: u32 = 11;

/// The clusters of a pair exchange their assessments, and the record of a promotion has its cost.
pub const PROTECTION_STATUS: u32 = 12;
/// The cluster state lists the disks that are slow, full, stalled or failing.
pub const DISK_FAULTS: u32 = 12;
/// Nodes report their condition for a handover, and a damaged index is retired as such.
pub const HANDOVER: u32 = 12;
/// A command that lifts a write fence is refused unless it states the cause.
pub const FENCE_GUARD: u32 = 12;
/// Every retired index keeps its aliases for a restore.
pub const RETIRED_ALIASES: u32 = 12;
/// Analysis files of every kind have copies, and single indices are restored with theirs.
pub const ARCHIVED_FILES: u32 = 12;
/// Clusters are revoked by their UUIDs.
pub const REVOKED_CLUSTERS: u32 = 12;
/// Timelines of the archive that are encrypted, or that continue from the objects of their parent.
pub const ARCHIVE_FORMAT_2: u32 = 12;
/// Online reindex: its records, its requests between nodes, and the switch on a follower.
pub const ALTER: u32 = 12;

/// A former leader that has nothing to drop follows by operations, and its replicas stay in sync.
pub const RESYNC_IN_PLACE: u32 = 13;
/// A primary that was being bootstrapped or restored waits for its node, and returns to it.
pub const RESUMED_COPIES: u32 = 13;
/// The indices of a restore from the archive start in order, and each serves as soon as it is
/// whole.
pub const ORDERED_RESTORE: u32 = 13;
/// The overrides of a group's settings stay with the cluster that they were set for.
pub const OVERRIDES_BY_CLUSTER: u32 = 13;
/// The cluster state holds the usage of disks and the sizes of shards, and the default watermarks
/// grow with a node's data.
pub const DISK_USAGE: u32 = 13;
/// An online reindex of several indices, one after the other, and the time since which one waits.
pub const ALTER_QUEUES: u32 = 13;
/// The option `refuse_writes_if_replaced`, and what a leader stores about the promotion of its
/// standby.
pub const REPLACED_LEADERS: u32 = 13;

// What waits for the last node of a rolling upgrade.

/// The security document remembers deleted users, and people's accounts can be disabled.
pub const FORMER_USERS: u32 = 14;
/// An OpenID domain requires the issuer of its discovery document.
pub const DISCOVERED_ISSUERS: u32 = 14;
/// A copy of an index is under the document and field rules of its source.
pub const INHERITED_RULES: u32 = 14;
/// Snapshots that are encrypted with the key of the archive.
pub const ENCRYPTED_SNAPSHOTS: u32 = 14;
/// A deleted index is kept until the archive has all of it, and the stores of a closed one stay
/// open for that.
pub const DELETIONS_AWAIT_ARCHIVE: u32 = 14;
/// A closed index is kept until the restore that replaces it is whole.
pub const KEPT_UNTIL_RESTORED: u32 = 14;
/// A base of the archive counts its deleted documents, and is renewed after a merge has dropped
/// some.
pub const BASES_AFTER_MERGES: u32 = 14;
/// A restore of deleted documents skips the ids that were written since to another index of their
/// alias or data stream.
pub const IDS_REWRITTEN_ELSEWHERE: u32 = 14;
/// A cutover gives each index the age and the position in its policy that it has in the old
/// cluster.
pub const MIGRATED_AGES: u32 = 14;
/// A push notices that its target was restored from a snapshot, or rolled over.
pub const WATCHED_PUSH_TARGETS: u32 = 14;
/// A paused follower or group stores the cause of its pause beside the text.
pub const PAUSE_CAUSES: u32 = 14;
/// An index lists the pipelines that alters have run on it.
pub const RECORDED_PIPELINES: u32 = 14;
/// The char filters of a new index apply to its synonym rules.
pub const FILTERED_SYNONYMS: u32 = 14;
/// A write fails if a pipeline of its index is missing, also one that was named before level 4.
pub const REQUIRED_PIPELINES: u32 = 14;
/// The cluster state keeps an event until its channel has taken it.
pub const UNSENT_EVENTS: u32 = 14;
/// A replayed write keeps its version.
pub const REPLAYED_VERSIONS: u32 = 14;
/// A leader notes its changes of users and tokens, and a rejoin records whether the failover was
/// lossy.
pub const TRACKED_LOSSES: u32 = 14;
/// Every group that forwards writes refuses them on a replaced leader, unless it opts out.
pub const REPLACED_BY_DEFAULT: u32 = 14;
/// A paused follower fails if its first copy can never be completed.
pub const FAILED_WHILE_PAUSED: u32 = 14;
/// A refresh of search analyzers waits until a synchronous standby has the files.
pub const AWAITED_FILES: u32 = 14;
/// A drill names its test users.
pub const TEST_USERS: u32 = 14;
/// A switchover or rejoin between the two clusters of a pair needs no full administrator.
pub const PAIR_OPERATORS: u32 = 14;
