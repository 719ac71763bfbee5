//! Delayed followers behind two clusters that exchange the lead.

use super::{
    GROUP, LIMIT, answer, connect, count, create, dropped, moment_with, runs_all_rounds, saved,
    settled_count, write,
};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually, eventually_seen};

const INDEX: &str = "shop-orders";
/// After a minute, a follower keeps only the first moment of each 10 s. This many moments span more
/// than that.
const MOMENTS_PER_KEPT: u64 = 12;

/// East leads a synchronous group with failover, west follows, and each of the two has a delayed
/// follower.
struct Chains {
    east: TestNode,
    west: TestNode,
    _witness: TestNode,
    /// Behind east, and behind west.
    souths: [TestCluster; 2],
}

impl Chains {
    /// `nodes` is the size of the cluster behind east. The group is strict without `alone_after`.
    fn start(nodes: usize, alone_after: Option<&str>) -> Chains {
        let chains = std::thread::scope(|scope| {
            let [east, west] =
                ["east", "west"].map(|name| scope.spawn(move || TestNode::start(NODE, name)));
            let souths = [("south-e", nodes), ("south-w", 1)]
                .map(|(name, nodes)| scope.spawn(move || TestCluster::start(NODE, name, nodes)));
            let _witness = TestNode::start_with(NODE, "witness", &["node.roles=cluster_manager"]);
            Chains {
                east: east.join().unwrap(),
                west: west.join().unwrap(),
                _witness,
                souths: souths.map(|south| south.join().unwrap()),
            }
        });
        let Chains {
            east,
            west,
            _witness: witness,
            souths,
        } = &chains;
        for (here, other, name) in [(west, east, "east"), (east, west, "west")] {
            connect(here, other, name);
            connect(here, witness, "w");
            let consent =
                json!({"persistent": {"plugins.replication.leader.may_hold_writes": [name]}});
            here.must(200, "PUT", "/_cluster/settings", Some(&consent));
        }
        create(east, INDEX, 2);
        // No lease of this length expires while a test runs.
        let failover = json!({"witnesses": ["w"], "lease": "5m"});
        let mut group = json!({"leader_alias": "east", "pattern": "shop-*", "synchronous": true, "failover": failover});
        if let Some(limit) = alone_after {
            group["alone_after"] = limit.into();
        }
        west.must(200, "PUT", GROUP, Some(&group));
        wait_for_heir(west);
        for (south, leader) in souths.iter().zip([east, west]) {
            follow(south, leader, "1h");
        }
        chains
    }

    fn moments_with(&self, held: u64) -> [Value; 2] {
        self.souths
            .each_ref()
            .map(|south| moment_with(south.any(), held))
    }

    /// As [`Self::moments_with`], but the times of these moments open the same state after the
    /// moments are thinned out.
    fn lasting_moments_with(&self, held: u64) -> [Value; 2] {
        for (south, first) in self
            .souths
            .iter()
            .map(TestCluster::any)
            .zip(self.moments_with(held))
        {
            let wanted = first["moment"].as_u64().unwrap() + MOMENTS_PER_KEPT;
            let look = || answer(south, "GET", &format!("{GROUP}/_status"), None);
            eventually_seen(
                LIMIT,
                &format!("{} has the moment {wanted}", south.name()),
                look,
                |status| status["tandem"]["group"]["common"]["moment"].as_u64() >= Some(wanted),
            );
        }
        self.moments_with(held)
    }

    /// Checks that both followers have applied nothing, and can still be opened at their `earlier`
    /// moments.
    fn assert_delay_is_kept(&self, earlier: &[Value; 2], later_operations: u64) {
        for (south, moment) in self.souths.iter().map(TestCluster::any).zip(earlier) {
            let status = south.must(200, "GET", &format!("{GROUP}/_status"), None);
            assert_eq!(
                (&status["status"], &status["tandem"]["delay"]["resynced"]),
                (&json!("SYNCING"), &json!([])),
                "{status}"
            );
            assert_eq!(settled_count(south, INDEX), 0, "released before its time");
            let dry_run = south.must(
                200,
                "POST",
                &format!("{GROUP}/_promote?dry_run=true"),
                Some(&json!({"at": moment["at"]})),
            );
            assert_eq!(
                dry_run["way_back"]["dropped_operations"], later_operations,
                "{dry_run}"
            );
        }
    }

