//! A delta resync that is disturbed: its source fails, differs or goes on writing, or its target
//! changes.

use super::*;

/// A peer that counts its calls and fails call number `at`.
struct FailingPeer {
    source: Arc<DeltaSource>,
    calls: AtomicUsize,
    at: usize,
}

impl FailingPeer {
    fn call(&self) -> Result<()> {
        let lost = || Error::ResourceNotFound {
            reason: "the pin is lost".into(),
        };
        if self.calls.fetch_add(1, Ordering::Relaxed) == self.at {
            Err(lost())
        } else {
            Ok(())
        }
    }
}

impl DeltaPeer for FailingPeer {
    async fn live(&self, from: SeqNo) -> Result<LiveChunk> {
        self.call()?;
        Ok(self.source.live_from(from))
    }

    async fn documents(&self, from: SeqNo) -> Result<DocumentChunk> {
        self.call()?;
        self.source.documents_from(from)
    }

    async fn fetch(&self, wanted: SeqNoSet) -> Result<DocumentChunk> {
        self.call()?;
        self.source.fetch_live(&wanted)
    }

    async fn tombstones(&self, from: SeqNo) -> Result<TombstoneChunk> {
        self.call()?;
        Ok(self.source.tombstones_from(from))
    }
}

#[tokio::test]
async fn an_attempt_that_fails_at_any_step_changes_nothing_and_a_retry_succeeds() {
    let mut at = 0;
    loop {
        let here = TestStore::new();
        let there = TestStore::new();
        let (old, new) = diverged(&here, &there).await;
        let before = digest(&old).await;
        let pinned = new
            .begin_delta(old.request_delta("back", "delta").await.unwrap())
            .await
            .unwrap();
        let peer = FailingPeer {
            source: pinned.clone(),
            calls: AtomicUsize::new(0),
            at,
        };
        let attempt = old
            .prepare_delta(
                pinned.begin().clone(),
                &peer,
                delta_options(&old, old.mapping()),
            )
            .await;
        let Err(error) = attempt else {
            assert!(at >= 4, "all four kinds of calls were tried");
            return;
        };
        assert!(matches!(error, Error::ResourceNotFound { .. }), "{error}");
        drop(old);
        let old = here.try_reopen().await.unwrap();
        assert_eq!(old.prepared_delta().await.unwrap(), None);
        assert_eq!(digest(&old).await, before);
        old.activate_primary(PrimaryTerm(2), &alone())
            .await
            .unwrap();
        new.one(write(50, 9)).await.unwrap();
        let (_, prepared) = delta(&old, &new).await;
        assert_eq!(prepared.report.dropped, 2);
        let old = old
            .switch_generation(&prepared, here.open_shard())
            .await
            .unwrap();
        assert_eq!(digest(&old).await, digest(&new).await);
        at += 1;
    }
}

#[tokio::test]
async fn a_complete_generation_outlives_a_crash_before_the_switch() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (old, new) = diverged(&here, &there).await;
    let (_, prepared) = delta(&old, &new).await;
    drop(old);
    let old = here.try_reopen().await.unwrap();
    assert_eq!(
        old.prepared_delta().await.unwrap().as_ref(),
        Some(&prepared)
    );
    let switched = old
        .switch_generation(&prepared, here.open_shard())
        .await
        .unwrap();
    assert_eq!(digest(&switched).await, digest(&new).await);
    assert_eq!(saved(&prepared.report).len(), 3);
    let again = old.switch_generation(&prepared, here.open_shard()).await;
    assert!(again.is_err(), "it is closed");
    // Resync in both directions again: generation numbers keep increasing.
    switched
        .activate_follower(PrimaryTerm(2000), &alone())
        .await
        .unwrap();
    switched
        .open_for_writes(HistoryId("third".into()), PrimaryTerm(3000), &alone())
        .await
        .unwrap();
    switched.one(write(7, 8)).await.unwrap();
    let (_, prepared) = delta(&new, &switched).await;
    let new = new
        .switch_generation(&prepared, there.open_shard())
        .await
        .unwrap();
    assert_eq!(digest(&switched).await, digest(&new).await);
    let (_, prepared) = delta(&switched, &new).await;
    assert_eq!(prepared.generation, 2);
    let switched = switched
        .switch_generation(&prepared, here.open_shard())
        .await
        .unwrap();
    assert_eq!(digest(&switched).await, digest(&new).await);
}

