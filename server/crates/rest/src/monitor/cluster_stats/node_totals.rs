//! The section `nodes` of `_cluster/stats`.

use crate::framework::typed::{Named, Nullable, response};
use crate::monitor::node_stats::machine::{DiskJson, MemoryJson};
use crate::monitor::nodes::{PluginJson, plugins_json};
use crate::root::VERSION;
use std::collections::BTreeMap;
use tandem_action::monitor::node_stats::{NodeStats, NodeStatsResult};
use tandem_state::ClusterState;

#[response]
pub(super) struct NodeTotalsJson {
    count: RoleCountsJson,
    versions: Vec<&'static str>,
    os: Option<OsTotalsJson>,
    process: Option<ProcessTotalsJson>,
    jvm: Option<JvmTotalsJson>,
    fs: Option<DiskJson>,
    plugins: Option<Vec<PluginJson>>,
    network_types: Option<NetworkTypesJson>,
    discovery_types: Option<Named<usize>>,
    packaging_types: Option<Vec<PackagingJson>>,
    ingest: Option<IngestTotalsJson>,
}

#[response]
struct NetworkTypesJson {
    transport_types: Named<usize>,
    http_types: Named<usize>,
}

#[response]
struct PackagingJson {
    r#type: &'static str,
    count: usize,
}

