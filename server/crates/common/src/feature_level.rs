//! The feature levels, named by what they brought. A cluster is at the level of its oldest node.
//!
//! Code compares the level of a cluster or a node with one of these, never with a number. A released value never changes.

/// Large commands are stored in the Raft log as chunks.
pub const CHUNKED_COMMANDS: u32 = 2;
/// The shards of closed indices are allocated.
pub const CLOSED_INDEX_ALLOCATION: u32 = 2;

/// Stored scripts and scripted updates.
pub const SCRIPTS: u32 = 3;
/// Vector and percolator fields, and search pipelines.
pub const VECTORS_AND_PIPELINES: u32 = 3;
/// Scrolls and points in time.
pub const SEARCH_CONTEXTS: u32 = 3;
/// The search options and shard reads beyond queries, sorts and aggregations.
pub const SEARCH_OPTIONS: u32 = 3;

/// Users, roles and certificates.
pub const SECURITY: u32 = 4;
/// Ingest pipelines.
pub const INGEST_PIPELINES: u32 = 4;
/// Request and response processors in search pipelines.
pub const SEARCH_PROCESSORS: u32 = 4;
/// Snapshots and repositories.
pub const SNAPSHOTS: u32 = 4;
/// Data streams, rollover and resizing.
pub const DATA_STREAMS: u32 = 4;
/// Index state management.
pub const LIFECYCLE: u32 = 4;
/// Workload groups.
pub const WORKLOAD_GROUPS: u32 = 4;
/// The block API.
pub const BLOCK_API: u32 = 4;
/// Clearing caches.
pub const CLEAR_CACHE: u32 = 4;
/// The tasks of reindex, update by query and delete by query.
pub const REINDEX: u32 = 4;
/// A resync that copies only the difference.
pub const DELTA_RESYNC: u32 = 4;
/// Auto-follow rules that keep pipelines, scripts or policies.
pub const REPLICATED_DEFINITIONS: u32 = 4;

/// Synchronous followers, and reads and writes that wait for followers.
pub const SYNCHRONOUS_FOLLOWERS: u32 = 5;
/// Replication groups.
pub const REPLICATION_GROUPS: u32 = 5;
/// Delayed followers.
pub const DELAYED_FOLLOWERS: u32 = 5;
/// Automatic failover.
pub const AUTOMATIC_FAILOVER: u32 = 5;
/// Saved objects.
pub const SAVED_OBJECTS: u32 = 5;

/// Switchover, failback and rejoin.
pub const SWITCHOVER: u32 = 6;
/// Standby clusters.
pub const STANDBY: u32 = 6;
/// Replication of the metadata of a group.
pub const GROUP_METADATA: u32 = 6;
/// Retired indices.
pub const RETIRED_INDICES: u32 = 6;
/// Delayed followers that keep their delay across a fork.
pub const DELAY_ACROSS_FORKS: u32 = 6;
/// Replication of analysis files.
pub const ANALYSIS_FILES: u32 = 6;
/// Backing indices inherit the lifecycle policy of their data stream.
pub const INHERITED_POLICIES: u32 = 6;

/// Snapshot policies.
pub const SNAPSHOT_MANAGEMENT: u32 = 7;
/// `gcs` and `azure` repositories.
pub const CLOUD_REPOSITORIES: u32 = 7;
/// Derived fields, star trees, append-only indices, scripted similarities and further token filters.
pub const DERIVED_FIELDS: u32 = 7;
/// A mapping holds its rule for field lengths.
pub const FIELD_LENGTH_RULE: u32 = 7;
/// The user of a policy is stored with its account.
pub const POLICY_ACCOUNTS: u32 = 7;

/// Notification channels.
pub const NOTIFICATIONS: u32 = 8;
/// Tenants.
pub const TENANTS: u32 = 8;
/// Service accounts.
pub const SERVICE_ACCOUNTS: u32 = 8;
/// Further vector engines, and warming and clearing vectors.
pub const VECTOR_ENGINES: u32 = 8;
/// The components of the analysis plugins.
pub const ANALYSIS_PLUGINS: u32 = 8;
/// Refreshing search analyzers.
pub const ANALYZER_REFRESH: u32 = 8;
/// Further ingest processors.
pub const INGEST_PLUGINS: u32 = 8;
/// The lifecycle actions `shrink` and `notification`, and the condition `cron`.
pub const LIFECYCLE_ACTIONS: u32 = 8;

/// Following a cluster over its REST API.
pub const REST_FOLLOWING: u32 = 9;
/// `_changes`.
pub const CHANGES: u32 = 9;
/// Pushing changes.
pub const PUSH: u32 = 9;
/// Followers of leaders in `rest` mode.
pub const REST_LEADERS: u32 = 9;
/// Migrations.
pub const MIGRATIONS: u32 = 9;

/// Stored fields that are compressed with Zstandard.
pub const CODECS: u32 = 10;
/// The fence against deletes and updates of a pushed index; the definitions, dated backing indices and filtered sources of REST leaders.
pub const BRIDGE_OPTIONS: u32 = 10;

/// Field names that tantivy does not take as they are, or that the index uses itself.
pub const FIELD_NAMES: u32 = 11;
/// The cluster state knows which folders of repositories have held a snapshot.
pub const USED_FOLDERS: u32 = 11;
/// The request for the statistics of a node without those of its shards.
pub const STATS_WITHOUT_SHARDS: u32 = 11;
/// The lineage of the cluster state, and the positions in it that followers keep.
pub const STATE_LINEAGE: u32 = 11;
/// Followers keep what they delete on their leader's word.
pub const KEPT_DELETIONS: u32 = 11;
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
/// Allocation filters that name nodes or are overridden stay with their cluster, and overrides apply without a running shard.
pub const FOLLOWER_PLACEMENT: u32 = 11;
/// Incarnations, by which voters tell a cluster from its copies; a new identity for a copy.
pub const INCARNATIONS: u32 = 11;
