//! The node processes.

use super::LOOK_INTERVAL;
use super::folder::{Folder, SNAPSHOTS};
use super::ports::{CLUSTERS, NODES, Ports, WITNESS, nodes_of};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getppid};
use std::cell::RefCell;
use std::fs::OpenOptions;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::{Error, Result, wait_until};
use tandem_config::{Config, ConfigSources};

/// How long nodes get to flush and stop before they are killed. They lose nothing either way.
const ORDERLY_STOP_MAX: Duration = Duration::from_secs(5);
/// The environment variables that nodes inherit. Any other might be a setting that is meant for
/// another node.
const INHERITED: [&str; 5] = [
    "LD_LIBRARY_PATH",
    "RUST_BACKTRACE",
    "TANDEM_LOG",
    "TMPDIR",
    "TZ",
];
/// The prefixes of the settings that the demo depends on: node identity, addresses, paths, and
/// disabled security.
const RESERVED: [&str; 14] = [
    "cluster.name",
    "cluster.initial_",
    "console.",
    "discovery.",
    "http.host",
    "http.port",
    "network.",
    "node.name",
    "node.roles",
    "node.run_as",
    "path.",
    "plugins.security.",
    "ssl.",
    "transport.",
];

/// Rejects `-E` settings that are invalid for a node, or that the demo sets itself.
pub(super) fn check_settings(settings: &[String]) -> Result<()> {
    if let Some(setting) = settings.iter().find(|setting| {
        RESERVED
            .iter()
            .any(|reserved| setting.trim_start().starts_with(reserved))
    }) {
        let key = setting.split('=').next().unwrap_or_default();
        return Err(Error::illegal_argument(format!(
            "[{key}] cannot be set in the demo; see --port and --data"
        )));
    }
    Config::load(&ConfigSources {
        file: Some("/dev/null".into()),
        overrides: settings.to_vec(),
        ..ConfigSources::default()
    })?;
    Ok(())
}

/// Replaces this process by a node that the kernel kills when `supervisor` ends. Returns only if
/// that fails.
///
/// A child could request the parent-death signal between `fork` and `exec`, but that needs unsafe
/// code.
pub(super) fn become_node(supervisor: Pid, settings: &[String]) -> Error {
    if let Err(error) = nix::sys::prctl::set_pdeathsig(Signal::SIGKILL) {
        return std::io::Error::from(error).into();
    }
    if getppid() != supervisor {
        return Error::illegal_argument("the supervisor of the demo has ended");
    }
    match std::env::current_exe() {
        Ok(program) => Command::new(program)
            .args(settings.iter().flat_map(|setting| ["-E", setting.as_str()]))
            .exec()
            .into(),
        Err(error) => error.into(),
    }
}

/// The nodes, indexed as in [`NODES`].
pub(super) struct Nodes<'a> {
    folder: &'a Folder,
    ports: Ports,
    program: PathBuf,
    further_settings: &'a [String],
    /// How many of them the demo runs.
    pub(super) count: usize,
    children: RefCell<[Option<Child>; NODES.len()]>,
}

impl<'a> Nodes<'a> {
    /// Creates the set without starting any node.
    pub(super) fn new(
        folder: &'a Folder,
        ports: Ports,
        count: usize,
        further_settings: &'a [String],
    ) -> Result<Self> {
        Ok(Self {
            folder,
            ports,
            program: std::env::current_exe()?,
            further_settings,
            count,
            children: RefCell::default(),
        })
    }

    pub(super) fn pid(&self, node: usize) -> Option<u32> {
        self.children.borrow()[node].as_ref().map(Child::id)
    }

    /// The URL of a running node of a cluster.
    pub(super) fn url_in(&self, cluster: usize) -> Option<String> {
        nodes_of(cluster)
            .find(|node| self.pid(*node).is_some())
            .map(|node| self.ports.url(node))
    }

