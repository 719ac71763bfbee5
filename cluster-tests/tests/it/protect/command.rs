//! What the command does, refuses and repeats.

use super::{Clusters, GROUP, LIMIT, PROTECTION, wait_until_leading, wait_until_ready};
use crate::cli::{at, command, findings, run};
use crate::lost_writes::{LOST, save};
use crate::metadata::deleted::deleted_path;
use serde_json::{Value, json};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{TestNode, eventually};

const DELETED: &str = "/_plugins/_replication/_deleted";
const PASSWORD: &str = "Of-1-long-passphrase!";

#[test]
fn one_command_protects_three_secured_clusters_and_bears_repeating_after_a_takeover() {
    let mut clusters = Clusters::start(TestNode::secure);
    let west = clusters.change_password_of_west("Another-Otter-52-lamp");
    clusters
        .protect("")
        .ends_with(1)
        .says(&["--without-standby"]);
    let plan = clusters
        .protect("--without-standby continue --dry-run")
        .ends_with(0);
    plan.says(&[
        "witness trusts the certificates of east",
        "east connects to west",
        "west adds east to",
        "west takes over by itself",
    ]);
    assert_eq!(west.must(200, "GET", "/_remote/info", None), json!({}));
    clusters
        .protect("--without-standby continue")
        .ends_with(0)
        .says(&["Protected: east leads", "tandem-ca.pem"]);
    assert_eq!(
        west.must(200, "GET", "/_plugins/_replication/_readiness", None)["ready"],
        true
    );

    // An application has one user and one file for both clusters.
    let user = json!({"password": PASSWORD, "opendistro_security_roles": ["all_access"]});
    clusters.east.must(
        201,
        "PUT",
        "/_plugins/_security/api/internalusers/app",
        Some(&user),
    );
    let authorities = std::fs::read_to_string(clusters.ca_file()).unwrap();
    assert_eq!(
        (
            authorities.matches("BEGIN CERTIFICATE").count(),
            authorities.matches("BEGIN").count()
        ),
        (2, 2)
    );
    let apps = [&clusters.east, &clusters.west].map(|node| {
        Client::new(&node.url())
            .unwrap()
            .trusting(&authorities)
            .as_user("app", PASSWORD)
    });
    for (id, app) in apps.iter().enumerate() {
        app.must(201, "PUT", &format!("/orders/_doc/{id}"), Some(&json!({})));
    }
    assert_eq!(
        clusters.protect("--json").ends_with(0).json()["steps"],
        json!([])
    );

    let describe = |app: &Client, text: &str| {
        app.must(
            200,
            "PUT",
            "/_ingest/pipeline/p",
            Some(&json!({"description": text, "processors": []})),
        )
    };
    describe(&apps[0], "of east");
    clusters.east.kill();
    wait_until_leading(&west);
    describe(&apps[1], "of west");
    apps[1].must(200, "GET", "/orders/_doc/0", None);
    apps[1].must(201, "PUT", "/orders/_doc/2", Some(&json!({})));
    let standby_of = |leader: &Client| {
        leader.must(
            200,
            "GET",
            "/_plugins/_replication/_readiness?include_standbys=true",
            None,
        )["standbys"][0]
            .take()
    };
    assert!(standby_of(&west)["not_asked"].is_string());
    clusters.east.restart();
    let east = clusters.east.client();
    wait_until_ready(&east);
    eventually(LIMIT, "the leader hears that its standby is ready", || {
        standby_of(&west)["ready"] == true
    });
    assert_eq!(
        east.must(200, "GET", LOST, None)["definitions"],
        json!([]),
        "only the new leader has changed the pipeline"
    );
    // The consents and roles that the command has given let a lost write through, with its new
    // field.
    save(
        &clusters.east,
        "orders",
        &[("lost".to_owned(), 1, Some(json!({"by": "east"})))],
    );
    // The file is made up, and the leader has no history back to its first operation.
    let overwrite = json!({"conflicts": "overwrite"});
    let replayed = apps[0].must(
        200,
        "POST",
        &format!("{LOST}/orders/_replay"),
        Some(&overwrite),
    );
    assert_eq!(replayed["written"], 1, "{replayed}");
    assert_eq!(
        apps[1].must(200, "GET", "/orders/_doc/lost", None)["_source"]["by"],
        "east"
    );
    // And a user that the leader has no record of, for whoever may create users.
    let late = "/_plugins/_security/api/internalusers/late";
    west.must(201, "PUT", late, Some(&json!({"password": PASSWORD})));
    eventually(LIMIT, "the standby has the user", || {
        east.json("GET", late, None)
            .is_ok_and(|(status, _)| status == 200)
    });
    west.must(200, "DELETE", late, None);
    let record = west.must(200, "GET", DELETED, None)["deleted"].take();
    let record = record
        .as_array()
        .unwrap()
        .iter()
        .find(|one| one["name"] == "late")
        .unwrap();
    west.must(
        200,
        "DELETE",
        &format!("{DELETED}/{}", record["id"].as_str().unwrap()),
        None,
    );
    east.must(
        200,
        "POST",
        &format!("{}/_restore", deleted_path(&clusters.east, "late")),
        None,
    );
    west.must(200, "GET", late, None);
    let again = clusters.protect("--json").ends_with(0).json();
    assert_eq!(
        (&again["leader"], &again["steps"]),
        (&json!("west"), &json!([]))
    );

    let switched = east.must(
        200,
        "POST",
        &format!(
            "{GROUP}/_switchover?wait_for_completion=true&timeout={}s",
            LIMIT.as_secs()
        ),
        None,
    );
    assert_eq!(switched["state"], "done", "{switched}");
    apps[0].must(200, "GET", "/orders/_doc/2", None);
    apps[1].must(201, "PUT", "/orders/_doc/3", Some(&json!({})));
}

