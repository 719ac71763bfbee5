//! Versions, conditions, visibility, group commit.

use super::*;

fn detail(result: Result<WriteResult>) -> String {
    match result.unwrap_err() {
        error @ Error::VersionConflict { .. } => error.to_string(),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_document_is_created_updated_and_deleted() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let created = shard.one(index("1", "a")).await.unwrap();
    assert_eq!(
        created,
        WriteResult {
            seq_no: SeqNo(0),
            op_term: PrimaryTerm(1),
            version: 1,
            outcome: WriteOutcome::Created
        }
    );
    let updated = shard.one(index("1", "b")).await.unwrap();
    assert_eq!(
        (updated.seq_no, updated.version, updated.outcome),
        (SeqNo(1), 2, WriteOutcome::Updated)
    );
    assert_eq!(shard.text("1").await, Some(source("b")));
    let deleted = shard.one(delete("1")).await.unwrap();
    assert_eq!(
        (deleted.version, deleted.outcome),
        (3, WriteOutcome::Deleted)
    );
    assert_eq!(shard.text("1").await, None);
    let again = shard.one(delete("1")).await.unwrap();
    assert_eq!((again.version, again.outcome), (4, WriteOutcome::NotFound));
    let back = shard.one(index("1", "c")).await.unwrap();
    assert_eq!(
        (back.seq_no, back.version, back.outcome),
        (SeqNo(4), 5, WriteOutcome::Created)
    );
    let never = shard.one(delete("2")).await.unwrap();
    assert_eq!(
        (never.seq_no, never.version, never.outcome),
        (SeqNo(5), 1, WriteOutcome::NotFound)
    );
}

#[tokio::test]
async fn versions_continue_when_the_last_state_is_only_in_the_index() {
    let store = TestStore::new();
    let shard = store.primary().await;
    shard.one(index("1", "a")).await.unwrap();
    shard.one(index("2", "a")).await.unwrap();
    shard.one(delete("2")).await.unwrap();
    for id in ["x", "y"] {
        shard.refresh().await.unwrap();
        shard.one(index(id, "z")).await.unwrap();
    }
    shard.refresh().await.unwrap();
    assert_eq!(shard.one(index("1", "b")).await.unwrap().version, 2);
    assert_eq!(
        shard.one(index("2", "b")).await.unwrap().version,
        3,
        "a tombstone keeps the version"
    );
    let create = operation(
        "x",
        WriteKind::Create {
            source: source("q"),
        },
        Condition::None,
    );
    assert_eq!(
        detail(shard.one(create).await),
        "[x]: version conflict, document already exists (current version [1])"
    );
}

#[tokio::test]
async fn a_failed_item_gets_no_sequence_number() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let results = shard
        .all(vec![
            index("1", "a"),
            operation(
                "1",
                WriteKind::Create {
                    source: source("b"),
                },
                Condition::None,
            ),
            operation(
                "1",
                WriteKind::Delete,
                Condition::IfSeqNo {
                    seq_no: SeqNo(9),
                    primary_term: PrimaryTerm(1),
                },
            ),
            index("2", "c"),
            operation(
                "1",
                WriteKind::Index {
                    source: source("d"),
                },
                Condition::IfSeqNo {
                    seq_no: SeqNo(0),
                    primary_term: PrimaryTerm(1),
                },
            ),
        ])
        .await;
    let seq_nos: Vec<_> = results
        .iter()
        .map(|result| result.as_ref().ok().map(|result| result.seq_no.0))
        .collect();
    assert_eq!(seq_nos, [Some(0), None, None, Some(1), Some(2)]);
    assert_eq!(shard.text("1").await, Some(source("d")));
    assert_eq!(shard.stats().version_conflicts, 2);
    assert_eq!(shard.stats().max_seq_no, 2);
}

#[tokio::test]
async fn external_versions_only_rise() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let external = |version| {
        operation(
            "1",
            WriteKind::Index {
                source: source("a"),
            },
            Condition::External(version),
        )
    };
    assert_eq!(shard.one(external(7)).await.unwrap().version, 7);
    let same = detail(shard.one(external(7)).await);
    assert_eq!(
        same,
        "[1]: version conflict, current version [7] is higher or equal to the one provided [7]"
    );
    assert_eq!(shard.one(external(9)).await.unwrap().version, 9);
}

