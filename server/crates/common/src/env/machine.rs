//! The statistics of the machine and this process, from the kernel.

use crate::log;
use parking_lot::Mutex;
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

/// The memory maps of a process. Each large file of a segment is one. At the limit, neither files nor memory can be mapped.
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
        let lines = |file| BufReader::new(file).split(b'\n').map_while(Result::ok).count() as u64;
        let max = std::fs::read_to_string("/proc/sys/vm/max_map_count").ok().and_then(|text| text.trim().parse().ok());
        Self { count: std::fs::File::open("/proc/self/maps").map_or(0, lines), max: max.unwrap_or(0) }
    }

    /// Whether four fifths of the limit are in use.
    pub fn is_near_limit(self) -> bool {
        self.max > 0 && self.count >= self.max - self.max / 5
    }
}

/// Samples the kernel's statistics. It keeps the last sample, because CPU usage is computed from differences.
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
        Self { started: at, last: Mutex::new(Sample { at, busy: 0, all: 0, process: 0, cpu_percent: 0, process_cpu_percent: 0 }) }
    }
}

impl Machine {
    /// The time since the node started.
    pub fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    /// Returns the current statistics. Reads a few files in `/proc`, which never block on disk I/O.
    pub fn stats(&self) -> MachineStats {
        let text = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
        let (meminfo, status, stat) = (text("/proc/meminfo"), text("/proc/self/status"), text("/proc/self/stat"));
        let process_ticks = ticks_of_process(&stat);
        let (cpu_percent, process_cpu_percent) = self.cpu_percentages(&text("/proc/stat"), process_ticks);
        MachineStats {
            cpu_percent,
            process_cpu_percent,
            process_cpu_millis: process_ticks * 1000 / TICKS_PER_SECOND,
            load_average: load_of(&text("/proc/loadavg")),
            memory_total: kilobytes(&meminfo, "MemTotal:"),
            memory_available: kilobytes(&meminfo, "MemAvailable:"),
            swap_total: kilobytes(&meminfo, "SwapTotal:"),
            swap_free: kilobytes(&meminfo, "SwapFree:"),
            resident: kilobytes(&status, "VmRSS:"),
            virtual_size: kilobytes(&status, "VmSize:"),
            threads: number(&status, "Threads:"),
            open_files: open_files() as u64,
            open_files_max: open_files_max(&text("/proc/self/limits")),
            memory_maps: MemoryMaps::of_process(),
        }
    }

    fn cpu_percentages(&self, stat: &str, process: u64) -> (u32, u32) {
        let (busy, all) = ticks_of_machine(stat);
        let mut last = self.last.lock();
        let elapsed = all.saturating_sub(last.all);
        if elapsed > 0 && (last.all == 0 || last.at.elapsed() >= CPU_WINDOW) {
            let share = |part: u64| u32::try_from(part.saturating_mul(100) / elapsed).unwrap_or(100).min(100);
            let (cpu_percent, process_cpu_percent) = (share(busy.saturating_sub(last.busy)), share(process.saturating_sub(last.process)));
            *last = Sample { at: Instant::now(), busy, all, process, cpu_percent, process_cpu_percent };
        }
        (last.cpu_percent, last.process_cpu_percent)
    }
}

/// Raises the limit on open files to the hard limit. Each shard keeps a few open, and the usual soft limit is 1,024.
pub fn raise_open_files_max() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let maximum = getrlimit(Resource::Nofile).maximum;
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        log::debug!(%error, "the limit on open files stays as it is");
    }
}

/// Returns how many files and sockets this process may have open.
pub fn open_files_limit() -> usize {
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX)
}

/// Returns how many files and sockets this process has open.
pub fn open_files() -> usize {
    std::fs::read_dir("/proc/self/fd").map_or(0, Iterator::count)
}

