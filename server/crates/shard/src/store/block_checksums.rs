//! Checksums for the blocks of a large segment file, so that a read verifies only the blocks that
//! it touches.
//!
//! They are kept beside the file, in `crc.<name>`. That is a cache and no part of a commit: it is
//! never copied, and a release that does not know it deletes it. It is synced and linked with its
//! file, and a copy computes it while the bytes arrive. Where it is missing or does not fit, as
//! after the file was found damaged, the whole file is verified against its footer, and the cache
//! is written anew.

use super::checksum;
use super::damage::Damage;
use bytes::Bytes;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tandem_common::env::fs::{self, File};
use tandem_common::{Result, checked_file, log};
pub(crate) use tandem_index::verified::BLOCK_BYTES;
use tandem_index::verified::BlockVerifier;

/// A file of up to this many blocks has no block checksums, and is verified whole when its store
/// opens.
const SMALL_FILE_BLOCKS: usize = 2;

const PREFIX: &str = "crc.";

/// Returns the name of the segment file whose checksums the file `name` holds, if it is such a
/// file.
pub(super) fn segment_file_of(name: &str) -> Option<&str> {
    name.strip_prefix(PREFIX)
}

fn cache_path(segment_file: &Path) -> PathBuf {
    segment_file.with_file_name(format!(
        "{PREFIX}{}",
        segment_file
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
    ))
}

/// Deletes the stored checksums of a segment file.
pub(super) fn discard(segment_file: &Path) {
    if let Err(error) = fs::remove_file_if_exists(&cache_path(segment_file)) {
        log::warn!(%error, "block checksums were not removed");
    }
}

/// Gives a hard link of a segment file the stored checksums of its source, if there are any.
pub(super) fn link(source: &Path, link: &Path) {
    match fs::hard_link(&cache_path(source), &cache_path(link)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            log::debug!(%error, "block checksums were not linked")
        }
        _ => {}
    }
}

/// Makes the stored checksums of a segment file durable, if there are any, so that a power cut does
/// not cost a read of the whole file.
pub(super) fn sync(segment_file: &Path) -> io::Result<()> {
    match File::open_read(&cache_path(segment_file)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        opened => opened?.sync_data(),
    }
}

/// Computes the checksums of a file from its bytes.
#[derive(Default)]
pub(super) struct BlockHasher {
    checksums: Vec<u32>,
    open: crc32fast::Hasher,
    length: usize,
}

impl BlockHasher {
    pub(super) fn update(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let (now, later) =
                bytes.split_at(bytes.len().min(BLOCK_BYTES - self.length % BLOCK_BYTES));
            self.open.update(now);
            self.length += now.len();
            if self.length.is_multiple_of(BLOCK_BYTES) {
                self.checksums
                    .push(std::mem::take(&mut self.open).finalize());
            }
            bytes = later;
        }
    }

    /// Returns the number of bytes so far.
    pub(super) fn length(&self) -> u64 {
        self.length as u64
    }

    /// Returns the CRC-32 of all bytes so far.
    pub(super) fn crc32(&self) -> u32 {
        let mut whole = crc32fast::Hasher::new();
        for checksum in &self.checksums {
            whole.combine(&crc32fast::Hasher::new_with_initial_len(
                *checksum,
                BLOCK_BYTES as u64,
            ));
        }
        whole.combine(&self.open);
        whole.finalize()
    }

    /// Stores the checksums beside the file at `path`. Returns `None` for a small file.
    pub(super) fn store(mut self, path: &Path) -> Option<BlockChecksums> {
        if !self.length.is_multiple_of(BLOCK_BYTES) {
            self.checksums.push(self.open.finalize());
        }
        if self.checksums.len() <= SMALL_FILE_BLOCKS {
            return None;
        }
        let bytes: Vec<u8> = self
            .checksums
            .iter()
            .flat_map(|checksum| checksum.to_le_bytes())
            .collect();
        // A branch may share older checksums by a hard link, so they are not overwritten in place.
        if fs::exists(&cache_path(path)) {
            discard(path);
        }
        if let Err(error) = File::create(&cache_path(path))
            .and_then(|mut file| file.write_all(&checked_file::seal(&bytes)))
        {
            log::debug!(%error, "block checksums were not stored");
        }
        Some(BlockChecksums::new(
            path,
            self.length,
            self.checksums.into(),
        ))
    }
}

