//! The blocking pool: file and index work runs here, never on the threads that serve the network.
//!
//! The pool has a fixed size, so that the threads of a node do not grow with its shards. Each
//! [`Lane`] may use only a part of it: slow work of one kind cannot hold up the others, and some
//! threads are always left for the translogs and Raft. Work that waits for something outside the
//! node does not belong here, but in [`crate::outside`].

use crate::budget::{self, Budget};
use crate::env::simulation;
use crate::error::{Error, Result};
use crate::log;
use parking_lot::Mutex;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::{JoinError, JoinHandle};

/// A boxed task, so that tokio's generic code is compiled once rather than for each caller.
type Work = Box<dyn FnOnce() + Send>;

/// A kind of blocking work. It waits, in order of arrival, while its kind has all the threads that
/// it may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Work that ends soon.
    Short,
    /// Searches and scripts, which take as long as a client makes them. All of this work is
    /// stoppable: see [`run_stoppable`].
    Requests,
    /// Work on the whole store of a shard.
    Stores,
    /// Work that never waits for a lane: Raft's, and work whose caller limits it.
    Express,
}

/// The permits of the lanes before [`Lane::Express`]. Unset in a process that has not called
/// [`divide_pool`].
static LANES: OnceLock<[Semaphore; 3]> = OnceLock::new();

/// The threads that only [`Lane::Express`] may use, besides [`index_threads`].
const EXPRESS_THREADS: usize = 5;

/// The number of processors that the node was given, or has found.
static ALLOCATED: OnceLock<usize> = OnceLock::new();

/// Returns the number of processors that the process may use.
pub fn available_processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Puts `node.processors` in force. It has no effect once any pool has been sized.
pub fn allocate_processors(count: usize) {
    ALLOCATED.get_or_init(|| count.max(1));
}

/// Returns `node.processors`, or else the available processors.
pub fn allocated_processors() -> usize {
    *ALLOCATED.get_or_init(available_processors)
}

/// Returns the number of processors that limits are derived from: at least two, and in a simulation
/// the same on every machine.
pub fn processors() -> usize {
    if simulation::is_active() {
        2
    } else {
        allocated_processors().max(2)
    }
}

/// Returns how many indices of a node may be worked on at a time.
pub fn index_threads() -> usize {
    2 * processors() + 3
}

/// Puts the limits of the lanes in force for this process, and returns the size that the pool must
/// have.
pub fn divide_pool() -> usize {
    let lanes = [processors() + 6, 2 * processors() + 2, processors() + 4];
    LANES.get_or_init(|| lanes.map(Semaphore::new));
    lanes.iter().sum::<usize>() + index_threads() + EXPRESS_THREADS
}

/// Runs `work` in [`Lane::Short`]. A panic becomes an error of this call.
pub fn run<T, F>(work: F) -> impl Future<Output = Result<T>>
where
    T: Send + 'static,
    F: FnOnce() -> Result<T> + Send + 'static,
{
    run_in(Lane::Short, work)
}

/// Runs `work` on the blocking pool. A panic becomes an error of this call.
///
/// # Cancel safety
/// Once the future has been polled, the work runs to completion, except in [`Lane::Requests`].
pub fn run_in<T, F>(lane: Lane, work: F) -> impl Future<Output = Result<T>>
where
    T: Send + 'static,
    F: FnOnce() -> Result<T> + Send + 'static,
{
    run_for(lane, (lane == Lane::Requests).then(Waiting::default), work)
}

/// Like [`run_in`], for work that changes nothing. It stops when the future is dropped, or when its
/// request exceeds its budget.
pub fn run_stoppable<T, F>(lane: Lane, work: F) -> impl Future<Output = Result<T>>
where
    T: Send + 'static,
    F: FnOnce() -> Result<T> + Send + 'static,
{
    run_for(lane, Some(Waiting::default()), work)
}

async fn run_for<T, F>(lane: Lane, waiting: Option<Waiting>, work: F) -> Result<T>
where
    T: Send + 'static,
    F: FnOnce() -> Result<T> + Send + 'static,
{
    let outcome = Arc::new(Mutex::new(None));
    let slot = Arc::clone(&outcome);
    let ended = start(
        lane,
        waiting.as_ref(),
        budgeted(
            lane,
            waiting.as_ref(),
            Box::new(move || *slot.lock() = Some(work())),
        ),
    )
    .await;
    let outcome = outcome.lock().take();
    match outcome {
        Some(outcome) => outcome,
        None => Err(without_outcome(waiting, ended)),
    }
}

