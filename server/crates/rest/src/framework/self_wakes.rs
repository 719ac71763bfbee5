//! Polls a future again at once if it has woken itself.
//!
//! hyper passes a body to its handler through a channel, and both ends are in the connection's
//! task. tokio takes a task that wakes itself for one that yields, and wakes a second worker to
//! steal it. That costs several system calls for each request.

use futures::task::AtomicWaker;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll, Wake, Waker};

/// After this many polls in a row the task does yield, so that a busy connection cannot keep its
/// thread.
const POLLS_MAX: usize = 4;

const WAITING: u8 = 0;
const POLLING: u8 = 1;
/// Another poll is certain to follow.
const WOKEN: u8 = 2;

/// The waker of one future. It wakes the task only between polls.
#[derive(Default)]
pub(super) struct SelfWakes {
    state: AtomicU8,
    task: AtomicWaker,
}

impl SelfWakes {
    pub(super) fn drive<F: Future>(
        self: &Arc<Self>,
        mut future: Pin<&mut F>,
        task: &Waker,
    ) -> Poll<F::Output> {
        self.task.register(task);
        let waker = Waker::from(Arc::clone(self));
        for _ in 0..POLLS_MAX {
            // Unlike a store, a swap sees what a thread has written before it woke the future.
            self.state.swap(POLLING, Ordering::AcqRel);
            let polled = future.as_mut().poll(&mut Context::from_waker(&waker));
            if polled.is_ready()
                || self
                    .state
                    .compare_exchange(POLLING, WAITING, Ordering::AcqRel, Ordering::Acquire)
                    .is_ok()
            {
                return polled;
            }
        }
        task.wake_by_ref();
        Poll::Pending
    }
}

impl Wake for SelfWakes {
    fn wake(self: Arc<Self>) {
        if self.state.swap(WOKEN, Ordering::AcqRel) == WAITING {
            self.task.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::poll_fn;

    #[derive(Default)]
    struct WakeCount(AtomicU8);

    impl Wake for WakeCount {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn the_task_is_woken_only_between_polls_or_to_yield() {
        for (self_wakes, polls, task_wakes) in [(0, 1, 0), (2, 3, 0), (usize::MAX, POLLS_MAX, 1)] {
            let count = Arc::new(WakeCount::default());
            let mut wakers: Vec<Waker> = Vec::new();
            let mut future = poll_fn(|context| {
                if wakers.len() < self_wakes {
                    context.waker().wake_by_ref();
                }
                wakers.push(context.waker().clone());
                Poll::<()>::Pending
            });
            assert!(
                Arc::new(SelfWakes::default())
                    .drive(Pin::new(&mut future), &Waker::from(Arc::clone(&count)))
                    .is_pending()
            );
            assert_eq!(
                (wakers.len(), count.0.load(Ordering::Relaxed)),
                (polls, task_wakes)
            );
            wakers[0].wake_by_ref();
            assert_eq!(count.0.load(Ordering::Relaxed), 1);
        }
    }
}
