//! `tandem dr lost-writes`: the writes and definitions that this cluster gave up.

mod batches;
mod pages;

use super::API;
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, failure_if, to_json, trouble_if};
use crate::plan::{Consent, Plan};
use crate::progress;
use crate::words::{counted, parse_name, quoted};
use serde_json::{Map, Value};
use std::process::ExitCode;
use tandem_api::protection::ProtectionStatus;
use tandem_api::replication::{
    LostListJson, LostNodeJson, LostPageJson, LostPurgeJson, LostReplayJson,
};
use tandem_common::Result;

#[derive(Debug, clap::Args)]
pub(crate) struct Lost {
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Counts them for each index; this is the default
    List,
    /// Shows the lost writes of an index, and both versions of each conflict
    Show(Show),
    /// Writes them in the cluster that leads; exit code 3 if conflicts remain
    Replay(Replay),
    /// Marks them as not wanted; their files and retired indices stay
    Discard {
        /// The index
        #[arg(value_parser = parse_name)]
        index: String,
        /// Only this document; may be repeated
        #[arg(long = "id", value_name = "ID", allow_hyphen_values = true)]
        ids: Vec<String>,
        #[command(flatten)]
        consent: Consent,
    },
    /// Deletes the files of an index on all nodes
    Purge {
        /// The index
        #[arg(value_parser = parse_name)]
        index: String,
        /// Also if writes are pending, or a node does not answer
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        consent: Consent,
    },
    /// Shows the cluster metadata that a rejoin has replaced or deleted, beside the current values
    Definitions,
}

#[derive(Debug, clap::Args)]
struct Show {
    /// The index
    #[arg(value_parser = parse_name)]
    index: String,
    /// Only this document
    #[arg(long, allow_hyphen_values = true)]
    id: Option<String>,
    /// How many to show, at most 1000
    #[arg(long, default_value_t = 20)]
    size: u32,
    /// Go on where an earlier page has ended
    #[arg(long, value_name = "CURSOR", allow_hyphen_values = true)]
    after: Option<String>,
    /// Also those that were replayed or discarded
    #[arg(long)]
    include_settled: bool,
}

#[derive(Debug, clap::Args)]
struct Replay {
    /// The index; default: all
    #[arg(value_parser = parse_name)]
    index: Option<String>,
    /// Only this document; may be repeated
    #[arg(
        long = "id",
        value_name = "ID",
        allow_hyphen_values = true,
        requires = "index"
    )]
    ids: Vec<String>,
    /// What becomes of a lost write whose document has changed since
    #[arg(long, default_value = "report", value_parser = ["report", "overwrite", "discard"])]
    conflicts: String,
    /// Overwrite only the version with this sequence number; -1 stands for no document
    #[arg(
        long,
        value_name = "NUMBER",
        allow_negative_numbers = true,
        requires = "ids"
    )]
    if_seq_no: Option<i64>,
    /// Write into this index or data stream instead
    #[arg(long, value_name = "NAME", value_parser = parse_name, requires = "index")]
    into: Option<String>,
    /// Also those that were discarded
    #[arg(long)]
    include_discarded: bool,
    #[command(flatten)]
    consent: Consent,
}

