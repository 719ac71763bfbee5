//! Bytes of segment files that are verified block by block, when they are first read.
//!
//! tantivy asks a file for a range and gets all of it verified. For a term dictionary or a column
//! that range is the whole structure, however little of it a lookup needs. Our own readers
//! therefore take such a range as [`LazyBytes`], and name the bytes that they are about to use.

use std::cell::Cell;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tandem_common::env::fs;
use tantivy::HasLen;
use tantivy::directory::{FileHandle, FileSlice, OwnedBytes};

/// The bytes that one checksum covers. A terabyte of segments takes 160 MB of memory.
pub const BLOCK_BYTES: usize = 32 << 10;

/// Returns the memory that the store takes for a file of this length: a checksum and a flag for
/// each block.
pub(crate) fn checksum_memory(file_bytes: usize) -> u64 {
    (file_bytes / BLOCK_BYTES * (size_of::<u32>() + size_of::<AtomicBool>())) as u64
}

/// The checksums of a file, which its store keeps.
pub trait BlockVerifier: Send + Sync {
    /// Returns whether each block has matched its checksum.
    fn verified(&self) -> Arc<[AtomicBool]>;

    /// Verifies and marks the blocks of `range`. `mapped` is the content of the file.
    ///
    /// # Errors
    /// A block is damaged or unreadable. The store has then failed, and voids the results of all
    /// its reads.
    fn verify(&self, mapped: &[u8], range: Range<usize>) -> io::Result<()>;

    /// Returns the error of the first damage that was found in the store.
    fn check_store(&self) -> io::Result<()>;
}

/// A segment file that hands out only verified bytes. Cheap to clone.
#[derive(Clone)]
pub struct ChecksummedFile {
    bytes: OwnedBytes,
    verified: Arc<[AtomicBool]>,
    verifier: Arc<dyn BlockVerifier>,
}

/// What [`LazyBytes::open`] exchanges with the file behind a [`FileSlice`], which tells neither its
/// file nor its offset.
#[derive(Default)]
enum Handover {
    #[default]
    None,
    Asked,
    Given(LazyBytes),
}

thread_local! {
    static HANDOVER: Cell<Handover> = const { Cell::new(Handover::None) };
}

impl ChecksummedFile {
    /// Wraps the mapped bytes of a file.
    pub fn new(bytes: OwnedBytes, verifier: Arc<dyn BlockVerifier>) -> Self {
        Self {
            bytes,
            verified: verifier.verified(),
            verifier,
        }
    }

    #[inline]
    fn is_verified(&self, block: usize) -> bool {
        self.verified
            .get(block)
            .is_some_and(|verified| verified.load(Ordering::Relaxed))
    }

    #[inline]
    fn verify(&self, range: Range<usize>) -> io::Result<()> {
        let first = range.start / BLOCK_BYTES;
        let last = range.end.saturating_sub(1) / BLOCK_BYTES;
        if range.len() <= BLOCK_BYTES && self.is_verified(first) && self.is_verified(last) {
            Ok(())
        } else {
            self.verify_slowly(range)
        }
    }

    #[cold]
    fn verify_slowly(&self, range: Range<usize>) -> io::Result<()> {
        if range.is_empty() {
            Ok(())
        } else {
            self.verifier.verify(&self.bytes, range)
        }
    }
}

impl HasLen for ChecksummedFile {
    fn len(&self) -> usize {
        self.bytes.len()
    }
}

impl FileHandle for ChecksummedFile {
    fn read_bytes(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        if matches!(HANDOVER.take(), Handover::Asked) {
            let place = Place::new(self.clone(), range.start);
            HANDOVER.set(Handover::Given(LazyBytes {
                bytes: self.bytes.slice(range),
                place: Some(place),
            }));
            // The caller may not be `LazyBytes::open` itself, and must not get the unverified
            // bytes.
            return Err(io::ErrorKind::WouldBlock.into());
        }
        self.verify(range.clone())?;
        Ok(self.bytes.slice(range))
    }
}

impl std::fmt::Debug for ChecksummedFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ChecksummedFile({} bytes)", self.bytes.len())
    }
}

/// A range of a segment file, of which each block is verified when it is first read.
pub struct LazyBytes {
    bytes: OwnedBytes,
    /// `None` if the bytes need no verification: they are in memory, or their file is small and was
    /// verified whole.
    place: Option<Place>,
}

/// Where lazy bytes are in their file.
struct Place {
    file: ChecksummedFile,
    start: usize,
    /// The blocks from that of `start` up to this one are known to be verified.
    verified_until: AtomicUsize,
}

impl Place {
    fn new(file: ChecksummedFile, start: usize) -> Self {
        Self {
            file,
            start,
            verified_until: AtomicUsize::new(start / BLOCK_BYTES),
        }
    }
}

impl From<OwnedBytes> for LazyBytes {
    fn from(bytes: OwnedBytes) -> Self {
        Self { bytes, place: None }
    }
}

