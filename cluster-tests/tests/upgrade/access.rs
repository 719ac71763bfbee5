//! Users, API tokens, an OpenID domain and a snapshot policy work throughout a rolling upgrade, and
//! a standby of the earlier release goes on.

#[path = "../it/sign_in/provider.rs"]
#[allow(
    dead_code,
    reason = "only the other tests count fetches or take the provider down"
)]
mod provider;

use crate::{CURRENT, LIMIT, previous, switch};
use provider::{Key, Provider};
use serde_json::{Value, json};
use std::process::Command;
use tandem_cluster_tests::client::{Client, json_request};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode, eventually, eventually_seen};

const API: &str = "/_plugins/_security/api";
const PASSWORD: &str = "seven quiet Herons, 41";
const ARCHIVE_KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const STRANGER: &str = "https://stranger.example";

/// The credentials that must work at every step.
struct Callers {
    /// A token whose creator was deleted before the upgrade.
    api_token: String,
    key: Key,
    provider: Provider,
}

fn create_user(node: &TestNode, name: &str, role: &str) -> Client {
    let user = json!({"password": PASSWORD, "opendistro_security_roles": [role]});
    node.must(
        201,
        "PUT",
        &format!("{API}/internalusers/{name}"),
        Some(&user),
    );
    node.client_as(name, PASSWORD)
}

fn read_status(client: &Client, index: &str) -> u16 {
    client
        .send(&json_request("GET", &format!("/{index}/_doc/1"), None))
        .unwrap()
        .status
}

fn doctor(node: &TestNode) -> String {
    let mut command = Command::new(CURRENT);
    command
        .args(["doctor", "--url", &node.url()])
        .env("TANDEM_CACERT", node.ca_file())
        .env("TANDEM_PASSWORD", ADMIN_PASSWORD);
    String::from_utf8(command.output().unwrap().stdout).unwrap()
}

impl Callers {
    fn create(node: &TestNode) -> Self {
        create_user(node, "ann", "readall");
        let token = json!({"name": "shipper", "index_permissions": [{"index_pattern": ["orders"], "allowed_actions": ["read"]}]});
        let created = create_user(node, "leaver", "all_access").must(
            200,
            "POST",
            &format!("{API}/apitokens"),
            Some(&token),
        );
        node.must(200, "DELETE", &format!("{API}/internalusers/leaver"), None);

        // The domain names neither an issuer nor an audience.
        let key = Key::new("first");
        let provider = Provider::start(&key);
        let config = json!({"openid_connect_url": provider.discovery_url(), "roles_key": "groups"});
        let authenticator = json!({"type": "openid", "challenge": false, "config": config});
        let domain = json!({"http_authenticator": authenticator, "authentication_backend": {"type": "noop"}});
        let patch = json!([{"op": "add", "path": "/config/dynamic/authc/sso", "value": domain}]);
        node.must(200, "PATCH", &format!("{API}/securityconfig"), Some(&patch));
        Self {
            api_token: created["token"].as_str().unwrap().to_owned(),
            key,
            provider,
        }
    }

    fn with_issuer(&self, node: &TestNode, issuer: &str) -> Client {
        let token = self
            .key
            .token(&json!({"sub": "bob", "iss": issuer, "aud": "search", "groups": ["readall"]}));
        node.anonymous()
            .with_header("authorization", &format!("Bearer {token}"))
    }

    fn assert_all_read(&self, node: &TestNode) {
        let shipper = node
            .anonymous()
            .with_header("authorization", &format!("ApiKey {}", self.api_token));
        for client in [
            node.client_as("ann", PASSWORD),
            shipper,
            self.with_issuer(node, &self.provider.url),
        ] {
            client.must(200, "GET", "/orders/_doc/1", None);
        }
    }
}

fn snapshots(node: &TestNode) -> Vec<Value> {
    node.must(200, "GET", "/_snapshot/r/_all", None)["snapshots"]
        .as_array()
        .unwrap()
        .clone()
}