impl Lost {
    pub(crate) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let listing: LostListJson = api.read(&path_of(None)).await?;
        let pending_of = |index: &str| {
            listing
                .indices
                .iter()
                .find(|one| one.index == index)
                .map_or(0, |one| one.pending)
        };
        match self.verb.as_ref().unwrap_or(&Verb::List) {
            Verb::List => Ok(finish(
                output,
                &listing,
                &listing.failures,
                pages::listing(api, &listing, was_lossless(api, &listing).await),
            )),
            Verb::Definitions => {
                output.print(&listing, &pages::definitions(api, &listing.definitions));
                Ok(ExitCode::SUCCESS)
            }
            Verb::Show(show) => Box::pin(show.run(api, output)).await,
            Verb::Replay(replay) => Box::pin(replay.run(api, &listing, output)).await,
            Verb::Discard {
                index,
                ids,
                consent,
            } => {
                let count = if ids.is_empty() {
                    pending_of(index)
                } else {
                    ids.len() as u64
                };
                let settles_retired = ids.is_empty()
                    && listing
                        .retired
                        .iter()
                        .any(|one| one.pending && one.index == *index);
                let mut steps = Vec::new();
                if count > 0 || !settles_retired {
                    steps.push(format!(
                        "Discard {} of {index}. The files stay.",
                        counted(count, "lost write")
                    ));
                }
                if settles_retired {
                    steps.push(format!("Discard the lost writes in the retired index {index}, whose number is unknown. The index stays."));
                }
                if !consent.is_given(
                    &Plan {
                        steps,
                        ..Plan::default()
                    },
                    output,
                )? {
                    return Ok(ExitCode::SUCCESS);
                }
                let report = Box::pin(batches::discard(
                    api,
                    &format!("{}/_discard", path_of(Some(index))),
                    body_with(ids),
                ))
                .await?;
                let mut page = Page::default();
                if report.discarded > 0 || !settles_retired {
                    page.line(&format!(
                        "{} discarded",
                        counted(report.discarded, "lost write")
                    ));
                }
                if settles_retired {
                    page.line(&format!("the lost writes in the retired index {index} are discarded; it can still be restored"));
                }
                Ok(finish(output, &report, &report.failures, page))
            }
            Verb::Purge {
                index,
                force,
                consent,
            } => {
                let steps = vec![format!(
                    "Delete the files with the lost writes of {index}, of which {} are pending.",
                    pending_of(index)
                )];
                let warnings = vec!["What was not replayed may exist nowhere else.".to_owned()];
                if !consent.is_given(
                    &Plan {
                        steps,
                        warnings,
                        ..Plan::default()
                    },
                    output,
                )? {
                    return Ok(ExitCode::SUCCESS);
                }
                let response: LostPurgeJson = api
                    .request(
                        "DELETE",
                        &format!("{}?force={force}", path_of(Some(index))),
                        None,
                    )
                    .await?;
                let mut page = Page::default();
                page.line(&format!("the lost writes of {index} are purged"));
                Ok(finish(output, &response, &response.failures, page))
            }
        }
    }
}

impl Show {
    async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let mut path = format!(
            "{}?size={}&include_settled={}",
            path_of(Some(&self.index)),
            self.size,
            self.include_settled
        );
        for (name, value) in [("id", &self.id), ("after", &self.after)] {
            path.extend(
                value
                    .iter()
                    .map(|value| format!("&{name}={}", segment(value))),
            );
        }
        let response: LostPageJson = api.read(&path).await?;
        let mut page = Page::default();
        pages::add_writes(&mut page, &response.writes);
        page.gap();
        if let Some(next) = response.next.as_deref() {
            let settled = if self.include_settled {
                " --include-settled"
            } else {
                ""
            };
            let words = format!(
                "dr lost-writes show {} --size {}{settled} --after {}",
                quoted(&self.index),
                self.size,
                quoted(next)
            );
            page.line(&format!("More: {}", api.command(&words)));
        } else if response.writes.is_empty() {
            page.line("None is pending.");
        }
        Ok(finish(output, &response, &response.failures, page))
    }
}

impl Replay {
    async fn run(&self, api: &Api, listing: &LostListJson, output: Output) -> Result<ExitCode> {
        let mut body = body_with(&self.ids);
        (body["conflicts"], body["include_discarded"]) = (
            self.conflicts.as_str().into(),
            self.include_discarded.into(),
        );
        (body["if_seq_no"], body["target"]) = (self.if_seq_no.into(), self.into.clone().into());
        let path = format!("{}/_replay", path_of(self.index.as_deref()));
        let planned = progress::during(
            "comparing",
            Box::pin(batches::replay(
                api,
                &format!("{path}?dry_run=true"),
                body.clone(),
            )),
        )
        .await?;
        let has_work = planned.written + planned.present + planned.discarded > 0;
        let mut report = planned;
        if has_work || self.consent.dry_run {
            if !self
                .consent
                .is_given(&self.plan(listing, &report), output)?
            {
                return Ok(ExitCode::SUCCESS);
            }
            report =
                progress::during("replaying", Box::pin(batches::replay(api, &path, body))).await?;
        }
        report.dry_run = false;
        let mut page = pages::problems(&report);
        page.gap();
        page.line(&pages::totals(&report));
        if report.conflicts > 0 {
            page.line("Decide conflicts with --conflicts overwrite or --conflicts discard, for all or for INDEX --id ID.");
        }
        output.print(&report, &page);
        let has_failed =
            report.failed > 0 || !report.errors.is_empty() || !report.failures.is_empty();
        Ok(if has_failed {
            failure_if(true)
        } else {
            trouble_if(report.conflicts > 0)
        })
    }