/// The caller of stoppable work. Dropping it stops the work.
#[derive(Default)]
struct Waiting {
    abandoned: Arc<AtomicBool>,
    /// Why the work was stopped.
    stopped: Arc<OnceLock<Error>>,
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.abandoned.store(true, Ordering::Relaxed);
    }
}

/// Charges `work` to the current request. What long work on a store allocates belongs to the shard,
/// whoever has caused it.
fn budgeted(lane: Lane, waiting: Option<&Waiting>, work: Work) -> Work {
    budget::commit();
    let Some(waiting) = waiting else {
        let budget = if lane == Lane::Short {
            Budget::for_pool(None)
        } else {
            Budget::default()
        };
        return Box::new(move || budget.enter(work));
    };
    let budget = Budget::for_pool(Some(Arc::clone(&waiting.abandoned)));
    let stopped = Arc::clone(&waiting.stopped);
    let work = move || {
        work();
        Ok(())
    };
    Box::new(move || {
        if let Err(error) = budget.enter(|| budget::guarded(work)) {
            stopped.get_or_init(|| error);
        }
    })
}

/// Runs `work` inline, even on a network thread. It is only for work that takes no longer than a
/// hand-off to another thread. A panic becomes an error of this call.
///
/// # Errors
/// `work` fails.
pub fn here<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    std::panic::catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|payload| {
        drop(budget::pass_on(payload));
        log::error!("work panicked");
        Err(Error::internal("the operation failed unexpectedly"))
    })
}

#[allow(clippy::disallowed_methods, reason = "this is the one place that may")]
fn start(lane: Lane, waiting: Option<&Waiting>, work: Work) -> JoinHandle<()> {
    if let Some(world) = simulation::world() {
        let scan = if lane == Lane::Stores && waiting.is_some() {
            world.scan_wait()
        } else {
            Duration::ZERO
        };
        return simulated(world.work_wait() + scan, work);
    }
    let Some(permits) = LANES.get().and_then(|lanes| lanes.get(lane as usize)) else {
        return tokio::task::spawn_blocking(work);
    };
    let spawn = move |permit: Option<SemaphorePermit<'static>>| {
        tokio::task::spawn_blocking(move || {
            work();
            drop(permit);
        })
    };
    match permits.try_acquire() {
        Ok(permit) => spawn(Some(permit)),
        // A task waits in place of the caller, which may be cancelled.
        Err(_) => tokio::spawn(async move {
            if let Err(error) = spawn(permits.acquire().await.ok()).await
                && error.is_panic()
            {
                std::panic::resume_unwind(error.into_panic());
            }
        }),
    }
}

fn without_outcome(waiting: Option<Waiting>, ended: std::result::Result<(), JoinError>) -> Error {
    if let Some(reason) = waiting.and_then(|waiting| waiting.stopped.get().cloned()) {
        return reason;
    }
    if let Err(error) = ended {
        log::error!(%error, "blocking work panicked");
    }
    Error::internal("the operation failed unexpectedly")
}

/// A simulation has one thread, so the work runs there in one step, after a delay. As on a real
/// thread, it runs even if its caller is cancelled.
#[allow(clippy::disallowed_methods, reason = "this is the one place that may")]
fn simulated(wait: Duration, work: Work) -> JoinHandle<()> {
    tokio::spawn(async move {
        if wait.is_zero() {
            tokio::task::yield_now().await;
        } else {
            tokio::time::sleep(wait).await;
        }
        crate::env::disk::condition::run_simulated(work).await;
    })
}

/// Runs file work that cannot be awaited, as in a destructor. A network thread first hands its
/// other tasks to another thread.
pub fn in_place(work: impl FnOnce()) {
    if Handle::try_current()
        .is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread)
    {
        tokio::task::block_in_place(work);
    } else {
        work();
    }
}

/// Spawns a named thread. The caller controls its lifetime.
#[allow(clippy::disallowed_methods, reason = "this is the one place that may")]
pub fn thread(
    name: &str,
    work: impl FnOnce() + Send + 'static,
) -> std::io::Result<std::thread::JoinHandle<()>> {
    std::thread::Builder::new()
        .name(name.to_owned())
        .spawn(work)
}

/// The nice level of background threads, at which one gets about a third of the CPU time of a
/// normal thread.
const NICE_IN_BACKGROUND: i32 = 5;

/// Lowers the scheduling priority of this thread.
pub fn lower_thread_priority() {
    if let Err(error) =
        rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICE_IN_BACKGROUND)
    {
        log::debug!(%error, "a thread keeps its priority");
    }
}
