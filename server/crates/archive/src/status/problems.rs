//! The one verdict on the archive. The status, the metrics, the doctor and the command line print
//! it.

use super::{Phase, Status};
use std::time::Duration;
use tandem_api::archive::NEW_TIMELINE_COST;
use tandem_api::problem::ProblemKind;
use tandem_api::problem::{Problem, Remedy, RemedyCommand, Severity};
use tandem_api::text::{listed, quoted};
use tandem_common::units::{format_time, iso_time};

/// How much older than two intervals the newest restorable time may be.
const DELAY_MAX: Duration = Duration::from_secs(60);
/// How long a restore point may wait for the repository without a warning.
const QUEUED_MAX: Duration = Duration::from_secs(5);
/// How long a first check, or one that is due, may take to end.
const CHECK_GRACE: Duration = Duration::from_secs(3_600);
/// How old the last check may be where none is scheduled.
const UNSCHEDULED_CHECK_AGE_MAX: Duration = Duration::from_secs(30 * 24 * 3_600);

/// Returns what is wrong with the archive. A cluster that has none, or whose leader writes it, has
/// no problems. Pure.
pub fn problems(status: &Status, cluster_name: &str, now_millis: i64) -> Vec<Problem> {
    let Some(config) = &status.config else {
        return Vec::new();
    };
    let problem = |kind, severity, message: String, advice: &str, commands| Problem {
        kind,
        severity,
        cluster: cluster_name.to_owned(),
        message,
        remedy: Remedy {
            advice: advice.to_owned(),
            commands,
        },
        caused_by: None,
    };
    let writer = status.leader.as_deref().unwrap_or(cluster_name);
    let command = |words: &str| RemedyCommand {
        command: format!("tandem archive {words}"),
        cluster: Some(writer.to_owned()),
        cluster_uuid: None,
        cost: None,
    };
    let start = format!("start {}", quoted(&config.repository));
    let new_timeline = || RemedyCommand {
        cost: Some(NEW_TIMELINE_COST.to_owned()),
        ..command(&format!("{start} --new-timeline"))
    };
    let mut found = Vec::new();
    if status.progress.now_millis.unwrap_or(now_millis) < config.kept_until_millis {
        let message = shortening_notice(config.retention, config.kept_until_millis);
        let former = status
            .former_retention
            .map_or_else(|| "TIME".to_owned(), |former| exact_time(former).0);
        let undo = command(&format!("{start} --retention {former}"));
        let advice = "If that is a mistake, set the former retention again before then.";
        found.push(problem(
            ProblemKind::ArchiveRetentionShortened,
            Severity::Warning,
            message,
            advice,
            vec![undo],
        ));
    }
    match status.phase {
        Phase::Off | Phase::Standby => return Vec::new(),
        Phase::Stopped => {
            let message = "the archive is stopped, so no later time can be restored".to_owned();
            found.push(problem(
                ProblemKind::ArchiveStopped,
                Severity::Warning,
                message,
                "Start it again.",
                vec![command(&start)],
            ));
            return found;
        }
        Phase::Starting | Phase::Running | Phase::Incomplete | Phase::Failing => {}
    }

    let progress = &status.progress;
    let reasons = reasons_for_lag(status, config.interval, now_millis);
    if !reasons.is_empty() {
        // An index that has just appeared is lacking until its base is stored.
        let is_catching_up = matches!(status.phase, Phase::Starting | Phase::Running)
            || (status.phase == Phase::Incomplete && progress.bases_running > 0);
        let severity =
            if is_catching_up && excessive_lag(status, config.interval, now_millis).is_none() {
                Severity::Warning
            } else {
                Severity::Critical
            };
        let advice = "Writes go on. The archive catches up by itself once its repository and all primaries work.";
        found.push(problem(
            ProblemKind::ArchiveBehind,
            severity,
            listed(&reasons),
            advice,
            Vec::new(),
        ));
    }
    if let Some(timeline) = &progress.missing_timeline {
        let repository = &config.repository;
        let before = progress
            .began_millis
            .map(|began| format!(" before {}", iso_time(began)))
            .unwrap_or_default();
        let message = format!(
            "{repository} lacks the earlier timeline {timeline}, so it is another folder or bucket, or was emptied{before}"
        );
        let advice = "A restore from the right place lacks the writes since. Give every node that place, unless it is lost. Then begin anew.";
        found.push(problem(
            ProblemKind::ArchivePastMissing,
            Severity::Critical,
            message,
            advice,
            vec![new_timeline()],
        ));
    }
    if let Some(warning) = &progress.warning {
        let advice = "It tries again by itself. Meanwhile it may fall behind, restores get slower, or the repository grows.";
        found.push(problem(
            ProblemKind::ArchiveUpkeep,
            Severity::Warning,
            format!("the archive has trouble: {warning}"),
            advice,
            Vec::new(),
        ));
    }

    let last_check = status.last_check.as_ref();
    let unchecked_for = last_check
        .map(|check| check.at_millis)
        .or(progress.began_millis)
        .map(|then| age(then, now_millis));
    let age_max = config
        .check_every
        .map_or(UNSCHEDULED_CHECK_AGE_MAX, |period| period.saturating_mul(2))
        .saturating_add(CHECK_GRACE);
    if let Some(failure) = last_check.and_then(|check| check.problem.as_ref()) {
        let message = format!("the last check of the archive has failed: {failure}");
        let advice = "If an object is damaged or missing, store every shard anew; in another repository, if this one refuses. Then check again.";
        found.push(problem(
            ProblemKind::ArchiveCheckFailed,
            Severity::Critical,
            message,
            advice,
            vec![new_timeline(), command("check")],
        ));
    } else if let Some(unchecked_for) = unchecked_for.filter(|time| *time > age_max) {
        let message = format!(
            "the archive has not been checked for {}",
            format_time(unchecked_for)
        );
        found.push(problem(
            ProblemKind::ArchiveUnchecked,
            Severity::Warning,
            message,
            "Check it now.",
            vec![command("check")],
        ));
    }
    found
}

