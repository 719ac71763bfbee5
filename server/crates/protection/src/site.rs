//! What one cluster of a pair tells the other: its assessment of their group, with what else in it
//! bears on a failover.

use crate::findings::{Findings, named};
use crate::labels::ClusterLabels;
use crate::leadership::Leadership;
use crate::observations::Observations;
use crate::problems::{self, LeaderSilence, ProblemList};
use crate::{assess, coverage, data_loss, election, events, fitness};
use serde::{Deserialize, Serialize};
use tandem_api::problem::Severity::{Critical, Note, Unknown, Warning};
use tandem_api::problem::{Problem, ProblemKind};
use tandem_api::protection::{ArchiveSummary, DataLoss, LeaderChange, LossExtent, PAIR_GROUP};
use tandem_api::text::quoted;
use tandem_common::settings::catalogue::DELETE_WITH_LEADER;
use tandem_state::groups::{Group, HELD_PREFIX};
use tandem_state::operations::Kind;
use tandem_state::promotions::Cause;
use tandem_state::{ClusterState, DiskLevel};

/// One cluster's half of the status of a pair. It travels between releases, so a new field needs a
/// default.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SiteReport {
    pub(crate) role: SiteRole,
    /// How often the group has been promoted, as far as this cluster knows.
    pub(crate) promotions: u64,
    pub takes_writes: bool,
    /// Whether a full disk refuses writes that its role would allow.
    #[serde(default)]
    pub(crate) is_full: bool,
    /// Whether its definition of the group is synchronous.
    pub(crate) is_synchronous: bool,
    /// The pattern and the exclusions of that definition.
    pub(crate) patterns: (String, Vec<String>),
    pub(crate) indices: usize,
    pub data_loss: DataLoss,
    /// On the leader: whether it has acknowledged nothing without the standby. On the standby:
    /// whether it still has what it has confirmed.
    pub(crate) is_in_sync: bool,
    /// On the standby: whether its readiness has no finding.
    pub is_ready: bool,
    /// On the standby: whether it would take over by itself, and why.
    pub(crate) failover: (bool, String),
    pub(crate) reaches_witness: Option<bool>,
    pub(crate) archive: Option<ArchiveSummary>,
    pub(crate) problems: Vec<Problem>,
    pub(crate) events: Vec<LeaderChange>,
    #[serde(default)]
    pub(crate) switchover: Option<SwitchoverHalf>,
    /// Whether the other cluster has not followed since this one took over from it.
    #[serde(default)]
    pub(crate) awaits_rejoin: bool,
    /// Whether, after a switchover, it holds writes until the other cluster is in sync.
    #[serde(default)]
    pub(crate) holds_writes: bool,
    /// Always set. Without it, release 0.13 takes this cluster for one that does not report a
    /// rejoin that keeps failing.
    #[serde(default)]
    pub(crate) reports_failed_rejoin: bool,
    /// On a standby that copies: how much of its shards it has.
    #[serde(default)]
    pub(crate) copied_percent: Option<u8>,
    /// Whether an error has interrupted that copy.
    #[serde(default)]
    pub(crate) is_copy_interrupted: bool,
    /// Whether the voters grant it the leader lease, so that the other cluster takes no writes.
    #[serde(default)]
    pub(crate) holds_lease: bool,
    /// The writes that it has given up in order to follow, and that nobody has replayed or
    /// discarded.
    #[serde(default)]
    pub(crate) set_aside_writes: u64,
    /// The sentence about those that a lossy failover has lost.
    #[serde(default)]
    pub(crate) lost_writes: Option<String>,
    /// Whether an operator has made it lead without the voters, who may then have elected the other
    /// cluster in good faith.
    #[serde(default)]
    pub(crate) was_forced: bool,
    /// Whether automatic failover is off here, whatever the other cluster believes. It then does
    /// not rejoin by itself.
    #[serde(default)]
    pub(crate) is_failover_off: bool,
    /// What it can tell of a silent leader. This and the next matter only where the other cluster
    /// gets no report, so they do not travel.
    #[serde(skip)]
    pub(crate) leader_silence: Option<LeaderSilence>,
    #[serde(skip)]
    pub may_give_up_peer: bool,
}

/// The part of a running switchover that one cluster does.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SwitchoverHalf {
    /// Whether this is the cluster that is to lead. The roles do not tell that while neither takes
    /// writes.
    pub(crate) is_target: bool,
    /// What its present step waits for.
    pub(crate) detail: String,
}

/// What a report is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReportPurpose {
    /// Somebody asks now, so every shard of the standby compares itself with its leader.
    Request,
    /// Every scraped node polls, so the calls between the clusters must not grow with the number of
    /// shards.
    Metrics,
}

