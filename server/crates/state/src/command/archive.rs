//! Starts, stops and changes the archive. The submitter has already validated the settings.

use super::Facts;
use crate::ClusterState;
use crate::archive::{
    Archive, ArchiveConfig, Check, CurrentTimeline, KeyText, Shortening, Succession,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{Error, IndexUuid, Result, feature_level};

/// The longest time for which a shorter retention removes nothing.
const SHORTENING_GRACE: Duration = Duration::from_secs(24 * 3_600);

/// Changes the archive.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ArchiveCommand {
    /// Starts it, or changes its settings.
    Start(StartArchive),
    /// Stops it. Its settings and its timeline stay.
    Stop,
    /// Records that this cluster writes the timeline `id`. Refused unless the present one is
    /// `after`.
    BeginTimeline {
        /// The id of the new timeline.
        id: String,
        /// The timeline that the writer has seen.
        after: Option<CurrentTimeline>,
    },
    /// Names the closed indices whose stores the archive needs.
    KeepOpen(BTreeSet<IndexUuid>),
    /// Records the outcome of a check.
    NoteCheck(Check),
    /// Purges the deleted indices of which the archive now has all. They are kept only from feature
    /// level 14 on.
    PurgeDeleted(BTreeSet<IndexUuid>),
}

/// The settings to start with. [`ArchiveConfig`] explains them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StartArchive {
    /// The name of the repository.
    pub repository: String,
    /// The time between two marks.
    pub interval: Duration,
    /// How far back a restore can go.
    pub retention: Duration,
    /// The time between two checks.
    pub check_every: Option<Duration>,
    /// The key.
    pub key: KeyText,
    /// Whether operations and bases are encrypted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub encrypt: bool,
    /// Whether to begin a timeline even if the present one could be continued.
    pub new_timeline: bool,
    /// The timeline that this cluster was restored from. It counts only if the cluster has written
    /// none.
    pub restored_from: Option<String>,
}

impl ArchiveCommand {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        let mut archive = Archive::clone(&state.archive);
        match self {
            Self::Start(start) => {
                state.snapshots.repository(&start.repository)?;
                // A check says nothing about another repository.
                archive.last_check.take_if(|_| {
                    archive
                        .config
                        .as_ref()
                        .is_none_or(|config| config.repository != start.repository)
                });
                if start.encrypt {
                    state.require_feature_level(
                        feature_level::ARCHIVE_FORMAT_2,
                        "an encrypted archive",
                    )?;
                }
                let (config, shortening) = start.outcome(state, facts.at_millis);
                archive.config = Some(config);
                archive.shortening = shortening;
            }
            Self::Stop => {
                started(&mut archive)?.is_on = false;
                archive.kept_open.clear();
            }
            Self::BeginTimeline { id, after } => {
                let config = started(&mut archive)?;
                if config.timeline != *after || state.written_archive().is_none() {
                    return Err(Error::IllegalState {
                        reason: "the archive has changed meanwhile".into(),
                    });
                }
                config.timeline = Some(CurrentTimeline {
                    id: id.clone(),
                    cluster_uuid: state.cluster_uuid.clone(),
                    ended: None,
                });
                // A check that has passed has read no object of this timeline. One that has failed
                // stands until the next passes.
                archive.last_check.take_if(|check| check.problem.is_none());
            }
            Self::KeepOpen(indices) => archive.kept_open.clone_from(indices),
            Self::NoteCheck(check) => archive.last_check = Some(check.clone()),
            Self::PurgeDeleted(indices) => return super::kept_for_archive::purge(state, indices),
        }
        state.archive = Arc::new(archive);
        Ok(())
    }
}

impl StartArchive {
    /// Returns the settings after this start at a time, and the shortening that is then pending.
    pub fn outcome(
        &self,
        state: &ClusterState,
        at_millis: i64,
    ) -> (ArchiveConfig, Option<Shortening>) {
        let mut config = self.config(state.archive.config.as_ref(), at_millis);
        let former = match &state.archive.config {
            _ if state.feature_level < feature_level::ARCHIVE_FORMAT_2 => None,
            Some(before) if at_millis < before.kept_until_millis => {
                state.archive.former_retention()
            }
            before => before.as_ref().map(|before| before.retention),
        };
        let Some(former) = former else {
            return (config, None);
        };
        if self.retention >= former {
            config.kept_until_millis = 0;
            return (config, None);
        }
        let shortening = Shortening {
            former,
            effective_millis: config.kept_until_millis,
        };
        (config, Some(shortening))
    }

    /// Whether it ends the timeline of an archive with the settings `before`.
    pub fn ends_timeline(&self, before: &ArchiveConfig) -> bool {
        self.new_timeline
            || before.repository != self.repository
            || before.key != self.key
            || before.encrypt != self.encrypt
    }

    fn config(&self, before: Option<&ArchiveConfig>, at_millis: i64) -> ArchiveConfig {
        let origin = |id: &String| CurrentTimeline {
            id: id.clone(),
            cluster_uuid: String::new(),
            ended: Some(Succession::Copy),
        };
        let mut timeline = before
            .and_then(|before| before.timeline.clone())
            .or_else(|| self.restored_from.as_ref().map(origin));
        if let Some(timeline) = &mut timeline
            && before.is_some_and(|before| self.ends_timeline(before))
        {
            timeline.ended.get_or_insert(Succession::Renewal);
        }
        let kept_until = |before: &ArchiveConfig| {
            let grace = if self.retention < before.retention {
                before.retention.min(SHORTENING_GRACE)
            } else {
                Duration::ZERO
            };
            before
                .kept_until_millis
                .max(at_millis.saturating_add(grace.as_millis() as i64))
        };
        ArchiveConfig {
            repository: self.repository.clone(),
            is_on: true,
            interval: self.interval,
            retention: self.retention,
            kept_until_millis: before.map_or(0, kept_until),
            check_every: self.check_every,
            key: self.key.clone(),
            encrypt: self.encrypt,
            timeline,
        }
    }
}

fn started(archive: &mut Archive) -> Result<&mut ArchiveConfig> {
    archive
        .config
        .as_mut()
        .ok_or_else(|| Error::ResourceNotFound {
            reason: "this cluster has no archive".into(),
        })
}

/// Stops the archive of a copy of a cluster, and keeps it from ever continuing the timeline of the
/// original.
pub(super) fn leave_to_original(state: &mut ClusterState) {
    if let Some(config) = &mut Arc::make_mut(&mut state.archive).config {
        config.is_on = false;
        config
            .timeline
            .iter_mut()
            .for_each(|timeline| timeline.ended = Some(Succession::Copy));
    }
}
