//! Keeps a follower from taking the word of a leader that was put back to an older state.
//!
//! A response about metadata names the leader's state. The follower stores that position with what
//! it takes, and sends it with its next requests. A leader whose state does not descend from it
//! refuses them.

use bytes::Bytes;
use tandem_cluster::ClusterService;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, ErrorKind, Result};
use tandem_state::lineage::StatePosition;
use tandem_state::pause_cause::PUT_BACK;
use tandem_state::{ClusterState, ReplicationEntry};

/// Returns a position as it is sent.
pub fn write(position: Option<&StatePosition>) -> Bytes {
    position
        .and_then(|position| to_bytes(position).ok())
        .unwrap_or_default()
}

/// Returns the position in a leader's response, if it has one.
pub fn read(sent: &[u8]) -> Option<StatePosition> {
    serde_json::from_slice(sent).ok()
}

/// Returns the position that the follower `index` asks with. A member of a group has none: the
/// group compares for it.
pub(crate) fn of_single<'a>(
    state: &ClusterState,
    index: &str,
    entry: &'a ReplicationEntry,
) -> Option<&'a StatePosition> {
    if state.group_of_follower(index).is_some() {
        return None;
    }
    entry.leader_position.as_ref()
}

/// Whether a leader has sent its position, as every Tandem cluster does and no REST leader.
pub fn has_position(sent: &[u8]) -> bool {
    read(sent).is_some()
}

/// On the leader: refuses a follower that has taken metadata from a state that this cluster has
/// lost.
///
/// # Errors
/// One for which [`is_mismatch`] holds; no cluster manager confirms the state.
pub async fn require_known(cluster: &ClusterService, context: &Context, sent: &[u8]) -> Result<()> {
    let state = cluster.state();
    let position = serde_json::from_slice::<StatePosition>(sent).ok();
    let Some(position) = position.filter(|position| position.cluster == state.cluster_uuid) else {
        return Ok(());
    };
    // This node may lag behind the one that the position is from.
    if state.descends_from(&position)
        || Box::pin(cluster.read_index(context))
            .await?
            .descends_from(&position)
    {
        return Ok(());
    }
    Err(mismatch(&state.cluster_name, &position))
}

/// On the follower: refuses a response without a position from a cluster that has given one. Its
/// old copy runs an earlier release.
///
/// # Errors
/// One for which [`is_mismatch`] holds.
pub fn require_answered(
    asked: Option<&StatePosition>,
    (uuid, name): (&str, &str),
    answered: &[u8],
) -> Result<()> {
    asked
        .filter(|asked| asked.cluster == uuid && answered.is_empty())
        .map_or(Ok(()), |asked| Err(mismatch(name, asked)))
}

/// Whether the leader has lost a state that this cluster has taken metadata from.
pub fn is_mismatch(error: &Error) -> bool {
    error.is(ErrorKind::LeaderRolledBack)
}

fn mismatch(leader: &str, position: &StatePosition) -> Error {
    let reason = format!(
        "cluster [{leader}] {PUT_BACK}: it lacks version [{}] of its metadata, which its follower has taken. The follower \
         keeps what it has. Promote it to go on with that, or resume it with force_resume=true to take the older state",
        position.version
    );
    ErrorKind::LeaderRolledBack.because(reason)
}
