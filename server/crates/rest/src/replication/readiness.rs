//! `_readiness`: what would be missing if the leader were lost now.

use crate::framework::routes::Route;
use crate::framework::typed::{Json, Named, Nullable, response};
use crate::{App, Call};
use http::Method;
use std::collections::BTreeMap;
use tandem_common::units::iso_time;
use tandem_common::wording::plain;
use tandem_common::{Action, Result};
use tandem_failover::readiness::trials::{FailedTrial, Trials};
use tandem_failover::readiness::{self, Differences, Findings, GroupReadiness, LAG_MAX, LeaderReadiness, Problem, StandbyReadiness};
use tandem_security::access;
use tandem_state::last_readiness::LastReadiness;

const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::typed(&[Method::GET], "/_plugins/_replication/_readiness", STATUS, &[&["max_lag", "include_standbys"]], of_cluster),
        Route::typed(&[Method::GET], "/_plugins/_replication/_group/{name}/_readiness", STATUS, &[&["max_lag"]], of_group),
    ]
}

async fn of_cluster(app: App, call: Call) -> Result<Json<ReadinessJson>> {
    let leaders = readiness::of_cluster(&app.services, &call.context, call.params.time("max_lag")?.unwrap_or(LAG_MAX)).await;
    let standbys = match call.params.bool("include_standbys", false)? {
        true => Some(readiness::of_standbys(&app.services, &call.context).await.into_iter().map(StandbyReadinessJson::of).collect()),
        false => None,
    };
    let leader = |leader: &LeaderReadiness| LeaderReadinessJson {
        findings: FindingsJson { ready: leader.is_ready(), ..FindingsJson::of(&leader.findings) },
        not_covered: leader.not_covered.clone(),
        groups: leader.groups.iter().map(|group| GroupReadinessJson::of(&app, &call, group)).collect(),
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
    let group = readiness::of_group(&app.services, &call.context, call.value("name"), lag_max).await?;
    Json::ok(&GroupReadinessJson::of(&app, &call, &group))
}

/// What would be missing if any of the leaders of this cluster were lost now.
#[response]
struct ReadinessJson {
    ready: bool,
    leaders: Vec<LeaderReadinessJson>,
    retired: Vec<RetiredNameJson>,
    /// With `include_standbys`: what the followers of the groups that this cluster leads say. It does not count in `ready`.
    standbys: Option<Vec<StandbyReadinessJson>>,
}

/// What the follower of a group says to its leader.
#[response]
struct StandbyReadinessJson {
    group: String,
    cluster_name: String,
    ready: bool,
    /// Why it could not be asked.
    not_asked: Option<String>,
    problems: Vec<ProblemJson>,
    only_in_standby: Vec<String>,
}

impl StandbyReadinessJson {
    fn of(StandbyReadiness { group, cluster_name, error, problems, only_in_standby }: StandbyReadiness) -> Self {
        let (ready, not_asked) = (error.is_none() && problems.is_empty(), error.as_deref().map(plain));
        Self { group, cluster_name, ready, not_asked, problems: in_plain_words(&problems), only_in_standby }
    }
}

#[response]
struct LeaderReadinessJson {
    #[serde(flatten)]
    findings: FindingsJson,
    not_covered: Vec<String>,
    groups: Vec<GroupReadinessJson>,
}

#[response]
struct FindingsJson {
    leader_alias: String,
    cluster_name: String,
    reachable: bool,
    /// If the leader does not answer: what was found when it last did.
    last_known: Option<LastKnownJson>,
    /// What a promotion now would be without, in sentences.
    will_be_missing: Vec<String>,
    /// The one of them that says that writes since the last contact may be missing.
    late_writes: Option<String>,
    ready: bool,
    problems: Vec<ProblemJson>,
    lag: ReadinessLagJson,
    not_followed: BTreeMap<String, String>,
    /// The differences by kind; `null` if the definitions could not be compared.
    definitions: Nullable<Named<DifferencesJson>>,
    /// Absent if the trials have no result yet, and for a leader without followers outside groups.
    trials: Option<TrialsJson>,
}

/// The last result of the trials.
#[response]
struct TrialsJson {
    tried_at: String,
    age_seconds: f64,
    count: usize,
    /// Whether the leader has run all that it had to.
    compared: bool,
    /// The first 100 that fail here and not on the leader.
    failed: Vec<FailedTrialJson>,
}

#[response]
struct FailedTrialJson {
    trial: &'static str,
    subject: String,
    reason: String,
}

impl TrialsJson {
    fn of(trials: &Trials) -> Self {
        const LISTED_MAX: usize = 100;
        let failed =
            |one: &FailedTrial| FailedTrialJson { trial: one.kind.name(), subject: one.subject.clone(), reason: plain(&one.reason) };
        Self {
            tried_at: iso_time(trials.tried_at_millis),
            age_seconds: trials.age.as_secs_f64(),
            count: trials.count,
            compared: trials.is_compared,
            failed: trials.failed.iter().take(LISTED_MAX).map(failed).collect(),
        }
    }
}

#[response]
struct LastKnownJson {
    at: String,
    ready: bool,
    problems: Vec<ProblemJson>,
    lag: ReadinessLagJson,
    not_covered: Vec<String>,
    not_followed: BTreeMap<String, String>,
}

impl LastKnownJson {
    fn of(kept: &LastReadiness) -> Self {
        Self {
            at: iso_time(kept.at_millis),
            ready: kept.problems.is_empty(),
            problems: problems_of(kept),
            lag: ReadinessLagJson { operations: kept.lag_operations, seconds: kept.lag_millis as f64 / 1e3 },
            not_covered: kept.not_covered.clone(),
            not_followed: kept.not_followed.iter().map(|(index, why)| (index.clone(), plain(why))).collect(),
        }
    }
}

pub(super) fn problems_of(kept: &LastReadiness) -> Vec<ProblemJson> {
    in_plain_words(&kept.problems)
}

fn in_plain_words(problems: &[(String, String)]) -> Vec<ProblemJson> {
    problems.iter().map(|(kind, reason)| ProblemJson { kind: kind.clone(), reason: plain(reason) }).collect()
}

#[response]
pub(super) struct ProblemJson {
    kind: String,
    reason: String,
}

#[response]
struct ReadinessLagJson {
    operations: i64,
    seconds: f64,
}

impl FindingsJson {
    fn of(findings: &Findings) -> Self {
        // The other kinds keep the reasons that earlier releases gave.
        let problem = |Problem { kind, reason }: &Problem| ProblemJson {
            kind: (*kind).to_owned(),
            reason: if matches!(*kind, "rejoin" | "trial") { plain(reason) } else { reason.clone() },
        };
        let of_kind = |(kind, differences): (String, Differences)| (kind, DifferencesJson::of(differences));
        Self {
            leader_alias: findings.leader_alias.clone(),
            cluster_name: findings.cluster_name.clone(),
            reachable: findings.is_reachable,
            last_known: findings.last_known.as_ref().map(LastKnownJson::of),
            will_be_missing: findings.will_be_missing.clone(),
            late_writes: findings.late_writes.clone(),
            ready: findings.problems.is_empty(),
            problems: findings.problems.iter().map(problem).collect(),
            lag: ReadinessLagJson { operations: findings.lag.operations, seconds: findings.lag.seconds },
            not_followed: findings.not_followed.clone(),
            definitions: findings.definitions.clone().map(|kinds| kinds.into_iter().map(of_kind).collect()),
            trials: findings.trials.as_ref().map(TrialsJson::of),
        }
    }
}

#[response]
struct DifferencesJson {
    missing: Vec<String>,
    different: Vec<String>,
    extra: Vec<String>,
    /// How many more are missing or different, whose names the caller may not see.
    withheld: Option<usize>,
}

impl DifferencesJson {
    fn of(Differences { missing, different, extra, withheld }: Differences) -> Self {
        Self { missing, different, extra, withheld: (withheld > 0).then_some(withheld) }
    }
}

/// What would be missing if the leader of a group were lost now.
#[response]
struct GroupReadinessJson {
    #[serde(flatten)]
    findings: FindingsJson,
    group: String,
    synchronous: Option<String>,
    takeover: TakeoverJson,
    /// The indices of a standby that its leader does not have.
    only_in_standby: Vec<String>,
    retired: Vec<RetiredNameJson>,
}

#[response]
struct TakeoverJson {
    automatic: bool,
    would_happen: bool,
    reason: String,
}

impl GroupReadinessJson {
    fn of(app: &App, call: &Call, group: &GroupReadiness) -> Self {
        let takeover = &group.takeover;
        Self {
            findings: FindingsJson::of(&group.findings),
            group: group.name.clone(),
            synchronous: group.synchronous.clone(),
            takeover: TakeoverJson {
                automatic: takeover.is_automatic,
                would_happen: takeover.would_happen,
                reason: takeover.reason.clone(),
            },
            only_in_standby: group.only_in_standby.clone(),
            retired: retired(app, call, Some(&group.name)),
        }
    }
}

#[response]
struct RetiredNameJson {
    id: String,
    index: String,
    group: String,
}

/// Lists the retired indices that the caller may see, of one group or of all.
fn retired(app: &App, call: &Call, group: Option<&str>) -> Vec<RetiredNameJson> {
    let state = app.services.cluster.state();
    let shown = state.retired_indices().filter(|(_, retired)| {
        group.is_none_or(|group| retired.group == group)
            && access::allows_index(&app.services.access, &call.context, &[STATUS.0], &retired.index)
    });
    shown.map(|(id, retired)| RetiredNameJson { id: id.to_string(), index: retired.index.clone(), group: retired.group.clone() }).collect()
}
