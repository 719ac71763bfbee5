//! The task manager: the running requests, and the results of those that ran in the background.
//!
//! Every request is registered from its first step to its response. A request with
//! `wait_for_completion=false` continues as a task of its own, and a bounded number of such results
//! is kept for the get task API, on this node's disk. A task that dies with its process leaves no
//! result.

mod results;

use parking_lot::Mutex;
use results::Results;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::tasks::CancellationToken;
use tandem_common::{Context, Result, Subject, Tasks, pattern};
use tandem_state::PersistentTask;
use tokio::sync::watch;

/// OpenSearch's reason for a cancellation by a client.
pub const BY_USER: &str = "by user request";

/// The lowest id of a background task. Request ids never get this high.
const BACKGROUND_IDS_FROM: u64 = 1 << 40;

/// The node id of a task that belongs to no node.
pub const CLUSTER: &str = "cluster";

/// The running requests of this node.
#[derive(Debug, Default)]
pub struct TaskManager {
    state: Mutex<State>,
    results: Results,
}

#[derive(Debug, Default)]
struct State {
    running: BTreeMap<u64, Arc<Running>>,
    /// How many tasks have begun, by action.
    begun: BTreeMap<&'static str, u64>,
    /// The id of the latest background task.
    last_background: u64,
}

/// The requests of one action since the node started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Usage {
    /// How many have begun.
    pub begun: u64,
    /// How many of those still run.
    pub running: u64,
}

/// A long-running task that reports its progress.
pub trait Progress: std::fmt::Debug + Send + Sync {
    /// Returns the `status` of the task, given the reason for its cancellation.
    fn status(&self, cancelled: Option<&str>) -> Value;

    /// Returns its limit of documents per second, if it has one that can be changed. The value
    /// `None` is no limit.
    fn rate(&self) -> Option<&watch::Sender<Option<f64>>> {
        None
    }
}

#[derive(Debug)]
struct Running {
    id: u64,
    action: &'static str,
    start_millis: i64,
    began: Instant,
    opaque_id: Option<String>,
    cancellable: bool,
    parent: Option<u64>,
    subject: Subject,
    progress: Option<Arc<dyn Progress>>,
    described: Mutex<Described>,
    cancel: CancellationToken,
    done: CancellationToken,
}

/// The details of a request that become known while it runs.
#[derive(Debug, Default)]
struct Described {
    description: Option<Box<dyn Description>>,
    /// Why it was cancelled, and when, in epoch milliseconds.
    cancelled: Option<(String, i64)>,
}

/// The description of a task. It is formatted only when the task is listed.
pub trait Description: std::fmt::Display + std::fmt::Debug + Send {}

impl Description for String {}

/// A snapshot of a task.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TaskInfo {
    /// Its number on this node.
    pub id: u64,
    /// What it does, such as `indices:data/read/search`.
    pub action: String,
    /// Its description; empty if it has none.
    pub description: String,
    /// When it began, in epoch milliseconds.
    pub start_millis: i64,
    /// How long it has run.
    pub running: Duration,
    /// Whether it can be cancelled.
    pub cancellable: bool,
    /// When it was cancelled, in epoch milliseconds.
    pub cancelled_millis: Option<i64>,
    /// The `X-Opaque-Id` that it came with.
    pub opaque_id: Option<String>,
    /// The id of its parent, a persistent task that is reassigned if this node is lost.
    #[serde(default)]
    pub parent: Option<u64>,
    /// The name of the user who began it.
    #[serde(default)]
    pub user: Option<String>,
    /// Its progress, if it reports any.
    #[serde(default)]
    pub status: Option<Value>,
}

impl TaskInfo {
    /// OpenSearch's task type for it.
    pub fn kind(&self) -> &'static str {
        if self.parent.is_some() {
            "persistent"
        } else {
            "transport"
        }
    }

    /// The id of its parent, which is a persistent task.
    pub fn parent_name(&self) -> Option<String> {
        self.parent.map(|number| format!("{CLUSTER}:{number}"))
    }
}

/// The result of a background request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Finished {
    /// The task info at completion.
    pub info: TaskInfo,
    /// Its response or error.
    pub outcome: Result<Value>,
}

/// A task that was looked up by its id.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Task {
    /// It runs.
    Running(TaskInfo),
    /// It has ended.
    Finished(Finished),
}

/// Selects tasks.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TaskFilter {
    /// The one with this number.
    pub id: Option<u64>,
    /// Patterns of actions; empty for all.
    pub actions: Vec<String>,
    /// Only the children of this persistent task.
    #[serde(default)]
    pub parent: Option<u64>,
}

