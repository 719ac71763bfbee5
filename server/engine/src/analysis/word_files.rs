//! Lists that analysis settings name by a path, such as `synonyms_path`: files below the configuration folder of the process.

use std::path::{Component, Path, PathBuf};
use std::sync::OnceLock;
use tandem_common::env::fs;
use tandem_common::{Error, Result};

/// Absolute. Without one no file is read.
static CONFIG_FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// Sets the configuration folder of this process. Call it once, before any index is opened.
///
/// # Errors
/// A relative folder in a process without a working directory.
pub fn set_config_folder(folder: &Path) -> Result<()> {
    let folder = normalized(&std::path::absolute(folder)?);
    CONFIG_FOLDER.get_or_init(|| folder);
    Ok(())
}

/// Whether a path of an analysis setting leads to a file of this node.
pub fn has_word_file(path: &str) -> bool {
    CONFIG_FOLDER.get().and_then(|folder| below(folder, path)).is_some_and(|file| fs::exists(&file))
}

/// The lines of the file that the setting `key` names: trimmed, without empty ones.
///
/// # Errors
/// A file that is outside of the configuration folder, cannot be read, or is not UTF-8.
pub(super) fn read_lines(key: &str, path: &str) -> Result<Vec<String>> {
    let unreadable = |why: String| Error::IllegalArgument {
        reason: format!("IOException while reading {key}: file not readable"),
        cause: Some(Box::new(Error::illegal_argument(why))),
    };
    let file = CONFIG_FOLDER.get().and_then(|folder| below(folder, path));
    let file = file.ok_or_else(|| unreadable(format!("[{path}] is not below the configuration folder")))?;
    let bytes = fs::read(&file).map_err(|error| unreadable(error.to_string()))?;
    // UTF-16 without a byte order mark may be valid UTF-8, with a zero beside each letter.
    let text = std::str::from_utf8(&bytes).ok().filter(|text| !text.contains('\0')).ok_or_else(|| {
        Error::illegal_argument(format!("Unsupported character encoding detected while reading {key}: files must be UTF-8 encoded"))
    })?;
    let lines = text.trim_start_matches('\u{feff}').split(['\n', '\r']).map(str::trim_ascii);
    Ok(lines.filter(|line| !line.is_empty()).map(str::to_owned).collect())
}

/// Links inside the folder are the operator's and may lead anywhere, as those of a mounted ConfigMap do.
fn below(folder: &Path, path: &str) -> Option<PathBuf> {
    Some(normalized(&folder.join(path))).filter(|file| file.starts_with(folder))
}

/// An absolute path without `..`.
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
