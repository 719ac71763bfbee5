//! The first password, OpenSearch's YAML files, and a lost password.

use super::{LIMIT, NODE, api, user, who};
use serde_json::json;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode, eventually};

/// The hash of `old password`.
pub(crate) const BCRYPT_HASH: &str = "$2y$08$abcdefghijklmnopqrstuuIfZ1TaxUypNNYU/OIyI88n87OOBkXrO";
/// The hash of `kibanaserver`.
const DEMO_HASH: &str = "$2a$04$abcdefghijklmnopqrstuuIMYaQo8A9je/WX.f18yQnYIXR8sXzvG";

/// Runs `tandem security`, which must succeed, and returns its standard output.
fn security(node: &TestNode, arguments: &[&str]) -> String {
    let mut command = Command::new(NODE);
    command.arg("security").args(arguments).stdin(Stdio::null());
    command
        .env("TANDEM_URL", node.url())
        .env("TANDEM_CACERT", node.ca_file())
        .env("TANDEM_PASSWORD", ADMIN_PASSWORD);
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[test]
fn a_weak_initial_password_is_refused_and_a_generated_one_stays_out_of_the_log_and_can_be_reset() {
    let mut node = TestNode::new(NODE, "first-password", "first-password-1", Vec::new());
    node.secure();
    node.set_variable("OPENSEARCH_INITIAL_ADMIN_PASSWORD", "Passw0rd123");
    node.spawn();
    eventually(LIMIT, "the password is refused", || {
        node.log().contains("Weak password")
    });
    node.kill();
    assert!(!node.log().contains("Passw0rd123"));

    node.set_variable("OPENSEARCH_INITIAL_ADMIN_PASSWORD", "");
    node.spawn();
    eventually(LIMIT, "the password is made", || {
        node.log().contains("The password of the user admin")
    });
    let file = node.data().join("security/admin-password");
    let password = fs::read_to_string(&file).unwrap().trim().to_owned();
    assert_eq!((mode(&file), mode(&node.data())), (0o600, 0o700));
    node.kill();
    node.spawn();
    let signs_in = |password: &str| {
        node.client_as("admin", password)
            .json("GET", "/", None)
            .is_ok_and(|(status, _)| status == 200)
    };
    eventually(LIMIT, "the password works after a restart", || {
        signs_in(&password)
    });
    assert!(!node.log().contains(&password));

    let other = json!({"password": "marker-Tulip-47", "opendistro_security_roles": ["all_access"]});
    node.client_as("admin", &password)
        .must(201, "PUT", &api("internalusers/other"), Some(&other));
    node.client_as("admin", &password)
        .must(200, "DELETE", &api("internalusers/admin"), None);
    let new = security(
        &node,
        &["reset-password", "--data", node.data().to_str().unwrap()],
    );
    assert!(signs_in(new.trim()) && !signs_in(&password));
}

#[test]
fn files_seed_a_new_cluster_and_are_merged_and_written_out_later() {
    let config = tempfile::tempdir().unwrap();
    let folder = config.path().join("opensearch-security");
    let backup = config.path().join("backup");
    fs::create_dir(&folder).unwrap();
    fs::write(config.path().join("opensearch.yml"), "").unwrap();
    let users = format!(
        "\u{feff}_meta:\r\n  type: internalusers\r\n  config_version: 2\r\nold:\r\n  hash: \"{BCRYPT_HASH}\"\r\n  backend_roles: [readall]\r\n\
         kibanaserver:\r\n  hash: \"{DEMO_HASH}\"\r\nfresh:\r\n  hash: ${{envbc.FRESH_PASSWORD}}\r\n"
    );
    fs::write(folder.join("internal_users.yml"), users).unwrap();
    let mut node = TestNode::new(NODE, "files", "files-1", Vec::new());
    node.secure();
    node.set_variable(
        "TANDEM_CONFIG",
        config.path().join("opensearch.yml").to_str().unwrap(),
    );
    node.set_variable("FRESH_PASSWORD", "from the environment");
    node.restart();
    let credentials = [
        ("old", "old password"),
        ("fresh", "from the environment"),
        ("kibanaserver", "kibanaserver"),
    ];
    assert_eq!(
        credentials.map(|(name, password)| who(&node.client_as(name, password))),
        ["old", "fresh", "401"]
    );
    assert!(node.log().contains("[kibanaserver]: refused"));
    let hash = || {
        node.must(200, "POST", &api("export"), None)["internalusers"]["old"]["hash"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    eventually(LIMIT, "bcrypt becomes argon2id", || {
        hash().starts_with("$argon2id$")
    });
    node.must(200, "DELETE", &api("cache"), None);
    assert_eq!(who(&node.client_as("old", "old password")), "old");

    let backup_text = backup.to_str().unwrap();
    let users_file = backup.join("internal_users.yml");
    security(&node, &["export", backup_text]);
    assert_eq!(mode(&users_file), 0o600);
    assert_eq!(
        security(&node, &["import", "-cd", backup_text]),
        "nothing to change\n"
    );
    node.must(200, "DELETE", &api("internalusers/old"), None);
    node.must(
        201,
        "PUT",
        &api("internalusers/later"),
        Some(&json!({"hash": security(&node, &["hash", "-p", "typed"]).trim()})),
    );
    assert_eq!(
        security(&node, &["import", backup_text, "--dry-run"]),
        "create internalusers old\n"
    );
    assert_eq!(who(&node.client_as("old", "old password")), "401");
    security(
        &node,
        &[
            "import",
            "-f",
            users_file.to_str().unwrap(),
            "-t",
            "internalusers",
        ],
    );
    assert_eq!(
        [
            who(&node.client_as("old", "old password")),
            who(&node.client_as("later", "typed"))
        ],
        ["old", "later"]
    );
}

#[test]
fn security_admin_deletes_what_its_files_lack() {
    let node = TestNode::start_secured(NODE, "replace", &[]);
    let leaver = user(&node, "leaver", &["readall"]);
    let folder = tempfile::tempdir().unwrap();
    let users = format!(
        "_meta:\n  type: internalusers\n  config_version: 2\nold:\n  hash: \"{BCRYPT_HASH}\"\n"
    );
    fs::write(folder.path().join("internal_users.yml"), users).unwrap();

    let url = node.url();
    let (host, port) = url.trim_start_matches("https://").rsplit_once(':').unwrap();
    security(
        &node,
        &[
            "admin",
            "-cd",
            folder.path().to_str().unwrap(),
            "-h",
            host,
            "-p",
            port,
        ],
    );
    assert_eq!(who(&leaver), "401");
    assert_eq!(who(&node.client_as("old", "old password")), "old");
    assert_eq!(who(&node.client()), "admin");
}

#[test]
fn an_enabled_allowlist_is_refused() {
    let node = TestNode::start_secured(NODE, "allowlist", &[]);
    for (status, is_enabled) in [(400, true), (200, false)] {
        let allowlist = json!({"allowlist": {"config": {"enabled": is_enabled, "requests": {"/_cat/nodes": ["GET"]}}}});
        node.must(status, "POST", &api("import"), Some(&allowlist));
    }
}
