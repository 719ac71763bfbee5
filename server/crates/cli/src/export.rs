//! `tandem export`: writes the documents of an index as JSON lines, from which `tandem load` makes
//! the same index.
//!
//! A file gets its name only when it has every document that the search has found.

use super::answer::{entries, number, reason};
use super::api::{Api, segment};
use super::interruption::Interruption;
use super::output::Output;
use super::progress::{Progress, Unit};
use super::target::Target;
use super::words::{counted, parse_name};
use super::{complain, say};
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use std::fs::Permissions;
use std::io::{self, IsTerminal as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::{Error, Result};
use tandem_load::ExportHeader;
use tempfile::NamedTempFile;

/// How long the reader of a page may take.
const KEEP_ALIVE: &str = "10m";
/// A scroll that is not cleared in this time expires by itself.
const CLEAR_WAIT_MAX: Duration = Duration::from_secs(5);
/// The endings of names that promise another format.
const OTHER_FORMATS: [&str; 6] = ["csv", "tsv", "xlsx", "xls", "ods", "parquet"];

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// The index, alias, data stream or pattern
    #[arg(value_parser = parse_name)]
    index: String,
    /// The file to write, gzipped if it ends in .gz; default: standard output
    file: Option<PathBuf>,
    /// Only the documents that match a query string, such as 'city:Köln AND people:>1000'
    #[arg(long)]
    query: Option<String>,
    /// Replace the file if it exists
    #[arg(long)]
    overwrite: bool,
    /// Export an index that keeps some fields out of _source, although the file will lack them
    #[arg(long)]
    accept_filtered_source: bool,
    /// How many documents are read at a time; fewer if they are very large
    #[arg(long, value_name = "NUMBER", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..))]
    page_size: u32,
    #[command(flatten)]
    target: Target,
}

#[derive(Deserialize)]
struct Page {
    #[serde(rename = "_scroll_id")]
    scroll_id: Option<String>,
    timed_out: bool,
    #[serde(rename = "_shards")]
    shards: Value,
    hits: Hits,
}

#[derive(Deserialize)]
struct Hits {
    #[serde(default)]
    total: Value,
    hits: Vec<Hit>,
}

/// A line of the file. The source stays text, since parsing would round a number of many digits.
#[derive(Deserialize, Serialize)]
struct Hit {
    #[serde(rename = "_index")]
    index: String,
    #[serde(rename = "_id")]
    id: String,
    #[serde(rename = "_routing", skip_serializing_if = "Option::is_none")]
    routing: Option<String>,
    #[serde(rename = "_source")]
    source: Option<Box<RawValue>>,
}

pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.target.api()?;
    let path = arguments
        .file
        .as_deref()
        .filter(|path| *path != Path::new("-"));
    let mut scroll_id = None;
    let exported = match path {
        Some(path) => {
            // Ctrl-C must not leave the temporary file behind.
            let mut interruption = Interruption::listen()?;
            tokio::select! {
                exported = Box::pin(to_file(&api, arguments, path, &mut scroll_id)) => exported,
                error = interruption.arrives() => Err(error),
            }
        }
        None => {
            Box::pin(export(
                &api,
                arguments,
                &mut scroll_id,
                &mut to_standard_output,
            ))
            .await
        }
    };
    if let Some(id) = scroll_id {
        let _ = api
            .within(CLEAR_WAIT_MAX)
            .call(
                "DELETE",
                "/_search/scroll",
                Some(&Value::from_iter([("scroll_id", id)])),
            )
            .await;
    }
    let count = exported?;
    let summary = format!(
        "{} of {} exported",
        counted(count, "document"),
        arguments.index
    );
    match path.map(|path| path.display().to_string()) {
        Some(file) => {
            let result = [
                ("index", Value::from(arguments.index.as_str())),
                ("file", file.as_str().into()),
                ("exported", count.into()),
            ];
            output.print_line(&Value::from_iter(result), &format!("{summary} to {file}"));
        }
        None => complain(&summary),
    }
    Ok(ExitCode::SUCCESS)
}

