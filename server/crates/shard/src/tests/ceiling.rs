//! Caps on the global checkpoint: the ceiling of a delayed follower, truncation back to an earlier
//! point, and the hold that captures a moment.

use super::copies::{connect, durable, name, names, pump, writing};
use super::*;

/// Returns the operations of a leader: documents 0 to 4 are written (0 to 4), 0 is overwritten (5),
/// 1 is deleted (6), and 9 is new (7).
async fn operations() -> Vec<LoggedOperation> {
    let place = TestStore::new();
    let leader = place.primary().await;
    leader
        .all((0..5).map(|id| index(&id.to_string(), "good")).collect())
        .await;
    leader
        .all(vec![index("0", "wrong"), delete("1"), index("9", "late")])
        .await;
    leader.operations(SeqNo(0), usize::MAX).await.unwrap()
}

fn under(place: &TestStore, ceiling: i64) -> OpenShard {
    OpenShard {
        ceiling: Some(SeqNo(ceiling)),
        ..place.open_shard()
    }
}

/// Returns a follower primary without replicas that has received all `operations`.
async fn delayed(place: &TestStore, ceiling: i64) -> Arc<IndexShard> {
    let shard = IndexShard::create(under(place, ceiling), HistoryId("history".into()))
        .await
        .unwrap();
    shard
        .activate_follower(PrimaryTerm(2), &alone())
        .await
        .unwrap();
    assert_eq!(
        shard
            .append_replicated(operations().await, soon())
            .await
            .unwrap(),
        SeqNo(7)
    );
    shard
}

/// Returns a follower primary and its replica "b", which have both received all `operations`.
async fn delayed_pair(
    here: &TestStore,
    there: &TestStore,
    ceiling: i64,
) -> (Arc<IndexShard>, Arc<IndexShard>) {
    let primary = IndexShard::create(under(here, ceiling), HistoryId("history".into()))
        .await
        .unwrap();
    let replica = IndexShard::create(under(there, ceiling), HistoryId("history".into()))
        .await
        .unwrap();
    primary
        .activate_follower(PrimaryTerm(2), &names(&["b"]))
        .await
        .unwrap();
    connect(&primary, "b", &replica).await;
    // The operations above 4 need a mapping that the replica's node gets only when they are
    // released.
    let later = |operation: LoggedOperation| LoggedOperation {
        mapping_version: if operation.seq_no.0 > 4 { 9 } else { 0 },
        ..operation
    };
    primary
        .queue_replicated(operations().await.into_iter().map(later).collect())
        .unwrap();
    durable(&primary, 7).await;
    assert_eq!(
        primary.confirmed_checkpoint(),
        SeqNo::NONE,
        "the replica has nothing yet"
    );
    pump(&primary, "b", &replica).await;
    assert_eq!(primary.confirmed_checkpoint(), SeqNo(7));
    (primary, replica)
}

/// Drops a shard as a crash would, and opens its store again.
async fn crash(shard: Arc<IndexShard>, place: &TestStore, ceiling: i64) -> Arc<IndexShard> {
    drop(shard);
    let deadline = soon();
    loop {
        match IndexShard::open(under(place, ceiling)).await {
            Err(Error::ShardNotReady { .. }) if clock::now() < deadline => {
                tokio::task::yield_now().await
            }
            opened => return opened.unwrap(),
        }
    }
}

async fn assert_before_the_mistake(shard: &IndexShard) {
    assert_eq!(
        (
            shard.text("0").await,
            shard.text("1").await,
            shard.text("9").await
        ),
        (Some(source("good")), Some(source("good")), None)
    );
    shard.refresh_acknowledged(soon()).await.unwrap();
    assert_eq!(
        (shard.stats().docs, shard.history().global_checkpoint),
        (5, SeqNo(4))
    );
}

fn saved(file: &Path) -> Vec<(String, String)> {
    let text = String::from_utf8(fs::read(file).unwrap()).unwrap();
    let lines = text
        .lines()
        .map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    lines
        .map(|line| {
            (
                line["reason"].as_str().unwrap().to_owned(),
                line["_id"].as_str().unwrap().to_owned(),
            )
        })
        .collect()
}

