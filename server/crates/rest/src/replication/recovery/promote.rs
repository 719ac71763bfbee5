//! Failover: `_promote` makes followers writable.

use crate::framework::routes::Route;
use crate::framework::typed::{Json, error_json, non_empty};
use crate::replication::migration::push::keeps_versions;
use crate::replication::plugin::sections::synchronous_json;
use crate::replication::request::{required_fields_for, unread};
use crate::{App, Call};
use http::Method;
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_api::replication::{
    LacksJson, PromotedJson, PromotedShardJson, PromotionJson, Reachability,
};
use tandem_common::{Action, Result};
use tandem_failover::observe::readiness;
use tandem_following::promote::{self, PromoteRequest, Promoted, PromotedShard};
use tandem_state::definitions::Lacks;
use tandem_state::synchronous::PartState;

const PARSER: &str = "PromoteReplicationRequestParser";
/// The default for `drain_timeout`: how long a promotion waits for the leader's remaining
/// operations.
pub(crate) const DRAIN: Duration = Duration::from_secs(30);

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![Route::typed(
        &[Method::POST],
        "/_plugins/_replication/_promote",
        Action("indices:admin/plugins/replication/index/promote"),
        &[&["cluster_manager_timeout", "drain_timeout", "dry_run"]],
        promote,
    )]
}

async fn promote(app: App, call: Call) -> Result<Json<PromotionJson>> {
    let request = match read_request(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };

    if call.params.bool("dry_run", false)? {
        let planned = promote::dry_run(&app.services, &call.context, request).await?;

        // A dry run also tells what the indices of each leader would lack.
        let state = app.services.cluster.state();
        let aliases: BTreeSet<&String> = planned
            .iter()
            .filter_map(|promoted| Some(&state.replications.get(&promoted.index)?.leader_alias))
            .collect();
        let mut missing = Vec::new();
        for alias in aliases {
            missing.extend(
                readiness::missing_after_promotion(&app.services, &call.context, alias, None).await,
            );
        }
        return Json::ok(&into_dry_run(promotion_json(&planned), missing));
    }

    let promoted = promote::promote(&app.services, &call.context, request).await?;
    Json::ok(&promotion_json(&promoted))
}

fn read_request(call: &Call) -> Result<PromoteRequest> {
    let drain_timeout = call.params.time("drain_timeout")?.unwrap_or(DRAIN);
    let mut request = PromoteRequest {
        drain_timeout,
        ..PromoteRequest::default()
    };

    for field in required_fields_for(call, PARSER, "request body or source parameter is required")?
    {
        match (field.name.as_str(), &field.value) {
            ("pattern", _) => request.pattern = Some(field.text()?),
            ("indices", Value::Array(names)) => {
                let name = |name: &Value| {
                    name.as_str()
                        .map(str::to_owned)
                        .ok_or_else(|| field.wrong_kind())
                };
                request.indices = names.iter().map(name).collect::<Result<_>>()?;
            }
            ("indices", _) => return Err(field.wrong_kind()),
            ("push_back", _) => request.pushes_back = field.bool()?,
            ("versions", _) => request.keeps_versions = keeps_versions(&field)?,
            _ => return Err(field.unknown()),
        }
    }

    Ok(request)
}

pub(crate) fn promotion_json(promoted: &[Promoted]) -> PromotionJson {
    let indices = promoted
        .iter()
        .map(|index| (index.index.clone(), promoted_json(index)))
        .collect();
    let failed = promoted
        .iter()
        .filter(|index| index.failure.is_some())
        .count();

    PromotionJson {
        acknowledged: failed == 0,
        promoted: promoted.len() - failed,
        failed,
        indices,
        dry_run: None,
        will_be_missing: None,
    }
}

/// Turns a report into that of a dry run, in which nothing was promoted.
pub(crate) fn into_dry_run(mut report: PromotionJson, missing: Vec<String>) -> PromotionJson {
    report
        .indices
        .values_mut()
        .for_each(|index| index.promoted = false);
    PromotionJson {
        promoted: 0,
        dry_run: Some(true),
        will_be_missing: Some(missing),
        ..report
    }
}

fn promoted_json(promoted: &Promoted) -> PromotedJson {
    // Without the leader's answer, only a follower that its writes have waited for knows that it
    // lacks nothing.
    let was_in_sync = promoted
        .synchronous
        .as_ref()
        .is_some_and(|sync| sync.state == PartState::Complete.as_str());
    let is_loss_known = promoted.warning.is_none() && (promoted.leader_answered || was_in_sync);
    let shard = |shard: &PromotedShard| PromotedShardJson {
        shard_id: shard.shard_id.clone(),
        leader_checkpoint: shard.leader_checkpoint,
        follower_checkpoint: shard.follower_checkpoint,
        missing_operations: Some(shard.missing()).filter(|missing| *missing > 0 || is_loss_known),
        missing_from_seq_no: (shard.missing() > 0).then(|| shard.follower_checkpoint + 1),
    };

    PromotedJson {
        promoted: promoted.failure.is_none(),
        leader: if promoted.leader_answered {
            Reachability::Reachable
        } else {
            Reachability::Unreachable
        },
        shards: promoted.shards.iter().map(shard).collect(),
        lacks: (promoted.lacks != Lacks::default()).then(|| lacks_json(promoted.lacks.clone())),
        synchronous: promoted.synchronous.as_ref().map(synchronous_json),
        warning: promoted.warning.clone(),
        error: promoted.failure.as_ref().map(error_json),
    }
}

fn lacks_json(
    Lacks {
        pipelines,
        scripts,
        search_pipelines,
        policies,
        template_for,
    }: Lacks,
) -> LacksJson {
    LacksJson {
        pipelines: non_empty(pipelines),
        scripts: non_empty(scripts),
        search_pipelines: non_empty(search_pipelines),
        policies: non_empty(policies),
        template_for,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn missing_operations_are_reported_with_the_first_of_them() {
        let shard = PromotedShard {
            shard_id: "[a][0]".into(),
            leader_checkpoint: 9,
            follower_checkpoint: 7,
        };
        let one = Promoted {
            index: "a".into(),
            leader_answered: true,
            shards: vec![shard],
            ..Promoted::default()
        };
        let body = json!(promotion_json(&[one]));
        assert_eq!(
            (&body["acknowledged"], &body["promoted"]),
            (&json!(true), &json!(1))
        );
        let shard = &body["indices"]["a"]["shards"][0];
        assert_eq!(
            (&shard["missing_operations"], &shard["missing_from_seq_no"]),
            (&json!(2), &json!(8))
        );
    }
}
