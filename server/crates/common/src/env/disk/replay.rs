//! Builds the states that a crash may leave on disk from the recorded file system operations.
//!
//! It models only the guarantees that programs may rely on. A completed file sync persists the
//! file's bytes and length, and a completed folder sync persists the folder's entries (*names*).
//! Any part of any other change may be lost.

use super::{Event, FileId, remove_below};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Selects which changes survive a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variant {
    /// Only synced changes.
    Synced,
    /// Everything, as after a process crash.
    Everything,
    /// Every name, but only synced bytes.
    NamesOnly,
    /// Every byte, but only synced names.
    BytesOnly,
    /// Every name and length, but only synced bytes: where a file has grown it holds zeroes.
    Zeroes,
    /// Everything except the end of the last write, which is torn at a multiple of this many bytes.
    Torn(u64),
    /// Everything except the start of the last write, which is torn at a multiple of this many
    /// bytes.
    Headless(u64),
    /// A prefix of the changes to names, and every byte.
    NamePrefix(u64),
    /// Everything except the oldest unsynced name, because folder entries may be persisted in any
    /// order.
    OldestNameLost,
    /// A prefix of the writes to each file.
    BytePrefix(u64),
    /// A random subset of the writes and names, with this seed.
    Any(u64),
}

impl Variant {
    /// Returns one variant of each kind. `round` selects their parameters.
    pub fn all(round: u64) -> [Variant; 13] {
        [
            Variant::Synced,
            Variant::Everything,
            Variant::NamesOnly,
            Variant::BytesOnly,
            Variant::Zeroes,
            Variant::Torn(512),
            Variant::Torn(4096),
            Variant::Headless(512),
            Variant::NamePrefix(round),
            Variant::OldestNameLost,
            Variant::BytePrefix(round),
            Variant::Any(round),
            Variant::Any(round ^ 0x5555_5555),
        ]
    }
}

#[derive(Clone, Debug)]
enum Change {
    Write(u64, Arc<[u8]>),
    SetLength(u64),
}

#[derive(Clone, Debug)]
struct Pending {
    at: usize,
    change: Change,
}

#[derive(Clone, Debug, Default)]
struct Content {
    /// The bytes that a read returns before a crash.
    live: Vec<u8>,
    durable: Vec<u8>,
    pending: Vec<Pending>,
}

#[derive(Clone, Debug)]
enum Naming {
    Create(FileId, PathBuf),
    Folder(PathBuf),
    Rename(PathBuf, PathBuf),
    Remove(PathBuf),
}

impl Naming {
    fn folder(&self) -> Option<&Path> {
        match self {
            Naming::Create(_, path)
            | Naming::Folder(path)
            | Naming::Remove(path)
            | Naming::Rename(_, path) => path.parent(),
        }
    }
}

/// Names of files and folders.
#[derive(Clone, Debug, Default)]
struct Names {
    files: BTreeMap<PathBuf, FileId>,
    folders: BTreeMap<PathBuf, ()>,
}

impl Names {
    fn apply(&mut self, naming: &Naming) {
        match naming {
            Naming::Create(file, path) => {
                self.files.insert(path.clone(), *file);
            }
            Naming::Folder(path) => {
                self.folders.insert(path.clone(), ());
            }
            Naming::Rename(from, to) => {
                if let Some(file) = self.files.remove(from) {
                    self.files.insert(to.clone(), file);
                }
            }
            Naming::Remove(path) => {
                remove_below(&mut self.files, path);
                remove_below(&mut self.folders, path);
            }
        }
    }
}

/// Replays the recorded events one by one.
#[derive(Clone, Debug)]
pub struct Replay {
    root: PathBuf,
    events: Arc<Vec<Event>>,
    next: usize,
    contents: BTreeMap<FileId, Content>,
    names: Names,
    naming: Vec<(usize, Naming)>,
}

/// A folder as a crash left it.
#[derive(Clone, Debug)]
pub struct CrashState {
    files: BTreeMap<PathBuf, Vec<u8>>,
    folders: BTreeSet<PathBuf>,
}

