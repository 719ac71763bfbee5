//! The nodes of a simulation. Each is a complete server on its own host, with a disk that can lose
//! unsynced writes.

use crate::world;
use std::cell::{Cell, RefCell};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;
use tandem_cluster_tests::cluster::ZONE_SETTING;
use tandem_cluster_tests::random::Random;
use tandem_common::env::disk::{CrashState, DiskCondition, TestDisk, Variant};
use tandem_config::Config;
use tandem_search::Server;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use turmoil::Sim;

const HTTP_PORT: u16 = 9200;
const TRANSPORT_PORT: u16 = 9300;

/// A simulated node, running or down.
pub(crate) struct SimNode {
    name: String,
    root: PathBuf,
    life: Rc<Cell<usize>>,
    disk: Option<TestDisk>,
    down: bool,
    /// Whether the running instance was told to stop.
    is_stopping: bool,
    /// Tells it that.
    stop: Rc<RefCell<Option<oneshot::Sender<()>>>>,
    /// Sends jumps of the monotonic clock to the running instance.
    jumps: Rc<RefCell<Option<UnboundedSender<Duration>>>>,
}

impl SimNode {
    /// Starts one node of a cluster. The first node bootstraps the cluster.
    pub(crate) fn start(
        sim: &mut Sim<'_>,
        root: &Path,
        name: &str,
        all: &[String],
        zone: Option<String>,
    ) -> Self {
        Self::start_in(
            sim,
            root,
            None,
            name,
            all,
            zone.map(|zone| (ZONE_SETTING, zone)).as_slice(),
        )
    }

