//! Finds the last time that can be restored whole, for a refusal: newer objects may be missing, as
//! in a replica of the bucket that lags, or newer restore points may lack an index, as just after a
//! shrink.
//!
//! It steps back in growing steps and then bisects, so it assumes that what is whole comes before
//! what is not. The time that it names is verified in any case.

use super::names::expand_aliases;
use super::{At, RestoreRequest};
use crate::format::{Catalogue, MarkId};
use crate::read::logs::whole_shards;
use crate::read::timelines::{Period, Survey, own_timeline};
use crate::read::verify::{Depth, verify};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::snapshots::restore_plan::select;
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_common::{Error, IndexUuid, Result};
use tandem_repository::Repository;
use tandem_state::ClusterState;
use tandem_state::resolve::{IndexNames, IndicesOptions};

/// How long the search may take. After that the refusal names the best time so far.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(20);
/// The same for each search of [`time_advice`], which a mistyped time must not keep waiting.
const TIME_SEARCH_TIMEOUT: Duration = Duration::from_secs(5);

/// What a restore to one mark would meet.
enum Probe {
    /// It would succeed.
    Whole(MarkId),
    /// No object is missing, but the mark is inconsistent or lacks an index.
    Unsuitable,
    /// The mark does not know a requested index.
    Unknown,
    /// An object is missing or damaged.
    Broken,
}

/// Returns the end of the refusal of `request`, which has met a missing or damaged object.
#[tandem_common::boxed]
pub(super) async fn advice(
    state: &ClusterState,
    repository: Arc<Repository>,
    request: &RestoreRequest,
) -> String {
    let mut best = None;
    let outcome = clock::timeout(
        SEARCH_TIMEOUT,
        search(state, repository, request, &mut best),
    )
    .await;
    let Some((timeline, id)) = best else {
        return String::new();
    };
    let which = if matches!(outcome, Some(Ok(()))) {
        "the last"
    } else {
        "an earlier"
    };
    format!(
        "; {which} time that can be restored whole is [{}] in timeline [{timeline}]",
        iso_time(id.at_millis)
    )
}

/// Adds the last whole time to the refusal of a time. Other errors stay as they are.
#[tandem_common::boxed]
pub(super) async fn with_advice(
    error: Error,
    state: &ClusterState,
    repository: Arc<Repository>,
    request: &RestoreRequest,
) -> Error {
    if error.status() != 400 {
        return error;
    }
    let advice = time_advice(state, repository, request).await;
    Error::named(
        error.type_name(),
        error.status(),
        format!("{error}{advice}"),
    )
}

/// Returns the end of the refusal of the time of `request`: the last whole time before it, or else
/// the last of all.
#[tandem_common::boxed]
pub(super) async fn time_advice(
    state: &ClusterState,
    repository: Arc<Repository>,
    request: &RestoreRequest,
) -> String {
    let latest = RestoreRequest {
        at: At::Latest,
        mark: None,
        ..request.clone()
    };
    let earlier = matches!(request.at, At::Time(_)).then_some((request, " before that"));
    for (request, which) in earlier.into_iter().chain([(&latest, "")]) {
        let mut best = None;
        let outcome = clock::timeout(
            TIME_SEARCH_TIMEOUT,
            search(state, Arc::clone(&repository), request, &mut best),
        )
        .await;
        if let Some((_, id)) = best {
            let last = if matches!(outcome, Some(Ok(()))) {
                "the last"
            } else {
                "a"
            };
            return format!(
                "; {last} time{which} that can be restored whole is [{}]",
                iso_time(id.at_millis)
            );
        }
    }
    String::new()
}

