//! The limits on a change of the cluster state. They are checked before the change is proposed, because an entry that the log cannot write
//! stops the node, and one that it cannot read stops the cluster.

use crate::nesting;
use crate::state::ClusterState;
use tandem_common::units::format_bytes;
use tandem_common::{Error, Result};

/// The largest command, as JSON.
const BYTES_MAX: usize = 64 << 20;
/// The same while it has to be one log entry, during which no node can do anything else in Raft.
const UNCHUNKED_BYTES_MAX: usize = 8 << 20;
/// A message of Raft wraps a command in seven levels.
const DEPTH_MAX: usize = nesting::DEPTH_MAX - 7;

/// Checks a command's JSON.
pub(super) fn check(json: &str, state: &ClusterState) -> Result<()> {
    let (limit, when) = if state.takes_chunks() { (BYTES_MAX, "") } else { (UNCHUNKED_BYTES_MAX, " until all nodes are upgraded") };
    if json.len() > limit {
        let [size, limit] = [json.len(), limit].map(|bytes| format!("{bytes}/{}", format_bytes(bytes as u64)));
        return Err(Error::ContentTooLong {
            reason: format!("the change of the cluster state has [{size}], which is larger than the limit of [{limit}]{when}"),
        });
    }
    match nesting::depth(json) {
        ..=DEPTH_MAX => Ok(()),
        depth => Err(Error::illegal_argument(format!(
            "the change of the cluster state nests [{depth}] levels deep, more than the limit of [{DEPTH_MAX}]"
        ))),
    }
}
