//! Files. Every error names the file. Blocking: call from the blocking pool.

use super::disk::{self, FileId, Kind};
use super::disk_monitor::timed;
use std::io::{self, Read as _, Seek as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

/// A file for appending and positioned reading.
#[derive(Debug)]
pub struct File {
    inner: std::fs::File,
    path: PathBuf,
    /// Set by a failed sync. The contents of the disk are then unknown, so later writes and syncs
    /// must fail.
    poisoned: AtomicBool,
    /// Its id on a test disk.
    id: FileId,
}

fn with_path(path: &Path, what: &str) -> impl FnOnce(io::Error) -> io::Error {
    move |error| {
        io::Error::new(
            error.kind(),
            format!("cannot {what} [{}]: {error}", path.display()),
        )
    }
}

/// A failed sync is never reported as a full disk. Whatever the error code, the data may be lost,
/// and a retry does not bring it back.
fn not_durable(path: &Path) -> impl FnOnce(io::Error) -> io::Error {
    move |error| io::Error::other(format!("cannot sync [{}]: {error}", path.display()))
}

impl File {
    fn new(inner: std::fs::File, path: &Path, id: FileId) -> File {
        File {
            inner,
            path: path.to_owned(),
            poisoned: AtomicBool::new(false),
            id,
        }
    }

    fn check(&self) -> io::Result<()> {
        if self.poisoned.load(Ordering::Acquire) {
            return Err(io::Error::other(format!(
                "an earlier sync of [{}] failed",
                self.path.display()
            )));
        }
        Ok(())
    }

    /// Creates a file that must not exist.
    pub fn create_new(path: &Path) -> io::Result<File> {
        Self::make(
            path,
            std::fs::OpenOptions::new()
                .read(true)
                .write(true)
                .create_new(true),
        )
    }

    /// Creates a file that must not exist, and that only its owner may read.
    pub fn create_secret(path: &Path) -> io::Result<File> {
        Self::make(
            path,
            std::fs::OpenOptions::new()
                .write(true)
                .create_new(true)
                .mode(0o600),
        )
    }

    /// Creates a file, emptied when it exists.
    pub fn create(path: &Path) -> io::Result<File> {
        Self::make(
            path,
            std::fs::OpenOptions::new()
                .read(true)
                .write(true)
                .create(true)
                .truncate(true),
        )
    }

    fn make(path: &Path, options: &std::fs::OpenOptions) -> io::Result<File> {
        let made = timed(path, Kind::Create, || match disk::of(path) {
            Some(disk) => disk.create(path, || options.open(path)),
            None => options.open(path).map(|inner| (inner, 0)),
        });
        let (inner, id) = made.map_err(with_path(path, "create"))?;
        Ok(File::new(inner, path, id))
    }

    /// Opens a file for reading and writing.
    pub fn open(path: &Path) -> io::Result<File> {
        Self::existing(path, std::fs::OpenOptions::new().read(true).write(true))
    }

    /// Opens a file for reading and writing, and creates it if there is none. The disk monitor
    /// times both.
    pub fn open_or_create(path: &Path) -> io::Result<File> {
        match timed(path, Kind::Write, || {
            std::fs::OpenOptions::new()
                .read(true)
                .write(true)
                .open(path)
        }) {
            Ok(inner) => Ok(File::new(
                inner,
                path,
                disk::of(path).map_or(0, |disk| disk.opened(path)),
            )),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Self::create_new(path),
            Err(error) => Err(with_path(path, "open")(error)),
        }
    }

    /// Opens a file for reading.
    pub fn open_read(path: &Path) -> io::Result<File> {
        Self::existing(path, std::fs::OpenOptions::new().read(true))
    }

    fn existing(path: &Path, options: &std::fs::OpenOptions) -> io::Result<File> {
        let inner = options.open(path).map_err(with_path(path, "open"))?;
        let id = disk::of(path).map_or(0, |disk| disk.opened(path));
        Ok(File::new(inner, path, id))
    }

    /// The path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Its length in bytes.
    pub fn len(&self) -> io::Result<u64> {
        Ok(self
            .inner
            .metadata()
            .map_err(with_path(&self.path, "stat"))?
            .len())
    }

    /// Whether the file is empty.
    pub fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Writes all of `bytes` at the current end of what was written through this handle.
    pub fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.check()?;
        disk::condition::check_growth(&self.path, u64::MAX)
            .map_err(with_path(&self.path, "write"))?;
        let written = timed(&self.path, Kind::Write, || match disk::of(&self.path) {
            Some(disk) => {
                let offset = self.inner.stream_position()?;
                disk.write(self.id, offset, bytes, |part| self.inner.write_all(part))
            }
            None => self.inner.write_all(bytes),
        });
        written.map_err(with_path(&self.path, "write"))
    }

    /// Writes all of `bytes` at `offset`.
    pub fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.check()?;
        disk::condition::check_growth(&self.path, offset + bytes.len() as u64)
            .map_err(with_path(&self.path, "write"))?;
        let write =
            |part: &[u8]| std::os::unix::fs::FileExt::write_all_at(&self.inner, part, offset);
        let written = timed(&self.path, Kind::Write, || match disk::of(&self.path) {
            Some(disk) => disk.write(self.id, offset, bytes, write),
            None => write(bytes),
        });
        written.map_err(with_path(&self.path, "write"))
    }

    /// Reads exactly `buffer.len()` bytes at `offset`.
    pub fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        disk::check_read(&self.path, offset, buffer.len())
            .map_err(with_path(&self.path, "read"))?;
        std::os::unix::fs::FileExt::read_exact_at(&self.inner, buffer, offset)
            .map_err(with_path(&self.path, "read"))
    }

    /// Like [`Self::read_exact_at`], but from the disk itself: the bytes neither come from the page
    /// cache nor displace anything there. `offset` must be a multiple of 4,096, and no other thread
    /// may use this handle. A file system that cannot do this is read as usual.
    pub fn read_uncached_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        disk::check_read(&self.path, offset, buffer.len())
            .map_err(with_path(&self.path, "read"))?;
        if !super::simulation::is_active() && self.read_directly(buffer, offset).is_ok() {
            return Ok(());
        }
        // This also gives the error if the bytes are unreadable.
        self.read_exact_at(buffer, offset)
    }

    fn read_directly(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        const ALIGNMENT: usize = 4_096;
        let flags = rustix::fs::fcntl_getfl(&self.inner)?;
        rustix::fs::fcntl_setfl(&self.inner, flags | rustix::fs::OFlags::DIRECT)?;

        let length = buffer.len().next_multiple_of(ALIGNMENT);
        let mut memory = vec![0; length + ALIGNMENT];
        let start = memory.as_ptr().addr().next_multiple_of(ALIGNMENT) - memory.as_ptr().addr();
        let aligned = &mut memory[start..start + length];
        let read = std::os::unix::fs::FileExt::read_at(&self.inner, aligned, offset);
        rustix::fs::fcntl_setfl(&self.inner, flags)?;

        if read? < buffer.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        buffer.copy_from_slice(&aligned[..buffer.len()]);
        Ok(())
    }

    /// Reads at most `buffer.len()` bytes at `offset`.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        disk::check_read(&self.path, offset, buffer.len())
            .map_err(with_path(&self.path, "read"))?;
        std::os::unix::fs::FileExt::read_at(&self.inner, buffer, offset)
            .map_err(with_path(&self.path, "read"))
    }

    /// Truncates or extends the file.
    pub fn set_len(&self, length: u64) -> io::Result<()> {
        self.resize(length, "truncate", || self.inner.set_len(length))
    }

    /// Preallocates space up to `length`. The new range reads as zeros, and writing to it changes
    /// no metadata.
    pub fn allocate(&self, length: u64) -> io::Result<()> {
        disk::condition::check_growth(&self.path, length)
            .map_err(with_path(&self.path, "allocate"))?;
        let flags = rustix::fs::FallocateFlags::empty();
        self.resize(length, "allocate", || {
            Ok(rustix::fs::fallocate(&self.inner, flags, 0, length)?)
        })
    }

    fn resize(
        &self,
        length: u64,
        what: &str,
        resize: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        self.check()?;
        let done = timed(&self.path, Kind::SetLength, || match disk::of(&self.path) {
            Some(disk) => disk.set_length(self.id, length, resize),
            None => resize(),
        });
        done.map_err(with_path(&self.path, what))
    }

    /// Makes the content durable (`fdatasync`). After a failure, all writes and syncs fail, because
    /// the kernel may have dropped the dirty pages.
    pub fn sync_data(&self) -> io::Result<()> {
        self.synced(std::fs::File::sync_data)
    }

    /// Makes content and metadata durable (`fsync`). A failure is final as with
    /// [`Self::sync_data`].
    pub fn sync_all(&self) -> io::Result<()> {
        self.synced(std::fs::File::sync_all)
    }

    fn synced(&self, sync: impl FnOnce(&std::fs::File) -> io::Result<()>) -> io::Result<()> {
        self.check()?;
        let done = timed(&self.path, Kind::Sync, || match disk::of(&self.path) {
            Some(disk) => disk.sync(&self.path, self.id),
            None => sync(&self.inner),
        });
        done.map_err(|error| {
            self.poisoned.store(true, Ordering::Release);
            not_durable(&self.path)(error)
        })
    }

    /// Takes the exclusive lock on the file; false when another process or handle holds it.
    pub fn try_lock(&self) -> io::Result<bool> {
        match self.inner.try_lock() {
            Ok(()) => Ok(true),
            Err(std::fs::TryLockError::WouldBlock) => Ok(false),
            Err(std::fs::TryLockError::Error(error)) => Err(with_path(&self.path, "lock")(error)),
        }
    }
}