#[test]
fn ci_the_command_asks_before_it_retires_an_index_and_finishes_what_was_cut_off() {
    let clusters = Clusters::start(|_| ());
    let east = &clusters.east;
    let west = &clusters.west;
    west.must(201, "PUT", "/stray/_doc/1", Some(&json!({})));
    clusters
        .protect("--dry-run")
        .ends_with(3)
        .says(&["west has indices and east has none", "--without-standby"]);
    east.must(
        201,
        "PUT",
        "/orders/_doc/1",
        Some(&json!({"text": format!("{:?}", Vec::from_iter(0..9_000))})),
    );
    clusters
        .protect("--without-standby stop")
        .ends_with(4)
        .says(&["are retired: stray"]);

    // A first run was interrupted after the leader's share.
    let [leader, standby] = [east, west].map(|node| node.must(200, "GET", PROTECTION, None));
    east.must(
        200,
        "POST",
        PROTECTION,
        Some(&json!({"leader": leader, "standby": standby, "without_standby": "stop"})),
    );
    clusters
        .protect("--without-standby stop --yes")
        .ends_with(0)
        .says(&["east connects to witness", "Protected"]);
    west.must(200, "GET", "/orders/_doc/1", None);
    assert_eq!(
        west.must(200, "GET", "/_plugins/_replication/_retired", None)["retired"][0]["index"],
        "stray"
    );
    assert!(!clusters.ca_file().exists());

    east.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"plugins.replication.leader.allowed_forwarders": null}})),
    );
    clusters
        .protect("--without-standby continue")
        .ends_with(0)
        .says(&["east adds west to", "writes continue after 5s"]);
    eventually(LIMIT, "the leader has the new answer", || {
        east.must(200, "GET", PROTECTION, None)["without_standby"] == "continue"
    });

    west.must(200, "POST", &format!("{GROUP}/_pause"), Some(&json!({})));
    assert!(
        findings(east, "standby_not_ready")[0]["message"]
            .as_str()
            .unwrap()
            .contains("the replication is paused")
    );
    at(east, "status").says(&["west is not ready"]);
}

#[test]
fn ci_a_failback_names_the_hidden_indices_that_stay_behind_and_so_do_both_doctors_afterwards() {
    let mut clusters = Clusters::start(|_| ());
    let protect = format!(
        "protect {} {} --without-standby continue",
        clusters.east.url(),
        clusters.west.url()
    );
    clusters
        .east
        .must(201, "PUT", "/orders/_doc/1", Some(&json!({})));
    run(&mut command(&protect)).ends_with(0);
    clusters.east.kill();
    at(&clusters.west, "replication promote --all --yes")
        .ends_with(0)
        .says(&["may be missing: the leader falls back"]);
    clusters.west.must(
        200,
        "PUT",
        "/hid",
        Some(&json!({"settings": {"index.hidden": true}})),
    );
    clusters.west.must(200, "PUT", "/.app", None);
    clusters.east.restart();
    let told = [
        "will exist only in west",
        "[.app]",
        "[hid]",
        "west forwards them to east",
    ];
    at(
        &clusters.east,
        "replication failback --all --from west --yes",
    )
    .ends_with(0)
    .says(&told);
    for node in [&clusters.east, &clusters.west] {
        eventually(LIMIT, "the doctor names them", || {
            json!(findings(node, "only_in_standby"))
                .to_string()
                .contains("[.app], [hid]")
        });
    }
}

#[test]
fn the_dry_run_of_a_group_names_all_that_is_missing() {
    let Clusters {
        east,
        west,
        witness,
        ..
    } = &Clusters::start(|_| ());
    let create = "replication group create all --from east --pattern * --standby --synchronous --forward-writes --witness w --dry-run --json";
    let missing = || -> Vec<Value> {
        at(west, create).ends_with(0).json()["missing"]
            .as_array()
            .unwrap()
            .clone()
    };
    // Two connections, and the three consents for a failback.
    assert_eq!(missing().len(), 5, "{:?}", missing());
    at(west, &format!("remote add east {}", east.seed())).ends_with(0);
    at(west, &format!("remote add w {}", witness.seed())).ends_with(0);
    // Three consents on each side, and the leader's two connections.
    assert_eq!(missing().len(), 8, "{:?}", missing());
    let plain = at(
        west,
        "replication group create all --from east --pattern * --dry-run --json",
    )
    .ends_with(0)
    .json();
    assert_eq!(plain["missing"], json!([]));
    west.must(404, "GET", "/_plugins/_replication/_group/all", None);
}

