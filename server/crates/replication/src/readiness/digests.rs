//! Compares the definitions of two clusters by name and digest. No contents leave a cluster.
//!
//! A standby has exact copies, and compares those. Other clusters are set up separately, so what can never be equal is left out of their
//! digests: password hashes, and the times in policies.

use crate::definitions::with_needs;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::pattern;
use tandem_common::settings::catalogue::{DEFAULT_PIPELINE, DEFAULT_SEARCH_PIPELINE, FINAL_PIPELINE};
use tandem_state::ClusterState;
use tandem_state::groups::Group;
use tandem_state::standby::{Difference, Kind, Mismatch, is_carried_setting};
use tandem_tls::sha256;

/// The kinds whose names only an administrator sees.
const SECURITY: [&str; 6] = ["users", "roles", "role_mappings", "action_groups", "tenants", "api_tokens"];

/// The digest of each definition of a cluster, by kind and name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Digests(BTreeMap<String, BTreeMap<String, String>>);

/// How the definitions of one kind differ from the leader's.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Differences {
    /// Only the leader has these.
    pub missing: Vec<String>,
    /// Both have these, with other contents.
    pub different: Vec<String>,
    /// Only this cluster has these.
    pub extra: Vec<String>,
    /// How many more are missing or different, whose names the caller may not see.
    #[serde(skip_serializing_if = "is_zero")]
    pub withheld: usize,
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}

impl Digests {
    /// Returns the digests of a cluster. Pure.
    pub(crate) fn of(state: &ClusterState) -> Self {
        let mut all = Self::default();
        all.add("index_templates", &state.templates.composable);
        all.add("component_templates", &state.templates.components);
        all.add("legacy_templates", &state.templates.legacy);
        all.add("ingest_pipelines", &state.ingest_pipelines);
        all.add("search_pipelines", &state.search_pipelines);
        all.add("scripts", state.scripts.iter());
        all.add("policies", state.lifecycle.policies.iter().map(|(id, policy)| (id, without_times(policy.definition.clone()))));
        all.add("repositories", &state.snapshots.repositories);
        all.add("settings", state.persistent.iter().filter(|(key, _)| is_carried_setting(key)));
        if let Some(security) = &state.security {
            // Hashes are salted, so equal passwords cannot be told from different ones.
            all.add("users", security.users.iter().map(|(name, user)| (name, (&user.backend_roles, &user.roles, &user.attributes))));
            all.add("roles", &security.roles);
            all.add("role_mappings", &security.role_mappings);
        }
        all
    }

    fn add(&mut self, kind: &str, entries: impl IntoIterator<Item = (impl Into<String>, impl Serialize)>) {
        let digest = |entry| {
            let mut value = serde_json::to_value(entry).unwrap_or_default();
            value.sort_all_objects();
            sha256(value.to_string().as_bytes())
        };
        self.0.insert(kind.to_owned(), entries.into_iter().map(|(name, entry)| (name.into(), digest(entry))).collect());
    }

    /// Returns the kinds in which `here` differs from these, its leader's. Pure.
    pub(super) fn compare(&self, here: &Digests) -> BTreeMap<String, Differences> {
        let (mut all, none) = (BTreeMap::new(), BTreeMap::new());
        for (kind, there) in &self.0 {
            let (here, mut found) = (here.0.get(kind).unwrap_or(&none), Differences::default());
            for (name, digest) in there {
                match here.get(name) {
                    None => found.missing.push(name.clone()),
                    Some(own) if own != digest => found.different.push(name.clone()),
                    Some(_) => {}
                }
            }
            found.extra = here.keys().filter(|name| !there.contains_key(*name)).cloned().collect();
            if found != Differences::default() {
                all.insert(kind.clone(), found);
            }
        }
        all
    }
}

/// Drops from a policy when it was stored, which differs between clusters.
fn without_times(mut value: serde_json::Value) -> serde_json::Value {
    if let Some(fields) = value.as_object_mut() {
        fields.remove("last_updated_time");
        fields.values_mut().for_each(|field| *field = without_times(field.take()));
    } else if let Some(items) = value.as_array_mut() {
        items.iter_mut().for_each(|item| *item = without_times(item.take()));
    }
    value
}

