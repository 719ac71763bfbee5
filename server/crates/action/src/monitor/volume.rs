//! The file system and the block device under the data directory, as the kernel describes them.

use serde::{Deserialize, Serialize};
use std::path::Path;
use tandem_common::env::fs;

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
    String::from_utf8_lossy(&fs::read(Path::new(path)).unwrap_or_default()).trim_end().to_owned()
}

/// Returns the volume that holds `path`. Blocking.
pub(super) fn of(path: &Path) -> Option<Volume> {
    find(&path.canonicalize().ok()?, &kernel_text("/proc/self/mountinfo"), &kernel_text("/proc/diskstats"))
}

fn find(path: &Path, mountinfo: &str, diskstats: &str) -> Option<Volume> {
    let mounts = mountinfo.lines().filter_map(|line| {
        let (place, file_system) = line.split_once(" - ")?;
        let mut place = place.split(' ');
        Some((place.nth(2)?, place.nth(1)?.replace("\\040", " "), file_system))
    });
    let (number, point, file_system) = mounts.filter(|(_, point, _)| path.starts_with(point)).max_by_key(|(_, point, _)| point.len())?;
    let mut words = file_system.split(' ');
    let (kind, source) = (words.next()?.to_owned(), words.next()?);
    Some(Volume { mount: format!("{point} ({source})"), kind, device: diskstats.lines().find_map(|line| device(line, number)) })
}

/// Parses a line of `/proc/diskstats`, if it describes the device `major:minor`.
fn device(line: &str, wanted: &str) -> Option<DeviceStats> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let [major, minor, name, counters @ ..] = words.as_slice() else { return None };
    if wanted.split_once(':')? != (major, minor) {
        return None;
    }
    let counter = |at: usize| counters.get(at)?.parse::<u64>().ok();
    // The kernel counts sectors of 512 bytes, regardless of the device's sector size.
    let transfers = |at| Some(Transfers { operations: counter(at)?, kilobytes: counter(at + 2)? / 2, millis: counter(at + 3)? });
    Some(DeviceStats {
        name: (*name).to_owned(),
        read: transfers(0)?,
        write: transfers(4)?,
        busy_millis: counter(9)?,
        queue_millis: counter(10)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_deepest_mount_holds_a_path() {
        let mounts = "1 0 0:30 / / rw - overlay overlay rw\n2 1 8:17 / /my\\040data rw shared:1 - ext4 /dev/sdb1 rw";
        let disks = "8 1 sda1 0 0 0 0 0 0 0 0 0 0 0\n8 17 sdb1 1 2 30 4 5 6 70 8 9 10 11";
        let volume = find(Path::new("/my data/n"), mounts, disks).unwrap();
        assert_eq!((&*volume.mount, &*volume.kind), ("/my data (/dev/sdb1)", "ext4"));
        let device = volume.device.unwrap();
        assert_eq!((device.write, device.busy_millis), (Transfers { operations: 5, kilobytes: 35, millis: 8 }, 10));
        assert_eq!(find(Path::new("/my database"), mounts, disks).unwrap().device, None);
    }
}
