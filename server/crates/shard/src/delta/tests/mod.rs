//! Two stores in one process: a leader, and a follower that was promoted.

mod crashes;
mod peers;

use super::*;
use crate::seqno::Lineage;
use crate::tests::{TestStore, alone, delete, index, operation, soon, source};
use crate::{Condition, CopiedLog, IndexShard, OpenShard, WriteKind, WriteOperation};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tandem_common::env::disk::{TestDisk, Variant};
use tandem_common::env::{clock, fs};
use tandem_common::settings::SettingValue;
use tandem_common::{Error, HistoryId, PrimaryTerm, Result, SeqNo};
use tandem_mapping::{Mapping, MappingRules};

/// Returns a document that compresses poorly.
fn text(id: usize, round: usize) -> Bytes {
    let mut state = (id as u64 + 1) * 0x9e37_79b9 + round as u64;
    let mut word = || {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        format!("{:x}", state >> 24)
    };
    let words: Vec<String> = (0..24).map(|_| word()).collect();
    Bytes::from(format!(
        "{{\"round\":{round},\"text\":\"{}\"}}",
        words.join(" ")
    ))
}

fn write(id: usize, round: usize) -> WriteOperation {
    operation(
        &format!("{id}"),
        WriteKind::Index {
            source: text(id, round),
        },
        Condition::None,
    )
}

async fn follow(follower: &IndexShard, leader: &IndexShard) {
    let mut from = follower.history().global_checkpoint.next();
    loop {
        let operations = leader.operations(from, 64 << 10).await.unwrap();
        let Some(last) = operations.last().map(|operation| operation.seq_no) else {
            return;
        };
        follower
            .append_replicated(operations, soon())
            .await
            .unwrap();
        from = last.next();
    }
}

async fn digest(shard: &IndexShard) -> Digest {
    shard.refresh().await.unwrap();
    digest::of_all(&shard.searcher())
}

/// Returns a leader with updates and deletes in several segments, and a follower with the same
/// documents in different segments.
async fn pair(
    here: &TestStore,
    there: &TestStore,
    documents: usize,
) -> (Arc<IndexShard>, Arc<IndexShard>) {
    let leader = here.primary().await;
    let follower = IndexShard::create(there.open_shard(), HistoryId("history".into()))
        .await
        .unwrap();
    follower
        .activate_follower(PrimaryTerm(1), &alone())
        .await
        .unwrap();
    for part in 0..4 {
        let ids = part * documents / 4..(part + 1) * documents / 4;
        leader
            .all(ids.clone().map(|id| write(id, 0)).collect())
            .await;
        leader
            .all(
                ids.filter(|id| id % 10 == 3)
                    .map(|id| write(id, 1))
                    .collect(),
            )
            .await;
        leader.refresh().await.unwrap();
        if part % 2 == 1 {
            follow(&follower, &leader).await;
            follower.refresh().await.unwrap();
        }
    }
    leader
        .all(
            (0..documents)
                .filter(|id| id % 25 == 4)
                .map(|id| delete(&format!("{id}")))
                .collect(),
        )
        .await;
    leader.force_merge(2).await.unwrap();
    follow(&follower, &leader).await;
    follower.force_merge(1).await.unwrap();
    assert_eq!(digest(&leader).await, digest(&follower).await);
    (leader, follower)
}

fn delta_options(target: &IndexShard, mapping: Arc<Mapping>) -> DeltaOptions {
    DeltaOptions {
        id: 7,
        mapping,
        saved: target.inner.base.join("saved").join("saved.ndjson"),
        whole_log: false,
    }
}

async fn delta(target: &IndexShard, source: &IndexShard) -> (Arc<DeltaSource>, PreparedGeneration) {
    let pinned = source
        .begin_delta(target.request_delta("back", "delta").await.unwrap())
        .await
        .unwrap();
    // As in a shard with more documents than one window holds.
    pinned.window.lock().truncate(32);
    let prepared = target
        .prepare_delta(
            pinned.begin().clone(),
            &pinned,
            delta_options(target, target.mapping()),
        )
        .await
        .unwrap();
    let leases: Vec<SeqNo> = source
        .leases()
        .iter()
        .map(|lease| lease.retaining_seq_no)
        .collect();
    assert_eq!(
        leases,
        [pinned.begin().checkpoint.next()],
        "the history above the pin is kept, and no more"
    );
    (pinned, prepared)
}

