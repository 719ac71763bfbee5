//! `_readiness`: what would be missing if the leader were lost now.

use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Value, json};
use tandem_common::{Action, Result};
use tandem_replication::readiness::{self, Findings, GroupReadiness, LAG_MAX, LeaderReadiness};
use tandem_security::access;

const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new(&[Method::GET], "/_plugins/_replication/_readiness", STATUS, &[&["max_lag"]], of_cluster),
        Route::new(&[Method::GET], "/_plugins/_replication/_group/{name}/_readiness", STATUS, &[&["max_lag"]], of_group),
    ]
}

async fn of_cluster(app: App, call: Call) -> Result<Response> {
    let leaders = readiness::of_cluster(&app.services, &call.context, call.params.time("max_lag")?.unwrap_or(LAG_MAX)).await;
    let leader = |leader: &LeaderReadiness| {
        let mut body = findings_json(&leader.findings);
        body["ready"] = leader.is_ready().into();
        body["not_covered"] = json!(leader.not_covered);
        body["groups"] = leader.groups.iter().map(|group| group_json(&app, &call, group)).collect();
        body
    };
    Response::ok(&json!({
        "ready": !leaders.is_empty() && leaders.iter().all(LeaderReadiness::is_ready),
        "leaders": leaders.iter().map(leader).collect::<Vec<_>>(),
        "retired": retired(&app, &call, None),
    }))
}

async fn of_group(app: App, call: Call) -> Result<Response> {
    let lag_max = call.params.time("max_lag")?.unwrap_or(LAG_MAX);
    Response::ok(&group_json(&app, &call, &readiness::of_group(&app.services, &call.context, call.value("name"), lag_max).await?))
}

fn findings_json(findings: &Findings) -> Value {
    json!({
        "leader_alias": findings.leader_alias,
        "cluster_name": findings.cluster_name,
        "reachable": findings.is_reachable,
        "ready": findings.problems.is_empty(),
        "problems": findings.problems.iter().map(|problem| json!({"kind": problem.kind, "reason": problem.reason})).collect::<Vec<_>>(),
        "lag": {"operations": findings.lag.operations, "seconds": findings.lag.seconds},
        "not_followed": findings.not_followed,
        "definitions": findings.definitions,
    })
}

fn group_json(app: &App, call: &Call, group: &GroupReadiness) -> Value {
    let (mut body, takeover) = (findings_json(&group.findings), &group.takeover);
    body["group"] = group.name.as_str().into();
    if let Some(state) = &group.synchronous {
        body["synchronous"] = state.as_str().into();
    }
    body["takeover"] = json!({"automatic": takeover.is_automatic, "would_happen": takeover.would_happen, "reason": takeover.reason});
    body["retired"] = retired(app, call, Some(&group.name));
    body
}

/// Lists the retired indices that the caller may see, of one group or of all.
fn retired(app: &App, call: &Call, group: Option<&str>) -> Value {
    let state = app.services.cluster.state();
    let shown = state.retired_indices().filter(|(_, retired)| {
        group.is_none_or(|group| retired.group == group)
            && access::allows_index(&app.services.access, &call.context, &[STATUS.0], &retired.index)
    });
    shown.map(|(id, retired)| json!({"id": id, "index": retired.index, "group": retired.group})).collect()
}
