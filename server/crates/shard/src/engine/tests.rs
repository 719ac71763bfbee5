//! Tests of `NrtDirectory` together with tantivy, using explicitly built schemas.

use crate::store::directory::NrtDirectory;
use std::path::Path;
use std::time::Duration;
use tandem_common::env::disk::{Failure, Fault, Kind, TestDisk};
use tandem_common::env::fs;
use tantivy::collector::{Count, TopDocs};
use tantivy::directory::Directory as _;
use tantivy::query::TermQuery;
use tantivy::schema::{FAST, IndexRecordOption, STRING, Schema, TEXT};
use tantivy::{Index, IndexSettings, IndexWriter, TantivyDocument, Term};

fn schema(generation: usize) -> Schema {
    let mut builder = Schema::builder();
    builder.add_text_field("_id", STRING);
    builder.add_text_field("title", TEXT);
    if generation > 0 {
        builder.add_text_field("body", TEXT);
        builder.add_i64_field("year", FAST);
        builder.add_text_field("notes", TEXT);
    }
    builder.build()
}

fn write(index: &Index, texts: &[(&str, &str)]) -> IndexWriter {
    let mut writer: IndexWriter = index.writer_with_num_threads(1, 15_000_000).unwrap();
    writer.set_merge_policy(Box::new(tantivy::merge_policy::NoMergePolicy));
    for (field, text) in texts {
        let mut document = TantivyDocument::new();
        document.add_text(index.schema().get_field(field).unwrap(), text);
        writer.add_document(document).unwrap();
    }
    writer.commit().unwrap();
    writer
}

fn reopen_with(directory: &NrtDirectory, schema: &Schema) -> (NrtDirectory, Index) {
    let next = directory.next_epoch().unwrap();
    super::set_in_meta(&next, "schema", serde_json::to_value(schema).unwrap()).unwrap();
    next.set_schema(schema);
    let index = Index::open(next.clone()).unwrap();
    (next, index)
}

fn count(index: &Index, field: &str, word: &str) -> usize {
    let term = Term::from_field_text(index.schema().get_field(field).unwrap(), word);
    let searcher = index.reader().unwrap().searcher();
    searcher.search(&TermQuery::new(term, IndexRecordOption::WithFreqs), &Count).unwrap()
}

#[test]
fn segments_older_than_a_text_field_merge_with_newer_ones() {
    let folder = tempfile::tempdir().unwrap();
    let directory = NrtDirectory::open(folder.path()).unwrap();
    let index = Index::create(directory.clone(), schema(0), IndexSettings::default()).unwrap();
    drop(write(&index, &[("title", "old words"), ("title", "old"), ("title", "older still")]));
    let (_, index) = reopen_with(&directory, &schema(1));
    let mut writer = write(&index, &[("body", "new words here"), ("title", "old and new"), ("notes", "new")]);
    let segments = index.searchable_segment_ids().unwrap();
    assert_eq!(segments.len(), 2);
    writer.merge(&segments).wait().unwrap();
    assert_eq!(index.searchable_segment_ids().unwrap().len(), 1);
    assert_eq!(count(&index, "title", "old"), 3);
    assert_eq!(count(&index, "body", "new"), 1);
    assert_eq!(count(&index, "notes", "new"), 1);
    let searcher = index.reader().unwrap().searcher();
    let term = Term::from_field_text(index.schema().get_field("title").unwrap(), "old");
    let query = TermQuery::new(term, IndexRecordOption::WithFreqs);
    let top = searcher.search(&query, &TopDocs::with_limit(3).order_by_score()).unwrap();
    assert!(top[0].0 > top[2].0, "shorter titles score higher, so their lengths survived the merge: {top:?}");
    let norms = searcher.segment_reader(0).get_fieldnorms_reader(index.schema().get_field("body").unwrap()).unwrap();
    let mut lengths: Vec<_> = (0..6).map(|doc| norms.fieldnorm(doc)).collect();
    lengths.sort_unstable();
    assert_eq!(lengths, [0, 0, 0, 0, 0, 3]);
}

fn files(folder: &Path) -> Vec<String> {
    fs::list(folder).unwrap()
}

