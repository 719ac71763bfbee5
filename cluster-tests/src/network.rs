//! A private network for a test cluster, in which any link can be cut, in one direction or both.
//!
//! Each node has a network namespace with one address. All are attached to a bridge, which has its
//! own namespace. The test process is attached too, so it always reaches every node. A cut is an
//! iptables rule in the receiver's namespace. Dropping the `Network` removes everything.

use crate::delay::{self, Delay};
use crate::process::Placement;
use std::io;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// The number of the next network that this process creates.
static NEXT: AtomicU32 = AtomicU32::new(0);

/// A network with one namespace for each node.
#[derive(Debug)]
pub struct Network {
    /// The prefix of its namespace and interface names.
    name: String,
    /// The first three octets of every address.
    prefix: String,
    count: usize,
}

/// How a cut affects traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// Packets are dropped silently.
    Silent,
    /// Connections are reset at once.
    Refused,
    /// A third of the packets are dropped, which slows all traffic.
    Slow,
}

impl Network {
    /// Creates a network for `count` nodes.
    ///
    /// # Errors
    /// The process lacks the privileges, or the kernel lacks support.
    pub fn create(count: usize) -> io::Result<Self> {
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let process = std::process::id();
        // The process id keeps the addresses and names of concurrent tests apart. Interface names
        // have at most 15 characters.
        let name = format!("t{:x}{number:x}", process % 0x10_0000);
        let prefix = format!(
            "10.{}.{}",
            64 + process % 128,
            (process / 128 + number) % 256
        );
        let network = Self {
            name,
            prefix,
            count,
        };
        let bridge = network.bridge();
        ip(&["netns", "add", &bridge])?;
        ip(&["-n", &bridge, "link", "set", "lo", "up"])?;
        ip(&[
            "-n", &bridge, "link", "add", "name", "bridge0", "type", "bridge",
        ])?;
        ip(&["-n", &bridge, "link", "set", "bridge0", "up"])?;
        for node in 0..count {
            let namespace = network.namespace(node);
            ip(&["netns", "add", &namespace])?;
            ip(&["-n", &namespace, "link", "set", "lo", "up"])?;
            ip(&[
                "-n",
                &bridge,
                "link",
                "add",
                &format!("n{node}"),
                "type",
                "veth",
                "peer",
                "name",
                "eth0",
                "netns",
                &namespace,
            ])?;
            network.plug_in(&format!("n{node}"))?;
            ip(&[
                "-n",
                &namespace,
                "addr",
                "add",
                &format!("{}/24", network.address(node)),
                "dev",
                "eth0",
            ])?;
            ip(&["-n", &namespace, "link", "set", "eth0", "up"])?;
        }
        let here = network.name.clone();
        ip(&[
            "link", "add", &here, "type", "veth", "peer", "name", "here", "netns", &bridge,
        ])?;
        network.plug_in("here")?;
        ip(&[
            "addr",
            "add",
            &format!("{}.254/24", network.prefix),
            "dev",
            &here,
        ])?;
        ip(&["link", "set", &here, "up"])?;
        // Fail early if the kernel cannot filter packets; otherwise cuts would have no effect.
        network.cut(0, 1 % count.max(1), Cut::Silent, None)?;
        network.heal()?;
        Ok(network)
    }

    /// Returns the namespace and address of a node.
    pub fn place(&self, node: usize) -> Placement {
        Placement::Namespace {
            name: self.namespace(node),
            address: self.address(node),
        }
    }

    /// Gives a node the address that ends in `number` instead of its present one, and returns it.
    /// Cuts know only the first addresses.
    ///
    /// # Errors
    /// The address cannot be changed.
    pub fn readdress(&self, node: usize, number: usize) -> io::Result<String> {
        let namespace = self.namespace(node);
        let address = format!("{}.{number}", self.prefix);
        ip(&["-n", &namespace, "-4", "addr", "flush", "dev", "eth0"])?;
        ip(&[
            "-n",
            &namespace,
            "addr",
            "add",
            &format!("{address}/24"),
            "dev",
            "eth0",
        ])?;
        Ok(address)
    }

    /// Cuts traffic from `from` to `to`, but not the reverse. With a `port`, cuts only packets with
    /// that source or destination port.
    ///
    /// # Errors
    /// The rule cannot be added.
    pub fn cut(&self, from: usize, to: usize, cut: Cut, port: Option<u16>) -> io::Result<()> {
        self.cut_from(&[from], to, cut, port)
    }

