//! Authorizes the calls of follower clusters. A follower has the roles that its connection is
//! mapped to. The role and the user named in a call can only narrow these permissions. Nodes of
//! this cluster are not checked.

use std::collections::BTreeSet;
use tandem_common::security::{User, UserKind};
use tandem_common::settings::catalogue::ALLOWED_FOLLOWERS;
use tandem_common::{Context, Error, IndexUuid, Result, Subject, pattern};
use tandem_proto::history as wire;
use tandem_security::access::{AccessControl, Caller, REPLICATION_USER};
use tandem_state::ClusterState;
use tandem_state::alter::final_name;
use tandem_state::groups::Peer;
use tandem_state::standby::holds_saved_objects;

/// The permission to see that an index exists, and to read its metadata.
pub const VALIDATE: &str = "indices:admin/plugins/replication/index/setup/validate";
/// The permission to read operations and to have them retained.
pub const CHANGES: &str = "indices:data/read/plugins/replication/changes";
/// The permission to read the files or documents of a shard.
pub(super) const FILE_CHUNK: &str = "indices:data/read/plugins/replication/file_chunk";
/// The permission to read templates, ingest pipelines, stored scripts and policies.
const GET_DEFINITIONS: &str = "cluster:admin/plugins/replication/definitions/get";

/// A follower cluster that makes a call.
#[derive(Default)]
pub struct Follower<'a> {
    /// The identities that must all have the permission for the call. Empty if nothing is checked.
    callers: Vec<Caller<'a>>,
    /// Whether an administrator has allowed it to be the standby. That opens the saved objects,
    /// which no replication role can read.
    may_be_standby: bool,
}

impl<'a> Follower<'a> {
    /// Looks up the caller. `role` is the `leader_cluster_role` of the call, and `user` is the user
    /// who starts a replication. Both may be empty.
    ///
    /// # Errors
    /// The cluster is not among the allowed followers, or the user does not have the role here.
    pub fn of(
        access: &AccessControl,
        context: &'a Context,
        role: &str,
        user: &[u8],
    ) -> Result<Self> {
        let Subject::RemoteCluster { uuid, name } = &context.subject else {
            return Ok(Self::default());
        };
        let allowed = ALLOWED_FOLLOWERS.get(&access.cluster.state());
        if !allowed.is_empty()
            && !allowed
                .iter()
                .any(|allowed| pattern::matches(allowed, name) || pattern::matches(allowed, uuid))
        {
            return Err(Error::Forbidden {
                reason: format!(
                    "[FORBIDDEN] cluster [{name}/{uuid}] is not among [{ALLOWED_FOLLOWERS}]"
                ),
            });
        }
        let Some(connection) = Caller::of(access, context) else {
            return Ok(Self::default());
        };
        let may_be_standby = connection
            .state
            .check_standby_consent(&Peer {
                uuid: uuid.clone(),
                name: name.clone(),
            })
            .is_ok();
        let mut callers = vec![connection];
        if !user.is_empty() {
            let user: User = serde_json::from_slice(user)
                .map_err(|_| Error::illegal_argument("the user of the call cannot be read"))?;
            if user.kind != UserKind::Admin {
                // Tokens and addresses mean nothing in another cluster.
                let user = Caller::acting_as(
                    access,
                    context,
                    &User {
                        address: None,
                        kind: UserKind::Mapped,
                        ..user
                    },
                );
                user.require_role(role)?;
                callers.push(user);
            }
        }
        if !role.is_empty() {
            callers.push(Caller::with_roles(
                access,
                context,
                REPLICATION_USER,
                BTreeSet::from([role.to_owned()]),
            ));
        }
        Ok(Self {
            callers,
            may_be_standby,
        })
    }

    /// Requires a permission on an index that no document or field rule limits.
    pub fn require(&self, action: &str, index: &str) -> Result<()> {
        if self.may_be_standby && holds_saved_objects(index) {
            return Ok(());
        }
        self.callers.iter().try_for_each(|caller| {
            caller.require_whole(&[action], authorized_name(&caller.state, index))
        })
    }

    /// Requires the permission to read definitions.
    pub fn require_definitions(&self) -> Result<()> {
        self.callers
            .iter()
            .try_for_each(|caller| caller.require_cluster(&[GET_DEFINITIONS]))
    }

