//! The memory limit of this process, and its use of huge pages.

use crate::log;
use std::path::Path;

/// The memory that is assumed if the machine does not report it.
const ASSUMED_BYTES: u64 = 4 << 30;

/// Disables transparent huge pages. The buffers of indexing and of request bodies are short-lived, and with huge pages each costs the
/// zeroing of far more memory than it uses. It has no effect on a kernel without that option.
pub fn use_ordinary_pages() {
    if let Err(error) = nix::sys::prctl::set_thp_disable(true) {
        log::debug!(%error, "huge pages could not be turned off");
    }
}

/// The memory that this process may use: the machine's total memory, or the cgroup limit if that is lower.
pub fn total() -> u64 {
    let text = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let machine = bytes_in(&text("/proc/meminfo"), "MemTotal:").unwrap_or(ASSUMED_BYTES);
    cgroup_limit(&text("/proc/self/cgroup"), Path::new("/sys/fs/cgroup")).map_or(machine, |limit| limit.min(machine))
}

/// Returns the lowest limit of the process's cgroup and of those above it. `membership` is the text of `/proc/self/cgroup`. A container
/// may see its own cgroup at the root of the mount, under whatever path it is listed.
fn cgroup_limit(membership: &str, mount: &Path) -> Option<u64> {
    let group_of = |controller: &str| {
        let mut lines = membership.lines().filter_map(|line| line.split_once(':')?.1.split_once(':'));
        lines.find(|(controllers, _)| controllers.split(',').any(|one| one == controller)).map_or("", |(_, path)| path.trim_matches('/'))
    };
    let versions = [(mount.to_owned(), group_of(""), "memory.max"), (mount.join("memory"), group_of("memory"), "memory.limit_in_bytes")];
    let files = versions.iter().flat_map(|(root, group, file)| Path::new(*group).ancestors().map(move |group| root.join(group).join(file)));
    files.filter_map(|file| std::fs::read_to_string(file).ok()?.trim().parse().ok()).min()
}

/// Parses a line of a file such as `/proc/meminfo`.
pub(super) fn bytes_in(text: &str, key: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(key))?;
    line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()?.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_on_the_way_to_the_root_counts() {
        let mount = tempfile::tempdir().unwrap();
        for (file, limit) in
            [("a/memory.max", "700"), ("a/b/memory.max", "max"), ("a/c/memory.max", "5"), ("memory/memory.limit_in_bytes", "900")]
        {
            let path = mount.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, limit).unwrap();
        }
        for (membership, limit) in [("0::/a/b\n", 700), ("0::/a/c\n", 5), ("4:cpu,memory:/docker/1\n0::/\n", 900), ("", 900)] {
            assert_eq!(cgroup_limit(membership, mount.path()), Some(limit), "{membership}");
        }
    }

    #[test]
    fn the_kernel_says_how_much_memory_there_is() {
        assert_eq!(bytes_in("MemTotal:       16384 kB\nMemFree:        1 kB\n", "MemTotal:"), Some(16 << 20));
        assert_eq!(bytes_in("MemFree: 1 kB", "MemTotal:"), None);
        assert!(total() > 1 << 20);
    }
}
