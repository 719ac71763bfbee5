//! The statistics of a node's machine, process and disk.

use crate::framework::typed::{EmptyJson, response};
use crate::monitor::absent::{GarbageCollectionJson, LoadedClassesJson};
use tandem_action::monitor::node_stats::NodeStats;
use tandem_action::monitor::volume::DeviceStats;

/// Returns `part` as a percentage of `whole`, from 0 to 100.
fn percent(part: u64, whole: u64) -> u64 {
    part.saturating_mul(100)
        .checked_div(whole)
        .unwrap_or(0)
        .min(100)
}

#[response]
pub(super) struct OsStatsJson {
    timestamp: i64,
    cpu: OsCpuJson,
    mem: MemoryJson,
    swap: SpaceJson,
}

#[response]
struct OsCpuJson {
    percent: u32,
    load_average: LoadAverageJson,
}

#[response]
struct LoadAverageJson {
    #[serde(rename = "1m")]
    one: f64,
    #[serde(rename = "5m")]
    five: f64,
    #[serde(rename = "15m")]
    fifteen: f64,
}

impl OsStatsJson {
    pub(super) fn of(
        NodeStats {
            timestamp, machine, ..
        }: &NodeStats,
    ) -> Self {
        let [one, five, fifteen] = machine.load_average;
        Self {
            timestamp: *timestamp,
            cpu: OsCpuJson {
                percent: machine.cpu_percent,
                load_average: LoadAverageJson { one, five, fifteen },
            },
            mem: MemoryJson::of(machine.memory_total, machine.memory_available),
            swap: SpaceJson::of(machine.swap_total, machine.swap_free),
        }
    }
}

#[response]
struct SpaceJson {
    total_in_bytes: u64,
    free_in_bytes: u64,
    used_in_bytes: u64,
}

impl SpaceJson {
    fn of(total: u64, free: u64) -> Self {
        Self {
            total_in_bytes: total,
            free_in_bytes: free,
            used_in_bytes: total.saturating_sub(free),
        }
    }
}

/// The memory of one machine, or of all machines of a cluster.
#[response]
pub(crate) struct MemoryJson {
    #[serde(flatten)]
    space: SpaceJson,
    free_percent: u64,
    used_percent: u64,
}

impl MemoryJson {
    pub(crate) fn of(total: u64, free: u64) -> Self {
        let free_percent = percent(free, total);
        Self {
            space: SpaceJson::of(total, free),
            free_percent,
            used_percent: 100 - free_percent,
        }
    }
}

#[response]
pub(super) struct ProcessStatsJson {
    timestamp: i64,
    open_file_descriptors: u64,
    max_file_descriptors: u64,
    cpu: ProcessCpuJson,
    mem: ProcessMemoryJson,
    tandem: OwnProcessJson,
}

#[response]
struct ProcessCpuJson {
    percent: u32,
    total_in_millis: u64,
}

#[response]
struct ProcessMemoryJson {
    total_virtual_in_bytes: u64,
}

#[response]
struct OwnProcessJson {
    memory_maps: u64,
    max_memory_maps: u64,
}

impl ProcessStatsJson {
    pub(super) fn of(
        NodeStats {
            timestamp, machine, ..
        }: &NodeStats,
    ) -> Self {
        Self {
            timestamp: *timestamp,
            open_file_descriptors: machine.open_files,
            max_file_descriptors: machine.open_files_max,
            cpu: ProcessCpuJson {
                percent: machine.process_cpu_percent,
                total_in_millis: machine.process_cpu_millis,
            },
            mem: ProcessMemoryJson {
                total_virtual_in_bytes: machine.virtual_size,
            },
            tandem: OwnProcessJson {
                memory_maps: machine.memory_maps.count,
                max_memory_maps: machine.memory_maps.max,
            },
        }
    }
}

#[response]
pub(super) struct JvmStatsJson {
    timestamp: i64,
    uptime_in_millis: u64,
    mem: HeapJson,
    threads: ThreadsJson,
    gc: GarbageCollectionJson,
    buffer_pools: EmptyJson,
    classes: LoadedClassesJson,
}

/// The resident memory of the process is reported as the heap.
#[response]
#[derive(Default)]
struct HeapJson {
    heap_used_in_bytes: u64,
    heap_used_percent: u64,
    heap_committed_in_bytes: u64,
    heap_max_in_bytes: u64,
    non_heap_used_in_bytes: u64,
    non_heap_committed_in_bytes: u64,
    pools: EmptyJson,
}

#[response]
struct ThreadsJson {
    count: u64,
    peak_count: u64,
}

