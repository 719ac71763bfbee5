//! Reads files that may be on a mount that hangs, for callers that cannot await: analysis files,
//! dictionaries and GeoIP databases.
//!
//! Each file has at most one call at a time, on a thread of its own. Callers wait while that call
//! makes progress, so a large file on a slow disk is read to its end. Once it has been silent for
//! [`SILENCE_MAX`] they fail, and so does every later caller, at once, until the call returns. A
//! hung file thus costs one thread, and one short wait.
//!
//! Silence is counted in a caller's own short waits, and from the start of the thread, so that a
//! busy or frozen process does not look like a hang.

use crate::env::clock::{self, Instant};
use crate::env::{fs, simulation};
use crate::{blocking, budget, log};
use parking_lot::{Condvar, Mutex};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tokio::runtime::{Handle, RuntimeFlavor};

/// A call that has made no progress for this long counts as hung.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// The same for a call whose thread has not run yet.
const START_WAIT_MAX: Duration = Duration::from_secs(30);
/// One wait of a caller. After the first, a network thread hands its tasks to another thread.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);
/// How many files may have a call at a time.
const CALLS_MAX: usize = 256;
/// Reading this many bytes counts as progress.
const CHUNK_BYTES: usize = 64 << 10;

static CALLS: Mutex<BTreeMap<PathBuf, Arc<Call>>> = Mutex::new(BTreeMap::new());

/// Reads a whole file.
///
/// # Errors
/// The file cannot be read, or [hangs](is_hang).
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let bytes = run(path, |path, note_progress| {
        let file = fs::File::open_read(path)?;
        let mut bytes = Vec::new();
        let mut chunk = vec![0; CHUNK_BYTES];
        bytes
            .try_reserve_exact(file.len()? as usize)
            .map_err(io::Error::other)?;
        loop {
            match file.read_at(&mut chunk, bytes.len() as u64)? {
                0 => return Ok(bytes),
                length => bytes.extend_from_slice(&chunk[..length]),
            }
            note_progress();
        }
    })?;
    budget::adopt(bytes.capacity());
    Ok(bytes)
}

/// Runs a short function of [`fs`], such as [`fs::file_len`], on a path.
///
/// # Errors
/// `work` fails, or [hangs](is_hang).
pub fn inspect<T: Send + 'static>(path: &Path, work: fn(&Path) -> io::Result<T>) -> io::Result<T> {
    run(path, move |path, _| work(path))
}

/// Whether the path exists.
///
/// # Errors
/// It [hangs](is_hang).
pub fn exists(path: &Path) -> io::Result<bool> {
    inspect(path, |path| Ok(fs::exists(path)))
}

/// Whether an error says that the file did not answer. Nothing is known of the file then.
pub fn is_hang(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::TimedOut
}

fn hang(path: &Path) -> io::Error {
    io::Error::new(
        io::ErrorKind::TimedOut,
        format!("[{}] does not answer; its mount may hang", path.display()),
    )
}

/// Runs `work` on a thread of its own. Its second argument reports progress.
fn run<T: Send + 'static>(
    path: &Path,
    work: impl FnOnce(&Path, &dyn Fn()) -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    if simulation::is_active() {
        return work(path, &|| ());
    }
    let turn = Turn::take(path)?;
    let call = Arc::clone(&turn.call);
    let (done, outcome) = mpsc::channel();
    blocking::thread("file", move || {
        let note_progress = || *turn.call.status.lock() = Status::Progressed(clock::now());
        note_progress();
        drop(done.send(work(&turn.path, &note_progress)));
        drop(turn);
    })?;
    if !call.ends() {
        log::warn!(file = %path.display(), "a file does not answer, and counts as unreadable until it does");
        return Err(hang(path));
    }
    outcome
        .try_recv()
        .map_err(|_| io::Error::other("the operation failed unexpectedly"))?
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    Starting,
    Progressed(Instant),
    Hung,
    Ended,
}

impl Status {
    /// For how long callers wait for another status; `None` if they do not.
    fn silence_max(self) -> Option<Duration> {
        match self {
            Status::Starting => Some(START_WAIT_MAX),
            Status::Progressed(_) => Some(SILENCE_MAX),
            Status::Hung | Status::Ended => None,
        }
    }
}

struct Call {
    status: Mutex<Status>,
    ended: Condvar,
}

impl Call {
    /// Waits for its end. Returns false if it hangs.
    fn ends(&self) -> bool {
        let mut status = self.status.lock();
        if status.silence_max().is_some() {
            self.ended.wait_for(&mut status, LOOK_INTERVAL);
        }
        if status.silence_max().is_none() {
            return *status == Status::Ended;
        }
        drop(status);
        let can_hand_over = Handle::try_current()
            .is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread);
        if can_hand_over {
            tokio::task::block_in_place(|| self.ends_unless_silent())
        } else {
            self.ends_unless_silent()
        }
    }

    fn ends_unless_silent(&self) -> bool {
        let mut status = self.status.lock();
        let mut silence = Duration::ZERO;
        while let Some(limit) = status.silence_max() {
            if silence >= limit {
                *status = Status::Hung;
                return false;
            }
            let before = *status;
            self.ended.wait_for(&mut status, LOOK_INTERVAL);
            silence = if *status == before {
                silence + LOOK_INTERVAL
            } else {
                Duration::ZERO
            };
        }
        *status == Status::Ended
    }
}

/// The right to call a file. Dropping it ends the call.
struct Turn {
    path: PathBuf,
    call: Arc<Call>,
}

impl Turn {
    fn take(path: &Path) -> io::Result<Self> {
        let mut calls = CALLS.lock();
        while let Some(earlier) = calls.get(path).cloned() {
            drop(calls);
            if !earlier.ends() {
                return Err(hang(path));
            }
            calls = CALLS.lock();
        }
        if calls.len() >= CALLS_MAX {
            return Err(hang(path));
        }
        let call = Arc::new(Call {
            status: Mutex::new(Status::Starting),
            ended: Condvar::new(),
        });
        calls.insert(path.to_owned(), Arc::clone(&call));
        Ok(Self {
            path: path.to_owned(),
            call,
        })
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        CALLS.lock().remove(&self.path);
        *self.call.status.lock() = Status::Ended;
        self.call.ended.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_file_that_hangs_gets_no_second_call_until_it_answers() {
        let folder = tempfile::tempdir().unwrap();
        let hung = folder.path().join("hung");
        let sound = folder.path().join("sound");
        let bytes = vec![7; 2 * CHUNK_BYTES + 1];
        fs::write_durably(&sound, &bytes).unwrap();
        let (release, held) = mpsc::channel::<()>();
        assert!(is_hang(
            &run(&hung, move |_, _| Ok(held.recv().is_ok())).unwrap_err()
        ));
        assert!(is_hang(&exists(&hung).unwrap_err()));
        assert_eq!(read(&sound).unwrap(), bytes);
        drop(release);
        assert!(
            crate::wait_until(LOOK_INTERVAL, Duration::from_secs(60), || exists(&hung)
                .is_ok())
            .await
        );
    }

    #[test]
    fn a_call_whose_thread_starts_late_does_not_hang() {
        let [late, silent] = ["late", "silent"].map(|name| Turn::take(Path::new(name)).unwrap());
        *silent.call.status.lock() = Status::Progressed(clock::now());
        let call = Arc::clone(&late.call);
        std::thread::scope(|scope| {
            let caller = scope.spawn(|| call.ends());
            assert!(!silent.call.ends());
            drop(late);
            assert!(caller.join().unwrap());
        });
    }
}
