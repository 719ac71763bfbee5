//! A primary and its replicas in one process. The test acts as the network.

mod async_durability;
mod new_primary;

use super::*;
use tandem_mapping::MappingRules;
use tokio::task::JoinHandle;

const PATIENCE: Duration = Duration::from_millis(30);

pub(super) fn name(text: &str) -> AllocationId {
    AllocationId(text.into())
}

pub(super) fn names(texts: &[&str]) -> BTreeSet<AllocationId> {
    texts.iter().map(|text| name(text)).collect()
}

fn in_background<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    #[expect(
        clippy::disallowed_methods,
        reason = "a test that waits for the outcome itself"
    )]
    tokio::spawn(work)
}

/// Starts a write in the background.
pub(super) fn writing(
    shard: &Arc<IndexShard>,
    operations: Vec<WriteOperation>,
) -> JoinHandle<Result<Vec<Result<WriteResult>>>> {
    let (shard, parsed) = (
        shard.clone(),
        operations
            .into_iter()
            .map(|operation| shard.parse_any(operation))
            .collect(),
    );
    in_background(async move { shard.write(parsed, soon()).await })
}

/// Waits until `end` is locally durable, then lets pending tasks run as far as they can without the
/// other copies.
pub(super) async fn durable(shard: &IndexShard, end: i64) {
    shard
        .inner
        .wait(soon(), "the log", |progress| progress.local >= SeqNo(end))
        .await
        .unwrap();
    for _ in 0..10 {
        tokio::task::yield_now().await;
    }
}

async fn replica(store: &TestStore, primary_term: u64) -> Arc<IndexShard> {
    let shard = IndexShard::create(store.open_shard(), HistoryId("history".into()))
        .await
        .unwrap();
    shard
        .activate_replica(PrimaryTerm(primary_term))
        .await
        .unwrap();
    shard
}

/// Matches the translogs and reports the copy's local checkpoint to the primary.
pub(super) async fn connect(primary: &IndexShard, copy: &str, shard: &IndexShard) -> SeqNo {
    let primary_term = primary.primary_term().unwrap();
    let history = primary.history();
    shard.activate_replica(primary_term).await.unwrap();
    let matched = shard
        .match_log(primary_term, &history.lineage, history.max_seq_no)
        .await
        .unwrap();
    primary.track_copy(&name(copy), matched);
    matched
}

/// Replicates all of the primary's operations to the copy, reports the responses, then sends the
/// resulting global checkpoint.
pub(super) async fn pump(primary: &IndexShard, copy: &str, shard: &IndexShard) -> CopyProgress {
    let primary_term = primary.primary_term().unwrap();
    loop {
        let previous = shard.history().max_seq_no;
        let operations = primary
            .operations_for_copy(previous.next(), 1000)
            .await
            .unwrap();
        let done = operations.is_empty();
        let global = primary.history().global_checkpoint;
        let progress = shard
            .append_as_replica(primary_term, previous, operations, global, soon())
            .await
            .unwrap();
        primary.update_copy_checkpoint(&name(copy), progress.local_checkpoint);
        if done {
            let global = primary.history().global_checkpoint;
            return shard
                .append_as_replica(primary_term, previous, Vec::new(), global, soon())
                .await
                .unwrap();
        }
    }
}

async fn primary_with(store: &TestStore, others: &[&str]) -> Arc<IndexShard> {
    let shard = IndexShard::create(store.open_shard(), HistoryId("history".into()))
        .await
        .unwrap();
    shard
        .activate_primary(PrimaryTerm(1), &names(others))
        .await
        .unwrap();
    shard
}

