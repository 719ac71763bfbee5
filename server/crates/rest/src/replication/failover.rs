//! Failover: `_promote` makes followers writable, `_verify` compares a follower with its leader.

use super::request::{required_fields_for, unread};
use super::sections::synchronous_json;
use crate::framework::routes::Route;
use crate::framework::typed::{ErrorJson, Json, error_json, non_empty, response};
use crate::{App, Call};
use http::Method;
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_api::replication::{LacksJson, PromotedJson, PromotedShardJson, PromotionJson, Reachability};
use tandem_common::env::clock;
use tandem_common::{Action, Context, Error, Result};
use tandem_failover::readiness;
use tandem_following::promote::{self, PromoteRequest, Promoted, PromotedShard};
use tandem_following::verify::{self, Depth, Difference, VerifiedShard};
use tandem_state::definitions::Lacks;

const PARSER: &str = "PromoteReplicationRequestParser";
/// The default for `drain_timeout`: how long a promotion waits for the leader's remaining operations.
pub(super) const DRAIN: Duration = Duration::from_secs(30);
/// The default `timeout` of `_verify`, which reads every document.
const VERIFY_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_promote",
            Action("indices:admin/plugins/replication/index/promote"),
            &[&["cluster_manager_timeout", "drain_timeout", "dry_run"]],
            promote,
        ),
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/{index}/_verify",
            Action("indices:admin/plugins/replication/index/verify"),
            &[&["timeout", "full"]],
            verify,
        ),
    ]
}

