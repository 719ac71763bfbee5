use super::*;
use crate::ScrollCursor;
use crate::tests::searches::{index_document, open};
use serde_json::{Value, json};
use tandem_mapping::{Mapping, MappingRules};

const DOCUMENTS: usize = 1_400;

/// Two segments of two blocks, whose sequence numbers interleave. All fields have many ties.
fn shard() -> ShardSearcher {
    let mapping = json!({"properties": {"text": {"type": "text"}, "tag": {"type": "keyword"}, "share": {"type": "double"}}});
    open(
        Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
        |schema, writer| {
            for first in 0..2 {
                for id in (first..DOCUMENTS).step_by(2) {
                    let tag = (id % 101 == 0).then(|| format!("t{}", id % 9));
                    let share = (id % 3 > 0).then_some(id % 4);
                    index_document(
                        schema,
                        writer,
                        id,
                        &json!({"text": "a b ".repeat(1 + id % 5), "tag": tag, "share": share}),
                    );
                }
                writer.commit().unwrap();
            }
        },
    )
}

fn top_docs(shard: &ShardSearcher, source: &SearchSource, size: usize) -> Vec<TopDoc> {
    query_phase(
        shard,
        &SearchSource {
            size: Some(size),
            ..source.clone()
        },
        0,
        &Settings::new(),
    )
    .unwrap()
    .top_docs
}

fn bodies() -> impl Iterator<Item = Value> {
    let sorts = [
        json!([]),
        json!("_doc"),
        json!({"_doc": "desc"}),
        json!("tag"),
        json!({"share": "desc"}),
        json!(["_score", "share"]),
        json!({"_script": {"type": "number", "script": "_score"}}),
    ];
    sorts.into_iter().flat_map(|sort| {
        [
            json!({"sort": sort}),
            json!({"sort": sort, "query": {"match": {"text": "a"}}}),
        ]
    })
}

#[test]
fn the_pages_of_a_scroll_add_up_to_one_large_page_despite_ties() {
    let shard = shard();
    for body in bodies() {
        let mut source = SearchSource::parse(&body).unwrap();
        let all = top_docs(&shard, &source, DOCUMENTS);
        let mut scrolled = Vec::new();
        for _ in 0..6 {
            source.scroll = Some(ScrollCursor {
                after: scrolled.last().cloned(),
            });
            scrolled.extend(top_docs(&shard, &source, 300));
        }
        assert_eq!(scrolled.len(), DOCUMENTS, "{body}");
        assert!(
            scrolled
                .iter()
                .map(TopDoc::address)
                .eq(all.iter().map(TopDoc::address)),
            "{body}"
        );
    }
}

#[test]
fn collapsing_keeps_the_first_hit_of_each_group_however_rare_it_is() {
    let shard = shard();
    for mut body in bodies() {
        let all = top_docs(&shard, &SearchSource::parse(&body).unwrap(), DOCUMENTS);
        let mut seen = std::collections::HashSet::new();
        let expected = all
            .iter()
            .map(|top_doc| top_doc.seq_no)
            .filter(|id| seen.insert((id % 101 == 0).then_some(id % 9)));
        body["collapse"] = json!({"field": "tag"});
        let found = top_docs(&shard, &SearchSource::parse(&body).unwrap(), 4);
        assert_eq!(
            found
                .iter()
                .map(|top_doc| top_doc.seq_no)
                .collect::<Vec<_>>(),
            expected.take(4).collect::<Vec<_>>(),
            "{body}"
        );
    }
}
