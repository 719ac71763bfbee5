//! The store of an `fs` repository: a folder inside `path.repo` that all nodes share.
//!
//! Every access resolves symlinks again and rejects a path outside `path.repo`, so a symlink that
//! is created later cannot escape either.
//!
//! Once this node has seen the folder, or the cluster knows of a snapshot in it, only a new
//! registration creates it again. If any write did, the snapshots of a node whose mount is absent
//! would go to its own disk. A promoted standby with a disk of its own knows neither, and begins a
//! new one. A folder that an earlier release may have filled is begun only if it is evidently new.
//! A mount can also hang, so nothing here touches it on a thread that requests need.

use super::http::time_limit;
use super::{Child, Head, RECORD_BYTES_MAX, Source, Store};
use crate::layout::{ARCHIVE, CATALOG, CATALOG_LIST, DATA, ROOT};
use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use tandem_common::env::fs::{self, File};
use tandem_common::env::user;
use tandem_common::ids::random_text_id;
use tandem_common::outside::Outside;
use tandem_common::settings::catalogue::{DATA_PATH, REPOSITORY_PATHS};
use tandem_common::{Error, Result, Settings, blocking, hash, log};
use tandem_state::snapshots::UsedLocations;

/// The size of each write of an upload, in bytes.
const WRITE_BYTES: u64 = 4 << 20;
/// A listing of snapshots' files asks for the length of each. It gets the time of this many bytes,
/// which is over an hour.
const DATA_LISTING_BYTES: u64 = 256 << 20;
/// How many levels of folders a listing descends. The layout has one below `data`.
const DEPTH_MAX: usize = 1;

/// The calls to folders, by their location. One folder can serve all uploads of a node and still be
/// listed. The bound for the node only protects the process: threads exist while their calls last,
/// and dozens of folders can hang before another waits for one.
pub(super) static MOUNTS: Outside = Outside::new("repository", 1_024, 8);

/// A folder inside one of the `path.repo` entries.
#[derive(Clone)]
pub(super) struct Folder {
    root: PathBuf,
    /// The entry of `path.repo` that holds it, resolved.
    allowed: PathBuf,
    /// Exists in the data directory once this node has seen the folder. From then on a missing
    /// folder is an error, and not empty.
    seen_mark: Option<PathBuf>,
    /// A missing folder is an error too if it is at one of these.
    used: Arc<Mutex<UsedLocations>>,
    /// The first entry of `path.repo`, where relative locations begin.
    base: PathBuf,
    /// Its location below `base`, unresolved.
    spelled: PathBuf,
    /// Files that were modified after this time count as missing.
    as_of: Option<i64>,
}

impl Folder {
    /// Finds `location` in `path.repo`. A relative location is relative to the first entry.
    /// Blocking.
    pub(super) fn open(location: &Path, node: &Settings) -> Result<Self> {
        let paths = REPOSITORY_PATHS.get(node);
        let mut entries: Vec<&String> = paths.iter().filter(|path| !path.is_empty()).collect();
        // The entry that the location begins with comes first, because the mount of another may
        // hang.
        entries
            .sort_by_key(|path| !(location.is_absolute() && location.starts_with(path.as_str())));
        for path in entries {
            let Ok(allowed) = resolved(Path::new(path)) else {
                continue;
            };
            if let Some(root) = resolved(&allowed.join(location))
                .ok()
                .filter(|root| root.starts_with(&allowed))
            {
                let base =
                    PathBuf::from(paths.iter().find(|first| !first.is_empty()).unwrap_or(path));
                return Ok(Self {
                    root,
                    allowed,
                    seen_mark: None,
                    used: Arc::default(),
                    spelled: base.join(location),
                    base,
                    as_of: None,
                });
            }
        }
        let hint = if paths.is_empty() {
            " because this setting is empty"
        } else {
            ""
        };
        let location = location.display();
        Err(Error::illegal_argument(format!(
            "location [{location}] doesn't match any of the locations specified by path.repo{hint}"
        )))
    }

