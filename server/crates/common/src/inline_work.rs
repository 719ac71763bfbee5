//! Keeps sockets and timers served while work that runs inline, on a network thread, waits for a
//! stalled disk.
//!
//! One network thread is always left free. tokio lets an idle thread sleep even if no other one
//! watches the sockets, so a watchdog wakes it.

use std::io;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{self, Thread};
use std::time::Duration;
use tokio::runtime::Handle;

/// The longest time for which inline work can leave the sockets unwatched.
const WAKE_INTERVAL: Duration = Duration::from_millis(100);

/// The inline work of this process.
pub static INLINE_WORK: InlineWork = InlineWork::new();

/// Counts the inline work of a runtime. It has no limit before [`Self::watch`].
#[derive(Debug)]
pub struct InlineWork {
    running: AtomicUsize,
    watchdog: OnceLock<Watchdog>,
}

#[derive(Debug)]
struct Watchdog {
    thread: Thread,
    network_threads: usize,
}

impl InlineWork {
    const fn new() -> Self {
        Self {
            running: AtomicUsize::new(0),
            watchdog: OnceLock::new(),
        }
    }

    /// Starts the watchdog, which lives as long as the process and sleeps while nothing runs
    /// inline.
    ///
    /// # Errors
    /// Its thread cannot be started.
    pub fn watch(&'static self, runtime: Handle) -> io::Result<()> {
        let network_threads = runtime.metrics().num_workers();
        let started = thread::Builder::new()
            .name("inline-watchdog".to_owned())
            .spawn(move || self.keep_awake(&runtime))?;
        self.watchdog.get_or_init(|| Watchdog {
            thread: started.thread().clone(),
            network_threads,
        });
        Ok(())
    }

    fn keep_awake(&self, runtime: &Handle) {
        loop {
            if self.running.load(Ordering::Relaxed) == 0 {
                thread::park();
            } else {
                drop(runtime.spawn(async {}));
            }
            thread::sleep(WAKE_INTERVAL);
        }
    }

    /// Returns `None` if the work would take the last free network thread.
    pub fn admit(&self) -> Option<InlinePermit<'_>> {
        let running = self.running.fetch_add(1, Ordering::Relaxed) + 1;
        let permit = InlinePermit(&self.running);
        let Some(watchdog) = self.watchdog.get() else {
            return Some(permit);
        };
        watchdog.thread.unpark();
        (running < watchdog.network_threads).then_some(permit)
    }
}

/// Counts work as running until it is dropped.
#[derive(Debug)]
pub struct InlinePermit<'w>(&'w AtomicUsize);

impl Drop for InlinePermit<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::clock;
    use std::sync::mpsc;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn timers_fire_while_inline_work_is_stalled() {
        static WORK: InlineWork = InlineWork::new();
        WORK.watch(Handle::current()).unwrap();
        let (sender, receiver) = mpsc::channel::<()>();
        let stalled = Handle::current().spawn(async move {
            // The task continues on the thread that watches the timers.
            clock::sleep(WAKE_INTERVAL / 4).await;
            let _permit = WORK.admit().unwrap();
            assert!(WORK.admit().is_none());
            receiver.recv_timeout(Duration::from_secs(10))
        });
        clock::sleep(WAKE_INTERVAL).await;
        sender.send(()).unwrap();
        assert_eq!(stalled.await.unwrap(), Ok(()));
        assert!(WORK.admit().is_some());
    }
}
