//! The idle streams of a connection share one heartbeat.

use super::{FOLLOWERS, LIMIT, Pair, Shape, part, send, write};
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::process::eventually;

/// Shorter than the interval of idle responses, each of which brings a message on its own stream.
const SOON: Duration = Duration::from_secs(15);

/// Two nodes with four shards each, so that half of the streams are relayed.
#[test]
fn ci_silent_streams_are_as_alive_as_their_connection_and_answer_when_asked() {
    let pair = Pair::start(
        "heartbeat",
        &Shape {
            more_nodes: 1,
            settings: json!({"number_of_shards": 8}),
            ..Shape::default()
        },
    );
    let east = pair.east.any();
    let west = pair.west.any();
    west.pause();
    eventually(LIMIT, "the silence is noticed", || {
        part(east, "w")["connected"] == false
    });
    west.resume();
    eventually(SOON, "every shard hears the follower", || {
        part(east, "w")["connected"] == true
    });
    assert_eq!(write(east, "/w/_doc/late").status, 201);
    eventually(SOON, "the follower agrees on every shard", || {
        send(east, "PUT", "/w/_settings", Some(&json!({FOLLOWERS: null}))).status == 200
    });
}
