//! A test disk: it records every change to the files below a folder, and can inject failures.
//!
//! - *What it is*: a hook in [`super::fs`]. Without debug assertions, and so in every release, it
//!   is compiled out. A test installs a [`TestDisk`] over a temporary folder. Every call that
//!   changes something below it is then recorded in order, and can be made to fail. From this event
//!   log, [`Replay`] builds the states that a crash at any point may leave behind.
//! - *Types to know*: [`TestDisk`], [`Fault`], [`Event`], [`Replay`].
//! - **Invariants**: every change is recorded. A sync covers only the events recorded before it
//!   *began*, and other events may be recorded before it ends. A failed sync permanently loses the
//!   data that it should have written, as in real kernels.
//! - *How it fails*: only with the faults that a test injects.
//! - *How it is tested*: by unit tests, and by every test that uses it.

pub(crate) mod condition;
mod replay;

pub use condition::DiskCondition;
pub use replay::{CrashState, Replay, Variant};

use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// How many disks are installed.
static INSTALLED: AtomicUsize = AtomicUsize::new(0);

static DISKS: Mutex<Vec<Arc<Inner>>> = Mutex::new(Vec::new());

/// The `errno` of a device failure.
const EIO: i32 = 5;

/// The `errno` of a full disk.
const ENOSPC: i32 = 28;

/// Identifies a file across renames; 0 for a file that is not on a test disk.
pub type FileId = u64;

/// The kind of a file system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Kind {
    /// Writes bytes to a file.
    Write,
    /// Truncates, extends or preallocates a file.
    SetLength,
    /// Creates a file.
    Create,
    /// Creates a folder.
    CreateFolder,
    /// Renames a file.
    Rename,
    /// Removes a file or folder.
    Remove,
    /// Syncs a file.
    Sync,
    /// Syncs the entries of a folder.
    SyncFolder,
}

impl Kind {
    pub(super) fn is_sync(self) -> bool {
        matches!(self, Kind::Sync | Kind::SyncFolder)
    }
}

/// A recorded file system operation.
#[derive(Clone, Debug)]
pub enum Event {
    /// Bytes were written to a file.
    Write {
        /// The file.
        file: FileId,
        /// The offset of the write.
        offset: u64,
        /// The written bytes.
        bytes: Arc<[u8]>,
    },
    /// A file was truncated or extended.
    SetLength {
        /// The file.
        file: FileId,
        /// The new length in bytes.
        length: u64,
    },
    /// An empty file or a hard link was created.
    Create {
        /// The file.
        file: FileId,
        /// Its name.
        path: PathBuf,
    },
    /// A folder was created.
    CreateFolder {
        /// Its name.
        path: PathBuf,
    },
    /// A file was renamed, replacing any file with the new name.
    Rename {
        /// The name before.
        from: PathBuf,
        /// The name after.
        to: PathBuf,
    },
    /// A file, or a folder with its contents, was removed.
    Remove {
        /// Its name.
        path: PathBuf,
    },
    /// A sync of a file ended.
    Sync {
        /// The file.
        file: FileId,
        /// The log position at which the sync began. It covers only earlier events.
        began: usize,
        /// Whether it worked.
        worked: bool,
    },
    /// A sync of a folder's entries ended.
    SyncFolder {
        /// Its name.
        path: PathBuf,
        /// The log position at which the sync began. It covers only earlier events.
        began: usize,
        /// Whether it worked.
        worked: bool,
    },
}

/// How a call fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The device fails.
    Device,
    /// There is no space. Only calls that take space fail; a write leaves half of its bytes behind.
    NoSpace,
}

/// Which calls fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The kind of failure.
    pub failure: Failure,
    /// The number of the first call that fails, counted from 0 since the disk was installed.
    pub at: usize,
    /// Whether all later calls fail too.
    pub lasting: bool,
    /// If set, only calls of this kind are counted and can fail.
    pub kind: Option<Kind>,
}

impl Failure {
    fn error(self) -> io::Error {
        io::Error::from_raw_os_error(match self {
            Failure::Device => EIO,
            Failure::NoSpace => ENOSPC,
        })
    }

    fn concerns(self, kind: Kind) -> bool {
        match self {
            Failure::Device => true,
            Failure::NoSpace => matches!(kind, Kind::Write | Kind::Create | Kind::CreateFolder),
        }
    }
}