#[tokio::test]
async fn a_write_is_acknowledged_and_visible_only_once_every_in_sync_copy_has_it() {
    let here = TestStore::new();
    let there = TestStore::new();
    let third = TestStore::new();
    let primary = primary_with(&here, &["b", "c"]).await;
    assert_eq!(primary.copies_in_sync(), names(&["b", "c"]));
    let b = replica(&there, 1).await;
    let c = replica(&third, 1).await;
    connect(&primary, "b", &b).await;
    connect(&primary, "c", &c).await;
    let write = writing(&primary, vec![index("1", "a"), index("2", "a")]);
    durable(&primary, 1).await;
    pump(&primary, "b", &b).await;
    primary.refresh().await.unwrap();
    b.refresh().await.unwrap();
    assert!(
        !write.is_finished()
            && primary.searchable("1").await.is_none()
            && b.searchable("1").await.is_none()
    );
    assert_eq!(
        b.history().global_checkpoint,
        SeqNo::NONE,
        "c has not got it"
    );
    pump(&primary, "c", &c).await;
    assert_eq!(write.await.unwrap().unwrap().len(), 2);
    pump(&primary, "b", &b).await;
    for shard in [&primary, &b, &c] {
        shard.refresh_at(SeqNo(1), soon()).await.unwrap();
        assert_eq!(shard.searchable("2").await.unwrap().source, source("a"));
    }
    assert_eq!(
        (b.history(), c.history()),
        (primary.history(), primary.history())
    );
    let refused = b
        .write(vec![b.parse_any(index("3", "a"))], soon())
        .await
        .unwrap_err();
    assert_eq!(
        refused,
        Error::ShardNotReady {
            reason: "[books][0] is not the active primary".into()
        }
    );
    let late = b.refresh_at(SeqNo(2), clock::now() + PATIENCE).await;
    assert!(matches!(late, Err(Error::Timeout { .. })), "{late:?}");
}

#[tokio::test]
async fn a_replica_refresh_waits_for_the_global_checkpoint_to_show_acknowledged_writes() {
    let here = TestStore::new();
    let there = TestStore::new();
    let primary = primary_with(&here, &["b"]).await;
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    let write = writing(&primary, vec![index("1", "a")]);
    durable(&primary, 0).await;
    let operations = primary.operations_for_copy(SeqNo(0), 1000).await.unwrap();
    let progress = b
        .append_as_replica(PrimaryTerm(1), SeqNo::NONE, operations, SeqNo::NONE, soon())
        .await
        .unwrap();
    primary.update_copy_checkpoint(&name("b"), progress.local_checkpoint);
    write.await.unwrap().unwrap();
    let early = b.refresh_acknowledged(clock::now() + PATIENCE).await;
    assert!(matches!(early, Err(Error::Timeout { .. })), "{early:?}");
    let (shown, _) = tokio::join!(b.refresh_acknowledged(soon()), pump(&primary, "b", &b));
    shown.unwrap();
    assert!(b.searchable("1").await.is_some());
}

#[tokio::test]
async fn a_replica_leaves_a_read_to_its_primary_until_it_hears_what_is_acknowledged() {
    let stores = [TestStore::new(), TestStore::new()];
    let primary = primary_with(&stores[0], &["b"]).await;
    let copy = replica(&stores[1], 1).await;
    connect(&primary, "b", &copy).await;
    let write = writing(&primary, vec![index("1", "a")]);
    durable(&primary, 0).await;
    let operations = primary.operations_for_copy(SeqNo(0), 1000).await.unwrap();
    copy.append_as_replica(PrimaryTerm(1), SeqNo::NONE, operations, SeqNo::NONE, soon())
        .await
        .unwrap();

    let unheard = copy
        .begin_search(Freshness::Acknowledged, Duration::MAX)
        .await;
    assert!(
        matches!(unheard, Err(Error::ShardNotReady { .. })),
        "{unheard:?}"
    );
    copy.begin_search(Freshness::Committed, Duration::MAX)
        .await
        .unwrap();
    assert_eq!(copy.searcher().checkpoint, SeqNo::NONE);

    primary.update_copy_checkpoint(&name("b"), SeqNo(0));
    write.await.unwrap().unwrap();
    pump(&primary, "b", &copy).await;
    copy.begin_search(Freshness::Acknowledged, Duration::MAX)
        .await
        .unwrap();
    assert_eq!(copy.searcher().checkpoint, SeqNo(0));
}

