//! Makes the standby show the result of a change or a refresh, since the client's next request may
//! arrive there.
//!
//! The leader says what there is to show: with its reply to a forwarded request, and else by a call
//! of its own. The wait is short, and a standby that does not catch up in time costs the client
//! only a warning.

use super::calls::{self, Call};
use super::{Kind, Purpose, Role};
use crate::group::{self, metadata};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::RefreshPolicy;
use tandem_action::admin::publish::await_applied;
use tandem_action::write::refresh_follower;
use tandem_common::env::clock;
use tandem_common::{
    Action, Context, Error, IndexUuid, Result, SeqNo, Subject, join_all, poll_until,
};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_state::groups::Group;
use tandem_state::{ClusterState, IndexMetadata, ShardDelta};

const ACTION: Action = Action("internal:replication/group/catch_up");
/// How long the standby may take. It is below the timeout of the leader's call.
const LIMIT: Duration = Duration::from_secs(4);
/// How long a change waits for the shards of its indices. Reads go to the leader until they are
/// there.
const COPY_WAIT: Duration = Duration::from_secs(2);
/// The pause between two comparisons of the metadata.
const POLL_INTERVAL: Duration = Duration::from_millis(40);

/// What a standby needs to show the result of a request. Indices are named by their UUIDs in the
/// leader.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum CatchUp {
    /// The leader's present metadata, and a copy of these indices.
    Metadata(Vec<IndexUuid>),
    /// The operations up to these, searchable.
    Operations(Vec<(ShardKey, SeqNo)>),
}

/// Waits until the standby shows the result of a request that has succeeded here, if this cluster
/// leads.
#[tandem_common::boxed]
pub async fn show_on_standby(services: &CcrServices, context: &Context, purpose: &Purpose) {
    let state = services.cluster.state();
    let Some(group) = state
        .relaying_group()
        .filter(|group| Role::of(services, context, group) == Role::Leads)
    else {
        return;
    };
    let Some(wanted) = CatchUp::after(services, group, purpose).await else {
        return;
    };
    if let Err(error) = calls::send_if_there(services, group, Call::CatchUp(wanted)).await {
        context.warnings.extend([format!(
            "cluster [{}] may not show the result yet: {error}",
            group.peer.name
        )]);
    }
}

impl CatchUp {
    /// On the leader: returns what there is to show after a request, if anything.
    #[tandem_common::boxed]
    pub(super) async fn after(
        services: &CcrServices,
        group: &Group,
        purpose: &Purpose,
    ) -> Option<CatchUp> {
        if !purpose.is_change() && purpose.kind != Kind::Refresh {
            return None;
        }

        let state = services.cluster.state();
        let (members, _) = purpose.resolve(&state, group);
        if purpose.is_change() {
            return Some(CatchUp::Metadata(
                members.iter().map(|index| index.uuid.clone()).collect(),
            ));
        }

        // What the leader writes without its synchronous follower may take long to get there.
        let is_in_sync = |index: &&Arc<IndexMetadata>| {
            !group.options.synchronous || state.is_follower_complete(index, &group.peer.uuid)
        };
        let indices: Vec<&Arc<IndexMetadata>> = members.iter().filter(is_in_sync).collect();
        let checkpoints = group::checkpoints(services, &state, &indices).await.ok()?;
        (!checkpoints.is_empty()).then_some(CatchUp::Operations(checkpoints))
    }

    /// On the standby: waits until it shows that.
    ///
    /// # Errors
    /// The group is paused, or the time is up.
    #[tandem_common::boxed]
    pub(super) async fn reach(&self, services: &CcrServices, name: &str) -> Result<()> {
        let state = services.cluster.state();
        let context = Context::with_timeout(Subject::Node, ACTION, LIMIT);
        let group = state.followed_group(name)?;
        let is_shown = match self {
            _ if group.is_paused() => false,
            CatchUp::Metadata(indices) => {
                clock::timeout(LIMIT, await_metadata(services, &context, name, indices)).await
                    == Some(true)
            }
            CatchUp::Operations(shards) => {
                clock::timeout(LIMIT, refresh(services, &context, group, shards)).await
                    == Some(true)
            }
        };
        if is_shown {
            return Ok(());
        }

        let here = &state.cluster_name;
        let there = &group.peer.name;
        // Not a timeout, after which the caller would drop its connection.
        Err(Error::UnavailableShards {
            reason: format!("cluster [{here}] has not caught up with its leader [{there}] yet"),
        })
    }
}

#[tandem_common::boxed]
async fn await_metadata(
    services: &CcrServices,
    context: &Context,
    name: &str,
    indices: &[IndexUuid],
) -> bool {
    let is_current = |outcome: &Result<bool>| matches!(outcome, Ok(true));
    if !is_current(
        &poll_until(
            POLL_INTERVAL,
            LIMIT,
            || metadata::is_current(services, context, name),
            is_current,
        )
        .await,
    ) {
        return false;
    }

    let waiting = context.within(COPY_WAIT.min(context.remaining() / 2));
    services
        .cluster
        .wait_until(&waiting, |state| are_copied(state, name, indices))
        .await;
    let state = services.cluster.state();
    let followed = followers(&state, name);
    indices.iter().all(|uuid| followed.contains_key(uuid))
        && await_applied(services, context, &state).await
}

fn are_copied(state: &ClusterState, group: &str, indices: &[IndexUuid]) -> bool {
    let followed = followers(state, group);
    indices
        .iter()
        .filter_map(|uuid| followed.get(uuid))
        .all(|index| has_all_copies(state, index))
}

/// Leaves out the indices that are being copied, since they are read in the leader.
#[tandem_common::boxed]
async fn refresh(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    shards: &[(ShardKey, SeqNo)],
) -> bool {
    let state = services.cluster.state();
    let followed = followers(&state, &group.name);
    let mut refreshing = Vec::new();
    for ((uuid, shard), checkpoint) in shards {
        match followed.get(uuid) {
            Some(index) if has_all_copies(&state, index) => {
                refreshing.push(refresh_follower(
                    services,
                    context,
                    index,
                    *shard,
                    *checkpoint,
                    RefreshPolicy::Immediate,
                ));
            }
            Some(_) => {}
            None => return false,
        }
    }
    join_all(refreshing).await.iter().all(Result::is_ok)
}

/// Returns the members of a followed group by the UUIDs of their leader indices.
fn followers<'a>(
    state: &'a ClusterState,
    group: &str,
) -> BTreeMap<&'a IndexUuid, &'a Arc<IndexMetadata>> {
    let members = state
        .followed_group(group)
        .map(|group| state.followers_of(group))
        .unwrap_or_default();
    members
        .into_iter()
        .filter_map(|(name, entry)| Some((&entry.leader_uuid, state.indices.get(name)?)))
        .collect()
}

/// Whether every shard of a follower has a started primary, and none is being resynced.
pub(super) fn has_all_copies(state: &ClusterState, index: &IndexMetadata) -> bool {
    let deltas = state
        .replications
        .get(&index.name)
        .map(|entry| &entry.deltas);
    let is_usable = |shard: u32| {
        deltas
            .and_then(|deltas| deltas.get(&shard))
            .and_then(ShardDelta::wanted)
            .is_none()
            && state
                .primary(&index.uuid, shard)
                .is_some_and(|copy| copy.is_started())
    };
    (0u32..).take(index.shards.len()).all(is_usable)
}
