//! The API of automatic failover: `_leader` for load balancers, `_failover` of a group, and the
//! votes of a witness.

use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, Nullable, non_empty, response};
use crate::{App, Call};
use http::Method;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use std::time::Duration;
use tandem_api::replication::{
    ClonesJson, ContactedVoterJson, EligibilityJson, FailoverJson, LeadJson, LeadershipState,
    RecordJson, VoteJson, VoterJson, VoterRole, VotesJson,
};
use tandem_common::units::parse_time;
use tandem_common::{Action, Error, Result, Subject};
use tandem_failover::election::{self, Clones, LeadStatus, Report};
use tandem_state::groups::{Failover, FailoverMode, Peer};
use tandem_state::lead::{Mode, Record, Vote};

/// The default of `failover.lease`.
const LEASE: Duration = Duration::from_secs(6);

const FAILOVER_PATH: &str = "/_plugins/_replication/_group/{name}/_failover";
pub(crate) const MONITOR: Action = Action("cluster:monitor/plugins/replication/lead");
const UPDATE: Action = Action("cluster:admin/plugins/replication/autofollow/update");

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        // For load balancers.
        Route::typed(
            &[Method::GET, Method::HEAD],
            "/_plugins/_replication/_group/{name}/_leader",
            MONITOR,
            &[&["index"]],
            leader,
        ),
        // The settings of automatic failover.
        Route::typed(&[Method::GET], FAILOVER_PATH, MONITOR, &[], get),
        Route::typed(&[Method::PUT], FAILOVER_PATH, UPDATE, &[], put),
        Route::typed(
            &[Method::DELETE],
            FAILOVER_PATH,
            UPDATE,
            &[&["accept_two_leaders"]],
            delete,
        ),
        // This cluster as a voter.
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_votes",
            MONITOR,
            &[],
            votes,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_votes/_keep",
            UPDATE,
            &[],
            keep,
        ),
    ]
}

async fn leader(app: App, call: Call) -> Result<Json<LeaderJson>> {
    let name = call.value("name");
    if call.context.subject == Subject::Everyone && app.services.authenticator.is_enabled() {
        // A stranger learns no names, and cannot tell an unknown group from one that is led
        // elsewhere.
        let leads = election::leader(&app.services, &call.context, name, None)
            .refusal
            .is_none();
        let body = LeaderJson {
            group: name.to_owned(),
            leads,
            leader: None,
            epoch: None,
            reason: None,
        };
        return Json::with_status(if leads { 200 } else { 503 }, &body);
    }

    let leader = election::leader(
        &app.services,
        &call.context,
        name,
        call.params.text("index"),
    );
    let status = match (&leader.refusal, &leader.name) {
        (None, _) => 200,
        (Some(_), Some(_)) => 503,
        (Some(_), None) => 404,
    };

    let leads = leader.refusal.is_none();
    Json::with_status(
        status,
        &LeaderJson {
            group: name.to_owned(),
            leads,
            leader: leader.name,
            epoch: leader.epoch,
            reason: leader.refusal,
        },
    )
}

async fn get(app: App, call: Call) -> Result<Json<FailoverStatusJson>> {
    let name = call.value("name");
    app.services.cluster.state().group(name)?;
    let status = election::status(&app.services, &call.context, name).await;
    Json::ok(&match status {
        Some(status) => FailoverStatusJson::On(Box::new(lead_json(&status))),
        None => FailoverStatusJson::Off {
            mode: Mode::Off.as_str(),
        },
    })
}

async fn put(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let failover = parse_failover(&call.required_json()?)?.ok_or_else(not_an_object)?;
    election::reconfigure(&app.services, &call.context, call.value("name"), failover).await?;
    Json::acknowledged()
}

async fn delete(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let accept_two_leaders = call.params.bool("accept_two_leaders", false)?;
    election::switch_off(
        &app.services,
        &call.context,
        call.value("name"),
        accept_two_leaders,
    )
    .await?;
    Json::acknowledged()
}

