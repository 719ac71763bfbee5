//! Leader-side APIs: `_followers` lists the followers and the history retained for each;
//! `_forget_follower` removes a follower's retention leases.

use super::sections::awaited_json;
use crate::framework::call::INDICES;
use crate::framework::routes::Route;
use crate::framework::typed::{Json, response};
use crate::replication::request::{required_fields_for, unread};
use crate::{App, Call};
use http::Method;
use std::time::Duration;
use tandem_api::replication::{FollowerJson, FollowersJson, OwnFollowerJson, RetainedJson};
use tandem_common::{Action, Error, Result};
use tandem_failover::observe::followers::{self, Follower, KeptHistory};
use tandem_state::resolve::IndicesOptions;

const PARSER: &str = "ForgetFollowerRequestParser";

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let mut routes = vec![Route::typed(
        &[Method::POST],
        "/_plugins/_replication/{index}/_forget_follower",
        Action("indices:admin/seq_no/remove_retention_lease"),
        &[&["cluster_manager_timeout"]],
        forget,
    )];
    for path in [
        "/_plugins/_replication/_followers",
        "/_plugins/_replication/{index}/_followers",
    ] {
        routes.push(Route::typed(
            &[Method::GET],
            path,
            Action("indices:admin/plugins/replication/index/stats"),
            &[INDICES],
            list,
        ));
    }
    routes
}

async fn list(app: App, call: Call) -> Result<Json<FollowersJson>> {
    let options = IndicesOptions {
        expand_hidden: true,
        ..IndicesOptions::default()
    };
    let found = followers::list(&app.services, &call.context, &call.indices(options)?).await?;

    let indices = found
        .iter()
        .map(|(index, followers)| (index.clone(), followers.iter().map(follower_json).collect()))
        .collect();
    Json::ok(&FollowersJson { indices })
}

async fn forget(app: App, call: Call) -> Result<Json<ForgottenJson>> {
    let fields = match required_fields_for(
        &call,
        PARSER,
        "request body or source parameter is required",
    ) {
        Ok(fields) => fields,
        Err(error) => return unread(error),
    };

    let mut cluster = None;
    let mut index = None;
    for field in fields {
        match field.name.as_str() {
            "follower_cluster" => cluster = Some(field.text()?),
            "follower_index" => index = Some(field.text()?),
            _ => return Err(field.unknown()),
        }
    }

    let (Some(cluster), Some(index)) = (cluster, index) else {
        return Err(Error::invalid_request(
            "follower_cluster and follower_index are required",
        ));
    };

    let forgotten = followers::forget(
        &app.services,
        &call.context,
        call.value("index"),
        &cluster,
        &index,
    )
    .await?;
    Json::ok(&ForgottenJson {
        acknowledged: true,
        leases: forgotten,
    })
}

#[response]
struct ForgottenJson {
    acknowledged: bool,
    leases: usize,
}

fn follower_json(follower: &Follower) -> FollowerJson {
    let retained_operations = follower.shards.iter().map(|shard| shard.operations).sum();
    let retained_bytes = follower.shards.iter().map(|shard| shard.bytes).sum();

    FollowerJson {
        follower_cluster: follower.cluster_name.clone(),
        follower_cluster_uuid: follower.cluster_uuid.clone(),
        follower_index: follower.index.clone(),
        retained_operations,
        retained_bytes,
        shards: follower.shards.iter().map(retained_json).collect(),
        tandem: follower.synchronous.as_ref().map(|status| OwnFollowerJson {
            synchronous: awaited_json(status),
        }),
    }
}

fn retained_json(kept: &KeptHistory) -> RetainedJson {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    RetainedJson {
        shard: kept.shard,
        retaining_seq_no: kept.retaining_seq_no,
        retained_operations: kept.operations,
        retained_bytes: kept.bytes,
        renewed_millis_ago: millis(kept.age),
        expires_in_millis: millis(kept.time_left),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retained_history_is_summed_over_the_shards_of_a_follower() {
        let kept = |shard| KeptHistory {
            shard,
            operations: 2,
            bytes: 30,
            age: Duration::from_secs(1),
            ..KeptHistory::default()
        };
        let follower = Follower {
            index: "f".into(),
            shards: vec![kept(0), kept(1)],
            ..Follower::default()
        };
        let body = follower_json(&follower);
        assert_eq!((body.retained_operations, body.retained_bytes), (4, 60));
        assert_eq!(body.shards[1].renewed_millis_ago, 1_000);
    }
}
