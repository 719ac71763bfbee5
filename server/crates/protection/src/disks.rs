//! Names the disks of a cluster that are slow, stalled or failing.

use crate::faults::{self, NodeConditions};
use crate::labels::ClusterLabels;
use crate::problems::ProblemList;
use crate::site::SiteReport;
use tandem_api::problem::ProblemKind;
use tandem_api::problem::Severity::{Critical, Warning};
use tandem_cluster::lead::Fault;
use tandem_state::groups::Group;
use tandem_state::{ClusterState, DiskFault, FaultyDisk};

pub(crate) fn advice_on_full_disk(group: &Group, here: &str) -> String {
    if group.is_followed() {
        format!("Add disk space. Do not delete indices at {here}: that deletes them on the leader.")
    } else {
        "Add disk space, or shorten the retention. If the standby has room, a switchover lets writes continue meanwhile.".to_owned()
    }
}

impl SiteReport {
    /// Adds a disk that has run out of space. The watermarks are checked less often, and see no
    /// quota.
    pub fn add_full_disks(&mut self, state: &ClusterState, group: &Group, nodes: &NodeConditions) {
        self.is_full =
            faults::find(state, group, nodes).is_some_and(|(fault, _)| fault == Fault::DiskFull);
        let Some(node) = state
            .nodes
            .values()
            .find(|node| nodes.get(&node.id).is_some_and(|node| node.is_full))
        else {
            return;
        };
        if self
            .problems
            .iter()
            .any(|problem| problem.kind == ProblemKind::DiskFull && problem.severity == Critical)
        {
            return;
        }
        let here = ClusterLabels::new(state, &group.peer).here;
        let mut list = ProblemList::new(&here);
        list.add(
            Critical,
            ProblemKind::DiskFull,
            &format!("the disk of node [{}] of {here} is full", node.name),
            &advice_on_full_disk(group, &here),
        );
        self.problems.extend(list.found);
    }

    /// Adds a problem for each faulty disk. What it does to writes and to protection has problems
    /// of its own.
    pub fn add_faulty_disks(
        &mut self,
        state: &ClusterState,
        group: &Group,
        disks: impl Iterator<Item = FaultyDisk>,
    ) {
        let here = ClusterLabels::new(state, &group.peer).here;
        let mut list = ProblemList::new(&here);
        for FaultyDisk {
            node_name, fault, ..
        } in disks
        {
            let repair =
                "Repair or replace the disk. The node returns by itself once the disk works.";
            let (kind, advice) = match fault {
                DiskFault::Slow(_) if group.is_followed() && !group.options.synchronous => (
                    ProblemKind::DiskSlow,
                    "Replication may lag. Take other load off the disk, or replace it.",
                ),
                DiskFault::Slow(_) => (
                    ProblemKind::DiskSlow,
                    "Writes wait for this disk. Take other load off it, or replace it.",
                ),
                DiskFault::Stalled => (ProblemKind::DiskStalled, repair),
                DiskFault::Failing => (ProblemKind::DiskFailing, repair),
                // `add_full_disks` reports it.
                DiskFault::Full => continue,
            };
            list.add(
                Warning,
                kind,
                &format!("the disk of node [{node_name}] of {here} {fault}"),
                advice,
            );
        }
        self.problems.extend(list.found);
    }
}
