//! Damage in segment files that are too large to be verified when their store opens.

use super::*;
use crate::store::block_checksums::BLOCK_BYTES;
use serde_json::{Value, json};
use tandem_common::env::disk::TestDisk;
use tandem_common::env::fs::File;
use tandem_common::hash;
use tandem_mapping::MappingRules;
use tandem_query::{SearchSource, fetch_phase, query_phase};

const DOCUMENTS: usize = 1_200;

/// A closed store of one segment, whose terms, postings, positions, doc values and stored fields
/// each take several blocks.
pub(super) struct LargeStore(pub(super) TestStore);

impl LargeStore {
    pub(super) async fn new() -> Self {
        Self::of(DOCUMENTS).await
    }

    async fn of(documents: usize) -> Self {
        let store = Self(TestStore::new().with("index.refresh_interval", "-1"));
        let shard = IndexShard::create(store.open_shard(), HistoryId("history".into()))
            .await
            .unwrap();
        shard
            .activate_primary(PrimaryTerm(1), &alone())
            .await
            .unwrap();
        let document = |n: usize| {
            let random = |k: usize| hash::murmur3_128(format!("{n} {k}").as_bytes()).0;
            let text: Vec<String> = (0..90).map(|k| format!("w{}", random(k) % 400)).collect();
            let source = json!({"text": text.join(" "), "tag": (0..4).map(|k| format!("{:016x}", random(k))).collect::<Vec<_>>()});
            shard
                .parse(operation(
                    &n.to_string(),
                    WriteKind::Index {
                        source: source.to_string().into(),
                    },
                    Condition::None,
                ))
                .unwrap()
        };
        shard
            .write((0..documents).map(document).collect(), soon())
            .await
            .unwrap();
        shard.force_merge(1).await.unwrap();
        shard.close().await.unwrap();
        store
    }

    pub(super) fn open_shard(&self) -> OpenShard {
        let mapping = json!({"properties": {"text": {"type": "text"}, "tag": {"type": "keyword"}}});
        OpenShard {
            mapping: Arc::new(Mapping::parse(&mapping, &MappingRules::default()).unwrap()),
            ..self.0.open_shard()
        }
    }

    pub(super) async fn open(&self) -> Result<Arc<IndexShard>> {
        IndexShard::open(self.open_shard()).await
    }

    pub(super) fn file(&self, extension: &str) -> PathBuf {
        let folder = self.0.path().join("shard/index");
        folder.join(
            fs::list(&folder)
                .unwrap()
                .into_iter()
                .find(|name| name.ends_with(extension) && !name.starts_with("crc."))
                .unwrap(),
        )
    }
}

pub(super) fn flip(path: &Path, offset: usize) {
    File::open(path)
        .unwrap()
        .write_all_at(&[fs::read(path).unwrap()[offset] ^ 4], offset as u64)
        .unwrap();
}

fn search(shard: &IndexShard, body: &Value) -> Result<String> {
    let searcher = shard.searcher();
    let source = SearchSource::parse(body).unwrap();
    let settings = Settings::new();
    let hits = query_phase(&searcher, &source, 0, &settings)
        .and_then(|found| fetch_phase(&searcher, &source, &found.top_docs, 0, &settings));
    shard
        .unless_damaged(hits)
        .map(|hits| serde_json::to_string(&hits).unwrap())
}

pub(super) fn names(error: &Error, file: &Path) -> bool {
    matches!(error, Error::Corrupt { reason } | Error::Io { reason } if reason.contains(file.to_str().unwrap()))
}

