//! Dropping root privileges, and setting file owners and permissions.

use super::fs;
use nix::sys::stat::{self, Mode};
use nix::unistd::{self, AccessFlags, Gid, Uid};
use std::io;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown};
use std::path::Path;

/// A numeric user id and group id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct User {
    uid: u32,
    gid: u32,
}

/// Whether this process runs as root.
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
/// The path does not exist, or belongs to another user.
pub fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode))
        .map_err(|error| write_error(path, &error))
}

/// Keeps the files and folders that this process creates from users outside their group. Call it
/// before other threads create any.
pub fn close_new_files_to_others() {
    let before = stat::umask(Mode::S_IRWXO);
    stat::umask(before | Mode::S_IRWXO);
}

/// Gives users outside the group the access to a new file or folder that they have to `model`, a
/// folder above it.
///
/// # Errors
/// A path does not exist, or `path` belongs to another user.
pub fn share_with_others_like(path: &Path, model: &Path) -> io::Result<()> {
    let of_others = model.metadata()?.mode() & 0o007;
    if of_others == 0 {
        return Ok(());
    }
    let metadata = path.metadata()?;
    let wanted = if metadata.is_dir() {
        of_others
    } else {
        of_others & 0o006
    };
    set_mode(path, (metadata.mode() & 0o7777) | wanted)
}

/// Durably replaces a file with one that is never readable by other users. Creates the parent
/// folder.
///
/// # Errors
/// The folder cannot be written.
pub fn write_secret(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let folder = path
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty())
        .unwrap_or(Path::new("."));
    let temporary = path.with_extension("secret");
    fs::create_folders(folder)?;
    fs::remove_file_if_exists(&temporary)?;
    let created = fs::File::create_secret(&temporary);
    let written = created.and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_all()));
    written.map_err(|error| write_error(path, &error))?;
    fs::rename(&temporary, path)?;
    fs::sync_folder(folder)
}

fn write_error(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(
        error.kind(),
        format!("cannot write [{}]: {error}", path.display()),
    )
}

impl User {
    /// Returns the owner of a file or folder.
    ///
    /// # Errors
    /// The path does not exist.
    pub fn owner(path: &Path) -> io::Result<Self> {
        path.metadata().map(|metadata| Self {
            uid: metadata.uid(),
            gid: metadata.gid(),
        })
    }

    /// Reads `UID:GID`.
    pub fn parse(text: &str) -> Option<Self> {
        // The kernel interprets `u32::MAX` as "no change".
        let id = |text: &str| text.parse().ok().filter(|id| *id != u32::MAX);
        let (uid, gid) = text.split_once(':')?;
        Some(Self {
            uid: id(uid)?,
            gid: id(gid)?,
        })
    }

    /// Makes this user the owner of `folder` and its contents, and permanently switches every
    /// thread of the process to that user.
    ///
    /// # Errors
    /// Root lacks a required capability, or the user cannot access the folder. The process then
    /// still runs as root.
    pub fn take_over(self, folder: &Path) -> io::Result<()> {
        // The folders that are created on the way are closed to others, so they must be this user's
        // too.
        let first_missing = folder
            .ancestors()
            .take_while(|path| !path.as_os_str().is_empty() && !fs::exists(path))
            .last();
        fs::create_folders(folder)?;
        if let Some(created) = first_missing {
            self.own(created)?;
        }
        let folder = folder.canonicalize()?;
        unistd::setgroups(&[])?;
        unistd::setgid(Gid::from_raw(self.gid))?;
        // Check that the user can access the folder before changing any owner.
        unistd::seteuid(Uid::from_raw(self.uid))?;
        let reached = folder.metadata();
        unistd::seteuid(unistd::ROOT)?;
        reached?;
        self.own(&folder)?;
        Ok(unistd::setuid(Uid::from_raw(self.uid))?)
    }

    /// Makes this user the owner of `path` and its contents. Visits every file, because a folder
    /// that the user owns may contain files that root owns. Symbolic links are not followed.
    ///
    /// # Errors
    /// The process may not change owners.
    pub fn own(self, path: &Path) -> io::Result<()> {
        let metadata = path.symlink_metadata()?;
        if metadata.is_dir() {
            std::fs::read_dir(path)?.try_for_each(|entry| self.own(&entry?.path()))?;
        }
        if metadata.uid() == self.uid {
            Ok(())
        } else {
            lchown(path, Some(self.uid), Some(self.gid))
        }
    }
}
