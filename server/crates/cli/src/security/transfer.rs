//! `tandem security import` and `export`.

use crate::answer::{items, text};
use crate::complain;
use crate::leader::{self, RunsAt};
use crate::output::{Output, Page};
use crate::target::{Target, succeeded};
use serde_json::{Value, json};
use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::process::ExitCode;
use tandem_common::env::user::write_secret;
use tandem_common::{Error, Result};
use tandem_security::files::{self, FILES};

const IMPORT: &str = "/_plugins/_security/api/import";
const EXPORT: &str = "/_plugins/_security/api/export";

/// The files: a folder, or one of them.
#[derive(Debug, clap::Args)]
struct Place {
    /// The folder of the files, such as config/opensearch-security
    #[arg(value_name = "FOLDER", required_unless_present_any = ["file", "dir"], conflicts_with_all = ["file", "dir"])]
    folder: Option<PathBuf>,
    /// The same as FOLDER; also written -cd
    #[arg(short = 'd', long, value_name = "FOLDER", conflicts_with = "file")]
    dir: Option<PathBuf>,
    /// The first half of -cd.
    #[arg(short = 'c', hide = true)]
    _half_of_cd: bool,
    /// One file instead of a folder
    #[arg(short, long)]
    file: Option<PathBuf>,
    /// Its type: config, internalusers, roles, rolesmapping, actiongroups, tenants, nodesdn or
    /// audit
    #[arg(short = 't', long = "type", value_name = "TYPE", requires = "file")]
    kind: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(super) struct Import {
    #[command(flatten)]
    place: Place,
    /// Also delete the entries that their file lacks, except the user admin
    #[arg(long)]
    replace: bool,
    /// What happens to the valid API tokens of a user who is deleted; default: the import is
    /// refused
    #[arg(long, value_name = "ACTION", value_parser = ["revoke", "keep"], requires = "replace")]
    api_tokens: Option<String>,
    /// Only show the changes
    #[arg(long)]
    dry_run: bool,
    /// Do not ask on a terminal
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Args)]
pub(super) struct Export {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    target: Target,
}

impl Place {
    fn folder(&self) -> PathBuf {
        self.folder
            .clone()
            .or_else(|| self.dir.clone())
            .unwrap_or_default()
    }
}

impl Import {
    pub(super) async fn run(&self, output: Output) -> Result<ExitCode> {
        let contents = match &self.place.file {
            Some(file) => files::read_file(file, self.place.kind.as_deref())?,
            None => files::read_folder(&self.place.folder())?,
        };
        if contents.is_empty() {
            return Err(Error::illegal_argument(format!(
                "[{}] has no security file, such as roles.yml",
                self.place.folder().display()
            )));
        }
        let contents = Value::Object(contents);
        let target = leader::target_unless_named(&self.target).await?;
        let plan = succeeded(
            target
                .json("POST", &self.path(true), Some(&contents))
                .await?,
        );
        // A deployment job may import the same files into both clusters, which leaves a standby
        // nothing to change.
        let is_harmless = plan
            .as_ref()
            .is_ok_and(|plan| self.dry_run || items(&plan["changes"]).is_empty());
        if !is_harmless && self.target.is_explicit() {
            Box::pin(leader::target(&target, RunsAt::Leader)).await?;
        }
        let plan = plan.map_err(with_option)?;
        items(&plan["notes"])
            .iter()
            .for_each(|note| complain(text(note)));
        let mut changes = Page::default();
        for change in items(&plan["changes"]) {
            changes.line(&format!(
                "{} {} {}",
                text(&change["operation"]).to_lowercase(),
                text(&change["type"]),
                text(&change["name"])
            ));
        }
        if items(&plan["changes"]).is_empty() {
            output.print_line(&plan, "nothing to change");
        } else if self.dry_run {
            output.print(&plan, &changes);
        } else {
            output.tell(&changes);
            if !self.yes && output == Output::Json {
                changes.plain().lines().for_each(complain);
            }
            if !self.yes && !is_confirmed()? {
                return Err(Error::illegal_argument("nothing was changed"));
            }
            let done = succeeded(
                target
                    .json("POST", &self.path(false), Some(&contents))
                    .await?,
            )?;
            output.print_line(
                &done,
                &format!("changes applied: {}", items(&done["changes"]).len()),
            );
        }
        Ok(ExitCode::SUCCESS)
    }

    fn path(&self, is_dry_run: bool) -> String {
        let mut path = format!("{IMPORT}?dry_run={is_dry_run}");
        if self.replace {
            path.push_str("&replace=true");
        }
        if let Some(action) = &self.api_tokens {
            path.extend(["&api_tokens=", action]);
        }
        path
    }
}

/// Words the server's advice about API tokens for the command line.
fn with_option(error: Error) -> Error {
    if error.status() != 409 {
        return error;
    }
    Error::named(
        error.type_name(),
        409,
        error.to_string().replace("api_tokens=", "--api-tokens "),
    )
}

impl Export {
    pub(super) async fn run(&self, output: Output) -> Result<ExitCode> {
        let contents = succeeded(self.target.json("POST", EXPORT, None).await?)?;
        let exported = FILES
            .into_iter()
            .filter(|(kind, _)| contents.get(*kind).is_some());
        let chosen: Vec<(&str, PathBuf)> = match &self.place.file {
            Some(file) => {
                let is_meant = |kind: &str, name: &str| {
                    self.place
                        .kind
                        .as_deref()
                        .map_or(file.ends_with(name), |given| given == kind)
                };
                exported
                    .filter(|(kind, name)| is_meant(kind, name))
                    .map(|(kind, _)| (kind, file.clone()))
                    .collect()
            }
            None => exported
                .map(|(kind, name)| (kind, self.place.folder().join(name)))
                .collect(),
        };
        if chosen.is_empty() {
            return Err(Error::illegal_argument(
                "--type must name what to export, such as internalusers or roles",
            ));
        }
        let mut written = Vec::new();
        let mut page = Page::default();
        for (kind, path) in chosen {
            write_secret(&path, files::to_yaml(kind, &contents[kind])?.as_bytes())?;
            let path = path.display().to_string();
            page.line(&path);
            written.push(path);
        }
        output.print(&json!({"files": written}), &page);
        Ok(ExitCode::SUCCESS)
    }
}

/// Asks for confirmation on a terminal. Without a terminal, as in a deployment job, it does not
/// ask.
fn is_confirmed() -> Result<bool> {
    if !std::io::stdin().is_terminal() {
        return Ok(true);
    }
    complain("apply these changes? [y/N]");
    let mut response = String::new();
    std::io::stdin().read_line(&mut response)?;
    Ok(matches!(response.trim(), "y" | "Y" | "yes"))
}
