//! Verifies the footer checksums of tantivy's files. tantivy writes them but does not check them when reading. Opening a store reads each
//! file of the durable commit once, to detect corruption before the data is served.
//!
//! A file ends with a footer: JSON with the CRC-32 of everything before it, its length, and a magic number.

use std::io;
use std::path::Path;
use tandem_common::env::fs::File;
use tandem_common::{Error, Result, planted};

/// The last bytes of a footer: the length of its JSON and the magic number, four bytes each.
const FOOTER_END: usize = 8;

/// A footer has about a hundred bytes.
const FOOTER_BYTES_MAX: u64 = 4 << 10;

/// Files are read in steps of this size.
const READ_BYTES: usize = 256 << 10;

/// The magic number at the end of every tantivy file.
const FOOTER_MAGIC: u32 = 1337;

#[derive(serde::Deserialize)]
struct Footer {
    crc: u32,
}

/// Returns the footer of a file and the length of the data before it, or `None` if there is no valid footer.
fn footer_of(file: &File) -> io::Result<Option<(Footer, u64)>> {
    let length = file.len()?;
    let start = length.saturating_sub(FOOTER_BYTES_MAX);
    let mut tail = vec![0; (length - start) as usize];
    file.read_exact_at(&mut tail, start)?;
    Ok(split_footer(&tail).map(|(footer, before)| (footer, start + before.len() as u64)))
}

fn split_footer(bytes: &[u8]) -> Option<(Footer, &[u8])> {
    let (rest, end) = bytes.split_last_chunk::<FOOTER_END>()?;
    let [l0, l1, l2, l3, m0, m1, m2, m3] = *end;
    if u32::from_le_bytes([m0, m1, m2, m3]) != FOOTER_MAGIC {
        return None;
    }
    let length = usize::try_from(u32::from_le_bytes([l0, l1, l2, l3])).ok()?;
    let (body, footer) = rest.split_at_checked(rest.len().checked_sub(length)?)?;
    Some((serde_json::from_slice(footer).ok()?, body))
}

/// Returns the CRC-32 of the first `length` bytes of a file. Avoids mmap, where a bad sector raises SIGBUS instead of an error.
pub(super) fn crc32(file: &File, length: u64) -> io::Result<u32> {
    let mut hasher = crc32fast::Hasher::new();
    let mut buffer = Vec::new();
    for offset in (0..length).step_by(READ_BYTES) {
        buffer.resize((length - offset).min(READ_BYTES as u64) as usize, 0);
        file.read_exact_at(&mut buffer, offset)?;
        hasher.update(&buffer);
    }
    Ok(hasher.finalize())
}

/// Checks one file against its footer.
///
/// # Errors
/// [`Error::Corrupt`] or [`Error::Io`], with the file named.
pub(super) fn verify(path: &Path) -> Result<()> {
    let damaged = |detail: &str| Error::Corrupt { reason: format!("[{}] is damaged: {detail}", path.display()) };
    let file = File::open_read(path)?;
    let (footer, length) = footer_of(&file)?.ok_or_else(|| damaged("the footer cannot be read"))?;
    planted!(IndexChecksumSkipped, path, return Ok(()));
    if crc32(&file, length)? == footer.crc { Ok(()) } else { Err(damaged("the checksum does not match")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(body: &[u8]) -> Vec<u8> {
        let footer = format!("{{\"version\":{{}},\"crc\":{}}}", crc32fast::hash(body));
        let length = u32::try_from(footer.len()).unwrap();
        [body, footer.as_bytes(), &length.to_le_bytes(), &FOOTER_MAGIC.to_le_bytes()].concat()
    }

    fn verified(bytes: &[u8]) -> Result<()> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.term");
        File::create(&path).unwrap().write_all(bytes).unwrap();
        verify(&path)
    }

    #[test]
    fn a_file_is_verified_against_its_footer() {
        verified(&file(&vec![7; 2 * READ_BYTES + 1])).unwrap();
        verified(&file(b"terms")).unwrap();
        verified(&file(b"")).unwrap();
        for at in 0..5 {
            let mut bad = file(b"terms");
            bad[at] ^= 1;
            assert!(matches!(verified(&bad), Err(Error::Corrupt { reason }) if reason.contains("a.term")));
        }
    }

    #[test]
    fn a_file_without_a_footer_is_damaged_however_short_it_is() {
        let whole = file(b"terms");
        for length in 0..whole.len() {
            assert!(verified(&whole[..length]).is_err(), "{length}");
        }
    }
}
