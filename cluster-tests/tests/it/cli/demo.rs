//! `tandem demo`.

use super::{LIMIT, Ran, command, run};
use crate::protect::wait_until_leading;
use serde_json::Value;
use std::net::TcpListener;
use std::process::Command;
use std::sync::atomic::{AtomicU16, Ordering};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::eventually;

/// A working directory whose demo does not outlive the test.
struct Place(tempfile::TempDir);

impl Place {
    fn demo(&self, options: &str) -> Ran {
        // The demo must ignore settings in the environment, which are meant for other nodes.
        run(command(&format!("demo --no-browser {options}"))
            .current_dir(self.0.path())
            .env("TANDEM_CLUSTER_NAME", "other"))
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.demo("--stop");
    }
}

/// Returns the first port of a free block, above the range of `free_port` and below the ephemeral
/// ports.
fn free_block() -> u16 {
    let is_free = |first: &u16| {
        (0..9)
            .chain(100..106)
            .all(|offset| TcpListener::bind(("127.0.0.1", first + offset)).is_ok())
    };
    // Two tests of this process may look at the same time.
    static CALLS: AtomicU16 = AtomicU16::new(0);
    let own = u16::try_from(std::process::id() % 40).unwrap()
        + 20 * CALLS.fetch_add(1, Ordering::Relaxed);
    (own..own + 40)
        .map(|at| at % 40)
        .map(|at| 31_900 + at / 10 * 200 + at % 10 * 10)
        .find(is_free)
        .unwrap()
}

fn client(url: &Value) -> Client {
    Client::new(url.as_str().unwrap()).unwrap()
}

fn node_pids(state: &Value) -> Vec<u64> {
    let nodes = state["clusters"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|cluster| cluster["nodes"].as_array().unwrap());
    nodes.filter_map(|node| node["pid"].as_u64()).collect()
}

/// A zombie has no command line.
fn is_running(pid: &u64) -> bool {
    String::from_utf8_lossy(&std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default())
        .contains("console.demo_url")
}

fn count(cluster: &Client) -> u64 {
    cluster
        .json("GET", "/orders/_count", None)
        .ok()
        .and_then(|(_, answer)| answer["count"].as_u64())
        .unwrap_or(0)
}

#[test]
fn ci_the_demo_replicates_fails_over_restarts_with_its_data_and_cleans_up() {
    let place = Place(tempfile::tempdir().unwrap());
    let port = free_block();
    let state = place
        .demo(&format!("--background --json --orders 100 --port {port}"))
        .ends_with(0)
        .json();
    let west_url = state["clusters"][1]["url"].as_str().unwrap();
    let pids = node_pids(&state);
    let west = client(&state["clusters"][1]["url"]);
    let control = client(&state["control"]);
    assert_eq!(state["console"], format!("{west_url}/_console"));
    assert_eq!(pids.iter().filter(|pid| is_running(pid)).count(), 6);
    eventually(LIMIT, "the trickle arrives in west", || count(&west) > 100);
    place
        .demo("--protected")
        .ends_with(1)
        .says(&["the plain demo"]);
    place
        .demo("")
        .ends_with(0)
        .says(&["running already", west_url]);

    client(&state["control"])
        .with_header("Origin", "http://example.org")
        .must(403, "POST", "/clusters/east/stop", None);
    let page = client(&state["control"]).with_header("Origin", west_url);
    assert_eq!(node_pids(&page.must(200, "GET", "/state", None)), pids);
    assert_eq!(
        node_pids(&page.must(200, "POST", "/clusters/east/stop", None)),
        pids[3..]
    );
    control.must(503, "POST", "/documents", None);
    run(&mut command(&format!(
        "replication promote --all --yes --url {west_url}"
    )))
    .ends_with(0)
    .says(&["promoted", "unreachable"]);
    eventually(LIMIT, "the writes go to west", || {
        control.json("POST", "/documents", None).unwrap().1["cluster"] == "west"
    });
    eventually(LIMIT, "they can be found", || count(&west) > 1_100);
    assert_eq!(
        place.demo("--stop --json").ends_with(0).json()["stopped"],
        true
    );
    assert!(!pids.iter().any(is_running));

    let state = place.demo("--background --json").ends_with(0).json();
    assert_eq!(state["port"], port);
    eventually(LIMIT, "west has its data", || count(&west) > 1_100);
    eventually(LIMIT, "west still leads", || {
        control.must(200, "GET", "/state", None)["writes"]["cluster"] == "west"
    });
    assert!(
        Command::new("sh")
            .args(["-c", &format!("kill -KILL {}", state["pid"])])
            .status()
            .unwrap()
            .success()
    );
    eventually(LIMIT, "the nodes end with their supervisor", || {
        !node_pids(&state).iter().any(is_running)
    });

    assert_eq!(
        place.demo("--clean --json").ends_with(0).json()["removed"],
        true
    );
    assert_eq!(std::fs::read_dir(place.0.path()).unwrap().count(), 0);
}

#[test]
fn ci_in_the_protected_demo_west_takes_over_by_itself() {
    let place = Place(tempfile::tempdir().unwrap());
    let state = place
        .demo(&format!(
            "--protected --background --json --orders 100 --port {}",
            free_block()
        ))
        .ends_with(0)
        .json();
    let west = client(&state["clusters"][1]["url"]);
    let control = client(&state["control"]);
    assert_eq!(
        client(&state["witness"]["url"]).must(200, "GET", "/", None)["cluster_name"],
        "witness"
    );
    assert_eq!(
        west.must(200, "GET", "/_plugins/_archive", None)["state"],
        "standby"
    );
    assert!(
        !west
            .must(200, "GET", "/_nodes/settings?flat_settings=true", None)
            .to_string()
            .contains("console.clusters")
    );
    control.must(200, "POST", "/clusters/east/stop", None);
    wait_until_leading(&west);
    eventually(LIMIT, "the writes go to west", || {
        control.json("POST", "/documents", None).unwrap().1["cluster"] == "west"
    });
    assert_eq!(
        place.demo("--clean --json").ends_with(0).json()["removed"],
        true
    );
    assert_eq!(std::fs::read_dir(place.0.path()).unwrap().count(), 0);
}

#[test]
fn the_demo_refuses_ports_and_folders_that_are_in_use() {
    let place = Place(tempfile::tempdir().unwrap());
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    place
        .demo(&format!("--background --port {}", port - 6))
        .ends_with(1)
        .says(&[&format!("cannot listen on 127.0.0.1:{port}")]);
    place
        .demo("-E network.host=0.0.0.0")
        .ends_with(1)
        .says(&["[network.host] cannot be set"]);
    std::fs::create_dir(place.0.path().join("snapshots")).unwrap();
    place
        .demo("--data .")
        .ends_with(1)
        .says(&["holds other files"]);
    place
        .demo("--data . --clean")
        .ends_with(0)
        .says(&["There is no demo"]);
    assert_eq!(std::fs::read_dir(place.0.path()).unwrap().count(), 1);
}
