//! Saved contexts.

use crate::NODE;
use crate::cli::{command, run};
use serde_json::json;
use std::os::unix::fs::PermissionsExt as _;
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode};

#[test]
fn a_context_signs_in_and_keeps_its_secret_to_itself() {
    let node = TestNode::start_secured(NODE, "east", &[]);
    let home = tempfile::tempdir().unwrap();
    let tandem = |words: &str| {
        run(command(words)
            .env("XDG_CONFIG_HOME", home.path())
            .env_remove("TANDEM_URL")
            .current_dir(home.path()))
    };
    let reach = format!("--url {} --cacert {}", node.url(), node.ca_file().display());
    std::fs::write(home.path().join("right"), ADMIN_PASSWORD).unwrap();
    std::fs::write(home.path().join("wrong"), "wrong").unwrap();
    tandem(&format!(
        "context set live {reach} --user admin:{ADMIN_PASSWORD}"
    ))
    .ends_with(1)
    .says(&["history of the shell"]);
    tandem(&format!("context set live {reach} --password-file wrong")).ends_with(1);
    tandem("req GET / --context live")
        .ends_with(1)
        .says(&["there is no context [live]"]);

    tandem(&format!("context set live {reach} --password-file right")).ends_with(0);
    std::fs::remove_file(home.path().join("right")).unwrap();
    assert_eq!(
        std::fs::metadata(home.path().join("tandem/contexts.json"))
            .unwrap()
            .permissions()
            .mode()
            & 0o777,
        0o600
    );
    assert_eq!(
        tandem("req GET / --context live").ends_with(0).json()["cluster_name"],
        "east"
    );
    tandem("req GET / --context live --password-file wrong --expect 401").ends_with(0);
    tandem(&format!(
        "req GET / --context live --url {}",
        node.url().replace("https", "http")
    ))
    .ends_with(1)
    .says(&["uses TLS"]);

    let listed = json!([{"name": "live", "current": true, "cluster_name": "east", "url": node.url(), "user": "admin"}]);
    assert_eq!(
        tandem("context use live --json").ends_with(0).json()["contexts"],
        listed
    );
    assert_eq!(
        tandem("req GET /").ends_with(0).json()["cluster_name"],
        "east"
    );
    tandem(&format!("req GET / {reach} --expect 200")).ends_with(0);
    tandem(&format!(
        "req GET / {} --expect 401",
        reach.replace("127.0.0.1", "localhost")
    ))
    .ends_with(0);
    assert_eq!(
        tandem("context unset --json").ends_with(0).json()["contexts"][0]["current"],
        false
    );
    assert_eq!(
        tandem("context delete live --json").ends_with(0).json()["contexts"],
        json!([])
    );
}
