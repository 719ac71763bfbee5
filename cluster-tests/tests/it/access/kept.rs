//! Replication of the resources that a follower needs after a failover: pipelines, scripts,
//! policies and data streams. Also covers a follower whose leader is restored from a snapshot.

use super::LIMIT;
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::process::{
    TestNode, assert_same, eventually, follow, level, replication_status,
};

const CCR: &str = "/_plugins/_replication";

fn exists(node: &TestNode, target: &str) -> bool {
    node.client().json("GET", target, None).unwrap().0 == 200
}

#[test]
fn ci_a_rule_replicates_data_stream_resources_and_a_promotion_lists_missing_ones() {
    let leader = TestNode::start(NODE, "kept-leader");
    let follower = TestNode::start(NODE, "kept-follower");
    let script =
        json!({"script": {"lang": "painless", "source": "ctx.passes = (ctx.passes ?: 0) + 1"}});
    leader.must(200, "PUT", "/_scripts/count", Some(&script));
    leader.must(
        200,
        "PUT",
        "/_ingest/pipeline/inner",
        Some(&json!({"processors": [{"script": {"id": "count"}}]})),
    );
    leader.must(
        200,
        "PUT",
        "/_ingest/pipeline/logs",
        Some(&json!({"processors": [{"pipeline": {"name": "inner"}}]})),
    );
    leader.must(
        200,
        "PUT",
        "/_ingest/pipeline/other",
        Some(&json!({"processors": []})),
    );
    let policy = json!({"policy": {"description": "", "default_state": "hot", "states": [{"name": "hot", "actions": [], "transitions": []}]}});
    for id in ["logs", "other"] {
        leader.must(
            201,
            "PUT",
            &format!("/_plugins/_ism/policies/{id}"),
            Some(&policy),
        );
    }
    let settings = |pipeline: &str| json!({"settings": {"number_of_replicas": 0, "default_pipeline": pipeline}});
    let template =
        json!({"index_patterns": ["logs"], "data_stream": {}, "template": settings("logs")});
    leader.must(200, "PUT", "/_index_template/logs", Some(&template));
    leader.must(200, "PUT", "/plain", Some(&settings("other")));
    leader.must(
        200,
        "POST",
        "/_plugins/_ism/add/plain",
        Some(&json!({"policy_id": "other"})),
    );
    follow(&leader, &follower, "plain", "plain");
    let rule = json!({"leader_alias": "leader", "name": "r", "pattern": "logs", "templates": "logs", "pipelines": "logs", "policies": "logs"});
    follower.must(200, "POST", &format!("{CCR}/_autofollow"), Some(&rule));

    let ship = |node: &TestNode| {
        node.must(
            201,
            "POST",
            "/logs/_doc?refresh=true",
            Some(&json!({"@timestamp": 1})),
        )
    };
    ship(&leader);
    leader.must(200, "POST", "/logs/_rollover", None);
    ship(&leader);
    for index in [".ds-logs-000001", ".ds-logs-000002"] {
        level(&follower, index, 0);
    }
    level(&follower, "plain", -1);
    assert!(
        exists(&follower, "/_plugins/_ism/policies/logs")
            && !exists(&follower, "/_ingest/pipeline/other")
    );

    follower.must(
        200,
        "DELETE",
        &format!("{CCR}/_autofollow"),
        Some(&json!({"leader_alias": "leader", "name": "r"})),
    );
    let promoted = follower.must(
        200,
        "POST",
        &format!("{CCR}/_promote"),
        Some(&json!({"indices": ["logs", "plain"]})),
    );
    assert_eq!(
        (
            &promoted["promoted"],
            &promoted["indices"][".ds-logs-000002"]["lacks"]
        ),
        (&json!(3), &Value::Null),
        "{promoted}"
    );
    assert_eq!(
        promoted["indices"]["plain"]["lacks"],
        json!({"pipelines": ["other"], "policies": ["other"]})
    );
    assert_eq!(ship(&follower)["_index"], ".ds-logs-000002");
    assert_eq!(
        follower.must(200, "POST", "/logs/_rollover", None)["new_index"],
        ".ds-logs-000003"
    );
    follower.must(200, "POST", "/logs/_refresh", None);
    // Each document went through its pipeline once, in the cluster that accepted the write.
    assert_eq!(
        follower.must(200, "GET", "/logs/_count?q=passes:1", None)["count"],
        3
    );
}

#[test]
fn ci_the_follower_of_a_restored_leader_reports_it_and_recovers_by_delta_resync() {
    let folder = tempfile::tempdir().unwrap();
    let leader = TestNode::start_with(
        NODE,
        "restored-leader",
        &[&format!("path.repo={}", folder.path().display())],
    );
    let follower = TestNode::start(NODE, "restored-follower");
    let write = |id: &str| {
        leader.must(
            201,
            "PUT",
            &format!("/i/_doc/{id}"),
            Some(&json!({"id": id})),
        )
    };
    leader.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"id": {"type": "keyword"}}}})),
    );
    leader.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": folder.path()}})),
    );
    write("kept");
    leader.must(200, "PUT", "/_snapshot/r/s?wait_for_completion=true", None);
    follow(&leader, &follower, "i", "i");
    for (method, target) in [("DELETE", "/i"), ("POST", "/i/_close")] {
        let lost = write(&format!("lost-by-{method}"));
        level(&follower, "i", lost["_seq_no"].as_i64().unwrap());
        leader.must(200, method, target, None);
        eventually(LIMIT, "the follower pauses", || {
            replication_status(&follower, "i")["status"] == "PAUSED"
        });
        leader.must(
            200,
            "POST",
            "/_snapshot/r/s/_restore?wait_for_completion=true",
            None,
        );
        let refused = follower.must(400, "POST", &format!("{CCR}/i/_resume"), Some(&json!({})));
        assert!(
            refused.to_string().contains("was restored from a snapshot"),
            "{refused}"
        );
        follower.must(
            200,
            "POST",
            &format!("{CCR}/i/_resume"),
            Some(&json!({"force_resume": true})),
        );
        let delta = || replication_status(&follower, "i")["tandem"]["delta"].clone();
        eventually(LIMIT, "the delta is done", || delta()["state"] == "done");
        assert!(
            delta()["shards"][0]["documents"]["dropped"]
                .as_u64()
                .unwrap()
                >= 1,
            "{}",
            delta()
        );
        level(
            &follower,
            "i",
            write(&format!("after-{method}"))["_seq_no"]
                .as_i64()
                .unwrap(),
        );
        assert_same(&follower.documents("i"), &leader.documents("i"));
    }
}
