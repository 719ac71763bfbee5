//! The responses about groups.

use super::super::autofollow::RuleOptionsJson;
use super::super::failover::{PromotionJson, VerifiedJson};
use super::super::lead::{FailoverJson, LeadJson};
use super::super::operations::PeerJson;
use super::super::promotions::SplitJson;
use super::super::retired::RetiredJson;
use super::super::sections::{DelayJson, GroupSynchronousJson, MomentLabelJson};
use super::super::status::StatusJson;
use crate::framework::typed::{ErrorJson, FailureJson, Named, Nullable, non_empty, response};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::Result;
use tandem_common::units::iso_time;
use tandem_failover::delay::{IndexCut, Plan, ShardCut};
use tandem_failover::group_api::{GroupStatus, Joined};
use tandem_failover::groups::PromotedGroup;
use tandem_following::api::ReplicationStatus;
use tandem_following::verify::VerifiedShard;
use tandem_state::groups::{Group, IndexPosition, Moment, Replacement};

/// The response to the definition of a group, with what became of the indices that were there before.
#[response]
pub(super) struct JoinedJson {
    acknowledged: bool,
    resynced: Option<Vec<String>>,
    retired: Option<Vec<String>>,
    replaced: Option<Vec<String>>,
}

impl JoinedJson {
    pub(super) fn of(Joined { resynced, retired, replaced }: Joined) -> Self {
        Self { acknowledged: true, resynced: non_empty(resynced), retired: non_empty(retired), replaced: non_empty(replaced) }
    }
}

#[response]
pub(super) struct ResumedJson {
    pub(super) acknowledged: bool,
    pub(super) still_paused: Option<Vec<String>>,
}

#[response]
pub(super) struct GroupsJson {
    pub(super) groups: Vec<GroupJson>,
    /// With `include_remembered`: the groups whose followers have left their definitions here.
    pub(super) remembered: Option<Vec<String>>,
}

/// A group: its current state, and under `definition` the request body that would recreate it.
#[response]
pub(super) struct GroupJson {
    #[serde(flatten)]
    head: GroupHeadJson,
    paused: bool,
    indices: Vec<String>,
    definition: GroupDefinitionJson,
}

#[response]
struct GroupDefinitionJson {
    leader_alias: Option<String>,
    pattern: Option<String>,
    follower_index_pattern: Option<String>,
    // The rule of a group is never synchronous itself, so that key is written once.
    #[serde(flatten)]
    rule: RuleOptionsJson,
    apply_delay: String,
    synchronous: bool,
    forward_writes: bool,
    forward_requests: Option<bool>,
    alone_after: Option<String>,
    standby: Option<bool>,
    failover: Option<FailoverJson>,
}

impl GroupJson {
    pub(super) fn of(group: &Group, members: Vec<String>) -> Self {
        let (rule, options) = (&group.rule, &group.options);
        let given = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let definition = GroupDefinitionJson {
            leader_alias: given(&rule.leader_alias),
            pattern: given(&rule.pattern),
            follower_index_pattern: rule.follower_pattern.as_deref().and_then(given),
            rule: RuleOptionsJson::of(rule),
            apply_delay: exact_time(options.apply_delay),
            synchronous: options.synchronous,
            forward_writes: options.forward_writes,
            forward_requests: options.forward_requests.then_some(true),
            alone_after: options.alone_after.limit.filter(|_| options.synchronous).map(exact_time),
            standby: options.standby.then_some(true),
            failover: options.failover.as_ref().map(FailoverJson::of),
        };
        Self { head: GroupHeadJson::of(group), paused: group.is_paused(), indices: members, definition }
    }
}

#[response]
struct GroupHeadJson {
    name: String,
    role: &'static str,
    peer: PeerJson,
    promotions: u64,
}

impl GroupHeadJson {
    fn of(group: &Group) -> Self {
        let role = if group.is_followed() { "follower" } else { "leader" };
        Self { name: group.name.clone(), role, peer: PeerJson::of(&group.peer), promotions: group.promotions }
    }
}

/// Formats a duration in the largest unit that represents it exactly.
fn exact_time(time: Duration) -> String {
    let millis = time.as_millis();
    let units = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000)];
    match units.into_iter().find(|(_, size)| millis > 0 && millis.is_multiple_of(*size)) {
        Some((unit, size)) => format!("{}{unit}", millis / size),
        None if millis.is_multiple_of(1_000) => format!("{}s", millis / 1_000),
        None => format!("{millis}ms"),
    }
}

