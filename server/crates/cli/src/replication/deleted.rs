//! `tandem replication deleted`: the indices and definitions that replication has deleted, while they can be restored.

use super::API;
use super::operations::call_new;
use super::retired::find_by;
use crate::answer::{items, text};
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone};
use crate::plan::{Consent, Plan};
use crate::words::parse_name;
use serde_json::{Value, json};
use std::process::ExitCode;
use tandem_common::Result;
use tandem_common::units::format_bytes;

#[derive(Debug, clap::Subcommand)]
pub(super) enum Deleted {
    /// Lists them, with the time at which they go for good
    List,
    /// Brings one back; an index becomes a regular one, with its aliases
    Restore {
        /// Its id, or the name that it had
        #[arg(allow_hyphen_values = true)]
        id: String,
        /// The name that an index gets; default: the one that it had
        #[arg(long = "as", value_name = "NAME", value_parser = parse_name)]
        name: Option<String>,
        /// Restores an index without its aliases
        #[arg(long)]
        without_aliases: bool,
        /// Replaces a definition that has the name now
        #[arg(long)]
        overwrite: bool,
        /// Replaces only the version with this digest, which `replication lost definitions` shows
        #[arg(long, value_name = "DIGEST", requires = "overwrite")]
        if_digest: Option<String>,
    },
    /// Deletes one for good
    Purge {
        /// Its id, or the name that it had
        #[arg(allow_hyphen_values = true)]
        id: String,
        #[command(flatten)]
        consent: Consent,
    },
}

impl Deleted {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let response = call_new(api, "GET", &format!("{API}/_deleted"), None).await?;
        let (all, path) = (items(&response["deleted"]), |one: &Value| format!("{API}/_deleted/{}", segment(text(&one["id"]))));
        let find = |id: &str| find_by(all, "name", id, ("deleted index or definition", "deleted indices or definitions"));
        match self {
            Deleted::List if all.is_empty() => output.print_line(&response, "Nothing that was deleted can be restored."),
            Deleted::List => output.print(&response, &table(all)),
            Deleted::Restore { id, name, without_aliases, overwrite, if_digest } => {
                let mut body = json!({"overwrite": overwrite});
                name.iter().for_each(|name| body["index"] = name.as_str().into());
                if_digest.iter().for_each(|digest| body["if_digest"] = digest.as_str().into());
                if *without_aliases {
                    body["include_aliases"] = false.into();
                }
                let restored = api.call("POST", &format!("{}/_restore", path(find(id)?)), Some(&body)).await?;
                let outcome = if find(id)?["deletion"] == true { "deleted again" } else { "restored" };
                output.print_line(&restored, &format!("{} is {outcome}", label(&restored)));
            }
            Deleted::Purge { id, consent } => {
                let one = find(id)?;
                let (subject, steps) = (table(std::slice::from_ref(one)), vec![format!("Purge the deleted {}.", label(one))]);
                let plan =
                    Plan { subject, fields: json!({"deleted": [one]}), steps, warnings: vec!["It may exist nowhere else.".to_owned()] };
                if consent.is_given(&plan, output)? {
                    output.print_line(&api.call("DELETE", &path(one), None).await?, &format!("the deleted {} is purged", label(one)));
                }
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn label(one: &Value) -> String {
    format!("{} {}", text(&one["type"]).replace('_', " "), text(&one["name"]))
}

fn table(all: &[Value]) -> Page {
    let row = |one: &Value| {
        let field = |key: &str| text(&one[key]).to_owned();
        let size = one["size_in_bytes"].as_u64().map(format_bytes).unwrap_or_default();
        let kind = if one["deletion"] == true { format!("deletion of {}", field("type")) } else { field("type") };
        (Tone::Plain, vec![field("id"), kind, field("name"), size, field("deleted_at"), field("expires_at")])
    };
    let mut page = Page::default();
    page.table(&["ID", "TYPE", "NAME", ">SIZE", "DELETED", "EXPIRES"], &all.iter().map(row).collect::<Vec<_>>());
    page
}
