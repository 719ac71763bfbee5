//! A shard whose indexing has fallen behind its writes.

use super::*;

#[tokio::test]
async fn a_large_backlog_is_indexed_on_several_threads_and_a_small_one_is_not() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.primary().await;
    let text = "x".repeat(100_000);
    let mut segments = Vec::new();
    for count in [20, 100] {
        let engine = shard.inner.engine.lock().await;
        shard
            .all(
                (0..count)
                    .map(|id| index(&id.to_string(), &text))
                    .chain([index("0", "last")])
                    .collect(),
            )
            .await;
        drop(engine);
        shard.refresh().await.unwrap();
        segments.push(shard.stats().segments);
        assert_eq!(
            (
                shard.stats().docs,
                shard.searchable("0").await.map(|found| found.source)
            ),
            (count, Some(source("last")))
        );
    }
    assert!(segments[0] == 1 && segments[1] > 1, "{segments:?}");
}
