//! The built-in roles and action groups. Their names and contents are those of OpenSearch's
//! security plugin, with this server's own replication actions added.

use serde_json::json;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use tandem_state::security::{
    ActionGroup, Flags, IndexPermission, Role, RoleMapping, SecurityDocument,
};

/// Names, separated by blanks.
type Names = &'static str;

const CLUSTER_GROUPS: &[(&str, Names)] = &[
    ("cluster_all", "cluster:*"),
    ("cluster_monitor", "cluster:monitor/*"),
    (
        "cluster_composite_ops_ro",
        "indices:data/read/mget indices:data/read/msearch indices:data/read/mtv indices:data/read/scroll indices:admin/aliases/exists*
         indices:admin/aliases/get* indices:admin/resolve/index",
    ),
    ("cluster_composite_ops", "cluster_composite_ops_ro indices:data/write/bulk indices:data/write/reindex indices:admin/aliases*"),
    ("cluster_manage_index_templates", "indices:admin/template/* indices:admin/index_template/* cluster:admin/component_template/*"),
    ("cluster_manage_pipelines", "cluster:admin/ingest/pipeline/*"),
    ("manage_snapshots", "cluster:admin/snapshot/* cluster:admin/repository/*"),
];

const INDEX_GROUPS: &[(&str, Names)] = &[
    ("read", "indices:data/read* indices:admin/mappings/fields/get* indices:admin/resolve/index"),
    ("write", "indices:data/write* indices:admin/mapping/put"),
    ("crud", "read write"),
    ("data_access", "indices:data/* crud"),
    ("search", "indices:data/read/search* indices:data/read/msearch* indices:admin/resolve/index suggest"),
    ("get", "indices:data/read/get* indices:data/read/mget*"),
    ("suggest", "indices:data/read/suggest*"),
    ("index", "indices:data/write/index* indices:data/write/update* indices:data/write/bulk* indices:admin/mapping/put"),
    ("delete", "indices:data/write/delete*"),
    ("create_index", "indices:admin/create indices:admin/mapping/put"),
    ("manage", "indices:monitor/* indices:admin/*"),
    ("manage_aliases", "indices:admin/aliases*"),
    ("indices_monitor", "indices:monitor/*"),
    ("indices_all", "indices:*"),
    ("manage_data_streams", "indices:admin/data_stream/* indices:monitor/data_stream/stats"),
    (
        "manage_point_in_time",
        "indices:data/read/point_in_time/create indices:data/read/point_in_time/delete indices:data/read/point_in_time/readall
         indices:data/read/search indices:monitor/point_in_time/segments",
    ),
];

const TENANT_GROUPS: &[(&str, Names)] = &[
    ("kibana_all_read", "kibana:saved_objects/*/read"),
    ("kibana_all_write", "kibana:saved_objects/*/write"),
];

const DASHBOARDS: Names = ".kibana .kibana-6 .kibana_* .opensearch_dashboards .opensearch_dashboards-6 .opensearch_dashboards_*";
const DASHBOARDS_TASKS: Names = ".tasks .management-beats";

/// A role's name, its cluster permissions, and pairs of index patterns and actions.
type BuiltinRole = (&'static str, Names, &'static [(Names, Names)]);

