//! A disk that cannot read a part of a segment.

use super::*;
use tandem_common::env::disk::TestDisk;
use tandem_common::env::fs;

#[tokio::test]
async fn verifying_a_file_with_a_bad_sector_returns_an_error() {
    let store = TestStore::new();
    let shard = store.primary().await;
    shard.one(index("a", "text")).await.unwrap();
    shard.flush().await.unwrap();
    let folder = store.path().join("shard/index");
    let name = fs::list(&folder)
        .unwrap()
        .into_iter()
        .find(|name| name.ends_with(".store"))
        .unwrap();
    let disk = TestDisk::install(store.path()).unwrap();
    disk.set_bad_sector(&folder.join(&name), 3);
    let names_the_file = |error: Option<Error>| matches!(error, Some(Error::Io { reason }) if reason.contains(&name));
    let read = shard
        .acquire_commit()
        .await
        .and_then(|lease| lease.read(&name, 0, 10));
    assert!(names_the_file(read.err()), "as the source of a recovery");
    drop(shard);
    assert!(
        names_the_file(store.try_reopen().await.err()),
        "when the store is opened"
    );
}