fn the_mistake() -> Vec<(String, String)> {
    [("dropped", "0"), ("dropped_delete", "1"), ("dropped", "9")]
        .map(|(reason, id)| (reason.to_owned(), id.to_owned()))
        .to_vec()
}

#[tokio::test]
async fn operations_above_the_ceiling_are_confirmed_but_not_visible_shipped_or_in_memory() {
    let place = TestStore::new();
    let shard = delayed(&place, 4).await;
    assert_before_the_mistake(&shard).await;
    assert_eq!(
        shard.operations(SeqNo(0), usize::MAX).await.unwrap().len(),
        5
    );
    assert!(shard.inner.sequencer.lock().versions.get("9").is_none());
    let held = shard.stats().held.unwrap();
    assert!(
        held.operations == 3 && held.bytes > 0 && shard.stats().confirmed() == 7,
        "{held:?}"
    );

    shard.set_ceiling(Some(SeqNo(5)));
    assert_eq!(
        (shard.text("0").await, shard.text("1").await),
        (Some(source("wrong")), Some(source("good")))
    );
    shard.set_ceiling(None);
    assert_eq!(
        (shard.text("1").await, shard.text("9").await),
        (None, Some(source("late")))
    );
    assert!(shard.inner.sequencer.lock().held_from.is_none());
}

#[tokio::test]
async fn a_flush_and_a_restart_release_nothing() {
    let place = TestStore::new();
    let shard = delayed(&place, 4).await;
    shard.flush().await.unwrap();
    let shard = crash(shard, &place, 4).await;
    shard
        .activate_follower(PrimaryTerm(3), &alone())
        .await
        .unwrap();
    assert_before_the_mistake(&shard).await;
    assert!(shard.inner.sequencer.lock().versions.get("9").is_none());
    assert_eq!(shard.confirmed_checkpoint(), SeqNo(7));
}

#[tokio::test]
async fn a_replica_that_becomes_the_primary_releases_nothing_and_has_everything() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (primary, replica) = delayed_pair(&here, &there, 4).await;
    assert_before_the_mistake(&replica).await;
    drop(primary);
    replica
        .activate_follower(PrimaryTerm(3), &alone())
        .await
        .unwrap();
    assert_before_the_mistake(&replica).await;
    assert_eq!(replica.confirmed_checkpoint(), SeqNo(7));
}

#[tokio::test]
async fn a_replica_applies_a_release_only_when_its_own_ceiling_rises() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (primary, replica) = delayed_pair(&here, &there, 2).await;
    primary.set_ceiling(Some(SeqNo(4)));
    pump(&primary, "b", &replica).await;
    assert_eq!(replica.history().global_checkpoint, SeqNo(2));
    replica.set_ceiling(Some(SeqNo(4)));
    assert_before_the_mistake(&replica).await;
}

#[tokio::test]
async fn a_promotion_without_truncation_applies_all_operations_and_their_versions() {
    let place = TestStore::new();
    let shard = delayed(&place, -1).await;
    shard
        .open_for_writes(HistoryId("new".into()), PrimaryTerm(9), &alone())
        .await
        .unwrap();
    assert_eq!(shard.one(index("0", "mended")).await.unwrap().version, 3);
    assert_eq!(
        shard.one(index("1", "again")).await.unwrap().version,
        3,
        "the delete has left its tombstone"
    );
    shard.set_ceiling(Some(SeqNo(0)));
    assert_eq!(
        shard.one(index("2", "new")).await.unwrap().seq_no,
        SeqNo(10),
        "a primary that takes writes has no ceiling"
    );
}

