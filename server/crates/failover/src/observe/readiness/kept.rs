//! Keeps the last readiness of each leader and group in the cluster state.
//!
//! The cluster manager looks periodically, and the answers to administrators count as looks too. A
//! look is committed only if it finds something else than the kept one, if that has grown old, or
//! if it turns out to be the last before the leader fell silent.

use super::{
    ACTION, ASK_LIMIT, Findings, GroupReadiness, LAG_MAX, LeaderReadiness, last_seen, leaders_of,
    members, missing,
};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_api::problem::ProblemKind;
use tandem_common::env::clock;
use tandem_common::{Context, log};
use tandem_following::CcrServices;
use tandem_protection::findings::describe_not_followed;
use tandem_security::access;
use tandem_state::command::Command;
use tandem_state::command::promotions::PromotionCommand;
use tandem_state::groups::Group;
use tandem_state::last_readiness::LastReadiness;
use tandem_state::promotions::NAMES_MAX;
use tokio::sync::oneshot;

/// The pause between two looks of the cluster manager, for each follower index: a look costs both
/// clusters in proportion to them.
const PAUSE_PER_FOLLOWER: Duration = Duration::from_millis(20);
const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// The age at which an unchanged readiness is stored again, in milliseconds. It bounds the error of
/// the time if both clusters fail at once.
const RENEWAL_MILLIS: u64 = 60_000;
/// The timeout of a commit.
const COMMIT_LIMIT: Duration = Duration::from_secs(5);

/// What was found about a leader or a group.
struct Look {
    /// The key in the cluster state.
    key: String,
    alias: String,
    /// `None` if the leader has not answered.
    found: Option<LastReadiness>,
}

type Changes = BTreeMap<String, Option<LastReadiness>>;

impl Look {
    fn of(key: String, findings: &Findings, not_covered: &[String]) -> Self {
        let found = findings
            .is_reachable
            .then(|| to_keep(findings, not_covered, clock::wall_millis()));
        Self {
            key,
            alias: findings.leader_alias.clone(),
            found,
        }
    }

    fn of_group(group: &GroupReadiness) -> Self {
        Self::of(Group::rule_name(&group.name), &group.findings, &[])
    }

    fn of_leaders(leaders: &[LeaderReadiness]) -> Vec<Self> {
        let whole = leaders.iter().map(|leader| {
            Self::of(
                leader.findings.leader_alias.clone(),
                &leader.findings,
                &leader.not_covered,
            )
        });
        whole
            .chain(
                leaders
                    .iter()
                    .flat_map(|leader| &leader.groups)
                    .map(Self::of_group),
            )
            .collect()
    }
}

/// Returns findings as they are kept. A follower that is merely cut off has its documents, and
/// counts by its lag: a leader loses its nodes one by one, so the last look often finds some. Pure.
fn to_keep(findings: &Findings, not_covered: &[String], at_millis: i64) -> LastReadiness {
    let mut not_followed = findings.not_followed.clone();
    not_followed.retain(|index, _| !findings.disconnected.contains(index));
    let others = findings
        .problems
        .iter()
        .filter(|problem| problem.kind != ProblemKind::NotFollowed);
    let mut problems: Vec<(String, String)> = others
        .map(|problem| {
            (
                problem.kind.readiness_word().to_owned(),
                problem.reason.clone(),
            )
        })
        .collect();
    if !not_followed.is_empty() {
        problems.push((
            ProblemKind::NotFollowed.readiness_word().to_owned(),
            describe_not_followed(&not_followed, not_followed.len()),
        ));
    }
    LastReadiness {
        at_millis,
        problems,
        lag_operations: findings.lag.operations,
        lag_millis: (findings.lag.seconds * 1e3) as u64,
        not_covered: not_covered.iter().take(NAMES_MAX).cloned().collect(),
        not_followed: not_followed.into_iter().take(NAMES_MAX).collect(),
    }
}

