//! Records deletes and updates by query for the archive, in the cluster that leads each index.
//! Nothing here waits for a repository.

use super::ByScrollRequest;
use crate::Services;
use crate::write::{DocumentAction, DocumentWrite, forward};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::ids::random_text_id;
use tandem_common::{Action, Backoff, Context, Error, IndexUuid, Result, Subject, log, retry};
use tandem_state::IndexMetadata;
use tandem_state::by_query::{
    ByQueryReport, ByQueryStage, ByQueryTask, REPORT_INTERVAL, RecordByQuery,
};
use tandem_state::command::Command;
use tokio::sync::{Mutex, mpsc, oneshot};

const ACTION: Action = Action("internal:archive/record");
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// How long a report before a write is retried. It outlasts a failover, as the write would.
const REPORT_TIMEOUT: Duration = Duration::from_secs(60);
const RESTORE_POINT_TIMEOUT: Duration = Duration::from_secs(2);
/// How many tasks in a minute get a restore point of their own, which costs objects in the
/// repository.
const RESTORE_POINTS_MAX: usize = 20;
const MINUTE_MILLIS: i64 = 60_000;
/// How many characters of a user's name and of a target are recorded.
const TEXT_LENGTH_MAX: usize = 256;

/// Passes requests for a restore point up to the archive.
#[derive(Default)]
pub struct RestorePointRequests(OnceLock<mpsc::Sender<oneshot::Sender<bool>>>);

impl RestorePointRequests {
    /// Returns the requests. Each is answered with whether a point was taken. Call it once.
    pub fn subscribe(&self) -> mpsc::Receiver<oneshot::Sender<bool>> {
        let (sender, receiver) = mpsc::channel(RESTORE_POINTS_MAX);
        self.0.get_or_init(|| sender);
        receiver
    }

    async fn request(&self) -> bool {
        let (sender, answer) = oneshot::channel();
        let is_sent = self
            .0
            .get()
            .is_some_and(|requests| requests.try_send(sender).is_ok());
        is_sent
            && matches!(
                clock::timeout(RESTORE_POINT_TIMEOUT, answer).await,
                Some(Ok(true))
            )
    }
}

/// The reports of one task.
pub(super) struct Recorder {
    task: ByQueryTask,
    /// By the name of the index. It stays locked during a report, so that no slice writes before
    /// the start is committed.
    indices: Mutex<BTreeMap<String, WrittenIndex>>,
}

struct WrittenIndex {
    index: Arc<IndexMetadata>,
    reported_at: Option<Instant>,
    deletes: bool,
    /// The writes that were about to be sent.
    writes: u64,
}

impl Recorder {
    /// Returns `None` for a reindex, and in a cluster that has never had an archive.
    pub(super) fn new(
        services: &Services,
        context: &Context,
        request: &ByScrollRequest,
    ) -> Option<Self> {
        if request.destination().is_some() || services.cluster.state().archive.config.is_none() {
            return None;
        }
        let shortened = |text: &str| text.chars().take(TEXT_LENGTH_MAX).collect::<String>();
        let task = ByQueryTask {
            id: random_text_id(),
            user: if let Subject::User(user) = &context.subject {
                Some(shortened(&user.name))
            } else {
                None
            },
            target: shortened(&request.search.indices.names.join(",")),
            started_millis: clock::wall_millis(),
        };
        Some(Self {
            task,
            indices: Mutex::default(),
        })
    }

    /// Reports what is due before these writes. They must not be sent if it fails: a restore would
    /// then undo only a part of the task.
    #[tandem_common::boxed]
    pub(super) async fn before_writes(
        &self,
        services: &Services,
        context: &Context,
        writes: &[DocumentWrite],
    ) -> Result<()> {
        let mut indices = self.indices.lock().await;
        let state = services.cluster.state();
        for write in writes {
            let Some(index) = state.indices.get(&write.index) else {
                continue;
            };
            let unwritten = || WrittenIndex {
                index: Arc::clone(index),
                reported_at: None,
                deletes: false,
                writes: 0,
            };
            let written = indices.entry(write.index.clone()).or_insert_with(unwritten);
            let deletes = written.deletes || matches!(write.action, DocumentAction::Delete);
            if deletes != written.deletes
                || written
                    .reported_at
                    .is_none_or(|at| clock::now() > at + REPORT_INTERVAL)
            {
                let stage = if written.reported_at.is_none() {
                    ByQueryStage::Starting
                } else {
                    ByQueryStage::Running
                };
                let report = ByQueryReport {
                    task: self.task.clone(),
                    stage,
                    deletes,
                };
                send(services, context, &written.index, &report, REPORT_TIMEOUT).await?;
                written.reported_at = Some(clock::now());
                written.deletes = deletes;
            }
            written.writes += 1;
        }
        Ok(())
    }

    /// Reports the end. `unapplied` counts the writes to each index that are known to have changed
    /// nothing.
    #[tandem_common::boxed]
    pub(super) async fn finish(
        &self,
        services: &Services,
        context: &Context,
        unapplied: &BTreeMap<String, u64>,
    ) {
        let indices = std::mem::take(&mut *self.indices.lock().await);
        for (name, written) in indices {
            let documents = written
                .writes
                .saturating_sub(unapplied.get(&name).copied().unwrap_or(0));
            let report = ByQueryReport {
                task: self.task.clone(),
                stage: ByQueryStage::Ended(documents),
                deletes: written.deletes,
            };
            if let Err(error) =
                send(services, context, &written.index, &report, ATTEMPT_TIMEOUT).await
            {
                log::warn!(index = name, %error, "the end of a delete or update by query was not recorded for the archive");
                return;
            }
        }
    }
}

#[tandem_common::boxed]
async fn send(
    services: &Services,
    context: &Context,
    index: &Arc<IndexMetadata>,
    report: &ByQueryReport,
    timeout: Duration,
) -> Result<()> {
    let deadline = clock::now() + timeout;
    let attempt =
        || forward::report_by_query(services, context.within(ATTEMPT_TIMEOUT), index, report);
    let is_transient = |error: &Error| !error.class().is_refusal() && clock::now() < deadline;
    retry(Backoff::constant(RETRY_PAUSE), attempt, is_transient).await
}

/// Commits a report about an index that this cluster leads. A task's first report follows a restore
/// point, so that undoing the task keeps the writes just before it.
#[tandem_common::boxed]
pub(crate) async fn commit(
    services: &Services,
    index: IndexUuid,
    report: ByQueryReport,
) -> Result<()> {
    let state = services.cluster.state();
    if state.archive.config.is_none() {
        return Ok(());
    }
    let mut earlier = None;
    let mut recent = BTreeSet::new();
    let minute_ago = clock::wall_millis() - MINUTE_MILLIS;
    for record in &state.by_query.records {
        let task = &record.report.task;
        if task.id == report.task.id {
            earlier = Some(record.has_restore_point);
        } else if task.started_millis > minute_ago {
            recent.insert(task.id.as_str());
        }
    }
    let wants_point = report.stage == ByQueryStage::Starting
        && recent.len() < RESTORE_POINTS_MAX
        && state.written_archive().is_some();
    let has_restore_point = match earlier {
        Some(has_restore_point) => has_restore_point,
        None => wants_point && services.restore_points.request().await,
    };
    let command = Command::RecordByQuery(Box::new(RecordByQuery {
        index,
        report,
        has_restore_point,
    }));
    services
        .cluster
        .submit(
            &Context::with_timeout(Subject::Node, ACTION, ATTEMPT_TIMEOUT),
            command,
        )
        .await?;
    Ok(())
}
