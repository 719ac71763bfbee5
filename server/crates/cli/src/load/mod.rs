//! `tandem load`: shows what some files would become, and loads them.

mod destination;
mod journal;
mod limits;
mod preview;
mod refused;
mod sender;
mod source;
mod undo;

use super::api::{Api, segment};
use super::complain;
use super::interruption::Interruption;
use super::output::{Output, Page, Tone, failure_if};
use super::plan::Consent;
use super::progress::{Progress, Unit};
use super::target::Target;
use super::words::{counted, parse_name, quoted, seconds};
use crate::leader::{self, RunsAt};
use destination::Indices;
use journal::Journal;
use preview::asked;
use refused::RefusedRows;
use sender::Sender;
use serde_json::{Value, json};
use source::{Chunks, Source};
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use tandem_common::env::clock;
use tandem_common::{Error, Result, blocking};
use tandem_load::{Batch, Conversion, Destination, Options, Plan, Survey};

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// The index, alias or data stream; it is created if there is none
    #[arg(value_parser = parse_name)]
    index: String,
    /// CSV, workbooks, JSON, bulk files or access logs, gzipped or not; `-` is standard input
    #[arg(value_name = "FILE", required_unless_present = "undo")]
    files: Vec<PathBuf>,
    /// Show the mapping and the first rows, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Where refused rows go; default: INDEX-refused.ndjson
    #[arg(long, value_name = "FILE")]
    refused: Option<PathBuf>,
    /// An ingest pipeline for the documents
    #[arg(long, value_name = "ID")]
    pipeline: Option<String>,
    /// Leave out the rows that an earlier load of the same content has stored, which is the default
    #[arg(long, conflicts_with = "again")]
    once: bool,
    /// Delete what a load has added before it ended early; it has left the journal in its working
    /// directory
    #[arg(long, value_name = "JOURNAL", conflicts_with = "files")]
    undo: Option<PathBuf>,
    /// The memory at which the command stops
    #[arg(long, value_name = "SIZE", default_value = "1gb", value_parser = limits::parse_memory)]
    max_memory: u64,
    /// Do not ask before undoing; needed where there is no terminal
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    target: Target,
}

pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let runs_at = if arguments.dry_run {
        RunsAt::Either
    } else {
        RunsAt::WriterOf(&arguments.index)
    };
    let api = leader::api(&arguments.target, runs_at).await?;
    let began = clock::now();
    let index = segment(&arguments.index);
    if arguments.index.contains(['*', ',']) {
        return Err(Error::illegal_argument(
            "files are loaded into one index, not into a pattern or a list",
        ));
    }
    if let Some(journal) = &arguments.undo {
        let consent = Consent {
            dry_run: arguments.dry_run,
            yes: arguments.yes,
        };
        return Box::pin(undo::run(&api, &arguments.index, journal, &consent, output)).await;
    }
    let existing = existing_mapping(&api, &index, arguments).await?;
    if let Some(path) = &arguments.refused {
        refused::check_path(path, &arguments.files)?;
    }
    let sources: Vec<Source> = arguments
        .files
        .iter()
        .map(|path| Source::open(path))
        .collect::<Result<_>>()?;
    let expected = if existing.is_some() {
        Value::Null
    } else {
        destination::template_mapping(&api, &index).await
    };
    let destination = Destination {
        mapping: existing.as_ref().unwrap_or(&expected),
        exists: existing.is_some(),
    };
    let mut plan = Plan::new(
        &survey(&sources, arguments, destination.mapping)?,
        &arguments.options,
        destination,
    )?;
    let mut page = preview::page_of(&plan);
    if let Some(count @ 1..) = destination::count(&api, &index).await {
        page.line(&format!(
            "{} has {} already; the rows are added.",
            arguments.index,
            counted(count, "document")
        ));
    }
    output.tell(&page);
    if !plan.questions.is_empty() {
        let questions: Vec<String> = plan.questions.iter().map(asked).collect();
        return Err(Error::illegal_argument(format!(
            "nothing was loaded. {}",
            questions.join("\n")
        )));
    }
    let mut result = json!({"index": arguments.index, "dry_run": arguments.dry_run, "files": plan.files, "mappings": plan.mappings});
    result["warnings"] = plan.warnings.iter().map(asked).collect();
    if arguments.dry_run {
        let mut page = Page::default();
        describe_skipped(&plan, &mut page);
        page.line("This was a dry run: nothing was changed.");
        count_warnings(&plan, &mut page);
        output.print(&result, &page);
        return Ok(ExitCode::SUCCESS);
    }
    limits::bound_load(arguments.max_memory);
    let is_stopped = Cell::new(false);
    let mut sender = Box::pin(prepare(
        &api,
        &index,
        arguments,
        &plan,
        destination,
        &is_stopped,
    ))
    .await?;
    let conversions = std::mem::take(&mut plan.conversions);
    let mut malformed = None;
    let loading = Box::pin(async {
        // The shards of a new index may not answer yet.
        let before = if destination.exists {
            destination::count_malformed(&api, &index).await
        } else {
            Some(0)
        };
        Box::pin(load_all(
            &sources,
            conversions,
            &arguments.options,
            &mut sender,
        ))
        .await?;
        destination::refresh(&api, &index).await;
        malformed = destination::count_malformed(&api, &index)
            .await
            .zip(before)
            .map(|(after, before)| after.saturating_sub(before));
        Ok::<(), Error>(())
    });
    let mut interruption = Interruption::listen()?;
    if let Err(error) = until_interrupted(loading, &mut interruption, &is_stopped).await {
        let error = ended_early(&error, &api, arguments, &mut sender);
        let Some(code) = interruption.exit_code() else {
            return Err(error);
        };
        complain(&error.to_string());
        return Ok(code);
    }
    sender.journal.remove();
    let mut page = Page::default();
    let took = seconds((clock::now() - began).as_secs_f64().ceil());
    page.line(&format!(
        "{} loaded into {} in {took}",
        counted(sender.loaded(), "row"),
        arguments.index
    ));
    sender.describe_replacements(&mut page);
    if let Some(count @ 1..) = malformed {
        let documents = counted(count, "document");
        page.toned(
            Tone::Warning,
            &format!("{documents} with a malformed value that is stored, but not indexed; search for _exists_:_ignored"),
        );
    }
    let changed: u64 = plan
        .files
        .iter()
        .flat_map(|file| &file.changes)
        .map(|change| change.count)
        .sum();
    if changed > 0 {
        page.line(&format!(
            "{} of values, as listed above",
            counted(changed, "change")
        ));
    }
    describe_skipped(&plan, &mut page);
    sender
        .refused
        .describe(&plan, &arguments.options, &mut page);
    if sender.refused.is_at_field_limit {
        page.line(&Box::pin(limits::field_limit_advice(&api, &index, &plan)).await);
    }
    count_warnings(&plan, &mut page);
    (result["loaded"], result["refused"]) = (json!(sender.loaded()), json!(sender.refused.count));
    result["already_loaded"] = sender.present.into();
    (result["replaced"], result["overwritten"]) = (
        sender.replacements.rows.into(),
        sender.replacements.documents.into(),
    );
    result["skipped"] = plan
        .files
        .iter()
        .flat_map(|file| &file.skipped)
        .map(|skipped| skipped.count)
        .sum::<u64>()
        .into();
    (result["dropped"], result["unchanged"]) = (sender.dropped.into(), sender.unchanged.into());
    result["malformed"] = malformed.into();
    result["changed"] = changed.into();
    result["refused_for_type"] = sender.refused.misfits.into();
    result["refused_file"] = json!(sender.refused.path().map(|path| path.display().to_string()));
    output.print(&result, &page);
    Ok(failure_if(sender.refused.count > 0))
}

/// Returns the mapping of the index if it exists. Refuses the name of a file, which is what
/// `tandem load *.csv` passes.
async fn existing_mapping(api: &Api, index: &str, arguments: &Arguments) -> Result<Option<Value>> {
    let name = &arguments.index;
    let path = Path::new(&arguments.index);
    let is_like_the_files = path.extension().is_some()
        && arguments
            .files
            .iter()
            .any(|file| file.extension() == path.extension());
    match destination::existing_mapping(api, index).await {
        // A script may have a file with the name of its index.
        existing if !path.is_file() || (matches!(existing, Ok(Some(_))) && !is_like_the_files) => {
            existing
        }
        _ => Err(Error::illegal_argument(format!(
            "[{name}] is a file, but the name of the index comes first: tandem load INDEX FILE…"
        ))),
    }
}

fn survey(sources: &[Source], arguments: &Arguments, mapping: &Value) -> Result<Vec<Survey>> {
    let mut progress = Progress::new("reading");
    let total = sources.iter().map(Source::length).sum();
    let mut done = 0;
    let mut surveys: Vec<Survey> = Vec::new();
    for source in sources {
        let mut survey = Survey::new(source.name().to_owned(), mapping);
        let mut chunks = source.chunks()?;
        limits::bound_survey(arguments.max_memory, source.name());
        if let Some(previous) = surveys.last_mut() {
            survey.continue_after(previous);
        }
        while let Some((chunk, is_last)) = chunks.next_chunk()? {
            survey.read(&chunk, is_last, &arguments.options)?;
            progress.update(Unit::Bytes, done + chunks.position(), total);
        }
        done += source.length();
        surveys.push(survey);
    }
    Ok(surveys)
}

fn describe_skipped(plan: &Plan, page: &mut Page) {
    for file in &plan.files {
        file.skipped_in_words
            .iter()
            .for_each(|words| page.line(&format!("{}: {words}", file.name)));
    }
}

/// The warnings themselves may have scrolled away.
fn count_warnings(plan: &Plan, page: &mut Page) {
    if !plan.warnings.is_empty() {
        page.toned(
            Tone::Warning,
            &format!(
                "{}, as listed above",
                counted(plan.warnings.len() as u64, "warning")
            ),
        );
    }
}

