//! The files of a commit while they arrive from another copy or from a repository.
//!
//! A file is written in order, and its checksums are computed while the bytes pass. It counts once
//! they match both the commit's list and the file's own footer, so the store opens without reading
//! it again.
//!
//! A copy that was interrupted goes on from what has arrived. Within a process that is remembered.
//! After a restart the files are read once to find it out, which also finds what a power cut or the
//! disk has done to them meanwhile. Nothing else is stored.

use super::block_checksums::{self, BlockHasher};
use super::checksum;
use super::files::{CommitFile, META};
use super::open::{index_folder, log_folder};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::env::fs::{self, File};
use tandem_common::{Error, Result};

/// A file is synced after this many bytes, so that a large one does not fill the memory with dirty
/// pages and then stall the disk.
const SYNC_BYTES: u64 = 32 << 20;

/// The files that one recovery has received in all its attempts. Cheap to clone.
#[derive(Clone, Default)]
pub struct IncomingFiles(Arc<Mutex<BTreeMap<String, Arc<IncomingFile>>>>);

/// One file of a commit. Its methods block.
pub struct IncomingFile {
    path: PathBuf,
    wanted: CommitFile,
    state: Mutex<State>,
}

enum State {
    /// The folder may hold some or all of the file from an earlier process.
    Unknown,
    Partial(Partial),
    /// It is verified and durable.
    Complete,
    /// The commit that is copied now does not have it.
    Unwanted,
}

#[derive(Default)]
struct Partial {
    hasher: BlockHasher,
    /// Open from the first write on, so that a commit of many files needs few descriptors.
    file: Option<File>,
    /// Whether an earlier process has written its beginning, in which a power cut may have left a
    /// hole.
    is_continued: bool,
}

impl IncomingFiles {
    /// Removes the store in the folder of a copy, and all else but its segment files, which
    /// [`Self::expect`] may find a use for. Blocking.
    ///
    /// # Errors
    /// An I/O error.
    pub fn clear_store(path: &Path) -> Result<()> {
        let index = index_folder(path);
        let others: Vec<PathBuf> = fs::list(path)?
            .iter()
            .map(|name| path.join(name))
            .filter(|other| *other != index)
            .collect();
        if others.is_empty() {
            return Ok(());
        }

        // A store exists by its translog, which must be gone for good before its files are
        // replaced.
        fs::remove_folder(&log_folder(path))?;
        for other in others {
            if other.is_dir() {
                fs::remove_folder(&other)?
            } else {
                fs::remove_file_if_exists(&other)?
            }
        }
        Ok(fs::sync_folder(path)?)
    }

    /// Links the segment files of the store in `other` that may be among `files` into the folder of
    /// a copy, so that they need not be sent. One of the wanted length is never written to, so that
    /// store stays as it is. Blocking.
    ///
    /// # Errors
    /// An I/O error. A file that cannot be linked is none.
    pub fn link_from(other: &Path, path: &Path, files: &[CommitFile]) -> Result<()> {
        let source = index_folder(other);
        let target = index_folder(path);
        fs::create_folders(&target)?;

        let lengths: BTreeMap<&str, u64> = files
            .iter()
            .map(|file| (file.name.as_str(), file.length))
            .collect();
        for name in fs::list(&source).unwrap_or_default() {
            let file = source.join(&name);
            if name != META
                && fs::file_len(&file)
                    .is_ok_and(|length| lengths.get(name.as_str()) == Some(&length))
            {
                _ = fs::hard_link(&file, &target.join(&name));
            }
        }
        Ok(())
    }

    /// Prepares the folder of a copy for `files`, and returns them in that order. Deletes all other
    /// segment files. Blocking.
    ///
    /// # Errors
    /// [`Error::Corrupt`] for a list that no commit has; an I/O error.
    pub fn expect(&self, path: &Path, files: &[CommitFile]) -> Result<Vec<Arc<IncomingFile>>> {
        let folder = index_folder(path);
        let mut wanted: BTreeMap<&str, &CommitFile> = BTreeMap::new();
        for file in files {
            // The name comes from another node or a repository, and becomes part of a path.
            let is_plain = !file.name.is_empty()
                && !file.name.contains(['/', '\\'])
                && !file.name.starts_with('.');
            if !is_plain || file.length == 0 || wanted.insert(&file.name, file).is_some() {
                return Err(Error::Corrupt {
                    reason: format!(
                        "the commit names a file [{}] that cannot be written",
                        file.name
                    ),
                });
            }
        }
        if !wanted.contains_key(META) {
            return Err(Error::Corrupt {
                reason: format!("the commit for [{}] has no [{META}]", folder.display()),
            });
        }

        // Names can be reused, so a file is the same only by its length and checksum.
        let mut known = self.0.lock();
        for (_, replaced) in known.extract_if(.., |name, file| {
            wanted.get(name.as_str()) != Some(&&file.wanted)
        }) {
            *replaced.state.lock() = State::Unwanted;
            replaced.remove()?;
        }
        fs::create_folders(&folder)?;
        for name in fs::list(&folder)? {
            if !wanted.contains_key(block_checksums::segment_file_of(&name).unwrap_or(&name)) {
                fs::remove_file_if_exists(&folder.join(name))?;
            }
        }

        let new = |file: &CommitFile| IncomingFile {
            path: folder.join(&file.name),
            wanted: file.clone(),
            state: Mutex::new(State::Unknown),
        };
        Ok(files
            .iter()
            .map(|file| {
                Arc::clone(
                    known
                        .entry(file.name.clone())
                        .or_insert_with(|| Arc::new(new(file))),
                )
            })
            .collect())
    }