/// A file of up to this many bytes is read rather than mapped: a mapping costs more than copying so
/// little.
const READ_BYTES_MAX: u64 = 16 << 10;

/// The bytes of a file that is never changed in place. Cheap to clone. The bytes stay valid while
/// any clone exists, even after the file is removed.
#[derive(Clone)]
pub enum Contents {
    /// A small file, read into memory.
    Read(Arc<[u8]>),
    /// A large file, memory-mapped.
    Mapped(Arc<memmap2::Mmap>),
}

impl std::ops::Deref for Contents {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Contents::Read(bytes) => bytes,
            Contents::Mapped(mapped) => mapped,
        }
    }
}

/// A weak reference to [`Contents`].
#[derive(Clone)]
pub enum WeakContents {
    /// See [`Contents::Read`].
    Read(Weak<[u8]>),
    /// See [`Contents::Mapped`].
    Mapped(Weak<memmap2::Mmap>),
}

impl Contents {
    /// Returns a weak reference to these contents.
    pub fn downgrade(&self) -> WeakContents {
        match self {
            Contents::Read(bytes) => WeakContents::Read(Arc::downgrade(bytes)),
            Contents::Mapped(mapped) => WeakContents::Mapped(Arc::downgrade(mapped)),
        }
    }
}

impl WeakContents {
    /// Returns the contents if they are still referenced.
    pub fn upgrade(&self) -> Option<Contents> {
        match self {
            WeakContents::Read(bytes) => bytes.upgrade().map(Contents::Read),
            WeakContents::Mapped(mapped) => mapped.upgrade().map(Contents::Mapped),
        }
    }
}