/// Says what a shortened retention will do. The unit is spelled out, because `1m` is easily meant
/// as a month.
pub(crate) fn shortening_notice(retention: Duration, effective_millis: i64) -> String {
    let words = exact_time(retention).1;
    format!(
        "the retention of the archive is shortened: from {} on, all that is older than {words} expires",
        iso_time(effective_millis)
    )
}

/// Formats a time without rounding, as an option takes it and in words.
pub(crate) fn exact_time(time: Duration) -> (String, String) {
    let units = [
        (86_400_000, "d", "day"),
        (3_600_000, "h", "hour"),
        (60_000, "m", "minute"),
        (1_000, "s", "second"),
    ];
    let (millis, symbol, word) = units
        .into_iter()
        .find(|unit| time.as_millis().is_multiple_of(unit.0))
        .unwrap_or((1, "ms", "millisecond"));
    let count = time.as_millis() / millis;
    (
        format!("{count}{symbol}"),
        format!("{count} {word}{}", if count == 1 { "" } else { "s" }),
    )
}

/// Returns why the whole cluster cannot be restored to about the present.
fn reasons_for_lag(status: &Status, interval: Duration, now_millis: i64) -> Vec<String> {
    let progress = &status.progress;
    let mut reasons: Vec<String> = progress
        .error
        .iter()
        .map(|error| format!("the archive is not written: {error}"))
        .collect();
    reasons.extend(
        progress
            .lacking
            .iter()
            .map(|(index, reason)| format!("the archive lacks {index}: {reason}")),
    );
    if let Some(lag) = excessive_lag(status, interval, now_millis) {
        reasons.push(format!(
            "the newest time to which the whole cluster can be restored is {} ago",
            format_time(lag)
        ));
    }
    if let Some(queued) = progress.queued {
        let waited = age(
            queued.oldest_millis,
            progress.now_millis.unwrap_or(now_millis),
        );
        if waited > QUEUED_MAX {
            reasons.push(format!(
                "restore points have waited for the repository for {} ({} queued)",
                format_time(waited),
                queued.count
            ));
        }
    }
    if reasons.is_empty() && status.phase != Phase::Running {
        reasons.push(format!("the archive is {}", status.phase));
    }
    reasons
}

/// Returns the age of the newest restore point, if that is too old.
fn excessive_lag(status: &Status, interval: Duration, now_millis: i64) -> Option<Duration> {
    let lag = age(status.progress.restorable_to_millis?, now_millis);
    (lag > interval.saturating_mul(2).saturating_add(DELAY_MAX)).then_some(lag)
}

