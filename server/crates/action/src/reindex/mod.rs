//! `_reindex`, `_update_by_query` and `_delete_by_query`: a scroll whose pages become bulk
//! requests.
//!
//! - *What it is*: one task on the coordinating node, with a worker for each slice.
//! - *Types to know*: [`ByScrollRequest`], [`ByScrollResponse`], [`Status`], [`Remote`].
//! - **Invariants**: every search and write runs as the caller, through the ordinary actions.
//!   Documents that the user's roles partly hide are never written back to their index. A page is
//!   never skipped: one that cannot be read completely ends the task. A cancelled task ends between
//!   two bulk requests, so its counts are exact.
//! - *How it fails*: failures of documents and shards are reported in the response and end their
//!   slice. Earlier writes are not rolled back.
//! - *How it is tested*: scenarios, and process tests for tasks, remote sources and roles.

mod audit;
mod documents;
mod permissions;
mod progress;
pub(crate) mod recorder;
pub mod remote;
mod request;
mod rewrites;
mod source;
mod worker;

pub use progress::{Counts, Status};
pub use recorder::RestorePointRequests;
pub use remote::Remote;
pub use request::{ByScrollRequest, Destination, Operation, Routing, Slices};
pub use rewrites::RunningRewrites;

use super::Services;
use super::admin::broadcast::{self, BroadcastAction};
use super::ask::{STATS_TIMEOUT, ask};
use super::monitor::nodes;
use super::monitor::tasks::{self, NodeTasks, TaskId};
use super::task_manager::TaskGuard;
use crate::monitor::tasks::TaskInfo;
use crate::write::failures::FailureLimit;
use progress::SliceProgress;
use recorder::Recorder;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::{Action, Context, Error, IndexUuid, Result};
use tandem_state::resolve::{IndexNames, IndicesOptions};
use worker::{Ended, Worker};

/// How many of these tasks a node coordinates at a time.
const RUNNING_MAX: usize = 500;

/// The outcome of a task that ran to its end, to a failure, or until it was cancelled.
#[derive(Clone, Debug)]
pub struct ByScrollResponse {
    /// How long it took.
    pub took: Duration,
    /// Whether a search timed out.
    pub timed_out: bool,
    /// The final counts.
    pub status: Status,
    /// The failures that ended it early.
    pub failures: Vec<Failure>,
}

/// A failure that ends a slice.
#[derive(Clone, Debug)]
pub enum Failure {
    /// A document was not written.
    Write {
        /// The index that it was meant for.
        index: String,
        /// Its id, if it had one.
        id: Option<String>,
        /// The error.
        cause: Box<Error>,
    },
    /// A shard was not read.
    Search(ShardFailure),
}

/// Runs a request and waits for it. The task continues if the caller disconnects.
///
/// # Errors
/// An invalid request, a missing permission or index, a failed script, a search or a bulk request
/// that fails as a whole.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: ByScrollRequest,
) -> Result<ByScrollResponse> {
    let job = Job::begin(services, context.clone(), request)?;
    let (sender, outcome) = tokio::sync::oneshot::channel();
    services.tasks.spawn("by-scroll", async move {
        let outcome = job.run_audited().await;
        drop(job);
        drop(sender.send(outcome));
    });
    outcome.await.unwrap_or_else(|_| {
        Err(Error::named(
            "node_closed_exception",
            500,
            "the task ended with its node",
        ))
    })
}

/// Runs a request in the background, and stores its response as `render` writes it. Returns the
/// task id.
///
/// # Errors
/// An invalid request, or a missing permission.
pub fn detach(
    services: &Services,
    context: &Context,
    request: ByScrollRequest,
    render: fn(&ByScrollResponse) -> Value,
) -> Result<u64> {
    let task = services.task_manager.background_id();
    let job = Job::begin(
        services,
        Context {
            task,
            ..context.clone()
        },
        request,
    )?;
    services.tasks.spawn("by-scroll", async move {
        let outcome = job.run_audited().await;
        job.guard
            .finish(outcome.map(|response| render(&response)))
            .await;
    });
    Ok(task)
}

/// A request that is listed as a task.
struct Job {
    services: Services,
    context: Context,
    request: Arc<ByScrollRequest>,
    progress: Arc<SliceProgress>,
    failures: FailureLimit,
    guard: TaskGuard,
    recorder: Option<Recorder>,
    /// The indices that it changes in place.
    rewritten: Arc<[IndexUuid]>,
}

