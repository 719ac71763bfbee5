//! Readiness: what a follower would be without after a promotion. Whatever cannot be checked is a
//! finding too.

use crate::coverage;
use crate::election::Takeover;
use crate::observations::{Differences, Observations, Survey};
use crate::preflight::Preflights;
use crate::replica::{self, Replicas};
use crate::sync::GroupSynchronous;
use std::collections::{BTreeMap, BTreeSet};
use tandem_api::problem::{ProblemKind, Subject};
use tandem_common::Result;
use tandem_proto::history::WatchedIndex;
use tandem_state::ClusterState;
use tandem_state::definitions::{Lacks, Needed};
use tandem_state::groups::Group;
use tandem_state::last_readiness::LastReadiness;
use tandem_state::pause_cause::PUT_BACK;
use tandem_state::synchronous::PartState;
use tandem_state::view::Lag;

/// How many names a reason lists.
pub(crate) const NAMED_MAX: usize = 5;

/// One reason why a follower is not ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// A kind that has a word in readiness.
    pub kind: ProblemKind,
    /// A sentence about it.
    pub reason: String,
}

/// What is reported both of a group and of a leader.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The connection to the leader.
    pub leader_alias: String,
    /// The leader's name; empty if it is not known.
    pub cluster_name: String,
    /// Whether it has answered.
    pub is_reachable: bool,
    /// If it has not: what was found when it last did.
    pub last_known: Option<LastReadiness>,
    /// A sentence for each thing that a promotion now would be without. Only the answers to
    /// requests have this and `last_known`.
    pub will_be_missing: Vec<String>,
    /// The one of those sentences that is about the writes since the last contact, unless the
    /// voters rule them out.
    pub late_writes: Option<String>,
    /// Why this cluster is not ready.
    pub problems: Vec<Problem>,
    /// The missing operations, and the age of the oldest.
    pub lag: Lag,
    /// The indices that should follow and do not, each with the reason.
    pub not_followed: BTreeMap<String, String>,
    /// Those of them that lack nothing but an answer of their leader index.
    pub disconnected: BTreeSet<String>,
    /// The definitions that differ, by kind; `None` if they could not be compared.
    pub definitions: Option<BTreeMap<String, Differences>>,
    /// The last result of the preflight checks; `None` if there is none, or nothing to try.
    pub preflights: Option<Preflights>,
}

/// Returns the readiness of a followed group.
pub(crate) fn for_group(
    state: &ClusterState,
    group: &Group,
    seen: &Observations<'_>,
    replicas: &Replicas,
    sync: Option<&GroupSynchronous>,
    failover: &Takeover,
) -> Findings {
    let survey = seen.group_survey(group);
    let mut findings = Findings::new(&group.rule.leader_alias, &survey, replicas, seen, &|_| true);
    findings.cluster_name.clone_from(&group.peer.name);
    if group.is_paused() {
        findings.add(
            ProblemKind::NotFollowed,
            format!("replication is paused: {}", group.reason),
        );
    }

    let needed = Needed::by(state, group);
    if !needed.is_empty() {
        findings.add_definitions(&survey, &|kind, name| needed.has(kind, name));
    }
    findings.add_lacks(state, group);
    findings.add_group_filters(state, group, &needed);

    // Whoever asks about a standby means all of the leader's indices.
    if group.options.standby
        && let Some(names) =
            coverage::in_leader(state, group, seen.leader_indices(group), seen.is_shown)
    {
        findings.add(
            ProblemKind::NotCovered,
            format!("the pattern leaves out indices that are hidden or begin with a dot: {names}"),
        );
    }

    findings.add_preflight(&seen.preflight);
    if let Some(sync) =
        sync.filter(|sync| group.options.synchronous && sync.state != PartState::Complete)
    {
        findings.add(
            ProblemKind::NotInSync,
            format!("the leader may have acknowledged writes without this cluster, whose sync state is [{}]", sync.state.as_str()),
        );
    }
    if failover.is_automatic && !failover.would_happen {
        findings.add(
            ProblemKind::NoTakeover,
            format!("this cluster would not take over: {}", failover.reason),
        );
    }

    if let Ok(survey) = survey {
        if let Some(error) = survey.rejoin_blockers.get(&group.name) {
            findings.add(
                ProblemKind::RejoinBlocked,
                format!("the leader would not rejoin after a failover: {error}"),
            );
        }
        for blocker in survey
            .forwarding_blockers
            .get(&group.name)
            .into_iter()
            .flatten()
        {
            findings.add(
                ProblemKind::ForwardingBlocked,
                format!("forwarding or a switchover would fail: {blocker}"),
            );
        }
        // A cluster that is down has been reported above.
        if !findings
            .problems
            .iter()
            .any(|problem| problem.kind.traits().subject == Subject::Failover)
        {
            for failure in survey
                .reconnect_failures
                .get(&group.name)
                .into_iter()
                .flatten()
            {
                findings.add(ProblemKind::ConnectionBroken, failure.clone());
            }
        }
    }
    findings
}

