//! The folder of the demo: its contents and its lock.
//!
//! The lock file marks a folder as the demo's. The supervisor holds a POSIX lock on it, because the
//! kernel reports which process holds such a lock, whereas a pid stored in a file may have been
//! reused. A process loses the lock when it closes any handle of the file, so the supervisor opens
//! the file only once.

use super::ports::{FIRST_MAX, NODES, Ports};
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use nix::unistd::Pid;
use serde_json::Value;
use std::fs::{File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use tandem_common::env::fs;
use tandem_common::{Error, Result};

const LOCK: &str = "tandem-demo.lock";
/// The file with the state that is kept between runs.
const NOTES: &str = "tandem-demo.json";
/// The temporary file that a crash may leave while the notes are written.
const NOTES_UNFINISHED: &str = "tandem-demo.tmp";
/// The key of the archive of a protected demo.
pub(super) const ARCHIVE_KEY: &str = "tandem-demo.key";
/// The `path.repo` of the nodes.
pub(super) const SNAPSHOTS: &str = "snapshots";

/// A folder that the demo has used, or may use.
#[derive(Debug)]
pub(super) struct Folder {
    path: PathBuf,
}

impl Folder {
    pub(super) fn at(path: &Path) -> Result<Self> {
        Ok(Self {
            path: std::path::absolute(path)?,
        })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn log(&self, node: usize) -> PathBuf {
        self.path.join(format!("{}.log", NODES[node]))
    }

    fn is_marked(&self) -> bool {
        fs::exists(&self.path.join(LOCK))
    }

    fn open_lock(&self, options: &mut OpenOptions) -> io::Result<File> {
        let path = self.path.join(LOCK);
        options.read(true).open(&path).map_err(|error| {
            io::Error::new(
                error.kind(),
                format!("cannot open [{}]: {error}", path.display()),
            )
        })
    }

    /// Fails for a folder that holds files and is not the demo's.
    pub(super) fn refuse_foreign(&self) -> Result<()> {
        if !self.is_marked() && !fs::list(&self.path)?.is_empty() {
            return Err(Error::illegal_argument(format!(
                "[{}] holds other files; name an empty folder with --data",
                self.path.display()
            )));
        }
        Ok(())
    }

    /// Locks the folder for this process, until the returned file is closed.
    ///
    /// # Errors
    /// The folder holds files and is not the demo's; another supervisor has locked it.
    pub(super) fn claim(&self) -> Result<File> {
        let is_new = !fs::exists(&self.path);
        self.refuse_foreign()?;
        fs::create_folders(&self.path)?;
        let file = self.open_lock(OpenOptions::new().write(true).create(true).truncate(false))?;
        fcntl(&file, FcntlArg::F_SETLK(&whole_file())).map_err(|error| {
            Error::illegal_argument(format!(
                "another demo seems to run in [{}]: {error}",
                self.path.display()
            ))
        })?;
        if is_new {
            self.note("made_folder", true.into())?;
        }
        Ok(file)
    }

    /// Returns the supervisor that runs in the folder. The supervisor itself must not call this,
    /// because it would lose its lock.
    pub(super) fn supervisor(&self) -> Result<Option<Pid>> {
        if !self.is_marked() {
            return Ok(None);
        }
        let mut lock = whole_file();
        fcntl(
            self.open_lock(&mut OpenOptions::new())?,
            FcntlArg::F_GETLK(&mut lock),
        )
        .map_err(io::Error::from)?;
        match lock.l_pid {
            _ if libc::c_int::from(lock.l_type) == libc::F_UNLCK => Ok(None),
            pid @ 1.. => Ok(Some(Pid::from_raw(pid))),
            _ => Err(Error::illegal_argument(format!(
                "the demo in [{}] runs in another container or machine",
                self.path.display()
            ))),
        }
    }

    /// The notes; none if they cannot be read.
    pub(super) fn notes(&self) -> Value {
        let notes = fs::read(&self.path.join(NOTES))
            .ok()
            .and_then(|bytes| serde_json::from_slice(&bytes).ok());
        notes.filter(Value::is_object).unwrap_or_default()
    }

    /// Changes one of the notes.
    pub(super) fn note(&self, key: &str, value: Value) -> Result<()> {
        let mut notes = self.notes();
        notes[key] = value;
        Ok(fs::write_durably(
            &self.path.join(NOTES),
            format!("{notes}\n").as_bytes(),
        )?)
    }

    /// Whether the folder is that of a protected demo; `None` if no demo has started in it.
    pub(super) fn is_protected(&self) -> Option<bool> {
        let notes = self.notes();
        notes["started"]
            .is_object()
            .then(|| notes["protected"] == true)
    }

    /// The ports of the last start.
    pub(super) fn ports(&self) -> Option<Ports> {
        let first = self.notes()["started"]["port"]
            .as_i64()
            .filter(|port| (1..=FIRST_MAX).contains(port))?;
        u16::try_from(first).ok().map(Ports)
    }

    /// The ports of this supervisor, once it has chosen them.
    pub(super) fn ports_of(&self, supervisor: Pid) -> Option<Ports> {
        (self.notes()["started"]["pid"] == supervisor.as_raw()).then(|| self.ports())?
    }

    /// Removes the files that the demo created, and nothing else. Returns whether there was a demo.
    pub(super) fn clean(&self) -> Result<bool> {
        if !self.is_marked() {
            return Ok(false);
        }
        let _lock = self.claim()?;
        let is_own = self.notes()["made_folder"] == true;
        for (node, name) in NODES.iter().enumerate() {
            fs::remove_folder(&self.path.join(name))?;
            fs::remove_file_if_exists(&self.log(node))?;
        }
        fs::remove_folder(&self.path.join(SNAPSHOTS))?;
        // The lock file is removed last, so that an interrupted removal can be finished.
        for name in [ARCHIVE_KEY, NOTES_UNFINISHED, NOTES, LOCK] {
            fs::remove_file_if_exists(&self.path.join(name))?;
        }
        if is_own && fs::list(&self.path)?.is_empty() {
            std::fs::remove_dir(&self.path)?;
        }
        Ok(true)
    }
}

fn whole_file() -> libc::flock {
    libc::flock {
        l_type: libc::F_WRLCK as libc::c_short,
        l_whence: libc::SEEK_SET as libc::c_short,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_created_by_the_demo_are_removed() {
        let root = tempfile::tempdir().unwrap();
        let folder = Folder::at(&root.path().join("demo")).unwrap();
        drop(folder.claim().unwrap());
        fs::create_folders(&folder.path().join("east-1/index")).unwrap();
        assert!(folder.clean().unwrap());
        assert_eq!(fs::list(root.path()).unwrap(), Vec::<String>::new());

        drop(folder.claim().unwrap());
        fs::create_folders(&folder.path().join("mine")).unwrap();
        assert!(folder.clean().unwrap());
        assert_eq!(fs::list(folder.path()).unwrap(), ["mine"]);
    }

    #[test]
    fn a_folder_with_other_files_is_left_alone() {
        let root = tempfile::tempdir().unwrap();
        let folder = Folder::at(root.path()).unwrap();
        fs::create_folders(&root.path().join("snapshots")).unwrap();
        assert!(folder.claim().is_err());
        assert!(!folder.clean().unwrap());
        assert_eq!(fs::list(root.path()).unwrap(), ["snapshots"]);
    }
}
