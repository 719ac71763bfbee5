//! Reads the files that analysis settings such as `synonyms_path` refer to. They must be inside the configuration folder of the process.

use std::path::{Component, Path, PathBuf};
use std::sync::OnceLock;
use tandem_common::env::fs;
use tandem_common::{Error, Result};

/// An absolute path. No file is read until it is set.
static CONFIG_FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// Sets the configuration folder of this process. Call it once, before any index is opened.
///
/// # Errors
/// The path is relative and the process has no working directory.
pub fn set_config_folder(folder: &Path) -> Result<()> {
    let folder = normalized(&std::path::absolute(folder)?);
    CONFIG_FOLDER.get_or_init(|| folder);
    Ok(())
}

/// Whether the path in an analysis setting resolves to a file on this node.
pub fn has_word_file(path: &str) -> bool {
    CONFIG_FOLDER.get().and_then(|folder| resolve_within(folder, path)).is_some_and(|file| fs::exists(&file))
}

/// Returns the trimmed, non-empty lines of the file that the setting `key` names.
///
/// # Errors
/// A file that is outside of the configuration folder, cannot be read, or is not UTF-8.
pub(super) fn read_lines(key: &str, path: &str) -> Result<Vec<String>> {
    let unreadable = |why: String| Error::IllegalArgument {
        reason: format!("IOException while reading {key}: file not readable"),
        cause: Some(Box::new(Error::illegal_argument(why))),
    };
    let file = CONFIG_FOLDER.get().and_then(|folder| resolve_within(folder, path));
    let file = file.ok_or_else(|| unreadable(format!("[{path}] is not below the configuration folder")))?;
    let bytes = fs::read(&file).map_err(|error| unreadable(error.to_string()))?;
    // UTF-16 without a byte order mark may be valid UTF-8, with a zero beside each letter.
    let text = std::str::from_utf8(&bytes).ok().filter(|text| !text.contains('\0')).ok_or_else(|| {
        Error::illegal_argument(format!("Unsupported character encoding detected while reading {key}: files must be UTF-8 encoded"))
    })?;
    let lines = text.trim_start_matches('\u{feff}').split(['\n', '\r']).map(str::trim_ascii);
    Ok(lines.filter(|line| !line.is_empty()).map(str::to_owned).collect())
}

/// Resolves `path`, unless it leaves `folder`. Symbolic links are trusted and may point anywhere, as those of a mounted ConfigMap do.
fn resolve_within(folder: &Path, path: &str) -> Option<PathBuf> {
    Some(normalized(&folder.join(path))).filter(|file| file.starts_with(folder))
}

/// Removes `..` from an absolute path.
fn normalized(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => drop(normal.pop()),
            other => normal.push(other),
        }
    }
    normal
}
