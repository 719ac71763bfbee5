//! Faulty disks for a node's data: a small one that a test can fill, or one with a
//! [`DiskCondition`].

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use tandem_common::env::disk::DiskCondition;

/// The variable that names the data folder of a node.
pub(crate) const DATA_VARIABLE: &str = "TEST_DISK_FOLDER";
/// The variable that names the file with the condition of that folder.
pub(crate) const CONDITION_VARIABLE: &str = "TEST_DISK_CONDITION_FILE";

/// The name of the file that fills the disk.
const BALLAST: &str = "ballast";

/// Lets the test that started this process set the condition of its disk.
pub fn control_from_environment() {
    if let (Some(data), Some(file)) = (
        std::env::var_os(DATA_VARIABLE),
        std::env::var_os(CONDITION_VARIABLE),
    ) {
        DiskCondition::control_with_file(data.into(), file.into());
    }
}

/// A tmpfs that is unmounted on drop.
#[derive(Debug)]
pub struct SmallDisk {
    folder: PathBuf,
}

impl SmallDisk {
    /// Mounts a disk of this size in megabytes at a new folder.
    ///
    /// # Errors
    /// The process lacks the privilege.
    pub fn create(folder: PathBuf, megabytes: u32) -> io::Result<Self> {
        std::fs::create_dir_all(&folder)?;
        let size = format!("size={megabytes}m");
        let output = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &size, "tmpfs"])
            .arg(&folder)
            .output()?;
        if !output.status.success() {
            return Err(io::Error::other(format!(
                "mount: {}",
                String::from_utf8_lossy(&output.stderr).trim()
            )));
        }
        Ok(Self { folder })
    }

    /// Returns the mount point.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Fills the free space. Files that are deleted later free some again.
    pub fn fill(&self) {
        let ballast = std::fs::OpenOptions::new()
            .append(true)
            .create(true)
            .open(self.folder.join(BALLAST));
        // Creating the file fails on a disk that is already full.
        if let Ok(mut ballast) = ballast {
            while ballast.write_all(&[1; 4096]).is_ok() {}
        }
    }

    /// Frees the filled space.
    ///
    /// # Panics
    /// When the filler file cannot be truncated.
    pub fn free(&self) {
        // Truncate instead of deleting: a child process that is being spawned may briefly hold the
        // file open.
        match std::fs::OpenOptions::new()
            .write(true)
            .truncate(true)
            .open(self.folder.join(BALLAST))
        {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            emptied => drop(emptied.expect("the ballast can be emptied")),
        }
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Unmount lazily: a killed process may still hold a file open.
        let _ = Command::new("umount")
            .arg("--lazy")
            .arg(&self.folder)
            .status();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    // Needs root, for a small disk.
    #[test]
    fn ci_a_filled_disk_rejects_writes_until_it_is_freed() {
        let parent = tempfile::tempdir().unwrap();
        let disk = SmallDisk::create(parent.path().join("disk"), 1).unwrap();
        let file = disk.folder().join("file");
        std::fs::write(&file, "before").unwrap();
        disk.fill();
        assert_eq!(
            std::fs::write(disk.folder().join("more"), "x")
                .unwrap_err()
                .kind(),
            io::ErrorKind::StorageFull
        );
        assert_eq!(std::fs::read(&file).unwrap(), b"before");
        disk.free();
        std::fs::write(disk.folder().join("more"), "x").unwrap();
        drop(disk);
        assert!(!file.exists());
    }
}
