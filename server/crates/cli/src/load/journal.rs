//! The journal of a load, from which `--undo` learns what it has written. It is a file of JSON
//! lines, and is removed when the load is whole.
//!
//! A load does not depend on it: where it cannot be written, the load goes on without.

use super::destination::Created;
use serde::{Deserialize, Serialize};
use std::fs::{File, OpenOptions};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use tandem_common::env::fs;
use tandem_common::hash;

/// The index, the id and the routing of a document.
pub(super) type Key = (String, String, Option<String>);
/// The primary term and the sequence number of a write.
pub(super) type Version = (i64, i64);

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Entry {
    /// Each run of the load begins with this.
    Began {
        index: String,
        uuids: Vec<String>,
        created: Option<Created>,
    },
    /// A request is about to be sent, with the lines that this names.
    Sending(String),
    /// Its answer: the documents that it has added, and those that it has changed or deleted.
    Answered {
        added: Vec<(Key, Version)>,
        changed: Vec<(Key, Version)>,
    },
}

pub(super) struct Journal {
    path: PathBuf,
    /// `None` if it cannot be written.
    file: Option<File>,
    has_changes: bool,
    is_sending: bool,
}

impl Journal {
    /// Opens the journal in the working directory. A load that goes on with the same files and
    /// indices adds to that of its earlier runs.
    pub(super) fn open(
        index: &str,
        fingerprints: &[&str],
        uuids: &[String],
        created: Option<Created>,
    ) -> Self {
        let load = hash::murmur3((fingerprints.concat() + &uuids.concat()).as_bytes());
        let name = index.replace('/', "_");
        let path = PathBuf::from(format!(
            "{}-{load:016x}.undo",
            &name[..name.floor_char_boundary(200)]
        ));
        let has_changes = fs::exists(&path);
        let file = OpenOptions::new()
            .append(true)
            .create(true)
            .open(&path)
            .ok();
        let mut journal = Self {
            path,
            file,
            has_changes,
            is_sending: false,
        };
        journal.add(&Entry::Began {
            index: index.to_owned(),
            uuids: uuids.to_vec(),
            created,
        });
        journal
    }

    pub(super) fn add(&mut self, entry: &Entry) {
        self.is_sending = matches!(entry, Entry::Sending(_));
        self.has_changes |= match entry {
            Entry::Began { created, .. } => created.is_some(),
            Entry::Sending(_) => false,
            Entry::Answered { added, changed } => !added.is_empty() || !changed.is_empty(),
        };
        // The line end comes first, since a run that was killed may have left half a line.
        let line = format!(
            "\n{}",
            serde_json::to_string(entry).expect("it has no maps")
        );
        if self
            .file
            .as_mut()
            .is_some_and(|file| file.write_all(line.as_bytes()).is_err())
        {
            // With a gap it would promise more than it can undo.
            self.remove();
        }
    }

    /// Whether the load may have changed a document, or has created the index.
    pub(super) fn has_changes(&self) -> bool {
        self.has_changes || self.is_sending
    }

    pub(super) fn path(&self) -> Option<&Path> {
        self.file.as_ref().map(|_| self.path.as_path())
    }

    pub(super) fn remove(&mut self) {
        if self.file.take().is_some() {
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Reads a journal. Half a line is left out, so its request counts as one without an answer.
pub(super) fn read(path: &Path) -> io::Result<impl Iterator<Item = io::Result<Entry>>> {
    let file = OpenOptions::new().read(true).open(path);
    let file =
        file.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))?;
    Ok(BufReader::new(file).split(b'\n').filter_map(|line| {
        line.map(|line| serde_json::from_slice(&line).ok())
            .transpose()
    }))
}
