//! The analysis files of a standby.

use super::*;

fn with_synonyms(path: &str) -> Value {
    let analyzer = json!({"default": {"tokenizer": "standard", "filter": ["same"]}});
    json!({"settings": {"analysis": {"filter": {"same": {"type": "synonym", "synonyms_path": path}}, "analyzer": analyzer}}})
}

fn tokens(node: &TestNode, index: &str) -> Value {
    node.must(
        200,
        "POST",
        &format!("/{index}/_analyze"),
        Some(&json!({"text": "tv"})),
    )["tokens"][0]["token"]
        .take()
}

#[test]
fn ci_a_standby_opens_indices_with_the_files_of_its_leader_and_names_a_file_that_is_too_large() {
    let folder = tempfile::tempdir().unwrap();
    let write = |path: &str, text: &str| std::fs::write(folder.path().join(path), text).unwrap();
    let [mut east, mut west] = start(|node| {
        std::fs::create_dir(folder.path().join(node.name())).unwrap();
        let file = format!("{}/tandem.yml", node.name());
        write(&file, "");
        node.set_variable("TANDEM_CONFIG", folder.path().join(file).to_str().unwrap());
    });
    connect(&east, &west);
    allow(&east, &west);
    write("east/same.txt", "tv => television");
    write("west/same.txt", "tv => stale");
    put(&east, "/shop-a", &with_synonyms("same.txt"));
    put(&east, "/shop-a/_doc/1", &json!({"name": "tv"}));
    write("east/large.txt", &"#".repeat((8 << 20) + 1));
    put(&east, "/shop-large", &with_synonyms("large.txt"));
    west.must(200, "PUT", GROUP, Some(&definition("east")));
    eventually(LIMIT, "the status names the file", || {
        get(&west, &format!("{GROUP}/_status")).1["tandem"]["group"]["not_followed"]["shop-large"]
            .to_string()
            .contains("[large.txt]")
    });
    east.must(200, "DELETE", "/shop-large", None);
    protected(&east, &west, &["shop-a"]);
    assert_eq!(hits(&west, "shop-a", "name:television"), ["1"]);

    // This path is inside the leader's folder, and outside of the standby's.
    let outside = "../east/of-template.txt";
    write("east/of-template.txt", "tv => telly");
    put(
        &east,
        "/_index_template/shop",
        &json!({"index_patterns": ["shop-new*"], "template": with_synonyms(outside)}),
    );

    east.kill();
    std::fs::remove_file(folder.path().join("east/of-template.txt")).unwrap();
    promote(&west);
    west.kill();
    west.restart();
    eventually(LIMIT, "the index is open", || {
        get(&west, "/shop-a/_doc/1").0 == 200
    });
    put(&west, "/shop-new", &json!({}));
    assert_eq!(
        [tokens(&west, "shop-a"), tokens(&west, "shop-new")],
        ["television", "telly"]
    );
    assert_eq!(
        std::fs::read_dir(folder.path().join("west"))
            .unwrap()
            .count(),
        2,
        "no copy is written to the folder"
    );

    // A file that is written after the promotion replaces its copy, and travels the other way.
    write("west/same.txt", "tv => screen");
    assert_eq!(tokens(&west, "shop-a"), "screen");
    east.restart();
    east.must(200, "PUT", GROUP, Some(&definition("west")));
    protected(&west, &east, &["shop-a", "shop-new"]);
    assert_eq!(
        [tokens(&east, "shop-a"), tokens(&east, "shop-new")],
        ["screen", "telly"]
    );
}

#[test]
fn ci_a_standby_reloads_updateable_synonyms_when_their_copy_changes() {
    let folder = tempfile::tempdir().unwrap();
    let write = |path: &str, text: &str| std::fs::write(folder.path().join(path), text).unwrap();
    let [east, west] = start(|node| {
        std::fs::create_dir(folder.path().join(node.name())).unwrap();
        let file = format!("{}/tandem.yml", node.name());
        write(&file, "");
        node.set_variable("TANDEM_CONFIG", folder.path().join(file).to_str().unwrap());
    });
    connect(&east, &west);
    allow(&east, &west);
    write("east/same.txt", "tv => television");
    let filter =
        json!({"same": {"type": "synonym", "synonyms_path": "same.txt", "updateable": true}});
    let analyzer = json!({"default_search": {"tokenizer": "standard", "filter": ["same"]}});
    put(
        &east,
        "/shop-a",
        &json!({"settings": {"analysis": {"filter": filter, "analyzer": analyzer}}}),
    );
    put(&east, "/shop-a/_doc/1", &json!({"name": "television"}));
    west.must(200, "PUT", GROUP, Some(&definition("east")));
    protected(&east, &west, &["shop-a"]);
    assert_eq!(hits(&west, "shop-a", "name:tv"), ["1"]);
    assert!(hits(&west, "shop-a", "name:telly").is_empty());

    write("east/same.txt", "tv, telly => television");
    eventually(LIMIT, "the standby has the new synonym", || {
        hits(&west, "shop-a", "name:telly") == ["1"]
    });
}

