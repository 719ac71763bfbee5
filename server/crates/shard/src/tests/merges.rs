//! Merges that fail, are abandoned, or would overflow a column.

use super::*;
use tandem_common::env::disk::DiskCondition;

/// Returns a shard with one segment that tantivy cannot merge: its column `n` has a fraction, and
/// the schema says integers.
async fn unmergeable(store: &TestStore) -> Arc<IndexShard> {
    let shard = store.with_type_of_n("double").await;
    shard.write_dynamic("fraction", r#"{"n":0.5}"#).await;
    shard.close().await.unwrap();
    store.retype("n", "i64");
    store.with_type_of_n("long").await
}

async fn add_segment(shard: &IndexShard, id: &str, source: &str) {
    shard.write_dynamic(id, source).await;
    shard.refresh().await.unwrap();
}

async fn add_segments(shard: &IndexShard, count: usize, source: &str) {
    for id in 0..count {
        add_segment(shard, &id.to_string(), source).await;
    }
}

#[tokio::test]
async fn a_quiet_shard_merges_its_small_segments_only_if_it_is_searched() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    add_segments(&shard, 4, "{}").await;
    for (is_searched, segments) in [(false, 4), (true, 1)] {
        if is_searched {
            shard
                .begin_search(Freshness::Acknowledged, Duration::MAX)
                .await
                .unwrap();
        }
        shard.inner.retire().await.unwrap();
        let is_merging = || async { shard.inner.engine.lock().await.resume_merges().unwrap() };
        assert!(
            !tandem_common::poll_until(
                Duration::from_millis(10),
                Duration::from_secs(60),
                is_merging,
                |is_merging| !*is_merging
            )
            .await
        );
        shard.refresh().await.unwrap();
        assert_eq!((shard.stats().docs, shard.stats().segments), (4, segments));
    }
}

#[tokio::test]
async fn a_force_merge_that_fails_leaves_the_shard_working() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = unmergeable(&store).await;
    add_segments(&shard, 1, "{}").await;
    assert!(
        shard
            .force_merge(1)
            .await
            .unwrap_err()
            .to_string()
            .contains("the force merge failed")
    );
    assert_eq!(shard.failure(), None);
    add_segments(&shard, 2, "{}").await;
    assert_eq!(shard.stats().docs, 3);
}

#[tokio::test]
async fn a_merge_that_keeps_failing_stops_neither_the_shard_nor_other_merges() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = unmergeable(&store).await;
    let is_merging = || async { shard.inner.engine.lock().await.resume_merges().unwrap() };
    let settle = || {
        tandem_common::poll_until(
            Duration::from_millis(10),
            Duration::from_secs(60),
            is_merging,
            |is_merging| !*is_merging,
        )
    };
    add_segments(&shard, 7, "{}").await;
    assert!(!settle().await);
    assert_eq!(
        (shard.failure(), shard.stats().docs, shard.stats().segments),
        (None, 8, 8)
    );

    for id in 7..15 {
        add_segment(&shard, &id.to_string(), "{}").await;
    }
    assert!(!settle().await);
    shard.refresh().await.unwrap();
    assert_eq!((shard.stats().docs, shard.stats().segments), (16, 9));
}

#[tokio::test]
async fn a_force_merge_without_room_fails_before_it_writes_and_blocks_nothing() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    add_segments(&shard, 2, "{}").await;
    DiskCondition::Full.apply_to(&shard.inner.path);
    let refused = shard.force_merge(1).await.unwrap_err();
    DiskCondition::Healthy.apply_to(&shard.inner.path);
    assert!(
        matches!(&refused, Error::DiskFull { reason } if reason.contains("the merge needs")),
        "{refused}"
    );

    add_segments(&shard, 3, "{}").await;
    shard.force_merge(1).await.unwrap();
    assert_eq!(
        (shard.failure(), shard.stats().docs, shard.stats().segments),
        (None, 3, 1)
    );
}

#[tokio::test]
async fn a_force_merge_without_room_tries_again_when_the_others_of_its_node_have_ended() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    add_segments(&shard, 2, "{}").await;
    shard.flush().await.unwrap();
    let turns = shard.inner.buffer.force_merges();
    let other = turns.read().await;
    DiskCondition::Full.apply_to(&shard.inner.path);
    let end_other = async {
        let is_awaited = || async { turns.try_read().is_err() };
        assert!(
            tandem_common::poll_until(
                Duration::from_millis(5),
                Duration::from_secs(20),
                is_awaited,
                |is_awaited| *is_awaited
            )
            .await
        );
        DiskCondition::Healthy.apply_to(&shard.inner.path);
        drop(other);
    };
    tokio::join!(shard.force_merge_and_flush(1), end_other)
        .0
        .unwrap();
    assert_eq!(shard.stats().segments, 1);
}