    /// Like `cut`, for several senders.
    ///
    /// # Errors
    /// The rules cannot be added.
    pub fn cut_from(
        &self,
        from: &[usize],
        to: usize,
        cut: Cut,
        port: Option<u16>,
    ) -> io::Result<()> {
        let source = self.addresses(from);
        let ports: Vec<Vec<String>> = match port {
            None => vec![Vec::new()],
            Some(port) => ["--dport", "--sport"]
                .map(|side| {
                    vec![
                        "-p".to_owned(),
                        "tcp".to_owned(),
                        side.to_owned(),
                        port.to_string(),
                    ]
                })
                .to_vec(),
        };
        for port in ports {
            let mut rule: Vec<String> = ["-I", "INPUT", "-s", &source].map(str::to_owned).to_vec();
            match cut {
                Cut::Silent => {
                    rule.extend(port);
                    rule.extend(["-j", "DROP"].map(str::to_owned));
                }
                Cut::Slow => {
                    rule.extend(port);
                    rule.extend(
                        [
                            "-m",
                            "statistic",
                            "--mode",
                            "random",
                            "--probability",
                            "0.33",
                            "-j",
                            "DROP",
                        ]
                        .map(str::to_owned),
                    );
                }
                Cut::Refused => {
                    rule.extend(if port.is_empty() {
                        ["-p", "tcp"].map(str::to_owned).to_vec()
                    } else {
                        port
                    });
                    rule.extend(["-j", "REJECT", "--reject-with", "tcp-reset"].map(str::to_owned));
                }
            }
            let rule: Vec<&str> = rule.iter().map(String::as_str).collect();
            self.tables(to, &rule)?;
        }
        Ok(())
    }

    /// Drops what some nodes send to one port of another. The connections that the other opens to
    /// them still work.
    pub(crate) fn close_port(&self, from: &[usize], to: usize, port: u16) -> io::Result<()> {
        self.tables(
            to,
            &[
                "-I",
                "INPUT",
                "-s",
                &self.addresses(from),
                "-p",
                "tcp",
                "--dport",
                &port.to_string(),
                "-j",
                "DROP",
            ],
        )
        .map(drop)
    }

    /// Runs `meanwhile` while packets from the other nodes to `node` are delayed.
    ///
    /// # Errors
    /// The kernel lacks NFQUEUE, or the rules cannot be added or removed.
    pub fn delayed<T>(
        &self,
        node: usize,
        by: Duration,
        meanwhile: impl FnOnce() -> T,
    ) -> io::Result<T> {
        let others: Vec<usize> = (0..self.count).filter(|other| *other != node).collect();
        let held = self.throttle(&others, node, by, None)?;
        let outcome = meanwhile();
        // Remove the rule first, so that no packet goes to a queue without a reader.
        self.heal()?;
        drop(held);
        Ok(outcome)
    }

    /// Delays the packets from some nodes to another, and may limit their bandwidth. Call `heal`
    /// before dropping the result.
    pub(crate) fn throttle(
        &self,
        from: &[usize],
        to: usize,
        by: Duration,
        megabits_per_second: Option<u64>,
    ) -> io::Result<Delay> {
        let held = Delay::begin(&self.namespace(to), by, megabits_per_second)?;
        let queue = delay::QUEUE.to_string();
        self.tables(
            to,
            &[
                "-I",
                "INPUT",
                "-s",
                &self.addresses(from),
                "-j",
                "NFQUEUE",
                "--queue-num",
                &queue,
            ],
        )?;
        Ok(held)
    }

    /// Runs `meanwhile` while all packets between `node` and the other nodes are duplicated. Also
    /// returns the number of duplicates.
    ///
    /// # Errors
    /// The kernel lacks the TEE target, or the rules cannot be added or removed.
    pub fn doubled<T>(&self, node: usize, meanwhile: impl FnOnce() -> T) -> io::Result<(T, u64)> {
        let others = (0..self.count).filter(|other| *other != node);
        let ways: Vec<(usize, usize)> = others
            .flat_map(|other| [(node, other), (other, node)])
            .collect();
        for (from, to) in &ways {
            // The duplicate takes the same route as the original and is not duplicated again.
            let to = self.address(*to);
            self.tables(
                *from,
                &[
                    "-t",
                    "mangle",
                    "-A",
                    "POSTROUTING",
                    "-d",
                    &to,
                    "-j",
                    "TEE",
                    "--gateway",
                    &to,
                ],
            )?;
        }
        let outcome = meanwhile();
        let mut copied = 0;
        for sender in 0..self.count {
            let told = self.tables(sender, &["-t", "mangle", "-nvxL", "POSTROUTING"])?;
            let rules = told.lines().filter(|line| line.contains("TEE"));
            copied += rules
                .filter_map(|rule| rule.split_whitespace().next()?.parse::<u64>().ok())
                .sum::<u64>();
            self.tables(sender, &["-t", "mangle", "-F"])?;
        }
        Ok((outcome, copied))
    }

    /// Removes all cuts.
    ///
    /// # Errors
    /// The rules cannot be removed.
    pub fn heal(&self) -> io::Result<()> {
        (0..self.count).try_for_each(|node| self.tables(node, &["-F"]).map(drop))
    }

