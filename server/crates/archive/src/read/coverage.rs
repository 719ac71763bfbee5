//! Waits until the archive of this cluster has the time of a request.
//!
//! The newest mark is up to an interval old, and a mistake is often undone sooner. An idle cluster
//! writes no mark, so only its writer can tell that the newest one still holds.

use super::reach::SKEW_MILLIS;
use super::timelines::{Period, own_timeline};
use crate::format::TimelineStore;
use crate::status::{self, Phase, Status};
use crate::write::flush;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_common::{Context, Result, poll_until};
use tandem_following::CcrServices;
use tandem_repository::Repository;
use tandem_state::ClusterState;

/// How long a mark may take, besides an interval.
const DELAY_MAX: Duration = Duration::from_secs(10);
/// The longest interval that [`Patience::Brief`] waits for.
const BRIEF_INTERVAL_MAX: Duration = Duration::from_secs(5);
/// How long it waits besides.
const BRIEF_DELAY_MAX: Duration = Duration::from_secs(2);
/// The bounds of the time between two looks, which is a tenth of the interval.
const LOOK_MIN: Duration = Duration::from_millis(100);
const LOOK_MAX: Duration = Duration::from_secs(1);

/// How long a request waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Patience {
    /// A few seconds, because its answer says how far it reaches.
    Brief,
    /// For the next mark, whatever the interval.
    Full,
}

/// Whether the archive has the time of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Coverage {
    /// It has all up to this time, in epoch milliseconds.
    Until(i64),
    /// Nobody here can tell: another cluster writes it, it is stopped, or it lacks an index and has
    /// written no mark.
    Unknown,
    /// Its writer has not come so far, for this reason.
    Behind(String),
}

impl Coverage {
    /// Waits until the archive in the repository `name` has a time or, without one, the present.
    /// Returns at once unless this cluster or its leader writes there, or if `timeline` names
    /// another than theirs.
    #[tandem_common::boxed]
    pub async fn await_time(
        services: &CcrServices,
        context: &Context,
        name: &str,
        timeline: Option<&str>,
        at_millis: Option<i64>,
        patience: Patience,
    ) -> Result<Coverage> {
        let state = services.cluster.state();
        let began = clock::now();
        let is_other = timeline.is_some() && timeline != own_timeline(&state);
        let is_future = at_millis
            .is_some_and(|millis| millis > clock::wall_millis().saturating_add(SKEW_MILLIS));
        let Some(config) = state
            .archive
            .config
            .as_ref()
            .filter(|config| config.is_on && !is_other && !is_future)
        else {
            return Ok(Self::Unknown);
        };
        let repository = services.repositories.get(&state, name).await?;
        // The same place may be registered under a second name.
        match newest_millis(services, &repository).await? {
            None if config.repository != name => return Ok(Self::Unknown),
            Some(newest) if at_millis.is_some_and(|millis| millis <= newest) => {
                return Ok(Self::Until(newest));
            }
            _ => {}
        }
        // Marks go by the clock of the cluster manager.
        let now_millis = status::get(services, &context.within(DELAY_MAX))
            .await
            .progress
            .now_millis;
        let due_millis = at_millis.or(now_millis).unwrap_or_else(clock::wall_millis);
        let limit = match patience {
            Patience::Full => config.interval + DELAY_MAX,
            Patience::Brief if config.interval <= BRIEF_INTERVAL_MAX => {
                config.interval + BRIEF_DELAY_MAX
            }
            Patience::Brief => Duration::ZERO,
        };
        if patience == Patience::Full && config.interval > BRIEF_INTERVAL_MAX {
            // The wait below finds out whether it has worked.
            flush::now(services).await;
        }
        let is_done = |seen: &Result<(Coverage, Phase)>| match seen {
            Ok((Self::Until(_), _) | (_, Phase::Off | Phase::Stopped)) | Err(_) => true,
            Ok((_, phase)) => *phase == Phase::Failing && clock::now() >= began + DELAY_MAX,
        };
        let pause = (config.interval / 10).clamp(LOOK_MIN, LOOK_MAX);
        Ok(poll_until(
            pause,
            limit,
            || look(services, context, &repository, due_millis),
            is_done,
        )
        .await?
        .0)
    }

    /// Returns the last time of which a timeline is known to have all.
    pub fn end_of(&self, state: &ClusterState, period: &Period) -> i64 {
        match self {
            Self::Until(millis) if period.is_own(state) => period.until_millis.max(*millis),
            _ => period.until_millis,
        }
    }

    /// Says how far a timeline reaches, if it is this cluster's and may lack the present.
    pub fn warning(&self, state: &ClusterState, period: &Period) -> Option<String> {
        let why = match self {
            Self::Behind(reason) => format!(": {reason}"),
            Self::Unknown if period.is_own(state) => String::new(),
            Self::Unknown | Self::Until(_) => return None,
        };
        Some(format!(
            "the archive reaches only to [{}], and lacks any later write or deletion{why}",
            iso_time(period.until_millis)
        ))
    }
}

#[tandem_common::boxed]
async fn look(
    services: &CcrServices,
    context: &Context,
    repository: &Arc<Repository>,
    due_millis: i64,
) -> Result<(Coverage, Phase)> {
    let Status {
        phase, progress, ..
    } = status::get(services, &context.within(DELAY_MAX)).await;
    // The time of the status stands still while an index is lacking, and a standby has none.
    let listed = if phase == Phase::Running {
        None
    } else {
        newest_millis(services, repository).await?
    };
    let coverage = match (progress.restorable_to_millis.max(listed), progress.error) {
        (Some(millis), _) if millis > due_millis => Coverage::Until(millis),
        (_, Some(error)) => Coverage::Behind(error),
        _ if phase == Phase::Running => {
            Coverage::Behind("its next restore point is not written yet".to_owned())
        }
        _ => Coverage::Unknown,
    };
    Ok((coverage, phase))
}

/// Returns the time of the newest mark that a repository has of this cluster's timeline.
#[tandem_common::boxed]
async fn newest_millis(
    services: &CcrServices,
    repository: &Arc<Repository>,
) -> Result<Option<i64>> {
    let Some(timeline) = own_timeline(&services.cluster.state()).map(str::to_owned) else {
        return Ok(None);
    };
    let store = TimelineStore {
        repository: Arc::clone(repository),
        timeline,
    };
    Ok(store.newest().await?.map(|id| id.at_millis))
}
