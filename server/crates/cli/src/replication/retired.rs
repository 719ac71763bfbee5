//! `tandem dr undelete` for the indices that a group has put aside because its leader does not have
//! them.

use super::API;
use super::deleted::Restore;
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, to_json};
use crate::plan::{Consent, Plan};
use crate::words::{counted, listed};
use tandem_api::replication::RetiredJson;
use tandem_api::retired::{
    PurgeRetiredRequest, RestoreRetiredRequest, RestoredIndexJson, RetiredListJson,
};
use tandem_common::units::format_bytes;
use tandem_common::{Error, Result};

pub(super) async fn fetch(api: &Api) -> Result<Vec<RetiredJson>> {
    let list: RetiredListJson = api.read(&format!("{API}/_retired")).await?;
    Ok(list.retired)
}

pub(super) async fn restore(
    api: &Api,
    all: &[RetiredJson],
    arguments: &Restore,
    output: Output,
) -> Result<()> {
    let one = find(all, &arguments.id)?;
    let request = RestoreRetiredRequest {
        index: arguments.name.clone(),
        include_aliases: arguments.without_aliases.then_some(false),
    };

    let restored: RestoredIndexJson = api
        .request(
            "POST",
            &format!("{}/_restore", path(one)),
            Some(&to_json(&request)),
        )
        .await?;
    output.print_line(&restored, &format!("{} is restored", restored.index));
    Ok(())
}

/// Purges the index with this id or former name, or those that match names with wildcards,
/// separated by commas.
pub(super) async fn purge(
    api: &Api,
    wanted: &str,
    consent: &Consent,
    output: Output,
) -> Result<()> {
    if wanted.contains(['*', ',']) {
        return purge_matching(api, wanted, consent, output).await;
    }

    let all = fetch(api).await?;
    let one = find(&all, wanted)?;
    let plan = purge_plan(&RetiredListJson {
        retired: vec![one.clone()],
    });
    if consent.is_given(&plan, output)? {
        let response = api.call("DELETE", &path(one), None).await?;
        output.print_line(&response, &format!("the retired {} is purged", one.index));
    }
    Ok(())
}

fn path(one: &RetiredJson) -> String {
    format!("{API}/_retired/{}", segment(&one.id))
}

async fn purge_matching(api: &Api, pattern: &str, consent: &Consent, output: Output) -> Result<()> {
    let path = format!("{API}/_retired/_purge");
    let mut request = PurgeRetiredRequest {
        pattern: pattern.to_owned(),
        ids: None,
    };
    let matching: RetiredListJson = api
        .request(
            "POST",
            &format!("{path}?dry_run=true"),
            Some(&to_json(&request)),
        )
        .await?;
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
    Plan {
        subject: table(&list.retired),
        fields: to_json(list),
        steps,
        warnings: vec!["The documents may exist nowhere else.".to_owned()],
    }
}

/// `3 retired indices (1.2gb)`.
fn total(all: &[RetiredJson]) -> String {
    let bound = if all.iter().any(|one| one.size_in_bytes.is_none()) {
        "at least "
    } else {
        ""
    };
    let bytes = all.iter().filter_map(|one| one.size_in_bytes).sum();
    format!(
        "{} ({bound}{})",
        counted(all.len() as u64, "retired index"),
        format_bytes(bytes)
    )
}

pub(super) fn table(all: &[RetiredJson]) -> Page {
    let row = |one: RetiredJson| {
        let size = one.size_in_bytes.map(format_bytes).unwrap_or_default();
        (
            Tone::Plain,
            vec![
                one.id,
                one.index,
                one.group,
                size,
                one.retired_at,
                one.reason,
            ],
        )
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
    let found: Vec<&RetiredJson> = all
        .iter()
        .filter(|one| one.id == wanted || one.index == wanted)
        .collect();
    match found.as_slice() {
        [one] => Ok(one),
        [] => Err(Error::ResourceNotFound {
            reason: format!("[{wanted}] is no retired index"),
        }),
        several => {
            let ids: Vec<&str> = several.iter().map(|one| one.id.as_str()).collect();
            Err(Error::illegal_argument(format!(
                "several retired indices were called [{wanted}]; name one by its id: {}",
                listed(&ids)
            )))
        }
    }
}
