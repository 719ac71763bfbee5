//! The life of a pair under `tandem dr`, for an owner who has saved contexts and never names a
//! group.

use super::operator::Operator;
use super::{Clusters, LIMIT, write};
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually};

#[test]
fn ci_a_saved_url_needs_no_options_and_drills_and_deletions_need_no_group() {
    let clusters = Clusters::start(TestNode::secure);
    let Clusters {
        east,
        west,
        witness,
        ..
    } = &clusters;
    let operator = Operator::new(&[east, west, witness]);
    let tandem = |words: &str| operator.shell(&format!("tandem {words}"));
    write(east, 201, "/orders/_doc/1");
    tandem(&format!(
        "protect {} {}/ --witness {} --without-standby continue",
        east.url(),
        west.url(),
        witness.url()
    ))
    .ends_with(0);
    operator.wait_until_protected();
    tandem(&format!("dr status --url {}", west.url())).says(&["west (this cluster)"]);
    tandem(&format!(
        "dr status --url {} --user admin:wrong",
        west.url()
    ))
    .ends_with(1)
    .says(&["wants a user and password"]);
    // Another name for the same node gets neither the authority nor the password.
    tandem(&format!(
        "dr status --url {}",
        west.url().replace("127.0.0.1", "localhost")
    ))
    .ends_with(1);
    let both = format!(
        "cat {} {} > both.pem",
        east.ca_file().display(),
        west.ca_file().display()
    );
    operator
        .shell(&format!(
            "{both}; tandem dr status --url {} --cacert both.pem",
            west.url()
        ))
        .ends_with(1)
        .says(&["wants a user"]);
    tandem("dr status --context witness")
        .says(&["is the witness of east and west", "Ask one of those two"]);

    tandem("dr drill start --prefix drill- --context west")
        .ends_with(0)
        .says(&["of the pair", "tandem dr drill end --context west"]);
    west.must(200, "GET", "/drill-orders/_doc/1", None);
    tandem("dr drill end --context west").ends_with(0);
    for words in [
        "drill list --context west",
        "drill start --context east",
        "drill end --context west",
        "rejoin --yes --context east",
    ] {
        let shown = tandem(&format!("dr {words} 2>&1")).printed;
        assert!(!shown.to_lowercase().contains("group"), "{words}: {shown}");
    }

    // The default data folder is of another cluster.
    let folder = format!(
        "mkdir -p data/tls; cp {} data/tls/ca.pem; export TANDEM_CONFIG=node.yml",
        east.ca_file().display()
    );
    let status = operator.shell(&format!(
        "{folder}; echo 'path.data: data' > node.yml; tandem dr status --url {}",
        west.url()
    ));
    status.says(&["west (this cluster)"]);

    let user = "req PUT /_plugins/_security/api/internalusers/joe --body '{\"password\": \"a-long-Pass-4-him!\"}'";
    tandem(&format!("{user} --context west"))
        .ends_with(1)
        .says(&["joe --body <BODY> --context east"]);
    tandem("context use west").ends_with(0);
    tandem(user).ends_with(0).says(&["goes to the leader east"]);
    std::fs::write(
        east.ca_file().with_file_name("roles.yml"),
        "_meta: {type: roles, config_version: 2}\nclerk: {}\n",
    )
    .unwrap();
    let import = format!(
        "security import --file {}",
        east.ca_file().with_file_name("roles.yml").display()
    );
    tandem(&format!("{import} --context west"))
        .ends_with(1)
        .says(&["only the leader can run this"]);
    tandem(&import)
        .ends_with(0)
        .says(&["goes to the leader east", "changes applied: 1"]);

    east.must(200, "DELETE", "/orders", None);
    eventually(LIMIT, "the standby lists the index", || {
        tandem("dr undelete --context west")
            .printed
            .contains(" orders ")
    });
    tandem("dr undelete restore orders --as saved --context west").ends_with(0);
    west.must(200, "GET", "/saved/_doc/1", None);
}

#[test]
fn ci_a_restore_goes_to_the_leader_unless_the_standby_is_named() {
    let clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby continue");
    let restore = "tandem archive restore vault --indices 'orders*' --at '5 minutes ago' --yes";

    operator
        .shell(&format!("{restore} --context west"))
        .ends_with(1)
        .says(&["west is the standby", &format!("{restore} --context east")]);
    operator.shell("tandem context use west").ends_with(0);
    // There is no such repository, and the advice for that names the cluster that was asked.
    operator
        .shell(restore)
        .ends_with(1)
        .says(&["goes to the leader east", "LOCATION --context east"]);
}

