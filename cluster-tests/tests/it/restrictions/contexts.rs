//! Scrolls and points in time, and rules whose outcome changes.

use super::corpus::{self, MARKER};
use super::{PASSWORD, ids, must, put_role, put_user};
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;

pub(super) fn a_context_belongs_to_its_user_and_obeys_the_roles_of_today(cluster: &TestCluster) {
    let admin = cluster.any();
    let [ann, ann_elsewhere] = [0, 1].map(|node| cluster.nodes[node].client_as("ann", PASSWORD));
    let max = admin.client_as("max", PASSWORD);
    let begin = || {
        must(
            &ann,
            200,
            "POST /whole/_search?scroll=1m",
            &json!({"size": 10, "sort": ["n"]}),
        )
    };
    let next = |page: &Value| json!({"scroll_id": page["_scroll_id"], "scroll": "1m"});

    let mut page = begin();
    let mut seen = Vec::new();
    let stolen = must(&max, 403, "POST /_search/scroll", &next(&page));
    assert_eq!(stolen["error"]["reason"], "Wrong user in reader context");
    must(&admin.client(), 403, "POST /_search/scroll", &next(&page));
    must(
        &max,
        403,
        "DELETE /_search/scroll",
        &json!({"scroll_id": page["_scroll_id"]}),
    );
    assert_eq!(
        must(&max, 200, "DELETE /_search/scroll/_all", &Value::Null)["num_freed"],
        0
    );
    while !ids(&page).is_empty() {
        assert!(!page["hits"].to_string().contains(MARKER), "{page}");
        seen.extend(ids(&page).iter().map(|id| id.parse::<u64>().unwrap()));
        page = must(&ann_elsewhere, 200, "POST /_search/scroll", &next(&page));
    }
    assert_eq!(
        seen,
        Vec::from_iter((0..corpus::DOCUMENTS).filter(|number| !number.is_multiple_of(3)))
    );

    let pit = must(
        &ann,
        200,
        "POST /whole/_search/point_in_time?keep_alive=1m",
        &Value::Null,
    )["pit_id"]
        .clone();
    let search = json!({"pit": {"id": pit}, "size": 50, "query": {"knn": {"vector": {"vector": [0, 1], "k": 50}}}});
    must(&max, 403, "POST /_search", &search);
    must(
        &max,
        403,
        "DELETE /_search/point_in_time",
        &json!({"pit_id": [pit]}),
    );
    must(
        &max,
        200,
        "DELETE /_search/point_in_time/_all",
        &Value::Null,
    );
    for (client, count) in [(&ann, 1), (&max, 0), (&admin.client(), 1)] {
        let listed = must(client, 200, "GET /_search/point_in_time/_all", &Value::Null);
        assert_eq!(listed["pits"].as_array().map_or(0, Vec::len), count);
    }
    assert_eq!(
        ids(&must(&ann_elsewhere, 200, "POST /_search", &search)).len(),
        24
    );

    // New rules apply to the point in time even after a merge has deleted its files.
    let page = begin();
    for number in [0, 6, 12, 18, 24, 30] {
        must(
            &admin.client(),
            200,
            &format!(
                "DELETE /whole/_doc/{number}?routing={}",
                corpus::routing(number)
            ),
            &Value::Null,
        );
    }
    for step in [
        "_refresh",
        "_forcemerge?max_num_segments=1",
        "_flush",
        "_refresh",
    ] {
        admin.must(200, "POST", &format!("/whole/{step}"), None);
    }
    put_role(
        admin,
        "ann",
        &json!({"index_patterns": ["whole"], "dls": json!({"ids": {"values": ["0", "6"]}}).to_string()}),
    );
    assert_eq!(ids(&must(&ann, 200, "POST /_search", &search)).len(), 2);
    must(&ann, 403, "POST /_search/scroll", &next(&page));
    put_role(admin, "ann", &json!({"index_patterns": ["shown"]}));
    must(&ann, 403, "POST /_search", &search);
    must(&ann, 403, "POST /_search/scroll", &next(&page));
    admin.must(
        200,
        "DELETE",
        "/_search/point_in_time",
        Some(&json!({"pit_id": [pit]})),
    );
}

pub(super) fn rules_follow_writes_and_lookups(cluster: &TestCluster) {
    let admin = cluster.any();
    let allow = |tags: Value| {
        admin
            .client()
            .json("PUT", "/grants/_doc/lea", Some(&json!({"tags": tags})))
            .unwrap()
    };
    let lookup =
        json!({"terms": {"tag": {"index": "grants", "id": "${user.name}", "path": "tags"}}});
    put_user(
        admin,
        "lea",
        &json!({"index_patterns": ["shown"], "dls": lookup.to_string()}),
    );
    let lea = admin.client_as("lea", PASSWORD);
    let failed = must(&lea, 500, "GET /shown/_count", &Value::Null);
    assert!(!failed.to_string().contains("grants"), "{failed}");
    for (tags, count) in [
        (json!(["a"]), 8),
        (json!(["a", "b"]), 16),
        (json!([]), 0),
        (json!(["new"]), 0),
    ] {
        allow(tags);
        assert_eq!(
            must(&lea, 200, "GET /shown/_count", &Value::Null)["count"],
            count
        );
    }
    // A get sees the last write, although the index is never refreshed on its own.
    for (tag, status) in [("new", 200), ("a", 404), ("new", 200)] {
        admin.must(
            200,
            "PUT",
            "/shown/_doc/1?routing=0",
            Some(&json!({"tag": tag})),
        );
        for node in &cluster.nodes {
            must(
                &node.client_as("lea", PASSWORD),
                status,
                "GET /shown/_doc/1?routing=0",
                &Value::Null,
            );
        }
    }
}
