//! The file system and the block device under the data directory, as the kernel describes them.

use procfs_core::DiskStat;
use procfs_core::process::MountInfo;
use serde::{Deserialize, Serialize};
use std::path::Path;
use tandem_common::env::{fs, mounts};

/// A mounted file system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volume {
    /// `/data (/dev/sdb1)`.
    pub mount: String,
    /// `ext4`.
    pub kind: String,
    /// `None` if the file system has no block device.
    pub device: Option<DeviceStats>,
}

/// The I/O statistics of a block device since boot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceStats {
    /// `sdb1`.
    pub name: String,
    /// Reads.
    pub read: Transfers,
    /// Writes.
    pub write: Transfers,
    /// How long it was busy.
    pub busy_millis: u64,
    /// The busy time, weighted by the number of requests in flight.
    pub queue_millis: u64,
}

/// The totals of either reads or writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfers {
    /// The number of requests.
    pub operations: u64,
    /// Their size.
    pub kilobytes: u64,
    /// Their time.
    pub millis: u64,
}

/// Reads a kernel file, such as one in `/proc`. Returns an empty string if it does not exist.
pub(super) fn kernel_text(path: &str) -> String {
    String::from_utf8_lossy(&fs::read(Path::new(path)).unwrap_or_default())
        .trim_end()
        .to_owned()
}

/// Returns the volume that holds `path`. Blocking.
pub(super) fn of(path: &Path) -> Option<Volume> {
    find(
        &path.canonicalize().ok()?,
        &mounts::list(),
        &kernel_text("/proc/diskstats"),
    )
}

fn find(path: &Path, mounts: &[MountInfo], diskstats: &str) -> Option<Volume> {
    let holding = mounts
        .iter()
        .filter(|mount| path.starts_with(&mount.mount_point));
    let mount = holding.max_by_key(|mount| mount.mount_point.as_os_str().len())?;
    let source = mount.mount_source.as_deref().unwrap_or("none");

    let mut disks = diskstats
        .lines()
        .filter_map(|line| DiskStat::from_line(line).ok());
    let disk = disks.find(|disk| mount.majmin == format!("{}:{}", disk.major, disk.minor));
    Some(Volume {
        mount: format!("{} ({source})", mount.mount_point.display()),
        kind: mount.fs_type.clone(),
        device: disk.map(device_stats),
    })
}

fn device_stats(disk: DiskStat) -> DeviceStats {
    // The kernel counts sectors of 512 bytes, regardless of the device's sector size.
    DeviceStats {
        name: disk.name,
        read: Transfers {
            operations: disk.reads,
            kilobytes: disk.sectors_read / 2,
            millis: disk.time_reading,
        },
        write: Transfers {
            operations: disk.writes,
            kilobytes: disk.sectors_written / 2,
            millis: disk.time_writing,
        },
        busy_millis: disk.time_in_progress,
        queue_millis: disk.weighted_time_in_progress,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_deepest_mount_holds_a_path() {
        let mounts = "1 0 0:30 / / rw - overlay overlay rw\n2 1 8:17 / /my\\040data rw shared:1 - ext4 /dev/sdb1 rw";
        let mounts = &mounts::parse(mounts);
        let disks = "8 1 sda1 0 0 0 0 0 0 0 0 0 0 0\n8 17 sdb1 1 2 30 4 5 6 70 8 9 10 11";
        let volume = find(Path::new("/my data/n"), mounts, disks).unwrap();
        assert_eq!(
            (&*volume.mount, &*volume.kind),
            ("/my data (/dev/sdb1)", "ext4")
        );
        let device = volume.device.unwrap();
        assert_eq!(
            (device.write, device.busy_millis),
            (
                Transfers {
                    operations: 5,
                    kilobytes: 35,
                    millis: 8
                },
                10
            )
        );
        assert_eq!(
            find(Path::new("/my database"), mounts, disks)
                .unwrap()
                .device,
            None
        );
    }
}
