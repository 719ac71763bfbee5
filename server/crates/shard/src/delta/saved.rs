//! The file in which a copy saves the data that it discards, as JSON lines. A delta resync writes
//! each document version that it drops, and each document that it restores after this copy had
//! deleted it. A promotion to an earlier moment writes each operation after that moment.
//!
//! These are the lost writes that `failover` reads and replays. Lines of releases before 0.11 have
//! neither `fork` nor `created`.

use super::DeltaDocument;
use crate::operation::{LoggedKind, LoggedOperation};
use serde::Serialize;
use std::path::{Path, PathBuf};
use tandem_common::env::fs::{self, File};
use tandem_common::{Checkpoint, Error, Result, log};

/// Lines are written in pieces of this size.
const WRITE_BYTES: usize = 256 << 10;

/// Why a document is in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Reason {
    /// This copy discarded this version of the document.
    Dropped,
    /// This copy had deleted the document, and the resync restored this version.
    BroughtBack,
    /// This copy discarded the leader's delete of the document without applying it. The line has no
    /// source.
    DroppedDelete,
}

/// A saved file that is being written. It is created with the first line, and has a temporary name
/// until it is complete.
pub(crate) struct SavedFile {
    path: PathBuf,
    partial: PathBuf,
    fork: Checkpoint,
    file: Option<File>,
    buffer: Vec<u8>,
}

#[derive(Serialize)]
struct Line<'a> {
    reason: Reason,
    #[serde(rename = "_id")]
    id: &'a str,
    #[serde(rename = "_routing", skip_serializing_if = "Option::is_none")]
    routing: Option<&'a str>,
    #[serde(rename = "_seq_no")]
    seq_no: i64,
    #[serde(rename = "_primary_term")]
    op_term: u64,
    #[serde(rename = "_version")]
    version: i64,
    /// The last operation that the copy keeps.
    fork: Checkpoint,
    /// An earlier operation after the fork, which is not in the file, has created the document.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    created: bool,
}

impl SavedFile {
    /// Creates the file at `path`, replacing any leftover of an earlier attempt. `fork` is the last
    /// operation that the copy keeps.
    pub(crate) fn begin(path: PathBuf, fork: Checkpoint) -> Result<SavedFile> {
        let partial = path.with_extension("partial");
        fs::remove_file_if_exists(&partial)?;
        Ok(SavedFile {
            path,
            partial,
            fork,
            file: None,
            buffer: Vec::new(),
        })
    }

    /// Adds a line.
    pub(super) fn add(
        &mut self,
        reason: Reason,
        document: &DeltaDocument,
        created: bool,
    ) -> Result<()> {
        let DeltaDocument {
            id,
            routing,
            seq_no,
            op_term,
            version,
            source,
        } = document;
        let routing = routing.as_deref();
        let fork = self.fork.clone();
        let line = Line {
            reason,
            id,
            routing,
            seq_no: seq_no.0,
            op_term: op_term.0,
            version: *version,
            fork,
            created,
        };
        self.add_line(&line, Some(&source[..]))
    }

    /// Adds the line of an operation that is dropped.
    pub(crate) fn add_operation(&mut self, operation: &LoggedOperation) -> Result<()> {
        let (reason, source) = match &operation.kind {
            LoggedKind::Index { source } => (Reason::Dropped, Some(&source[..])),
            LoggedKind::Delete => (Reason::DroppedDelete, None),
        };
        let LoggedOperation {
            id,
            routing,
            seq_no,
            op_term,
            version,
            ..
        } = operation;
        let routing = routing.as_deref();
        let fork = self.fork.clone();
        self.add_line(
            &Line {
                reason,
                id,
                routing,
                seq_no: seq_no.0,
                op_term: op_term.0,
                version: *version,
                fork,
                created: false,
            },
            source,
        )
    }

