//! Keeps the repository of a running archive where it is.
//!
//! In another place the writer would begin a timeline and report that it runs, while no restore
//! finds the earlier times.

use crate::ClusterState;
use crate::archive::KeyText;
use crate::snapshots::RepositoryMetadata;
use tandem_common::{Error, Result};

/// The settings that say where a repository is. `client` is not among them, because it is the way
/// to other credentials.
const PLACE_KEYS: [&str; 5] = ["location", "bucket", "container", "base_path", "endpoint"];

/// Checks new settings of the repository `name`. The commands that store them do so, and a request
/// may do so before it touches the place.
///
/// # Errors
/// This cluster archives there, and they name another place or make it read-only.
pub fn check_change(state: &ClusterState, name: &str, new: &RepositoryMetadata) -> Result<()> {
    let is_written = state
        .written_archive()
        .is_some_and(|config| config.repository == name);
    if !is_written {
        return Ok(());
    }
    let present = state.snapshots.repositories.get(name);
    let Some(key) = present.and_then(|present| fixed_difference(present, new)) else {
        return Ok(());
    };
    Err(Error::illegal_argument(format!(
        "repository [{name}] holds the archive, so its [{key}] cannot change; stop the archive first"
    )))
}

/// Returns the key of this cluster's archive, if that is encrypted and in the repository `name`,
/// under this name or another.
pub fn encryption_key<'a>(state: &'a ClusterState, name: &str) -> Option<&'a KeyText> {
    let config = state
        .archive
        .config
        .as_ref()
        .filter(|config| config.encrypt)?;
    let archive = state.snapshots.repositories.get(&config.repository)?;
    let other = state.snapshots.repositories.get(name)?;
    let is_same_place = archive.kind == other.kind
        && PLACE_KEYS
            .iter()
            .all(|key| path_of(archive, key) == path_of(other, key));
    is_same_place.then_some(&config.key)
}

/// Returns a setting that differs, and must not.
fn fixed_difference(
    present: &RepositoryMetadata,
    new: &RepositoryMetadata,
) -> Option<&'static str> {
    if present.kind != new.kind {
        return Some("type");
    }
    if new.settings.text("readonly") == Some("true")
        && present.settings.text("readonly") != Some("true")
    {
        return Some("readonly");
    }
    PLACE_KEYS
        .into_iter()
        .find(|key| path_of(present, key) != path_of(new, key))
}

/// Returns a setting without its spelling: whether it is an absolute folder, and its parts.
fn path_of<'a>(metadata: &'a RepositoryMetadata, key: &str) -> (bool, Vec<&'a str>) {
    let text = metadata.settings.text(key).unwrap_or_default();
    (
        key == "location" && text.starts_with('/'),
        text.split('/')
            .filter(|part| !["", "."].contains(part))
            .collect(),
    )
}