async fn promote(app: App, call: Call) -> Result<Json<PromotionJson>> {
    let request = match read(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    if call.params.bool("dry_run", false)? {
        let (planned, state) = (promote::dry_run(&app.services, &call.context, request).await?, app.services.cluster.state());
        let aliases: BTreeSet<&String> = planned.iter().filter_map(|one| Some(&state.replications.get(&one.index)?.leader_alias)).collect();
        let mut missing = Vec::new();
        for alias in aliases {
            missing.extend(readiness::missing_after_promotion(&app.services, &call.context, alias, None).await);
        }
        return Json::ok(&into_dry_run(promotion_json(&planned), missing));
    }
    let promoted = promote::promote(&app.services, &call.context, request).await?;
    Json::ok(&promotion_json(&promoted))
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

pub(super) fn promotion_json(promoted: &[Promoted]) -> PromotionJson {
    let indices = promoted.iter().map(|one| (one.index.clone(), promoted_json(one))).collect();
    let failed = promoted.iter().filter(|one| one.failure.is_some()).count();
    PromotionJson { acknowledged: failed == 0, promoted: promoted.len() - failed, failed, indices, dry_run: None, will_be_missing: None }
}

/// Turns a report into that of a dry run, in which nothing was promoted.
pub(super) fn into_dry_run(mut report: PromotionJson, missing: Vec<String>) -> PromotionJson {
    report.indices.values_mut().for_each(|index| index.promoted = false);
    PromotionJson { promoted: 0, dry_run: Some(true), will_be_missing: Some(missing), ..report }
}

fn promoted_json(one: &Promoted) -> PromotedJson {
    let shard = |shard: &PromotedShard| PromotedShardJson {
        shard_id: shard.shard_id.clone(),
        leader_checkpoint: shard.leader_checkpoint,
        follower_checkpoint: shard.follower_checkpoint,
        missing_operations: Some(shard.missing()).filter(|missing| *missing > 0 || one.warning.is_none()),
        missing_from_seq_no: (shard.missing() > 0).then(|| shard.follower_checkpoint + 1),
    };
    PromotedJson {
        promoted: one.failure.is_none(),
        leader: if one.leader_answered { Reachability::Reachable } else { Reachability::Unreachable },
        shards: one.shards.iter().map(shard).collect(),
        lacks: (one.lacks != Lacks::default()).then(|| lacks_json(one.lacks.clone())),
        synchronous: one.synchronous.as_ref().map(synchronous_json),
        warning: one.warning.clone(),
        error: one.failure.as_ref().map(error_json),
    }
}

fn lacks_json(Lacks { pipelines, scripts, search_pipelines, policies, template_for }: Lacks) -> LacksJson {
    LacksJson {
        pipelines: non_empty(pipelines),
        scripts: non_empty(scripts),
        search_pipelines: non_empty(search_pipelines),
        policies: non_empty(policies),
        template_for,
    }
}

async fn verify(app: App, call: Call) -> Result<Json<VerifiedJson>> {
    let index = call.value("index");
    let shards = verify::verify(&app.services, &verify_context(&call), index, depth(&call)?).await?;
    Json::ok(&VerifiedJson::of(index, &shards))
}

pub(super) fn verify_context(call: &Call) -> Context {
    let deadline = if call.params.get("timeout").is_some() { call.context.deadline } else { clock::now() + VERIFY_TIMEOUT };
    Context { deadline, ..call.context.clone() }
}

pub(super) fn depth(call: &Call) -> Result<Depth> {
    Ok(if call.params.bool("full", false)? { Depth::Full } else { Depth::Counts })
}

/// The comparison of a follower with its leader. A member of a group that could not be compared has `error` instead of `shards`.
#[response]
pub(super) struct VerifiedJson {
    follower_index: String,
    pub(super) equal: bool,
    shards: Option<Vec<VerifiedShardJson>>,
    error: Option<ErrorJson>,
}

#[response]
struct VerifiedShardJson {
    shard_id: String,
    checkpoint: i64,
    leader_documents: u64,
    follower_documents: u64,
    equal: bool,
    first_difference: Option<DifferenceJson>,
}

#[response]
struct DifferenceJson {
    from_seq_no: i64,
    to_seq_no: i64,
    leader_documents: u64,
    follower_documents: u64,
}

impl VerifiedJson {
    pub(super) fn of(index: &str, shards: &[VerifiedShard]) -> Self {
        let difference = |Difference { from, to, leader_documents, follower_documents }: Difference| DifferenceJson {
            from_seq_no: from,
            to_seq_no: to,
            leader_documents,
            follower_documents,
        };
        let one = |shard: &VerifiedShard| VerifiedShardJson {
            shard_id: format!("[{index}][{}]", shard.shard),
            checkpoint: shard.checkpoint,
            leader_documents: shard.leader_documents,
            follower_documents: shard.follower_documents,
            equal: shard.difference.is_none(),
            first_difference: shard.difference.map(difference),
        };
        let equal = shards.iter().all(|shard| shard.difference.is_none());
        Self { follower_index: index.to_owned(), equal, shards: Some(shards.iter().map(one).collect()), error: None }
    }

    pub(super) fn failed(index: &str, error: &Error) -> Self {
        Self { follower_index: index.to_owned(), equal: false, shards: None, error: Some(error_json(error)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn missing_operations_are_reported_with_the_first_of_them() {
        let shard = PromotedShard { shard_id: "[a][0]".into(), leader_checkpoint: 9, follower_checkpoint: 7 };
        let one = Promoted { index: "a".into(), leader_answered: true, shards: vec![shard], ..Promoted::default() };
        let body = json!(promotion_json(&[one]));
        assert_eq!((&body["acknowledged"], &body["promoted"]), (&json!(true), &json!(1)));
        let shard = &body["indices"]["a"]["shards"][0];
        assert_eq!((&shard["missing_operations"], &shard["missing_from_seq_no"]), (&json!(2), &json!(8)));
    }

    #[test]
    fn the_first_range_that_differs_is_named() {
        let difference = Some(Difference { from: 4, to: 9, leader_documents: 2, follower_documents: 1 });
        let shard = VerifiedShard { shard: 1, checkpoint: 20, leader_documents: 5, follower_documents: 4, difference };
        let body = json!(VerifiedJson::of("a", &[shard]));
        assert_eq!((&body["equal"], &body["shards"][0]["first_difference"]["from_seq_no"]), (&json!(false), &json!(4)));
    }
}