#[test]
fn ci_the_archive_is_offered_and_started_beside_a_standby() {
    let folder = tempfile::tempdir().unwrap();
    let clusters =
        Clusters::start(|node| node.configure([format!("path.repo={}", folder.path().display())]));
    clusters
        .protect("--without-standby continue --archive vault")
        .ends_with(1)
        .says(&["snapshot repositories add"]);
    assert_eq!(
        clusters.west.must(200, "GET", "/_remote/info", None),
        json!({})
    );
    clusters
        .protect("--without-standby continue")
        .ends_with(0)
        .says(&["With --archive REPOSITORY"]);
    at(&clusters.east, "snapshot repositories add vault vault").ends_with(0);
    let outcome = clusters
        .protect("--archive vault --json")
        .ends_with(0)
        .json();
    assert_eq!(
        (&outcome["protected"], &outcome["archive"]["state"]),
        (&json!(true), &json!("running")),
        "{outcome}"
    );
    assert!(clusters.folder.path().join("tandem-archive.key").exists());
    eventually(LIMIT, "the standby has the options", || {
        at(&clusters.west, "archive status --json").json()["state"] == "standby"
    });
    at(&clusters.west, "archive status")
        .ends_with(0)
        .says(&["The leader writes it"]);
}

#[test]
fn nightly_a_standby_with_a_folder_of_its_own_is_not_ready_and_says_so_after_a_takeover() {
    let folder = tempfile::tempdir().unwrap();
    let mut clusters = Clusters::start(|node| {
        let own = folder.path().join(node.name());
        std::fs::create_dir_all(&own).unwrap();
        node.configure([format!("path.repo={}", own.display())]);
    });
    at(&clusters.east, "snapshot repositories add vault vault").ends_with(0);
    clusters.protect("--without-standby continue").ends_with(0);
    let east = clusters.east.url();
    let west = clusters.west.url();
    let witness = clusters.witness.url();
    let mut protect = command(&format!(
        "protect {east} {west} --witness {witness} --archive vault --timeout 5s"
    ));
    run(protect.current_dir(folder.path())).ends_with(1);
    let readiness = || {
        clusters
            .west
            .must(200, "GET", &format!("{GROUP}/_readiness"), None)
    };
    let is_told = || {
        readiness()["problems"]
            .to_string()
            .contains("does not see the leader's archive")
    };
    eventually(LIMIT, "readiness misses the archive", is_told);
    clusters.east.kill();
    let west = &clusters.west;
    wait_until_leading(&west.client());
    eventually(LIMIT, "the doctor misses the archive", || {
        !findings(west, "archive_past_missing").is_empty()
    });
    at(west, "archive status")
        .ends_with(3)
        .says(&["lacks the earlier timeline"]);
    crate::cli::follow_advice(
        west,
        &findings(west, "archive_past_missing")[0]["commands"][0],
    );
    at(west, "archive status").ends_with(0);
}

#[test]
fn the_dry_run_tries_the_transport_ports() {
    let mut clusters = Clusters::start(|_| ());
    let dry_run = |clusters: &Clusters, seed: &str| {
        at(
            &clusters.east,
            &format!(
                "protect {} {} --async --dry-run --standby-seeds {seed}",
                clusters.east.url(),
                clusters.west.url()
            ),
        )
    };
    dry_run(&clusters, &clusters.west.seed()).ends_with(0);
    dry_run(&clusters, clusters.west.url().trim_start_matches("http://"))
        .ends_with(3)
        .says(&["east cannot connect", "REST"]);
    clusters.witness.kill();
    dry_run(&clusters, &clusters.witness.seed())
        .ends_with(3)
        .says(&["east cannot reach the transport port of west"]);
}

#[test]
fn ci_an_asynchronous_pair_stays_so_until_it_is_told_otherwise() {
    let mut clusters = Clusters::start(|_| ());
    let max_loss = |node: &TestNode| {
        node.must(200, "GET", &format!("{GROUP}/_failover"), None)["max_loss"].take()
    };
    clusters
        .east
        .must(201, "PUT", "/orders/_doc/1", Some(&json!({})));
    clusters
        .protect("--async")
        .ends_with(0)
        .says(&["Writes do not wait for west", "more than 30s behind"]);
    assert_eq!(
        clusters.protect("--json").ends_with(0).json()["steps"],
        json!([])
    );
    clusters
        .protect("--without-standby stop")
        .ends_with(0)
        .says(&["writes stop"]);
    assert_eq!(max_loss(&clusters.east), "0s");
    clusters
        .protect("--async")
        .ends_with(4)
        .says(&["may lack acknowledged writes"]);
    clusters.protect("--async --yes").ends_with(0);
    clusters.east.kill();
    wait_until_leading(&clusters.west.client());
    clusters.west.must(200, "GET", "/orders/_doc/1", None);
}
