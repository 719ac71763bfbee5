//! `tandem archive timelines` and `deletions`: what the archive in a repository tells of its past.

use super::source::Source;
use super::{path_of, time};
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, trouble_if};
use crate::progress;
use crate::words::{grouped, parse_name, quoted};
use serde::de::DeserializeOwned;
use std::io::{IsTerminal as _, Write as _};
use std::process::ExitCode;
use tandem_api::archive::{ArchiveEventJson, ArchiveTimelineJson, EventsJson, TimelinesJson};
use tandem_common::units::iso_time;
use tandem_common::{ErrorKind, Result};

#[derive(Debug, clap::Args)]
pub(super) struct Deletions {
    #[command(flatten)]
    source: Source,
    /// The earliest time, such as 2026-05-04T14:00:00Z; default: a day before the latest
    #[arg(long, value_name = "TIME")]
    from: Option<String>,
    /// The latest time; default: the end of the archive
    #[arg(long, value_name = "TIME")]
    to: Option<String>,
    /// The timeline, where several are alive
    #[arg(long, value_name = "ID", value_parser = parse_name)]
    timeline: Option<String>,
    /// Ignore all that was written to the repository after this time
    #[arg(long, value_name = "TIME")]
    ignore_after: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(super) struct Timelines {
    #[command(flatten)]
    source: Source,
    /// Ignore all that was written to the repository after this time
    #[arg(long, value_name = "TIME")]
    ignore_after: Option<String>,
}

impl Deletions {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let given = [
            ("from", &self.from),
            ("to", &self.to),
            ("timeline", &self.timeline),
            ("ignore_after", &self.ignore_after),
        ];
        let query: Vec<String> = given
            .iter()
            .filter_map(|(name, value)| Some(format!("{name}={}", segment(value.as_deref()?))))
            .collect();
        let found: EventsJson = Box::pin(read(
            api,
            &self.source,
            format!("/_events?{}", query.join("&")).trim_end_matches('?'),
        ))
        .await?;
        let has_requests = found.events.iter().any(|one| one.target.is_some());
        let row = |one: &ArchiveEventJson| {
            let documents = one.documents.map(grouped).unwrap_or_default();
            // A gap has its reason in place of a name.
            let name = one
                .reason
                .as_ref()
                .or(one.name.as_ref())
                .cloned()
                .unwrap_or_default();
            let time = iso_time(one.started_millis.unwrap_or(one.at_millis));
            let mut cells = vec![
                time,
                one.r#type.clone(),
                name,
                documents,
                iso_time(one.before_millis),
            ];
            if has_requests {
                cells.extend([&one.target, &one.user].map(|text| text.clone().unwrap_or_default()));
            }
            (Tone::Plain, cells)
        };
        let mut sorted: Vec<&ArchiveEventJson> = found.events.iter().collect();
        sorted.sort_by_key(|one| one.started_millis.unwrap_or(one.at_millis));
        let rows: Vec<_> = sorted.into_iter().map(row).collect();
        let mut page = Page::default();
        page.line(&format!(
            "From {} to {}:",
            iso_time(found.from_millis),
            iso_time(found.to_millis)
        ));
        let mut columns = vec!["TIME", "TYPE", "NAME", ">DOCUMENTS", "RESTORE AT"];
        if has_requests {
            columns.extend(["BY QUERY ON", "USER"]);
        }
        page.table(&columns, &rows);
        if rows.is_empty() {
            page.line("The archive lists no deletion.");
            for other in &found.other_timelines {
                page.line(&format!(
                    "There is also timeline {other}; --timeline lists its deletions."
                ));
            }
        } else {
            let view = self
                .ignore_after
                .as_deref()
                .map(|time| format!(" --ignore-after {}", quoted(time)))
                .unwrap_or_default();
            let words = format!(
                "archive restore {}{view} --at TIME --indices NAME --prefix restored-",
                self.source.words()
            );
            page.gap();
            if self.ignore_after.is_none()
                && found
                    .events
                    .iter()
                    .any(|one| one.r#type == "documents" && one.target.is_some())
            {
                let words = format!(
                    "archive restore {} --at TIME --indices NAME --deleted-documents",
                    self.source.words()
                );
                page.line(&format!(
                    "To undo a delete by query in the live index: {}",
                    api.command(&words)
                ));
            }
            page.line(&format!(
                "To bring an index back beside the present one: {}",
                api.command(&words)
            ));
        }
        for one in found
            .events
            .iter()
            .filter(|one| one.may_lack_writes == Some(true))
        {
            let name = one.name.as_deref().unwrap_or("an index");
            let before = &one.before;
            page.line(&format!("Writes to {name} after {before} may be missing: the deletion came before the archive had confirmed them."));
        }
        if let Some(warning) = found.warning.as_deref() {
            page.toned(Tone::Warning, warning);
        }
        let problems = &found.problems;
        problems
            .iter()
            .for_each(|problem| page.toned(Tone::Bad, problem));
        output.print(&found, &page);
        Ok(trouble_if(!problems.is_empty()))
    }
}

fn view_query(ignore_after: Option<&str>) -> String {
    ignore_after
        .map(|time| format!("?ignore_after={}", segment(time)))
        .unwrap_or_default()
}

/// Gets a path below that of the repository.
async fn read<T: DeserializeOwned>(api: &Api, source: &Source, below: &str) -> Result<T> {
    let repository = Box::pin(source.register(api)).await?;
    let found = progress::during(
        "reading the archive",
        api.read(&format!("{}{below}", path_of(&repository.name))),
    )
    .await;
    Box::pin(repository.release(api)).await;
    found
}

pub(super) async fn timelines(
    api: &Api,
    arguments: &Timelines,
    output: Output,
) -> Result<ExitCode> {
    let found: TimelinesJson = Box::pin(read(
        api,
        &arguments.source,
        &view_query(arguments.ignore_after.as_deref()),
    ))
    .await?;
    let all = &found.timelines;
    let mut page = table(&found);
    page.gap();
    if let Some(chosen) = all
        .iter()
        .find(|timeline| found.chosen.as_ref() == Some(&timeline.id))
        && chosen.restorable_from_millis.is_some()
    {
        page.line(&format!(
            "The archive can be restored from {} to {}.",
            time(chosen.restorable_from_millis),
            time(chosen.restorable_to_millis)
        ));
    }
    page.line(&match found.chosen.as_deref() {
        Some(chosen) => format!("A restore to the latest time follows {chosen}."),
        None if all.is_empty() => "The repository holds no archive that can be read.".to_owned(),
        None => "A restore needs --timeline.".to_owned(),
    });
    output.print(&found, &page);
    Ok(trouble_if(all.is_empty() || !found.problems.is_empty()))
}

/// Asks which timeline to restore.
///
/// # Errors
/// [`ErrorKind::NotConfirmed`]: the answer names none, or there is no terminal to ask on. The reason then begins with `why`.
pub(super) async fn ask_for_timeline(
    api: &Api,
    repository: &str,
    ignore_after: Option<&str>,
    why: &str,
) -> Result<String> {
    let found: TimelinesJson = api
        .read(&format!(
            "{}{}",
            path_of(repository),
            view_query(ignore_after)
        ))
        .await?;
    let listed = table(&found).plain();
    if !std::io::stdin().is_terminal() {
        return Err(ErrorKind::NotConfirmed.because(format!(
            "{why}\n{listed}nothing was changed: --timeline chooses one"
        )));
    }
    let _ = write!(std::io::stderr(), "{listed}Which timeline? ");
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    let chosen = found
        .timelines
        .iter()
        .map(|timeline| timeline.id.as_str())
        .find(|id| *id == answer.trim());
    chosen.map(str::to_owned).ok_or_else(|| {
        ErrorKind::NotConfirmed.because("nothing was changed: the answer is the id of a timeline")
    })
}

fn table(found: &TimelinesJson) -> Page {
    let row = |timeline: &ArchiveTimelineJson| {
        let ArchiveTimelineJson {
            id,
            cluster_name,
            key_id,
            parent,
            is_live,
            from_millis,
            to_millis,
            ..
        } = timeline.clone();
        let documents = if timeline.encrypted == Some(true) {
            "encrypted"
        } else {
            "plain"
        };
        let (parent, cause) = parent
            .map(|parent| (parent.timeline, parent.cause))
            .unwrap_or_default();
        let state = if is_live { "live" } else { "ended" };
        (
            Tone::Plain,
            vec![
                id,
                cluster_name,
                state.to_owned(),
                time(from_millis),
                time(to_millis),
                key_id,
                documents.to_owned(),
                parent,
                cause,
            ],
        )
    };
    let rows: Vec<_> = found.timelines.iter().map(row).collect();
    let mut page = Page::default();
    page.table(
        &[
            "TIMELINE",
            "CLUSTER",
            "STATE",
            "FROM",
            "TO",
            "KEY",
            "DOCUMENTS",
            "AFTER",
            "BY",
        ],
        &rows,
    );
    found
        .problems
        .iter()
        .for_each(|problem| page.toned(Tone::Bad, problem));
    page
}
