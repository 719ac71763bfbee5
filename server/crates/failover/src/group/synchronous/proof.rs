//! Proves that a follower which was started from a copy of its data has caught up. Its sync states
//! say `complete` only because of what the original confirmed.

use super::ACTION;
use super::requests::{Goal, ShardReport, reports};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, IndexUuid, SeqNo};
use tandem_following::CcrServices;
use tandem_state::ClusterState;

/// How often the shards that have not caught up yet are asked, before the caller has to begin
/// again.
const ROUNDS_MAX: usize = 50;
const ROUND_PAUSE: Duration = Duration::from_millis(100);

/// Whether the follower of a group has all that `state` and the primaries have. In `state`, only
/// its present incarnation may confirm, so a shard that has caught up once stays in sync.
#[tandem_common::boxed]
pub(crate) async fn has_caught_up(
    services: &CcrServices,
    state: &ClusterState,
    group: &str,
) -> bool {
    let Some(group) = state.groups.get(group) else {
        return false;
    };
    if group
        .awaited_metadata()
        .is_some_and(|part| !part.has_confirmed(part.last_change()))
    {
        return false;
    }

    let members = state.members_of(group);
    let written = members
        .iter()
        .filter(|index| !state.is_unwritten(group, index));
    // Each shard has to reach the end that it reported first. Later writes wait for this
    // incarnation, and may never pause.
    let mut open: BTreeMap<(IndexUuid, u32), Option<SeqNo>> = written
        .flat_map(|index| {
            (0..index.number_of_shards()).map(|shard| ((index.uuid.clone(), shard), None))
        })
        .collect();
    let is_level = |report: &ShardReport, target: SeqNo| {
        let mut parts = state
            .synchronous
            .parts_of(&report.index)
            .filter(|(_, part)| part.follower.cluster_uuid == group.peer.uuid);
        let level = || {
            report
                .links
                .iter()
                .filter(|link| link.is_connected && link.has_answered && link.confirmed >= target)
        };
        parts.any(|(_, part)| level().any(|link| link.follower.is(&part.follower)))
    };

    for _ in 0..ROUNDS_MAX {
        let mut goals: Vec<(IndexUuid, Goal)> = open
            .keys()
            .map(|(uuid, _)| (uuid.clone(), Goal::Answer))
            .collect();
        goals.dedup();
        for report in reports(services, &Context::background(ACTION), state, &goals)
            .await
            .values()
            .flatten()
        {
            let shard = (report.index.clone(), report.shard);
            let Some(target) = open.get_mut(&shard) else {
                continue;
            };
            if is_level(report, *target.get_or_insert(report.max_seq_no)) {
                open.remove(&shard);
            }
        }

        // The caller begins again with the newer state.
        let now = services.cluster.state();
        if open.is_empty()
            || now.synchronous != state.synchronous
            || now.leads.record(&group.name) != state.leads.record(&group.name)
        {
            break;
        }
        clock::sleep(ROUND_PAUSE).await;
    }
    open.is_empty()
}
