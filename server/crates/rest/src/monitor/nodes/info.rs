//! The response of `_nodes`: what a node is, and how it is set up.

use super::{PluginJson, attributes_json, plugins_json};
use crate::framework::typed::{EmptyJson, Named, Nullable, response};
use crate::indices::settings::shown;
use crate::monitor::thread_pools::{self, PoolInfoJson};
use crate::root::VERSION;
use serde_json::Value;
use tandem_action::monitor::node_stats::NodeStats;
use tandem_action::monitor::nodes::{NodeDescription, host_of};
use tandem_common::Settings;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::{CLUSTER_NAME, DATA_PATH};
use tandem_ingest::reports::{IngestInfoJson, SearchPipelinesInfoJson};

/// The aggregations other than pipelines, grouped by the kinds of values that they take.
const AGGREGATIONS: &[(&[&str], &[&str])] = &[
    (
        &[
            "adjacency_matrix",
            "children",
            "composite",
            "filter",
            "filters",
            "global",
            "matrix_stats",
            "nested",
            "parent",
            "reverse_nested",
            "sampler",
            "scripted_metric",
            "significant_text",
            "top_hits",
        ],
        &["other"],
    ),
    (
        &[
            "auto_date_histogram",
            "avg",
            "date_range",
            "extended_stats",
            "max",
            "min",
            "percentile_ranks",
            "percentiles",
            "range",
            "stats",
            "sum",
        ],
        &["boolean", "date", "numeric"],
    ),
    (
        &["cardinality", "missing", "value_count"],
        &[
            "boolean", "bytes", "date", "geopoint", "ip", "numeric", "range",
        ],
    ),
    (
        &["date_histogram", "histogram"],
        &["boolean", "date", "numeric", "range"],
    ),
    (
        &["diversified_sampler"],
        &["boolean", "bytes", "date", "numeric"],
    ),
    (
        &[
            "geo_bounds",
            "geo_centroid",
            "geo_distance",
            "geohash_grid",
            "geotile_grid",
        ],
        &["geopoint"],
    ),
    (&["ip_range"], &["ip"]),
    (
        &[
            "median_absolute_deviation",
            "variable_width_histogram",
            "weighted_avg",
        ],
        &["numeric"],
    ),
    (
        &["multi_terms"],
        &["boolean", "bytes", "date", "ip", "numeric", "other"],
    ),
    (
        &["rare_terms", "significant_terms", "terms"],
        &["boolean", "bytes", "date", "ip", "numeric"],
    ),
];

/// A node, with the sections that the request selects.
#[response]
pub(super) struct NodeInfoJson {
    name: String,
    transport_address: String,
    host: String,
    ip: String,
    version: &'static str,
    build_type: &'static str,
    build_hash: String,
    total_indexing_buffer_in_bytes: Option<u64>,
    roles: Vec<String>,
    attributes: Named<String>,
    settings: Option<Value>,
    os: Option<OsInfoJson>,
    process: Option<ProcessInfoJson>,
    jvm: Option<JvmInfoJson>,
    thread_pool: Option<Named<PoolInfoJson>>,
    transport: Option<TransportInfoJson>,
    http: Option<HttpInfoJson>,
    plugins: Option<Vec<PluginJson>>,
    modules: Option<Vec<PluginJson>>,
    ingest: Option<IngestInfoJson>,
    aggregations: Option<Named<AggregationInfoJson>>,
    search_pipelines: Option<SearchPipelinesInfoJson>,
}

#[response]
struct ProcessInfoJson {
    refresh_interval_in_millis: u64,
    id: u32,
    mlockall: bool,
}

#[response]
struct TransportInfoJson {
    #[serde(flatten)]
    addresses: BoundJson,
    profiles: EmptyJson,
}

#[response]
struct HttpInfoJson {
    #[serde(flatten)]
    addresses: BoundJson,
    max_content_length_in_bytes: usize,
}

#[response]
struct BoundJson {
    bound_address: Vec<String>,
    publish_address: String,
}

