//! `_readiness`: what would be missing if the leader were lost now.

use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::{App, Call};
use http::Method;
use tandem_api::problem::ProblemKind;
use tandem_api::replication::{
    DifferencesJson, FailedPreflightJson, FindingsJson, GroupReadinessJson, LastKnownJson,
    LeaderReadinessJson, PreflightsJson, ProblemJson, ReadinessJson, ReadinessLagJson,
    RetiredNameJson, StandbyReadinessJson, TakeoverJson,
};
use tandem_common::units::iso_time;
use tandem_common::wording::plain;
use tandem_common::{Action, Result};
use tandem_failover::observe::readiness::preflights::{FailedPreflight, Preflights};
use tandem_failover::observe::readiness::{
    self, Differences, Findings, GroupReadiness, LAG_MAX, LeaderReadiness, Problem,
    StandbyReadiness,
};
use tandem_security::access;
use tandem_state::last_readiness::LastReadiness;

const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_readiness",
            STATUS,
            &[&["max_lag", "include_standbys"]],
            of_cluster,
        ),
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_group/{name}/_readiness",
            STATUS,
            &[&["max_lag"]],
            of_group,
        ),
    ]
}

async fn of_cluster(app: App, call: Call) -> Result<Json<ReadinessJson>> {
    let leaders = readiness::of_cluster(
        &app.services,
        &call.context,
        call.params.time("max_lag")?.unwrap_or(LAG_MAX),
    )
    .await;
    let standbys = if call.params.bool("include_standbys", false)? {
        let standbys = readiness::of_standbys(&app.services, &call.context).await;
        Some(standbys.into_iter().map(standby_readiness_json).collect())
    } else {
        None
    };

    let leader = |leader: &LeaderReadiness| LeaderReadinessJson {
        findings: FindingsJson {
            ready: leader.is_ready(),
            ..findings_json(&leader.findings)
        },
        not_covered: leader.not_covered.clone(),
        groups: leader
            .groups
            .iter()
            .map(|group| group_readiness_json(&app, &call, group))
            .collect(),
    };

    Json::ok(&ReadinessJson {
        ready: !leaders.is_empty() && leaders.iter().all(LeaderReadiness::is_ready),
        leaders: leaders.iter().map(leader).collect(),
        retired: retired(&app, &call, None),
        standbys,
    })
}

async fn of_group(app: App, call: Call) -> Result<Json<GroupReadinessJson>> {
    let lag_max = call.params.time("max_lag")?.unwrap_or(LAG_MAX);
    let group =
        readiness::of_group(&app.services, &call.context, call.value("name"), lag_max).await?;
    Json::ok(&group_readiness_json(&app, &call, &group))
}

fn standby_readiness_json(
    StandbyReadiness {
        group,
        cluster_name,
        error,
        problems,
        only_in_standby,
    }: StandbyReadiness,
) -> StandbyReadinessJson {
    let ready = error.is_none() && problems.is_empty();
    let not_asked = error.as_deref().map(plain);

    StandbyReadinessJson {
        group,
        cluster_name,
        ready,
        not_asked,
        problems: in_plain_words(&problems),
        only_in_standby,
    }
}

fn preflights_json(preflights: &Preflights) -> PreflightsJson {
    const LISTED_MAX: usize = 100;

    let failed = |failed: &FailedPreflight| FailedPreflightJson {
        preflight: failed.kind.name().to_owned(),
        subject: failed.subject.clone(),
        reason: plain(&failed.reason),
    };

    PreflightsJson {
        tried_at: iso_time(preflights.tried_at_millis),
        age_seconds: preflights.age.as_secs_f64(),
        count: preflights.count,
        compared: preflights.is_compared,
        failed: preflights
            .failed
            .iter()
            .take(LISTED_MAX)
            .map(failed)
            .collect(),
    }
}

