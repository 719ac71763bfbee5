//! Tests of the engine and its directory, without a translog.

use super::*;
use crate::store::directory::MergeIo;
use crate::{LoggedKind, LoggedOperation};
use serde_json::{Value, json};
use std::io::Write as _;
use std::time::Duration;
use tandem_common::env::disk::{DiskCondition, Failure, Fault, Kind, TestDisk};
use tandem_common::env::fs;
use tandem_common::hash::murmur3_128;
use tandem_common::{HistoryId, IndexUuid, PrimaryTerm};
use tantivy::Term;
use tantivy::collector::{Count, TopDocs};
use tantivy::directory::Directory as _;
use tantivy::query::TermQuery;
use tantivy::schema::IndexRecordOption;

fn shard() -> ShardId {
    ShardId {
        index: "i".into(),
        index_uuid: IndexUuid("u".into()),
        shard: 0,
    }
}

fn mapping(body: &Value) -> Arc<Mapping> {
    Arc::new(Mapping::parse(body, &tandem_mapping::MappingRules::default()).unwrap())
}

fn payload(checkpoint: SeqNo) -> CommitPayload {
    CommitPayload::new(checkpoint, 0, crate::Lineage::new(HistoryId("h".into())))
}

fn engine_with(folder: &Path, body: &Value) -> Engine {
    let analysis = Arc::new(AnalyzerRegistry::default());
    Engine::create(
        folder,
        &shard(),
        ShardSchema::derive_with(mapping(body), None, &analysis),
        &analysis,
        &payload(SeqNo::NONE),
    )
    .unwrap()
}

fn empty_engine(folder: &Path) -> Engine {
    engine_with(folder, &json!({}))
}

fn reopen(folder: &Path) -> Engine {
    Engine::open(folder, &shard(), &mapping(&json!({})), &Arc::default())
        .unwrap()
        .0
}

fn put(source: &Value) -> LoggedKind {
    LoggedKind::Index {
        source: source.to_string().into(),
    }
}

/// Applies operations, each on the document with its id, as one batch on this many threads.
fn try_batch(
    engine: &mut Engine,
    batch: impl IntoIterator<Item = (String, LoggedKind)>,
    threads: usize,
) -> Result<()> {
    let operation = |(seq_no, (id, kind))| {
        let seq_no = SeqNo(seq_no);
        let op_term = PrimaryTerm(1);
        let mapping_version = engine.mapping_version();
        Arc::new(LoggedOperation {
            seq_no,
            op_term,
            mapping_version,
            operation_id: 0,
            version: 1,
            id,
            routing: None,
            fresh: false,
            kind,
        })
    };
    let operations: Vec<_> = (engine.applied().next().0..)
        .zip(batch)
        .map(operation)
        .collect();
    let helpers = engine.helpers(threads - 1);
    assert_eq!(helpers.threads(), threads);
    engine.apply(&operations, Vec::new(), &helpers, payload)
}

fn apply_batch(
    engine: &mut Engine,
    batch: impl IntoIterator<Item = (String, LoggedKind)>,
    threads: usize,
) {
    try_batch(engine, batch, threads).unwrap();
}

fn apply(engine: &mut Engine, id: &str, kind: LoggedKind) {
    apply_batch(engine, [(id.to_owned(), kind)], 1);
}

fn add_segment(engine: &mut Engine, ids: impl IntoIterator<Item = impl ToString>) {
    apply_batch(
        engine,
        ids.into_iter().map(|id| (id.to_string(), put(&json!({})))),
        1,
    );
    engine.refresh(payload).unwrap();
}

fn force_merge(engine: &Engine) -> Vec<merging::MergeOutcome> {
    engine
        .begin_force_merge(1)
        .into_iter()
        .map(|outcome| outcome.blocking_recv().unwrap())
        .collect()
}

fn files(folder: &Path) -> Vec<String> {
    fs::list(folder).unwrap()
}

/// Returns the sequence numbers of the live documents.
fn live(engine: &mut Engine) -> Vec<i64> {
    let mut found = Vec::new();
    let visit = |seq_no: SeqNo, _| {
        found.push(seq_no.0);
        Ok(())
    };
    engine
        .refresh(payload)
        .unwrap()
        .visit_live(SeqNo(0)..=SeqNo(i64::MAX), visit)
        .unwrap();
    found.sort_unstable();
    found
}

fn segment_sizes(engine: &mut Engine) -> Vec<u32> {
    engine
        .refresh(payload)
        .unwrap()
        .searcher
        .segment_readers()
        .iter()
        .map(|segment| segment.max_doc())
        .collect()
}

