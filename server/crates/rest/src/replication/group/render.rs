//! The responses about groups.

use super::lead::{failover_json, lead_json};
use super::operations::peer_json;
use crate::framework::typed::{Named, error_json, failure_json, non_empty, response};
use crate::replication::plugin::autofollow::rule_options_json;
use crate::replication::plugin::sections::{delay_json, group_synchronous_json, point_label_json};
use crate::replication::plugin::status::{bare_status_json, status_json};
use crate::replication::recovery::promote::promotion_json;
use crate::replication::recovery::retired::retired_json;
use std::sync::Arc;
use std::time::Duration;
use tandem_api::replication::{
    CommonJson, GroupDefinitionJson, GroupDetailsJson, GroupHeadJson, GroupJson, GroupProgressJson,
    GroupPromotionJson, GroupRole, GroupStatusJson, IndexCutJson, JoinedJson, MomentLabelJson,
    OwnGroupStatusJson, ShardCutJson, SplitJson, WayBackJson,
};
use tandem_common::units::iso_time;
use tandem_failover::admin::{GroupStatus, Joined};
use tandem_failover::group::PromotedGroup;
use tandem_failover::group::delay::{IndexCut, Plan, ShardCut};
use tandem_following::api::ReplicationStatus;
use tandem_state::ClusterState;
use tandem_state::groups::{ConsistentPoint, Group, IndexPosition, Replacement};

pub(super) fn joined_json(
    Joined {
        resynced,
        retired,
        replaced,
    }: Joined,
) -> JoinedJson {
    JoinedJson {
        acknowledged: true,
        resynced: non_empty(resynced),
        retired: non_empty(retired),
        replaced: non_empty(replaced),
    }
}

pub(super) fn group_json(group: &Group, members: Vec<String>) -> GroupJson {
    let rule = &group.rule;
    let options = &group.options;
    let non_empty_text = |text: &str| (!text.is_empty()).then(|| text.to_owned());

    let definition = GroupDefinitionJson {
        leader_alias: non_empty_text(&rule.leader_alias),
        pattern: non_empty_text(&rule.pattern),
        follower_index_pattern: rule.follower_pattern.as_deref().and_then(non_empty_text),
        rule: rule_options_json(rule),
        apply_delay: exact_time(options.apply_delay),
        synchronous: options.synchronous,
        forward_writes: options.forward_writes,
        refuse_stale_reads: options.refuse_stale_reads.then_some(true),
        refuse_writes_if_replaced: if options.refuse_writes_if_replaced {
            Some(true)
        } else {
            options.takes_writes_if_replaced.then_some(false)
        },
        forward_requests: options.forward_requests.then_some(true),
        alone_after: if options.synchronous {
            options.alone_after.limit.map(exact_time)
        } else {
            None
        },
        standby: options.standby.then_some(true),
        failover: options.failover.as_ref().map(failover_json),
    };

    GroupJson {
        head: group_head_json(group),
        paused: group.is_paused(),
        indices: members,
        definition,
    }
}

fn group_head_json(group: &Group) -> GroupHeadJson {
    let role = if group.is_followed() {
        GroupRole::Follower
    } else {
        GroupRole::Leader
    };
    GroupHeadJson {
        name: group.name.clone(),
        role,
        peer: peer_json(&group.peer),
        promotions: group.promotions,
    }
}

/// Formats a duration in the largest unit that represents it exactly.
fn exact_time(time: Duration) -> String {
    let millis = time.as_millis();
    let units = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000)];
    match units
        .into_iter()
        .find(|(_, size)| millis > 0 && millis.is_multiple_of(*size))
    {
        Some((unit, size)) => format!("{}{unit}", millis / size),
        None if millis.is_multiple_of(1_000) => format!("{}s", millis / 1_000),
        None => format!("{millis}ms"),
    }
}

pub(super) fn group_status_json(
    status: &GroupStatus,
    two_leaders: Option<Vec<SplitJson>>,
    verbose: bool,
) -> GroupStatusJson {
    let group = &status.group;
    let details = GroupDetailsJson {
        progress: group.is_followed().then(|| group_progress_json(status)),
        retired: non_empty(status.retired.iter().map(retired_json)),
        missing: non_empty(group.missing.clone()),
        suspect_overrides: non_empty(status.suspect_overrides.clone()),
    };
    let has_details = details.progress.is_some()
        || details.retired.is_some()
        || details.missing.is_some()
        || details.suspect_overrides.is_some();

    let of_index = |index: &ReplicationStatus| {
        if group.is_followed() {
            status_json(index, verbose)
        } else {
            bare_status_json(status.status)
        }
    };

    GroupStatusJson {
        head: group_head_json(group),
        status: status.status,
        reason: group.is_paused().then(|| group.reason.clone()),
        leader_alias: group.is_followed().then(|| group.rule.leader_alias.clone()),
        tandem: OwnGroupStatusJson {
            group: has_details.then_some(details),
            synchronous: status.synchronous.as_ref().map(group_synchronous_json),
            delay: status.delay.as_ref().map(delay_json),
            lead: status.lead.as_ref().map(lead_json),
            two_leaders,
            protection: Some(status.protection.clone()),
        },
        indices: status
            .indices
            .iter()
            .map(|(name, index)| (name.clone(), of_index(index)))
            .collect(),
    }
}

