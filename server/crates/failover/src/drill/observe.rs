//! Gathers the report of an open branch: what the loss of the leader would cost, and which requests the branch has had.

use super::ACTION;
use crate::observe::readiness::trials::Trials;
use crate::observe::readiness::{self, LAG_MAX};
use std::time::Duration;
use tandem_action::monitor::stats::{self, IndexStats};
use tandem_common::env::clock;
use tandem_common::{Context, wording};
use tandem_following::CcrServices;
use tandem_state::rehearsals::{Activity, Assessment, Observed, Phase, Rehearsal, TrialResult};
use tandem_state::resolve::{IndexNames, IndicesOptions};

/// How long the readiness may take. Without it, the report says that it is not known.
const READINESS_LIMIT: Duration = Duration::from_secs(15);

/// Returns what the record of a rehearsal has, brought up to date. The readiness is taken once.
#[tandem_common::boxed]
pub(super) async fn observe(services: &CcrServices, rehearsal: &Rehearsal) -> Observed {
    let mut observed = rehearsal.observed.clone();
    let context = Context::background(ACTION);
    if rehearsal.phase != Phase::Open {
        return observed;
    }

    if observed.assessment.is_none() && services.cluster.state().followed_group(&rehearsal.group).is_ok() {
        observed.assessment = clock::timeout(READINESS_LIMIT, assess(services, &context, &rehearsal.group)).await.flatten();
    }

    let names: Vec<String> = services.cluster.state().branch_of(rehearsal).map(|index| index.name.clone()).collect();
    // No names would stand for all indices.
    if !names.is_empty() {
        let names = IndexNames { names, options: IndicesOptions { ignore_unavailable: true, ..IndicesOptions::default() } };
        if let Ok((_, indices)) = stats::execute(services, &context, names, false, false).await {
            observed.count(indices.iter().map(activity).collect());
        }
    }
    observed
}

#[tandem_common::boxed]
async fn assess(services: &CcrServices, context: &Context, name: &str) -> Option<Assessment> {
    let leaders = readiness::of_cluster(services, context, LAG_MAX).await;
    let (leader, group) = leaders.iter().find_map(|leader| Some((leader, leader.groups.iter().find(|group| group.name == name)?)))?;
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
        trials: findings.trials.as_ref().map(trial_result),
    };
    // What the leader has outside the group would be lost as well.
    let others = leader.findings.problems.iter().filter(|problem| !findings.problems.contains(problem));
    findings
        .problems
        .iter()
        .chain(others)
        .for_each(|problem| assessment.add(problem.kind.readiness_word(), &wording::plain(&problem.reason)));
    Some(assessment)
}

fn trial_result(trials: &Trials) -> TrialResult {
    let mut result =
        TrialResult { at_millis: trials.tried_at_millis, count: trials.count, is_compared: trials.is_compared, failed: Vec::new() };
    trials.failed.iter().for_each(|failed| result.add(failed.kind.name(), &failed.subject, &wording::plain(&failed.reason)));
    result
}

fn activity(index: &IndexStats) -> (String, Activity) {
    let all = stats::sum_of(&index.copies).unwrap_or_default();
    let primaries = stats::sum_of(index.copies.iter().filter(|copy| copy.primary)).unwrap_or_default();
    let activity = Activity {
        writes: primaries.indexing.count + primaries.delete.count,
        refused_writes: primaries.rejected_documents,
        gets: all.get.count,
        shard_searches: all.query.count,
    };
    (index.index.clone(), activity)
}
