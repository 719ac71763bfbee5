//! What the ledger keeps of the indices that were deleted here.
//!
//! Nothing watches the old cluster after a rollback, so another index may have the name of one by
//! the next start. Their UUIDs differ. Or a person has opened one, written to it and closed it
//! again. That raises the version of its settings, so a rollback notes it in [`Ledger::closed`], as
//! `uuid/version`.

use super::phases::Work;
use super::set_aside::is_clone;
use super::survey::Survey;
use crate::Connection;
use crate::follower::lists;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::Result;
use tandem_state::migration::Ledger;

/// Returns the UUID in an entry of [`Ledger::closed`], and the version of the settings if a
/// rollback has noted it. Pure.
fn split(noted: &str) -> (&str, Option<&str>) {
    noted
        .split_once('/')
        .map_or((noted, None), |(uuid, version)| (uuid, Some(version)))
}

/// Whether this old index was closed or blocked in place of a deletion. The name of a clone is
/// never used twice. Pure.
pub(super) fn is_noted(ledger: &Ledger, name: &str, uuid: &str) -> bool {
    ledger
        .closed
        .get(name)
        .is_some_and(|noted| split(noted).0 == uuid || is_clone(name))
}

/// Returns the versions of the settings of those of the old indices that exist.
#[tandem_common::boxed]
async fn settings_versions(
    connection: &Connection,
    names: &BTreeSet<String>,
) -> Result<BTreeMap<String, String>> {
    let mut versions = BTreeMap::new();
    for list in lists(names) {
        let path = format!(
            "/_cluster/state/metadata/{list}?ignore_unavailable=true&filter_path=metadata.indices.*.settings_version"
        );
        let state = connection.fetch(&path).await?;
        for (name, index) in state["metadata"]["indices"]
            .as_object()
            .into_iter()
            .flatten()
        {
            versions.insert(name.clone(), index["settings_version"].to_string());
        }
    }
    Ok(versions)
}

/// Notes the versions of the settings, when the old cluster has got its own back. An index whose
/// version cannot be read counts as touched.
#[tandem_common::boxed]
pub(super) async fn note_versions(work: &mut Work<'_>) {
    let connection = &work.connection;
    let closed = &mut work.migration.ledger.closed;
    let names: BTreeSet<String> = closed
        .iter()
        .filter(|(name, noted)| !is_clone(name) && split(noted).1.is_none())
        .map(|(name, _)| name.clone())
        .collect();
    let versions = settings_versions(connection, &names)
        .await
        .unwrap_or_default();
    for (name, noted) in closed
        .iter_mut()
        .filter(|(name, _)| names.contains(name.as_str()))
    {
        noted.push('/');
        noted.push_str(versions.get(name).map_or("", String::as_str));
    }
}

/// Takes the names of closed old indices that are noted, and returns those that nobody can have
/// opened since a rollback.
#[tandem_common::boxed]
pub(super) async fn untouched(
    connection: &Connection,
    ledger: &Ledger,
    mut names: BTreeSet<String>,
) -> Result<BTreeSet<String>> {
    let watched: BTreeSet<String> = names
        .iter()
        .filter(|name| noted_version(ledger, name).is_some())
        .cloned()
        .collect();
    let now = settings_versions(connection, &watched).await?;
    names.retain(|name| noted_version(ledger, name) == now.get(name).map(String::as_str));
    Ok(names)
}

fn noted_version<'a>(ledger: &'a Ledger, name: &str) -> Option<&'a str> {
    split(ledger.closed.get(name)?).1
}

/// Forgets those that the old cluster no longer has. Pure.
pub(super) fn forget_gone(ledger: &mut Ledger, old: &Survey) {
    ledger.closed.retain(|name, noted| {
        is_clone(name)
            || old
                .get(name)
                .is_some_and(|there| there.target.uuid == split(noted).0)
    });
}

/// Forgets the settings of an index and what was refused of it, which would count for the next one
/// of its name. Pure.
pub(super) fn forget_changes(ledger: &mut Ledger, name: &str) {
    let end = format!(" of [{name}]");
    ledger.settings.remove(name);
    ledger.refused.retain(|subject, _| !subject.ends_with(&end));
}

#[cfg(test)]
mod tests {
    use super::super::survey::OldIndex;
    use super::*;
    use serde_json::json;

    #[test]
    fn nothing_that_is_kept_of_a_deleted_index_counts_for_another_of_its_name() {
        let pairs = |pairs: [(&str, &str); 2]| {
            pairs
                .into_iter()
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .collect()
        };
        let mut ledger = Ledger {
            closed: pairs([("a", "first/7"), ("b", "first/7")]),
            refused: pairs([("the mapping of [a]", "no"), ("the mapping of [b]", "no")]),
            ..Ledger::default()
        };
        assert_eq!(
            ["first", "second"].map(|uuid| is_noted(&ledger, "a", uuid)),
            [true, false]
        );
        let there = |name: &str, uuid: &str| {
            (
                name.to_owned(),
                OldIndex::parse(name, &json!({"settings": {"index.uuid": uuid}}), false),
            )
        };
        forget_gone(
            &mut ledger,
            &Survey::from([there("a", "second"), there("b", "first")]),
        );
        forget_changes(&mut ledger, "a");
        assert_eq!(
            Vec::from_iter(ledger.closed.into_keys().chain(ledger.refused.into_keys())),
            ["b", "the mapping of [b]"]
        );
    }
}