/// The checksums of one file, and which of its blocks have matched them.
pub(super) struct BlockChecksums {
    path: PathBuf,
    length: usize,
    checksums: Arc<[u32]>,
    verified: Arc<[AtomicBool]>,
}

impl BlockChecksums {
    fn new(path: &Path, length: usize, checksums: Arc<[u32]>) -> Self {
        Self {
            path: path.to_owned(),
            length,
            verified: checksums.iter().map(|_| AtomicBool::new(false)).collect(),
            checksums,
        }
    }

    /// Returns the checksums of a file of a commit, or `None` for a small one. Reads the whole file
    /// only if none are stored.
    ///
    /// # Errors
    /// The file is damaged or cannot be read.
    pub(super) fn open(path: &Path) -> Result<Option<Self>> {
        let file = File::open_read(path)?;
        if let Some(stored) = Self::load(&file) {
            return Ok(Some(stored));
        }
        let mut hasher = BlockHasher::default();
        checksum::read_in_parts(&file, |bytes| hasher.update(bytes))?;
        checksum::match_footer(&file, hasher.crc32())?;
        Ok(hasher.store(path))
    }

    fn load(file: &File) -> Option<Self> {
        let length = usize::try_from(file.len().ok()?).ok()?;
        let blocks =
            Some(length.div_ceil(BLOCK_BYTES)).filter(|blocks| *blocks > SMALL_FILE_BLOCKS)?;
        let cache = cache_path(file.path());
        let bytes = checked_file::unseal(&cache, &fs::read(&cache).ok()?).ok()?;
        let checksums: Arc<[u32]> = bytes
            .as_chunks()
            .0
            .iter()
            .copied()
            .map(u32::from_le_bytes)
            .collect();
        let stored =
            (checksums.len() == blocks).then(|| Self::new(file.path(), length, checksums))?;
        // The footer has the checksum of the whole file, so these are not the checksums of an
        // earlier file of the same name.
        stored
            .blocks_of(&checksum::footer_range(length))
            .try_for_each(|block| stored.read_block(file, block, &mut Vec::new()))
            .ok()?;
        Some(stored)
    }

    /// Returns the same checksums with no block verified.
    pub(super) fn unverified(&self) -> Self {
        Self::new(&self.path, self.length, Arc::clone(&self.checksums))
    }

    /// Reads the blocks that hold `range` with `read`, and verifies them even if that was done
    /// before. Returns the bytes of `range`.
    ///
    /// It marks no block as verified. Searches take that mark to mean that they have read the
    /// block, so that reading it again is cheap.
    pub(super) fn read_anew(
        &self,
        range: Range<usize>,
        read: impl FnOnce(&mut [u8], u64) -> io::Result<()>,
    ) -> Result<Bytes> {
        let blocks = self.blocks_of(&range);
        let start = blocks.start * BLOCK_BYTES;
        let mut bytes = vec![0; self.length.min(blocks.end * BLOCK_BYTES) - start];
        read(&mut bytes, start as u64)?;
        blocks
            .zip(bytes.chunks(BLOCK_BYTES))
            .try_for_each(|(block, bytes)| self.compare(block, bytes))?;
        Ok(Bytes::from(bytes).slice(range.start - start..range.end - start))
    }

    /// Returns the length of the file that these checksums are of.
    pub(super) fn length(&self) -> usize {
        self.length
    }

    fn blocks_of(&self, bytes: &Range<usize>) -> Range<usize> {
        bytes.start / BLOCK_BYTES..bytes.end.min(self.length).div_ceil(BLOCK_BYTES)
    }

    fn has_verified(&self, bytes: &Range<usize>) -> bool {
        self.blocks_of(bytes)
            .all(|block| self.verified[block].load(Ordering::Relaxed))
    }

    fn bytes_of(&self, block: usize) -> Range<usize> {
        block * BLOCK_BYTES..self.length.min((block + 1) * BLOCK_BYTES)
    }

    /// Verifies a block through a system call. In a memory map, a bad sector would raise SIGBUS
    /// instead of an error.
    fn read_block(&self, file: &File, block: usize, buffer: &mut Vec<u8>) -> Result<()> {
        let bytes = self.bytes_of(block);
        buffer.resize(bytes.len(), 0);
        file.read_exact_at(buffer, bytes.start as u64)?;
        self.accept(block, buffer)
    }

    fn accept(&self, block: usize, bytes: &[u8]) -> Result<()> {
        self.compare(block, bytes)?;
        self.verified[block].store(true, Ordering::Relaxed);
        Ok(())
    }