fn wait_until(condition: impl Fn() -> bool) {
    let holds = tandem_common::poll_until(
        Duration::from_millis(5),
        Duration::from_secs(60),
        || async { condition() },
        |holds| *holds,
    );
    assert!(
        tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .build()
            .unwrap()
            .block_on(holds)
    );
}

fn await_merges(engine: &Engine) {
    wait_until(|| engine.segments.state.lock().merges.is_empty());
}

/// Adds eight segments of two documents, and waits until their merge has begun.
fn start_merge(engine: &mut Engine) {
    (0..8).for_each(|segment| add_segment(engine, [2 * segment, 2 * segment + 1]));
    wait_until(|| engine.merges().running() == 1);
}

#[test]
fn segments_older_than_a_text_field_merge_with_newer_ones() {
    let folder = tempfile::tempdir().unwrap();
    let text = json!({"type": "text"});
    let mut engine = engine_with(folder.path(), &json!({"properties": {"title": text}}));
    for title in ["old words", "old", "older still"] {
        apply(&mut engine, title, put(&json!({"title": title})));
    }
    engine
        .ensure_schema(
            &mapping(
                &json!({"properties": {"title": text, "body": text, "year": {"type": "long"}}}),
            ),
            payload,
        )
        .unwrap();
    apply(&mut engine, "4", put(&json!({"body": "new words here"})));
    apply(&mut engine, "5", put(&json!({"title": "old and new"})));
    assert_eq!(segment_sizes(&mut engine), [3, 2]);
    assert!(matches!(force_merge(&engine)[..], [Ok(())]));

    let searcher = engine.refresh(payload).unwrap().searcher;
    let field = |name| searcher.schema().get_field(name).unwrap();
    let query = |name, word| {
        TermQuery::new(
            Term::from_field_text(field(name), word),
            IndexRecordOption::WithFreqs,
        )
    };
    assert_eq!(searcher.search(&query("body", "new"), &Count).unwrap(), 1);
    let top = searcher
        .search(
            &query("title", "old"),
            &TopDocs::with_limit(9).order_by_score(),
        )
        .unwrap();
    assert!(
        top.len() == 3 && top[0].0 > top[2].0,
        "shorter titles score higher, so their lengths survived the merge: {top:?}"
    );
    let norms = searcher
        .segment_reader(0)
        .get_fieldnorms_reader(field("body"))
        .unwrap();
    assert_eq!(
        (0..5).map(|doc| norms.fieldnorm(doc)).collect::<Vec<_>>(),
        [0, 0, 0, 3, 0]
    );
}

#[test]
fn a_commit_is_durable_only_after_a_flush_and_its_files_are_kept() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    add_segment(&mut engine, ["one"]);
    engine.flush(payload(engine.applied())).unwrap();
    let durable = files(folder.path());
    add_segment(&mut engine, ["two"]);
    assert!(matches!(force_merge(&engine)[..], [Ok(())]));
    let now = files(folder.path());
    assert!(
        durable.iter().all(|file| now.contains(file)) && now.len() == 2 * durable.len() - 1,
        "{durable:?} {now:?}"
    );

    // After a crash only the durable commit remains.
    drop(engine);
    assert_eq!(live(&mut reopen(folder.path())), [0]);
    assert_eq!(files(folder.path()), durable);
}

#[test]
fn no_file_is_left_of_old_deletes_or_of_segments_without_live_documents() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    add_segment(&mut engine, 0..20);
    let one_segment = files(folder.path()).len();
    for id in ["1", "2", "3"] {
        apply(&mut engine, id, put(&json!({})));
        apply(&mut engine, id, LoggedKind::Delete);
        engine.refresh(payload).unwrap();
    }
    assert_eq!(
        (segment_sizes(&mut engine), files(folder.path()).len()),
        (vec![20], one_segment + 1)
    );
    apply_batch(
        &mut engine,
        (0..20).map(|id| (id.to_string(), LoggedKind::Delete)),
        1,
    );
    assert_eq!(
        (segment_sizes(&mut engine), files(folder.path())),
        (vec![], vec!["meta.json".to_owned()])
    );
}

#[test]
fn a_handle_of_an_old_epoch_cannot_write() {
    let folder = tempfile::tempdir().unwrap();
    let old = NrtDirectory::open(folder.path()).unwrap();
    let new = old.next_epoch().unwrap();
    assert!(old.open_write(Path::new("a.store")).is_err());
    assert!(old.atomic_write(Path::new("meta.json"), b"{}").is_err());
    assert!(new.open_write(Path::new("a.store")).is_ok());
}

