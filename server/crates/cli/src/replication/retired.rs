//! `tandem replication retired`: the indices that a group has put aside because its leader does not have them.

use super::API;
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, to_json};
use crate::plan::{Consent, Plan};
use crate::words::{counted, listed, parse_name};
use std::process::ExitCode;
use tandem_api::replication::RetiredJson;
use tandem_api::retired::{PurgeRetiredRequest, RestoreRetiredRequest, RestoredIndexJson, RetiredListJson};
use tandem_common::units::format_bytes;
use tandem_common::{Error, ErrorKind, Result};

#[derive(Debug, clap::Subcommand)]
pub(super) enum Retired {
    /// Lists them, with the reason and the size
    List,
    /// Makes one a regular index again, with its aliases
    Restore {
        /// Its id, or the name that it had
        #[arg(value_parser = parse_name, allow_hyphen_values = true)]
        index: String,
        /// The name that it gets; default: the one that it had
        #[arg(long = "as", value_name = "NAME", value_parser = parse_name)]
        name: Option<String>,
        /// Leave its aliases out, as under another name
        #[arg(long)]
        without_aliases: bool,
    },
    /// Deletes one for good, or all that match a pattern
    Purge {
        /// An id, the name that an index had, or names with wildcards, separated by commas
        #[arg(value_parser = parse_name, allow_hyphen_values = true)]
        pattern: String,
        #[command(flatten)]
        consent: Consent,
    },
}

impl Retired {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let list: RetiredListJson = api.read(&format!("{API}/_retired")).await?;
        let path = |one: &RetiredJson| format!("{API}/_retired/{}", segment(&one.id));
        match self {
            Retired::List if list.retired.is_empty() => output.print_line(&list, "No index is retired."),
            Retired::List => output.print(&list, &table(&list.retired)),
            Retired::Restore { index, name, without_aliases } => {
                let request = RestoreRetiredRequest { index: name.clone(), include_aliases: without_aliases.then_some(false) };
                let target = format!("{}/_restore", path(find(&list.retired, index)?));
                let restored: RestoredIndexJson = api.request("POST", &target, Some(&to_json(&request))).await?;
                output.print_line(&restored, &format!("{} is restored", restored.index));
            }
            Retired::Purge { pattern, consent } if pattern.contains(['*', ',']) => purge_matching(api, pattern, consent, output).await?,
            Retired::Purge { pattern, consent } => {
                let one = find(&list.retired, pattern)?;
                if consent.is_given(&purge_plan(&RetiredListJson { retired: vec![one.clone()] }), output)? {
                    output.print_line(&api.call("DELETE", &path(one), None).await?, &format!("the retired {} is purged", one.index));
                }
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

async fn purge_matching(api: &Api, pattern: &str, consent: &Consent, output: Output) -> Result<()> {
    let path = format!("{API}/_retired/_purge");
    let mut request = PurgeRetiredRequest { pattern: pattern.to_owned(), ids: None };
    let matching: RetiredListJson = match api.request("POST", &format!("{path}?dry_run=true"), Some(&to_json(&request))).await {
        Err(error) if error.is(ErrorKind::UnknownRoute) || error.status() == 405 => {
            return Err(Error::illegal_argument(format!("{} is not Tandem 0.12 or newer; purge each index by its name", api.url())));
        }
        outcome => outcome?,
    };
    if matching.retired.is_empty() {
        output.print_line(&matching, "No retired index matches.");
    } else if consent.is_given(&purge_plan(&matching), output)? {
        // What is retired while the question is open has not been confirmed.
        request.ids = Some(matching.retired.into_iter().map(|one| one.id).collect());
        let purged: RetiredListJson = api.request("POST", &path, Some(&to_json(&request))).await?;
        output.print_line(&purged, &format!("Purged {}.", total(&purged.retired)));
    }
    Ok(())
}

fn purge_plan(list: &RetiredListJson) -> Plan {
    let steps = vec![format!("Delete {} for good.", total(&list.retired))];
    Plan { subject: table(&list.retired), fields: to_json(list), steps, warnings: vec!["The documents may exist nowhere else.".to_owned()] }
}

/// `3 retired indices (1.2gb)`.
fn total(all: &[RetiredJson]) -> String {
    let bound = if all.iter().any(|one| one.size_in_bytes.is_none()) { "at least " } else { "" };
    let bytes = all.iter().filter_map(|one| one.size_in_bytes).sum();
    format!("{} ({bound}{})", counted(all.len() as u64, "retired index"), format_bytes(bytes))
}

pub(super) fn table(all: &[RetiredJson]) -> Page {
    let row = |one: RetiredJson| {
        let size = one.size_in_bytes.map(format_bytes).unwrap_or_default();
        (Tone::Plain, vec![one.id, one.index, one.group, size, one.retired_at, one.reason])
    };
    let mut page = Page::default();
    super::group::add_table_with_groups(
        &mut page,
        &["ID", "INDEX", "GROUP", ">SIZE", "RETIRED", "REASON"],
        all.iter().cloned().map(row).collect(),
    );
    page
}

/// Finds an index by its id, or by a name that only one had.
fn find<'a>(all: &'a [RetiredJson], wanted: &str) -> Result<&'a RetiredJson> {
    let found: Vec<&RetiredJson> = all.iter().filter(|one| one.id == wanted || one.index == wanted).collect();
    match found.as_slice() {
        [one] => Ok(one),
        [] => Err(Error::ResourceNotFound { reason: format!("[{wanted}] is no retired index") }),
        several => {
            let ids: Vec<&str> = several.iter().map(|one| one.id.as_str()).collect();
            Err(Error::illegal_argument(format!("several retired indices were called [{wanted}]; name one by its id: {}", listed(&ids))))
        }
    }
}
