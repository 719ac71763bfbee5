//! Failover: `_promote` makes followers writable, `_verify` compares a follower with its leader.

use super::lifecycle::{required_fields_for, unread};
use crate::framework::errors;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_common::{Action, Result};
use tandem_replication::promote::{self, PromoteRequest, Promoted};
use tandem_replication::verify::{self, Depth, VerifiedShard};
use tandem_state::definitions::Lacks;

const PARSER: &str = "PromoteReplicationRequestParser";
/// The default for `drain_timeout`: how long a promotion waits for the leader's remaining operations.
pub(super) const DRAIN: Duration = Duration::from_secs(30);

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new(
            &[Method::POST],
            "/_plugins/_replication/_promote",
            Action("indices:admin/plugins/replication/index/promote"),
            &[&["cluster_manager_timeout", "drain_timeout"]],
            promote,
        ),
        Route::new(
            &[Method::GET],
            "/_plugins/_replication/{index}/_verify",
            Action("indices:admin/plugins/replication/index/verify"),
            &[&["timeout", "full"]],
            verify,
        ),
    ]
}

async fn promote(app: App, call: Call) -> Result<Response> {
    let request = match read(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    let promoted = promote::promote(&app.services, &call.context, request).await?;
    Response::ok(&promoted_json(&promoted))
}

fn read(call: &Call) -> Result<PromoteRequest> {
    let drain_timeout = call.params.time("drain_timeout")?.unwrap_or(DRAIN);
    let mut request = PromoteRequest { drain_timeout, ..PromoteRequest::default() };
    for field in required_fields_for(call, PARSER, "request body or source parameter is required")? {
        match (field.name.as_str(), &field.value) {
            ("pattern", _) => request.pattern = Some(field.text()?),
            ("indices", Value::Array(names)) => {
                let name = |name: &Value| name.as_str().map(str::to_owned).ok_or_else(|| field.wrong_kind());
                request.indices = names.iter().map(name).collect::<Result<_>>()?;
            }
            ("indices", _) => return Err(field.wrong_kind()),
            ("push_back", _) => request.pushes_back = field.bool()?,
            ("versions", _) => request.keeps_versions = super::push::keeps_versions(&field)?,
            _ => return Err(field.unknown()),
        }
    }
    Ok(request)
}

pub(super) fn promoted_json(promoted: &[Promoted]) -> Value {
    let indices: Map<String, Value> = promoted.iter().map(|one| (one.index.clone(), one_json(one))).collect();
    let failed = promoted.iter().filter(|one| one.failure.is_some()).count();
    json!({"acknowledged": failed == 0, "promoted": promoted.len() - failed, "failed": failed, "indices": indices})
}

fn one_json(one: &Promoted) -> Value {
    let shards: Vec<Value> = one
        .shards
        .iter()
        .map(|shard| {
            let mut body = json!({
                "shard_id": shard.shard_id,
                "leader_checkpoint": shard.leader_checkpoint,
                "follower_checkpoint": shard.follower_checkpoint,
                "missing_operations": shard.missing(),
            });
            if shard.missing() > 0 {
                body["missing_from_seq_no"] = (shard.follower_checkpoint + 1).into();
            } else if one.warning.is_some() {
                body["missing_operations"] = Value::Null;
            }
            body
        })
        .collect();
    let mut body = json!({
        "promoted": one.failure.is_none(),
        "leader": if one.is_leader_reachable { "reachable" } else { "unreachable" },
        "shards": shards,
    });
    if one.lacks != Lacks::default() {
        body["lacks"] = json!(one.lacks);
    }
    if let Some(synchronous) = &one.synchronous {
        body["synchronous"] = synchronous.clone();
    }
    if let Some(warning) = &one.warning {
        body["warning"] = warning.as_str().into();
    }
    if let Some(failure) = &one.failure {
        body["error"] = errors::item(failure);
    }
    body
}

async fn verify(app: App, call: Call) -> Result<Response> {
    let index = call.value("index");
    let shards = verify::verify(&app.services, &call.context, index, depth(&call)?).await?;
    Response::ok(&verified_json(index, &shards))
}

pub(super) fn depth(call: &Call) -> Result<Depth> {
    Ok(if call.params.bool("full", false)? { Depth::Full } else { Depth::Counts })
}

pub(super) fn verified_json(index: &str, shards: &[VerifiedShard]) -> Value {
    let each: Vec<Value> = shards
        .iter()
        .map(|shard| {
            let mut body = json!({
                "shard_id": format!("[{index}][{}]", shard.shard),
                "checkpoint": shard.checkpoint,
                "leader_documents": shard.leader_documents,
                "follower_documents": shard.follower_documents,
                "equal": shard.difference.is_none(),
            });
            if let Some(difference) = &shard.difference {
                body["first_difference"] = json!({
                    "from_seq_no": difference.from,
                    "to_seq_no": difference.to,
                    "leader_documents": difference.leader_documents,
                    "follower_documents": difference.follower_documents,
                });
            }
            body
        })
        .collect();
    json!({"follower_index": index, "equal": shards.iter().all(|shard| shard.difference.is_none()), "shards": each})
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_replication::promote::PromotedShard;
    use tandem_replication::verify::Difference;

    #[test]
    fn missing_operations_are_reported_with_the_first_of_them() {
        let shard = PromotedShard { shard_id: "[a][0]".into(), leader_checkpoint: 9, follower_checkpoint: 7 };
        let one = Promoted { index: "a".into(), leader_answered: true, shards: vec![shard], ..Promoted::default() };
        let body = promoted_json(&[one]);
        assert_eq!((&body["acknowledged"], &body["promoted"]), (&json!(true), &json!(1)));
        let shard = &body["indices"]["a"]["shards"][0];
        assert_eq!((&shard["missing_operations"], &shard["missing_from_seq_no"]), (&json!(2), &json!(8)));
    }

    #[test]
    fn the_first_range_that_differs_is_named() {
        let difference = Some(Difference { from: 4, to: 9, leader_documents: 2, follower_documents: 1 });
        let shard = VerifiedShard { shard: 1, checkpoint: 20, leader_documents: 5, follower_documents: 4, difference };
        let body = verified_json("a", &[shard]);
        assert_eq!((&body["equal"], &body["shards"][0]["first_difference"]["from_seq_no"]), (&json!(false), &json!(4)));
    }
}
