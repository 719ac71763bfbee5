//! Indices that need more than their mapping: custom analyzers, raised limits and analysis files.

use super::*;
use crate::NODE;
use crate::groups::{clusters, create, definition, has, status_when, syncing, write};
use std::ops::Range;
use tandem_cluster_tests::process::{assert_same, follow, replication_status};
use tandem_cluster_tests::varied::Varied;
use tempfile::TempDir;

const SYNONYMS: &str = "synonyms.txt";

fn load(node: &TestNode, index: &str, varied: &Varied, numbers: Range<usize>) {
    for document in numbers.map(|number| varied.document(number)) {
        node.must(201, "PUT", &document.target(index), Some(&document.source));
    }
}

/// Returns how many documents the custom analyzer finds.
fn found(node: &TestNode, index: &str) -> Option<u64> {
    count(node, index)?;
    get(node, &format!("/{index}/_count?q=v_text:quick"))["count"].as_u64()
}

/// Follows an index in west, promotes it there, and follows it in east again.
fn fail_over_and_back(east: &TestNode, west: &TestNode, index: &str, varied: &Varied) {
    put(east, &format!("/{index}"), &varied.definition(2));
    load(east, index, varied, 0..4);
    follow(east, west, index, index);
    becomes(Some(4), || found(west, index));
    becomes("SYNCING", || {
        replication_status(west, index)["status"].clone()
    });
    west.must(
        200,
        "POST",
        &format!("{CCR}/_promote"),
        Some(&json!({"indices": [index]})),
    );
    load(west, index, varied, 4..6);
    load(east, index, varied, 6..7);
    follow(west, east, index, index);
    becomes(Some(6), || found(east, index));
    becomes(true, || {
        get(east, &format!("{CCR}/{index}/_verify"))["equal"].clone()
    });
    assert_eq!(
        get(east, &format!("/{index}/_mapping")),
        get(west, &format!("/{index}/_mapping"))
    );
}

#[test]
fn ci_an_index_with_a_custom_analyzer_fails_back() {
    let [east, west] = clusters(["east", "west"]);
    for seed in 0..4 {
        fail_over_and_back(&east, &west, &format!("drawn-{seed}"), &Varied::new(seed));
    }
}

#[test]
fn ci_an_index_with_every_field_type_and_raised_limits_fails_back() {
    let [east, west] = clusters(["east", "west"]);
    fail_over_and_back(&east, &west, "full", &Varied::full(1));
}

#[test]
fn ci_every_definition_that_can_be_drawn_takes_its_documents() {
    let node = TestNode::start(NODE, "drawn");
    for number in 0..4 {
        let index = format!("full-{number}");
        let varied = Varied::full(number);
        put(&node, &format!("/{index}"), &varied.definition(1));
        load(&node, &index, &varied, 0..2);
        assert_eq!(found(&node, &index), Some(2));
    }
}

#[test]
fn ci_the_old_leader_of_a_group_with_a_custom_analyzer_becomes_an_heir_again() {
    let varied = Varied::named("shop-products");
    let mut regions = protected(|east, _| drop(put(east, "/shop-products", &varied.definition(1))));
    load(&regions.sides[EAST], "shop-products", &varied, 0..4);
    lose(&mut regions, EAST);
    load(&regions.sides[WEST], "shop-products", &varied, 4..6);
    rejoin(&mut regions, EAST);
    switch_to(&regions, EAST);
    let [east, west] = &regions.sides;
    assert_eq!(found(east, "shop-products"), Some(6));
    assert_same(
        &east.documents("shop-products"),
        &west.documents("shop-products"),
    );
    assert!(
        retired_names(east).is_empty(),
        "it was copied again, not resynced"
    );
}

/// Starts a cluster with a configuration folder of its own.
fn with_folder(name: &str) -> (TestNode, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("opensearch.yml");
    std::fs::write(&file, "").unwrap();
    let mut node = TestNode::new(NODE, name, name, Vec::new());
    node.set_variable("TANDEM_CONFIG", file.to_str().unwrap());
    node.restart();
    (node, folder)
}

fn give_synonyms(folder: &TempDir) {
    std::fs::write(folder.path().join(SYNONYMS), "sofa => couch").unwrap();
}

/// Lets the closed index `shop-1` use the synonyms file, and opens it.
fn open_with_synonyms(east: &TestNode) {
    let analysis = json!({
        "filter": {"same": {"type": "synonym", "synonyms_path": SYNONYMS}},
        "analyzer": {"furniture": {"tokenizer": "standard", "filter": ["same"]}},
    });
    put(east, "/shop-1/_settings", &json!({"analysis": analysis}));
    east.must(200, "POST", "/shop-1/_open", None);
    write(east, "shop-1", "after");
}

#[test]
fn ci_a_follower_that_lacks_a_synonyms_file_stays_paused_and_names_it() {
    let [(east, east_folder), (west, west_folder)] = ["east", "west"].map(with_folder);
    give_synonyms(&east_folder);
    create(&east, "shop-1");
    write(&east, "shop-1", "before");
    follow(&east, &west, "shop-1", "shop-1");
    becomes("SYNCING", || {
        replication_status(&west, "shop-1")["status"].clone()
    });
    east.must(200, "POST", "/shop-1/_close", None);
    becomes("PAUSED", || {
        replication_status(&west, "shop-1")["status"].clone()
    });
    open_with_synonyms(&east);

    let resume = format!("{CCR}/shop-1/_resume");
    let start = json!({"leader_alias": "leader", "leader_index": "shop-1"});
    for (method, target, body) in [
        ("POST", resume.clone(), json!({})),
        ("PUT", format!("{CCR}/second/_start"), start),
    ] {
        let error = west.must(404, method, &target, Some(&body))["error"].take();
        assert_eq!(error["type"], "resource_not_found_exception");
        assert!(
            error["reason"].as_str().unwrap().contains(&format!(
                "index.analysis.filter.same.synonyms_path: {SYNONYMS}"
            )),
            "{error}"
        );
    }
    assert_eq!(replication_status(&west, "shop-1")["status"], "PAUSED");
    assert!(get(&west, "/_cluster/health")["status"] == "green" && has(&west, "shop-1", "before"));

    give_synonyms(&west_folder);
    west.must(200, "POST", &resume, Some(&json!({})));
    becomes(true, || has(&west, "shop-1", "after"));
}

#[test]
fn ci_a_group_that_lacks_a_synonyms_file_names_it_and_goes_on_once_it_is_there() {
    let [(east, east_folder), (west, west_folder)] = ["east", "west"].map(with_folder);
    give_synonyms(&east_folder);
    create(&east, "shop-1");
    put(&west, GROUP, &definition(&east, &west));
    syncing(&west, 1);
    east.must(200, "POST", "/shop-1/_close", None);
    open_with_synonyms(&east);
    status_when(&west, "the status names the file", |status| {
        status["status"] == "DEGRADED" && status.to_string().contains(SYNONYMS)
    });
    assert_ne!(get(&west, "/_cluster/health")["status"], "red");

    give_synonyms(&west_folder);
    west.must(200, "POST", &format!("{GROUP}/_resume"), Some(&json!({})));
    becomes(true, || has(&west, "shop-1", "after"));
}