#[tandem_common::boxed]
async fn search(
    state: &ClusterState,
    repository: Arc<Repository>,
    request: &RestoreRequest,
    best: &mut Option<(String, MarkId)>,
) -> Result<()> {
    let time = if let At::Time(millis) = request.at {
        Some(millis)
    } else {
        None
    };
    let own = if request.is_whole() {
        None
    } else {
        own_timeline(state)
    };
    let survey = Survey::of(&repository).await?;
    let (newest, mut periods) = survey
        .open(repository, request.timeline.as_deref(), time, own)
        .await?;
    periods.insert(0, newest);
    for period in &periods {
        let Some(last) = period
            .store
            .last_until(period.until_millis.min(time.unwrap_or(i64::MAX)))
            .await?
        else {
            continue;
        };
        search_timeline(
            period,
            last.number.min(request.mark.unwrap_or(u64::MAX)),
            request,
            best,
        )
        .await?;
        if best.is_some() {
            break;
        }
    }
    Ok(())
}

async fn search_timeline(
    period: &Period,
    last: u64,
    request: &RestoreRequest,
    best: &mut Option<(String, MarkId)>,
) -> Result<()> {
    let oldest = period.extent.oldest.number;
    // The first broken mark is in `low..=high`.
    let mut low = oldest;
    let mut high = last.saturating_add(1);
    let mut step = 1u64;
    while low < high {
        let number = high.saturating_sub(step).max(low + (high - low) / 2);
        step = step.saturating_mul(4);
        match probe(period, number, request).await? {
            Probe::Broken => high = number,
            Probe::Unsuitable | Probe::Unknown => low = number + 1,
            Probe::Whole(id) => {
                *best = Some((period.store.timeline.clone(), id));
                low = number + 1;
            }
        }
    }
    let first = best.as_ref().map_or(oldest, |(_, id)| id.number + 1);
    let mut has_seen_index = false;
    for number in (first..low).rev() {
        match probe(period, number, request).await? {
            Probe::Whole(id) => {
                *best = Some((period.store.timeline.clone(), id));
                break;
            }
            // The index was created here, so no earlier mark has it.
            Probe::Unknown if has_seen_index => break,
            Probe::Unsuitable => has_seen_index = true,
            Probe::Unknown | Probe::Broken => {}
        }
    }
    Ok(())
}

#[tandem_common::boxed]
async fn probe(period: &Period, number: u64, request: &RestoreRequest) -> Result<Probe> {
    let Some(id) = period.store.numbered(number).await? else {
        return Ok(Probe::Broken);
    };
    let (mark, catalogue) = match period.store.open(id).await {
        Err(Error::Corrupt { .. }) => return Ok(Probe::Broken),
        opened => opened?,
    };
    let Ok(indices) = requested(&catalogue, request) else {
        return Ok(Probe::Unknown);
    };
    let Ok(shards) = whole_shards(&period.store, id, &catalogue, &indices) else {
        return Ok(Probe::Unsuitable);
    };
    match verify(&period.store, id, &catalogue, &shards, Depth::Quick).await {
        Ok(()) if mark.is_consistent => Ok(Probe::Whole(id)),
        Ok(()) => Ok(Probe::Unsuitable),
        Err(Error::Corrupt { .. }) => Ok(Probe::Broken),
        Err(error) => Err(error),
    }
}

fn requested(catalogue: &Catalogue, request: &RestoreRequest) -> Result<BTreeSet<IndexUuid>> {
    if request.indices.is_empty() && !request.is_whole() {
        return Ok(BTreeSet::new());
    }
    let names: Vec<&String> = catalogue
        .visible_indices()
        .map(|index| &index.name)
        .collect();
    let options = IndicesOptions {
        allow_no_indices: request.is_whole(),
        ..IndicesOptions::default()
    };
    let wanted = request
        .indices
        .iter()
        .flat_map(|name| expand_aliases(catalogue, name))
        .collect();
    let selected = select(
        &names,
        &IndexNames {
            names: wanted,
            options,
        },
    )?;
    let selected: BTreeSet<String> = selected.into_iter().map(|one| one.name).collect();
    Ok(catalogue
        .indices
        .values()
        .filter(|index| selected.contains(&index.name))
        .map(|index| index.uuid.clone())
        .collect())
}
