//! Generated mappings and documents with odd names, values and options. Each is refused with a 4xx,
//! or is found in every copy.

use crate::NODE;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, follow};
use tandem_cluster_tests::random::Random;

const LIMIT: Duration = Duration::from_secs(60);
const SEEDS: u64 = 3;
const FIELDS: usize = 40;
const DOCUMENTS: usize = 120;

/// A name is one or two of these. They are separated by `|`.
const NAME_PARTS: &str = "a|b|-|-a|.|..| |\0|\u{1}|\n|\\|\"|:|#|é|語|😀|0|_|_root|_primary_term|_id|_doc_count|_nested_path|.upper|properties|type";
const TYPES: &str = "keyword text match_only_text search_as_you_type wildcard completion long byte unsigned_long double half_float boolean \
                     date date_nanos ip binary geo_point long_range ip_range flat_object rank_feature rank_features object nested";

fn name(random: &mut Random) -> String {
    let parts: Vec<&str> = NAME_PARTS.split('|').collect();
    (0..=random.below(2))
        .map(|_| *random.pick(&parts))
        .collect()
}

fn definition(random: &mut Random) -> Value {
    let options = [
        json!({"index": false}),
        json!({"doc_values": false}),
        json!({"index": false, "doc_values": false}),
        json!({"store": true}),
        json!({"norms": false}),
        json!({"ignore_malformed": true}),
        json!({"ignore_above": 0}),
        json!({"null_value": "1"}),
        json!({"index_options": "freqs"}),
        json!({"copy_to": name(random)}),
        json!({"fields": {(name(random)): {"type": "keyword"}}}),
    ];
    let types: Vec<&str> = TYPES.split_whitespace().collect();
    let mut definition = if random.percent(50) {
        random.pick(&options).clone()
    } else {
        json!({})
    };
    definition["type"] = json!(random.pick(&types));
    definition
}

fn value(random: &mut Random) -> Value {
    let texts = json!([
        "",
        " ",
        "\0",
        "one two",
        "NaN",
        "1e400",
        "-0",
        "::1",
        "10.0.0.0/0",
        "9999-12-31",
        "AA==",
        "x".repeat(33_000)
    ]);
    let numbers = json!([
        0,
        1,
        -1,
        i64::MIN,
        i64::MAX,
        u64::MAX,
        0.5,
        -0.0,
        1e-320,
        1e308
    ]);
    let others = json!([null, true, [], [[]], [null, 1], [1, "a"], [180, 90], {}, [{}, {}], {"gte": 2, "lte": 1}, {(name(random)): 1}]);
    let kind = random.pick(&[texts, numbers, others]).clone();
    let all: &[Value] = kind.as_array().unwrap();
    random.pick(all).clone()
}

/// Returns whether the request was accepted.
fn is_accepted(node: &TestNode, target: &str, body: &Value) -> bool {
    let (status, answer) = node.client().json("PUT", target, Some(body)).unwrap();
    assert!(
        matches!(status, 200 | 201 | 400..=499),
        "{target} {:.300}: {answer}",
        body.to_string()
    );
    status < 400
}

/// What an index has accepted.
struct Accepted {
    index: String,
    /// The names that were drawn for fields.
    names: Vec<String>,
    ids: BTreeSet<String>,
}

/// Creates an index, lets `follower` follow it, and sends it what the seed draws. Fields and
/// documents take turns.
fn generate(leader: &TestNode, follower: &TestNode, seed: u64) -> Accepted {
    let mut random = Random::scrambled(seed);
    let index = format!("i{seed}");
    let mut names = Vec::new();
    let mut ids = BTreeSet::new();
    leader.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&json!({"settings": {"number_of_shards": 1, "number_of_replicas": 1}})),
    );
    follow(leader, follower, &index, &index);
    for number in 0..DOCUMENTS {
        if number % (DOCUMENTS / FIELDS) == 0 {
            let field = name(&mut random);
            // The others are mapped by their first value.
            if random.percent(70) {
                is_accepted(
                    leader,
                    &format!("/{index}/_mapping"),
                    &json!({"properties": {(field.as_str()): definition(&mut random)}}),
                );
            }
            names.push(field);
        }
        let field: String = random.pick(&names).clone();
        let document = json!({field: value(&mut random)});
        let refresh = number % 20 == 0;
        if is_accepted(
            leader,
            &format!("/{index}/_doc/{number}?refresh={refresh}"),
            &document,
        ) {
            ids.insert(number.to_string());
        }
    }
    assert!(
        (DOCUMENTS / 10..DOCUMENTS).contains(&ids.len()),
        "seed {seed}: {} documents were accepted",
        ids.len()
    );
    // This one brings the last mapping to the follower.
    leader.must(201, "PUT", &format!("/{index}/_doc/last"), Some(&json!({})));
    ids.insert("last".to_owned());
    Accepted { index, names, ids }
}

