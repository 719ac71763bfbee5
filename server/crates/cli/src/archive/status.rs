//! `tandem archive status`.

use super::{API, path_of, restoring, time};
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, trouble_if};
use crate::words::{counted, millis, quoted};
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::archive::{
    ArchiveGapJson, ArchiveState, ArchiveStatusJson, ProgressJson, RestoreState, RestoresJson,
    TimelinesJson,
};
use tandem_api::client::if_permitted;
use tandem_api::problem::ProblemKind;
use tandem_api::problem::Severity;
use tandem_common::Result;
use tandem_common::units::{format_bytes, iso_time};

const RESTORES_WAIT: Duration = Duration::from_secs(5);

/// What `--json` prints.
#[derive(serde::Serialize)]
struct StatusOutput<'a> {
    #[serde(flatten)]
    status: &'a ArchiveStatusJson,
    #[serde(flatten)]
    restores: Option<&'a RestoresJson>,
}

pub(super) async fn run(api: &Api, output: Output) -> Result<ExitCode> {
    let status: ArchiveStatusJson = api.read(API).await?;
    let mut page = Page::default();
    if let ArchiveStatusJson {
        state,
        repository: Some(repository),
        interval: Some(interval),
        retention: Some(retention),
        ..
    } = &status
    {
        let key = status.key_id.as_deref().unwrap_or("unknown");
        page.toned(Tone::Heading, &format!("Archive in {repository}: {state}; interval {interval}, retention {retention}, key {key}"));
        page.line(if status.encrypted == Some(true) {
            "Documents are encrypted in the present timeline."
        } else {
            "Documents are not encrypted."
        });
    }
    match status.state {
        ArchiveState::Off => page.toned(
            Tone::Bad,
            &format!(
                "the archive is off. To start it: {}",
                api.command("archive start REPOSITORY")
            ),
        ),
        ArchiveState::Stopped => {}
        ArchiveState::Standby => {
            page.line("The leader writes it. This cluster goes on when it takes over.")
        }
        ArchiveState::Starting
        | ArchiveState::Running
        | ArchiveState::Incomplete
        | ArchiveState::Failing => {
            let joined = Box::pin(restorable_across_failovers(api, &status)).await;
            add_progress(api, &status, joined, &mut page)
        }
    }
    add_problems(api, &status, &mut page);
    if status.state == ArchiveState::Failing
        && let Some(repository) = &status.repository
    {
        add_fresh_start(api, repository, &mut page);
    }
    // Unlike the status, this needs a cluster manager, and more than the permission to monitor.
    let restores = if_permitted(
        api.within(RESTORES_WAIT)
            .read(&format!("{API}/_restores"))
            .await,
    )
    .unwrap_or_else(|error| {
        page.toned(Tone::Warning, &format!("restores not shown: {error}"));
        None
    });
    if let Some(restores) = &restores {
        add_restores(api, restores, &mut page);
    }
    output.print(
        &StatusOutput {
            status: &status,
            restores: restores.as_ref(),
        },
        &page,
    );
    let has_failed = status
        .problems
        .iter()
        .flatten()
        .any(|problem| problem.severity > Severity::Warning);
    Ok(trouble_if(
        has_failed || !matches!(status.state, ArchiveState::Running | ArchiveState::Standby),
    ))
}

/// Returns why the whole cluster cannot be restored to about the present. Nothing only if the
/// server says that it can.
pub(crate) fn reasons(status: &ArchiveStatusJson) -> Vec<String> {
    let behind = status
        .problems
        .iter()
        .flatten()
        .filter(|problem| problem.kind == ProblemKind::ArchiveBehind);
    let mut reasons: Vec<String> = behind.map(|problem| problem.message.clone()).collect();
    if reasons.is_empty() && status.state != ArchiveState::Running {
        reasons.push(format!("the archive is {}", status.state));
    }
    reasons
}

/// Adds the problems that the server has found, each with its remedy.
pub(super) fn add_problems(api: &Api, status: &ArchiveStatusJson, page: &mut Page) {
    for problem in status.problems.iter().flatten() {
        page.gap();
        page.toned(
            if problem.severity == Severity::Critical {
                Tone::Bad
            } else {
                Tone::Warning
            },
            &problem.message,
        );
        page.line(&format!("  {}", problem.remedy.advice));
        for command in &problem.remedy.commands {
            command
                .cost
                .iter()
                .for_each(|cost| page.line(&format!("  {cost}")));
            page.line(&match &command.cluster {
                Some(other) if *other != problem.cluster => {
                    format!("  At {other}: `{}`", command.command)
                }
                _ => format!("    {}", api.with_options(&command.command)),
            });
        }
    }
}

/// Adds the way to an empty repository. Its own errors advise to unregister it, which is refused
/// while the archive runs.
fn add_fresh_start(api: &Api, repository: &str, page: &mut Page) {
    let name = quoted(repository);
    page.gap();
    page.line("It goes on by itself once the cause is gone. Only if the repository is lost for good, begin an empty one:");
    for words in [
        "archive stop".to_owned(),
        format!("req DELETE /_snapshot/{}", segment(repository)),
        format!("snapshot repositories add {name} LOCATION"),
        format!("archive start {name} --new-timeline"),
    ] {
        page.line(&format!("  {}", api.command(&words)));
    }
}

