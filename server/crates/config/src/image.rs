//! The folders of the container image: its own `/data`, and those that a service written for
//! OpenSearch's image mounts.

use super::data_folder;
use std::path::{Path, PathBuf};
use tandem_common::env::{fs, mounts};

/// The variable that the image sets to the root of its files.
pub(crate) const VARIABLE: &str = "TANDEM_IMAGE";
const OPENSEARCH_HOME: &str = "usr/share/opensearch";

/// The image that this process runs in.
pub(crate) struct Image {
    root: PathBuf,
    /// The mount points below the root.
    mounts: Vec<PathBuf>,
}

impl Image {
    pub(crate) fn at(root: &str) -> Self {
        let root = PathBuf::from(root);
        let points = mounts::list().into_iter().map(|mount| mount.mount_point);
        let mounts = points
            .filter(|point| *point != root && point.starts_with(&root))
            .collect();
        Self { root, mounts }
    }

    /// The image's own data folder.
    pub(crate) fn own_data(&self) -> PathBuf {
        self.root.join("data")
    }

    /// OpenSearch's configuration folder, if anything is mounted into it.
    pub(crate) fn configuration(&self) -> Option<PathBuf> {
        Some(self.root.join(OPENSEARCH_HOME).join("config")).filter(|folder| fs::exists(folder))
    }

    /// OpenSearch's data folder, if it is mounted.
    pub(crate) fn mounted_data(&self) -> Option<PathBuf> {
        Some(self.root.join(OPENSEARCH_HOME).join("data")).filter(|folder| self.is_provided(folder))
    }

    /// Chooses the data folder. `of_file` is the `path.data` of the configuration file, which
    /// counts only if a volume is there.
    pub(crate) fn data(&self, of_file: Option<&str>) -> PathBuf {
        if data_folder::is_used(&self.own_data()) {
            return self.own_data();
        }
        let named = of_file
            .map(|path| self.root.join(OPENSEARCH_HOME).join(path))
            .filter(|folder| self.is_provided(folder));
        named
            .or_else(|| self.mounted_data())
            .unwrap_or_else(|| self.own_data())
    }

    /// Whether a folder is on a volume, or was filled by an image that is built on this one.
    fn is_provided(&self, folder: &Path) -> bool {
        self.mounts.iter().any(|point| folder.starts_with(point))
            || fs::list(folder).is_ok_and(|names| !names.is_empty())
    }
}
