//! Holds the first writes of a cluster that has taken over by a switchover, until its former leader
//! follows.
//!
//! A strict group acknowledges nothing without its follower. But the roles are reversed one after
//! the other, so for a while the new leader has no follower to wait for. If it were lost then, so
//! would be the writes that it had taken meanwhile.

use crate::groups::Group;
use crate::operations::{Kind, Outcome};
use crate::promotions::Cause;
use crate::{ClusterState, IndexMetadata};
use std::time::Duration;

/// The longest hold after the promotion, while the former leader has yet to follow. Then writes go
/// on as after a failover, with a warning.
const REVERSAL_TIMEOUT: Duration = Duration::from_secs(60);
/// The longest hold once it follows. An index that is not in sync by then is being copied, or the
/// former leader has no room for it.
const JOIN_TIMEOUT: Duration = Duration::from_secs(15);

impl ClusterState {
    /// Returns the group of an index whose writes have to wait for the former leader.
    ///
    /// The bounds are compared with the cluster manager's clock. One that is far off shortens the
    /// hold, and never makes it endless.
    pub fn held_after_switchover(&self, index: &IndexMetadata, now_millis: i64) -> Option<&Group> {
        let group = self
            .group_of_leader(index)
            .filter(|group| group.options.synchronous)?;
        // A follower that is only awaited may fall back again, and the writes that wait for it
        // would then be acknowledged.
        if self.is_follower_complete(index, &group.peer.uuid)
            || self.alone_after(index, &group.peer.uuid).is_some()
        {
            return None;
        }

        let promotion = self
            .promotions
            .history
            .iter()
            .rfind(|promotion| promotion.group.as_ref() == Some(&group.name))?;
        if promotion.occasion.cause != Cause::Switchover {
            return None;
        }
        let switchover = self.operations.all.iter().rfind(|operation| {
            matches!(operation.kind, Kind::Switchover | Kind::Failback)
                && operation.scope.group() == Some(&group.name)
        })?;
        // Such a switchover is how writers resume, and no wait brings the former leader in sync.
        if switchover.report.is_leader_full {
            return None;
        }

        let (since_millis, timeout) = match switchover.outcome {
            None => (promotion.at_millis, REVERSAL_TIMEOUT),
            Some(Outcome::Done) => (
                switchover.ended_millis.unwrap_or(promotion.at_millis),
                JOIN_TIMEOUT,
            ),
            // The former leader was lost on the way, which makes it a failover.
            Some(Outcome::Failed(_) | Outcome::Cancelled) => return None,
        };
        (u128::from(now_millis.abs_diff(since_millis)) < timeout.as_millis()).then_some(group)
    }
}