fn to_standard_output(lines: &[u8]) -> io::Result<()> {
    let mut out = io::stdout();
    if out.is_terminal() {
        say(lines);
        return Ok(());
    }
    out.write_all(lines).and_then(|()| out.flush())
}

async fn to_file(
    api: &Api,
    arguments: &Arguments,
    path: &Path,
    scroll_id: &mut Option<String>,
) -> Result<u64> {
    let refuse = |why: &str| Error::illegal_argument(format!("{}: {why}", path.display()));
    let name = path.to_string_lossy().to_lowercase();
    if name
        .trim_end_matches(".gz")
        .rsplit_once('.')
        .is_some_and(|(_, ending)| OTHER_FORMATS.contains(&ending))
    {
        return Err(refuse(
            "an export has JSON lines, so name it .ndjson or .ndjson.gz",
        ));
    }
    match path.symlink_metadata() {
        Ok(found) if !found.is_file() => {
            return Err(refuse(
                "it is not a plain file; without a name, the export goes to standard output",
            ));
        }
        Ok(_) if !arguments.overwrite => return Err(refuse("it exists; --overwrite replaces it")),
        _ => {}
    }
    let failed = |error: io::Error| refuse(&error.to_string());
    let mut file = temporary_beside(path).map_err(failed)?;
    let count = if name.ends_with(".gz") {
        let mut packer = GzEncoder::new(&mut file, Compression::fast());
        let count = Box::pin(export(api, arguments, scroll_id, &mut |lines| {
            packer.write_all(lines)
        }))
        .await?;
        packer.finish().map_err(failed)?;
        count
    } else {
        Box::pin(export(api, arguments, scroll_id, &mut |lines| {
            file.write_all(lines)
        }))
        .await?
    };
    file.as_file().sync_all().map_err(failed)?;
    let named = if arguments.overwrite {
        file.persist(path)
    } else {
        file.persist_noclobber(path)
    };
    named
        .map(|_| count)
        .map_err(|refusal| failed(refusal.error))
}

/// It has the permissions of the file that it will replace, or of a new one.
fn temporary_beside(path: &Path) -> io::Result<NamedTempFile> {
    let permissions = path
        .metadata()
        .map_or_else(|_| Permissions::from_mode(0o666), |old| old.permissions());
    let folder = path
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty())
        .unwrap_or(Path::new("."));
    tempfile::Builder::new()
        .prefix(".tandem-export-")
        .permissions(permissions)
        .tempfile_in(folder)
}

/// Passes the lines to `write`, and returns the number of documents. `scroll_id` is left for the
/// caller to clear.
async fn export(
    api: &Api,
    arguments: &Arguments,
    scroll_id: &mut Option<String>,
    write: &mut dyn FnMut(&[u8]) -> io::Result<()>,
) -> Result<u64> {
    let index = segment(&arguments.index);
    let size = arguments.page_size;
    let mut header = header_of(api, arguments).await?;
    // A user who may only read gets what any search would find.
    let _ = api.call("POST", &format!("/{index}/_refresh"), None).await;
    let query = arguments
        .query
        .as_ref()
        .map_or(String::new(), |query| format!("&q={}", segment(query)));
    let first = format!(
        "/{index}/_search?scroll={KEEP_ALIVE}&size={size}&sort=_doc&track_total_hits=true&search_pipeline=_none{query}"
    );
    let mut page = fetch(api, &first, Vec::new(), scroll_id).await?;
    if number(&page.shards["total"]) == 0 {
        return Err(Error::illegal_argument(format!(
            "no open index matches [{}]",
            arguments.index
        )));
    }
    header.documents = number(&page.hits.total["value"]);
    write(header.line().as_bytes())?;
    let mut progress = Progress::new("exporting");
    let mut count = 0;
    while !page.hits.hits.is_empty() {
        write(
            page.hits
                .hits
                .iter()
                .map(line_of)
                .collect::<Result<String>>()?
                .as_bytes(),
        )?;
        count += page.hits.hits.len() as u64;
        progress.update(Unit::Things("documents"), count, header.documents);
        let next = Value::from_iter([
            ("scroll", KEEP_ALIVE),
            ("scroll_id", scroll_id.as_deref().unwrap_or_default()),
        ]);
        page = fetch(
            api,
            "/_search/scroll",
            next.to_string().into_bytes(),
            scroll_id,
        )
        .await?;
    }
    if count != header.documents {
        return Err(incomplete(&format!(
            "{count} of {} documents have arrived",
            header.documents
        )));
    }
    Ok(count)
}