#[tokio::test]
async fn a_damaged_block_gives_an_error_or_is_not_needed_and_the_scrub_finds_it() {
    let store = LargeStore::new().await;
    let searches = [
        json!({"query": {"match_phrase_prefix": {"text": {"query": "w1 w", "max_expansions": 400}}}}),
        json!({"query": {"match_phrase": {"text": "w98 w99"}}}),
        json!({"query": {"prefix": {"tag": "a"}}, "sort": ["tag"]}),
        json!({"size": DOCUMENTS}),
    ];
    let intact = store.open().await.unwrap();
    let expected = searches
        .each_ref()
        .map(|body| search(&intact, body).unwrap());
    intact.close().await.unwrap();
    for file in [".term", ".idx", ".pos", ".fast", ".store"].map(|extension| store.file(extension))
    {
        let mut found_by_searches = 0;
        for offset in (100..fs::file_len(&file).unwrap() as usize - 200).step_by(BLOCK_BYTES) {
            flip(&file, offset);
            if let Ok(shard) = store.open().await {
                for (body, expected) in searches.iter().zip(&expected) {
                    match search(&shard, body) {
                        Ok(found) => assert!(found == *expected, "{file:?} at {offset}: {body}"),
                        Err(error) => assert!(names(&error, &file), "{error}"),
                    }
                }
                found_by_searches += usize::from(shard.failure().is_some());
                assert!(names(
                    &shard
                        .scrub(Duration::ZERO, &unthrottled())
                        .await
                        .unwrap_err(),
                    &file
                ));
                assert!(
                    names(&shard.close().await.unwrap_err(), &file),
                    "the shard has failed"
                );
            }
            assert!(
                names(&store.open().await.err().unwrap(), &file),
                "a store that was found damaged does not open"
            );
            flip(&file, offset);
            store.open().await.unwrap().close().await.unwrap();
        }
        assert!(found_by_searches > 0, "{file:?}");
    }
}

#[tokio::test]
async fn a_store_opens_without_reading_its_data_unless_it_is_to_be_checked() {
    let mut store = LargeStore::new().await;
    let file = store.file(".store");
    let disk = TestDisk::install(store.0.path()).unwrap();
    disk.set_bad_sector(&file, 3);
    let shard = store.open().await.unwrap();
    assert!(
        shard
            .searchable(&(DOCUMENTS - 1).to_string())
            .await
            .is_some()
    );
    shard.close().await.unwrap();
    store.0 = store.0.with("index.shard.check_on_startup", "checksum");
    assert!(names(&store.open().await.err().unwrap(), &file));
}

#[tokio::test]
async fn ci_damage_is_neither_copied_nor_merged() {
    let store = LargeStore::new().await;
    let file = store.file(".store");
    let shard = store.open().await.unwrap();
    flip(&file, 100);
    let lease = shard.acquire_commit().await.unwrap();
    assert!(names(
        &lease
            .read(file.file_name().unwrap().to_str().unwrap(), 0, 200)
            .unwrap_err(),
        &file
    ));
    drop(lease);
    assert!(shard.close().await.is_err());
    flip(&file, 100);

    let shard = store.open().await.unwrap();
    shard
        .activate_primary(PrimaryTerm(2), &alone())
        .await
        .unwrap();
    assert!(
        shard.searchable("0").await.is_some(),
        "the block is verified before it is damaged"
    );
    flip(&file, 100);
    shard.one(index("later", "text")).await.unwrap();
    assert!(shard.force_merge(1).await.is_err());
    assert!(names(&shard.failure().unwrap(), &file));
}

#[tokio::test]
async fn a_small_file_that_is_damaged_after_the_opening_is_not_merged() {
    let store = LargeStore::of(90).await;
    let file = store.file(".store");
    let shard = store.open().await.unwrap();
    assert!(
        (20_000..60_000).contains(&fs::file_len(&file).unwrap()),
        "it is mapped, and has no block checksums"
    );
    shard
        .activate_primary(PrimaryTerm(2), &alone())
        .await
        .unwrap();
    shard.one(index("later", "text")).await.unwrap();
    flip(&file, 100);
    assert!(shard.force_merge(1).await.is_err());
    assert!(names(&shard.failure().unwrap(), &file));
}

#[tokio::test]
async fn block_checksums_go_with_their_file_which_an_older_searcher_still_reads() {
    let store = LargeStore::new().await;
    let shard = store.open().await.unwrap();
    shard
        .activate_primary(PrimaryTerm(2), &alone())
        .await
        .unwrap();
    let file = store.file(".store");
    let older = shard.searcher();
    shard.one(index("later", "text")).await.unwrap();
    shard.force_merge(1).await.unwrap();
    shard.close().await.unwrap();
    let stem = file.file_stem().unwrap().to_str().unwrap();
    assert_eq!(
        fs::list(file.parent().unwrap())
            .unwrap()
            .into_iter()
            .find(|name| name.contains(stem)),
        None
    );
    assert!(older.get("0").unwrap().is_some());
}

