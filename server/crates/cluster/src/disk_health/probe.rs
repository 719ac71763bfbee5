//! The task that probes the disk of this node and publishes the verdict.

use super::detector::{Detector, ProbeOutcome, Thresholds};
use crate::service::ClusterService;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::env::fs::{self, DiskSpace, File};
use tandem_common::settings::catalogue::{
    FS_HEALTH_ENABLED, FS_HEALTH_INTERVAL, FS_SLOW_THRESHOLD, FS_STALL_THRESHOLD,
};
use tandem_common::{Result, Settings, log};
use tandem_state::DiskFault;

/// The file that a probe overwrites, so that it needs no space.
const FILE: &str = "disk-probe";
/// The interval of the probes while the disk has a fault or may have one.
const SUSPECT_INTERVAL: Duration = Duration::from_millis(500);
/// If a tick comes this late, the process was paused or had no processor.
const PAUSE_MIN: Duration = Duration::from_millis(1_500);
/// The lowest threshold for a stall. It leaves a probe the time to show progress beside a long
/// sync.
const STALL_MIN: Duration = Duration::from_secs(1);

pub(super) async fn run(service: ClusterService, folder: PathBuf, configured: Settings) {
    let interval = FS_HEALTH_INTERVAL.get(&configured).unwrap_or(Duration::MAX);
    let mut detector = Detector::default();
    let mut running: Option<BoxFuture<'_, ProbeOutcome>> = None;
    let mut awake_since = clock::now();
    let mut probed_at = clock::now();
    let mut probed_errors = 0;
    let mut settings = (None, None);
    loop {
        let before = clock::now();
        clock::sleep(clock::until_tick()).await;
        if before.elapsed() >= PAUSE_MIN {
            awake_since = clock::now();
        }
        let version = Some(service.state().version);
        if settings.0 != version {
            settings = (version, thresholds(&service, &configured));
        }
        let Some(thresholds) = settings.1 else {
            detector = Detector::default();
            publish(&service, None);
            continue;
        };
        let activity = service.disks.monitor.activity();
        let errors = activity.device_errors + activity.space_errors;
        let is_suspect = service.disk_fault().is_some()
            || errors != probed_errors
            || activity.oldest_call >= SUSPECT_INTERVAL
            || activity.last_sync.max(activity.sync_latency) >= thresholds.slow;
        if running.is_none()
            && probed_at.elapsed()
                >= if is_suspect {
                    SUSPECT_INTERVAL.min(interval)
                } else {
                    interval
                }
        {
            probed_at = clock::now();
            probed_errors = errors;
            running = Some(probe(&service, folder.clone()).boxed());
        }
        // A probe may hang for good, so it is only polled.
        if let Some(outcome) = running.as_mut().and_then(|probe| probe.now_or_never()) {
            running = None;
            detector.note_probe(outcome);
        }
        publish(
            &service,
            detector.judge(&activity, awake_since.elapsed(), thresholds),
        );
    }
}

/// Returns `None` if the checks are off. The settings of the cluster override those of this node.
fn thresholds(service: &ClusterService, configured: &Settings) -> Option<Thresholds> {
    let state = service.state();
    let source = |key: &str| {
        [&state.transient, &state.persistent]
            .into_iter()
            .find(|set| set.get(key).is_some())
            .unwrap_or(configured)
    };
    let [slow, stall] = [FS_SLOW_THRESHOLD, FS_STALL_THRESHOLD]
        .map(|setting| setting.get(source(setting.key)).unwrap_or(Duration::MAX));
    FS_HEALTH_ENABLED
        .get(source(FS_HEALTH_ENABLED.key))
        .then_some(Thresholds {
            slow,
            stall: stall.max(STALL_MIN),
        })
}

async fn probe(service: &ClusterService, folder: PathBuf) -> ProbeOutcome {
    let before = service.disks.monitor.activity();
    let written = blocking::run_in(Lane::Express, move || write_and_sync(&folder)).await;
    let after = service.disks.monitor.activity();
    match written {
        Ok(space) => ProbeOutcome::Passed(space),
        Err(error) if after.device_errors > before.device_errors => {
            if service.disk_fault() != Some(DiskFault::Failing) {
                log::warn!(%error, "the health check of the disk failed");
            }
            ProbeOutcome::DeviceError
        }
        Err(_) if after.space_errors > before.space_errors => ProbeOutcome::NoSpace,
        Err(_) => ProbeOutcome::Inconclusive,
    }
}

fn write_and_sync(folder: &Path) -> Result<DiskSpace> {
    let file = File::open_or_create(&folder.join(FILE))?;
    file.write_all_at(&clock::wall_millis().to_le_bytes(), 0)?;
    file.sync_data()?;
    fs::sync_folder(folder)?;
    Ok(fs::disk_space(folder)?)
}

fn publish(service: &ClusterService, fault: Option<DiskFault>) {
    if std::mem::replace(&mut *service.disks.own_fault.lock(), fault) == fault {
        return;
    }
    match fault {
        None => log::info!("the disk of this node is healthy again"),
        Some(fault) if fault.is_outage() => log::error!("the disk of this node {fault}"),
        Some(fault) => log::warn!("the disk of this node {fault}"),
    }
}
