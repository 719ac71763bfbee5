//! Awaits many futures at once.
//!
//! `futures` instantiates a whole queue of tasks for each type of future, and so for each caller.
//! This boxes the futures, and has one.

use futures::FutureExt as _;
use futures::future::BoxFuture;

/// Like `futures::future::join_all`: returns the outputs in the order of the futures.
pub fn join_all<F: Future<Output: Send> + Send>(
    futures: impl IntoIterator<Item = F>,
) -> impl Future<Output = Vec<F::Output>> + Send {
    all(futures.into_iter().collect())
}

/// As [`join_all`], but runs only `size` futures together, one batch after the other.
pub fn join_in_batches<F: Future<Output: Send> + Send>(
    size: usize,
    futures: impl IntoIterator<Item = F>,
) -> impl Future<Output = Vec<F::Output>> + Send {
    in_batches(size, futures.into_iter().collect())
}

async fn in_batches<F: Future<Output: Send> + Send>(
    size: usize,
    futures: Vec<F>,
) -> Vec<F::Output> {
    let mut outputs = Vec::with_capacity(futures.len());
    let mut left = futures.into_iter();
    while !left.as_slice().is_empty() {
        let batch: Vec<F> = left.by_ref().take(size.max(1)).collect();
        outputs.extend(all(batch).await);
    }
    outputs
}

async fn all<F: Future<Output: Send> + Send>(futures: Vec<F>) -> Vec<F::Output> {
    let mut outputs = Vec::new();
    outputs.resize_with(futures.len(), || None);
    let mut erased: Vec<BoxFuture<'_, ()>> = Vec::with_capacity(futures.len());
    for (future, output) in futures.into_iter().zip(&mut outputs) {
        erased.push(Box::pin(future.map(|done| *output = Some(done))));
    }
    all_erased(erased).await;
    outputs.into_iter().flatten().collect()
}

#[allow(clippy::disallowed_methods, reason = "this is the one place that may")]
fn all_erased(futures: Vec<BoxFuture<'_, ()>>) -> BoxFuture<'_, Vec<()>> {
    Box::pin(futures::future::join_all(futures))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn the_futures_run_together_and_their_outputs_keep_the_order() {
        let (sender, receiver) = oneshot::channel();
        let waits = async { receiver.await.unwrap() }.boxed();
        let wakes = async { sender.send("first").map(|()| "second").unwrap() }.boxed();
        assert_eq!(join_all([waits, wakes]).await, ["first", "second"]);
    }

    #[tokio::test]
    async fn batches_keep_the_order_and_include_the_remainder() {
        assert_eq!(
            join_in_batches(2, (0..5).map(std::future::ready)).await,
            [0, 1, 2, 3, 4]
        );
    }
}
