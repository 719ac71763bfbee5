//! The copies of a shard when its primary changes.

use super::*;

#[tokio::test]
async fn a_new_primary_accepts_writes_at_once_but_hides_them_until_its_replicas_report() {
    let here = TestStore::new();
    let there = TestStore::new();
    let old = primary_with(&here, &["b"]).await;
    let b = replica(&there, 1).await;
    connect(&old, "b", &b).await;
    let acknowledged = writing(&old, vec![index("1", "a")]);
    durable(&old, 0).await;
    pump(&old, "b", &b).await;
    acknowledged.await.unwrap().unwrap();
    let unknown = writing(&old, vec![index("1", "b")]);
    durable(&old, 1).await;
    let last = old.operations_for_copy(SeqNo(1), 1000).await.unwrap();
    b.append_as_replica(PrimaryTerm(1), SeqNo(0), last, SeqNo(0), soon())
        .await
        .unwrap();

    let same = b.activate_primary(PrimaryTerm(1), &alone()).await;
    assert!(
        matches!(same, Err(Error::IllegalState { .. })),
        "a promotion has a term of its own"
    );
    b.activate_primary(PrimaryTerm(2), &names(&["a"]))
        .await
        .unwrap();
    b.activate_primary(PrimaryTerm(2), &alone()).await.unwrap();
    assert_eq!(
        b.copies_in_sync(),
        names(&["a"]),
        "once active, who counts is told one by one"
    );
    let written = writing(&b, vec![index("2", "c")]);
    durable(&b, 2).await;
    let patience = || clock::now() + PATIENCE;
    for refused in [
        b.get("1", true, patience()).await.map(drop),
        b.wait_refreshed(SeqNo(0), patience()).await,
    ] {
        let error = refused.unwrap_err();
        assert_eq!(
            (error.status(), error.is_retryable()),
            (503, true),
            "{error}"
        );
    }
    let reader = b.clone();
    let refresher = b.clone();
    let reading = in_background(async move { reader.text("1").await });
    let refreshing = in_background(async move { refresher.refresh().await });
    tokio::task::yield_now().await;
    assert!(!reading.is_finished() && !refreshing.is_finished() && !written.is_finished());

    // The old primary learns of the new term. Its translog is a prefix of the new primary's, so its
    // pending write is committed.
    assert_eq!(connect(&b, "a", &old).await, SeqNo(1));
    assert_eq!(
        (reading.await.unwrap(), refreshing.await.unwrap()),
        (Some(source("b")), Ok(()))
    );
    assert!(
        !written.is_finished(),
        "the old primary does not have it yet"
    );
    pump(&b, "a", &old).await;
    assert_eq!(
        written.await.unwrap().unwrap()[0].as_ref().unwrap().op_term,
        PrimaryTerm(2)
    );
    assert_eq!(
        unknown.await.unwrap().unwrap()[0].as_ref().unwrap().seq_no,
        SeqNo(1),
        "answered by the copy that is a replica by now"
    );
    assert_eq!(old.history(), b.history());
}

#[tokio::test]
async fn a_cancelled_role_change_can_be_retried() {
    let here = TestStore::new();
    let shard = replica(&here, 1).await;
    // Simulates an activation that was cancelled after recording the term but before changing the
    // role.
    shard.inner.log.note_term(PrimaryTerm(2));
    assert!(matches!(
        shard.activate_replica(PrimaryTerm(1)).await,
        Err(Error::IllegalState { .. })
    ));
    shard.activate_replica(PrimaryTerm(2)).await.unwrap();
    assert!(matches!(
        shard.activate_primary(PrimaryTerm(2), &alone()).await,
        Err(Error::IllegalState { .. })
    ));
}

#[tokio::test]
async fn a_deposed_primary_discards_operations_that_the_new_one_lacks() {
    let here = TestStore::new();
    let there = TestStore::new();
    let old = primary_with(&here, &["b"]).await;
    let b = replica(&there, 1).await;
    connect(&old, "b", &b).await;
    let undone = writing(&old, vec![index("1", "old")]);
    durable(&old, 0).await;
    b.activate_primary(PrimaryTerm(2), &names(&["a"]))
        .await
        .unwrap();
    let written = writing(&b, vec![index("1", "new")]);
    let refused = b
        .append_as_replica(PrimaryTerm(1), SeqNo::NONE, Vec::new(), SeqNo(0), soon())
        .await
        .unwrap_err();
    assert_eq!(
        refused,
        Error::IllegalState {
            reason: "[books][0] has seen primary term [2], it cannot act under [1]".into()
        }
    );

    old.activate_replica(PrimaryTerm(2)).await.unwrap();
    assert!(matches!(
        old.activate_replica(PrimaryTerm(1)).await,
        Err(Error::IllegalState { .. })
    ));
    let operations = b.operations_for_copy(SeqNo(0), 1000).await.unwrap();
    let early = old
        .append_as_replica(PrimaryTerm(2), SeqNo::NONE, operations, SeqNo(0), soon())
        .await;
    assert!(
        matches!(early, Err(Error::ShardNotReady { .. })),
        "not before the logs were compared: {early:?}"
    );
    let global = old
        .append_as_replica(PrimaryTerm(2), SeqNo::NONE, Vec::new(), SeqNo(0), soon())
        .await;
    assert!(
        global.is_err() && old.history().global_checkpoint == SeqNo::NONE,
        "nor is a global checkpoint taken"
    );
    assert!(!undone.is_finished());
    assert_eq!(connect(&b, "a", &old).await, SeqNo::NONE);
    let told = undone.await.unwrap().unwrap_err();
    assert_eq!(
        told,
        Error::ShardNotReady {
            reason: "[books][0] is not the primary any more: [0] was undone".into()
        }
    );
    pump(&b, "a", &old).await;
    written.await.unwrap().unwrap();
    assert_eq!(old.text("1").await, Some(source("new")));
    drop(old);
    let again = here.try_reopen().await.unwrap();
    assert_eq!(
        (again.history().lineage, again.stats().max_seq_no),
        (b.history().lineage, 0)
    );
}