/// Returns the followers over a connection that are in no group.
pub fn single_followers(state: &ClusterState, alias: &str) -> Vec<String> {
    let followers = state.replications.iter().filter(|(name, entry)| {
        entry.leader_alias == alias && state.group_of_follower(name).is_none()
    });
    followers.map(|(name, _)| name.clone()).collect()
}

/// Returns the readiness for what the leader behind `alias` has outside groups, and its indices
/// that have no follower at all.
pub fn outside_groups(
    state: &ClusterState,
    alias: &str,
    seen: &Observations<'_>,
) -> (Findings, Vec<String>) {
    let groups = coverage::groups_from(state, alias);
    let entries = || {
        state
            .replications
            .values()
            .filter(|entry| entry.leader_alias == alias)
    };
    let expected: Vec<&str> = entries()
        .map(|entry| entry.leader_cluster.as_str())
        .chain(groups.iter().map(|group| group.peer.uuid.as_str()))
        .collect();
    let survey = seen.survey(alias, &expected);
    let singles = single_followers(state, alias);
    let replicas = replica::assess_each(state, &singles, &seen.streams, seen.lag_max);
    let mut findings = Findings::new(alias, &survey, &replicas, seen, seen.is_shown);

    let followed: BTreeSet<&str> = entries().map(|entry| entry.leader_uuid.as_str()).collect();
    let is_uncovered = |index: &&WatchedIndex| {
        coverage::holds_data(index)
            && index.leader_cluster != state.cluster_uuid
            && !followed.contains(index.uuid.as_str())
            && !groups
                .iter()
                .any(|group| coverage::is_covered(group, index))
    };
    let mut uncovered: Vec<String> = survey
        .iter()
        .flat_map(|survey| &survey.indices)
        .filter(is_uncovered)
        .map(|index| index.name.clone())
        .collect();
    let count = uncovered.len();
    uncovered.retain(|name| (seen.is_shown)(name));
    if count > 0 {
        findings.add(
            ProblemKind::NotCovered,
            format!(
                "indices of the leader are not replicated: {}",
                named(&uncovered, count)
            ),
        );
    }

    if survey.as_ref().is_ok_and(|survey| survey.refuses_rule) {
        findings.add(
            ProblemKind::LeaderPutBack,
            format!(
                "the leader {PUT_BACK}, so a rule follows no new index; [autofollow_stats] names it"
            ),
        );
    }
    findings.add_definitions(&survey, &|_, _| true);
    findings.add_index_filters(state, singles.iter().filter(|name| (seen.is_shown)(name)));
    if !singles.is_empty() {
        findings.add_preflight(&seen.preflight);
    }
    (findings, uncovered)
}

impl Findings {
    /// Whether every check was made, and has passed.
    pub fn is_ready(&self) -> bool {
        self.is_reachable && self.problems.is_empty()
    }

