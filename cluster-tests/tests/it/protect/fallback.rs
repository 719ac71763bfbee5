//! How a leader continues without its standby.

use super::operator::Operator;
use super::{Clusters, GROUP, write};
use serde_json::json;
use tandem_common::settings::catalogue::ALONE_AFTER;

#[test]
fn ci_the_indices_of_a_group_fall_back_together_and_at_once_after_a_shutdown() {
    let mut clusters = Clusters::start(|_| {});
    write(&clusters.east, 201, "/carts/_doc/1");
    clusters.east.must(
        200,
        "PUT",
        "/ledger",
        Some(&json!({"settings": {ALONE_AFTER.key: "-1"}})),
    );
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby continue");

    clusters.west.kill();
    write(&clusters.east, 201, "/orders/_doc/2");
    write(&clusters.east, 201, "/carts/_doc/2?timeout=3s");
    write(&clusters.east, 503, "/ledger/_doc/1?timeout=1s");
    clusters.west.restart();
    operator.wait_until_protected();

    clusters.east.must(
        200,
        "PUT",
        &format!("{GROUP}/_alone_after"),
        Some(&json!({"alone_after": "1h"})),
    );
    clusters.west.stop_in_order();
    write(&clusters.east, 201, "/orders/_doc/3");
    write(&clusters.east, 201, "/carts/_doc/3");
    write(&clusters.east, 503, "/ledger/_doc/1?timeout=1s");
}
