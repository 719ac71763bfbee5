//! Finds aliases that write to a member that was promoted alone, while the leader of its group has them on another index.

use super::facts::Facts;
use super::{Report, Severity};
use crate::answer::{entries, items, text};
use crate::api::Api;
use crate::replication::{Group, Overview, recorded};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::Result;

/// An alias with a write index in each cluster.
#[derive(Debug)]
pub(super) struct SplitAlias {
    alias: String,
    /// Its write index here.
    promoted: String,
    /// The follower of its write index on the leader.
    member: String,
}

pub(super) async fn find(api: &Api, overview: &Overview) -> Result<Vec<SplitAlias>> {
    let followed: Vec<&Group> = overview.groups.iter().filter(|group| group.is_followed()).collect();
    if followed.is_empty() {
        return Ok(Vec::new());
    }
    let history = recorded(api, "promotions").await?;
    let is_follower = |index: &str| overview.followers.iter().any(|follower| follower.index == index);
    let mut found = Vec::new();
    for group in followed {
        // Newest first. Other causes promote the whole group, which ends the earlier promotions of its members.
        let records = history.iter().filter(|record| record["group"] == group.name).take_while(|record| record["cause"] == "promote");
        let promoted: BTreeSet<&str> =
            records.flat_map(|record| items(&record["indices"])).map(text).filter(|index| !is_follower(index)).collect();
        if !promoted.is_empty() {
            let aliases = api.get("/_alias?expand_wildcards=open,hidden").await?;
            found.extend(split_aliases(&aliases, &promoted, &|index| group.has(index) && is_follower(index)));
        }
    }
    Ok(found)
}

/// `aliases` is the response of `GET _alias`. Pure.
fn split_aliases(aliases: &Value, promoted: &BTreeSet<&str>, is_member: &dyn Fn(&str) -> bool) -> Vec<SplitAlias> {
    let mut holders = BTreeMap::<&str, Vec<(&str, Option<bool>)>>::new();
    for (index, listed) in entries(aliases) {
        for (alias, options) in entries(&listed["aliases"]) {
            holders.entry(alias).or_default().push((index, options["is_write_index"].as_bool()));
        }
    }
    let split = |(alias, holders): (&str, Vec<(&str, Option<bool>)>)| {
        let (members, own): (Vec<_>, Vec<_>) = holders.into_iter().partition(|(index, _)| is_member(index));
        let (here, there) = (write_index(&own).filter(|index| promoted.contains(index))?, write_index(&members)?);
        Some(SplitAlias { alias: alias.to_owned(), promoted: here.to_owned(), member: there.to_owned() })
    };
    holders.into_iter().filter_map(split).collect()
}

/// Returns the write index among the indices of an alias, each with its `is_write_index`.
fn write_index<'a>(holders: &[(&'a str, Option<bool>)]) -> Option<&'a str> {
    match holders {
        [(only, None)] => Some(only),
        _ => holders.iter().find(|(_, writes)| *writes == Some(true)).map(|(index, _)| *index),
    }
}

pub(super) fn check(facts: &Facts, report: &mut Report<'_>) {
    for SplitAlias { alias, promoted, member } in &facts.split_aliases {
        let message = format!("the alias [{alias}] is on [{promoted}], which was promoted, and on [{member}], which still follows");
        report
            .add(Severity::Warning, "split_alias", message)
            .advise(&format!("Both clusters may take writes for it, and the leader gets none of those to [{promoted}]."))
            .advise(&format!("Promote the whole group, or remove the alias from [{promoted}]."));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_alias_is_split_if_each_side_has_a_write_index_for_it() {
        let table = [
            (json!({"promoted": null, "member": null}), Some("member")),
            (json!({"promoted": true, "member": false, "member-2": true}), Some("member-2")),
            (json!({"promoted": false, "member": true}), None),
            (json!({"promoted": null, "member": null, "member-2": null}), None),
            (json!({"promoted": true, "member": false}), None),
            (json!({"promoted": true}), None),
            // Two regions that each write to an index of their own.
            (json!({"own": true, "member": null}), None),
        ];
        for (holders, expected) in table {
            let listed = entries(&holders).map(|(index, writes)| (index, json!({"aliases": {"app": {"is_write_index": writes}}})));
            let found = split_aliases(&listed.collect(), &["promoted"].into(), &|index| index.starts_with("member"));
            assert_eq!(found.first().map(|split| split.member.as_str()), expected, "{holders}");
        }
    }
}