impl TaskFilter {
    fn takes(&self, task: &Running) -> bool {
        let named = self.actions.is_empty()
            || self
                .actions
                .iter()
                .any(|action| pattern::matches(action, task.action));
        named
            && self.id.is_none_or(|id| id == task.id)
            && self.parent.is_none_or(|parent| task.parent == Some(parent))
    }
}

impl Running {
    fn info(&self) -> TaskInfo {
        let described = self.described.lock();
        TaskInfo {
            id: self.id,
            action: self.action.to_owned(),
            description: described
                .description
                .as_ref()
                .map(ToString::to_string)
                .unwrap_or_default(),
            start_millis: self.start_millis,
            running: clock::now().saturating_duration_since(self.began),
            cancellable: self.cancellable,
            cancelled_millis: described.cancelled.as_ref().map(|(_, millis)| *millis),
            opaque_id: self.opaque_id.clone(),
            parent: self.parent,
            user: if let Subject::User(user) = &self.subject {
                Some(user.name.clone())
            } else {
                None
            },
            status: self.progress.as_ref().map(|progress| {
                progress.status(described.cancelled.as_ref().map(|(why, _)| why.as_str()))
            }),
        }
    }
}

impl TaskManager {
    /// Creates a manager that stores results in `folder`.
    pub fn new(folder: PathBuf) -> Self {
        Self {
            state: Mutex::default(),
            results: Results::new(folder),
        }
    }

    /// Registers the request of `context` until the returned guard is dropped.
    pub fn begin(self: &Arc<Self>, context: &Context, cancellable: bool) -> TaskGuard {
        self.add(context, cancellable, None, None)
    }

    /// Registers a cancellable child of a persistent task until the returned guard is dropped.
    pub fn begin_for_cluster(
        self: &Arc<Self>,
        context: &Context,
        task: PersistentTask<'_>,
    ) -> TaskGuard {
        self.add(context, true, Some(task.allocation_id()), None)
    }

    /// Registers a cancellable task that reports its progress. It replaces a request with the same
    /// id, and may outlive it.
    pub fn begin_with_progress(
        self: &Arc<Self>,
        context: &Context,
        progress: Arc<dyn Progress>,
    ) -> TaskGuard {
        self.add(context, true, None, Some(progress))
    }

    /// Returns an id for a task whose result is stored. Request ids restart at 1 in each process.
    /// These ids are derived from the clock, so they stay unique across restarts.
    pub fn background_id(&self) -> u64 {
        let mut state = self.state.lock();
        state.last_background = (state.last_background + 1)
            .max(clock::wall_millis().unsigned_abs())
            .max(BACKGROUND_IDS_FROM);
        state.last_background
    }

    fn add(
        self: &Arc<Self>,
        context: &Context,
        cancellable: bool,
        parent: Option<u64>,
        progress: Option<Arc<dyn Progress>>,
    ) -> TaskGuard {
        let task = Arc::new(Running {
            id: context.task,
            action: context.action.0,
            start_millis: clock::wall_millis(),
            began: clock::now(),
            opaque_id: context.opaque_id.clone(),
            cancellable,
            parent,
            subject: context.subject.clone(),
            progress,
            described: Mutex::default(),
            cancel: CancellationToken::new(),
            done: CancellationToken::new(),
        });
        let mut state = self.state.lock();
        let replaced = state.running.insert(task.id, Arc::clone(&task));
        if replaced.is_none() && task.id < BACKGROUND_IDS_FROM {
            *state.begun.entry(task.action).or_default() += 1;
        }
        TaskGuard {
            manager: Arc::clone(self),
            task,
        }
    }

