//! The statistics of the machine and this process, from the kernel.

use crate::log;
use parking_lot::Mutex;
use procfs_core::process::{Schedstat, Stat, Status};
use procfs_core::{
    CpuTime, ExplicitSystemInfo, FromRead as _, FromReadSI, KernelStats, LoadAverage, Meminfo,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader};
use std::time::Duration;
use tokio::time::Instant;

/// The minimum interval over which CPU usage is computed. In between, the last value is reused.
const CPU_WINDOW: Duration = Duration::from_millis(500);
/// The kernel's clock ticks per second, the unit of CPU time (`USER_HZ`, the same on every Linux).
const TICKS_PER_SECOND: u64 = 100;

/// A snapshot of the statistics. Figures that the kernel does not report are zero.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MachineStats {
    /// The recent CPU usage of the machine, 0 to 100.
    pub cpu_percent: u32,
    /// The recent CPU usage of this process, 0 to 100.
    pub process_cpu_percent: u32,
    /// The CPU time of this process.
    pub process_cpu_millis: u64,
    /// The average number of runnable threads over 1, 5 and 15 minutes.
    pub load_average: [f64; 3],
    /// Memory of the machine, in bytes.
    pub memory_total: u64,
    /// The available memory of the machine, in bytes.
    pub memory_available: u64,
    /// Swap space, in bytes.
    pub swap_total: u64,
    /// The free swap space, in bytes.
    pub swap_free: u64,
    /// The resident set size of this process, in bytes.
    pub resident: u64,
    /// The virtual memory size of this process, in bytes.
    pub virtual_size: u64,
    /// The number of threads of this process.
    pub threads: u64,
    /// The number of open file descriptors.
    pub open_files: u64,
    /// The limit on open file descriptors.
    pub open_files_max: u64,
    /// The memory maps of this process.
    #[serde(default)]
    pub memory_maps: MemoryMaps,
}

/// The memory maps of a process. Each large file of a segment is one. At the limit, neither files
/// nor memory can be mapped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryMaps {
    /// How many there are.
    pub count: u64,
    /// `vm.max_map_count`; 0 if it is not known.
    pub max: u64,
}

impl MemoryMaps {
    /// Counts those of this process. Blocking: the kernel writes a line for each.
    pub fn of_process() -> Self {
        let lines = |file| {
            BufReader::new(file)
                .split(b'\n')
                .map_while(Result::ok)
                .count() as u64
        };
        let max = std::fs::read_to_string("/proc/sys/vm/max_map_count")
            .ok()
            .and_then(|text| text.trim().parse().ok());
        Self {
            count: std::fs::File::open("/proc/self/maps").map_or(0, lines),
            max: max.unwrap_or(0),
        }
    }

    /// Whether four fifths of the limit are in use.
    pub fn is_near_limit(self) -> bool {
        self.max > 0 && self.count >= self.max - self.max / 5
    }
}

/// Samples the kernel's statistics. It keeps the last sample, because CPU usage is computed from
/// differences.
#[derive(Debug)]
pub struct Machine {
    started: Instant,
    last: Mutex<Sample>,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    at: Instant,
    busy: u64,
    all: u64,
    process: u64,
    cpu_percent: u32,
    process_cpu_percent: u32,
}

impl Default for Machine {
    fn default() -> Self {
        let at = Instant::now();
        Self {
            started: at,
            last: Mutex::new(Sample {
                at,
                busy: 0,
                all: 0,
                process: 0,
                cpu_percent: 0,
                process_cpu_percent: 0,
            }),
        }
    }
}

impl Machine {
    /// The time since the node started.
    pub fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    /// Returns the current statistics. Reads a few files in `/proc`, which never block on disk I/O.
    pub fn stats(&self) -> MachineStats {
        let mut stats = MachineStats {
            open_files: open_files() as u64,
            open_files_max: rustix::process::getrlimit(rustix::process::Resource::Nofile)
                .current
                .unwrap_or(0),
            memory_maps: MemoryMaps::of_process(),
            ..MachineStats::default()
        };

        let process_ticks =
            Stat::from_file("/proc/self/stat").map_or(0, |stat| stat.utime + stat.stime);
        let (busy_ticks, all_ticks) = machine_ticks().unwrap_or_default();
        stats.process_cpu_millis = process_ticks * 1000 / TICKS_PER_SECOND;
        (stats.cpu_percent, stats.process_cpu_percent) =
            self.cpu_percentages(busy_ticks, all_ticks, process_ticks);

        if let Ok(load) = LoadAverage::from_file("/proc/loadavg") {
            // The kernel writes two decimals, and widening an `f32` would add more.
            stats.load_average = [load.one, load.five, load.fifteen]
                .map(|load| (f64::from(load) * 100.0).round() / 100.0);
        }
        if let Ok(memory) = Meminfo::from_file("/proc/meminfo") {
            stats.memory_total = memory.mem_total;
            stats.memory_available = memory.mem_available.unwrap_or(0);
            stats.swap_total = memory.swap_total;
            stats.swap_free = memory.swap_free;
        }
        if let Ok(status) = Status::from_file("/proc/self/status") {
            stats.resident = status.vmrss.unwrap_or(0).saturating_mul(1024);
            stats.virtual_size = status.vmsize.unwrap_or(0).saturating_mul(1024);
            stats.threads = status.threads;
        }
        stats
    }

