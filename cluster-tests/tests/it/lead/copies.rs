//! Voters that run on copies of their data folders: clones, old copies, and folders that have only
//! moved.

use super::regions::{
    GROUP, LIMIT, Regions, failover, leads, wait_for_lead, write, write_eventually,
};
use crate::cli::{at, findings};
use serde_json::{Value, json};
use std::ops::Range;
use tandem_cluster_tests::process::{TestNode, eventually};

const VOTES: &str = "/_plugins/_replication/_votes";

/// East leads, and has acknowledged the documents 0 to 4.
fn protected() -> Regions {
    let regions = Regions::start();
    regions.put_group(true, json!({"lease": "4s"}));
    assert_eq!(regions.leader_with_heir(), 0);
    write_all(&regions.sides[0], 0..5);
    regions
}

fn write_all(leader: &TestNode, ids: Range<usize>) {
    ids.for_each(|id| write_eventually(leader, id));
}

fn assert_has(node: &TestNode, ids: Range<usize>) {
    for id in ids {
        let target = format!("/shop-orders/_doc/{id}");
        eventually(LIMIT, &target, || {
            node.client()
                .json("GET", &target, None)
                .is_ok_and(|(status, _)| status == 200)
        });
    }
}

fn vote_of(node: &TestNode) -> Value {
    node.must(200, "GET", VOTES, None)["votes"][0].take()
}

fn await_refusal(node: &TestNode, words: &str) {
    eventually(LIMIT, words, || {
        failover(node)["takeover"]["reason"]
            .as_str()
            .is_some_and(|reason| reason.contains(words))
    });
    assert_eq!(failover(node)["takeover"]["eligible"], false);
}

/// Requires that a follower whose leader is lost is not called an in-sync standby, and that its promotion does
/// not claim to be complete.
fn assert_promoted_with_a_warning(node: &TestNode) {
    const WARNING: &str = "may lack acknowledged writes";
    eventually(LIMIT, "it is no heir", || {
        failover(node)["heirs"] == json!(["east"])
    });
    let dry_run = node.must(200, "POST", &format!("{GROUP}/_promote?dry_run=true"), None);
    let index = &dry_run["indices"]["shop-orders"];
    assert!(
        index["warning"]
            .as_str()
            .is_some_and(|warning| warning.contains(WARNING)),
        "{dry_run}"
    );
    assert_ne!(index["synchronous"]["state"], "complete");
    assert!(
        index["shards"]
            .as_array()
            .unwrap()
            .iter()
            .all(|shard| shard["missing_operations"] != 0),
        "{dry_run}"
    );
    at(node, "replication promote --group shop --yes")
        .ends_with(0)
        .says(&[&format!("shop: this cluster {WARNING}"), "unknown"]);
}

/// Requires that nobody is elected within two leases. An election that does not happen shows in no
/// other way.
fn assert_not_elected(node: &TestNode, witness: &TestNode) {
    let epoch = vote_of(witness)["epoch"].take();
    let began = std::time::Instant::now();
    eventually(LIMIT, "two leases pass", || {
        assert!(!leads(node), "{}", failover(node));
        assert_eq!(vote_of(witness)["epoch"], epoch);
        began.elapsed().as_secs() >= 8
    });
}

#[test]
fn nightly_a_follower_and_its_clone_do_not_take_over_until_a_person_has_kept_one() {
    let mut regions = protected();
    let mut clone = regions.sides[1].copy();
    clone.restart();
    let [east, west] = &mut regions.sides;
    eventually(LIMIT, "the leader and the witness notice", || {
        [&*east, &regions.witness]
            .iter()
            .all(|one| vote_of(one)["clones"].is_array())
    });
    let clones = vote_of(east)["clones"][0].take();
    assert!(
        west.url().ends_with(clones["heard"].as_str().unwrap())
            && clone.url().ends_with(clones["barred"].as_str().unwrap()),
        "{clones}"
    );
    eventually(LIMIT, "there is no heir", || {
        failover(east)["heirs"] == json!(["east"])
    });
    await_refusal(west, "another cluster has run with the same identity");
    await_refusal(&clone, "the voters listen to another cluster");
    assert_eq!(
        west.must(200, "GET", &format!("{GROUP}/_readiness"), None)["ready"],
        false
    );
    for node in [&*east, &*west, &clone, &regions.witness] {
        assert_eq!(findings(node, "cluster_cloned").len(), 1, "{}", node.url());
    }
    for node in [&*west, &clone] {
        eventually(LIMIT, "the doctor says that a person has to choose", || {
            let advice: Vec<String> = findings(node, "voter_objects")
                .iter()
                .map(|finding| finding["advice"].to_string())
                .collect();
            !advice.is_empty()
                && advice.iter().all(|one| {
                    one.contains("does not end by itself") && one.contains("replication keep")
                })
        });
    }
    clone.must(409, "POST", &format!("{GROUP}/_promote"), None);

    write_all(east, 5..10);
    west.pause();
    assert!(!write(east, 100), "the clone has confirmed a write");
    east.kill();
    west.resume();
    assert_not_elected(west, &regions.witness);
    assert!(!leads(&clone));

    at(west, "replication keep --yes").ends_with(0);
    eventually(LIMIT, "the voters know the choice", || {
        failover(west)["clones"].is_null()
    });
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    assert_has(west, 0..10);
    east.restart();
    assert_eq!(regions.leader_with_heir(), 1);
    assert!(!leads(&clone));
}

