//! Nodes on machines of their own: each has a network namespace and a host name, and a file of
//! hosts stands in for DNS.

use crate::NODE;
use serde_json::{Value, json};
use std::fs::File;
use std::process::{Child, Command};
use std::time::Duration;
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::network::Network;
use tandem_cluster_tests::process::{ADMIN_PASSWORD, Placement, TestNode, eventually};
use tandem_cluster_tests::rolling::restart_behind_balancer;

const LIMIT: Duration = Duration::from_secs(60);
const HOSTS: [&str; 3] = ["ash", "birch", "cedar"];

struct Machines {
    nodes: Vec<Option<Child>>,
    addresses: Vec<String>,
    folder: tempfile::TempDir,
    network: Network,
}

impl Machines {
    fn new(count: usize) -> Self {
        let network = Network::create(count)
            .unwrap_or_else(|error| panic!("network namespaces cannot be made here: {error}"));
        let addresses = (0..count)
            .map(|node| network.readdress(node, node + 1).unwrap())
            .collect();
        let machines = Self {
            nodes: (0..count).map(|_| None).collect(),
            addresses,
            folder: tempfile::tempdir().unwrap(),
            network,
        };
        machines.set_dns("");
        machines
    }

    fn set_dns(&self, lines: &str) {
        std::fs::write(self.folder.path().join("hosts"), lines).unwrap();
    }

    /// Gives each name the present address of its machine, and the name `all` every address.
    fn update_dns(&self) {
        self.set_dns(
            &self
                .addresses
                .iter()
                .zip(HOSTS)
                .map(|(address, host)| format!("{address} {host} {host}.test\n{address} all\n"))
                .collect::<String>(),
        );
    }

    fn start(&mut self, node: usize, settings: &[&str]) {
        let Placement::Namespace { name, .. } = self.network.place(node) else {
            unreachable!("a network has namespaces")
        };
        let folder = self.folder.path().join(HOSTS[node]);
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("opensearch.yml"), settings.join("\n")).unwrap();
        let log = File::options()
            .create(true)
            .append(true)
            .open(folder.join("log"))
            .unwrap();
        // Each of these programs replaces itself with the next, so the child is the node.
        let script = r#"hostname "$1" && mount --bind ../hosts /etc/hosts && RESOLV_MULTI=on exec env -u HOSTNAME "$0" --insecure"#;
        let mut command = Command::new("ip");
        command.args([
            "netns",
            "exec",
            &name,
            "unshare",
            "--uts",
            "--mount",
            "sh",
            "-c",
            script,
            NODE,
            HOSTS[node],
        ]);
        self.nodes[node] = Some(
            command
                .current_dir(folder)
                .stdout(log.try_clone().unwrap())
                .stderr(log)
                .spawn()
                .unwrap(),
        );
    }

    fn stop(&mut self, node: usize) {
        let child = self.nodes[node].as_mut().unwrap();
        assert!(
            Command::new("sh")
                .args(["-c", &format!("kill {}", child.id())])
                .status()
                .unwrap()
                .success()
        );
        eventually(LIMIT, "the node ends", || {
            child.try_wait().unwrap().is_some()
        });
    }

    fn log(&self, node: usize) -> String {
        std::fs::read_to_string(self.folder.path().join(HOSTS[node]).join("log"))
            .unwrap_or_default()
    }

    fn url(&self, node: usize) -> String {
        format!("http://{}:9200", self.addresses[node])
    }

    fn get(&self, node: usize, target: &str) -> Option<Value> {
        let answer = Client::new(&self.url(node))
            .unwrap()
            .json("GET", target, None);
        answer
            .ok()
            .filter(|(status, _)| *status == 200)
            .map(|(_, body)| body)
    }

    /// Waits until every node knows every other under its host name and at these hosts.
    fn wait_for_cluster(&self, published: &[impl AsRef<str>]) {
        let expected: Value = HOSTS
            .iter()
            .zip(published)
            .map(|(name, ip)| json!({"name": name, "ip": ip.as_ref()}))
            .collect();
        eventually(LIMIT, &format!("the nodes are {expected}"), || {
            (0..self.nodes.len()).all(|node| {
                self.get(node, "/_health/ready").is_some()
                    && self
                        .get(node, "/_cat/nodes?h=name,ip&s=name&format=json")
                        .as_ref()
                        == Some(&expected)
            })
        });
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        for child in self.nodes.iter_mut().flatten() {
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            (0..self.nodes.len())
                .for_each(|node| eprintln!("--- log of {} ---\n{}", HOSTS[node], self.log(node)));
        }
    }
}

