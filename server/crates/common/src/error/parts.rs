//! The structured parts of errors, and the reasons that list them.

use super::Error;
use crate::wording::named_group;
use serde::{Deserialize, Serialize};

/// One block in an [`Error::ClusterBlock`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockReason {
    /// The block id, such as 8 or 1000.
    pub id: u32,
    /// The description, such as `index write (api)`.
    pub description: String,
    /// The name of its status, such as `FORBIDDEN`.
    pub status_name: String,
    /// For the block of a follower index: who takes its writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<LedBy>,
}

/// The cluster that leads a follower index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedBy {
    /// Its name. Outside a group only the alias of the connection is known.
    pub cluster: String,
    /// The replication group of the index.
    pub group: Option<String>,
}

impl LedBy {
    /// Returns what the reason of a refusal ends with. Outside a group that is nothing, so that the
    /// reason is OpenSearch's.
    pub fn note(&self) -> String {
        self.group
            .as_ref()
            .map(|group| {
                format!(
                    " ({} is led by cluster [{}])",
                    named_group(group),
                    self.cluster
                )
            })
            .unwrap_or_default()
    }
}

/// The failure of one shard within a multi-shard response.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ShardFailure {
    /// The shard's number.
    pub shard: u32,
    /// The index name.
    pub index: String,
    /// The node that failed.
    pub node: Option<String>,
    /// The shard's error.
    pub reason: Box<Error>,
}

pub(super) fn validation_reason(reasons: &[String]) -> String {
    let mut text = String::from("Validation Failed: ");
    for (number, reason) in reasons.iter().enumerate() {
        text.push_str(&format!("{}: {reason};", number + 1));
    }
    text
}

pub(super) fn block_reason(index: Option<&str>, blocks: &[BlockReason]) -> String {
    let listed = blocks
        .iter()
        .map(|b| format!("[{}/{}/{}];", b.status_name, b.id, b.description));
    let list: String = listed
        .chain(
            blocks
                .iter()
                .filter_map(|block| block.leader.as_ref())
                .map(LedBy::note),
        )
        .collect();
    match index {
        Some(index) => format!("index [{index}] blocked by: {list}"),
        None => format!("blocked by: {list}"),
    }
}