    /// Requires the permission to list at least one index.
    pub fn require_listing(&self) -> Result<()> {
        self.callers
            .iter()
            .filter(|caller| !caller.grants.allows_somewhere(VALIDATE))
            .try_for_each(|caller| caller.require(&[VALIDATE], &[]))
    }

    /// Whether an index of `state` may be listed.
    pub fn lists(&self, state: &ClusterState, index: &str) -> bool {
        let index = authorized_name(state, index);
        (self.may_be_standby && holds_saved_objects(index))
            || self.callers.iter().all(|caller| {
                caller.grants.allows(state, VALIDATE, index)
                    && !caller.grants.restricts(state, index)
            })
    }
}

/// A staged index is under the roles of the one that it replaces. An alias that only looks like one
/// is not.
fn authorized_name<'a>(state: &ClusterState, name: &'a str) -> &'a str {
    if name == final_name(name) || !state.alias(name).is_empty() {
        name
    } else {
        final_name(name)
    }
}

/// The permission that a call about a shard needs.
#[derive(Clone, Copy)]
pub(super) enum Need {
    /// This permission on the index.
    Permission(&'static str),
    /// No index permission: the follower releases its own resources, which must remain possible
    /// after its role is revoked.
    Release,
}

/// Checks a call about a shard. The index is the one with the UUID, whatever name the call gives.
pub(super) fn check(
    access: &AccessControl,
    context: &Context,
    shard: Option<&wire::ShardRef>,
    need: Need,
) -> Result<()> {
    let follower = Follower::of(
        access,
        context,
        shard.map_or("", |shard| shard.role.as_str()),
        &[],
    )?;
    let Some(connection) = follower.callers.first() else {
        return Ok(());
    };
    let shard = shard.ok_or_else(|| Error::illegal_argument("the shard is missing"))?;
    let Need::Permission(action) = need else {
        return Ok(());
    };
    let index = connection
        .state
        .index_by_uuid(&IndexUuid(shard.index_uuid.clone()));
    follower.require(action, index.map_or(&shard.index, |index| &index.name))
}

/// Returns the UUID of the calling cluster, if it is restricted to its own retention leases.
fn confined<'a>(access: &AccessControl, context: &'a Context) -> Option<&'a str> {
    let Subject::RemoteCluster { uuid, .. } = &context.subject else {
        return None;
    };
    access
        .cluster
        .state()
        .security
        .is_some()
        .then_some(uuid.as_str())
}

/// Whether the retention leases of others are hidden from the caller.
pub(super) fn hides_leases(access: &AccessControl, context: &Context) -> bool {
    confined(access, context).is_some()
}

/// Refuses a retention lease that belongs to a replica or to another follower cluster.
pub(super) fn check_lease(access: &AccessControl, context: &Context, lease_id: &str) -> Result<()> {
    match confined(access, context) {
        Some(uuid) if !is_lease_of(lease_id, uuid) => {
            let reason = format!("cluster [{uuid}] may use only its own retention leases");
            tandem_security::audit::refused_peer(None, &reason);
            Err(Error::named("security_exception", 403, reason))
        }
        _ => Ok(()),
    }
}

/// A follower's lease is `replication:<cluster>:<cluster uuid>:[<index>/<index uuid>][<shard>]`.
pub(crate) fn is_lease_of(lease_id: &str, cluster_uuid: &str) -> bool {
    lease_holder(lease_id) == Some(cluster_uuid)
}

/// Returns the UUID of the follower cluster that holds a lease.
fn lease_holder(lease_id: &str) -> Option<&str> {
    lease_cluster(lease_id).map(|(_, uuid)| uuid)
}

/// Returns the name and the UUID of the follower cluster that holds a lease.
pub fn lease_cluster(lease_id: &str) -> Option<(&str, &str)> {
    let (holder, _) = lease_id.strip_prefix("replication:")?.split_once(":[")?;
    holder.rsplit_once(':')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_belongs_to_the_cluster_whose_uuid_is_in_its_id() {
        assert!(is_lease_of("replication:west:1:w:[logs/f][3]", "w"));
        for other in [
            "peer_recovery/w",
            "replication:w:e:[logs/f][0]",
            "replication:east:e:[a:w:[b/f][0]",
            "replication:west:w",
        ] {
            assert!(!is_lease_of(other, "w"), "{other}");
        }
    }
}