/// Creates the index, or adds the fields that it lacks, and begins the journal.
async fn prepare<'a>(
    api: &'a Api,
    index: &'a str,
    arguments: &Arguments,
    plan: &Plan,
    Destination { exists, .. }: Destination<'_>,
    is_stopped: &'a Cell<bool>,
) -> Result<Sender<'a>> {
    let mapped = if exists {
        destination::add_fields(api, index, plan)
            .await
            .map(|()| None)
    } else {
        destination::create(api, index, plan).await.map(Some)
    };
    let created = match mapped {
        Err(error) if limits::is_field_limit(&error.to_string()) => {
            let advice = limits::field_limit_advice(api, index, plan).await;
            return Err(Error::named(
                error.type_name(),
                error.status(),
                format!("{error}\n{advice}"),
            ));
        }
        mapped => mapped?,
    };
    let indices = Indices::behind(api, index).await;
    if indices.are_several {
        destination::refresh(api, index).await;
    }
    let fingerprints: Vec<&str> = plan
        .files
        .iter()
        .map(|file| file.fingerprint.as_str())
        .collect();
    let journal = Journal::open(&arguments.index, &fingerprints, &indices.uuids, created);
    let pipeline = arguments
        .pipeline
        .as_deref()
        .or(plan.is_export.then_some("_none"));
    Ok(Sender::new(
        api,
        (index, indices),
        pipeline,
        RefusedRows::new(arguments.refused.clone(), &arguments.index),
        journal,
        is_stopped,
    ))
}

/// The first Ctrl-C lets the request that is under way finish, so that the journal has its answer.
/// The second ends the work at once.
async fn until_interrupted(
    work: impl Future<Output = Result<()>>,
    interruption: &mut Interruption,
    is_stopped: &Cell<bool>,
) -> Result<()> {
    let twice = async {
        interruption.arrives().await;
        is_stopped.set(true);
        complain("waiting for the answer to the last request; Ctrl-C again ends at once");
        interruption.arrives().await
    };
    let done = tokio::select! { biased; error = twice => Err(error), done = work => done };
    if done.is_ok() && is_stopped.get() {
        Err(Error::illegal_argument(
            "interrupted, but all rows had been sent",
        ))
    } else {
        done
    }
}

/// Adds to an error how far the load has come, and how to go on or back.
fn ended_early(error: &Error, api: &Api, arguments: &Arguments, sender: &mut Sender<'_>) -> Error {
    let mut lines = vec![error.to_string(), sender.describe_end()];
    if sender.journal.has_changes() {
        let going_on = match arguments.options.again {
            true => "It cannot go on: the same command would add these rows once more.",
            false => "To go on, run the same command again. No row is stored twice.",
        };
        lines.push(going_on.to_owned());
        let mut obstacle = "the working directory did not take its journal";
        if sender.indices.is_append_only {
            obstacle = "the index is append-only";
            sender.journal.remove();
        }
        lines.push(sender.journal.path().map_or(
            format!("It cannot be undone: {obstacle}."),
            |path| {
                let words = format!(
                    "load {} --undo {}",
                    quoted(&arguments.index),
                    quoted(&path.display().to_string())
                );
                format!("To undo it: {}", api.command(&words))
            },
        ));
    } else {
        sender.journal.remove();
    }
    Error::named(error.type_name(), error.status(), lines.join("\n"))
}

async fn load_all(
    sources: &[Source],
    conversions: Vec<Conversion>,
    options: &Options,
    sender: &mut Sender<'_>,
) -> Result<()> {
    let mut progress = Progress::new("loading");
    let total = sources.iter().map(Source::length).sum();
    let mut done = 0;
    for (source, conversion) in sources.iter().zip(conversions) {
        let mut report = |position| progress.update(Unit::Bytes, done + position, total);
        load(source, conversion, options, sender, &mut report).await?;
        done += source.length();
    }
    Ok(())
}

/// Sends each batch while the next is converted.
async fn load(
    source: &Source,
    conversion: Conversion,
    options: &Options,
    sender: &mut Sender<'_>,
    report: &mut dyn FnMut(u64),
) -> Result<()> {
    let mut reading: (Chunks, Conversion, Options) =
        (source.chunks()?, conversion, options.clone());
    let mut batch = Batch::default();
    loop {
        let position = reading.0.position();
        let converting = blocking::run(move || {
            let (chunks, conversion, options) = &mut reading;
            let batch = chunks
                .next_chunk()?
                .map(|(chunk, is_last)| conversion.read(&chunk, is_last, options))
                .transpose()?;
            Ok((reading, batch))
        });
        let (converted, sent) =
            tokio::join!(converting, Box::pin(sender.send(source.name(), batch)));
        sent?;
        report(position);
        let (rest, Some(next)) = converted? else {
            return Ok(());
        };
        (reading, batch) = (rest, next);
    }
}
