//! Keeps Tandem's rules in `action.auto_create_index` of the old cluster as they should be.
//!
//! Rules that no migration of this cluster wants may be another cluster's. So they are removed only
//! if their record says that they are over.

use super::fence;
use super::phases::{Work, failed, is_refusal};
use super::survey::is_name_pattern;
use crate::Method;
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_state::IndexMetadata;
use tandem_state::migration::selects;
use tandem_state::name_fence::{self, KEY, Selections};

/// Reads the cluster settings. The defaults are long, and matter only while no persistent value
/// replaces them.
#[tandem_common::boxed]
pub(super) async fn read_settings(work: &Work<'_>) -> Result<Value> {
    let settings = work.connection.fetch(name_fence::PATH).await?;
    if !settings["persistent"][KEY].is_null() {
        return Ok(settings);
    }
    work.connection
        .fetch(&format!("{}&include_defaults=true", name_fence::PATH))
        .await
}

/// Returns what to fence: the patterns, the aliases of their `indices`, and the `former` ones. A
/// write to an alias that has lost its last index would create one. Pure.
pub(super) fn selection(
    patterns: &[String],
    indices: &[Arc<IndexMetadata>],
    former: &BTreeSet<String>,
) -> Vec<String> {
    let aliases: BTreeSet<&String> = indices
        .iter()
        .flat_map(|index| index.aliases.keys())
        .chain(former)
        .collect();
    let mut all: Vec<String> = patterns
        .iter()
        .chain(
            aliases
                .into_iter()
                .filter(|alias| !selects(patterns, alias)),
        )
        .cloned()
        .collect();
    all.retain(|one| is_name_pattern(one.strip_prefix('-').unwrap_or(one)));
    all
}

/// Removes the rules of the migrations that are over, and puts those that are `wanted`. Returns
/// what a person should know of the others.
#[tandem_common::boxed]
pub(super) async fn keep(
    work: &Work<'_>,
    mut settings: Value,
    wanted: &Selections,
) -> Result<Vec<String>> {
    let migration = &*work.migration;
    let mut over = Vec::new();
    let mut problems = Vec::new();
    let mut unwanted = name_fence::standing(&settings)?;
    unwanted.retain(|start| !wanted.contains_key(start));
    for start in unwanted {
        let is_own = start == migration.started_millis;
        let rules = format!("the rules [-_tandem-{start}-…] in [{KEY}] of the old cluster");
        let is_wave = migration
            .ledger
            .finished
            .iter()
            .any(|wave| wave.started_millis == start);
        match fence::read(work, start).await {
            Ok(Some(record)) if record.is_lifted => over.push(start),
            Ok(Some(_)) if is_own => problems.push(format!(
                "{rules} are from a cut-over that this cluster's data does not know of; unless a copy of this cluster takes the writes, run \
                 [tandem migrate unfence]"
            )),
            Ok(None) if is_own => over.push(start),
            Ok(None) if !is_wave && !migration.phase.leads_here() => {
                problems.push(format!("{rules} have no record; unless another cluster takes the writes to their names, remove them"));
            }
            Err(error) if is_own || !is_refusal(&error) => return Err(error),
            _ => {}
        }
    }
    if !over.is_empty() {
        settings = change(work, settings, |settings| {
            name_fence::lifting(settings, &over)
        })
        .await?;
    }
    if !wanted.is_empty() {
        change(work, settings, |settings| {
            name_fence::raising(settings, wanted)
        })
        .await?;
    }
    Ok(problems)
}

/// Sends the update that the settings lack, and fails if they still lack one then. Returns them as
/// they are afterwards.
pub(super) async fn change(
    work: &Work<'_>,
    settings: Value,
    lacking: impl Fn(&Value) -> Result<Option<Value>>,
) -> Result<Value> {
    let Some(update) = lacking(&settings)? else {
        return Ok(settings);
    };
    if work
        .connection
        .json(Method::PUT, name_fence::PATH, Some(&update))
        .await?["acknowledged"]
        != true
    {
        return Err(Error::Timeout {
            reason: format!("not every node of the old cluster has taken [{KEY}]"),
        });
    }
    let now = read_settings(work).await?;
    match lacking(&now)? {
        Some(_) => Err(failed(format!(
            "the old cluster has not kept the change of [{KEY}]"
        ))),
        None => Ok(now),
    }
}
