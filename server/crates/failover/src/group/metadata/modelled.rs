//! One poll of the leader's metadata for the model checker: the comparison and the plan, without
//! permissions, analyzers and a network.

use super::compare::{Here, compare};
use super::plan::{Plan, first_step};
use super::watch::{LeaderIndex, LeaderState, known};
use super::{awaited, replacements, serve, task};
use std::sync::Arc;
use tandem_common::{IndexUuid, PrimaryTerm};
use tandem_state::command::groups::{ConfirmMetadata, Removal, TakeMetadata, TakeStep};
use tandem_state::groups::{Group, Peer};
use tandem_state::retired::RetiredReason;
use tandem_state::{ClusterState, IndexMetadata};

pub(crate) struct Poll {
    /// The follower and the leader index of each wait that has to end first.
    pub(crate) given_up: Vec<(String, IndexUuid)>,
    pub(crate) command: TakeMetadata,
    pub(crate) confirmation: ConfirmMetadata,
}

pub(crate) fn poll(
    state: &ClusterState,
    group: &Group,
    leader: &ClusterState,
    is_first: bool,
    shares_history: &dyn Fn(&IndexMetadata, &IndexMetadata) -> bool,
) -> Poll {
    let there = answer(state, group, leader);
    let mut found = compare(state, group, &there, is_first, 0);
    // A copy in the model has every operation as soon as it has started.
    let (replacements, _) = replacements::find(state, group, &there, &found);
    replacements::keep_sources(state, group, &there, &replacements, &mut found);

    let mut plan = Plan::default();
    for wanted in &found.wanted {
        let step = match wanted.here {
            Here::Member(index, _) => TakeStep::Update(index.uuid.clone()),
            Here::Other(index) if shares_history(index, wanted.leader) => {
                first_step(state, group, wanted, Some(index)).unwrap()
            }
            Here::Other(index) => {
                found
                    .removed
                    .push((index.uuid.clone(), Some(RetiredReason::OtherHistory)));
                first_step(state, group, wanted, None).unwrap()
            }
            Here::Nothing | Here::Predecessor(_) => first_step(state, group, wanted, None).unwrap(),
        };
        plan.add(state, group, wanted, step);
    }

    let begun = found
        .wanted
        .iter()
        .filter(|wanted| is_first && !matches!(wanted.here, Here::Member(..)));
    plan.given_up.extend(awaited::gone(
        state,
        group,
        &there,
        &found.removed,
        &begun.map(|wanted| &wanted.listed.uuid).collect(),
    ));
    let unfollowed = task::unconfirmed(state, group, &there, &|name| {
        found.unfollowed.contains_key(name)
    })
    .into_iter()
    .collect();
    let follower = state.cluster_uuid.clone();
    Poll {
        given_up: plan
            .given_up
            .into_iter()
            .map(|(follower, leader)| (follower, IndexUuid(leader.index_uuid)))
            .collect(),
        confirmation: ConfirmMetadata {
            group: group.name.clone(),
            follower,
            version: there.version,
            unfollowed,
            keeps_sources: true,
        },
        command: TakeMetadata {
            group: group.name.clone(),
            epoch: group.epoch,
            serial: group.metadata_serial,
            removed: found
                .removed
                .into_iter()
                .map(|(uuid, reason)| Removal {
                    uuid,
                    highest_op_term: PrimaryTerm(1),
                    reason,
                })
                .collect(),
            spared: is_first.then_some(found.spared),
            deleted: found.deleted,
            unfollowed: found.unfollowed,
            replacements,
            ..plan.command
        },
    }
}

fn answer(follower: &ClusterState, group: &Group, leader: &ClusterState) -> LeaderState {
    let known = known(follower, group);
    let asked = group.for_leader(Peer {
        uuid: follower.cluster_uuid.clone(),
        name: follower.cluster_name.clone(),
    });
    let mut answer = LeaderState {
        version: leader.version,
        ..LeaderState::default()
    };
    answer.followed_from_here.extend(
        leader
            .replications
            .values()
            .map(|entry| entry.leader_uuid.clone()),
    );
    for index in leader
        .indices
        .values()
        .filter(|index| asked.covers(index) && leader.is_leader_index(index))
    {
        let digest = leader.metadata_digest(index);
        answer.indices.push(LeaderIndex {
            uuid: index.uuid.clone(),
            name: index.name.clone(),
            digest,
            metadata: (known.get(index.uuid.as_str()) != Some(&digest)).then(|| Arc::clone(index)),
            policy: String::new(),
            leader_cluster: String::new(),
            awaited: serve::awaited(leader, &asked, index).map(str::to_owned),
            also_awaited: Vec::new(),
        });
    }
    answer
}