    /// Promotes both followers at the times of `moments`, and compares them with `leader`.
    fn assert_promoted_like(&self, moments: &[Value; 2], leader: &TestNode) {
        for (south, moment) in self.souths.iter().map(TestCluster::any).zip(moments) {
            south.must(
                200,
                "POST",
                &format!("{GROUP}/_promote"),
                Some(&json!({"at": moment["at"]})),
            );
            assert_same(&leader.documents(INDEX), &south.documents(INDEX));
            let mapping =
                |node: &TestNode| node.must(200, "GET", &format!("/{INDEX}/_mapping"), None);
            assert_eq!(mapping(south), mapping(leader));
        }
    }
}

fn put_delay(south: &TestCluster, delay: &str) {
    let settings = json!({"index.number_of_replicas": south.nodes.len().min(2) - 1});
    south.any().must(
        200,
        "PUT",
        GROUP,
        Some(&json!({"leader_alias": "up", "pattern": "shop-*", "apply_delay": delay, "settings": settings})),
    );
}

fn follow(south: &TestCluster, leader: &TestNode, delay: &str) {
    connect(south.any(), leader, "up");
    put_delay(south, delay);
    let health = format!("/_cluster/health/{INDEX}?wait_for_status=green&timeout=1s");
    let look = || answer(south.any(), "GET", &health, None);
    eventually_seen(
        LIMIT,
        "all copies of the follower are started",
        look,
        |health| health["timed_out"] == false,
    );
    moment_with(south.any(), 0);
}

fn wait_for_heir(follower: &TestNode) {
    let look = || answer(follower, "GET", &format!("{GROUP}/_failover"), None);
    eventually_seen(
        LIMIT,
        &format!("{} could take over", follower.name()),
        look,
        |failover| failover["takeover"]["eligible"] == true,
    );
}