    fn plan(&self, listing: &LostListJson, planned: &LostReplayJson) -> Plan {
        let count = |writes: u64| counted(writes, "lost write");
        let mut steps = vec![format!(
            "Apply {} in the cluster that leads.",
            count(planned.written)
        )];
        for (writes, step) in [
            (planned.present, "Settle what the leader has already"),
            (planned.discarded, "Discard what is in conflict"),
        ] {
            if writes > 0 {
                steps.push(format!("{step}: {}.", count(writes)));
            }
        }
        if planned.conflicts > 0 {
            steps.push(format!("Leave {} in conflict.", count(planned.conflicts)));
        }
        let mut warnings = Vec::new();
        if self.conflicts == "overwrite" {
            warnings.push("Documents that have changed since are overwritten, and those versions are not kept.".to_owned());
        }
        for one in listing
            .indices
            .iter()
            .filter(|one| one.rolled_back && one.pending > 0)
        {
            let index = &one.index;
            if self.index.as_deref().is_none_or(|named| named == index) {
                warnings.push(format!("{index} was rolled back. If that undid a mistake, a replay repeats the mistake."));
            }
        }
        Plan {
            subject: pages::problems(planned),
            fields: to_json(planned),
            steps,
            warnings,
        }
    }
}

/// Whether writes are pending after a promotion that kept every acknowledged one. Without a status
/// they count as lost.
async fn was_lossless(api: &Api, listing: &LostListJson) -> bool {
    listing.indices.iter().any(|one| one.pending > 0)
        && matches!(ProtectionStatus::fetch(api).await, Ok(Some(status)) if status.was_succeeded_losslessly(&status.answered_by))
}

/// Adds the command that shows the lost writes of a cluster, if any wait for a person.
pub(super) async fn add_reminder(api: &Api, page: &mut Page) {
    let Ok(listing) = api.read::<LostListJson>(&path_of(None)).await else {
        page.toned(
            Tone::Warning,
            &format!(
                "Lost writes were not checked: {}",
                api.command("dr lost-writes")
            ),
        );
        return;
    };
    let writes: u64 = listing.indices.iter().map(|one| one.pending).sum();
    let definitions = listing.definitions.len() as u64;
    if writes + definitions > 0 {
        let writes = counted(
            writes,
            if was_lossless(api, &listing).await {
                "set-aside write"
            } else {
                "lost write"
            },
        );
        let definitions = counted(definitions, "definition");
        page.toned(
            Tone::Warning,
            &format!(
                "{writes} and {definitions} can be brought back: {}",
                api.command("dr lost-writes")
            ),
        );
    }
    pages::add_retired(page, api, &listing);
}

fn path_of(index: Option<&str>) -> String {
    format!(
        "{API}/_lost_writes{}",
        index
            .map(|index| format!("/{}", segment(index)))
            .unwrap_or_default()
    )
}

fn body_with(ids: &[String]) -> Value {
    let mut body = Value::Object(Map::new());
    if !ids.is_empty() {
        body["ids"] = ids.to_vec().into();
    }
    body
}

/// Prints a result. It is a failure if a node is missing from it.
fn finish(
    output: Output,
    response: &impl serde::Serialize,
    failures: &[LostNodeJson],
    mut page: Page,
) -> ExitCode {
    pages::add_failures(&mut page, failures);
    output.print(response, &page);
    failure_if(!failures.is_empty())
}