/// West is paused, and its running clone has confirmed the documents 5 to 9. East was killed
/// afterwards.
fn confirmed_by_a_clone() -> (Regions, TestNode) {
    let mut regions = protected();
    let mut clone = regions.sides[1].copy();
    let [east, west] = &mut regions.sides;
    west.pause();
    clone.restart();
    write_all(east, 5..10);
    east.kill();
    (regions, clone)
}

#[test]
fn nightly_a_follower_that_was_away_while_its_clone_confirmed_writes_is_no_heir() {
    let (mut regions, mut clone) = confirmed_by_a_clone();
    let [east, west] = &mut regions.sides;
    clone.kill();
    west.resume();
    assert_not_elected(west, &regions.witness);
    assert_eq!(failover(west)["takeover"]["eligible"], false);

    east.restart();
    west.must(200, "POST", &format!("{VOTES}/_keep"), None);
    assert_eq!(regions.leader_with_heir(), 0);
    regions.sides[0].kill();
    wait_for_lead(&regions.sides[1]);
    assert_has(&regions.sides[1], 0..10);
}

#[test]
fn nightly_the_promotion_of_a_kept_follower_whose_clone_confirmed_writes_warns_of_their_loss() {
    let (regions, mut clone) = confirmed_by_a_clone();
    let west = &regions.sides[1];
    west.resume();
    eventually(LIMIT, "the witness notices", || {
        vote_of(&regions.witness)["clones"].is_array()
    });
    clone.kill();
    west.must(200, "POST", &format!("{VOTES}/_keep"), None);
    await_refusal(west, "may lack acknowledged writes");
    assert_eq!(vote_of(&regions.witness)["heirs"], json!(["east"]));
    assert_promoted_with_a_warning(west);
}

#[test]
fn nightly_a_clone_of_the_leader_never_leads_and_the_leader_goes_on() {
    let mut regions = protected();
    let mut clone = regions.sides[0].copy();
    clone.restart();
    eventually(LIMIT, "the witness notices", || {
        assert!(!leads(&clone));
        vote_of(&regions.witness)["clones"][0]["cluster"] == "east"
    });
    write_all(&regions.sides[0], 5..10);
    assert!(!write(&clone, 100));
    assert_eq!(regions.leader_with_heir(), 0);
    regions.sides[0].kill();
    wait_for_lead(&regions.sides[1]);
    assert_has(&regions.sides[1], 0..10);
    assert!(!leads(&clone));
}

#[test]
fn nightly_a_follower_from_an_old_copy_is_no_heir_until_it_has_caught_up() {
    let mut regions = protected();
    let copy = regions.sides[1].copy();
    let [east, west] = &mut regions.sides;
    write_all(east, 5..10);
    east.must(201, "PUT", "/shop-new/_doc/1", Some(&json!({})));
    west.roll_back_to(&copy);
    east.kill();
    west.restart();
    await_refusal(west, "started from a copy of its data");
    assert_not_elected(west, &regions.witness);

    east.restart();
    assert_eq!(regions.leader_with_heir(), 0);
    regions.sides[0].kill();
    wait_for_lead(&regions.sides[1]);
    assert_has(&regions.sides[1], 0..10);
    regions.sides[1].must(200, "GET", "/shop-new/_doc/1", None);
}

