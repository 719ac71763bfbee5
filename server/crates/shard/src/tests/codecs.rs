//! `index.codec`.

use super::follower::copy;
use super::*;
use tandem_common::feature_level::CODECS;

/// Writes 300 documents into one segment, in a cluster of this feature level.
async fn filled(store: &TestStore, level: u32) -> Arc<IndexShard> {
    let shard = store.primary().await;
    shard.set_feature_level(level);
    shard.all((0..300).map(|id| index(&id.to_string(), &text_of(id))).collect()).await;
    shard.force_merge(1).await.unwrap();
    shard
}

fn text_of(id: usize) -> String {
    (0..100).map(|n| ((id + n * n * id) % 89).to_string()).collect()
}

async fn stored_bytes(shard: &IndexShard) -> u64 {
    shard.acquire_commit().await.unwrap().files.iter().filter(|file| file.name.ends_with(".store")).map(|file| file.length).sum()
}

async fn assert_complete(shard: &IndexShard) {
    for id in (0..300).step_by(13) {
        assert_eq!(shard.text(&id.to_string()).await, Some(source(&text_of(id))));
    }
}

#[tokio::test]
async fn zstandard_is_written_once_every_node_can_read_it() {
    let plain = TestStore::new();
    let with_lz4 = stored_bytes(&*filled(&plain, CODECS).await).await;
    for (codec, is_zstd) in [("best_compression", true), ("ZSTD", true), ("lz4", false), ("unknown", false)] {
        let store = TestStore::new().with("index.codec", codec);
        let shard = filled(&store, CODECS).await;
        assert_eq!(stored_bytes(&shard).await < with_lz4 * 3 / 4, is_zstd, "{codec}");
        assert_complete(&shard).await;
    }
    let store = TestStore::new().with("index.codec", "best_compression");
    let shard = filled(&store, CODECS - 1).await;
    assert!(stored_bytes(&shard).await > with_lz4 * 9 / 10);
    shard.close().await.unwrap();
    let shard = store.reopen(2).await;
    shard.set_feature_level(CODECS);
    shard.one(index("later", "text")).await.unwrap();
    shard.force_merge(1).await.unwrap();
    assert!(stored_bytes(&shard).await < with_lz4 * 3 / 4, "a merge recompresses");
    assert_complete(&shard).await;
}

#[tokio::test]
async fn a_cluster_of_an_earlier_release_is_sent_lz4() {
    let here = TestStore::new().with("index.codec", "best_compression");
    let leader = filled(&here, CODECS).await;
    let with_zstd = stored_bytes(&leader).await;
    for (level, is_zstd) in [(CODECS, true), (0, false)] {
        let there = TestStore::new();
        let lease = leader.acquire_commit().await.unwrap().for_feature_level(level).unwrap();
        copy(&lease, there.path()).await;
        let meta = fs::read(&there.path().join("shard/index/meta.json")).unwrap();
        assert_eq!(String::from_utf8(meta).unwrap().contains("zstd"), is_zstd);
        let follower = IndexShard::create_from_files(there.open_shard(), lease.describe()).await.unwrap();
        follower.activate_follower(PrimaryTerm(1), &alone()).await.unwrap();
        assert_eq!(stored_bytes(&follower).await == with_zstd, is_zstd);
        assert_complete(&follower).await;
    }
}
