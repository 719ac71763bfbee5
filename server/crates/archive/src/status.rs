//! How the archive of this cluster stands. The answer comes from the memory of the cluster manager,
//! never from the repository.

mod problems;

pub use problems::problems;
pub(crate) use problems::{exact_time, shortening_notice};
pub use tandem_api::archive::ArchiveState as Phase;

use crate::write::flush;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_api::protection::ArchiveSummary;
use tandem_common::env::clock;
use tandem_common::units::format_time;
use tandem_common::{Context, Error};
use tandem_failover::observe::pair_status::ArchiveReport;
use tandem_following::CcrServices;
use tandem_security::access::{self, AccessControl};
use tandem_state::archive::{ArchiveConfig, Check};

/// How long the cluster manager may take to answer.
const ASK_LIMIT: Duration = Duration::from_secs(2);
/// The archive counts as failing while one round takes longer than this.
const STALL_TIMEOUT: Duration = Duration::from_secs(15);

/// How the archive stands.
#[derive(Clone, Debug)]
pub struct Status {
    /// In one word.
    pub phase: Phase,
    /// Its settings; `None` if it was never started. They hold the key.
    pub config: Option<ArchiveConfig>,
    /// The id of the key.
    pub key_id: Option<String>,
    /// What its writer knows. It is empty unless this cluster writes.
    pub progress: Progress,
    /// The outcome of the last check.
    pub last_check: Option<Check>,
    /// On a standby: the name of its leader, which alone can change the archive.
    pub leader: Option<String>,
    /// The retention before it was last shortened, if that was done in this cluster.
    pub former_retention: Option<Duration>,
}

/// What the writer knows. Times are epoch milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The timeline that it writes.
    pub timeline: Option<String>,
    /// When that began.
    pub began_millis: Option<i64>,
    /// The timeline before it, until this one is as old as the retention.
    pub earlier_timeline: Option<String>,
    /// An earlier timeline that the repository should have had then, and lacked.
    pub missing_timeline: Option<String>,
    /// The number of the newest mark.
    pub mark: Option<u64>,
    /// The oldest time that has not expired.
    pub restorable_from_millis: Option<i64>,
    /// The newest time to which every index can be restored. It advances in an idle cluster too.
    pub restorable_to_millis: Option<i64>,
    /// The indices that the newest mark lacks, by name, each with the reason.
    pub lacking: BTreeMap<String, String>,
    /// The latest gaps that this cluster manager knows of, oldest first: from, to and why.
    pub gaps: Vec<(i64, i64, String)>,
    /// Why the last attempt has failed.
    pub error: Option<String>,
    /// Why the last attempt to store a base, or to remove what has expired, has failed.
    pub warning: Option<String>,
    /// How many bases are being stored.
    pub bases_running: usize,
    /// The size of the bases of the newest mark.
    pub base_bytes: u64,
    /// How many operations a restore of the newest mark replays.
    pub replay_operations: u64,
    /// The time of the cluster manager when it answered.
    pub now_millis: Option<i64>,
    /// The restore points that are not written yet.
    pub queued: Option<QueuedPoints>,
}

/// The restore points that wait for the repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuedPoints {
    /// How many.
    pub count: usize,
    /// The time of the first.
    pub oldest_millis: i64,
}

impl Status {
    /// Removes what may name an index that the caller may not see. Call it before [`problems`],
    /// whose messages repeat those names.
    #[must_use]
    pub fn visible_to(mut self, control: &AccessControl, context: &Context) -> Self {
        self.progress
            .lacking
            .retain(|index, _| access::sees(control, context, index));
        if !access::sees_all(control, context) {
            self.progress.warning = None;
            if let Some(check) = self
                .last_check
                .as_mut()
                .filter(|check| check.problem.is_some())
            {
                check.problem = Some("a user who may see every index is told why".to_owned());
            }
        }
        self
    }
}

/// The progress of the writer on this node.
#[derive(Default)]
pub(crate) struct Published(pub(crate) parking_lot::Mutex<Progress>);