fn saved(report: &DeltaReport) -> BTreeSet<(String, String, i64)> {
    let Some(path) = &report.saved else {
        return BTreeSet::new();
    };
    let lines = String::from_utf8(fs::read(path).unwrap()).unwrap();
    let lines = lines
        .lines()
        .map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    let line = |line: serde_json::Value| {
        assert!(
            line["_source"].is_object()
                && line["_primary_term"].is_u64()
                && line["_version"].is_i64()
        );
        (
            line["reason"].as_str().unwrap().to_owned(),
            line["_id"].as_str().unwrap().to_owned(),
            line["_seq_no"].as_i64().unwrap(),
        )
    };
    lines.map(line).collect()
}

#[tokio::test]
async fn a_second_attempt_sets_aside_the_document_that_failed_the_first() {
    let here = TestStore::new();
    let there = TestStore::new();
    here.primary().await.close().await.unwrap();
    // tantivy panics on a signed number for this column.
    here.retype("_doc_count", "u64");
    let target = here.reopen(2).await;
    let source = there.primary().await;
    let bad = operation(
        "bad",
        WriteKind::Index {
            source: r#"{"_doc_count":2}"#.into(),
        },
        Condition::None,
    );
    source.all(vec![write(0, 0), bad, write(1, 0)]).await;
    let pinned = source
        .begin_delta(target.request_delta("back", "delta").await.unwrap())
        .await
        .unwrap();
    let attempt = || {
        target.prepare_delta(
            pinned.begin().clone(),
            &pinned,
            delta_options(&target, target.mapping()),
        )
    };
    assert!(matches!(attempt().await, Err(Error::Internal { .. })));
    let switched = target
        .switch_generation(&attempt().await.unwrap(), here.open_shard())
        .await
        .unwrap();
    assert_eq!(
        (digest(&switched).await, switched.stats().set_aside_docs),
        (pinned.searcher_digest(), 1)
    );
}

#[tokio::test]
async fn ci_an_old_leader_becomes_equal_to_the_new_one_by_delta_resync() {
    const DOCUMENTS: usize = 4000;
    let here = TestStore::new();
    let there = TestStore::new();
    let (old, new) = pair(&here, &there, DOCUMENTS).await;
    // One operation that the follower never received, then the histories diverge.
    old.one(write(0, 7)).await.unwrap();
    let fork = new.history().max_seq_no;
    new.open_for_writes(HistoryId("own".into()), PrimaryTerm(1000), &alone())
        .await
        .unwrap();
    new.all(
        (0..DOCUMENTS)
            .filter(|id| id % 100 == 11)
            .map(|id| write(id, 2))
            .collect(),
    )
    .await;
    new.all(vec![
        write(DOCUMENTS, 2),
        delete("15"),
        delete("16"),
        delete("17"),
        write(17, 3),
    ])
    .await;
    new.force_merge(1).await.unwrap();
    // Changed, created, deleted on the old side; also documents that the new side has changed or
    // deleted.
    old.all(vec![
        write(20, 5),
        write(11, 5),
        write(15, 5),
        write(DOCUMENTS + 1, 5),
    ])
    .await;
    old.all(vec![
        delete("21"),
        delete("111"),
        delete("16"),
        delete(&format!("{}", DOCUMENTS + 2)),
    ])
    .await;
    old.all(vec![write(22, 5), delete("22")]).await;
    let size = new.stats().store_bytes - new.stats().translog_bytes;

    let before = digest(&old).await;
    let (pinned, prepared) = delta(&old, &new).await;
    assert_eq!(
        (prepared.shared, prepared.checkpoint),
        (fork, new.history().global_checkpoint)
    );
    assert_eq!(digest(&old).await, before, "searches go on as they were");
    let searcher = old.searcher();
    // The source keeps taking writes meanwhile.
    new.all((500..600).map(|id| write(id, 6)).collect()).await;
    new.one(delete("700")).await.unwrap();
    new.force_merge(1).await.unwrap();

    let report = prepared.report.clone();
    assert!(
        report.bytes_moved * 20 < size,
        "{} of {size} bytes moved",
        report.bytes_moved
    );
    let switched = old
        .switch_generation(&prepared, here.open_shard())
        .await
        .unwrap();
    let pinned_digest = pinned.searcher_digest();
    assert_eq!(digest(&switched).await, pinned_digest);
    assert_eq!(
        digest::of_all(&searcher),
        before,
        "and a searcher that is held sees what it saw"
    );
    assert_eq!(switched.history().lineage, pinned.begin().lineage);

    let first = fork.0 + 1;
    let expected: BTreeSet<(String, String, i64)> = [
        ("dropped", "0", first),
        ("dropped", "20", first + 1),
        ("dropped", "11", first + 2),
        ("dropped", "15", first + 3),
        ("dropped", "4001", first + 4),
        ("brought_back", "21", seq_no_of(&pinned, "21")),
        ("brought_back", "111", seq_no_of(&pinned, "111")),
        ("brought_back", "22", seq_no_of(&pinned, "22")),
    ]
    .into_iter()
    .map(|(reason, id, seq_no)| (reason.to_owned(), id.to_owned(), seq_no))
    .collect();
    assert_eq!(saved(&report), expected);
    assert_eq!((report.dropped, report.brought_back), (5, 3));

    switched
        .activate_follower(PrimaryTerm(1001), &alone())
        .await
        .unwrap();
    follow(&switched, &new).await;
    assert_eq!(digest(&switched).await, digest(&new).await);
    switched.flush().await.unwrap();
    drop(switched);
    let reopened = here.try_reopen().await.unwrap();
    assert_eq!(digest(&reopened).await, digest(&new).await);
    assert_eq!(reopened.prepared_delta().await.unwrap(), None);
}