    /// Checks that all `files` are complete, and makes their names durable. They belong to a store
    /// from now on, so they are forgotten.
    pub(super) fn hand_over(&self, path: &Path, files: &[CommitFile]) -> Result<()> {
        let known = std::mem::take(&mut *self.0.lock());
        let folder = index_folder(path);
        let is_complete = |file: &CommitFile| {
            let incoming = known.get(&file.name).filter(|incoming| {
                incoming.wanted == *file && incoming.path == folder.join(&file.name)
            });
            incoming.is_some_and(|incoming| matches!(*incoming.state.lock(), State::Complete))
        };
        match files.iter().find(|file| !is_complete(file)) {
            Some(file) => Err(Error::Corrupt {
                reason: format!(
                    "[{}] has not been copied",
                    folder.join(&file.name).display()
                ),
            }),
            None => Ok(fs::sync_folder(&folder)?),
        }
    }
}

impl IncomingFile {
    /// Returns the entry of the commit.
    pub fn wanted(&self) -> &CommitFile {
        &self.wanted
    }

    /// Returns how many bytes need not be sent again. The first call reads what an earlier process
    /// has left.
    ///
    /// # Errors
    /// An I/O error.
    pub fn arrived(&self) -> Result<u64> {
        let mut state = self.state.lock();
        if matches!(*state, State::Unknown) {
            *state = self.examine()?;
        }
        Ok(match &*state {
            State::Partial(partial) => partial.hasher.length(),
            State::Complete => self.wanted.length,
            State::Unknown | State::Unwanted => 0,
        })
    }

    /// Writes the bytes at `offset`, which must not be beyond what has arrived. The last bytes
    /// complete the file.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if the whole file then has a wrong checksum, and is deleted.
    /// [`Error::ShardNotReady`] instead if an earlier process had begun it, because the source is
    /// then not to blame. An I/O error.
    pub fn write(&self, offset: u64, bytes: &[u8]) -> Result<()> {
        let mut state = self.state.lock();
        let partial = match &mut *state {
            State::Complete => return Ok(()),
            State::Partial(partial)
                if offset <= partial.hasher.length()
                    && offset + bytes.len() as u64 <= self.wanted.length =>
            {
                partial
            }
            _ => {
                return Err(Error::IllegalState {
                    reason: format!("[{}] takes no bytes at [{offset}]", self.path.display()),
                });
            }
        };

        // A write of an abandoned attempt may have come first.
        let before = partial.hasher.length();
        let bytes = bytes.get((before - offset) as usize..).unwrap_or_default();
        let file = match &mut partial.file {
            Some(file) => file,
            closed => closed.insert(File::open_or_create(&self.path)?),
        };
        file.write_all_at(bytes, before)?;
        partial.hasher.update(bytes);

        let after = partial.hasher.length();
        let is_continued = partial.is_continued;
        let settled = if after == self.wanted.length {
            self.complete(std::mem::take(&mut partial.hasher))
                .map(|()| *state = State::Complete)
        } else if after / SYNC_BYTES > before / SYNC_BYTES {
            file.sync_data().map_err(Error::from)
        } else {
            Ok(())
        };
        if settled.is_err() {
            // After a failed sync the page cache may show bytes that the disk lacks, so none of
            // them is kept.
            *state = State::Partial(Partial::default());
            self.remove()?;
        }
        settled.map_err(|error| match error {
            Error::Corrupt { reason } if is_continued => Error::ShardNotReady {
                reason: format!("{reason}; it is copied anew"),
            },
            other => other,
        })
    }

    /// Reads the file that is in the folder, if any, and keeps it if it is or can become the wanted
    /// one.
    fn examine(&self) -> Result<State> {
        let Ok(file) = File::open_read(&self.path) else {
            return Ok(State::Partial(Partial::default()));
        };
        let length = file.len()?;
        // The name of a segment's deletes, or of a commit point, is used for other contents too.
        // Such a file may also be linked into another store, so it is never continued.
        let may_grow = self.wanted.name != META && !self.wanted.name.ends_with(".del");
        let mut hasher = BlockHasher::default();
        let is_read = (length == self.wanted.length || (may_grow && length < self.wanted.length))
            && checksum::read_in_parts(&file, |bytes| hasher.update(bytes)).is_ok();

        if is_read && length < self.wanted.length {
            return Ok(State::Partial(Partial {
                hasher,
                file: None,
                is_continued: true,
            }));
        }
        if is_read && self.complete(hasher).is_ok() {
            return Ok(State::Complete);
        }
        self.remove()?;
        Ok(State::Partial(Partial::default()))
    }

    /// Verifies the whole file by the checksums of its bytes, and makes it durable with its block
    /// checksums.
    fn complete(&self, hasher: BlockHasher) -> Result<()> {
        let crc32 = hasher.crc32();
        if crc32 != self.wanted.crc32 {
            let reason = format!(
                "[{}] was copied wrongly: its checksum is [{crc32:08x}], expected [{:08x}]",
                self.path.display(),
                self.wanted.crc32
            );
            return Err(Error::Corrupt { reason });
        }
        let file = File::open_read(&self.path)?;
        // The commit point has a checksum line instead of a footer, which opening checks.
        if self.wanted.name != META {
            checksum::match_footer(&file, crc32)?;
            hasher.store(&self.path);
            block_checksums::sync(&self.path)?;
        }
        Ok(file.sync_all()?)
    }

    fn remove(&self) -> Result<()> {
        block_checksums::discard(&self.path);
        Ok(fs::remove_file_if_exists(&self.path)?)
    }
}
