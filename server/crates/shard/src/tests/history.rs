//! History: reading operations, leases, trimming.

use super::*;

async fn write_many(shard: &IndexShard, from: usize, to: usize) {
    let operations = (from..to).map(|id| index(&format!("{id}"), "a")).collect();
    for result in shard.all(operations).await {
        result.unwrap();
    }
}

async fn seq_nos(shard: &IndexShard, from: i64, bytes_max: usize) -> Result<Vec<i64>> {
    Ok(shard
        .operations(SeqNo(from), bytes_max)
        .await?
        .iter()
        .map(|operation| operation.seq_no.0)
        .collect())
}

#[tokio::test]
async fn operations_come_in_order_from_memory_and_from_files() {
    let store = TestStore::new().with("index.translog.generation_threshold_size", "4kb");
    let shard = store.primary().await;
    for round in 0..20 {
        write_many(&shard, round * 10, round * 10 + 10).await;
    }
    assert_eq!(
        seq_nos(&shard, 0, usize::MAX).await.unwrap(),
        (0..200).collect::<Vec<_>>()
    );
    shard.inner.log.shrink_tail(0);
    assert!(store.log_file(3).exists(), "the log has several files");
    for from in [0, 1, 57, 199] {
        assert_eq!(
            seq_nos(&shard, from, usize::MAX).await.unwrap(),
            (from..200).collect::<Vec<_>>()
        );
    }
    assert_eq!(seq_nos(&shard, 5, 1).await.unwrap(), [5], "at least one");
    assert!(seq_nos(&shard, 5, 1000).await.unwrap().len() < 10);
    assert_eq!(seq_nos(&shard, 200, 1000).await.unwrap(), [] as [i64; 0]);
    let operation = shard.operations(SeqNo(42), 1).await.unwrap().pop().unwrap();
    assert_eq!((operation.id.as_str(), operation.version), ("42", 1));
    assert_eq!(
        operation.kind,
        LoggedKind::Index {
            source: source("a")
        }
    );
}

#[tokio::test]
async fn a_document_does_not_keep_its_request_and_after_a_refresh_followers_read_it_from_the_file()
{
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.primary().await;
    let body = Bytes::from(b"{} and the documents of other shards".to_vec());
    shard
        .one(operation(
            "0",
            WriteKind::Index {
                source: body.slice(..2),
            },
            Condition::None,
        ))
        .await
        .unwrap();
    assert!(body.is_unique());
    let kind = shard.inner.log.read_memory(SeqNo(0), usize::MAX).unwrap()[0]
        .kind
        .clone();
    let LoggedKind::Index { source: kept } = kind else {
        panic!("the operation has no source")
    };
    assert_eq!((kept.as_ref(), kept.is_unique()), (b"{}".as_slice(), false));
    shard.refresh().await.unwrap();
    assert!(idle::holds_within(Duration::from_secs(25), || kept.is_unique()).await);
    write_many(&shard, 1, 3).await;
    let in_memory = |from| {
        shard
            .inner
            .log
            .read_memory(SeqNo(from), usize::MAX)
            .map(|operations| operations.len())
    };
    assert_eq!((in_memory(0), in_memory(1)), (None, Some(2)));
    assert_eq!(seq_nos(&shard, 0, usize::MAX).await.unwrap(), [0, 1, 2]);
}

#[tokio::test]
async fn a_flush_trims_unneeded_history_and_leases_retain_it_across_a_restart() {
    let store = TestStore::new().with("index.gc_deletes", "0s");
    let shard = store.primary().await;
    write_many(&shard, 0, 10).await;
    shard.flush().await.unwrap();
    assert_eq!(shard.history().lowest_retained, SeqNo(10));
    assert_eq!(
        seq_nos(&shard, 3, 1000).await.unwrap_err(),
        Error::HistoryNotAvailable {
            from: 3,
            lowest: 10
        }
    );
    let gone = shard.add_lease("late", SeqNo(4), "ccr").await.unwrap_err();
    assert_eq!(
        gone,
        Error::HistoryNotAvailable {
            from: 4,
            lowest: 10
        }
    );
    assert!(shard.leases().is_empty());

    let lease = shard.add_lease("follower", SeqNo(12), "ccr").await.unwrap();
    assert_eq!(shard.leases().first(), Some(&lease));
    write_many(&shard, 10, 20).await;
    shard.flush().await.unwrap();
    write_many(&shard, 20, 30).await;
    shard.flush().await.unwrap();
    shard.close().await.unwrap();
    drop(shard);
    let shard = store.reopen(2).await;
    assert_eq!(shard.leases(), [lease]);
    shard.flush().await.unwrap();
    shard.trim_history().await.unwrap();
    assert_eq!(
        seq_nos(&shard, 12, usize::MAX).await.unwrap(),
        (12..30).collect::<Vec<_>>()
    );

    shard
        .renew_lease("follower", SeqNo(25), "ccr")
        .await
        .unwrap();
    assert!(matches!(
        shard.renew_lease("follower", SeqNo(24), "ccr").await,
        Err(Error::RetentionLeaseInvalid { .. })
    ));
    shard.trim_history().await.unwrap();
    assert_eq!(shard.history().lowest_retained, SeqNo(20), "whole files go");
    shard.remove_lease("follower").await.unwrap();
    shard.trim_history().await.unwrap();
    assert_eq!(shard.history().lowest_retained, SeqNo(30));
}

