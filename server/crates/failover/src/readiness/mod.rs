//! What would be missing if a leader were lost now. The follower answers, by comparing itself with what its leader says at that moment.
//!
//! Whatever cannot be checked is a problem, so `ready` never rests on a guess.

mod digests;
mod kept;
mod last_seen;
mod left_out;
mod members;
mod missing;
mod placement;
mod split_aliases;
mod standby;
pub mod trials;

pub use digests::Differences;
pub(crate) use kept::start_keeping;
pub use last_seen::{remotes_as_last_seen, start};
pub(crate) use left_out::staying_behind;
pub(crate) use members::{Members, Source, list_leader, refuse_halted, refuse_halted_index, refuse_lost_history};
pub use missing::missing_after_promotion;
pub(crate) use missing::{missing_after_switchover, withhold};
pub(crate) use standby::answer_leader;
pub use standby::{StandbyReadiness, of_standbys};

use super::consents::missing_for_forwarding;
use super::{groups, lead, synchronous};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Error, Result};
use tandem_following::follower::listing;
use tandem_following::status::Lag;
use tandem_following::{CcrServices, lineage, roles, stats};
use tandem_proto::history::WatchedIndex;
use tandem_security::access;
use tandem_state::definitions::{Lacks, Needed};
use tandem_state::groups::{Group, Peer};
use tandem_state::last_readiness::LastReadiness;
use tandem_state::pause_cause::PUT_BACK;
use tandem_state::{ClusterState, UseRoles};

const ACTION: Action = Action("internal:replication/readiness");
/// The lag that is no problem, unless a request says otherwise.
pub const LAG_MAX: Duration = Duration::from_secs(30);
/// The timeout of a call to the leader. A client waits for it, so it is short.
const ASK_LIMIT: Duration = Duration::from_secs(2);
/// How many names a reason lists.
const NAMED_MAX: usize = 5;

/// One reason why a follower is not ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// One of [`Problem::KINDS`].
    pub kind: &'static str,
    /// A sentence about it.
    pub reason: String,
}