const ROLES: &[BuiltinRole] = &[
    ("all_access", "*", &[("*", "*")]),
    ("readall", "cluster_composite_ops_ro", &[("*", "read")]),
    ("readall_and_monitor", "cluster_monitor cluster_composite_ops_ro", &[("*", "read")]),
    (
        "logstash",
        "cluster_monitor cluster_composite_ops indices:admin/template/get indices:admin/template/put cluster:admin/ingest/pipeline/get
         cluster:admin/ingest/pipeline/put",
        &[("logstash-* ecs-logstash-* *beat*", "crud create_index")],
    ),
    ("manage_snapshots", "manage_snapshots", &[("*", "indices:data/write/index indices:admin/create")]),
    ("own_index", "cluster_composite_ops", &[("${user_name}", "indices_all")]),
    ("kibana_user", "cluster_composite_ops", &[(DASHBOARDS, "read delete manage index"), (DASHBOARDS_TASKS, "indices_all")]),
    (
        "kibana_server",
        "cluster_monitor cluster_composite_ops manage_point_in_time indices:admin/template* indices:admin/index_template*
         indices:data/read/scroll*",
        &[(DASHBOARDS, "indices_all"), (DASHBOARDS_TASKS, "indices_all"), ("*", "indices:admin/aliases*")],
    ),
    ("kibana_read_only", "", &[]),
    ("security_rest_api_access", "", &[]),
    (
        "security_rest_api_full_access",
        "restapi:admin/actiongroups restapi:admin/allowlist restapi:admin/config/update restapi:admin/internalusers restapi:admin/nodesdn
         restapi:admin/roles restapi:admin/rolesmapping restapi:admin/ssl/certs/info restapi:admin/ssl/certs/reload restapi:admin/tenants",
        &[],
    ),
    ("point_in_time_full_access", "", &[("*", "manage_point_in_time")]),
    (
        "index_management_full_access",
        "cluster:admin/opendistro/ism/* cluster:admin/opensearch/notifications/feature/publish",
        &[("*", "indices:admin/opensearch/ism/*")],
    ),
    (
        "index_management_read_access",
        "cluster:admin/opendistro/ism/policy/get cluster:admin/opendistro/ism/policy/search cluster:admin/opendistro/ism/managedindex/explain",
        &[],
    ),
    ("cross_cluster_search_remote_full_access", "", &[("*", "indices:admin/shards/search_shards indices:data/read/search")]),
    (
        "cross_cluster_replication_leader_full_access",
        "cluster:admin/plugins/replication/definitions/get cluster:monitor/plugins/replication/lead",
        &[(
            "*",
            "indices:admin/plugins/replication/index/setup/validate indices:data/read/plugins/replication/changes
             indices:data/read/plugins/replication/file_chunk",
        )],
    ),
    (
        "cross_cluster_replication_forwarder",
        "cluster:admin/plugins/replication/forward_requests",
        &[("*", "indices:data/write/* indices:admin/mapping/put indices:admin/create")],
    ),
    (
        "cross_cluster_replication_follower_full_access",
        "cluster:admin/plugins/replication/autofollow/update cluster:admin/plugins/replication/bulk/*
         cluster:admin/plugins/replication/definitions/put cluster:monitor/plugins/replication/lead",
        &[(
            "*",
            "indices:admin/plugins/replication/index/setup/validate indices:admin/plugins/replication/index/start
             indices:admin/plugins/replication/index/pause indices:admin/plugins/replication/index/resume
             indices:admin/plugins/replication/index/stop indices:admin/plugins/replication/index/update
             indices:admin/plugins/replication/index/status_check indices:admin/plugins/replication/index/promote
             indices:admin/plugins/replication/index/verify indices:admin/plugins/replication/index/stats
             indices:admin/plugins/replication/follower/stats indices:admin/plugins/replication/autofollow/stats
             indices:data/write/plugins/replication/changes",
        )],
    ),
];

/// The permission to open, end and schedule drills. Whoever may promote has it too.
pub const DRILL_ACTION: &str = "indices:admin/plugins/replication/index/rehearse";
pub(super) const PROMOTE: &str = "indices:admin/plugins/replication/index/promote";

const DEFAULT_ROLES: &[BuiltinRole] = &[
    (
        "tandem_monitor",
        "cluster_monitor cluster:admin/repository/get cluster:admin/snapshot/get cluster:admin/snapshot/status",
        &[(
            "*",
            "indices_monitor indices:admin/mappings/get indices:admin/plugins/replication/index/status_check
             indices:admin/plugins/replication/index/stats indices:admin/plugins/replication/follower/stats
             indices:admin/plugins/replication/autofollow/stats",
        )],
    ),
    (
        "tandem_drill",
        "cluster:monitor/main cluster:monitor/plugins/replication/lead cluster:admin/plugins/replication/rehearsal/open",
        &[("*", "indices:admin/plugins/replication/index/status_check indices:admin/plugins/replication/index/rehearse")],
    ),
    (
        "tandem_operator",
        "cluster:monitor/main cluster:monitor/plugins/replication/lead cluster:admin/plugins/replication/protect",
        &[("*", "indices:admin/plugins/replication/index/status_check indices:admin/plugins/replication/index/promote")],
    ),
    (
        "tandem_restore",
        "cluster:monitor/main cluster:monitor/plugins/archive/status cluster:admin/plugins/archive/get cluster:admin/plugins/archive/restore",
        &[("*", "indices:admin/plugins/archive/restore indices:monitor/recovery")],
    ),
];