/// The number after a label, in the text of `/proc/self/status` or `/proc/meminfo`.
fn number(text: &str, label: &str) -> u64 {
    let line = text.lines().find_map(|line| line.strip_prefix(label));
    line.and_then(|rest| rest.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}

fn kilobytes(text: &str, label: &str) -> u64 {
    number(text, label).saturating_mul(1024)
}

/// Returns the threads of this process by id, each with its name and CPU time. Reads one file in `/proc` per thread. The result is empty if
/// those files do not exist.
pub fn threads() -> BTreeMap<u64, (String, Duration)> {
    let of = |entry: std::io::Result<std::fs::DirEntry>| {
        let folder = entry.ok()?.path();
        let text = |name: &str| std::fs::read_to_string(folder.join(name)).ok();
        let nanos = text("schedstat")?.split_whitespace().next()?.parse().ok()?;
        Some((folder.file_name()?.to_str()?.parse().ok()?, (text("comm")?.trim_end().to_owned(), Duration::from_nanos(nanos))))
    };
    std::fs::read_dir("/proc/self/task").into_iter().flatten().filter_map(of).collect()
}

/// Returns the busy and the total ticks of all CPUs, from the first line of `/proc/stat`: user, nice, system, idle, iowait, ….
fn ticks_of_machine(text: &str) -> (u64, u64) {
    let line = text.lines().next().unwrap_or_default();
    // Guest time is already included in user time.
    let ticks: Vec<u64> = line.split_whitespace().skip(1).take(8).filter_map(|word| word.parse().ok()).collect();
    let all: u64 = ticks.iter().sum();
    let idle: u64 = ticks.iter().skip(3).take(2).sum();
    (all.saturating_sub(idle), all)
}

/// Returns the user and system ticks of this process, from `/proc/self/stat`. The process name before them may contain spaces.
fn ticks_of_process(text: &str) -> u64 {
    let rest = text.rsplit_once(')').map_or("", |(_, rest)| rest);
    rest.split_whitespace().skip(11).take(2).filter_map(|word| word.parse::<u64>().ok()).sum()
}

fn load_of(text: &str) -> [f64; 3] {
    let mut words = text.split_whitespace().map(|word| word.parse().unwrap_or(0.0));
    let mut next = || words.next().unwrap_or(0.0);
    [next(), next(), next()]
}

fn open_files_max(limits: &str) -> u64 {
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files"));
    line.and_then(|rest| rest.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proc_files_are_parsed() {
        assert_eq!(ticks_of_machine("cpu  10 1 5 80 4 0 0 0 7 0\ncpu0 1 1 1 1"), (16, 100));
        assert_eq!(ticks_of_process("42 (a b) c) S 1 1 1 0 -1 4 5 6 7 8 30 12 0 0 20"), 42);
        assert_eq!(load_of("0.50 1.25 2 1/100 7"), [0.5, 1.25, 2.0]);
        assert_eq!(kilobytes("VmSize:\t   8 kB\nVmRSS:\t   4 kB\n", "VmRSS:"), 4096);
        assert_eq!(open_files_max("Max open files            1024   4096   files\n"), 1024);
        assert_eq!(open_files_max("Max open files            unlimited unlimited files\n"), 0);
        assert_eq!((ticks_of_machine(""), ticks_of_process(""), load_of("")), ((0, 0), 0, [0.0; 3]));
    }

    #[test]
    fn this_process_has_statistics() {
        let machine = Machine::default();
        let stats = machine.stats();
        assert!(stats.resident > 0 && stats.memory_total > stats.resident && stats.threads > 0 && stats.open_files > 0);
        assert!(stats.cpu_percent <= 100 && stats.process_cpu_percent <= 100);
        assert!(threads().values().any(|(_, time)| *time > Duration::ZERO));
    }

    #[test]
    fn cpu_usage_is_the_difference_of_two_samples() {
        let machine = Machine::default();
        assert_eq!(machine.cpu_percentages("cpu 50 0 0 50 0", 20), (50, 20));
        // Too soon: the last sample is reused.
        assert_eq!(machine.cpu_percentages("cpu 60 0 0 50 0", 20), (50, 20));
    }
}
