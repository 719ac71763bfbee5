//! A strict index acknowledges nothing that its follower has not confirmed.

use super::{ALONE_AFTER, CCR, FOLLOWERS, LIMIT, Pair, Shape, part, send, write};
use serde_json::json;
use tandem_cluster_tests::process::eventually;

#[test]
fn no_response_depends_on_an_unconfirmed_operation() {
    let pair = Pair::start("unconfirmed", &Shape::default());
    let east = pair.east.any();
    let west = pair.west.any();
    let safe = send(
        east,
        "PUT",
        "/w/_doc/safe",
        Some(&json!({"new_field": true})),
    );
    assert!(safe.status == 201 && safe.warning.is_none(), "{safe:?}");
    west.must(200, "GET", "/w/_doc/safe", None);
    assert_eq!(
        west.must(200, "GET", "/w/_mapping", None)["w"]["mappings"]["properties"]["new_field"]["type"],
        "boolean"
    );

    pair.withhold_confirmations();
    let late = pair.write_unconfirmed("late");
    assert!(
        late.status == 504 && late.text.contains("timeout_exception"),
        "{late:?}"
    );
    eventually(LIMIT, "a plain read shows the write", || {
        send(east, "GET", "/w/_doc/late?refresh=true", None).status == 200
    });
    assert_eq!(part(east, "w")["state"], "complete");
    let resting = [
        ("PUT", "/w/_create/late?timeout=1s", Some(json!({"n": 1}))),
        (
            "POST",
            "/w/_update/late?timeout=1s",
            Some(json!({"doc": {"n": 1}})),
        ),
        (
            "GET",
            "/w/_doc/late?timeout=1s&consistency=replicated",
            None,
        ),
        ("GET", "/w/_search?timeout=1s&consistency=replicated", None),
        (
            "GET",
            "/w/_search?timeout=1s&consistency=replicated&scroll=1m",
            None,
        ),
    ];
    std::thread::scope(|scope| {
        for (method, target, body) in &resting {
            scope.spawn(move || {
                let answer = send(east, method, target, body.as_ref());
                assert!(matches!(answer.status, 503 | 504), "{target}: {answer:?}");
            });
        }
    });

    pair.demand_copies("1");
    eventually(LIMIT, "the conflict is told", || {
        write(east, "/w/_create/late").status == 409
    });
    east.must(200, "GET", "/w/_doc/late?consistency=replicated", None);
    east.must(200, "POST", "/w/_refresh", None);
    assert_eq!(
        east.must(200, "GET", "/w/_count?consistency=replicated", None)["count"],
        3
    );
}

#[test]
fn a_promoted_follower_keeps_its_old_leader_from_acknowledging_until_a_person_accepts_the_loss() {
    let pair = Pair::start("fenced", &Shape::default());
    let east = pair.east.any();
    let west = pair.west.any();
    west.must(400, "POST", &format!("{CCR}/w/_stop"), Some(&json!({})));
    let report = pair.promote();
    assert!(
        report.to_string().contains("\"state\":\"complete\""),
        "{report}"
    );
    west.must(201, "PUT", "/w/_doc/new", Some(&json!({"n": 2})));
    let fenced = write(east, "/w/_doc/old?timeout=1s");
    assert!(matches!(fenced.status, 503 | 504), "{fenced:?}");

    for weaker in [json!({FOLLOWERS: null}), json!({ALONE_AFTER: "1s"})] {
        let refusal = east.must(400, "PUT", "/w/_settings", Some(&weaker));
        assert!(
            refusal["error"]["reason"]
                .as_str()
                .unwrap()
                .contains("accept_data_loss"),
            "{refusal}"
        );
    }
    east.must(
        200,
        "PUT",
        "/w/_settings?accept_data_loss=true",
        Some(&json!({FOLLOWERS: null})),
    );
    let forced = write(east, "/w/_doc/forced");
    assert!(
        forced.status == 201 && forced.warning.is_none(),
        "{forced:?}"
    );
    assert!(east.log().contains("accept_data_loss"));
}