#[tokio::test]
async fn a_write_is_searchable_after_a_refresh_and_not_before() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.primary().await;
    shard.one(index("1", "a")).await.unwrap();
    assert_eq!(shard.searchable("1").await, None);
    assert_eq!(
        shard.text("1").await,
        Some(source("a")),
        "a realtime read does not need a refresh"
    );
    shard.refresh().await.unwrap();
    let found = shard.searchable("1").await.unwrap();
    assert_eq!(
        (found.version, found.seq_no, found.op_term),
        (1, SeqNo(0), PrimaryTerm(1))
    );
    assert_eq!(shard.searcher().checkpoint, SeqNo(0));
    shard.one(index("1", "b")).await.unwrap();
    shard.one(index("2", "b")).await.unwrap();
    shard.refresh().await.unwrap();
    assert_eq!(shard.searchable("1").await.unwrap().source, source("b"));
    assert_eq!(shard.stats().docs, 2, "the older state is gone");
}

#[tokio::test]
async fn without_a_refresh_interval_a_write_becomes_searchable_by_itself() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let written = shard.one(index("1", "a")).await.unwrap();
    shard.wait_refreshed(written.seq_no, soon()).await.unwrap();
    assert!(shard.searchable("1").await.is_some());
}

#[tokio::test]
async fn the_first_search_after_a_pause_sees_unrefreshed_writes() {
    let store = TestStore::new();
    let shard = store.primary().await;
    // Pretend that refreshes are so expensive that they are delayed as long as possible.
    shard.inner.work.times.lock().refresh_cost = Duration::from_secs(60);
    shard.one(index("1", "a")).await.unwrap();
    assert_eq!(shard.searcher().checkpoint, SeqNo::NONE);
    assert!(shard.searchable("1").await.is_some());
}

/// Single-threaded, so that the writers arrive together regardless of OS scheduling.
#[tokio::test]
async fn concurrent_writers_get_a_contiguous_log_with_few_syncs() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let before = shard.inner.log.syncs();
    let writers: Vec<_> = (0..32)
        .map(|writer| {
            let shard = shard.clone();
            async move {
                let mut seq_nos = Vec::new();
                for round in 0..20 {
                    let operations = vec![
                        index(&format!("{writer}-{round}"), "a"),
                        index("shared", &format!("{writer}")),
                    ];
                    for result in shard.all(operations).await {
                        seq_nos.push(result.unwrap().seq_no.0);
                    }
                }
                seq_nos
            }
        })
        .collect();
    let mut seq_nos = futures_all(writers).await;
    seq_nos.sort_unstable();
    assert_eq!(seq_nos, (0..1280).collect::<Vec<_>>());
    let syncs = shard.inner.log.syncs() - before;
    assert!(syncs < 320, "640 writes took {syncs} syncs");
    let last = shard.one(index("shared", "last")).await.unwrap();
    assert_eq!(last.version, 641);
    shard.refresh().await.unwrap();
    assert_eq!(shard.stats().docs, 641);
}

/// Polls all futures concurrently on this task.
async fn futures_all<F: Future<Output = Vec<i64>>>(futures: Vec<F>) -> Vec<i64> {
    let mut waiting: Vec<_> = futures.into_iter().map(Box::pin).collect();
    let mut all = Vec::new();
    std::future::poll_fn(|context| {
        waiting.retain_mut(|future| match future.as_mut().poll(context) {
            std::task::Poll::Ready(values) => {
                all.extend(values);
                false
            }
            std::task::Poll::Pending => true,
        });
        if waiting.is_empty() {
            std::task::Poll::Ready(())
        } else {
            std::task::Poll::Pending
        }
    })
    .await;
    all
}

#[tokio::test]
async fn a_slow_flush_does_not_block_refreshes() {
    let store = TestStore::new().with("index.translog.flush_threshold_size", "1b");
    let shard = store.primary().await;
    let turn = shard.inner.flush_turn.lock().await;
    for text in ["a", "b", "c"] {
        let written = shard.one(index("1", text)).await.unwrap();
        shard.wait_refreshed(written.seq_no, soon()).await.unwrap();
    }
    assert!(
        shard.inner.work.flushing.load(Ordering::Acquire),
        "it waits for its turn"
    );
    drop(turn);
}

#[tokio::test]
async fn asynchronous_durability_answers_before_the_sync_and_shows_nothing_before_it() {
    let store = TestStore::seldom_synced();
    let shard = store.primary().await;
    shard.one(index("0", "a")).await.unwrap();
    let synced = shard.inner.log.syncs();
    for id in ["1", "2", "3"] {
        shard.one(index(id, "a")).await.unwrap();
    }
    assert_eq!(
        shard.inner.log.syncs(),
        synced,
        "an acknowledged write waits for no sync"
    );
    assert!(shard.stats().global_checkpoint < 3);
    shard.refresh().await.unwrap();
    assert_eq!(shard.stats().global_checkpoint, 3);
    assert!(shard.searchable("3").await.is_some());
    shard.one(index("4", "a")).await.unwrap();
    assert_eq!(
        shard.text("4").await,
        Some(source("a")),
        "a realtime read asks for the sync it needs"
    );
}