/// The backlog of that writer.
#[derive(Default)]
pub(crate) struct Queued(pub(crate) parking_lot::Mutex<Option<QueuedPoints>>);

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// What the writer on the cluster manager knows.
    GetProgress -> Progress, "Archive/Progress" => "Archive/Progress" { Ok(published(services)) }
}

fn published(services: &CcrServices) -> Progress {
    let mut progress = services.memory::<Published>().0.lock().clone();
    progress.queued = *services.memory::<Queued>().0.lock();
    let waited = flush::round_duration(services);
    if waited > STALL_TIMEOUT && progress.error.is_none() {
        progress.error = Some(format!(
            "the repository or a node has not answered for {}",
            format_time(waited)
        ));
    }
    Progress {
        now_millis: Some(clock::wall_millis()),
        ..progress
    }
}

/// Returns how the archive stands. A cluster manager that does not answer is reported as a failure
/// of the archive.
#[tandem_common::boxed]
pub async fn get(services: &CcrServices, context: &Context) -> Status {
    let state = services.cluster.state();
    let config = state.archive.config.clone();
    let (phase, progress) = match &config {
        None => (Phase::Off, Progress::default()),
        Some(config) if !config.is_on => (Phase::Stopped, Progress::default()),
        // Only a leader at the level of the archive gives positions. Under an earlier one, these
        // settings are left from before.
        Some(_)
            if state
                .followed_standby_group()
                .is_some_and(|group| state.position_of_rule(&group.rule).is_none()) =>
        {
            let error = "the leader of this standby runs a release without an archive, or has not answered yet";
            (
                Phase::Failing,
                Progress {
                    error: Some(error.to_owned()),
                    ..Progress::default()
                },
            )
        }
        Some(_) if state.written_archive().is_none() => (Phase::Standby, Progress::default()),
        Some(config) => {
            let asked = match services.cluster.manager() {
                Some(manager) => ask(services, context, &manager.id, GetProgress, ASK_LIMIT).await,
                None => Err(Error::unreachable("there is no cluster manager".to_owned())),
            };
            let mut progress = asked.unwrap_or_else(|error| Progress {
                error: Some(error.to_string()),
                ..Progress::default()
            });
            // The writer may not have noticed new settings yet.
            if progress.timeline.as_ref()
                != config
                    .timeline
                    .as_ref()
                    .filter(|current| current.ended.is_none())
                    .map(|current| &current.id)
            {
                progress = Progress {
                    error: progress.error,
                    ..Progress::default()
                };
            }
            (progress.phase(), progress)
        }
    };
    let key_id = config
        .as_ref()
        .and_then(|config| crate::format::Key::parse(&config.key.0).ok())
        .map(|key| key.id());
    let leader = state
        .followed_standby_group()
        .map(|group| group.peer.name.clone());
    Status {
        phase,
        config,
        key_id,
        progress,
        last_check: state.archive.last_check.clone(),
        leader,
        former_retention: state.archive.former_retention(),
    }
}

impl Progress {
    fn phase(&self) -> Phase {
        match (&self.error, self.restorable_to_millis) {
            (Some(_), _) => Phase::Failing,
            (None, None) => Phase::Starting,
            (None, Some(_)) if self.lacking.is_empty() => Phase::Running,
            (None, Some(_)) => Phase::Incomplete,
        }
    }
}

/// Returns the archive's part in the status of a protected pair.
pub(crate) async fn report_for_pair(services: CcrServices) -> ArchiveReport {
    let status = get(
        &services,
        &Context::background(tandem_common::Action("internal:archive/status")),
    )
    .await;
    let summary = status.config.as_ref().map(|config| ArchiveSummary {
        state: status.phase.as_str().to_owned(),
        repository: config.repository.clone(),
        restorable_to: status
            .progress
            .restorable_to_millis
            .map(tandem_common::units::iso_time),
    });
    let state = services.cluster.state();
    // The leader speaks for the archive.
    let problems = if state.followed_standby_group().is_some() {
        Vec::new()
    } else {
        problems(&status, &state.cluster_name, clock::wall_millis())
    };
    ArchiveReport { summary, problems }
}
