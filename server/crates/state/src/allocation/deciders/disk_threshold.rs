//! A node above the low disk watermark gets no more copies, except new primaries. Above the high watermark, its copies move away. The
//! cluster manager reports disk usage as watermark levels. A disk that takes no writes gets no copy while another does.

use super::{LazyDecision, no, yes};
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};
use crate::{DiskLevel, DiskPressure, IndexMetadata};
use tandem_common::settings::catalogue::{DISK_HIGH, DISK_LOW};

pub(super) fn may_move(routing_nodes: &RoutingNodes, _: &IndexMetadata) -> bool {
    routing_nodes.nodes.values().any(|view| view.disk.is_some())
}

pub(super) fn allocate<'a>(routing_nodes: &'a RoutingNodes, subject: &'a Subject<'a>, node: &'a NodeView) -> LazyDecision<'a> {
    if let Some(fault) = node.disk_fault
        && routing_nodes.nodes.values().any(|other| other.disk_fault.is_none())
    {
        return no(move || format!("the disk of the node {fault}"));
    }
    if let Some(said) = not_looked_at(routing_nodes) {
        return said;
    }
    let Some(disk) = node.disk else { return yes(|| "enough disk for shard on node".into()) };
    if disk.level >= DiskLevel::High {
        let high = &routing_nodes.rules.disk_high;
        return no(move || above("high", DISK_HIGH.key, high, disk));
    }
    if subject.is_new_primary() {
        return yes(|| {
            "the node is above the low watermark, but less than the high watermark, and this primary shard has never been allocated before"
                .into()
        });
    }
    let low = &routing_nodes.rules.disk_low;
    no(move || above("low", DISK_LOW.key, low, disk))
}

pub(super) fn remain<'a>(routing_nodes: &'a RoutingNodes, _: &'a Subject<'a>, node: &'a NodeView) -> LazyDecision<'a> {
    if let Some(said) = not_looked_at(routing_nodes) {
        return said;
    }
    match node.disk {
        Some(disk) if disk.level >= DiskLevel::High => {
            let high = &routing_nodes.rules.disk_high;
            no(move || {
                format!(
                    "the shard cannot remain on this node because it is above the high watermark cluster setting [{DISK_HIGH}={high}] and \
                     there is less than the required free disk on node, actual free: [{}%]",
                    percent(disk)
                )
            })
        }
        _ => yes(|| "there is enough disk on this node for the shard to remain".into()),
    }
}

fn not_looked_at<'a>(routing_nodes: &RoutingNodes) -> Option<LazyDecision<'a>> {
    if !routing_nodes.rules.disk {
        return Some(yes(|| "the disk threshold decider is disabled".into()));
    }
    (routing_nodes.nodes.len() == 1).then(|| yes(|| "there is only a single data node present".into()))
}

fn above(name: &str, key: &str, value: &str, disk: DiskPressure) -> String {
    let limit = value.strip_suffix('%').and_then(|number| number.parse::<f64>().ok());
    match limit {
        Some(limit) => format!(
            "the node is above the {name} watermark cluster setting [{key}={value}], using more disk space than the maximum allowed \
             [{limit:?}%], actual free: [{}%]",
            percent(disk)
        ),
        None => format!(
            "the node is above the {name} watermark cluster setting [{key}={value}], having less than the minimum required [{value}] free \
             space, actual free: [{}%]",
            percent(disk)
        ),
    }
}

fn percent(disk: DiskPressure) -> String {
    format!("{}.{}", disk.free_per_mille / 10, disk.free_per_mille % 10)
}
