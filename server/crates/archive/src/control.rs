//! Starts, flushes and stops the archive. All need a full administrator: the archive takes every document and password hash, and whoever can
//! delete data must not also be able to end it.

use crate::format::{Key, Shelf};
use crate::write;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;
use tandem_action::security::caller::require_full_admin;
use tandem_action::snapshots::repositories;
use tandem_common::units::format_time;
use tandem_common::{Context, Error, Result, feature_level};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::archive::{ArchiveConfig, KeyText};
use tandem_state::command::Command;
use tandem_state::command::archive::{ArchiveCommand, StartArchive};

const DAY: u64 = 24 * 3_600;
const DEFAULT_INTERVAL: Duration = Duration::from_secs(1);
const DEFAULT_RETENTION: Duration = Duration::from_secs(7 * DAY);
const DEFAULT_CHECK_EVERY: Duration = Duration::from_secs(DAY);
const INTERVALS: RangeInclusive<Duration> = Duration::from_millis(100)..=Duration::from_secs(300);
/// The bounds of the retention, and of the time between checks.
const PERIODS: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(3_650 * DAY);

/// A request to start the archive, or to change it. What it leaves out stays as it is.
#[derive(Clone, Debug, Default)]
pub struct StartRequest {
    /// The name of the repository.
    pub repository: Option<String>,
    /// The time between two marks.
    pub interval: Option<Duration>,
    /// How far back a restore can go.
    pub retention: Option<Duration>,
    /// The time between two checks; `Some(None)` for none.
    pub check_every: Option<Option<Duration>>,
    /// The key.
    pub key: Option<KeyText>,
    /// Whether to begin a timeline, with bases of its own.
    pub new_timeline: bool,
    /// Whether only to check the request and the repository.
    pub dry_run: bool,
}

/// What was started, or would be.
#[derive(Clone, Debug)]
pub struct Started {
    /// The settings.
    pub settings: StartArchive,
    /// The id of the key.
    pub key_id: String,
    /// A key to start with, in a dry run that knows none. The cluster does not keep it.
    pub made_key: Option<KeyText>,
    /// How many timelines the repository had.
    pub timelines: usize,
    /// The ids of the other keys that they have.
    pub other_key_ids: BTreeSet<String>,
}

/// How a flush has ended.
#[derive(Clone, Debug)]
pub struct Flushed {
    /// Why the archive may lack something that was acknowledged before.
    pub problem: Option<String>,
}

/// Starts the archive, or changes its settings.
///
/// # Errors
/// The caller is no full administrator; this cluster is a standby; a setting is out of range; not every node can write the
/// repository; the first start has no key.
#[tandem_common::boxed]
pub async fn start(services: &CcrServices, context: &Context, request: StartRequest) -> Result<Started> {
    require_full_admin(services, context, "starting the archive")?;
    let state = services.cluster.read_index(context).await?;
    state.require_feature_level(feature_level::ARCHIVE, "the archive")?;
    state.refuse_on_standby("the archive")?;
    let known = request.key.as_ref().or(state.archive.config.as_ref().map(|config| &config.key));
    let (key, is_made) = (known.map_or_else(|| Ok(Key::random()), |text| Key::parse(&text.0))?, known.is_none());
    let settings = settings_of(&state, &request, key.text())?;
    let repository = services.repositories.get(&state, &settings.repository).await?;
    // A key that only a response shows is lost with that response, and the archive would run with a key that nobody has.
    if is_made && !request.dry_run {
        return Err(Error::illegal_argument(
            "the first start needs a [key] of 32 bytes in base64: [dry_run] makes one. Keep it outside the cluster, and then start with it",
        ));
    }
    repository.require_writable("cannot archive to a readonly repository")?;
    repositories::verify(services, context, &settings.repository).await?;
    let (shelves, mut other_key_ids) = (Shelf::all(&repository).await?, BTreeSet::new());
    for shelf in &shelves {
        // A damaged timeline is no reason to go without an archive.
        other_key_ids.extend(shelf.describe().await.ok().map(|timeline| timeline.key_id).filter(|id| *id != key.id()));
    }
    if !request.dry_run {
        let ends_timeline = |config: &ArchiveConfig| config.repository != settings.repository || config.key != settings.key;
        if state.archive.config.as_ref().is_some_and(|config| request.new_timeline || ends_timeline(config)) {
            // The start goes on whatever the outcome: it may be the way out of a damaged timeline.
            flush_if_on(services, context).await?;
        }
        submit(services, context, ArchiveCommand::Start(settings.clone())).await?;
    }
    Ok(Started { settings, key_id: key.id(), made_key: is_made.then(|| key.text()), timelines: shelves.len(), other_key_ids })
}

