//! Says what will be missing after a promotion or a switchover: from what the leader answers, or
//! else from the last readiness.

use super::{Findings, GroupReadiness, LAG_MAX, LeaderReadiness, of_cluster};
use crate::group::late_writes;
use tandem_api::problem::{ProblemKind, Subject};
use tandem_common::{Context, units, wording};
use tandem_following::{CcrServices, roles};
use tandem_protection::findings::{describe_not_followed, named};
use tandem_security::access;
use tandem_state::groups::Group;
use tandem_state::last_readiness::LastReadiness;

/// Fills in [`Findings::last_known`], [`Findings::late_writes`] and [`Findings::will_be_missing`]
/// of a group.
pub(super) fn add_to_group(services: &CcrServices, context: &Context, found: &mut GroupReadiness) {
    let state = services.cluster.state();
    let late_writes = match state.groups.get(&found.name) {
        Some(group) if !found.takeover.is_in_sync => Some(late_writes::of_group(&state, group)),
        _ => None,
    };
    add(
        services,
        context,
        &Group::rule_name(&found.name),
        late_writes,
        &mut found.findings,
    );
}

/// As [`add_to_group`], for what a leader has outside groups.
pub(super) fn add_to_leader(services: &CcrServices, context: &Context, findings: &mut Findings) {
    let state = services.cluster.state();
    let alias = findings.leader_alias.clone();
    let has_followers = state.replications.iter().any(|(name, entry)| {
        entry.leader_alias == alias && state.group_of_follower(name).is_none()
    });
    add(
        services,
        context,
        &alias,
        has_followers.then(|| late_writes::outside_groups(&alias)),
        findings,
    );
}

fn add(
    services: &CcrServices,
    context: &Context,
    key: &str,
    late_writes: Option<String>,
    findings: &mut Findings,
) {
    if !findings.is_reachable {
        findings.last_known = services
            .cluster
            .state()
            .last_readiness
            .get(key)
            .map(|kept| LastReadiness::clone(kept));
        findings.late_writes = late_writes;
    }
    if let Some(kept) = &mut findings.last_known
        && !access::is_unlimited(&services.access, context)
    {
        withhold(kept, &roles::shown(services, context));
    }
    findings.will_be_missing = sentences(findings)
        .iter()
        .map(|sentence| wording::plain(sentence))
        .chain(findings.late_writes.clone())
        .collect();
}

/// Returns [`Findings::will_be_missing`] without the late writes. Pure.
fn sentences(findings: &Findings) -> Vec<String> {
    match &findings.last_known {
        Some(kept) => {
            let time = units::iso_time(kept.at_millis);
            let is_missing = |kind: ProblemKind| {
                kind.traits().subject != Subject::Failover && kind != ProblemKind::LateWrites
            };
            kept.problems
                .iter()
                .filter(|(word, _)| is_missing(ProblemKind::parse(word)))
                .map(|(_, reason)| format!("{reason} (as of {time})"))
                .collect()
        }
        None if findings.is_reachable => reasons(findings, &[Subject::Failover]),
        None => vec![format!(
            "it is not known what [{}] has: it does not answer, and no readiness was kept",
            findings.leader_alias
        )],
    }
}

fn reasons(findings: &Findings, except: &[Subject]) -> Vec<String> {
    findings
        .problems
        .iter()
        .filter(|problem| !except.contains(&problem.kind.traits().subject))
        .map(|problem| wording::plain(&problem.reason))
        .collect()
}

/// Takes out what a user with limited permissions may not see. The kept reasons were written for an
/// administrator.
pub(crate) fn withhold(kept: &mut LastReadiness, is_shown: &dyn Fn(&str) -> bool) {
    let not_covered = kept.not_covered.len();
    let not_followed = kept.not_followed.len();
    kept.not_covered.retain(|index| is_shown(index));
    kept.not_followed.retain(|index, _| is_shown(index));
    for (kind, reason) in &mut kept.problems {
        *reason = match ProblemKind::parse(kind) {
            ProblemKind::FollowerLag | ProblemKind::NotInSync | ProblemKind::LateWrites => continue,
            ProblemKind::NotCovered if not_covered > 0 => {
                format!(
                    "indices of the leader had no follower: {}",
                    named(&kept.not_covered, not_covered)
                )
            }
            ProblemKind::NotFollowed if not_followed > 0 => {
                describe_not_followed(&kept.not_followed, not_followed)
            }
            _ => format!(
                "there was a problem of the kind [{kind}], whose reason only an administrator sees"
            ),
        };
    }
}

/// Returns what will be missing of the leader behind `alias` once `group` is promoted, or indices
/// outside groups are.
#[tandem_common::boxed]
pub async fn missing_after_promotion(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    group: Option<&str>,
) -> Vec<String> {
    gather(
        &of_cluster(services, context, LAG_MAX).await,
        alias,
        group,
        |findings| findings.will_be_missing.clone(),
    )
}

/// As [`missing_after_promotion`], for a switchover.
#[tandem_common::boxed]
pub(crate) async fn missing_after_switchover(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    group: Option<&str>,
) -> Vec<String> {
    gather(
        &of_cluster(services, context, LAG_MAX).await,
        alias,
        group,
        |findings| reasons(findings, &[Subject::Failover, Subject::Writes]),
    )
}

/// Returns what `say` says of a group and of its leader, each sentence once. Pure.
fn gather(
    leaders: &[LeaderReadiness],
    alias: &str,
    group: Option<&str>,
    say: fn(&Findings) -> Vec<String>,
) -> Vec<String> {
    let Some(leader) = leaders
        .iter()
        .find(|leader| leader.findings.leader_alias == alias)
    else {
        return Vec::new();
    };
    let group = leader
        .groups
        .iter()
        .find(|found| Some(found.name.as_str()) == group);
    let mut all = group.map(|group| say(&group.findings)).unwrap_or_default();
    for sentence in say(&leader.findings) {
        if !all.contains(&sentence) {
            all.push(sentence);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limited_user_reads_no_name_that_the_user_may_not_see() {
        let problems = [
            ("not_covered", "[mine], [secret]"),
            ("definitions", "users: [secret]"),
            ("rejoin", "[secret]"),
        ];
        let problems = problems
            .map(|(kind, reason)| (kind.to_owned(), reason.to_owned()))
            .to_vec();
        let mut kept = LastReadiness {
            problems,
            not_covered: vec!["mine".into(), "secret".into()],
            ..LastReadiness::default()
        };
        withhold(&mut kept, &|index| index == "mine");
        assert!(!format!("{kept:?}").contains("secret"), "{kept:?}");
        let said = sentences(&Findings {
            last_known: Some(kept),
            ..Findings::default()
        });
        assert!(
            said.len() == 2 && said[0].contains("[mine] and 1 more (as of 1970-"),
            "{said:?}"
        );
    }
}