#[tokio::test]
async fn an_unrefreshed_document_does_not_keep_the_message_that_brought_it_to_a_replica() {
    let here = TestStore::new();
    let there = TestStore::new().with("index.refresh_interval", "-1");
    let primary = primary_with(&here, &["b"]).await;
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    let write = writing(
        &primary,
        vec![index("1", "a"), delete("2"), index("3", "bc")],
    );
    durable(&primary, 2).await;
    let sent = primary
        .operations_for_copy(SeqNo(0), usize::MAX)
        .await
        .unwrap();
    let message = Bytes::from(
        [
            source("a").as_ref(),
            b" and the rest of a buffer".as_slice(),
        ]
        .concat(),
    );
    let mut received = sent.clone();
    received[0].kind = LoggedKind::Index {
        source: message.slice(..source("a").len()),
    };
    b.append_as_replica(PrimaryTerm(1), SeqNo::NONE, received, SeqNo::NONE, soon())
        .await
        .unwrap();
    assert!(message.is_unique());
    assert_eq!(
        (
            sent.len(),
            b.inner.log.read_memory(SeqNo(0), usize::MAX).unwrap().len()
        ),
        (3, 3)
    );
    pump(&primary, "b", &b).await;
    write.await.unwrap().unwrap();
    let kinds: Vec<LoggedKind> = b
        .inner
        .log
        .read_memory(SeqNo(0), usize::MAX)
        .unwrap()
        .iter()
        .map(|kept| kept.kind.clone())
        .collect();
    assert_eq!(
        kinds,
        [
            LoggedKind::Index {
                source: source("a")
            },
            LoggedKind::Delete,
            LoggedKind::Index {
                source: source("bc")
            }
        ]
    );
}

#[tokio::test]
async fn a_replica_accepts_only_contiguous_operations() {
    let here = TestStore::new();
    let there = TestStore::new();
    let primary = here.primary().await;
    for text in ["a", "b", "c", "d"] {
        primary.one(index("1", text)).await.unwrap();
    }
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    let all = primary
        .operations_for_copy(SeqNo(0), usize::MAX)
        .await
        .unwrap();
    let send = async |from: usize, to: usize, global: i64| {
        let previous = SeqNo(from as i64 - 1);
        b.append_as_replica(
            PrimaryTerm(1),
            previous,
            all[from..to].to_vec(),
            SeqNo(global),
            soon(),
        )
        .await
    };
    assert!(
        matches!(send(1, 2, -1).await, Err(Error::IllegalState { .. })),
        "a gap"
    );
    let astray = b
        .append_as_replica(
            PrimaryTerm(1),
            SeqNo(0),
            all[..1].to_vec(),
            SeqNo::NONE,
            soon(),
        )
        .await;
    assert!(
        matches!(astray, Err(Error::IllegalState { .. })),
        "not where it says"
    );
    assert_eq!(send(0, 2, 3).await.unwrap().local_checkpoint, SeqNo(1));
    assert_eq!(
        b.history().global_checkpoint,
        SeqNo(1),
        "it vouches for what it has"
    );
    assert_eq!(
        send(0, 2, 0).await.unwrap().local_checkpoint,
        SeqNo(1),
        "a range comes twice"
    );
    assert_eq!(b.history().global_checkpoint, SeqNo(1));
    assert_eq!(
        send(1, 4, 1).await.unwrap().local_checkpoint,
        SeqNo(3),
        "a range overlaps"
    );
    let other = LoggedOperation {
        op_term: PrimaryTerm(9),
        ..all[3].clone()
    };
    let differs = b
        .append_as_replica(PrimaryTerm(1), SeqNo(2), vec![other], SeqNo(3), soon())
        .await;
    assert!(
        matches!(differs, Err(Error::HistoryMismatch { seq_no: 3, .. })),
        "{differs:?}"
    );
    let higher = b
        .append_as_replica(PrimaryTerm(2), SeqNo(3), Vec::new(), SeqNo(3), soon())
        .await;
    assert!(
        matches!(higher, Err(Error::ShardNotReady { .. })),
        "{higher:?}"
    );
    assert_eq!(b.stats().max_seq_no, 3);
    let progress = pump(&primary, "b", &b).await;
    b.refresh_at(SeqNo(3), soon()).await.unwrap();
    assert_eq!(
        (
            progress.local_checkpoint,
            b.searchable("1").await.unwrap().version
        ),
        (SeqNo(3), 4)
    );
    b.flush().await.unwrap();
    drop(b);
    let b = there.try_reopen().await.unwrap();
    assert_eq!(
        (
            b.history().global_checkpoint,
            b.searchable("1").await.unwrap().version
        ),
        (SeqNo(3), 4)
    );
}