/// What a cluster believes itself to be, in the order of its claim to be called the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum SiteRole {
    Standby,
    FormerLeader,
    /// It is the last known leader, but has no lease or is in a switchover.
    StoppedLeader,
    Leader,
}

/// The archive's own verdict.
#[derive(Clone, Debug, Default)]
pub struct ArchiveReport {
    /// `None` if there is no archive.
    pub summary: Option<ArchiveSummary>,
    /// What is wrong with it.
    pub problems: Vec<Problem>,
}

pub fn report(
    state: &ClusterState,
    group: &Group,
    seen: &Observations<'_>,
    archive: ArchiveReport,
) -> SiteReport {
    let assessment = assess(state, group, seen);
    let labels = ClusterLabels::new(state, &group.peer);
    let mut list = ProblemList::new(&labels.here);
    add_storage(&mut list, state, group);
    list.found.extend(assessment.problems.iter().cloned());
    if let Some(readiness) = &assessment.readiness {
        add_readiness(&mut list, group, readiness);
    }
    add_unfinished_removal(&mut list, state);
    add_notes(&mut list, state, group, seen);
    add_archive(
        &mut list,
        archive.problems,
        if group.is_followed() {
            &labels.peer
        } else {
            &labels.here
        },
    );

    let reported = assessment.election.as_ref().filter(|status| {
        status
            .report
            .voters
            .contains_key(&status.record.terms.witness.uuid)
    });
    let is_in_sync = if group.is_followed() {
        let follows_in_sync = state.members_out_of_sync(group).is_empty()
            && assessment.data_loss.extent <= LossExtent::Bounded;
        (follows_in_sync || assessment.failover.is_in_sync)
            && !data_loss::leaves_out_indices(state, group, seen)
    } else {
        data_loss::is_vouched_for(state, group)
    };
    let is_forced = assessment
        .election
        .as_ref()
        .is_some_and(|status| status.is_forced)
        || may_overlap_lease(state, group, seen.now_millis);
    let switchover = state.operations.running().find(|operation| {
        operation.scope.group() == Some(&group.name)
            && matches!(
                operation.kind,
                Kind::Switchover | Kind::Failback | Kind::Handover
            )
    });

    SiteReport {
        switchover: switchover.map(|operation| SwitchoverHalf {
            is_target: operation.kind != Kind::Handover,
            detail: operation.detail.clone(),
        }),
        awaits_rejoin: state.promotions.splits_with(&group.peer).any(|(_, split)| {
            split.is_promoted_here && split.group() == Some(&group.name) && !split.has_ended(state)
        }),
        holds_writes: state.members_of(group).iter().any(|index| {
            state
                .held_after_switchover(index, seen.now_millis)
                .is_some()
        }),
        reports_failed_rejoin: true,
        copied_percent: copied_percent(state, group, seen),
        is_copy_interrupted: seen
            .streams
            .values()
            .any(|stream| stream.copy_failure.is_some()),
        holds_lease: assessment.leadership == Leadership::Leading
            && state.has_automatic_failover(group)
            && !is_forced,
        set_aside_writes: 0,
        lost_writes: None,
        was_forced: state.leads.forced_off(&group.name).is_some(),
        is_failover_off: !state.has_automatic_failover(group),
        leader_silence: problems::leader_silence(group, seen, &assessment),
        may_give_up_peer: seen.may_give_up_peer(),
        role: match assessment.leadership {
            Leadership::Leading => SiteRole::Leader,
            Leadership::Following => SiteRole::Standby,
            Leadership::Deposed => SiteRole::FormerLeader,
            Leadership::TakingOver | Leadership::HandingOver | Leadership::NoQuorum => {
                SiteRole::StoppedLeader
            }
        },
        promotions: group.promotions,
        is_synchronous: group.options.synchronous,
        patterns: (group.rule.pattern.clone(), group.rule.excludes.clone()),
        takes_writes: assessment.takes_writes(),
        is_full: false,
        indices: state.members_of(group).len(),
        is_in_sync,
        is_ready: assessment
            .readiness
            .as_ref()
            .is_some_and(Findings::is_ready),
        reaches_witness: reported
            .map(|status| election::witness_failure(&status.record, &status.report).is_none()),
        failover: (assessment.failover.would_happen, assessment.failover.reason),
        data_loss: assessment.data_loss,
        archive: archive.summary,
        problems: list.found,
        events: events::leader_changes(state, group),
    }
}

/// Whether an operator has promoted this cluster less than a lease ago. If that was forced, the
/// other cluster may still have its own lease, although the voters already renew this one.
fn may_overlap_lease(state: &ClusterState, group: &Group, now_millis: i64) -> bool {
    let Some(record) = state.leads.record(&group.name) else {
        return false;
    };
    let promotion = state
        .promotions
        .history
        .iter()
        .rfind(|promotion| promotion.group.as_ref() == Some(&group.name));
    promotion.is_some_and(|promotion| {
        promotion.occasion.cause == Cause::Promote
            && u128::from(now_millis.abs_diff(promotion.at_millis))
                < record.terms.binding().as_millis()
    })
}

