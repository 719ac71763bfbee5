//! The file systems that this process sees.

use super::fs;
use procfs_core::process::MountInfo;
use std::path::Path;

/// Returns the mounts in the kernel's order; none if it does not list them. Blocking.
pub fn list() -> Vec<MountInfo> {
    let table = fs::read(Path::new("/proc/self/mountinfo")).unwrap_or_default();
    parse(&String::from_utf8_lossy(&table))
}

/// Parses the text of `/proc/self/mountinfo`. It goes line by line, so that one odd mount does not
/// hide the others.
pub fn parse(table: &str) -> Vec<MountInfo> {
    let mut mounts: Vec<MountInfo> = table
        .lines()
        .filter_map(|line| MountInfo::from_line(line).ok())
        .collect();
    for mount in &mut mounts {
        // The kernel escapes spaces, and the parser leaves them so.
        mount.mount_point = mount
            .mount_point
            .to_string_lossy()
            .replace("\\040", " ")
            .into();
    }
    mounts
}
