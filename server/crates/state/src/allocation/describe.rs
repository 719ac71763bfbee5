//! How copies are named in messages, as in OpenSearch (`ShardRouting`, `UnassignedInfo`).

use crate::{CopyState, IndexMetadata, IndexOrigin, ShardRouting, Unassigned};
use tandem_common::units::iso_time;

/// Formats a copy with its node and state.
pub(crate) fn copy(
    index: &IndexMetadata,
    shard: u32,
    copy: &ShardRouting,
    copies: &[ShardRouting],
) -> String {
    let node = copy.node.as_ref().map_or("null", |node| node.as_str());
    let role = if is_of_primary(copy, copies) {
        "P"
    } else {
        "R"
    };
    let target = copy.target_in(copies);
    let (state, other) = match target {
        Some(target) => ("RELOCATING", target.node.as_ref()),
        None => (
            copy.state.as_str(),
            copy.source_in(copies)
                .and_then(|source| source.node.as_ref()),
        ),
    };
    let other = other
        .map(|node| format!(", relocating [{node}]"))
        .unwrap_or_default();
    let mut text = format!("[{}][{shard}], node[{node}]{other}, [{role}]", index.name);
    if copy.state != CopyState::Started {
        text += &format!(", recovery_source[{}]", recovery_source(copy, index, shard));
    }
    text += &format!(", s[{state}]");
    if copy.is_assigned()
        && let Some(id) = copy.allocation_id.as_ref()
    {
        let relocation = target
            .and_then(|target| target.allocation_id.as_ref())
            .map(|id| format!(", rId={id}"))
            .unwrap_or_default();
        text += &format!(", a[id={id}{relocation}]");
    }
    if let Some(why) = &copy.unassigned {
        text += &format!(", unassigned_info[{}]", unassigned(why));
    }
    text
}

/// Whether the copy is the primary, or will become it.
pub(crate) fn is_of_primary(copy: &ShardRouting, copies: &[ShardRouting]) -> bool {
    copy.primary || copy.source_in(copies).is_some_and(|source| source.primary)
}

fn recovery_source(copy: &ShardRouting, index: &IndexMetadata, shard: u32) -> &'static str {
    let never = index
        .shards
        .get(shard as usize)
        .is_some_and(|shard| shard.in_sync.is_empty());
    match (copy.primary, never) {
        (false, _) => "peer recovery",
        (true, true) if matches!(index.origin, IndexOrigin::Snapshot(_)) => "snapshot recovery",
        (true, true) if matches!(index.origin, IndexOrigin::Resize { .. }) => {
            "local shards recovery"
        }
        (true, true) => "new shard recovery",
        (true, false) => "existing store recovery; bootstrap_history_uuid=false",
    }
}

/// Formats the reason why a copy is unassigned.
pub(crate) fn unassigned(why: &Unassigned) -> String {
    let mut text = format!(
        "[reason={}], at[{}]",
        why.reason.as_str(),
        iso_time(why.at_millis)
    );
    if why.failed_attempts > 0 {
        text += &format!(", failed_attempts[{}]", why.failed_attempts);
    }
    text += &format!(", delayed={}", why.delayed_until.is_some());
    if !why.details.is_empty() {
        text += &format!(", details[{}]", why.details);
    }
    text + &format!(", allocation_status[{}]", why.last_attempt.as_str())
}
