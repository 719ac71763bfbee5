//! Starts, flushes and stops the archive. All need a full administrator: the archive takes every
//! document and password hash, and whoever can delete data must not also be able to end it.

use crate::format::{Key, TimelineStore};
use crate::status::{exact_time, shortening_notice};
use crate::write;
use crate::write::retention::grace_period;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;
use tandem_action::security::caller::require_full_admin;
use tandem_action::snapshots::repositories;
use tandem_common::env::clock;
use tandem_common::units::{format_time, iso_time};
use tandem_common::{Context, Error, Result};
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
    /// Whether to encrypt operations and bases with the key.
    pub encrypt: Option<bool>,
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
    /// What the operator must know about the encryption and the retention.
    pub notes: Vec<String>,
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
/// The caller is no full administrator; this cluster is a standby; a setting is out of range; not
/// every node can write the repository; the first start has no key.
#[tandem_common::boxed]
pub async fn start(
    services: &CcrServices,
    context: &Context,
    request: StartRequest,
) -> Result<Started> {
    require_full_admin(services, context, "starting the archive")?;
    let state = services.cluster.read_index(context).await?;
    state.refuse_on_standby("the archive")?;
    let known = request
        .key
        .as_ref()
        .or(state.archive.config.as_ref().map(|config| &config.key));
    let key = known.map_or_else(|| Ok(Key::random()), |text| Key::parse(&text.0))?;
    let is_made = known.is_none();
    let settings = settings_of(&state, &request, key.text())?;
    let was_encrypted = state
        .archive
        .config
        .as_ref()
        .is_some_and(|config| config.encrypt);
    let repository = services
        .repositories
        .get(&state, &settings.repository)
        .await?;
    // A key that only a response shows is lost with that response, and the archive would run with a
    // key that nobody has.
    if is_made && !request.dry_run {
        return Err(Error::illegal_argument(
            "the first start needs a [key] of 32 bytes in base64: [dry_run] makes one. Keep it outside the cluster, and then start with it",
        ));
    }
    repository.require_writable("cannot archive to a readonly repository")?;
    repositories::verify(services, context, &settings.repository).await?;
    let mut timelines = 0;
    let mut other_key_ids = BTreeSet::new();
    let mut has_plain = false;
    for store in TimelineStore::all(&repository).await? {
        timelines += 1;
        // A damaged timeline is no reason to go without an archive.
        let Ok(record) = store.describe().await else {
            continue;
        };
        has_plain |= !record.is_encrypted;
        other_key_ids.insert(record.key_id);
    }
    other_key_ids.remove(&key.id());
    let now_millis = clock::wall_millis();
    let (config, _) = settings.outcome(&state, now_millis);
    let mut notes = notes(&config, now_millis);
    if settings.encrypt && !was_encrypted {
        let lasting = |name: &str| {
            format!(
                "The plain timelines in {name} do not expire. `tandem archive remove-timeline` deletes them."
            )
        };
        match &state.archive.config {
            Some(before) if before.repository != settings.repository => {
                notes.push(lasting(&before.repository))
            }
            Some(_) if has_plain => notes.push(plain_expiry_note(&config, now_millis)),
            None if has_plain => notes.push(lasting(&settings.repository)),
            Some(_) | None => {}
        }
    }
    if repository.is_append_only() {
        notes.push("The repository is append-only: nothing is deleted until another cluster runs `tandem archive expire`.".to_owned());
    }
    if !request.dry_run {
        if state
            .archive
            .config
            .as_ref()
            .is_some_and(|config| settings.ends_timeline(config))
        {
            // The start goes on whatever the outcome: it may be the way out of a damaged timeline.
            flush_if_on(services, context).await?;
        }
        submit(services, context, ArchiveCommand::Start(settings.clone())).await?;
    }
    Ok(Started {
        settings,
        key_id: key.id(),
        made_key: is_made.then(|| key.text()),
        timelines,
        other_key_ids,
        notes,
    })
}

