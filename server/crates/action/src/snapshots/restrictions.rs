//! Keeps a restored index under the document rules, field rules and masks of its original, which go
//! by names and aliases. Tells who sees more of it all the same.

use crate::Services;
use crate::monitor::follower_levels::followers_below;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::security::{INTERNAL_ATTRIBUTES, User, UserKind};
use tandem_common::{Context, Error, Result, Settings, blocking, feature_level, pattern};
use tandem_security::access;
use tandem_security::authorization::{Authorizer, Grants};
use tandem_state::security::{CopySource, InternalUser, Role};
use tandem_state::{ClusterState, IndexMetadata};

const READS: [&str; 2] = ["indices:data/read/search", "indices:data/read/get"];

const KEEPS_RULES: &str = "will stay under the document rules, field rules or masks of these roles, until an administrator resets [index.plugins.security.rules_of]";

/// An index as a backup has it, and as it is restored.
pub type RestoredIndex = (Arc<IndexMetadata>, IndexMetadata);

/// Keeps `copy` under the rules of the index that a backup has under this name, with these aliases.
pub fn keep<'a>(
    state: &'a ClusterState,
    original: &str,
    aliases: impl IntoIterator<Item = &'a String>,
    copy: &mut IndexMetadata,
) {
    let source = CopySource::new(state, original, aliases);
    source.pass_rules_on(
        state,
        &copy.name,
        copy.aliases.keys(),
        Arc::make_mut(&mut copy.settings),
    );
}

/// Refuses a new copy that a group's follower of an earlier release would show without its rules.
/// That follower is not sent the copy, and since a group takes its metadata as a whole, the
/// replication of every other index would wait for its upgrade.
#[tandem_common::boxed]
pub(crate) async fn refuse_older_follower(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    copy: &IndexMetadata,
) -> Result<()> {
    let Some(group) = state.group_of_leader(copy) else {
        return Ok(());
    };
    if !state.may_inherit_rules(copy) {
        return Ok(());
    }

    let older = followers_below(services, context, feature_level::INHERITED_RULES).await;
    if older.contains(&group.peer.uuid) {
        return Err(Error::illegal_argument(format!(
            "[{}] would keep the document and field rules of its source, which the cluster [{}] of group [{}] cannot enforce. Upgrade \
             that cluster first, or choose a name that the group excludes",
            copy.name, group.peer.name, group.name
        )));
    }
    Ok(())
}

/// Returns the warnings for the indices that get another name or lose an alias. A list has at most
/// `listed_max` names. Only an administrator gets those of users and roles.
///
/// # Errors
/// A copy would be replicated to a cluster that cannot keep its rules.
#[tandem_common::boxed]
pub async fn lifted(
    services: &Services,
    context: &Context,
    restored: Vec<RestoredIndex>,
    listed_max: usize,
) -> Result<Vec<String>> {
    let mut renamed = restored;
    renamed.retain(|(original, copy)| {
        original.name != copy.name || !original.aliases.keys().eq(copy.aliases.keys())
    });
    let state = services.cluster.state();
    if renamed.is_empty() || state.security.is_none() {
        return Ok(Vec::new());
    }
    for (_, copy) in &renamed {
        refuse_older_follower(services, context, &state, copy).await?;
    }

    let settings = Arc::clone(&services.settings);
    let effects = blocking::run(move || Ok(compare(&state, &settings, &renamed))).await?;
    let listed = |names: &BTreeSet<String>| {
        let first = names
            .iter()
            .take(listed_max)
            .map(String::as_str)
            .collect::<Vec<_>>()
            .join(", ");
        if names.len() > listed_max {
            format!("[{first}] and {} more", names.len() - listed_max)
        } else {
            format!("[{first}]")
        }
    };
    let is_administrator = access::is_unlimited(&services.access, context);
    let mut warnings = Vec::new();
    for (effect, (indices, names)) in &effects {
        let affected = if is_administrator {
            listed(names)
        } else {
            format!("{} in all, named only to an administrator", names.len())
        };
        warnings.push(format!("{} {effect}: {affected}", listed(indices)));
    }
    Ok(warnings)
}

/// For each effect: the indices, and whom it affects.
type Effects = BTreeMap<&'static str, (BTreeSet<String>, BTreeSet<String>)>;

