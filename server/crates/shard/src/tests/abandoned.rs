//! A read of a whole shard for which nobody waits any more.

use super::*;
use tandem_common::wait_until;

/// A hole of this size takes no space, and minutes to read.
const HOLE_BYTES: u64 = 1 << 40;
const POLL: Duration = Duration::from_millis(1);
const LIMIT: Duration = Duration::from_secs(30);

/// Returns how often this process has the file open.
fn descriptors_of(path: &Path) -> usize {
    let folder = Path::new("/proc/self/fd");
    fs::list(folder).unwrap().iter().filter(|name| folder.join(name).read_link().is_ok_and(|target| target.as_path() == path)).count()
}

#[tokio::test]
async fn an_abandoned_verification_stops_inside_a_file_and_reports_no_damage() {
    let store = TestStore::new();
    let shard = store.primary().await;
    shard.one(index("a", "text")).await.unwrap();
    shard.flush().await.unwrap();
    let folder = fs::canonicalize(&store.path().join("shard/index")).unwrap();
    let name = fs::list(&folder).unwrap().into_iter().find(|name| name.ends_with(".store")).unwrap();
    let (path, aside) = (folder.join(name), store.path().join("aside"));
    fs::rename(&path, &aside).unwrap();
    // The footer is valid, so the wrong checksum shows only at the end.
    let huge = fs::File::create(&path).unwrap();
    huge.write_all_at(&fs::read(&aside).unwrap(), HOLE_BYTES).unwrap();

    let has_begun = tokio::select! {
        outcome = shard.acquire_commit() => panic!("the verification has ended: {:?}", outcome.err()),
        has_begun = wait_until(POLL, LIMIT, || descriptors_of(&path) == 2) => has_begun,
    };
    let has_stopped = wait_until(POLL, LIMIT, || descriptors_of(&path) == 1).await;
    // The runtime would wait for a read that goes on.
    huge.set_len(0).unwrap();
    assert_eq!((has_begun, has_stopped), (true, true));

    fs::rename(&aside, &path).unwrap();
    assert_eq!(shard.acquire_commit().await.err(), None);
    assert_eq!(shard.failure(), None);
}