impl NodeInfoJson {
    pub(super) fn of(
        node: &NodeDescription,
        stats: &NodeStats,
        content_bytes_max: usize,
        flat: bool,
        wanted: &dyn Fn(&str) -> bool,
    ) -> Self {
        let bound = |address: &str| BoundJson {
            bound_address: vec![address.to_owned()],
            publish_address: address.to_owned(),
        };
        Self {
            name: node.name.clone(),
            transport_address: node.transport_address.clone(),
            host: host_of(&node.transport_address),
            ip: host_of(&node.transport_address),
            version: VERSION,
            build_type: "tar",
            build_hash: stats.build.hash.clone(),
            total_indexing_buffer_in_bytes: wanted("indices").then_some(stats.index_buffer),
            roles: node.roles.clone(),
            attributes: attributes_json(node),
            settings: wanted("settings").then(|| shown(&settings_of(node, stats), flat)),
            os: wanted("os").then(|| OsInfoJson::of(stats)),
            process: wanted("process").then_some(ProcessInfoJson {
                refresh_interval_in_millis: 1000,
                id: stats.process_id,
                mlockall: false,
            }),
            jvm: wanted("jvm").then(|| JvmInfoJson::of(stats)),
            thread_pool: wanted("thread_pool").then(|| thread_pools::info_json(stats)),
            transport: wanted("transport").then(|| TransportInfoJson {
                addresses: bound(&node.transport_address),
                profiles: EmptyJson {},
            }),
            http: wanted("http").then(|| HttpInfoJson {
                addresses: bound(&node.http_address),
                max_content_length_in_bytes: content_bytes_max,
            }),
            plugins: wanted("plugins").then(plugins_json),
            modules: wanted("plugins").then(Vec::new),
            ingest: wanted("ingest").then(tandem_ingest::processor_info),
            aggregations: wanted("aggregations").then(aggregations_json),
            search_pipelines: wanted("search_pipelines")
                .then(tandem_ingest::search::processor_info),
        }
    }
}

#[response]
struct OsInfoJson {
    refresh_interval_in_millis: u64,
    name: &'static str,
    pretty_name: &'static str,
    arch: &'static str,
    version: String,
    available_processors: u32,
    allocated_processors: u32,
}

impl OsInfoJson {
    fn of(stats: &NodeStats) -> Self {
        Self {
            refresh_interval_in_millis: 1000,
            name: "Linux",
            pretty_name: "Linux",
            arch: std::env::consts::ARCH,
            version: stats.os_version.clone(),
            available_processors: stats.available_processors.unwrap_or(stats.processors),
            allocated_processors: stats.processors,
        }
    }
}

/// There is no JVM, but clients read the memory limit and the process start time here.
#[response]
#[derive(Default)]
struct JvmInfoJson {
    pid: u32,
    version: String,
    vm_name: &'static str,
    vm_version: String,
    vm_vendor: &'static str,
    bundled_jdk: bool,
    using_bundled_jdk: Nullable<bool>,
    start_time_in_millis: i64,
    mem: HeapLimitsJson,
    gc_collectors: Vec<String>,
    memory_pools: Vec<String>,
    using_compressed_ordinary_object_pointers: &'static str,
    input_arguments: Vec<String>,
}

#[response]
#[derive(Default)]
struct HeapLimitsJson {
    heap_init_in_bytes: u64,
    heap_max_in_bytes: u64,
    non_heap_init_in_bytes: u64,
    non_heap_max_in_bytes: u64,
    direct_max_in_bytes: u64,
}

impl JvmInfoJson {
    fn of(stats: &NodeStats) -> Self {
        Self {
            pid: stats.process_id,
            version: stats.build.version.clone(),
            vm_name: "Tandem",
            vm_version: stats.build.version.clone(),
            vm_vendor: "Tandem",
            start_time_in_millis: stats.timestamp - i64::try_from(stats.uptime_millis).unwrap_or(0),
            mem: HeapLimitsJson {
                heap_max_in_bytes: stats.memory_max,
                ..HeapLimitsJson::default()
            },
            using_compressed_ordinary_object_pointers: "false",
            ..Self::default()
        }
    }
}

#[response]
struct AggregationInfoJson {
    types: Vec<&'static str>,
}

fn aggregations_json() -> Named<AggregationInfoJson> {
    let each = AGGREGATIONS
        .iter()
        .flat_map(|&(names, types)| names.iter().map(move |&name| (name, types)));
    each.map(|(name, types)| {
        (
            name.to_owned(),
            AggregationInfoJson {
                types: types.to_vec(),
            },
        )
    })
    .collect()
}

/// Returns a node's configured settings, plus a few that clients expect.
fn settings_of(node: &NodeDescription, stats: &NodeStats) -> Settings {
    let mut settings = stats.settings.clone();
    for key in ["path.data", "path.repo"] {
        if let Some(paths) = settings.list(key) {
            settings.insert(key, SettingValue::List(paths));
        }
    }
    // A node keeps all its files in its data folder.
    let home = settings
        .list("path.data")
        .and_then(|paths| paths.into_iter().next())
        .unwrap_or_else(|| DATA_PATH.default.to_owned());
    for key in ["path.home", "path.logs"] {
        if settings.get(key).is_none() {
            settings.set(key, home.as_str());
        }
    }
    settings
        .set("client.type", "node")
        .set("node.name", node.name.as_str());
    if settings.get(CLUSTER_NAME.key).is_none() {
        settings.set(CLUSTER_NAME.key, CLUSTER_NAME.default);
    }
    settings
        .set("http.type.default", "netty4")
        .set("transport.type.default", "netty4");
    settings
}