fn changed(bytes: &mut Vec<u8>, change: &Change) {
    match change {
        Change::SetLength(length) => {
            bytes.resize(usize::try_from(*length).unwrap_or(usize::MAX), 0)
        }
        Change::Write(offset, data) => {
            let start = usize::try_from(*offset).unwrap_or(usize::MAX);
            let end = start + data.len();
            if bytes.len() < end {
                bytes.resize(end, 0);
            }
            if let Some(place) = bytes.get_mut(start..end) {
                place.copy_from_slice(data);
            }
        }
    }
}

/// Mixes two numbers into a pseudorandom one.
fn mixed(a: u64, b: u64) -> u64 {
    let mut x = a.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ b.wrapping_mul(0xc2b2_ae3d_27d4_eb4f);
    x ^= x >> 29;
    x = x.wrapping_mul(0xbf58_476d_1ce4_e5b9);
    x ^ (x >> 32)
}

impl Replay {
    pub(super) fn new(
        root: PathBuf,
        base: &[(PathBuf, FileId, Vec<u8>)],
        folders: &[PathBuf],
        events: Vec<Event>,
    ) -> Replay {
        let mut names = Names {
            files: BTreeMap::new(),
            folders: folders.iter().map(|folder| (folder.clone(), ())).collect(),
        };
        let mut contents = BTreeMap::new();
        for (path, file, bytes) in base {
            names.files.insert(path.clone(), *file);
            contents.insert(
                *file,
                Content {
                    live: bytes.clone(),
                    durable: bytes.clone(),
                    pending: Vec::new(),
                },
            );
        }
        Replay {
            root,
            events: Arc::new(events),
            next: 0,
            contents,
            names,
            naming: Vec::new(),
        }
    }

    /// How many events there are.
    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// Whether nothing was recorded.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Describes the event at a position briefly, for a message.
    pub fn describe(&self, at: usize) -> String {
        match at.checked_sub(1).and_then(|at| self.events.get(at)) {
            None => "the start".to_owned(),
            Some(Event::Write {
                file,
                offset,
                bytes,
            }) => format!("write of {} bytes at {offset} to file {file}", bytes.len()),
            Some(other) => format!("{other:?}"),
        }
    }

    /// Replays events until `position` of them are applied.
    pub fn advance(&mut self, position: usize) {
        let events = self.events.clone();
        while self.next < position {
            let Some(event) = events.get(self.next) else {
                return;
            };
            self.take(event);
            self.next += 1;
        }
    }

    fn change(&mut self, file: FileId, change: Change) {
        let at = self.next;
        let content = self.contents.entry(file).or_default();
        changed(&mut content.live, &change);
        content.pending.push(Pending { at, change });
    }

    fn take(&mut self, event: &Event) {
        let at = self.next;
        match event {
            Event::Write {
                file,
                offset,
                bytes,
            } => self.change(*file, Change::Write(*offset, bytes.clone())),
            Event::SetLength { file, length } => self.change(*file, Change::SetLength(*length)),
            Event::Create { file, path } => {
                self.naming.push((at, Naming::Create(*file, path.clone())))
            }
            Event::CreateFolder { path } => self.naming.push((at, Naming::Folder(path.clone()))),
            Event::Rename { from, to } => self
                .naming
                .push((at, Naming::Rename(from.clone(), to.clone()))),
            Event::Remove { path } => self.naming.push((at, Naming::Remove(path.clone()))),
            Event::Sync {
                file,
                began,
                worked,
            } => {
                let content = self.contents.entry(*file).or_default();
                for pending in std::mem::take(&mut content.pending) {
                    if pending.at >= *began {
                        content.pending.push(pending);
                    } else if *worked {
                        changed(&mut content.durable, &pending.change);
                    }
                    // The changes that a failed sync covered never become durable, although reads
                    // still return them.
                }
            }
            Event::SyncFolder {
                path,
                began,
                worked: true,
            } => {
                for (at, naming) in std::mem::take(&mut self.naming) {
                    if at < *began && naming.folder() == Some(path) {
                        self.names.apply(&naming);
                    } else {
                        self.naming.push((at, naming));
                    }
                }
            }
            Event::SyncFolder { worked: false, .. } => {}
        }
    }