fn last_known_json(last_known: &LastReadiness) -> LastKnownJson {
    let lag = ReadinessLagJson {
        operations: last_known.lag_operations,
        seconds: last_known.lag_millis as f64 / 1e3,
    };
    let not_followed = last_known
        .not_followed
        .iter()
        .map(|(index, reason)| (index.clone(), plain(reason)))
        .collect();

    LastKnownJson {
        at: iso_time(last_known.at_millis),
        ready: last_known.problems.is_empty(),
        problems: problems_of(last_known),
        lag,
        not_covered: last_known.not_covered.clone(),
        not_followed,
    }
}

pub(crate) fn problems_of(last_known: &LastReadiness) -> Vec<ProblemJson> {
    in_plain_words(&last_known.problems)
}

fn in_plain_words(problems: &[(String, String)]) -> Vec<ProblemJson> {
    problems
        .iter()
        .map(|(kind, reason)| ProblemJson {
            kind: kind.clone(),
            reason: plain(reason),
        })
        .collect()
}

fn findings_json(findings: &Findings) -> FindingsJson {
    // The other kinds keep their reasons word for word, because scripts may match on them.
    let problem = |Problem { kind, reason, .. }: &Problem| ProblemJson {
        kind: kind.readiness_word().to_owned(),
        reason: if matches!(
            kind,
            ProblemKind::RejoinBlocked
                | ProblemKind::PreflightFailed
                | ProblemKind::PreflightMissing
        ) {
            plain(reason)
        } else {
            reason.clone()
        },
    };

    let of_kind =
        |(kind, differences): (String, Differences)| (kind, differences_json(differences));
    FindingsJson {
        leader_alias: findings.leader_alias.clone(),
        cluster_name: findings.cluster_name.clone(),
        reachable: findings.is_reachable,
        last_known: findings.last_known.as_ref().map(last_known_json),
        will_be_missing: findings.will_be_missing.clone(),
        late_writes: findings.late_writes.clone(),
        ready: findings.is_ready(),
        problems: findings.problems.iter().map(problem).collect(),
        lag: ReadinessLagJson {
            operations: findings.lag.operations,
            seconds: findings.lag.seconds,
        },
        not_followed: findings.not_followed.clone(),
        definitions: findings
            .definitions
            .clone()
            .map(|kinds| kinds.into_iter().map(of_kind).collect()),
        preflights: findings.preflights.as_ref().map(preflights_json),
    }
}

fn differences_json(
    Differences {
        missing,
        different,
        extra,
        withheld,
        ..
    }: Differences,
) -> DifferencesJson {
    DifferencesJson {
        missing,
        different,
        extra,
        withheld: (withheld > 0).then_some(withheld),
    }
}

fn group_readiness_json(app: &App, call: &Call, group: &GroupReadiness) -> GroupReadinessJson {
    let takeover = &group.takeover;

    GroupReadinessJson {
        findings: findings_json(&group.findings),
        group: group.name.clone(),
        synchronous: group.synchronous.clone(),
        takeover: TakeoverJson {
            automatic: takeover.is_automatic,
            would_happen: takeover.would_happen,
            reason: takeover.reason.clone(),
        },
        only_in_standby: group.only_in_standby.clone(),
        retired: retired(app, call, Some(&group.name)),
        data_loss: Some(group.data_loss.clone()),
    }
}

/// Lists the retired indices that the caller may see, of one group or of all.
fn retired(app: &App, call: &Call, group: Option<&str>) -> Vec<RetiredNameJson> {
    let state = app.services.cluster.state();
    let shown = state.retired_indices().filter(|(_, retired)| {
        group.is_none_or(|group| retired.group == group)
            && access::allows_index(
                &app.services.access,
                &call.context,
                &[STATUS.0],
                &retired.index,
            )
    });

    shown
        .map(|(id, retired)| RetiredNameJson {
            id: id.to_string(),
            index: retired.index.clone(),
            group: retired.group.clone(),
        })
        .collect()
}