/// Returns the status of a search, and the ids that it finds.
fn search(node: &TestNode, target: &str, query: &Value) -> (u16, BTreeSet<String>) {
    let body = json!({"query": query, "size": DOCUMENTS + 1, "_source": false});
    let (status, answer) = node
        .client()
        .json("POST", target, Some(&body))
        .unwrap_or_default();
    let hits = answer["hits"]["hits"].as_array().into_iter().flatten();
    (
        status,
        hits.map(|hit| hit["_id"].as_str().unwrap().to_owned())
            .collect(),
    )
}

/// Waits until a copy has every document and has set none aside. Returns what it finds by each
/// name.
fn view(
    node: &TestNode,
    index: &str,
    preference: &str,
    accepted: &Accepted,
) -> Vec<(u16, BTreeSet<String>)> {
    let target = format!("/{index}/_search?preference={preference}");
    eventually(
        LIMIT,
        &format!("{} has every document in {target}", node.name()),
        || {
            node.client()
                .json("POST", &format!("/{index}/_refresh"), None)
                .is_ok()
                && search(node, &target, &json!({"match_all": {}})).1 == accepted.ids
        },
    );
    let stats = node.must(200, "GET", &format!("/{index}/_stats/docs"), None);
    assert_eq!(
        stats["_all"]["total"]["docs"]["tandem"]["set_aside"]
            .as_u64()
            .unwrap_or(0),
        0,
        "{target}"
    );
    let by_name = |name: &String| {
        let found = search(node, &target, &json!({"exists": {"field": name}}));
        assert!(
            matches!(found.0, 200 | 400),
            "{target}: status {} for {name:?}",
            found.0
        );
        found
    };
    accepted.names.iter().map(by_name).collect()
}

#[test]
fn nightly_what_is_accepted_is_found_on_a_replica_and_a_follower_and_after_a_merge_a_restart_and_a_restore()
 {
    let backups = tempfile::tempdir().unwrap();
    let mut cluster = TestCluster::start_with(
        NODE,
        "odd",
        2,
        &[&format!("path.repo={}", backups.path().display())],
    );
    let mut follower = TestNode::start(NODE, "odd-follower");
    let all: Vec<Accepted> = (0..SEEDS)
        .map(|seed| generate(cluster.any(), &follower, seed))
        .collect();
    cluster.wait_for_green();
    let expected: Vec<_> = all
        .iter()
        .map(|accepted| view(cluster.any(), &accepted.index, "_primary", accepted))
        .collect();
    let assert_found = |when: &str, node: &TestNode, prefix: &str, preference: &str| {
        for (accepted, expected) in all.iter().zip(&expected) {
            let found = view(
                node,
                &format!("{prefix}{}", accepted.index),
                preference,
                accepted,
            );
            for (position, name) in accepted.names.iter().enumerate() {
                assert_eq!(
                    found[position],
                    expected[position],
                    "{when}: {name:?} in {} on {}, {preference}",
                    accepted.index,
                    node.name()
                );
            }
        }
    };
    let assert_everywhere = |when: &str, leader: &TestNode, follower: &TestNode| {
        assert_found(when, leader, "", "_primary");
        assert_found(when, leader, "", "_replica");
        assert_found(when, follower, "", "_primary");
    };
    assert_everywhere("at first", cluster.any(), &follower);

    assert_eq!(
        cluster
            .any()
            .must(200, "POST", "/_forcemerge?max_num_segments=1", None)["_shards"]["failed"],
        0
    );
    assert_everywhere("after a merge", cluster.any(), &follower);

    cluster.nodes.iter_mut().for_each(TestNode::kill);
    cluster.nodes.iter_mut().for_each(TestNode::spawn);
    follower.kill();
    follower.restart();
    cluster.wait_for_nodes(2);
    cluster.wait_for_green();
    assert_everywhere("after a restart", cluster.any(), &follower);

    let leader = cluster.any();
    leader.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": "r"}})),
    );
    assert_eq!(
        leader.must(200, "PUT", "/_snapshot/r/s?wait_for_completion=true", None)["snapshot"]["state"],
        "SUCCESS"
    );
    let renamed = json!({"rename_pattern": "(.+)", "rename_replacement": "restored-$1"});
    leader.must(
        200,
        "POST",
        "/_snapshot/r/s/_restore?wait_for_completion=true",
        Some(&renamed),
    );
    assert_found("after a restore", leader, "restored-", "_primary");
}