    /// Returns the state that a crash at the current position leaves under `variant`.
    pub fn state(&self, variant: Variant) -> CrashState {
        let mut names = self.names.clone();
        let count = self.naming.len() as u64;
        for (number, (at, naming)) in self.naming.iter().enumerate() {
            let kept = match variant {
                Variant::Synced | Variant::BytesOnly => false,
                Variant::Everything
                | Variant::NamesOnly
                | Variant::Zeroes
                | Variant::Torn(_)
                | Variant::Headless(_) => true,
                Variant::BytePrefix(_) => true,
                Variant::NamePrefix(seed) => (number as u64) < mixed(seed, count) % (count + 1),
                Variant::OldestNameLost => number > 0,
                Variant::Any(seed) => mixed(seed, *at as u64).is_multiple_of(2),
            };
            if kept {
                names.apply(naming);
            }
        }
        let last_write = self
            .contents
            .values()
            .flat_map(|content| content.pending.iter().map(|pending| pending.at))
            .max();
        let mut files = BTreeMap::new();
        for (path, file) in names.files {
            let bytes = self
                .contents
                .get(&file)
                .map(|content| content.state(variant, file, last_write))
                .unwrap_or_default();
            files.insert(
                path.strip_prefix(&self.root)
                    .map(Path::to_owned)
                    .unwrap_or(path),
                bytes,
            );
        }
        let inside = |path: &PathBuf| path.strip_prefix(&self.root).ok().map(Path::to_owned);
        let folders: BTreeSet<PathBuf> = names.folders.keys().filter_map(inside).collect();
        // A file in a missing folder is missing too.
        files.retain(|path, _| path.parent().is_none_or(|parent| folders.contains(parent)));
        CrashState { files, folders }
    }
}

impl Content {
    fn state(&self, variant: Variant, file: FileId, last: Option<usize>) -> Vec<u8> {
        if matches!(variant, Variant::Everything | Variant::OldestNameLost) {
            return self.live.clone();
        }
        let mut bytes = self.durable.clone();
        let kept_until = |seed: u64| {
            let count = self.pending.len() as u64;
            mixed(seed, file) % (count + 1)
        };
        for (number, pending) in self.pending.iter().enumerate() {
            let is_last = Some(pending.at) == last;
            match variant {
                Variant::Synced | Variant::NamesOnly => {}
                Variant::Everything
                | Variant::OldestNameLost
                | Variant::BytesOnly
                | Variant::NamePrefix(_) => changed(&mut bytes, &pending.change),
                Variant::Zeroes => change_length_only(&mut bytes, &pending.change),
                Variant::Torn(unit) if is_last => {
                    changed(&mut bytes, &torn(&pending.change, unit, true))
                }
                Variant::Headless(unit) if is_last => {
                    changed(&mut bytes, &torn(&pending.change, unit, false))
                }
                Variant::Torn(_) | Variant::Headless(_) => changed(&mut bytes, &pending.change),
                Variant::BytePrefix(seed) => {
                    if (number as u64) < kept_until(seed) {
                        changed(&mut bytes, &pending.change);
                    }
                }
                Variant::Any(seed) => {
                    if mixed(seed ^ file, pending.at as u64).is_multiple_of(2) {
                        changed(&mut bytes, &pending.change);
                    }
                }
            }
        }
        bytes
    }
}

/// Applies only the length of a change. If the data of a write never reached the disk, its sectors
/// keep their old bytes.
fn change_length_only(bytes: &mut Vec<u8>, change: &Change) {
    let length = match change {
        Change::Write(offset, data) => (offset + data.len() as u64).max(bytes.len() as u64),
        Change::SetLength(length) => *length,
    };
    changed(bytes, &Change::SetLength(length));
}