/// Describes the indices behind a name, as far as the user may see them. The last by name, which is
/// the newest of a series, decides.
async fn header_of(api: &Api, arguments: &Arguments) -> Result<ExportHeader> {
    let index = segment(&arguments.index);
    let read = async |what: &str, path: String| match api.get(&path).await {
        Err(error) if error.status() == 403 => {
            complain(&format!("the export will lack the {what}: {error}"));
            Ok(Value::Null)
        }
        read => read,
    };
    let mappings = read("mapping", format!("/{index}/_mapping")).await?;
    let settings = read("settings", format!("/{index}/_settings?flat_settings=true")).await?;
    let mut header = ExportHeader::default();
    let mut indices = entries(&mappings).collect::<Vec<_>>();
    header.lacks_mapping = mappings.is_null();
    indices.sort_by_key(|(name, _)| *name);
    for (name, found) in indices.into_iter().rev() {
        let mapping = &found["mappings"];
        let is_filtered = ["includes", "excludes"]
            .iter()
            .any(|filter| !mapping["_source"][*filter][0].is_null());
        if is_filtered && !arguments.accept_filtered_source {
            return Err(Error::illegal_argument(format!(
                "[{name}] keeps some fields out of _source, so the export would lack them. A snapshot keeps them; \
                 --accept-filtered-source exports the rest."
            )));
        }
        header.add_index(mapping, &settings[name]["settings"]);
    }
    Ok(header)
}

async fn fetch(
    api: &Api,
    path: &str,
    body: Vec<u8>,
    scroll_id: &mut Option<String>,
) -> Result<Page> {
    let response = api
        .send("POST", path, body)
        .await
        .map_err(|error| match error.status() {
            429 => Error::named(
                error.type_name(),
                429,
                format!("{error}\nA lower --page-size takes less memory."),
            ),
            _ => error,
        })?;
    let mut page: Page = serde_json::from_slice(&response.body)
        .map_err(|_| Error::parse("the answer is not that of a search"))?;
    *scroll_id = page.scroll_id.take().or_else(|| scroll_id.take());
    let missing = number(&page.shards["total"]).saturating_sub(number(&page.shards["successful"]));
    let failure = &page.shards["failures"][0];
    match missing {
        0 if page.timed_out => Err(incomplete("the search has timed out")),
        0 => Ok(page),
        _ if failure.is_null() => Err(incomplete(&format!(
            "{} did not answer",
            counted(missing, "shard")
        ))),
        _ => Err(incomplete(&format!(
            "{} failed: {}",
            counted(missing, "shard"),
            reason(&failure["reason"])
        ))),
    }
}

fn incomplete(why: &str) -> Error {
    Error::named(
        "exception",
        503,
        format!("the export is not complete: {why}"),
    )
}

fn line_of(hit: &Hit) -> Result<String> {
    if hit.source.is_none() {
        return Err(Error::illegal_argument(format!(
            "[{}] keeps no _source of [{}], so it cannot be exported",
            hit.index, hit.id
        )));
    }
    let line = serde_json::to_string(hit).map_err(|error| Error::parse(error.to_string()))?;
    // JSON has line ends only between its tokens. `tandem load` takes a bare U+FFFF for damaged
    // bytes.
    Ok(line
        .replace(['\n', '\r'], " ")
        .replace('\u{ffff}', "\\uffff")
        + "\n")
}
