//! Adapts a node's part in Raft to its own disk and to those of the other voters.

use crate::coordination::{fault_detection, quorum};
use crate::raft::SLOW_WRITE;
use crate::service::ClusterService;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::log;
use tandem_state::DiskFault;

/// How long a voter has to tell about its disk.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

pub(super) async fn run(service: ClusterService) {
    let voters_delay = Mutex::new(Duration::ZERO);
    let pace = async {
        loop {
            service.lateness.tick().await;
            let delay = service
                .disks
                .delay()
                .max(*voters_delay.lock())
                .max(service.lateness.message_delay());
            service.raft.pace_elections(delay).await;
        }
    };
    let ask_voters = async {
        loop {
            clock::sleep(clock::until_tick()).await;
            if !service.manager_known() || *voters_delay.lock() >= SLOW_WRITE {
                let delay = quorum_delay(&service).await;
                *voters_delay.lock() = delay;
            }
            review_withdrawal(&service).await;
        }
    };
    tokio::join!(pace, ask_voters);
}

/// Returns how long the fastest voters that make a quorum with this node take to write; zero if too
/// few answer.
async fn quorum_delay(service: &ClusterService) -> Duration {
    let (mut others, _) = service.raft.members();
    let needed = others.len() / 2;
    if !others.remove(&service.node.id.raft_id()) || needed == 0 || !service.raft.takes_part() {
        return Duration::ZERO;
    }
    let ask = |id| async move {
        fault_detection::discover(service, &service.address_of(id)?, PROBE_TIMEOUT).await
    };
    let mut responses: FuturesUnordered<_> = others.into_iter().map(ask).collect();
    let mut delays = Vec::new();
    while delays
        .get(needed - 1)
        .is_none_or(|delay| *delay >= SLOW_WRITE)
        && let Some(response) = responses.next().await
    {
        delays.extend(
            response.map(|(_, response)| Duration::from_millis(response.disk_delay_millis)),
        );
        delays.sort_unstable();
    }
    delays.get(needed - 1).copied().unwrap_or_default()
}

/// Withdraws while this node cannot write its Raft log and the other voters can do without it.
async fn review_withdrawal(service: &ClusterService) {
    // On a full disk the log usually has room. If it has none, the node cannot renew its lease.
    let stops_raft = |fault: &DiskFault| {
        fault.is_outage() || (fault.stops_writes() && !service.lease.is_fresh())
    };
    let mut fault = service.disk_fault().filter(stops_raft);
    if fault.is_some() && !quorum::remains_without_this_node(service).await {
        fault = None;
    }
    let before = *service.disks.withdrawn_for.borrow();
    if before != fault {
        service.raft.set_withdrawn(fault.is_some());
        service.disks.withdrawn_for.send_replace(fault);
        if before.is_none() {
            log::warn!(
                "this node takes no writes and is no cluster manager until its disk works again"
            );
        }
    }
}
