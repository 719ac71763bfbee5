//! Background tasks: each has a name, ends on cancellation, and is waited for when the node stops.

use crate::log;
use futures::FutureExt as _;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
pub use tokio_util::sync::CancellationToken;

type Boxed = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Spawns every task of a node. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Tasks {
    inner: Arc<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    cancelled: CancellationToken,
    /// Cancelled when the time for a graceful stop is over.
    aborted: CancellationToken,
    /// Each running task holds a receiver.
    running: watch::Sender<()>,
}

impl Tasks {
    /// Creates an empty set of tasks.
    pub fn new() -> Self {
        Self::default()
    }

    /// Runs `task` until it ends or the node stops. A panic ends the task, is logged, and leaves
    /// the node running.
    pub fn spawn<F>(&self, name: &'static str, task: F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.start(name, Box::pin(task), self.cancellation());
    }

    /// Runs `task`, which handles cancellation itself. For a task that must finish its current work
    /// before it stops.
    pub fn spawn_graceful<F>(&self, name: &'static str, task: F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.start(name, Box::pin(task), self.inner.aborted.clone());
    }

    /// Tasks are boxed, so that tokio's task machinery is compiled once instead of once per task
    /// type.
    #[allow(
        clippy::disallowed_methods,
        reason = "this is the one place that may spawn"
    )]
    fn start(&self, name: &'static str, task: Boxed, end: CancellationToken) {
        crate::budget::commit();
        let running = self.inner.running.subscribe();
        tokio::spawn(async move {
            let _running = running;
            tokio::select! {
                biased;
                () = end.cancelled() => {}
                outcome = AssertUnwindSafe(task).catch_unwind() => {
                    if outcome.is_err() {
                        log::error!(task = name, "task panicked");
                    }
                }
            }
        });
    }

    /// The token that is cancelled when the node stops.
    pub fn cancellation(&self) -> CancellationToken {
        self.inner.cancelled.clone()
    }

    /// Cancels every task and waits up to `limit` for them to end. Graceful tasks that are still
    /// running after that are aborted.
    pub async fn stop(&self, limit: Duration) {
        self.inner.cancelled.cancel();
        if tokio::time::timeout(limit, self.inner.running.closed())
            .await
            .is_err()
        {
            log::warn!(
                tasks = self.inner.running.receiver_count(),
                "tasks did not end in time"
            );
            self.inner.aborted.cancel();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot::{self, error::TryRecvError};

    const LIMIT: Duration = Duration::from_secs(30);

    async fn hold_for_ever(_held: oneshot::Sender<()>) {
        std::future::pending().await
    }

    #[tokio::test]
    async fn a_cancelled_task_is_gone_when_stop_returns() {
        let tasks = Tasks::new();
        let (held, mut dropped) = oneshot::channel();
        tasks.spawn("waits", hold_for_ever(held));
        tokio::task::yield_now().await;
        tasks.stop(LIMIT).await;
        assert_eq!(dropped.try_recv(), Err(TryRecvError::Closed));
    }

    #[tokio::test]
    async fn stop_waits_for_a_graceful_task_that_begins_meanwhile() {
        let tasks = Tasks::new();
        let (done, mut is_done) = oneshot::channel();
        let spawner = tasks.clone();
        tasks.spawn_graceful("first", async move {
            spawner.cancellation().cancelled().await;
            spawner.spawn_graceful("second", async move {
                for _ in 0..100 {
                    tokio::task::yield_now().await;
                }
                done.send(()).unwrap();
            });
        });
        tasks.stop(LIMIT).await;
        assert_eq!(is_done.try_recv(), Ok(()));
    }

    #[tokio::test]
    async fn a_graceful_task_is_aborted_at_the_limit() {
        let tasks = Tasks::new();
        let (held, dropped) = oneshot::channel();
        tasks.spawn_graceful("waits", hold_for_ever(held));
        tasks.stop(Duration::ZERO).await;
        assert!(tokio::time::timeout(LIMIT, dropped).await.is_ok());
    }
}