    /// Returns the CPU usage of the machine and of this process, given their ticks so far.
    fn cpu_percentages(&self, busy: u64, all: u64, process: u64) -> (u32, u32) {
        let mut last = self.last.lock();
        let elapsed = all.saturating_sub(last.all);
        if elapsed > 0 && (last.all == 0 || last.at.elapsed() >= CPU_WINDOW) {
            let share = |part: u64| {
                u32::try_from(part.saturating_mul(100) / elapsed)
                    .unwrap_or(100)
                    .min(100)
            };
            let cpu_percent = share(busy.saturating_sub(last.busy));
            let process_cpu_percent = share(process.saturating_sub(last.process));
            *last = Sample {
                at: Instant::now(),
                busy,
                all,
                process,
                cpu_percent,
                process_cpu_percent,
            };
        }
        (last.cpu_percent, last.process_cpu_percent)
    }
}

/// Raises the limit on open files to the hard limit. Each shard keeps a few open, and the usual
/// soft limit is 1,024.
pub fn raise_open_files_max() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let maximum = getrlimit(Resource::Nofile).maximum;
    if let Err(error) = setrlimit(
        Resource::Nofile,
        Rlimit {
            current: maximum,
            maximum,
        },
    ) {
        log::debug!(%error, "the limit on open files stays as it is");
    }
}

/// Returns how many files and sockets this process may have open.
pub fn open_files_limit() -> usize {
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    limit
        .and_then(|limit| usize::try_from(limit).ok())
        .unwrap_or(usize::MAX)
}

/// Returns how many files and sockets this process has open.
pub fn open_files() -> usize {
    std::fs::read_dir("/proc/self/fd").map_or(0, Iterator::count)
}

/// Returns the threads of this process by id, each with its name and CPU time. Reads one file in
/// `/proc` per thread. The result is empty if those files do not exist.
pub fn threads() -> BTreeMap<u64, (String, Duration)> {
    let of = |entry: std::io::Result<std::fs::DirEntry>| {
        let folder = entry.ok()?.path();
        let id = folder.file_name()?.to_str()?.parse().ok()?;
        let name = std::fs::read_to_string(folder.join("comm")).ok()?;
        let schedstat = Schedstat::from_file(folder.join("schedstat")).ok()?;
        Some((
            id,
            (
                name.trim_end().to_owned(),
                Duration::from_nanos(schedstat.sum_exec_runtime),
            ),
        ))
    };
    std::fs::read_dir("/proc/self/task")
        .into_iter()
        .flatten()
        .filter_map(of)
        .collect()
}

/// Returns the busy and the total ticks of all CPUs.
fn machine_ticks() -> Option<(u64, u64)> {
    // The parser asks for all of these, but only keeps the ticks per second.
    let system = ExplicitSystemInfo {
        boot_time_secs: 0,
        ticks_per_second: TICKS_PER_SECOND,
        page_size: 0,
        is_little_endian: cfg!(target_endian = "little"),
    };
    let kernel = <KernelStats as FromReadSI>::from_file("/proc/stat", &system).ok()?;
    let CpuTime {
        user,
        nice,
        system,
        idle,
        iowait,
        irq,
        softirq,
        steal,
        ..
    } = kernel.total;

    // Guest time is already included in user time.
    let busy = user + nice + system + irq.unwrap_or(0) + softirq.unwrap_or(0) + steal.unwrap_or(0);
    Some((busy, busy + idle + iowait.unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_has_statistics() {
        let machine = Machine::default();
        let stats = machine.stats();
        assert!(
            stats.resident > 0
                && stats.memory_total > stats.resident
                && stats.threads > 0
                && stats.open_files > 0
        );
        assert!(stats.cpu_percent <= 100 && stats.process_cpu_percent <= 100);
        assert!(stats.open_files_max >= stats.open_files && stats.virtual_size > stats.resident);
        assert!(machine_ticks().is_some_and(|(busy, all)| busy <= all));
        assert!(threads().values().any(|(_, time)| *time > Duration::ZERO));
    }

    #[test]
    fn cpu_usage_is_the_difference_of_two_samples() {
        let machine = Machine::default();
        assert_eq!(machine.cpu_percentages(50, 100, 20), (50, 20));
        // Too soon: the last sample is reused.
        assert_eq!(machine.cpu_percentages(60, 110, 20), (50, 20));
    }
}
