//! The task manager: the running requests, and the results of those that ran in the background.
//!
//! Every request is registered from its first step to its response. A request with `wait_for_completion=false` continues as a task of its
//! own, and a bounded number of such results is kept for the get task API. Nothing survives a restart.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::state::PersistentTask;
use tandem_common::env::clock::{self, Instant};
use tandem_common::tasks::CancellationToken;
use tandem_common::{Context, Result, Tasks, pattern};

/// How many results of background requests are kept. Beyond that, the oldest are dropped.
const FINISHED_MAX: usize = 1_000;

/// OpenSearch's reason for a cancellation by a client.
pub const BY_USER: &str = "by user request";

/// The node id of a task that belongs to no node.
pub const CLUSTER: &str = "cluster";

/// The running requests of this node.
#[derive(Debug, Default)]
pub struct TaskManager {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    running: BTreeMap<u64, Arc<Running>>,
    finished: BTreeMap<u64, Finished>,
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
    described: Mutex<Described>,
    cancel: CancellationToken,
    done: CancellationToken,
}

/// The details of a request that become known while it runs.
#[derive(Debug, Default)]
struct Described {
    description: String,
    /// Why it was cancelled, and when, in epoch milliseconds.
    cancelled: Option<(String, i64)>,
}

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
    /// The id of the persistent task that it carries out, which moves elsewhere if this node is lost.
    #[serde(default)]
    pub parent: Option<u64>,
}

impl TaskInfo {
    /// OpenSearch's task type for it.
    pub fn kind(&self) -> &'static str {
        if self.parent.is_some() { "persistent" } else { "transport" }
    }

    /// The id of its parent, which is a persistent task.
    pub fn parent_name(&self) -> Option<String> {
        self.parent.map(|number| format!("{CLUSTER}:{number}"))
    }
}

/// The result of a background request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Finished {
    /// The request at its end.
    pub info: TaskInfo,
    /// Its answer.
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
        let named = self.actions.is_empty() || self.actions.iter().any(|action| pattern::matches(action, task.action));
        named && self.id.is_none_or(|id| id == task.id) && self.parent.is_none_or(|parent| task.parent == Some(parent))
    }
}

impl Running {
    fn info(&self) -> TaskInfo {
        let described = self.described.lock();
        TaskInfo {
            id: self.id,
            action: self.action.to_owned(),
            description: described.description.clone(),
            start_millis: self.start_millis,
            running: clock::now().saturating_duration_since(self.began),
            cancellable: self.cancellable,
            cancelled_millis: described.cancelled.as_ref().map(|(_, millis)| *millis),
            opaque_id: self.opaque_id.clone(),
            parent: self.parent,
        }
    }
}

impl TaskManager {
    /// Registers the request of `context` until the returned guard is dropped.
    pub fn begin(self: &Arc<Self>, context: &Context, cancellable: bool) -> TaskGuard {
        self.add(context, cancellable, None)
    }

    /// Registers a cancellable child of a persistent task until the returned guard is dropped.
    pub fn begin_for_cluster(self: &Arc<Self>, context: &Context, task: PersistentTask<'_>) -> TaskGuard {
        self.add(context, true, Some(task.allocation_id()))
    }

    fn add(self: &Arc<Self>, context: &Context, cancellable: bool, parent: Option<u64>) -> TaskGuard {
        let task = Arc::new(Running {
            id: context.task,
            action: context.action.0,
            start_millis: clock::wall_millis(),
            began: clock::now(),
            opaque_id: context.opaque_id.clone(),
            cancellable,
            parent,
            described: Mutex::default(),
            cancel: CancellationToken::new(),
            done: CancellationToken::new(),
        });
        self.state.lock().running.insert(task.id, Arc::clone(&task));
        TaskGuard { manager: Arc::clone(self), task }
    }

    /// Sets the description of a request. It is not computed for a request that is not listed.
    pub fn describe(&self, id: u64, description: impl FnOnce() -> String) {
        let task = self.state.lock().running.get(&id).cloned();
        if let Some(task) = task {
            let description = description();
            task.described.lock().description = description;
        }
    }

    /// Returns the running tasks that match the filter, by id. The tasks of follower indices come last, after those of their shards,
    /// whichever began first.
    pub fn list(&self, filter: &TaskFilter) -> Vec<TaskInfo> {
        let mut tasks: Vec<TaskInfo> = self.chosen(filter).iter().map(|task| task.info()).collect();
        tasks.sort_by_key(|task| task.action.starts_with(PersistentTask::Index("").action()));
        tasks
    }

    fn chosen(&self, filter: &TaskFilter) -> Vec<Arc<Running>> {
        self.state.lock().running.values().filter(|task| filter.takes(task)).cloned().collect()
    }

    /// A request by its number, running or ended.
    pub fn find(&self, id: u64) -> Option<Task> {
        let state = self.state.lock();
        match state.running.get(&id) {
            Some(task) => Some(Task::Running(task.info())),
            None => state.finished.get(&id).cloned().map(Task::Finished),
        }
    }

