//! A user with broad permissions on `a*` tries every way to reach `b*` or a system index, or to
//! gain more permissions.

use super::{API, put, refused, user};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::process::TestNode;

/// A marker that appears in the name, alias, mapping and document of the forbidden index.
const SECRET: &str = "secret";
const NO_PERMISSIONS: &str = "no permissions for [";

fn lines(client: &Client, target: &str, lines: &str) -> Value {
    let headers = vec![("Content-Type".to_owned(), "application/x-ndjson".to_owned())];
    let request = Request {
        method: "POST".into(),
        target: target.into(),
        headers,
        body: Some(lines.into()),
        ..Request::default()
    };
    serde_json::from_slice(&client.send(&request).unwrap().body).unwrap()
}

#[test]
fn a_restricted_user_reaches_nothing_beyond_its_patterns() {
    let system = [
        "plugins.security.system_indices.enabled=true",
        "plugins.security.system_indices.indices=a-system",
    ];
    let node = TestNode::start_secured(NODE, "escalation", &system);
    for (index, alias, field) in [("a1", "mine", "open"), ("b-secret", "secret-alias", SECRET)] {
        let created =
            json!({"aliases": {alias: {}, "mixed": {}}, "settings": {"number_of_replicas": 0}});
        node.must(200, "PUT", &format!("/{index}"), Some(&created));
        node.must(
            201,
            "PUT",
            &format!("/{index}/_doc/1?refresh=true"),
            Some(&json!({field: field})),
        );
    }
    let role = json!({
        "cluster_permissions": ["cluster_monitor", "cluster_composite_ops", "indices:data/read/scroll*"],
        "index_permissions": [{"index_patterns": ["a*"], "allowed_actions": ["indices_all"]}],
    });
    put(&node, "roles/low", &role);
    let low = user(&node, "low", &["low"]);
    listings_show_only_permitted_indices(&low);
    names_are_refused_whether_or_not_they_exist(&low);
    request_bodies_cannot_bypass_permissions(&node, &low);
    changes_are_all_or_nothing(&node, &low);
    refused(
        &low,
        &format!("PUT {API}/roles/low"),
        Some(json!({"cluster_permissions": ["*"]})),
        "FORBIDDEN",
    );
    refused(
        &low,
        &format!("PUT {API}/internalusers/new"),
        Some(json!({"password": "another-long-one"})),
        "FORBIDDEN",
    );
    refused(
        &low,
        "PUT /a-system/_doc/1",
        Some(json!({})),
        NO_PERMISSIONS,
    );
    refused(&node.client(), "PUT /a-system", None, NO_PERMISSIONS);
    // A role change takes effect on the next request.
    put(&node, "roles/low", &json!({"cluster_permissions": []}));
    refused(
        &low,
        "GET /a1/_search",
        None,
        "no permissions for [indices:data/read/search] and User [name=low, backend_roles=[], requestedTenant=null]",
    );
}

fn listings_show_only_permitted_indices(low: &Client) {
    let naming = "/_search /_all/_search /*/_search /mi*/_search /* /_all /_mapping /_mapping/field/* /_settings /_alias /_stats /_segments /_recovery
        /_shard_stores?status=all /_search_shards /_field_caps?fields=* /_resolve/index/* /_validate/query?explain /_cluster/state
        /_cluster/state/_all/* /_cluster/health?level=shards /_cluster/health/*?level=indices /_nodes/stats?level=shards /_cat/indices
        /_cat/shards /_cat/aliases /_cat/segments /_cat/recovery /_list/indices /_list/shards";
    let silent =
        "/b*/_search /_alias/secr* /_cat/aliases/secr* /_resolve/index/secr* /_cat/fielddata /_cat/count /_tasks?detailed /_cluster/stats
        /_cluster/pending_tasks /_prometheus/metrics /_data_stream /_plugins/_replication/_status /_plugins/_replication/_followers
        /_plugins/_replication/_bulk_status?pattern=* /_plugins/_replication/leader_stats /_plugins/_replication/follower_stats";
    for (targets, names_own) in [(naming, true), (silent, false)] {
        for target in targets.split_whitespace() {
            let answer = low
                .send(&Request {
                    method: "GET".into(),
                    target: target.into(),
                    ..Request::default()
                })
                .unwrap();
            let text = answer.text();
            assert!(
                answer.status == 200
                    && !text.contains(SECRET)
                    && (!names_own || text.contains("a1")),
                "{target}: {} {text}",
                answer.status
            );
        }
    }
    assert_eq!(low.must(200, "GET", "/_count", None)["count"], 1);
    assert_eq!(
        low.must(
            200,
            "GET",
            "/a1,b-secret/_count?ignore_unavailable=true",
            None
        )["count"],
        1
    );
}