impl DeltaSource {
    fn searcher_digest(&self) -> Digest {
        digest::of_all(self.pinned())
    }
}

fn seq_no_of(pinned: &DeltaSource, id: &str) -> i64 {
    pinned.pinned().find(id).unwrap().unwrap().seq_no.0
}

#[tokio::test]
async fn a_lagging_copy_receives_new_documents_and_removes_deleted_ones() {
    let here = TestStore::new().with("index.gc_deletes", "0s");
    let there = TestStore::new();
    let (leader, follower) = pair(&here, &there, 400).await;
    leader.all((0..10).map(|id| write(id, 3)).collect()).await;
    leader
        .all((10..20).map(|id| delete(&format!("{id}"))).collect())
        .await;
    leader.flush().await.unwrap();
    assert!(
        leader
            .operations(follower.history().max_seq_no.next(), 1)
            .await
            .is_err(),
        "the history is gone"
    );
    let (_, prepared) = delta(&follower, &leader).await;
    let report = &prepared.report;
    // Of the ten rewritten documents, document 4 had been deleted before.
    assert_eq!(
        (report.added, report.removed, report.dropped, report.fetched),
        (10, 19, 0, 0)
    );
    assert_eq!(report.saved, None);
    let follower = follower
        .switch_generation(&prepared, there.open_shard())
        .await
        .unwrap();
    assert_eq!(digest(&follower).await, digest(&leader).await);
    follower
        .activate_follower(PrimaryTerm(1), &alone())
        .await
        .unwrap();
    leader.one(write(1, 4)).await.unwrap();
    follow(&follower, &leader).await;
    assert_eq!(digest(&follower).await, digest(&leader).await);
}

#[tokio::test]
async fn the_deletes_of_a_resync_are_reclaimed_without_a_further_write() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (leader, follower) = pair(&here, &there, 400).await;
    leader
        .all((0..200).map(|id| delete(&format!("{id}"))).collect())
        .await;
    let (_, prepared) = delta(&follower, &leader).await;
    let follower = follower
        .switch_generation(&prepared, there.open_shard())
        .await
        .unwrap();
    let deleted = || async {
        follower.inner.retire().await.unwrap();
        follower.stats().deleted_docs
    };
    let pause = std::time::Duration::from_millis(10);
    let limit = std::time::Duration::from_secs(60);
    assert_eq!(
        tandem_common::poll_until(pause, limit, deleted, |deleted| *deleted == 0).await,
        0
    );
    assert_eq!(digest(&follower).await, digest(&leader).await);
}

