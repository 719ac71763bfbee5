//! The permissions that a write needs: for an index that a pipeline chooses, for a new index, and
//! for new fields.

use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;

const PASSWORD: &str = "blue-Tulip-47-river";

#[test]
fn a_pipeline_cannot_bypass_index_or_field_permissions() {
    let cluster = TestCluster::start_secured(NODE, "ingest-roles", 2, &[]);
    let admin = &cluster.nodes[0];
    let put = |status, target: &str, body: Value| admin.must(status, "PUT", target, Some(&body));
    put(
        200,
        "/_ingest/pipeline/move",
        json!({"processors": [{"rename": {"field": "to", "target_field": "_index", "override_target": true}}]}),
    );
    put(
        200,
        "/_ingest/pipeline/fail",
        json!({"processors": [{"fail": {"message": "a secret"}}]}),
    );
    put(
        200,
        "/mine",
        json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"n": {"type": "long"}}}}),
    );
    put(
        200,
        "/other",
        json!({"settings": {"number_of_replicas": 0, "final_pipeline": "fail"}}),
    );
    let writes =
        json!([{"index_patterns": ["mine*"], "allowed_actions": ["indices:data/write/index"]}]);
    put(
        201,
        "/_plugins/_security/api/roles/writer",
        json!({"index_permissions": writes}),
    );
    put(
        201,
        "/_plugins/_security/api/internalusers/ann",
        json!({"password": PASSWORD, "opendistro_security_roles": ["writer"]}),
    );

    // One of the nodes does not have the primary.
    for node in &cluster.nodes {
        let ann = node.client_as("ann", PASSWORD);
        let write = |body: Value| {
            ann.json("POST", "/mine/_doc?pipeline=move", Some(&body))
                .unwrap()
        };
        assert_eq!(write(json!({"to": "mine", "n": 1})).0, 201);
        let refusal = write(json!({"to": "other"}));
        assert_eq!(
            (refusal.0, &refusal),
            (403, &write(json!({"to": "absent"})))
        );
        for (body, action) in [
            (json!({"to": "mine-new"}), "admin/create"),
            (json!({"to": "mine", "new": 1}), "admin/mapping/put"),
        ] {
            let (status, answer) = write(body);
            let reason = answer["error"]["reason"].as_str().unwrap_or_default();
            assert!(
                status == 403 && reason.contains(action) && reason.contains("ann"),
                "{answer}"
            );
        }
    }
    assert_eq!(
        admin.must(200, "GET", "/mine/_mapping", None)["mine"]["mappings"],
        json!({"properties": {"n": {"type": "long"}}})
    );
}