/// Sorts the differences of a standby by kind. The progress of lifecycle policies is left out, because it changes all the time. Pure.
pub(super) fn of_standby(found: Vec<Difference>) -> BTreeMap<String, Differences> {
    let mut all: BTreeMap<String, Differences> = BTreeMap::new();
    for Difference { kind, name, mismatch } in found.into_iter().filter(|one| one.kind != Kind::Member.name()) {
        let of_kind = all.entry(kind.strip_suffix('y').map_or_else(|| format!("{kind}s"), |stem| format!("{stem}ies"))).or_default();
        match mismatch {
            Mismatch::Missing => of_kind.missing.push(name),
            Mismatch::Changed => of_kind.different.push(name),
            Mismatch::Extra => of_kind.extra.push(name),
        }
    }
    all
}

/// Replaces the names of users, roles and the like with their number.
pub(super) fn withhold_security(all: &mut BTreeMap<String, Differences>) {
    for (_, found) in all.iter_mut().filter(|(kind, _)| SECURITY.contains(&kind.as_str())) {
        *found = Differences { withheld: found.missing.len() + found.different.len(), ..Differences::default() };
    }
    all.retain(|_, found| *found != Differences::default());
}

/// The definitions that a group depends on, as patterns by kind.
pub(super) struct Needed(Vec<(&'static str, String)>);

impl Needed {
    /// Returns what the rule of a group keeps, and what its indices name. Pure.
    pub(super) fn by(state: &ClusterState, group: &Group) -> Self {
        if group.options.standby {
            return Self(vec![("*", "*".to_owned())]);
        }
        let (rule, members) = (&group.rule, state.members_of(group));
        let is_named = |id: &&str| !id.is_empty() && *id != "_none";
        let own = members.iter().flat_map(|index| [DEFAULT_PIPELINE.text(&index.settings), FINAL_PIPELINE.text(&index.settings)]);
        let (pipelines, scripts) = with_needs(&state.ingest_pipelines, own.filter(is_named).map(str::to_owned).collect());
        let search = members.iter().map(|index| DEFAULT_SEARCH_PIPELINE.text(&index.settings)).filter(is_named);
        let policies = state.followers_of(group).into_iter().filter_map(|(_, entry)| entry.leader_policy.clone());
        let mut needed = Vec::new();
        for kind in ["index_templates", "component_templates", "legacy_templates"] {
            needed.extend(rule.templates.iter().map(|pattern| (kind, pattern.clone())));
        }
        needed.extend(rule.kept.pipelines.iter().cloned().chain(pipelines).map(|id| ("ingest_pipelines", id)));
        needed.extend(rule.kept.scripts.iter().cloned().chain(scripts).map(|id| ("scripts", id)));
        needed.extend(rule.kept.policies.iter().cloned().chain(policies).map(|id| ("policies", id)));
        needed.extend(search.map(|id| ("search_pipelines", id.to_owned())));
        Self(needed)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn has(&self, kind: &str, name: &str) -> bool {
        self.0.iter().any(|(of, wanted)| pattern::matches(of, kind) && pattern::matches(wanted, name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn definitions_differ_by_contents_and_not_by_the_order_of_their_keys() {
        let of = |kind: &str, entries: serde_json::Value| {
            let mut digests = Digests::default();
            digests.add(kind, entries.as_object().unwrap());
            digests
        };
        let there = json!({"same": {"a": 1, "b": 2}, "changed": 1, "missing": 1});
        let here = json!({"same": {"b": 2, "a": 1}, "changed": 2, "extra": 1});
        let found = of("scripts", there.clone()).compare(&of("scripts", here.clone()));
        assert_eq!(json!(found), json!({"scripts": {"missing": ["missing"], "different": ["changed"], "extra": ["extra"]}}));
        let mut hidden = of("users", there).compare(&of("users", here));
        withhold_security(&mut hidden);
        assert_eq!(hidden["users"], Differences { withheld: 2, ..Differences::default() });
    }
}
