//! `_verify`: compares a follower or a group with its leader, at once or as a background task.

use crate::framework::routes::Route;
use crate::framework::typed::{ErrorJson, Json, Named, error_json, response};
use crate::{App, Call};
use http::Method;
use schemars::JsonSchema;
use serde::Serialize;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::task_manager::TaskFilter;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Error, Result};
use tandem_failover::group;
use tandem_following::CcrServices;
use tandem_following::verify::{
    self, Depth, Difference, VerifiedShard, VerifyOptions, VerifyProgress,
};

const ACTION: Action = Action("indices:admin/plugins/replication/index/verify");
const PARAMS: &[&[&str]] = &[&["timeout", "full", "wait_for_completion"]];
/// The default `timeout` of a request that waits for the result.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3_600);
/// The default `timeout` of a background task.
const TASK_TIMEOUT: Duration = Duration::from_secs(7 * 24 * 3_600);
/// How many verifications a node coordinates before it refuses a further task.
const RUNNING_MAX: usize = 16;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/{index}/_verify",
            ACTION,
            PARAMS,
            verify_index,
        ),
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_group/{name}/_verify",
            ACTION,
            PARAMS,
            verify_group,
        ),
    ]
}

async fn verify_index(app: App, call: Call) -> Result<Json<ResultOrTaskJson<VerifiedJson>>> {
    let index = call.value("index").to_owned();
    verify::check_verifiable(&app.services.cluster.state(), &call.context, &index)?;

    run(
        &app,
        &call,
        format!("verify index [{index}]"),
        move |services, context, options| async move {
            Ok(VerifiedJson::of(
                &index,
                &verify::verify_index(&services, &context, &index, &options).await?,
            ))
        },
    )
    .await
}

async fn verify_group(app: App, call: Call) -> Result<Json<ResultOrTaskJson<GroupVerifiedJson>>> {
    let name = call.value("name").to_owned();
    let members = group::verifiable_members(&app.services, &call.context, &name)?;

    run(
        &app,
        &call,
        format!("verify group [{name}]"),
        move |services, context, options| async move {
            Ok(GroupVerifiedJson::of(
                &name,
                &verify::verify_indices(&services, &context, &members, &options).await,
            ))
        },
    )
    .await
}

/// Waits for a verification, or starts it as a task that can be cancelled.
async fn run<T: Serialize, F: Future<Output = Result<T>> + Send + 'static>(
    app: &App,
    call: &Call,
    description: String,
    verification: impl FnOnce(CcrServices, Context, VerifyOptions) -> F,
) -> Result<Json<ResultOrTaskJson<T>>> {
    let depth = if call.params.bool("full", false)? {
        Depth::Full
    } else {
        Depth::Counts
    };
    let waits = call.params.bool("wait_for_completion", true)?;

    // A comparison takes longer than the usual timeout of a request allows.
    let default_deadline = clock::now() + if waits { REQUEST_TIMEOUT } else { TASK_TIMEOUT };
    let deadline = if call.params.get("timeout").is_some() {
        call.context.deadline
    } else {
        default_deadline
    };

    let services = CcrServices::clone(&app.services);
    let context = Context {
        deadline,
        ..call.context.clone()
    };
    if waits {
        return Json::ok(&ResultOrTaskJson::Result(
            verification(services, context, VerifyOptions { depth, task: None }).await?,
        ));
    }

    let manager = &app.services.task_manager;
    // The list includes this request.
    if manager
        .list(&TaskFilter {
            actions: vec![ACTION.0.to_owned()],
            ..TaskFilter::default()
        })
        .len()
        > RUNNING_MAX
    {
        return Err(Error::Rejected {
            reason: format!("this node already runs [{RUNNING_MAX}] verifications"),
        });
    }

    let id = manager.background_id();
    let progress = Arc::<VerifyProgress>::default();
    let context = Context {
        task: id,
        ..context
    };
    let guard = manager.begin_with_progress(&context, Arc::<VerifyProgress>::clone(&progress));
    manager.describe(id, || description);

    let verifying = Box::pin(verification(
        services,
        context,
        VerifyOptions {
            depth,
            task: Some(progress),
        },
    ));
    app.services.tasks.spawn("verify", async move {
        let outcome = tokio::select! {
            biased;
            reason = guard.cancelled() => Err(Error::TaskCancelled { reason }),
            verified = verifying => verified.and_then(|verified| serde_json::to_value(verified).map_err(|error| Error::internal(error.to_string()))),
        };
        guard.finish(outcome).await;
    });

    Json::ok(&ResultOrTaskJson::Task {
        task: format!("{}:{id}", app.services.cluster.local_node().id),
    })
}

/// The result, or with `wait_for_completion=false` the id of the task whose `response` it becomes.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
enum ResultOrTaskJson<T> {
    Result(T),
    Task { task: String },
}

/// The comparison of a follower with its leader. A member of a group that could not be compared has
/// `error` instead of `shards`.
#[response]
struct VerifiedJson {
    follower_index: String,
    equal: bool,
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
    fn of(index: &str, shards: &[VerifiedShard]) -> Self {
        let difference = |Difference {
                              from,
                              to,
                              leader_documents,
                              follower_documents,
                          }: Difference| DifferenceJson {
            from_seq_no: from,
            to_seq_no: to,
            leader_documents,
            follower_documents,
        };

        let shard_json = |shard: &VerifiedShard| VerifiedShardJson {
            shard_id: format!("[{index}][{}]", shard.shard),
            checkpoint: shard.checkpoint,
            leader_documents: shard.leader_documents,
            follower_documents: shard.follower_documents,
            equal: shard.difference.is_none(),
            first_difference: shard.difference.map(difference),
        };

        let equal = shards.iter().all(|shard| shard.difference.is_none());
        Self {
            follower_index: index.to_owned(),
            equal,
            shards: Some(shards.iter().map(shard_json).collect()),
            error: None,
        }
    }

    fn failed(index: &str, error: &Error) -> Self {
        Self {
            follower_index: index.to_owned(),
            equal: false,
            shards: None,
            error: Some(error_json(error)),
        }
    }
}

/// The comparison of a group with its leader. A member that could not be compared is not equal.
#[response]
struct GroupVerifiedJson {
    group: String,
    equal: bool,
    indices: Named<VerifiedJson>,
}

impl GroupVerifiedJson {
    fn of(name: &str, members: &[(String, Result<Vec<VerifiedShard>>)]) -> Self {
        let member_json = |(index, outcome): &(String, Result<Vec<VerifiedShard>>)| match outcome {
            Ok(shards) => (index.clone(), VerifiedJson::of(index, shards)),
            Err(error) => (index.clone(), VerifiedJson::failed(index, error)),
        };

        let indices: Named<VerifiedJson> = members.iter().map(member_json).collect();
        Self {
            group: name.to_owned(),
            equal: indices.values().all(|index| index.equal),
            indices,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_first_range_that_differs_is_named() {
        let difference = Some(Difference {
            from: 4,
            to: 9,
            leader_documents: 2,
            follower_documents: 1,
        });
        let shard = VerifiedShard {
            shard: 1,
            checkpoint: 20,
            leader_documents: 5,
            follower_documents: 4,
            difference,
        };
        let body = json!(VerifiedJson::of("a", &[shard]));
        assert_eq!(
            (
                &body["equal"],
                &body["shards"][0]["first_difference"]["from_seq_no"]
            ),
            (&json!(false), &json!(4))
        );
    }
}