/// Records the changes below a folder until it is dropped.
pub struct TestDisk {
    inner: Arc<Inner>,
}

pub(super) struct Inner {
    root: PathBuf,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    base: Vec<(PathBuf, FileId, Vec<u8>)>,
    base_folders: Vec<PathBuf>,
    names: BTreeMap<PathBuf, FileId>,
    last_file: FileId,
    events: Vec<Event>,
    calls: usize,
    calls_of: HashMap<Kind, usize>,
    fault: Option<Fault>,
    refused: Vec<Kind>,
    synced_after_failure: Vec<PathBuf>,
    failed_syncs: Vec<FileId>,
    /// A file and an offset in it.
    bad_sector: Option<(PathBuf, u64)>,
    bytes_read: u64,
}

impl TestDisk {
    /// Starts recording the changes below `root`. Existing files count as durable.
    ///
    /// # Errors
    /// A folder that cannot be read, or a build without debug assertions.
    pub fn install(root: &Path) -> io::Result<TestDisk> {
        if !cfg!(debug_assertions) {
            return Err(io::Error::other(
                "a release has no test disk: use --profile optimised-tests",
            ));
        }
        let mut state = State {
            last_file: 0,
            ..State::default()
        };
        state.take_base(root)?;
        let inner = Arc::new(Inner {
            root: root.to_owned(),
            state: Mutex::new(state),
        });
        DISKS.lock().push(inner.clone());
        INSTALLED.fetch_add(1, Ordering::SeqCst);
        Ok(TestDisk { inner })
    }

    /// Returns the number of events so far, which can serve as a crash point.
    pub fn position(&self) -> usize {
        self.inner.state.lock().events.len()
    }

    /// Returns the number of calls so far that a fault could have hit.
    pub fn calls(&self) -> usize {
        self.inner.state.lock().calls
    }

    /// Returns the number of calls of one kind so far.
    pub fn calls_of(&self, kind: Kind) -> usize {
        self.inner
            .state
            .lock()
            .calls_of
            .get(&kind)
            .copied()
            .unwrap_or(0)
    }

    /// Sets the fault to inject from now on.
    pub fn set_fault(&self, fault: Option<Fault>) {
        self.inner.state.lock().fault = fault;
    }

    /// Makes reads of a file fail from now on if they include the byte at `offset`.
    pub fn set_bad_sector(&self, path: &Path, offset: u64) {
        self.inner.state.lock().bad_sector = Some((path.to_owned(), offset));
    }

    /// Returns how many bytes were asked of open files since the last call. A mapped block counts
    /// once, when it is verified.
    pub fn take_bytes_read(&self) -> u64 {
        std::mem::take(&mut self.inner.state.lock().bytes_read)
    }

    /// Returns the calls that were made to fail.
    pub fn refused(&self) -> Vec<Kind> {
        self.inner.state.lock().refused.clone()
    }

    /// The files that were synced again after a sync of them had failed.
    pub fn synced_after_failure(&self) -> Vec<PathBuf> {
        self.inner.state.lock().synced_after_failure.clone()
    }

    /// Returns the event log, from which crash states are built.
    pub fn replay(&self) -> Replay {
        let state = self.inner.state.lock();
        Replay::new(
            self.inner.root.clone(),
            &state.base,
            &state.base_folders,
            state.events.clone(),
        )
    }
}

impl Drop for TestDisk {
    fn drop(&mut self) {
        DISKS.lock().retain(|disk| !Arc::ptr_eq(disk, &self.inner));
        INSTALLED.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Returns the test disk that covers this path, if any.
#[inline(always)]
pub(super) fn of(path: &Path) -> Option<Arc<Inner>> {
    if !cfg!(debug_assertions) || INSTALLED.load(Ordering::Relaxed) == 0 {
        return None;
    }
    DISKS
        .lock()
        .iter()
        .find(|disk| path.starts_with(&disk.root))
        .cloned()
}

/// Counts a read of a test disk, and fails one that touches its bad sector.
pub(super) fn check_read(path: &Path, offset: u64, length: usize) -> io::Result<()> {
    let Some(disk) = of(path) else { return Ok(()) };
    let mut state = disk.state.lock();
    state.bytes_read += length as u64;
    match &state.bad_sector {
        Some((file, at)) if file == path && (offset..offset + length as u64).contains(at) => {
            Err(Failure::Device.error())
        }
        _ => Ok(()),
    }
}

/// Removes `path` and all names below it. Paths are ordered by their components, so these follow it
/// directly.
fn remove_below<V>(names: &mut BTreeMap<PathBuf, V>, path: &Path) {
    let below: Vec<PathBuf> = names
        .range(path.to_owned()..)
        .map(|(name, _)| name)
        .take_while(|name| name.starts_with(path))
        .cloned()
        .collect();
    for name in below {
        names.remove(&name);
    }
}

impl State {
    fn take_base(&mut self, folder: &Path) -> io::Result<()> {
        self.base_folders.push(folder.to_owned());
        for entry in std::fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                self.take_base(&path)?;
            } else {
                let file = self.name(&path);
                self.base.push((path.clone(), file, std::fs::read(&path)?));
            }
        }
        Ok(())
    }