#[tokio::test]
async fn a_lease_moves_back_only_to_operations_that_are_retained() {
    let store = TestStore::new().with("index.gc_deletes", "0s");
    let shard = store.primary().await;
    write_many(&shard, 0, 10).await;
    shard.flush().await.unwrap();
    write_many(&shard, 10, 20).await;
    let lease = shard.add_lease("follower", SeqNo(20), "ccr").await.unwrap();
    let gone = shard
        .move_lease_back("follower", SeqNo(4), "ccr")
        .await
        .unwrap_err();
    assert_eq!(
        gone,
        Error::HistoryNotAvailable {
            from: 4,
            lowest: 10
        }
    );
    assert_eq!(shard.leases(), [lease]);

    shard
        .move_lease_back("follower", SeqNo(12), "ccr")
        .await
        .unwrap();
    shard.flush().await.unwrap();
    shard.trim_history().await.unwrap();
    assert_eq!(
        seq_nos(&shard, 12, usize::MAX).await.unwrap(),
        (12..20).collect::<Vec<_>>()
    );
}

#[tokio::test]
async fn a_lease_over_the_size_limit_is_revoked_with_a_reason() {
    let store = TestStore::new()
        .with("index.gc_deletes", "0s")
        .with("index.soft_deletes.retention.max_bytes", "3kb");
    let shard = store.primary().await;
    shard.add_lease("dead", SeqNo(0), "ccr").await.unwrap();
    shard.add_lease("slow", SeqNo(10), "ccr").await.unwrap();
    write_many(&shard, 0, 10).await;
    shard.flush().await.unwrap();
    assert_eq!(
        shard.history().lowest_retained,
        SeqNo(0),
        "within the bound it is kept"
    );
    for part in 1..6 {
        write_many(&shard, part * 10, part * 10 + 10).await;
        shard.flush().await.unwrap();
        if part < 5 {
            shard
                .renew_lease("slow", SeqNo(part as i64 * 10), "ccr")
                .await
                .unwrap();
        }
    }
    assert_eq!(
        shard
            .leases()
            .iter()
            .map(|lease| lease.id.as_str())
            .collect::<Vec<_>>(),
        ["slow"]
    );
    assert_eq!(shard.history().lowest_retained, SeqNo(40));
    assert!(shard.stats().translog_bytes < 4 << 10);
    let told = shard
        .renew_lease("dead", SeqNo(5), "ccr")
        .await
        .unwrap_err();
    assert!(
        told.to_string()
            .starts_with("retention lease with ID [dead] not found: it kept ["),
        "{told}"
    );
    assert!(
        told.to_string()
            .ends_with("more than [3kb]: index.soft_deletes.retention.max_bytes"),
        "{told}"
    );
}

#[tokio::test]
async fn cancelled_lease_changes_do_not_interfere_with_each_other() {
    let here = TestStore::new();
    let shard = here.primary().await;
    for number in 0..300 {
        // Start the change, then cancel the caller.
        clock::timeout(
            Duration::ZERO,
            shard.add_lease(&format!("{number}"), SeqNo(0), "test"),
        )
        .await;
    }
    shard.add_lease("last", SeqNo(0), "test").await.unwrap();
    assert_eq!(shard.failure(), None);
    let held = shard.leases().len();
    drop(shard);
    assert_eq!(
        here.try_reopen().await.unwrap().leases().len(),
        held,
        "what is on the disk is what was held"
    );
}

#[tokio::test]
async fn a_copy_that_grants_no_leases_never_removes_one() {
    let store = TestStore::new()
        .with("index.gc_deletes", "0s")
        .with("index.soft_deletes.retention.max_bytes", "1b");
    let shard = store.primary().await;
    write_many(&shard, 0, 10).await;
    shard.add_lease("follower", SeqNo(0), "ccr").await.unwrap();
    shard.truncate_above(SeqNo(9)).await.unwrap();
    shard.flush().await.unwrap();
    assert_eq!(
        (shard.leases().len(), shard.history().lowest_retained),
        (1, SeqNo(0))
    );
    shard
        .activate_primary(PrimaryTerm(2), &alone())
        .await
        .unwrap();
    shard.trim_history().await.unwrap();
    assert_eq!(
        (shard.leases().len(), shard.history().lowest_retained),
        (0, SeqNo(10))
    );
}

