//! `tandem dr undelete` for the indices and definitions that replication has deleted, while they
//! can be restored.

use super::{API, Group, matches};
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, to_json};
use crate::plan::{Consent, Plan};
use crate::words::{counted, listed, parse_name};
use serde_json::json;
use tandem_api::replication::{DeletedJson, DeletedListJson, UndeletedJson};
use tandem_common::units::format_bytes;
use tandem_common::{Error, Result};

#[derive(Debug, clap::Args)]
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

pub(super) async fn fetch(api: &Api) -> Result<Vec<DeletedJson>> {
    let list: DeletedListJson = api.read(&format!("{API}/_deleted")).await?;
    Ok(list.deleted)
}

pub(super) async fn restore(
    api: &Api,
    all: &[DeletedJson],
    arguments: &Restore,
    output: Output,
) -> Result<()> {
    let one = find(all, &arguments.id)?;

    let mut body = json!({"overwrite": arguments.overwrite});
    if let Some(name) = &arguments.name {
        body["index"] = name.as_str().into();
    }
    if let Some(digest) = &arguments.if_digest {
        body["if_digest"] = digest.as_str().into();
    }
    if arguments.without_aliases {
        body["include_aliases"] = false.into();
    }

    let restored: UndeletedJson = api
        .request("POST", &format!("{}/_restore", path(one)), Some(&body))
        .await?;
    let outcome = if one.deletion == Some(true) {
        "deleted again"
    } else {
        "restored"
    };
    output.print_line(
        &restored,
        &format!("{} is {outcome}", label(&restored.r#type, &restored.name)),
    );
    Ok(())
}

/// Purges the entry with this id or name, or the indices that match it as a pattern.
pub(super) async fn purge(
    api: &Api,
    wanted: &str,
    consent: &Consent,
    output: Output,
) -> Result<()> {
    let all = fetch(api).await?;
    // The name of a template or a role may contain a star.
    if wanted.contains('*') && all.iter().all(|one| one.name != wanted) {
        return Box::pin(purge_matching(api, &all, wanted, consent, output)).await;
    }

    let one = find(&all, wanted)?;
    let label = label(&one.r#type, &one.name);
    let plan = Plan {
        subject: table(std::slice::from_ref(one)),
        fields: json!({"deleted": [one]}),
        steps: vec![format!("Purge the deleted {label}.")],
        warnings: vec!["It may exist nowhere else.".to_owned()],
    };
    if consent.is_given(&plan, output)? {
        let response = api.call("DELETE", &path(one), None).await?;
        output.print_line(&response, &format!("the deleted {label} is purged"));
    }
    Ok(())
}

fn path(one: &DeletedJson) -> String {
    format!("{API}/_deleted/{}", segment(&one.id))
}

/// Purges by id what the plan has shown. It spares the source of an unfinished copy, which a
/// failover falls back to.
async fn purge_matching(
    api: &Api,
    all: &[DeletedJson],
    pattern: &str,
    consent: &Consent,
    output: Output,
) -> Result<()> {
    let groups = Group::fetch_each(api, &Group::definitions(api).await?).await?;
    let is_source = |name: &String| {
        groups
            .iter()
            .flat_map(Group::replacing)
            .any(|(_, sources)| sources.contains(name))
    };
    let chosen = all
        .iter()
        .filter(|one| one.index.is_some() && matches(pattern, &one.name) && !is_source(&one.name));
    let chosen = DeletedListJson {
        deleted: chosen.cloned().collect(),
    };
    if chosen.deleted.is_empty() {
        output.print_line(&chosen, "No deleted index that can be purged matches.");
        return Ok(());
    }
    let count = counted(chosen.deleted.len() as u64, "deleted index");
    let warnings = vec!["The documents may exist nowhere else.".to_owned()];
    let plan = Plan {
        subject: table(&chosen.deleted),
        fields: to_json(&chosen),
        steps: vec![format!("Purge {count}.")],
        warnings,
    };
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
    let found: Vec<&DeletedJson> = all
        .iter()
        .filter(|one| one.id == wanted || one.name == wanted)
        .collect();
    match found.as_slice() {
        [one] => Ok(one),
        [] => Err(Error::ResourceNotFound {
            reason: format!("[{wanted}] is no deleted index or definition"),
        }),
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
        let size = one
            .index
            .as_ref()
            .and_then(|index| index.size_in_bytes)
            .map(format_bytes)
            .unwrap_or_default();
        let kind = if one.deletion == Some(true) {
            format!("deletion of {}", one.r#type)
        } else {
            one.r#type.clone()
        };
        (
            Tone::Plain,
            vec![
                one.id.clone(),
                kind,
                one.name.clone(),
                size,
                one.deleted_at.clone(),
                one.expires_at.clone().unwrap_or_default(),
            ],
        )
    };
    let mut page = Page::default();
    page.table(
        &["ID", "TYPE", "NAME", ">SIZE", "DELETED", "EXPIRES"],
        &all.iter().map(row).collect::<Vec<_>>(),
    );
    for one in all {
        if let Some(warning) = &one.warning {
            page.toned(
                Tone::Warning,
                &format!("! {} ({}): {warning}", one.name, one.id),
            );
        }
    }
    page
}