async fn votes(app: App, _call: Call) -> Result<Json<VotesJson>> {
    let state = app.services.cluster.state();
    let own = state.presence("");
    let votes = state
        .leads
        .votes
        .values()
        .filter(|vote| vote.record.terms.mode != Mode::Off);

    let vote_json = |vote: &Vote| {
        let record = &*vote.record;
        VoteJson {
            record: record_json(record, election::accepted_in_sync(vote).into_iter()),
            group: record.group.clone(),
            voters: record
                .voters()
                .map(|voter| voter_json(record, voter))
                .collect(),
            clones: clones_json(record, &Clones::known_to(vote)),
            abstains: own
                .as_ref()
                .is_some_and(|own| vote.acquaintance.is_unsure(own))
                .then_some(true),
        }
    };

    Json::ok(&VotesJson {
        votes: votes.map(vote_json).collect(),
    })
}

async fn keep(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    election::keep(&app.services, &call.context).await?;
    Json::acknowledged()
}

/// Parses the `failover` of a group. `null` means none.
pub(super) fn parse_failover(value: &Value) -> Result<Option<Failover>> {
    if value.is_null() {
        return Ok(None);
    }

    let mut failover = Failover {
        mode: FailoverMode::Automatic,
        witnesses: Vec::new(),
        lease: LEASE,
        max_loss: Duration::ZERO,
        rejoin: true,
    };
    for (key, value) in value.as_object().ok_or_else(not_an_object)? {
        let wrong = |expected: &str| {
            Error::illegal_argument(format!("[failover.{key}] must be {expected}"))
        };
        let time = || {
            let text = value
                .as_str()
                .ok_or_else(|| wrong("a time, such as [6s]"))?;
            parse_time(text, &format!("failover.{key}"))?
                .ok_or_else(|| wrong("a time that is not negative"))
        };

        match (key.as_str(), value.as_str()) {
            ("mode", Some("automatic")) => failover.mode = FailoverMode::Automatic,
            ("mode", Some("observe")) => failover.mode = FailoverMode::Observe,
            ("mode", _) => return Err(wrong("[automatic] or [observe]")),
            ("witnesses", _) => {
                let aliases: Option<Vec<String>> = value.as_array().and_then(|aliases| {
                    aliases
                        .iter()
                        .map(|alias| alias.as_str().map(str::to_owned))
                        .collect()
                });
                failover.witnesses =
                    aliases.ok_or_else(|| wrong("an array of connection aliases"))?;
            }
            ("lease", _) => failover.lease = time()?,
            ("max_loss", _) => failover.max_loss = time()?,
            ("rejoin", _) => {
                failover.rejoin = value.as_bool().ok_or_else(|| wrong("[true] or [false]"))?
            }
            _ => {
                return Err(Error::illegal_argument(format!(
                    "[failover] unknown field [{key}]"
                )));
            }
        }
    }

    Ok(Some(failover))
}

fn not_an_object() -> Error {
    Error::illegal_argument("[failover] must be an object")
}

pub(super) fn failover_json(failover: &Failover) -> FailoverJson {
    FailoverJson {
        mode: failover.mode.as_str().to_owned(),
        witnesses: failover.witnesses.clone(),
        lease: time_text(failover.lease),
        max_loss: time_text(failover.max_loss),
        rejoin: failover.rejoin,
    }
}

/// Formats a time without a fraction, which could not be sent back.
fn time_text(time: Duration) -> String {
    if time.subsec_millis() == 0 {
        format!("{}s", time.as_secs())
    } else {
        format!("{}ms", time.as_millis())
    }
}

/// Whether this cluster takes the writes of a group. If it does not, the status is 503, or 404 if
/// no leader is known. Without credentials, a secured cluster answers only 200 or 503, and names no
/// leader, epoch or reason.
#[response]
struct LeaderJson {
    group: String,
    leads: bool,
    leader: Nullable<String>,
    epoch: Nullable<u64>,
    reason: Option<String>,
}