fn notes(config: &ArchiveConfig, now_millis: i64) -> Vec<String> {
    let secrecy = if config.encrypt {
        "Documents are encrypted with the key. A lost key is a lost archive: no index can be restored without it."
    } else {
        "Documents are not encrypted: they are readable to whoever can read the repository. To encrypt them, start with --encrypt."
    };
    let mut notes = vec![secrecy.to_owned()];
    if now_millis < config.kept_until_millis {
        notes.push(format!(
            "Unless you set it back, {}.",
            shortening_notice(config.retention, config.kept_until_millis)
        ));
    } else if config.retention < Duration::from_secs(DAY) {
        notes.push(format!(
            "The retention is only {}.",
            exact_time(config.retention).1
        ));
    }
    notes
}

/// They expire once the first whole encrypted restore point is as old as the retention.
fn plain_expiry_note(config: &ArchiveConfig, now_millis: i64) -> String {
    let announced_millis = config
        .kept_until_millis
        .max(now_millis + config.retention.as_millis() as i64);
    let expiry = iso_time(announced_millis + grace_period(config.retention).as_millis() as i64);
    format!(
        "Every shard is uploaded again. The plain objects of this cluster stay readable until they expire at about {expiry}, plus the time \
         of that upload. After the upload, `tandem archive timelines` lists them, and `remove-timeline` deletes them sooner."
    )
}

/// Archives all that was acknowledged so far, without waiting for the interval.
///
/// # Errors
/// The caller is no full administrator; this cluster writes no archive.
#[tandem_common::boxed]
pub async fn flush(services: &CcrServices, context: &Context) -> Result<Flushed> {
    require_full_admin(services, context, "flushing the archive")?;
    flush_if_on(services, context).await?.ok_or_else(|| {
        Error::illegal_argument(
            "this cluster writes no archive: it is not started, or this is a standby",
        )
    })
}

async fn flush_if_on(services: &CcrServices, context: &Context) -> Result<Option<Flushed>> {
    let is_on = services
        .cluster
        .read_index(context)
        .await?
        .written_archive()
        .is_some();
    Ok(if is_on {
        Some(Flushed {
            problem: write::flush::now(services).await,
        })
    } else {
        None
    })
}

/// Flushes the archive unless it is stopped already, and stops it whatever the outcome. Nothing is
/// deleted, and a later start goes on in the same timeline.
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
    services
        .cluster
        .submit(
            &context.within(context.timeout),
            Command::Archive(Box::new(command)),
        )
        .await?;
    Ok(())
}

fn settings_of(state: &ClusterState, request: &StartRequest, key: KeyText) -> Result<StartArchive> {
    let present = state.archive.config.as_ref();
    let repository = request
        .repository
        .as_ref()
        .or(present.map(|config| &config.repository));
    let restored_from = state
        .snapshots
        .archive_restores
        .restored_from
        .as_ref()
        .map(|point| point.timeline.clone());
    let settings = StartArchive {
        repository: repository
            .ok_or_else(|| Error::illegal_argument("the body lacks [repository]"))?
            .clone(),
        interval: request
            .interval
            .or(present.map(|config| config.interval))
            .unwrap_or(DEFAULT_INTERVAL),
        retention: request
            .retention
            .or(present.map(|config| config.retention))
            .unwrap_or(DEFAULT_RETENTION),
        check_every: request
            .check_every
            .or(present.map(|config| config.check_every))
            .unwrap_or(Some(DEFAULT_CHECK_EVERY)),
        key,
        encrypt: request
            .encrypt
            .or(present.map(|config| config.encrypt))
            .unwrap_or(state.snapshots.archive_restores.was_encrypted),
        new_timeline: request.new_timeline,
        restored_from,
    };
    check_range("interval", settings.interval, &INTERVALS)?;
    check_retention(settings.retention)?;
    settings
        .check_every
        .map_or(Ok(()), |time| check_range("check_every", time, &PERIODS))?;
    Ok(settings)
}

pub(crate) fn check_retention(retention: Duration) -> Result<()> {
    check_range("retention", retention, &PERIODS)
}

fn check_range(name: &str, time: Duration, range: &RangeInclusive<Duration>) -> Result<()> {
    if range.contains(&time) {
        return Ok(());
    }
    let least = format_time(*range.start());
    let most = format_time(*range.end());
    Err(Error::illegal_argument(format!(
        "[{name}] must be between [{least}] and [{most}], but was [{}]",
        format_time(time)
    )))
}
