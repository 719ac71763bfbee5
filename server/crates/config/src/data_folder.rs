//! What a data folder holds, as far as the configuration depends on it.

use std::path::Path;
use tandem_common::env::fs;
use tandem_common::error::{Error, Result};

/// A file that only the folders have that were created at feature level 7 or later.
const CREATED: &str = "CREATED";
const METADATA: [&str; 2] = ["raft/log", "raft/snapshot.json"];

/// Whether a node has run on the folder.
pub(crate) fn is_used(data: &Path) -> bool {
    fs::exists(&data.join(METADATA[0]))
}

/// Whether the folder was created before feature level 7. Its node then keeps the name, the data
/// and the security that it had.
pub(crate) fn is_of_earlier_release(data: &Path) -> bool {
    is_used(data) && !fs::exists(&data.join(CREATED))
}

/// Whether the cluster state in the folder has `name` as a whole string.
pub(crate) fn mentions(data: &Path, name: &str) -> bool {
    let quoted = serde_json::Value::from(name).to_string();
    METADATA
        .iter()
        .filter_map(|file| fs::read(&data.join(file)).ok())
        .any(|bytes| memchr::memmem::find(&bytes, quoted.as_bytes()).is_some())
}

/// Records the feature level that creates the folder, unless a node has run on it.
///
/// # Errors
/// The folder cannot be written.
pub fn mark_if_new(data: &Path, feature_level: u32) -> Result<()> {
    if !is_used(data) {
        fs::write_durably(&data.join(CREATED), feature_level.to_string().as_bytes())?;
    }
    Ok(())
}

/// Refuses a folder with the data of OpenSearch or Elasticsearch, unless a node of Tandem already
/// lives beside them.
///
/// # Errors
/// It is such a folder.
pub fn refuse_foreign(data: &Path) -> Result<()> {
    if is_used(data)
        || !["nodes", "_state"]
            .iter()
            .any(|name| fs::exists(&data.join(name)))
    {
        return Ok(());
    }
    Err(Error::Settings {
        reason: format!(
            "[{}] holds the data of OpenSearch, which Tandem neither reads nor changes. Mount an empty volume there or set [path.data] to \
             another folder, then copy the indices with _reindex: see docs/reference/migration/migrate-command.md",
            data.display()
        ),
    })
}
