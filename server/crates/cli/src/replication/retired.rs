//! `tandem replication retired`: the indices that a group has put aside because its leader does not have them.

use super::API;
use crate::answer::{items, number, text};
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone};
use crate::plan::{Consent, Plan};
use crate::words::{listed, parse_name};
use serde_json::{Value, json};
use std::process::ExitCode;
use tandem_common::units::format_bytes;
use tandem_common::{Error, Result};

#[derive(Debug, clap::Subcommand)]
pub(super) enum Retired {
    /// Lists them, with the reason and the size
    List,
    /// Makes one a regular index again
    Restore {
        /// Its id, or the name that it had
        #[arg(value_parser = parse_name, allow_hyphen_values = true)]
        index: String,
        /// The name that it gets; default: the one that it had
        #[arg(long = "as", value_name = "NAME", value_parser = parse_name)]
        name: Option<String>,
    },
    /// Deletes one for good
    Purge {
        /// Its id, or the name that it had
        #[arg(value_parser = parse_name, allow_hyphen_values = true)]
        index: String,
        #[command(flatten)]
        consent: Consent,
    },
}

impl Retired {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let response = api.get(&format!("{API}/_retired")).await?;
        let (all, path) = (items(&response["retired"]), |one: &Value| format!("{API}/_retired/{}", segment(text(&one["id"]))));
        match self {
            Retired::List if all.is_empty() => output.print_line(&response, "No index is retired."),
            Retired::List => output.print(&response, &table(all)),
            Retired::Restore { index, name } => {
                let one = find(all, index)?;
                let name = name.as_deref().unwrap_or_else(|| text(&one["index"]));
                let restored = api.call("POST", &format!("{}/_restore", path(one)), Some(&json!({"index": name}))).await?;
                output.print_line(&restored, &format!("{name} is restored"));
            }
            Retired::Purge { index, consent } => {
                let one = find(all, index)?;
                let (name, subject) = (text(&one["index"]), table(std::slice::from_ref(one)));
                let warnings = vec!["Its documents may exist nowhere else.".to_owned()];
                let plan =
                    Plan { subject, fields: json!({"retired": [one]}), steps: vec![format!("Delete the retired {name}.")], warnings };
                if consent.is_given(&plan, output)? {
                    output.print_line(&api.call("DELETE", &path(one), None).await?, &format!("the retired {name} is purged"));
                }
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn table(all: &[Value]) -> Page {
    let row = |one: &Value| {
        let field = |key: &str| text(&one[key]).to_owned();
        (
            Tone::Plain,
            vec![
                field("id"),
                field("index"),
                field("group"),
                format_bytes(number(&one["size_in_bytes"])),
                field("retired_at"),
                field("reason"),
            ],
        )
    };
    let mut page = Page::default();
    page.table(&["ID", "INDEX", "GROUP", ">SIZE", "RETIRED", "REASON"], &all.iter().map(row).collect::<Vec<_>>());
    page
}

fn find<'a>(all: &'a [Value], wanted: &str) -> Result<&'a Value> {
    find_by(all, "index", wanted, ("retired index", "retired indices"))
}

/// Finds an entry of a list by its id, or by a name under `key` that only one has. `what` names one entry and several.
pub(super) fn find_by<'a>(all: &'a [Value], key: &str, wanted: &str, what: (&str, &str)) -> Result<&'a Value> {
    let found: Vec<&Value> = all.iter().filter(|one| one["id"] == wanted || one[key] == wanted).collect();
    match found.as_slice() {
        [one] => Ok(one),
        [] => Err(Error::ResourceNotFound { reason: format!("[{wanted}] is no {}", what.0) }),
        several => {
            let ids: Vec<&str> = several.iter().map(|one| text(&one["id"])).collect();
            Err(Error::illegal_argument(format!("several {} were called [{wanted}]; name one by its id: {}", what.1, listed(&ids))))
        }
    }
}