#[tokio::test]
async fn a_replica_waits_for_the_mapping_that_operations_need() {
    let here = TestStore::new();
    let there = TestStore::new();
    let primary = here.primary().await;
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    let parsed = primary.parse(index("1", "a")).unwrap();
    let update = parsed.dynamic_update().cloned().unwrap();
    let mapping = Arc::new(
        primary
            .mapping()
            .merge(&update, &MappingRules::from_settings(&Settings::new()))
            .unwrap(),
    );
    primary.set_mapping(mapping.clone());
    let parsed = primary.parse(parsed.into_operation()).unwrap();
    primary.write(vec![parsed], soon()).await.unwrap();
    let operations = primary
        .operations_for_copy(SeqNo(0), usize::MAX)
        .await
        .unwrap();
    let early = b
        .append_as_replica(
            PrimaryTerm(1),
            SeqNo::NONE,
            operations.clone(),
            SeqNo(0),
            clock::now() + PATIENCE,
        )
        .await;
    assert!(
        matches!(early, Err(Error::ShardNotReady { .. })),
        "{early:?}"
    );
    assert_eq!(b.stats().max_seq_no, -1);
    let copy = b.clone();
    let waiting = in_background(async move {
        copy.append_as_replica(PrimaryTerm(1), SeqNo::NONE, operations, SeqNo(0), soon())
            .await
    });
    tokio::task::yield_now().await;
    b.set_mapping(mapping);
    assert_eq!(waiting.await.unwrap().unwrap().local_checkpoint, SeqNo(0));
}

#[tokio::test]
async fn a_replica_accepts_operations_even_when_its_memory_is_full() {
    let here = TestStore::new();
    let there = TestStore::new();
    let primary = here.primary().await;
    primary
        .all(
            (0..40)
                .map(|id| index(&id.to_string(), &"x".repeat(100)))
                .collect(),
        )
        .await;
    let open = OpenShard {
        buffer: IndexBuffer::new(1000),
        ..there.open_shard()
    };
    let b = IndexShard::create(open, HistoryId("history".into()))
        .await
        .unwrap();
    connect(&primary, "b", &b).await;
    let operations = primary
        .operations_for_copy(SeqNo(0), usize::MAX)
        .await
        .unwrap();
    for operation in operations {
        let previous = SeqNo(operation.seq_no.0 - 1);
        b.append_as_replica(PrimaryTerm(1), previous, vec![operation], previous, soon())
            .await
            .unwrap();
    }
    pump(&primary, "b", &b).await;
    b.refresh_at(SeqNo(39), soon()).await.unwrap();
    assert_eq!(b.stats().docs, 40);
}

/// Returns the result of `wait_for_operations_or_checkpoint`, and panics if nothing wakes it long
/// before its timeout.
async fn news(shard: &IndexShard, end: i64, global: i64) -> (i64, i64) {
    let waiting = shard.wait_for_operations_or_checkpoint(
        SeqNo(end),
        SeqNo(global),
        Duration::from_secs(300),
    );
    let (end, global) = clock::timeout(Duration::from_secs(20), waiting)
        .await
        .expect("nothing came");
    (end.0, global.0)
}

#[tokio::test]
async fn replication_wakes_on_a_new_operation_without_waiting_for_its_sync() {
    let store = TestStore::seldom_synced();
    let shard = primary_with(&store, &["b"]).await;
    assert_eq!(
        shard
            .wait_for_operations_or_checkpoint(SeqNo::NONE, SeqNo::NONE, PATIENCE)
            .await,
        (SeqNo::NONE, SeqNo::NONE),
        "there are none"
    );
    let waiter = shard.clone();
    let waiting = in_background(async move { news(&waiter, -1, -1).await });
    tokio::task::yield_now().await;
    let write = writing(&shard, vec![index("1", "a")]);
    assert_eq!(waiting.await.unwrap(), (0, -1));
    assert_eq!(
        shard
            .operations_for_copy(SeqNo(0), 1000)
            .await
            .unwrap()
            .len(),
        1
    );
    assert_eq!(shard.operations_for_copy(SeqNo(1), 1000).await.unwrap(), []);
    assert_eq!(shard.stats().local_checkpoint, -1);
    let waiter = shard.clone();
    let waiting = in_background(async move { news(&waiter, 0, -1).await });
    tokio::task::yield_now().await;
    shard.update_copy_checkpoint(&name("b"), SeqNo(7));
    shard.refresh().await.unwrap();
    assert_eq!(
        waiting.await.unwrap(),
        (0, 0),
        "a copy has no more than there is"
    );
    write.await.unwrap().unwrap();
    let waiter = shard.clone();
    let waiting = in_background(async move { news(&waiter, 0, 0).await });
    tokio::task::yield_now().await;
    shard.close().await.unwrap();
    assert_eq!(
        waiting.await.unwrap(),
        (0, 0),
        "nobody waits for a closed shard"
    );
}

