//! Asks the nodes of this cluster for what the cluster state does not show in time: the condition
//! of their disks, and a shutdown.

use parking_lot::Mutex;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_cluster::DiskHealth;
use tandem_common::env::{clock, fs};
use tandem_common::settings::catalogue::{DATA_PATH, DISK_THRESHOLD};
use tandem_common::{Action, Context, IndexUuid, Subject, blocking};
use tandem_following::CcrServices;
use tandem_protection::faults::{NodeCondition, NodeConditions};
use tandem_state::DiskLevel;
use tandem_state::allocation::watermarks::Watermarks;

const ACTION: Action = Action("internal:replication/node_condition");
/// The timeout for asking a node.
const ASK_LIMIT: Duration = Duration::from_secs(1);
/// The timeout for reading the free space, which may hang with the disk.
const SPACE_LIMIT: Duration = Duration::from_millis(250);
/// How long a node stays full. Each failed flush frees its files, and so leaves space briefly.
const FULL_MIN: Duration = Duration::from_secs(2);
/// With less free space, no index can be created or flushed.
const FREE_BYTES_MIN: u64 = 256 << 10;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The condition of the node.
    GetCondition -> NodeCondition, "NodeCondition" => "NodeCondition" { Ok(local(services).await) }
}

#[derive(Default)]
struct LastFull(Mutex<Option<clock::Instant>>);

#[derive(Default)]
struct Stopping(AtomicBool);

/// Records that this node has begun to shut down.
pub(crate) fn mark_stopping(services: &CcrServices) {
    services
        .memory::<Stopping>()
        .0
        .store(true, Ordering::Relaxed);
}

pub(crate) fn is_stopping(services: &CcrServices) -> bool {
    services.memory::<Stopping>().0.load(Ordering::Relaxed)
}

/// Returns the condition of this node.
#[tandem_common::boxed]
pub(crate) async fn local(services: &CcrServices) -> NodeCondition {
    let mut condition = NodeCondition {
        has_failed_disk: matches!(
            services.cluster.disk_health(),
            DiskHealth::Stalled | DiskHealth::Failing
        ),
        is_stopping: is_stopping(services),
        ..NodeCondition::default()
    };
    if condition.has_failed_disk {
        return condition;
    }

    condition.is_full = has_full_shard(services);
    let path = DATA_PATH.get(&services.settings);
    if let Some(Ok(space)) = clock::timeout(
        SPACE_LIMIT,
        blocking::run(move || Ok(fs::disk_space(Path::new(&path))?)),
    )
    .await
    {
        let settings = services.cluster_settings();
        let disk = services.cluster.state().disk_usage_with(
            &services.cluster.local_node().id,
            space.total,
            space.available,
        );
        condition.is_low_on_disk = DISK_THRESHOLD.get(&settings)
            && Watermarks::new(&settings).has_reached(DiskLevel::High, &disk);
        condition.is_full |= space.total > 0 && space.available < FREE_BYTES_MIN;
    }
    condition
}

/// A quota, or a lack of inodes, does not show in the free space.
fn has_full_shard(services: &CcrServices) -> bool {
    if services.indices.events().full_disks() == 0 {
        return false;
    }
    let indices: Vec<IndexUuid> = services.cluster.state().routing.keys().cloned().collect();
    let is_full = services
        .indices
        .open_copies(&indices)
        .iter()
        .any(|(_, shard)| shard.is_out_of_space());
    let mut last_full = services.memory::<LastFull>().0.lock();
    if is_full {
        *last_full = Some(clock::now());
    }
    last_full.is_some_and(|last| clock::now() < last + FULL_MIN)
}

/// Returns the conditions of the nodes that answer in time. Silence is no fault here, because it
/// may be overload.
#[tandem_common::boxed]
pub(crate) async fn of_cluster(services: &CcrServices) -> NodeConditions {
    let state = services.cluster.state();
    let context = &Context::with_timeout(Subject::Node, ACTION, ASK_LIMIT);
    let nodes = state.nodes.values();
    let asked = nodes.map(|node| async move {
        Some((
            node.id.clone(),
            ask(services, context, &node.id, GetCondition, ASK_LIMIT)
                .await
                .ok()?,
        ))
    });
    tandem_common::join_all(asked)
        .await
        .into_iter()
        .flatten()
        .collect()
}
