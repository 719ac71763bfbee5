//! The permissions that a route needs. Some need more than their own action, because roles written
//! for OpenSearch expect that. Pure.

use tandem_security::access::ANY_ACTION;
use tandem_security::authorization::is_cluster_action;

const STATE: &str = "cluster:monitor/state";
const HEALTH: &str = "cluster:monitor/health";
const REPLICATION: &str = "indices:admin/plugins/replication/";

/// The prefixes of read-only actions. Their wildcards are narrowed to the permitted indices.
const READS: [&str; 10] = [
    "indices:data/read/",
    "indices:monitor/",
    "indices:admin/get",
    "indices:admin/exists",
    "indices:admin/mappings/",
    "indices:admin/aliases/get",
    "indices:admin/resolve/",
    "indices:admin/shards/search_shards",
    "indices:admin/validate/query",
    "indices:admin/plugins/replication/index/stats",
];

/// The actions that narrow their indices themselves, since the indices may come from a point in
/// time.
const SEARCHES: [&str; 3] = [
    "indices:data/read/search",
    "indices:data/read/search/template",
    "indices:data/read/rank_eval",
];

/// The prefixes of the actions that check or filter their indices themselves if the path has no
/// `{index}`.
const NAMED_ELSEWHERE: [&str; 8] = [
    "indices:admin/aliases",
    "indices:admin/analyze",
    "indices:admin/data_stream/",
    "indices:monitor/data_stream/",
    "indices:data/read/point_in_time/delete",
    "indices:data/read/point_in_time/readall",
    "indices:monitor/point_in_time/",
    REPLICATION,
];

/// The actions that are always about indices in the body or in another part of the path than
/// `{index}`.
const ABOUT_OTHER_INDICES: [&str; 14] = [
    "indices:data/write/bulk",
    "indices:data/write/reindex",
    "indices:data/read/mget",
    "indices:data/read/msearch",
    "indices:data/read/msearch/template",
    "indices:data/read/mtv",
    "indices:data/read/scroll",
    "indices:admin/aliases",
    "indices:admin/resize",
    "indices:admin/rollover",
    "indices:admin/plugins/replication/index/start",
    "cluster:admin/snapshot/restore",
    "cluster:admin/plugins/archive/restore",
    "cluster:admin/scripts/painless/execute",
];

/// The `_cat` tables that OpenSearch builds without the cluster state.
const STATELESS_TABLES: [&str; 5] = ["aliases", "count", "health", "recovery", "tasks"];

/// How index permissions apply to the `{index}` of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    /// They are required on every matching index.
    All,
    /// They are required on the named follower index, and no document-level or field-level rule may
    /// restrict it.
    Follower,
    /// They are required on explicitly named indices. Wildcards are narrowed to the permitted
    /// indices.
    Cut,
    /// Like `Cut`, but the action narrows the wildcards itself.
    Searched,
    /// The path has no `{index}`. The user needs the permissions on at least one pattern, and the
    /// action checks the rest.
    Some,
}

/// The permissions that a route requires.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Needs {
    pub(super) cluster: Vec<&'static str>,
    pub(super) index: Vec<&'static str>,
    pub(super) reach: Reach,
}

/// Whether the guard skips a route: health probes are open, console routes are for every user, and
/// the security API has its own checks. So have deleted indices and definitions, whose permissions
/// depend on their kind, and lost writes, whose indices may be gone.
pub(super) fn checks_itself(path: &str, action: &str) -> bool {
    path.starts_with("/_health/")
        || ["security:", "console:", "deleted:", "lost_writes:"]
            .iter()
            .any(|prefix| action.starts_with(prefix))
}

impl Needs {
    /// Whether the action of the route checks indices that the guard does not see.
    pub(super) fn are_incomplete(&self, action: &str) -> bool {
        self.reach == Reach::Some || ABOUT_OTHER_INDICES.contains(&action)
    }