    fn compare(&self, block: usize, bytes: &[u8]) -> Result<()> {
        if crc32fast::hash(bytes) != self.checksums[block] {
            return Err(checked_file::damaged(
                &self.path,
                &format!(
                    "the checksum of the block at offset [{}] does not match",
                    block * BLOCK_BYTES
                ),
            ));
        }
        Ok(())
    }

    /// Verifies the blocks of `range` that were not read before. `mapped` is the content of the
    /// file.
    fn verify(&self, mapped: &[u8], range: &Range<usize>) -> Result<()> {
        let mut unverified = self
            .blocks_of(range)
            .filter(|block| !self.verified[*block].load(Ordering::Relaxed))
            .peekable();
        if unverified.peek().is_none() {
            return Ok(());
        }
        let mut buffer = Vec::new();
        match File::open_read(&self.path) {
            Ok(file) => unverified.try_for_each(|block| self.read_block(&file, block, &mut buffer)),
            // A merge has deleted the file under an older searcher, or the process is out of file
            // descriptors.
            Err(_) => unverified.try_for_each(|block| {
                self.accept(block, mapped.get(self.bytes_of(block)).unwrap_or_default())
            }),
        }
    }
}

/// The checksums of a file, and the store that fails if they do not match.
pub(super) struct StoreVerifier {
    pub(super) checksums: Arc<BlockChecksums>,
    pub(super) damage: Arc<Damage>,
}

impl BlockVerifier for StoreVerifier {
    fn verified(&self) -> Arc<[AtomicBool]> {
        Arc::clone(&self.checksums.verified)
    }

    fn verify(&self, mapped: &[u8], range: Range<usize>) -> io::Result<()> {
        // A reader that cannot return an error asks again for each value, and a failing disk may
        // take seconds each time.
        if !self.checksums.has_verified(&range) {
            self.check_store()?;
        }
        let verified = self.checksums.verify(mapped, &range);
        verified.map_err(|error| io::Error::other(self.damage.report(&self.checksums.path, error)))
    }

    fn check_store(&self) -> io::Result<()> {
        self.damage.unless_found(Ok(())).map_err(io::Error::other)
    }
}

#[cfg(test)]
mod tests {
    use super::super::checksum::footer;
    use super::*;

    fn write(path: &Path, body: &[u8]) {
        File::create(path)
            .unwrap()
            .write_all(&[body, &footer(crc32fast::hash(body))].concat())
            .unwrap();
    }

    #[test]
    fn the_checksums_do_not_depend_on_how_the_bytes_arrive() {
        let folder = tempfile::tempdir().unwrap();
        for length in [3 * BLOCK_BYTES - 1, 3 * BLOCK_BYTES, 3 * BLOCK_BYTES + 1] {
            let bytes: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
            for piece in [1_000, BLOCK_BYTES, length] {
                let mut hasher = BlockHasher::default();
                bytes.chunks(piece).for_each(|piece| hasher.update(piece));
                assert_eq!(hasher.crc32(), crc32fast::hash(&bytes));
                let found = hasher
                    .store(&folder.path().join("a.store"))
                    .unwrap()
                    .checksums;
                assert_eq!(
                    *found,
                    *bytes
                        .chunks(BLOCK_BYTES)
                        .map(crc32fast::hash)
                        .collect::<Vec<_>>()
                );
            }
        }
    }

    #[test]
    fn checksums_that_are_damaged_or_of_an_earlier_file_are_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.7.del");
        let is_readable = || {
            BlockChecksums::open(&path)
                .unwrap()
                .unwrap()
                .verify(&[], &(0..usize::MAX))
                .is_ok()
        };
        let mut body = vec![1; 4 * BLOCK_BYTES];
        write(&path, &body);
        assert!(is_readable());
        let branch = folder.path().join("branch.7.del");
        link(&path, &branch);
        let shared = fs::read(&cache_path(&branch)).unwrap();
        body[0] = 2;
        write(&path, &body);
        assert!(is_readable());
        assert_eq!(fs::read(&cache_path(&branch)).unwrap(), shared);
        let stored = fs::read(&cache_path(&path)).unwrap();
        File::open(&cache_path(&path))
            .unwrap()
            .write_all_at(&[!stored[0]], 0)
            .unwrap();
        assert!(is_readable());
        assert_eq!(fs::read(&cache_path(&path)).unwrap(), stored);
    }
}