#[tokio::test]
async fn a_joining_copy_stays_in_sync_only_if_it_catches_up() {
    let here = TestStore::new();
    let there = TestStore::new();
    let primary = here.primary().await;
    primary.one(index("1", "a")).await.unwrap();
    assert!(!primary.bring_in_sync(&name("stranger"), PATIENCE).await);
    let b = replica(&there, 1).await;
    let matched = connect(&primary, "b", &b).await;
    assert_eq!(matched, SeqNo::NONE);
    assert!(
        !primary.bring_in_sync(&name("b"), PATIENCE).await,
        "nothing came"
    );
    assert_eq!(primary.copies_in_sync(), alone());
    assert!(
        clock::timeout(
            PATIENCE,
            primary.bring_in_sync(&name("b"), Duration::from_secs(30))
        )
        .await
        .is_none()
    );
    assert_eq!(
        primary.copies_in_sync(),
        alone(),
        "nobody waits for it any more"
    );
    primary.one(index("2", "a")).await.unwrap();

    let joining = primary.clone();
    let shard = primary.clone();
    let joining = in_background(async move {
        joining
            .bring_in_sync(&name("b"), Duration::from_secs(30))
            .await
    });
    tokio::task::yield_now().await;
    let write = writing(&shard, vec![index("3", "a")]);
    durable(&primary, 2).await;
    assert!(
        !write.is_finished() && !joining.is_finished(),
        "the global checkpoint stands still, the log goes on"
    );
    pump(&primary, "b", &b).await;
    assert!(joining.await.unwrap());
    write.await.unwrap().unwrap();
    assert_eq!(primary.copies_in_sync(), names(&["b"]));
    let write = writing(&primary, vec![index("4", "a")]);
    durable(&primary, 3).await;
    assert!(
        primary.bring_in_sync(&name("b"), PATIENCE).await,
        "a copy that counts is behind at times and goes on counting"
    );
    primary.remove_copy(&name("b"));
    write.await.unwrap().unwrap();
    assert_eq!(primary.copies_in_sync(), alone());
}

#[tokio::test]
async fn copies_learn_of_a_fork_when_they_are_matched() {
    let here = TestStore::new();
    let there = TestStore::new();
    let leader = TestStore::new();
    let leader = leader.primary().await;
    leader.all(vec![index("1", "a"), index("2", "a")]).await;
    let primary = IndexShard::create(here.open_shard(), HistoryId("history".into()))
        .await
        .unwrap();
    primary
        .activate_follower(PrimaryTerm(7), &names(&["b"]))
        .await
        .unwrap();
    let b = replica(&there, 7).await;
    connect(&primary, "b", &b).await;
    let follower = primary.clone();
    let operations = leader.operations(SeqNo(0), usize::MAX).await.unwrap();
    let following =
        in_background(async move { follower.append_replicated(operations, soon()).await });
    durable(&primary, 1).await;
    let opening = primary.clone();
    let opening = in_background(async move {
        opening
            .open_for_writes(HistoryId("own".into()), PrimaryTerm(1000), &names(&["b"]))
            .await
    });
    tokio::task::yield_now().await;
    assert!(!opening.is_finished(), "the copy has not got everything");
    let operations = primary
        .operations_for_copy(SeqNo(0), usize::MAX)
        .await
        .unwrap();
    b.append_as_replica(PrimaryTerm(7), SeqNo::NONE, operations, SeqNo::NONE, soon())
        .await
        .unwrap();
    primary.update_copy_checkpoint(&name("b"), SeqNo(1));
    opening.await.unwrap().unwrap();
    following.await.unwrap().unwrap();
    assert_eq!(b.history().history, HistoryId("history".into()));
    assert_eq!(connect(&primary, "b", &b).await, SeqNo(1));
    let write = writing(&primary, vec![index("1", "own")]);
    durable(&primary, 2).await;
    pump(&primary, "b", &b).await;
    write.await.unwrap().unwrap();
    assert_eq!(b.history(), primary.history());
    assert_eq!(
        b.history().lineage.forks,
        [Fork {
            parent: HistoryId("history".into()),
            fork: SeqNo(1)
        }]
    );
    drop(b);
    assert_eq!(
        there.try_reopen().await.unwrap().history().lineage,
        primary.history().lineage
    );
    let elsewhere = TestStore::new();
    let stranger = IndexShard::create(elsewhere.open_shard(), HistoryId("other".into()))
        .await
        .unwrap();
    stranger.activate_replica(PrimaryTerm(1000)).await.unwrap();
    let history = primary.history();
    let nothing = stranger
        .match_log(PrimaryTerm(1000), &history.lineage, history.max_seq_no)
        .await;
    assert!(
        matches!(nothing, Err(Error::HistoryMismatch { .. })),
        "{nothing:?}"
    );
}

