//! `tandem load`: shows the mapping that some files would get, and loads them.

mod refused;
mod sender;
mod source;

use super::answer::entries;
use super::api::{Api, segment};
use super::output::{Output, Page, Tone, failure_if};
use super::progress::{Progress, Unit};
use super::target::Target;
use super::words::{counted, grouped, parse_name, quoted, seconds};
use refused::RefusedRows;
use sender::Sender;
use serde_json::{Value, json};
use source::{Chunks, Source};
use std::path::PathBuf;
use std::process::ExitCode;
use tandem_common::env::clock;
use tandem_common::{Error, Result, blocking};
use tandem_load::{Batch, Conversion, Destination, Options, Plan, Question, Survey};

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// The index, alias or data stream; it is created if there is none
    #[arg(value_parser = parse_name)]
    index: String,
    /// CSV, workbooks, JSON, bulk files or access logs, gzipped or not; `-` is standard input
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Show the mapping and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Where refused rows go; default: INDEX-refused.ndjson
    #[arg(long, value_name = "FILE")]
    refused: Option<PathBuf>,
    /// An ingest pipeline for the documents
    #[arg(long, value_name = "ID")]
    pipeline: Option<String>,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    target: Target,
}

pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let (api, began, index) = (arguments.target.api()?, clock::now(), segment(&arguments.index));
    if arguments.index.contains(['*', ',']) {
        return Err(Error::illegal_argument("files are loaded into one index, not into a pattern or a list"));
    }
    let sources: Vec<Source> = arguments.files.iter().map(|path| Source::open(path)).collect::<Result<_>>()?;
    let existing = existing_mapping(&api, &index).await?;
    let expected = if existing.is_some() { Value::Null } else { template_mapping(&api, &index).await };
    let destination = Destination { mapping: existing.as_ref().unwrap_or(&expected), exists: existing.is_some() };
    let mut plan = Plan::new(&survey(&sources, &arguments.options, destination.mapping)?, &arguments.options, destination)?;
    output.tell(&page_of(&plan));
    if !plan.questions.is_empty() {
        let questions: Vec<String> = plan.questions.iter().map(asked).collect();
        return Err(Error::illegal_argument(format!("nothing was loaded. {}", questions.join("\n"))));
    }
    let mut result = json!({"index": arguments.index, "dry_run": arguments.dry_run, "files": plan.files, "mappings": plan.mappings});
    result["warnings"] = plan.warnings.iter().map(asked).collect();
    if arguments.dry_run {
        let mut page = Page::default();
        describe_skipped(&plan, &mut page);
        page.line("This was a dry run: nothing was changed.");
        output.print(&result, &page);
        return Ok(ExitCode::SUCCESS);
    }
    prepare(&api, &index, existing.as_ref(), &plan.mappings).await?;
    let pipeline = arguments.pipeline.as_ref().map_or(String::new(), |id| format!("?pipeline={}", segment(id)));
    let mut sender = Sender::new(&api, &index, &pipeline, RefusedRows::new(arguments.refused.clone(), &arguments.index));
    let (mut progress, total, mut done) = (Progress::new("loading"), sources.iter().map(Source::length).sum(), 0);
    for (source, conversion) in sources.iter().zip(plan.conversions.drain(..)) {
        let mut report = |position| progress.update(Unit::Bytes, done + position, total);
        load(source, conversion, &arguments.options, &mut sender, &mut report).await.map_err(|error| sender.interrupted(&error))?;
        done += source.length();
    }
    drop(progress);
    // A user who may write but not refresh sees the documents a second later.
    let _ = api.call("POST", &format!("/{index}/_refresh"), None).await;
    let (mut page, took) = (Page::default(), seconds((clock::now() - began).as_secs_f64().ceil()));
    page.line(&format!("{} loaded into {} in {took}", counted(sender.loaded(), "row"), arguments.index));
    sender.describe_replacements(&mut page);
    describe_skipped(&plan, &mut page);
    sender.refused.describe(&mut page);
    (result["loaded"], result["refused"]) = (json!(sender.loaded()), json!(sender.refused.count));
    (result["replaced"], result["overwritten"]) = (sender.replacements.rows.into(), sender.replacements.documents.into());
    result["skipped"] = plan.files.iter().flat_map(|file| &file.skipped).map(|skipped| skipped.count).sum::<u64>().into();
    result["refused_file"] = json!(sender.refused.path().map(|path| path.display().to_string()));
    output.print(&result, &page);
    Ok(failure_if(sender.refused.count > 0))
}

