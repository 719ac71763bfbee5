//! Rules across clusters: on a follower index, and in a search of another cluster.

use super::corpus::{self, MARKER};
use super::{PASSWORD, ask, ids, must, put_role, put_user};
use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually, follow, pair, set_remote_roles};

const LIMIT: Duration = Duration::from_secs(60);
const LEADER_ROLE: &str = "cross_cluster_replication_leader_full_access";

#[test]
fn rules_hold_on_a_follower_and_in_a_search_of_another_cluster() {
    let [leader, follower] = std::thread::scope(|scope| {
        ["west", "east"]
            .map(|name| scope.spawn(move || TestNode::start_secured(NODE, name, &[])))
            .map(|node| node.join().unwrap())
    });
    corpus::create(&leader);
    pair(&leader, &follower);
    follow(&leader, &follower, "whole", "copy");
    put_user(&follower, "ann", &corpus::permission("copy"));
    let admin = follower.client();
    let ann = follower.client_as("ann", PASSWORD);
    eventually(LIMIT, "the follower has every document", || {
        ask(&admin, "GET /copy/_count", &Value::Null).1["count"] == corpus::DOCUMENTS
    });
    let everything = json!({"size": 50, "sort": ["n"], "aggs": {"tags": {"terms": {"field": "tag", "min_doc_count": 0}}}});
    let sources = |answer: &Value| {
        assert!(!answer.to_string().contains(MARKER), "{answer}");
        (
            Vec::from_iter(
                answer["hits"]["hits"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|hit| hit["_source"].clone()),
            ),
            answer["aggregations"].clone(),
        )
    };
    let expected = sources(&must(
        &leader.client(),
        200,
        "POST /shown/_search",
        &everything,
    ));
    assert_eq!(
        sources(&must(&ann, 200, "POST /copy/_search", &everything)),
        expected
    );
    must(&ann, 404, "GET /copy/_doc/3?routing=0", &Value::Null);

    // The connection's role allows only replication, for any user.
    must(&admin, 403, "GET /leader:whole/_search", &Value::Null);
    let mut permission = corpus::permission("whole");
    permission["dls"] = json!({"term": {"team": "red"}}).to_string().into();
    put_role(&leader, "guest", &permission);
    set_remote_roles(&leader, &follower, &[LEADER_ROLE, "guest"]);
    assert_eq!(
        sources(&must(&admin, 200, "POST /leader:*/_search", &everything)),
        expected
    );
    must(&admin, 403, "GET /leader:shown/_search", &Value::Null);
    let capabilities = must(
        &admin,
        200,
        "GET /leader:*/_field_caps?fields=n,salary",
        &Value::Null,
    );
    assert_eq!(
        (&capabilities["indices"], &capabilities["fields"]["salary"]),
        (&json!(["leader:whole"]), &Value::Null)
    );

    // The user's own roles narrow that.
    must(&ann, 403, "GET /leader:whole/_search", &Value::Null);
    put_role(&follower, "ann", &json!({"index_patterns": ["leader:wh*"]}));
    let page = must(
        &ann,
        200,
        "GET /leader:whole/_search?scroll=1m&size=5&sort=n",
        &Value::Null,
    );
    let next = json!({"scroll_id": page["_scroll_id"], "scroll": "1m"});
    must(&admin, 403, "POST /_search/scroll", &next);
    assert_eq!(
        ids(&must(&ann, 200, "POST /_search/scroll", &next)),
        ["8", "10", "11", "13", "14"]
    );
    put_role(&follower, "ann", &json!({"index_patterns": ["copy"]}));
    must(&ann, 403, "POST /_search/scroll", &next);
    put_role(&follower, "ann", &json!({"index_patterns": ["leader:wh*"]}));
    set_remote_roles(&leader, &follower, &[LEADER_ROLE]);
    must(&ann, 403, "POST /_search/scroll", &next);
}
