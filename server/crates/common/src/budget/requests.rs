//! Polls the future of a request under its budget. A future moves between threads, so each poll
//! enters the budget anew.

use super::time::expired;
use super::{Budget, Stops, stopping, with_account};
use crate::blocking::{self, Lane};
use crate::env::clock;
use crate::error::Result;
use futures::future::BoxFuture;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;
use tokio::sync::Notify;

/// A read that holds this much takes milliseconds to reduce and render it.
const HEAVY_BYTES: u64 = 4 << 20;

/// A longer interval means never.
const INTERVAL_MAX: Duration = Duration::from_secs(365 * 24 * 3_600);

impl Budget {
    /// Charges what `future` allocates to this budget. Only its guarded parts are stopped.
    pub fn count<F: Future + Unpin>(self, mut future: F) -> impl Future<Output = F::Output> {
        poll_fn(move |context| self.clone().enter(|| Pin::new(&mut future).poll(context)))
    }
}

fn poll_stopping<T>(
    stops: Stops,
    future: &mut (impl Future<Output = Result<T>> + Unpin),
    context: &mut Context<'_>,
) -> Poll<Result<T>> {
    stopping(stops, || Ok(Pin::new(future).poll(context)))
        .unwrap_or_else(|error| Poll::Ready(Err(error)))
}

/// Like [`super::guarded`], for a future.
pub fn guard<T>(
    mut future: impl Future<Output = Result<T>> + Unpin,
) -> impl Future<Output = Result<T>> {
    poll_fn(move |context| poll_stopping(Stops::Always, &mut future, context))
}

/// Like [`guard`], and cancels `future` after `interval`.
///
/// # Errors
/// `future` fails or is stopped.
pub async fn cancel_after<T>(
    interval: Duration,
    mut future: impl Future<Output = Result<T>> + Unpin,
) -> Result<T> {
    if interval > INTERVAL_MAX {
        return future.await;
    }
    let Some(at) = clock::now().checked_add(interval) else {
        return future.await;
    };
    let cancellation = Some((at, interval));
    let watched = poll_fn(move |context| {
        let mut budget = Budget::current();
        budget.times.cancellation = cancellation;
        budget.enter(|| poll_stopping(Stops::Always, &mut future, context))
    });
    clock::timeout(interval, watched)
        .await
        .unwrap_or_else(|| Err(expired(interval)))
}

/// Has the current request polled on the blocking pool from now on. There it holds up no other
/// client, and its connection is watched.
pub fn mark_heavy() {
    with_account(|account| account.is_heavy.store(true, Ordering::Relaxed));
}

/// Limits the CPU time of the current request while it can be stopped. For a change, that is while
/// it is validated.
pub fn limit_validation(cpu_time: Duration) {
    with_account(|account| *account.validation_max.get_or_init(|| cpu_time));
}

/// Continues a read on the blocking pool: see [`mark_heavy`].
pub async fn move_to_pool() {
    mark_heavy();
    tokio::task::yield_now().await;
}

/// Serves a request that changes nothing, and so can be stopped anywhere.
///
/// # Errors
/// `handler` fails or is stopped.
pub async fn serve_read<T: Send + 'static>(
    mut handler: BoxFuture<'static, Result<T>>,
) -> Result<T> {
    let inline = poll_fn(|context| {
        let is_heavy = with_account(|account| {
            account.is_heavy.load(Ordering::Relaxed) || account.held() >= HEAVY_BYTES
        });
        if is_heavy == Some(true) {
            Poll::Ready(None)
        } else {
            poll_stopping(Stops::Always, &mut handler, context).map(Some)
        }
    });
    if let Some(outcome) = inline.await {
        return outcome;
    }
    let woken = Arc::new(Woken::default());
    loop {
        match poll_on_pool(Stops::Always, handler, Waker::from(Arc::clone(&woken))).await? {
            Polled::Done(response) => return Ok(response),
            Polled::Waiting(rest) => handler = rest,
        }
        woken.0.notified().await;
    }
}

/// Serves a request that changes something. It can be stopped while it is parsed: until it first
/// waits, starts other work, or calls [`super::commit`].
///
/// # Errors
/// `handler` fails or is stopped.
pub async fn serve_change<T: Send + 'static>(
    mut handler: BoxFuture<'static, Result<T>>,
) -> Result<T> {
    if with_account(|account| account.is_heavy.load(Ordering::Relaxed)) == Some(true) {
        return match poll_on_pool(Stops::UntilChange, handler, Waker::noop().clone()).await? {
            Polled::Done(response) => Ok(response),
            Polled::Waiting(rest) => rest.await,
        };
    }
    let mut stops = Some(Stops::UntilChange);
    poll_fn(|context| match stops.take() {
        Some(stops) => poll_stopping(stops, &mut handler, context),
        None => handler.as_mut().poll(context),
    })
    .await
}

enum Polled<T> {
    Done(T),
    Waiting(BoxFuture<'static, Result<T>>),
}

async fn poll_on_pool<T: Send + 'static>(
    stops: Stops,
    mut handler: BoxFuture<'static, Result<T>>,
    waker: Waker,
) -> Result<Polled<T>> {
    let poll = move || match poll_stopping(stops, &mut handler, &mut Context::from_waker(&waker)) {
        Poll::Ready(outcome) => outcome.map(Polled::Done),
        Poll::Pending => Ok(Polled::Waiting(handler)),
    };
    blocking::run_in(Lane::Requests, poll).await
}

/// Remembers that a future on the pool wants to be polled again.
#[derive(Default)]
struct Woken(Notify);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}
