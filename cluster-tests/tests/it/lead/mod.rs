//! Automatic failover, with two clusters and a witness of one node each. The simulations cover the
//! timing of faults.

mod copies;
mod hidden;
mod operations;
pub(crate) mod regions;
mod rejoin;

use regions::{
    FAILOVER, GROUP, LIMIT, Regions, failover, leads, start_witness, wait_for_lead, write,
    write_eventually,
};
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually};

/// No lease of this length expires while a test runs, so the lead moves only when it is asked to.
const LONG_LEASE: &str = "5m";

fn assert_blocked(node: &TestNode, method: &str, target: &str) {
    let refused = node.must(503, method, target, Some(&json!({})));
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("SERVICE_UNAVAILABLE/1001/replication group [shop]"),
        "{refused}"
    );
}

#[test]
fn a_lost_leader_is_replaced_with_every_acknowledged_write_and_follows_when_it_is_back() {
    let mut regions = Regions::start();
    regions.put_group(true, json!({"lease": "2s"}));
    // On a machine that stalls, the lead may move at any time.
    for id in 0..10 {
        eventually(LIMIT, "a write is acknowledged", || {
            regions.sides.iter().any(|side| write(side, id))
        });
    }
    let lost = regions.leader_with_heir();
    regions.sides[lost].kill();
    let survivor = &regions.sides[1 - lost];
    write_eventually(survivor, 10);
    for id in 0..=10 {
        let target = format!("/shop-orders/_doc/{id}");
        eventually(LIMIT, "the write is there", || {
            survivor
                .client()
                .json("GET", &target, None)
                .is_ok_and(|(status, _)| status == 200)
        });
    }

    regions.sides[lost].restart();
    let follower = &regions.sides[1 - regions.leader_with_heir()];
    eventually(LIMIT, "both have all documents", || {
        follower
            .client()
            .json("GET", "/shop-orders/_doc/10", None)
            .is_ok_and(|(status, _)| status == 200)
    });
}

#[test]
fn secured_clusters_switch_the_lead_there_and_back_and_switch_failover_off() {
    let regions = Regions::start_secured();
    let [east, west] = &regions.sides;
    regions.put_group(true, json!({"lease": LONG_LEASE}));
    assert_eq!(regions.leader_with_heir(), 0);
    assert_blocked(west, "PUT", "/shop-new");
    for (id, (old, new)) in [(east, west), (west, east)].into_iter().enumerate() {
        write_eventually(old, id);
        assert_eq!(
            new.must(200, "POST", &format!("{GROUP}/_promote"), None)["promoted"],
            1
        );
        assert!(!leads(old) && !write(old, 100));
        new.must(200, "GET", &format!("/shop-orders/_doc/{id}"), None);
        assert_eq!(regions.leader_with_heir(), 1 - id);
    }
    assert!(failover(east)["epoch"].as_u64() >= Some(3));
    let votes = regions
        .witness
        .must(200, "GET", "/_plugins/_replication/_votes", None);
    assert_eq!(votes["votes"][0]["group"], "shop");

    west.must(400, "DELETE", GROUP, None);
    west.must(200, "DELETE", FAILOVER, None);
    for side in [east, west] {
        assert_eq!(failover(side), json!({"mode": "off"}));
    }
    write_eventually(east, 2);
}

#[test]
fn a_leader_without_a_quorum_stops_until_an_operator_decides() {
    let mut regions = Regions::start();
    // The follower is not an in-sync standby, so it never takes over.
    regions.put_group(false, json!({"lease": "1s"}));
    write_eventually(&regions.sides[0], 0);
    regions.witness.kill();
    write_eventually(&regions.sides[0], 1);
    regions.sides[1].kill();
    let east = &regions.sides[0];
    // A grant may have been in flight, but no further one can arrive.
    eventually(
        LIMIT,
        "the lease has expired and both voters are missed",
        || {
            let status = failover(east);
            let missed = status["voters"]
                .as_array()
                .unwrap()
                .iter()
                .filter(|voter| voter["reachable"] == false && voter["role"] != "leader");
            missed.count() == 2 && status["state"] == "no_quorum"
        },
    );
    assert!(!leads(east));
    assert_blocked(east, "PUT", "/shop-orders/_doc/2");
    assert_blocked(east, "PUT", "/shop-new");
    east.must(
        503,
        "GET",
        "/shop-orders/_doc/1?consistency=linearizable",
        None,
    );
    east.must(200, "GET", "/shop-orders/_doc/1", None);
    east.must(201, "PUT", "/other/_doc/1", Some(&json!({})));

    east.must(
        200,
        "DELETE",
        &format!("{FAILOVER}?accept_two_leaders=true"),
        None,
    );
    write_eventually(east, 2);
}

#[test]
fn an_observed_group_gets_another_witness_and_is_promoted_without_votes_only_on_request() {
    let mut regions = Regions::start();
    regions.put_group(true, json!({"mode": "observe", "lease": LONG_LEASE}));
    let second = start_witness("second");
    let [east, west] = &mut regions.sides;
    let wish = |witnesses: &[&str], lease: &str| json!({"witnesses": witnesses, "lease": lease});
    for refused in [
        wish(&[], LONG_LEASE),
        wish(&["east"], LONG_LEASE),
        wish(&["w"], "6s"),
        wish(&["w"], "6m"),
    ] {
        west.must(400, "PUT", FAILOVER, Some(&refused));
    }
    for side in [&*east, &*west] {
        side.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {"cluster.remote.w2.seeds": [second.seed()]}})),
        );
    }
    regions.witness.kill();
    west.must(200, "PUT", FAILOVER, Some(&wish(&["w2"], LONG_LEASE)));
    let status = failover(east);
    assert_eq!(
        (
            &status["mode"],
            &status["voters"][2]["name"],
            &status["voters"][3]
        ),
        (&json!("automatic"), &json!("second"), &json!(null))
    );

    eventually(LIMIT, "the follower is an heir", || {
        failover(west)["takeover"]["eligible"] == true
    });
    write_eventually(east, 0);
    east.kill();
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"accept_two_leaders": true})),
    );
    wait_for_lead(west);
    west.must(200, "GET", "/shop-orders/_doc/0", None);
    eventually(LIMIT, "the witness confirms the forced lead", || {
        failover(west)["forced"].is_null()
    });
}