#[tokio::test]
async fn a_delayed_match_request_truncates_nothing() {
    let here = TestStore::new();
    let there = TestStore::new();
    let leader = TestStore::new();
    let leader = leader.primary().await;
    leader
        .all((0..6).map(|id| index(&id.to_string(), "a")).collect())
        .await;
    // On a follower, op terms come from the leader and do not identify the primary that sent the
    // operations.
    let primary = IndexShard::create(here.open_shard(), HistoryId("history".into()))
        .await
        .unwrap();
    primary
        .activate_follower(PrimaryTerm(7), &names(&["b"]))
        .await
        .unwrap();
    let b = replica(&there, 7).await;
    let old = primary.history();
    connect(&primary, "b", &b).await;
    let follower = primary.clone();
    let operations = leader.operations(SeqNo(0), usize::MAX).await.unwrap();
    let following =
        in_background(async move { follower.append_replicated(operations, soon()).await });
    durable(&primary, 5).await;
    let operations = primary
        .operations_for_copy(SeqNo(0), usize::MAX)
        .await
        .unwrap();
    let answer = b
        .append_as_replica(PrimaryTerm(7), SeqNo::NONE, operations, SeqNo::NONE, soon())
        .await
        .unwrap();
    assert_eq!(answer.local_checkpoint, SeqNo(5));
    let matched = b
        .match_log(PrimaryTerm(7), &old.lineage, old.max_seq_no)
        .await
        .unwrap();
    assert_eq!(
        (matched, b.stats().max_seq_no),
        (SeqNo(5), 5),
        "it has answered for them"
    );
    drop(b);
    let b = there.try_reopen().await.unwrap();
    b.activate_replica(PrimaryTerm(7)).await.unwrap();
    assert_eq!(
        b.match_log(PrimaryTerm(7), &old.lineage, old.max_seq_no)
            .await
            .unwrap(),
        SeqNo(5),
        "also in its next life"
    );
    primary.update_copy_checkpoint(&name("b"), SeqNo(5));
    assert_eq!(following.await.unwrap().unwrap(), SeqNo(5));
}

#[tokio::test]
async fn a_copy_reports_whether_it_has_more_than_its_primary_recovered() {
    let here = TestStore::new();
    let there = TestStore::new();
    let primary = here.primary().await;
    primary
        .all((0..4).map(|id| index(&id.to_string(), "a")).collect())
        .await;
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    pump(&primary, "b", &b).await;
    let lineage = primary.history().lineage;
    // (`recovered_max_seq_no`, primary term, expected). After a match under a term, extra
    // operations came from that term's primary.
    for (began, primary_term, more) in [
        (1, 2, true),
        (3, 2, false),
        (i64::MAX, 2, false),
        (1, 1, false),
    ] {
        assert_eq!(
            b.has_more_than(PrimaryTerm(primary_term), &lineage, SeqNo(began)),
            more,
            "[{began}] under [{primary_term}]"
        );
    }
}

#[tokio::test]
async fn a_copy_has_more_than_its_primary_recovered_before_it_learns_the_global_checkpoint() {
    let here = TestStore::seldom_synced();
    let there = TestStore::seldom_synced();
    let primary = primary_with(&here, &["b"]).await;
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    let write = writing(&primary, vec![index("1", "a"), index("2", "a")]);
    primary
        .inner
        .wait(soon(), "the file", |progress| progress.written >= SeqNo(1))
        .await
        .unwrap();
    let operations = primary
        .operations_for_copy(SeqNo(0), usize::MAX)
        .await
        .unwrap();
    b.append_as_replica(PrimaryTerm(1), SeqNo::NONE, operations, SeqNo::NONE, soon())
        .await
        .unwrap();
    primary.update_copy_checkpoint(&name("b"), SeqNo(1));
    write.await.unwrap().unwrap();
    assert_eq!(b.history().global_checkpoint, SeqNo::NONE);
    assert!(b.has_more_than(PrimaryTerm(2), &primary.history().lineage, SeqNo(0)));
}

#[tokio::test]
async fn a_new_primary_refreshes_inherited_operations_once_committed_whatever_the_refresh_interval()
{
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = primary_with(&store, &["b"]).await;
    let write = writing(&shard, vec![index("1", "a")]);
    assert_eq!(
        shard
            .wait_for_operations_or_checkpoint(SeqNo::NONE, SeqNo::NONE, PATIENCE)
            .await
            .0,
        SeqNo(0)
    );
    shard.close().await.unwrap();
    assert!(write.await.unwrap().is_err());
    drop(shard);

    let shard = store.try_reopen().await.unwrap();
    shard
        .activate_primary(PrimaryTerm(2), &names(&["b"]))
        .await
        .unwrap();
    assert_eq!(
        shard.stats().refreshed_checkpoint,
        -1,
        "another copy may not have it"
    );
    shard.update_copy_checkpoint(&name("b"), SeqNo(0));
    shard
        .inner
        .wait(soon(), "a refresh", |progress| {
            progress.refreshed == SeqNo(0)
        })
        .await
        .unwrap();
}
