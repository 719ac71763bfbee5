//! Reads the files that analysis settings such as `synonyms_path` refer to. They must be inside the
//! configuration folder of the process.
//!
//! A standby has copies of its leader's files, and a restore brings those of the archive. They are
//! looked up by the text of the setting, and never touch the file system. The folder may be on a
//! mount that hangs, so every access goes through [`bounded_fs`].

use super::private_files::{PrivateFiles, has_private_key};
use std::collections::BTreeMap;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, OnceLock};
use tandem_common::env::fs;
use tandem_common::outside::bounded_fs;
use tandem_common::{Error, Result};

/// Begins the copy of a file that is not UTF-8. Each character after it stands for one byte.
const BINARY_MARKER: char = '\0';
/// The endings of the files that make a Hunspell dictionary.
const DICTIONARY_ENDINGS: [&str; 4] = [".aff", ".dic", "settings.yml", "settings.json"];

/// An absolute path. No file is read until it is set.
static CONFIG_FOLDER: OnceLock<PathBuf> = OnceLock::new();

static PRIVATE_FILES: OnceLock<PrivateFiles> = OnceLock::new();

/// Looks up the copy of a file by the path in a setting.
type Copies = Box<dyn Fn(&str) -> Option<FileCopy> + Send + Sync>;

static COPIES: OnceLock<Copies> = OnceLock::new();

/// The copy of a file of another cluster. It is read instead of this node's file.
pub struct FileCopy {
    /// The contents.
    pub text: Arc<str>,
    /// This node's file is read if it was written after this time, in epoch milliseconds.
    pub outdated_after_millis: i64,
}

/// Why a file cannot be used. A hang may pass, so it must not be reported as a fault of the
/// settings.
#[derive(Debug)]
pub(crate) enum Unusable {
    Hangs(String),
    Invalid(String),
}

impl Unusable {
    /// Returns the error for a client. `invalid` makes that of a file that does not hang.
    pub(crate) fn into_error(self, invalid: impl FnOnce(String) -> Error) -> Error {
        match self {
            Unusable::Hangs(reason) => Error::FileHangs { reason },
            Unusable::Invalid(why) => invalid(why),
        }
    }
}

impl From<String> for Unusable {
    fn from(why: String) -> Self {
        Unusable::Invalid(why)
    }
}

impl From<io::Error> for Unusable {
    fn from(error: io::Error) -> Self {
        if bounded_fs::is_hang(&error) {
            Unusable::Hangs(error.to_string())
        } else {
            Unusable::Invalid(error.to_string())
        }
    }
}

/// Sets where this process finds the copies of files. Call it once, before any index is opened.
pub fn set_file_copies(copies: Copies) {
    COPIES.get_or_init(|| copies);
}

/// Sets the configuration folder of this process. Call it once, before any index is opened.
///
/// # Errors
/// The path is relative and the process has no working directory.
pub fn set_config_folder(folder: &Path) -> Result<()> {
    let folder = normalized(&std::path::absolute(folder)?);
    CONFIG_FOLDER.get_or_init(|| folder);
    Ok(())
}

/// Sets which files in the configuration folder are never read. Call it once, before any index is
/// opened.
pub fn set_private_files(files: PrivateFiles) {
    PRIVATE_FILES.get_or_init(|| files);
}

/// Whether the path in an analysis setting resolves to a file on this node, or to a copy. A file
/// that hangs is not missing.
pub fn has_word_file(path: &str) -> bool {
    current_copy(path).is_some()
        || config_file(path).is_some_and(|file| bounded_fs::exists(&file).unwrap_or(true))
}

/// Returns the contents that an index gets for the path in an analysis setting.
///
/// # Errors
/// A file that is outside of the configuration folder, cannot be read, hangs, is not UTF-8, or has
/// more than `bytes_max` bytes.
pub fn read_word_file(path: &str, bytes_max: u64) -> Result<Arc<str>> {
    read(path, path, bytes_max)
}