    /// Returns the permissions that a route requires. Wildcards are narrowed only for routes that
    /// accept `expand_wildcards`, because only those are known to resolve their indices in a way
    /// that allows it.
    pub(super) fn of(path: &str, action: &'static str, takes_wildcards: bool) -> Self {
        let has_index = path.contains("{index}");
        let mut all = vec![match action {
            "indices:admin/exists" => "indices:admin/get",
            "cluster:monitor/settings" => STATE,
            _ => action,
        }];
        for further in further(path) {
            if !all.contains(further) {
                all.push(*further);
            }
        }
        let (cluster, mut index): (Vec<&str>, Vec<&str>) = all
            .into_iter()
            .partition(|action| is_cluster_action(action));
        let starts = |prefixes: &[&str]| prefixes.iter().any(|prefix| action.starts_with(prefix));
        let reach = if has_index && [STATE, HEALTH].contains(&action) {
            index.push(ANY_ACTION);
            Reach::Cut
        } else if SEARCHES.contains(&action) {
            Reach::Searched
        } else if takes_wildcards && starts(&READS) {
            Reach::Cut
        } else if !has_index && starts(&NAMED_ELSEWHERE) {
            Reach::Some
        } else if action.starts_with(REPLICATION) {
            Reach::Follower
        } else {
            Reach::All
        };
        Self {
            cluster,
            index,
            reach,
        }
    }
}

/// The actions of the requests that OpenSearch runs to build a table.
fn further(path: &str) -> &'static [&'static str] {
    let Some(table) = path
        .strip_prefix("/_cat/")
        .or_else(|| path.strip_prefix("/_list/"))
    else {
        return &[];
    };
    match table.split('/').next().unwrap_or_default() {
        "indices" => &[
            STATE,
            HEALTH,
            "indices:monitor/settings/get",
            "indices:monitor/stats",
        ],
        "shards" => &["cluster:monitor/shards", STATE, "indices:monitor/stats"],
        "nodes" => &[
            STATE,
            "cluster:monitor/nodes/info",
            "cluster:monitor/nodes/stats",
        ],
        table if STATELESS_TABLES.contains(&table) => &[],
        _ => &[STATE],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_route_requires_its_action_on_all_its_indices_by_default() {
        for (path, action, takes_wildcards, cluster, index, reach) in [
            ("/_new", "indices:admin/new", true, 0, 1, Reach::All),
            ("/_new", "new", false, 1, 0, Reach::All),
            (
                "/{index}/_new",
                "indices:monitor/new",
                false,
                0,
                1,
                Reach::All,
            ),
            (
                "/{index}/_stats",
                "indices:monitor/stats",
                true,
                0,
                1,
                Reach::Cut,
            ),
            (
                "/{index}/_bulk",
                "indices:data/write/bulk",
                false,
                1,
                0,
                Reach::All,
            ),
            (
                "/_search",
                "indices:data/read/search",
                true,
                0,
                1,
                Reach::Searched,
            ),
            (
                "/_aliases",
                "indices:admin/aliases",
                false,
                0,
                1,
                Reach::Some,
            ),
            (
                "/{index}/_alias",
                "indices:admin/aliases",
                false,
                0,
                1,
                Reach::All,
            ),
            (
                "/_cat/indices",
                "indices:monitor/stats",
                true,
                2,
                2,
                Reach::Cut,
            ),
            ("/_cluster/health/{index}", HEALTH, true, 1, 1, Reach::Cut),
            (
                "/_plugins/_replication/{index}/_stop",
                "indices:admin/plugins/replication/index/stop",
                false,
                0,
                1,
                Reach::Follower,
            ),
        ] {
            let needs = Needs::of(path, action, takes_wildcards);
            assert_eq!(
                (needs.cluster.len(), needs.index.len(), needs.reach),
                (cluster, index, reach),
                "{path}"
            );
        }
    }
}