#[test]
fn ci_a_named_standby_with_a_witness_restores_only_under_names_that_the_pair_leaves_out() {
    let folder = tempfile::tempdir().unwrap();
    let clusters =
        Clusters::start(|node| node.configure([format!("path.repo={}", folder.path().display())]));
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby continue");
    let tandem = |words: &str| operator.shell(&format!("tandem {words}"));
    tandem("snapshot repositories add vault vault --context east").ends_with(0);
    tandem("snapshot create vault monday --context east").ends_with(0);
    eventually(LIMIT, "the standby has the repository", || {
        tandem("snapshot list vault --context west")
            .printed
            .contains("monday")
    });

    tandem("snapshot restore vault monday --prefix .old- --yes --context west").ends_with(0);
    clusters.west.must(200, "GET", "/.old-orders/_doc/1", None);
    tandem("snapshot restore vault monday --prefix old- --yes --context west")
        .ends_with(1)
        .says(&["old- --yes --context east"]);
    tandem("snapshot restore vault monday --yes --context west")
        .ends_with(1)
        .says(&["monday --yes --context east"]);
}

#[test]
fn ci_a_command_goes_to_the_leader_only_as_the_same_user() {
    let clusters = Clusters::start(TestNode::secure);
    let Clusters { east, west, .. } = &clusters;
    let operator = Operator::protecting(&clusters, "--without-standby continue");
    let tandem = |words: &str| operator.shell(&format!("tandem {words}"));
    let users = "/_plugins/_security/api/internalusers";
    let password = "a-long-Pass-4-him!";
    east.must(
        201,
        "PUT",
        &format!("{users}/joe"),
        Some(&json!({"password": password, "opendistro_security_roles": ["all_access"]})),
    );
    eventually(LIMIT, "the standby has the user", || {
        west.must(200, "GET", users, None).get("joe").is_some()
    });
    let save = |name: &str, node: &TestNode| {
        let reach = format!(
            "--url {} --cacert {} --user joe",
            node.url(),
            node.ca_file().display()
        );
        operator
            .shell(&format!(
                "export TANDEM_PASSWORD='{password}'; tandem context set {name} {reach}"
            ))
            .ends_with(0);
    };
    save("joe-west", west);
    tandem("context use joe-west").ends_with(0);

    let change = format!("req DELETE {users}/joe");
    tandem(&change)
        .ends_with(1)
        .says(&["is of another user", &format!("{change} --context east")]);
    east.must(200, "GET", &format!("{users}/joe"), None);
    save("joe-east", east);
    tandem("archive flush").says(&["with the context joe-east"]);

    // Only the standby's refusal tells that a role is not its own.
    tandem("context use west").ends_with(0);
    tandem("req PUT /_plugins/_security/api/roles/clerk --body {}")
        .ends_with(0)
        .says(&["goes to the leader east"]);
}

