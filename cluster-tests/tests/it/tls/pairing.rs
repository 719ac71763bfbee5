//! Two secured clusters are paired by a code.

use super::{LIMIT, tandem};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode, eventually, follow};

const TRUSTED: &str = "/_plugins/_security/api/remote_clusters";

fn remote(node: &TestNode, arguments: &[&str]) -> Result<String, String> {
    tandem(
        node,
        &[
            &["remote"][..],
            arguments,
            &["--user", &format!("admin:{ADMIN_PASSWORD}")],
        ]
        .concat(),
    )
}

fn replicates(leader: &TestNode, follower: &TestNode, index: &str) {
    leader.must(201, "PUT", &format!("/{index}/_doc/1"), Some(&json!({})));
    follow(leader, follower, index, index);
    let target = format!("/{index}/_doc/1");
    eventually(LIMIT, "the document arrives", || {
        follower.client().json("GET", &target, None).unwrap().0 == 200
    });
}

#[test]
fn ci_a_code_pairs_two_clusters_once_and_for_both_directions() {
    let [east, west, third] =
        ["east", "west", "third"].map(|name| TestNode::start_secured(NODE, name, &[]));
    let add = |node: &TestNode, code: &str| {
        remote(node, &["add", "leader", &east.seed(), "--code", code])
    };
    assert!(
        remote(&west, &["add", "leader", &east.seed()])
            .unwrap_err()
            .contains("needs a pairing code")
    );

    let code = remote(&east, &["invite"]).unwrap();
    let expired = remote(&east, &["invite", "--valid-for", "1ms"]).unwrap();
    for wrong in ["00000-00000-00000-00000", expired.as_str()] {
        assert!(
            add(&west, wrong)
                .unwrap_err()
                .contains("wrong, used or expired")
        );
    }
    assert_eq!(
        [&east, &west].map(|node| node.must(200, "GET", TRUSTED, None)),
        [json!({}), json!({})]
    );
    assert_eq!(west.must(200, "GET", "/_remote/info", None), json!({}));

    assert!(
        add(&west, &code.to_lowercase())
            .unwrap()
            .contains("\"east\"")
    );
    assert!(
        add(&third, &code)
            .unwrap_err()
            .contains("wrong, used or expired")
    );
    replicates(&east, &west, "there");
    remote(&east, &["add", "leader", &west.seed()]).unwrap();
    replicates(&west, &east, "back");

    // The alias is pinned to east, so no other cluster can stand in for it, trusted or not.
    let code = remote(&third, &["invite"]).unwrap();
    remote(&west, &["add", "third", &third.seed(), "--code", &code]).unwrap();
    assert!(
        remote(&west, &["add", "leader", &third.seed()])
            .unwrap_err()
            .contains("which is not trusted")
    );
    assert!(
        !third.log().contains(&code)
            && !third
                .must(200, "GET", "/_cluster/state", None)
                .to_string()
                .contains("invitations")
    );
}

#[test]
fn a_cluster_is_trusted_by_its_authority_and_subjects_without_a_code() {
    let [leader, follower] =
        ["described", "describing"].map(|name| TestNode::start_secured(NODE, name, &[]));
    let pinned = json!({"persistent": {"cluster.remote.leader.tls.fingerprints": [leader.authority().fingerprint().to_uppercase()]}});
    follower.must(200, "PUT", "/_cluster/settings", Some(&pinned));
    follower.must(
        400,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.tls.fingerprints": ["ab"]}})),
    );
    let add = json!({"alias": "leader", "seeds": [leader.seed()]});
    assert!(
        follower
            .must(400, "POST", "/_remote/_add", Some(&add))
            .to_string()
            .contains("the call is refused")
    );

    let target = format!(
        "{TRUSTED}/{}",
        follower.must(200, "GET", "/", None)["cluster_uuid"]
            .as_str()
            .unwrap()
    );
    let authority = follower.authority().own().certificate.clone();
    leader.must(
        400,
        "PUT",
        &target,
        Some(&json!({"trusted_cas": authority})),
    );
    leader.must(
        201,
        "PUT",
        &target,
        Some(&json!({"trusted_cas": authority, "nodes_dn": ["CN=other,*"]})),
    );
    follower.must(400, "POST", "/_remote/_add", Some(&add));
    leader.must(
        200,
        "PUT",
        &target,
        Some(&json!({"nodes_dn": ["CN=describing-*,OU=node,O=Tandem"]})),
    );
    replicates(&leader, &follower, "i");
}