#[tokio::test]
async fn the_switch_is_rejected_if_the_copy_was_activated_or_written_to() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (old, new) = diverged(&here, &there).await;
    let (_, prepared) = delta(&old, &new).await;
    old.activate_primary(PrimaryTerm(1), &alone())
        .await
        .unwrap();
    assert!(matches!(
        old.switch_generation(&prepared, here.open_shard()).await,
        Err(Error::IllegalState { .. })
    ));
    old.one(write(9, 9)).await.unwrap();
    old.request_delta("back", "delta").await.unwrap();
    assert!(matches!(
        old.switch_generation(&prepared, here.open_shard()).await,
        Err(Error::IllegalState { .. })
    ));
}

#[tokio::test]
async fn a_field_of_another_type_has_the_documents_indexed_again() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (old, new) = diverged(&here, &there).await;
    let typed = |kind: &str| {
        let body = serde_json::json!({"properties": {"field": {"type": kind}}});
        Arc::new(
            old.mapping()
                .merge(&body, &MappingRules::default())
                .unwrap(),
        )
    };
    let long = typed("long");
    let keyword = typed("keyword");
    old.set_mapping(long);
    let pinned = new
        .begin_delta(old.request_delta("back", "delta").await.unwrap())
        .await
        .unwrap();
    let prepared = old
        .prepare_delta(
            pinned.begin().clone(),
            &pinned,
            delta_options(&old, keyword.clone()),
        )
        .await
        .unwrap();
    assert_eq!(
        (prepared.report.dropped, prepared.report.fetched),
        (2, 2),
        "only what this copy has replaced or deleted is fetched"
    );
    let switched = old
        .switch_generation(
            &prepared,
            OpenShard {
                mapping: keyword,
                ..here.open_shard()
            },
        )
        .await
        .unwrap();
    assert_eq!(digest(&switched).await, digest(&new).await);
    assert_eq!(switched.searcher().schema.mistyped_leaf(), None);
}

#[tokio::test]
async fn nested_objects_are_removed_and_added_with_their_root_document() {
    let here = TestStore::new();
    let there = TestStore::new();
    let body = serde_json::json!({"properties": {"a": {"type": "nested", "properties": {"x": {"type": "long"}}}}});
    let mapping = Arc::new(Mapping::parse(&body, &MappingRules::default()).unwrap());
    let old = here.primary().await;
    let new = IndexShard::create(there.open_shard(), HistoryId("history".into()))
        .await
        .unwrap();
    new.activate_follower(PrimaryTerm(1), &alone())
        .await
        .unwrap();
    for shard in [&old, &new] {
        shard.set_mapping(mapping.clone());
    }
    let write = async |shard: &IndexShard, ids: std::ops::Range<usize>, objects: usize| {
        let source = serde_json::json!({"a": (0..objects).map(|x| serde_json::json!({"x": x})).collect::<Vec<_>>()}).to_string();
        let operation = |id: usize| {
            operation(
                &format!("{id}"),
                WriteKind::Index {
                    source: source.clone().into(),
                },
                Condition::None,
            )
        };
        let parsed = ids.map(|id| shard.parse(operation(id)).unwrap()).collect();
        shard
            .write(parsed, soon())
            .await
            .unwrap()
            .into_iter()
            .for_each(|result| assert!(result.is_ok()));
    };
    write(&old, 0..20, 2).await;
    follow(&new, &old).await;
    new.open_for_writes(HistoryId("own".into()), PrimaryTerm(1000), &alone())
        .await
        .unwrap();
    write(&new, 0..5, 3).await;
    new.one(delete("6")).await.unwrap();
    write(&old, 3..9, 4).await;
    old.one(delete("10")).await.unwrap();
    let (_, prepared) = delta(&old, &new).await;
    let open = OpenShard {
        mapping: mapping.clone(),
        ..here.open_shard()
    };
    let old = old.switch_generation(&prepared, open).await.unwrap();
    assert_eq!(digest(&old).await, digest(&new).await);
    let parts = |shard: &IndexShard| shard.searcher().searcher.num_docs();
    assert_eq!((parts(&old), parts(&new)), (14 * 3 + 5 * 4, 14 * 3 + 5 * 4));
}