/// Built-in entries cannot be changed.
const RESERVED: Flags = Flags {
    reserved: true,
    hidden: false,
};

fn listed(names: Names) -> Vec<String> {
    names.split_whitespace().map(str::to_owned).collect()
}

/// The built-in (`static`) roles.
pub fn builtin_roles() -> &'static BTreeMap<String, Role> {
    static BUILT: LazyLock<BTreeMap<String, Role>> =
        LazyLock::new(|| build_roles(ROLES, &RESERVED));
    &BUILT
}

/// The built-in roles that a stored role of the same name replaces, because earlier releases left
/// these names to their users.
pub fn default_roles() -> &'static BTreeMap<String, Role> {
    static BUILT: LazyLock<BTreeMap<String, Role>> =
        LazyLock::new(|| build_roles(DEFAULT_ROLES, &Flags::default()));
    &BUILT
}

/// Returns the role that is in effect under a name.
pub fn effective_role<'a>(document: &'a SecurityDocument, name: &str) -> Option<&'a Role> {
    builtin_roles()
        .get(name)
        .or_else(|| document.roles.get(name))
        .or_else(|| default_roles().get(name))
}

fn build_roles(roles: &[BuiltinRole], flags: &Flags) -> BTreeMap<String, Role> {
    let permission = |&(patterns, actions): &(Names, Names)| IndexPermission {
        index_patterns: listed(patterns),
        allowed_actions: listed(actions),
        ..IndexPermission::default()
    };
    let role = |&(name, cluster, indices): &BuiltinRole| {
        let index_permissions = indices.iter().map(permission).collect();
        let all_tenants = (name == "all_access")
            .then(|| json!({"tenant_patterns": ["*"], "allowed_actions": ["kibana_all_write"]}));
        let cluster_permissions = listed(cluster);
        let tenant_permissions = all_tenants.into_iter().collect();
        (
            name.to_owned(),
            Role {
                cluster_permissions,
                index_permissions,
                tenant_permissions,
                description: None,
                flags: flags.clone(),
            },
        )
    };
    roles.iter().map(role).collect()
}

/// The built-in (`static`) action groups.
pub fn builtin_action_groups() -> &'static BTreeMap<String, ActionGroup> {
    static BUILT: LazyLock<BTreeMap<String, ActionGroup>> = LazyLock::new(|| {
        let unlimited: &[(&str, Names)] = &[("unlimited", "*")];
        let mut built = BTreeMap::new();
        for (kind, groups) in [
            ("cluster", CLUSTER_GROUPS),
            ("index", INDEX_GROUPS),
            ("kibana", TENANT_GROUPS),
            ("all", unlimited),
        ] {
            for &(name, actions) in groups {
                let group = ActionGroup {
                    allowed_actions: listed(actions),
                    kind: Some(kind.into()),
                    description: None,
                    flags: RESERVED,
                };
                built.insert(name.to_owned(), group);
            }
        }
        built
    });
    &BUILT
}

/// The role mappings that a new security document begins with. They can be changed.
pub fn builtin_role_mappings() -> BTreeMap<String, RoleMapping> {
    let mapping = |(role, backend_roles, users): (&str, Names, Names)| {
        (
            role.to_owned(),
            RoleMapping {
                backend_roles: listed(backend_roles),
                users: listed(users),
                ..RoleMapping::default()
            },
        )
    };
    let mappings = [
        ("all_access", "admin", ""),
        ("logstash", "logstash", ""),
        ("readall", "readall", ""),
        ("kibana_user", "kibanauser", ""),
        ("manage_snapshots", "snapshotrestore", ""),
        ("kibana_server", "", "kibanaserver"),
    ];
    mappings.into_iter().map(mapping).collect()
}