    fn name(&mut self, path: &Path) -> FileId {
        if let Some(file) = self.names.get(path) {
            return *file;
        }
        self.last_file += 1;
        self.names.insert(path.to_owned(), self.last_file);
        self.last_file
    }

    /// Counts a call, and returns the failure to inject, if any.
    fn admit(&mut self, kind: Kind) -> Result<(), Failure> {
        let number = self.calls;
        self.calls += 1;
        let of_kind = self.calls_of.entry(kind).or_default();
        let number_of_kind = *of_kind;
        *of_kind += 1;
        let Some(fault) = self.fault else {
            return Ok(());
        };
        let number = match fault.kind {
            Some(wanted) if wanted == kind => number_of_kind,
            Some(_) => return Ok(()),
            None => number,
        };
        let hit = if fault.lasting {
            number >= fault.at
        } else {
            number == fault.at
        };
        if hit && fault.failure.concerns(kind) {
            self.refused.push(kind);
            return Err(fault.failure);
        }
        Ok(())
    }
}

impl Inner {
    fn apply(
        &self,
        kind: Kind,
        real: impl FnOnce() -> io::Result<()>,
        event: impl FnOnce(&mut State) -> Event,
    ) -> io::Result<()> {
        let mut state = self.state.lock();
        state.admit(kind).map_err(Failure::error)?;
        real()?;
        let event = event(&mut state);
        state.events.push(event);
        Ok(())
    }

    /// Returns the id of a file that is being opened.
    pub(super) fn opened(&self, path: &Path) -> FileId {
        self.state.lock().name(path)
    }

    pub(super) fn create<T>(
        &self,
        path: &Path,
        real: impl FnOnce() -> io::Result<T>,
    ) -> io::Result<(T, FileId)> {
        let mut state = self.state.lock();
        state.admit(Kind::Create).map_err(Failure::error)?;
        let existed = path.exists();
        let made = real()?;
        let file = state.name(path);
        let event = if existed {
            Event::SetLength { file, length: 0 }
        } else {
            Event::Create {
                file,
                path: path.to_owned(),
            }
        };
        state.events.push(event);
        Ok((made, file))
    }

    pub(super) fn write(
        &self,
        file: FileId,
        offset: u64,
        bytes: &[u8],
        mut real: impl FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut state = self.state.lock();
        match state.admit(Kind::Write) {
            Ok(()) => {
                real(bytes)?;
                state.events.push(Event::Write {
                    file,
                    offset,
                    bytes: bytes.into(),
                });
                Ok(())
            }
            Err(failure) => {
                let half = bytes.get(..bytes.len() / 2).unwrap_or_default();
                if failure == Failure::NoSpace && !half.is_empty() {
                    real(half)?;
                    state.events.push(Event::Write {
                        file,
                        offset,
                        bytes: half.into(),
                    });
                }
                Err(failure.error())
            }
        }
    }

    pub(super) fn set_length(
        &self,
        file: FileId,
        length: u64,
        real: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        self.apply(Kind::SetLength, real, |_| Event::SetLength { file, length })
    }