#[test]
fn ci_without_a_witness_every_command_of_the_leader_finds_it_also_after_a_failover() {
    let folder = tempfile::tempdir().unwrap();
    let mut clusters =
        Clusters::start(|node| node.configure([format!("path.repo={}", folder.path().display())]));
    let operator = Operator::protecting(&clusters, "--without-standby continue");
    let tandem = |words: &str| operator.shell(&format!("tandem {words}"));
    tandem("context use west").ends_with(0);
    for words in [
        "snapshot repositories add vault vault",
        "snapshot create vault monday",
        "archive start vault",
        "archive flush",
        "alter orders --shards 2 --dry-run",
        "archive stop --yes",
    ] {
        let named = tandem(&format!("{words} --context west")).ends_with(1);
        named.says(&[
            "only the leader can run this",
            &format!("tandem {words} --context east"),
        ]);
        assert_eq!(named.printed, "");
        tandem(words)
            .ends_with(0)
            .says(&["goes to the leader east"]);
    }
    tandem("snapshot restore vault monday --prefix old- --yes")
        .ends_with(0)
        .says(&["runs at the standby west"]);
    clusters.west.must(200, "GET", "/old-orders", None);
    clusters.east.must(404, "GET", "/old-orders", None);

    operator.shell("echo '{\"n\": 1}' > rows.json").ends_with(0);
    assert!(
        !tandem("load orders rows.json 2>&1")
            .ends_with(0)
            .printed
            .contains("goes to the leader")
    );
    let mut definition = clusters.west.must(200, "GET", super::GROUP, None)["definition"].take();
    for option in [
        "forward_writes",
        "forward_requests",
        "refuse_writes_if_replaced",
        "refuse_stale_reads",
    ] {
        definition[option] = false.into();
    }
    clusters
        .west
        .must(200, "PUT", super::GROUP, Some(&definition));
    tandem("load orders rows.json")
        .ends_with(0)
        .says(&["goes to the leader east"]);

    clusters.east.kill();
    let says_none_leads = || {
        tandem("snapshot create vault tuesday 2>&1")
            .printed
            .contains("knows of no cluster that takes writes")
    };
    eventually(LIMIT, "the command finds no leader", says_none_leads);
    tandem("dr failover --yes").ends_with(0);
    tandem("context use east").ends_with(0);
    assert!(
        !tandem("load drill-orders rows.json 2>&1")
            .ends_with(1)
            .printed
            .contains("goes to the leader")
    );
    tandem("snapshot create vault tuesday")
        .ends_with(0)
        .says(&["east does not answer, so this goes to the leader west"]);
}

#[test]
fn ci_a_leader_without_its_standby_leads_alone_and_keeps_its_witness() {
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby stop");
    clusters.west.kill();
    let status = || operator.shell("tandem dr status --context east").printed;
    eventually(LIMIT, "the status has the command", || {
        status().contains("tandem dr lead-alone --context east")
    });
    operator
        .shell("tandem dr lead-alone --yes --context east")
        .ends_with(0)
        .says(&["east leads alone, without a standby."]);
    write(&clusters.east, 201, "/orders/_doc/2");
    operator
        .shell("tandem dr status --context east")
        .says(&["witness is reachable"]);
}

#[test]
fn ci_a_leader_without_both_others_leads_alone_only_if_two_leaders_are_accepted() {
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby stop");
    let lead_alone =
        |options: &str| operator.shell(&format!("tandem dr lead-alone --yes {options}"));
    lead_alone("--accept-two-leaders --context west")
        .ends_with(1)
        .says(&["west does not lead"]);
    lead_alone("--accept-two-leaders --context east")
        .ends_with(1)
        .says(&["east reaches west"]);

    let Clusters {
        east,
        west,
        witness,
        ..
    } = &mut clusters;
    west.kill();
    witness.kill();
    let says_both_are_lost = || {
        operator
            .shell("tandem dr status --context east")
            .printed
            .contains("stays away for five minutes")
    };
    eventually(
        LIMIT,
        "the status says that both are lost",
        says_both_are_lost,
    );
    lead_alone("--context east")
        .ends_with(4)
        .says(&["Make certain that west has not taken over"]);
    write(east, 503, "/orders/_doc/2?timeout=1s");

    lead_alone("--accept-two-leaders --context east")
        .ends_with(0)
        .says(&["protect east west --witness witness --without-standby stop"]);
    write(east, 201, "/orders/_doc/2");
    operator
        .shell("tandem dr status --context east")
        .says(&["automatic failover has been off since"]);

    // The other two know nothing of that, and elect west, which lacks the write.
    east.kill();
    west.restart();
    witness.restart();
    super::wait_until_leading(&west.client());
    east.restart();
    let status = |cluster: &str| {
        operator
            .shell(&format!("tandem dr status --context {cluster}"))
            .printed
    };
    for cluster in ["east", "west"] {
        eventually(LIMIT, "it asks for a rejoin", || {
            status(cluster).contains("1 write that west lacks")
        });
        let printed = status(cluster);
        assert!(
            printed.contains("tandem dr rejoin --context east")
                && !printed.contains("Nothing to do"),
            "{printed}"
        );
        assert!(
            !printed
                .to_lowercase()
                .contains("no acknowledged write was lost"),
            "{printed}"
        );
    }
    operator
        .shell("tandem dr rejoin --yes --context east")
        .ends_with(0)
        .says(&["1 lost write"]);
    assert!(!status("west").contains("never acknowledged"));
}
