//! What would be missing if a leader were lost now. The follower answers, by comparing itself with
//! what its leader says at that moment.
//!
//! This module only asks. The assessment decides.

mod digests;
mod kept;
mod last_seen;
mod left_out;
mod members;
mod missing;
mod observe;
pub mod preflights;
mod standby;

pub(crate) use kept::{poll_interval, start_keeping};
pub(crate) use last_seen::until_scraped;
pub use last_seen::{remotes_as_last_seen, start};
pub(crate) use left_out::staying_behind;
pub(crate) use members::{list_leader, refuse_halted, refuse_halted_index, refuse_lost_history};
pub use missing::missing_after_promotion;
pub(crate) use missing::{missing_after_switchover, withhold};
pub(crate) use observe::{Source, observe_for_poll, observe_now, observe_peer, streams};
pub(crate) use standby::answer_leader;
pub use standby::{StandbyReadiness, of_standbys};
pub use tandem_protection::findings::{Findings, Problem};
pub use tandem_protection::observations::{Differences, LAG_MAX};

use crate::forwarding::consents::missing_for_forwarding;
use crate::{election, group};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_api::protection::DataLoss;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Result};
use tandem_following::follower::listing;
use tandem_following::{CcrServices, lineage, roles, stats};
use tandem_protection::coverage::{self, groups_from};
use tandem_protection::observations::{Observations, Observed, Survey};
use tandem_protection::{assess, findings};
use tandem_security::access;
use tandem_state::groups::Group;
use tandem_state::{ClusterState, UseRoles};

const ACTION: Action = Action("internal:replication/readiness");
/// The timeout of a call to the leader. A client waits for it, so it is short.
const ASK_LIMIT: Duration = Duration::from_secs(2);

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
    pub takeover: election::Takeover,
    /// The acknowledged writes that would be lost.
    pub data_loss: DataLoss,
    /// For a standby whose leader answers: the indices that exist only here. They are no problem of
    /// a takeover.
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
        self.findings.is_ready() && self.groups.iter().all(|group| group.findings.is_ready())
    }
}

/// Returns the readiness of a followed group.
///
/// # Errors
/// The group is unknown or led here, or the caller lacks the permission on its pattern.
#[tandem_common::boxed]
pub async fn of_group(
    services: &CcrServices,
    context: &Context,
    name: &str,
    lag_max: Duration,
) -> Result<GroupReadiness> {
    let state = services.cluster.state();
    let (group, _) = group::get(services, context, name)?;
    state.followed_group(name)?;
    let checked = assess_group(
        services,
        context,
        &group,
        observe_now(services, context, &group).await,
        lag_max,
    );
    Ok(kept::complete_group(services, context, lag_max, checked).await)
}

/// Returns the readiness for each cluster that this one follows, as far as the caller may see its
/// indices.
#[tandem_common::boxed]
pub async fn of_cluster(
    services: &CcrServices,
    context: &Context,
    lag_max: Duration,
) -> Vec<LeaderReadiness> {
    kept::complete_leaders(
        services,
        context,
        lag_max,
        check_leaders(services, context, lag_max, Source::Leader(clock::now())).await,
    )
    .await
}

/// As [`of_cluster`], from what the shards and the task behind [`remotes_as_last_seen`] last heard.
/// It calls no leader.
#[tandem_common::boxed]
pub async fn of_cluster_as_last_heard(
    services: &CcrServices,
    context: &Context,
) -> Vec<LeaderReadiness> {
    let stats = stats::stats_by_follower(services, context).await;
    check_leaders(services, context, LAG_MAX, Source::LastHeard(&stats)).await
}

#[tandem_common::boxed]
async fn check_leaders(
    services: &CcrServices,
    context: &Context,
    lag_max: Duration,
    source: Source<'_>,
) -> Vec<LeaderReadiness> {
    let state = services.cluster.state();
    let asked = leaders_of(&state)
        .into_iter()
        .map(|(alias, roles)| check_leader(services, context, alias, roles, lag_max, source));
    tandem_common::join_all(asked).await
}

/// Returns the aliases of the clusters that are followed, each with the roles to ask it with.
fn leaders_of(state: &ClusterState) -> BTreeMap<&String, Option<&UseRoles>> {
    // A rule's roles come last, so that they are preferred: they reach further than those of one
    // index.
    let of_entries = state
        .replications
        .values()
        .map(|entry| (&entry.leader_alias, entry.roles.as_ref()));
    let rules = state
        .all_follow_rules()
        .map(|(_, rule)| rule)
        .filter(|rule| !rule.paused || !state.follow_rules.contains_key(&rule.key()));
    of_entries
        .chain(rules.map(|rule| (&rule.leader_alias, rule.roles.as_ref())))
        .collect()
}