/// Whether both have the same findings. Figures that change with every poll do not count, nor do
/// the reasons that may quote them. Pure.
fn agree(one: &LastReadiness, other: &LastReadiness) -> bool {
    let is_same =
        |((kind, reason), (other_kind, other_reason)): (&(String, String), &(String, String))| {
            let has_stable_reason = matches!(
                ProblemKind::parse(kind),
                ProblemKind::NotCovered | ProblemKind::MetadataDiffers
            );
            kind == other_kind && (reason == other_reason || !has_stable_reason)
        };
    one.problems.len() == other.problems.len()
        && one.problems.iter().zip(&other.problems).all(is_same)
        && one.not_covered == other.not_covered
        && one.not_followed.keys().eq(other.not_followed.keys())
}

/// Whether a look is worth a commit. Pure.
fn is_news(found: &LastReadiness, kept: Option<&LastReadiness>) -> bool {
    kept.is_none_or(|kept| {
        !agree(kept, found) || kept.at_millis.abs_diff(found.at_millis) >= RENEWAL_MILLIS
    })
}

/// Returns the pause between two polls of this many indices.
pub(crate) fn poll_interval(indices: usize) -> Duration {
    PAUSE_PER_FOLLOWER
        .saturating_mul(u32::try_from(indices).unwrap_or(u32::MAX))
        .clamp(PAUSE_MIN, PAUSE_MAX)
}

/// Starts the looks of the cluster manager.
pub(crate) fn start_keeping(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("last-readiness", async move {
        let mut newest = BTreeMap::new();
        loop {
            let followers = services.cluster.state().replications.len();
            clock::sleep(poll_interval(followers)).await;
            if services.cluster.is_manager() {
                look(&services, &mut newest).await;
            }
        }
    });
}

/// `newest` has the last looks that the leaders have answered, by key.
#[tandem_common::boxed]
async fn look(services: &CcrServices, newest: &mut BTreeMap<String, LastReadiness>) {
    let follows = !leaders_of(&services.cluster.state()).is_empty();
    let looks = if follows {
        Look::of_leaders(&last_seen::look_now(services).await)
    } else {
        Vec::new()
    };
    let mut changes = news(services, &looks).await;
    let state = services.cluster.state();
    let keys: BTreeSet<&String> = looks.iter().map(|look| &look.key).collect();
    changes.extend(
        state
            .last_readiness
            .keys()
            .filter(|key| !keys.contains(key))
            .map(|key| (key.clone(), None)),
    );
    newest.retain(|key, _| keys.contains(key));
    for Look { key, found, .. } in &looks {
        let Some(kept) = state.last_readiness.get(key) else {
            continue;
        };
        if let Some(found) = found {
            if agree(kept, found) {
                newest.insert(key.clone(), found.clone());
            }
        } else if let Some(last) = newest
            .get(key)
            .filter(|last| last.at_millis > kept.at_millis && agree(kept, last))
        {
            changes.insert(key.clone(), Some(last.clone()));
        }
    }
    commit(services, changes).await;
}

/// Returns the looks that are worth a commit, if their leaders still answer. One that was lost
/// during the look has spoilt it.
async fn news(services: &CcrServices, looks: &[Look]) -> Changes {
    let state = services.cluster.state();
    let context = Context::background(ACTION);
    let mut changes = Changes::new();
    let mut answers: BTreeMap<&str, bool> = BTreeMap::new();
    for Look { key, alias, found } in looks {
        if !found
            .as_ref()
            .is_some_and(|found| is_news(found, state.last_readiness.get(key).map(|kept| &**kept)))
        {
            continue;
        }
        let answers_still = match answers.get(alias.as_str()).copied() {
            Some(known) => known,
            None => members::list(services, &context, alias, None, ASK_LIMIT)
                .await
                .is_ok(),
        };
        answers.insert(alias, answers_still);
        if answers_still {
            changes.insert(key.clone(), found.clone());
        }
    }
    changes
}