impl JvmStatsJson {
    pub(super) fn of(stats: &NodeStats) -> Self {
        let machine = &stats.machine;
        Self {
            timestamp: stats.timestamp,
            uptime_in_millis: stats.uptime_millis,
            mem: HeapJson {
                heap_used_in_bytes: machine.resident,
                heap_used_percent: percent(machine.resident, stats.memory_max),
                heap_committed_in_bytes: machine.resident,
                heap_max_in_bytes: stats.memory_max,
                ..HeapJson::default()
            },
            threads: ThreadsJson {
                count: machine.threads,
                peak_count: machine.threads,
            },
            gc: GarbageCollectionJson::default(),
            buffer_pools: EmptyJson {},
            classes: LoadedClassesJson::default(),
        }
    }
}

#[response]
pub(super) struct FsJson {
    timestamp: i64,
    total: DiskJson,
    data: Vec<DataPathJson>,
    io_stats: IoStatsJson,
    tandem: Option<OwnFsJson>,
}

/// What the default watermarks of a node depend on.
#[response]
struct OwnFsJson {
    /// The size of its shards, closed ones included.
    data_in_bytes: u64,
    /// The mildest watermark that the disk has once been below: `low`, `high` or `flood_stage`.
    watermarks_enforced_from: Option<&'static str>,
}

#[response]
struct DataPathJson {
    #[serde(flatten)]
    sizes: DiskJson,
    path: String,
    mount: Option<String>,
    r#type: Option<String>,
}

/// Empty if the device of the data folder is not known.
#[response]
struct IoStatsJson {
    devices: Option<Vec<DeviceJson>>,
    total: Option<TransfersJson>,
}

#[response]
struct DeviceJson {
    #[serde(flatten)]
    transfers: TransfersJson,
    device_name: String,
}

impl FsJson {
    pub(super) fn of(
        NodeStats {
            timestamp,
            disk,
            volume,
            data_bytes,
            margins_enforced_from,
            ..
        }: &NodeStats,
    ) -> Self {
        let data = DataPathJson {
            sizes: DiskJson::of(disk.total, disk.available),
            path: disk.path.clone(),
            mount: volume.as_ref().map(|volume| volume.mount.clone()),
            r#type: volume.as_ref().map(|volume| volume.kind.clone()),
        };
        let device = volume.as_ref().and_then(|volume| volume.device.as_ref());
        let io_stats = IoStatsJson {
            devices: device.map(|device| {
                vec![DeviceJson {
                    transfers: TransfersJson::of(device),
                    device_name: device.name.clone(),
                }]
            }),
            total: device.map(TransfersJson::of),
        };
        let watermarks_enforced_from = margins_enforced_from.map(|level| level.as_str());
        let tandem = data_bytes.map(|data_in_bytes| OwnFsJson {
            data_in_bytes,
            watermarks_enforced_from,
        });
        Self {
            timestamp: *timestamp,
            total: DiskJson::of(disk.total, disk.available),
            data: vec![data],
            io_stats,
            tandem,
        }
    }
}

/// The disk of one node, or of all nodes of a cluster.
#[response]
pub(crate) struct DiskJson {
    total_in_bytes: u64,
    free_in_bytes: u64,
    available_in_bytes: u64,
    cache_reserved_in_bytes: u64,
}

impl DiskJson {
    pub(crate) fn of(total: u64, available: u64) -> Self {
        Self {
            total_in_bytes: total,
            free_in_bytes: available,
            available_in_bytes: available,
            cache_reserved_in_bytes: 0,
        }
    }
}

#[response]
struct TransfersJson {
    operations: u64,
    read_operations: u64,
    write_operations: u64,
    read_kilobytes: u64,
    write_kilobytes: u64,
    read_time: u64,
    write_time: u64,
    queue_size: u64,
    io_time_in_millis: u64,
}

impl TransfersJson {
    fn of(
        DeviceStats {
            read,
            write,
            busy_millis,
            queue_millis,
            ..
        }: &DeviceStats,
    ) -> Self {
        Self {
            operations: read.operations.saturating_add(write.operations),
            read_operations: read.operations,
            write_operations: write.operations,
            read_kilobytes: read.kilobytes,
            write_kilobytes: write.kilobytes,
            read_time: read.millis,
            write_time: write.millis,
            queue_size: *queue_millis,
            io_time_in_millis: *busy_millis,
        }
    }
}

#[response]
pub(super) struct ResourceUsageJson {
    timestamp: i64,
    cpu_utilization_percent: String,
    memory_utilization_percent: String,
}

impl ResourceUsageJson {
    pub(super) fn of(stats: &NodeStats) -> Self {
        let memory = stats.machine.resident as f64 * 100.0 / stats.memory_max.max(1) as f64;
        Self {
            timestamp: stats.timestamp,
            cpu_utilization_percent: format!("{}.0", stats.machine.process_cpu_percent),
            memory_utilization_percent: format!("{memory:.1}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentage_of_zero_is_zero() {
        assert_eq!(
            (percent(1, 0), percent(5, 10), percent(20, 10)),
            (0, 50, 100)
        );
        assert_eq!(MemoryJson::of(0, 0).free_percent, 0);
    }
}
