//! Records that cannot be indexed. Here they have a signed number for a column of unsigned ones, on
//! which tantivy panics.

use super::*;

const GOOD: &str = r#"{"v":"good"}"#;
const BAD: &str = r#"{"v":"bad","n":1}"#;

async fn panicking_on_n(store: &TestStore) -> Arc<IndexShard> {
    store
        .with_type_of_n("unsigned_long")
        .await
        .close()
        .await
        .unwrap();
    store.with_type_of_n("long").await
}

/// Returns the numbers of documents that are found as good, found as bad, and set aside.
async fn counts(shard: &IndexShard) -> (usize, usize, u64) {
    shard.refresh().await.unwrap();
    (
        shard.count("v", "good"),
        shard.count("v", "bad"),
        shard.stats().set_aside_docs,
    )
}

#[tokio::test]
async fn a_record_that_cannot_be_indexed_is_set_aside_and_the_shard_goes_on() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = panicking_on_n(&store).await;
    shard.write_dynamic("replaced", GOOD).await;
    shard.refresh().await.unwrap();
    for (id, source) in [
        ("before", GOOD),
        ("replaced", BAD),
        ("between", GOOD),
        ("new", BAD),
        ("after", GOOD),
    ] {
        shard.write_dynamic(id, source).await;
    }
    assert_eq!(counts(&shard).await, (3, 0, 2));
    let found = shard.searchable("replaced").await.unwrap();
    assert_eq!(
        (found.version, found.seq_no, found.source),
        (2, SeqNo(2), BAD.into())
    );
    assert_eq!(shard.operations(SeqNo(0), 1 << 20).await.unwrap().len(), 6);

    assert_eq!(shard.write_dynamic("new", GOOD).await.version, 2);
    shard.force_merge(1).await.unwrap();
    assert_eq!((counts(&shard).await, shard.failure()), ((4, 0, 1), None));
}

#[tokio::test]
async fn a_record_in_the_translog_does_not_keep_the_shard_from_opening() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = panicking_on_n(&store).await;
    let never_indexed = shard.inner.engine.lock().await;
    shard.write_dynamic("1", BAD).await;
    shard.write_dynamic("2", GOOD).await;
    let crashed = TestStore::new();
    for folder in ["shard/index", "shard/translog"] {
        fs::create_folders(&crashed.path().join(folder)).unwrap();
        for name in fs::list(&store.path().join(folder)).unwrap() {
            let bytes = fs::read(&store.path().join(folder).join(&name)).unwrap();
            fs::write_durably(&crashed.path().join(folder).join(name), &bytes).unwrap();
        }
    }
    drop(never_indexed);
    assert_eq!(
        counts(&*crashed.with_type_of_n("long").await).await,
        (1, 0, 1)
    );
}

#[tokio::test]
async fn only_another_release_tries_a_document_again() {
    let store = TestStore::new();
    let shard = panicking_on_n(&store).await;
    shard.write_dynamic("ours", BAD).await;
    shard.refresh().await.unwrap();
    shard.inner.engine.lock().await.release = "earlier";
    shard.write_dynamic("theirs", GOOD).await;
    shard.write_dynamic("theirs", BAD).await;
    assert_eq!(counts(&shard).await, (0, 0, 2));
    let before = shard.searchable("theirs").await;
    shard.close().await.unwrap();
    for _ in 0..2 {
        let mended = store.with_type_of_n("unsigned_long").await;
        assert_eq!((counts(&mended).await, mended.stats().docs), ((0, 1, 1), 2));
        assert_eq!(mended.searchable("theirs").await, before);
        mended.close().await.unwrap();
    }
}

#[tokio::test]
async fn a_document_that_fails_again_stays_set_aside() {
    let store = TestStore::new();
    let shard = panicking_on_n(&store).await;
    shard.inner.engine.lock().await.release = "earlier";
    shard.write_dynamic("1", BAD).await;
    shard.close().await.unwrap();
    let shard = store.with_type_of_n("long").await;
    assert_eq!(
        (counts(&shard).await, shard.text("1").await),
        ((0, 0, 1), Some(BAD.into()))
    );
    assert_eq!(
        shard
            .searcher()
            .set_aside_by_other_than(engine::RELEASE)
            .unwrap(),
        []
    );
}
