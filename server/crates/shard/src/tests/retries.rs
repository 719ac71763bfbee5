//! Idempotent retries: a repeated operation is applied once and gets its original result.

use super::*;
use crate::write::operation_ids::RETRY_WINDOW;
use crate::{Attempt, EarlierWrite, RetriedWrite};

fn with_id(operation_id: u64, operation: WriteOperation) -> WriteOperation {
    WriteOperation {
        operation_id,
        ..operation
    }
}

fn new(operation_id: u64, id: &str) -> WriteOperation {
    with_id(
        operation_id,
        operation(
            id,
            WriteKind::IndexNew {
                source: source("a"),
            },
            Condition::None,
        ),
    )
}

/// Returns operations of every kind, ordered so that all succeed.
fn lifecycle_operations() -> Vec<WriteOperation> {
    let condition = Condition::IfSeqNo {
        seq_no: SeqNo(0),
        primary_term: PrimaryTerm(1),
    };
    vec![
        with_id(
            1000,
            operation(
                "1",
                WriteKind::Create {
                    source: source("a"),
                },
                Condition::None,
            ),
        ),
        with_id(
            1001,
            operation(
                "1",
                WriteKind::Index {
                    source: source("b"),
                },
                condition,
            ),
        ),
        with_id(1002, delete("1")),
        with_id(1003, delete("1")),
        with_id(
            1004,
            operation(
                "1",
                WriteKind::Create {
                    source: source("c"),
                },
                Condition::None,
            ),
        ),
        with_id(
            50,
            operation(
                "2",
                WriteKind::Index {
                    source: source("a"),
                },
                Condition::External(1),
            ),
        ),
        new(51, "3"),
    ]
}

fn answers(results: Vec<Result<WriteResult>>) -> Vec<WriteResult> {
    results.into_iter().map(Result::unwrap).collect()
}

#[tokio::test]
async fn a_retry_learns_what_was_applied_and_fences_the_attempts_before_it() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let attempt = |number| Attempt { batch: 10, number };
    let parsed = |operation_id, id| vec![shard.parse_any(with_id(operation_id, index(id, "a")))];
    let first = answers(
        shard
            .write_as(attempt(1), parsed(10, "1"), soon())
            .await
            .unwrap(),
    );

    let retried = [(10, "1"), (11, "2"), (10, "collides")];
    let retried = retried.map(|(operation_id, id)| RetriedWrite {
        operation_id,
        id: id.to_owned(),
        wants_source: true,
    });
    let earlier = shard
        .recall(attempt(2), retried.into(), soon())
        .await
        .unwrap();
    let applied = EarlierWrite::Applied {
        result: first[0],
        source: Some(source("a")),
    };
    assert_eq!(
        earlier,
        [applied, EarlierWrite::NotApplied, EarlierWrite::NotApplied]
    );

    let late = shard.write_as(attempt(1), parsed(11, "2"), soon()).await;
    assert!(matches!(late, Err(Error::ShardNotReady { .. })), "{late:?}");
    assert_eq!(
        answers(
            shard
                .write_as(attempt(2), parsed(11, "2"), soon())
                .await
                .unwrap()
        )[0]
        .version,
        1
    );
}

#[tokio::test]
async fn an_uncounted_attempt_fences_the_first_and_passes_every_fence() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let write = async |number| {
        shard
            .write_as(
                Attempt { batch: 10, number },
                vec![shard.parse_any(with_id(10, index("1", "a")))],
                soon(),
            )
            .await
    };
    shard
        .recall(
            Attempt {
                batch: 10,
                number: 0,
            },
            Vec::new(),
            soon(),
        )
        .await
        .unwrap();
    assert!(write(Attempt::FIRST).await.is_err());
    assert!(write(0).await.is_ok());
}

#[tokio::test]
async fn a_first_attempt_is_applied_although_its_operation_id_collides() {
    let store = TestStore::new();
    let shard = store.primary().await;
    for (batch, version) in [(9, 1), (10, 2)] {
        let operations = vec![shard.parse_any(with_id(10, index("hot", "a")))];
        let written = shard
            .write_as(
                Attempt {
                    batch,
                    number: Attempt::FIRST,
                },
                operations,
                soon(),
            )
            .await
            .unwrap();
        assert_eq!(answers(written)[0].version, version);
    }
}

#[tokio::test]
async fn a_retry_is_told_when_its_operation_ids_are_forgotten() {
    let store = TestStore::new();
    let shard = store.primary().await;
    shard.one(with_id(10, index("1", "a"))).await.unwrap();
    shard
        .inner
        .sequencer
        .lock()
        .operation_ids
        .expire(SeqNo(0), clock::now() + RETRY_WINDOW);

    let retried = [10, 11].map(|operation_id| RetriedWrite {
        operation_id,
        id: "1".to_owned(),
        wants_source: false,
    });
    let earlier = shard
        .recall(
            Attempt {
                batch: 10,
                number: 2,
            },
            retried.into(),
            soon(),
        )
        .await
        .unwrap();
    assert_eq!(earlier, [EarlierWrite::Forgotten, EarlierWrite::NotApplied]);
}