#[allow(
    unsafe_code,
    reason = "the trait promises that the bytes do not move with the value, which nothing can check"
)]
// SAFETY: the bytes belong to the shared allocation or mapping, which stays where it is when the
// handle moves or is cloned.
unsafe impl stable_deref_trait::StableDeref for Contents {}

/// Returns the bytes of a file that is no longer written.
pub fn contents(path: &Path) -> io::Result<Contents> {
    let mut file = std::fs::File::open(path).map_err(with_path(path, "open"))?;
    let length = file.metadata().map_err(with_path(path, "stat"))?.len();
    if length > READ_BYTES_MAX {
        return Ok(Contents::Mapped(Arc::new(
            map_file(&file).map_err(with_path(path, "map"))?,
        )));
    }
    let mut bytes = Vec::with_capacity(usize::try_from(length).unwrap_or(0) + 1);
    file.read_to_end(&mut bytes)
        .map_err(with_path(path, "read"))?;
    Ok(Contents::Read(bytes.into()))
}

#[allow(
    unsafe_code,
    reason = "mapping a file is unsafe by nature; ours are written once and never changed in place"
)]
fn map_file(file: &std::fs::File) -> io::Result<memmap2::Mmap> {
    // SAFETY: segment files are immutable once written, and the data directory is locked against
    // other processes.
    unsafe { memmap2::Mmap::map(file) }
}

