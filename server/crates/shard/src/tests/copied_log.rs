//! File-based recovery that also copies the translog.

use super::follower::copy;
use super::*;
use std::collections::HashSet;
use tandem_common::env::disk::{TestDisk, Variant};

/// Seeds for the random crash variants.
const SEEDS: [u64; 6] = [11, 47, 101, 1009, 5003, 70001];

/// Creates a primary with a retention lease from the second operation on, several flushes, and one
/// operation above the returned commit.
async fn with_history(store: &TestStore) -> (Arc<IndexShard>, CommitLease) {
    let shard = store.primary().await;
    shard.add_lease("follower", SeqNo(1), "ccr").await.unwrap();
    for round in 0..3 {
        shard
            .all(
                (0..5)
                    .map(|id| index(&id.to_string(), &round.to_string()))
                    .collect(),
            )
            .await;
        shard.flush().await.unwrap();
    }
    shard.one(delete("3")).await.unwrap();
    let lease = shard.acquire_commit().await.unwrap();
    shard.one(index("4", "late")).await.unwrap();
    (shard, lease)
}

/// Copies the translog up to `last`.
async fn copy_log(from: &IndexShard, to: &Path, last: SeqNo) -> CopiedLog {
    let history = from.history();
    let mut log = CopiedLog::create(
        &to.join("shard"),
        &history.lineage,
        history.lowest_retained,
        from.leases(),
    )
    .unwrap();
    while log.max_seq_no() < last {
        let operations = from.operations(log.max_seq_no().next(), 300).await.unwrap();
        log.append(
            operations
                .into_iter()
                .filter(|operation| operation.seq_no <= last)
                .collect(),
        )
        .unwrap();
    }
    log
}

/// Copies the files, and creates the store.
async fn create(lease: &CommitLease, open: OpenShard) -> Result<Arc<IndexShard>> {
    let incoming = copy(lease, open.path.parent().unwrap()).await;
    IndexShard::create_from_files(open, lease.describe(), incoming).await
}

#[tokio::test]
async fn a_rebuilt_copy_has_the_history_that_followers_need_once_promoted() {
    let here = TestStore::new().with("index.gc_deletes", "0s");
    let there = TestStore::new().with("index.gc_deletes", "0s");
    let (primary, lease) = with_history(&here).await;
    let history = primary.history();
    assert!(history.lowest_retained <= SeqNo(1) && lease.checkpoint == SeqNo(15));
    copy_log(&primary, there.path(), lease.checkpoint)
        .await
        .finish()
        .unwrap();
    let rebuilt = create(&lease, there.open_shard()).await.unwrap();
    rebuilt.flush().await.unwrap();
    assert_eq!(
        (rebuilt.leases(), rebuilt.history().lowest_retained),
        (primary.leases(), history.lowest_retained)
    );
    assert_eq!(rebuilt.history().global_checkpoint, lease.checkpoint);
    drop(rebuilt);
    let rebuilt = there.try_reopen().await.unwrap();
    rebuilt.activate_replica(PrimaryTerm(1)).await.unwrap();
    assert_eq!(
        rebuilt
            .match_log(PrimaryTerm(1), &history.lineage, history.max_seq_no)
            .await
            .unwrap(),
        SeqNo(15)
    );
    let operations = primary
        .operations_for_copy(SeqNo(16), usize::MAX)
        .await
        .unwrap();
    rebuilt
        .append_as_replica(PrimaryTerm(1), SeqNo(15), operations, SeqNo(16), soon())
        .await
        .unwrap();
    rebuilt
        .activate_primary(PrimaryTerm(2), &alone())
        .await
        .unwrap();
    let all = |shard: Arc<IndexShard>| async move {
        shard
            .operations(history.lowest_retained, usize::MAX)
            .await
            .unwrap()
    };
    assert_eq!(all(rebuilt.clone()).await, all(primary.clone()).await);
    assert_eq!(rebuilt.history().lineage, primary.history().lineage);
    rebuilt
        .renew_lease("follower", SeqNo(3), "ccr")
        .await
        .unwrap();
    for id in 0..5 {
        assert_eq!(
            rebuilt.text(&id.to_string()).await,
            primary.text(&id.to_string()).await
        );
    }
}

#[tokio::test]
async fn copied_operations_above_the_commit_wait_for_the_primary() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (primary, lease) = with_history(&here).await;
    copy_log(&primary, there.path(), SeqNo(16))
        .await
        .finish()
        .unwrap();
    let rebuilt = create(&lease, there.open_shard()).await.unwrap();
    let history = rebuilt.history();
    assert_eq!(
        (history.max_seq_no, history.global_checkpoint),
        (SeqNo(16), SeqNo(15))
    );
    rebuilt.refresh().await.unwrap();
    assert_eq!(rebuilt.searchable("4").await.unwrap().source, source("2"));
    rebuilt
        .activate_primary(PrimaryTerm(2), &alone())
        .await
        .unwrap();
    assert_eq!(
        rebuilt.searchable("4").await.unwrap().source,
        source("late")
    );
    let next = primary.one(index("3", "again")).await.unwrap();
    assert_eq!(
        rebuilt.one(index("3", "again")).await.unwrap().version,
        next.version,
        "it remembers the deletion"
    );
}

