//! Replicas of a primary that acknowledges writes before it has synced them.

use super::*;

#[tokio::test]
async fn a_replica_indexes_a_large_async_load_before_the_sync_interval_ends() {
    let here = TestStore::seldom_synced();
    let there = TestStore::seldom_synced().with("index.refresh_interval", "10ms");
    let create = |store: &TestStore| {
        IndexShard::create(
            OpenShard {
                buffer: IndexBuffer::new(1 << 20),
                ..store.open_shard()
            },
            HistoryId("h".into()),
        )
    };
    let primary = create(&here).await.unwrap();
    let b = create(&there).await.unwrap();
    primary
        .activate_primary(PrimaryTerm(1), &names(&["b"]))
        .await
        .unwrap();
    connect(&primary, "b", &b).await;
    // No batch is throttled on the primary, and together they exceed the memory of either node.
    for seq_no in (0..12).map(SeqNo) {
        let write = writing(
            &primary,
            vec![index(&seq_no.to_string(), &"a".repeat(100 << 10))],
        );
        primary
            .inner
            .wait(soon(), "the sync", |progress| progress.local >= seq_no)
            .await
            .unwrap();
        pump(&primary, "b", &b).await;
        write.await.unwrap().unwrap();
        b.wait_refreshed(seq_no, soon()).await.unwrap();
    }
}

#[tokio::test]
async fn async_writes_are_acknowledged_once_every_in_sync_copy_has_written_them() {
    let here = TestStore::seldom_synced();
    let there = TestStore::new();
    let primary = primary_with(&here, &["b"]).await;
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    let write = writing(&primary, vec![index("1", "a")]);
    primary
        .inner
        .wait(soon(), "the file", |progress| progress.written >= SeqNo(0))
        .await
        .unwrap();
    tokio::task::yield_now().await;
    assert!(!write.is_finished());
    pump(&primary, "b", &b).await;
    write.await.unwrap().unwrap();
    // A refresh or a get on the replica waits for this, and cannot ask for it.
    primary
        .inner
        .wait(soon(), "the sync that follows the replica's", |progress| {
            progress.global >= SeqNo(0)
        })
        .await
        .unwrap();
}

#[tokio::test]
async fn a_copy_is_not_in_sync_without_the_writes_that_an_async_primary_has_not_synced() {
    let here = TestStore::seldom_synced();
    let there = TestStore::new();
    let primary = primary_with(&here, &[]).await;
    primary.one(index("1", "a")).await.unwrap();
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    assert_eq!(primary.history().global_checkpoint, SeqNo::NONE);
    assert!(!primary.bring_in_sync(&name("b"), PATIENCE).await);
    pump(&primary, "b", &b).await;
    assert!(primary.bring_in_sync(&name("b"), PATIENCE).await);
}

#[tokio::test]
async fn a_refresh_shows_the_early_writes_while_a_copy_joins() {
    let here = TestStore::seldom_synced();
    let there = TestStore::new();
    let primary = primary_with(&here, &[]).await;
    primary.one(index("1", "a")).await.unwrap();
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    let joining = primary.clone();
    let refreshing = primary.clone();
    let joining = in_background(async move {
        joining
            .bring_in_sync(&name("b"), Duration::from_secs(30))
            .await
    });
    tokio::task::yield_now().await;
    let mut refresh = in_background(async move { refreshing.refresh().await });
    durable(&primary, 0).await;
    assert!(
        clock::timeout(PATIENCE, &mut refresh).await.is_none(),
        "the copy lacks the write"
    );
    pump(&primary, "b", &b).await;
    refresh.await.unwrap().unwrap();
    assert!(joining.await.unwrap() && primary.searchable("1").await.is_some());
}

#[tokio::test]
async fn a_replica_that_was_read_counts_the_early_writes_of_its_former_primary() {
    let here = TestStore::seldom_synced();
    let there = TestStore::seldom_synced();
    let old = primary_with(&here, &["b"]).await;
    let b = replica(&there, 1).await;
    connect(&old, "b", &b).await;
    assert_eq!(
        b.wait_global_checkpoint(SeqNo::NONE, PATIENCE).await,
        SeqNo::NONE
    );
    let write = writing(&old, vec![index("1", "a")]);
    old.inner
        .wait(soon(), "the file", |progress| progress.written >= SeqNo(0))
        .await
        .unwrap();
    pump(&old, "b", &b).await;
    write.await.unwrap().unwrap();
    b.activate_primary(PrimaryTerm(2), &names(&["a"]))
        .await
        .unwrap();
    assert_eq!(b.acknowledged_unsynced(), Some(SeqNo(0)));
}
