//! A shard in memory for the targets that search. Its fields are named after their types.

use serde_json::{Map, Value, json};
use std::sync::{Arc, LazyLock};
use tandem_common::{IndexUuid, Result, Settings, ShardId, budget};
use tandem_index::schema::ShardSchema;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{Mapping, MappingRules};
use tandem_query::{SearchSource, describe_query, query_phase};

pub(crate) const NOW_MILLIS: i64 = 1_795_500_000_000;

pub(crate) fn documents() -> [Value; 4] {
    [
        json!({"text": "The quick brown föx", "keyword": ["ab", "é", ""], "wildcard": "abc", "long": 1, "byte": 2, "double": 0.5}),
        json!({"text": "a lazy dog", "boolean": true, "date": "2024-01-15", "date_nanos": 17, "ip": "10.0.0.1", "unsigned_long": 3}),
        json!({"half_float": 1.5, "flat_object": {"a": {"b": 1}}, "long_range": {"gt": 1, "lt": 5}, "date_range": {"lte": "2024"}}),
        json!({
            "geo_point": [1, 2], "geo_shape": ["POLYGON ((0 0, 9 0, 9 9, 0 9, 0 0), (1 1, 2 1, 2 2, 1 1))", "LINESTRING (170 1, -170 3)"],
            "xy_point": [1, 2], "xy_shape": ["BBOX (0, 9, 9, 0)", "POINT (20 20)"], "ip_range": "10.0.0.0/8",
        }),
    ]
}

pub(crate) static MAPPING: LazyLock<Arc<Mapping>> = LazyLock::new(|| {
    let documents = documents();
    let names = documents
        .iter()
        .filter_map(Value::as_object)
        .flat_map(Map::keys);
    let properties: Map<String, Value> = names
        .map(|name| (name.clone(), json!({"type": name})))
        .collect();
    let mapping = budget::unstoppable(|| {
        Mapping::parse(&json!({"properties": properties}), &MappingRules::default())
    });
    Arc::new(mapping.expect("the mapping is valid"))
});

static SHARD: LazyLock<ShardSearcher> = LazyLock::new(|| {
    budget::unstoppable(|| {
        let shard = ShardId {
            index: "fuzz".to_owned(),
            index_uuid: IndexUuid("uuid".into()),
            shard: 0,
        };
        let schema = Arc::new(ShardSchema::derive(Arc::clone(&MAPPING), None));
        let sources = documents().map(|document| bytes::Bytes::from(document.to_string()));
        ShardSearcher::in_memory(shard, schema, Arc::default(), &sources)
            .expect("the documents are valid")
    })
});

/// Runs a query, and describes it as `_validate` does.
pub(crate) fn search(query: &Value) -> Result<String> {
    let source = SearchSource::parse(&json!({"query": query}))?;
    let settings = Settings::new();
    query_phase(&SHARD, &source, NOW_MILLIS, &settings)?;
    describe_query(&SHARD, &source, NOW_MILLIS, &settings)
}