    /// Paths are relative to the folder, in which the node runs.
    fn settings(&self, node: usize) -> Vec<String> {
        let cluster = node / 3;
        let ports = self.ports;
        let urls: Vec<String> = (0..self.count).map(|node| ports.url(node)).collect();
        let membership = match node {
            WITNESS => vec![
                format!("cluster.name={}", NODES[node]),
                "node.roles=cluster_manager".to_owned(),
            ],
            _ => vec![
                format!("cluster.name={}", CLUSTERS[cluster]),
                format!("discovery.seed_hosts={}", ports.seeds(cluster).join(",")),
                format!(
                    "cluster.initial_cluster_manager_nodes={}",
                    NODES[nodes_of(cluster)].join(",")
                ),
            ],
        };
        let own = [
            format!("node.name={}", NODES[node]),
            format!("path.data={}", NODES[node]),
            format!("path.repo={SNAPSHOTS}"),
            format!("http.port={}", ports.http(node)),
            format!("transport.port={}", ports.transport(node)),
            format!("console.demo_url={}", ports.control_url()),
            "log.format=text".to_owned(),
        ];
        // The console operates a pair from one cluster, so a user's pair does not have this
        // setting.
        let consoles =
            (self.count <= WITNESS).then(|| format!("console.clusters={}", urls.join(",")));
        membership
            .into_iter()
            .chain(own)
            .chain(consoles)
            .chain(self.further_settings.iter().cloned())
            .collect()
    }

    /// Starts a node, unless it is already running.
    pub(super) fn start(&self, node: usize) -> Result<()> {
        if self.pid(node).is_some() {
            return Ok(());
        }
        let log = OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.folder.log(node))?;
        let mut command = Command::new(&self.program);
        command.args(["demo", "--node-of", &std::process::id().to_string()]);
        command.args(
            self.settings(node)
                .iter()
                .flat_map(|setting| ["-E", setting.as_str()]),
        );
        command.env_clear().envs(
            INHERITED
                .iter()
                .filter_map(|name| Some((name, std::env::var_os(name)?))),
        );
        // In a process group of its own, so that Ctrl-C reaches only the supervisor.
        command
            .current_dir(self.folder.path())
            .process_group(0)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        self.children.borrow_mut()[node] = Some(command.spawn()?);
        Ok(())
    }

    /// Kills nodes, as an outage would, and waits until they are gone.
    pub(super) fn kill(&self, nodes: std::ops::Range<usize>) {
        let mut children: Vec<Child> = self.children.borrow_mut()[nodes]
            .iter_mut()
            .filter_map(Option::take)
            .collect();
        // Either call fails only for a process that is gone already.
        children.iter_mut().for_each(|child| _ = child.kill());
        children.iter_mut().for_each(|child| _ = child.wait());
    }

    /// Reaps the nodes that have exited on their own, and returns a message for each.
    pub(super) fn reap(&self) -> Vec<String> {
        let mut ended = Vec::new();
        for (node, slot) in self.children.borrow_mut().iter_mut().enumerate() {
            if let Some(Ok(Some(status))) = slot.as_mut().map(Child::try_wait) {
                *slot = None;
                let log = self.folder.log(node);
                let written = if status.code() == Some(1) {
                    fs::read(&log).unwrap_or_default()
                } else {
                    Vec::new()
                };
                let why = String::from_utf8_lossy(&written)
                    .lines()
                    .last()
                    .map_or_else(|| status.to_string(), str::to_owned);
                ended.push(format!(
                    "{} has ended ({}); its log is {}",
                    NODES[node],
                    why.trim_start_matches("tandem: "),
                    log.display()
                ));
            }
        }
        ended
    }

    /// Stops all nodes gracefully, and kills those that take too long.
    pub(super) async fn stop(&self) {
        let running = || (0..NODES.len()).filter_map(|node| i32::try_from(self.pid(node)?).ok());
        running().for_each(|pid| _ = kill(Pid::from_raw(pid), Signal::SIGTERM));
        let have_ended = || {
            self.reap();
            running().next().is_none()
        };
        wait_until(LOOK_INTERVAL, ORDERLY_STOP_MAX, have_ended).await;
        self.kill(0..NODES.len());
    }
}