#[test]
fn a_commit_is_durable_only_after_a_flush_and_its_files_are_kept() {
    let folder = tempfile::tempdir().unwrap();
    let directory = NrtDirectory::open(folder.path()).unwrap();
    let index = Index::create(directory.clone(), schema(0), IndexSettings::default()).unwrap();
    let mut writer = write(&index, &[("title", "one")]);
    assert!(!files(folder.path()).contains(&"meta.json".to_owned()));
    directory.flush().unwrap();
    let durable = files(folder.path());
    assert!(durable.contains(&"meta.json".to_owned()));
    writer.add_document(TantivyDocument::new()).unwrap();
    writer.commit().unwrap();
    writer.merge(&index.searchable_segment_ids().unwrap()).wait().unwrap();
    writer.garbage_collect_files().wait().unwrap();
    let now = files(folder.path());
    assert!(durable.iter().all(|file| now.contains(file)), "{durable:?} {now:?}");
    drop(writer);
    // Simulate a crash: only the durable commit remains, and unreferenced files are deleted.
    let crashed = NrtDirectory::open(folder.path()).unwrap();
    assert_eq!(files(folder.path()), durable);
    assert_eq!(Index::open(crashed).unwrap().reader().unwrap().searcher().num_docs(), 1);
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

/// Applies one operation on the document `id`.
fn apply(engine: &mut super::Engine, id: &str, kind: crate::LoggedKind) {
    let operation = crate::LoggedOperation {
        seq_no: engine.applied().next(),
        op_term: tandem_common::PrimaryTerm(1),
        mapping_version: engine.mapping_version(),
        operation_id: 0,
        version: 1,
        id: id.to_owned(),
        routing: None,
        fresh: false,
        kind,
    };
    engine.apply(&operation, None).unwrap();
}

fn source() -> crate::LoggedKind {
    crate::LoggedKind::Index { source: bytes::Bytes::from_static(b"{}") }
}

fn payload(checkpoint: tandem_common::SeqNo) -> super::CommitPayload {
    super::CommitPayload::new(checkpoint, 0, crate::Lineage::new(tandem_common::HistoryId("h".into())))
}

fn empty_engine(folder: &Path) -> super::Engine {
    let shard = tandem_common::ShardId { index: "i".into(), index_uuid: tandem_common::IndexUuid("u".into()), shard: 0 };
    let analysis = std::sync::Arc::new(tandem_analysis::AnalyzerRegistry::default());
    let schema = super::ShardSchema::derive_with(std::sync::Arc::default(), None, &analysis);
    super::Engine::create(folder, &shard, schema, &analysis, &payload(tandem_common::SeqNo::NONE)).unwrap()
}

fn await_running_merges(engine: &super::Engine, count: u64) {
    let (merges, pause, limit) = (engine.merges(), Duration::from_millis(5), Duration::from_secs(60));
    let running = tandem_common::poll_until(pause, limit, || async { merges.running() }, |running| *running == count);
    assert_eq!(tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(running), count);
}

/// Adds enough segments for a merge in the background, and waits until that has begun.
fn start_merge(engine: &mut super::Engine) {
    for id in 0..8 {
        apply(engine, &id.to_string(), source());
        engine.refresh(payload).unwrap();
    }
    await_running_merges(engine, 1);
}

#[test]
fn a_merge_in_the_background_counts_as_running_until_it_ends() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    let merges = engine.merges();
    let pause = merges.pause.blocking_lock();
    start_merge(&mut engine);
    assert_eq!([0, 1].map(|started| merges.runs_one_of(started)), [false, true]);
    drop(pause);
    engine.writer.take().unwrap().wait_merging_threads().unwrap();
    assert_eq!((merges.running(), merges.total().count), (0, 1));
    assert_eq!(engine.index.searchable_segment_ids().unwrap().len(), 1);
}

#[test]
fn adopting_a_translog_abandons_a_running_merge() {
    let folder = tempfile::tempdir().unwrap();
    let mut engine = empty_engine(folder.path());
    let merges = engine.merges();
    let pause = merges.pause.blocking_lock();
    start_merge(&mut engine);
    let searcher = engine.adopt(payload(engine.applied())).unwrap().searcher;
    assert_eq!((searcher.num_docs(), searcher.segment_readers().len()), (8, 8));
    let adopted = files(folder.path());
    drop(pause);
    await_running_merges(&engine, 0);
    assert_eq!(files(folder.path()), adopted);
}

#[test]
fn an_abandoned_merge_stops_in_the_middle_of_a_file() {
    use std::io::Write;
    let folder = tempfile::tempdir().unwrap();
    let directory = NrtDirectory::open(folder.path()).unwrap();
    let merge = std::thread::Builder::new().name("merge_thread_0".into()).spawn(move || {
        let mut file = directory.open_write(Path::new("merged.idx")).unwrap();
        let mut write = || file.write_all(b"postings").and_then(|()| file.flush());
        write().unwrap();
        directory.close();
        assert!(write().is_err());
    });
    merge.unwrap().join().unwrap();
}

#[test]
fn the_first_deletion_of_a_new_writer_survives_a_merge_that_starts_before_the_next_commit() {
    use crate::LoggedKind::Delete;
    for order in [[0, 1], [1, 0]] {
        let folder = tempfile::tempdir().unwrap();
        let mut engine = empty_engine(folder.path());
        apply(&mut engine, "a", source());
        apply(&mut engine, "b", source());
        // Enough documents that one delete does not trigger a merge.
        for filler in 0..30 {
            apply(&mut engine, &format!("filler-{filler}"), source());
        }
        engine.refresh(payload).unwrap();
        // The last commit writes the deletes of the first segment, so they have that commit's opstamp.
        apply(&mut engine, "b", Delete);
        apply(&mut engine, "c", source());
        engine.refresh(payload).unwrap();
        engine.release_writer();

        apply(&mut engine, "a", Delete);
        let segments = engine.index.searchable_segment_ids().unwrap();
        let chosen: Vec<_> = order.iter().map(|position| segments[*position]).collect();
        engine.writer().unwrap().merge(&chosen).wait().unwrap();
        let searcher = engine.refresh(payload).unwrap();
        assert_eq!(searcher.searcher.num_docs(), 31, "[a] and [b] are gone, whatever the order {order:?}");
    }
}

