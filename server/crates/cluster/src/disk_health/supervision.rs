//! The cluster manager records the faults that the nodes report, and removes the nodes whose disks
//! are out of service.
//!
//! A node that has the last copy of a shard stays, because it can still serve reads.

use super::{decode, faulty_disk};
use crate::coordination::fault_detection;
use crate::service::ClusterService;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Action, Context, NodeId, Result, Subject, log};
use tandem_state::command::{Command, NodeLeft, UpdateFaultyDisks};
use tandem_state::{ClusterState, DiskFault, FaultyDisk, ShardRouting};

/// How long a removed node has to tell about its disk.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause after a round that has found faults, because such a round visits every shard.
const FAULT_PAUSE: Duration = Duration::from_millis(400);
/// How long a node needs to find out that its disk is full, and to report it.
const FULL_REPORT_WAIT: Duration = Duration::from_millis(1_500);
const ACTION: Action = Action("internal:coordination/fault_detection/disk");

type FaultyDisks = BTreeMap<NodeId, FaultyDisk>;

pub(super) async fn run(service: ClusterService) {
    loop {
        clock::sleep(clock::until_tick()).await;
        // With its own disk out of service, a commit would only block Raft, and with it the node
        // leases.
        if !service.is_manager()
            || !service.is_member()
            || service.disk_fault().is_some_and(DiskFault::is_outage)
        {
            service.disks.reported.lock().clear();
            continue;
        }
        let mut disks = current_faults(&service).await;
        // Nodes that take the same writes fill up together, and a shard gains nothing by moving to
        // another full disk.
        if has_newly_full_disk(&service.state(), &disks) {
            clock::sleep(FULL_REPORT_WAIT).await;
            disks = current_faults(&service).await;
        }
        if let Err(error) = act_on(&service, &disks).await {
            log::debug!(%error, "the faults of disks are recorded later");
        }
        if !disks.is_empty() {
            // On slow disks, commits in a row would hold up the node leases.
            clock::sleep(FAULT_PAUSE + service.slow_disk_allowance()).await;
        }
    }
}

/// Whether a disk is full that the state does not list, while others seem to take writes.
fn has_newly_full_disk(state: &ClusterState, disks: &FaultyDisks) -> bool {
    let is_new = |(node, disk): (&NodeId, &FaultyDisk)| {
        disk.fault == DiskFault::Full && state.blocking_disk_fault(node).is_none()
    };
    let takes_writes = |node: &NodeId| {
        disks
            .get(node)
            .is_none_or(|disk| !disk.fault.stops_writes())
    };
    disks.iter().any(is_new) && state.nodes.keys().any(takes_writes)
}

async fn current_faults(service: &ClusterService) -> FaultyDisks {
    let state = service.state();
    let mut disks = service.faulty_disks();
    for (id, removed) in state
        .faulty_disks
        .iter()
        .filter(|(id, _)| !state.nodes.contains_key(*id))
    {
        let response =
            fault_detection::discover(service, &removed.transport_address, PROBE_TIMEOUT).await;
        match response
            .filter(|(node, _)| node.id == *id)
            .and_then(|(_, response)| decode(&response.disk_fault))
        {
            Some(fault) => disks.insert(
                id.clone(),
                FaultyDisk {
                    fault,
                    ..removed.clone()
                },
            ),
            None => disks.remove(id),
        };
    }
    for (id, fault) in std::mem::take(&mut *service.disks.reported.lock()) {
        let Some(node) = state.nodes.get(&id) else {
            continue;
        };
        match fault {
            Some(fault) => disks.insert(id, faulty_disk(node, fault)),
            None => disks.remove(&id),
        };
    }
    disks
}

async fn act_on(service: &ClusterService, disks: &FaultyDisks) -> Result<()> {
    let context = || Context::with_timeout(Subject::Node, ACTION, COMMIT_TIMEOUT);
    let mut state = service.state();
    if *disks != state.faulty_disks || state.has_dispensable_copies() {
        for (_, disk) in disks.iter().filter(|(id, disk)| {
            **id != service.node.id && state.faulty_disks.get(*id) != Some(*disk)
        }) {
            log::warn!(node = disk.node_name, "the disk of a node {}", disk.fault);
        }
        state = service
            .submit(
                &context(),
                Command::UpdateFaultyDisks(UpdateFaultyDisks {
                    disks: disks.clone(),
                }),
            )
            .await?;
    }
    for (id, disk) in disks
        .iter()
        .filter(|(id, disk)| disk.fault.is_outage() && **id != service.node.id)
    {
        let Some(node) = state.nodes.get(id) else {
            continue;
        };
        if !has_last_copy(&state, id, disks) {
            let reason = format!("its disk {}", disk.fault);
            log::warn!(node = node.name, reason, "removing a node from the cluster");
            let left = NodeLeft {
                node: id.clone(),
                session: node.session,
                reason,
            };
            state = service.submit(&context(), Command::NodeLeft(left)).await?;
        }
    }
    Ok(())
}

/// Whether a node serves a shard that no node with a working disk does.
fn has_last_copy(state: &ClusterState, node: &NodeId, disks: &FaultyDisks) -> bool {
    let is_here = |copy: &ShardRouting| copy.is_started() && copy.node.as_ref() == Some(node);
    let works = |node: &NodeId| disks.get(node).is_none_or(|disk| !disk.fault.is_outage());
    let is_sound = |copy: &ShardRouting| copy.is_started() && copy.node.as_ref().is_some_and(works);
    state
        .routing
        .values()
        .flat_map(|routing| &routing.shards)
        .any(|copies| copies.iter().any(is_here) && !copies.iter().any(is_sound))
}