    /// Makes every access fail if this node has seen the folder, and it is missing now.
    pub(super) fn that_must_stay(self, node: &Settings) -> Self {
        let name = format!(
            "{:016x}",
            hash::murmur3(self.root.as_os_str().as_encoded_bytes())
        );
        Self {
            seen_mark: Some(
                Path::new(&DATA_PATH.get(node))
                    .join("repositories")
                    .join(name),
            ),
            ..self
        }
    }

    /// Runs `work` on the resolved path of `key`, on a thread that may block.
    fn at<T: Send + 'static>(
        &self,
        key: &str,
        work: impl FnOnce(PathBuf) -> Result<T> + Send + 'static,
    ) -> BoxFuture<'static, Result<T>> {
        self.moving(0, key, work)
    }

    /// Like [`Self::at`], with time to move this many bytes.
    fn moving<T: Send + 'static>(
        &self,
        bytes: u64,
        key: &str,
        work: impl FnOnce(PathBuf) -> Result<T> + Send + 'static,
    ) -> BoxFuture<'static, Result<T>> {
        let folder = self.clone();
        let key = key.to_owned();
        self.call(bytes, move || work(folder.path(&key)?))
    }

    fn call<T: Send + 'static>(
        &self,
        bytes: u64,
        work: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> BoxFuture<'static, Result<T>> {
        let target = self.root.display().to_string();
        Box::pin(async move { MOUNTS.run(&target, time_limit(bytes), work).await? })
    }

    /// Whether a location resolves to this folder. One that ends in another name is not resolved,
    /// because its mount may hang. Blocking.
    fn is_at(&self, location: &str) -> bool {
        let path = self.base.join(location);
        let is_namesake =
            [None, self.root.file_name(), self.spelled.file_name()].contains(&path.file_name());
        is_namesake && resolved(&path).is_ok_and(|root| root == self.root)
    }

    fn check_still_there(&self) -> Result<()> {
        let UsedLocations { known, in_doubt } = self.used.lock().clone();
        if self.seen_mark.is_none() && known.is_empty() && in_doubt.is_empty() {
            return Ok(());
        }
        let own = self.root.join(ROOT);
        let is_among = |locations: &[String]| locations.iter().any(|location| self.is_at(location));
        let refusal = |fault: &str| {
            let cure = "mount its file system, or unregister the repository and register it again to begin an empty one";
            Error::Io {
                reason: format!("the folder [{}] {fault}: {cure}", own.display()),
            }
        };
        if length_of(&own)?.is_none() {
            if self.seen_mark.as_ref().is_some_and(|mark| fs::exists(mark)) || is_among(&known) {
                return Err(refusal("is missing"));
            }
            if is_among(&in_doubt) && !self.is_evidently_new()? {
                return Err(refusal(
                    "is missing, and an earlier release may have put snapshots there",
                ));
            }
            return Ok(());
        }
        if !known.is_empty() && !self.has_catalog()? && is_among(&known) {
            return Err(refusal("has held snapshots, but has no catalog"));
        }
        if let Some(mark) = &self.seen_mark {
            // A full data disk must not stop a snapshot. The next access tries again.
            fs::create_folders(mark).ok();
        }
        Ok(())
    }

    /// Whether the location was never created, in a file system that is there because it has
    /// another repository beside it. An empty location proves nothing, even as a mount point: a
    /// container may have the empty folder below its host's mount. Blocking.
    fn is_evidently_new(&self) -> Result<bool> {
        let parent = parent_of(&self.root);
        let (Ok(device), None) = (fs::device(parent), length_of(&self.root)?) else {
            return Ok(false);
        };
        let is_repository = |name: &String| {
            fs::device(&parent.join(name).join(ROOT)).is_ok_and(|other| other == device)
        };
        Ok(fs::list(parent)?.iter().any(is_repository))
    }

    /// Whether the folder shows that it has held a snapshot. The list of manifests stays when the
    /// last one is deleted. Blocking.
    fn has_catalog(&self) -> Result<bool> {
        Ok(length_of(&self.root.join(CATALOG_LIST))?.is_some()
            || !fs::list(&self.root.join(CATALOG))?.is_empty())
    }

    fn path(&self, key: &str) -> Result<PathBuf> {
        self.check_still_there()?;
        let path = resolved(&self.root.join(key))?;
        if path.starts_with(&self.allowed) {
            return Ok(path);
        }
        Err(Error::illegal_argument(format!(
            "[{key}] is a link that leads out of path.repo"
        )))
    }
}

