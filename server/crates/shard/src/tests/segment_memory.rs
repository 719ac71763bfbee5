//! What searches keep for segments is in the node's cache: the statistics show it, and clearing
//! frees it.

use super::*;
use serde_json::{Value, json};
use tandem_common::hash::mix64;
use tandem_index::caches::SegmentMemory;
use tandem_mapping::MappingRules;
use tandem_query::{SearchSource, fetch_phase, query_phase};

/// The smallest segment whose filters are cached.
const DOCUMENTS: u64 = 10_000;

async fn shard_with(
    store: &TestStore,
    fields: Value,
    documents: u64,
    source: impl Fn(u64) -> Value,
) -> Arc<IndexShard> {
    let mapping =
        Arc::new(Mapping::parse(&json!({"properties": fields}), &MappingRules::default()).unwrap());
    let shard = IndexShard::create(
        OpenShard {
            mapping,
            ..store.open_shard()
        },
        HistoryId("history".into()),
    )
    .await
    .unwrap();
    shard
        .activate_primary(PrimaryTerm(1), &alone())
        .await
        .unwrap();
    let write = |n: u64| {
        operation(
            &n.to_string(),
            WriteKind::Index {
                source: source(n).to_string().into(),
            },
            Condition::None,
        )
    };
    shard
        .write(
            (0..documents)
                .map(|n| shard.parse(write(n)).unwrap())
                .collect(),
            soon(),
        )
        .await
        .unwrap();
    shard.force_merge(1).await.unwrap();
    shard.refresh().await.unwrap();
    shard
}

fn search(searcher: &ShardSearcher, body: &Value) -> String {
    let source = SearchSource::parse(body).unwrap();
    let mut settings = Settings::new();
    settings.set("index.knn", "true");
    let found = query_phase(searcher, &source, 0, &settings).unwrap();
    let hits = fetch_phase(searcher, &source, &found.top_docs, 0, &settings).unwrap();
    format!(
        "{:?} {}",
        found.total,
        serde_json::to_string(&hits).unwrap()
    )
}

fn cached(shard: &IndexShard) -> SegmentMemory {
    SegmentMemory {
        checksums: 0,
        ..shard.stats().segment_memory
    }
}

fn clear(shard: &IndexShard) {
    shard.searcher().clear_filters();
    shard.searcher().clear_segment_memory();
}

#[tokio::test]
async fn what_searches_keep_is_counted_and_freed_also_for_an_old_searcher() {
    let store = TestStore::new().with("index.refresh_interval", "-1");
    let address = |n: u64| std::net::Ipv6Addr::from_bits(u128::from(mix64(n)) << 64).to_string();
    let shard = shard_with(
        &store,
        json!({"ip": {"type": "ip"}}),
        DOCUMENTS,
        |n| json!({"ip": address(n)}),
    )
    .await;
    shard.one(delete("0")).await.unwrap();
    shard.refresh().await.unwrap();
    let old = shard.searcher();
    let body = json!({"query": {"bool": {"filter": {"term": {"ip": "8000::/2"}}}}, "sort": ["ip"], "track_total_hits": true});

    let answers: BTreeSet<String> = (0..5).map(|_| search(&old, &body)).collect();
    let kept = cached(&shard);
    assert!(
        (DOCUMENTS..8 * DOCUMENTS).contains(&kept.columns),
        "tantivy's reader takes 48 bytes for an address: {kept:?}"
    );
    assert!(
        kept.filters > DOCUMENTS / 8 && kept.others > DOCUMENTS / 8 && kept.stored_blocks > 0,
        "{kept:?}"
    );
    assert!(shard.stats().segment_memory.checksums > 0);

    // Only the old searcher has the segment from here on.
    shard.one(index("another", "text")).await.unwrap();
    shard.force_merge(1).await.unwrap();
    shard.refresh().await.unwrap();
    assert!(cached(&shard).columns >= kept.columns);
    let column = Arc::downgrade(
        &old.views()[0]
            .numbers(old.searcher.segment_reader(0), "ip")
            .unwrap()
            .unwrap(),
    );
    assert!(column.upgrade().is_some());

    clear(&shard);
    assert!(column.upgrade().is_none());
    assert_eq!(cached(&shard), SegmentMemory::default());
    assert_eq!(answers, BTreeSet::from([search(&old, &body)]));
}