/// Starts a synchronous standby of the index `shop-a`, whose searches use the stop words in
/// `east/stop.txt` and the updateable synonyms in `east/same.txt`.
fn with_updateable_synonyms(folder: &std::path::Path) -> [TestNode; 2] {
    let write = |path: &str, text: &str| std::fs::write(folder.join(path), text).unwrap();
    let [east, west] = start(|node| {
        std::fs::create_dir(folder.join(node.name())).unwrap();
        let file = format!("{}/tandem.yml", node.name());
        write(&file, "");
        node.set_variable("TANDEM_CONFIG", folder.join(file).to_str().unwrap());
    });
    connect(&east, &west);
    allow(&east, &west);
    write("east/stop.txt", "the");
    write("east/same.txt", "tv => television");
    let filter = json!({
        "dull": {"type": "stop", "stopwords_path": "stop.txt"},
        "same": {"type": "synonym", "synonyms_path": "same.txt", "updateable": true},
    });
    let analyzer = json!({"default_search": {"tokenizer": "standard", "filter": ["dull", "same"]}});
    put(
        &east,
        "/shop-a",
        &json!({"settings": {"analysis": {"filter": filter, "analyzer": analyzer}}}),
    );
    put(&east, "/shop-a/_doc/1", &json!({"name": "television"}));
    west.must(200, "PUT", GROUP, Some(&definition("east")));
    protected(&east, &west, &["shop-a"]);
    [east, west]
}

#[test]
fn ci_a_standby_keeps_its_copy_of_a_file_that_does_not_load_and_names_the_line() {
    let folder = tempfile::tempdir().unwrap();
    let write = |path: &str, text: &[u8]| std::fs::write(folder.path().join(path), text).unwrap();
    let [mut east, mut west] = with_updateable_synonyms(folder.path());
    let status_has = |parts: &[&str]| {
        eventually(LIMIT, &format!("the status has {parts:?}"), || {
            let status = get(&west, &format!("{GROUP}/_readiness")).1.to_string();
            parts.iter().all(|part| status.contains(part))
        });
    };
    // The standby has looked at the files when this is acknowledged.
    let change_metadata = |id: &str| {
        let target = format!("/_ingest/pipeline/{id}");
        put(&east, &target, &json!({"processors": []}));
    };

    write("east/same.txt", b"tv => t\xe9l\xe9");
    status_has(&["[same.txt]", "UTF-8"]);

    // A stop word breaks a rule that has not changed.
    write("east/same.txt", b"tv => television");
    write("east/stop.txt", b"the\ntv");
    change_metadata("first");
    status_has(&["[stop.txt]", "line [2]"]);

    write("east/stop.txt", b"the");
    write(
        "east/same.txt",
        b"# screens\ntv => television\nand, &\na, b\n",
    );
    change_metadata("second");
    status_has(&["[same.txt]", "line [3]"]);

    east.kill();
    west.kill();
    west.restart();
    eventually(LIMIT, "the index is open", || {
        get(&west, "/shop-a/_doc/1").0 == 200
    });
    promote(&west);
    assert_eq!(hits(&west, "shop-a", "name:tv"), ["1"]);
}

#[test]
fn ci_a_synchronous_standby_has_the_synonyms_of_an_acknowledged_refresh() {
    let folder = tempfile::tempdir().unwrap();
    let [mut east, west] = with_updateable_synonyms(folder.path());
    let file = folder.path().join("east/same.txt");
    std::fs::write(file, "tv, telly => television").unwrap();
    let refresh = "/_plugins/_refresh_search_analyzers/shop-a";
    east.must(200, "POST", refresh, None);
    east.kill();

    promote(&west);
    west.must(200, "POST", refresh, None);
    assert_eq!(hits(&west, "shop-a", "name:telly"), ["1"]);
}
