//! A large dictionary or column is verified by the blocks that a request touches: it reads little,
//! and still rests on no damaged block.

use super::damage::names;
use super::*;
use crate::delta::{DeltaOptions, digest};
use crate::store::block_checksums::BLOCK_BYTES;
use serde_json::{Value, json};
use tandem_common::env::disk::{TestDisk, Variant};
use tandem_common::env::fs::File;
use tandem_common::hash;
use tandem_mapping::MappingRules;
use tandem_query::{SearchSource, fetch_phase, query_phase};

fn random(n: usize, salt: &str) -> u64 {
    hash::murmur3(format!("{n} {salt}").as_bytes())
}

fn word(n: usize, salt: &str) -> String {
    format!("{:016x}", random(n, salt))
}

/// A store of one segment, in which every id, tag and word is unique.
struct WideStore {
    store: TestStore,
    documents: usize,
}

impl WideStore {
    async fn of(documents: usize) -> Self {
        let wide = Self {
            store: TestStore::new().with("index.refresh_interval", "-1"),
            documents,
        };
        wide.fill().await;
        wide
    }

    async fn fill(&self) {
        let shard = IndexShard::create(self.open_shard(), HistoryId("history".into()))
            .await
            .unwrap();
        shard
            .activate_primary(PrimaryTerm(1), &alone())
            .await
            .unwrap();
        let document = |n: usize| {
            let mut source = json!({"tag": word(n, "tag"), "text": format!("{} all", word(n, "text")), "number": random(n, "") >> 1, "time": n});
            if n.is_multiple_of(2) {
                source["sparse"] = json!([random(n, "a") >> 1, random(n, "b") >> 1]);
            }
            shard
                .parse(operation(
                    &word(n, "id"),
                    WriteKind::Index {
                        source: source.to_string().into(),
                    },
                    Condition::None,
                ))
                .unwrap()
        };
        shard
            .write((0..self.documents).map(document).collect(), soon())
            .await
            .unwrap();
        shard.force_merge(1).await.unwrap();
        shard.close().await.unwrap();
    }

    fn open_shard(&self) -> OpenShard {
        let long = json!({"type": "long"});
        let fields = json!({"tag": {"type": "keyword"}, "text": {"type": "text"}, "number": long, "time": long, "sparse": long});
        let mapping = Arc::new(
            Mapping::parse(&json!({"properties": fields}), &MappingRules::default()).unwrap(),
        );
        OpenShard {
            mapping,
            ..self.store.open_shard()
        }
    }

    async fn primary(&self) -> Result<Arc<IndexShard>> {
        let shard = IndexShard::open(self.open_shard()).await?;
        shard
            .activate_primary(PrimaryTerm(shard.inner.log.highest_term().0 + 1), &alone())
            .await?;
        Ok(shard)
    }

    fn file(&self, extension: &str) -> PathBuf {
        let folder = self.store.path().join("shard/index");
        folder.join(
            fs::list(&folder)
                .unwrap()
                .into_iter()
                .find(|name| name.ends_with(extension) && !name.starts_with("crc."))
                .unwrap(),
        )
    }

    fn bytes_of(&self, extension: &str) -> u64 {
        fs::file_len(&self.file(extension)).unwrap()
    }
}

/// Returns the hits and the aggregations as text.
fn search(shard: &IndexShard, body: &Value) -> Result<String> {
    let searcher = shard.searcher();
    let source = SearchSource::parse(body).unwrap();
    let settings = Settings::new();
    let found = query_phase(&searcher, &source, 0, &settings).and_then(|found| {
        let hits = fetch_phase(&searcher, &source, &found.top_docs, 0, &settings)?;
        Ok(format!(
            "{:?} {} {:?}",
            found.total,
            serde_json::to_string(&hits).unwrap(),
            found.aggregations
        ))
    });
    shard.unless_damaged(found)
}

/// Searches that need only a few values of their field, all around document `n`.
fn point_searches(n: usize) -> Vec<Value> {
    let tag = word(n, "tag");
    let text = word(n, "text");
    let one = json!({"term": {"tag": tag}});
    let many: Vec<String> = (0..20)
        .map(|extra| format!("{tag}{}", "x".repeat(extra)))
        .collect();
    vec![
        json!({"query": one}),
        json!({"query": {"ids": {"values": [word(n, "id")]}}}),
        json!({"query": {"match": {"text": text}}}),
        json!({"query": {"match_phrase": {"text": format!("{text} all")}}}),
        json!({"query": {"prefix": {"tag": tag[..5]}}}),
        json!({"query": {"wildcard": {"text": format!("{}*?", &text[..5])}}}),
        json!({"query": {"bool": {"filter": {"terms": {"tag": [tag, "none"]}}, "must_not": {"term": {"text": "none"}}}}}),
        json!({"query": {"function_score": {"query": one, "functions": [{"filter": {"terms": {"tag": many}}, "weight": 2}]}}}),
        json!({"query": {"range": {"time": {"gte": n, "lte": n + 3}}}}),
        json!({"query": one, "sort": ["number", "tag"]}),
        json!({"query": one, "docvalue_fields": ["tag", "number", "sparse"], "seq_no_primary_term": true, "version": true}),
        json!({"query": one, "explain": true, "highlight": {"fields": {"tag": {}}}}),
        json!({"query": one, "aggs": {"sum": {"sum": {"field": "number"}}}}),
    ]
}

