//! Compares the definitions of this cluster with its leader's, by name and digest. No contents
//! leave a cluster.

use super::ASK_LIMIT;
use super::Differences;
use crate::group::standby;
use crate::peers::calls::{
    GetDigests, GetStandbyDigests, GetTemplateDigests, GetUnloadableFiles, call,
};
use std::collections::BTreeMap;
use tandem_common::Result;
use tandem_following::CcrServices;
use tandem_state::definitions::{Difference, Digests, Kind, Mismatch, plural};
use tandem_state::groups::Peer;

/// Asks a leader for its digests under `role`, and returns the differences by kind.
pub(super) async fn compare(
    services: &CcrServices,
    leader: (&str, &Peer),
    role: &str,
) -> Result<BTreeMap<String, Differences>> {
    let state = services.cluster.state();
    let mut found = match state
        .followed_standby_group()
        .filter(|group| group.peer.uuid == leader.1.uuid)
    {
        None => call(services, leader, GetDigests(role.to_owned()), ASK_LIMIT)
            .await?
            .differences(&Digests::of(&state)),
        Some(group) => {
            let there = call(
                services,
                leader,
                GetStandbyDigests(role.to_owned()),
                ASK_LIMIT,
            )
            .await?;
            standby::differences(
                &state,
                &there,
                &standby::definitions(&state, group)
                    .await?
                    .without_contents(),
            )
        }
    };
    // Filters that name nodes stay with their cluster, so they make no difference.
    let is_changed_template = |one: &Difference| {
        one.mismatch == Mismatch::Changed
            && Kind::TEMPLATES
                .iter()
                .any(|kind| one.kind.starts_with(kind.name()))
    };
    if found.iter().any(is_changed_template) {
        let there = call(
            services,
            leader,
            GetTemplateDigests(role.to_owned()),
            ASK_LIMIT,
        )
        .await?;
        let left = there.differences(&Digests::without_node_filters(&state));
        found.retain(|one| {
            !is_changed_template(one)
                || left
                    .iter()
                    .any(|other| other.name == one.name && other.kind == plural(&one.kind))
        });
    }

    let mut all = by_kind(found);
    if let Some(files) = all.get_mut(&plural(Kind::AnalysisFile.name())) {
        let differing = [&files.missing, &files.different, &files.extra];
        let paths = differing.into_iter().flatten().cloned().collect();
        let asked = GetUnloadableFiles(role.to_owned(), paths);
        // Release 0.13 does not know this call. The files are then named without a reason.
        let reasons = call(services, leader, asked, ASK_LIMIT).await;
        files.unloadable = reasons.unwrap_or_default();
    }
    Ok(all)
}

/// Sorts differences by kind. The progress of lifecycle policies is left out, because it changes
/// all the time. Pure.
fn by_kind(found: Vec<Difference>) -> BTreeMap<String, Differences> {
    let mut all: BTreeMap<String, Differences> = BTreeMap::new();
    for Difference {
        kind,
        name,
        mismatch,
    } in found
        .into_iter()
        .filter(|one| one.kind != Kind::Member.name())
    {
        let of_kind = all.entry(plural(&kind)).or_default();
        match mismatch {
            Mismatch::Missing => of_kind.missing.push(name),
            Mismatch::Changed => of_kind.different.push(name),
            Mismatch::Extra => of_kind.extra.push(name),
        }
    }
    all
}

/// Replaces the names of users, roles and the like with their number. Only an administrator sees
/// them.
pub(super) fn withhold_security(all: &mut BTreeMap<String, Differences>) {
    for kind in Kind::ALL
        .iter()
        .filter(|kind| kind.names_security_entries())
    {
        if let Some(found) = all.get_mut(&plural(kind.name())) {
            *found = Differences {
                withheld: found.missing.len() + found.different.len(),
                ..Differences::default()
            };
        }
    }
    all.retain(|_, found| *found != Differences::default());
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn differences_are_listed_by_kind_and_the_names_of_users_are_withheld() {
        let digests = |value| serde_json::from_value::<Digests>(value).unwrap();
        let there = json!({"same": "1", "changed": "1", "missing": "1"});
        let here = digests(json!({"scripts": {"same": "1", "changed": "2", "extra": "1"}}));
        let mut found =
            by_kind(digests(json!({"scripts": there, "users": there})).differences(&here));
        withhold_security(&mut found);
        let [missing, different, extra] =
            ["missing", "changed", "extra"].map(|name| vec![name.to_owned()]);
        assert_eq!(
            found["scripts"],
            Differences {
                missing,
                different,
                extra,
                ..Differences::default()
            }
        );
        assert_eq!(
            found["users"],
            Differences {
                withheld: 3,
                ..Differences::default()
            }
        );
    }
}
