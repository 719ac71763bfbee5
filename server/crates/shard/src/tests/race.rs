//! A commit copied while the leader writes, refreshes and merges contains each document exactly
//! once.

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn ci_a_commit_that_is_taken_under_load_holds_each_document_once() {
    let here = TestStore::new();
    let leader = here.primary().await;
    let stop = AtomicBool::new(false);
    let writing = async {
        let mut id = 0;
        while !stop.load(Ordering::Relaxed) {
            for _ in 0..20 {
                leader
                    .all(
                        (id..id + 25)
                            .map(|id| index(&id.to_string(), "first"))
                            .collect(),
                    )
                    .await;
                leader
                    .all(
                        (id..id + 25)
                            .map(|id| index(&id.to_string(), "second"))
                            .collect(),
                    )
                    .await;
                id += 25;
            }
        }
    };
    let copying = async {
        for round in 0..25 {
            let there = TestStore::new();
            let lease = leader.acquire_commit().await.unwrap();
            let incoming = follower::copy(&lease, there.path()).await;
            let copied =
                IndexShard::create_from_files(there.open_shard(), lease.describe(), incoming)
                    .await
                    .unwrap();
            let count = lease.checkpoint.0 + 1;
            let expected = (count / 50) * 25 + (count % 50).min(25);
            assert_eq!(
                copied.stats().docs as i64,
                expected,
                "round {round}, checkpoint {}",
                lease.checkpoint
            );
        }
        stop.store(true, Ordering::Relaxed);
    };
    tokio::join!(writing, copying);
}
