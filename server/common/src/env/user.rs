//! Who may read and write: giving up root, and the modes of files.

use super::fs;
use nix::unistd::{self, AccessFlags, Gid, Uid};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, lchown};
use std::path::Path;

/// A user and a group, by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct User {
    uid: u32,
    gid: u32,
}

/// Whether this process has the rights of root.
pub fn is_root() -> bool {
    Uid::effective().is_root()
}

/// Whether this process may create files in `folder`.
pub fn may_write(folder: &Path) -> bool {
    unistd::eaccess(folder, AccessFlags::W_OK | AccessFlags::X_OK).is_ok()
}

/// Sets the permission bits of a file or folder.
///
/// # Errors
/// It is missing, or belongs to another user.
pub fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode)).map_err(|error| named(path, &error))
}

/// Replaces a file durably with one that no other user can read at any moment. Creates its folder.
///
/// # Errors
/// The folder cannot be written.
pub fn write_secret(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let temporary = path.with_extension("secret");
    fs::create_folders(folder)?;
    fs::remove_file_if_exists(&temporary)?;
    let created = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&temporary);
    let written = created.and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_all()));
    written.map_err(|error| named(path, &error))?;
    fs::rename(&temporary, path)?;
    fs::sync_folder(folder)
}

fn named(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("cannot write [{}]: {error}", path.display()))
}

impl User {
    /// Reads `UID:GID`.
    pub fn parse(text: &str) -> Option<Self> {
        // To the kernel the highest number means "no change".
        let id = |text: &str| text.parse().ok().filter(|id| *id != u32::MAX);
        let (uid, gid) = text.split_once(':')?;
        Some(Self { uid: id(uid)?, gid: id(gid)? })
    }

    /// Gives `folder` and all in it to this user, and makes every thread of the process run as that user for good.
    ///
    /// # Errors
    /// Root lacks a capability for it, or the user could not reach the folder. The process is still root then.
    pub fn take_over(self, folder: &Path) -> io::Result<()> {
        fs::create_folders(folder)?;
        let folder = folder.canonicalize()?;
        unistd::setgroups(&[])?;
        unistd::setgid(Gid::from_raw(self.gid))?;
        // A trial, before any file changes hands.
        unistd::seteuid(Uid::from_raw(self.uid))?;
        let reached = folder.metadata();
        unistd::seteuid(unistd::ROOT)?;
        reached?;
        self.own(&folder)?;
        Ok(unistd::setuid(Uid::from_raw(self.uid))?)
    }

    /// Gives `path` and all in it to this user. Looks at every file, because a folder of the user may hold files of root. Symbolic links
    /// are not followed.
    ///
    /// # Errors
    /// The process may not change owners.
    pub fn own(self, path: &Path) -> io::Result<()> {
        let metadata = path.symlink_metadata()?;
        if metadata.is_dir() {
            std::fs::read_dir(path)?.try_for_each(|entry| self.own(&entry?.path()))?;
        }
        if metadata.uid() == self.uid { Ok(()) } else { lchown(path, Some(self.uid), Some(self.gid)) }
    }
}
