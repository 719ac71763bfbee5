//! Peeks at standard input without consuming it, because in `… | while read name; do tandem req …` the input belongs to the loop.

use nix::fcntl::{SpliceFFlags, tee};
use std::fs::File;
use std::io::{self, Read as _, Seek as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _};

const PEEK_BYTES: usize = 512;

/// Returns the first bytes of a pipe or a redirected file, and nothing for a terminal. Blocks until a pipe has data or is closed.
pub(crate) fn peek() -> io::Result<Vec<u8>> {
    let mut input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    let kind = input.metadata()?.file_type();
    let mut first = Vec::new();
    if kind.is_fifo() {
        let (mut copy, writer) = io::pipe()?;
        tee(&input, writer, PEEK_BYTES, SpliceFFlags::empty())?;
        copy.read_to_end(&mut first)?;
    } else if kind.is_file() {
        let position = input.stream_position()?;
        first.resize(PEEK_BYTES, 0);
        let count = input.read_at(&mut first, position)?;
        first.truncate(count);
    }
    Ok(first)
}