/// Splits a write near its middle, at a file offset that is a multiple of `unit`. Returns the first
/// part if `head`, else the second.
fn torn(change: &Change, unit: u64, head: bool) -> Change {
    let Change::Write(offset, data) = change else {
        return change.clone();
    };
    let middle = (offset + data.len() as u64 / 2)
        .next_multiple_of(unit)
        .saturating_sub(*offset);
    let cut = usize::try_from(middle).unwrap_or(usize::MAX);
    let cut = if cut >= data.len() {
        usize::try_from(offset.next_multiple_of(unit) - offset)
            .unwrap_or(0)
            .min(data.len())
    } else {
        cut
    };
    let (first, second) = data.split_at(cut);
    if head {
        Change::Write(*offset, first.into())
    } else {
        Change::Write(offset + cut as u64, second.into())
    }
}

impl CrashState {
    /// A hash that is equal for equal folders and files.
    pub fn digest(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.files.hash(&mut hasher);
        self.folders.hash(&mut hasher);
        hasher.finish()
    }

    /// Recreates the folder below `root`.
    ///
    /// # Errors
    /// An I/O error.
    pub fn write_to(&self, root: &Path) -> io::Result<()> {
        for folder in &self.folders {
            std::fs::create_dir_all(root.join(folder))?;
        }
        for (path, bytes) in &self.files {
            std::fs::write(root.join(path), bytes)?;
        }
        Ok(())
    }

    /// The same folder with some bits of one byte flipped.
    pub fn with_flipped(&self, path: &Path, at: usize, bits: u8) -> CrashState {
        let mut flipped = self.clone();
        if let Some(byte) = flipped
            .files
            .get_mut(path)
            .and_then(|bytes| bytes.get_mut(at))
        {
            *byte ^= bits;
        }
        flipped
    }

    /// The names of the files, with their lengths.
    pub fn files(&self) -> impl Iterator<Item = (&Path, usize)> {
        self.files
            .iter()
            .map(|(path, bytes)| (path.as_path(), bytes.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Failure, Fault, TestDisk};
    use super::*;
    use crate::env::fs;

    fn bytes_of(state: &CrashState, name: &str) -> Option<Vec<u8>> {
        state.files.get(Path::new(name)).cloned()
    }

    #[test]
    fn a_durable_replacement_leaves_the_old_or_the_new_content_at_every_moment() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        fs::write_durably(&path, b"old").unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        fs::write_durably(&path, b"new content").unwrap();
        let mut replay = disk.replay();
        let mut seen = BTreeSet::new();
        for position in 0..=replay.len() {
            replay.advance(position);
            for round in 0..50 {
                for variant in Variant::all(round) {
                    let found = bytes_of(&replay.state(variant), "a").unwrap();
                    assert!(
                        found == b"old" || found == b"new content",
                        "{position} {variant:?} {found:?}"
                    );
                    seen.insert(found);
                }
            }
        }
        assert_eq!(seen.len(), 2);
        assert_eq!(
            bytes_of(&replay.state(Variant::Synced), "a").unwrap(),
            b"new content"
        );
    }

    #[test]
    fn a_rename_without_syncs_can_leave_an_empty_file_or_the_old_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        let temporary = folder.path().join("b");
        fs::write_durably(&path, b"old").unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        let mut file = fs::File::create(&temporary).unwrap();
        file.write_all(b"new").unwrap();
        fs::rename(&temporary, &path).unwrap();
        let mut replay = disk.replay();
        replay.advance(replay.len());
        assert_eq!(
            bytes_of(&replay.state(Variant::NamesOnly), "a").unwrap(),
            b""
        );
        assert_eq!(
            bytes_of(&replay.state(Variant::Synced), "a").unwrap(),
            b"old"
        );
        file.sync_data().unwrap();
        let mut replay = disk.replay();
        replay.advance(replay.len());
        assert_eq!(
            bytes_of(&replay.state(Variant::NamesOnly), "a").unwrap(),
            b"new"
        );
        assert_eq!(
            bytes_of(&replay.state(Variant::Synced), "a").unwrap(),
            b"old"
        );
    }