#[tokio::test]
async fn a_column_counts_what_it_computes_after_it_was_opened() {
    let store = TestStore::new();
    let source = |n: u64| {
        if n.is_multiple_of(100) {
            json!({"n": n})
        } else {
            json!({})
        }
    };
    let shard = shard_with(&store, json!({"n": {"type": "long"}}), 2_048, source).await;
    let searcher = shard.searcher();
    let column = searcher.views()[0]
        .numbers(searcher.searcher.segment_reader(0), "n")
        .unwrap()
        .unwrap();
    let opened = cached(&shard).columns;

    column.present(0);
    let with_presence = cached(&shard).columns;
    assert_eq!(with_presence, opened + 2_048 / 8);
    column.document_bounds(0);
    assert!(cached(&shard).columns > with_presence);
}

#[tokio::test]
async fn the_norms_of_vectors_are_counted_and_freed() {
    let store = TestStore::new();
    let fields = json!({"v": {"type": "knn_vector", "dimension": 2, "space_type": "cosinesimil"}});
    let shard = shard_with(&store, fields, 300, |n| json!({"v": [1, n]})).await;
    let body = json!({"query": {"knn": {"v": {"vector": [1, 2], "k": 3}}}});

    let answer = search(&shard.searcher(), &body);
    assert!(cached(&shard).others > 300 * 4);
    clear(&shard);
    assert_eq!(cached(&shard), SegmentMemory::default());
    assert_eq!(search(&shard.searcher(), &body), answer);
}

#[tokio::test]
async fn a_narrow_range_of_keywords_does_not_open_their_column() {
    let store = TestStore::new();
    let sku = |n: u64| format!("{:04}", n * 7 % 2_000);
    let shard = shard_with(
        &store,
        json!({"sku": {"type": "keyword"}}),
        2_000,
        |n| json!({"sku": sku(n)}),
    )
    .await;
    let run = |query: Value, total: u64| {
        clear(&shard);
        let source = SearchSource::parse(&json!({"query": query, "size": 0})).unwrap();
        let found = query_phase(&shard.searcher(), &source, 0, &Settings::new()).unwrap();
        assert_eq!(found.total, Some(total), "{query}");
        cached(&shard).columns
    };

    assert_eq!(run(json!({"prefix": {"sku": "012"}}), 10), 0);
    assert_eq!(run(json!({"prefix": {"sku": "3"}}), 0), 0);
    assert_eq!(run(json!({"wildcard": {"sku": "012*5"}}), 1), 0);
    assert_eq!(
        run(json!({"range": {"sku": {"gt": "0120", "lte": "0125"}}}), 5),
        0
    );
    assert_eq!(
        run(json!({"range": {"sku": {"gte": "0120", "lt": "0123"}}}), 3),
        0
    );
    assert_eq!(run(json!({"range": {"sku": {"gt": "1997"}}}), 2), 0);
    assert!(run(json!({"prefix": {"sku": "01"}}), 100) > 0);
}

#[tokio::test]
async fn a_narrow_range_of_versions_goes_by_their_sort_keys() {
    let store = TestStore::new();
    let shard = shard_with(
        &store,
        json!({"v": {"type": "version"}}),
        12,
        |n| json!({"v": format!("1.{n}.0")}),
    )
    .await;
    for (range, total) in [(json!({"gte": "1.9.0"}), 3), (json!({"lt": "1.10.0"}), 10)] {
        let source = SearchSource::parse(&json!({"query": {"range": {"v": range}}})).unwrap();
        assert_eq!(
            query_phase(&shard.searcher(), &source, 0, &Settings::new())
                .unwrap()
                .total,
            Some(total),
            "{range}"
        );
    }
}