/// Starts to read a part of a mapped file from the disk. A page fault would wait for it, and read
/// megabytes around it as well.
#[allow(
    unsafe_code,
    reason = "no library offers this advice for a borrowed part of a mapping"
)]
pub fn will_need(bytes: &[u8]) {
    use nix::libc;
    // SAFETY: this only reads a constant of the system.
    let page_bytes = usize::try_from(unsafe { libc::sysconf(libc::_SC_PAGESIZE) }).unwrap_or(1);
    let offset = bytes.as_ptr().addr() % page_bytes;
    // SAFETY: the range covers only pages of `bytes`, and this advice changes neither contents nor
    // mappings. A failure costs only time.
    unsafe {
        libc::madvise(
            bytes.as_ptr().wrapping_sub(offset).cast_mut().cast(),
            offset + bytes.len(),
            libc::MADV_WILLNEED,
        )
    };
}

/// Returns a number that grows when this thread reads from a disk rather than from the page cache,
/// also through a mapping.
pub fn disk_reads_of_thread() -> u64 {
    use nix::sys::resource::{UsageWho, getrusage};
    let Ok(usage) = getrusage(UsageWho::RUSAGE_THREAD) else {
        return 0;
    };
    u64::try_from(
        usage
            .major_page_faults()
            .saturating_add(usage.block_reads()),
    )
    .unwrap_or(0)
}

/// Reads a whole file.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .map_err(with_path(path, "open"))?
        .read_to_end(&mut bytes)
        .map_err(with_path(path, "read"))?;
    Ok(bytes)
}

/// Reads a whole file, or `None` when there is none.
pub fn read_if_exists(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Replaces a file durably: a temporary file is written and synced, renamed over it, and the folder
/// is synced. After a crash the file holds the old or the new content, whole.
pub fn write_durably(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = path.with_extension("tmp");
    let written = File::create(&temporary).and_then(|mut file| {
        file.write_all(bytes)?;
        file.sync_data()
    });
    if let Err(error) = written {
        if error.kind() == io::ErrorKind::StorageFull {
            // A partial file is useless, and its space may be needed.
            remove_file_if_exists(&temporary)?;
        }
        return Err(error);
    }
    rename(&temporary, path)?;
    match path.parent() {
        Some(folder) => sync_folder(folder),
        None => Ok(()),
    }
}

/// Renames a file. Not durable until the folder is synced.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    let rename = || std::fs::rename(from, to);
    let done = timed(from, Kind::Rename, || match disk::of(from) {
        Some(disk) => disk.rename(from, to, rename),
        None => rename(),
    });
    done.map_err(with_path(from, "rename"))
}

/// Creates a hard link. Not durable until the folder is synced.
pub fn hard_link(from: &Path, to: &Path) -> io::Result<()> {
    let link = || std::fs::hard_link(from, to);
    let linked = timed(to, Kind::Create, || match disk::of(to) {
        Some(disk) => disk.hard_link(from, to, link),
        None => link(),
    });
    linked.map_err(with_path(from, "link"))
}

