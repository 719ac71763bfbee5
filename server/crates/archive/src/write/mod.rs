//! The writer of the archive. The cluster manager runs one round in each interval, and the nodes of
//! the primaries write the packs and the bases. A new cluster manager goes on from the newest mark
//! in the repository.

mod backlog;
mod bases;
mod by_query;
mod chain;
pub(crate) mod consistent_point;
pub(crate) mod definitions;
mod draft;
pub(crate) mod events;
pub(crate) mod files;
pub mod flush;
mod inheritance;
mod leases;
mod pack_indices;
mod primaries;
pub(crate) mod removal;
pub mod requests;
pub(crate) mod retention;
mod round;
#[cfg(test)]
mod tests;
mod timeline;
mod watch;

use crate::status::{Progress, Published};
use backlog::Backlog;
use flush::{Ended, Rounds};
use round::{Outcome, Writer};
use std::time::Duration;
use tandem_action::ask::{Request, ask};
use tandem_common::env::clock;
use tandem_common::{Action, Context, Error, NodeId, Reconciler, Result, Subject, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::archive::ArchiveCommand;
use tokio::sync::oneshot::{self, Receiver, error::TryRecvError};

const ACTION: Action = Action("internal:archive/write");
/// How often a node checks whether it has become the cluster manager, while the archive is on.
const MANAGER_INTERVAL: Duration = Duration::from_millis(250);
/// The same while it is off. Its start changes the cluster state, which ends the wait.
const OFF_INTERVAL: Duration = Duration::from_secs(3_600);
/// The pause after a round that has failed.
const FAILURE_PAUSE: Duration = Duration::from_secs(1);
/// How long the cluster manager may take to confirm its office, or to commit a command.
const RAFT_LIMIT: Duration = Duration::from_secs(5);

/// Runs the writer whenever this node is the cluster manager of a cluster that archives.
pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    services
        .tasks
        .spawn("archive-by-query", by_query::serve(services.clone()));
    services
        .tasks
        .spawn("archive-leases", leases::watch(services.clone()));
    services.tasks.clone().spawn("archive", async move {
        let mut writers = Reconciler::restarting(&services.tasks, "archive-writer");
        let reconcile = |state: &ClusterState| {
            let is_on = state.written_archive().is_some();
            let is_here = is_on && services.cluster.is_manager();
            writers.reconcile(is_here.then_some(((), ())), |_, ()| run(services.clone()));
            if !is_here {
                publish(&services, Progress::default());
                Backlog::default().publish(&services);
                services.memory::<Rounds>().forget();
            }
            if is_on {
                MANAGER_INTERVAL
            } else {
                OFF_INTERVAL
            }
        };
        services.cluster.for_each_state(reconcile).await;
    });
}

async fn run(services: CcrServices) {
    let mut writer = None;
    let rounds = services.memory::<Rounds>();
    let mut backlog = Backlog::default();
    loop {
        let began = clock::now();
        let state = services.cluster.state();
        let Some(config) = state.written_archive().cloned() else {
            return;
        };
        drop(state);
        rounds.begin();
        let outcome = attempt(&services, &mut writer, &mut backlog).await;
        backlog.publish(&services);
        let error = outcome.as_ref().err().map(ToString::to_string);
        let has_failed_before = services.memory::<Published>().0.lock().error.is_some();
        if !has_failed_before && let Some(error) = &error {
            log::warn!(repository = config.repository, %error, "the archive is interrupted");
        }
        let progress = Progress {
            error: error.clone(),
            ..writer.as_ref().map(Writer::progress).unwrap_or_default()
        };
        let is_behind = matches!(outcome, Ok(Outcome::Behind));
        let stores_bases = progress.bases_running > 0;
        publish(&services, progress);
        let (catalogue, opening) = writer
            .as_ref()
            .map(|writer| (writer.catalogue(), writer.opening.clone()))
            .unwrap_or_default();
        let was_queued = matches!(outcome, Ok(Outcome::Queued));
        rounds.end(Ended {
            catalogue,
            error,
            is_behind,
            was_queued,
            stores_bases,
            opening,
        });
        let pause = match outcome {
            Ok(Outcome::Current) if backlog.is_empty() => config
                .interval
                .saturating_sub(clock::now().saturating_duration_since(began)),
            Ok(_) => continue,
            Err(_) => FAILURE_PAUSE,
        };
        let is_changed = |state: &ClusterState| state.written_archive() != Some(&config);
        let paused = context(pause);
        let resting = Box::pin(async {
            tokio::select! {
                biased;
                _ = services.cluster.wait_until(&paused, is_changed) => {}
                () = rounds.wanted(began) => {}
            }
        });
        if outcome.is_ok() {
            resting.await;
        } else {
            backlog.during(&services, resting).await;
        }
    }
}