/// A file that is being uploaded. Closing it waits for the mount too, so an upload that is given up
/// leaves that to a thread.
struct Unfinished(Option<File>);

impl Unfinished {
    fn write(self, bytes: &[u8], offset: u64) -> Result<Self> {
        self.0
            .iter()
            .try_for_each(|file| file.write_all_at(bytes, offset))?;
        Ok(self)
    }

    fn finish(mut self) -> Result<()> {
        Ok(self.0.take().map_or(Ok(()), |file| {
            file.sync_data()
                .and_then(|()| fs::sync_folder(parent_of(file.path())))
        })?)
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        if let Some(file) = self.0.take()
            && let Err(error) = blocking::thread("repository", move || drop(file))
        {
            log::debug!(%error, "a file was closed without a thread of its own");
        }
    }
}

/// Returns the absolute path without links and `..`. Its last components need not exist.
fn resolved(path: &Path) -> Result<PathBuf> {
    fs::check_length(path)?;
    let mut found = PathBuf::new();
    for component in std::path::absolute(path)?.components() {
        match component {
            Component::ParentDir => {
                found.pop();
            }
            Component::CurDir => {}
            other => found.push(other),
        }
        // This fails for a dangling symlink, through which a write could create a file anywhere.
        if found.is_symlink() {
            found = fs::canonicalize(&found)?;
        }
    }
    Ok(found)
}

