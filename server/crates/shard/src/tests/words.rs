//! Indexing of text: position increment gaps, completions, shingles and fielddata.

use super::*;
use serde_json::{Value, json};
use tandem_mapping::MappingRules;
use tandem_query::{Query, SearchSource, count, query_phase, suggest};

impl IndexShard {
    async fn write_words(&self, id: &str, source: Value) {
        let kind = WriteKind::Index {
            source: source.to_string().into(),
        };
        let parsed = self.parse(operation(id, kind, Condition::None)).unwrap();
        self.write(vec![parsed], soon())
            .await
            .unwrap()
            .pop()
            .unwrap()
            .unwrap();
    }

    fn found(&self, query: Value) -> u64 {
        count(&self.searcher(), Some(&Query::parse(&query).unwrap()), 0).unwrap()
    }
}

fn mapping() -> Arc<Mapping> {
    let body = json!({"properties": {
        "t": {"type": "text", "fielddata": true}, "near": {"type": "text", "position_increment_gap": 0},
        "c": {"type": "completion"}, "s": {"type": "search_as_you_type"}, "wanted": {"type": "integer"},
    }});
    Arc::new(Mapping::parse(&body, &MappingRules::default()).unwrap())
}

async fn shard(store: &TestStore) -> Arc<IndexShard> {
    let shard = store.primary().await;
    // The fields are added after the index is created.
    shard.write_words("0", json!({})).await;
    shard.set_mapping(mapping());
    shard
        .write_words(
            "1",
            json!({"t": ["one two", "three four"], "near": ["one two", "three four"], "wanted": 2}),
        )
        .await;
    shard.write_words("2", json!({"t": "two", "c": {"input": ["Foo bar", "zed"], "weight": 7}, "s": "quick brown fox", "wanted": 2})).await;
    shard
        .write_words("3", json!({"c": "foo baz", "s": "brown bear"}))
        .await;
    shard.refresh().await.unwrap();
    shard
}

#[tokio::test]
async fn text_values_are_separated_by_the_position_increment_gap() {
    let store = TestStore::new();
    let shard = shard(&store).await;
    let phrase = |field: &str, slop: u32| json!({"match_phrase": {field: {"query": "two three", "slop": slop}}});
    for (field, slop, expected) in [("t", 0, 0), ("t", 99, 0), ("t", 100, 1), ("near", 0, 1)] {
        assert_eq!(shard.found(phrase(field, slop)), expected, "{field} {slop}");
    }
}

#[tokio::test]
async fn documents_are_suggested_by_weight_until_they_are_deleted() {
    let store = TestStore::new();
    let shard = shard(&store).await;
    let source = SearchSource::parse(
        &json!({"suggest": {"r": {"prefix": "FOO b", "completion": {"field": "c"}}}}),
    )
    .unwrap();
    let suggested = |shard: &IndexShard| {
        let lists = suggest(&shard.searcher(), &source, 0, &Settings::new()).unwrap();
        lists[0]
            .completions()
            .iter()
            .map(|found| (found.text.clone(), found.weight))
            .collect::<Vec<_>>()
    };
    assert_eq!(
        suggested(&shard),
        [("Foo bar".to_owned(), 7), ("foo baz".to_owned(), 1)]
    );
    assert!(shard.stats().completion["c"] > 0);
    shard.one(delete("2")).await.unwrap();
    shard.refresh().await.unwrap();
    assert_eq!(suggested(&shard), [("foo baz".to_owned(), 1)]);
}

#[tokio::test]
async fn shingles_are_found_by_prefix() {
    let store = TestStore::new();
    let shard = shard(&store).await;
    for (query, expected) in [
        (json!({"term": {"s._2gram": "quick brown"}}), 1),
        (json!({"term": {"s._index_prefix": "brown b"}}), 1),
        (
            json!({"match_bool_prefix": {"s": {"query": "brown b", "operator": "and"}}}),
            2,
        ),
        (
            json!({"multi_match": {"query": "brown be", "type": "bool_prefix", "fields": ["s._2gram"]}}),
            1,
        ),
        (json!({"match_phrase": {"s": "brown fox"}}), 1),
        (json!({"match_phrase": {"s": "fox brown"}}), 0),
        (
            json!({"terms_set": {"t": {"terms": ["one", "two"], "minimum_should_match_field": "wanted"}}}),
            1,
        ),
        (
            json!({"simple_query_string": {"query": "tw* -four", "fields": ["t"], "default_operator": "and"}}),
            1,
        ),
    ] {
        assert_eq!(shard.found(query.clone()), expected, "{query}");
    }
}

#[tokio::test]
async fn sorting_on_text_loads_fielddata_and_counts_it() {
    let store = TestStore::new();
    let shard = shard(&store).await;
    assert!(shard.stats().field_data.is_empty());
    let source = SearchSource::parse(&json!({"sort": [{"t": "desc"}]})).unwrap();
    let found = query_phase(&shard.searcher(), &source, 0, &Settings::new()).unwrap();
    let sorted: Vec<Value> = found
        .top_docs
        .iter()
        .flat_map(|top_doc| top_doc.sort.iter().map(|value| value.to_json()))
        .collect();
    assert_eq!(
        sorted,
        [json!("two"), json!("two"), json!(null), json!(null)]
    );
    assert!(shard.stats().field_data["t"] > 0);
    shard.flush().await.unwrap();
    let segments = shard.stats().segments;
    shard.close().await.unwrap();
    assert_eq!(stored_segments(&store.open_shard().path).unwrap(), segments);
}