/// Archives all that was acknowledged so far, without waiting for the interval.
///
/// # Errors
/// The caller is no full administrator; this cluster writes no archive.
#[tandem_common::boxed]
pub async fn flush(services: &CcrServices, context: &Context) -> Result<Flushed> {
    require_full_admin(services, context, "flushing the archive")?;
    flush_if_on(services, context)
        .await?
        .ok_or_else(|| Error::illegal_argument("this cluster writes no archive: it is not started, or this is a standby"))
}

async fn flush_if_on(services: &CcrServices, context: &Context) -> Result<Option<Flushed>> {
    let is_on = services.cluster.read_index(context).await?.written_archive().is_some();
    Ok(if is_on { Some(Flushed { problem: write::flush::now(services).await }) } else { None })
}

/// Flushes the archive unless it is stopped already, and stops it whatever the outcome. Nothing is deleted, and a later start goes on in the
/// same timeline.
///
/// # Errors
/// The caller is no full administrator; this cluster is a standby, or has never had an archive.
#[tandem_common::boxed]
pub async fn stop(services: &CcrServices, context: &Context) -> Result<Option<Flushed>> {
    require_full_admin(services, context, "stopping the archive")?;
    let flushed = flush_if_on(services, context).await?;
    submit(services, context, ArchiveCommand::Stop).await?;
    Ok(flushed)
}

/// Commits a command with a fresh timeout, because the repository may have used up the request's.
async fn submit(services: &CcrServices, context: &Context, command: ArchiveCommand) -> Result<()> {
    services.cluster.submit(&context.within(context.timeout), Command::Archive(Box::new(command))).await.map(drop)
}

fn settings_of(state: &ClusterState, request: &StartRequest, key: KeyText) -> Result<StartArchive> {
    let present = state.archive.config.as_ref();
    let repository = request.repository.as_ref().or(present.map(|config| &config.repository));
    let restored_from = state.snapshots.archive_restores.restored_from.as_ref().map(|point| point.timeline.clone());
    let settings = StartArchive {
        repository: repository.ok_or_else(|| Error::illegal_argument("the body lacks [repository]"))?.clone(),
        interval: request.interval.or(present.map(|config| config.interval)).unwrap_or(DEFAULT_INTERVAL),
        retention: request.retention.or(present.map(|config| config.retention)).unwrap_or(DEFAULT_RETENTION),
        check_every: request.check_every.or(present.map(|config| config.check_every)).unwrap_or(Some(DEFAULT_CHECK_EVERY)),
        key,
        new_timeline: request.new_timeline,
        restored_from,
    };
    check_range("interval", settings.interval, &INTERVALS)?;
    check_range("retention", settings.retention, &PERIODS)?;
    settings.check_every.map_or(Ok(()), |time| check_range("check_every", time, &PERIODS))?;
    Ok(settings)
}

fn check_range(name: &str, time: Duration, range: &RangeInclusive<Duration>) -> Result<()> {
    if range.contains(&time) {
        return Ok(());
    }
    let (least, most) = (format_time(*range.start()), format_time(*range.end()));
    Err(Error::illegal_argument(format!("[{name}] must be between [{least}] and [{most}], but was [{}]", format_time(time))))
}
