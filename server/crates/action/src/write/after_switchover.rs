//! Holds the first writes of a cluster that has taken over by a switchover, until its former leader follows.
//!
//! A strict group acknowledges nothing without its follower. But the roles are reversed one after the other, so for a while the new leader
//! has no follower to wait for. If it were lost then, so would be the writes that it had taken meanwhile.

use std::time::Duration;
use tandem_state::groups::Group;
use tandem_state::operations::{Kind, Outcome};
use tandem_state::promotions::Cause;
use tandem_state::{ClusterState, IndexMetadata};

/// The longest hold after the promotion, while the former leader has yet to follow. Then writes go on as after a failover, with a warning.
const REVERSAL_TIMEOUT: Duration = Duration::from_secs(60);
/// The same once it follows. An index that is not in sync by then is being copied, or the former leader has no room for it.
const JOIN_TIMEOUT: Duration = Duration::from_secs(15);

/// Returns the group of an index whose writes have to wait for the former leader. Pure.
pub(super) fn holding_group<'a>(state: &'a ClusterState, index: &IndexMetadata, now_millis: i64) -> Option<&'a Group> {
    if state.synchronous.parts_of(&index.uuid).any(|(_, part)| part.state.holds_writes()) {
        return None;
    }
    let group = state.group_of_leader(index).filter(|group| group.options.synchronous)?;
    if state.alone_after(index, &group.peer.uuid).is_some() {
        return None;
    }

    let promotion = state.promotions.history.iter().rfind(|promotion| promotion.group.as_ref() == Some(&group.name))?;
    if promotion.occasion.cause != Cause::Switchover {
        return None;
    }
    let switchover =
        state.operations.all.iter().rfind(|operation| {
            matches!(operation.kind, Kind::Switchover | Kind::Failback) && operation.scope.group() == Some(&group.name)
        })?;
    let timeout = match switchover.outcome {
        None => REVERSAL_TIMEOUT,
        Some(Outcome::Done) => JOIN_TIMEOUT,
        // The former leader was lost on the way, which makes it a failover.
        Some(Outcome::Failed(_) | Outcome::Cancelled) => return None,
    };
    (u128::from(now_millis.abs_diff(promotion.at_millis)) < timeout.as_millis()).then_some(group)
}