#[test]
fn an_unreferenced_file_is_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let directory = NrtDirectory::open(folder.path()).unwrap();
    drop(directory.open_write(Path::new("a.1.del")).unwrap());
    assert!(directory.open_write(Path::new("a.1.del")).is_ok());
}

#[test]
fn a_merge_in_the_background_counts_as_running_until_it_ends_and_has_a_low_priority() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    let merges = engine.merges();
    let pause = merges.pause.blocking_lock();
    start_merge(&mut engine);

    let threads = fs::list(Path::new("/proc/self/task")).unwrap();
    let status = |thread: &String| {
        fs::read(&Path::new("/proc/self/task").join(thread).join("stat")).unwrap_or_default()
    };
    // In `stat`, the name in parentheses is followed by the state, field 3. Field 19 is the nice
    // level.
    let nice = threads.iter().map(status).filter_map(|status| {
        let status = String::from_utf8(status).ok()?;
        let (name, stats) = status.split_once('(')?.1.split_once(") ")?;
        (name == "merge").then(|| stats.split(' ').nth(16)?.parse::<i32>().ok())?
    });
    assert!(nice.max() >= Some(5));

    drop(pause);
    await_merges(&engine);
    assert_eq!(
        (
            merges.running(),
            merges.total().count,
            segment_sizes(&mut engine)
        ),
        (0, 1, vec![16])
    );
}

#[test]
fn documents_that_are_deleted_during_a_merge_are_deleted_in_its_result() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    add_segment(&mut engine, 0..10);
    add_segment(&mut engine, 10..12);
    add_segment(&mut engine, 12..40);
    let delete = |engine: &mut Engine, ids: &[i32]| {
        apply_batch(
            engine,
            ids.iter().map(|id| (id.to_string(), LoggedKind::Delete)),
            1,
        )
    };
    delete(&mut engine, &[0, 3]);
    engine.refresh(payload).unwrap();

    let merges = engine.merges();
    let pause = merges.pause.blocking_lock();
    let outcome = engine.begin_force_merge(1).remove(0);
    wait_until(|| merges.running() == 1);
    // The second segment loses all its documents, and the first the delete file with which the
    // merge began.
    delete(&mut engine, &[5, 10, 11, 39]);
    engine.refresh(payload).unwrap();
    // This one is committed only after the merge.
    delete(&mut engine, &[20]);
    drop(pause);
    outcome.blocking_recv().unwrap().unwrap();

    assert_eq!(
        live(&mut engine),
        (0..40)
            .filter(|id| ![0, 3, 5, 10, 11, 20, 39].contains(id))
            .collect::<Vec<_>>()
    );
    assert_eq!(segment_sizes(&mut engine), [38]);
}

#[test]
fn small_merges_go_on_while_a_force_merge_stands_still() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    // Other indices take all threads for force merges.
    let gate = Arc::new(parking_lot::Mutex::new(()));
    let closed = gate.lock();
    for gate in std::iter::repeat_n(Arc::clone(&gate), 1_000) {
        engine
            .writers
            .merge_threads()
            .submit(merge_threads::MergeClass::Forced, move || drop(gate.lock()));
    }
    add_segment(&mut engine, 0..5);
    add_segment(&mut engine, 5..10);
    let outcome = engine.begin_force_merge(1).remove(0);

    (10..18).for_each(|id| add_segment(&mut engine, [id]));
    wait_until(|| engine.segments.state.lock().committed.len() == 3);
    drop(closed);
    outcome.blocking_recv().unwrap().unwrap();
    assert_eq!(segment_sizes(&mut engine), [10, 8]);
}

#[test]
fn a_force_merge_takes_the_segments_of_a_merge_in_the_background() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    let merges = engine.merges();
    let pause = merges.pause.blocking_lock();
    start_merge(&mut engine);
    add_segment(&mut engine, [16]);
    let outcome = engine.begin_force_merge(1).remove(0);
    drop(pause);
    outcome.blocking_recv().unwrap().unwrap();
    assert_eq!(
        (segment_sizes(&mut engine), live(&mut engine)),
        (vec![17], (0..17).collect())
    );
}

#[test]
fn a_force_merge_with_nothing_to_merge_still_erases_what_another_merge_holds() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    let merges = engine.merges();
    let pause = merges.pause.blocking_lock();
    start_merge(&mut engine);
    apply_batch(
        &mut engine,
        (2..16).map(|id| (id.to_string(), LoggedKind::Delete)),
        1,
    );
    engine.refresh(payload).unwrap();
    assert!(force_merge(&engine).is_empty());
    assert_eq!(
        files(folder.path())
            .iter()
            .filter(|name| name.ends_with(".store"))
            .count(),
        1
    );
    drop(pause);
    wait_until(|| merges.running() == 0);
    assert_eq!(
        (segment_sizes(&mut engine), merges.total().count),
        (vec![2], 1)
    );
}

