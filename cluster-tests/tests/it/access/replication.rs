//! Replication between two secured clusters. Covers the security tests of OpenSearch's replication
//! plugin, plus the roles of the remote cluster's connection.

use super::{LIMIT, put, refused, user};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{
    TestNode, eventually, level, pair, replication_status, set_remote_roles,
};

const CCR: &str = "/_plugins/_replication";
const VALIDATE: &str = "indices:admin/plugins/replication/index/setup/validate";
const READ_CHANGES: &str = "indices:data/read/plugins/replication/changes";
const FILE_CHUNK: &str = "indices:data/read/plugins/replication/file_chunk";
const WRITE_CHANGES: &str = "indices:data/write/plugins/replication/changes";
const RESTRICTED: &str =
    "Cross Cluster Replication is not supported when FLS or DLS or Fieldmasking is activated";
const NO_PERMISSIONS: &str = "no permissions for [";

fn follower_role(pattern: &str, changes: &str) -> Value {
    json!({
        "cluster_permissions": ["cluster:admin/plugins/replication/autofollow/update", "cluster:admin/plugins/replication/bulk/*"],
        "index_permissions": [{"index_patterns": [pattern], "allowed_actions": ["indices:admin/plugins/replication/index/*", changes]}],
    })
}

fn leader_role(pattern: &str, actions: &[&str]) -> Value {
    json!({"index_permissions": [{"index_patterns": [pattern], "allowed_actions": actions}]})
}

fn start(leader_role: &str, follower_role: &str) -> Value {
    let roles = json!({"leader_cluster_role": leader_role, "follower_cluster_role": follower_role});
    json!({"leader_alias": "leader", "leader_index": "leader-index", "use_roles": roles})
}

/// Two paired clusters. `one` has the roles `valid` on both, and follows `leader-index` as
/// `follower-index1`.
struct Clusters {
    leader: TestNode,
    follower: TestNode,
    one: Client,
}

impl Clusters {
    fn start(name: &str) -> Self {
        let started = |side: &str| TestNode::start_secured(NODE, &format!("{name}-{side}"), &[]);
        let (leader, follower) = std::thread::scope(|scope| {
            let leader = scope.spawn(|| started("leader"));
            let follower = started("follower");
            (leader.join().unwrap(), follower)
        });
        pair(&leader, &follower);
        leader.must(
            200,
            "PUT",
            "/leader-index",
            Some(&json!({"settings": {"number_of_replicas": 0}})),
        );
        leader.must(201, "PUT", "/leader-index/_doc/first", Some(&json!({})));
        put(
            &leader,
            "roles/valid",
            &leader_role("*", &[VALIDATE, READ_CHANGES, FILE_CHUNK]),
        );
        put(
            &leader,
            "rolesmapping/valid",
            &json!({"users": ["one", "limited"]}),
        );
        put(
            &follower,
            "roles/valid",
            &follower_role("follower-index1*", WRITE_CHANGES),
        );
        let one = user(&follower, "one", &[]);
        put(
            &follower,
            "rolesmapping/valid",
            &json!({"users": ["one", "stranger"]}),
        );
        one.must(
            200,
            "PUT",
            &format!("{CCR}/follower-index1/_start?wait_for_restore=true"),
            Some(&start("valid", "valid")),
        );
        level(&follower, "follower-index1", 0);
        Self {
            leader,
            follower,
            one,
        }
    }

    fn reaches(&self, index: &str, status: &str) -> String {
        eventually(LIMIT, status, || {
            replication_status(&self.follower, index)["status"] == status
        });
        replication_status(&self.follower, index)["reason"]
            .as_str()
            .unwrap()
            .to_owned()
    }
}