#[tokio::test]
async fn an_incomplete_or_mismatched_copied_log_is_not_used() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (primary, lease) = with_history(&here).await;
    let history = primary.history();
    let operations = primary.operations(SeqNo(0), usize::MAX).await.unwrap();
    let path = there.path().join("shard");
    let mut log = CopiedLog::create(&path, &history.lineage, SeqNo(0), Vec::new()).unwrap();
    let gap = log.append(operations[1..].to_vec());
    assert!(matches!(gap, Err(Error::IllegalState { .. })), "{gap:?}");
    let falls = vec![
        LoggedOperation {
            op_term: PrimaryTerm(5),
            ..operations[0].clone()
        },
        operations[1].clone(),
    ];
    assert!(matches!(
        log.append(falls),
        Err(Error::HistoryMismatch { seq_no: 1, .. })
    ));
    log.append(operations[..3].to_vec()).unwrap();
    log.finish().unwrap();
    let short = create(&lease, there.open_shard()).await;
    assert!(
        matches!(short, Err(Error::IllegalState { .. })),
        "it ends below the commit"
    );
    let mut stranger = history.lineage.clone();
    stranger.history = HistoryId("other".into());
    let mut log = CopiedLog::create(&path, &stranger, SeqNo(0), Vec::new()).unwrap();
    log.append(operations.clone()).unwrap();
    log.finish().unwrap();
    let other = create(&lease, there.open_shard()).await;
    assert!(
        matches!(other, Err(Error::HistoryMismatch { .. })),
        "it is another history's"
    );

    drop(copy_log(&primary, there.path(), SeqNo(16)).await);
    assert!(
        matches!(
            IndexShard::open(there.open_shard()).await,
            Err(Error::Corrupt { .. })
        ),
        "there is no store yet"
    );
    let bare = create(&lease, there.open_shard()).await.unwrap();
    assert_eq!(
        (bare.history().lowest_retained, bare.leases()),
        (SeqNo(16), Vec::new()),
        "as if there had been no log"
    );
    assert!(!path.join("copied_log").exists());
    let again = CopiedLog::create(&path, &history.lineage, SeqNo(0), Vec::new());
    assert!(
        matches!(again, Err(Error::IllegalState { .. })),
        "there is a store"
    );
}

#[tokio::test]
async fn recovery_with_a_copied_log_is_atomic_at_every_crash_point() {
    let here = TestStore::new().with("index.gc_deletes", "0s");
    let there = tempfile::tempdir().unwrap();
    let (primary, lease) = with_history(&here).await;
    let expected = primary.history().lowest_retained;
    let disk = TestDisk::install(there.path()).unwrap();
    let open_at = |folder: &Path| OpenShard {
        path: folder.join("shard"),
        ..here.open_shard()
    };
    copy_log(&primary, there.path(), lease.checkpoint)
        .await
        .finish()
        .unwrap();
    let finished = disk.position();
    let made = create(&lease, open_at(there.path())).await.unwrap();
    drop(made);
    let replay = disk.replay();
    let mut at = replay.clone();
    let mut stores = 0;
    let mut seen = HashSet::new();
    for position in 0..=replay.len() {
        at.advance(position);
        for variant in SEEDS
            .iter()
            .flat_map(|seed| Variant::all(seed ^ position as u64))
        {
            if !seen.insert((position >= finished, at.state(variant).digest())) {
                continue;
            }
            let folder = tempfile::tempdir().unwrap();
            at.state(variant).write_to(folder.path()).unwrap();
            let _disk = TestDisk::install(folder.path()).unwrap();
            let context = || {
                format!(
                    "crash after {position} ({}), {variant:?}",
                    replay.describe(position)
                )
            };
            let is_store = Translog::exists(&folder.path().join("shard/translog"));
            let shard = if is_store {
                stores += 1;
                IndexShard::open(open_at(folder.path())).await
            } else if position >= finished {
                // The copied translog is complete, so a retry of the recovery must use it.
                create(&lease, open_at(folder.path())).await
            } else {
                continue;
            };
            let shard = shard.unwrap_or_else(|error| panic!("{}: {error}", context()));
            let found = (
                shard.history().lowest_retained,
                shard.history().max_seq_no,
                shard.leases(),
            );
            assert_eq!(
                found,
                (expected, SeqNo(15), primary.leases()),
                "{}",
                context()
            );
            assert_eq!(
                shard.operations(expected, usize::MAX).await.unwrap().len() as i64,
                16 - expected.0,
                "{}",
                context()
            );
        }
    }
    assert!(stores > 0 && finished < replay.len());
}
