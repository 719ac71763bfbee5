//! Where the requests for a follower belong: the cluster that its refusals name, and the group that
//! forwards them.

use super::Group;
use crate::{ClusterState, IndexMetadata};
use std::sync::Arc;
use tandem_common::error::LedBy;

impl ClusterState {
    /// Returns the group with the option `forward_requests`, on either side. It is a standby group,
    /// so a cluster has at most one.
    pub fn relaying_group(&self) -> Option<&Arc<Group>> {
        self.groups
            .values()
            .find(|group| group.options.forward_requests)
    }

    /// Whether the option `refuse_stale_reads` is in effect.
    pub fn refuses_stale_reads(&self) -> bool {
        self.relaying_group()
            .is_some_and(|group| group.options.synchronous && group.options.refuse_stale_reads)
    }

    /// Returns who leads an index; `None` unless it is a follower.
    pub(crate) fn led_by(&self, index: &IndexMetadata) -> Option<LedBy> {
        let entry = self
            .replications
            .get(&index.name)
            .filter(|entry| entry.follows(index))?;
        let group = self.group_of_follower(&index.name);
        let name = group
            .map(|group| &group.peer.name)
            .filter(|name| !name.is_empty());
        Some(LedBy {
            cluster: name.unwrap_or(&entry.leader_alias).clone(),
            group: group.map(|group| group.name.clone()),
        })
    }

    /// Returns what the refusal of a request for an index or alias ends with. It is empty unless a
    /// followed group has such an index.
    pub fn leader_note(&self, name: &str) -> String {
        if self.groups.is_empty() {
            return String::new();
        }
        let mut indices = self.indices.get(name).into_iter().chain(self.alias(name));
        indices
            .find_map(|index| self.led_by(index))
            .map(|leader| leader.note())
            .unwrap_or_default()
    }
}
