//! Reads the newest mark of this cluster's timeline, and later ones while the reader objects to it.

use crate::format::{Catalogue, MarkId, TimelineStore};
use crate::read::reach::IDLE_MILLIS;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::units::iso_time;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::archive::ArchiveConfig;

/// How long a change may take to reach a mark, besides two intervals.
const DELAY_MAX: Duration = Duration::from_secs(60);
const LOOK_INTERVAL: Duration = Duration::from_millis(500);

/// The marks that appear within a bounded time.
pub(super) struct Marks {
    services: CcrServices,
    deadline: Instant,
    /// An older mark says nothing of the present, even if the shards of a sample have not changed
    /// since.
    age_max: Duration,
    seen: Option<MarkId>,
    /// Why no mark has done so far.
    objection: String,
}

pub(super) fn config_of(state: &ClusterState) -> Result<&ArchiveConfig> {
    state.written_archive().ok_or_else(|| {
        Error::illegal_argument(
            "this cluster writes no archive: it is not started, or this is a standby",
        )
    })
}

impl Marks {
    pub(super) fn new(services: &CcrServices) -> Result<Self> {
        let patience = 2 * config_of(&services.cluster.state())?.interval + DELAY_MAX;
        let deadline = clock::now() + patience;
        let age_max = patience + Duration::from_millis(IDLE_MILLIS.unsigned_abs());
        let objection = "the repository has no restore point of this cluster".to_owned();
        Ok(Self {
            services: services.clone(),
            deadline,
            age_max,
            seen: None,
            objection,
        })
    }

    /// Notes why the last mark does not do.
    pub(super) fn object(&mut self, reason: String) {
        self.objection = reason;
    }

    /// Waits for a mark that it has not returned yet.
    ///
    /// # Errors
    /// [`Error::Timeout`] with the last objection; the mark cannot be read.
    #[tandem_common::boxed]
    pub(super) async fn next(&mut self) -> Result<(TimelineStore, MarkId, Catalogue)> {
        while clock::now() < self.deadline {
            if let Some(store) = self.store().await?
                && let Some(id) = store.newest().await?.filter(|id| Some(*id) != self.seen)
            {
                self.seen = Some(id);
                if clock::wall_since(id.at_millis) > self.age_max {
                    self.object(format!(
                        "the newest restore point is of [{}], so the archive is not being written",
                        iso_time(id.at_millis)
                    ));
                    continue;
                }
                let (_, catalogue) = store.open(id).await?;
                return Ok((store, id, catalogue));
            }
            clock::sleep(LOOK_INTERVAL).await;
        }
        Err(Error::Timeout {
            reason: self.objection.clone(),
        })
    }

    /// Returns `None` until the timeline of this cluster has begun.
    async fn store(&self) -> Result<Option<TimelineStore>> {
        let state = self.services.cluster.state();
        let config = config_of(&state)?;
        let own = config.timeline.as_ref().filter(|timeline| {
            timeline.ended.is_none() && timeline.cluster_uuid == state.cluster_uuid
        });
        let Some(timeline) = own.map(|timeline| timeline.id.clone()) else {
            return Ok(None);
        };
        let store = TimelineStore {
            repository: self
                .services
                .repositories
                .get(&state, &config.repository)
                .await?,
            timeline,
        };
        // A restore begins with this record.
        store.describe().await?;
        Ok(Some(store))
    }
}