    /// Sets the description of a request. It is not computed for a request that is not listed.
    pub fn describe<D: Description + 'static>(&self, id: u64, description: impl FnOnce() -> D) {
        let task = self.state.lock().running.get(&id).cloned();
        if let Some(task) = task {
            let description = description();
            task.described.lock().description = Some(Box::new(description));
        }
    }

    /// Returns the running tasks that match the filter, ordered by id. The tasks of follower
    /// indices always come last, after the tasks of their shards.
    pub fn list(&self, filter: &TaskFilter) -> Vec<TaskInfo> {
        let mut tasks: Vec<TaskInfo> = self.chosen(filter).iter().map(|task| task.info()).collect();
        tasks.sort_by_key(|task| task.action.starts_with(PersistentTask::Index("").action()));
        tasks
    }

    fn chosen(&self, filter: &TaskFilter) -> Vec<Arc<Running>> {
        self.state
            .lock()
            .running
            .values()
            .filter(|task| filter.takes(task))
            .cloned()
            .collect()
    }

    /// Looks up a running or finished task by its id.
    ///
    /// # Errors
    /// Its stored result cannot be read.
    #[tandem_common::boxed]
    pub async fn find(&self, id: u64) -> Result<Option<Task>> {
        let running = self.state.lock().running.get(&id).cloned();
        match running {
            Some(task) => Ok(Some(Task::Running(task.info()))),
            None => Ok(self.results.get(id).await?.map(Task::Finished)),
        }
    }

    /// Returns the counts of requests, by action.
    pub fn usage(&self) -> BTreeMap<String, Usage> {
        let state = self.state.lock();
        let begun = state.begun.iter().map(|(action, begun)| {
            (
                (*action).to_owned(),
                Usage {
                    begun: *begun,
                    running: 0,
                },
            )
        });
        let mut usage: BTreeMap<String, Usage> = begun.collect();
        for (_, task) in state.running.range(..BACKGROUND_IDS_FROM) {
            usage
                .get_mut(task.action)
                .into_iter()
                .for_each(|usage| usage.running += 1);
        }
        usage
    }

    /// Counts the running tasks that can be rethrottled.
    pub fn count_with_rate(&self) -> usize {
        self.state
            .lock()
            .running
            .values()
            .filter(|task| {
                task.progress
                    .as_ref()
                    .is_some_and(|progress| progress.rate().is_some())
            })
            .count()
    }

    /// Rethrottles a task and returns it; `None` if there is no such task or it cannot be
    /// throttled.
    pub fn rethrottle(&self, id: u64, rate: Option<f64>) -> Option<TaskInfo> {
        let task = self.state.lock().running.get(&id).cloned()?;
        task.progress.as_ref()?.rate()?.send_replace(rate);
        Some(task.info())
    }

    /// Cancels the cancellable tasks that match the filter, and returns them.
    pub fn cancel(&self, filter: &TaskFilter, reason: &str) -> Vec<TaskInfo> {
        let chosen: Vec<Arc<Running>> = self
            .chosen(filter)
            .into_iter()
            .filter(|task| task.cancellable)
            .collect();
        for task in &chosen {
            task.described
                .lock()
                .cancelled
                .get_or_insert_with(|| (reason.to_owned(), clock::wall_millis()));
            task.cancel.cancel();
        }
        chosen.iter().map(|task| task.info()).collect()
    }

    /// Waits until these tasks have ended. Returns whether they did so by `deadline`.
    #[tandem_common::boxed]
    pub async fn wait(&self, ids: &[u64], deadline: Instant) -> bool {
        for id in ids {
            let Some(task) = self.state.lock().running.get(id).cloned() else {
                continue;
            };
            let left = deadline.saturating_duration_since(clock::now());
            if clock::timeout(left, task.done.cancelled()).await.is_none() {
                return false;
            }
        }
        true
    }

    /// Runs `work` as a background task and keeps its result. Returns the task id.
    pub fn detach<F>(
        self: &Arc<Self>,
        tasks: &Tasks,
        context: &Context,
        description: String,
        work: F,
    ) -> u64
    where
        F: Future<Output = Result<Value>> + Send + 'static,
    {
        let guard = self.begin(
            &Context {
                task: self.background_id(),
                ..context.clone()
            },
            false,
        );
        let id = guard.task.id;
        guard.task.described.lock().description = Some(Box::new(description));
        tasks.spawn("detached request", async move {
            let outcome = work.await;
            guard.finish(outcome).await;
        });
        id
    }
}

/// A guard that unregisters a task when it is dropped.
#[derive(Debug)]
pub struct TaskGuard {
    manager: Arc<TaskManager>,
    task: Arc<Running>,
}

impl TaskGuard {
    /// Resolves with the reason once the request is cancelled.
    ///
    /// # Cancel safety
    /// It is cancellation safe.
    #[tandem_common::boxed]
    pub async fn cancelled(&self) -> String {
        self.task.cancel.cancelled().await;
        self.cancel_reason().unwrap_or_default()
    }

    /// Why the request was cancelled, if it was.
    pub fn cancel_reason(&self) -> Option<String> {
        self.task
            .described
            .lock()
            .cancelled
            .clone()
            .map(|(reason, _)| reason)
    }