#[test]
fn a_flush_after_a_failed_batch_does_not_claim_its_operations() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    add_segment(&mut engine, ["first"]);
    DiskCondition::Failing.apply_to(folder.path());
    assert!(try_batch(&mut engine, [("second".to_owned(), put(&json!({})))], 1).is_err());
    DiskCondition::Healthy.apply_to(folder.path());
    engine.flush(payload(engine.applied())).unwrap();
    drop(engine);
    assert_eq!(reopen(folder.path()).applied(), SeqNo(0));
}

#[test]
fn writes_are_slowed_while_segments_pile_up_behind_a_merge() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    let merges = engine.merges();
    let pause = merges.pause.blocking_lock();
    let rates: Vec<Option<u64>> = (0..60)
        .map(|id| (add_segment(&mut engine, [id]), merges.write_rate()).1)
        .collect();
    assert_eq!(
        [rates[45], rates[46], rates[58]],
        [None, Some(64 << 20), Some(1 << 20)]
    );
    drop(pause);
    await_merges(&engine);
    wait_until(|| merges.write_rate().is_none());
}

#[test]
fn merges_in_the_background_obey_the_size_limit_and_a_force_merge_does_not() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    let mut settings = tandem_common::Settings::new();
    settings.set("index.merge.policy.max_merged_segment", "100kb");
    engine.configure(&ShardSettings::new(&settings), Codec::Lz4);
    for id in 0..40_u32 {
        let noise: Vec<String> = (0..700_u32)
            .map(|word| format!("{:x}", murmur3_128(&(1_000 * id + word).to_le_bytes()).0))
            .collect();
        apply(
            &mut engine,
            &id.to_string(),
            put(&json!({"unmapped": noise})),
        );
        engine.refresh(payload).unwrap();
        await_merges(&engine);
    }
    let sizes = segment_sizes(&mut engine);
    assert!(
        sizes.len() < 16 && sizes.iter().all(|documents| *documents <= 8),
        "{sizes:?}"
    );
    assert!(matches!(force_merge(&engine)[..], [Ok(())]));
    assert_eq!(segment_sizes(&mut engine), [40]);
}

#[test]
fn a_merge_does_not_start_on_a_disk_whose_room_other_merges_need() {
    let folder = tempfile::tempdir().unwrap();
    let threads = merge_threads::MergeThreads::new(0);
    let most = fs::disk_space(folder.path()).unwrap().available / 3 * 2;
    let reserve = || threads.reserve_room(folder.path(), most, &Arc::default());
    let first = reserve().unwrap();
    assert!(matches!(reserve(), Err(Error::DiskFull { .. })));
    drop(first);
    assert!(reserve().is_ok());
}

#[test]
fn adopting_a_translog_abandons_a_running_merge() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    let merges = engine.merges();
    let pause = merges.pause.blocking_lock();
    start_merge(&mut engine);
    let searcher = engine.adopt(payload(engine.applied())).unwrap().searcher;
    assert_eq!(
        (searcher.num_docs(), searcher.segment_readers().len()),
        (16, 8)
    );
    let adopted = files(folder.path());
    drop(pause);
    wait_until(|| merges.running() == 0);
    assert_eq!(files(folder.path()), adopted);
}

#[test]
fn nothing_is_written_into_a_folder_that_was_closed() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    let merges = engine.merges();
    let pause = merges.pause.blocking_lock();
    start_merge(&mut engine);
    engine.close();
    let before = files(folder.path());
    drop(pause);
    wait_until(|| merges.running() == 0);
    assert_eq!(files(folder.path()), before);
}

#[test]
fn a_merge_syncs_a_file_in_steps_and_stops_in_its_middle_when_it_is_abandoned() {
    let folder = tempfile::tempdir().unwrap();
    let disk = TestDisk::install(folder.path()).unwrap();
    let directory = NrtDirectory::open(folder.path()).unwrap();
    let write = |name: &str| {
        let mut file = directory.open_write(Path::new(name)).unwrap();
        let before = disk.calls_of(Kind::Sync);
        file.write_all(&vec![0; 17 << 20]).unwrap();
        (disk.calls_of(Kind::Sync) - before, file)
    };
    assert_eq!(write("new.idx").0, 0);

    let merge = Arc::new(MergeIo::default());
    let (syncs, mut file) = merge.enter(|| write("merged.idx"));
    assert_eq!(syncs, 2);
    merge.abandon();
    assert!(
        file.write_all(b"postings")
            .and_then(|()| file.flush())
            .is_err()
    );
}

