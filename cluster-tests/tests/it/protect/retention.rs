//! What a standby keeps of deleted and retired indices, and what its full disk does to clients.

use super::{Clusters, LIMIT, PROTECTION, set, write};
use crate::cli::at;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually};

fn metric(node: &TestNode, name: &str) -> u64 {
    node.scrape()
        .lines()
        .find(|line| line.starts_with(&format!("tandem_replication_{name}")))
        .unwrap()
        .rsplit(' ')
        .next()
        .unwrap()
        .parse()
        .unwrap()
}

#[test]
fn ci_the_standby_deletes_with_its_leader_and_forwards_writes_with_a_full_disk() {
    let clusters =
        Clusters::start(|node| node.configure(["cluster.info.update.interval=10s".to_owned()]));
    let Clusters { east, west, .. } = &clusters;
    for index in ["logs-1", "logs-2", "logs-3", "logs-4", "other", "orders"] {
        write(east, 201, &format!("/{index}/_doc/1"));
    }
    clusters
        .protect("--without-standby continue")
        .ends_with(0)
        .says(&["east sets plugins.replication.replicate.delete_index"]);
    // This is a pair of release 0.11.
    set(
        west,
        &json!({"plugins.replication.replicate.delete_index": null}),
    );
    east.must(200, "DELETE", "/logs-1,logs-2,other", None);
    clusters
        .protect("")
        .ends_with(0)
        .says(&["west sets plugins.replication.replicate.delete_index"]);
    assert!(metric(west, "retired_bytes") > 0 && metric(west, "deleted_bytes") == 0);
    east.must(200, "DELETE", "/logs-3", None);

    at(west, "dr undelete purge logs-* --retired")
        .ends_with(4)
        .says(&["Delete 2 retired indices (", "nowhere else"]);
    at(west, "dr undelete purge *,-other --retired --yes")
        .ends_with(1)
        .says(&["without exclusions"]);
    let unconfirmed = west.must(
        200,
        "POST",
        "/_plugins/_replication/_retired/_purge",
        Some(&json!({"pattern": "*", "ids": []})),
    );
    assert_eq!(unconfirmed["retired"], json!([]));
    at(west, "dr undelete purge logs-* --retired --yes")
        .ends_with(0)
        .says(&["Purged 2 retired"]);
    at(west, "dr undelete purge * --retired --yes")
        .ends_with(0)
        .says(&["Purged 1 retired"]);
    assert!(metric(west, "retired_bytes") == 0 && metric(west, "deleted_bytes") > 0);
    west.must(200, "GET", "/logs-4/_doc/1", None);

    set(
        west,
        &["low", "high", "flood_stage"]
            .map(|mark| {
                (
                    format!("cluster.routing.allocation.disk.watermark.{mark}"),
                    "0.0001%",
                )
            })
            .into_iter()
            .collect(),
    );
    eventually(LIMIT, "the disk is full", || {
        west.must(200, "GET", "/orders/_settings?local=true", None)
            .to_string()
            .contains("read_only_allow_delete")
    });
    for target in [
        "/orders/_doc/2",
        "/orders/_doc/3?refresh=wait_for",
        "/logs-5/_doc/1?refresh=true",
    ] {
        west.must(201, "PUT", target, Some(&json!({"new_field": 1})));
        east.must(200, "GET", target.split('?').next().unwrap(), None);
    }
    west.must(
        200,
        "POST",
        "/orders/_update/1",
        Some(&json!({"doc": {"n": 1}})),
    );
    west.must(200, "DELETE", "/orders/_doc/2", None);
    assert_eq!(
        west.must(200, "POST", "/logs-4/_update_by_query", None)["updated"],
        1
    );
    west.must(
        200,
        "PUT",
        "/orders/_mapping",
        Some(&json!({"properties": {"more": {"type": "long"}}})),
    );
}

#[test]
fn ci_clusters_in_the_wrong_order_need_their_own_confirmation_and_the_aliases_come_back() {
    let clusters = Clusters::start(|_| ());
    let Clusters { east, west, .. } = &clusters;
    // The test index has the name of the real one.
    write(east, 201, "/orders/_doc/test");
    for index in ["orders", "carts"] {
        west.must(
            200,
            "PUT",
            &format!("/{index}"),
            Some(&json!({"aliases": {"shop": {"is_write_index": index == "orders"}}})),
        );
    }
    west.must(
        201,
        "PUT",
        "/shop/_doc/1",
        Some(&json!({"text": format!("{:?}", Vec::from_iter(0..9_000))})),
    );
    clusters
        .protect("--without-standby stop --dry-run")
        .ends_with(3)
        .says(&["west would retire", "in 2 indices", "orders ("]);
    clusters
        .protect("--without-standby stop --yes")
        .ends_with(4)
        .says(&["wrong way round", "--accept-data-loss"]);
    assert_eq!(east.must(200, "GET", "/_remote/info", None), json!({}));
    let [leader, standby] = [east, west].map(|node| node.must(200, "GET", PROTECTION, None));
    let request = json!({"leader": leader, "standby": standby, "without_standby": "stop"});
    assert!(
        west.must(400, "POST", PROTECTION, Some(&request))
            .to_string()
            .contains("accept_data_loss")
    );

    clusters
        .protect("--without-standby stop --yes --accept-data-loss")
        .ends_with(0);
    at(west, "dr undelete restore carts").ends_with(0);
    at(west, "dr remove --yes").ends_with(0);
    set(west, &json!({"cluster.blocks.read_only": null}));
    west.must(200, "DELETE", "/orders", None);
    at(west, "dr undelete restore orders").ends_with(0);
    assert_eq!(
        west.must(200, "GET", "/_alias/shop", None)
            .as_object()
            .unwrap()
            .len(),
        2
    );
    assert_eq!(
        west.must(200, "PUT", "/shop/_doc/1", Some(&json!({})))["_index"],
        "orders"
    );
}