impl Job {
    fn begin(services: &Services, context: Context, request: ByScrollRequest) -> Result<Self> {
        request.validate()?;
        permissions::check(services, &context, &request)?;
        if let Some(remote) = &request.remote {
            remote.check_allowed(&services.settings)?;
        }
        let manager = &services.task_manager;
        if manager.count_with_rate() >= RUNNING_MAX {
            return Err(Error::Rejected {
                reason: format!(
                    "this node already runs [{RUNNING_MAX}] reindex and by-query tasks"
                ),
            });
        }
        let progress = Arc::new(SliceProgress::new(
            request.requests_per_second,
            request.search.source.slice.as_ref().map(|slice| slice.id),
        ));
        let guard = manager.begin_with_progress(&context, Arc::<SliceProgress>::clone(&progress));
        manager.describe(context.task, || request.to_string());
        let recorder = Recorder::new(services, &context, &request);
        Ok(Self {
            rewritten: services
                .rewrites
                .begin(&services.cluster.state(), context.task, &request),
            services: services.clone(),
            context,
            request: Arc::new(request),
            progress,
            failures: FailureLimit::new(services),
            guard,
            recorder,
        })
    }

    #[tandem_common::boxed]
    async fn run(&self) -> Result<ByScrollResponse> {
        let began = clock::now();
        let slices = self.request.plan(&self.services.cluster.state())?;
        self.progress.divide(slices);
        let workers = (0..slices).map(|slice| Worker::new(self, slice, slices).run());
        let mut timed_out = false;
        let mut failures = Vec::new();
        let mut written = BTreeSet::new();
        let mut error = None;
        let mut unapplied = BTreeMap::<String, u64>::new();
        for Ended {
            timed_out: late,
            failures: failed,
            written: indices,
            unapplied: counts,
            error: stopped,
        } in tandem_common::join_all(workers).await
        {
            timed_out |= late;
            failures.extend(failed);
            written.extend(indices);
            error = error.or(stopped);
            for (index, count) in counts {
                *unapplied.entry(index).or_default() += count;
            }
        }
        if let Some(recorder) = &self.recorder {
            recorder
                .finish(&self.services, &self.context, &unapplied)
                .await;
        }
        if self.request.refresh && !written.is_empty() {
            // Like the `refresh` of a write, this needs no permission of its own.
            let options = IndicesOptions {
                ignore_unavailable: true,
                ..IndicesOptions::default()
            };
            let context = Context::background(Action("indices:admin/refresh"));
            let indices = written.into_iter().collect();
            broadcast::execute(
                &self.services,
                &context,
                IndexNames {
                    names: indices,
                    options,
                },
                BroadcastAction::Refresh,
            )
            .await?;
        }
        let status = self.progress.snapshot(self.guard.cancel_reason());
        error.map_or(
            Ok(ByScrollResponse {
                took: clock::now().saturating_duration_since(began),
                timed_out,
                status,
                failures,
            }),
            Err,
        )
    }
}

/// Changes the documents per second of a running task; `None` for no limit.
#[tandem_common::boxed]
pub async fn rethrottle(
    services: &Services,
    context: &Context,
    task: &TaskId,
    rate: Option<f64>,
) -> NodeTasks {
    let Some(node) = nodes::all(&services.cluster)
        .into_iter()
        .find(|node| node.id == task.node)
    else {
        return NodeTasks {
            node: Err(task.node.clone()),
            tasks: Err(Error::NoSuchNode {
                node: task.node.to_string(),
            }),
        };
    };
    let found = ask(
        services,
        context,
        &task.node,
        Rethrottle(task.id, rate),
        STATS_TIMEOUT,
    )
    .await;
    let missing = || Error::ResourceNotFound {
        reason: format!("task [{}:{}] is missing", task.node, task.id),
    };
    let tasks = found.and_then(|found| {
        Ok(vec![tasks::as_seen(
            services,
            context,
            found.ok_or_else(missing)?,
        )])
    });
    NodeTasks {
        node: Ok(node),
        tasks,
    }
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Sets the documents per second of a task. Returns the task, if it is running and can be
    /// throttled.
    Rethrottle(id: u64, rate: Option<f64>) -> Option<TaskInfo>, "Reindex/Rethrottle" => "Reindex/Rethrottled" {
        Ok(services.task_manager.rethrottle(id, rate))
    }
}