#[test]
fn ci_only_a_user_with_both_roles_can_start_and_control_a_replication() {
    let clusters = Clusters::start("roles");
    let Clusters {
        leader,
        follower,
        one,
    } = &clusters;
    let begin = |client: &Client, body: Value, part: &str| {
        refused(
            client,
            &format!("PUT {CCR}/follower-index1-b/_start"),
            Some(body),
            part,
        )
    };
    let steer = |client: &Client, part: &str| {
        for request in [
            "POST @/_stop",
            "POST @/_pause",
            "POST @/_resume",
            "GET @/_status",
            "GET @/_verify",
            "PUT @/_update",
            "PUT @/_start",
        ] {
            refused(
                client,
                &request.replace('@', &format!("{CCR}/follower-index1")),
                Some(json!({})),
                part,
            );
        }
        refused(
            client,
            &format!("POST {CCR}/_promote"),
            Some(json!({"pattern": "*"})),
            part,
        );
        refused(
            client,
            &format!("POST {CCR}/_bulk_stop"),
            Some(json!({"pattern": "*"})),
            part,
        );
    };
    begin(
        one,
        json!({"leader_alias": "leader", "leader_index": "leader-index"}),
        "Follower roles are mandatory for replication",
    );
    begin(
        one,
        start("", "valid"),
        "Leader roles are mandatory for replication",
    );
    begin(
        one,
        start("valid", "all_access"),
        "No mapping for User [name=one, backend_roles=[], requestedTenant=null] on roles [all_access]",
    );
    begin(one, start("all_access", "valid"), "on roles [all_access]");

    put(leader, "roles/none", &leader_role("*", &[]));
    put(leader, "rolesmapping/none", &json!({"users": ["stranger"]}));
    let stranger = user(follower, "stranger", &[]);
    begin(
        &stranger,
        start("none", "valid"),
        &format!("no permissions for [{VALIDATE}]"),
    );
    begin(
        &stranger,
        start("valid", "valid"),
        "No mapping for User [name=stranger",
    );

    put(
        follower,
        "roles/other",
        &follower_role("follower-index2*", WRITE_CHANGES),
    );
    let other = user(follower, "other", &["other"]);
    steer(&other, NO_PERMISSIONS);
    assert_eq!(
        other.must(200, "GET", &format!("{CCR}/_status"), None),
        json!({"indices": {}})
    );

    put(
        follower,
        "roles/limited",
        &follower_role("follower-index1*", WRITE_CHANGES),
    );
    let limited = user(follower, "limited", &["limited"]);
    for (key, rule) in [
        ("dls", json!("{\"match_all\":{}}")),
        ("masked_fields", json!(["a"])),
        ("fls", json!(["a"])),
    ] {
        let mut role = follower_role("follower-index1*", WRITE_CHANGES);
        role["index_permissions"][0][key] = rule;
        put(follower, "roles/limited", &role);
        begin(&limited, start("valid", "limited"), RESTRICTED);
    }
    steer(&limited, RESTRICTED);
    let mut elsewhere = follower_role("follower-index1*", WRITE_CHANGES);
    elsewhere["index_permissions"]
        .as_array_mut()
        .unwrap()
        .push(json!({"index_patterns": ["follower-index2*"], "allowed_actions": [], "fls": ["a"]}));
    put(follower, "roles/limited", &elsewhere);
    limited.must(
        200,
        "PUT",
        &format!("{CCR}/follower-index1-b/_start"),
        Some(&start("valid", "limited")),
    );

    let rule = |role: &str| {
        let roles = json!({"leader_cluster_role": "valid", "follower_cluster_role": role});
        json!({"leader_alias": "leader", "name": "r", "pattern": "follower-index1-auto*", "use_roles": roles})
    };
    refused(
        &other,
        &format!("POST {CCR}/_autofollow"),
        Some(rule("other")),
        NO_PERMISSIONS,
    );
    let mut keeping = rule("valid");
    keeping["pipelines"] = json!(["*"]);
    refused(
        one,
        &format!("POST {CCR}/_autofollow"),
        Some(keeping),
        "cluster:admin/plugins/replication/definitions/put",
    );
    one.must(
        200,
        "POST",
        &format!("{CCR}/_autofollow"),
        Some(&rule("valid")),
    );
    leader.must(201, "PUT", "/follower-index1-auto/_doc/1", Some(&json!({})));
    clusters.reaches("follower-index1-auto", "SYNCING");

    assert_eq!(
        one.must(200, "GET", &format!("{CCR}/follower-index1/_verify"), None)["equal"],
        true
    );
    one.must(
        200,
        "PUT",
        &format!("{CCR}/follower-index1/_update"),
        Some(&json!({"settings": {"index.priority": 3}})),
    );
    one.must(
        200,
        "POST",
        &format!("{CCR}/follower-index1/_pause"),
        Some(&json!({})),
    );
    assert_eq!(
        one.must(200, "GET", &format!("{CCR}/follower-index1/_status"), None)["status"],
        "PAUSED"
    );
    assert_eq!(
        one.must(
            200,
            "POST",
            &format!("{CCR}/_promote"),
            Some(&json!({"indices": ["follower-index1"]}))
        )["promoted"],
        1
    );
    let stopped = one.must(
        400,
        "POST",
        &format!("{CCR}/follower-index1/_stop"),
        Some(&json!({})),
    );
    assert_eq!(
        stopped["error"]["reason"],
        "No replication in progress for index:follower-index1"
    );
    // Restart onto the existing index, by delta resync.
    one.must(
        200,
        "PUT",
        &format!("{CCR}/follower-index1/_start?wait_for_restore=true"),
        Some(&start("valid", "valid")),
    );
    level(follower, "follower-index1", 0);
}