    fn add_line(&mut self, line: &Line<'_>, source: Option<&[u8]>) -> Result<()> {
        serde_json::to_writer(&mut self.buffer, line)
            .map_err(|error| Error::internal(format!("cannot write a document: {error}")))?;
        if let Some(source) = source {
            // Copy the source verbatim, except that line breaks become spaces. In valid JSON they
            // can only be white space.
            self.buffer.pop();
            self.buffer.extend_from_slice(b",\"_source\":");
            self.buffer.extend(source.iter().map(|byte| {
                if matches!(byte, b'\n' | b'\r') {
                    b' '
                } else {
                    *byte
                }
            }));
            self.buffer.push(b'}');
        }
        self.buffer.push(b'\n');
        if self.buffer.len() >= WRITE_BYTES {
            self.write()
        } else {
            Ok(())
        }
    }

    fn write(&mut self) -> Result<()> {
        if self.buffer.is_empty() {
            return Ok(());
        }
        let file = match &mut self.file {
            Some(file) => file,
            None => {
                fs::create_folders(self.folder())?;
                self.file.insert(File::create(&self.partial)?)
            }
        };
        file.write_all(&self.buffer)?;
        self.buffer.clear();
        Ok(())
    }

    /// Makes the file durable. Returns its path, unless it is empty.
    pub(crate) fn finish(mut self) -> Result<Option<PathBuf>> {
        self.write()?;
        let Some(file) = &self.file else {
            return Ok(None);
        };
        file.sync_all()?;
        fs::rename(&self.partial, &self.path)?;
        fs::sync_folder(self.folder())?;
        self.file = None;
        Ok(Some(self.path.clone()))
    }

    fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new("."))
    }
}

impl Drop for SavedFile {
    /// Removes the partial file. An aborted attempt has discarded nothing, so nothing needs to be
    /// saved.
    fn drop(&mut self) {
        if self.file.is_some()
            && let Err(error) = fs::remove_file_if_exists(&self.partial)
        {
            log::warn!(file = %self.partial.display(), %error, "the saved documents of an earlier delta resync attempt were not removed");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use tandem_common::{HistoryId, PrimaryTerm, SeqNo};

    #[test]
    fn each_document_is_a_line_with_its_source_as_it_was_sent() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("saved/file.ndjson");
        let fork = Checkpoint {
            history: HistoryId("h".into()),
            seq_no: SeqNo(4),
        };
        assert_eq!(
            SavedFile::begin(path.clone(), fork.clone())
                .unwrap()
                .finish()
                .unwrap(),
            None
        );
        assert!(!path.exists());
        let mut saved = SavedFile::begin(path.clone(), fork).unwrap();
        let document = DeltaDocument {
            id: "a\"b".into(),
            routing: Some("r".into()),
            seq_no: SeqNo(7),
            op_term: PrimaryTerm(2),
            version: 3,
            source: Bytes::from_static(b"{\r\n \"x\": 1.50}\n"),
        };
        saved.add(Reason::Dropped, &document, true).unwrap();
        saved
            .add(
                Reason::BroughtBack,
                &DeltaDocument {
                    routing: None,
                    source: Bytes::from_static(b"{}"),
                    ..document
                },
                false,
            )
            .unwrap();
        assert_eq!(saved.finish().unwrap(), Some(path.clone()));
        let expected = concat!(
            r#"{"reason":"dropped","_id":"a\"b","_routing":"r","_seq_no":7,"_primary_term":2,"_version":3,"#,
            r#""fork":{"history":"h","seq_no":4},"created":true,"_source":{   "x": 1.50} }"#,
            "\n",
            r#"{"reason":"brought_back","_id":"a\"b","_seq_no":7,"_primary_term":2,"_version":3,"fork":{"history":"h","seq_no":4},"_source":{}}"#,
            "\n"
        );
        assert_eq!(
            String::from_utf8(fs::read(&path).unwrap()).unwrap(),
            expected
        );
    }
}