    /// Cancels the cancellable tasks that match the filter, and returns them.
    pub fn cancel(&self, filter: &TaskFilter, reason: &str) -> Vec<TaskInfo> {
        let chosen: Vec<Arc<Running>> = self.chosen(filter).into_iter().filter(|task| task.cancellable).collect();
        for task in &chosen {
            task.described.lock().cancelled.get_or_insert_with(|| (reason.to_owned(), clock::wall_millis()));
            task.cancel.cancel();
        }
        chosen.iter().map(|task| task.info()).collect()
    }

    /// Waits until these tasks have ended. Returns whether they did so by `deadline`.
    #[tandem_common::boxed]
    pub async fn wait(&self, ids: &[u64], deadline: Instant) -> bool {
        for id in ids {
            let Some(task) = self.state.lock().running.get(id).cloned() else { continue };
            let left = deadline.saturating_duration_since(clock::now());
            if clock::timeout(left, task.done.cancelled()).await.is_none() {
                return false;
            }
        }
        true
    }

    /// Runs `work` as a background task and keeps its result. Returns the task id.
    pub fn detach<F>(self: &Arc<Self>, tasks: &Tasks, context: &Context, description: String, work: F) -> u64
    where
        F: Future<Output = Result<Value>> + Send + 'static,
    {
        let guard = self.begin(context, false);
        let id = guard.task.id;
        guard.task.described.lock().description = description;
        tasks.spawn("detached request", async move {
            let outcome = work.await;
            guard.finish(outcome);
        });
        id
    }
}

/// A listed request; dropping it takes the request off the list.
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
        self.task.described.lock().cancelled.clone().map(|(reason, _)| reason).unwrap_or_default()
    }

    fn finish(&self, outcome: Result<Value>) {
        let finished = Finished { info: self.task.info(), outcome };
        let mut state = self.manager.state.lock();
        state.finished.insert(self.task.id, finished);
        while state.finished.len() > FINISHED_MAX {
            state.finished.pop_first();
        }
    }
}

impl Drop for TaskGuard {
    fn drop(&mut self) {
        self.manager.state.lock().running.remove(&self.task.id);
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
        let filter = TaskFilter { actions: patterns.iter().map(|&text| text.to_owned()).collect(), ..TaskFilter::default() };
        manager.list(&filter).iter().map(|task| task.action.clone()).collect()
    }

    #[test]
    fn a_request_is_listed_while_it_runs() {
        let manager = Arc::new(TaskManager::default());
        let search = context("indices:data/read/search");
        let guard = manager.begin(&search, true);
        let other = manager.begin(&context("cluster:monitor/tasks/lists"), false);
        manager.describe(search.task, || "indices[a]".to_owned());
        assert_eq!(actions(&manager, &[]).len(), 2);
        assert_eq!(actions(&manager, &["*read*", "x"]), ["indices:data/read/search"]);
        assert!(matches!(manager.find(search.task), Some(Task::Running(info)) if info.description == "indices[a]" && info.cancellable));
        drop((guard, other));
        assert!(actions(&manager, &[]).is_empty() && manager.find(search.task).is_none());
    }

    #[test]
    fn what_runs_for_the_cluster_is_found_by_its_parent() {
        let manager = Arc::new(TaskManager::default());
        let shards = [0, 1].map(|shard| PersistentTask::Shard("f", shard));
        let _listed = shards.map(|task| manager.begin_for_cluster(&context("follow"), task));
        let _other = manager.begin(&context("search"), true);
        let parent = shards[1].allocation_id();
        let found = manager.list(&TaskFilter { parent: Some(parent), ..TaskFilter::default() });
        let shown: Vec<_> = found.iter().map(|task| (task.kind(), task.parent_name(), task.cancellable)).collect();
        assert_eq!(shown, [("persistent", Some(format!("cluster:{parent}")), true)]);
    }

    #[tokio::test]
    async fn only_what_can_be_cancelled_is_told_to_end() {
        let manager = Arc::new(TaskManager::default());
        let search = manager.begin(&context("search"), true);
        let merge = manager.begin(&context("merge"), false);
        let told = manager.cancel(&TaskFilter::default(), BY_USER);
        assert_eq!(told.iter().map(|task| task.action.as_str()).collect::<Vec<_>>(), ["search"]);
        assert!(told[0].cancelled_millis.is_some());
        assert_eq!(search.cancelled().await, BY_USER);
        assert!(!merge.task.cancel.is_cancelled());
    }

    #[tokio::test]
    async fn the_answer_of_a_request_that_nobody_waited_for_is_kept() {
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
        assert!(manager.wait(&[id], clock::now() + Duration::from_secs(30)).await);
        let Some(Task::Finished(found)) = manager.find(id) else { panic!("it has ended") };
        assert_eq!((found.info.description.as_str(), found.outcome.unwrap()), ("Force-merge", json!({"done": true})));
    }

    #[test]
    fn old_answers_make_room_for_new_ones() {
        let manager = Arc::new(TaskManager::default());
        let ids: Vec<u64> = (0..=FINISHED_MAX)
            .map(|_| {
                let guard = manager.begin(&context("x"), false);
                guard.finish(Ok(Value::Null));
                guard.task.id
            })
            .collect();
        assert!(manager.find(ids[0]).is_none() && manager.find(ids[FINISHED_MAX]).is_some());
    }
}