/// The automatic failover of a group. A group without one has only the `mode`.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
enum FailoverStatusJson {
    On(Box<LeadJson>),
    Off { mode: &'static str },
}

pub(super) fn lead_json(status: &LeadStatus) -> LeadJson {
    let record = &*status.record;
    let report = &status.report;

    LeadJson {
        record: record_json(record, status.in_sync.iter()),
        state: LeadershipState::from_word(status.state).unwrap_or(LeadershipState::Unknown),
        lease_seconds_left: status.lease_left.as_millis() as f64 / 1000.0,
        voters: record
            .voters()
            .map(|voter| contacted_voter_json(record, report, voter))
            .collect(),
        clones: clones_json(record, &report.clones),
        takeover: eligibility_json(status),
        not_following: non_empty(status.not_following.clone()),
        warning: status.doubt.map(str::to_owned),
        forced: status.is_forced.then_some(true),
        last_failure: report.failure.clone(),
    }
}

fn record_json(record: &Record, in_sync: impl Iterator<Item = impl AsRef<str>>) -> RecordJson {
    let mut in_sync: Vec<String> = in_sync
        .map(|uuid| record.name_of(uuid.as_ref()).to_owned())
        .collect();
    in_sync.sort();

    RecordJson {
        mode: record.terms.mode.as_str().to_owned(),
        leader: record.name_of(&record.holder).to_owned(),
        epoch: record.epoch,
        heirs: in_sync,
        lease: time_text(record.terms.lease),
        max_loss: time_text(record.terms.max_loss),
        rejoin: record.terms.rejoin,
    }
}

fn voter_json(record: &Record, voter: &Peer) -> VoterJson {
    let role = match voter.uuid == record.holder {
        true => VoterRole::Leader,
        false if record.is_contender(&voter.uuid) => VoterRole::Follower,
        false => VoterRole::Witness,
    };
    VoterJson {
        name: voter.name.clone(),
        uuid: voter.uuid.clone(),
        role,
    }
}

fn contacted_voter_json(record: &Record, report: &Report, voter: &Peer) -> ContactedVoterJson {
    let failure = report.voters.get(&voter.uuid);
    let objection = report.objections.get(&voter.uuid).copied();

    ContactedVoterJson {
        voter: voter_json(record, voter),
        reachable: failure.map(Option::is_none),
        error: failure.cloned().flatten(),
        objection: objection.map(election::describe_objection),
        objection_type: objection.map(election::objection_type).map(str::to_owned),
    }
}

fn clones_json<'a>(
    record: &Record,
    clones: impl IntoIterator<Item = &'a Clones>,
) -> Option<Vec<ClonesJson>> {
    non_empty(clones.into_iter().map(|clones| ClonesJson {
        cluster: record.name_of(&clones.cluster).to_owned(),
        heard: clones.heard.clone(),
        barred: clones.barred.clone(),
        reason: election::describe_clones(record, clones),
    }))
}

fn eligibility_json(status: &LeadStatus) -> Option<EligibilityJson> {
    let (eligible, reason) = status.eligibility.clone()?;
    Some(EligibilityJson {
        eligible,
        reason,
        would_take_over: status.report.would_take_over,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_failover_has_defaults_and_reads_back_as_it_is_rendered() {
        let failover = parse_failover(&json!({"witnesses": ["w"], "max_loss": "90500ms"}))
            .unwrap()
            .unwrap();
        let rendered = json!(failover_json(&failover));
        assert_eq!(
            rendered,
            json!({"mode": "automatic", "witnesses": ["w"], "lease": "6s", "max_loss": "90500ms", "rejoin": true})
        );
        assert_eq!(parse_failover(&rendered).unwrap(), Some(failover));
        assert_eq!(parse_failover(&Value::Null).unwrap(), None);
    }

    #[test]
    fn a_field_of_the_wrong_kind_is_refused() {
        let fields = [
            json!({"mode": "manual"}),
            json!({"witnesses": "w"}),
            json!({"lease": 6}),
            json!({"max_loss": "-1"}),
            json!({"x": 1}),
        ];
        for wrong in fields.into_iter().chain([
            json!(true),
            json!({"rejoin": "no"}),
            json!({"witnesses": [1]}),
        ]) {
            assert_eq!(parse_failover(&wrong).unwrap_err().status(), 400, "{wrong}");
        }
    }
}