fn parent_of(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

fn length_of(path: &Path) -> Result<Option<u64>> {
    match fs::file_len(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        length => Ok(Some(length?)),
    }
}

fn modified_millis(path: &Path) -> Result<Option<i64>> {
    match fs::modified_millis(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        millis => Ok(Some(millis?)),
    }
}

/// Whether `path` is a file that was modified after `as_of`.
fn is_hidden(path: &Path, as_of: Option<i64>) -> Result<bool> {
    Ok(as_of.is_some() && modified_millis(path)? > as_of && !path.is_dir())
}

/// Adds the files below `path` to `found`. Links are not followed.
fn walk(
    path: &Path,
    prefix: &str,
    depth: usize,
    as_of: Option<i64>,
    found: &mut Vec<(String, u64)>,
) -> Result<()> {
    for name in fs::list(path)? {
        let child = path.join(&name);
        if child.is_symlink() || is_hidden(&child, as_of)? {
            continue;
        }
        if !child.is_dir() {
            found.extend(length_of(&child)?.map(|length| (format!("{prefix}{name}"), length)));
        } else if depth < DEPTH_MAX {
            walk(&child, &format!("{prefix}{name}/"), depth + 1, as_of, found)?;
        }
    }
    Ok(())
}

/// Creates a file with its folders. A node closes new files to other users, but in a repository
/// that is open to them they stay open: a web server or another cluster may read it.
fn create_file(path: &Path) -> std::io::Result<File> {
    let created: Vec<&Path> = path
        .ancestors()
        .take_while(|step| !fs::exists(step))
        .collect();
    fs::create_folders(parent_of(path))?;
    let file = File::create_new(path)?;

    if let Some(root) = parent_of(path)
        .ancestors()
        .find(|folder| folder.ends_with(ROOT))
    {
        for step in created {
            // Another node may have created a folder first, and some file systems have no modes.
            user::share_with_others_like(step, root).ok();
        }
    }
    Ok(file)
}

/// Writes a file under a unique temporary name and renames it, since two processes may write the
/// same key at once.
fn replace(path: &Path, bytes: &[u8]) -> Result<()> {
    let temporary = path.with_added_extension(format!("part-{}", random_text_id()));
    let written = create_file(&temporary).and_then(|mut file| {
        file.write_all(bytes)?;
        file.sync_data()?;
        fs::rename(&temporary, path)
    });
    if written.is_err() {
        fs::remove_file_if_exists(&temporary)?;
    }
    written?;
    Ok(fs::sync_folder(parent_of(path))?)
}

impl Store for Folder {
    fn create(&self, former: Option<String>) -> BoxFuture<'_, Result<()>> {
        let folder = Self {
            seen_mark: None,
            ..self.clone()
        };
        self.call(0, move || {
            if !former.is_some_and(|former| folder.is_at(&former)) {
                fs::create_folders(&folder.path(ROOT)?)?;
            }
            Ok(())
        })
    }

    fn set_used(&self, locations: UsedLocations) {
        *self.used.lock() = locations;
    }

    fn get<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<Bytes>>> {
        let as_of = self.as_of;
        self.at(key, move |path| {
            if is_hidden(&path, as_of)? {
                return Ok(None);
            }
            if length_of(&path)?.is_some_and(|length| length > RECORD_BYTES_MAX) {
                return Err(Error::illegal_argument(format!(
                    "[{}] is too large for a record",
                    path.display()
                )));
            }
            Ok(fs::read_if_exists(&path)?.map(Bytes::from))
        })
    }

    fn read<'a>(&'a self, key: &'a str, offset: u64, length: u64) -> BoxFuture<'a, Result<Bytes>> {
        let as_of = self.as_of;
        self.moving(length, key, move |path| {
            if is_hidden(&path, as_of)? {
                return Err(Error::Io {
                    reason: format!("[{}] was written later", path.display()),
                });
            }
            let mut bytes = vec![0; length as usize];
            File::open_read(&path)?.read_exact_at(&mut bytes, offset)?;
            Ok(Bytes::from(bytes))
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<(String, u64)>>> {
        let prefix = folder.to_owned();
        let as_of = self.as_of;
        let has_shard_files = folder.starts_with(DATA)
            || (folder.starts_with(ARCHIVE) && folder.ends_with("/bases/"));
        self.moving(
            if has_shard_files {
                DATA_LISTING_BYTES
            } else {
                0
            },
            folder,
            move |path| {
                let mut found = Vec::new();
                walk(&path, &prefix, 0, as_of, &mut found)?;
                Ok(found)
            },
        )
    }

    fn list_children<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<Child>>> {
        let prefix = folder.to_owned();
        let as_of = self.as_of;
        self.at(folder, move |path| {
            let mut children = Vec::new();
            for name in fs::list(&path)? {
                if !is_hidden(&path.join(&name), as_of)? {
                    children.push((format!("{prefix}{name}"), None));
                }
            }
            Ok(children)
        })
    }

    fn as_of(&self, millis: i64) -> Option<Box<dyn Store>> {
        Some(Box::new(Self {
            as_of: Some(millis),
            ..self.clone()
        }))
    }

    fn written_millis<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<i64>>> {
        self.at(key, |path| modified_millis(&path))
    }

    fn head<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<Head>>> {
        self.at(key, |path| {
            Ok(length_of(&path)?.map(|length| Head {
                length,
                is_archived: false,
            }))
        })
    }

    fn put<'a>(&'a self, key: &'a str, bytes: Bytes) -> BoxFuture<'a, Result<()>> {
        self.moving(bytes.len() as u64, key, move |path| replace(&path, &bytes))
    }

    fn upload<'a>(
        &'a self,
        key: &'a str,
        length: u64,
        source: &'a dyn Source,
    ) -> BoxFuture<'a, Result<()>> {
        let create =
            |path: PathBuf| -> Result<Unfinished> { Ok(Unfinished(Some(create_file(&path)?))) };
        Box::pin(async move {
            let mut upload = self.at(key, create).await?;
            for offset in (0..length).step_by(WRITE_BYTES as usize) {
                let bytes = source
                    .read(offset, WRITE_BYTES.min(length - offset))
                    .await?;
                upload = self
                    .call(WRITE_BYTES, move || upload.write(&bytes, offset))
                    .await?;
            }
            self.call(length, move || upload.finish()).await
        })
    }

    fn remove<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<()>> {
        // Resolve only the parent folder, so that a symlink is removed rather than its target.
        let (folder, name) = key.rsplit_once('/').unwrap_or(("", key));
        let name = name.to_owned();
        self.at(folder, move |path| {
            Ok(fs::remove_file_if_exists(&path.join(name))?)
        })
    }

    fn prune<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<()>> {
        self.at(folder, |path| {
            if fs::list(&path)?.is_empty() {
                Ok(fs::remove_folder(&path)?)
            } else {
                Ok(())
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::symlink;

    #[test]
    fn locations_and_keys_cannot_escape_the_allowed_folder() {
        let top = tempfile::tempdir().unwrap();
        let allowed = top.path().join("repo");
        let outside = top.path().join("repository");
        [&allowed, &outside]
            .into_iter()
            .for_each(|folder| fs::create_folders(folder).unwrap());
        symlink(&outside, allowed.join("link")).unwrap();
        symlink(outside.join("nothing"), allowed.join("dangling")).unwrap();
        let mut node = Settings::new();
        node.set(REPOSITORY_PATHS.key, allowed.to_str().unwrap());
        let opens = |location: &str| Folder::open(Path::new(location), &node).is_ok();
        for location in [
            "a",
            "a/b/../c",
            ".",
            "../repo/a",
            allowed.join("b").to_str().unwrap(),
        ] {
            assert!(opens(location), "{location}");
        }
        for location in [
            "..",
            "a/../../x",
            "../repository",
            "link",
            "link/a",
            "a/../link",
            "dangling",
            outside.to_str().unwrap(),
        ] {
            assert!(!opens(location), "{location}");
        }
        let folder = Folder::open(Path::new("."), &node).unwrap();
        assert!(
            folder.path("tandem/a").is_ok()
                && folder.path("link/a").is_err()
                && folder.path("dangling").is_err()
        );
        assert!(Folder::open(Path::new("a"), &Settings::new()).is_err());
    }

    /// Returns an empty folder, and the settings of a node that has it as `path.repo`.
    fn node_with_folder() -> (tempfile::TempDir, Settings) {
        let top = tempfile::tempdir().unwrap();
        let mut node = Settings::new();
        node.set(REPOSITORY_PATHS.key, top.path().to_str().unwrap());
        (top, node)
    }

    #[test]
    fn a_used_folder_that_is_missing_is_an_error_under_every_spelling() {
        let (top, node) = node_with_folder();
        let is_refused = |location: &str, used: &str| {
            let folder = Folder::open(Path::new(location), &node).unwrap();
            folder.set_used(UsedLocations {
                known: vec![used.to_owned()],
                in_doubt: Vec::new(),
            });
            folder.path(ROOT).is_err()
        };
        let absolute = top.path().join("backups");
        for spelling in [
            "backups",
            "backups/",
            "./backups",
            "backups/a/..",
            absolute.to_str().unwrap(),
        ] {
            assert!(
                is_refused(spelling, "backups") && is_refused("backups", spelling),
                "{spelling}"
            );
        }
        assert!(!is_refused("other", "backups") && !is_refused("a/backups", "backups"));
    }

    #[test]
    fn a_folder_that_an_earlier_release_may_have_filled_is_not_begun_without_a_sign_of_its_file_system()
     {
        for (present, is_usable) in [
            (&[][..], false),
            (&["r"][..], false),
            (&["other"][..], false),
            (&["r", "other/tandem"][..], false),
            (&["other/tandem"][..], true),
            (&["r/tandem"][..], true),
        ] {
            let (top, node) = node_with_folder();
            present
                .iter()
                .for_each(|folder| fs::create_folders(&top.path().join(folder)).unwrap());
            let folder = Folder::open(Path::new("r"), &node).unwrap();
            folder.set_used(UsedLocations {
                known: Vec::new(),
                in_doubt: vec!["r".to_owned()],
            });
            assert_eq!(folder.path(ROOT).is_ok(), is_usable, "{present:?}");
        }
    }
}
