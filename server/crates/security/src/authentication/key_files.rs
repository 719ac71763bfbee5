//! Keeps what each provider has published in the data directory, so that a node that restarts while
//! the provider is down accepts its tokens.
//!
//! The files are only a cache: one that is missing or damaged is fetched again. Earlier releases
//! ignore them.

use super::provider::{Provider, Published};
use super::token_hash;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_common::env::{clock, fs};
use tandem_common::{Error, Result, blocking};

/// The folder of the files, below the data directory.
pub(super) const FOLDER: &str = "security/provider-keys";

/// Two domains may have the same provider, and would write through the same temporary file.
static WRITING: Mutex<()> = Mutex::new(());

/// Returns the file of a provider. Another URL or CA gets another file, so that keys never outlive
/// the trust under which they were fetched.
pub(super) fn path(folder: &Path, provider: &Provider) -> Option<PathBuf> {
    let identity = serde_json::to_string(provider).ok()?;
    Some(folder.join(format!("{}.json", token_hash(&identity))))
}

pub(super) async fn read(path: PathBuf) -> Result<Option<Published>> {
    blocking::run(move || {
        let Some(bytes) = fs::read_if_exists(&path)? else {
            return Ok(None);
        };
        serde_json::from_slice(&bytes).map_err(|error| {
            Error::illegal_argument(format!("[{}] is damaged: {error}", path.display()))
        })
    })
    .await
}

/// Replaces a provider's file. Removes the files that were last written more than `kept_for` ago,
/// such as those of former providers.
pub(super) async fn write(path: PathBuf, published: Published, kept_for: Duration) -> Result<()> {
    blocking::run(move || {
        let bytes =
            serde_json::to_vec(&published).map_err(|error| Error::internal(error.to_string()))?;
        let Some(folder) = path.parent() else {
            return Ok(());
        };
        let _writing = WRITING.lock();
        fs::create_folders(folder)?;
        fs::write_durably(&path, &bytes)?;

        for other in fs::list(folder)?
            .iter()
            .map(|name| folder.join(name))
            .filter(|other| *other != path)
        {
            if clock::wall_since(fs::modified_millis(&other)?) > kept_for {
                fs::remove_file_if_exists(&other)?;
            }
        }
        Ok(())
    })
    .await
}
