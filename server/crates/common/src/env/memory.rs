//! The memory limit of this process, and its use of huge pages.

use crate::log;
use procfs_core::{FromRead as _, ProcessCGroup, ProcessCGroups};
use std::path::Path;

/// The memory that is assumed if the machine does not report it.
const ASSUMED_BYTES: u64 = 4 << 30;

/// Disables transparent huge pages. The buffers of indexing and of request bodies are short-lived,
/// and with huge pages each costs the zeroing of far more memory than it uses. It has no effect on
/// a kernel without that option.
pub fn use_ordinary_pages() {
    if let Err(error) = nix::sys::prctl::set_thp_disable(true) {
        log::debug!(%error, "huge pages could not be turned off");
    }
}

/// The memory that this process may use: the machine's total memory, or the cgroup limit if that is
/// lower.
pub fn total() -> u64 {
    // The `/proc/meminfo` of a sandbox lacks lines without which it does not parse.
    let machine = nix::sys::sysinfo::sysinfo().map_or(ASSUMED_BYTES, |machine| machine.ram_total());
    let groups = ProcessCGroups::from_file("/proc/self/cgroup")
        .map(|groups| groups.0)
        .unwrap_or_default();
    cgroup_limit(&groups, Path::new("/sys/fs/cgroup")).map_or(machine, |limit| limit.min(machine))
}

/// Returns the lowest limit of the process's cgroups and of those above them. A container may see
/// its own cgroup at the root of the mount, under whatever path it is listed.
fn cgroup_limit(groups: &[ProcessCGroup], mount: &Path) -> Option<u64> {
    let version_2 = groups.iter().find(|group| group.controllers.is_empty());
    let version_1 = groups.iter().find(|group| {
        group
            .controllers
            .iter()
            .any(|controller| controller == "memory")
    });
    let limits = [
        lowest_limit(mount, version_2, "memory.max"),
        lowest_limit(&mount.join("memory"), version_1, "memory.limit_in_bytes"),
    ];
    limits.into_iter().flatten().min()
}

/// Returns the lowest number in the files of this name, from the folder of `group` up to `root`.
fn lowest_limit(root: &Path, group: Option<&ProcessCGroup>, file_name: &str) -> Option<u64> {
    let path = group.map_or("", |group| group.pathname.trim_matches('/'));
    let files = Path::new(path)
        .ancestors()
        .map(|folder| root.join(folder).join(file_name));
    files
        .filter_map(|file| std::fs::read_to_string(file).ok()?.trim().parse().ok())
        .min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_on_the_way_to_the_root_counts() {
        let mount = tempfile::tempdir().unwrap();
        for (file, limit) in [
            ("a/memory.max", "700"),
            ("a/b/memory.max", "max"),
            ("a/c/memory.max", "5"),
            ("memory/memory.limit_in_bytes", "900"),
        ] {
            let path = mount.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, limit).unwrap();
        }
        for (membership, limit) in [
            ("0::/a/b\n", 700),
            ("0::/a/c\n", 5),
            ("4:cpu,memory:/docker/1\n0::/\n", 900),
            ("", 900),
        ] {
            let groups = ProcessCGroups::from_read(membership.as_bytes()).unwrap();
            assert_eq!(
                cgroup_limit(&groups.0, mount.path()),
                Some(limit),
                "{membership}"
            );
        }
    }

    #[test]
    fn the_kernel_says_how_much_memory_there_is() {
        assert!(total() > 1 << 20);
    }
}
