//! Analysis settings that name files below the configuration folder.

use crate::NODE;
use serde_json::{Value, json};
use std::fs;
use tandem_cluster_tests::process::TestNode;
use tempfile::TempDir;

/// Creates a node with these files in its configuration folder, which is `config` in the temporary folder.
fn node_with(files: &[(&str, &[u8])]) -> (TestNode, TempDir) {
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("config");
    fs::create_dir_all(config.join("analysis")).unwrap();
    fs::write(config.join("opensearch.yml"), "").unwrap();
    files.iter().for_each(|(name, bytes)| fs::write(config.join(name), bytes).unwrap());
    let mut node = TestNode::new(NODE, "word-files", "word-files", Vec::new());
    node.set_variable("TANDEM_CONFIG", config.join("opensearch.yml").to_str().unwrap());
    node.restart();
    (node, home)
}

#[test]
fn an_index_reads_its_files_whenever_it_is_opened() {
    let (mut node, home) = node_with(&[
        ("analysis/synonyms.txt", "\u{feff}sofa => couch\r\n\r\n# chair => couch\r\n".as_bytes()),
        ("stop.txt", b"#tag\n  the \n"),
        ("letters.txt", b"# old spelling\nph => f"),
    ]);
    let analysis = json!({
        "char_filter": {"letters": {"type": "mapping", "mappings_path": "letters.txt"}},
        "filter": {
            "same": {"type": "synonym", "synonyms_path": "analysis/synonyms.txt"},
            "common": {"type": "stop", "stopwords_path": home.path().join("config/stop.txt")}
        },
        "analyzer": {"default": {"char_filter": ["letters"], "tokenizer": "whitespace", "filter": ["same", "common"]}}
    });
    node.must(200, "PUT", "/shop", Some(&json!({"settings": {"analysis": analysis}})));
    node.must(201, "PUT", "/shop/_doc/1?refresh=true", Some(&json!({"name": "the sopha #tag"})));
    let count = |node: &TestNode, word: &str| {
        node.must(200, "POST", "/shop/_count", Some(&json!({"query": {"match": {"name": word}}})))["count"].clone()
    };
    assert_eq!(["couch", "#tag", "the", "chair"].map(|word| count(&node, word)), [1, 1, 0, 0].map(Value::from));

    fs::write(home.path().join("config/analysis/synonyms.txt"), "sofa, chair => couch").unwrap();
    node.must(200, "POST", "/shop/_close", None);
    node.must(200, "POST", "/shop/_open", None);
    assert_eq!(count(&node, "chair"), 1);
    node.terminate();
    node.restart();
    assert_eq!(count(&node, "chair"), 1);
}

#[test]
fn a_file_that_cannot_be_used_is_refused_with_the_cause() {
    let (node, home) = node_with(&[("latin1.txt", b"\xe4"), ("utf16.txt", b"a\0\n\0"), ("../outside.txt", b"a")]);
    let outside = home.path().join("outside.txt");
    for (path, cause) in [
        ("missing.txt", "config/missing.txt"),
        ("analysis", "file not readable"),
        ("latin1.txt", "must be UTF-8"),
        ("utf16.txt", "must be UTF-8"),
        ("analysis/../../outside.txt", "not below the configuration folder"),
        (outside.to_str().unwrap(), "not below the configuration folder"),
    ] {
        let settings = json!({"settings": {"analysis.filter.common": {"type": "stop", "stopwords_path": path}}});
        let refusal = node.must(400, "PUT", "/shop", Some(&settings)).to_string();
        assert!(refusal.contains(cause), "{path}: {refusal}");
    }
}