#[test]
fn nightly_the_witness_knows_a_follower_from_an_old_image_of_its_disk() {
    let mut regions = protected();
    let copy = regions.sides[1].copy();
    // An image has the folder itself, so nothing in it says that it is a copy.
    std::fs::remove_file(copy.data().join("raft/birthmark")).unwrap();
    let [east, west] = &mut regions.sides;
    west.kill();
    west.restart();
    write_all(east, 5..10);
    west.roll_back_to(&copy);
    east.kill();
    west.restart();
    assert_not_elected(west, &regions.witness);
    await_refusal(west, "started from a copy of its data");
    assert_promoted_with_a_warning(west);
}

#[test]
fn nightly_a_witness_from_an_old_copy_does_not_give_the_lead_back_to_a_deposed_leader() {
    let mut regions = protected();
    let copy = regions.witness.copy();
    let [east, west] = &mut regions.sides;
    east.kill();
    write_all(west, 5..10);
    west.kill();
    regions.witness.roll_back_to(&copy);
    regions.witness.restart();
    east.restart();
    assert_not_elected(east, &regions.witness);
    assert_eq!(findings(&regions.witness, "voter_copied").len(), 1);

    west.restart();
    let leader = regions.leader_with_heir();
    assert_has(&regions.sides[leader], 0..10);
    eventually(LIMIT, "the witness votes again", || {
        vote_of(&regions.witness)["abstains"].is_null()
    });
}

#[test]
fn nightly_restarts_and_moved_folders_need_no_person() {
    let mut regions = protected();
    let [east, west] = &mut regions.sides;
    for node in [&mut *west, &mut regions.witness] {
        let moved = node.copy();
        node.roll_back_to(&moved);
        node.restart();
        write_all(east, 5..10);
        eventually(LIMIT, "it votes again", || {
            vote_of(node)["abstains"].is_null()
        });
    }
    let leader = regions.leader_with_heir();
    regions.sides.iter_mut().for_each(TestNode::kill);
    regions.witness.kill();
    regions.witness.restart();
    let follower = &mut regions.sides[1 - leader];
    follower.restart();
    wait_for_lead(follower);
    assert_has(follower, 0..10);
    assert!(vote_of(&regions.witness)["clones"].is_null());
}

/// Returns the warning of a promotion that asks no voter.
fn warning_of_forced_promotion(node: &TestNode) -> String {
    let report = node.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"accept_two_leaders": true})),
    );
    let index = &report["indices"]["shop-orders"];
    assert!(
        index["shards"]
            .as_array()
            .unwrap()
            .iter()
            .all(|shard| shard["missing_operations"] != 0),
        "{report}"
    );
    index["warning"].as_str().unwrap_or_default().to_owned()
}

#[test]
fn ci_a_follower_that_no_other_voter_has_answered_since_its_start_is_promoted_with_a_warning() {
    let mut regions = protected();
    regions.witness.kill();
    let [east, west] = &mut regions.sides;
    west.kill();
    east.kill();
    west.restart();
    eventually(LIMIT, "it has asked every voter", || {
        let (_, status) = west
            .client()
            .json("GET", &format!("{GROUP}/_failover"), None)
            .unwrap_or_default();
        status["voters"]
            .as_array()
            .is_some_and(|voters| voters.iter().all(|voter| voter["reachable"].is_boolean()))
    });
    await_refusal(west, "the witness [witness] does not answer");
    assert_eq!(failover(west)["heirs"], json!(["east"]));
    let warning = warning_of_forced_promotion(west);
    assert!(warning.contains("the voters cannot tell"), "{warning}");
}

#[test]
fn ci_a_paused_follower_is_promoted_with_a_warning() {
    let mut regions = protected();
    let [east, west] = &mut regions.sides;
    west.must(200, "POST", &format!("{GROUP}/_pause"), Some(&json!({})));
    east.kill();
    let warning = warning_of_forced_promotion(west);
    assert!(
        warning.contains("may lack acknowledged writes"),
        "{warning}"
    );
}

#[test]
fn ci_a_follower_whose_leader_went_on_alone_is_promoted_with_a_warning() {
    let mut regions = protected();
    let [east, west] = &mut regions.sides;
    west.pause();
    east.must(
        200,
        "PUT",
        &format!("{GROUP}/_alone_after?accept_data_loss=true"),
        Some(&json!({"alone_after": "1s"})),
    );
    write_all(east, 5..7);
    east.kill();
    west.resume();
    eventually(LIMIT, "it is no heir", || {
        vote_of(west)["heirs"] == json!(["east"])
    });
    let warning = warning_of_forced_promotion(west);
    assert!(
        warning.contains("may lack acknowledged writes"),
        "{warning}"
    );
}
