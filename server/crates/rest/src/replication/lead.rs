//! The API of automatic failover: `_leader` for load balancers, `_failover` of a group, and the votes of a witness.

use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_common::units::parse_time;
use tandem_common::{Action, Error, Result};
use tandem_replication::lead::{self, Clones, LeadStatus, Report};
use tandem_state::groups::{Failover, FailoverMode, Peer};
use tandem_state::lead::{Mode, Record, Vote};

/// The default of `failover.lease`.
const LEASE: Duration = Duration::from_secs(6);

const FAILOVER_PATH: &str = "/_plugins/_replication/_group/{name}/_failover";
const MONITOR: Action = Action("cluster:monitor/plugins/replication/lead");
const UPDATE: Action = Action("cluster:admin/plugins/replication/autofollow/update");

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new(&[Method::GET, Method::HEAD], "/_plugins/_replication/_group/{name}/_leader", MONITOR, &[&["index"]], leader),
        Route::new(&[Method::GET], FAILOVER_PATH, MONITOR, &[], get),
        Route::new(&[Method::PUT], FAILOVER_PATH, UPDATE, &[], put),
        Route::new(&[Method::DELETE], FAILOVER_PATH, UPDATE, &[&["accept_two_leaders"]], delete),
        Route::new(&[Method::GET], "/_plugins/_replication/_votes", MONITOR, &[], votes),
        Route::new(&[Method::POST], "/_plugins/_replication/_votes/_keep", UPDATE, &[], keep),
    ]
}

async fn leader(app: App, call: Call) -> Result<Response> {
    let name = call.value("name");
    let leader = lead::leader(&app.services, &call.context, name, call.params.text("index"));
    let mut body = json!({"group": name, "leads": leader.refusal.is_none(), "leader": leader.name, "epoch": leader.epoch});
    let Some(reason) = leader.refusal else { return Response::ok(&body) };
    body["reason"] = reason.into();
    Response::json(if leader.name.is_some() { 503 } else { 404 }, &body)
}

async fn get(app: App, call: Call) -> Result<Response> {
    let name = call.value("name");
    app.services.cluster.state().group(name)?;
    let status = lead::status(&app.services, &call.context, name).await;
    Response::ok(&status.as_ref().map_or_else(|| json!({"mode": Mode::Off.as_str()}), render_lead))
}

async fn put(app: App, call: Call) -> Result<Response> {
    let failover = parse_failover(&call.required_json()?)?.ok_or_else(not_an_object)?;
    lead::reconfigure(&app.services, &call.context, call.value("name"), failover).await?;
    Response::acknowledged(true)
}

async fn delete(app: App, call: Call) -> Result<Response> {
    let accept_two_leaders = call.params.bool("accept_two_leaders", false)?;
    lead::switch_off(&app.services, &call.context, call.value("name"), accept_two_leaders).await?;
    Response::acknowledged(true)
}

async fn votes(app: App, _call: Call) -> Result<Response> {
    let state = app.services.cluster.state();
    let (own, votes) = (state.presence(""), state.leads.votes.values().filter(|vote| vote.record.terms.mode != Mode::Off));
    let one = |vote: &Vote| {
        let record = &*vote.record;
        let mut body = record_json(record, lead::accepted_heirs(vote).into_iter());
        body["group"] = record.group.as_str().into();
        body["voters"] = record.voters().map(|voter| voter_json(record, voter)).collect();
        add_clones(&mut body, record, &Clones::known_to(vote));
        if own.as_ref().is_some_and(|own| vote.acquaintance.is_unsure(own)) {
            body["abstains"] = true.into();
        }
        body
    };
    Response::ok(&json!({"votes": votes.map(one).collect::<Vec<_>>()}))
}

async fn keep(app: App, call: Call) -> Result<Response> {
    lead::keep(&app.services, &call.context).await?;
    Response::acknowledged(true)
}

fn add_clones<'a>(body: &mut Value, record: &Record, clones: impl IntoIterator<Item = &'a Clones>) {
    let one = |clones: &Clones| {
        let (cluster, reason) = (record.name_of(&clones.cluster), lead::describe_clones(record, clones));
        json!({"cluster": cluster, "heard": clones.heard, "barred": clones.barred, "reason": reason})
    };
    let clones: Vec<Value> = clones.into_iter().map(one).collect();
    if !clones.is_empty() {
        body["clones"] = clones.into();
    }
}

