//! A shard that cannot keep its index writer, because other shards of its node keep all that may be kept.

use super::idle::holds_within;
use super::*;
use std::task::{Context, Poll, Waker};

fn poll_once<T>(future: impl Future<Output = T>) -> Option<T> {
    match std::pin::pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => Some(value),
        Poll::Pending => None,
    }
}

#[tokio::test]
async fn a_brief_writer_refreshes_and_merges_small_segments_while_a_force_merge_waits() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let writers = shard.inner.buffer.writers();
    let others: Vec<_> = std::iter::from_fn(|| poll_once(writers.keeping())).collect();
    for round in 0..20 {
        shard.all(vec![index(&format!("{round}"), "text"), index("same", &format!("{round}"))]).await;
        shard.refresh().await.unwrap();
        assert!(!shard.inner.engine.lock().await.has_writer());
        assert!(shard.stats().segments < 8, "round {round}");
    }
    assert_eq!((shard.stats().docs, shard.searchable("same").await.map(|found| found.source)), (21, Some(source("19"))));

    let mut merging = shard.force_merge(1);
    assert!(poll_once(&mut merging).is_none());
    drop(others);
    merging.await.unwrap();
    assert_eq!((shard.stats().segments, shard.stats().docs), (1, 21));
}

#[tokio::test]
async fn a_large_merge_that_a_brief_writer_has_left_runs_once_a_writer_can_be_kept() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let writers = shard.inner.buffer.writers();
    let others: Vec<_> = std::iter::from_fn(|| poll_once(writers.keeping())).collect();
    shard.all((0..10_000).map(|number| index(&format!("{number}"), "text")).collect()).await;
    shard.refresh().await.unwrap();
    shard.all((0..5_000).map(|number| delete(&format!("{number}"))).collect()).await;
    shard.refresh().await.unwrap();
    shard.inner.retire().await.unwrap();
    assert_eq!(shard.stats().deleted_docs, 5_000);

    drop(others);
    shard.inner.retire().await.unwrap();
    assert!(holds_within(Duration::from_secs(25), || shard.stats().deleted_docs == 0).await);
    assert_eq!(shard.stats().docs, 5_000);
}
