//! Background work on a shard that no longer receives writes.

use super::*;
use tandem_common::env::fs;

/// Under a paused clock this takes no time.
const LONG: Duration = Duration::from_secs(300);

pub(super) async fn holds_within(limit: Duration, holds: impl Fn() -> bool) -> bool {
    let polled = async {
        while !holds() {
            clock::sleep(limit / 1_000).await;
        }
    };
    clock::timeout(limit, polled).await.is_some()
}

#[tokio::test(start_paused = true)]
async fn an_idle_translog_is_trimmed_once_no_lease_needs_it() {
    let store = TestStore::new();
    let shard = store.primary().await;
    shard.add_lease("follower", SeqNo(0), "ccr").await.unwrap();
    shard.one(index("a", "text")).await.unwrap();
    assert!(
        !holds_within(LONG, || !fs::exists(&store.log_file(1))).await,
        "the lease keeps it"
    );
    shard
        .renew_lease("follower", SeqNo(1), "ccr")
        .await
        .unwrap();
    assert!(holds_within(LONG, || !fs::exists(&store.log_file(1))).await);
    assert_eq!(shard.text("a").await, Some(source("text")));
}

#[tokio::test(start_paused = true)]
async fn an_idle_translog_is_also_trimmed_after_a_restart() {
    let store = TestStore::new();
    let shard = store.primary().await;
    shard.one(index("a", "text")).await.unwrap();
    shard.close().await.unwrap();
    let _shard = store.reopen(2).await;
    assert!(fs::exists(&store.log_file(1)));
    assert!(holds_within(LONG, || !fs::exists(&store.log_file(1))).await);
}

#[tokio::test]
async fn a_merge_is_searched_and_flushed_without_another_write() {
    let store = TestStore::new();
    let shard = store.primary().await;
    for segment in 0..8 {
        shard.flush().await.unwrap();
        shard
            .all(
                (0..500)
                    .map(|number| index(&format!("{segment}-{number}"), "text"))
                    .collect(),
            )
            .await;
    }
    shard.flush().await.unwrap();
    assert!(holds_within(Duration::from_secs(25), || shard.stats().segments < 8).await);
    shard.flush().await.unwrap();
    let stores = || {
        fs::list(&store.path().join("shard/index"))
            .unwrap()
            .iter()
            .filter(|name| name.ends_with(".store"))
            .count()
    };
    assert!(holds_within(Duration::from_secs(25), || stores() < 8).await);
}
