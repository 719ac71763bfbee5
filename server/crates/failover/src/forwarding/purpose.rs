//! What a request is about, and whether that belongs to the group. Pure.

use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_action::write::forward::{group_for_new, is_left_out};
use tandem_state::groups::Group;
use tandem_state::resolve::{self, IndexNames};
use tandem_state::{ClusterState, IndexMetadata, index_names};

/// The kinds of requests that are forwarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    /// Creates or changes indices or cluster metadata. It runs in the leader.
    Change,
    /// A change that deletes indices or data streams.
    Deletion,
    /// Runs in both clusters.
    Refresh,
    /// Runs in the leader only while the called cluster has no usable copy, or may lack
    /// acknowledged writes.
    Read,
    /// Is about a scroll, a point in time or a task of the other cluster, whichever leads.
    Context,
}

/// What a request is about.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Purpose {
    /// What it does.
    pub kind: Kind,
    /// The indices that it names; `None` for a definition, a reader context or a task.
    pub indices: Option<IndexNames>,
}

impl Purpose {
    /// Whether the request changes metadata.
    pub(super) fn is_change(&self) -> bool {
        matches!(self.kind, Kind::Change | Kind::Deletion)
    }

    /// Returns the indices of this cluster that the request names: the members of `group`, and the
    /// others.
    pub(super) fn resolve(
        &self,
        state: &ClusterState,
        group: &Group,
    ) -> (Vec<Arc<IndexMetadata>>, Vec<Arc<IndexMetadata>>) {
        let found = self
            .indices
            .as_ref()
            .and_then(|names| resolve::indices(state, names, resolve::Purpose::Metadata).ok());
        found.unwrap_or_default().into_iter().partition(|index| {
            state
                .group_of(index)
                .is_some_and(|found| found.name == group.name)
        })
    }

    /// Returns the names without a wildcard that this cluster has nothing under.
    pub(super) fn missing(&self, state: &ClusterState) -> Vec<&String> {
        let is_plain = |name: &&String| {
            !name.contains('*') && !name.starts_with('-') && name.as_str() != "_all"
        };
        let names = self.indices.iter().flat_map(|indices| &indices.names);
        names
            .filter(is_plain)
            .filter(|name| !index_names::exists(state, name))
            .collect()
    }

    /// Whether the request names an index of a remote cluster.
    pub(super) fn names_remote(&self) -> bool {
        self.indices
            .iter()
            .flat_map(|indices| &indices.names)
            .any(|name| name.contains(':'))
    }

    /// Whether the request is about the group and nothing else. A wildcard that matches nothing
    /// here is not: it may be meant for indices of this cluster that are gone, and must not reach
    /// those of the other.
    pub(super) fn is_within(&self, state: &ClusterState, group: &Group) -> bool {
        if self.indices.is_none() {
            return true;
        }
        let (members, others) = self.resolve(state, group);
        let missing = self.missing(state);
        let names_something = !members.is_empty() || !missing.is_empty();
        names_something
            && !self.names_remote()
            && others.is_empty()
            && missing.iter().all(|name| would_have(state, group, name))
    }
}

/// Whether a new index of this name belongs into the cluster that leads. One that the group leaves
/// out does, too.
fn would_have(state: &ClusterState, group: &Group, name: &str) -> bool {
    if group.is_followed() {
        group_for_new(state, name).is_some_and(|found| found.name == group.name)
            || is_left_out(state, group, name)
    } else {
        group.covers_name(name) && !state.is_drill_name(name)
    }
}
