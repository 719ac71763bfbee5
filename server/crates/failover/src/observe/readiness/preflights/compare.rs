//! Runs the preflight checks of one plan here, and has the leader run those that fail. So a group
//! whose preflight checks pass costs its leader nothing.

use super::archive::{self, Leader};
use super::plan::Plan;
use super::{FailedPreflight, Preflights};
use crate::observe::readiness::{ACTION, members};
use crate::peers::calls::{GetNeeds, RunPreflights, call};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_action::preflights::{self, Failing, Failures, Kind, NODE_LIMIT, Preflight};
use tandem_common::{Context, Result};
use tandem_following::{CcrServices, lineage};
use tandem_state::groups::Peer;

/// The timeout for finding out which cluster the leader is, and of which release.
const GREETING_LIMIT: Duration = Duration::from_secs(5);
/// The timeout of a call that the leader's nodes work on.
const WORK_LIMIT: Duration = NODE_LIMIT.saturating_add(GREETING_LIMIT);
/// How many preflight checks one call names. With the longest names and ids, that stays below the
/// largest call.
const CALL_PREFLIGHTS_MAX: usize = 1_000;

/// What a leader has last said. It is kept while the leader is away, so that its own failures do
/// not turn into this cluster's.
#[derive(Clone, Default)]
pub(super) struct Heard {
    /// The preflight checks that only the leader knows of.
    needs: BTreeSet<Preflight>,
    /// Its outcomes of the preflight checks that failed here, under their names here.
    outcomes: BTreeMap<Preflight, Failing>,
}

/// Returns the result of a plan, without its times, and what the leader has said by now.
#[tandem_common::boxed]
pub(super) async fn run(
    services: &CcrServices,
    mut plan: Plan,
    mut heard: Heard,
) -> (Preflights, Heard) {
    // `Ok(false)` if the leader cannot run preflight checks.
    let mut asked = if plan.is_standby {
        ask_needs(services, &plan, &mut heard).await
    } else {
        Ok(true)
    };
    plan.preflights.extend(
        heard
            .needs
            .iter()
            .map(|preflight| (preflight.clone(), preflight.subject.clone())),
    );
    let all: Vec<Preflight> = plan.preflights.keys().cloned().collect();
    let context = Context::background(ACTION);
    let failures = match preflights::run(services, &context, &all).await {
        Ok(failures) => failures,
        Err(error) => {
            return (
                Preflights {
                    own_error: Some(error.to_string()),
                    ..Preflights::default()
                },
                heard,
            );
        }
    };
    let compared: Vec<&Preflight> = failures
        .keys()
        .filter(|preflight| preflight.kind.is_compared())
        .collect();
    if !compared.is_empty() && matches!(asked, Ok(true)) {
        asked = ask_outcomes(services, &plan, &compared, &mut heard).await;
    }
    let leader = if asked.is_ok() {
        Leader::Answers
    } else {
        Leader::IsAway
    };
    let archive_problem = if plan.is_standby {
        archive::run(services, leader).await
    } else {
        None
    };
    let result = Preflights {
        archive_problem,
        count: all.len(),
        is_compared: matches!(asked, Ok(true))
            && compared
                .iter()
                .all(|preflight| heard.outcomes.contains_key(*preflight)),
        failed: counted(&failures, &heard.outcomes),
        leader_error: asked.err().map(|error| error.to_string()),
        ..Preflights::default()
    };
    (result, heard)
}

/// Returns the leader if it can run preflight checks. Forgets what it has said otherwise.
async fn greet(services: &CcrServices, plan: &Plan, heard: &mut Heard) -> Result<Option<Peer>> {
    let context = Context::background(ACTION);
    let (peer, listed) =
        members::list(services, &context, &plan.scope.alias, None, GREETING_LIMIT).await?;
    if lineage::has_position(&listed.position) {
        return Ok(Some(peer));
    }
    *heard = Heard::default();
    Ok(None)
}