    /// The token that is cancelled with the request.
    pub fn cancellation(&self) -> CancellationToken {
        self.task.cancel.clone()
    }

    /// Stores the result, and only then unregisters the task.
    #[tandem_common::boxed]
    pub async fn finish(self, outcome: Result<Value>) {
        let finished = Finished {
            info: self.task.info(),
            outcome,
        };
        self.manager.results.put(finished).await;
    }
}

impl Drop for TaskGuard {
    fn drop(&mut self) {
        let mut state = self.manager.state.lock();
        if state
            .running
            .get(&self.task.id)
            .is_some_and(|listed| Arc::ptr_eq(listed, &self.task))
        {
            state.running.remove(&self.task.id);
        }
        drop(state);
        self.task.done.cancel();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_common::Action;

    fn context(action: &'static str) -> Context {
        Context::background(Action(action))
    }

    fn actions(manager: &TaskManager, patterns: &[&str]) -> Vec<String> {
        let filter = TaskFilter {
            actions: patterns.iter().map(|&text| text.to_owned()).collect(),
            ..TaskFilter::default()
        };
        manager
            .list(&filter)
            .iter()
            .map(|task| task.action.clone())
            .collect()
    }

    #[tokio::test]
    async fn a_request_is_listed_while_it_runs() {
        let manager = Arc::new(TaskManager::default());
        let search = context("indices:data/read/search");
        let guard = manager.begin(&search, true);
        let other = manager.begin(&context("cluster:monitor/tasks/lists"), false);
        manager.describe(search.task, || "indices[a]".to_owned());
        assert_eq!(actions(&manager, &[]).len(), 2);
        assert_eq!(
            actions(&manager, &["*read*", "x"]),
            ["indices:data/read/search"]
        );
        let found = manager.find(search.task).await.unwrap();
        assert!(
            matches!(found, Some(Task::Running(info)) if info.description == "indices[a]" && info.cancellable)
        );
        drop((guard, other));
        assert_eq!(
            manager.usage()["indices:data/read/search"],
            Usage {
                begun: 1,
                running: 0
            }
        );
        assert!(
            actions(&manager, &[]).is_empty() && manager.find(search.task).await.unwrap().is_none()
        );
    }

    #[test]
    fn children_of_a_persistent_task_are_found_by_their_parent() {
        let manager = Arc::new(TaskManager::default());
        let shards = [0, 1].map(|shard| PersistentTask::Shard("f", shard));
        let _listed = shards.map(|task| manager.begin_for_cluster(&context("follow"), task));
        let _other = manager.begin(&context("search"), true);
        let parent = shards[1].allocation_id();
        let found = manager.list(&TaskFilter {
            parent: Some(parent),
            ..TaskFilter::default()
        });
        let shown: Vec<_> = found
            .iter()
            .map(|task| (task.kind(), task.parent_name(), task.cancellable))
            .collect();
        assert_eq!(
            shown,
            [("persistent", Some(format!("cluster:{parent}")), true)]
        );
    }

    #[tokio::test]
    async fn only_cancellable_tasks_are_cancelled() {
        let manager = Arc::new(TaskManager::default());
        let search = manager.begin(&context("search"), true);
        let merge = manager.begin(&context("merge"), false);
        let told = manager.cancel(&TaskFilter::default(), BY_USER);
        assert_eq!(
            told.iter()
                .map(|task| task.action.as_str())
                .collect::<Vec<_>>(),
            ["search"]
        );
        assert!(told[0].cancelled_millis.is_some());
        assert_eq!(search.cancelled().await, BY_USER);
        assert!(!merge.task.cancel.is_cancelled());
    }

    #[tokio::test]
    async fn the_result_of_a_background_task_is_stored() {
        let manager = Arc::new(TaskManager::default());
        let tasks = Tasks::new();
        let context = context("indices:admin/forcemerge");
        let (open, wait) = tokio::sync::oneshot::channel::<()>();
        let id = manager.detach(&tasks, &context, "Force-merge".to_owned(), async move {
            drop(wait.await);
            Ok(json!({"done": true}))
        });
        assert!(!manager.wait(&[id], clock::now()).await);
        drop(open);
        assert!(
            manager
                .wait(&[id], clock::now() + Duration::from_secs(30))
                .await
        );
        let Some(Task::Finished(found)) = manager.find(id).await.unwrap() else {
            panic!("it has ended")
        };
        assert_eq!(
            (found.info.description.as_str(), found.outcome.unwrap()),
            ("Force-merge", json!({"done": true}))
        );
    }
}
