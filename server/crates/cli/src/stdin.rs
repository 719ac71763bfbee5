//! Peeks at standard input without consuming it, because in `… | while read name; do tandem req …`
//! the input belongs to the loop.

use nix::fcntl::{SpliceFFlags, tee};
use std::fs::File;
use std::io::{self, Read as _, Seek as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _};
use std::os::unix::process::parent_id;
use std::path::{Path, PathBuf};
use tandem_common::env::fs;

const PEEK_BYTES: usize = 512;
/// The programs that stand in a pipeline for the one command that they run.
const WRAPPERS: [&str; 3] = ["sudo", "time", "timeout"];
const SHELLS: [&str; 7] = ["ash", "bash", "dash", "fish", "ksh", "sh", "zsh"];

/// Returns the first bytes of a pipe or a redirected file, and nothing for a terminal. Blocks until
/// a pipe has data or is closed.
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

/// Where standard input comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// It is a terminal, a file or a device.
    NoPipe,
    /// It is the pipe of the calling script or loop, or of `ssh` or another program that starts
    /// commands.
    Inherited,
    /// It is the output of the running command before this one in a shell's pipeline.
    Producer,
    /// It is the output of the command before this one in a shell's pipeline, which has ended.
    EndedProducer,
}

/// Finds out where standard input comes from.
pub(crate) fn origin() -> Origin {
    let Some(pipe) = pipe_of(Path::new("/proc/self"), "fd/0") else {
        return Origin::NoPipe;
    };

    let mut shell = parent_id();
    if runs_one_of(shell, &WRAPPERS) {
        shell = parent_of(&folder_of(shell)).unwrap_or(shell);
    }
    if pipe_of(&folder_of(shell), "fd/0").as_ref() == Some(&pipe) {
        return Origin::Inherited;
    }

    // The commands of a pipeline are the children of one shell.
    for name in fs::list(Path::new("/proc")).unwrap_or_default() {
        let process = Path::new("/proc").join(name);
        if pipe_of(&process, "fd/1").as_ref() == Some(&pipe) && parent_of(&process) == Some(shell) {
            return Origin::Producer;
        }
    }

    if runs_one_of(shell, &SHELLS) {
        Origin::EndedProducer
    } else {
        Origin::Inherited
    }
}

fn runs_one_of(process_id: u32, programs: &[&str]) -> bool {
    let program = folder_of(process_id)
        .join("exe")
        .read_link()
        .unwrap_or_default();
    let name = fs::read(&folder_of(process_id).join("comm")).unwrap_or_default();
    // A script has its own name, and the program of another user's process cannot be read.
    programs
        .iter()
        .any(|wanted| program.ends_with(wanted) || wanted.as_bytes() == name.trim_ascii_end())
}

fn folder_of(process_id: u32) -> PathBuf {
    PathBuf::from(format!("/proc/{process_id}"))
}

/// Returns the name of the pipe that a descriptor of a process is, if it is one.
fn pipe_of(process: &Path, descriptor: &str) -> Option<PathBuf> {
    let target = process.join(descriptor).read_link().ok()?;
    target.to_str()?.starts_with("pipe:").then_some(target)
}

fn parent_of(process: &Path) -> Option<u32> {
    let status = fs::read(&process.join("status")).ok()?;
    String::from_utf8_lossy(&status)
        .lines()
        .find_map(|line| line.strip_prefix("PPid:"))?
        .trim()
        .parse()
        .ok()
}
