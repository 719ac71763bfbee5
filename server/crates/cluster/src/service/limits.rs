//! The limits on a cluster state change. They are checked before the change is proposed, because a
//! log entry that cannot be written stops the node, and one that cannot be parsed stops the
//! cluster.

use tandem_common::units::format_bytes;
use tandem_common::{Error, Result};
use tandem_state::nesting;

/// The maximum size of a command, as JSON.
const BYTES_MAX: usize = 64 << 20;
/// A Raft message adds seven levels of nesting around a command.
const DEPTH_MAX: usize = nesting::DEPTH_MAX - 7;

/// Checks a command's JSON.
pub(super) fn check(json: &str) -> Result<()> {
    if json.len() > BYTES_MAX {
        let [size, limit] =
            [json.len(), BYTES_MAX].map(|bytes| format!("{bytes}/{}", format_bytes(bytes as u64)));
        return Err(Error::ContentTooLong {
            reason: format!(
                "the change of the cluster state has [{size}], which is larger than the limit of [{limit}]"
            ),
        });
    }
    match nesting::depth(json) {
        ..=DEPTH_MAX => Ok(()),
        depth => Err(Error::illegal_argument(format!(
            "the change of the cluster state nests [{depth}] levels deep, more than the limit of [{DEPTH_MAX}]"
        ))),
    }
}