#[tokio::test]
async fn unrelated_histories_and_inconsistent_responses_are_rejected() {
    let here = TestStore::new();
    let there = TestStore::new();
    let elsewhere = TestStore::new();
    let (old, new) = diverged(&here, &there).await;
    let stranger = IndexShard::create(elsewhere.open_shard(), HistoryId("stranger".into()))
        .await
        .unwrap();
    let request = old.request_delta("back", "delta").await.unwrap();
    let refused = stranger.begin_delta(request.clone()).await;
    assert!(matches!(refused, Err(Error::HistoryMismatch { .. })));
    let pinned = new.begin_delta(request).await.unwrap();
    let begin = pinned.begin().clone();
    let lies: [fn(&mut DeltaBegin); 5] = [
        |begin| begin.shared = begin.shared.next(),
        |begin| begin.lineage = Lineage::new(HistoryId("other".into())),
        |begin| begin.live_shared += 1,
        |begin| begin.live_above += 1,
        |begin| begin.mapping_version += 1,
    ];
    for (number, lie) in lies.into_iter().enumerate() {
        let mut begin = begin.clone();
        lie(&mut begin);
        assert!(
            old.prepare_delta(begin, &pinned, delta_options(&old, old.mapping()))
                .await
                .is_err(),
            "lie {number}"
        );
        assert_eq!(old.prepared_delta().await.unwrap(), None);
    }
    old.prepare_delta(begin, &pinned, delta_options(&old, old.mapping()))
        .await
        .unwrap();
}

/// A peer that writes to the source shard before each response.
struct WritingPeer {
    source: Arc<DeltaSource>,
    shard: Arc<IndexShard>,
    written: Mutex<BTreeMap<usize, usize>>,
}

impl WritingPeer {
    async fn work(&self, round: usize) {
        let ids: Vec<usize> = (0..60).filter(|id| id % 7 == round % 7).collect();
        self.shard
            .all(ids.iter().map(|id| write(*id, 20 + round)).collect())
            .await;
        self.shard
            .all(vec![delete(&format!("{}", round % 60))])
            .await;
        self.shard.refresh().await.unwrap();
        self.shard.force_merge(1).await.unwrap();
        self.shard.flush().await.unwrap();
        self.written
            .lock()
            .extend(ids.into_iter().map(|id| (id, round)));
    }
}

impl DeltaPeer for WritingPeer {
    async fn live(&self, from: SeqNo) -> Result<LiveChunk> {
        self.work(1).await;
        Ok(self.source.live_from(from))
    }

    async fn documents(&self, from: SeqNo) -> Result<DocumentChunk> {
        self.work(2).await;
        self.source.documents_from(from)
    }

    async fn fetch(&self, wanted: SeqNoSet) -> Result<DocumentChunk> {
        self.work(3).await;
        self.source.fetch_live(&wanted)
    }

    async fn tombstones(&self, from: SeqNo) -> Result<TombstoneChunk> {
        self.work(4).await;
        Ok(self.source.tombstones_from(from))
    }
}

#[tokio::test]
async fn a_source_under_writes_sends_its_pinned_state_and_later_writes_as_operations() {
    let here = TestStore::new();
    let there = TestStore::new().with("index.gc_deletes", "0s");
    let (old, new) = diverged(&here, &there).await;
    let pinned = new
        .begin_delta(old.request_delta("back", "delta").await.unwrap())
        .await
        .unwrap();
    let peer = WritingPeer {
        source: pinned.clone(),
        shard: new.clone(),
        written: Mutex::default(),
    };
    let prepared = old
        .prepare_delta(
            pinned.begin().clone(),
            &peer,
            delta_options(&old, old.mapping()),
        )
        .await
        .unwrap();
    assert!(peer.written.lock().len() > 20);
    let old = old
        .switch_generation(&prepared, here.open_shard())
        .await
        .unwrap();
    assert_eq!(digest(&old).await, pinned.searcher_digest());
    old.activate_follower(PrimaryTerm(5000), &alone())
        .await
        .unwrap();
    follow(&old, &new).await;
    assert_eq!(digest(&old).await, digest(&new).await);
    assert_eq!(
        old.text("59").await.is_some(),
        new.text("59").await.is_some()
    );
    assert_ne!(old.text("1").await, Some(source("x")));
}
