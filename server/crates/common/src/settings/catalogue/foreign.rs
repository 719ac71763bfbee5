//! The remaining node settings of OpenSearch and of its usual plugins, so that a node starts with
//! the configuration of an OpenSearch node.

use crate::settings::Definition;

pub(super) const LISTS: &[&[Definition]] = &[refused::ALL, warned::ALL];

mod refused {
    use crate::settings::SettingKind::{Bool, List, Text};

    not_obeyed! {
        Refused;
        "Ignoring this safeguard would allow what it forbids." {
            Node: "rest.action.multi.allow_explicit_index", "true", Bool;
            Node: "script.allowed_contexts", "", List;
            Node: "script.allowed_types", "", List;
            Node: "ingest.common.processors.allowed", "", List;
            Node: "ingest.useragent.processors.allowed", "", List;
            Node: "indices.query.query_string.allowLeadingWildcard", "true", Bool;
            Node: "repositories.url.supported_protocols", "http,https,ftp,file,jar", List;
            Node: "network.server", "true", Bool;
            Node: "plugins.security.protected_indices.enabled", "false", Bool;
            Node: "plugins.security.compliance.immutable_indices", "", List;
        }
        "Tandem has no plugins." {
            Node: "plugin.mandatory", "", List;
            Node: "plugins.security.cert.intercluster_request_evaluator_class", "", Text;
            Node: "plugins.security.ssl.transport.principal_extractor_class", "", Text;
        }
        "List the nodes in discovery.seed_hosts, where one name may stand for all of them. Without them the node would form a cluster of its own." {
            Node: "discovery.seed_providers", "", List;
            Node: "discovery.zen.hosts_provider", "", List;
        }
        "There is no remote store: data is durable only on the disks of the nodes." {
            Node: "cluster.remote_store.state.enabled", "false", Bool;
            Node: "node.local_storage", "true", Bool;
        }
        "The transport port has one certificate as client and as server." {
            Node: "plugins.security.ssl.transport.client.*", "", Text;
            Node: "plugins.security.ssl.transport.server.*", "", Text;
        }
    }
}

mod warned {
    use crate::settings::SettingKind::{Bool, OneOf, Text};