#[tokio::test]
async fn an_idle_shard_syncs_before_its_interval_when_the_node_is_short_of_memory() {
    let store = TestStore::seldom_synced();
    let shard = store.primary().await;
    shard.one(index("0", "a")).await.unwrap();
    let unsynced = shard.one(index("1", "a")).await.unwrap().seq_no;
    assert!(shard.inner.global() < unsynced);
    let mut of_another_shard = refresh::backlog::Backlog::new(shard.inner.buffer.clone());
    of_another_shard.add(SeqNo(0), 150 << 20);
    shard
        .inner
        .wait(soon(), "the sync", |progress| progress.global >= unsynced)
        .await
        .unwrap();
}

/// Returns a primary whose last operation is acknowledged and not synced.
async fn with_unsynced_write(store: &TestStore) -> (Arc<IndexShard>, SeqNo) {
    let shard = store.primary().await;
    shard.one(index("0", "a")).await.unwrap();
    let unsynced = shard.one(index("1", "a")).await.unwrap().seq_no;
    (shard, unsynced)
}

#[tokio::test]
async fn an_async_write_becomes_searchable_with_the_next_periodic_refresh() {
    let adaptive = TestStore::new()
        .with("index.translog.durability", "async")
        .with("index.translog.sync_interval", "1h");
    for store in [
        adaptive,
        TestStore::seldom_synced().with("index.refresh_interval", "200ms"),
    ] {
        let (shard, unsynced) = with_unsynced_write(&store).await;
        shard.inner.note_search();
        shard
            .inner
            .wait(soon(), "a refresh", |progress| {
                progress.refreshed >= unsynced
            })
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn a_reader_of_the_history_does_not_wait_for_the_sync_interval() {
    let store = TestStore::seldom_synced();
    let (shard, unsynced) = with_unsynced_write(&store).await;
    assert!(shard.inner.global() < unsynced);
    assert_eq!(shard.acknowledged_unsynced(), Some(unsynced));
    let limit = Duration::from_secs(30);
    assert_eq!(
        shard.wait_global_checkpoint(unsynced, limit).await,
        unsynced
    );
    // This reader waits before the write.
    let (reached, written) = tokio::join!(
        shard.wait_global_checkpoint(unsynced.next(), limit),
        shard.one(index("2", "a"))
    );
    assert_eq!(reached, written.unwrap().seq_no);
}

#[tokio::test]
async fn no_write_is_acknowledged_early_while_the_history_is_read() {
    let store = TestStore::seldom_synced();
    let (shard, unsynced) = with_unsynced_write(&store).await;
    shard.commit_early_writes(soon()).await.unwrap();
    assert_eq!(shard.inner.global(), unsynced);
    let written = shard.one(index("2", "a")).await.unwrap().seq_no;
    assert_eq!(
        (shard.inner.global(), shard.acknowledged_unsynced()),
        (written, Some(unsynced))
    );
}

#[tokio::test]
async fn early_writes_count_until_their_sync_when_the_durability_becomes_request() {
    let store = TestStore::seldom_synced();
    let (shard, unsynced) = with_unsynced_write(&store).await;
    shard.set_settings(Arc::new(Settings::new()));
    assert_eq!(shard.acknowledged_unsynced(), Some(unsynced));
    shard.commit_early_writes(soon()).await.unwrap();
    assert_eq!(
        (shard.inner.global(), shard.acknowledged_unsynced()),
        (unsynced, None)
    );
}

#[tokio::test]
async fn a_refresh_shows_the_early_writes_when_the_durability_has_just_become_request() {
    let store = TestStore::seldom_synced();
    let (shard, unsynced) = with_unsynced_write(&store).await;
    shard.set_settings(Arc::new(
        TestStore::new()
            .with("index.refresh_interval", "-1")
            .settings,
    ));
    assert!(shard.inner.global() < unsynced);
    shard.refresh().await.unwrap();
    assert!(shard.searchable("1").await.is_some());
}

#[tokio::test]
async fn a_write_in_flight_is_synced_when_the_durability_becomes_async() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let mut write = Box::pin(shard.one(index("1", "a")));
    // The group commit cannot run between the poll that sequences the write and the change.
    let sequenced = std::future::poll_fn(|context| {
        assert!(write.as_mut().poll(context).is_pending());
        if shard.max_seq_no() == SeqNo(0) {
            std::task::Poll::Ready(())
        } else {
            std::task::Poll::Pending
        }
    });
    sequenced.await;
    shard.set_settings(Arc::new(TestStore::seldom_synced().settings));
    write.await.unwrap();
    assert_eq!(shard.inner.global(), SeqNo(0));
}

#[tokio::test]
async fn an_inactive_copy_rejects_writes() {
    let store = TestStore::new();
    let shard = IndexShard::create(store.open_shard(), HistoryId("h".into()))
        .await
        .unwrap();
    let parsed = shard.parse(delete("1")).unwrap();
    assert!(matches!(
        shard.write(vec![parsed], soon()).await,
        Err(Error::ShardNotReady { .. })
    ));
    shard
        .activate_primary(PrimaryTerm(4), &alone())
        .await
        .unwrap();
    assert_eq!(
        shard.one(delete("1")).await.unwrap().op_term,
        PrimaryTerm(4)
    );
    assert!(
        matches!(
            shard.activate_primary(PrimaryTerm(3), &alone()).await,
            Err(Error::IllegalState { .. })
        ),
        "an old term is refused"
    );
}

#[tokio::test]
async fn a_forced_merge_leaves_one_segment_without_deleted_documents() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.primary().await;
    for round in 0..5 {
        let operations = (0..20)
            .map(|id| index(&format!("{id}"), &format!("{round}")))
            .collect();
        shard.all(operations).await;
        shard.refresh().await.unwrap();
    }
    shard.force_merge(1).await.unwrap();
    let stats = shard.stats();
    assert_eq!((stats.docs, stats.deleted_docs, stats.segments), (20, 0, 1));
    assert_eq!(shard.searchable("7").await.unwrap().version, 5);
}