impl NodeTotalsJson {
    pub(super) fn of(
        responses: &[NodeStatsResult],
        state: &ClusterState,
        metrics: &[&'static str],
    ) -> Self {
        let has = |metric: &'static str| metrics.contains(&metric);
        let nodes: Vec<&NodeStats> = responses
            .iter()
            .filter_map(|(_, stats)| stats.as_ref().ok())
            .collect();
        let all_are = |kind: &str| Named::from([(kind.to_owned(), nodes.len())]);
        Self {
            count: RoleCountsJson::of(responses),
            versions: vec![VERSION],
            os: has("os").then(|| OsTotalsJson::of(&nodes)),
            process: has("process").then(|| ProcessTotalsJson::of(&nodes)),
            jvm: has("jvm").then(|| JvmTotalsJson::of(&nodes)),
            fs: has("fs").then(|| {
                DiskJson::of(
                    sum(&nodes, |stats| stats.disk.total),
                    sum(&nodes, |stats| stats.disk.available),
                )
            }),
            plugins: has("plugins").then(plugins_json),
            network_types: has("network_types").then(|| NetworkTypesJson {
                transport_types: all_are("netty4"),
                http_types: all_are("netty4"),
            }),
            discovery_types: has("discovery_types").then(|| {
                all_are(if responses.len() == 1 {
                    "single-node"
                } else {
                    "zen"
                })
            }),
            packaging_types: has("packaging_types").then(|| {
                vec![PackagingJson {
                    r#type: "tar",
                    count: nodes.len(),
                }]
            }),
            ingest: has("ingest").then(|| IngestTotalsJson::of(&nodes, state)),
        }
    }
}

fn sum(nodes: &[&NodeStats], value: fn(&NodeStats) -> u64) -> u64 {
    nodes.iter().copied().map(value).sum()
}

#[response]
struct RoleCountsJson {
    total: usize,
    cluster_manager: usize,
    data: usize,
    ingest: usize,
    remote_cluster_client: usize,
    search: usize,
    warm: usize,
    master: usize,
    coordinating_only: usize,
}

impl RoleCountsJson {
    fn of(responses: &[NodeStatsResult]) -> Self {
        let with_role = |role: &str| {
            responses
                .iter()
                .filter(|(node, _)| node.roles.iter().any(|own| own == role))
                .count()
        };
        Self {
            total: responses.len(),
            cluster_manager: with_role("cluster_manager"),
            data: with_role("data"),
            ingest: with_role("ingest"),
            remote_cluster_client: with_role("remote_cluster_client"),
            search: with_role("search"),
            warm: with_role("warm"),
            master: with_role("cluster_manager"),
            coordinating_only: responses
                .iter()
                .filter(|(node, _)| node.roles.is_empty())
                .count(),
        }
    }
}

#[response]
struct OsTotalsJson {
    available_processors: u64,
    allocated_processors: u64,
    names: Vec<OsNameJson>,
    pretty_names: Vec<OsPrettyNameJson>,
    mem: MemoryJson,
}

#[response]
struct OsNameJson {
    name: &'static str,
    count: usize,
}

#[response]
struct OsPrettyNameJson {
    pretty_name: &'static str,
    count: usize,
}

impl OsTotalsJson {
    fn of(nodes: &[&NodeStats]) -> Self {
        let processors = sum(nodes, |stats| u64::from(stats.processors));
        Self {
            available_processors: sum(nodes, |stats| {
                u64::from(stats.available_processors.unwrap_or(stats.processors))
            }),
            allocated_processors: processors,
            names: vec![OsNameJson {
                name: "Linux",
                count: nodes.len(),
            }],
            pretty_names: vec![OsPrettyNameJson {
                pretty_name: "Linux",
                count: nodes.len(),
            }],
            mem: MemoryJson::of(
                sum(nodes, |stats| stats.machine.memory_total),
                sum(nodes, |stats| stats.machine.memory_available),
            ),
        }
    }
}

#[response]
struct ProcessTotalsJson {
    cpu: CpuTotalJson,
    open_file_descriptors: OpenFilesJson,
}

#[response]
struct CpuTotalJson {
    percent: u64,
}

#[response]
struct OpenFilesJson {
    min: Nullable<u64>,
    max: Nullable<u64>,
    avg: u64,
}

impl ProcessTotalsJson {
    fn of(nodes: &[&NodeStats]) -> Self {
        let files = || nodes.iter().map(|stats| stats.machine.open_files);
        let avg = files()
            .sum::<u64>()
            .checked_div(nodes.len() as u64)
            .unwrap_or(0);
        Self {
            cpu: CpuTotalJson {
                percent: sum(nodes, |stats| u64::from(stats.machine.process_cpu_percent)),
            },
            open_file_descriptors: OpenFilesJson {
                min: files().min(),
                max: files().max(),
                avg,
            },
        }
    }
}

#[response]
struct JvmTotalsJson {
    max_uptime_in_millis: u64,
    versions: Vec<JvmVersionJson>,
    mem: HeapTotalsJson,
    threads: u64,
}

#[response]
struct JvmVersionJson {
    version: String,
    vm_name: &'static str,
    vm_version: String,
    vm_vendor: &'static str,
    bundled_jdk: bool,
    using_bundled_jdk: bool,
    count: usize,
}

#[response]
struct HeapTotalsJson {
    heap_used_in_bytes: u64,
    heap_max_in_bytes: u64,
}

impl JvmTotalsJson {
    fn of(nodes: &[&NodeStats]) -> Self {
        let mut by_version = BTreeMap::<&str, usize>::new();
        nodes
            .iter()
            .for_each(|stats| *by_version.entry(&stats.build.version).or_default() += 1);
        let versions = by_version
            .into_iter()
            .map(|(version, count)| JvmVersionJson {
                version: version.to_owned(),
                vm_name: "Tandem",
                vm_version: version.to_owned(),
                vm_vendor: "Tandem",
                bundled_jdk: false,
                using_bundled_jdk: false,
                count,
            });
        Self {
            max_uptime_in_millis: nodes
                .iter()
                .map(|stats| stats.uptime_millis)
                .max()
                .unwrap_or(0),
            versions: versions.collect(),
            mem: HeapTotalsJson {
                heap_used_in_bytes: sum(nodes, |stats| stats.machine.resident),
                heap_max_in_bytes: sum(nodes, |stats| stats.memory_max),
            },
            threads: sum(nodes, |stats| stats.machine.threads),
        }
    }
}

#[response]
struct IngestTotalsJson {
    number_of_pipelines: usize,
    processor_stats: BTreeMap<String, ProcessorTotalsJson>,
}

/// The sum over the ingest processors of one type.
#[response]
#[derive(Default)]
struct ProcessorTotalsJson {
    count: u64,
    current: u64,
    failed: u64,
    time_in_millis: u64,
}

impl IngestTotalsJson {
    fn of(nodes: &[&NodeStats], state: &ClusterState) -> Self {
        let pipelines = nodes
            .iter()
            .filter_map(|stats| stats.ingest.as_ref())
            .flat_map(|ingest| ingest.pipelines.values());
        let mut processor_stats: BTreeMap<String, ProcessorTotalsJson> = BTreeMap::new();
        for processor in pipelines
            .flat_map(|pipeline| &pipeline.processors)
            .flat_map(BTreeMap::values)
        {
            let totals = processor_stats.entry(processor.r#type.clone()).or_default();
            totals.count += processor.stats.count;
            totals.current += processor.stats.current;
            totals.failed += processor.stats.failed;
            totals.time_in_millis += processor.stats.time_in_millis;
        }
        Self {
            number_of_pipelines: state.ingest_pipelines.len(),
            processor_stats,
        }
    }
}