/// Waits until the policy has begun and finished another snapshot, and returns it.
fn next_snapshot(node: &TestNode) -> Value {
    let before: Vec<Value> = snapshots(node)
        .iter()
        .map(|snapshot| snapshot["uuid"].clone())
        .collect();
    let mut next = None;
    eventually(LIMIT, "the policy takes a snapshot", || {
        next = snapshots(node).into_iter().find(|snapshot| {
            snapshot["state"] != "IN_PROGRESS" && !before.contains(&snapshot["uuid"])
        });
        next.is_some()
    });
    let next = next.unwrap();
    assert_eq!(next["state"], "SUCCESS", "{next}");
    next
}

fn assert_restores(node: &TestNode, snapshot: &Value, target: &str) {
    let restore = format!(
        "/_snapshot/r/{}/_restore?wait_for_completion=true",
        snapshot["snapshot"].as_str().unwrap()
    );
    node.must(
        200,
        "POST",
        &restore,
        Some(&json!({"indices": "orders", "rename_pattern": ".+", "rename_replacement": target})),
    );
    node.must(200, "GET", &format!("/{target}/_doc/1"), None);
}

#[test]
fn users_tokens_an_openid_domain_and_a_snapshot_policy_work_throughout_an_upgrade() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = TestCluster::start_secured(
        &previous(),
        "access",
        3,
        &[&format!("path.repo={}", folder.path().display())],
    );
    let node = cluster.any();
    node.must(201, "PUT", "/orders/_doc/1", Some(&json!({"n": 1})));
    let callers = Callers::create(node);
    node.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": "r"}})),
    );
    node.must(
        200,
        "PUT",
        "/_plugins/_archive",
        Some(&json!({"repository": "r", "key": ARCHIVE_KEY, "encrypt": true, "check_every": "-1"})),
    );
    let schedule = json!({"schedule": {"interval": {"period": 1, "unit": "Seconds"}}});
    let policy =
        json!({"creation": schedule, "snapshot_config": {"repository": "r", "indices": "orders"}});
    node.must(201, "POST", "/_plugins/_sm/policies/often", Some(&policy));
    cluster.wait_for_green();
    let mut plain = next_snapshot(cluster.any());

    for upgraded in 0..2 {
        switch(&mut cluster.nodes[upgraded], CURRENT);
        cluster.wait_for_nodes(3);
        cluster.wait_for_green();
        for node in &cluster.nodes {
            callers.assert_all_read(node);
            callers
                .with_issuer(node, STRANGER)
                .must(200, "GET", "/orders/_doc/1", None);
        }
        plain = next_snapshot(&cluster.nodes[upgraded]);
        assert_restores(
            &cluster.nodes[2],
            &plain,
            &format!("by-the-earlier-{upgraded}"),
        );
    }
    assert!(doctor(&cluster.nodes[0]).contains(STRANGER));
    create_user(&cluster.nodes[0], "temporary", "readall");
    cluster.nodes[0].must(
        200,
        "DELETE",
        &format!("{API}/internalusers/temporary"),
        None,
    );
    cluster.nodes[2].must(404, "GET", &format!("{API}/internalusers/temporary"), None);

    switch(&mut cluster.nodes[2], CURRENT);
    cluster.wait_for_green();
    for node in &cluster.nodes {
        let stranger = callers.with_issuer(node, STRANGER);
        eventually(LIMIT, "the other issuer is refused", || {
            read_status(&stranger, "orders") == 401
        });
        callers.assert_all_read(node);
    }
    let encrypted = next_snapshot(cluster.any());
    assert!(encrypted["tandem"]["key_id"].is_string(), "{encrypted}");
    assert_restores(cluster.any(), &encrypted, "from-encrypted");
    assert_restores(cluster.any(), &plain, "from-plain");
}

