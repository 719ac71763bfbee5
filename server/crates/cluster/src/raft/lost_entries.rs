//! Remembers how far the Raft log reached before it was purged for a snapshot that never got to the
//! disk.
//!
//! Releases up to 0.10.5 leave such a log if they are killed while they install a snapshot. The
//! node may have acknowledged the entries, so it must know of their loss, across restarts, until it
//! has them again. Blocking.

use openraft::LogId;
use std::path::Path;
use tandem_common::env::fs;
use tandem_common::{Result, checked_file};

const POSITION_FILE: &str = "lost";
/// The log as it was found. It is of use again if the snapshot was only mislaid.
const OLD_LOG_FILE: &str = "lost-log";

/// Records that the log in `folder` reached `end`, before it is rewritten.
pub(super) fn record(folder: &Path, end: LogId<u64>) -> Result<()> {
    if !fs::exists(&folder.join(OLD_LOG_FILE)) {
        fs::write_durably(&folder.join(OLD_LOG_FILE), &fs::read(&folder.join("log"))?)?;
    }
    let earlier: Option<LogId<u64>> = checked_file::read(&folder.join(POSITION_FILE))?;
    checked_file::write(
        &folder.join(POSITION_FILE),
        &earlier.map_or(end, |earlier| earlier.max(end)),
    )
}

/// Returns the recorded position if it is beyond `end`, the present end of the log. Otherwise the
/// record is removed.
pub(super) fn beyond(folder: &Path, end: Option<LogId<u64>>) -> Result<Option<LogId<u64>>> {
    let lost: Option<LogId<u64>> = checked_file::read(&folder.join(POSITION_FILE))?;
    if lost.is_some() && lost <= end {
        fs::remove_file_if_exists(&folder.join(OLD_LOG_FILE))?;
        fs::remove_file(&folder.join(POSITION_FILE))?;
    }
    Ok(lost.filter(|lost| Some(*lost) > end))
}
