//! Tells what belongs to a leader. A follower refuses a change to that, or forwards it, so advice
//! must not suggest one here.

use super::Facts;
use tandem_api::overview::{Follower, Group};
use tandem_api::replication::LeadershipState;
use tandem_state::REPLICATION_BLOCK;

impl Facts {
    /// Returns the leader, if this cluster is a standby.
    pub(super) fn standby_leader(&self) -> Option<&str> {
        let standby = self
            .replication
            .definitions
            .iter()
            .find(|group| group.definition.standby == Some(true))?;
        self.groups_led_elsewhere()
            .find(|group| group.name == standby.head.name)
            .map(Group::peer)
    }

    /// Returns the cluster that takes the changes to an index, unless that is this one.
    pub(super) fn leader_for(&self, index: &str) -> Option<&str> {
        // The block also tells a user who may not see the status of replication.
        let is_blocked =
            !self.state["blocks"]["indices"][index][REPLICATION_BLOCK.to_string()].is_null();
        let group = self.groups_led_elsewhere().find(|group| group.has(index));
        group
            .map(Group::peer)
            .or_else(|| self.follower(index).map(Follower::alias))
            .or(is_blocked.then_some("its leader"))
    }

    /// Returns the name of an index in the cluster that takes its changes.
    pub(super) fn name_at_leader<'a>(&'a self, index: &'a str) -> &'a str {
        self.follower(index)
            .map_or(index, |follower| &follower.details.leader_index)
    }

    pub(super) fn follower(&self, index: &str) -> Option<&Follower> {
        self.replication
            .followers
            .iter()
            .find(|follower| follower.index == index)
    }

    /// Whether it is certain that no deletion at this cluster's address is forwarded.
    pub(super) fn keeps_deletions_local(&self) -> bool {
        self.knows_replication
            && self.groups_led_elsewhere().next().is_none()
            && self
                .replication
                .followers
                .iter()
                .all(|follower| follower.group().is_none())
    }

    /// A former leader forwards requests before it follows.
    fn groups_led_elsewhere(&self) -> impl Iterator<Item = &Group> {
        self.replication.groups.iter().filter(|group| {
            group.is_followed()
                || group
                    .leadership()
                    .is_some_and(|lead| lead.state == LeadershipState::Deposed)
        })
    }
}