    #[test]
    fn data_lost_by_a_failed_sync_is_not_persisted_by_the_next_sync() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        let disk = TestDisk::install(folder.path()).unwrap();
        let mut file = fs::File::create(&path).unwrap();
        fs::sync_folder(folder.path()).unwrap();
        file.write_all(b"lost").unwrap();
        disk.set_fault(Some(Fault {
            failure: Failure::Device,
            at: disk.calls(),
            lasting: false,
            kind: None,
        }));
        file.sync_data().unwrap_err();
        // The handle rejects all further calls, but a newly opened handle still works.
        assert!(file.write_all(b"kept").is_err() && file.sync_data().is_err());
        let again = fs::File::open(&path).unwrap();
        again.write_all_at(b"kept", 4).unwrap();
        again.sync_data().unwrap();
        assert_eq!(disk.synced_after_failure(), [path]);
        let mut replay = disk.replay();
        replay.advance(replay.len());
        assert_eq!(
            bytes_of(&replay.state(Variant::Synced), "a").unwrap(),
            b"\0\0\0\0kept"
        );
        assert_eq!(
            bytes_of(&replay.state(Variant::Everything), "a")
                .unwrap()
                .len(),
            8
        );
    }

    #[test]
    fn a_name_may_be_lost_while_a_later_one_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        for name in ["a", "b"] {
            fs::File::create(&folder.path().join(name))
                .unwrap()
                .write_all(b"1")
                .unwrap();
        }
        let mut replay = disk.replay();
        replay.advance(replay.len());
        let state = replay.state(Variant::OldestNameLost);
        assert_eq!(
            (bytes_of(&state, "a"), bytes_of(&state, "b")),
            (None, Some(b"1".to_vec()))
        );
    }

    #[test]
    fn the_files_of_an_unsynced_folder_can_be_lost_with_it() {
        let folder = tempfile::tempdir().unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        fs::create_folders(&folder.path().join("x/y")).unwrap();
        fs::write_durably(&folder.path().join("x/y/a"), b"1").unwrap();
        let mut replay = disk.replay();
        replay.advance(replay.len());
        assert_eq!(
            bytes_of(&replay.state(Variant::Synced), "x/y/a").unwrap(),
            b"1",
            "every folder is durable in its parent"
        );
        replay = disk.replay();
        replay.advance(1);
        assert_eq!(replay.state(Variant::Synced).folders.len(), 1);
        assert_eq!(replay.state(Variant::Everything).folders.len(), 2);
    }

    #[test]
    fn a_torn_write_ends_at_a_multiple_of_its_unit() {
        let change = Change::Write(100, vec![7; 2000].into());
        let Change::Write(offset, first) = torn(&change, 512, true) else {
            panic!()
        };
        assert_eq!((offset + first.len() as u64) % 512, 0);
        assert!(first.len() < 2000);
        let Change::Write(start, second) = torn(&change, 512, false) else {
            panic!()
        };
        assert_eq!((start % 512, first.len() + second.len()), (0, 2000));
        let Change::Write(_, tiny) = torn(&Change::Write(10, vec![1; 20].into()), 512, true) else {
            panic!()
        };
        assert!(tiny.len() <= 20);
    }

    #[test]
    fn synced_bytes_that_are_written_again_survive_every_crash() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a");
        fs::write_durably(&path, b"kept").unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        fs::File::open(&path)
            .unwrap()
            .write_all_at(b"kept, new", 0)
            .unwrap();
        let mut replay = disk.replay();
        replay.advance(replay.len());
        for variant in Variant::all(1) {
            assert!(
                bytes_of(&replay.state(variant), "a")
                    .unwrap()
                    .starts_with(b"kept"),
                "{variant:?}"
            );
        }
        assert_eq!(
            bytes_of(&replay.state(Variant::Zeroes), "a").unwrap(),
            b"kept\0\0\0\0\0"
        );
    }
}
