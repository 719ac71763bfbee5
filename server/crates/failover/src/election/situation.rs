//! What the protocol needs to know about the indices and nodes of this cluster.

use super::background;
use crate::group::requests::GetProgress;
use std::time::Duration;
use tandem_action::admin::publish::AwaitApplied;
use tandem_action::ask::{Request as _, ask};
use tandem_cluster::ClusterService;
use tandem_cluster::lead::Situation;
use tandem_common::env::clock;
use tandem_common::poll_until;
use tandem_following::CcrServices;
use tandem_protection::fitness::{has_all_primaries, open_members, unfitness};
use tandem_state::{ClusterState, IndexMetadata};

/// The timeout of a request to another node.
const ASK_LIMIT: Duration = Duration::from_secs(1);
/// The delay before asking the nodes again whether they have applied a fence.
const FENCE_PAUSE: Duration = Duration::from_millis(200);

/// Returns `known` with all that follows from the committed state. Pure.
pub(crate) fn from_state(
    state: &ClusterState,
    name: &str,
    now_millis: i64,
    known: Situation,
) -> Situation {
    let group = state.groups.get(name);
    Situation {
        follows: group.is_some_and(|group| group.is_followed()),
        is_fit: group.is_some_and(|group| unfitness(state, group).is_none()),
        is_complete: state
            .candidacy(name)
            .is_some_and(|candidacy| state.is_group_complete(name, candidacy.other())),
        is_in_maintenance: state.maintenance_until(name, now_millis).is_some(),
        ..known
    }
}

/// Waits until no node can acknowledge a write to the group without having applied the present
/// cluster state.
///
/// That holds once every earlier node lease has expired. It holds immediately if all current nodes
/// have applied the state and host all primaries, because a primary on a removed node is fenced by
/// its successor.
pub(super) async fn fence(services: &CcrServices, group: &str) {
    let known_to_all = poll_until(
        FENCE_PAUSE,
        Duration::MAX,
        || is_known_to_all(services, group),
        |is_known| *is_known,
    );
    // No node gets the leader lease once this cluster yields, so it is enough that the last one has
    // expired.
    let yielding = services
        .cluster
        .state()
        .candidacy(group)
        .filter(|candidacy| candidacy.lead.is_yielding)
        .map(|candidacy| candidacy.record().terms.binding());
    clock::timeout(
        yielding
            .unwrap_or(Duration::MAX)
            .min(ClusterService::STALE_NODE_LIMIT),
        known_to_all,
    )
    .await;
}

async fn is_known_to_all(services: &CcrServices, group: &str) -> bool {
    let state = services.cluster.state();
    let context = background(ASK_LIMIT);
    let is_active = |index: &IndexMetadata| has_all_primaries(&state, index);
    if !state
        .groups
        .get(group)
        .is_some_and(|group| open_members(&state, group).into_iter().all(is_active))
    {
        return false;
    }
    let asked = state.nodes.keys().map(|node| {
        ask::<AwaitApplied>(
            services,
            &context,
            node,
            AwaitApplied(state.version),
            ASK_LIMIT,
        )
    });
    tandem_common::join_all(asked)
        .await
        .iter()
        .all(|response| matches!(response, Ok(true)))
}

/// On the cluster manager, returns how long a followed group may have been behind its leader: the
/// age of its common checkpoint on the monotonic clock. `None` if this cluster manager has had no
/// response from the leader.
pub(super) async fn lag(services: &CcrServices, name: &str) -> Option<Duration> {
    GetProgress
        .handle(services, &background(ASK_LIMIT))
        .await
        .ok()?
        .get(name)?
        .age
}
