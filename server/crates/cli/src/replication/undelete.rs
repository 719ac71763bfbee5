//! `tandem dr undelete`: one view of what a cluster keeps, whether its leader has deleted it or a
//! rejoin has retired it.

use super::deleted::{self, Restore};
use super::retired;
use crate::api::Api;
use crate::output::{Output, Page, Tone};
use crate::plan::Consent;
use crate::words::{listed, parse_name};
use serde::Serialize;
use std::process::ExitCode;
use tandem_api::replication::{DeletedJson, RetiredJson};
use tandem_common::{Error, Result};

#[derive(Debug, clap::Args)]
pub(crate) struct Undelete {
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Lists what can be restored; this is the default
    List,
    /// Brings one back; an index becomes a regular one, with its aliases
    Restore(Restore),
    /// Removes a deleted index or definition for good, or all deleted indices that match a pattern
    Purge {
        /// Its id, the name that it had, or a pattern of indices such as 'logs-*'
        #[arg(value_parser = parse_name, allow_hyphen_values = true)]
        id: String,
        /// Purge retired indices instead. Nobody has asked for their deletion, and they never
        /// expire
        #[arg(long)]
        retired: bool,
        #[command(flatten)]
        consent: Consent,
    },
}

/// What `list` prints as JSON.
#[derive(Serialize)]
struct Kept {
    deleted: Vec<DeletedJson>,
    retired: Vec<RetiredJson>,
}

impl Undelete {
    pub(crate) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        match self.verb.as_ref().unwrap_or(&Verb::List) {
            Verb::List => list(api, output).await?,
            Verb::Restore(restore) => Box::pin(restore_either(api, restore, output)).await?,
            Verb::Purge {
                id,
                retired: true,
                consent,
            } => Box::pin(retired::purge(api, id, consent, output)).await?,
            Verb::Purge {
                id,
                retired: false,
                consent,
            } => Box::pin(deleted::purge(api, id, consent, output)).await?,
        }
        Ok(ExitCode::SUCCESS)
    }
}

async fn list(api: &Api, output: Output) -> Result<()> {
    let deleted = deleted::fetch(api).await?;
    let retired = retired::fetch(api).await?;

    let mut page = Page::default();
    if !deleted.is_empty() {
        page.toned(Tone::Heading, "Deleted");
        page.append(&deleted::table(&deleted));
    }
    if !retired.is_empty() {
        page.gap();
        page.toned(Tone::Heading, "Retired");
        page.append(&retired::table(&retired));
    }
    if deleted.is_empty() && retired.is_empty() {
        page.line("This cluster keeps nothing that can be restored. What a leader deletes is kept by its standby.");
        page.line(
            "Deleted documents come back from an archive: see `tandem archive deletions --help`.",
        );
    }
    output.print(&Kept { deleted, retired }, &page);
    Ok(())
}

async fn restore_either(api: &Api, restore: &Restore, output: Output) -> Result<()> {
    let all_deleted = deleted::fetch(api).await?;
    let all_retired = retired::fetch(api).await?;
    let wanted = &restore.id;
    let deleted: Vec<&String> = all_deleted
        .iter()
        .filter(|one| one.id == *wanted || one.name == *wanted)
        .map(|one| &one.id)
        .collect();
    let retired: Vec<&String> = all_retired
        .iter()
        .filter(|one| one.id == *wanted || one.index == *wanted)
        .map(|one| &one.id)
        .collect();

    if retired.is_empty() {
        return deleted::restore(api, &all_deleted, restore, output).await;
    }
    if !deleted.is_empty() {
        let ids = listed(&[deleted, retired].concat());
        return Err(Error::illegal_argument(format!(
            "a deleted and a retired index were called [{wanted}]; name one by its id: {ids}"
        )));
    }
    if restore.overwrite {
        return Err(Error::illegal_argument(
            "--overwrite is for cluster metadata; an index is never replaced",
        ));
    }
    retired::restore(api, &all_retired, restore, output).await
}