    /// Only records the sync. The event log determines what is durable, and skipping the real sync
    /// makes tests faster.
    pub(super) fn sync(&self, path: &Path, file: FileId) -> io::Result<()> {
        let began = {
            let mut state = self.state.lock();
            let began = state.events.len();
            if state.failed_syncs.contains(&file) {
                state.synced_after_failure.push(path.to_owned());
            }
            if let Err(failure) = state.admit(Kind::Sync) {
                state.failed_syncs.push(file);
                state.events.push(Event::Sync {
                    file,
                    began,
                    worked: false,
                });
                return Err(failure.error());
            }
            began
        };
        // Let other threads run, so that tests cover operations that are concurrent with a sync.
        std::thread::yield_now();
        self.state.lock().events.push(Event::Sync {
            file,
            began,
            worked: true,
        });
        Ok(())
    }

    pub(super) fn sync_folder(&self, path: &Path) -> io::Result<()> {
        let began = {
            let mut state = self.state.lock();
            let began = state.events.len();
            if let Err(failure) = state.admit(Kind::SyncFolder) {
                state.events.push(Event::SyncFolder {
                    path: path.to_owned(),
                    began,
                    worked: false,
                });
                return Err(failure.error());
            }
            began
        };
        std::thread::yield_now();
        self.state.lock().events.push(Event::SyncFolder {
            path: path.to_owned(),
            began,
            worked: true,
        });
        Ok(())
    }

    pub(super) fn rename(
        &self,
        from: &Path,
        to: &Path,
        real: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        self.apply(Kind::Rename, real, |state| {
            if let Some(file) = state.names.remove(from) {
                state.names.insert(to.to_owned(), file);
            }
            Event::Rename {
                from: from.to_owned(),
                to: to.to_owned(),
            }
        })
    }

    pub(super) fn hard_link(
        &self,
        from: &Path,
        to: &Path,
        real: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        self.apply(Kind::Create, real, |state| {
            let file = state.name(from);
            state.names.insert(to.to_owned(), file);
            Event::Create {
                file,
                path: to.to_owned(),
            }
        })
    }

    pub(super) fn remove(
        &self,
        path: &Path,
        real: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        self.apply(Kind::Remove, real, |state| {
            remove_below(&mut state.names, path);
            Event::Remove {
                path: path.to_owned(),
            }
        })
    }

    pub(super) fn create_folder(
        &self,
        path: &Path,
        real: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        self.apply(Kind::CreateFolder, real, |_| Event::CreateFolder {
            path: path.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::fs;

    #[test]
    fn only_what_is_below_its_folder_is_recorded() {
        let here = tempfile::tempdir().unwrap();
        let there = tempfile::tempdir().unwrap();
        let disk = TestDisk::install(here.path()).unwrap();
        fs::write_durably(&there.path().join("a"), b"x").unwrap();
        assert_eq!(disk.position(), 0);
        fs::write_durably(&here.path().join("a"), b"x").unwrap();
        assert_eq!(
            disk.position(),
            5,
            "create, write, sync, rename, sync of the folder"
        );
    }

    #[test]
    fn a_removal_takes_the_names_below_a_folder_and_not_those_that_begin_alike() {
        let mut names = BTreeMap::from(
            ["/a", "/a/1", "/a/1-x", "/a/1/b", "/a/1/b/c", "/a/10"]
                .map(|name| (PathBuf::from(name), ())),
        );
        remove_below(&mut names, Path::new("/a/1"));
        assert_eq!(
            Vec::from_iter(names.into_keys()),
            ["/a", "/a/1-x", "/a/10"].map(PathBuf::from)
        );
    }

    #[test]
    fn only_the_selected_call_fails() {
        let folder = tempfile::tempdir().unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        disk.set_fault(Some(Fault {
            failure: Failure::Device,
            at: 2,
            lasting: false,
            kind: None,
        }));
        let path = folder.path().join("a");
        let error = fs::write_durably(&path, b"x").unwrap_err();
        assert!(error.to_string().contains("cannot sync"), "{error}");
        fs::write_durably(&path, b"y").unwrap();
        assert_eq!(disk.refused(), [Kind::Sync]);
    }

    #[test]
    fn a_full_disk_takes_half_of_a_write_and_lets_files_be_removed() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        let mut file = fs::File::create_new(&path).unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        disk.set_fault(Some(Fault {
            failure: Failure::NoSpace,
            at: 0,
            lasting: true,
            kind: None,
        }));
        let error = file.write_all(b"12345678").unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        assert_eq!(fs::read(&path).unwrap(), b"1234");
        file.set_len(0).unwrap();
        fs::remove_file(&path).unwrap();
    }
}
