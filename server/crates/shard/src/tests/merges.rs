//! Merges that fail, are abandoned, or would overflow a column.

use super::*;

/// Returns a shard with one segment that tantivy cannot merge: its column `n` has a fraction, and the schema says integers.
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
async fn a_force_merge_that_fails_leaves_the_shard_working() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = unmergeable(&store).await;
    add_segments(&shard, 1, "{}").await;
    assert!(shard.force_merge(1).await.unwrap_err().to_string().contains("the force merge failed"));
    assert_eq!(shard.failure(), None);
    add_segments(&shard, 2, "{}").await;
    assert_eq!(shard.stats().docs, 3);
}

#[tokio::test]
async fn the_failing_merge_of_a_brief_writer_stops_neither_the_shard_nor_other_merges() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = unmergeable(&store).await;
    let (writers, mut all_kept) = (shard.inner.buffer.writers(), Vec::new());
    while !writers.are_all_kept() {
        all_kept.push(writers.keeping().await.unwrap());
    }
    add_segments(&shard, 30, "{}").await;
    let stats = shard.stats();
    assert!(stats.docs == 31 && stats.segments < 20, "{} segments", stats.segments);
}

#[tokio::test]
async fn a_background_merge_that_fails_does_not_hold_its_writer() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = unmergeable(&store).await;
    add_segments(&shard, 7, "{}").await;
    let holds_writer = || async {
        shard.inner.retire().await.unwrap();
        shard.inner.engine.lock().await.has_writer()
    };
    assert!(!tandem_common::poll_until(Duration::from_millis(10), Duration::from_secs(60), holds_writer, |holds| !*holds).await);
    let stats = shard.stats();
    assert_eq!((shard.failure(), stats.docs, stats.segments), (None, 8, 8));
}

#[tokio::test]
async fn no_merge_makes_a_column_longer_than_its_limit() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    shard.inner.engine.lock().await.limit_values(35);
    add_segments(&shard, 12, r#"{"n":[0,0,0,0,0,0,0,0,0,0]}"#).await;
    shard.force_merge(1).await.unwrap();
    let documents: Vec<u32> = shard.searcher().searcher.segment_readers().iter().map(|segment| segment.max_doc()).collect();
    assert!(documents.iter().sum::<u32>() == 12 && documents.len() <= 6 && documents.iter().all(|count| *count <= 3), "{documents:?}");
}

/// Returns the outcome of a force merge of two segments that stands still until `meanwhile` is done.
async fn force_merge_around(shard: &IndexShard, meanwhile: impl Future<Output = ()>) -> Result<()> {
    add_segments(shard, 2, "{}").await;
    let pause = shard.inner.merges.pause.lock().await;
    let disturb = async {
        let running = || async { shard.inner.merges.running() };
        assert_eq!(tandem_common::poll_until(Duration::from_millis(5), Duration::from_secs(60), running, |running| *running == 1).await, 1);
        meanwhile.await;
        drop(pause);
    };
    tokio::join!(shard.force_merge(1), disturb).0
}

#[tokio::test]
async fn a_force_merge_that_closing_abandons_is_no_failure_of_the_shard() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    let outcome = force_merge_around(&shard, async { shard.close().await.unwrap() }).await;
    assert_eq!((outcome, shard.failure()), (Err(shard.inner.closed()), None));
}

#[tokio::test]
async fn a_force_merge_that_a_new_field_abandons_begins_again() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    force_merge_around(&shard, add_segment(&shard, "new", r#"{"added":1}"#)).await.unwrap();
    let stats = shard.stats();
    assert_eq!((shard.failure(), stats.docs, stats.segments, stats.merged_docs), (None, 3, 2, 4));
}

#[tokio::test]
async fn a_force_merge_that_begins_again_takes_the_old_documents_that_another_merge_has_moved() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    // The first segment is too large for the merge in the background, which the ninth starts.
    for id in 0..45 {
        shard.write_dynamic(&format!("old-{id}"), "{}").await;
        if id >= 39 {
            shard.refresh().await.unwrap();
        }
    }
    force_merge_around(&shard, add_segment(&shard, "new", r#"{"added":1}"#)).await.unwrap();
    let stats = shard.stats();
    assert_eq!((stats.docs, stats.segments), (48, 1));
}

#[tokio::test]
async fn a_force_merge_leaves_the_segments_that_are_written_meanwhile() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    force_merge_around(&shard, add_segment(&shard, "new", "{}")).await.unwrap();
    let stats = shard.stats();
    assert_eq!((stats.docs, stats.segments, stats.merged_docs), (3, 2, 2));
}

#[tokio::test]
async fn a_force_merge_whose_segment_an_update_has_emptied_does_not_chase_that_document() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    add_segment(&shard, "old", "{}").await;
    force_merge_around(&shard, add_segment(&shard, "0", "{}")).await.unwrap();
    let stats = shard.stats();
    assert_eq!((stats.docs, stats.segments, stats.merged_docs), (3, 2, 3 + 2));
}

#[tokio::test]
async fn two_force_merges_at_once_merge_once() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.with_type_of_n("long").await;
    add_segments(&shard, 3, "{}").await;
    assert_eq!(tokio::join!(shard.force_merge(1), shard.force_merge(1)), (Ok(()), Ok(())));
    let stats = shard.stats();
    assert_eq!((stats.merged_docs, stats.segments), (3, 1));
}

#[tokio::test]
async fn a_shard_without_segments_has_a_store_size() {
    let store = TestStore::new();
    let shard = store.primary().await;
    assert!(shard.stats().index_bytes() > 0);
}
