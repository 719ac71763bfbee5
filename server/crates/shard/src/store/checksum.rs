//! Verifies a whole file against the checksum in its footer, which tantivy writes but does not
//! check when reading.
//!
//! A file ends with a footer: JSON with the CRC-32 of everything before it, its length, and a magic
//! number.

use std::io;
use std::ops::Range;
use std::path::Path;
use tandem_common::checked_file::damaged;
use tandem_common::env::fs::File;
use tandem_common::{Result, planted};

/// The last bytes of a footer: the length of its JSON and the magic number, four bytes each.
const FOOTER_END: usize = 8;

/// A footer has about a hundred bytes.
const FOOTER_BYTES_MAX: u64 = 4 << 10;

/// Files are read in steps of this size.
pub(super) const READ_BYTES: usize = 256 << 10;

/// The magic number at the end of every tantivy file.
const FOOTER_MAGIC: u32 = 1337;

#[derive(serde::Deserialize)]
struct Footer {
    crc: u32,
}

/// Returns the footer of a file and the length of the data before it, or `None` if there is no
/// valid footer.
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

/// Returns the CRC-32 that a whole file has if its data match its footer. Reads only the footer.
///
/// # Errors
/// The footer cannot be read.
pub(super) fn promised_crc32(file: &File) -> Result<u32> {
    let (footer, start) =
        footer_of(file)?.ok_or_else(|| damaged(file.path(), "the footer cannot be read"))?;
    let mut bytes = vec![0; (file.len()? - start) as usize];
    file.read_exact_at(&mut bytes, start)?;
    let mut hasher = crc32fast::Hasher::new_with_initial(footer.crc);
    hasher.update(&bytes);
    Ok(hasher.finalize())
}

/// Returns the footer for data with this checksum.
#[cfg(test)]
pub(crate) fn footer(crc: u32) -> Vec<u8> {
    let text = serde_json::json!({"version": tantivy::version(), "crc": crc}).to_string();
    [
        text.as_bytes(),
        &(text.len() as u32).to_le_bytes(),
        &FOOTER_MAGIC.to_le_bytes(),
    ]
    .concat()
}

/// Verifies the content of the file at `path`.
pub(super) fn verify(path: &Path, bytes: &[u8]) -> Result<()> {
    let mut is_intact =
        split_footer(bytes).is_some_and(|(footer, data)| footer.crc == crc32fast::hash(data));
    planted!(IndexChecksumSkipped, path, is_intact = true);
    if is_intact {
        Ok(())
    } else {
        Err(damaged(path, "the checksum does not match"))
    }
}

/// Returns the bytes of a file of this length among which its footer is.
pub(super) fn footer_range(length: usize) -> Range<usize> {
    length.saturating_sub(FOOTER_BYTES_MAX as usize)..length
}

/// Passes a whole file to `each` in parts. Avoids mmap, where a bad sector raises SIGBUS instead of
/// an error.
pub(super) fn read_in_parts(file: &File, mut each: impl FnMut(&[u8])) -> Result<()> {
    let length = file.len()?;
    let mut buffer = Vec::new();
    for offset in (0..length).step_by(READ_BYTES) {
        buffer.resize((length - offset).min(READ_BYTES as u64) as usize, 0);
        file.read_exact_at(&mut buffer, offset)?;
        each(&buffer);
    }
    Ok(())
}

/// Compares the CRC-32 of a whole file with its footer.
///
/// # Errors
/// They do not match, or the footer cannot be read. Both name the file.
pub(super) fn match_footer(file: &File, crc32: u32) -> Result<()> {
    let mut is_damaged = promised_crc32(file)? != crc32;
    planted!(IndexChecksumSkipped, file.path(), is_damaged = false);
    if is_damaged {
        Err(damaged(file.path(), "the checksum does not match"))
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::Error;

    fn file(body: &[u8]) -> Vec<u8> {
        [body, &footer(crc32fast::hash(body))].concat()
    }

    fn verified(bytes: &[u8]) -> Result<()> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.term");
        File::create(&path).unwrap().write_all(bytes).unwrap();
        match_footer(&File::open_read(&path)?, crc32fast::hash(bytes))
    }

    #[test]
    fn a_file_is_verified_against_its_footer() {
        verified(&file(&vec![7; READ_BYTES])).unwrap();
        verified(&file(b"terms")).unwrap();
        verified(&file(b"")).unwrap();
        for at in 0..5 {
            let mut bad = file(b"terms");
            bad[at] ^= 1;
            assert!(
                matches!(verified(&bad), Err(Error::Corrupt { reason }) if reason.contains("a.term"))
            );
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
