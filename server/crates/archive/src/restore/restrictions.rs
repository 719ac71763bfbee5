//! Tells who sees more of a restored index than of its original. Document rules, field rules and masks go by names and aliases.

use super::indices::Restored;
use super::listed;
use super::names::matched_name;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::security::{INTERNAL_ATTRIBUTES, User, UserKind};
use tandem_common::{Result, Settings, blocking};
use tandem_following::CcrServices;
use tandem_security::authorization::{Authorizer, Grants};
use tandem_state::security::{InternalUser, Role};
use tandem_state::{ClusterState, IndexMetadata};

const READS: [&str; 2] = ["indices:data/read/search", "indices:data/read/get"];

/// Returns the warnings for the indices that get another name or lose an alias.
#[tandem_common::boxed]
pub(super) async fn lifted(services: &CcrServices, restored: &[Restored]) -> Result<Vec<String>> {
    let mut renamed = Vec::new();
    for Restored { index, archived, .. } in restored {
        if index.name != archived.name || index.aliases.len() < archived.aliases.len() {
            renamed.push((Arc::clone(archived), index.clone()));
        }
    }
    if renamed.is_empty() {
        return Ok(Vec::new());
    }
    let state = services.cluster.state();
    let settings = Arc::clone(&services.settings);
    blocking::run(move || Ok(warnings(&state, &settings, &renamed))).await
}

/// Compares each original with its copy. Roles stand in for external users, whom the cluster does not know.
fn warnings(state: &ClusterState, settings: &Settings, renamed: &[(Arc<IndexMetadata>, IndexMetadata)]) -> Vec<String> {
    let Some(document) = &state.security else { return Vec::new() };
    // The present aliases of the original count too.
    let lifts_rules = |grants: &Grants, original: &IndexMetadata, copy: &IndexMetadata| {
        let after = grants.restrictions(state, copy).ok();
        let live = state.indices.get(&original.name).map(|live| &**live);
        let mut before = [original].into_iter().chain(live).map(|index| grants.restrictions(state, index).ok());
        before.any(|before| before != Some(None) && before != after)
    };
    let reads = |grants: &Grants, index: &IndexMetadata| {
        let mut names = [&index.name].into_iter().chain(index.aliases.keys());
        names.any(|name| READS.iter().any(|action| grants.allows(state, action, name)))
    };
    let reads_original =
        |grants: &Grants, original: &IndexMetadata| reads(grants, state.indices.get(&original.name).map_or(original, |live| &**live));
    // By effect: the indices, and whom it affects.
    let mut effects = BTreeMap::<&str, (BTreeSet<String>, BTreeSet<String>)>::new();
    let mut note = |effect: &'static str, index: &IndexMetadata, name: &str| {
        let (indices, names) = effects.entry(effect).or_default();
        indices.insert(index.name.clone());
        names.insert(name.to_owned());
    };
    let authorizer = Authorizer::default();
    for (name, role) in &document.roles {
        let holder = User { roles: BTreeSet::from([name.clone()]), kind: UserKind::Injected, ..User::default() };
        let grants = authorizer.grants(state, settings, &holder);
        for (original, copy) in renamed {
            if lifts_rules(&grants, original, copy) {
                note("will not be under the document rules, field rules or masks of these roles", copy, name);
            } else if has_personal_rule(role, original) {
                note("may escape the rules of these roles, whose index patterns depend on the user", copy, name);
            }
            if reads(&grants, copy) && !reads_original(&grants, original) {
                note("can be read with these roles, unlike the original", copy, name);
            }
        }
    }
    let mut readers: Vec<User> = document.users.iter().map(|(name, user)| signed_in(name, user)).collect();
    for (id, token) in &document.api_tokens {
        readers.push(User { name: format!("token:{}", token.name), kind: UserKind::Token(id.clone()), ..User::default() });
    }
    for reader in &readers {
        let grants = authorizer.grants(state, settings, reader);
        for (original, copy) in renamed {
            if reads(&grants, copy) && (lifts_rules(&grants, original, copy) || !reads_original(&grants, original)) {
                note("will show these users what is hidden from them in the original", copy, &reader.name);
            }
        }
    }
    let mut warnings = Vec::new();
    for (effect, (indices, names)) in effects {
        warnings.push(format!("{} {effect}: {}", listed(&Vec::from_iter(indices)), listed(&Vec::from_iter(names))));
    }
    warnings
}

/// Whether a rule may apply to the index for some user, judged by what its pattern has before the first placeholder.
fn has_personal_rule(role: &Role, index: &IndexMetadata) -> bool {
    let aliases: Vec<String> = index.aliases.keys().cloned().collect();
    let may_match = |pattern: &String| {
        let Some((start, _)) = pattern.split_once("${") else { return false };
        // Regular expressions and date math are not wildcards.
        start.starts_with(['/', '<']) || matched_name(&format!("{}*", start.replace('?', "*")), &index.name, &aliases).is_some()
    };
    role.index_permissions.iter().any(|entry| {
        let restricts =
            entry.dls.as_ref().is_some_and(|query| !query.is_empty()) || !entry.fls.is_empty() || !entry.masked_fields.is_empty();
        restricts && entry.index_patterns.iter().any(may_match)
    })
}

fn signed_in(name: &str, user: &InternalUser) -> User {
    User {
        name: name.to_owned(),
        roles: user.roles.iter().cloned().collect(),
        backend_roles: user.backend_roles.iter().cloned().collect(),
        attributes: user.attributes.iter().map(|(key, value)| (format!("{INTERNAL_ATTRIBUTES}{key}"), value.clone())).collect(),
        ..User::default()
    }
}
