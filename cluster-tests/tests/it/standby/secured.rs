//! Users, roles and the administrator of a secured standby.

use super::*;
use crate::lead::regions::Regions;
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::process::set_remote_roles;

const API: &str = "/_plugins/_security/api";
const PASSWORD: &str = "Of-1-long-passphrase!";
const FOLLOWER_ROLE: &str = "cross_cluster_replication_follower_full_access";

fn pair(east: &TestNode, west: &TestNode) {
    let code =
        east.must(200, "POST", &format!("{API}/remote_clusters/_invite"), None)["code"].take();
    west.must(
        200,
        "POST",
        "/_remote/_add",
        Some(&json!({"alias": "east", "seeds": [east.seed()], "code": code})),
    );
    east.must(
        200,
        "POST",
        "/_remote/_add",
        Some(&json!({"alias": "west", "seeds": [west.seed()]})),
    );
}

fn under(follower_role: &str, leader: &str) -> Value {
    let mut body = definition(leader);
    body["use_roles"] = json!({"leader_cluster_role": "cross_cluster_replication_leader_full_access", "follower_cluster_role": follower_role});
    body
}

fn put_user(node: &TestNode, name: &str, role: &str) {
    put(
        node,
        &format!("{API}/internalusers/{name}"),
        &json!({"password": PASSWORD, "opendistro_security_roles": [role]}),
    );
}

fn status(client: &Client, target: &str) -> u16 {
    client
        .send(&Request {
            method: "GET".into(),
            target: target.into(),
            ..Request::default()
        })
        .unwrap()
        .status
}

fn signs_in(node: &TestNode, name: &str) -> bool {
    status(
        &node.client_as(name, PASSWORD),
        "/_plugins/_security/authinfo",
    ) == 200
}

#[test]
fn after_a_secured_failover_the_application_signs_in_and_finds_its_pipeline_block_and_repository() {
    let repositories = tempfile::tempdir().unwrap();
    let [mut east, west] = start(|node| {
        node.secure();
        node.configure([format!("path.repo={}", repositories.path().display())]);
    });
    pair(&east, &west);
    allow(&east, &west);
    put_user(&west, "of-west", "readall");
    put(
        &east,
        "/_search/pipeline/public",
        &json!({"request_processors": [{"filter_query": {"query": {"term": {"public": true}}}}]}),
    );
    put(
        &east,
        "/shop-a",
        &json!({"settings": {"index.search.default_pipeline": "public"}}),
    );
    for (id, public) in [("shown", true), ("secret", false)] {
        put(
            &east,
            &format!("/shop-a/_doc/{id}"),
            &json!({"public": public}),
        );
    }
    west.must(200, "PUT", GROUP, Some(&under(FOLLOWER_ROLE, "east")));
    protected(&east, &west, &["shop-a"]);
    assert!(!signs_in(&west, "of-west"));
    refused(
        &west,
        403,
        &format!("PUT {API}/internalusers/of-west"),
        &json!({"password": PASSWORD}),
        "the standby of [east]",
    );

    put(
        &east,
        &format!("{API}/actiongroups/shopping"),
        &json!({"allowed_actions": ["crud"]}),
    );
    put(
        &east,
        &format!("{API}/roles/shop"),
        &json!({"index_permissions": [{"index_patterns": ["shop-*"], "allowed_actions": ["shopping"]}]}),
    );
    put(
        &east,
        &format!("{API}/rolesmapping/shop"),
        &json!({"users": ["app"]}),
    );
    put(
        &east,
        &format!("{API}/tenants/sales"),
        &json!({"description": "d"}),
    );
    put(
        &east,
        &format!("{API}/internalusers/app"),
        &json!({"password": PASSWORD}),
    );
    let token = json!({"name": "reader", "index_permissions": [{"index_pattern": ["shop-*"], "allowed_actions": ["read"]}]});
    let token = east
        .client()
        .json("POST", &format!("{API}/apitokens"), Some(&token))
        .unwrap()
        .1["token"]
        .take();
    east.client_as("app", PASSWORD).must(
        201,
        "PUT",
        "/_saved_objects/search/mine",
        Some(&json!({})),
    );
    put(
        &east,
        "/_snapshot/backups",
        &json!({"type": "fs", "settings": {"location": "backups"}}),
    );
    put(
        &east,
        "/_snapshot/backups/of-east?wait_for_completion=true",
        &json!({"indices": "shop-a"}),
    );
    put(
        &east,
        "/shop-a/_settings",
        &json!({"index.blocks.write": true}),
    );
    east.kill();
    promote(&west);

    let app = west.client_as("app", PASSWORD);
    assert_eq!(hits(&west, "shop-a", "*"), ["shown"]);
    assert_eq!(
        app.must(200, "GET", "/shop-a/_search", None)["hits"]["total"]["value"],
        1
    );
    app.must(200, "GET", "/_saved_objects/search/mine", None);
    refused(
        &west,
        403,
        "PUT /shop-a/_doc/new",
        &json!({}),
        "index write (api)",
    );
    west.must(200, "GET", "/_snapshot/backups/of-east", None);
    put(
        &west,
        "/_snapshot/backups/of-west?wait_for_completion=true",
        &json!({"indices": "shop-a"}),
    );
    west.must(200, "GET", &format!("{API}/tenants/sales"), None);
    let with_token = west.anonymous().with_header(
        "Authorization",
        &format!("ApiKey {}", token.as_str().unwrap()),
    );
    assert_eq!(status(&with_token, "/shop-a/_search"), 200);

    west.must(200, "DELETE", &format!("{API}/internalusers/app"), None);
    put_user(&west, "successor", "shop");
    east.restart();
    east.must(200, "PUT", GROUP, Some(&under(FOLLOWER_ROLE, "west")));
    protected(&west, &east, &[".tandem-console", "shop-a"]);
    promote(&east);
    assert!(signs_in(&east, "successor") && !signs_in(&east, "app"));
}