/// Returns a number that changes with the contents for the path in an analysis setting; `None` if
/// there are none.
pub fn word_file_checksum(path: &str) -> Option<u32> {
    read_bytes(path).ok().map(|bytes| crc32fast::hash(&bytes))
}

/// Returns the copies that stand in for a file of any encoding or, if `path` ends with a slash, for
/// a Hunspell dictionary. The copy of a folder lists its files.
///
/// # Errors
/// A file is outside of the configuration folder, cannot be read, or hangs; the copies would have
/// more than `bytes_max` bytes.
pub fn read_copies(path: &str, bytes_max: u64) -> Result<BTreeMap<String, Arc<str>>> {
    let unusable = |unusable: Unusable| unusable.into_error(Error::illegal_argument);
    let too_large =
        || Error::illegal_argument(format!("[{path}] has more than [{bytes_max}] bytes"));
    let mut copies = BTreeMap::<String, Arc<str>>::new();
    let mut files = vec![path.to_owned()];
    if let Some(folder) = path.strip_suffix('/') {
        let mut names = list_folder(folder).map_err(unusable)?;
        names.retain(|name| {
            DICTIONARY_ENDINGS
                .iter()
                .any(|ending| name.ends_with(ending))
        });
        if names.is_empty() {
            return Err(Error::illegal_argument(format!(
                "[{path}] has no dictionary"
            )));
        }
        names.sort();
        copies.insert(path.to_owned(), names.join("\n").into());
        files = names.iter().map(|name| format!("{path}{name}")).collect();
    }
    let mut room = bytes_max;
    for file in files {
        if config_file(&file).is_some_and(|file| {
            bounded_fs::inspect(&file, fs::file_len).is_ok_and(|bytes| bytes > room)
        }) {
            return Err(too_large());
        }
        let text = encode_copy(&read_bytes(&file).map_err(unusable)?);
        room = room.checked_sub(text.len() as u64).ok_or_else(too_large)?;
        copies.insert(file, text);
    }
    Ok(copies)
}

fn encode_copy(bytes: &[u8]) -> Arc<str> {
    match std::str::from_utf8(bytes) {
        Ok(text) if !text.contains(BINARY_MARKER) => text.into(),
        _ => std::iter::once(BINARY_MARKER)
            .chain(bytes.iter().copied().map(char::from))
            .collect::<String>()
            .into(),
    }
}

fn decode_copy(text: &str) -> Vec<u8> {
    match text.strip_prefix(BINARY_MARKER) {
        Some(binary) => binary
            .chars()
            .filter_map(|letter| u8::try_from(letter).ok())
            .collect(),
        None => text.as_bytes().to_vec(),
    }
}

/// Parses the trimmed, non-empty lines of the file that the setting `key` names, if `is_entry`
/// holds of them.
///
/// # Errors
/// A file that is outside of the configuration folder, cannot be read, hangs, or is not UTF-8. If
/// `parse` fails, the error has the number of the line and never its text, because the caller may
/// not be allowed to read the file.
pub(crate) fn parse_lines<T>(
    key: &str,
    path: &str,
    is_entry: fn(&str) -> bool,
    parse: impl Fn(&[String]) -> Result<T>,
) -> Result<T> {
    let text = read(key, path, u64::MAX)?;
    let mut numbers = Vec::new();
    let mut entries = Vec::new();
    for (number, line) in (1_usize..).zip(text.trim_start_matches('\u{feff}').lines()) {
        for entry in line
            .split('\r')
            .map(str::trim_ascii)
            .filter(|entry| !entry.is_empty() && is_entry(entry))
        {
            numbers.push(number);
            entries.push(entry.to_owned());
        }
    }

    parse(&entries).map_err(|_| {
        // A parser stops at its first invalid entry, so that is the end of the shortest beginning
        // that fails.
        let lengths: Vec<usize> = (1..=entries.len()).collect();
        let first_invalid = lengths.partition_point(|length| parse(&entries[..*length]).is_ok());
        let number = numbers.get(first_invalid).copied().unwrap_or(1);
        Error::illegal_argument(format!(
            "Invalid or repeated entry in line [{number}] of {key} [{path}]"
        ))
    })
}

