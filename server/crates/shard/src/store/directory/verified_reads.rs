//! Reads parts of segment files for a copy or a scrub. Every read is verified, whatever earlier
//! reads have found.

use super::NrtDirectory;
use crate::store::checksum;
use bytes::Bytes;
use std::ops::Range;
use std::path::Path;
use tandem_common::env::fs::File;
use tandem_common::{Result, checked_file};

/// Whether a read of a large file goes through the page cache.
#[derive(Clone, Copy)]
pub(in crate::store) enum PageCache {
    Use,
    Bypass,
}

impl NrtDirectory {
    /// Returns a range of the open segment file `name`. Blocking.
    ///
    /// # Errors
    /// The file is damaged or unreadable, which fails the store.
    pub(in crate::store) fn read_verified(
        &self,
        name: &str,
        file: &File,
        range: Range<usize>,
        cache: PageCache,
    ) -> Result<Bytes> {
        let checksums = self
            .inner
            .state
            .lock()
            .checksums
            .get(Path::new(name))
            .cloned();
        let read =
            || -> Result<Bytes> {
                let length = file.len()? as usize;
                if range.end > length
                    || checksums
                        .as_ref()
                        .is_some_and(|checksums| checksums.length() != length)
                {
                    return Err(checked_file::damaged(file.path(), "its length has changed"));
                }
                match (&checksums, cache) {
                    (Some(checksums), PageCache::Use) => checksums
                        .read_anew(range, |bytes, offset| file.read_exact_at(bytes, offset)),
                    (Some(checksums), PageCache::Bypass) => checksums
                        .read_anew(range, |bytes, offset| file.read_uncached_at(bytes, offset)),
                    (None, _) => {
                        // Only a small file has no block checksums.
                        let mut whole = vec![0; length];
                        file.read_exact_at(&mut whole, 0)?;
                        checksum::verify(file.path(), &whole)?;
                        Ok(Bytes::from(whole).slice(range))
                    }
                }
            };
        read().map_err(|error| self.damage().report(file.path(), error))
    }
}