fn group_progress_json(
    GroupStatus {
        group, progress, ..
    }: &GroupStatus,
) -> GroupProgressJson {
    let age_seconds = progress.age.map(|age| age.as_millis() as f64 / 1e3);
    let sources = |replacement: &Replacement| -> Vec<String> {
        replacement
            .sources
            .values()
            .map(|source| source.index.clone())
            .collect()
    };

    GroupProgressJson {
        common: group.points.common().map(|common| CommonJson {
            moment: point_label_json(common),
            age_seconds,
        }),
        waiting_for: non_empty(progress.waiting_for.clone()),
        not_followed: non_empty(
            progress
                .not_followed
                .iter()
                .map(|(name, why)| (name.clone(), error_json(why))),
        ),
        replacing: non_empty(
            group
                .replacements
                .values()
                .map(|replacement| (replacement.index.clone(), sources(replacement))),
        ),
        last_failure: progress
            .failure
            .as_ref()
            .map(|(error, at_millis)| failure_json(error, Some(*at_millis))),
    }
}

/// The consistent points of a group, oldest first.
#[response]
pub(super) struct MomentsJson {
    name: String,
    #[serde(rename = "moments")]
    points: Vec<MomentJson>,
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
    pub(super) fn of(state: &ClusterState, group: &Group, verbose: bool) -> Self {
        let points = &group.points;
        let deletions = state.leader_deletions(group);
        let follower_name = |name: &str| {
            group
                .rule
                .follower_of(name)
                .unwrap_or_else(|| name.to_owned())
        };
        let checkpoints = |index: &IndexPosition| -> Vec<i64> {
            index
                .checkpoints
                .iter()
                .map(|checkpoint| checkpoint.0)
                .collect()
        };

        let moment_json = |(position, point): (usize, &Arc<ConsistentPoint>)| {
            let deleted = deletions
                .iter()
                .filter(|deletion| deletion.position == position);
            MomentJson {
                label: point_label_json(point),
                common: Some(point.id) <= points.common,
                released: Some(point.id) <= points.released,
                before_deletion_of: non_empty(deleted.map(|deletion| follower_name(deletion.name))),
                gap_from: point.gap_from_millis.map(iso_time),
                indices: verbose.then(|| {
                    point
                        .indices
                        .values()
                        .map(|index| (follower_name(&index.name), checkpoints(index)))
                        .collect()
                }),
            }
        };

        Self {
            name: group.name.clone(),
            points: points.kept.iter().enumerate().map(moment_json).collect(),
        }
    }
}

pub(super) fn group_promotion_json(name: &str, report: &PromotedGroup) -> GroupPromotionJson {
    GroupPromotionJson {
        promotion: promotion_json(&report.indices),
        group: name.to_owned(),
        not_promoted: non_empty(
            report
                .not_promoted
                .iter()
                .map(|(index, why)| (index.clone(), (*why).to_owned())),
        ),
        way_back: report.way_back.as_ref().map(way_back_json),
    }
}

fn way_back_json(plan: &Plan) -> WayBackJson {
    let dropped = |index: &IndexCut| -> u64 {
        index
            .shards
            .iter()
            .map(|shard| shard.dropped_operations)
            .sum()
    };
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

    WayBackJson {
        moment: plan.way_back.point,
        at: plan.at_millis.map(iso_time),
        dropped_operations: plan.cuts.iter().map(dropped).sum(),
        indices: plan
            .cuts
            .iter()
            .map(|cut| (cut.name.clone(), index(cut)))
            .collect(),
        not_opened: plan.left.clone(),
        warnings: plan.warnings.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_is_printed_without_rounding() {
        let printed = [0, 1_500, 90_000, 3_600_000, 172_800_000]
            .map(|millis| exact_time(Duration::from_millis(millis)));
        assert_eq!(printed, ["0s", "1500ms", "90s", "1h", "2d"]);
    }
}
