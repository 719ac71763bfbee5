//! A network of its own for each node of a cluster, that can be cut anywhere and in one direction.
//!
//! Each node has a network namespace with one address; all hang on a bridge, which is in a namespace too, and so does this
//! process, which therefore always reaches every node. A cut is a rule in the namespace of whoever is to hear nothing.
//! Everything goes with the value that made it.

use crate::delay::{self, Delay};
use crate::process::Placement;
use std::io;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// The networks of one process are numbered from here on; so are the last parts of the addresses of nodes.
static NEXT: AtomicU32 = AtomicU32::new(0);

/// A network with one namespace for each node.
#[derive(Debug)]
pub struct Network {
    /// What the names of its parts begin with.
    name: String,
    /// The first three parts of every address.
    prefix: String,
    count: usize,
}

/// How a cut shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// Whoever sends hears nothing.
    Silent,
    /// Connections are closed at once.
    Refused,
    /// A third of what is sent is lost, so that everything takes long.
    Slow,
}

impl Network {
    /// Makes a network for so many nodes.
    ///
    /// # Errors
    /// This process may not, or the kernel cannot.
    pub fn create(count: usize) -> io::Result<Self> {
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let process = std::process::id();
        // Processes that run at the same time take different addresses, and names, which are at most 15 letters.
        let name = format!("t{:x}{number:x}", process % 0x10_0000);
        let prefix = format!("10.{}.{}", 64 + process % 128, (process / 128 + number) % 256);
        let network = Self { name, prefix, count };
        let bridge = network.bridge();
        ip(&["netns", "add", &bridge])?;
        ip(&["-n", &bridge, "link", "set", "lo", "up"])?;
        ip(&["-n", &bridge, "link", "add", "name", "bridge0", "type", "bridge"])?;
        ip(&["-n", &bridge, "link", "set", "bridge0", "up"])?;
        for node in 0..count {
            let namespace = network.namespace(node);
            ip(&["netns", "add", &namespace])?;
            ip(&["-n", &namespace, "link", "set", "lo", "up"])?;
            ip(&["-n", &bridge, "link", "add", &format!("n{node}"), "type", "veth", "peer", "name", "eth0", "netns", &namespace])?;
            network.plug_in(&format!("n{node}"))?;
            ip(&["-n", &namespace, "addr", "add", &format!("{}/24", network.address(node)), "dev", "eth0"])?;
            ip(&["-n", &namespace, "link", "set", "eth0", "up"])?;
        }
        let here = network.name.clone();
        ip(&["link", "add", &here, "type", "veth", "peer", "name", "here", "netns", &bridge])?;
        network.plug_in("here")?;
        ip(&["addr", "add", &format!("{}.254/24", network.prefix), "dev", &here])?;
        ip(&["link", "set", &here, "up"])?;
        // A kernel without this would make every cut a calm round.
        network.cut(0, 1 % count.max(1), Cut::Silent, None)?;
        network.heal()?;
        Ok(network)
    }

    /// Where a node of this network runs.
    pub fn place(&self, node: usize) -> Placement {
        Placement::Namespace { name: self.namespace(node), address: self.address(node) }
    }

    /// From now on `to` hears nothing of `from`; what `to` sends arrives. With a port, only what goes to that port of `to`, or
    /// comes from that port of `from`, is meant.
    ///
    /// # Errors
    /// The rule cannot be made.
    pub fn cut(&self, from: usize, to: usize, cut: Cut, port: Option<u16>) -> io::Result<()> {
        self.cut_from(&[from], to, cut, port)
    }

