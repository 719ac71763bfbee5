//! Starts the tasks that should run, and cancels those that should not.

use crate::tasks::{CancellationToken, Tasks};
use std::collections::BTreeMap;

/// Runs one task for each wanted key.
#[derive(Debug)]
pub struct Reconciler<K> {
    tasks: Tasks,
    name: &'static str,
    restarts: bool,
    running: BTreeMap<K, CancellationToken>,
}

impl<K: Ord> Reconciler<K> {
    /// Creates a reconciler whose tasks are called `name`. A task that ends is not started again
    /// while its key stays wanted.
    pub fn new(tasks: &Tasks, name: &'static str) -> Self {
        Self {
            tasks: tasks.clone(),
            name,
            restarts: false,
            running: BTreeMap::new(),
        }
    }

    /// As [`Self::new`], but the next pass starts a task that has ended again.
    pub fn restarting(tasks: &Tasks, name: &'static str) -> Self {
        Self {
            restarts: true,
            ..Self::new(tasks, name)
        }
    }

    /// Returns the keys that were wanted in the last pass.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.running.keys()
    }

    /// Cancels the tasks whose keys are not in `wanted`, and spawns what `start` returns for each
    /// key that has no task.
    pub fn reconcile<V, F>(
        &mut self,
        wanted: impl IntoIterator<Item = (K, V)>,
        mut start: impl FnMut(&K, V) -> F,
    ) where
        F: Future<Output = ()> + Send + 'static,
    {
        let wanted: BTreeMap<K, V> = wanted.into_iter().collect();
        self.running.retain(|key, token| {
            if !wanted.contains_key(key) {
                token.cancel();
            }
            !token.is_cancelled()
        });
        for (key, value) in wanted {
            if self.running.contains_key(&key) {
                continue;
            }
            let task = Box::pin(start(&key, value));
            let token = CancellationToken::new();
            let restarts = self.restarts;
            self.running.insert(key, token.clone());
            self.tasks.spawn(self.name, async move {
                tokio::select! {
                    biased;
                    () = token.cancelled() => {}
                    () = task => if restarts { token.cancel() },
                }
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn a_task_that_is_no_longer_wanted_is_cancelled() {
        let mut reconciler = Reconciler::new(&Tasks::new(), "test");
        let (held, dropped) = oneshot::channel::<()>();
        for wanted in [Some((1, held)), None] {
            reconciler.reconcile(wanted, |_, held| async move {
                let _held = held;
                std::future::pending::<()>().await;
            });
        }
        assert!(dropped.await.is_err());
    }

    #[tokio::test]
    async fn only_a_restarting_reconciler_repeats_a_task_that_has_ended() {
        let tasks = Tasks::new();
        for (mut reconciler, repeats) in [
            (Reconciler::new(&tasks, "test"), false),
            (Reconciler::restarting(&tasks, "test"), true),
        ] {
            for runs in [true, repeats] {
                let (done, is_done) = oneshot::channel();
                reconciler.reconcile([(1, done)], |_, done| async move { done.send(()).unwrap() });
                assert_eq!(is_done.await.is_ok(), runs);
            }
        }
    }
}