#[tandem_common::boxed]
async fn ask_needs(services: &CcrServices, plan: &Plan, heard: &mut Heard) -> Result<bool> {
    let Some(peer) = greet(services, plan, heard).await? else {
        return Ok(false);
    };
    heard.needs = call(
        services,
        (&plan.scope.alias, &peer),
        GetNeeds(plan.role.clone()),
        WORK_LIMIT,
    )
    .await?;
    Ok(true)
}

#[tandem_common::boxed]
async fn ask_outcomes(
    services: &CcrServices,
    plan: &Plan,
    failed: &[&Preflight],
    heard: &mut Heard,
) -> Result<bool> {
    let Some(peer) = greet(services, plan, heard).await? else {
        return Ok(false);
    };
    let mut outcomes = BTreeMap::new();
    for part in failed.chunks(CALL_PREFLIGHTS_MAX) {
        let request = RunPreflights(
            plan.role.clone(),
            part.iter()
                .map(|preflight| as_on_leader(plan, preflight))
                .collect(),
        );
        let there = call(services, (&plan.scope.alias, &peer), request, WORK_LIMIT).await?;
        outcomes.extend(
            part.iter()
                .zip(there)
                .filter_map(|(preflight, failing)| Some((Preflight::clone(preflight), failing?))),
        );
    }
    heard.outcomes = outcomes;
    Ok(true)
}

fn as_on_leader(plan: &Plan, preflight: &Preflight) -> Preflight {
    Preflight {
        subject: plan
            .preflights
            .get(&Preflight::of(preflight.kind, &preflight.subject))
            .unwrap_or(&preflight.subject)
            .clone(),
        ..preflight.clone()
    }
}

/// Returns the failures that the leader does not have to the same extent. A failure on some of its
/// nodes does not excuse one on all. Pure.
fn counted(here: &Failures, there: &BTreeMap<Preflight, Failing>) -> Vec<FailedPreflight> {
    let mut failed: Vec<FailedPreflight> = Vec::new();
    for (preflight, (failing, reason)) in here {
        let counts = there
            .get(preflight)
            .map_or(!preflight.kind.needs_comparison(), |on_leader| {
                on_leader < failing
            });
        let is_implied = match preflight.kind {
            Kind::Snapshots => {
                here.contains_key(&Preflight::of(Kind::Repository, &preflight.subject))
            }
            Kind::RemoteSearch => failed
                .iter()
                .any(|one| one.kind == Kind::Connection && one.subject == preflight.subject),
            _ => false,
        };
        if counts && !is_implied {
            failed.push(FailedPreflight {
                kind: preflight.kind,
                subject: preflight.subject.clone(),
                reason: reason.clone(),
            });
        }
    }
    failed
}

#[cfg(test)]
mod tests {
    use super::*;
    use Failing::{Everywhere, Nowhere, Somewhere};

    #[test]
    fn a_failure_counts_unless_the_leader_has_it_too() {
        for (kind, here, there, counts) in [
            (Kind::GeoipDatabase, Somewhere, Some(Nowhere), true),
            (Kind::GeoipDatabase, Everywhere, Some(Somewhere), true),
            (Kind::GeoipDatabase, Somewhere, Some(Somewhere), false),
            (Kind::GeoipDatabase, Everywhere, Some(Everywhere), false),
            (Kind::GeoipDatabase, Everywhere, None, true),
            (Kind::Pipeline, Everywhere, Some(Nowhere), true),
            (Kind::Pipeline, Everywhere, None, false),
        ] {
            let failures = Failures::from([(Preflight::of(kind, "a"), (here, String::new()))]);
            let outcomes: BTreeMap<Preflight, Failing> = there
                .map(|failing| (Preflight::of(kind, "a"), failing))
                .into_iter()
                .collect();
            assert_eq!(
                counted(&failures, &outcomes).len(),
                usize::from(counts),
                "{kind:?}: {here:?}, {there:?}"
            );
        }
    }
}