#[tokio::test]
async fn a_rollback_saves_truncates_and_forks_on_all_copies() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (primary, replica) = delayed_pair(&here, &there, 2).await;
    let file = here.path().join("dropped/books/shard-0.ndjson");
    primary.cut_back(SeqNo(4), file.clone()).await.unwrap();
    assert_eq!(saved(&file), the_mistake());
    primary
        .activate_follower(PrimaryTerm(9), &names(&["b"]))
        .await
        .unwrap();
    assert_eq!(
        primary.recovered_max_seq_no(),
        None,
        "the replica must not take over with what is given up"
    );
    assert!(
        primary.queue_replicated(operations().await).is_err(),
        "a late batch of the leader"
    );
    assert_eq!(connect(&primary, "b", &replica).await, SeqNo(4));
    primary
        .open_for_writes(HistoryId("new".into()), PrimaryTerm(9), &names(&["b"]))
        .await
        .unwrap();
    connect(&primary, "b", &replica).await;
    replica.set_ceiling(None);
    pump(&primary, "b", &replica).await;
    assert_before_the_mistake(&primary).await;
    assert_before_the_mistake(&replica).await;

    let write = writing(&primary, vec![index("0", "on")]);
    durable(&primary, 5).await;
    pump(&primary, "b", &replica).await;
    let written = write.await.unwrap().unwrap().remove(0).unwrap();
    assert_eq!((written.seq_no, written.version), (SeqNo(5), 2));
    assert_eq!(replica.history().lineage, primary.history().lineage);
}

#[tokio::test]
async fn a_crash_between_saving_and_truncating_or_after_it_loses_nothing() {
    let place = TestStore::new();
    let file = place.path().join("dropped/books/shard-0.ndjson");
    let shard = delayed(&place, 2).await;
    shard.inner.save_above(SeqNo(4), file.clone()).unwrap();
    let mut shard = crash(shard, &place, -1).await;
    assert_eq!(shard.max_seq_no(), SeqNo(7));
    for _ in 0..2 {
        shard.cut_back(SeqNo(4), file.clone()).await.unwrap();
        shard = crash(shard, &place, -1).await;
        assert_eq!(
            (shard.max_seq_no(), saved(&file)),
            (SeqNo(4), the_mistake())
        );
    }
    shard
        .open_for_writes(HistoryId("new".into()), PrimaryTerm(9), &alone())
        .await
        .unwrap();
    assert_before_the_mistake(&shard).await;
}

/// Returns the lineage of a leader that has forked after `place`.
fn forked_after(shard: &IndexShard, place: i64) -> Lineage {
    let mut lineage = shard.history().lineage;
    lineage.fork(HistoryId("new".into()), SeqNo(place));
    lineage
}

/// Returns the first operation of the forked leader, which overwrites document 0.
async fn first_after(place: i64) -> LoggedOperation {
    let kind = LoggedKind::Index {
        source: source("forked"),
    };
    LoggedOperation {
        seq_no: SeqNo(place + 1),
        op_term: PrimaryTerm(1000),
        kind,
        ..operations().await.remove(5)
    }
}

#[tokio::test]
async fn a_follower_gives_up_what_it_holds_beyond_a_fork_and_goes_on_by_operations_on_all_copies() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (primary, replica) = delayed_pair(&here, &there, 2).await;
    let leader = forked_after(&primary, 4);
    let file = here.path().join("dropped/books/shard-0.ndjson");
    primary
        .follow_fork(&leader, SeqNo(4), file.clone())
        .await
        .unwrap();
    assert!(
        primary.queue_replicated(operations().await).is_err(),
        "a late batch of the old history"
    );
    let primary = crash(primary, &here, 2).await;
    assert_eq!(
        (
            primary.history().lineage,
            primary.max_seq_no(),
            saved(&file)
        ),
        (leader.clone(), SeqNo(4), the_mistake())
    );

    primary
        .activate_follower(PrimaryTerm(3), &names(&["b"]))
        .await
        .unwrap();
    assert!(
        !replica.has_more_than(PrimaryTerm(3), &leader, SeqNo(4)),
        "the replica must not take over with what is given up"
    );
    primary
        .queue_replicated(vec![first_after(4).await])
        .unwrap();
    durable(&primary, 5).await;
    assert_eq!(connect(&primary, "b", &replica).await, SeqNo(4));
    pump(&primary, "b", &replica).await;
    assert_eq!(
        (
            primary.confirmed_checkpoint(),
            primary.history().global_checkpoint
        ),
        (SeqNo(5), SeqNo(2)),
        "the delay is kept"
    );
    assert_eq!(replica.history().lineage, primary.history().lineage);
    primary.set_ceiling(None);
    replica.set_ceiling(None);
    pump(&primary, "b", &replica).await;
    for copy in [&primary, &replica] {
        assert_eq!(
            (
                copy.text("0").await,
                copy.text("1").await,
                copy.text("9").await
            ),
            (Some(source("forked")), Some(source("good")), None)
        );
    }
}

