//! How long the leader of a synchronous group waits for its follower.
//!
//! Either cluster can set it, the leader also while its follower is away. So the value carries the
//! time at which it was set, the two clusters tell each other theirs, and the later one counts.

use super::Group;
use crate::synchronous::PartState;
use crate::{ClusterState, IndexMetadata};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_common::feature_level;
use tandem_common::settings::catalogue::ALONE_AFTER;

/// How long a group that has fallen back to asynchronous replication still waits. A follower that
/// is back confirms in this time, so the indices that have caught up stay in sync.
const ALONE_WAIT: Duration = Duration::from_secs(1);

/// The longest `alone_after` among the indices of a group that have fallen back to asynchronous
/// replication; zero if none is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Waited(Duration);

impl Waited {
    /// Returns how long to wait in place of `limit`. A group does not wait again for as long as it
    /// has already waited in vain.
    pub fn shorten(self, limit: Duration) -> Duration {
        if limit <= self.0 {
            limit.min(ALONE_WAIT)
        } else {
            limit
        }
    }
}

/// The option `alone_after` of a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AloneAfter {
    /// How long a write or a change of metadata waits before it is acknowledged without the
    /// follower; `None` for never.
    pub limit: Option<Duration>,
    /// When it was set, in epoch milliseconds; zero if it never was.
    pub set_millis: i64,
}

impl AloneAfter {
    /// Whether nobody has ever set it.
    pub fn is_unset(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the value that replaces this one. It is the later of the two even if the clock is
    /// behind the one that dated this.
    #[must_use]
    pub fn changed_to(self, limit: Option<Duration>, now_millis: i64) -> Self {
        Self {
            limit,
            set_millis: now_millis.max(self.set_millis.saturating_add(1)),
        }
    }

    /// Returns the later of two values. Of two that were set at once, both clusters choose the
    /// same.
    #[must_use]
    pub fn or_later(self, other: Self) -> Self {
        if (other.set_millis, other.limit) > (self.set_millis, self.limit) {
            other
        } else {
            self
        }
    }
}

impl ClusterState {
    /// Returns how long writes to a leader index wait for the synchronous follower with this name
    /// or UUID; `None` if they are strict. The setting of the index comes before the option of its
    /// group, which is only about the group's own follower.
    pub fn alone_after(&self, index: &IndexMetadata, follower: &str) -> Option<Duration> {
        if index.settings.get(ALONE_AFTER.key).is_some() {
            return ALONE_AFTER.get(&index.settings);
        }
        let group = self
            .group_of_leader(index)
            .filter(|group| group.peer.uuid == follower || group.peer.name == follower)?;
        group.options.alone_after.limit
    }

    /// Returns how long a led group has waited in vain for its follower. An index that cannot catch
    /// up says nothing about the follower. A group without the option never shortens a wait.
    pub fn waited_for_follower(&self, group: &Group) -> Waited {
        if group.options.alone_after.limit.is_none() {
            return Waited::default();
        }
        let peer = &group.peer.uuid;
        let is_alone = |index: &IndexMetadata| {
            self.synchronous
                .parts_of(&index.uuid)
                .any(|(key, part)| key == peer && part.state == PartState::Alone)
        };
        let alone = self
            .members_of(group)
            .into_iter()
            .filter(|index| is_alone(index) && self.is_replicable(index));
        Waited(
            alone
                .filter_map(|index| self.alone_after(index, peer))
                .max()
                .unwrap_or_default(),
        )
    }

    /// Returns the `alone_after` to store for a group that comes with `offered`. Older nodes do not
    /// read the field.
    pub(crate) fn merged_alone_after(&self, offered: &Group) -> AloneAfter {
        let stored = self
            .groups
            .get(&offered.name)
            .map(|stored| stored.options.alone_after)
            .unwrap_or_default();
        if self.feature_level < feature_level::GROUP_ALONE_AFTER {
            stored
        } else {
            stored.or_later(offered.options.alone_after)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_wait_that_the_group_has_been_through_is_shortened() {
        let [short, waited, long] = [100, 35_000, 60_000].map(Duration::from_millis);
        assert_eq!(
            [short, waited, long].map(|limit| Waited(waited).shorten(limit)),
            [short, ALONE_WAIT, long]
        );
        assert_eq!(Waited::default().shorten(waited), waited);
    }

    #[test]
    fn the_later_value_counts_in_both_clusters_whatever_their_clocks_say() {
        let first = AloneAfter::default().changed_to(Some(Duration::from_secs(1)), 5_000);
        let strict = first.changed_to(None, 10);
        let rival = first.changed_to(Some(Duration::from_secs(9)), 20);
        assert_eq!(
            (first.or_later(strict), strict.or_later(first)),
            (strict, strict)
        );
        assert_eq!(strict.or_later(rival), rival.or_later(strict));
        assert_eq!(first.or_later(AloneAfter::default()), first);
    }
}
