//! Which actions are audited, and in which category. A new action is audited unless it is exempted
//! here. Pure.

use super::event::Category;

/// The prefixes of actions that only read, whatever their method.
const READING_FAMILIES: [&str; 4] = [
    "indices:data/read/",
    "indices:monitor/",
    "cluster:monitor/",
    "security:open/",
];

/// The other actions that change nothing, and the routine ones of applications, which would flood
/// the log.
const EXEMPT: [&str; 21] = [
    "cluster:admin/ingest/pipeline/simulate",
    "cluster:admin/knn_search_model_action",
    "cluster:admin/opendistro/ism/managedindex/explain",
    "cluster:admin/scripts/painless/execute",
    "console:load/execute",
    "indices:admin/analyze",
    "indices:admin/cache/clear",
    "indices:admin/flush",
    "indices:admin/index_template/simulate",
    "indices:admin/index_template/simulate_index",
    "indices:admin/refresh",
    "indices:admin/shards/search_shards",
    "indices:admin/validate/query",
    "indices:data/changes/get",
    "indices:data/write/bulk",
    "indices:data/write/delete",
    "indices:data/write/index",
    "indices:data/write/update",
    "security:api/tenantinfo",
    "security:self/authinfo",
    "security:self/dashboardsinfo",
];

const REPLICATION_FAMILIES: [&str; 6] = [
    "cluster:admin/plugins/archive/",
    "cluster:admin/plugins/replication/",
    "deleted:",
    "indices:admin/plugins/replication/",
    "indices:admin/seq_no/",
    "lost_writes:",
];

/// Whether a request is recorded as a change. The method counts, because some actions both read and
/// write.
pub fn is_audited(method: &str, action: &str) -> bool {
    !(matches!(method, "GET" | "HEAD" | "OPTIONS")
        || is_in(&READING_FAMILIES, action)
        || EXEMPT.contains(&action))
}

pub(super) fn category(action: &str) -> Category {
    match action {
        "cluster:admin/settings/update" => Category::ClusterSettings,
        "indices:admin/settings/update" | "indices:admin/block/add" => Category::IndexSettings,
        _ if is_in(&REPLICATION_FAMILIES, action) => Category::Replication,
        _ if action.starts_with("security:") => Category::SecurityRequest,
        _ if action.starts_with("indices:") => Category::IndexEvent,
        _ => Category::ClusterEvent,
    }
}

fn is_in(families: &[&str], action: &str) -> bool {
    families.iter().any(|family| action.starts_with(family))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_change_is_audited_unless_it_is_exempt() {
        for (method, action, expected) in [
            (
                "PUT",
                "cluster:admin/settings/update",
                Some(Category::ClusterSettings),
            ),
            (
                "PUT",
                "indices:admin/block/add",
                Some(Category::IndexSettings),
            ),
            ("DELETE", "deleted:purge", Some(Category::Replication)),
            (
                "POST",
                "indices:data/write/delete/byquery",
                Some(Category::IndexEvent),
            ),
            ("POST", "cluster:admin/new", Some(Category::ClusterEvent)),
            ("PUT", "security:api/roles", Some(Category::SecurityRequest)),
            ("GET", "security:api/roles", None),
            ("DELETE", "indices:data/read/scroll/clear", None),
            ("POST", "indices:data/write/bulk", None),
        ] {
            assert_eq!(
                is_audited(method, action).then(|| category(action)),
                expected,
                "{method} {action}"
            );
        }
    }
}