/// Returns the bytes of a file that declares its own encoding, or why there are none.
pub(crate) fn read_bytes(path: &str) -> Result<Vec<u8>, Unusable> {
    if let Some(text) = current_copy(path) {
        return Ok(decode_copy(&text));
    }
    read_public(path)
}

/// Returns the names in a folder below the configuration folder, or why there are none.
pub(crate) fn list_folder(path: &str) -> Result<Vec<String>, Unusable> {
    if let Some(names) = current_copy(&format!("{path}/")) {
        return Ok(names.lines().map(str::to_owned).collect());
    }
    Ok(bounded_fs::inspect(&required_file(path)?, fs::list)?)
}

/// Reads a file of this node, unless it may hold a secret.
fn read_public(path: &str) -> Result<Vec<u8>, Unusable> {
    let file = required_file(path)?;
    let refusal = || {
        Unusable::Invalid(format!(
            "[{path}] may hold secrets or data of the node, so it cannot be used for analysis"
        ))
    };
    let is_private = |file: &Path| {
        PRIVATE_FILES
            .get()
            .is_some_and(|private| private.contains(file))
    };
    if is_private(&file) {
        return Err(refusal());
    }
    let bytes = bounded_fs::read(&file)?;
    if is_private(&bounded_fs::inspect(&file, fs::canonicalize)?) || has_private_key(&bytes) {
        return Err(refusal());
    }
    Ok(bytes)
}

fn required_file(path: &str) -> Result<PathBuf, String> {
    config_file(path).ok_or_else(|| format!("[{path}] is not below the configuration folder"))
}

fn read(key: &str, path: &str, bytes_max: u64) -> Result<Arc<str>> {
    if let Some(text) = current_copy(path).filter(|text| !text.starts_with(BINARY_MARKER)) {
        return Ok(text);
    }
    let unreadable = |why: String| Error::IllegalArgument {
        reason: format!("IOException while reading {key}: file not readable"),
        cause: Some(Box::new(Error::illegal_argument(why))),
    };
    let file = required_file(path).map_err(unreadable)?;
    if bounded_fs::inspect(&file, fs::file_len).is_ok_and(|bytes| bytes > bytes_max) {
        return Err(unreadable(format!(
            "[{path}] has more than [{bytes_max}] bytes"
        )));
    }
    let bytes = read_public(path).map_err(|unusable| unusable.into_error(unreadable))?;
    // UTF-16 without a byte order mark may be valid UTF-8, with a zero beside each letter.
    std::str::from_utf8(&bytes).ok().filter(|text| !text.contains('\0')).map(Arc::from).ok_or_else(|| {
        Error::illegal_argument(format!("Unsupported character encoding detected while reading {key}: files must be UTF-8 encoded"))
    })
}

/// Returns the copy of a file, unless this node's file has replaced it, or hangs and so may have.
fn current_copy(path: &str) -> Option<Arc<str>> {
    let copy = COPIES.get()?(path)?;
    let is_newer = |file: PathBuf| match bounded_fs::inspect(&file, fs::modified_millis) {
        Ok(written) => written > copy.outdated_after_millis,
        Err(error) => bounded_fs::is_hang(&error),
    };
    let is_outdated =
        copy.outdated_after_millis < i64::MAX && config_file(path).is_some_and(is_newer);
    (!is_outdated).then_some(copy.text)
}

/// Resolves a path in the configuration folder; `None` if it leads out of it.
pub fn config_file(path: &str) -> Option<PathBuf> {
    resolve_within(CONFIG_FOLDER.get()?, path)
}

/// Resolves `path`, unless it leaves `folder`. Symbolic links are trusted and may point anywhere,
/// as those of a mounted ConfigMap do.
fn resolve_within(folder: &Path, path: &str) -> Option<PathBuf> {
    Some(normalized(&folder.join(path))).filter(|file| file.starts_with(folder))
}

/// Removes `..` from an absolute path.
fn normalized(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => {
                normal.pop();
            }
            other => normal.push(other),
        }
    }
    normal
}
