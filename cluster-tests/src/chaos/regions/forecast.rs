//! Asks every status what would happen if the leader were lost now, so that a run can hold the
//! answers against what does happen.

use super::Region;
use super::operator::{Answer, GROUP, Operator};
use serde_json::Value;

/// Times and reasons are filtered out, because two runs of a seed must get identical responses.
const PAIR_STATUS: &str = "/_plugins/_replication/_protection/_status?filter_path=state,leader.name,data_loss.extent,failover.would_happen,problems.kind,problems.severity";
const EVENTS: &str =
    "/_plugins/_replication/_protection/_status?filter_path=events.leader,events.lossless";

/// What one route of one cluster has said.
#[derive(Clone, Debug)]
pub(in crate::chaos) struct Forecast {
    pub(in crate::chaos) source: String,
    pub(in crate::chaos) loses_nothing: bool,
    pub(in crate::chaos) takes_over: bool,
}

impl Operator<'_> {
    /// Asks a cluster. A route that fails, as readiness does on the leader, claims nothing.
    pub(in crate::chaos) fn forecasts(self, region: Region) -> Vec<Forecast> {
        let readiness =
            format!("{GROUP}/_readiness?filter_path=data_loss.extent,takeover.would_happen");
        let group = format!(
            "{GROUP}/_status?filter_path=tandem.protection.data_loss.extent,tandem.lead.takeover.eligible"
        );
        let routes = [
            (
                "readiness",
                readiness.as_str(),
                "/data_loss/extent",
                "/takeover/would_happen",
            ),
            (
                "group",
                group.as_str(),
                "/tandem/protection/data_loss/extent",
                "/tandem/lead/takeover/eligible",
            ),
            (
                "pair",
                PAIR_STATUS,
                "/data_loss/extent",
                "/failover/would_happen",
            ),
        ];
        let mut forecasts = Vec::new();
        for (name, target, loss, takeover) in routes {
            let Ok(answer) = self.send(region, "GET", target, None) else {
                continue;
            };
            forecasts.push(Forecast {
                source: format!("{} {name}", region.name()),
                loses_nothing: answer.pointer(loss).is_some_and(|extent| extent == "none"),
                takes_over: answer.pointer(takeover) == Some(&Value::Bool(true)),
            });
        }
        forecasts
    }

    /// Succeeds if the follower is ready, and both clusters of a pair call it protected under this
    /// leader, but for lost writes.
    pub(in crate::chaos) fn is_green(self, leader: Region) -> Answer<()> {
        let readiness = self.send(
            leader.other(),
            "GET",
            &format!("{GROUP}/_readiness?filter_path=ready,problems"),
            None,
        )?;
        if readiness["ready"] != true {
            return Err(format!("the follower is not ready: {readiness}"));
        }
        if !self.plan.is_pair {
            return Ok(());
        }
        for region in Region::CANDIDATES {
            let status = self.send(region, "GET", PAIR_STATUS, None)?;
            if !is_protected_but_for_lost_writes(&status)
                || status["leader"]["name"] != leader.name()
            {
                return Err(format!("{} says {status}", region.name()));
            }
        }
        Ok(())
    }

    /// Whether the status of a pair says that `leader` has lost no write when it last took over.
    pub(in crate::chaos) fn claims_lossless_failover(self, leader: Region) -> Answer<bool> {
        let status = self.send(leader, "GET", EVENTS, None)?;
        let event = status["events"]
            .as_array()
            .into_iter()
            .flatten()
            .find(|event| event["leader"] == leader.name());
        event
            .and_then(|event| event["lossless"].as_bool())
            .ok_or_else(|| format!("{} does not tell of its failover: {status}", leader.name()))
    }
}

/// Lost writes degrade a pair until a person has dealt with them, which nobody does during a run.
fn is_protected_but_for_lost_writes(status: &Value) -> bool {
    let problems = status["problems"].as_array().into_iter().flatten();
    let mut serious = problems.filter(|problem| problem["severity"] != "note");
    status["state"] == "protected"
        || (status["state"] == "degraded"
            && serious.all(|problem| problem["kind"] == "lost_writes"))
}