impl Clone for LazyBytes {
    fn clone(&self) -> Self {
        self.slice(0..self.len())
    }
}

impl LazyBytes {
    /// Takes the bytes of a slice without reading them, if its file has block checksums.
    ///
    /// # Errors
    /// Any other file cannot be read.
    pub fn open(slice: &FileSlice) -> io::Result<Self> {
        HANDOVER.set(Handover::Asked);
        let read = slice.read_bytes();
        match HANDOVER.take() {
            Handover::Given(lazy) if lazy.len() == slice.len() => Ok(lazy),
            // The slice is put together from several parts.
            Handover::Given(_) => slice.read_bytes().map(Self::from),
            Handover::Asked | Handover::None => read.map(Self::from),
        }
    }

    /// Returns the number of bytes.
    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Whether there are no bytes.
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Returns a part, which must exist, without reading it.
    pub fn slice(&self, range: Range<usize>) -> Self {
        let place = self
            .place
            .as_ref()
            .map(|place| Place::new(place.file.clone(), place.start + range.start));
        Self {
            bytes: self.bytes.slice(range),
            place,
        }
    }

    /// Verifies a range, as far as it exists.
    ///
    /// # Errors
    /// See [`BlockVerifier::verify`].
    #[inline]
    pub fn verify(&self, range: Range<usize>) -> io::Result<()> {
        match &self.place {
            Some(place) => place.file.verify(
                place.start.wrapping_add(range.start)
                    ..place.start.wrapping_add(range.end.min(self.len())),
            ),
            None => Ok(()),
        }
    }

    /// Returns the verified bytes of a range.
    ///
    /// # Errors
    /// The range does not exist; see [`BlockVerifier::verify`].
    #[inline]
    pub fn read(&self, range: Range<usize>) -> io::Result<&[u8]> {
        self.verify(range.clone())?;
        self.bytes
            .get(range)
            .ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
    }

    /// As [`Self::read`], for all bytes.
    ///
    /// # Errors
    /// See [`BlockVerifier::verify`].
    pub fn read_all(&self) -> io::Result<OwnedBytes> {
        if !self.is_verified() {
            self.verify(0..self.len())?;
        }
        Ok(self.bytes.clone())
    }

    /// Returns the last `N` bytes.
    ///
    /// # Errors
    /// There are fewer; see [`BlockVerifier::verify`].
    pub fn read_last<const N: usize>(&self) -> io::Result<[u8; N]> {
        let bytes = self.read(self.len().saturating_sub(N)..self.len())?;
        bytes
            .try_into()
            .map_err(|_| io::ErrorKind::UnexpectedEof.into())
    }

    /// Starts to read an existing range from the disk, with the rest of its blocks if those are yet
    /// to be verified.
    pub(crate) fn will_need(&self, range: Range<usize>) {
        match &self.place {
            Some(Place { file, start, .. }) if !self.has_verified(range.clone()) => {
                let first = (start + range.start) / BLOCK_BYTES * BLOCK_BYTES;
                fs::will_need(
                    &file.bytes[first
                        ..file
                            .bytes
                            .len()
                            .min((start + range.end).next_multiple_of(BLOCK_BYTES))],
                );
            }
            _ => fs::will_need(&self.bytes[range]),
        }
    }

    /// Whether a range has been verified, as far as it exists.
    pub fn has_verified(&self, range: Range<usize>) -> bool {
        if range.is_empty() {
            return true;
        }
        let Some(place) = &self.place else {
            return true;
        };
        let end = place.start + range.end.min(self.len());
        ((place.start + range.start) / BLOCK_BYTES..end.div_ceil(BLOCK_BYTES))
            .all(|block| place.file.is_verified(block))
    }

    /// Whether every block has been verified, so that a loop may read [`Self::unverified`] without
    /// asking for each step.
    pub fn is_verified(&self) -> bool {
        let Some(place) = &self.place else {
            return true;
        };
        let known = place.verified_until.load(Ordering::Relaxed);
        let end = (place.start + self.len()).div_ceil(BLOCK_BYTES);
        let until = (known..end)
            .find(|block| !place.file.is_verified(*block))
            .unwrap_or(end);
        if until > known {
            place.verified_until.store(until, Ordering::Relaxed);
        }
        until >= end
    }

    /// Returns all bytes. The caller must [`Self::verify`] a range before it relies on it.
    #[inline]
    pub(crate) fn unverified(&self) -> &OwnedBytes {
        &self.bytes
    }

    /// Fails if any read of the store has met damage. A reader that cannot return an error gives a
    /// neutral value instead, so a caller whose result the store does not void asks here
    /// afterwards.
    ///
    /// # Errors
    /// See [`BlockVerifier::check_store`].
    pub fn check_store(&self) -> io::Result<()> {
        self.place
            .as_ref()
            .map_or(Ok(()), |place| place.file.verifier.check_store())
    }
}