#[tokio::test]
async fn ci_the_first_use_of_a_field_reads_a_small_part_of_it() {
    let wide = WideStore::of(100_000).await;
    // Each of the three dictionaries is a third of its file, and a column of numbers has eight
    // bytes for each document.
    let of_dictionary = wide.bytes_of(".term") / 6;
    let of_column = 400_000;
    let disk = TestDisk::install(wide.store.path()).unwrap();
    let searches = point_searches(4_712);
    for body in &searches {
        let shard = wide.primary().await.unwrap();
        let adds_columns = body != &searches[0] && body["query"] == searches[0]["query"];
        if adds_columns {
            search(&shard, &searches[0]).unwrap();
        }
        let limit = if adds_columns {
            of_column
        } else {
            of_dictionary
        };
        disk.take_bytes_read();
        assert!(
            search(&shard, body).unwrap().contains(&word(4_712, "id")),
            "{body}"
        );
        let read = disk.take_bytes_read();
        assert!(
            read < limit,
            "{body} has read {read} bytes, where {limit} is the limit"
        );
        shard.close().await.unwrap();
    }

    let shard = wide.primary().await.unwrap();
    disk.take_bytes_read();
    assert_eq!(shard.one(delete(&word(7, "id"))).await.unwrap().version, 2);
    shard.refresh().await.unwrap();
    assert_eq!(shard.stats().docs, 99_999);
    assert!(disk.take_bytes_read() < of_dictionary, "a write by id");

    // The scrub leaves nothing in the page cache, so a search must not take what it has verified
    // for read.
    shard.scrub(Duration::ZERO, &unthrottled()).await.unwrap();
    disk.take_bytes_read();
    search(
        &shard,
        &json!({"query": searches[0]["query"], "docvalue_fields": ["number"]}),
    )
    .unwrap();
    assert!(disk.take_bytes_read() > 0);
}