#[tokio::test]
async fn the_tombstone_window_keeps_the_log_until_it_is_over() {
    let store = TestStore::new().with("index.gc_deletes", "1h");
    let shard = store.primary().await;
    write_many(&shard, 0, 10).await;
    let deleted = shard.one(delete("1")).await.unwrap();
    shard.flush().await.unwrap();
    drop(shard);
    let shard = store.reopen(2).await;
    assert_eq!(shard.history().lowest_retained, SeqNo(0));
    assert_eq!(
        shard.one(index("1", "b")).await.unwrap().version,
        deleted.version + 1
    );
    shard.flush().await.unwrap();
    shard.set_settings(Arc::new(
        TestStore::new().with("index.gc_deletes", "0s").settings,
    ));
    shard.trim_history().await.unwrap();
    assert_eq!(shard.history().lowest_retained, SeqNo(12));
}

#[tokio::test]
async fn a_lease_that_is_not_renewed_expires() {
    let store = TestStore::new().with("index.soft_deletes.retention_lease.period", "0s");
    let shard = store.primary().await;
    shard.add_lease("a", SeqNo(0), "ccr").await.unwrap();
    while !shard.leases().is_empty() {
        tokio::task::yield_now().await;
    }
    assert!(matches!(
        shard.renew_lease("a", SeqNo(0), "ccr").await,
        Err(Error::RetentionLeaseNotFound { .. })
    ));
}

#[tokio::test]
async fn a_long_poll_ends_at_the_checkpoint_or_the_timeout() {
    let store = TestStore::new();
    let shard = store.primary().await;
    assert_eq!(
        shard
            .wait_global_checkpoint(SeqNo(0), Duration::from_millis(5))
            .await,
        SeqNo(-1)
    );
    let waiting = shard.wait_global_checkpoint(SeqNo(0), Duration::from_secs(30));
    let (reached, written) = tokio::join!(waiting, shard.one(index("1", "a")));
    assert_eq!(reached, written.unwrap().seq_no);
}

#[tokio::test]
async fn op_terms_are_known_for_trimmed_operations() {
    let store = TestStore::new().with("index.gc_deletes", "0s");
    let shard = store.primary().await;
    write_many(&shard, 0, 3).await;
    shard.close().await.unwrap();
    drop(shard);
    let shard = store.reopen(5).await;
    write_many(&shard, 3, 5).await;
    drop(shard);
    let shard = store.reopen(6).await;
    shard.flush().await.unwrap();
    let terms: Vec<_> = (-1..6)
        .map(|n| shard.op_term_at(SeqNo(n)).map(|op_term| op_term.0))
        .collect();
    assert_eq!(
        terms,
        [None, Some(1), Some(1), Some(1), Some(5), Some(5), None]
    );
    assert_eq!(shard.history().lowest_retained, SeqNo(5));
}

#[tokio::test]
async fn an_operation_says_whether_its_document_is_new_and_a_copy_relies_on_it() {
    let here = TestStore::new();
    let there = TestStore::new();
    let primary = here.primary().await;
    let copy = IndexShard::create(there.open_shard(), HistoryId("history".into()))
        .await
        .unwrap();
    copy.activate_follower(PrimaryTerm(1), &alone())
        .await
        .unwrap();
    let steps = [
        (index("a", "1"), true),
        (index("a", "2"), false),
        (delete("a"), false),
        (delete("a"), true),
        (index("a", "3"), true),
        (index("b", "1"), true),
    ];
    for (operation, expected) in steps {
        let written = primary.one(operation).await.unwrap();
        let operations = primary
            .operations(written.seq_no, usize::MAX)
            .await
            .unwrap();
        assert_eq!(
            operations
                .iter()
                .map(|operation| operation.fresh)
                .collect::<Vec<_>>(),
            [expected],
            "operation {}",
            written.seq_no
        );
        copy.append_replicated(operations, soon()).await.unwrap();
        // Refresh after each operation, so that the replaced document is in an older segment.
        copy.refresh().await.unwrap();
    }
    assert_eq!(copy.searcher().searcher.num_docs(), 2);
    drop(primary);
    let primary = here.reopen(2).await;
    assert!(
        !primary.operations(SeqNo(1), usize::MAX).await.unwrap()[0].fresh,
        "the log keeps it"
    );
    assert!(primary.operations(SeqNo(0), usize::MAX).await.unwrap()[0].fresh);
}

#[tokio::test]
async fn a_backlog_is_read_once_after_a_restart() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.primary().await;
    shard.add_lease("follower", SeqNo(0), "ccr").await.unwrap();
    shard
        .all(
            (0..400)
                .map(|id| index(&id.to_string(), &"x".repeat(20_000)))
                .collect(),
        )
        .await;
    shard.flush().await.unwrap();
    drop(shard);
    let shard = store.reopen(2).await;

    let disk = tandem_common::env::disk::TestDisk::install(store.path()).unwrap();
    let mut from = SeqNo(0);
    while let Some(last) = shard.operations(from, 256 << 10).await.unwrap().pop() {
        from = last.seq_no.next();
    }
    let read = disk.take_bytes_read();
    assert!(
        from == SeqNo(400) && read < 2 * 400 * 20_000,
        "{read} bytes up to {from}"
    );
}
