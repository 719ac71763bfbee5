//! `index.codec`.

use super::*;

/// Writes 300 documents into one segment.
async fn filled(store: &TestStore) -> Arc<IndexShard> {
    let shard = store.primary().await;
    shard
        .all(
            (0..300)
                .map(|id| index(&id.to_string(), &text_of(id)))
                .collect(),
        )
        .await;
    shard.force_merge(1).await.unwrap();
    shard
}

fn text_of(id: usize) -> String {
    (0..100)
        .map(|n| ((id + n * n * id) % 89).to_string())
        .collect()
}

async fn stored_bytes(shard: &IndexShard) -> u64 {
    shard
        .acquire_commit()
        .await
        .unwrap()
        .files
        .iter()
        .filter(|file| file.name.ends_with(".store"))
        .map(|file| file.length)
        .sum()
}

async fn assert_complete(shard: &IndexShard) {
    for id in (0..300).step_by(13) {
        assert_eq!(
            shard.text(&id.to_string()).await,
            Some(source(&text_of(id)))
        );
    }
}

#[tokio::test]
async fn zstandard_is_written_by_new_segments_and_by_merges() {
    let plain = TestStore::new();
    let with_lz4 = stored_bytes(&*filled(&plain).await).await;
    for (codec, is_zstd) in [
        ("best_compression", true),
        ("ZSTD", true),
        ("lz4", false),
        ("unknown", false),
    ] {
        let store = TestStore::new().with("index.codec", codec);
        let shard = filled(&store).await;
        assert_eq!(
            stored_bytes(&shard).await < with_lz4 * 3 / 4,
            is_zstd,
            "{codec}"
        );
        assert_complete(&shard).await;
    }
    let store = TestStore::new();
    let shard = filled(&store).await;
    shard.close().await.unwrap();
    let store = store.with("index.codec", "best_compression");
    let shard = store.reopen(2).await;
    shard.one(index("later", "text")).await.unwrap();
    shard.force_merge(1).await.unwrap();
    assert!(
        stored_bytes(&shard).await < with_lz4 * 3 / 4,
        "a merge recompresses"
    );
    assert_complete(&shard).await;
}