/// The status of a group.
#[response]
pub(super) struct GroupStatusJson {
    #[serde(flatten)]
    head: GroupHeadJson,
    status: &'static str,
    reason: Option<String>,
    leader_alias: Option<String>,
    tandem: OwnGroupStatusJson,
    indices: Named<StatusJson>,
}

#[response]
struct OwnGroupStatusJson {
    group: Option<GroupDetailsJson>,
    synchronous: Option<GroupSynchronousJson>,
    delay: Option<DelayJson>,
    lead: Option<LeadJson>,
    two_leaders: Option<Vec<SplitJson>>,
}

/// Only a follower shows its progress.
#[response]
struct GroupDetailsJson {
    #[serde(flatten)]
    progress: Option<GroupProgressJson>,
    retired: Option<Vec<RetiredJson>>,
    missing: Option<Named<String>>,
}

impl GroupStatusJson {
    pub(super) fn of(status: &GroupStatus, two_leaders: Option<Vec<SplitJson>>, verbose: bool) -> Self {
        let group = &status.group;
        let details = GroupDetailsJson {
            progress: group.is_followed().then(|| GroupProgressJson::of(status)),
            retired: non_empty(status.retired.iter().map(RetiredJson::of)),
            missing: non_empty(group.missing.clone()),
        };
        let has_details = details.progress.is_some() || details.retired.is_some() || details.missing.is_some();
        let of_index = |index: &ReplicationStatus| match group.is_followed() {
            true => StatusJson::of(index, verbose),
            false => StatusJson::bare(status.status.as_str()),
        };
        Self {
            head: GroupHeadJson::of(group),
            status: status.status.as_str(),
            reason: group.is_paused().then(|| group.reason.clone()),
            leader_alias: group.is_followed().then(|| group.rule.leader_alias.clone()),
            tandem: OwnGroupStatusJson {
                group: has_details.then_some(details),
                synchronous: status.synchronous.as_ref().map(GroupSynchronousJson::of),
                delay: status.delay.as_ref().map(DelayJson::of),
                lead: status.lead.as_ref().map(LeadJson::of),
                two_leaders,
            },
            indices: status.indices.iter().map(|(name, index)| (name.clone(), of_index(index))).collect(),
        }
    }
}

#[response]
struct GroupProgressJson {
    common: Nullable<CommonJson>,
    waiting_for: Option<Vec<String>>,
    not_followed: Option<Named<ErrorJson>>,
    replacing: Option<Named<Vec<String>>>,
    last_failure: Option<FailureJson>,
}

/// The common checkpoint of a group.
#[response]
struct CommonJson {
    #[serde(flatten)]
    moment: MomentLabelJson,
    age_seconds: Nullable<f64>,
}

impl GroupProgressJson {
    fn of(GroupStatus { group, progress, .. }: &GroupStatus) -> Self {
        let age_seconds = progress.age.map(|age| age.as_millis() as f64 / 1e3);
        let sources =
            |replacement: &Replacement| -> Vec<String> { replacement.sources.values().map(|source| source.index.clone()).collect() };
        Self {
            common: group.moments.common().map(|common| CommonJson { moment: MomentLabelJson::of(common), age_seconds }),
            waiting_for: non_empty(progress.waiting_for.clone()),
            not_followed: non_empty(progress.not_followed.iter().map(|(name, why)| (name.clone(), ErrorJson::of(why)))),
            replacing: non_empty(group.replacements.values().map(|replacement| (replacement.index.clone(), sources(replacement)))),
            last_failure: progress.failure.as_ref().map(|(error, at_millis)| FailureJson::of(error, Some(*at_millis))),
        }
    }
}

/// The moments of a group, oldest first.
#[response]
pub(super) struct MomentsJson {
    name: String,
    moments: Vec<MomentJson>,
}

#[response]
struct MomentJson {
    #[serde(flatten)]
    label: MomentLabelJson,
    common: bool,
    released: bool,
    before_deletion_of: Option<Vec<String>>,
    gap_from: Option<String>,
    /// With `verbose`: the checkpoint of each shard.
    indices: Option<Named<Vec<i64>>>,
}

