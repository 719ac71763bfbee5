//! The names of OpenSearch's persistent tasks for replication. Here they are derived from the
//! cluster state and not stored. Clients see them in the cluster state, and as the parents of
//! running tasks.

/// A persistent task.
#[derive(Clone, Copy, Debug)]
pub enum PersistentTask<'a> {
    /// The replication of a follower index.
    Index(&'a str),
    /// The replication of one of its shards.
    Shard(&'a str, u32),
    /// An auto-follow rule, by its key.
    Rule(&'a str),
}

impl PersistentTask<'_> {
    /// Its task id.
    pub fn id(self) -> String {
        match self {
            PersistentTask::Index(index) => format!("replication:index:{index}"),
            PersistentTask::Shard(index, shard) => format!("replication:[{index}][{shard}]"),
            PersistentTask::Rule(key) => format!("autofollow:{key}"),
        }
    }

    /// Its action name in OpenSearch.
    pub fn action(self) -> &'static str {
        match self {
            PersistentTask::Index(_) => "cluster:indices/admin/replication",
            PersistentTask::Shard(..) => "cluster:indices/shards/replication",
            PersistentTask::Rule(_) => "cluster:admin/plugins/replication/autofollow",
        }
    }

    /// Its allocation id, the same on every node. The tasks that run for it have `cluster:<number>`
    /// as their parent.
    pub fn allocation_id(self) -> u64 {
        crc32fast::hash(self.id().as_bytes()).into()
    }
}