#[tokio::test]
async fn ci_no_answer_and_no_write_rests_on_a_block_of_garbage() {
    let wide = WideStore::of(8_000).await;
    let mut searches: Vec<Value> = [10, 4_712, 7_990]
        .into_iter()
        .flat_map(point_searches)
        .collect();
    searches.extend([
        json!({"sort": [{"number": "desc"}]}),
        json!({"sort": [{"time": "desc"}]}),
        json!({"sort": ["tag"]}),
        json!({"sort": ["sparse"]}),
        json!({"query": {"range": {"number": {"gte": i64::MAX / 2}}}, "track_total_hits": true}),
        json!({"query": {"range": {"tag": {"gte": "a", "lt": "b"}}}, "track_total_hits": true}),
        json!({"query": {"fuzzy": {"text": word(3, "text")}}}),
        json!({"query": {"regexp": {"tag": ".*abc"}}}),
        json!({"query": {"exists": {"field": "sparse"}}, "track_total_hits": true}),
        json!({"size": 0, "aggs": {"it": {"terms": {"field": "tag", "order": {"_key": "desc"}}}}}),
        json!({"size": 0, "aggs": {"it": {"stats": {"field": "sparse"}}}}),
        json!({"size": 0, "aggs": {"it": {"histogram": {"field": "time", "interval": 1000}}}}),
    ]);
    let ids: Vec<String> = (0..8_000).step_by(500).map(|n| word(n, "id")).collect();
    let answer = async |shard: &IndexShard, request: usize| match searches.get(request) {
        Some(body) => search(shard, body),
        // A write looks its id up in the same way.
        None => shard
            .get(&ids[request - searches.len()], true, soon())
            .await
            .map(|found| format!("{found:?}")),
    };
    let intact = wide.primary().await.unwrap();
    let mut expected = Vec::new();
    for request in 0..searches.len() + ids.len() {
        expected.push(answer(&intact, request).await.unwrap());
    }
    intact.close().await.unwrap();

    let disk = TestDisk::install(wide.store.path()).unwrap();
    for file in [".term", ".fast"].map(|extension| wide.file(extension)) {
        let checksums = file.with_file_name(format!("crc.{}", file.file_name().unwrap().display()));
        let [good, good_checksums] = [&file, &checksums].map(|path| fs::read(path).unwrap());
        let mut refused = 0;
        let mut answered = 0;
        for (block, bytes) in good.chunks_exact(BLOCK_BYTES).enumerate() {
            let garbage: Vec<u8> = (0..BLOCK_BYTES / 8)
                .flat_map(|at| random(at, "garbage").to_le_bytes())
                .collect();
            File::open(&file)
                .unwrap()
                .write_all_at(&garbage, (block * BLOCK_BYTES) as u64)
                .unwrap();
            let mut open = None;
            for (request, expected) in expected.iter().enumerate() {
                // A store that has met damage has dropped these, and would find it again at once.
                if open.is_none() {
                    fs::write_durably(&checksums, &good_checksums).unwrap();
                    open = IndexShard::open(wide.open_shard()).await.ok();
                    if let Some(shard) = &open {
                        shard
                            .activate_primary(PrimaryTerm(2), &alone())
                            .await
                            .unwrap();
                    }
                }
                let Some(shard) = &open else { break };
                disk.take_bytes_read();
                match answer(shard, request).await {
                    Ok(found) => {
                        assert_eq!(
                            &found,
                            expected,
                            "block {block} of {file:?}: {:?}",
                            searches.get(request)
                        );
                        answered += 1;
                    }
                    Err(error) => {
                        assert!(
                            error.to_string().contains(file.to_str().unwrap()),
                            "{:?}: {error}",
                            searches.get(request)
                        );
                        assert!(
                            names(&open.take().unwrap().close().await.unwrap_err(), &file),
                            "the shard has failed"
                        );
                        assert!(
                            disk.take_bytes_read() < 4 * good.len() as u64,
                            "the damaged block is read again and again"
                        );
                        refused += 1;
                    }
                }
            }
            if let Some(shard) = open {
                shard.close().await.unwrap();
            }
            File::open(&file)
                .unwrap()
                .write_all_at(bytes, (block * BLOCK_BYTES) as u64)
                .unwrap();
        }
        fs::write_durably(&checksums, &good_checksums).unwrap();
        assert!(
            refused > 20 && answered > refused,
            "{file:?}: {refused} refused, {answered} answered"
        );
    }
}

#[tokio::test]
async fn ci_linked_files_are_not_read_and_neither_are_those_of_a_store_after_a_power_cut() {
    // Without the time for which deletes are remembered, the translog is empty after a flush.
    let wide = WideStore {
        store: TestStore::new().with("index.gc_deletes", "0s"),
        documents: 40_000,
    };
    let disk = TestDisk::install(wide.store.path()).unwrap();
    wide.fill().await;
    let limit = [".term", ".fast", ".store", ".idx"]
        .map(|extension| wide.bytes_of(extension))
        .iter()
        .sum::<u64>()
        / 4;
    let at = |name: &str| OpenShard {
        path: wide.store.path().join(name),
        ..wide.open_shard()
    };

    let mut replay = disk.replay();
    replay.advance(replay.len());
    let after_cut = tempfile::tempdir().unwrap();
    replay
        .state(Variant::Synced)
        .write_to(after_cut.path())
        .unwrap();
    let disk_after_cut = TestDisk::install(after_cut.path()).unwrap();
    let survivor = IndexShard::open(OpenShard {
        path: after_cut.path().join("shard"),
        ..wide.open_shard()
    })
    .await
    .unwrap();
    assert!(
        disk_after_cut.take_bytes_read() < limit,
        "after a power cut"
    );

    let shard = wide.primary().await.unwrap();
    disk.take_bytes_read();
    shard.link_store(at("clone")).await.unwrap();
    assert!(disk.take_bytes_read() < limit, "a clone");

    survivor
        .activate_primary(PrimaryTerm(2), &alone())
        .await
        .unwrap();
    survivor
        .all(vec![delete(&word(7, "id")), index("new", "text")])
        .await;
    let pinned = survivor
        .begin_delta(shard.request_delta("lease", "test").await.unwrap())
        .await
        .unwrap();
    let options = DeltaOptions {
        id: 1,
        mapping: wide.open_shard().mapping,
        saved: wide.store.path().join("saved"),
        whole_log: false,
    };
    let prepared = shard
        .prepare_delta(pinned.begin().clone(), &pinned, options)
        .await
        .unwrap();
    let switched = shard
        .switch_generation(&prepared, wide.open_shard())
        .await
        .unwrap();
    let read = disk.take_bytes_read();
    assert!(
        read < 2 * limit,
        "a delta resync, which opens the store twice, has read {read}"
    );
    assert_eq!(
        digest::of_all(&switched.searcher()),
        digest::of_all(&survivor.searcher())
    );
}