impl MomentsJson {
    pub(super) fn of(group: &Group, verbose: bool) -> Self {
        let moments = &group.moments;
        let local = |index: &IndexPosition| group.rule.follower_of(&index.name).unwrap_or_else(|| index.name.clone());
        let checkpoints = |index: &IndexPosition| -> Vec<i64> { index.checkpoints.iter().map(|checkpoint| checkpoint.0).collect() };
        let one = |(position, moment): (usize, &Arc<Moment>)| {
            let next = moments.kept.get(position + 1);
            MomentJson {
                label: MomentLabelJson::of(moment),
                common: Some(moment.id) <= moments.common,
                released: Some(moment.id) <= moments.released,
                before_deletion_of: non_empty(next.into_iter().flat_map(|next| moment.deleted_by(next)).map(|index| local(index))),
                gap_from: moment.gap_from_millis.map(iso_time),
                indices: verbose.then(|| moment.indices.values().map(|index| (local(index), checkpoints(index))).collect()),
            }
        };
        Self { name: group.name.clone(), moments: moments.kept.iter().enumerate().map(one).collect() }
    }
}

/// The report of the promotion of a group.
#[response]
pub(super) struct GroupPromotionJson {
    #[serde(flatten)]
    promotion: PromotionJson,
    group: String,
    not_promoted: Option<Named<&'static str>>,
    way_back: Option<WayBackJson>,
}

impl GroupPromotionJson {
    pub(super) fn of(name: &str, report: &PromotedGroup) -> Self {
        Self {
            promotion: PromotionJson::of(&report.indices),
            group: name.to_owned(),
            not_promoted: non_empty(report.not_promoted.clone()),
            way_back: report.way_back.as_ref().map(WayBackJson::of),
        }
    }

    pub(super) fn into_dry_run(self, missing: Vec<String>) -> Self {
        Self { promotion: self.promotion.into_dry_run(missing), ..self }
    }
}

/// What a promotion discards by going back to an earlier state.
#[response]
struct WayBackJson {
    moment: Nullable<u64>,
    at: Nullable<String>,
    dropped_operations: u64,
    indices: Named<IndexCutJson>,
    not_opened: Vec<String>,
    warnings: Vec<String>,
}

#[response]
struct IndexCutJson {
    dropped_operations: u64,
    saved_in: Nullable<String>,
    shards: Vec<ShardCutJson>,
}

#[response]
struct ShardCutJson {
    shard: usize,
    seq_no: i64,
    dropped_operations: u64,
    node: Nullable<String>,
}

impl WayBackJson {
    fn of(plan: &Plan) -> Self {
        let dropped = |index: &IndexCut| -> u64 { index.shards.iter().map(|shard| shard.dropped_operations).sum() };
        let shard = |(shard, cut): (usize, &ShardCut)| ShardCutJson {
            shard,
            seq_no: cut.seq_no,
            dropped_operations: cut.dropped_operations,
            node: cut.node.clone(),
        };
        let index = |cut: &IndexCut| IndexCutJson {
            dropped_operations: dropped(cut),
            saved_in: cut.saved_in.clone(),
            shards: cut.shards.iter().enumerate().map(shard).collect(),
        };
        Self {
            moment: plan.way_back.moment,
            at: plan.at_millis.map(iso_time),
            dropped_operations: plan.cuts.iter().map(dropped).sum(),
            indices: plan.cuts.iter().map(|cut| (cut.name.clone(), index(cut))).collect(),
            not_opened: plan.left.clone(),
            warnings: plan.warnings.clone(),
        }
    }
}

/// The comparison of a group with its leader. A member that could not be compared is not equal.
#[response]
pub(super) struct GroupVerifiedJson {
    group: String,
    equal: bool,
    indices: Named<VerifiedJson>,
}

impl GroupVerifiedJson {
    pub(super) fn of(name: &str, members: &[(String, Result<Vec<VerifiedShard>>)]) -> Self {
        let one = |(index, outcome): &(String, Result<Vec<VerifiedShard>>)| match outcome {
            Ok(shards) => (index.clone(), VerifiedJson::of(index, shards)),
            Err(error) => (index.clone(), VerifiedJson::failed(index, error)),
        };
        let indices: Named<VerifiedJson> = members.iter().map(one).collect();
        Self { group: name.to_owned(), equal: indices.values().all(|index| index.equal), indices }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_is_printed_without_rounding() {
        let printed = [0, 1_500, 90_000, 3_600_000, 172_800_000].map(|millis| exact_time(Duration::from_millis(millis)));
        assert_eq!(printed, ["0s", "1500ms", "90s", "1h", "2d"]);
    }
}
