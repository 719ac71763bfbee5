//! Blocking calls that wait for something outside the node, such as a network mount or a name
//! server.
//!
//! Such a call may never return, and cannot be interrupted. So it gets a thread of its own rather
//! than one of the blocking pool, and its caller stops waiting at a limit. The threads are bounded,
//! also for each target, so that one that hangs leaves room for the others. Code that cannot await
//! uses [`bounded_fs`].

pub mod bounded_fs;

use crate::env::{clock, simulation};
use crate::error::Result;
use crate::{blocking, budget};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{Semaphore, oneshot};

static FILES: Outside = Outside::new("files", 32, 2);
const FILES_LIMIT: Duration = Duration::from_secs(30);

/// Runs `work`, which reads files that settings name, such as credentials and certificates. They
/// may be on a mount that hangs. `target` names the file, or what the files are for.
///
/// # Errors
/// `work` fails, or does not end in time.
pub async fn read_files<T: Send + 'static>(
    target: &str,
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    FILES.run(target, FILES_LIMIT, work).await?
}

/// The threads for one kind of call.
pub struct Outside {
    name: &'static str,
    threads: Semaphore,
    threads_per_target: usize,
    /// The turns of the targets that have a call running or waiting.
    targets: Mutex<BTreeMap<String, Weak<Semaphore>>>,
}

impl Outside {
    /// `name` is that of the threads.
    pub const fn new(name: &'static str, threads: usize, threads_per_target: usize) -> Self {
        Self {
            name,
            threads: Semaphore::const_new(threads),
            threads_per_target,
            targets: Mutex::new(BTreeMap::new()),
        }
    }

    /// Runs `work`, which waits for `target`.
    ///
    /// # Errors
    /// The work has not ended within `limit`, which includes the wait for a thread; it has
    /// panicked.
    ///
    /// # Cancel safety
    /// Work that has begun goes on, also after the limit. Work that still waits for a thread never
    /// runs.
    pub async fn run<T: Send + 'static>(
        &'static self,
        target: &str,
        limit: Duration,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        if simulation::is_active() {
            return blocking::run(move || Ok(work()))
                .await
                .map_err(io::Error::other);
        }
        budget::commit();
        let (done, outcome) = oneshot::channel();
        let call = async {
            self.start(target, Box::new(move || drop(done.send(work()))))
                .await?;
            outcome
                .await
                .map_err(|_| io::Error::other("the operation failed unexpectedly"))
        };
        let late = || {
            io::Error::new(
                io::ErrorKind::TimedOut,
                format!(
                    "no answer for [{target}] within [{}] seconds",
                    limit.as_secs()
                ),
            )
        };
        clock::timeout(limit, call)
            .await
            .unwrap_or_else(|| Err(late()))
    }

    async fn start(&'static self, target: &str, work: Box<dyn FnOnce() + Send>) -> io::Result<()> {
        let turn = self
            .turns_of(target)
            .acquire_owned()
            .await
            .map_err(io::Error::other)?;
        let thread = self.threads.acquire().await.map_err(io::Error::other)?;
        let run = move || {
            work();
            drop((turn, thread));
        };
        blocking::thread(self.name, run)?;
        Ok(())
    }

    fn turns_of(&self, target: &str) -> Arc<Semaphore> {
        let mut targets = self.targets.lock();
        targets
            .get(target)
            .and_then(Weak::upgrade)
            .unwrap_or_else(|| {
                let turns = Arc::new(Semaphore::new(self.threads_per_target));
                targets.retain(|_, turns| turns.strong_count() > 0);
                targets.insert(target.to_owned(), Arc::downgrade(&turns));
                turns
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;

    const LONG: Duration = Duration::from_secs(60);

    #[tokio::test]
    async fn a_target_that_hangs_holds_only_its_own_threads() {
        static CALLS: Outside = Outside::new("test", 3, 2);
        let mut releases = Vec::new();
        let (began, beginnings) = mpsc::channel();
        for _ in 0..5 {
            let (release, held) = mpsc::channel::<()>();
            let began = began.clone();
            releases.push(release);
            let late = CALLS
                .run("hung", Duration::ZERO, move || {
                    (began.send(()), held.recv())
                })
                .await
                .unwrap_err();
            assert_eq!(late.kind(), io::ErrorKind::TimedOut);
        }
        assert_eq!(CALLS.run("sound", LONG, || 7).await.unwrap(), 7);
        drop((releases, began));
        assert_eq!(
            beginnings.iter().count(),
            2,
            "a call that was given up before its turn never runs"
        );
        assert_eq!(CALLS.run("hung", LONG, || 8).await.unwrap(), 8);
    }
}