#[tokio::test]
async fn a_branch_opens_without_reading_its_files_and_still_finds_their_damage() {
    let store = LargeStore::new().await;
    // The writes below begin another segment, with a file of the same kind.
    let stored_fields = store.file(".store");
    let source = store.open().await.unwrap();
    source
        .activate_primary(PrimaryTerm(2), &alone())
        .await
        .unwrap();
    source.one(delete("1")).await.unwrap();
    let point = Arc::new(BranchPoint::pin(Arc::clone(&source)).await.unwrap());
    let pinned = point.checkpoint();
    source
        .all(vec![index("before", "a"), delete("0"), index("after", "b")])
        .await;
    flip(&stored_fields, 3 * BLOCK_BYTES);

    for (name, seq_no) in [("pinned", pinned), ("later", pinned.next().next())] {
        let open = || OpenShard {
            path: store.0.path().join(name),
            ..store.open_shard()
        };
        let made = BranchPoint::branch(
            Arc::clone(&point),
            open(),
            seq_no,
            HistoryId(name.into()),
            PrimaryTerm(3),
        )
        .await
        .unwrap();
        assert_eq!(
            made.inner
                .sequencer
                .lock()
                .versions
                .get("1")
                .map(|last| (last.deleted, last.version)),
            Some((true, 2))
        );
        made.close().await.unwrap();
        let branch = IndexShard::open(open()).await.unwrap();
        branch
            .activate_primary(PrimaryTerm(3), &alone())
            .await
            .unwrap();
        assert_eq!(
            (branch.max_seq_no(), branch.inner.log.lineage().history),
            (seq_no, HistoryId(name.into()))
        );
        assert_eq!(branch.searchable("before").await.is_some(), seq_no > pinned);
        assert!(branch.searchable("after").await.is_none());
        assert!(matches!(
            branch.scrub(Duration::ZERO, &unthrottled()).await,
            Err(Error::Corrupt { .. })
        ));
    }
}

#[tokio::test]
async fn a_scrub_goes_on_after_a_restart_and_then_waits_for_its_interval() {
    let store = LargeStore::of(4 * DOCUMENTS).await;
    let disk = TestDisk::install(store.0.path()).unwrap();
    let interval = Duration::from_secs(3_600);
    let scrub = async |throttle: Throttle| {
        let shard = store.open().await.unwrap();
        disk.take_bytes_read();
        let record = store.0.path().join("shard/scrub.json");
        let had_record = fs::exists(&record);
        let is_interrupted = || !had_record && fs::file_len(&record).is_ok_and(|length| length > 0);
        tokio::select! {
            scrubbed = shard.scrub(interval, &throttle) => drop(scrubbed.unwrap()),
            in_time = tandem_common::wait_until(Duration::from_millis(5), interval, is_interrupted) => assert!(in_time),
        }
        let read = disk.take_bytes_read();
        shard.close().await.unwrap();
        read
    };
    // At this rate the second step ends after the time at which the progress is stored.
    let size: u64 = [".term", ".idx", ".pos", ".fast", ".store"]
        .map(|extension| fs::file_len(&store.file(extension)).unwrap())
        .iter()
        .sum();
    let before = scrub(Throttle::new(Pacing::Burst(Duration::ZERO), || 500_000)).await;
    let after = scrub(unthrottled()).await;
    assert!(
        before > 0 && after > 0 && (before + after).abs_diff(size) < size / 10,
        "{before} and {after} of {size}"
    );
    assert_eq!(scrub(unthrottled()).await, 0);
}

#[tokio::test]
async fn a_clone_is_scrubbed_when_its_source_would_have_been() {
    let store = LargeStore::new().await;
    let source = store.open().await.unwrap();
    let file = store.file(".store");
    flip(&file, 3 * BLOCK_BYTES);
    let clone = source
        .link_store(OpenShard {
            path: store.0.path().join("clone"),
            ..store.open_shard()
        })
        .await
        .unwrap();
    assert!(matches!(
        clone
            .scrub(Duration::from_secs(3_600), &unthrottled())
            .await,
        Err(Error::Corrupt { .. })
    ));
}