#[tokio::test]
async fn a_retry_gets_its_original_result_even_after_a_refresh_a_flush_and_a_crash() {
    use WriteOutcome::{Created, Deleted, NotFound, Updated};
    let store = TestStore::new().with("index.gc_deletes", "0s");
    let shard = store.primary().await;
    let first = answers(shard.all(lifecycle_operations()).await);
    assert_eq!(
        first
            .iter()
            .map(|result| result.outcome)
            .collect::<Vec<_>>(),
        [
            Created, Updated, Deleted, NotFound, Created, Created, Created
        ]
    );
    assert_eq!(answers(shard.all(lifecycle_operations()).await), first);
    for id in ["x", "y"] {
        shard.one(index(id, "a")).await.unwrap();
        shard.refresh().await.unwrap();
    }
    assert_eq!(answers(shard.all(lifecycle_operations()).await), first);
    shard.flush().await.unwrap();
    assert_eq!(
        shard.history().lowest_retained,
        SeqNo(0),
        "the log is kept as long as somebody may ask again"
    );
    assert_eq!(answers(shard.all(lifecycle_operations()).await), first);
    drop(shard);
    let shard = store.reopen(2).await;
    assert_eq!(answers(shard.all(lifecycle_operations()).await), first);
    assert_eq!((shard.stats().max_seq_no, shard.stats().docs), (8, 5));
    let more = [lifecycle_operations(), vec![with_id(1005, delete("1"))]].concat();
    let results = answers(shard.all(more).await);
    assert_eq!(
        (&results[..7], results[7].seq_no, results[7].version),
        (&first[..], SeqNo(9), 6),
        "what is new in a batch is done"
    );
}

#[tokio::test]
async fn a_replay_of_an_operation_in_flight_waits_for_it() {
    let store = TestStore::new();
    let shard = store.primary().await;
    let (first, second) = tokio::join!(
        shard.one(with_id(7, delete("1"))),
        shard.one(with_id(7, delete("1")))
    );
    assert_eq!(first.unwrap(), second.unwrap());
    assert_eq!(shard.stats().max_seq_no, 0);
}

#[tokio::test]
async fn the_same_id_for_another_document_is_another_operation() {
    let store = TestStore::new();
    let shard = store.primary().await;
    assert_eq!(
        shard.one(with_id(7, index("1", "a"))).await.unwrap().seq_no,
        SeqNo(0)
    );
    assert_eq!(
        shard.one(with_id(7, index("2", "a"))).await.unwrap().seq_no,
        SeqNo(1)
    );
}

#[tokio::test]
async fn a_rejected_operation_is_checked_again_on_retry() {
    let store = TestStore::new();
    let shard = store.primary().await;
    shard.one(index("1", "a")).await.unwrap();
    let create = || {
        with_id(
            7,
            operation(
                "1",
                WriteKind::Create {
                    source: source("b"),
                },
                Condition::None,
            ),
        )
    };
    assert!(shard.one(create()).await.is_err());
    shard.one(delete("1")).await.unwrap();
    assert_eq!(shard.one(create()).await.unwrap().version, 3);
}

#[tokio::test]
async fn a_new_document_that_may_be_an_evicted_retry_is_looked_up() {
    let store = TestStore::new().with("index.gc_deletes", "0s");
    let shard = store.primary().await;
    shard.one(new(700, "1")).await.unwrap();
    let forget = |shard: &IndexShard| {
        let late = clock::now() + Duration::from_secs(3600);
        shard
            .inner
            .sequencer
            .lock()
            .operation_ids
            .expire(SeqNo(i64::MAX), late);
    };
    forget(&shard);
    for operation_id in [701, 702] {
        shard
            .one(new(operation_id, &operation_id.to_string()))
            .await
            .unwrap();
        shard.refresh().await.unwrap();
    }
    let again = shard.one(new(700, "1")).await.unwrap();
    assert_eq!((again.version, again.outcome), (2, WriteOutcome::Updated));
    shard.refresh().await.unwrap();
    assert_eq!(shard.stats().docs, 3);
    forget(&shard);
    shard.flush().await.unwrap();
    drop(shard);
    let shard = store.reopen(2).await;
    assert_eq!(
        shard.history().lowest_retained,
        SeqNo(4),
        "nothing of it is left in the log"
    );
    assert_eq!(
        shard.one(new(702, "702")).await.unwrap().outcome,
        WriteOutcome::Updated
    );
    assert_eq!(
        shard.one(new(703, "703")).await.unwrap().outcome,
        WriteOutcome::Created
    );
    shard.refresh().await.unwrap();
    assert_eq!(shard.stats().docs, 4);
}

#[tokio::test]
async fn a_follower_knows_the_operations_of_its_leader() {
    let here = TestStore::new();
    let there = TestStore::new();
    let leader = here.primary().await;
    let first = answers(leader.all(lifecycle_operations()).await);
    let follower = IndexShard::create(there.open_shard(), HistoryId("history".into()))
        .await
        .unwrap();
    follower
        .activate_follower(PrimaryTerm(1), &alone())
        .await
        .unwrap();
    follower
        .append_replicated(
            leader.operations(SeqNo(0), usize::MAX).await.unwrap(),
            soon(),
        )
        .await
        .unwrap();
    follower
        .open_for_writes(HistoryId("own".into()), PrimaryTerm(9), &alone())
        .await
        .unwrap();
    assert_eq!(answers(follower.all(lifecycle_operations()).await), first);
}
