//! Data moves between architectures: the native program opens what the emulated one has written.
//! Without one, both are the same.

use super::{EAST, LIMIT, Sample, await_health, is_as_recorded};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_state::FEATURE_LEVEL;

/// The indices of the newest sample with the rarer field types, vectors, sort keys and compression.
const INDICES: [&str; 3] = ["kinds", "eighth", "tenth"];

#[test]
fn ci_what_one_program_has_written_is_followed_and_opened_by_the_other() {
    let mut sample = Sample::open(FEATURE_LEVEL);
    sample.assert_answers();
    for index in INDICES {
        let written = sample.east.must(
            200,
            "POST",
            &format!("/{index}/_update_by_query?refresh=true"),
            None,
        );
        assert!(written["updated"].as_u64().unwrap() > 0, "{written}");
        // No later merge may drop deleted documents, which would change the scores.
        sample.east.must(
            200,
            "POST",
            &format!("/{index}/_forcemerge?max_num_segments=1"),
            None,
        );
        sample
            .east
            .must(200, "POST", &format!("/{index}/_flush"), None);
    }
    // This and the later writes are only in the translog.
    sample.east.must(
        201,
        "PUT",
        "/kinds/_doc/logged",
        Some(&json!({"title": "logged"})),
    );
    eventually(LIMIT, "the follower has the last write", || {
        sample
            .west
            .client()
            .json("GET", "/kinds-copy/_doc/logged", None)
            .is_ok_and(|(status, _)| status == 200)
    });

    restart_natively(&mut sample.west);
    sample.assert_replication_goes_on();
    let verified = sample.west.must(
        200,
        "GET",
        "/_plugins/_replication/kinds-copy/_verify",
        None,
    );
    assert_eq!(verified["equal"], true, "{verified}");

    let before = searches(&sample);
    assert!(before.len() > 10);
    restart_natively(&mut sample.east);
    for (found, expected) in searches(&sample).iter().zip(&before) {
        assert!(is_as_recorded(found, expected), "{found}\nwas {expected}");
    }
}

fn restart_natively(node: &mut TestNode) {
    node.kill();
    node.set_program(NODE);
    node.restart();
    await_health(node, "green");
}

/// Returns what `east` now answers to the searches of the sample.
fn searches(sample: &Sample) -> Vec<Value> {
    sample.east.must(200, "POST", "/kinds/_refresh", None);
    let recorded = sample
        .answers
        .iter()
        .filter(|(port, _, target, ..)| *port == EAST && target.ends_with("/_search"));
    recorded
        .map(|(_, method, target, body, _)| {
            let mut found = sample.east.must(200, method, target, body.as_ref());
            found["took"].take();
            found
        })
        .collect()
}
