//! Gathers the report of an open branch: what the loss of the leader would cost, and which requests
//! the branch has had.

use super::ACTION;
use crate::observe::readiness::preflights::Preflights;
use crate::observe::readiness::{self, LAG_MAX};
use std::time::Duration;
use tandem_action::monitor::stats::{self, IndexStats};
use tandem_common::env::clock;
use tandem_common::{Context, wording};
use tandem_following::CcrServices;
use tandem_state::drills::{Activity, Assessment, Drill, Observed, Phase, PreflightResult};
use tandem_state::resolve::{IndexNames, IndicesOptions};

/// How long the readiness may take. Without it, the report says that it is not known.
const READINESS_LIMIT: Duration = Duration::from_secs(15);

/// Returns what the record of a drill has, brought up to date. The readiness is taken once.
#[tandem_common::boxed]
pub(super) async fn observe(services: &CcrServices, drill: &Drill) -> Observed {
    let mut observed = drill.observed.clone();
    let context = Context::background(ACTION);
    if drill.phase != Phase::Open {
        return observed;
    }

    if observed.assessment.is_none()
        && services
            .cluster
            .state()
            .followed_group(&drill.group)
            .is_ok()
    {
        observed.assessment =
            clock::timeout(READINESS_LIMIT, assess(services, &context, &drill.group))
                .await
                .flatten();
    }

    let names: Vec<String> = services
        .cluster
        .state()
        .branch_of(drill)
        .map(|index| index.name.clone())
        .collect();
    // No names would stand for all indices.
    if !names.is_empty() {
        let names = IndexNames {
            names,
            options: IndicesOptions {
                ignore_unavailable: true,
                ..IndicesOptions::default()
            },
        };
        if let Ok((_, indices)) = stats::execute(services, &context, names, false, false).await {
            observed.count(indices.iter().map(activity).collect());
        }
    }
    observed
}

#[tandem_common::boxed]
async fn assess(services: &CcrServices, context: &Context, name: &str) -> Option<Assessment> {
    let leaders = readiness::of_cluster(services, context, LAG_MAX).await;
    let (leader, group) = leaders.iter().find_map(|leader| {
        Some((
            leader,
            leader.groups.iter().find(|group| group.name == name)?,
        ))
    })?;
    let findings = &group.findings;
    let mut assessment = Assessment {
        at_millis: clock::wall_millis(),
        is_reachable: findings.is_reachable,
        is_lag_known: findings.is_reachable && findings.not_followed.is_empty(),
        lag_operations: findings.lag.operations,
        lag_millis: (findings.lag.seconds * 1000.0) as u64,
        synchronous: group.synchronous.clone(),
        takes_over: group.takeover.would_happen,
        problems: Vec::new(),
        preflights: findings.preflights.as_ref().map(preflight_result),
    };
    // What the leader has outside the group would be lost as well.
    let others = leader
        .findings
        .problems
        .iter()
        .filter(|problem| !findings.problems.contains(problem));
    findings.problems.iter().chain(others).for_each(|problem| {
        assessment.add(
            problem.kind.readiness_word(),
            &wording::plain(&problem.reason),
        )
    });
    Some(assessment)
}

fn preflight_result(preflights: &Preflights) -> PreflightResult {
    let mut result = PreflightResult {
        at_millis: preflights.tried_at_millis,
        count: preflights.count,
        is_compared: preflights.is_compared,
        failed: Vec::new(),
    };
    preflights.failed.iter().for_each(|failed| {
        result.add(
            failed.kind.name(),
            &failed.subject,
            &wording::plain(&failed.reason),
        )
    });
    result
}

fn activity(index: &IndexStats) -> (String, Activity) {
    let all = stats::sum_of(&index.copies).unwrap_or_default();
    let primaries =
        stats::sum_of(index.copies.iter().filter(|copy| copy.primary)).unwrap_or_default();
    let activity = Activity {
        writes: primaries.indexing.count + primaries.delete.count,
        refused_writes: primaries.rejected_documents,
        gets: all.get.count,
        shard_searches: all.query.count,
    };
    (index.index.clone(), activity)
}
