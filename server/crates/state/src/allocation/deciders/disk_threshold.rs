//! A node above the low disk watermark gets no more copies, except new primaries. Above the high
//! watermark, its copies move away. The cluster manager reports disk usage as watermark levels. A
//! disk that takes no writes gets no copy while another does. Nor does a node get a copy that would
//! take it above the high watermark, together with those that are arriving.

use super::{LazyDecision, no, yes};
use crate::allocation::routing_nodes::{NodeSpace, NodeView, RoutingNodes, Subject};
use crate::{DiskLevel, DiskPressure, IndexMetadata};
use tandem_common::settings::catalogue::{DISK_HIGH, DISK_LOW};
use tandem_common::units::format_bytes;

pub(super) fn may_move(routing_nodes: &RoutingNodes, _: &IndexMetadata) -> bool {
    routing_nodes.nodes.values().any(|view| view.disk.is_some())
}

pub(super) fn allocate<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
) -> LazyDecision<'a> {
    if let Some(fault) = node.disk_fault
        && routing_nodes
            .nodes
            .values()
            .any(|other| other.disk_fault.is_none())
    {
        return no(move || format!("the disk of the node {fault}"));
    }
    let bytes = subject.bytes_needed(&node.node.id);
    let too_small = if node.has_room_for(bytes) {
        None
    } else {
        node.space
    };
    if let Some(said) = not_looked_at(routing_nodes) {
        return too_small.map_or(said, |space| {
            no(move || {
                format!(
                    "the shard does not fit on the only data node {}",
                    figures(space, bytes)
                )
            })
        });
    }

    if let Some(disk) = node.disk.filter(|disk| disk.level >= DiskLevel::High) {
        let high = &routing_nodes.rules.disk_high;
        return no(move || above("high", DISK_HIGH.key, high, disk));
    }
    if let Some(disk) = node.disk
        && !subject.is_new_primary()
    {
        let low = &routing_nodes.rules.disk_low;
        return no(move || above("low", DISK_LOW.key, low, disk));
    }
    if let Some(space) = too_small {
        return no(move || would_be_above_high(routing_nodes, space, bytes));
    }

    if node.disk.is_some() {
        return yes(|| {
            "the node is above the low watermark, but less than the high watermark, and this primary shard has never been allocated before"
                .into()
        });
    }
    let usage = match node.space {
        Some(NodeSpace { usage, .. }) if bytes > 0 => usage,
        _ => return yes(|| "enough disk for shard on node".into()),
    };
    yes(move || {
        let free = usage.available.saturating_sub(usage.arriving);
        let [free, size, left] = [free, bytes, free.saturating_sub(bytes)].map(format_bytes);
        format!(
            "enough disk for shard on node, free: [{free}], shard size: [{size}], free after allocating shard: [{left}]"
        )
    })
}

fn would_be_above_high(routing_nodes: &RoutingNodes, space: NodeSpace, bytes: u64) -> String {
    let rules = &routing_nodes.rules;
    let afterwards = space
        .usage
        .after_adding(space.usage.arriving.saturating_add(bytes));
    format!(
        "allocating the shard to this node will bring the node above the high watermark cluster setting [{DISK_HIGH}={}] and cause it to \
         have less than the minimum required [{}] of free space {}",
        rules.disk_high,
        format_bytes(rules.watermarks.margin_bytes(DiskLevel::High, &afterwards)),
        figures(space, bytes)
    )
}

fn figures(NodeSpace { usage, .. }: NodeSpace, bytes: u64) -> String {
    let arriving = if usage.arriving > 0 {
        format!(", arriving shards: [{}]", format_bytes(usage.arriving))
    } else {
        String::new()
    };
    format!(
        "(free: [{}], estimated shard size: [{}]{arriving})",
        format_bytes(usage.available),
        format_bytes(bytes)
    )
}

pub(super) fn remain<'a>(
    routing_nodes: &'a RoutingNodes,
    _: &'a Subject<'a>,
    node: &'a NodeView,
) -> LazyDecision<'a> {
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
    (routing_nodes.nodes.len() == 1)
        .then(|| yes(|| "there is only a single data node present".into()))
}

fn above(name: &str, key: &str, value: &str, disk: DiskPressure) -> String {
    let limit = value
        .strip_suffix('%')
        .and_then(|number| number.parse::<f64>().ok());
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
