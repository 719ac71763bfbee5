//! The leader's side: the definitions in a response of `Region.WatchGroup`.

use super::checks::{check_cluster, mixed_security};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use tandem_action::Services;
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result};
use tandem_indices::history::guard::Follower;
use tandem_proto::region as wire;
use tandem_state::ClusterState;
use tandem_state::definitions::Definitions;
use tandem_state::groups::Group;

/// Checks that the peer of `group` may have this cluster's definitions. Returns whether this
/// cluster is secured.
pub(crate) fn check_caller(
    services: &Services,
    state: &ClusterState,
    group: &Group,
    follower: &Follower<'_>,
) -> Result<bool> {
    let is_secured = check_cluster(services, state, &group.peer)?;
    follower.require_definitions()?;
    state.check_room_for(group)?;
    match state.followed_standby_group() {
        None => Ok(is_secured),
        Some(own) => Err(Error::illegal_argument(format!(
            "cluster [{}] is itself the standby of [{}]",
            state.cluster_name, own.peer.name
        ))),
    }
}

/// The definitions that one call has collected. They are collected again only if they may have
/// changed. Files are read in each call.
#[derive(Default)]
pub(crate) struct Offer {
    definitions: Definitions,
    digests: BTreeMap<String, String>,
    /// The state that they are from, and the fingerprint of its indices.
    source: Option<(Arc<ClusterState>, u64)>,
}

impl Offer {
    /// Brings the offer to `state`. Returns a fingerprint that covers it and `of_indices`.
    ///
    /// # Errors
    /// The caller may not have the definitions.
    pub(crate) async fn renew(
        &mut self,
        services: &Services,
        (state, group): (&Arc<ClusterState>, &Group),
        (follower, request): (&Follower<'_>, &wire::WatchGroupRequest),
        of_indices: u64,
    ) -> Result<u64> {
        if check_caller(services, state, group, follower)? != request.is_secured {
            return Err(mixed_security());
        }
        if self.source.as_ref().is_none_or(|(before, known)| {
            *known != of_indices || Definitions::may_differ(state, before)
        }) {
            self.definitions = super::definitions(state, group).await?;
            state.withhold_users_from_standby(&mut self.definitions, request.feature_level);
            self.digests = self.definitions.digests();
        }
        self.source = Some((Arc::clone(state), of_indices));

        let mut hasher = std::hash::DefaultHasher::new();
        (of_indices, &self.digests).hash(&mut hasher);
        Ok(hasher.finish().max(1))
    }

    /// Returns the kinds that the caller does not have as they are here; nothing if it has no
    /// standby group.
    pub(crate) async fn into_bytes(mut self, request: &wire::WatchGroupRequest) -> Result<Bytes> {
        if self.source.is_none() {
            return Ok(Bytes::new());
        }
        self.definitions
            .retain_kinds(&|kind| self.digests.get(kind) != request.known_definitions.get(kind));
        to_bytes(&self.definitions)
    }
}
