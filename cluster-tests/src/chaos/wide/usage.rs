//! What the processes of the nodes use, as the kernel counts it. A process that has ended counts as
//! nothing.

use crate::process::cpu_time_of;
use procfs_core::FromRead as _;
use procfs_core::process::{Io, Status};
use std::time::Duration;

/// Returns the bytes that the processes have passed to `write` and its kin. For real nodes these
/// include their logs, and part of what they send.
pub(super) fn bytes_written(processes: &[u32]) -> u64 {
    processes
        .iter()
        .filter_map(|id| Io::from_file(format!("/proc/{id}/io")).ok())
        .map(|io| io.wchar)
        .sum()
}

/// Returns the CPU time that the processes have used.
pub(super) fn cpu_time(processes: &[u32]) -> Duration {
    processes
        .iter()
        .filter_map(|id| cpu_time_of(*id).ok())
        .sum()
}

/// Describes the CPU time, the memory and the open files of the processes.
pub(super) fn summary(processes: &[u32]) -> String {
    let files: usize = processes
        .iter()
        .map(|id| std::fs::read_dir(format!("/proc/{id}/fd")).map_or(0, Iterator::count))
        .sum();
    let resident_kilobytes: u64 = processes
        .iter()
        .filter_map(|id| Status::from_file(format!("/proc/{id}/status")).ok()?.vmrss)
        .sum();
    format!(
        "{} s of CPU, {} MiB, {files} open files",
        cpu_time(processes).as_secs(),
        resident_kilobytes >> 10
    )
}