async fn attempt(
    services: &CcrServices,
    slot: &mut Option<Writer>,
    backlog: &mut Backlog,
) -> Result<Outcome> {
    if let Some(writer) = slot
        .as_mut()
        .filter(|writer| writer.is_current(&services.cluster.state()))
    {
        return writer.round(backlog).await;
    }
    // A writer that must leave its timeline stays until it has a successor. Otherwise the next
    // attempt would go back to it.
    *slot = slot.take().filter(Writer::must_leave);
    let (opened, record) = if slot.is_some() {
        timeline::leave(services).await?
    } else {
        backlog.during(services, timeline::open(services)).await?
    };
    backlog.retain_after(
        opened.term,
        opened
            .chain
            .newest
            .map_or(i64::MAX, |newest| newest.at_millis),
    );
    slot.insert(Writer::new(services.clone(), (opened, record)))
        .round(backlog)
        .await
}

fn publish(services: &CcrServices, progress: Progress) {
    *services.memory::<Published>().0.lock() = progress;
}

fn context(limit: Duration) -> Context {
    Context::with_timeout(Subject::Node, ACTION, limit)
}

/// Sends a request, with a time limit that also applies if `node` is this one.
pub(crate) async fn call<R: Request<Services = CcrServices>>(
    services: &CcrServices,
    node: &NodeId,
    request: R,
    limit: Duration,
) -> Result<R::Response> {
    let context = context(limit);
    let answer = clock::timeout(limit, ask(services, &context, node, request, limit)).await;
    answer.unwrap_or_else(|| {
        Err(Error::Timeout {
            reason: format!("node [{node}] has not answered in time"),
        })
    })
}

/// Confirms with a quorum that this node is the cluster manager, and returns its term. The state
/// then has every committed change.
async fn confirm(services: &CcrServices) -> Result<u64> {
    let confirmed = clock::timeout(RAFT_LIMIT, services.cluster.confirm_manager()).await;
    confirmed.unwrap_or_else(|| {
        Err(Error::Timeout {
            reason: "no quorum has confirmed the cluster manager".into(),
        })
    })
}

async fn commit(services: &CcrServices, command: ArchiveCommand) -> Result<()> {
    services
        .cluster
        .submit(&context(RAFT_LIMIT), Command::Archive(Box::new(command)))
        .await?;
    Ok(())
}

/// Work in a task of its own, where no budget of a request applies. Dropping this value cancels it.
struct Job<T>(Receiver<Result<T>>);

impl<T: Send + 'static> Job<T> {
    fn spawn(
        services: &CcrServices,
        name: &'static str,
        work: impl Future<Output = Result<T>> + Send + 'static,
    ) -> Self {
        let (mut sender, receiver) = oneshot::channel();
        let work = Box::pin(work);
        services.tasks.spawn(name, async move {
            let outcome = tokio::select! {
                () = sender.closed() => return,
                outcome = work => outcome,
            };
            sender.send(outcome).ok();
        });
        Self(receiver)
    }

    /// Returns the outcome, once, if the work has ended.
    fn ended(&mut self) -> Option<Result<T>> {
        match self.0.try_recv() {
            Ok(outcome) => Some(outcome),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Closed) => Some(Err(interrupted())),
        }
    }

    async fn outcome(self) -> Result<T> {
        self.0.await.unwrap_or_else(|_| Err(interrupted()))
    }
}

fn interrupted() -> Error {
    Error::internal("a task of the archive has ended without a result")
}