/// Returns the mean progress of the standby's shards, while one of them copies. A shard that has
/// not begun counts as empty.
fn copied_percent(state: &ClusterState, group: &Group, seen: &Observations<'_>) -> Option<u8> {
    if !seen.streams.values().any(|stream| stream.is_copying) {
        return None;
    }
    let shards: usize = state
        .members_of(group)
        .iter()
        .map(|index| index.shards.len())
        .sum();
    let copied: f64 = seen
        .streams
        .values()
        .map(|stream| stream.copied_shards)
        .sum();
    Some((copied * 100.0 / shards.max(1) as f64).min(99.0) as u8)
}

pub(crate) fn add_unfinished_removal(list: &mut ProblemList<'_>, state: &ClusterState) {
    let Some(removal) = &state.pair_removal else {
        return;
    };
    let here = list.cluster;
    let message = format!(
        "{here} has begun to remove its pair with {}, and has not finished",
        removal.peer.name
    );
    list.add(
        Warning,
        ProblemKind::RemovalUnfinished,
        &message,
        "Finish the removal, or run `tandem protect` to keep the pair.",
    );
    list.command(here, "dr remove", Some("The leader will have no standby."));
}

impl SiteReport {
    /// Whether it has found a primary shard of its own that is not active.
    pub(crate) fn lacks_primaries(&self) -> bool {
        self.problems
            .iter()
            .any(|problem| problem.kind == ProblemKind::LeaderUnavailable)
    }
}

fn add_archive(list: &mut ProblemList<'_>, problems: Vec<Problem>, writer: &str) {
    for mut problem in problems {
        // The standby has the data whatever becomes of the archive.
        problem.severity = problem.severity.min(Warning);
        list.cluster.clone_into(&mut problem.cluster);
        problem
            .remedy
            .commands
            .iter_mut()
            .for_each(|command| command.cluster = Some(writer.to_owned()));
        list.found.push(problem);
    }
}

fn add_storage(list: &mut ProblemList<'_>, state: &ClusterState, group: &Group) {
    let here = list.cluster;
    if let Some(level) = state
        .disks
        .values()
        .map(|disk| disk.level)
        .max()
        .filter(|level| *level >= DiskLevel::High)
    {
        let (severity, mark) = if level == DiskLevel::Flood {
            (Critical, "flood-stage")
        } else {
            (Warning, "high")
        };
        let advice = crate::disks::advice_on_full_disk(group, here);
        list.add(
            severity,
            ProblemKind::DiskFull,
            &format!("a disk of {here} is above the {mark} watermark"),
            &advice,
        );
        if state.deleted_indices().next().is_some() {
            let cost =
                format!("The deleted indices that {here} still keeps can no longer be restored.");
            list.command(here, "dr undelete purge '*'", Some(&cost));
        }
    }

    let members = state.members_of(group).into_iter();
    let unavailable: Vec<String> = members
        .filter(|index| fitness::has_lost_primary(state, index))
        .map(|index| index.name.clone())
        .collect();
    if !group.is_followed() && !unavailable.is_empty() {
        let message = format!(
            "indices of {here} have a primary shard that is not active: {}",
            named(&unavailable, unavailable.len())
        );
        let advice = if state
            .candidacy(&group.name)
            .is_some_and(|candidacy| !candidacy.is_holder() && candidacy.record().terms.rejoin)
        {
            format!(
                "Bring back the missing nodes, or wait: {here} then copies these indices anew from {}. Do not allocate an empty primary.",
                group.peer.name
            )
        } else {
            format!(
                "Bring back the missing nodes. The doctor at {here} explains each shard. A switchover to an in-sync standby repairs them too."
            )
        };
        list.add(Critical, ProblemKind::LeaderUnavailable, &message, &advice);
    }
}