/// Waits until this many shards retain their operations for the old leader.
fn wait_for_promotion_leases(node: &TestNode, shards: usize) {
    let look = || node.must(200, "GET", &format!("/{INDEX}/_stats?level=shards"), None);
    eventually_seen(
        LIMIT,
        &format!("{shards} shards retain operations for the old leader"),
        look,
        |stats| stats.to_string().matches(r#""id":"promotion""#).count() == shards,
    );
}

#[test]
fn nightly_delayed_followers_keep_their_delay_and_their_moments_through_a_planned_switch_and_a_failback()
 {
    let chains = Chains::start(1, None);
    let Chains { east, west, .. } = &chains;
    write(east, INDEX, 0..20, "first");
    let first = chains.lasting_moments_with(20);
    for (old, new, ids, field) in [
        (east, west, 20..30, "second"),
        (west, east, 30..40, "third"),
    ] {
        new.must(200, "POST", &format!("{GROUP}/_promote"), None);
        write(new, INDEX, ids.clone(), field);
        wait_for_heir(old);
        chains.moments_with(ids.end.into());
        chains.assert_delay_is_kept(&first, u64::from(ids.end) - 20);
    }
    assert!(
        chains
            .souths
            .iter()
            .all(|south| saved(south, INDEX).is_empty())
    );
    chains.assert_promoted_like(&chains.moments_with(40), east);
}

#[test]
fn nightly_after_a_takeover_a_delayed_follower_gives_up_only_what_the_old_leader_never_acknowledged()
 {
    // A strict leader sequences no write once its follower has been silent for 3 s. This one does,
    // and waits longer than the test runs.
    let mut chains = Chains::start(if runs_all_rounds() { 3 } else { 1 }, Some("5m"));
    write(&chains.east, INDEX, 0..20, "first");
    let first = chains.lasting_moments_with(20);

    chains.west.pause();
    let lines: String = (100..110)
        .map(|id| format!("{{\"index\":{{\"_id\":\"{id}\"}}}}\n{{\"id\":\"{id}\"}}\n"))
        .collect();
    let lost = std::thread::scope(|scope| {
        let client = chains.east.client();
        let headers = vec![("Content-Type".into(), "application/x-ndjson".into())];
        let bulk = Request {
            method: "POST".into(),
            target: format!("/{INDEX}/_bulk"),
            headers,
            body: Some(lines.into_bytes()),
            chunked: false,
        };
        scope.spawn(move || {
            eprintln!(
                "the bulk that west cannot confirm: {:?}",
                client.send(&bulk).map(|response| response.text())
            )
        });
        let lost = moment_with(chains.souths[0].any(), 30);
        chains.east.kill();
        lost
    });
    chains.west.kill();
    chains.west.restart();
    let west = &chains.west;
    assert_eq!(
        settled_count(west, INDEX),
        20,
        "west has only what east acknowledged"
    );
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"accept_two_leaders": true})),
    );
    write(west, INDEX, 10..35, "second");
    wait_for_promotion_leases(west, 2);

    chains.east.restart();
    wait_for_heir(&chains.east);
    let last = chains.moments_with(45);
    chains.assert_delay_is_kept(&first, 25);
    assert_eq!(
        chains.souths.each_ref().map(|south| saved(south, INDEX)),
        [dropped(100..110), Vec::new()]
    );
    let promote = format!("{GROUP}/_promote?dry_run=true");
    chains.souths[0].any().must(
        404,
        "POST",
        &promote,
        Some(&json!({"moment": lost["moment"]})),
    );
    chains.souths[0]
        .any()
        .must(400, "POST", &promote, Some(&json!({"at": lost["at"]})));
    wait_for_promotion_leases(west, 0);
    if runs_all_rounds() {
        // Its replica must be in the new history too.
        let south = &mut chains.souths[0];
        let primary = south.primary_of(INDEX, 0);
        south.nodes[primary].kill();
        south.wait_for_nodes(2);
        moment_with(south.any(), 45);
    }
    chains.assert_promoted_like(&last, &chains.west);
}

#[test]
fn ci_a_delayed_follower_that_has_applied_what_its_leader_gives_up_resyncs_by_itself_and_says_so() {
    let east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    let south = TestCluster::start(NODE, "south", 1);
    let follow_group = |here: &TestNode, leader: &TestNode| {
        connect(here, leader, "other");
        here.must(
            200,
            "PUT",
            GROUP,
            Some(&json!({"leader_alias": "other", "pattern": "shop-*"})),
        );
    };
    create(&east, INDEX, 1);
    create(&east, "shop-users", 1);
    follow_group(&west, &east);
    follow(&south, &east, "1s");
    write(&east, INDEX, 0..5, "first");
    write(&east, "shop-users", 0..1, "first");
    eventually(LIMIT, "west has the writes", || {
        count(&west, INDEX) == Some(5) && count(&west, "shop-users") == Some(1)
    });
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    write(&east, INDEX, 100..103, "first");
    eventually(LIMIT, "south has applied what west lacks", || {
        count(south.any(), INDEX) == Some(8)
    });
    put_delay(&south, "1h");

    write(&west, INDEX, 5..7, "second");
    write(&west, "shop-users", 1..4, "second");
    follow_group(&east, &west);
    eventually(LIMIT, "south has resynced", || {
        count(south.any(), INDEX) == Some(7)
    });
    write(&west, INDEX, 7..9, "second");
    moment_with(south.any(), 5);
    let status = south
        .any()
        .must(200, "GET", &format!("{GROUP}/_status"), None);
    assert_eq!(
        (&status["status"], &status["tandem"]["delay"]["resynced"]),
        (&json!("SYNCING"), &json!([INDEX])),
        "{status}"
    );
    assert_eq!(
        [INDEX, "shop-users"].map(|index| settled_count(south.any(), index)),
        [7, 1],
        "later writes, and other indices, are delayed"
    );
    assert_eq!(saved(&south, INDEX), dropped(100..103));
}
