//! The log target of a module. Settings and log pipelines name targets, so they stay the same when
//! code moves.

/// Modules with their targets. The first that is a module, or an ancestor of it, applies. Any other
/// module is its own target.
const TARGETS: &[(&str, &str)] = &[
    ("tandem_action::workflow", "tandem_node::ccr::workflow"),
    ("tandem_action", "tandem_node::action"),
    ("tandem_analysis", "tandem_engine::analysis"),
    ("tandem_bridge", "tandem_node::ccr::bridge"),
    ("tandem_cli", "tandem_search::cli"),
    ("tandem_config", "tandem_common::config"),
    (
        "tandem_failover::group::standby",
        "tandem_node::ccr::standby",
    ),
    (
        "tandem_failover::group::synchronous",
        "tandem_node::ccr::synchronous",
    ),
    ("tandem_failover::group::delay", "tandem_node::ccr::delay"),
    (
        "tandem_failover::group::activity",
        "tandem_node::ccr::activity",
    ),
    (
        "tandem_failover::group::late_writes",
        "tandem_node::ccr::late_writes",
    ),
    (
        "tandem_failover::group::node_condition",
        "tandem_node::ccr::node_condition",
    ),
    (
        "tandem_failover::group::force_merge",
        "tandem_node::ccr::force_merge",
    ),
    (
        "tandem_failover::group::point_task",
        "tandem_node::ccr::groups::moment_task",
    ),
    ("tandem_failover::group", "tandem_node::ccr::groups"),
    (
        "tandem_failover::peers::allowlists",
        "tandem_node::ccr::allowlists",
    ),
    (
        "tandem_failover::peers::revocation",
        "tandem_node::ccr::revocation",
    ),
    (
        "tandem_failover::peers::split_brain",
        "tandem_node::ccr::two_leaders",
    ),
    (
        "tandem_failover::election::replaced_leader",
        "tandem_node::ccr::replaced_leader",
    ),
    (
        "tandem_failover::election::shutdown",
        "tandem_node::ccr::shutdown",
    ),
    ("tandem_failover::election", "tandem_node::ccr::lead"),
    (
        "tandem_failover::forwarding::consents",
        "tandem_node::ccr::consents",
    ),
    ("tandem_failover::forwarding", "tandem_node::ccr::relay"),
    ("tandem_failover::recovery", "tandem_node::ccr"),
    ("tandem_failover::observe", "tandem_node::ccr"),
    ("tandem_failover::drill", "tandem_node::ccr::rehearsal"),
    ("tandem_failover::admin", "tandem_node::ccr::group_api"),
    (
        "tandem_failover::switchover",
        "tandem_node::ccr::operations",
    ),
    (
        "tandem_failover::pair::protect",
        "tandem_node::ccr::protect",
    ),
    ("tandem_failover::pair", "tandem_node::ccr::pair_operations"),
    ("tandem_failover", "tandem_node::ccr"),
    (
        "tandem_following::follower::shard_task::retries",
        "tandem_node::ccr::follower::shard_task",
    ),
    ("tandem_following", "tandem_node::ccr"),
    ("tandem_index", "tandem_engine::shard"),
    ("tandem_indices", "tandem_node::indices"),
    ("tandem_ingest", "tandem_node::ingest"),
    ("tandem_load", "tandem_search::load"),
    ("tandem_mapping", "tandem_common::mapping"),
    ("tandem_query", "tandem_engine::search"),
    ("tandem_repository", "tandem_node::snapshots"),
    ("tandem_rest::framework", "tandem_search::rest"),
    ("tandem_rest", "tandem_search::rest"),
    ("tandem_script", "tandem_engine::script"),
    ("tandem_security", "tandem_node"),
    ("tandem_shard", "tandem_engine::shard"),
    ("tandem_state::allocation", "tandem_cluster::allocation"),
    ("tandem_state::command", "tandem_cluster::command"),
    ("tandem_state", "tandem_cluster::state"),
    ("tandem_tls", "tandem_common::tls"),
];

const BYTES_MAX: usize = 128;

/// A target that is computed at compile time, as `tracing` requires.
pub struct Target {
    bytes: [u8; BYTES_MAX],
    length: usize,
}

impl Target {
    /// Returns the target of a module path.
    pub const fn of(module: &str) -> Self {
        let mut entry = 0;
        while entry < TARGETS.len() {
            if let Some(rest) = below(module, TARGETS[entry].0) {
                return Self::joined(TARGETS[entry].1, rest);
            }
            entry += 1;
        }
        Self::joined(module, "")
    }

    const fn joined(first: &str, second: &str) -> Self {
        let mut bytes = [0; BYTES_MAX];
        let (head, tail) = bytes.split_at_mut(first.len());
        head.copy_from_slice(first.as_bytes());
        tail.split_at_mut(second.len())
            .0
            .copy_from_slice(second.as_bytes());
        Self {
            bytes,
            length: first.len() + second.len(),
        }
    }

    /// Returns the target as text.
    pub const fn as_str(&self) -> &str {
        match str::from_utf8(self.bytes.split_at(self.length).0) {
            Ok(text) => text,
            Err(_) => panic!("a target is joined from two strings"),
        }
    }
}

/// Returns the rest of `module`, if `ancestor` is that module or one above it.
const fn below<'a>(module: &'a str, ancestor: &str) -> Option<&'a str> {
    let Some((start, rest)) = module.split_at_checked(ancestor.len()) else {
        return None;
    };
    if start.eq_ignore_ascii_case(ancestor) && matches!(rest.as_bytes(), [] | [b':', ..]) {
        Some(rest)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_logs_under_the_target_that_the_manual_names() {
        for (module, target) in [
            (
                "tandem_following::follower::shard_task",
                "tandem_node::ccr::follower::shard_task",
            ),
            (
                "tandem_failover::election::contend",
                "tandem_node::ccr::lead::contend",
            ),
            (
                "tandem_failover::observe::readiness",
                "tandem_node::ccr::readiness",
            ),
            (
                "tandem_failover::group::point_task",
                "tandem_node::ccr::groups::moment_task",
            ),
            ("tandem_indices", "tandem_node::indices"),
            ("tandem_index::columns", "tandem_engine::shard::columns"),
            (
                "tandem_rest::framework::listen",
                "tandem_search::rest::listen",
            ),
            ("tandem_cluster::raft", "tandem_cluster::raft"),
        ] {
            assert_eq!(Target::of(module).as_str(), target);
        }
    }
}
