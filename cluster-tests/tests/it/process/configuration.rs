//! Configurations that were written for OpenSearch: their syntax, their keys, and the folders of
//! its image.

use crate::NODE;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, copy_folder, eventually};

/// A working directory, with the variables of the commands that run in it.
struct Place {
    folder: tempfile::TempDir,
    variables: Vec<(String, String)>,
}

impl Place {
    fn new(variables: &[(&str, &str)]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().display().to_string();
        Self {
            folder,
            variables: variables
                .iter()
                .map(|(name, value)| ((*name).to_owned(), value.replace("ROOT", &root)))
                .collect(),
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path(name), text).unwrap();
    }

    fn command(&self) -> Command {
        let mut command = Command::new(NODE);
        command
            .current_dir(self.folder.path())
            .env_clear()
            .envs(self.variables.clone());
        command.envs(std::env::vars().filter(|(name, _)| name == "TANDEM_TEST_BINARY"));
        command
    }

    /// Returns the value of each setting, and the warnings.
    fn config(&self) -> (Value, Vec<String>) {
        let output = self.command().args(["config", "--json"]).output().unwrap();
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        let shown: Value = serde_json::from_slice(&output.stdout).unwrap();
        let values = shown["settings"]
            .as_object()
            .unwrap()
            .iter()
            .map(|(key, one)| (key.clone(), one["value"].clone()));
        (
            Value::Object(values.collect()),
            serde_json::from_value(shown["warnings"].clone()).unwrap(),
        )
    }

    /// Returns why a node does not start.
    fn refusal(&self) -> String {
        let log = std::fs::File::create(self.path("log")).unwrap();
        let mut child = self
            .command()
            .args(["-E", "http.port=0", "-E", "transport.port=0"])
            .stderr(log)
            .spawn()
            .unwrap();
        let ended = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            eventually(Duration::from_secs(20), "the node refuses to start", || {
                child.try_wait().unwrap().is_some()
            });
        }));
        child.kill().unwrap();
        assert!(!child.wait().unwrap().success() && ended.is_ok());
        std::fs::read_to_string(self.path("log")).unwrap()
    }
}

/// Puts a data folder at `to` as the releases before feature level 7 left it.
fn earlier_data(to: &Path) {
    let mut node = TestNode::start(NODE, "earlier");
    node.terminate();
    std::fs::remove_file(node.data().join("CREATED")).unwrap();
    copy_folder(&node.data(), to);
}

fn count(warnings: &[String], part: &str) -> usize {
    warnings
        .iter()
        .filter(|warning| warning.contains(part))
        .count()
}

#[test]
fn the_file_is_yaml_with_placeholders() {
    let place = Place::new(&[("ZONE", "west"), ("SEED", "b:9301")]);
    let lines = [
        "\u{feff}cluster.name: &name 007",
        "node: {name: \"${cluster.name}-${RACK:r${NUMBER:1}}\", attr: {zone: '${ZONE}', version: 1.10, twin: *name}}",
        "discovery.seed_hosts: [a,",
        "  \"${SEED}\"]",
        "http.cors.allow-origin: >-",
        "  http://a",
        "transport.port: ${PORT:}",
    ];
    place.write("opensearch.yml", &lines.join("\r\n"));
    let (values, warnings) = place.config();
    for (key, value) in [
        ("cluster.name", json!("007")),
        ("node.name", json!("007-r1")),
        ("node.attr.zone", json!("west")),
        ("node.attr.version", json!("1.10")),
        ("node.attr.twin", json!("007")),
        ("discovery.seed_hosts", json!(["a", "b:9301"])),
        ("http.cors.allow-origin", json!("http://a")),
        ("transport.port", json!("9300")),
    ] {
        assert_eq!(values[key], value, "{key}");
    }
    assert_eq!(warnings, [""; 0]);

    place.write(
        "opensearch.yml",
        "node.name: a: b\nnode.attr.path: \"c:\\dir\"\n",
    );
    let (values, warnings) = place.config();
    assert_eq!(
        (
            &values["node.name"],
            &values["node.attr.path"],
            count(&warnings, "not valid YAML")
        ),
        (&json!("a: b"), &json!("c:\\dir"), 1)
    );
}

#[test]
fn ci_settings_of_opensearch_are_obeyed_or_warned_of_once() {
    let place = Place::new(&[
        ("thread_pool.write.size", "4"),
        ("gateway.recover_after_nodes", "2"),
        ("node.roles", "[data, ml]"),
        ("a.b", "c"),
    ]);
    place.write("opensearch.yml", "node.max_local_storage_nodes: 3\nthread_pool.write.size: 2\nopendistro_security.disabled: false\n");
    let (values, warnings) = place.config();
    assert_eq!(
        (&values["node.roles"], &values["plugins.security.disabled"]),
        (&json!(["data", "ml"]), &json!("false"))
    );
    for part in [
        "[thread_pool.write.size]",
        "[gateway.recover_after_nodes]",
        "[node.max_local_storage_nodes]",
        "[ml]",
        "a.b",
    ] {
        assert_eq!(count(&warnings, part), 1, "{part}: {warnings:?}");
    }
    place.write(
        "opensearch.yml",
        "plugins.security: {disabled: true, ssl.transport.enabled: false}\nindex.store.type: niofs",
    );
    let (_, warnings) = place.config();
    assert_eq!(
        (
            count(&warnings, "ssl.transport.enabled"),
            count(&warnings, "index.store.type")
        ),
        (1, 1),
        "{warnings:?}"
    );
    let node = TestNode::start_with(
        NODE,
        "legacy",
        &["node.ingest=false", "node.remote_cluster_client=false"],
    );
    assert_eq!(
        node.must(200, "GET", "/_cat/nodes?h=node.role&format=json", None),
        json!([{"node.role": "dm"}])
    );
}