    /// Like `start`, in a named cluster. [`world::set_conditions`] takes that name. `more` are
    /// further settings.
    pub(crate) fn start_in(
        sim: &mut Sim<'_>,
        root: &Path,
        cluster: Option<&'static str>,
        name: &str,
        all: &[String],
        more: &[(&'static str, String)],
    ) -> Self {
        let root = root.join(name);
        let life = Rc::new(Cell::new(0));
        let mut node = Self {
            name: name.to_owned(),
            root: root.clone(),
            life: life.clone(),
            disk: None,
            down: false,
            is_stopping: false,
            stop: Rc::default(),
            jumps: Rc::default(),
        };
        let jumps = node.jumps.clone();
        let stop = node.stop.clone();
        node.install();
        let settings = [
            ("node.name", name.to_owned()),
            ("network.host", "0.0.0.0".to_owned()),
            ("transport.publish_host", name.to_owned()),
            ("http.port", HTTP_PORT.to_string()),
            ("transport.port", TRANSPORT_PORT.to_string()),
            (
                "discovery.seed_hosts",
                all.iter()
                    .map(|name| format!("{name}:{TRANSPORT_PORT}"))
                    .collect::<Vec<_>>()
                    .join(","),
            ),
            ("cluster.initial_cluster_manager_nodes", all.join(",")),
        ];
        let settings = [&settings[..], more].concat();
        sim.host(name, move || {
            let data = folder(&root, life.get()).to_string_lossy().into_owned();
            let named = cluster.map(|cluster| ("cluster.name", cluster.to_owned()));
            let settings: Vec<(&str, String)> = settings
                .iter()
                .cloned()
                .chain([("path.data", data)])
                .chain(named)
                .collect();
            let (sender, mut wanted) = unbounded_channel();
            *jumps.borrow_mut() = Some(sender);
            let (sender, signal) = oneshot::channel();
            *stop.borrow_mut() = Some(sender);
            async move {
                if let Some(cluster) = cluster {
                    world::belong_to(cluster);
                    tokio::task::spawn_local(async move {
                        while let Some(time) = wanted.recv().await {
                            tokio::time::advance(time).await;
                        }
                    });
                }
                let mut config = Config::of(settings)?;
                config.insecure = true;
                let server = Server::start(config).await?;
                let failure = tokio::select! {
                    biased;
                    error = server.failed() => Some(error),
                    Ok(()) = signal => None,
                };
                match failure {
                    Some(error) => eprintln!("a node ended: {error}"),
                    None => {
                        Box::pin(server.drain()).await;
                        Box::pin(server.stop()).await;
                    }
                }
                Ok(())
            }
        });
        node
    }

    fn install(&mut self) {
        let folder = folder(&self.root, self.life.get());
        std::fs::create_dir_all(&folder).expect("a folder can be made");
        self.disk = Some(TestDisk::install(&folder).expect("a folder of our own can be read"));
    }

    /// Its name.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Its REST URL.
    pub(crate) fn url(&self) -> String {
        format!("http://{}:{HTTP_PORT}", self.name)
    }

    /// Its transport address.
    pub(crate) fn seed(&self) -> String {
        format!("{}:{TRANSPORT_PORT}", self.name)
    }

    /// Advances its monotonic clock at its next step, if it is running.
    pub(crate) fn advance_clock(&self, time: Duration) {
        if let Some(jumps) = &*self.jumps.borrow() {
            let _ = jumps.send(time);
        }
    }

    /// Sets the condition of its disk, which lasts through restarts.
    pub(crate) fn set_disk(&mut self, condition: DiskCondition) {
        condition.apply_to(&self.root);
    }

    /// Whether it is powered off.
    pub(crate) fn is_down(&self) -> bool {
        self.down
    }

    /// Tells it to stop in order, as SIGTERM does.
    pub(crate) fn shut_down(&mut self) {
        if let Some(stop) = self.stop.take() {
            self.is_stopping = !self.down && stop.send(()).is_ok();
        }
    }

    /// Whether it was told to stop, and nobody has asked for it to start since.
    pub(crate) fn is_stopping(&self) -> bool {
        self.is_stopping
    }

    /// Cuts its power. Any subset of the unsynced writes may survive.
    pub(crate) fn cut_power(&mut self, sim: &mut Sim<'_>, random: &mut Random) {
        if self.down {
            return;
        }
        // Capture the disk first, so that writes made during the crash are discarded.
        let replay = self.disk.take().map(|disk| disk.replay());
        sim.crash(self.name.as_str());
        self.life.set(self.life.get() + 1);
        if let Some(mut replay) = replay {
            replay.advance(replay.len());
            let variant = if random.percent(50) {
                Variant::Synced
            } else {
                Variant::Any(random.draw())
            };
            replay
                .state(variant)
                .write_to(&folder(&self.root, self.life.get()))
                .expect("a folder can be written");
        }
        self.down = true;
    }

    /// Removes the node and its disk. Its replacement starts with an empty disk.
    pub(crate) fn replace(&mut self, sim: &mut Sim<'_>) {
        if self.down {
            return;
        }
        self.disk = None;
        sim.crash(self.name.as_str());
        self.life.set(self.life.get() + 1);
        self.down = true;
    }

    /// Like `replace`, also for a node that is down.
    pub(crate) fn wipe(&mut self, sim: &mut Sim<'_>) {
        if self.down {
            self.life.set(self.life.get() + 1);
        }
        self.replace(sim);
    }

    /// Returns what is durable on the disk of a running node.
    pub(crate) fn copy(&self) -> CrashState {
        let mut replay = self.disk.as_ref().expect("the node runs").replay();
        replay.advance(replay.len());
        replay.state(Variant::Synced)
    }

    /// Cuts its power, and gives it a disk with the files of a copy.
    pub(crate) fn put_back(&mut self, sim: &mut Sim<'_>, copy: &CrashState) {
        self.wipe(sim);
        let folder = folder(&self.root, self.life.get());
        copy.write_to(&folder).expect("a folder can be written");
        // Simulated folders all have the same birthmark, so the one that is noted has to differ.
        std::fs::write(folder.join("raft/birthmark"), "of the original")
            .expect("a file can be written");
    }

    /// Powers it on again. One that is still stopping is started when it has exited.
    pub(crate) fn start_again(&mut self, sim: &mut Sim<'_>) {
        self.is_stopping = false;
        if !self.down {
            return;
        }
        self.install();
        sim.bounce(self.name.as_str());
        self.down = false;
    }
}

/// Each restart gets a new folder, so that leftover work of an earlier instance cannot write to it.
fn folder(root: &Path, life: usize) -> PathBuf {
    root.join(format!("life-{life}"))
}