#[tokio::test]
async fn routing_round_trips() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let routed = WriteOperation {
        routing: Some("r".into()),
        ..index("1", "a")
    };
    shard.one(routed).await.unwrap();
    assert_eq!(
        shard
            .get("1", true, soon())
            .await
            .unwrap()
            .unwrap()
            .routing
            .as_deref(),
        Some("r")
    );
    shard.refresh().await.unwrap();
    assert_eq!(
        shard.searchable("1").await.unwrap().routing.as_deref(),
        Some("r")
    );
}

#[tokio::test]
async fn a_large_indexing_backlog_rejects_writes_until_a_refresh() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let shard = store.primary().await;
    shard.one(index("1", "a")).await.unwrap();
    shard.inner.sequencer.lock().backlog.add(SeqNo(0), 1 << 30);
    // Keep the engine busy past the deadline of the write.
    let engine = shard.inner.engine.clone().lock_owned().await;
    let in_a_moment = clock::now() + Duration::from_millis(20);
    let refused = shard
        .write(vec![shard.parse(delete("1")).unwrap()], in_a_moment)
        .await
        .unwrap_err();
    assert_eq!(
        (refused.type_name(), refused.status()),
        ("rejected_execution_exception", 429)
    );
    drop(engine);
    // The backlog triggers an automatic refresh, so a write with a longer deadline succeeds.
    shard.set_settings(Arc::new(store.settings.clone()));
    assert_eq!(shard.one(delete("1")).await.unwrap().seq_no, SeqNo(1));
    shard.wait_refreshed(SeqNo(0), soon()).await.unwrap();
}

#[tokio::test]
async fn a_failed_shard_returns_its_error_and_its_searchers_keep_working() {
    let store = TestStore::new();
    let shard = store.primary().await;
    shard.one(index("1", "a")).await.unwrap();
    shard.refresh().await.unwrap();
    let error = Error::Io {
        reason: "cannot sync".into(),
    };
    shard.inner.fail(error.clone());
    assert_eq!(
        shard
            .write(vec![shard.parse(delete("1")).unwrap()], soon())
            .await
            .unwrap_err(),
        error
    );
    assert_eq!(shard.refresh().await.unwrap_err(), error);
    assert_eq!(shard.flush().await.unwrap_err(), error);
    assert_eq!(shard.operations(SeqNo(0), 1).await.unwrap_err(), error);
    assert_eq!(shard.failure(), Some(error));
    assert_eq!(shard.searcher().searcher.num_docs(), 1);
    assert!(shard.close().await.is_err());
    assert_eq!(store.reopen(2).await.stats().docs, 1);
}

#[tokio::test]
async fn only_the_last_of_many_versions_in_a_batch_is_indexed() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let mut writes: Vec<_> = (0..40)
        .map(|version| index("counter", &version.to_string()))
        .collect();
    writes.extend([
        index("gone", "a"),
        delete("gone"),
        index("back", "a"),
        delete("back"),
        index("back", "b"),
    ]);
    shard.all(writes).await;
    shard.refresh().await.unwrap();
    assert_eq!(shard.searcher().documents(), 2);
    assert_eq!(
        shard.searchable("counter").await.unwrap().source,
        source("39")
    );
    assert_eq!(shard.searchable("back").await.unwrap().source, source("b"));
    assert!(shard.searchable("gone").await.is_none());
}