/// Makes the entries of a folder durable.
pub fn sync_folder(folder: &Path) -> io::Result<()> {
    let done = timed(folder, Kind::SyncFolder, || match disk::of(folder) {
        Some(disk) => disk.sync_folder(folder),
        None => std::fs::File::open(folder).and_then(|opened| opened.sync_all()),
    });
    done.map_err(not_durable(folder))
}

/// Creates a folder and its parents, each made durable in its own parent.
pub fn create_folders(folder: &Path) -> io::Result<()> {
    check_length(folder)?;
    if folder.is_dir() {
        return Ok(());
    }
    let above = match folder.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    create_folders(above)?;
    let create = || match std::fs::create_dir(folder) {
        // Another thread or process created it first.
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists && folder.is_dir() => Ok(()),
        other => other,
    };
    let done = timed(folder, Kind::CreateFolder, || match disk::of(folder) {
        Some(disk) => disk.create_folder(folder, create),
        None => create(),
    });
    done.map_err(with_path(folder, "create"))?;
    sync_folder(above)
}

/// Refuses a path that is longer than Linux allows, before its components are walked.
pub fn check_length(path: &Path) -> io::Result<()> {
    const BYTES_MAX: usize = 4_096;
    if path.as_os_str().len() > BYTES_MAX {
        return Err(io::Error::new(
            io::ErrorKind::InvalidFilename,
            format!("a path may have at most {BYTES_MAX} bytes"),
        ));
    }
    Ok(())
}

fn remove(path: &Path, remove: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    // Not timed: removing a large folder takes long on a healthy disk.
    disk::condition::inject(path, Kind::Remove, &mut None)?;
    match disk::of(path) {
        Some(disk) => disk.remove(path, remove),
        None => remove(),
    }
}

/// Removes a file.
pub fn remove_file(path: &Path) -> io::Result<()> {
    remove(path, || std::fs::remove_file(path)).map_err(with_path(path, "remove"))
}

/// Removes a file; no error when there is none.
pub fn remove_file_if_exists(path: &Path) -> io::Result<()> {
    match remove(path, || std::fs::remove_file(path)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(with_path(path, "remove")(error))
        }
        _ => Ok(()),
    }
}

/// Removes a folder with all it holds; no error when there is none.
pub fn remove_folder(path: &Path) -> io::Result<()> {
    match remove(path, || std::fs::remove_dir_all(path)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(with_path(path, "remove")(error))
        }
        _ => Ok(()),
    }
}

/// The names in a folder, sorted; empty when the folder does not exist.
pub fn list(folder: &Path) -> io::Result<Vec<String>> {
    let entries = match std::fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(with_path(folder, "list")(error)),
    };
    let mut names = Vec::new();
    for entry in entries {
        names.push(
            entry
                .map_err(with_path(folder, "list"))?
                .file_name()
                .to_string_lossy()
                .into_owned(),
        );
    }
    names.sort();
    Ok(names)
}

/// Returns the absolute path of an existing file or folder, with all links resolved.
pub fn canonicalize(path: &Path) -> io::Result<PathBuf> {
    std::fs::canonicalize(path).map_err(with_path(path, "resolve"))
}

/// Whether the path exists.
pub fn exists(path: &Path) -> bool {
    path.exists()
}

/// Returns what tells a file or folder from its copies: when it was made, or else its inode. It
/// stays the same if the folder is renamed, or its disk is mounted elsewhere or copied block by
/// block.
pub fn birthmark(path: &Path) -> io::Result<String> {
    // A simulated disk is written to a new folder at each restart.
    if super::simulation::is_active() {
        return Ok("simulated".to_owned());
    }
    let metadata = std::fs::metadata(path).map_err(with_path(path, "read"))?;
    let made = metadata
        .created()
        .ok()
        .and_then(|made| made.duration_since(std::time::UNIX_EPOCH).ok())
        .filter(|made| !made.is_zero());
    Ok(made.map_or_else(
        || format!("inode {}", std::os::unix::fs::MetadataExt::ino(&metadata)),
        |made| format!("made {}", made.as_nanos()),
    ))
}