/// Compares each original with its copy. Roles stand in for external users, whom the cluster does
/// not know.
fn compare(state: &ClusterState, settings: &Settings, renamed: &[RestoredIndex]) -> Effects {
    let Some(document) = &state.security else {
        return Effects::new();
    };
    // The present aliases of the original count too.
    let lifts_rules = |grants: &Grants, original: &IndexMetadata, copy: &IndexMetadata| {
        if !copy.copy_sources().is_empty() {
            return false;
        }
        let after = grants.restrictions(state, copy).ok();
        let live = state.indices.get(&original.name).map(|live| &**live);
        let mut before = [original]
            .into_iter()
            .chain(live)
            .map(|index| grants.restrictions(state, index).ok());
        before.any(|before| before != Some(None) && before != after)
    };
    let reads = |grants: &Grants, index: &IndexMetadata| {
        let mut names = [&index.name].into_iter().chain(index.aliases.keys());
        names.any(|name| {
            READS
                .iter()
                .any(|action| grants.allows(state, action, name))
        })
    };
    let reads_original = |grants: &Grants, original: &IndexMetadata| {
        reads(
            grants,
            state
                .indices
                .get(&original.name)
                .map_or(original, |live| &**live),
        )
    };
    let mut effects = Effects::new();
    let mut note = |effect: &'static str, index: &IndexMetadata, name: &str| {
        let (indices, names) = effects.entry(effect).or_default();
        indices.insert(index.name.clone());
        names.insert(name.to_owned());
    };
    let authorizer = Authorizer::default();
    for (name, role) in &document.roles {
        let holder = User {
            roles: BTreeSet::from([name.clone()]),
            kind: UserKind::Injected,
            ..User::default()
        };
        let grants = authorizer.grants(state, settings, &holder);
        for (original, copy) in renamed {
            if lifts_rules(&grants, original, copy) {
                note(
                    "will not be under the document rules, field rules or masks of these roles",
                    copy,
                    name,
                );
            } else if !copy.copy_sources().is_empty() {
                if grants
                    .restrictions(state, copy)
                    .is_ok_and(|rules| rules.is_some())
                {
                    note(KEEPS_RULES, copy, name);
                }
            } else if has_personal_rule(role, original) {
                note(
                    "may escape the rules of these roles, whose index patterns depend on the user",
                    copy,
                    name,
                );
            }
            if reads(&grants, copy) && !reads_original(&grants, original) {
                note(
                    "can be read with these roles, unlike the original",
                    copy,
                    name,
                );
            }
        }
    }
    let mut readers: Vec<User> = document
        .users
        .iter()
        .map(|(name, user)| signed_in(name, user))
        .collect();
    for (id, token) in &document.api_tokens {
        readers.push(User {
            name: format!("token:{}", token.name),
            kind: UserKind::Token(id.clone()),
            ..User::default()
        });
    }
    for reader in &readers {
        let grants = authorizer.grants(state, settings, reader);
        for (original, copy) in renamed {
            if reads(&grants, copy)
                && (lifts_rules(&grants, original, copy) || !reads_original(&grants, original))
            {
                note(
                    "will show these users what is hidden from them in the original",
                    copy,
                    &reader.name,
                );
            }
        }
    }
    effects
}

/// Whether a rule may apply to the index for some user, judged by what its pattern has before the
/// first placeholder.
fn has_personal_rule(role: &Role, index: &IndexMetadata) -> bool {
    let may_match = |template: &String| {
        let Some((start, _)) = template.split_once("${") else {
            return false;
        };
        let wildcard = format!("{}*", start.replace('?', "*"));
        let mut names = index
            .aliases
            .keys()
            .chain([&index.name])
            .map(String::as_str)
            .chain(index.backed_stream());
        // Regular expressions and date math are not wildcards.
        start.starts_with(['/', '<']) || names.any(|name| pattern::matches(&wildcard, name))
    };
    role.index_permissions
        .iter()
        .any(|entry| entry.restricts() && entry.index_patterns.iter().any(may_match))
}

fn signed_in(name: &str, user: &InternalUser) -> User {
    User {
        name: name.to_owned(),
        roles: user.roles.iter().cloned().collect(),
        backend_roles: user.backend_roles.iter().cloned().collect(),
        attributes: user
            .attributes
            .iter()
            .map(|(key, value)| (format!("{INTERNAL_ATTRIBUTES}{key}"), value.clone()))
            .collect(),
        ..User::default()
    }
}