    /// Runs `iptables` in a node's namespace and returns its output.
    fn tables(&self, node: usize, rule: &[&str]) -> io::Result<String> {
        let namespace = self.namespace(node);
        let mut arguments = vec!["netns", "exec", &*namespace, "iptables", "-w", "5"];
        arguments.extend(rule);
        ip(&arguments)
    }

    fn plug_in(&self, link: &str) -> io::Result<()> {
        let bridge = self.bridge();
        ip(&["-n", &bridge, "link", "set", link, "master", "bridge0"])?;
        ip(&["-n", &bridge, "link", "set", link, "up"]).map(drop)
    }

    fn bridge(&self) -> String {
        format!("{}br", self.name)
    }

    fn namespace(&self, node: usize) -> String {
        format!("{}n{node}", self.name)
    }

    /// Returns the nodes' addresses as a list for an iptables rule.
    fn addresses(&self, nodes: &[usize]) -> String {
        nodes
            .iter()
            .map(|node| self.address(*node))
            .collect::<Vec<_>>()
            .join(",")
    }

    fn address(&self, node: usize) -> String {
        format!("{}.{}", self.prefix, node + 1)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        // Deleting either end removes a veth pair. Errors are ignored: some parts may never have
        // been created.
        let _ = ip(&["link", "del", &self.name]);
        for node in 0..self.count {
            let _ = ip(&["netns", "del", &self.namespace(node)]);
        }
        let _ = ip(&["netns", "del", &self.bridge()]);
    }
}

/// Runs `ip` and returns its output.
fn ip(arguments: &[&str]) -> io::Result<String> {
    let output = Command::new("ip").args(arguments).output()?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let told = String::from_utf8_lossy(&output.stderr).into_owned();
    Err(io::Error::other(format!(
        "ip {}: {}",
        arguments.join(" "),
        told.trim()
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hears(network: &Network, from: usize, to: usize) -> bool {
        let namespace = network.namespace(from);
        let address = network.address(to);
        // Nothing listens on this port, so "refused" proves that the node is reachable.
        let connect = format!("timeout 1 bash -c '</dev/tcp/{address}/9' 2>&1");
        let output = Command::new("ip")
            .args(["netns", "exec", &namespace, "sh", "-c", &connect])
            .output()
            .unwrap();
        String::from_utf8_lossy(&output.stdout).contains("refused")
    }

    // Needs root and iptables, for network namespaces.
    #[test]
    fn ci_packets_arrive_twice_only_while_duplication_is_on() {
        let network = Network::create(2).unwrap();
        let heard = || {
            network.tables(1, &["-Z"]).unwrap();
            assert!(hears(&network, 0, 1));
            let told = network.tables(1, &["-nvxL", "INPUT"]).unwrap();
            let rule = told.lines().nth(2).expect("the rule that counts");
            rule.split_whitespace()
                .next()
                .unwrap()
                .parse::<u64>()
                .unwrap()
        };
        network
            .tables(1, &["-A", "INPUT", "-s", &network.address(0)])
            .unwrap();
        assert_eq!(heard(), 1, "one packet asks for a connection");
        let (heard_twice, copied) = network.doubled(1, heard).unwrap();
        assert_eq!(heard_twice, 2);
        assert!(copied >= 2, "the question and the answer: {copied}");
        assert_eq!(heard(), 1);
    }

    // Needs root and iptables, for network namespaces.
    #[test]
    fn ci_a_cut_is_one_way_or_both_and_heals() {
        let network = Network::create(3).unwrap();
        assert!(hears(&network, 0, 1) && hears(&network, 1, 0));
        network.cut(0, 1, Cut::Silent, None).unwrap();
        assert!(
            !hears(&network, 0, 1) && !hears(&network, 1, 0),
            "without an answer there is no connection"
        );
        assert!(hears(&network, 0, 2) && hears(&network, 1, 2));
        network.heal().unwrap();
        assert!(hears(&network, 0, 1));
        network.cut(0, 1, Cut::Silent, Some(9)).unwrap();
        assert!(
            !hears(&network, 0, 1) && !hears(&network, 1, 0),
            "either side of the port"
        );
        network.heal().unwrap();
        network.cut(0, 1, Cut::Silent, Some(10)).unwrap();
        assert!(hears(&network, 0, 1), "another port");
        network.close_port(&[0], 1, 9).unwrap();
        assert!(
            !hears(&network, 0, 1) && hears(&network, 1, 0) && hears(&network, 2, 1),
            "a closed port stops one direction"
        );
        network.heal().unwrap();
        let late = Duration::from_millis(150);
        let took = network.delayed(1, late, || {
            let began = std::time::Instant::now();
            assert!(hears(&network, 0, 1));
            began.elapsed()
        });
        assert!(took.unwrap() >= late);
        assert!(hears(&network, 0, 1));
        let namespace = network.namespace(0);
        drop(network);
        let left = Command::new("ip").args(["netns", "list"]).output().unwrap();
        assert!(!String::from_utf8_lossy(&left.stdout).contains(&namespace));
    }
}
