//! Analysis that depends on what each node has on its disk: dictionaries, and the files of
//! updateable synonyms.

use crate::NODE;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;
use tandem_cluster_tests::cluster::{Plan, TestCluster};
use tandem_cluster_tests::process::{TestNode, crate_path, eventually, follow};
use tandem_cluster_tests::scenarios::{Outcome, Runner, Server, load_all};

const LIMIT: Duration = Duration::from_secs(30);
const VARIABLE: &str = "TANDEM_DICTIONARIES";

/// All dictionaries. The first run installs them into the target folder.
static DICTIONARIES: LazyLock<PathBuf> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("dictionaries");
    let installed = Command::new(crate_path("../scripts/release/dictionaries.sh"))
        .arg(&folder)
        .output()
        .unwrap();
    assert!(
        installed.status.success(),
        "{}",
        String::from_utf8_lossy(&installed.stderr)
    );
    folder
});

fn node_with(name: &str, variable: &str, path: &Path) -> TestNode {
    let mut node = TestNode::new(NODE, name, name, Vec::new());
    node.set_variable(variable, path.to_str().unwrap());
    node.restart();
    node
}

/// Counts on the copy of the asked node. The request is one that the request cache keeps.
fn found(node: &TestNode, index: &str, word: &str) -> Option<u64> {
    let search = json!({"size": 0, "query": {"match": {"text": word}}});
    let answer = node.must(
        200,
        "POST",
        &format!("/{index}/_search?preference=_only_local"),
        Some(&search),
    );
    answer["hits"]["total"]["value"].as_u64()
}

fn plugins(node: &TestNode) -> String {
    node.must(200, "GET", "/_nodes/_local/plugins", None)
        .to_string()
}

// Downloads the dictionaries.
#[test]
fn ci_the_scenarios_that_need_dictionaries_pass() {
    let node = node_with("dictionaries", VARIABLE, &DICTIONARIES);
    let runner = Runner {
        leader: node.client(),
        server: Server::Tandem,
        follower: None,
    };
    let folder = crate_path("tests/it/languages");
    let mut failures = Vec::new();
    let tally = runner.run_all(
        &load_all(&folder, &folder.join("dictionaries.yaml")).unwrap(),
        |title, outcome| {
            if let Outcome::Failed(why) = outcome {
                failures.push(format!("{title}\n    {why}"));
            }
        },
    );
    assert!(
        failures.is_empty() && tally.passed > 0,
        "{}",
        failures.join("\n")
    );
}

// Downloads the dictionaries.
#[test]
fn nightly_an_index_is_refused_until_every_node_that_may_get_a_copy_has_its_dictionary() {
    let empty = tempfile::tempdir().unwrap();
    let plan = Plan {
        variables: &[(VARIABLE, empty.path().to_str().unwrap())],
        ..Plan::default()
    };
    let mut cluster = TestCluster::start_as(NODE, "lacking", 2, &plan);
    cluster.nodes[0].terminate();
    cluster.nodes[0].set_variable(VARIABLE, DICTIONARIES.to_str().unwrap());
    cluster.nodes[0].restart();
    cluster.wait_for_nodes(2);
    let has = &cluster.nodes[0];
    let lacks = &cluster.nodes[1];
    assert!(
        plugins(has).contains("analysis-kuromoji") && !plugins(lacks).contains("analysis-kuromoji")
    );

    let mapping = json!({"properties": {"text": {"type": "text", "analyzer": "kuromoji"}}});
    let custom = json!({"settings": {"analysis.analyzer.default.tokenizer": "kuromoji_tokenizer"}});
    has.must(200, "PUT", "/books", None);
    for (target, body) in [
        ("/new", &json!({"mappings": mapping})),
        ("/new", &custom),
        ("/books/_mapping", &mapping),
    ] {
        let refusal = has.must(400, "PUT", target, Some(body)).to_string();
        assert!(
            refusal.contains(lacks.name()) && refusal.contains("mecab-ipadic-utf8"),
            "{refusal}"
        );
    }

    std::os::unix::fs::symlink(DICTIONARIES.join("ipadic"), empty.path().join("ipadic")).unwrap();
    has.must(200, "PUT", "/books/_mapping", Some(&mapping));
    cluster.wait_for_green();
    has.must(
        201,
        "PUT",
        "/books/_doc/1?refresh=true",
        Some(&json!({"text": "寿司を食べた"})),
    );
    assert_eq!(
        [
            found(has, "books", "食べる"),
            found(lacks, "books", "食べる")
        ],
        [Some(1); 2]
    );

    let none = tempfile::tempdir().unwrap();
    let follower = node_with("lacking-follower", VARIABLE, none.path());
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.seeds": [has.seed()]}})),
    );
    let start = json!({"leader_alias": "leader", "leader_index": "books"});
    let refusal = follower
        .must(
            400,
            "PUT",
            "/_plugins/_replication/books/_start",
            Some(&start),
        )
        .to_string();
    assert!(
        refusal.contains("the dictionary [ipadic] is not installed"),
        "{refusal}"
    );
}

