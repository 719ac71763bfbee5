//! The API of drills: `/_plugins/_replication/_group/{name}/_rehearsal` and
//! `/_plugins/_replication/_rehearsals`.

use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json};
use crate::replication::request::CHANGE;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use tandem_api::problem::ProblemKind;
use tandem_api::replication::{
    BranchActivityJson, BranchJson, DrillFailedPreflightJson, DrillJson, DrillPreflightsJson,
    DrillProblemJson, DrillScheduleJson, DrillState, DrillsJson, TriedJson, WouldHaveLostJson,
};
use tandem_common::units::{format_time, iso_time, parse_time};
use tandem_common::{Action, Error, Result};
use tandem_failover::drill::{self, DrillRequest};
use tandem_security::access;
use tandem_state::drills::{
    Activity, Assessment, Contents, Drill, Ending, Phase, PreflightResult, Schedule,
};

const DRILL_PATH: &str = "/_plugins/_replication/_group/{name}/_rehearsal";
const SCHEDULE: &str = "/_plugins/_replication/_group/{name}/_rehearsal/_schedule";
const REPORT: &str = "/_plugins/_replication/_rehearsals/{id}";
const PROMOTE: Action = Action("indices:admin/plugins/replication/index/promote");
const DRILL_ACTION: Action = Action(tandem_security::authorization::DRILL_ACTION);
const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");

/// Returns the routes of this module. Whoever may only drill cannot delete the reports.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(&[Method::POST], DRILL_PATH, DRILL_ACTION, CHANGE, open),
        Route::typed(&[Method::DELETE], DRILL_PATH, DRILL_ACTION, CHANGE, end),
        // The schedule.
        Route::typed(&[Method::PUT], SCHEDULE, DRILL_ACTION, CHANGE, put_schedule),
        Route::typed(
            &[Method::DELETE],
            SCHEDULE,
            DRILL_ACTION,
            CHANGE,
            delete_schedule,
        ),
        // The reports.
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_rehearsals",
            STATUS,
            &[],
            list,
        ),
        Route::typed(&[Method::GET], REPORT, STATUS, &[], get),
        Route::typed(&[Method::DELETE], REPORT, PROMOTE, CHANGE, forget),
    ]
}

/// Returns the terms in the body, and its `schedule`.
fn read_request(call: &Call) -> Result<(DrillRequest, Option<Value>)> {
    let wrong = || {
        Error::illegal_argument(
            "the body may only have the text [prefix], the times [ttl] and [timeout], the list of names [test_users], and [schedule]",
        )
    };

    let mut request = DrillRequest::default();
    let mut schedule = None;
    for (key, value) in call
        .json()?
        .unwrap_or_else(|| Map::new().into())
        .as_object()
        .ok_or_else(wrong)?
    {
        match (key.as_str(), value) {
            ("prefix", Value::String(prefix)) => request.prefix.clone_from(prefix),
            ("ttl", Value::String(time)) => {
                request.ttl = parse_time(time, key)?.unwrap_or_default()
            }
            ("timeout", Value::String(time)) => {
                request.timeout = parse_time(time, key)?.unwrap_or_default()
            }
            ("test_users", Value::Array(names)) => {
                for name in names {
                    let name = name.as_str().ok_or_else(wrong)?;
                    request.test_users.insert(name.to_owned());
                }
            }
            ("schedule", Value::Object(_)) => schedule = Some(value.clone()),
            _ => return Err(wrong()),
        }
    }

    Ok((request, schedule))
}

async fn open(app: App, call: Call) -> Result<Json<DrillJson>> {
    let (request, None) = read_request(&call)? else {
        return Err(Error::illegal_argument(
            "a [schedule] is put at _rehearsal/_schedule",
        ));
    };
    let opened = drill::open(&app.services, &call.context, call.value("name"), request).await?;
    Json::ok(&drill_json(&app, &call, &opened))
}

async fn end(app: App, call: Call) -> Result<Json<DrillJson>> {
    let ended = drill::end(&app.services, &call.context, call.value("name")).await?;
    Json::ok(&drill_json(&app, &call, &ended))
}

async fn put_schedule(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let (request, Some(schedule)) = read_request(&call)? else {
        return Err(Error::illegal_argument("the body lacks [schedule]"));
    };
    drill::put_schedule(
        &app.services,
        &call.context,
        call.value("name"),
        schedule,
        request,
    )
    .await?;
    Json::acknowledged()
}

async fn delete_schedule(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    drill::delete_schedule(&app.services, &call.context, call.value("name")).await?;
    Json::acknowledged()
}

async fn list(app: App, call: Call) -> Result<Json<DrillsJson>> {
    let (drills, schedules) = drill::list(&app.services, &call.context);
    let schedule = |(
        group,
        Schedule {
            definition,
            next_millis,
            terms,
        },
    ): (String, Schedule)| DrillScheduleJson {
        group,
        schedule: definition,
        next_at: iso_time(next_millis),
        prefix: terms.prefix,
        ttl: format_time(terms.ttl),
        test_users: test_users_json(&terms.test_users),
    };

    Json::ok(&DrillsJson {
        drills: drills
            .iter()
            .map(|drill| drill_json(&app, &call, drill))
            .collect(),
        schedules: schedules.into_iter().map(schedule).collect(),
    })
}