/// Returns a sentence on the times that can be restored.
pub(super) fn reach(status: &ArchiveStatusJson) -> String {
    let (Some(to), Some(behind)) = (&status.restorable_to, status.behind_millis) else {
        return "No time is known to be restorable.".to_owned();
    };
    format!(
        "It can be restored from {} to {to}, {} ago.",
        time(status.restorable_from_millis),
        millis(behind)
    )
}

/// Adds that earlier timelines may reach further back, and be readable.
pub(super) fn add_earlier_timelines(api: &Api, status: &ArchiveStatusJson, page: &mut Page) {
    if let ArchiveStatusJson {
        earlier_timeline: Some(_),
        repository: Some(repository),
        ..
    } = status
    {
        let plain = if status.encrypted == Some(true) {
            ", and whether any is still plain"
        } else {
            ""
        };
        let command = api.command(&format!("archive timelines {}", quoted(repository)));
        page.line(&format!(
            "For the times of earlier timelines{plain}: {command}"
        ));
    }
}

/// The present timeline, with the earlier ones that failovers join to it without a gap.
#[derive(Clone, Copy)]
struct JoinedRange {
    from_millis: i64,
    /// Whether the repository has still earlier times.
    has_earlier: bool,
}

/// Only the repository knows the range, and the status itself never asks that.
async fn restorable_across_failovers(api: &Api, status: &ArchiveStatusJson) -> Option<JoinedRange> {
    status.earlier_timeline.as_ref()?;
    let found: TimelinesJson = api
        .within(RESTORES_WAIT)
        .read(&path_of(status.repository.as_deref()?))
        .await
        .ok()?;
    let own = found
        .timelines
        .iter()
        .find(|timeline| status.timeline.as_ref() == Some(&timeline.id))?;
    let from_millis = own
        .restorable_from_millis
        .filter(|millis| Some(*millis) < own.from_millis)?;
    let has_earlier = found
        .timelines
        .iter()
        .filter_map(|timeline| timeline.from_millis)
        .any(|millis| millis < from_millis);
    Some(JoinedRange {
        from_millis,
        has_earlier,
    })
}

fn add_progress(
    api: &Api,
    status: &ArchiveStatusJson,
    joined: Option<JoinedRange>,
    page: &mut Page,
) {
    let restorable_from_millis = joined
        .map(|range| range.from_millis)
        .or(status.restorable_from_millis);
    page.line(&reach(&ArchiveStatusJson {
        restorable_from_millis,
        ..status.clone()
    }));
    if joined.is_none_or(|range| range.has_earlier) {
        add_earlier_timelines(api, status, page);
    }
    let bases = &status.bases;
    page.line(&format!(
        "A restore copies {} and replays {}.",
        format_bytes(bases.size_in_bytes),
        counted(bases.replay_operations, "operation")
    ));
    page.line(&match &status.last_check {
        None => "It has not been checked yet.".to_owned(),
        Some(check) if check.problem.is_some() => format!("The check at {} has failed.", check.at),
        Some(check) => format!(
            "The check at {} found {} equal.",
            check.at,
            counted(check.shards.into(), "shard")
        ),
    });
    let gap = |gap: &ArchiveGapJson| {
        (
            Tone::Warning,
            vec![
                iso_time(gap.from_millis),
                iso_time(gap.to_millis),
                gap.reason.clone(),
            ],
        )
    };
    page.table(
        &["GAP FROM", "TO", "REASON"],
        &status.gaps.iter().map(gap).collect::<Vec<_>>(),
    );
}

fn add_restores(api: &Api, restores: &RestoresJson, page: &mut Page) {
    let row = |restore: &ProgressJson| {
        let shards = format!("{}/{}", restore.shards_done, restore.shards);
        let reason = restore
            .failures
            .first()
            .map_or("", |failure| &failure.reason);
        let cells = vec![
            iso_time(restore.start_millis),
            iso_time(restore.at_millis),
            restore.state.to_string(),
            shards,
            reason.to_owned(),
        ];
        (
            if restore.state == RestoreState::Failed {
                Tone::Bad
            } else {
                Tone::Plain
            },
            cells,
        )
    };
    page.table(
        &["RESTORE BEGUN", "TO", "STATE", ">SHARDS", "REASON"],
        &restores.restores.iter().map(row).collect::<Vec<_>>(),
    );
    for restore in &restores.restores {
        restoring::add_standing(restore, page);
    }
    if let Some(latest) = restores
        .restores
        .last()
        .filter(|latest| latest.archive_on == Some(false))
        && let Some(warning) = restoring::unarchived_writes(api, latest)
    {
        page.toned(Tone::Warning, &warning);
    }

    let off = &restores.off;
    if !off.is_empty() {
        page.gap();
        page.toned(
            Tone::Warning,
            &format!(
                "Off since the restore: {}. To turn them on: {}",
                off.join(", "),
                api.command("archive turn-on")
            ),
        );
    }
}
