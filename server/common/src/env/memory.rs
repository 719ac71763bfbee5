//! The memory limit of this process, and its use of huge pages.

/// The memory that is assumed if the machine does not report it.
const ASSUMED_BYTES: u64 = 4 << 30;

/// Disables transparent huge pages. The buffers of indexing and of request bodies are short-lived, and with huge pages each costs the
/// zeroing of far more memory than it uses. It has no effect on a kernel without that option.
pub fn use_ordinary_pages() {
    if let Err(error) = nix::sys::prctl::set_thp_disable(true) {
        tracing::debug!(%error, "huge pages could not be turned off");
    }
}

/// The memory that this process may use: the machine's total memory, or the cgroup limit if that is lower.
pub fn total() -> u64 {
    let text = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let machine = total_of(&text("/proc/meminfo")).unwrap_or(ASSUMED_BYTES);
    let group = ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"];
    group.into_iter().filter_map(|path| text(path).trim().parse().ok()).fold(machine, u64::min)
}

/// Parses the total memory from the text of `/proc/meminfo`.
fn total_of(meminfo: &str) -> Option<u64> {
    let line = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()?.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernel_says_how_much_memory_there_is() {
        assert_eq!(total_of("MemTotal:       16384 kB\nMemFree:        1 kB\n"), Some(16 << 20));
        assert_eq!(total_of("MemFree: 1 kB"), None);
        assert!(total() > 1 << 20);
    }
}