impl Problem {
    /// The kinds of problem.
    pub const KINDS: [&'static str; 10] =
        ["leader", "lag", "not_covered", "not_followed", "definitions", "synchronous", "takeover", "rejoin", "forwarding", "trial"];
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
    /// A sentence for each thing that a promotion now would be without. Only the answers to requests have this and `last_known`.
    pub will_be_missing: Vec<String>,
    /// The one of those sentences that is about the writes since the last contact, unless the voters rule them out.
    pub late_writes: Option<String>,
    /// Why this cluster is not ready.
    pub problems: Vec<Problem>,
    /// The missing operations, and the age of the oldest.
    pub lag: Lag,
    /// The indices that should follow and do not, each with the reason.
    pub not_followed: BTreeMap<String, String>,
    /// The definitions that differ, by kind; `None` if they could not be compared.
    pub definitions: Option<BTreeMap<String, Differences>>,
    /// The last result of the trials; `None` if there is none, or nothing to try.
    pub trials: Option<trials::Trials>,
}

/// The readiness of a followed group.
#[derive(Clone, Debug)]
pub struct GroupReadiness {
    /// Its name.
    pub name: String,
    /// What would be missing.
    pub findings: Findings,
    /// `tandem.synchronous.state`, if it is synchronous.
    pub synchronous: Option<String>,
    /// Whether this cluster would take over by itself.
    pub takeover: lead::Takeover,
    /// For a standby whose leader answers: the indices that exist only here. They are no problem of a takeover.
    pub only_in_standby: Vec<String>,
}

/// The readiness for the loss of one leader.
#[derive(Clone, Debug)]
pub struct LeaderReadiness {
    /// What would be missing outside its groups.
    pub findings: Findings,
    /// Its indices that are in no group and have no follower.
    pub not_covered: Vec<String>,
    /// Its groups.
    pub groups: Vec<GroupReadiness>,
}

impl LeaderReadiness {
    /// Whether nothing would be missing.
    pub fn is_ready(&self) -> bool {
        self.findings.problems.is_empty() && self.groups.iter().all(|group| group.findings.problems.is_empty())
    }
}

/// What a leader has answered.
#[derive(Clone)]
struct Survey {
    peer: Peer,
    indices: Vec<WatchedIndex>,
    differences: Result<BTreeMap<String, Differences>>,
    /// Why it could not follow this cluster after a takeover, by group.
    rejoin_obstacles: BTreeMap<String, Error>,
    /// What either cluster lacks to forward requests, by group.
    forwarding_obstacles: BTreeMap<String, Vec<String>>,
    /// Whether it refuses a running rule, because it lacks a state that the rule has seen.
    refuses_rule: bool,
}

/// Returns the readiness of a followed group.
///
/// # Errors
/// The group is unknown or led here, or the caller lacks the permission on its pattern.
#[tandem_common::boxed]
pub async fn of_group(services: &CcrServices, context: &Context, name: &str, lag_max: Duration) -> Result<GroupReadiness> {
    let (state, (group, _)) = (services.cluster.state(), groups::get(services, context, name)?);
    state.followed_group(name)?;
    let survey = survey(services, context, &group.rule.leader_alias, group.rule.roles.as_ref()).await;
    let checked = check_group(services, context, &group, &survey, lag_max, Source::Leader).await;
    Ok(kept::complete_group(services, context, lag_max, checked).await)
}

/// Returns the readiness for each cluster that this one follows, as far as the caller may see its indices.
#[tandem_common::boxed]
pub async fn of_cluster(services: &CcrServices, context: &Context, lag_max: Duration) -> Vec<LeaderReadiness> {
    kept::complete_leaders(services, context, lag_max, check_leaders(services, context, lag_max, Source::Leader).await).await
}

/// As [`of_cluster`], from what the shards and the task behind [`remotes_as_last_seen`] last heard. It calls no leader.
#[tandem_common::boxed]
pub async fn of_cluster_as_last_heard(services: &CcrServices, context: &Context) -> Vec<LeaderReadiness> {
    let stats = stats::stats_by_follower(services, context).await;
    check_leaders(services, context, LAG_MAX, Source::LastHeard(&stats)).await
}

#[tandem_common::boxed]
async fn check_leaders(services: &CcrServices, context: &Context, lag_max: Duration, source: Source<'_>) -> Vec<LeaderReadiness> {
    let state = services.cluster.state();
    let asked = leaders_of(&state).into_iter().map(|(alias, roles)| check_leader(services, context, alias, roles, lag_max, source));
    tandem_common::join_all(asked).await
}

/// Returns the aliases of the clusters that are followed, each with the roles to ask it with.
fn leaders_of(state: &ClusterState) -> BTreeMap<&String, Option<&UseRoles>> {
    // A rule's roles come last, so that they are preferred: they reach further than those of one index.
    let of_entries = state.replications.values().map(|entry| (&entry.leader_alias, entry.roles.as_ref()));
    let rules = state.all_follow_rules().map(|(_, rule)| rule).filter(|rule| !rule.paused || !state.follow_rules.contains_key(&rule.key()));
    of_entries.chain(rules.map(|rule| (&rule.leader_alias, rule.roles.as_ref()))).collect()
}

/// Returns the groups that are followed over a connection.
fn groups_from<'a>(state: &'a ClusterState, alias: &str) -> Vec<&'a Arc<Group>> {
    state.groups.values().filter(|group| group.is_followed() && group.rule.leader_alias == alias).collect()
}

#[tandem_common::boxed]
async fn survey(services: &CcrServices, context: &Context, alias: &str, use_roles: Option<&UseRoles>) -> Result<Survey> {
    // The connection's own permissions show more of what no follower covers than the role of one follower does.
    let (peer, listed) = members::list(services, &Context::background(context.action), alias, None, ASK_LIMIT).await?;
    let (state, role) = (services.cluster.state(), roles::leader_role(use_roles));
    let mut differences = digests::compare(services, (alias, &peer), &role, &listed.position).await;
    if !access::is_unlimited(&services.access, context) {
        differences.iter_mut().for_each(digests::withhold_security);
    }
    let followed = groups_from(&state, alias);
    let outcomes = tandem_common::join_all(followed.iter().map(|group| lead::check_rejoin(services, group, ASK_LIMIT))).await;
    let rejoin_obstacles =
        followed.iter().zip(outcomes).filter_map(|(group, outcome)| Some((group.name.clone(), outcome.err()?))).collect();
    let mut forwarding_obstacles = BTreeMap::new();
    for group in &followed {
        forwarding_obstacles.insert(group.name.clone(), missing_for_forwarding(services, group, ASK_LIMIT).await);
    }
    let refuses_rule = refuses_rule(services, &state, alias).await;
    Ok(Survey { peer, indices: listed.indices, differences, rejoin_obstacles, forwarding_obstacles, refuses_rule })
}

/// Lists the leader's indices as each running rule does, and returns whether the leader turns out to be put back.
#[tandem_common::boxed]
async fn refuses_rule(services: &CcrServices, state: &ClusterState, alias: &str) -> bool {
    let mut asked = Vec::new();
    for rule in state.follow_rules.values() {
        let position = state.position_of_rule(rule);
        if rule.leader_alias == alias && !rule.paused && position.is_some() {
            asked.push(clock::timeout(ASK_LIMIT, listing::current(services, alias, rule.roles.as_ref(), position)));
        }
    }
    let answers = tandem_common::join_all(asked).await;
    answers.iter().any(|answer| matches!(answer, Some(Err(error)) if lineage::is_mismatch(error)))
}