#[tokio::test]
async fn a_replica_retains_history_for_the_leases_of_the_primary() {
    let keep = |store: TestStore| {
        store
            .with("index.gc_deletes", "0s")
            .with("index.soft_deletes.retention_lease.period", "0s")
    };
    let here = TestStore::new().with("index.gc_deletes", "0s");
    let there = keep(TestStore::new());
    let primary = here.primary().await;
    let b = replica(&there, 1).await;
    connect(&primary, "b", &b).await;
    let before = primary.leases_version();
    primary
        .add_lease("follower", SeqNo(2), "ccr")
        .await
        .unwrap();
    assert!(primary.leases_version() > before);
    let granted = primary.leases_version();
    assert!(
        primary
            .add_lease("follower", SeqNo(2), "ccr")
            .await
            .is_err()
    );
    assert_eq!(
        primary.leases_version(),
        granted + 1,
        "an attempt that failed counts as well"
    );
    b.replace_leases(primary.leases()).await.unwrap();
    let refused = primary.replace_leases(Vec::new()).await;
    assert!(
        matches!(refused, Err(Error::IllegalState { .. })),
        "{refused:?}"
    );
    for id in 0..4 {
        primary.one(index(&id.to_string(), "a")).await.unwrap();
        pump(&primary, "b", &b).await;
        b.flush().await.unwrap();
    }
    assert_eq!(b.history().lowest_retained, SeqNo(2));
    assert_eq!(
        b.leases(),
        primary.leases(),
        "a replica ends none, however old"
    );
    drop(b);
    let b = there.try_reopen().await.unwrap();
    b.activate_replica(PrimaryTerm(1)).await.unwrap();
    b.flush().await.unwrap();
    assert_eq!(
        (
            b.leases(),
            b.operations(SeqNo(2), usize::MAX).await.unwrap().len()
        ),
        (primary.leases(), 2)
    );
    primary.remove_lease("follower").await.unwrap();
    b.replace_leases(primary.leases()).await.unwrap();
    b.trim_history().await.unwrap();
    assert_eq!(
        (b.leases(), b.history().lowest_retained),
        (Vec::new(), SeqNo(4))
    );
    let too_low = RetentionLease {
        id: "late".into(),
        retaining_seq_no: SeqNo(1),
        timestamp: 0,
        source: "ccr".into(),
    };
    let missing = b.replace_leases(vec![too_low.clone()]).await.unwrap_err();
    assert_eq!(
        (missing, b.leases()),
        (
            Error::HistoryNotAvailable { from: 1, lowest: 4 },
            vec![too_low]
        )
    );
}

#[tokio::test]
async fn the_primary_retains_the_operations_that_a_joining_copy_needs() {
    let store = TestStore::new().with("index.gc_deletes", "0s");
    let primary = store.primary().await;
    for id in 0..6 {
        primary.one(index(&id.to_string(), "a")).await.unwrap();
        primary.flush().await.unwrap();
        if id == 1 {
            primary.track_copy(&name("b"), SeqNo(1));
        }
    }
    assert_eq!(primary.history().lowest_retained, SeqNo(2));
    let gone = primary
        .operations_for_copy(SeqNo(1), 1000)
        .await
        .unwrap_err();
    assert_eq!(gone, Error::HistoryNotAvailable { from: 1, lowest: 2 });
    assert_eq!(
        primary
            .operations_for_copy(SeqNo(2), usize::MAX)
            .await
            .unwrap()
            .len(),
        4
    );
    primary.remove_copy(&name("b"));
    primary.trim_history().await.unwrap();
    assert_eq!(primary.history().lowest_retained, SeqNo(6));
}