    not_obeyed! {
        Warned;
        "There is no JVM." {
            Node: "bootstrap.ctrlhandler", "true", Bool;
            Node: "bootstrap.system_call_filter", "true", Bool;
            Node: "security.manager.filter_bad_defaults", "true", Bool;
            Node: "monitor.jvm.*", "", Text;
            Node: "cache.recycler.*", "", Text;
            Node: "indices.breaker.total.use_real_memory", "true", Bool;
        }
        "The number of threads follows from node.processors." {
            Node: "thread_pool.*", "", Text;
        }
        "A node has one data folder, and writes nowhere else." {
            Node: "node.max_local_storage_nodes", "1", Text;
            Node: "path.home", "", Text;
            Node: "path.shared_data", "", Text;
            Node: "pidfile", "", Text;
            Node: "node.pidfile", "", Text;
            Node: "node.portsfile", "false", Bool;
        }
        "Elections and discovery cannot be tuned, but for cluster.fault_detection." {
            Node: "cluster.election.*", "", Text;
            Node: "cluster.join.timeout", "60000ms", Text;
            Node: "cluster.nodes.reconnect_interval", "10s", Text;
            Node: "cluster.publish.info_timeout", "10000ms", Text;
            Node: "discovery.cluster_formation_warning_timeout", "10000ms", Text;
            Node: "discovery.find_peers_interval", "1000ms", Text;
            Node: "discovery.find_peers_interval_during_decommission", "120s", Text;
            Node: "discovery.initial_state_timeout", "30s", Text;
            Node: "discovery.probe.*", "", Text;
            Node: "discovery.request_peers_timeout", "3000ms", Text;
            Node: "discovery.seed_resolver.*", "", Text;
            Node: "discovery.unconfigured_bootstrap_timeout", "3s", Text;
            Node: "discovery.zen.*", "", Text;
        }
        "Shards start as soon as a cluster manager is elected, and there are no dangling indices." {
            Node: "gateway.auto_import_dangling_indices", "false", Bool;
            Node: "gateway.expected_data_nodes", "-1", Text;
            Node: "gateway.expected_master_nodes", "", Text;
            Node: "gateway.expected_nodes", "", Text;
            Node: "gateway.recover_after_data_nodes", "-1", Text;
            Node: "gateway.recover_after_master_nodes", "", Text;
            Node: "gateway.recover_after_nodes", "", Text;
            Node: "gateway.recover_after_time", "0ms", Text;
            Node: "gateway.write_dangling_indices_info", "true", Bool;
            Node: "cluster.indices.tombstones.size", "500", Text;
        }
        "Connections cannot be tuned." {
            Node: "network.tcp.*", "", Text;
            Node: "http.tcp.*", "", Text;
            Node: "http.tcp_no_delay", "true", Bool;
            Node: "http.netty.*", "", Text;
            Node: "http.type", "", Text;
            Node: "http.type.default", "netty4", Text;
            Node: "http.compression", "true", Bool;
            Node: "http.compression_level", "3", Text;
            Node: "http.connect_timeout", "0ms", Text;
            Node: "http.content_type.required", "true", Bool;
            Node: "http.detailed_errors.enabled", "true", Bool;
            Node: "http.max_chunk_size", "8192b", Text;
            Node: "http.max_initial_line_length", "4096b", Text;
            Node: "http.max_warning_header_count", "-1", Text;
            Node: "http.max_warning_header_size", "-1b", Text;
            Node: "http.pipelining.max_events", "10000", Text;
            Node: "http.read_timeout", "0ms", Text;
            Node: "http.reset_cookies", "false", Bool;
            Node: "transport.tcp.*", "", Text;
            Node: "transport.tcp_no_delay", "true", Bool;
            Node: "transport.netty.*", "", Text;
            Node: "transport.type", "", Text;
            Node: "transport.type.default", "netty4", Text;
            Node: "transport.connect_timeout", "30s", Text;
            Node: "transport.connections_per_node.*", "", Text;
            Node: "transport.ping_schedule", "-1", Text;
            Node: "transport.features.*", "", Text;
            Node: "transport.ssl.dual_mode.enabled", "false", Bool;
        }
        "This tunes internals of OpenSearch or Lucene that Tandem does not share." {
            Node: "client.type", "node", Text;
            Node: "cluster.allocator.existing_shards_allocator.batch_enabled", "true", Bool;
            Node: "cluster.routing.allocation.type", "balanced", Text;
            Node: "cluster.routing.allocation.disk.watermark.enable_for_single_data_node", "false", Bool;
            Node: "cluster.snapshot.shard.path.prefix", "", Text;
            Node: "indices.analysis.hunspell.dictionary.*", "", Text;
            Node: "indices.breaker.fielddata.type", "memory", Text;
            Node: "indices.breaker.request.type", "memory", Text;
            Node: "indices.breaker.type", "hierarchy", Text;
            Node: "indices.cache.cleanup_interval", "1m", Text;
            Node: "indices.fielddata.cache.size", "-1b", Text;
            Node: "indices.memory.interval", "5s", Text;
            Node: "indices.memory.max_index_buffer_size", "-1", Text;
            Node: "indices.memory.min_index_buffer_size", "48mb", Text;
            Node: "indices.memory.shard_inactive_time", "5m", Text;
            Node: "indices.queries.cache.*", "", Text;
            Node: "indices.query.query_string.analyze_wildcard", "false", Bool;
            Node: "indices.requests.cache.*", "", Text;
            Node: "indices.store.delete.shard.timeout", "30s", Text;
            Node: "indices.time_series_index.default_index_merge_policy", "default", Text;
            Node: "ingest.grok.watchdog.*", "", Text;
            Node: "ingest.user_agent.cache_size", "1000", Text;
            Node: "monitor.fs.refresh_interval", "1s", Text;
            Node: "monitor.os.refresh_interval", "1s", Text;
            Node: "monitor.process.refresh_interval", "1s", Text;
            Node: "node.enable_lucene_segment_infos_trace", "false", Bool;
            Node: "node.id.seed", "0", Text;
            Node: "node.store.allow_mmap", "true", Bool;
            Node: "point_in_time.init.keep_alive", "30s", Text;
            Node: "repositories.fs.*", "", Text;
            Node: "repositories.url.url", "http:", Text;
            Node: "resource.reload.*", "", Text;
            Node: "script.cache.*", "", Text;
            Node: "script.disable_max_compilations_rate", "true", Bool;
            Node: "script.painless.regex.limit-factor", "6", Text;
            Node: "search.highlight.term_vector_multi_value", "true", Bool;
            Node: "search.keep_alive_interval", "1m", Text;
            Node: "snapshot.repository_data.cache.threshold", "5368709b", Text;
        }
        "Scripts may always use regular expressions, so false is refused." {
            Node: "script.painless.regex.enabled", "limited", OneOf(&["limited", "true"]);
        }
        "There is no remote store and no segment replication." {
            Node: "cluster.index.restrict.replication.type", "false", Bool;
            Node: "cluster.indices.replication.strategy", "DOCUMENT", Text;
            Node: "cluster.remote_store.*", "", Text;
            Node: "node.search.cache.size", "0", Text;
        }
        "Tandem lacks the feature that this configures." {
            Node: "aux.transport.*", "", Text;
            Node: "opensearch.experimental.*", "", Text;
            Node: "telemetry.*", "", Text;
            Node: "compatibility.override_main_response_version", "false", Bool;
        }
        "The plugin that this configures is not part of Tandem." {
            Node: "plugins.alerting.*", "", Text;
            Node: "plugins.anomaly_detection.*", "", Text;
            Node: "plugins.asynchronous_search.*", "", Text;
            Node: "plugins.calcite.*", "", Text;
            Node: "plugins.flow_framework.*", "", Text;
            Node: "plugins.forecast.*", "", Text;
            Node: "plugins.geospatial.*", "", Text;
            Node: "plugins.jobscheduler.*", "", Text;
            Node: "plugins.ml_commons.*", "", Text;
            Node: "plugins.neural_search.*", "", Text;
            Node: "plugins.ppl.*", "", Text;
            Node: "plugins.query.*", "", Text;
            Node: "plugins.rollup.*", "", Text;
            Node: "plugins.search_relevance.*", "", Text;
            Node: "plugins.security_analytics.*", "", Text;
            Node: "plugins.sql.*", "", Text;
            Node: "plugins.transform.*", "", Text;
            Node: "opensearch.notifications.*", "", Text;
            Node: "opensearch.observability.*", "", Text;
            Node: "opensearch.reports.*", "", Text;
            Node: "search.insights.*", "", Text;
            Node: "prometheus.*", "", Text;
            Node: "discovery.ec2.*", "", Text;
            Node: "cloud.node.auto_attributes", "", Text;
        }
        "Audit events always go to the log of the node, and the security API says which." {
            Node: "plugins.security.audit.*", "", Text;
            Node: "plugins.security.compliance.history.*", "", Text;
        }
        "The security configuration is in the cluster state, and this part of the security plugin is missing." {
            Node: "plugins.security.advanced_modules_enabled", "", Text;
            Node: "plugins.security.authcz.impersonation_dn.*", "", Text;
            Node: "plugins.security.background_init_if_securityindex_not_exist", "", Text;
            Node: "plugins.security.config_index_name", "", Text;
            Node: "plugins.security.disable_envvar_replacement", "", Text;
            Node: "plugins.security.filter_securityindex_from_all_requests", "", Text;
            Node: "plugins.security.allow_default_init_securityindex.use_cluster_state", "", Text;
            Node: "plugins.security.kerberos.*", "", Text;
            Node: "plugins.security.password.hashing.*", "", Text;
            Node: "plugins.security.protected_indices.indices", "", Text;
            Node: "plugins.security.protected_indices.roles", "", Text;
            Node: "plugins.security.unsupported.*", "", Text;
        }
    }
}
