//! Which acknowledged writes a follower may lack.
//!
//! Three things prove that it lacks none: the voters' record, the leader's committed state, and
//! checkpoints that were compared just now. Its cached sync state is no proof, because even a
//! strict leader can be told to fall back while its follower is away.

use crate::coverage;
use crate::election::{LeadStatus, Takeover};
use crate::leadership::Leadership;
use crate::observations::{Links, Observations};
use crate::replica::{Replica, Replicas};
use tandem_api::problem::ProblemKind;
use tandem_api::protection::{DataLoss, LossExtent, ReplicaState};
use tandem_common::planted;
use tandem_state::ClusterState;
use tandem_state::groups::Group;
use tandem_state::view::Lag;
use tandem_state::view::{StaleCause, SyncState};

pub(crate) fn none(follower: &str) -> DataLoss {
    described(
        LossExtent::None,
        format!("none: {follower} has every acknowledged write"),
    )
}

pub(crate) fn unknown(why: &str) -> DataLoss {
    described(LossExtent::Unknown, format!("unknown: {why}"))
}

pub(crate) fn all(why: &str) -> DataLoss {
    described(LossExtent::All, format!("everything: {why}"))
}

fn described(extent: LossExtent, description: String) -> DataLoss {
    DataLoss {
        extent,
        operations: None,
        seconds: None,
        description,
    }
}

fn within(lag: Lag) -> DataLoss {
    let description = match lag.operations {
        0 => "only the writes that are on their way".to_owned(),
        1 => format!("the writes of the last {:.1} s (1 operation)", lag.seconds),
        count => format!(
            "the writes of the last {:.1} s ({count} operations)",
            lag.seconds
        ),
    };
    DataLoss {
        extent: LossExtent::Bounded,
        operations: u64::try_from(lag.operations).ok(),
        seconds: Some(lag.seconds),
        description,
    }
}

/// Returns the loss in one index, by what its own shards know.
pub(crate) fn in_index(replica: &Replica) -> DataLoss {
    let lag = replica.lag.unwrap_or_default();
    match replica.state {
        ReplicaState::InSync if lag.operations == 0 => none("it"),
        ReplicaState::LeaderDeleted => described(
            LossExtent::None,
            "none: its leader index was deleted".to_owned(),
        ),
        ReplicaState::InSync
        | ReplicaState::Following
        | ReplicaState::OutOfSync
        | ReplicaState::Behind => within(lag),
        ReplicaState::Bootstrapping | ReplicaState::Failed | ReplicaState::Missing => {
            all("it has no complete copy yet")
        }
        ReplicaState::Disconnected => unknown("the writes since the last contact may be missing"),
        ReplicaState::Paused => unknown("the writes since the pause may be missing"),
        ReplicaState::Resyncing | ReplicaState::Blocked | ReplicaState::Promoted => {
            unknown("it does not receive its leader's writes")
        }
        ReplicaState::Unknown => unknown("a shard does not report"),
    }
}

/// Returns the loss in a followed group.
pub(crate) fn on_follower(
    state: &ClusterState,
    group: &Group,
    seen: &Observations<'_>,
    replicas: &Replicas,
    failover: &Takeover,
) -> DataLoss {
    let here = &state.cluster_name;
    let leader = &group.peer.name;
    let survey = seen.group_survey(group);
    planted!(CachedSyncStateTrusted, {
        if group.options.synchronous && state.members_out_of_sync(group).is_empty() {
            return none(here);
        }
    });

    if leaves_out_indices(state, group, seen) {
        return unknown(&format!("some indices of {leader} are not replicated"));
    }
    // Only while the leader is silent does the observer wait for a new answer of the witness.
    if failover.is_in_sync && survey.is_err() {
        return none(here);
    }
    if survey.is_err() {
        return unknown(&format!(
            "writes that {leader} has acknowledged since the last contact may be missing; {}",
            why_unproven(state, group)
        ));
    }
    if group.is_paused() {
        return unknown("replication is paused, and the writes since then may be missing");
    }

    let extents: Vec<LossExtent> = replicas
        .0
        .values()
        .map(|replica| in_index(replica).extent)
        .collect();
    match extents
        .iter()
        .filter(|extent| **extent > LossExtent::Bounded)
        .count()
    {
        0 if group.options.synchronous && !extents.contains(&LossExtent::Bounded) => none(here),
        0 => within(replicas.lag()),
        count => unknown(&format!(
            "{here} does not receive the writes of {count} of {} indices",
            extents.len()
        )),
    }
}