#[tandem_common::boxed]
async fn check_leader(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    use_roles: Option<&UseRoles>,
    lag_max: Duration,
    source: Source<'_>,
) -> LeaderReadiness {
    let survey = match source {
        Source::Leader => survey(services, context, alias, use_roles).await,
        Source::LastHeard(_) => last_seen::last_survey(services, context, alias),
    };
    let state = services.cluster.state();
    let followed = groups_from(&state, alias);
    let entries = || state.replications.iter().filter(|(_, entry)| entry.leader_alias == alias);
    let singles: Vec<String> =
        entries().filter(|(name, _)| state.group_of_follower(name).is_none()).map(|(name, _)| name.clone()).collect();
    let expected = entries().map(|(_, entry)| entry.leader_cluster.as_str()).chain(followed.iter().map(|group| group.peer.uuid.as_str()));
    let survey = survey.and_then(|survey| expect_cluster(alias, &survey, expected.collect()).map(|()| survey));
    let is_shown = roles::shown(services, context);
    let mut findings = Findings::of(alias, &survey, Members::of_followers(services, &state, &singles, source).await, lag_max, &is_shown);
    let has_follower: BTreeSet<&str> = entries().map(|(_, entry)| entry.leader_uuid.as_str()).collect();
    let is_bare = |index: &&WatchedIndex| {
        members::holds_data(index)
            && index.leader_cluster != state.cluster_uuid
            && !has_follower.contains(index.uuid.as_str())
            && !followed.iter().any(|group| members::is_covered(group, index))
    };
    let bare: Vec<&String> = survey.iter().flat_map(|survey| &survey.indices).filter(is_bare).map(|index| &index.name).collect();
    let not_covered: Vec<String> = bare.iter().filter(|name| is_shown(name)).map(|name| (*name).clone()).collect();
    if !bare.is_empty() {
        findings
            .add("not_covered", format!("indices of the leader are in no group and have no follower: {}", named(&not_covered, bare.len())));
    }
    if survey.as_ref().is_ok_and(|survey| survey.refuses_rule) {
        findings.add("leader", format!("the leader {PUT_BACK}, so a rule follows no new index; [autofollow_stats] names it"));
    }
    findings.add_definitions(&survey, &|_, _| true);
    findings.add_index_filters(&state, singles.iter().filter(|name| is_shown(name)));
    if !singles.is_empty() {
        findings.add_trials(services, context, None, source).await;
    }
    let asked = followed.iter().map(|group| check_group(services, context, group, &survey, lag_max, source));
    let mut groups = Vec::new();
    for (group, checked) in followed.iter().zip(tandem_common::join_all(asked).await) {
        if is_shown(&group.local_pattern()) {
            groups.push(checked);
        } else if let Some(problem) = checked.findings.problems.first() {
            findings.add(problem.kind, "a group that this user may not see is not ready".into());
        }
    }
    LeaderReadiness { findings, not_covered, groups }
}

/// Fails unless the cluster that has answered is one of those that were followed. A rebuilt one has none of the old one's indices.
fn expect_cluster(alias: &str, survey: &Survey, expected: BTreeSet<&str>) -> Result<()> {
    if expected.iter().all(|uuid| uuid.is_empty()) || expected.contains(survey.peer.uuid.as_str()) {
        return Ok(());
    }
    Err(members::other_cluster(alias, &survey.peer))
}

