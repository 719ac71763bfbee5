//! Peeks at standard input without consuming it, because in `… | while read name; do tandem req …` the input belongs to the loop.

use nix::fcntl::{SpliceFFlags, tee};
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _};
use std::os::unix::process::parent_id;
use std::path::{Path, PathBuf};

const PEEK_BYTES: usize = 512;
/// The programs that stand in a pipeline for the one command that they run.
const WRAPPERS: [&str; 3] = ["sudo", "time", "timeout"];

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

/// Whether standard input is the output of the command before this one in a shell's pipeline, and so not merely inherited.
pub(crate) fn is_end_of_pipeline() -> bool {
    let Ok(input) = fs::read_link("/proc/self/fd/0") else { return false };
    if !input.to_string_lossy().starts_with("pipe:") {
        return false;
    }

    // The commands of a pipeline are the children of one shell.
    let mut shell = parent_id();
    let parent = PathBuf::from(format!("/proc/{shell}"));
    if fs::read_to_string(parent.join("comm")).is_ok_and(|name| WRAPPERS.contains(&name.trim_end())) {
        shell = parent_of(&parent).unwrap_or(shell);
    }
    let is_producer = |process: &Path| {
        let writes_input = fs::read_link(process.join("fd/1")).is_ok_and(|output| output == input);
        writes_input && parent_of(process) == Some(shell)
    };
    let Ok(processes) = fs::read_dir("/proc") else { return false };
    processes.flatten().any(|process| is_producer(&process.path()))
}

/// Takes the folder of a process in `/proc`.
fn parent_of(process: &Path) -> Option<u32> {
    let status = fs::read_to_string(process.join("status")).ok()?;
    status.lines().find_map(|line| line.strip_prefix("PPid:"))?.trim().parse().ok()
}
