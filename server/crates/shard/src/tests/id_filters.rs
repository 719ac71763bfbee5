//! Filters of ids: when they are built, that they spare reads, and that they hide no document.

use super::*;
use crate::store::block_checksums::BLOCK_BYTES;
use std::ops::Range;
use tandem_common::env::fs::File;
use tandem_common::hash::mix64;

/// The lookups that pay for the first filter of a small segment.
const PAYING: u64 = 1_024;

fn id(n: u64) -> String {
    format!("{:016x}", mix64(n + 1))
}

async fn write(shard: &IndexShard, numbers: Range<u64>) -> Vec<WriteResult> {
    shard
        .all(numbers.map(|n| index(&id(n), "text")).collect())
        .await
        .into_iter()
        .map(Result::unwrap)
        .collect()
}

/// Returns a closed store of one segment.
async fn store_of(documents: u64) -> TestStore {
    let store = TestStore::new()
        .with("index.refresh_interval", "-1")
        .with("index.gc_deletes", "0s");
    let shard = store.primary().await;
    write(&shard, 0..documents).await;
    shard.force_merge(1).await.unwrap();
    shard.close().await.unwrap();
    store
}

/// Waits for the builds that have begun, and returns the memory of the filters.
async fn filter_bytes(shard: &IndexShard) -> u64 {
    let deadline = soon();
    while shard.inner.work.building_id_filters.load(Ordering::Acquire) {
        assert!(clock::now() < deadline, "the builds end");
        clock::sleep(Duration::from_millis(1)).await;
    }
    shard.stats().segment_memory.id_filters
}

/// Damages the block in the middle of the term dictionaries, which are almost all ids.
fn damage_ids(store: &TestStore) {
    let folder = store.path().join("shard/index");
    let name = fs::list(&folder)
        .unwrap()
        .into_iter()
        .find(|name| name.ends_with(".term") && !name.starts_with("crc."))
        .unwrap();
    let file = File::open(&folder.join(name)).unwrap();
    assert!(file.len().unwrap() > 4 * BLOCK_BYTES as u64);
    file.write_all_at(&[0; 64], file.len().unwrap() / 2)
        .unwrap();
}

#[tokio::test]
async fn a_filter_is_built_once_lookups_have_paid_for_it_and_hides_no_document() {
    // More than one step of a build.
    const DOCUMENTS: u64 = 34_000;
    let store = store_of(DOCUMENTS).await;
    let shard = store.reopen(2).await;
    write(&shard, DOCUMENTS..DOCUMENTS + PAYING - 1).await;
    assert_eq!(filter_bytes(&shard).await, 0);
    shard.one(index("one more", "text")).await.unwrap();
    assert!((2 * DOCUMENTS..3 * DOCUMENTS).contains(&filter_bytes(&shard).await));

    let filter = shard.searcher().views()[0].id_filter().unwrap();
    assert!((0..DOCUMENTS).all(|n| filter.may_have(&id(n))));
    assert!(
        (DOCUMENTS..DOCUMENTS + 20_000)
            .filter(|n| filter.may_have(&id(*n)))
            .count()
            < 30
    );
    assert!(
        write(&shard, 0..100)
            .await
            .iter()
            .all(|result| result.outcome == WriteOutcome::Updated)
    );
    shard.refresh().await.unwrap();
    assert_eq!(shard.stats().docs, DOCUMENTS + PAYING);
    assert!(shard.searchable(&id(500)).await.is_some());

    // A filter that was evicted costs more lookups the second time.
    shard.searcher().clear_segment_memory();
    shard.inner.count_id_lookups(2 * PAYING as usize);
    filter_bytes(&shard).await;
    let is_filtered = || {
        shard.searcher().views().iter().any(|view| {
            view.id_filter()
                .is_some_and(|filter| filter.may_have(&id(500)))
        })
    };
    assert!(!is_filtered());
    assert_eq!(
        write(&shard, 500..501).await[0].outcome,
        WriteOutcome::Updated
    );
    shard.inner.count_id_lookups(2 * PAYING as usize);
    filter_bytes(&shard).await;
    assert!(is_filtered());
}

#[tokio::test]
async fn a_follower_builds_filters_for_the_documents_that_it_replaces() {
    let stores = [TestStore::new(), TestStore::new()];
    let leader = stores[0].primary().await;
    write(&leader, 0..2_000).await;
    leader.force_merge(1).await.unwrap();
    let lease = leader.acquire_commit().await.unwrap();
    let incoming = follower::copy(&lease, stores[1].path()).await;
    let follower =
        IndexShard::create_from_files(stores[1].open_shard(), lease.describe(), incoming)
            .await
            .unwrap();
    follower
        .activate_follower(PrimaryTerm(9), &alone())
        .await
        .unwrap();
    let replicate = async |numbers: Range<u64>| {
        let first = write(&leader, numbers).await[0].seq_no;
        follower
            .append_replicated(leader.operations(first, usize::MAX).await.unwrap(), soon())
            .await
            .unwrap();
        filter_bytes(&follower).await
    };

    assert_eq!(
        replicate(2_000..4_000).await,
        0,
        "the leader has found these ids to be new"
    );
    assert!(replicate(0..PAYING).await > 0);
    replicate(1_500..2_500).await;
    follower.refresh().await.unwrap();
    assert_eq!(follower.stats().docs, 4_000);
}

#[tokio::test]
async fn generated_ids_cause_no_filter() {
    let store = store_of(2_000).await;
    let shard = store.reopen(2).await;
    let generated = |n: u64| WriteOperation {
        operation_id: n,
        ..operation(
            &id(n),
            WriteKind::IndexNew {
                source: source("text"),
            },
            Condition::None,
        )
    };
    shard.all((2_000..4_000).map(generated).collect()).await;
    assert_eq!(filter_bytes(&shard).await, 0);
}

#[tokio::test]
async fn a_damaged_dictionary_gives_no_filter() {
    let store = store_of(12_000).await;
    damage_ids(&store);
    let shard = store.reopen(2).await;
    shard.inner.count_id_lookups(PAYING as usize);
    assert_eq!(filter_bytes(&shard).await, 0);
    assert!(shard.close().await.is_err(), "the shard has failed");
}
