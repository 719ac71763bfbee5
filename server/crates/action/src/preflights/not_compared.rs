//! The node and cluster settings that readiness does not compare, each with the reason. A new
//! setting goes here or into `settings`.

use super::settings::compared;
use tandem_common::pattern;
use tandem_common::settings::{Effect, catalogue};

/// Patterns of keys, in groups that share a reason.
const NOT_COMPARED: &[&str] = &[
    // Another preflight check does the work that they decide about.
    "cluster.blocks.read_only* cluster.max_shards_per_node cluster.routing.allocation.* node.attr.* node.roles node.master node.data",
    "node.ingest node.remote_cluster_client path.repo repositories.url.allowed_urls s3.client.* gcs.client.* azure.client.*",
    "notifications.webhook.allowlist cluster.remote.* transport.ssl.* plugins.security.ssl.transport.*",
    // Readiness checks these consents by themselves, or replication shows that they are missing.
    "plugins.replication.leader.allowed_* plugins.replication.leader.may_hold_writes plugins.replication.*.allowed_clusters",
    // A secured and an open cluster cannot be standbys of each other.
    "plugins.security.disabled",
    // Each cluster has its own names, addresses, certificates and files.
    "cluster.name node.name node.new_identity node.run_as path.data network.*host http.*host http.*port http.allowed_hosts",
    "transport.*host transport.*port discovery.* cluster.initial_*_nodes console.* plugins.security.ssl_only",
    "plugins.security.ssl.http.enabled plugins.security.ssl.http.pem* plugins.security.ssl.generated.* plugins.security.nodes_dn",
    "plugins.security.ssl.certificates_hot_reload.enabled plugins.security.cert.oid plugins.security.allow_unsafe_democertificates",
    "plugins.security_config.ssl_dual_mode_enabled reindex.ssl.* notifications.ssl.*",
    // They are about the administrators of one cluster.
    "plugins.security.authcz.admin_dn plugins.security.initial_admin_password_file plugins.security.nodes_dn_dynamic_config_enabled",
    "plugins.security.unsupported.restapi.allow_securityconfig_modification",
    // They change how fast or when something happens, or what happens while nodes fail.
    "cluster.routing.rebalance.enable cluster.routing.use_adaptive_replica_selection cluster.info.update.interval monitor.fs.health.*",
    "cluster.fault_detection.* cluster.no_cluster_manager_block node.shutdown.* indices.recovery.max_bytes_per_sec indices.scrub.*",
    "indices.memory.index_buffer_size http.cors.max-age reindex.remote.retry.initial_backoff *.index_state_management.*_interval",
    "plugins.security.cache.ttl_minutes plugins.security.sign_in.backoff_max transport.compress cluster.raft.snapshot_entries",
    "plugins.replication.verify.max_bytes_per_sec node.processors processors",
    // They tune replication, whose lag and state readiness sees.
    "plugins.replication.follower.index.* plugins.replication.follower.bulk_* plugins.replication.autofollow.*",
    "plugins.replication.replicate.delete_index plugins.replication.keep_deleted plugins.replication.leader.thread_pool.*",
    // They change logs, notifications or the text of an answer, and refuse nothing. The salt is
    // also a secret.
    "log.format logger.* cluster.search.request.slowlog.* notifications.events.channels cluster.metadata.* search.phase_took_enabled",
    "plugins.security.compliance.salt plugins.security.restapi.password_validation_error_message search.insights.*",
    // They are compared under their new names.
    "reindex.remote.whitelist opendistro.index_state_management.enabled opendistro.index_state_management.allow_list",
];

#[test]
fn every_setting_that_a_node_obeys_is_either_compared_or_listed() {
    let is_listed = |key: &str| {
        NOT_COMPARED
            .iter()
            .flat_map(|line| line.split(' '))
            .any(|text| pattern::matches(text, key))
    };
    let obeyed = catalogue::all()
        .filter(|setting| !setting.scope.is_index() && setting.effect == Effect::Obeyed);
    let in_both_or_neither: Vec<&str> = obeyed
        .map(|setting| setting.key)
        .filter(|key| is_listed(key) == compared().any(|setting| setting.key == *key))
        .collect();
    assert!(in_both_or_neither.is_empty(), "{in_both_or_neither:?}");
}
