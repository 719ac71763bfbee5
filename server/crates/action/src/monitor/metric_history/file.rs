//! The file of the history: lines of JSON, appended without a sync. A line that cannot be parsed is
//! skipped.

#![allow(
    clippy::disallowed_methods,
    reason = "the disk monitor times `env::fs`, and a fault of this file must not cost a node its shards"
)]

use super::NodeHistory;
use crate::Services;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::log;
use tandem_common::outside::Outside;

/// A longer file is replaced by what the node has in memory.
const FILE_BYTES_MAX: u64 = 2 << 20;

static FILE_CALLS: Outside = Outside::new("history-file", 1, 1);
/// Nothing waits for the file, and after a day its contents have expired.
const FILE_TIMEOUT: Duration = Duration::from_secs(24 * 3_600);

/// Loads the file, and then saves each new entry.
pub(super) async fn maintain(services: Services, path: PathBuf) {
    let history = &services.metric_history;
    let source = path.clone();
    if let Ok(Ok(loaded)) = FILE_CALLS
        .run("history", FILE_TIMEOUT, move || load(&source))
        .await
    {
        history.kept.lock().merge(loaded, clock::wall_millis());
    }
    let mut has_failed = false;
    loop {
        history.has_unsaved.notified().await;
        let shared = Arc::clone(history);
        let target = path.clone();
        let save = move || -> io::Result<()> {
            let unsaved = std::mem::take(&mut *shared.unsaved.lock());
            if has_failed || append(&target, &unsaved)? > FILE_BYTES_MAX {
                replace(&target, shared.between(i64::MIN, i64::MAX))?;
            }
            Ok(())
        };
        match FILE_CALLS.run("history", FILE_TIMEOUT, save).await {
            Ok(Ok(())) => has_failed = false,
            Ok(Err(error)) | Err(error) => {
                if !has_failed {
                    log::warn!(file = %path.display(), %error, "the history is kept only in memory until its file can be written");
                }
                has_failed = true;
            }
        }
    }
}

fn load(path: &Path) -> io::Result<NodeHistory> {
    let mut bytes = Vec::new();
    File::open(path)?
        .take(2 * FILE_BYTES_MAX)
        .read_to_end(&mut bytes)?;
    let mut history = NodeHistory::default();
    for part in bytes
        .split(|byte| *byte == b'\n')
        .filter_map(|line| serde_json::from_slice::<NodeHistory>(line).ok())
    {
        history.samples.extend(part.samples);
        history.events.extend(part.events);
    }
    Ok(history)
}

/// The line break comes first, so that a torn line does not spoil the next.
fn line(entries: &NodeHistory) -> io::Result<Vec<u8>> {
    let mut bytes = vec![b'\n'];
    serde_json::to_writer(&mut bytes, entries)?;
    Ok(bytes)
}

/// Returns the new length of the file.
fn append(path: &Path, entries: &NodeHistory) -> io::Result<u64> {
    let mut file = File::options().create(true).append(true).open(path)?;
    file.write_all(&line(entries)?)?;
    Ok(file.metadata()?.len())
}

fn replace(path: &Path, history: NodeHistory) -> io::Result<()> {
    let mut bytes = line(&NodeHistory {
        events: history.events,
        ..NodeHistory::default()
    })?;
    for sample in history.samples {
        bytes.extend(line(&NodeHistory {
            samples: [sample].into(),
            events: Vec::new(),
        })?);
    }
    let temporary = path.with_extension("new");
    let mut file = File::create(&temporary)?;
    file.write_all(&bytes)?;
    file.sync_data()?;
    std::fs::rename(temporary, path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_loses_only_its_own_line() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("history.jsonl");
        let sampled = |times: &[i64]| NodeHistory {
            samples: times
                .iter()
                .map(|time| (*time, vec![Some(0.5), None]))
                .collect(),
            events: Vec::new(),
        };
        append(&path, &sampled(&[0])).unwrap();
        replace(&path, sampled(&[1, 2])).unwrap();
        File::options()
            .append(true)
            .open(&path)
            .unwrap()
            .write_all(b"\xff{")
            .unwrap();
        append(&path, &sampled(&[3])).unwrap();
        assert_eq!(load(&path).unwrap(), sampled(&[1, 3]));
    }
}
