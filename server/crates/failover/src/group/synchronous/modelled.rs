//! The decisions of this module for the model checker, which has links instead of primaries that
//! report.

use super::command;
use super::manager::case;
use super::requests::{LinkReport, ShardReport};
use std::time::Duration;
use tandem_common::{IndexUuid, SeqNo};
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::synchronous::SynchronousCommand;
use tandem_state::groups::Peer;
use tandem_state::synchronous::FollowerIndex;

/// A follower that streams from an index.
pub(crate) struct Link {
    pub(crate) follower: FollowerIndex,
    pub(crate) has_caught_up: bool,
}

/// Returns what one round of the cluster manager commits about the follower cluster `key`.
pub(crate) fn decide(
    state: &ClusterState,
    key: &str,
    link: &dyn Fn(&IndexUuid) -> Option<Link>,
    stalled: Option<&IndexUuid>,
) -> Option<Command> {
    if state.obsolete_synchronous() != (Vec::new(), Vec::new()) {
        return Some(command(SynchronousCommand::Prune));
    }
    let mut changes = Vec::new();
    for index in state
        .indices
        .values()
        .filter(|index| state.is_leader_index(index))
    {
        let waited = if stalled == Some(&index.uuid) {
            Duration::MAX
        } else {
            Duration::ZERO
        };
        let report_link = |link: Link| LinkReport {
            follower: link.follower,
            confirmed: SeqNo(link.has_caught_up.into()),
            is_connected: true,
            has_answered: true,
        };
        let report = ShardReport {
            index: index.uuid.clone(),
            shard: 0,
            max_seq_no: SeqNo(1),
            links: Vec::from_iter(link(&index.uuid).map(report_link)),
            stalls: [(key.to_owned(), waited)].into(),
            waits: Default::default(),
        };
        changes.extend(
            case(
                state,
                index,
                key,
                state.synchronous_followers(index).remove(key),
            )
            .change(&index.uuid, &[report], waited),
        );
    }
    (!changes.is_empty()).then(|| command(SynchronousCommand::SetFollowerParts(changes)))
}

/// Returns what a leader commits when a follower abandons its copy.
pub(crate) fn give_up(
    state: &ClusterState,
    leader_index: &IndexUuid,
    cluster: Peer,
    index_uuid: String,
) -> Command {
    let follower = FollowerIndex {
        cluster_uuid: cluster.uuid,
        cluster_name: cluster.name,
        index: String::new(),
        index_uuid,
    };
    command(SynchronousCommand::SetFollowerParts(
        super::serve::ended_waits(state, leader_index, &follower),
    ))
}