fn age(then_millis: i64, now_millis: i64) -> Duration {
    Duration::from_millis(u64::try_from(now_millis.saturating_sub(then_millis)).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::{Progress, QueuedPoints};
    use tandem_common::civil::DAY_MILLIS;
    use tandem_state::archive::{ArchiveConfig, Check, KeyText};

    const NOW: i64 = 40 * DAY_MILLIS;

    /// Returns the problems of a sound archive after a change, each as `severity kind`.
    fn found(phase: Phase, change: impl FnOnce(&mut Status)) -> Vec<String> {
        let day = Duration::from_secs(86_400);
        let config = ArchiveConfig {
            repository: "vault".to_owned(),
            is_on: true,
            interval: Duration::from_secs(10),
            retention: day,
            kept_until_millis: 0,
            check_every: Some(day),
            key: KeyText(String::new()),
            encrypt: false,
            timeline: None,
        };
        let progress = Progress {
            began_millis: Some(0),
            restorable_to_millis: Some(NOW),
            ..Progress::default()
        };
        let last_check = Some(Check {
            at_millis: NOW - 2 * DAY_MILLIS,
            ..Check::default()
        });
        let mut status = Status {
            phase,
            config: Some(config),
            key_id: None,
            progress,
            last_check,
            leader: None,
            former_retention: None,
        };
        change(&mut status);
        problems(&status, "east", NOW)
            .iter()
            .map(|problem| format!("{} {}", problem.severity.as_str(), problem.kind))
            .collect()
    }

    #[test]
    fn an_archive_is_behind_after_a_minute_and_two_intervals_or_unless_it_runs() {
        let late_by = |millis| {
            found(Phase::Running, |status| {
                status.progress.restorable_to_millis = Some(NOW - millis)
            })
        };
        assert!(late_by(80_000).is_empty() && late_by(-5_000).is_empty());
        assert_eq!(late_by(80_001), ["critical archive_behind"]);
        assert_eq!(found(Phase::Starting, |_| ()), ["warning archive_behind"]);
        assert_eq!(
            found(Phase::Incomplete, |status| status.progress.bases_running =
                1),
            ["warning archive_behind"]
        );
        assert_eq!(
            found(Phase::Incomplete, |_| ()),
            ["critical archive_behind"]
        );
        assert_eq!(found(Phase::Failing, |_| ()), ["critical archive_behind"]);
        assert_eq!(found(Phase::Stopped, |_| ()), ["warning archive_stopped"]);
    }

    #[test]
    fn a_stalled_upload_and_a_shortened_retention_are_problems_while_they_last() {
        let queued = |oldest_millis| {
            found(Phase::Running, |status| {
                status.progress.queued = Some(QueuedPoints {
                    count: 1,
                    oldest_millis,
                })
            })
        };
        assert!(queued(NOW - 1_000).is_empty());
        assert_eq!(queued(NOW - 6_000), ["warning archive_behind"]);
        let kept_until = |millis| {
            found(Phase::Running, |status| {
                status.config.as_mut().unwrap().kept_until_millis = millis
            })
        };
        assert!(kept_until(NOW).is_empty());
        assert_eq!(kept_until(NOW + 1), ["warning archive_retention_shortened"]);
    }

    #[test]
    fn its_past_and_its_checks_count_only_where_it_is_written() {
        let fail = |status: &mut Status| {
            status.last_check.as_mut().unwrap().problem = Some("damaged".to_owned())
        };
        assert_eq!(
            found(Phase::Running, fail),
            ["critical archive_check_failed"]
        );
        assert!(found(Phase::Standby, fail).is_empty());
        assert_eq!(
            found(Phase::Running, |status| status.last_check = None),
            ["warning archive_unchecked"]
        );
        assert_eq!(
            found(Phase::Running, |status| status
                .last_check
                .as_mut()
                .unwrap()
                .at_millis -= DAY_MILLIS),
            ["warning archive_unchecked"]
        );
        assert_eq!(
            found(Phase::Running, |status| status.progress.warning =
                Some("slow".to_owned())),
            ["warning archive_upkeep"]
        );
        assert_eq!(
            found(Phase::Running, |status| status.progress.missing_timeline =
                Some("t".to_owned())),
            ["critical archive_past_missing"]
        );
    }
}
