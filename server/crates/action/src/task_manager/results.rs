//! The results of background tasks: one file for each, named by the task's id. A result that cannot
//! be written stays in memory.

use super::Finished;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use tandem_common::env::fs;
use tandem_common::{Result, blocking, checked_file, log};

/// How many results are kept. Beyond that, those of the oldest tasks are dropped.
const RESULTS_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub(super) struct Results {
    folder: Option<PathBuf>,
    unwritten: Mutex<BTreeMap<u64, Finished>>,
}

impl Results {
    pub(super) fn new(folder: PathBuf) -> Self {
        Self {
            folder: Some(folder),
            unwritten: Mutex::default(),
        }
    }

    pub(super) async fn put(&self, finished: Finished) {
        if let Some(folder) = self.folder.clone() {
            let copy = finished.clone();
            match blocking::run(move || write(&folder, &copy, RESULTS_MAX)).await {
                Ok(()) => return,
                Err(error) => {
                    log::warn!(%error, task = finished.info.id, "the result of a task will not survive a restart")
                }
            }
        }
        let mut unwritten = self.unwritten.lock();
        unwritten.insert(finished.info.id, finished);
        if unwritten.len() > RESULTS_MAX {
            unwritten.pop_first();
        }
    }

    pub(super) async fn get(&self, id: u64) -> Result<Option<Finished>> {
        let unwritten = self.unwritten.lock().get(&id).cloned();
        match (unwritten, self.folder.clone()) {
            (None, Some(folder)) => {
                blocking::run(move || checked_file::read(&folder.join(id.to_string()))).await
            }
            (unwritten, _) => Ok(unwritten),
        }
    }
}

/// Writes a result, and retains the newest `kept` other results. The new one is never evicted,
/// because a long task may have an old id.
fn write(folder: &Path, finished: &Finished, kept: usize) -> Result<()> {
    fs::create_folders(folder)?;
    let mut ids: Vec<u64> = fs::list(folder)?
        .iter()
        .filter_map(|name| name.parse().ok())
        .collect();
    ids.sort_unstable();
    for id in ids.iter().rev().skip(kept) {
        fs::remove_file_if_exists(&folder.join(id.to_string()))?;
    }
    checked_file::write(&folder.join(finished.info.id.to_string()), finished)
}

#[cfg(test)]
mod tests {
    use super::super::{Task, TaskManager};
    use super::*;
    use serde_json::json;
    use std::sync::Arc;
    use tandem_common::{Action, Context};

    #[tokio::test]
    async fn a_result_is_found_after_a_restart_until_newer_ones_displace_it() {
        let folder = tempfile::tempdir().unwrap();
        let manager = Arc::new(TaskManager::new(folder.path().to_owned()));
        let context = Context {
            task: manager.background_id(),
            ..Context::background(Action("x"))
        };
        manager.begin(&context, false).finish(Ok(json!(7))).await;

        let restarted = TaskManager::new(folder.path().to_owned());
        let Some(Task::Finished(mut found)) = restarted.find(context.task).await.unwrap() else {
            panic!("it was stored")
        };
        assert_eq!(found.outcome, Ok(json!(7)));
        for _ in 0..2 {
            found.info.id += 1;
            write(folder.path(), &found, 1).unwrap();
        }
        assert!(restarted.find(context.task).await.unwrap().is_none());
    }
}