async fn commit(services: &CcrServices, changes: Changes) {
    if changes.is_empty() {
        return;
    }
    let command = Command::Promotion(Box::new(PromotionCommand::KeepReadiness(changes)));
    if let Err(error) = services
        .cluster
        .submit(&Context::background(ACTION).within(COMMIT_LIMIT), command)
        .await
    {
        log::debug!(%error, "the last readiness was not kept");
    }
}

/// Keeps what a request has found, unless its user or its `max_lag` has narrowed that. The request
/// waits for it, but not for long.
async fn offer(services: &CcrServices, context: &Context, lag_max: Duration, looks: Vec<Look>) {
    if lag_max != LAG_MAX || !access::is_unlimited(&services.access, context) {
        return;
    }
    // A task of its own commits, because the budget of a request that reads may unwind it at any
    // point.
    let services = services.clone();
    let (done, is_done) = oneshot::channel::<()>();
    services
        .tasks
        .clone()
        .spawn("offered-readiness", async move {
            commit(&services, Box::pin(news(&services, &looks)).await).await;
            drop(done);
        });
    clock::timeout(ASK_LIMIT, is_done).await;
}

/// Keeps the answer to a request about all leaders, and adds to it what will be missing.
#[tandem_common::boxed]
pub(super) async fn complete_leaders(
    services: &CcrServices,
    context: &Context,
    lag_max: Duration,
    mut leaders: Vec<LeaderReadiness>,
) -> Vec<LeaderReadiness> {
    offer(services, context, lag_max, Look::of_leaders(&leaders)).await;
    for leader in &mut leaders {
        missing::add_to_leader(services, context, &mut leader.findings);
        leader
            .groups
            .iter_mut()
            .for_each(|group| missing::add_to_group(services, context, group));
    }
    leaders
}

/// As [`complete_leaders`], for one group.
#[tandem_common::boxed]
pub(super) async fn complete_group(
    services: &CcrServices,
    context: &Context,
    lag_max: Duration,
    mut group: GroupReadiness,
) -> GroupReadiness {
    offer(services, context, lag_max, vec![Look::of_group(&group)]).await;
    missing::add_to_group(services, context, &mut group);
    group
}

#[cfg(test)]
mod tests {
    use super::*;

    const DISCONNECTED: &str = "does not reach its leader index";

    #[test]
    fn the_lag_is_kept_in_milliseconds() {
        let mut findings = Findings::default();
        findings.lag.seconds = 2.5;
        assert_eq!(to_keep(&findings, &[], 0).lag_millis, 2_500);
    }

    #[test]
    fn a_look_is_committed_for_new_findings_or_after_a_minute_and_not_for_a_figure() {
        let look = |behind: u32, why: &str, not_covered: &[String], at_millis| {
            let mut findings = Findings {
                not_followed: [("a".to_owned(), why.to_owned())].into(),
                ..Findings::default()
            };
            findings
                .disconnected
                .extend((why == DISCONNECTED).then(|| "a".to_owned()));
            findings.add(
                ProblemKind::FollowerLag,
                format!("this cluster is {behind} s behind"),
            );
            findings.add(ProblemKind::NotFollowed, format!("[a] {why}"));
            to_keep(&findings, not_covered, at_millis)
        };
        let kept = look(40, DISCONNECTED, &[], 0);
        assert_eq!((kept.problems.len(), kept.not_followed.len()), (1, 0));
        assert!(is_news(&kept, None));
        assert!(!is_news(&look(45, DISCONNECTED, &[], 5_000), Some(&kept)));
        assert!(is_news(&look(40, DISCONNECTED, &[], 60_000), Some(&kept)));
        assert!(is_news(&look(40, "is paused", &[], 5_000), Some(&kept)));
        assert!(is_news(
            &look(40, DISCONNECTED, &["b".to_owned()], 5_000),
            Some(&kept)
        ));
    }
}