    /// The same for several that are not heard.
    ///
    /// # Errors
    /// The rules cannot be made.
    pub fn cut_from(&self, from: &[usize], to: usize, cut: Cut, port: Option<u16>) -> io::Result<()> {
        let source = self.addresses(from);
        let ports: Vec<Vec<String>> = match port {
            None => vec![Vec::new()],
            Some(port) => {
                ["--dport", "--sport"].map(|side| vec!["-p".to_owned(), "tcp".to_owned(), side.to_owned(), port.to_string()]).to_vec()
            }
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
                    rule.extend(["-m", "statistic", "--mode", "random", "--probability", "0.33", "-j", "DROP"].map(str::to_owned));
                }
                Cut::Refused => {
                    rule.extend(if port.is_empty() { ["-p", "tcp"].map(str::to_owned).to_vec() } else { port });
                    rule.extend(["-j", "REJECT", "--reject-with", "tcp-reset"].map(str::to_owned));
                }
            }
            let rule: Vec<&str> = rule.iter().map(String::as_str).collect();
            self.tables(to, &rule)?;
        }
        Ok(())
    }

    /// Runs something while a node hears all the others later by so much.
    ///
    /// # Errors
    /// The kernel hands no packets over, or the rules cannot be made or removed.
    pub fn delayed<T>(&self, node: usize, by: Duration, meanwhile: impl FnOnce() -> T) -> io::Result<T> {
        let held = Delay::begin(&self.namespace(node), by)?;
        let others: Vec<usize> = (0..self.count).filter(|other| *other != node).collect();
        let queue = delay::QUEUE.to_string();
        self.tables(node, &["-I", "INPUT", "-s", &self.addresses(&others), "-j", "NFQUEUE", "--queue-num", &queue])?;
        let outcome = meanwhile();
        // Nothing may be sent to a queue that nobody reads.
        self.heal()?;
        drop(held);
        Ok(outcome)
    }

    /// Runs something while everything that a node and the others send each other arrives twice. Says how many packets did.
    ///
    /// # Errors
    /// The kernel copies no packets, or the rules cannot be made or removed.
    pub fn doubled<T>(&self, node: usize, meanwhile: impl FnOnce() -> T) -> io::Result<(T, u64)> {
        let others = (0..self.count).filter(|other| *other != node);
        let ways: Vec<(usize, usize)> = others.flat_map(|other| [(node, other), (other, node)]).collect();
        for (from, to) in &ways {
            // The copy takes the way of the packet, and is not copied itself.
            let to = self.address(*to);
            self.tables(*from, &["-t", "mangle", "-A", "POSTROUTING", "-d", &to, "-j", "TEE", "--gateway", &to])?;
        }
        let outcome = meanwhile();
        let mut copied = 0;
        for sender in 0..self.count {
            let told = self.tables(sender, &["-t", "mangle", "-nvxL", "POSTROUTING"])?;
            let rules = told.lines().filter(|line| line.contains("TEE"));
            copied += rules.filter_map(|rule| rule.split_whitespace().next()?.parse::<u64>().ok()).sum::<u64>();
            self.tables(sender, &["-t", "mangle", "-F"])?;
        }
        Ok((outcome, copied))
    }

    /// Everybody hears everybody again.
    ///
    /// # Errors
    /// The rules cannot be removed.
    pub fn heal(&self) -> io::Result<()> {
        (0..self.count).try_for_each(|node| self.tables(node, &["-F"]).map(drop))
    }

    /// What `iptables` has to say in the namespace of a node.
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

    /// As a rule names several.
    fn addresses(&self, nodes: &[usize]) -> String {
        nodes.iter().map(|node| self.address(*node)).collect::<Vec<_>>().join(",")
    }

    fn address(&self, node: usize) -> String {
        format!("{}.{}", self.prefix, node + 1)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        // A link goes with either of its ends. What was never made cannot be removed, which is as good.
        let _ = ip(&["link", "del", &self.name]);
        for node in 0..self.count {
            let _ = ip(&["netns", "del", &self.namespace(node)]);
        }
        let _ = ip(&["netns", "del", &self.bridge()]);
    }
}

/// Runs the command, and gives what it said.
fn ip(arguments: &[&str]) -> io::Result<String> {
    let output = Command::new("ip").args(arguments).output()?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let told = String::from_utf8_lossy(&output.stderr).into_owned();
    Err(io::Error::other(format!("ip {}: {}", arguments.join(" "), told.trim())))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hears(network: &Network, from: usize, to: usize) -> bool {
        let (namespace, address) = (network.namespace(from), network.address(to));
        // A connection to a port where nobody listens is refused by whoever hears of it.
        let connect = format!("timeout 1 bash -c '</dev/tcp/{address}/9' 2>&1");
        let output = Command::new("ip").args(["netns", "exec", &namespace, "sh", "-c", &connect]).output().unwrap();
        String::from_utf8_lossy(&output.stdout).contains("refused")
    }

    #[test]
    fn packets_arrive_twice_while_they_are_to() {
        let network = Network::create(2).unwrap();
        let heard = || {
            network.tables(1, &["-Z"]).unwrap();
            assert!(hears(&network, 0, 1));
            let told = network.tables(1, &["-nvxL", "INPUT"]).unwrap();
            let rule = told.lines().nth(2).expect("the rule that counts");
            rule.split_whitespace().next().unwrap().parse::<u64>().unwrap()
        };
        network.tables(1, &["-A", "INPUT", "-s", &network.address(0)]).unwrap();
        assert_eq!(heard(), 1, "one packet asks for a connection");
        let (heard_twice, copied) = network.doubled(1, heard).unwrap();
        assert_eq!(heard_twice, 2);
        assert!(copied >= 2, "the question and the answer: {copied}");
        assert_eq!(heard(), 1);
    }

    #[test]
    fn a_cut_is_one_way_or_both_and_heals() {
        let network = Network::create(3).unwrap();
        assert!(hears(&network, 0, 1) && hears(&network, 1, 0));
        network.cut(0, 1, Cut::Silent, None).unwrap();
        assert!(!hears(&network, 0, 1) && !hears(&network, 1, 0), "without an answer there is no connection");
        assert!(hears(&network, 0, 2) && hears(&network, 1, 2));
        network.heal().unwrap();
        assert!(hears(&network, 0, 1));
        network.cut(0, 1, Cut::Silent, Some(9)).unwrap();
        assert!(!hears(&network, 0, 1) && !hears(&network, 1, 0), "either side of the port");
        network.heal().unwrap();
        network.cut(0, 1, Cut::Silent, Some(10)).unwrap();
        assert!(hears(&network, 0, 1), "another port");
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
