//! `tandem replication deleted`: the indices and definitions that replication has deleted, while they can be restored.

use super::operations::call_new;
use super::{API, Group, matches};
use tandem_api::replication::{DeletedJson, DeletedListJson, UndeletedJson};

use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, to_json};
use crate::plan::{Consent, Plan};
use crate::words::{counted, listed, parse_name};
use serde_json::json;
use std::process::ExitCode;
use tandem_common::units::format_bytes;
use tandem_common::{Error, Result};

#[derive(Debug, clap::Subcommand)]
pub(super) enum Deleted {
    /// Lists them, with the time at which they go for good
    List,
    /// Brings one back; an index becomes a regular one, with its aliases
    Restore(Restore),
    /// Deletes one for good, or all indices that match a pattern
    Purge {
        /// Its id, the name that it had, or a pattern of indices such as 'logs-*'
        #[arg(allow_hyphen_values = true)]
        id: String,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(Clone, Debug, clap::Args)]
pub(super) struct Restore {
    /// Its id, or the name that it had
    #[arg(allow_hyphen_values = true)]
    pub(super) id: String,
    /// The name that an index gets; default: the one that it had
    #[arg(long = "as", value_name = "NAME", value_parser = parse_name)]
    pub(super) name: Option<String>,
    /// Restores an index without its aliases
    #[arg(long)]
    pub(super) without_aliases: bool,
    /// Replaces a definition that has the name now
    #[arg(long)]
    pub(super) overwrite: bool,
    /// Replaces only the version with this digest, which `dr lost-writes definitions` shows
    #[arg(long, value_name = "DIGEST", requires = "overwrite")]
    if_digest: Option<String>,
}

impl Deleted {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let response: DeletedListJson = call_new(api, "GET", &format!("{API}/_deleted"), None).await?;
        let all = &response.deleted;

        match self {
            Deleted::List if all.is_empty() => output.print_line(&response, "Nothing that was deleted can be restored."),
            Deleted::List => output.print(&response, &table(all)),
            Deleted::Restore(Restore { id, name, without_aliases, overwrite, if_digest }) => {
                let mut body = json!({"overwrite": overwrite});
                name.iter().for_each(|name| body["index"] = name.as_str().into());
                if_digest.iter().for_each(|digest| body["if_digest"] = digest.as_str().into());
                if *without_aliases {
                    body["include_aliases"] = false.into();
                }
                let restored: UndeletedJson = api.request("POST", &format!("{}/_restore", path(find(all, id)?)), Some(&body)).await?;
                let outcome = if find(all, id)?.deletion == Some(true) { "deleted again" } else { "restored" };
                output.print_line(&restored, &format!("{} is {outcome}", label(&restored.r#type, &restored.name)));
            }
            Deleted::Purge { id, consent } if id.contains('*') && all.iter().all(|one| one.name != *id) => {
                Box::pin(purge_matching(api, all, id, consent, output)).await?;
            }
            Deleted::Purge { id, consent } => {
                let one = find(all, id)?;
                let (subject, steps) =
                    (table(std::slice::from_ref(one)), vec![format!("Purge the deleted {}.", label(&one.r#type, &one.name))]);
                let plan =
                    Plan { subject, fields: json!({"deleted": [one]}), steps, warnings: vec!["It may exist nowhere else.".to_owned()] };
                if consent.is_given(&plan, output)? {
                    output.print_line(
                        &api.call("DELETE", &path(one), None).await?,
                        &format!("the deleted {} is purged", label(&one.r#type, &one.name)),
                    );
                }
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn path(one: &DeletedJson) -> String {
    format!("{API}/_deleted/{}", segment(&one.id))
}

/// Purges by id what the plan has shown. It spares the source of an unfinished copy, which a failover falls back to.
async fn purge_matching(api: &Api, all: &[DeletedJson], pattern: &str, consent: &Consent, output: Output) -> Result<()> {
    let groups = Group::fetch_each(api, &Group::definitions(api).await?).await?;
    let is_source = |name: &String| groups.iter().flat_map(Group::replacing).any(|(_, sources)| sources.contains(name));
    let chosen = all.iter().filter(|one| one.index.is_some() && matches(pattern, &one.name) && !is_source(&one.name));
    let chosen = DeletedListJson { deleted: chosen.cloned().collect() };
    if chosen.deleted.is_empty() {
        output.print_line(&chosen, "No deleted index that can be purged matches.");
        return Ok(());
    }
    let count = counted(chosen.deleted.len() as u64, "deleted index");
    let warnings = vec!["The documents may exist nowhere else.".to_owned()];
    let plan = Plan { subject: table(&chosen.deleted), fields: to_json(&chosen), steps: vec![format!("Purge {count}.")], warnings };
    if consent.is_given(&plan, output)? {
        for one in &chosen.deleted {
            // It may have expired since the plan.
            if let Err(error) = api.call("DELETE", &path(one), None).await
                && error.status() != 404
            {
                return Err(error);
            }
        }
        output.print_line(&chosen, &format!("Purged {count}."));
    }
    Ok(())
}

/// Finds an entry by its id, or by a name that only one has.
fn find<'a>(all: &'a [DeletedJson], wanted: &str) -> Result<&'a DeletedJson> {
    let found: Vec<&DeletedJson> = all.iter().filter(|one| one.id == wanted || one.name == wanted).collect();
    match found.as_slice() {
        [one] => Ok(one),
        [] => Err(Error::ResourceNotFound { reason: format!("[{wanted}] is no deleted index or definition") }),
        several => {
            let ids = listed(&several.iter().map(|one| &one.id).collect::<Vec<_>>());
            Err(Error::illegal_argument(format!(
                "several deleted indices or definitions were called [{wanted}]; name one by its id: {ids}"
            )))
        }
    }
}

fn label(kind: &str, name: &str) -> String {
    format!("{} {name}", kind.replace('_', " "))
}

pub(super) fn table(all: &[DeletedJson]) -> Page {
    let row = |one: &DeletedJson| {
        let size = one.index.as_ref().and_then(|index| index.size_in_bytes).map(format_bytes).unwrap_or_default();
        let kind = if one.deletion == Some(true) { format!("deletion of {}", one.r#type) } else { one.r#type.clone() };
        (
            Tone::Plain,
            vec![one.id.clone(), kind, one.name.clone(), size, one.deleted_at.clone(), one.expires_at.clone().unwrap_or_default()],
        )
    };
    let mut page = Page::default();
    page.table(&["ID", "TYPE", "NAME", ">SIZE", "DELETED", "EXPIRES"], &all.iter().map(row).collect::<Vec<_>>());
    for one in all {
        if let Some(warning) = &one.warning {
            page.toned(Tone::Warning, &format!("! {} ({}): {warning}", one.name, one.id));
        }
    }
    page
}