#[test]
fn the_index_buffer_finishes_only_a_segment_that_is_far_larger_than_its_sources() {
    use serde_json::json;
    use std::sync::Arc;
    let folder = tempfile::tempdir().unwrap();
    let shard = tandem_common::ShardId { index: "i".into(), index_uuid: tandem_common::IndexUuid("u".into()), shard: 0 };
    let text = json!({"type": "text"});
    let body = json!({"properties": {"once": text, "often": {"type": "text", "fields": {"a": text, "b": text, "c": text}}}});
    let mapping = Arc::new(tandem_mapping::Mapping::parse(&body, &tandem_mapping::MappingRules::default()).unwrap());
    let analysis = Arc::new(tandem_analysis::AnalyzerRegistry::default());
    let schema = super::ShardSchema::derive_with(mapping, None, &analysis);
    let mut engine = super::Engine::create(folder.path(), &shard, schema, &analysis, &payload(tandem_common::SeqNo::NONE)).unwrap();
    engine.limit_by(crate::IndexBuffer::new(1 << 20).writers());
    // Each source is large enough for a check of the segment's memory.
    let put = |field: &str, words: &str| crate::LoggedKind::Index {
        source: json!({field: words.repeat(300_000 / words.len())}).to_string().into(),
    };
    apply(&mut engine, "1", put("once", "some ordinary words "));
    assert!(engine.open_segment_bytes() > 1 << 18, "more than one segment's part of the buffer");
    apply(&mut engine, "2", put("often", "x "));
    assert_eq!(engine.open_segment_bytes(), 0);
    apply(&mut engine, "2", put("once", "some ordinary words "));
    assert!(engine.open_segment_bytes() > 0);
    assert_eq!(engine.refresh(payload).unwrap().searcher.num_docs(), 2);
}

#[test]
fn nothing_is_written_into_a_folder_that_was_closed() {
    let folder = tempfile::tempdir().unwrap();
    let directory = NrtDirectory::open(folder.path()).unwrap();
    let index = Index::create(directory.clone(), schema(0), IndexSettings::default()).unwrap();
    drop(write(&index, &[("title", "first")]));
    let mut writer = write(&index, &[("title", "second")]);
    directory.close();
    let before = fs::list(folder.path()).unwrap();
    assert!(writer.merge(&index.searchable_segment_ids().unwrap()).wait().is_err());
    assert_eq!(fs::list(folder.path()).unwrap(), before);
}

#[test]
fn merge_threads_run_at_low_priority() {
    let folder = tempfile::tempdir().unwrap();
    let index = Index::create(NrtDirectory::open(folder.path()).unwrap(), schema(0), IndexSettings::default()).unwrap();
    drop(write(&index, &[("title", "first")]));
    let mut writer = write(&index, &[("title", "second")]);
    writer.merge(&index.searchable_segment_ids().unwrap()).wait().unwrap();
    let threads = fs::list(Path::new("/proc/self/task")).unwrap();
    let status = |thread: &String| fs::read(&Path::new("/proc/self/task").join(thread).join("stat")).unwrap_or_default();
    // In `stat`, the name in parentheses is followed by the state, field 3. Field 19 is the nice level.
    let nice = threads.iter().map(status).filter_map(|status| {
        let status = String::from_utf8(status).ok()?;
        let (name, stats) = status.split_once('(')?.1.split_once(") ")?;
        name.starts_with("merge_thread").then(|| stats.split(' ').nth(16).map(str::to_owned))?
    });
    assert!(nice.collect::<Vec<_>>().contains(&"5".to_owned()));
}

#[test]
fn both_commits_stay_intact_if_it_is_unknown_which_is_durable() {
    let folder = tempfile::tempdir().unwrap();
    let disk = TestDisk::install(folder.path()).unwrap();
    let directory = NrtDirectory::open(folder.path()).unwrap();
    let index = Index::create(directory.clone(), schema(0), IndexSettings::default()).unwrap();
    drop(write(&index, &[("title", "first")]));
    directory.flush().unwrap();
    let mut writer = write(&index, &[("title", "second")]);
    directory.sync_ahead().unwrap();
    // `meta.json` is replaced but the directory sync fails, so the rename may or may not be durable.
    let fault = Fault { failure: Failure::Device, at: disk.calls_of(Kind::SyncFolder), lasting: false, kind: Some(Kind::SyncFolder) };
    disk.set_fault(Some(fault));
    directory.flush().unwrap_err();
    assert_eq!(disk.refused(), [Kind::SyncFolder]);
    writer.merge(&index.searchable_segment_ids().unwrap()).wait().unwrap();
    writer.garbage_collect_files().wait().unwrap();

    let again = Index::open(NrtDirectory::open(folder.path()).unwrap()).unwrap();
    assert_eq!((count(&again, "title", "first"), count(&again, "title", "second")), (1, 1));
}
