//! The scrub of one copy: verifies every segment file of its durable commit while it serves.

use super::checksum::{READ_BYTES, Verification};
use super::directory::NrtDirectory;
use crate::IndexShard;
use std::io::ErrorKind;
use tandem_common::Result;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::fs::File;
use tandem_common::throttle::Throttle;

/// A scrub in progress. It pins no file, because it may take hours: it passes over those that a merge has replaced.
pub(super) struct Scrub {
    directory: NrtDirectory,
    names: Vec<String>,
    open: Option<Verification>,
}

impl Scrub {
    pub(super) fn begin(directory: NrtDirectory) -> Self {
        let names = directory.durable().map(|commit| commit.files.iter().cloned().collect()).unwrap_or_default();
        Self { directory, names, open: None }
    }

    /// Verifies a few hundred kilobytes and returns how many bytes that were; 0 at the end. Blocking.
    pub(super) fn step(&mut self) -> Result<usize> {
        let mut read = 0;
        while read < READ_BYTES {
            let Some(open) = &mut self.open else {
                let Some(name) = self.names.pop() else { break };
                self.open = self.open_file(&name)?;
                continue;
            };
            match open.step().map(<[u8]>::len) {
                Ok(0) => self.open = None,
                Ok(bytes) => read += bytes,
                Err(error) => return Err(self.directory.damage().report(open.path(), error)),
            }
        }
        Ok(read)
    }

    fn open_file(&self, name: &str) -> Result<Option<Verification>> {
        let path = self.directory.root().join(name);
        let report = |error| self.directory.damage().report(&path, error);
        let opened = File::open_read(&path);
        // Asked after the opening: a file that the durable commit still has was complete then.
        if !self.directory.durable().is_some_and(|commit| commit.files.contains(name)) {
            return Ok(None);
        }
        match opened {
            Ok(file) => Verification::begin(file).map(Some).map_err(report),
            Err(error) if error.kind() == ErrorKind::NotFound && self.directory.is_open() => Err(report(error.into())),
            Err(error) => Err(error.into()),
        }
    }
}

impl IndexShard {
    /// Verifies all segment files of the durable commit, at the rate of `throttle`. Damage fails the shard.
    ///
    /// # Errors
    /// A file is damaged or cannot be read, or the shard has failed or is closed.
    #[tandem_common::boxed]
    pub async fn scrub(&self, throttle: &Throttle) -> Result<()> {
        let mut scrub = Scrub::begin(self.inner.directory.clone());
        loop {
            self.inner.check()?;
            let read;
            (read, scrub) = blocking::run_in(Lane::Stores, move || Ok((scrub.step()?, scrub))).await?;
            if read == 0 {
                return Ok(());
            }
            throttle.admit(read as u64).await;
        }
    }

    /// Returns the result of a read of this shard's searchers, unless a read has met a damaged file: the result may then be incomplete.
    ///
    /// # Errors
    /// The damage, or the error of `result`.
    pub fn unless_damaged<T>(&self, result: Result<T>) -> Result<T> {
        self.inner.directory.damage().unless_found(result)
    }
}
