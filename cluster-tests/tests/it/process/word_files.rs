//! Analysis settings that name files below the configuration folder.

use crate::NODE;
use serde_json::{Value, json};
use std::fs;
use tandem_cluster_tests::process::{TestNode, make_hung_file};
use tempfile::TempDir;

/// Creates a node with these files in its configuration folder, which is `config` in the temporary
/// folder.
fn node_with(files: &[(&str, &[u8])]) -> (TestNode, TempDir) {
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("config");
    fs::create_dir_all(config.join("analysis")).unwrap();
    fs::write(config.join("opensearch.yml"), "").unwrap();
    files
        .iter()
        .for_each(|(name, bytes)| fs::write(config.join(name), bytes).unwrap());
    let mut node = TestNode::new(NODE, "word-files", "word-files", Vec::new());
    node.set_variable(
        "TANDEM_CONFIG",
        config.join("opensearch.yml").to_str().unwrap(),
    );
    node.restart();
    (node, home)
}

#[test]
fn an_index_reads_its_files_whenever_it_is_opened() {
    let (mut node, home) = node_with(&[
        (
            "analysis/synonyms.txt",
            "\u{feff}sofa => couch\r\n\r\n# chair => couch\r\n".as_bytes(),
        ),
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
    node.must(
        200,
        "PUT",
        "/shop",
        Some(&json!({"settings": {"analysis": analysis}})),
    );
    node.must(
        201,
        "PUT",
        "/shop/_doc/1?refresh=true",
        Some(&json!({"name": "the sopha #tag"})),
    );
    let count = |node: &TestNode, word: &str| {
        node.must(
            200,
            "POST",
            "/shop/_count",
            Some(&json!({"query": {"match": {"name": word}}})),
        )["count"]
            .clone()
    };
    assert_eq!(
        ["couch", "#tag", "the", "chair"].map(|word| count(&node, word)),
        [1, 1, 0, 0].map(Value::from)
    );

    fs::write(
        home.path().join("config/analysis/synonyms.txt"),
        "sofa, chair => couch",
    )
    .unwrap();
    node.must(200, "POST", "/shop/_close", None);
    node.must(200, "POST", "/shop/_open", None);
    assert_eq!(count(&node, "chair"), 1);
    node.terminate();
    node.restart();
    assert_eq!(count(&node, "chair"), 1);
}

#[test]
fn a_file_that_cannot_be_used_is_refused_with_the_cause() {
    let (node, home) = node_with(&[
        ("latin1.txt", b"\xe4"),
        ("utf16.txt", b"a\0\n\0"),
        ("../outside.txt", b"a"),
    ]);
    let outside = home.path().join("outside.txt");
    make_hung_file(&home.path().join("config/hung.txt"));
    for filter in [
        json!({"type": "stop", "stopwords_path": "hung.txt"}),
        json!({"type": "hyphenation_decompounder", "word_list": ["a"], "hyphenation_patterns_path": "hung.txt"}),
    ] {
        let refusal = node
            .must(
                503,
                "PUT",
                "/shop",
                Some(&json!({"settings": {"analysis.filter.common": filter}})),
            )
            .to_string();
        assert!(refusal.contains("its mount may hang"), "{refusal}");
    }
    for (path, cause) in [
        ("missing.txt", "config/missing.txt"),
        ("analysis", "file not readable"),
        ("latin1.txt", "must be UTF-8"),
        ("utf16.txt", "must be UTF-8"),
        (
            "analysis/../../outside.txt",
            "not below the configuration folder",
        ),
        (
            outside.to_str().unwrap(),
            "not below the configuration folder",
        ),
    ] {
        let settings = json!({"settings": {"analysis.filter.common": {"type": "stop", "stopwords_path": path}}});
        let refusal = node.must(400, "PUT", "/shop", Some(&settings)).to_string();
        assert!(refusal.contains(cause), "{path}: {refusal}");
    }
}

fn tokens(node: &TestNode, filter: &Value, text: &str) -> String {
    let answer = node.must(
        200,
        "POST",
        "/_analyze",
        Some(&json!({"tokenizer": "whitespace", "filter": [filter], "text": text})),
    );
    let shown =
        |token: &Value| format!("{}:{}", token["position"], token["token"].as_str().unwrap());
    answer["tokens"]
        .as_array()
        .unwrap()
        .iter()
        .map(shown)
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn hunspell_stems_with_the_dictionary_of_a_locale() {
    let (node, home) = node_with(&[]);
    let folder = home.path().join("config/hunspell/en");
    fs::create_dir_all(&folder).unwrap();
    fs::write(
        folder.join("en.aff"),
        "SFX S Y 1\nSFX S 0 s .\nSFX R Y 1\nSFX R 0 er/S .\n",
    )
    .unwrap();
    fs::write(folder.join("en.dic"), "1\nlock/RS\n").unwrap();
    fs::write(folder.join("more.dic"), "2\nlocker/S\nlock/S\n").unwrap();
    for (filter, expected) in [
        (
            json!({"type": "hunspell", "locale": "en"}),
            "0:locker 0:lock 1:keys 2:lock",
        ),
        (
            json!({"type": "hunspell", "lang": "en", "dedup": false}),
            "0:locker 0:lock 1:keys 2:lock 2:lock",
        ),
        (
            json!({"type": "hunspell", "language": "en", "longest_only": true}),
            "0:locker 1:keys 2:lock",
        ),
    ] {
        assert_eq!(
            tokens(&node, &filter, "Lockers keys locks"),
            expected,
            "{filter}"
        );
    }
    for locale in ["de", "../hunspell/en"] {
        node.must(500, "PUT", "/shop", Some(&json!({"settings": {"analysis": {"filter": {"f": {"type": "hunspell", "locale": locale}}}}})));
    }
}

#[test]
fn compounds_are_split_between_syllables() {
    let patterns = b"<hyphenation-info><classes>a b e i r s t z</classes><patterns>1b 1z</patterns></hyphenation-info>";
    let (node, _home) = node_with(&[("de.xml", patterns)]);
    let mut filter = json!({"type": "hyphenation_decompounder", "hyphenation_patterns_path": "de.xml", "word_list": ["arbeit", "beit", "zeit", "eit"]});
    assert_eq!(
        tokens(&node, &filter, "arbeitszeit"),
        "0:arbeitszeit 0:arbeit 0:beit 0:zeit"
    );
    filter["no_sub_matches"] = true.into();
    assert_eq!(
        tokens(&node, &filter, "arbeitszeit"),
        "0:arbeitszeit 0:arbeit 0:zeit"
    );
}

#[test]
fn an_analysis_setting_reads_no_secret_and_its_error_quotes_no_line() {
    let (node, home) = node_with(&[
        ("admin.password", b"marker\n"),
        (
            "unusual-name",
            b"-----BEGIN PRIVATE KEY-----\nmarker\n-----END PRIVATE KEY-----\n",
        ),
        ("notes.txt", b"marker => a => b\n"),
    ]);
    std::os::unix::fs::symlink("admin.password", home.path().join("config/link.txt")).unwrap();
    let refusal = |part: &str, kind: &str, key: &str, file: &str| {
        let request =
            json!({"text": "a", "tokenizer": "standard", part: [{"type": kind, key: file}]});
        node.must(400, "POST", "/_analyze", Some(&request))
            .to_string()
    };

    assert!(
        !refusal("char_filter", "mapping", "mappings_path", "admin.password").contains("marker")
    );
    for file in [
        "opensearch.yml",
        "admin.password",
        "unusual-name",
        "link.txt",
    ] {
        assert!(
            refusal("filter", "stop", "stopwords_path", file).contains("may hold secrets"),
            "{file}"
        );
    }
    for (kind, key) in [
        ("stemmer_override", "rules_path"),
        ("word_delimiter", "type_table_path"),
        ("synonym", "synonyms_path"),
    ] {
        let answer = refusal("filter", kind, key, "notes.txt");
        assert!(!answer.contains("marker"), "{answer}");
    }
}