#[test]
fn only_an_administrator_makes_a_standby_and_the_leader_cannot_lock_it_or_replication_out() {
    let [east, west] = start(TestNode::secure);
    pair(&east, &west);
    allow(&east, &west);
    put(&east, "/shop-a", &json!({}));
    put_user(&west, "operator", "all_access");
    for (target, body) in [
        (GROUP, under(FOLLOWER_ROLE, "east")),
        (
            "/_cluster/settings",
            json!({"transient": {ALLOWED: ["other"]}}),
        ),
    ] {
        let answer = west
            .client_as("operator", PASSWORD)
            .must(403, "PUT", target, Some(&body));
        assert!(
            answer.to_string().contains("restapi:admin/config/update"),
            "{answer}"
        );
    }
    let actions = [
        "indices:admin/plugins/replication/*",
        "indices:data/write/plugins/replication/changes",
    ];
    let follows = json!({
        "cluster_permissions": ["cluster:admin/plugins/replication/definitions/put"],
        "index_permissions": [{"index_patterns": ["shop-*"], "allowed_actions": actions}],
    });
    put(&west, &format!("{API}/roles/follows"), &follows);
    refused(
        &west,
        400,
        &format!("PUT {GROUP}"),
        &under("follows", "east"),
        "lacks the role [follows]",
    );
    put(&east, &format!("{API}/roles/follows"), &follows);
    west.must(200, "PUT", GROUP, Some(&under("follows", "east")));
    protected(&east, &west, &["shop-a"]);

    // East gives its admin another password and direct roles, and removes all that west's admin and
    // replication might rest on.
    let roles = ["all_access", "security_rest_api_full_access"];
    put_user(&east, "app", "readall");
    put(&east, "/_saved_objects/search/mine", &json!({}));
    put(
        &east,
        &format!("{API}/internalusers/admin"),
        &json!({"password": PASSWORD, "opendistro_security_roles": roles}),
    );
    let admin = east.client_as("admin", PASSWORD);
    admin.must(400, "DELETE", &format!("{API}/internalusers/admin"), None);
    for entry in ["rolesmapping/all_access", "roles/follows"] {
        admin.must(200, "DELETE", &format!("{API}/{entry}"), None);
    }
    admin.must(201, "PUT", "/shop-a/_doc/1", Some(&json!({})));
    assert!(signs_in(&west, "app") && !signs_in(&west, "admin"));
    let only_certificates = json!({"certificates": {"http_authenticator": {"type": "clientcert"}, "authentication_backend": {"type": "noop"}}});
    let patch =
        json!([{"op": "replace", "path": "/config/dynamic/authc", "value": only_certificates}]);
    admin.must(400, "PATCH", &format!("{API}/securityconfig"), Some(&patch));

    // Only somebody who can still sign in afterwards may make that change.
    let addition = json!([{"op": "add", "path": "/config/dynamic/authc/certificates", "value": only_certificates["certificates"]}]);
    admin.must(
        200,
        "PATCH",
        &format!("{API}/securityconfig"),
        Some(&addition),
    );
    for role in ["security_rest_api_access", "security_rest_api_full_access"] {
        admin.must(
            201,
            "PUT",
            &format!("{API}/rolesmapping/{role}"),
            Some(&json!({"users": ["CN=kirk,*"]})),
        );
    }
    let kirk = east
        .anonymous()
        .with_certificate(&east.client_certificate("kirk"));
    kirk.must(200, "PATCH", &format!("{API}/securityconfig"), Some(&patch));
    assert!(!signs_in(&west, "app"));
    west.must(404, "GET", &format!("{API}/rolesmapping/all_access"), None);
    west.must(200, "GET", &format!("{API}/roles/follows"), None);
    promote(&west);
    put(&west, "/shop-a/_doc/2", &json!({}));
}