#[tokio::test]
async fn expunging_deletes_rewrites_only_the_segments_that_have_some() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.primary().await;
    for segment in ["a", "b", "c"] {
        shard
            .all(
                (0..10)
                    .map(|number| index(&format!("{segment}{number}"), "text"))
                    .collect(),
            )
            .await;
        shard.refresh().await.unwrap();
    }
    shard.all(vec![delete("b1")]).await;
    let ids = || {
        Vec::from_iter(
            shard
                .searcher()
                .searcher
                .segment_readers()
                .iter()
                .map(|segment| segment.segment_id()),
        )
    };
    let before = ids();
    shard.force_merge(ONLY_DELETES).await.unwrap();
    let documents: Vec<u32> = shard
        .searcher()
        .searcher
        .segment_readers()
        .iter()
        .map(|segment| segment.max_doc())
        .collect();
    assert_eq!(
        (
            documents,
            ids().iter().filter(|id| before.contains(id)).count()
        ),
        (vec![10, 10, 9], 2)
    );
}

#[tokio::test]
async fn a_write_waits_while_merges_are_behind() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.primary().await;
    shard.inner.merges.limit_writes(Some(1));
    shard.all(vec![index("first", "text")]).await;
    let mut second = std::pin::pin!(shard.all(vec![index("second", "text")]));
    assert!(
        clock::timeout(Duration::from_millis(100), &mut second)
            .await
            .is_none()
    );
    shard.inner.merges.limit_writes(None);
    second.await;
}

#[tokio::test]
async fn no_merge_makes_a_column_longer_than_its_limit() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    shard.inner.engine.lock().await.limit_values(35);
    add_segments(&shard, 12, r#"{"n":[0,0,0,0,0,0,0,0,0,0]}"#).await;
    shard.force_merge(1).await.unwrap();
    let documents: Vec<u32> = shard
        .searcher()
        .searcher
        .segment_readers()
        .iter()
        .map(|segment| segment.max_doc())
        .collect();
    assert!(
        documents.iter().sum::<u32>() == 12
            && documents.len() <= 6
            && documents.iter().all(|count| *count <= 3),
        "{documents:?}"
    );
}

async fn await_running_merge(shard: &IndexShard) {
    let running = || async { shard.inner.merges.running() };
    assert_eq!(
        tandem_common::poll_until(
            Duration::from_millis(5),
            Duration::from_secs(60),
            running,
            |running| *running == 1
        )
        .await,
        1
    );
}

/// Returns the outcome of a force merge of two segments that stands still until `meanwhile` is
/// done.
async fn force_merge_around(shard: &IndexShard, meanwhile: impl Future<Output = ()>) -> Result<()> {
    add_segments(shard, 2, "{}").await;
    let pause = shard.inner.merges.pause.lock().await;
    let disturb = async {
        await_running_merge(shard).await;
        meanwhile.await;
        drop(pause);
    };
    tokio::join!(shard.force_merge(1), disturb).0
}

#[tokio::test]
async fn a_force_merge_that_closing_abandons_is_no_failure_of_the_shard() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    add_segments(&shard, 2, "{}").await;
    // The merge stands still for good, as one that waits for a thread may.
    let _pause = shard.inner.merges.pause.lock().await;
    let close = async {
        await_running_merge(&shard).await;
        shard.close().await.unwrap();
    };
    let outcome = clock::timeout(Duration::from_secs(60), async {
        tokio::join!(shard.force_merge(1), close).0
    })
    .await
    .unwrap();
    assert_eq!(
        (outcome, shard.failure()),
        (Err(shard.inner.closed()), None)
    );
}

#[tokio::test]
async fn a_force_merge_goes_on_when_a_field_is_added() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    force_merge_around(&shard, add_segment(&shard, "new", r#"{"added":"a text"}"#))
        .await
        .unwrap();
    let stats = shard.stats();
    assert_eq!(
        (
            shard.failure(),
            stats.docs,
            stats.segments,
            stats.merged_docs
        ),
        (None, 3, 2, 2)
    );
    shard.force_merge(1).await.unwrap();
    assert_eq!((shard.stats().docs, shard.stats().segments), (3, 1));
}

#[tokio::test]
async fn a_force_merge_leaves_the_segments_that_are_written_meanwhile() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    force_merge_around(&shard, add_segment(&shard, "new", "{}"))
        .await
        .unwrap();
    let stats = shard.stats();
    assert_eq!((stats.docs, stats.segments, stats.merged_docs), (3, 2, 2));
}

#[tokio::test]
async fn a_force_merge_whose_segment_an_update_has_emptied_does_not_chase_that_document() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    shard
        .all(["a", "b", "c"].map(|id| index(id, "old")).into())
        .await;
    shard.refresh().await.unwrap();
    force_merge_around(&shard, add_segment(&shard, "0", "{}"))
        .await
        .unwrap();
    let stats = shard.stats();
    assert_eq!(
        (
            stats.docs,
            stats.deleted_docs,
            stats.segments,
            stats.merged_docs
        ),
        (5, 1, 2, 5)
    );
}

#[tokio::test]
async fn two_force_merges_at_once_merge_once() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    add_segments(&shard, 3, "{}").await;
    assert_eq!(
        tokio::join!(shard.force_merge(1), shard.force_merge(1)),
        (Ok(()), Ok(()))
    );
    let stats = shard.stats();
    assert_eq!((stats.merged_docs, stats.segments), (3, 1));
}

#[tokio::test]
async fn a_shard_without_segments_has_a_store_size() {
    let store = TestStore::new();
    let shard = store.primary().await;
    assert!(shard.stats().index_bytes() > 0);
}
