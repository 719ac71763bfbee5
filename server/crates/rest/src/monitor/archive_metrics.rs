//! The Prometheus series of the archive. A scrape reads no repository.

use super::prometheus::{labels, write_series};
use std::time::Duration;
use tandem_archive::status::{self, Phase};
use tandem_common::Context;
use tandem_common::env::clock;
use tandem_following::CcrServices;

/// Renders the series. Only a cluster that writes an archive has samples of more than its state.
#[tandem_common::boxed]
pub(crate) async fn render(services: &CcrServices, context: &Context) -> String {
    let status = status::get(services, context).await;
    let mut text = String::new();
    let phases = Phase::ALL.iter().map(|&phase| {
        (
            labels(&[("state", phase.as_str())]),
            u8::from(phase == status.phase),
        )
    });
    write_series(
        &mut text,
        "tandem_archive_state",
        "gauge",
        "1 for the state that the archive is in.",
        phases,
    );
    let problems = status::problems(
        &status,
        &services.cluster.state().cluster_name,
        clock::wall_millis(),
    );
    let problems = problems.iter().map(|problem| {
        (
            labels(&[
                ("kind", problem.kind.as_str()),
                ("severity", problem.severity.as_str()),
            ]),
            1,
        )
    });
    write_series(
        &mut text,
        "tandem_archive_problem",
        "gauge",
        "1 for each problem that the archive has.",
        problems,
    );
    let started = status
        .config
        .iter()
        .filter(|config| config.is_on)
        .map(|config| (labels(&[("repository", &config.repository)]), 1));
    write_series(
        &mut text,
        "tandem_archive_repository",
        "gauge",
        "1 for the repository of an archive that is started.",
        started,
    );
    let config = if matches!(status.phase, Phase::Stopped | Phase::Standby) {
        None
    } else {
        status.config
    };
    let progress = status.progress;
    let check = status.last_check;
    let age = |millis: i64| clock::wall_since(millis).as_secs_f64();
    let seconds = |time: Duration| time.as_secs_f64();
    let unchecked_since = check
        .as_ref()
        .map(|check| check.at_millis)
        .or(progress.began_millis);
    for (name, help, value) in [
        (
            "restorable_age_seconds",
            "The age of the newest time to which every index can be restored.",
            progress.restorable_to_millis.map(age),
        ),
        (
            "reach_seconds",
            "The age of the oldest time that has not expired.",
            progress.restorable_from_millis.map(age),
        ),
        (
            "interval_seconds",
            "The time between two restorable states.",
            config.as_ref().map(|config| seconds(config.interval)),
        ),
        (
            "lacking_indices",
            "The indices that the newest state lacks.",
            Some(progress.lacking.len() as f64),
        ),
        (
            "past_missing",
            "Whether the repository lacks an earlier timeline.",
            Some(f64::from(u8::from(progress.missing_timeline.is_some()))),
        ),
        (
            "replay_operations",
            "The operations that a restore of the newest state replays.",
            Some(progress.replay_operations as f64),
        ),
        (
            "check_age_seconds",
            "The age of the last check or, before the first, of the timeline.",
            unchecked_since.map(age),
        ),
        (
            "check_interval_seconds",
            "The time between two checks.",
            config
                .as_ref()
                .and_then(|config| config.check_every)
                .map(seconds),
        ),
        (
            "check_failed",
            "Whether the last check has failed.",
            check
                .as_ref()
                .map(|check| f64::from(u8::from(check.problem.is_some()))),
        ),
    ] {
        let sample = if config.is_some() {
            value.map(|value| (String::new(), value))
        } else {
            None
        };
        write_series(
            &mut text,
            &format!("tandem_archive_{name}"),
            "gauge",
            help,
            sample,
        );
    }
    text
}