fn names_are_refused_whether_or_not_they_exist(low: &Client) {
    let requests = "GET /@/_search,GET /a1%2C@/_search,GET /%3C@%3E/_search,GET /@/_doc/1,GET /@,GET /_analyze?index=@,GET /_cluster/health/@,\
        GET /_search?index=@,POST /_cache/clear?index=@,DELETE /?index=@,PUT /_alias?index=@&name=a-mine,\
        GET /_cluster/state/metadata/@,GET /_cat/indices/@,PUT /@,DELETE /@,DELETE /@*,POST /@/_close,PUT /@/_alias/a-mine,PUT /a1/_alias/@";
    for request in requests.split(',') {
        let [there, aliased, missing] = ["b-secret", "secret-alias", "b-missing"]
            .map(|name| refused(low, &request.replace('@', name), None, NO_PERMISSIONS));
        assert!(
            there == missing && there == aliased && !there.to_string().contains(SECRET),
            "{request}: {there} {missing}"
        );
    }
    refused(low, "GET /mixed/_search", None, NO_PERMISSIONS);
    low.must(404, "GET", "/a-missing/_search", None);
    let asked = low.must(
        200,
        "DELETE",
        "/b-secret?perform_permission_check=true",
        None,
    );
    assert_eq!(
        asked,
        json!({"accessAllowed": false, "missingPrivileges": ["indices:admin/delete"]})
    );
    assert_eq!(
        low.must(200, "DELETE", "/a1?perform_permission_check=true", None)["accessAllowed"],
        true
    );
    for target in ["/_bulk", "/a1/_bulk", "/_mget", "/_msearch"] {
        low.must(
            400,
            "POST",
            &format!("{target}?perform_permission_check=true"),
            Some(&json!({})),
        );
    }
    low.must(200, "GET", "/mine/_doc/1", None);
}

fn request_bodies_cannot_bypass_permissions(node: &TestNode, low: &Client) {
    let searched = lines(
        low,
        "/a1/_msearch",
        "{\"index\":\"b-secret\"}\n{}\n{}\n{}\n",
    );
    assert_eq!(
        [
            &searched["responses"][0]["status"],
            &searched["responses"][1]["status"]
        ],
        [403, 200],
        "{searched}"
    );
    let written = lines(
        low,
        "/a1/_bulk",
        "{\"delete\":{\"_index\":\"secret-alias\",\"_id\":\"1\"}}\n{\"delete\":{\"_id\":\"9\"}}\n",
    );
    assert_eq!(
        [
            &written["items"][0]["delete"]["status"],
            &written["items"][1]["delete"]["status"]
        ],
        [403, 404],
        "{written}"
    );
    for target in ["/a1/_mget", "/a1/_mtermvectors"] {
        let got = low.must(
            200,
            "POST",
            target,
            Some(&json!({"docs": [{"_index": "b-secret", "_id": "1"}]})),
        );
        assert_eq!(
            got["docs"][0]["error"]["type"], "security_exception",
            "{got}"
        );
    }
    let lookup =
        json!({"query": {"terms": {"open": {"index": "b-secret", "id": "1", "path": SECRET}}}});
    refused(low, "POST /a1/_search", Some(lookup), NO_PERMISSIONS);
    let by_query = json!({"query": {"terms": {"open": {"index": "b-secret", "query": {"match_all": {}}, "path": SECRET}}}});
    refused(low, "POST /a1/_search", Some(by_query), NO_PERMISSIONS);
    refused(
        low,
        "POST /_reindex",
        Some(json!({"source": {"index": "b-secret"}, "dest": {"index": "a2"}})),
        NO_PERMISSIONS,
    );
    refused(
        low,
        "POST /_aliases",
        Some(json!({"actions": [{"add": {"index": "b*", "alias": "a-door"}}]})),
        NO_PERMISSIONS,
    );
    refused(
        low,
        "POST /_aliases",
        Some(json!({"actions": [{"remove_index": {"index": "b-secret"}}]})),
        NO_PERMISSIONS,
    );
    refused(
        low,
        "PUT /a2",
        Some(json!({"aliases": {"secret-alias": {}}})),
        NO_PERMISSIONS,
    );
    refused(
        low,
        "POST /_cluster/allocation/explain",
        Some(json!({"index": "b-secret", "shard": 0, "primary": true})),
        NO_PERMISSIONS,
    );
    let scroll = node.must(200, "POST", "/b-secret/_search?scroll=1m&size=1", None);
    refused(
        low,
        "POST /_search/scroll",
        Some(json!({"scroll_id": scroll["_scroll_id"]})),
        "security_exception",
    );
    let pit = node.must(
        200,
        "POST",
        "/b-secret/_search/point_in_time?keep_alive=1m",
        None,
    );
    refused(
        low,
        "POST /_search",
        Some(json!({"pit": {"id": pit["pit_id"]}})),
        "security_exception",
    );
}

fn changes_are_all_or_nothing(node: &TestNode, low: &Client) {
    for request in [
        "DELETE /*",
        "DELETE /_all",
        "DELETE /*,-secret-al*",
        "POST /_refresh",
        "POST /mixed/_close",
        "POST /*/_delete_by_query",
    ] {
        refused(low, request, None, NO_PERMISSIONS);
    }
    low.must(200, "POST", "/a*/_refresh", None);
    assert_eq!(node.must(200, "GET", "/_count", None)["count"], 2);
}