#[tandem_common::boxed]
async fn survey(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    use_roles: Option<&UseRoles>,
) -> Result<Survey> {
    // The connection's own permissions show more of what no follower covers than the role of one
    // follower does.
    let (peer, listed) = members::list(
        services,
        &Context::background(context.action),
        alias,
        None,
        ASK_LIMIT,
    )
    .await?;
    let state = services.cluster.state();
    let role = roles::leader_role(use_roles);
    let mut differences = digests::compare(services, (alias, &peer), &role).await;
    if !access::is_unlimited(&services.access, context) {
        differences.iter_mut().for_each(digests::withhold_security);
    }
    let followed = groups_from(&state, alias);
    let (outcomes, reconnects) = tokio::join!(
        tandem_common::join_all(
            followed
                .iter()
                .map(|group| election::check_rejoin(services, group, ASK_LIMIT))
        ),
        tandem_common::join_all(
            followed
                .iter()
                .map(|group| election::check_reconnects(services, group))
        ),
    );
    let reconnect_failures = followed
        .iter()
        .map(|group| group.name.clone())
        .zip(reconnects)
        .collect();
    let rejoin_blockers = followed
        .iter()
        .zip(outcomes)
        .filter_map(|(group, outcome)| Some((group.name.clone(), outcome.err()?)))
        .collect();
    let mut forwarding_blockers = BTreeMap::new();
    for group in &followed {
        forwarding_blockers.insert(
            group.name.clone(),
            missing_for_forwarding(services, group, ASK_LIMIT).await,
        );
    }
    let refuses_rule = refuses_rule(services, &state, alias).await;
    Ok(Survey {
        peer,
        indices: listed.indices,
        differences,
        rejoin_blockers,
        forwarding_blockers,
        reconnect_failures,
        refuses_rule,
    })
}

/// Lists the leader's indices as each running rule does, and returns whether the leader turns out
/// to be put back.
#[tandem_common::boxed]
async fn refuses_rule(services: &CcrServices, state: &ClusterState, alias: &str) -> bool {
    let mut asked = Vec::new();
    for rule in state.follow_rules.values() {
        let position = state.position_of_rule(rule);
        if rule.leader_alias == alias && !rule.paused && position.is_some() {
            asked.push(clock::timeout(
                ASK_LIMIT,
                listing::current(services, alias, rule.roles.as_ref(), position),
            ));
        }
    }
    let answers = tandem_common::join_all(asked).await;
    answers
        .iter()
        .any(|answer| matches!(answer, Some(Err(error)) if lineage::is_mismatch(error)))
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
    let leader = match source {
        Source::Leader(_) | Source::Poll(..) => {
            Observed::just_now(survey(services, context, alias, use_roles).await)
        }
        Source::LastHeard(_) => last_seen::last_survey(services, context, alias),
    };
    let state = services.cluster.state();
    let is_shown = roles::shown(services, context);
    let mut seen = Observations {
        leader,
        lag_max,
        is_shown: &is_shown,
        ..Observations::new(clock::wall_millis(), election::lease(services, ""))
    };
    let singles = findings::single_followers(&state, alias);
    if !singles.is_empty() {
        seen.streams = streams(services, &singles, source).await;
        seen.preflight = preflights::last_result(
            services,
            context,
            alias,
            None,
            source,
            seen.leader.evidence().is_ok(),
        )
        .await;
    }
    let (mut findings, not_covered) = findings::outside_groups(&state, alias, &seen);
    let followed = groups_from(&state, alias);
    let asked = followed
        .iter()
        .map(|group| observe::follower(services, context, group, seen.leader.clone(), source));
    let mut groups = Vec::new();
    for (group, seen) in followed.iter().zip(tandem_common::join_all(asked).await) {
        let checked = assess_group(services, context, group, seen, lag_max);
        if is_shown(&group.local_pattern()) {
            groups.push(checked);
        } else if let Some(problem) = checked.findings.problems.first() {
            findings.add(
                problem.kind.clone(),
                "a group that this user may not see is not ready".into(),
            );
        }
    }
    LeaderReadiness {
        findings,
        not_covered,
        groups,
    }
}

fn assess_group(
    services: &CcrServices,
    context: &Context,
    asked: &Group,
    seen: Observations<'_>,
    lag_max: Duration,
) -> GroupReadiness {
    let state = services.cluster.state();
    let group = state.followed_group(&asked.name).map_or(asked, |now| now);
    let seen = Observations {
        lag_max,
        is_shown: &roles::shown(services, context),
        ..seen
    };
    let assessment = assess(&state, group, &seen);
    let only_in_standby = match seen.group_survey(group) {
        Ok(survey) if group.options.standby => {
            coverage::in_standby(&state, group, &survey.indices, seen.is_shown)
        }
        Ok(_) | Err(_) => Vec::new(),
    };
    GroupReadiness {
        name: group.name.clone(),
        findings: assessment.readiness.unwrap_or_default(),
        synchronous: if group.options.synchronous {
            assessment.sync.map(|sync| sync.weakest.state)
        } else {
            None
        },
        takeover: assessment.failover,
        data_loss: assessment.data_loss,
        only_in_standby,
    }
}