#[test]
fn a_standby_of_the_earlier_release_admits_no_former_user_and_takes_a_copy_without_rules() {
    let leader = TestNode::start_secured(CURRENT, "east", &[]);
    let mut standby = TestNode::start_secured(previous(), "west", &[]);
    leader.must(
        200,
        "PUT",
        "/orders",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    leader.must(201, "PUT", "/orders/_doc/1", Some(&json!({})));
    for name in ["deleted", "disabled"] {
        create_user(&leader, name, "readall");
    }
    let folder = tempfile::tempdir().unwrap();
    let mut protect = Command::new(CURRENT);
    protect
        .args(["protect", &leader.url(), &standby.url(), "--async"])
        .current_dir(folder.path());
    for (role, node) in [("leader", &leader), ("standby", &standby)] {
        protect
            .arg(format!("--{role}-cacert"))
            .arg(node.ca_file())
            .arg(format!("--{role}-user=admin:{ADMIN_PASSWORD}"));
    }
    let ran = protect.output().unwrap();
    assert!(ran.status.success(), "{ran:?}");
    let status_of =
        |name: &str, index: &str| read_status(&standby.client_as(name, PASSWORD), index);
    eventually(LIMIT, "the standby has the users", || {
        status_of("disabled", "orders") == 200
    });

    leader.must(200, "DELETE", &format!("{API}/internalusers/deleted"), None);
    leader.must(200, "PUT", "/orders/_block/write", None);
    leader.must(200, "POST", "/orders/_clone/copy", None);
    eventually(LIMIT, "the standby has the copy", || {
        status_of("disabled", "copy") == 200
    });
    eventually(LIMIT, "the deleted user is refused", || {
        status_of("deleted", "orders") == 401
    });
    let readiness = || {
        standby.must(
            200,
            "GET",
            "/_plugins/_replication/_group/standby/_readiness",
            None,
        )
    };
    eventually_seen(LIMIT, "the standby is ready", readiness, |answer| {
        answer["ready"] == true
    });

    // A new index gets no tokens that the standby does not know.
    let analysis = json!({
        "filter": {"short": {"type": "synonym", "synonyms": ["tv, television"]}},
        "analyzer": {"default": {"char_filter": ["html_strip"], "tokenizer": "standard", "filter": ["short"]}},
    });
    leader.must(
        200,
        "PUT",
        "/synonyms",
        Some(&json!({"settings": {"number_of_replicas": 0, "analysis": analysis}})),
    );
    leader.must(201, "PUT", "/synonyms/_doc/1", Some(&json!({})));
    eventually(LIMIT, "the standby has the index with synonyms", || {
        status_of("disabled", "synonyms") == 200
    });

    // A copy under a rule would stop the whole group there.
    leader.must(
        200,
        "PUT",
        "/staff",
        Some(&json!({"settings": {"number_of_replicas": 0, "blocks.write": true}})),
    );
    let hidden =
        json!({"index_patterns": ["staff"], "allowed_actions": ["read"], "fls": ["~salary"]});
    leader.must(
        201,
        "PUT",
        &format!("{API}/roles/intern"),
        Some(&json!({"index_permissions": [hidden]})),
    );
    let refusal = leader.must(400, "POST", "/staff/_clone/staff-copy", None);
    assert!(
        refusal.to_string().contains("Upgrade that cluster first"),
        "{refusal}"
    );

    let disable = json!([{"op": "add", "path": "/attributes/enabled", "value": "false"}]);
    leader.must(
        200,
        "PATCH",
        &format!("{API}/internalusers/disabled"),
        Some(&disable),
    );
    eventually(LIMIT, "the disabled user is refused", || {
        status_of("disabled", "orders") == 401
    });

    switch(&mut standby, CURRENT);
    let has_user = || {
        standby
            .client()
            .json("GET", &format!("{API}/internalusers/disabled"), None)
            .unwrap()
            .0
            == 200
    };
    eventually(
        LIMIT,
        "the upgraded standby has the disabled user",
        has_user,
    );
    assert!(
        standby
            .must(200, "GET", "/copy/_settings", None)
            .to_string()
            .contains("rules_of")
    );
    leader.must(200, "POST", "/staff/_clone/staff-copy", None);
}
