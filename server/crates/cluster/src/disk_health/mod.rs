//! Finds out that the disk of a node is slow, full, stalled or failing, and keeps the cluster
//! working without it.
//!
//! - *What it is*: each node judges its own disk in `detector`, and sends the result with its
//!   heartbeats. `participation` adapts its part in Raft. In `supervision` the cluster manager
//!   records the faults, which moves shards, and removes nodes.
//! - *Types to know*: [`DiskHealth`], [`DiskFault`].
//! - **Invariants**: no verdict waits for the disk. A node gives up only what healthy nodes can
//!   take over.
//! - *How it fails*: without a cluster manager nothing is recorded, and the node still knows of its
//!   own fault.
//! - *How it is tested*: the detector by a table, the rest with injected faults in processes and in
//!   the simulation.

mod detector;
mod participation;
mod probe;
mod supervision;

use crate::service::ClusterService;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_common::env::disk_monitor::DiskMonitor;
use tandem_common::json::to_bytes;
use tandem_common::{Error, NodeId, Result, Settings, Tasks};
use tandem_proto::cluster as wire;
use tandem_state::{DiscoveryNode, DiskFault, FaultyDisk};
use tokio::sync::watch;

/// How long a node stays ready with a call that does not return, while no other node can take its
/// work.
const SHARED_STALL_MAX: Duration = Duration::from_secs(30);

/// How well the disk of a node works. A full disk is healthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskHealth {
    /// Nothing is wrong, or `monitor.fs.health.enabled` is off.
    Healthy,
    /// Most syncs take longer than `monitor.fs.health.slow_path_logging_threshold`.
    Slow,
    /// It has made no progress for `monitor.fs.health.healthy_timeout_threshold`.
    Stalled,
    /// It returns errors.
    Failing,
}

/// What a node knows about disks.
pub(crate) struct Disks {
    monitor: DiskMonitor,
    own_fault: Mutex<Option<DiskFault>>,
    /// The fault for which this node leaves the work to the others.
    withdrawn_for: watch::Sender<Option<DiskFault>>,
    /// On the cluster manager: what the last heartbeat of each member said.
    reported: Mutex<BTreeMap<NodeId, Option<DiskFault>>>,
}

impl Disks {
    /// Starts timing the data folder, which holds the Raft folder.
    pub(crate) fn new(raft_folder: &Path) -> Self {
        Self {
            monitor: DiskMonitor::new(raft_folder.parent().unwrap_or(raft_folder)),
            own_fault: Mutex::default(),
            withdrawn_for: watch::Sender::default(),
            reported: Mutex::default(),
        }
    }

    /// Records the heartbeat of a member.
    pub(crate) fn note_heartbeat(&self, node: &NodeId, beat: &wire::Beat) {
        self.reported
            .lock()
            .insert(node.clone(), decode(&beat.disk_fault));
    }

    /// Returns how long the next write to the Raft log is likely to take.
    pub(crate) fn delay(&self) -> Duration {
        let activity = self.monitor.activity();
        activity
            .sync_latency
            .max(activity.last_sync)
            .max(activity.oldest_log_call)
    }
}

/// Starts the tasks.
pub(crate) fn start(
    service: &ClusterService,
    raft_folder: PathBuf,
    settings: Settings,
    tasks: &Tasks,
) {
    tasks.spawn(
        "disk-health",
        probe::run(service.clone(), raft_folder, settings),
    );
    tasks.spawn("disk-participation", participation::run(service.clone()));
    tasks.spawn("disk-supervision", supervision::run(service.clone()));
}

/// Reads the fault in a message.
pub(crate) fn decode(fault: &[u8]) -> Option<DiskFault> {
    if fault.is_empty() {
        None
    } else {
        serde_json::from_slice(fault).ok()
    }
}

fn faulty_disk(node: &DiscoveryNode, fault: DiskFault) -> FaultyDisk {
    FaultyDisk {
        node_name: node.name.clone(),
        transport_address: node.transport_address.clone(),
        fault,
    }
}

