//! The first damage that a read has found in the segments of a store.
//!
//! tantivy turns the error of a read into text, and some of its callers go on without what they
//! could not read. So the error is also kept here, where it fails the copy and voids the results of
//! all reads.

use super::block_checksums;
use std::path::Path;
use std::sync::OnceLock;
use tandem_common::{Error, Result};

#[derive(Default)]
pub(crate) struct Damage {
    first: OnceLock<Error>,
    listener: OnceLock<Box<dyn Fn(Error) + Send + Sync>>,
}

impl Damage {
    /// Records that `file` is damaged or unreadable, and returns `error`. The store then opens
    /// again only if all of the file is intact.
    pub(super) fn report(&self, file: &Path, error: Error) -> Error {
        block_checksums::discard(file);
        if self.first.set(error.clone()).is_ok() {
            self.tell();
        }
        error
    }

    /// Returns the result of a read, unless a read has met damage.
    pub(crate) fn unless_found<T>(&self, result: Result<T>) -> Result<T> {
        self.first.get().cloned().map_or(result, Err)
    }

    /// Has `listener` called with the damage, at once if some was found already.
    pub(super) fn listen(&self, listener: impl Fn(Error) + Send + Sync + 'static) {
        self.listener.get_or_init(|| Box::new(listener));
        self.tell();
    }

    fn tell(&self) {
        if let Some((listener, error)) = self.listener.get().zip(self.first.get()) {
            listener(error.clone());
        }
    }
}