/// The size and free space of a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskSpace {
    /// The total size in bytes.
    pub total: u64,
    /// The bytes available to this process.
    pub available: u64,
}

/// Returns the space of the disk that holds a file or folder.
pub fn disk_space(path: &Path) -> io::Result<DiskSpace> {
    if let Some(space) = disk::condition::space(path) {
        return Ok(space);
    }
    if let Some(world) = super::simulation::world() {
        return Ok(world.disk_space());
    }
    let found = rustix::fs::statvfs(path)
        .map_err(|error| with_path(path, "stat the disk of")(error.into()))?;
    Ok(DiskSpace {
        total: found.f_blocks * found.f_frsize,
        available: found.f_bavail * found.f_frsize,
    })
}

/// Returns the number of the device that holds a file or folder.
pub fn device(path: &Path) -> io::Result<u64> {
    Ok(std::os::unix::fs::MetadataExt::dev(
        &std::fs::metadata(path).map_err(with_path(path, "stat"))?,
    ))
}

/// The length of a file in bytes.
pub fn file_len(path: &Path) -> io::Result<u64> {
    Ok(std::fs::metadata(path)
        .map_err(with_path(path, "stat"))?
        .len())
}

/// When a file was last written, in epoch milliseconds.
pub fn modified_millis(path: &Path) -> io::Result<i64> {
    use std::os::unix::fs::MetadataExt as _;
    let found = std::fs::metadata(path).map_err(with_path(path, "stat"))?;
    Ok(found
        .mtime()
        .saturating_mul(1_000)
        .saturating_add(found.mtime_nsec() / 1_000_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_file() {
        let error = read(Path::new("no/such/file")).unwrap_err();
        assert!(error.to_string().contains("no/such/file"), "{error}");
    }

    #[test]
    fn a_durable_write_replaces_the_whole_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.json");
        write_durably(&path, b"a longer text").unwrap();
        write_durably(&path, b"short").unwrap();
        assert_eq!(read(&path).unwrap(), b"short");
    }

    #[test]
    fn a_file_whose_sync_failed_is_never_written_or_synced_again() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let mut file = File::create(&path).unwrap();
        file.write_all(b"a").unwrap();
        assert!(
            file.synced(|_| Err(io::Error::other("the disk is gone")))
                .is_err()
        );
        for outcome in [
            file.sync_data(),
            file.sync_all(),
            file.write_all_at(b"b", 0),
            file.set_len(0),
            file.allocate(9),
            file.write_all(b"b"),
        ] {
            assert!(outcome.unwrap_err().to_string().contains("an earlier sync"));
        }
        assert_eq!(read(&path).unwrap(), b"a");
    }

    #[test]
    fn preallocated_space_reads_as_zeros_and_existing_bytes_are_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let mut file = File::create(&path).unwrap();
        file.write_all(b"a").unwrap();
        file.allocate(3).unwrap();
        assert_eq!(read(&path).unwrap(), b"a\0\0");
    }

    #[test]
    fn available_space_does_not_exceed_total_space() {
        let folder = tempfile::tempdir().unwrap();
        let space = disk_space(folder.path()).unwrap();
        assert!(
            space.total > 0 && space.available <= space.total,
            "{space:?}"
        );
        assert!(disk_space(Path::new("no/such/folder")).is_err());
    }

    #[test]
    fn a_file_lock_is_exclusive() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        let first = File::create(&path).unwrap();
        assert!(first.try_lock().unwrap());
        let second = File::open(&path).unwrap();
        assert!(!second.try_lock().unwrap());
    }
}