#[test]
fn any_number_of_threads_leaves_the_last_version_of_each_document() {
    let body =
        json!({"properties": {"parts": {"type": "nested", "properties": {"n": {"type": "long"}}}}});
    for seed in 0..6_u32 {
        let folder = tempfile::tempdir().unwrap();
        let mut engine = engine_with(folder.path(), &body);
        engine.limit_by(&Writers::with_processors(1 << 30, 5));
        let mut draws = 0_u32;
        let mut draw = |below: u64| {
            draws += 1;
            murmur3_128([seed, draws].map(u32::to_le_bytes).as_flattened()).0 % below
        };

        let mut expected = std::collections::BTreeMap::new();
        let mut lanes_max = 0;
        for _ in 0..20 {
            // A batch of fewer than 16 operations is not searched for superseded ones.
            let mut batch = Vec::new();
            for seq_no in (engine.applied().next().0..).take(1 + draw(30) as usize) {
                let id = draw(25).to_string();
                let is_delete = draw(4) == 0;
                expected.insert(id.clone(), (!is_delete).then_some(seq_no));
                batch.push((
                    id,
                    if is_delete {
                        LoggedKind::Delete
                    } else {
                        put(&json!({"parts": [{"n": 1}, {"n": 2}]}))
                    },
                ));
            }
            apply_batch(&mut engine, batch, 1 + draw(5) as usize);
            lanes_max = lanes_max.max(engine.open_segments());
            if draw(3) == 0 {
                let mut seq_nos: Vec<i64> = expected.values().flatten().copied().collect();
                seq_nos.sort_unstable();
                assert_eq!(live(&mut engine), seq_nos, "seed {seed}");
                assert_eq!(
                    engine.searcher().searcher.num_docs(),
                    3 * seq_nos.len() as u64,
                    "seed {seed}"
                );
            }
        }
        assert!(lanes_max >= 4, "seed {seed}");
    }
}

#[test]
fn the_index_buffer_finishes_only_a_segment_that_is_far_larger_than_its_sources() {
    let folder = tempfile::tempdir().unwrap();
    let text = json!({"type": "text"});
    let body = json!({"properties": {"once": text, "often": {"type": "text", "fields": {"a": text, "b": text, "c": text}}}});
    let mut engine = engine_with(folder.path(), &body);
    engine.limit_by(crate::IndexBuffer::new(1 << 20).writers());
    // Each source is large enough for a check of the segment's memory.
    let put = |field: &str, words: &str| LoggedKind::Index {
        source: json!({field: words.repeat(300_000 / words.len())})
            .to_string()
            .into(),
    };
    apply(&mut engine, "1", put("once", "some ordinary words "));
    assert!(
        engine.open_segment_bytes() > 1 << 18,
        "more than one segment's part of the buffer"
    );
    apply(&mut engine, "2", put("often", "x "));
    assert_eq!(engine.open_segment_bytes(), 0);
    apply(&mut engine, "2", put("once", "some ordinary words "));
    assert!(engine.open_segment_bytes() > 0);
    assert_eq!(engine.refresh(payload).unwrap().searcher.num_docs(), 2);
}

#[test]
fn both_commits_stay_intact_if_it_is_unknown_which_is_durable() {
    let folder = tempfile::tempdir().unwrap();
    let disk = TestDisk::install(folder.path()).unwrap();
    let mut engine = empty_engine(folder.path());
    add_segment(&mut engine, ["first"]);
    engine.flush(payload(engine.applied())).unwrap();
    add_segment(&mut engine, ["second"]);
    engine.directory.sync_ahead().unwrap();
    // `meta.json` is replaced but the directory sync fails, so the rename may or may not be
    // durable.
    let fault = Fault {
        failure: Failure::Device,
        at: disk.calls_of(Kind::SyncFolder),
        lasting: false,
        kind: Some(Kind::SyncFolder),
    };
    disk.set_fault(Some(fault));
    engine.flush(payload(engine.applied())).unwrap_err();
    assert_eq!(disk.refused(), [Kind::SyncFolder]);
    assert!(matches!(force_merge(&engine)[..], [Ok(())]));

    drop(engine);
    assert_eq!(live(&mut reopen(folder.path())), [0, 1]);
}