/// Adds the findings that are about what the application needs besides its documents. The others
/// are among the problems of the group.
fn add_readiness(list: &mut ProblemList<'_>, group: &Group, readiness: &Findings) {
    let here = list.cluster;
    let edit = format!("tandem replication group edit {}", quoted(&group.name));
    // The patterns of a group cannot change while it has automatic failover.
    let not_covered_advice = format!(
        "Unhide these indices, or copy them to names without a leading dot. To leave them unprotected instead, run at {here} \
         `{edit} --failover off` and `{edit} --exclude NAMES`, and then `tandem protect` again. NAMES replaces earlier exclusions."
    );
    for finding in &readiness.problems {
        let (severity, kind, advice) = match finding.kind {
            ProblemKind::MetadataUnchecked | ProblemKind::PreflightMissing => (
                Unknown,
                ProblemKind::PreflightMissing,
                "Ask again. The checks repeat by themselves.",
            ),
            ProblemKind::NotCovered => {
                (Critical, finding.kind.clone(), not_covered_advice.as_str())
            }
            ProblemKind::MetadataDiffers => {
                let advice = "Cluster metadata arrive by themselves while replication runs. Add the nodes that filters ask for.";
                (Warning, finding.kind.clone(), advice)
            }
            ProblemKind::PreflightFailed => {
                let advice = "Give the nodes of the standby what those of the leader have. The checks repeat by themselves.";
                (Warning, finding.kind.clone(), advice)
            }
            ProblemKind::ConnectionBroken => (
                Warning,
                ProblemKind::SetupIncomplete,
                "Check the firewall. `tandem protect` mends changed addresses and CAs.",
            ),
            ProblemKind::RejoinBlocked | ProblemKind::ForwardingBlocked => (
                Warning,
                ProblemKind::SetupIncomplete,
                "Run `tandem protect` again, which adds what is missing.",
            ),
            _ => continue,
        };
        list.add(
            severity,
            kind,
            &format!("{here} is not ready: {}", finding.reason),
            advice,
        );
    }
}

fn add_notes(
    list: &mut ProblemList<'_>,
    state: &ClusterState,
    group: &Group,
    seen: &Observations<'_>,
) {
    let here = list.cluster;
    if !DELETE_WITH_LEADER.get(state) {
        let message = format!(
            "as the standby, {here} keeps every index that its leader deletes, until its disks are full"
        );
        let words = format!(
            r#"req PUT /_cluster/settings --body '{{"persistent": {{"{DELETE_WITH_LEADER}": true}}}}'"#
        );
        let advice = "Run `tandem protect` again, or set this in both clusters. A deleted index can then be restored for a day.";
        list.add(Note, ProblemKind::DeletionsNotReplicated, &message, advice)
            .command(here, &words, None);
    }

    let retired: Vec<String> = state
        .retired_indices()
        .filter(|(_, retired)| !retired.has_lost_writes)
        .map(|(_, retired)| retired.index.clone())
        .collect();
    if !retired.is_empty() {
        let message = format!(
            "retired indices take up disk space in {here}: {}",
            named(&retired, retired.len())
        );
        let cost = format!(
            "Deletes every retired index of {here} for good. The other cluster may have no copy of them."
        );
        list.add(
            Note,
            ProblemKind::RetiredIndex,
            &message,
            "Restore what you need of them, and purge the rest.",
        );
        // The pattern would also delete lost writes.
        if state.retired_with_lost_writes().next().is_none() {
            list.command(here, "dr undelete purge '*' --retired", Some(&cost));
        }
    }

    if let Some(record) = state.leads.forced_off(&group.name)
        && group.name == PAIR_GROUP
        && state.candidacy(&group.name).is_none()
        && !group.is_followed()
        && !group.is_replaced()
    {
        let message =
            format!("automatic failover has been off since an operator made {here} lead alone");
        let [leader, standby, witness] = [
            here,
            group.peer.name.as_str(),
            record.terms.witness.name.as_str(),
        ]
        .map(quoted);
        let advice = format!(
            "When all sites are back, run `tandem protect {leader} {standby} --witness {witness}`, with the names of their contexts. Add \
             `--without-standby stop` if the pair had that."
        );
        list.add(Note, ProblemKind::FailoverOff, &message, &advice);
    }

    // The survey may be from before a promotion, and a leader's indices are of course only its own.
    if !group.is_followed() {
        return;
    }
    let Ok(survey) = seen.group_survey(group) else {
        return;
    };
    let stranded = coverage::in_standby(state, group, &survey.indices, seen.is_shown);
    if !stranded.is_empty() {
        let message = format!(
            "indices exist only in the standby {here}: {}",
            named(&stranded, stranded.len())
        );
        list.add(
            Note,
            ProblemKind::OnlyInStandby,
            &message,
            "Nothing replicates them. Copy what you need to the leader, and delete them.",
        );
    }

    let excluded = survey.indices.iter().filter(|index| {
        !index.name.starts_with(HELD_PREFIX) && group.rule.follower_of(&index.name).is_none()
    });
    let excluded: Vec<String> = excluded.map(|index| index.name.clone()).collect();
    if !excluded.is_empty() {
        let message = format!(
            "indices of {} are excluded from replication, and this status is not about them: {}",
            group.peer.name,
            named(&excluded, excluded.len())
        );
        list.add(
            Note,
            ProblemKind::ExcludedIndex,
            &message,
            "If they should be protected, change the pattern or the exclusions.",
        );
    }
}