// Downloads the dictionaries.
#[test]
fn nightly_an_index_that_began_with_jieba_keeps_its_tokens_and_the_cluster_state_says_so() {
    let folder = tempfile::tempdir().unwrap();
    let install = |name: &str| {
        std::os::unix::fs::symlink(DICTIONARIES.join(name), folder.path().join(name)).unwrap()
    };
    install("jieba");
    let mut node = node_with("jieba", VARIABLE, folder.path());
    let fill = |node: &TestNode, index: &str| {
        let mappings = json!({"properties": {"text": {"type": "text", "analyzer": "smartcn"}}});
        node.must(
            200,
            "PUT",
            &format!("/{index}"),
            Some(&json!({"mappings": mappings})),
        );
        node.must(
            201,
            "PUT",
            &format!("/{index}/_doc/1?refresh=true"),
            Some(&json!({"text": "中国工商银行"})),
        );
    };
    fill(&node, "old");
    install("smartcn");
    node.terminate();
    node.restart();
    fill(&node, "new");
    node.must(
        200,
        "GET",
        "/_cluster/health?wait_for_status=yellow&wait_for_no_initializing_shards=true",
        None,
    );
    let counts = ["old", "new"].map(|index| {
        [
            found(&node, index, "中国工商银行"),
            found(&node, index, "银行"),
        ]
    });
    assert_eq!(counts, [[Some(1), Some(0)], [Some(1), Some(1)]]);
    let named = node.must(
        200,
        "GET",
        "/_cluster/state/metadata?filter_path=metadata.indices.*.tandem",
        None,
    );
    assert_eq!(
        named["metadata"]["indices"],
        json!({"old": {"tandem": {"old_tokens": ["smartcn"]}}})
    );
}

#[test]
fn updateable_synonyms_change_on_every_copy_and_on_a_follower_when_they_are_refreshed() {
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("opensearch.yml");
    let synonyms = folder.path().join("same.txt");
    std::fs::write(&config, "").unwrap();
    std::fs::write(&synonyms, "sofa => couch").unwrap();
    let plan = Plan {
        variables: &[("TANDEM_CONFIG", config.to_str().unwrap())],
        ..Plan::default()
    };
    let cluster = TestCluster::start_as(NODE, "updateable", 2, &plan);
    let leader = &cluster.nodes[0];
    let replica = &cluster.nodes[1];
    let follower = &node_with("updateable-follower", "TANDEM_CONFIG", &config);
    let analysis = json!({
        "filter": {"same": {"type": "synonym_graph", "synonyms_path": "same.txt", "updateable": true}},
        "analyzer": {"asking": {"tokenizer": "standard", "filter": ["lowercase", "same"]}},
    });
    let mappings = json!({"properties": {"text": {"type": "text", "analyzer": "standard", "search_analyzer": "asking"}}});
    leader.must(200, "PUT", "/shop", Some(&json!({"settings": {"number_of_shards": 2, "analysis": analysis}, "mappings": mappings})));
    cluster.wait_for_green();
    leader.must(
        201,
        "PUT",
        "/shop/_doc/1?refresh=true",
        Some(&json!({"text": "couch"})),
    );
    follow(leader, follower, "shop", "shop");
    follower.must(
        200,
        "GET",
        "/_cluster/health?wait_for_status=yellow&wait_for_no_initializing_shards=true",
        None,
    );
    eventually(LIMIT, "the follower has the document", || {
        found(follower, "shop", "sofa") == Some(1)
    });
    let settees = || [leader, replica, follower].map(|node| found(node, "shop", "settee").unwrap());
    let shown = || {
        leader.must(
            200,
            "POST",
            "/shop/_analyze",
            Some(&json!({"analyzer": "asking", "text": "settee"})),
        )["tokens"][0]["token"]
            .take()
    };

    std::fs::write(&synonyms, "sofa, settee => couch").unwrap();
    assert_eq!((settees(), shown()), ([0, 0, 0], Value::from("settee")));
    let refreshed = leader.must(
        200,
        "POST",
        "/_plugins/_refresh_search_analyzers/shop",
        None,
    );
    let details = json!([{"index": "shop", "refreshed_analyzers": ["asking"]}]);
    assert_eq!(
        refreshed,
        json!({"_shards": {"total": 4, "successful": 4, "failed": 0}, "successful_refresh_details": details})
    );
    assert_eq!((settees(), shown()), ([1, 1, 0], Value::from("couch")));
    follower.must(
        200,
        "POST",
        "/_opendistro/_refresh_search_analyzers/sh*",
        None,
    );
    assert_eq!(settees(), [1, 1, 1]);

    std::fs::write(&synonyms, "a => b => c").unwrap();
    let failed = leader.must(
        200,
        "POST",
        "/_plugins/_refresh_search_analyzers/shop",
        None,
    );
    assert_eq!(
        (
            &failed["_shards"]["failed"],
            &failed["successful_refresh_details"]
        ),
        (&json!(4), &json!([]))
    );
    assert_eq!(settees(), [1, 1, 1]);
}