/// Whether the leader of a standby has, or last had, indices that the pattern matches and the group
/// does not cover.
pub(crate) fn leaves_out_indices(
    state: &ClusterState,
    group: &Group,
    seen: &Observations<'_>,
) -> bool {
    group.options.standby
        && match seen.group_survey(group) {
            Ok(survey) => coverage::in_leader(state, group, &survey.indices, &|_| false).is_some(),
            Err(_) => state
                .last_readiness
                .get(&group.rule.name)
                .is_some_and(|last| ProblemKind::NotCovered.is_among(&last.problems)),
        }
}

/// Returns the loss in a group that this cluster does not follow, without asking the other cluster.
pub(crate) fn on_leader(
    state: &ClusterState,
    group: &Group,
    leadership: Leadership,
    links: &Links,
) -> DataLoss {
    let peer = &group.peer.name;
    let members = state.members_of(group);
    if leadership != Leadership::Leading {
        unknown(&format!(
            "{} takes no writes, and does not know what {peer} has",
            state.cluster_name
        ))
    } else if !group.options.synchronous {
        unknown(&format!("only {peer} knows how far behind it is"))
    } else if !is_vouched_for(state, group) {
        unknown(&format!("writes are acknowledged without {peer}"))
    } else if !members.is_empty()
        && members
            .iter()
            .all(|index| links.connected.contains(&index.name))
    {
        none(peer)
    } else {
        unknown(&format!(
            "no write was acknowledged without {peer}, but nothing shows that it still has them"
        ))
    }
}

/// Whether the committed state of a leader shows that it has acknowledged nothing without the
/// present incarnation of its follower.
pub(crate) fn is_vouched_for(state: &ClusterState, group: &Group) -> bool {
    let is_unproven = state
        .leads
        .record(&group.name)
        .and_then(|record| record.incarnations.get(&group.peer.uuid))
        .is_some_and(|named| named.is_unproven);
    state.is_group_complete(&group.name, &group.peer.uuid) && !is_unproven
}

/// Returns why the follower of a silent leader may lack writes, if the voters do not vouch for it.
pub fn why_unproven(state: &ClusterState, group: &Group) -> &'static str {
    if state.has_automatic_failover(group) {
        "the voters cannot confirm that this cluster is in sync"
    } else if !group.options.synchronous {
        "the leader does not wait for this cluster"
    } else if group.options.alone_after.limit.is_some() {
        "the leader falls back to asynchronous replication while this cluster is away"
    } else {
        "there are none unless this cluster was still joining, or the leader was told to stop waiting for it"
    }
}

/// Returns the warning for the promotion of a synchronous follower whose last contact with its
/// leader shows no full copy. `state` may have been stored before the cluster began its present
/// `incarnation`.
pub fn promotion_warning(
    state: &ClusterState,
    index: &str,
    incarnation: u64,
    election: Option<&LeadStatus>,
) -> Option<&'static str> {
    if let Some(warning) = election.and_then(|election| election.doubt) {
        return Some(warning);
    }
    let entry = state.replications.get(index)?;
    let group = state
        .group_of_follower(index)
        .filter(|group| group.options.synchronous);
    let candidacy = group
        .and_then(|group| state.candidacy(&group.name))
        .filter(|candidacy| candidacy.record().is_automatic());
    match state
        .cached_sync_in(index, incarnation)
        .map(|cached| cached.state)
    {
        None if group.is_none() => None,
        _ if candidacy
            .is_some_and(|candidacy| !candidacy.record().in_sync.contains(candidacy.me)) =>
        {
            Some("this cluster may lack acknowledged writes: the voters do not count it as in sync")
        }
        Some(SyncState::Stale(StaleCause::Restarted)) => Some(
            "this cluster may lack acknowledged writes if it runs on an old copy of its data: it has not caught up since it started",
        ),
        _ if entry.is_paused() => Some(
            "this cluster may lack acknowledged writes: replication is paused, and the leader may have stopped waiting",
        ),
        Some(SyncState::InSync) => None,
        // Voters know better, also before a new index has its sync state.
        _ if candidacy.is_some() || entry.is_marked_deleted() => None,
        None
        | Some(
            SyncState::CatchingUp
            | SyncState::FellBack
            | SyncState::Abandoned
            | SyncState::Stale(StaleCause::Interrupted),
        ) => Some(
            "this cluster may lack acknowledged writes: the leader has not counted this index as in sync",
        ),
    }
}
