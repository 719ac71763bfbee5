//! The files in the configuration folder that no analysis setting may name.
//!
//! Whoever may call `_analyze` can test guesses against a word list, and the archive and standbys
//! get copies of one. But the folder often holds passwords, keys and the data directory too.

use std::path::{Path, PathBuf};
use tandem_common::Settings;
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{DATA_PATH, REPOSITORY_PATHS};

/// The extensions of passwords and keys. No setting names the files that only the command line
/// reads.
const EXTENSIONS: [&str; 9] = [
    "password", "token", "secret", "key", "pem", "p12", "pfx", "jks", "keystore",
];
/// The files and folders of the configuration folder that configure the node or its container.
const CONFIGURATION: [&str; 4] = [
    "opensearch.yml",
    "opensearch-security",
    "config/opensearch-security",
    ".env",
];
/// The folders of the data directory with secrets or documents. Word lists may lie beside them.
const DATA_FOLDERS: [&str; 7] = [
    "raft", "security", "tls", "indices", "dropped", "dangling", "tasks",
];
/// The ends of the keys of the node settings that name a file with a secret.
const SECRET_SETTINGS: [&str; 5] = [
    "password_file",
    "token_file",
    "credentials_file",
    "ssl.key",
    "pemkey_filepath",
];

/// The private files and folders of a node.
#[derive(Debug, Default)]
pub struct PrivateFiles {
    /// Absolute, and without links as far as they exist.
    paths: Vec<PathBuf>,
}

impl PrivateFiles {
    /// Collects those of a node with these settings, which it has read from `config_file` in
    /// `folder`. Blocking.
    pub fn new(settings: &Settings, folder: &Path, config_file: Option<&Path>) -> Self {
        let data = resolved(Path::new(&DATA_PATH.get(settings)));
        let mut paths: Vec<PathBuf> = DATA_FOLDERS.iter().map(|name| data.join(name)).collect();
        paths.extend(
            CONFIGURATION
                .iter()
                .map(|name| resolved(&folder.join(name))),
        );
        paths.extend(config_file.map(resolved));
        for (key, _) in settings.iter() {
            if let Some(file) = settings.text(key).filter(|file| !file.is_empty())
                && SECRET_SETTINGS.iter().any(|end| key.ends_with(end))
            {
                // Some are relative to the configuration folder, and others to the working
                // directory.
                paths.extend([resolved(&folder.join(file)), resolved(Path::new(file))]);
            }
        }

        // A repository may be on a mount that hangs, so its links are not resolved.
        let repositories = REPOSITORY_PATHS
            .get(settings)
            .into_iter()
            .filter_map(|path| std::path::absolute(path).ok());
        let folder = resolved(folder);
        paths.extend(repositories.filter(|repository| !folder.starts_with(repository)));
        Self { paths }
    }

    /// Whether an absolute path is private.
    pub(crate) fn contains(&self, file: &Path) -> bool {
        let has_private_extension = file.extension().is_some_and(|extension| {
            EXTENSIONS
                .iter()
                .any(|other| extension.eq_ignore_ascii_case(other))
        });
        has_private_extension || self.paths.iter().any(|path| file.starts_with(path))
    }
}

/// Whether a file holds a private key in PEM, whatever its name.
pub(crate) fn has_private_key(bytes: &[u8]) -> bool {
    const MARKER: &[u8] = b"PRIVATE KEY-----";
    bytes
        .split(|byte| *byte == b'\n')
        .any(|line| line.trim_ascii_end().ends_with(MARKER))
}

/// The data directory of a new node does not exist yet, so the links of its parents are resolved.
fn resolved(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let existing = path.ancestors().find_map(|above| {
        Some(
            fs::canonicalize(above)
                .ok()?
                .join(path.strip_prefix(above).ok()?),
        )
    });
    existing.unwrap_or(path)
}