// Needs root and iproute2, for network namespaces.
#[test]
fn nightly_three_machines_form_a_cluster_change_all_addresses_and_restart_under_load() {
    let settings = [
        "network.host: 0.0.0.0",
        "discovery.seed_hosts: [ash, birch, cedar]",
    ];
    let mut machines = Machines::new(3);
    machines.update_dns();
    (0..3).for_each(|node| machines.start(node, &settings));
    machines.wait_for_cluster(&machines.addresses);
    assert_eq!(
        Client::new(&machines.url(0))
            .unwrap()
            .json("PUT", "/kept/_doc/1", Some(&json!({})))
            .unwrap()
            .0,
        201
    );

    // One node is down during the change, as a pod is. The others run on.
    machines.stop(0);
    machines.addresses = (0..3)
        .map(|node| machines.network.readdress(node, node + 11).unwrap())
        .collect();
    machines.start(0, &settings);
    eventually(LIMIT, "a node has tried the old addresses", || {
        machines.log(0).contains("not discovered yet")
    });
    machines.update_dns();
    machines.wait_for_cluster(&machines.addresses);
    eventually(LIMIT, "the document is there", || {
        machines.get(1, "/kept/_doc/1").is_some()
    });

    let urls: Vec<String> = (0..3).map(|node| machines.url(node)).collect();
    restart_behind_balancer(&urls, |node| {
        machines.stop(node);
        machines.start(node, &settings);
    });
}

// Needs root and iproute2, for network namespaces.
#[test]
fn ci_initial_nodes_may_be_host_names() {
    let mut machines = Machines::new(3);
    machines.update_dns();
    let initial = "cluster.initial_cluster_manager_nodes: [ash.test, birch.test, cedar.test]";
    (0..3).for_each(|node| {
        machines.start(
            node,
            &[
                "network.host: 0.0.0.0",
                "discovery.seed_hosts: all",
                initial,
            ],
        )
    });
    machines.wait_for_cluster(&machines.addresses);
}

// Needs root and iproute2, for network namespaces.
#[test]
fn ci_nodes_wait_for_dns_to_have_their_names_and_say_what_they_wait_for() {
    let mut machines = Machines::new(3);
    let initial = format!(
        "cluster.initial_cluster_manager_nodes: [{}, '{}:9300', cedar]",
        machines.addresses[0], machines.addresses[1]
    );
    let stale = machines.addresses[2].clone() + "9";
    machines.set_dns(&format!("{stale} cedar\n"));
    machines.start(
        0,
        &[
            "network.host: _site_",
            "discovery.seed_hosts: all",
            &initial,
        ],
    );
    machines.start(
        1,
        &["network.host: birch", "discovery.seed_hosts: all", &initial],
    );
    machines.start(
        2,
        &[
            "network.bind_host: _eth0:ipv4_",
            "network.publish_host: cedar",
            "discovery.seed_hosts: all",
            &initial,
        ],
    );
    let awaited = format!(
        "no node has the name or address [{}:9300, cedar]",
        machines.addresses[1]
    );
    eventually(LIMIT, "the first node names the missing ones", || {
        machines.log(0).contains(&awaited)
    });
    eventually(LIMIT, "the second waits for its name", || {
        machines.log(1).contains("waiting for DNS")
    });
    eventually(
        LIMIT,
        "the third has started with its old address in DNS",
        || machines.log(2).contains("not discovered yet"),
    );
    machines.update_dns();
    machines.wait_for_cluster(&[
        machines.addresses[0].as_str(),
        &machines.addresses[1],
        "cedar",
    ]);
}

// Needs root and iproute2, for network namespaces.
#[test]
fn ci_a_node_that_may_use_plain_http_keeps_its_first_password() {
    let network = Network::create(1)
        .unwrap_or_else(|error| panic!("network namespaces cannot be made here: {error}"));
    let mut node = TestNode::new(
        NODE,
        "plain",
        "plain-1",
        vec!["plugins.security.ssl.http.enabled=false".to_owned()],
    );
    node.put(network.place(0));
    node.set_variable("OPENSEARCH_INITIAL_ADMIN_PASSWORD", ADMIN_PASSWORD);
    node.spawn();
    eventually(LIMIT, "admin signs in", || {
        node.client_as("admin", ADMIN_PASSWORD)
            .json("GET", "/", None)
            .is_ok_and(|(status, _)| status == 200)
    });
    let request = Request {
        method: "GET".into(),
        target: "/".into(),
        ..Request::default()
    };
    assert_eq!(node.anonymous().send(&request).unwrap().status, 401);
}