impl ClusterService {
    /// Returns how well the disk of this node works. It never waits for the disk.
    pub fn disk_health(&self) -> DiskHealth {
        match self.disk_fault() {
            None | Some(DiskFault::Full) => DiskHealth::Healthy,
            Some(DiskFault::Slow(_)) => DiskHealth::Slow,
            Some(DiskFault::Stalled) => DiskHealth::Stalled,
            Some(DiskFault::Failing) => DiskHealth::Failing,
        }
    }

    /// Returns what is wrong with the disk of this node.
    pub fn disk_fault(&self) -> Option<DiskFault> {
        *self.disks.own_fault.lock()
    }

    /// Whether this node leaves the work to the others because of its disk.
    pub fn is_withdrawn(&self) -> bool {
        self.disks.withdrawn_for.borrow().is_some()
    }

    /// Whether clients should avoid this node because its disk is stalled. Nodes that are very slow
    /// all at once must keep their clients.
    pub fn is_unready_for_stall(&self) -> bool {
        let has_stopped = || self.disks.monitor.activity().oldest_call >= SHARED_STALL_MAX;
        self.disk_health() == DiskHealth::Stalled
            && (self.is_withdrawn() || self.state().nodes.len() == 1 || has_stopped())
    }

    /// Returns the median duration of this node's latest syncs.
    pub fn disk_sync_latency(&self) -> Duration {
        self.disks.monitor.activity().sync_latency
    }

    /// Returns the faulty disks of the cluster. That of this node is current, even if it has kept
    /// its fault out of the cluster state.
    pub fn faulty_disks(&self) -> BTreeMap<NodeId, FaultyDisk> {
        let mut disks = self.state().faulty_disks.clone();
        disks.remove(&self.node.id);
        disks.extend(
            self.disk_fault()
                .map(|fault| (self.node.id.clone(), faulty_disk(&self.node, fault))),
        );
        disks
    }

    /// Returns a heartbeat of this node.
    pub fn heartbeat(&self) -> wire::Beat {
        wire::Beat {
            disk_fault: self.encoded_disk_fault(),
            lateness_millis: self.lateness.own_millis(),
        }
    }

    pub(crate) fn encoded_disk_fault(&self) -> Bytes {
        self.disk_fault()
            .and_then(|fault| to_bytes(&fault).ok())
            .unwrap_or_default()
    }

    /// Returns what to add to the timeout of a call that waits for a disk: zero, unless this node's
    /// or most voters' are slow.
    pub fn slow_disk_allowance(&self) -> Duration {
        self.raft.slow_disk_allowance()
    }

    /// Refuses to coordinate reads during an outage that the other nodes work around, because the
    /// copies here grow stale.
    pub(crate) fn check_disk_for_reads(&self) -> Result<()> {
        let outage = self
            .disks
            .withdrawn_for
            .borrow()
            .filter(|fault| fault.is_outage());
        outage.map_or(Ok(()), |fault| Err(self.withdrawal_error(fault)))
    }

    fn withdrawal_error(&self, fault: DiskFault) -> Error {
        Error::UnavailableShards {
            reason: format!("the disk of node [{}] {fault}", self.node.name),
        }
    }

    /// Like [`Self::unless_withdrawn`], for what this node serves to another cluster. Its error
    /// makes that turn to another node.
    ///
    /// # Errors
    /// `connect_transport_exception`, at once or when the node withdraws; those of `work`.
    pub async fn as_gateway<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        self.unless_withdrawn(work)
            .await
            .map_err(|withdrawal| Error::unreachable(withdrawal.to_string()))?
    }

    /// Runs `work`, unless this node leaves the work to the others because of its disk. Its cluster
    /// state then stands still, so it would never learn where the primaries have gone.
    ///
    /// # Errors
    /// 503, at once or when the node withdraws.
    pub async fn unless_withdrawn<T>(&self, work: impl Future<Output = T>) -> Result<T> {
        let mut withdrawn_for = self.disks.withdrawn_for.subscribe();
        let withdrawal = async {
            withdrawn_for
                .wait_for(Option::is_some)
                .await
                .ok()
                .and_then(|fault| *fault)
        };
        tokio::select! {
            biased;
            Some(fault) = withdrawal => Err(self.withdrawal_error(fault)),
            outcome = work => Ok(outcome),
        }
    }
}