#[test]
fn one_message_says_all_that_must_change() {
    let place = Place::new(&[("script.allowed_types", "none"), ("clustr.name", "a")]);
    let lines = [
        "node.roles: [dta]",
        "node.attr.zone: ${ZONE}",
        "http.prot: 1",
        "network.host: 0.0.0.0",
        "plugins.security.disabled: true",
    ];
    place.write("opensearch.yml", &lines.join("\n"));
    let refusal = place.refusal();
    for part in [
        "6 things",
        "did you mean [data]",
        "'ZONE'",
        "opensearch.yml:3",
        "[script.allowed_types]",
        "[clustr.name]",
        "--insecure",
    ] {
        assert!(refusal.contains(part), "{part}: {refusal}");
    }
}

#[test]
fn ci_the_folders_of_the_opensearch_image_are_used_but_never_its_data() {
    let place = Place::new(&[("TANDEM_IMAGE", "ROOT")]);
    assert_eq!(place.config().0["path.data"], json!(place.path("data")));
    place.write("usr/share/opensearch/data/lost+found/file", "");
    let (values, _) = place.config();
    assert_eq!(
        (&values["path.data"], &values["network.host"]),
        (
            &json!(place.path("usr/share/opensearch/data")),
            &json!("0.0.0.0")
        )
    );

    place.write(
        "usr/share/opensearch/config/opensearch.yml",
        "cluster.name: mounted\npath.data: /var/lib/not-mounted",
    );
    let (values, _) = place.config();
    assert_eq!(
        (&values["path.data"], &values["cluster.name"]),
        (
            &json!(place.path("usr/share/opensearch/data")),
            &json!("mounted")
        )
    );

    place.write("usr/share/opensearch/data/nodes/0/node.lock", "");
    assert!(place.refusal().contains("holds the data of OpenSearch"));
    assert_eq!(
        std::fs::read_dir(place.path("usr/share/opensearch/data"))
            .unwrap()
            .count(),
        2,
        "nothing is written there"
    );

    earlier_data(&place.path("data"));
    let (values, warnings) = place.config();
    assert_eq!(
        (&values["path.data"], &values["cluster.name"]),
        (&json!(place.path("data")), &json!("tandem"))
    );
    assert_eq!(
        (
            count(&warnings, "TANDEM_CONFIG"),
            count(&warnings, "is not used")
        ),
        (1, 1),
        "{warnings:?}"
    );
}

#[test]
fn ci_a_container_of_an_earlier_release_keeps_its_data_and_ignores_what_it_ignored() {
    let place = Place::new(&[
        ("TANDEM_IMAGE", "ROOT"),
        ("TANDEM_PATH_DATA", "ROOT/other"),
        ("azure.tenant", "a"),
    ]);
    earlier_data(&place.path("data"));
    let (values, warnings) = place.config();
    assert_eq!(values["path.data"], json!(place.path("data")));
    assert_eq!(count(&warnings, "[azure.tenant]"), 1, "{warnings:?}");
}

#[test]
fn ci_a_file_in_opensearch_path_conf_secures_the_node() {
    let place = Place::new(&[]);
    let lines = [
        "plugins.security.ssl.transport: {pemcert_filepath: esnode.pem, pemkey_filepath: esnode-key.pem, pemtrustedcas_filepath: root-ca.pem}",
        "plugins.security.allow_unsafe_democertificates: true",
    ];
    place.write("opensearch.yml", &lines.join("\n"));
    let mut node = TestNode::new(NODE, "secured", "secured", Vec::new());
    node.set_variable(
        "OPENSEARCH_PATH_CONF",
        place.folder.path().to_str().unwrap(),
    );
    node.spawn();
    eventually(Duration::from_secs(30), "the node serves HTTPS", || {
        node.log().contains("REST     https://")
    });
}

#[test]
fn ci_a_node_of_an_earlier_release_starts_as_it_did() {
    let place = Place::new(&[
        ("OPENSEARCH_PATH_CONF", "ROOT/conf"),
        ("plugin.mandatory", "sql"),
        ("opendistro_security.disabled", "false"),
    ]);
    place.write("conf/opensearch.yml", "plugins.security.disabled: false");
    place.write(
        "opensearch.yml",
        "node.roles: [data, cluster_manager, hot]\nnode.attr.a: ${UNSET}\nnode.attr.b: \"x\\\\y\"",
    );
    earlier_data(&place.path("data"));
    let (values, warnings) = place.config();
    for (key, value) in [
        ("node.name", ""),
        ("plugins.security.disabled", "true"),
        ("node.attr.a", "${UNSET}"),
        ("node.attr.b", "x\\\\y"),
    ] {
        assert_eq!(values[key], value, "{key}");
    }
    for part in [
        "TANDEM_CONFIG",
        "[plugin.mandatory]",
        "[opendistro_security.disabled]",
        "[hot]",
        "'UNSET'",
        "[node.attr.b]",
    ] {
        assert_eq!(count(&warnings, part), 1, "{part}: {warnings:?}");
    }
}
