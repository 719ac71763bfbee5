//! `tandem protect`, and the protected clusters that other tests start from.

mod capacity;
mod certificates;
mod command;
mod contexts;
mod duties;
mod erasure;
mod fallback;
mod handover;
mod one_command;
mod operations;
mod operator;
mod phases;
mod reconnects;
mod remedies;
mod removal;
mod replaced_leader;
mod resync;
mod retention;
mod revocation;
mod same_answers;
mod silent_link;
mod status;

use crate::NODE;
use crate::cli::{Ran, command, run};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::time::Duration;
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode, eventually};

/// The group that the command makes.
pub(crate) const GROUP: &str = "/_plugins/_replication/_group/standby";
const PROTECTION: &str = "/_plugins/_replication/_protection";
/// How long a test waits for a condition.
pub(crate) const LIMIT: Duration = Duration::from_secs(90);
const NAMES: [&str; 3] = ["east", "west", "witness"];

/// Three clusters of one node. Secured ones have an authority each.
pub(crate) struct Clusters {
    pub(crate) east: TestNode,
    pub(crate) west: TestNode,
    pub(crate) witness: TestNode,
    /// The passwords of `admin`, in the same order.
    passwords: [String; 3],
    /// The working directory of the command.
    folder: tempfile::TempDir,
}

impl Clusters {
    /// Starts empty clusters that know nothing of each other. `prepare` gets each node before its
    /// start, for example to secure it.
    pub(crate) fn start(prepare: impl Fn(&mut TestNode) + Sync) -> Self {
        let one = |name: &str| {
            let mut node = TestNode::new(NODE, name, name, Vec::new());
            prepare(&mut node);
            node.restart();
            node
        };
        let [east, west, witness] = std::thread::scope(|scope| {
            NAMES
                .map(|name| scope.spawn(move || one(name)))
                .map(|node| node.join().unwrap())
        });
        Self {
            east,
            west,
            witness,
            passwords: NAMES.map(|_| ADMIN_PASSWORD.to_owned()),
            folder: tempfile::tempdir().unwrap(),
        }
    }

    /// Runs the command with east as the leader, west as the standby, and these further options.
    pub(crate) fn protect(&self, options: &str) -> Ran {
        let east = self.east.url();
        let west = self.west.url();
        let witness = self.witness.url();
        let mut protect = command(&format!(
            "protect {east} {west} --witness {witness} --timeout {}s {options}",
            LIMIT.as_secs()
        ));
        let nodes = [
            ("leader", &self.east),
            ("standby", &self.west),
            ("witness", &self.witness),
        ];
        for ((role, node), password) in nodes
            .into_iter()
            .zip(&self.passwords)
            .filter(|((_, node), _)| node.url().starts_with("https://"))
        {
            protect
                .arg(format!("--{role}-cacert"))
                .arg(node.ca_file())
                .arg(format!("--{role}-user=admin:{password}"));
        }
        run(protect.current_dir(self.folder.path()))
    }

    /// The file with the authorities of east and west.
    pub(crate) fn ca_file(&self) -> PathBuf {
        self.folder.path().join("tandem-ca.pem")
    }

    /// Gives `admin` of west another password, so that the node's own client no longer signs in.
    /// Returns a client that does.
    fn change_password_of_west(&mut self, password: &str) -> Client {
        let change = json!({"current_password": ADMIN_PASSWORD, "password": password});
        self.west
            .must(200, "PUT", "/_plugins/_security/api/account", Some(&change));
        password.clone_into(&mut self.passwords[1]);
        self.west.client_as("admin", password)
    }
}

/// Writes an empty document, and expects this status.
fn write(node: &TestNode, status: u16, target: &str) {
    node.must(status, "PUT", target, Some(&json!({})));
}

fn set(node: &TestNode, settings: &Value) {
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": settings})),
    );
}

/// Waits until a cluster takes the writes of the group.
pub(crate) fn wait_until_leading(cluster: &Client) {
    let target = format!("{GROUP}/_leader");
    eventually(LIMIT, "the cluster leads", || {
        cluster
            .json("GET", &target, None)
            .is_ok_and(|(status, _)| status == 200)
    });
}

/// Waits until a cluster follows, and would take over.
pub(crate) fn wait_until_ready(cluster: &Client) {
    let target = format!("{GROUP}/_readiness");
    let is_ready = |(_, answer): (u16, Value)| answer["ready"] == true;
    eventually(LIMIT, "the standby is ready", || {
        cluster.json("GET", &target, None).is_ok_and(is_ready)
    });
}