/// The mapping of the newest index behind a name; `None` if there is no index.
async fn existing_mapping(api: &Api, index: &str) -> Result<Option<Value>> {
    match api.get(&format!("/{index}/_mapping")).await {
        Ok(found) => Ok(entries(&found).max_by_key(|(name, _)| *name).map(|(_, index)| index["mappings"].clone())),
        Err(error) if error.status() == 404 => Ok(None),
        Err(error) => Err(error),
    }
}

/// What templates would give a new index, as far as the user may know.
async fn template_mapping(api: &Api, index: &str) -> Value {
    let simulated = api.call("POST", &format!("/_index_template/_simulate_index/{index}"), None).await;
    simulated.map(|simulated| simulated["template"]["mappings"].clone()).unwrap_or_default()
}

fn survey(sources: &[Source], options: &Options, mapping: &Value) -> Result<Vec<Survey>> {
    let (mut progress, total, mut done) = (Progress::new("reading"), sources.iter().map(Source::length).sum(), 0);
    let mut surveys = Vec::new();
    for source in sources {
        let (mut survey, mut chunks) = (Survey::new(source.name().to_owned(), mapping), source.chunks()?);
        while let Some((chunk, is_last)) = chunks.next_chunk()? {
            survey.read(&chunk, is_last, options)?;
            progress.update(Unit::Bytes, done + chunks.position(), total);
        }
        done += source.length();
        surveys.push(survey);
    }
    Ok(surveys)
}

fn page_of(plan: &Plan) -> Page {
    let mut page = Page::default();
    let files: Vec<_> =
        plan.files.iter().map(|file| (Tone::Plain, vec![file.name.clone(), grouped(file.rows), file.read_as.clone()])).collect();
    page.table(&["FILE", ">ROWS", "READ AS"], &files);
    let fields = plan.fields.iter().map(|field| (Tone::Plain, vec![field.name.clone(), field.field_type.clone(), field.note.clone()]));
    page.table(&["FIELD", "TYPE", "NOTE"], &fields.collect::<Vec<_>>());
    page.gap();
    plan.warnings.iter().for_each(|warning| page.toned(Tone::Warning, &asked(warning)));
    page
}

fn describe_skipped(plan: &Plan, page: &mut Page) {
    for file in &plan.files {
        file.skipped_in_words.iter().for_each(|words| page.line(&format!("{}: {words}", file.name)));
    }
}

fn asked(question: &Question) -> String {
    let choices: Vec<String> = question.choices.iter().map(|(option, value)| format!("--{option} {}", quoted(value))).collect();
    if choices.is_empty() { question.text.clone() } else { format!("{}; say {}", question.text, choices.join(" or ")) }
}

/// Creates the index, or adds the fields that it lacks.
async fn prepare(api: &Api, index: &str, existing: Option<&Value>, mappings: &Value) -> Result<()> {
    if existing.is_none() {
        let Err(error) = api.call("PUT", &format!("/{index}"), Some(&json!({"mappings": mappings}))).await else { return Ok(()) };
        // A template may keep the name for a data stream.
        api.call("PUT", &format!("/_data_stream/{index}"), None).await.map_err(|_| error)?;
    }
    if entries(&mappings["properties"]).next().is_some() {
        api.call("PUT", &format!("/{index}/_mapping"), Some(mappings)).await?;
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
    let (mut reading, mut batch): ((Chunks, Conversion, Options), _) = ((source.chunks()?, conversion, options.clone()), Batch::default());
    loop {
        let position = reading.0.position();
        let converting = blocking::run(move || {
            let (chunks, conversion, options) = &mut reading;
            let batch = chunks.next_chunk()?.map(|(chunk, is_last)| conversion.read(&chunk, is_last, options)).transpose()?;
            Ok((reading, batch))
        });
        let (converted, sent) = tokio::join!(converting, Box::pin(sender.send(source.name(), batch)));
        sent?;
        report(position);
        let (rest, Some(next)) = converted? else { return Ok(()) };
        (reading, batch) = (rest, next);
    }
}