#[test]
fn ci_a_withdrawn_role_pauses_with_the_reason_and_nothing_more_arrives() {
    let clusters = Clusters::start("withdrawn");
    let Clusters {
        leader,
        follower,
        one,
    } = &clusters;
    let mut written = 0;
    let mut pauses = |change: &dyn Fn(bool), action: &str, roles: &str| {
        change(false);
        written += 1;
        leader.must(
            201,
            "PUT",
            &format!("/leader-index/_doc/{written}"),
            Some(&json!({})),
        );
        let reason = clusters.reaches("follower-index1", "PAUSED");
        assert!(
            reason.contains(&format!(
                "no permissions for [{action}] and associated roles [{roles}]"
            )),
            "{reason}"
        );
        follower.must(
            404,
            "GET",
            &format!("/follower-index1/_doc/{written}"),
            None,
        );
        refused(
            one,
            &format!("POST {CCR}/follower-index1/_resume"),
            Some(json!({})),
            "and associated roles",
        );
        change(true);
        one.must(
            200,
            "POST",
            &format!("{CCR}/follower-index1/_resume"),
            Some(&json!({})),
        );
        level(follower, "follower-index1", written);
    };
    let changes = |allowed: bool, action: &'static str| if allowed { action } else { "nothing" };
    pauses(
        &|allowed| {
            put(
                follower,
                "roles/valid",
                &follower_role("follower-index1*", changes(allowed, WRITE_CHANGES)),
            )
        },
        WRITE_CHANGES,
        "valid",
    );
    pauses(
        &|allowed| {
            put(
                leader,
                "roles/valid",
                &leader_role("*", &[VALIDATE, changes(allowed, READ_CHANGES)]),
            )
        },
        READ_CHANGES,
        "valid",
    );
    let connection = |allowed: bool| {
        set_remote_roles(
            leader,
            follower,
            &[if allowed { "all_access" } else { "validating" }],
        )
    };
    put(leader, "roles/validating", &leader_role("*", &[VALIDATE]));
    pauses(&connection, READ_CHANGES, "validating");

    // The earlier updates have removed `file_chunk` from the role.
    one.must(
        200,
        "PUT",
        &format!("{CCR}/follower-index1-b/_start"),
        Some(&start("valid", "valid")),
    );
    assert!(
        clusters
            .reaches("follower-index1-b", "FAILED")
            .contains(FILE_CHUNK)
    );

    // A role that the follower claims never widens the roles of its connection. Indices outside
    // those roles are not even listed.
    put(
        leader,
        "roles/narrow",
        &leader_role("public-*", &[VALIDATE, READ_CHANGES, FILE_CHUNK]),
    );
    set_remote_roles(leader, follower, &["narrow"]);
    let mut claim = start("all_access", "all_access");
    let there = refused(
        &follower.client(),
        &format!("PUT {CCR}/x/_start"),
        Some(claim.clone()),
        "associated roles [narrow]",
    );
    claim["leader_index"] = "missing".into();
    assert_eq!(
        refused(
            &follower.client(),
            &format!("PUT {CCR}/x/_start"),
            Some(claim.clone()),
            NO_PERMISSIONS
        ),
        there
    );
    let all = json!({"leader_alias": "leader", "pattern": "*", "use_roles": claim["use_roles"]});
    follower.must(404, "POST", &format!("{CCR}/_bulk_start"), Some(&all));
    // The follower can still release its retention lease.
    one.must(
        200,
        "POST",
        &format!("{CCR}/follower-index1/_stop"),
        Some(&json!({})),
    );
    assert_eq!(
        leader.must(200, "GET", &format!("{CCR}/_followers"), None),
        json!({"indices": {}})
    );
}

#[test]
fn ci_a_follower_does_not_join_the_alias_of_another_team() {
    let Clusters {
        leader,
        follower,
        one,
    } = &Clusters::start("aliases");
    follower.must(
        200,
        "PUT",
        "/payroll",
        Some(&json!({"aliases": {"salaries": {}}})),
    );
    for alias in ["salaries", "own"] {
        leader.must(200, "PUT", &format!("/leader-index/_alias/{alias}"), None);
    }
    one.must(
        200,
        "PUT",
        &format!("{CCR}/follower-index1-b/_start"),
        Some(&start("valid", "valid")),
    );
    for index in ["follower-index1", "follower-index1-b"] {
        let aliases = || {
            follower.must(200, "GET", &format!("/{index}/_alias"), None)[index]["aliases"].clone()
        };
        eventually(LIMIT, "the own alias has arrived", || {
            aliases().get("own").is_some()
        });
        assert_eq!(aliases().get("salaries"), None, "{index}");
    }
    follower.must(201, "PUT", "/salaries/_doc/1", Some(&json!({})));
}
