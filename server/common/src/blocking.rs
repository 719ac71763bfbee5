//! The blocking pool: file and index work runs here, never on the threads that serve the network.

use crate::env::simulation;
use crate::error::{Error, Result};
use parking_lot::Mutex;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{JoinError, JoinHandle};

/// A boxed task, so that tokio's generic code is compiled once rather than for each caller.
type Work = Box<dyn FnOnce() + Send>;

/// Runs `work` on the blocking pool. A panic becomes an error of this call.
pub async fn run<T, F>(work: F) -> Result<T>
where
    T: Send + 'static,
    F: FnOnce() -> Result<T> + Send + 'static,
{
    let outcome = Arc::new(Mutex::new(None));
    let place = Arc::clone(&outcome);
    let ended = start(Box::new(move || *place.lock() = Some(work()))).await;
    let outcome = outcome.lock().take();
    outcome.unwrap_or_else(|| Err(without_outcome(ended)))
}

/// Runs `work` inline, even on a network thread. It is only for work that takes no longer than a hand-off to another thread. A panic
/// becomes an error of this call.
///
/// # Errors
/// `work` fails.
pub fn here<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    std::panic::catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|_| {
        tracing::error!("work panicked");
        Err(Error::internal("the operation failed unexpectedly"))
    })
}

#[allow(clippy::disallowed_methods, reason = "this is the one place that may")]
fn start(work: Work) -> JoinHandle<()> {
    match simulation::world() {
        Some(world) => simulated(world.work_wait(), work),
        None => tokio::task::spawn_blocking(work),
    }
}

fn without_outcome(ended: std::result::Result<(), JoinError>) -> Error {
    if let Err(error) = ended {
        tracing::error!(%error, "blocking work panicked");
    }
    Error::internal("the operation failed unexpectedly")
}

/// A simulation has one thread, so the work runs there in one step, after a delay. As on a real thread, it runs even if its caller is
/// cancelled.
#[allow(clippy::disallowed_methods, reason = "this is the one place that may")]
fn simulated(wait: Duration, work: Work) -> JoinHandle<()> {
    tokio::spawn(async move {
        if wait.is_zero() {
            tokio::task::yield_now().await;
        } else {
            tokio::time::sleep(wait).await;
        }
        work();
    })
}

/// Spawns a named thread. The caller controls its lifetime.
#[allow(clippy::disallowed_methods, reason = "this is the one place that may")]
pub fn thread(name: &str, work: impl FnOnce() + Send + 'static) -> std::io::Result<std::thread::JoinHandle<()>> {
    std::thread::Builder::new().name(name.to_owned()).spawn(work)
}

/// The nice level of background threads, at which one gets about a third of the CPU time of a normal thread.
const NICE_IN_BACKGROUND: i32 = 5;

/// Lowers the scheduling priority of this thread.
pub fn lower_thread_priority() {
    if let Err(error) = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICE_IN_BACKGROUND) {
        tracing::debug!(%error, "a thread keeps its priority");
    }
}