#[tokio::test]
async fn a_fork_is_followed_without_a_file_if_it_lies_ahead_and_not_at_all_below_applied_operations()
 {
    let place = TestStore::new();
    let shard = delayed(&place, 5).await;
    let file = place.path().join("dropped/shard-0.ndjson");
    let before = shard.history();
    let refused = shard
        .follow_fork(&forked_after(&shard, 4), SeqNo(4), file.clone())
        .await;
    assert!(
        matches!(refused, Err(Error::HistoryMismatch { .. })),
        "{refused:?}"
    );
    assert_eq!(shard.history(), before);
    let leader = forked_after(&shard, 20);
    shard
        .follow_fork(&leader, SeqNo(20), file.clone())
        .await
        .unwrap();
    assert_eq!(
        (
            shard.history().lineage,
            shard.max_seq_no(),
            fs::exists(&file)
        ),
        (leader, SeqNo(7), false)
    );
}

#[tokio::test]
async fn nothing_is_truncated_while_the_file_cannot_be_written() {
    let place = TestStore::new();
    let folder = place.path().join("dropped");
    let file = place.path().join("dropped/shard-0.ndjson");
    let shard = delayed(&place, 2).await;
    fs::write_durably(&folder, b"in the way").unwrap();
    assert!(shard.cut_back(SeqNo(4), file.clone()).await.is_err());
    assert_eq!((shard.max_seq_no(), shard.failure()), (SeqNo(7), None));
    fs::remove_file(&folder).unwrap();
    shard.cut_back(SeqNo(4), file.clone()).await.unwrap();
    assert_eq!(
        (shard.max_seq_no(), saved(&file)),
        (SeqNo(4), the_mistake())
    );
}

#[tokio::test]
async fn no_write_is_acknowledged_during_a_hold_and_the_hold_ends_by_itself() {
    let place = TestStore::new();
    let shard = place.primary().await;
    shard.one(index("1", "a")).await.unwrap();
    let began = clock::now();
    let hold = shard.hold_checkpoint().unwrap();
    assert_eq!(
        (hold.checkpoint, hold.primary_term),
        (SeqNo(0), PrimaryTerm(1))
    );
    shard.one(index("2", "a")).await.unwrap();
    assert!(clock::now().saturating_duration_since(began) >= HOLD_MAX);
    drop(hold);
}

#[tokio::test]
async fn a_hold_hides_no_acknowledged_async_write_from_a_refresh_or_a_commit() {
    let place = TestStore::seldom_synced();
    let shard = place.primary().await;
    shard.one(index("1", "a")).await.unwrap();
    let _first = shard.hold_checkpoint().unwrap();
    shard.refresh().await.unwrap();
    assert!(shard.searchable("1").await.is_some());

    let written = shard.one(index("2", "a")).await.unwrap();
    let _second = shard.hold_checkpoint().unwrap();
    assert_eq!(
        shard.acquire_commit().await.unwrap().checkpoint,
        written.seq_no
    );
}

#[tokio::test]
async fn a_new_primary_refuses_a_hold_until_its_replicas_have_reported() {
    let place = TestStore::new();
    let shard = place.primary().await;
    shard
        .activate_primary(PrimaryTerm(2), &names(&["b"]))
        .await
        .unwrap();
    let _write = writing(&shard, vec![index("1", "a")]);
    durable(&shard, 0).await;
    shard
        .activate_primary(PrimaryTerm(3), &names(&["b"]))
        .await
        .unwrap();
    assert!(matches!(
        shard.hold_checkpoint(),
        Err(Error::ShardNotReady { .. })
    ));
    shard.update_copy_checkpoint(&name("b"), SeqNo(0));
    assert_eq!(shard.hold_checkpoint().unwrap().checkpoint, SeqNo(0));
}