#[tokio::test]
async fn a_resync_with_the_whole_translog_keeps_the_history_and_leases_of_followers() {
    let here = TestStore::new().with("index.gc_deletes", "0s");
    let there = TestStore::new().with("index.gc_deletes", "0s");
    let (primary, copy) = pair(&here, &there, 400).await;
    let away_since = copy.history().max_seq_no;
    primary.all((0..10).map(|id| write(id, 3)).collect()).await;
    primary.flush().await.unwrap();
    primary
        .add_lease("follower", primary.history().max_seq_no.next(), "ccr")
        .await
        .unwrap();
    primary.all((5..15).map(|id| write(id, 4)).collect()).await;
    primary.one(delete("20")).await.unwrap();
    primary.flush().await.unwrap();
    let history = primary.history();
    assert!(
        history.lowest_retained > away_since.next(),
        "operations are not enough"
    );

    let request = DeltaRequest {
        whole_log: true,
        is_replica: true,
        ..copy.request_delta("copy", "peer recovery").await.unwrap()
    };
    let pinned = primary.begin_delta(request).await.unwrap();
    let retaining: Vec<SeqNo> = primary
        .leases()
        .iter()
        .map(|lease| lease.retaining_seq_no)
        .collect();
    assert_eq!(
        retaining,
        [history.lowest_retained, history.lowest_retained]
    );
    let order = DeltaOptions {
        whole_log: true,
        ..delta_options(&copy, copy.mapping())
    };
    let without = copy
        .prepare_delta(pinned.begin().clone(), &pinned, order.clone())
        .await;
    assert!(
        matches!(without, Err(Error::IllegalState { .. })),
        "{without:?}"
    );
    let lineage = &pinned.begin().lineage;
    let mut log = CopiedLog::beside(
        &copy.inner.base,
        lineage,
        history.lowest_retained,
        primary.leases(),
    )
    .unwrap();
    let operations = primary
        .operations(history.lowest_retained, usize::MAX)
        .await
        .unwrap();
    log.append(operations.clone()).unwrap();
    log.finish().unwrap();
    let prepared = copy
        .prepare_delta(pinned.begin().clone(), &pinned, order)
        .await
        .unwrap();
    let copy = copy
        .switch_generation(&prepared, there.open_shard())
        .await
        .unwrap();
    assert!(!copy.inner.base.join("copied_log").exists());
    let check = async |copy: &IndexShard| {
        assert_eq!(
            (copy.leases(), copy.history().lineage),
            (primary.leases(), history.lineage.clone())
        );
        assert_eq!(
            copy.operations(history.lowest_retained, usize::MAX)
                .await
                .unwrap(),
            operations
        );
        assert_eq!(digest(copy).await, digest(&primary).await);
    };
    check(&copy).await;
    copy.close().await.unwrap();
    drop(copy);
    check(&*there.try_reopen().await.unwrap()).await;
}

#[tokio::test]
async fn the_translog_that_a_follower_copies_is_kept_without_a_lease_that_replicas_would_have_to_serve()
 {
    let here = TestStore::new().with("index.gc_deletes", "0s");
    let there = TestStore::new().with("index.gc_deletes", "0s");
    let (leader, follower) = pair(&here, &there, 400).await;
    leader.all((0..10).map(|id| write(id, 3)).collect()).await;
    let lowest = leader.history().lowest_retained;
    assert!(lowest <= leader.history().max_seq_no);

    let request = DeltaRequest {
        whole_log: true,
        ..follower.request_delta("follower", "ccr").await.unwrap()
    };
    let pinned = leader.begin_delta(request).await.unwrap();
    let retaining: Vec<SeqNo> = leader
        .leases()
        .iter()
        .map(|lease| lease.retaining_seq_no)
        .collect();
    assert_eq!(retaining, [pinned.begin().checkpoint.next()]);
    leader.flush().await.unwrap();
    assert_eq!(leader.history().lowest_retained, lowest);
    drop(pinned);
    leader.one(write(0, 4)).await.unwrap();
    leader.flush().await.unwrap();
    assert!(leader.history().lowest_retained > lowest);
}

#[tokio::test]
async fn tombstones_are_transferred_and_survive_restarts() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (leader, follower) = pair(&here, &there, 40).await;
    let deleted = leader.one(delete("1")).await.unwrap();
    leader.one(index("again", "a")).await.unwrap();
    leader.one(delete("again")).await.unwrap();
    let (_, prepared) = delta(&follower, &leader).await;
    let follower = follower
        .switch_generation(&prepared, there.open_shard())
        .await
        .unwrap();
    follower
        .open_for_writes(HistoryId("own".into()), PrimaryTerm(50), &alone())
        .await
        .unwrap();
    assert_eq!(
        follower.one(index("1", "b")).await.unwrap().version,
        deleted.version + 1
    );
    drop(follower);
    let follower = there.reopen(51).await;
    assert_eq!(follower.one(index("again", "b")).await.unwrap().version, 3);
    assert_eq!(
        follower.one(index("1", "c")).await.unwrap().version,
        deleted.version + 2
    );
    follower.set_settings(Arc::new(
        [(
            "index.gc_deletes".to_owned(),
            SettingValue::One("0s".into()),
        )]
        .into_iter()
        .collect(),
    ));
    follower.flush().await.unwrap();
    drop(follower);
    let follower = there.reopen(52).await;
    assert!(
        follower.history().lowest_retained > deleted.seq_no,
        "the log does not know it either"
    );
    assert_eq!(follower.one(index("again", "c")).await.unwrap().version, 4);
}

async fn diverged(here: &TestStore, there: &TestStore) -> (Arc<IndexShard>, Arc<IndexShard>) {
    let (old, new) = pair(here, there, 60).await;
    new.open_for_writes(HistoryId("own".into()), PrimaryTerm(1000), &alone())
        .await
        .unwrap();
    new.all(vec![write(1, 2), delete("2"), write(100, 2)]).await;
    old.all(vec![write(3, 5), delete("5"), write(1, 5)]).await;
    (old, new)
}