async fn get(app: App, call: Call) -> Result<Json<DrillJson>> {
    let found = drill::get(&app.services, &call.context, call.value("id"))?;
    Json::ok(&drill_json(&app, &call, &found))
}

async fn forget(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    drill::forget(&app.services, &call.context, call.value("id")).await?;
    Json::acknowledged()
}

fn test_users_json(names: &BTreeSet<String>) -> Option<Vec<String>> {
    (!names.is_empty()).then(|| names.iter().cloned().collect())
}

fn drill_json(app: &App, call: &Call, drill: &Drill) -> DrillJson {
    let (status, ended_by) = match drill.phase {
        Phase::Choosing | Phase::Filling => (DrillState::Opening, None),
        Phase::Open => (DrillState::Open, None),
        Phase::Ended(Ending::Failure) => (DrillState::Failed, None),
        Phase::Ended(Ending::Request) => (DrillState::Ended, Some("request")),
        Phase::Ended(Ending::Ttl) => (DrillState::Ended, Some("ttl")),
        Phase::Ended(Ending::Disk) => (DrillState::Ended, Some("disk")),
        Phase::Ended(Ending::ShardLimit) => (DrillState::Ended, Some("shard_limit")),
        Phase::Ended(Ending::Collision) => (DrillState::Ended, Some("collision")),
    };

    let sees_all = access::is_unlimited(&app.services.access, &call.context);
    let by_index = drill
        .observed
        .by_index
        .iter()
        .map(|(index, activity)| (index.clone(), branch_activity_json(*activity)));

    DrillJson {
        id: drill.id.clone(),
        group: drill.group.clone(),
        leader: drill.leader.clone(),
        prefix: drill.terms.prefix.clone(),
        status,
        ended_by: ended_by.map(str::to_owned),
        reason: Some(drill.detail.clone()).filter(|detail| !detail.is_empty()),
        user: drill.terms.user.clone(),
        test_users: test_users_json(&drill.terms.test_users),
        scheduled: drill.is_scheduled,
        started_at: iso_time(drill.started_millis),
        opened_in_millis: drill
            .opened_millis
            .map(|opened| (opened - drill.started_millis).max(0)),
        expires_at: if drill.is_running() {
            drill.expires_millis().map(iso_time)
        } else {
            None
        },
        ended_at: drill.ended_millis.map(iso_time),
        open_for_millis: drill
            .opened_millis
            .zip(drill.ended_millis)
            .map(|(opened, ended)| (ended - opened).max(0)),
        branch: drill.contents.as_ref().map(branch_json),
        would_have_lost: drill
            .observed
            .assessment
            .as_ref()
            .map(|assessment| would_have_lost_json(assessment, sees_all)),
        tried: TriedJson {
            total: branch_activity_json(drill.observed.total),
            indices: by_index.collect(),
        },
    }
}

fn branch_json(contents: &Contents) -> BranchJson {
    let Contents {
        point_millis,
        indices,
        shards,
        left_out,
        left_out_count,
    } = contents.clone();
    let moment_at = iso_time(point_millis);

    BranchJson {
        moment_at,
        indices,
        shards,
        left_out,
        left_out_count,
    }
}

/// The problems were found with the node's own permissions, so they may name anything in either
/// cluster.
fn would_have_lost_json(assessment: &Assessment, sees_all: bool) -> WouldHaveLostJson {
    let shown = |reason: &str| {
        if sees_all {
            reason
        } else {
            "only a user with all permissions sees the reason"
        }
        .to_owned()
    };
    let problem = |(kind, reason): &(String, String)| DrillProblemJson {
        kind: kind.clone(),
        reason: shown(reason),
    };
    let failed =
        |(preflight, subject, reason): &(String, String, String)| DrillFailedPreflightJson {
            preflight: preflight.clone(),
            subject: if sees_all {
                subject.clone()
            } else {
                String::new()
            },
            reason: shown(reason),
        };

    let preflights = |result: &PreflightResult| DrillPreflightsJson {
        tried_at: iso_time(result.at_millis),
        count: result.count,
        compared: result.is_compared,
        failed: result.failed.iter().map(failed).collect(),
    };

    // A lag loses no acknowledged write if the standby is in sync.
    let loses_acknowledged_writes = !assessment.is_lag_known
        || ProblemKind::NotCovered.is_among(&assessment.problems)
        || (assessment.lag_operations > 0 && assessment.synchronous.as_deref() != Some("complete"));

    WouldHaveLostJson {
        at: iso_time(assessment.at_millis),
        leader_reachable: assessment.is_reachable,
        acknowledged_writes: loses_acknowledged_writes,
        lag_known: assessment.is_lag_known,
        lag_operations: assessment.lag_operations,
        lag_millis: assessment.lag_millis,
        synchronous: assessment.synchronous.clone(),
        automatic_takeover: assessment.takes_over,
        ready: assessment.problems.is_empty(),
        problems: assessment.problems.iter().map(problem).collect(),
        preflights: assessment.preflights.as_ref().map(preflights),
    }
}

fn branch_activity_json(
    Activity {
        writes,
        refused_writes,
        gets,
        shard_searches,
    }: Activity,
) -> BranchActivityJson {
    BranchActivityJson {
        writes,
        refused_writes,
        gets,
        shard_searches,
    }
}