#[tandem_common::boxed]
async fn check_group(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    survey: &Result<Survey>,
    lag_max: Duration,
    source: Source<'_>,
) -> GroupReadiness {
    let (state, alias) = (services.cluster.state(), &group.rule.leader_alias);
    let other =
        survey.as_ref().ok().and_then(|survey| expect_cluster(alias, survey, BTreeSet::from([group.peer.uuid.as_str()])).err()).map(Err);
    let survey = other.as_ref().unwrap_or(survey);
    let listed = survey.as_ref().map(|survey| survey.indices.as_slice()).unwrap_or_default();
    let (mut members, part, takeover) = tokio::join!(
        Members::of_group(services, &state, group, listed, source),
        synchronous::group_status(services, context, group),
        lead::takeover(services, context, &group.name)
    );
    members.add_split_aliases(&state, group, listed);
    let mut findings = Findings::of(alias, survey, members, lag_max, &|_| true);
    findings.cluster_name.clone_from(&group.peer.name);
    let kept = Needed::by(&state, group);
    if !kept.is_empty() {
        findings.add_definitions(survey, &|kind, name| kept.has(kind, name));
    }
    findings.add_lacks(&state, group);
    findings.add_group_filters(&state, group, &kept);
    findings.add_left_out(&state, group, listed, &roles::shown(services, context));
    findings.add_trials(services, context, Some(group), source).await;
    let synchronous = part.filter(|_| group.options.synchronous).map(|part| part.weakest.state);
    if let Some(part) = synchronous.as_deref().filter(|part| *part != "complete") {
        findings.add("synchronous", format!("the leader may have acknowledged writes without this cluster, which is [{part}]"));
    }
    if takeover.is_automatic && !takeover.would_happen {
        findings.add("takeover", format!("this cluster would not take over: {}", takeover.reason));
    }
    if let Some(error) = survey.as_ref().ok().and_then(|survey| survey.rejoin_obstacles.get(&group.name)) {
        findings.add("rejoin", format!("the leader would not rejoin after a takeover: {error}"));
    }
    for obstacle in survey.iter().filter_map(|survey| survey.forwarding_obstacles.get(&group.name)).flatten() {
        findings.add("forwarding", format!("forwarding or a switchover would fail: {obstacle}"));
    }
    let is_compared = group.options.standby && findings.is_reachable;
    let only_in_standby =
        if is_compared { left_out::in_standby(&state, group, listed, &roles::shown(services, context)) } else { Vec::new() };
    GroupReadiness { name: group.name.clone(), findings, synchronous, takeover, only_in_standby }
}

impl Findings {
    fn of(alias: &str, survey: &Result<Survey>, members: Members, lag_max: Duration, is_shown: &dyn Fn(&str) -> bool) -> Self {
        let mut findings =
            Findings { leader_alias: alias.to_owned(), is_reachable: survey.is_ok(), lag: members.lag(), ..Findings::default() };
        match survey {
            Ok(survey) => (findings.cluster_name, findings.definitions) = (survey.peer.name.clone(), survey.differences.clone().ok()),
            Err(error) => findings.add("leader", format!("what the leader has now is not known: {error}")),
        }
        let Lag { operations, seconds, .. } = findings.lag;
        if seconds > lag_max.as_secs_f64() {
            findings.add("lag", format!("this cluster is {seconds:.0} s behind, and lacks at least {operations} operations"));
        }
        let count = members.not_followed.len();
        findings.not_followed = members.not_followed.into_iter().filter(|(index, _)| is_shown(index)).collect();
        if count > 0 {
            findings.add("not_followed", missing::describe_not_followed(&findings.not_followed, count));
        }
        findings
    }

    fn add(&mut self, kind: &'static str, reason: String) {
        self.problems.push(Problem { kind, reason });
    }

    /// Adds a problem for each kind of definition of which one that `counts` is missing or different.
    fn add_definitions(&mut self, survey: &Result<Survey>, counts: &dyn Fn(&str, &str) -> bool) {
        match survey.as_ref().map(|survey| &survey.differences) {
            Ok(Ok(differences)) => {
                for (kind, of_kind) in differences {
                    let names: Vec<String> =
                        of_kind.missing.iter().chain(&of_kind.different).filter(|name| counts(kind, name)).cloned().collect();
                    let count = names.len() + if counts(kind, "") { of_kind.withheld } else { 0 };
                    if count > 0 {
                        self.add("definitions", format!("{kind} are missing or different here: {}", named(&names, count)));
                    }
                }
            }
            Ok(Err(error)) => self.add("definitions", format!("they cannot be compared: {error}")),
            Err(_) => {}
        }
    }

    /// Adds what the members of a group need and this cluster lacks. That is known without the leader.
    fn add_lacks(&mut self, state: &ClusterState, group: &Group) {
        let mut lacks = state.members_of(group).into_iter().map(|index| (&index.name, Lacks::of(state, index, "")));
        if let Some((index, lacks)) = lacks.find(|(_, lacks)| *lacks != Lacks::default()) {
            self.add("definitions", format!("[{index}] needs what this cluster lacks: {}", serde_json::json!(lacks)));
        }
    }
}

/// Lists the first of `count` names. Those that the caller may not see are only counted.
fn named(shown: &[String], count: usize) -> String {
    let first: Vec<String> = shown.iter().take(NAMED_MAX).map(|name| format!("[{name}]")).collect();
    with_rest(first.join(", "), count - first.len())
}

fn with_rest(first: String, rest: usize) -> String {
    match rest {
        0 => first,
        _ if first.is_empty() => format!("{rest} that this user may not see"),
        _ => format!("{first} and {rest} more"),
    }
}