/// Parses the `failover` of a group. `null` means none.
pub(super) fn parse_failover(value: &Value) -> Result<Option<Failover>> {
    if value.is_null() {
        return Ok(None);
    }
    let mut failover =
        Failover { mode: FailoverMode::Automatic, witnesses: Vec::new(), lease: LEASE, max_loss: Duration::ZERO, rejoin: true };
    for (key, value) in value.as_object().ok_or_else(not_an_object)? {
        let wrong = |expected: &str| Error::illegal_argument(format!("[failover.{key}] must be {expected}"));
        let time = || {
            let text = value.as_str().ok_or_else(|| wrong("a time, such as [6s]"))?;
            parse_time(text, &format!("failover.{key}"))?.ok_or_else(|| wrong("a time that is not negative"))
        };
        match (key.as_str(), value.as_str()) {
            ("mode", Some("automatic")) => failover.mode = FailoverMode::Automatic,
            ("mode", Some("observe")) => failover.mode = FailoverMode::Observe,
            ("mode", _) => return Err(wrong("[automatic] or [observe]")),
            ("witnesses", _) => {
                let aliases: Option<Vec<String>> =
                    value.as_array().and_then(|aliases| aliases.iter().map(|alias| alias.as_str().map(str::to_owned)).collect());
                failover.witnesses = aliases.ok_or_else(|| wrong("an array of connection aliases"))?;
            }
            ("lease", _) => failover.lease = time()?,
            ("max_loss", _) => failover.max_loss = time()?,
            ("rejoin", _) => failover.rejoin = value.as_bool().ok_or_else(|| wrong("[true] or [false]"))?,
            _ => return Err(Error::illegal_argument(format!("[failover] unknown field [{key}]"))),
        }
    }
    Ok(Some(failover))
}

fn not_an_object() -> Error {
    Error::illegal_argument("[failover] must be an object")
}

/// Renders the `failover` of a group in the form that [`parse_failover`] reads.
pub(super) fn render_failover(failover: &Failover) -> Value {
    json!({
        "mode": failover.mode.as_str(),
        "witnesses": failover.witnesses,
        "lease": time_text(failover.lease),
        "max_loss": time_text(failover.max_loss),
        "rejoin": failover.rejoin,
    })
}

/// Formats a time without a fraction, which could not be sent back.
fn time_text(time: Duration) -> String {
    if time.subsec_millis() == 0 { format!("{}s", time.as_secs()) } else { format!("{}ms", time.as_millis()) }
}

/// Renders `tandem.lead`.
pub(super) fn render_lead(status: &LeadStatus) -> Value {
    let (record, report) = (&*status.record, &status.report);
    let mut body = record_json(record, status.heirs.iter());
    body["state"] = status.state.into();
    body["lease_seconds_left"] = (status.lease_left.as_millis() as f64 / 1000.0).into();
    let voter = |voter: &Peer| {
        let mut body = voter_json(record, voter);
        if let Some(failure) = report.voters.get(&voter.uuid) {
            body["reachable"] = failure.is_none().into();
            if let Some(error) = failure {
                body["error"] = error.as_str().into();
            }
        }
        if let Some(objection) = report.objections.get(&voter.uuid) {
            body["objection"] = lead::describe_objection(*objection).into();
            body["objection_type"] = lead::objection_type(*objection).into();
        }
        body
    };
    body["voters"] = record.voters().map(voter).collect();
    add_clones(&mut body, record, &report.clones);
    if let Some(takeover) = takeover_json(report) {
        body["takeover"] = takeover;
    }
    if !status.not_following.is_empty() {
        body["not_following"] = json!(status.not_following);
    }
    if let Some(doubt) = status.doubt {
        body["warning"] = doubt.into();
    }
    if status.is_forced {
        body["forced"] = true.into();
    }
    if let Some(failure) = &report.failure {
        body["last_failure"] = failure.as_str().into();
    }
    body
}

fn record_json(record: &Record, heirs: impl Iterator<Item = impl AsRef<str>>) -> Value {
    let mut heirs: Vec<String> = heirs.map(|heir| record.name_of(heir.as_ref()).to_owned()).collect();
    heirs.sort();
    json!({
        "mode": record.terms.mode.as_str(),
        "leader": record.name_of(&record.holder),
        "epoch": record.epoch,
        "heirs": heirs,
        "lease": time_text(record.terms.lease),
        "max_loss": time_text(record.terms.max_loss),
        "rejoin": record.terms.rejoin,
    })
}

fn voter_json(record: &Record, voter: &Peer) -> Value {
    let role = match voter.uuid == record.holder {
        true => "leader",
        false if record.is_contender(&voter.uuid) => "follower",
        false => "witness",
    };
    json!({"name": voter.name, "uuid": voter.uuid, "role": role})
}

/// Renders whether this cluster would take over if the leader were lost now.
fn takeover_json(report: &Report) -> Option<Value> {
    let (is_eligible, reason) = report.eligibility()?;
    Some(json!({"eligible": is_eligible, "reason": reason, "would_take_over": report.would_take_over}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failover_has_defaults_and_reads_back_as_it_is_rendered() {
        let failover = parse_failover(&json!({"witnesses": ["w"], "max_loss": "90500ms"})).unwrap().unwrap();
        let rendered = render_failover(&failover);
        assert_eq!(rendered, json!({"mode": "automatic", "witnesses": ["w"], "lease": "6s", "max_loss": "90500ms", "rejoin": true}));
        assert_eq!(parse_failover(&rendered).unwrap(), Some(failover));
        assert_eq!(parse_failover(&Value::Null).unwrap(), None);
    }

    #[test]
    fn a_field_of_the_wrong_kind_is_refused() {
        let fields =
            [json!({"mode": "manual"}), json!({"witnesses": "w"}), json!({"lease": 6}), json!({"max_loss": "-1"}), json!({"x": 1})];
        for wrong in fields.into_iter().chain([json!(true), json!({"rejoin": "no"}), json!({"witnesses": [1]})]) {
            assert_eq!(parse_failover(&wrong).unwrap_err().status(), 400, "{wrong}");
        }
    }
}