#[test]
fn ci_a_standby_is_not_ready_without_its_roles_on_the_leader_or_the_trust_of_a_third_cluster() {
    let [mut east, west] = start(TestNode::secure);
    let archive = TestNode::start_secured(NODE, "archive", &[]);
    let add_archive = |node: &TestNode| {
        let invitation = archive.must(
            200,
            "POST",
            &format!("{API}/remote_clusters/_invite"),
            Some(&json!({"roles": ["all_access"]})),
        );
        node.must(
            200,
            "POST",
            "/_remote/_add",
            Some(
                &json!({"alias": "archive", "seeds": [archive.seed()], "code": invitation["code"]}),
            ),
        );
    };
    let readiness_has = |ready: bool, part: &str| {
        eventually(LIMIT, &format!("ready is {ready}, with [{part}]"), || {
            let answer = get(&west, &format!("{GROUP}/_readiness")).1;
            answer["ready"] == ready && answer.to_string().contains(part)
        });
    };
    pair(&east, &west);
    allow(&east, &west);
    add_archive(&east);
    add_archive(&west);
    put(&archive, "/old/_doc/1?refresh=true", &json!({}));
    put(&east, "/shop-a/_doc/1", &json!({}));
    west.must(200, "PUT", GROUP, Some(&under(FOLLOWER_ROLE, "east")));
    readiness_has(true, r#""compared":true"#);

    archive.must(200, "DELETE", &format!("{API}/remote_clusters/west"), None);
    readiness_has(false, r#""trial":"connection""#);
    add_archive(&west);
    readiness_has(true, "");
    set_remote_roles(
        &archive,
        &west,
        &["cross_cluster_replication_leader_full_access"],
    );
    readiness_has(false, r#""trial":"remote_search""#);
    set_remote_roles(&archive, &west, &["all_access"]);
    readiness_has(true, "");

    // The leader's roles are needed to follow it, and not to succeed it.
    set_remote_roles(&east, &west, &[]);
    readiness_has(false, "no permissions");
    east.kill();
    promote(&west);
    put(&west, "/shop-a/_doc/2", &json!({}));
    assert_eq!(
        west.must(200, "GET", "/archive:old/_search", None)["hits"]["total"]["value"],
        1
    );
}

#[test]
fn a_secured_and_an_open_cluster_are_not_standbys_of_each_other() {
    let [east, west] = start(|node| {
        if node.name() == "west" {
            node.secure();
        }
    });
    set(
        &west,
        &json!({"cluster.remote.east.seeds": [east.seed()], "cluster.remote.east.tls.enabled": false}),
    );
    allow(&east, &west);
    refused(
        &west,
        400,
        &format!("PUT {GROUP}"),
        &under(FOLLOWER_ROLE, "east"),
        "both be secured, or both be open",
    );
    set(
        &west,
        &json!({"plugins.security_config.ssl_dual_mode_enabled": true}),
    );
    let connection = json!({"persistent": {"cluster.remote.west.seeds": [west.seed()]}});
    eventually(LIMIT, "the open cluster gets as far as the check", || {
        east.client()
            .json("PUT", "/_cluster/settings", Some(&connection))
            .unwrap();
        let (status, answer) = east
            .client()
            .json("PUT", GROUP, Some(&definition("west")))
            .unwrap();
        assert_ne!(status, 200);
        answer
            .to_string()
            .contains("cluster [west] cannot have a standby group")
    });
}

#[test]
fn ci_a_leader_that_is_replaced_becomes_the_standby_without_a_person() {
    let regions = Regions::start_secured();
    let [east, west] = &regions.sides;
    allow(east, west);
    put(east, "/shop-a", &json!({}));
    put(east, "/_saved_objects/search/mine", &json!({}));
    let mut group = under(FOLLOWER_ROLE, "east");
    group["failover"] = json!({"witnesses": ["w"], "lease": "5m"});
    west.must(200, "PUT", GROUP, Some(&group));
    for (name, leader) in [("of-east", 0), ("of-west", 1), ("of-east-again", 0)] {
        assert_eq!(regions.leader_with_heir(), leader);
        let standby = &regions.sides[1 - leader];
        put_user(&regions.sides[leader], name, "readall");
        assert!(signs_in(standby, name));
        promote(standby);
    }
}

#[test]
fn after_a_failover_dashboards_finds_its_tenants_and_channels() {
    const BOBS: &str = ".kibana_97717_bob";
    let [mut east, west] = start(TestNode::secure);
    pair(&east, &west);
    allow(&east, &west);
    put(
        &west,
        &format!("{API}/tenancy/config"),
        &json!({"multitenancy_enabled": false}),
    );
    for name in ["ann", "bob"] {
        put_user(&east, name, "kibana_user");
    }
    let private = |node: &TestNode, name| {
        node.client_as(name, PASSWORD)
            .with_header("securitytenant", "__user__")
    };
    private(&east, "bob").must(201, "PUT", "/.kibana/_doc/old", Some(&json!({})));
    let mut group = under(FOLLOWER_ROLE, "east");
    group["pattern"] = json!(".kibana*");
    west.must(200, "PUT", GROUP, Some(&group));
    let first = format!("{BOBS}_1");
    let second = format!("{BOBS}_2");
    protected(&east, &west, &[&first]);

    // A migration moves the alias.
    put(&east, &format!("/{second}/_doc/new"), &json!({}));
    let moved = json!([{"remove": {"index": first, "alias": BOBS}}, {"add": {"index": second, "alias": BOBS}}]);
    east.must(200, "POST", "/_aliases", Some(&json!({"actions": moved})));
    let channel = json!({"config_id": "team", "config": {"name": "n", "config_type": "slack", "slack": {"url": "http://127.0.0.1:1/"}}});
    east.must(
        200,
        "POST",
        "/_plugins/_notifications/configs",
        Some(&channel),
    );
    refused(
        &west,
        403,
        "DELETE /_plugins/_notifications/configs/team",
        &Value::Null,
        "the standby of [east]",
    );
    protected(&east, &west, &[&first, &second]);
    east.kill();
    promote(&west);

    private(&west, "bob").must(200, "PUT", "/.kibana/_doc/new", Some(&json!({})));
    assert_eq!(
        status(&private(&west, "ann"), &format!("/{BOBS}/_doc/new")),
        403
    );
    private(&west, "ann").must(201, "PUT", "/.kibana/_doc/new", Some(&json!({})));
    west.must(200, "GET", "/_plugins/_notifications/configs/team", None);
}

#[test]
fn ci_deleted_definitions_are_restored_in_either_cluster_by_whoever_may_create_them() {
    let [mut east, west] = start(TestNode::secure);
    pair(&east, &west);
    allow(&east, &west);
    put_user(&west, "of-west", "readall");
    put(
        &east,
        &format!("{API}/roles/pipelines"),
        &json!({"cluster_permissions": ["cluster:admin/ingest/pipeline/put"]}),
    );
    put_user(&east, "maker", "pipelines");
    put_user(&east, "app", "readall");
    put(&east, "/_ingest/pipeline/stamp", &json!({"processors": []}));
    put(&east, "/shop-a", &json!({}));
    west.must(200, "PUT", GROUP, Some(&under(FOLLOWER_ROLE, "east")));
    protected(&east, &west, &["shop-a"]);
    east.must(200, "DELETE", &format!("{API}/internalusers/app"), None);
    east.must(200, "DELETE", "/_ingest/pipeline/stamp", None);
    assert!(!signs_in(&west, "app"));

    let restore = |node: &TestNode, name: &str| {
        format!(
            "{}/_restore",
            crate::metadata::deleted::deleted_path(node, name)
        )
    };
    let maker = west.client_as("maker", PASSWORD);
    let listed = maker.must(200, "GET", "/_plugins/_replication/_deleted", None)["deleted"].take();
    assert_eq!(
        (listed.as_array().unwrap().len(), &listed[0]["name"]),
        (1, &json!("stamp"))
    );
    maker.must(403, "POST", &restore(&west, "app"), None);
    maker.must(
        403,
        "DELETE",
        &crate::metadata::deleted::deleted_path(&west, "stamp"),
        None,
    );
    maker.must(200, "POST", &restore(&west, "stamp"), None);
    east.must(200, "POST", &restore(&east, "app"), None);
    for side in [&east, &west] {
        assert!(signs_in(side, "app") && get(side, "/_ingest/pipeline/stamp").0 == 200);
    }

    // The leader never had this user, and does not take its standby's word for it.
    refused(
        &west,
        403,
        &format!("POST {}", restore(&west, "of-west")),
        &Value::Null,
        "has no record of user [of-west]",
    );
    east.kill();
    promote(&west);
    let definition = json!({"index.plugins.replication.leader.alone_after": "1s"});
    west.must(
        200,
        "PUT",
        "/shop-a/_settings?accept_data_loss=true",
        Some(&definition),
    );
    west.must(200, "POST", &restore(&west, "of-west"), None);
    assert!(signs_in(&west, "of-west"));
}

#[test]
fn ci_the_test_user_of_a_drill_changes_no_definitions_before_or_after_a_failover() {
    let [mut east, west] = start(TestNode::secure);
    pair(&east, &west);
    allow(&east, &west);
    for (node, other) in [(&east, "west"), (&west, "east")] {
        let leader = json!({"allowed_forwarders": [other], "allowed_request_forwarders": [other]});
        set(node, &json!({"plugins.replication.leader": leader}));
    }
    let roles = [
        "cross_cluster_replication_leader_full_access",
        "cross_cluster_replication_forwarder",
    ];
    set_remote_roles(&east, &west, &roles);
    set_remote_roles(&west, &east, &roles);
    put_user(&east, "tester", "all_access");
    put_user(&east, "shop", "all_access");
    put(&east, "/shop-a", &json!({}));
    let mut group = under(FOLLOWER_ROLE, "east");
    group["forward_writes"] = json!(true);
    group["forward_requests"] = json!(true);
    west.must(200, "PUT", GROUP, Some(&group));
    protected(&east, &west, &["shop-a"]);

    let drill = format!("{GROUP}/_rehearsal");
    west.must(400, "POST", &drill, Some(&json!({"test_users": ["test*"]})));
    let opened = west.must(
        200,
        "POST",
        &drill,
        Some(&json!({"test_users": ["tester"]})),
    );
    assert_eq!(opened["test_users"], json!(["tester"]));
    let put_as = |user: &str, target: &str, body: Value| {
        let client = west.client_as(user, PASSWORD);
        client.json("PUT", target, Some(&body)).unwrap().0
    };
    let put_pipeline = |user: &str| {
        let target = format!("/_ingest/pipeline/of-{user}");
        put_as(user, &target, json!({"processors": []}))
    };
    assert_eq!([put_pipeline("tester"), put_pipeline("shop")], [403, 200]);
    east.must(404, "GET", "/_ingest/pipeline/of-tester", None);

    east.kill();
    promote(&west);
    assert_eq!([put_pipeline("tester"), put_pipeline("shop")], [403, 200]);
    let setting = json!({"persistent": {"search.max_buckets": 7}});
    assert_eq!(put_as("tester", "/_cluster/settings", setting), 403);
    assert_eq!(
        put_as("tester", "/rehearsal-shop-a/_doc/1", json!({"new": 1})),
        201
    );

    west.must(200, "DELETE", &drill, None);
    assert_eq!(put_pipeline("tester"), 200);
}