    fn new(
        alias: &str,
        survey: &Result<&Survey>,
        replicas: &Replicas,
        seen: &Observations<'_>,
        is_shown: &dyn Fn(&str) -> bool,
    ) -> Self {
        let mut findings = Findings {
            leader_alias: alias.to_owned(),
            is_reachable: survey.is_ok(),
            lag: replicas.lag(),
            ..Findings::default()
        };
        match survey {
            Ok(survey) => {
                findings.cluster_name.clone_from(&survey.peer.name);
                findings.definitions = survey.differences.clone().ok();
            }
            Err(error) => findings.add(
                ProblemKind::LeaderUnreachable,
                format!("what the leader has now is not known: {error}"),
            ),
        }

        let Lag {
            operations,
            seconds,
            ..
        } = findings.lag;
        if seconds > seen.lag_max.as_secs_f64() {
            findings.add(
                ProblemKind::FollowerLag,
                format!("this cluster is {seconds:.0} s behind, and lacks at least {operations} operations"),
            );
        }

        findings.not_followed = replicas.blockers();
        findings.disconnected = replicas.disconnected();
        let count = findings.not_followed.len();
        findings.not_followed.retain(|index, _| is_shown(index));
        if count > 0 {
            findings.add(
                ProblemKind::NotFollowed,
                describe_not_followed(&findings.not_followed, count),
            );
        }
        findings
    }

    pub fn add(&mut self, kind: ProblemKind, reason: String) {
        self.problems.push(Problem { kind, reason });
    }

    /// Adds a problem for each kind of definition of which one that `counts` is missing or
    /// different.
    fn add_definitions(&mut self, survey: &Result<&Survey>, counts: &dyn Fn(&str, &str) -> bool) {
        match survey.as_ref().map(|survey| &survey.differences) {
            Ok(Ok(differences)) => {
                for (kind, of_kind) in differences {
                    for (path, why) in of_kind.unloadable.iter().take(NAMED_MAX) {
                        self.add(
                            ProblemKind::MetadataDiffers,
                            format!(
                                "the leader cannot load the analysis file [{path}], so it is not taken: {why}. \
                                 Correct it on the leader's nodes, whose shards would not open with it"
                            ),
                        );
                    }
                    let names: Vec<String> = of_kind
                        .missing
                        .iter()
                        .chain(&of_kind.different)
                        .filter(|name| {
                            counts(kind, name) && !of_kind.unloadable.contains_key(*name)
                        })
                        .cloned()
                        .collect();
                    let count = names.len()
                        + if counts(kind, "") {
                            of_kind.withheld
                        } else {
                            0
                        };
                    if count > 0 {
                        self.add(
                            ProblemKind::MetadataDiffers,
                            format!(
                                "{kind} are missing or different here: {}",
                                named(&names, count)
                            ),
                        );
                    }
                }
            }
            Ok(Err(error)) => self.add(
                ProblemKind::MetadataUnchecked,
                format!("they cannot be compared: {error}"),
            ),
            Err(_) => {}
        }
    }

    /// Adds what the members of a group need and this cluster lacks. That is known without the
    /// leader.
    fn add_lacks(&mut self, state: &ClusterState, group: &Group) {
        let mut lacks = state
            .members_of(group)
            .into_iter()
            .map(|index| (&index.name, Lacks::of(state, index, "")));
        if let Some((index, lacks)) = lacks.find(|(_, lacks)| *lacks != Lacks::default()) {
            self.add(
                ProblemKind::MetadataDiffers,
                format!(
                    "[{index}] needs what this cluster lacks: {}",
                    serde_json::json!(lacks)
                ),
            );
        }
    }
}

/// Lists the first of `count` names. Those that the caller may not see are only counted.
pub fn named(shown: &[String], count: usize) -> String {
    let first: Vec<String> = shown
        .iter()
        .take(NAMED_MAX)
        .map(|name| format!("[{name}]"))
        .collect();
    with_rest(first.join(", "), count - first.len())
}

pub(crate) fn with_rest(first: String, rest: usize) -> String {
    match rest {
        0 => first,
        _ if first.is_empty() => format!("{rest} that this user may not see"),
        _ => format!("{first} and {rest} more"),
    }
}

/// Lists the first of `count` indices that do not follow, with their reasons.
pub fn describe_not_followed(shown: &BTreeMap<String, String>, count: usize) -> String {
    let each: Vec<String> = shown
        .iter()
        .take(NAMED_MAX)
        .map(|(index, why)| format!("[{index}] {why}"))
        .collect();
    with_rest(each.join("; "), count - each.len())
}
