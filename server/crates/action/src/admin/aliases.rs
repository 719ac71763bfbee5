//! `indices:admin/aliases`, `indices:admin/aliases/get`.

use super::Acknowledged;
use super::get_index::View;
use crate::Services;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Context, Error, Result, budget, pattern};
use tandem_query::Query;
use tandem_security::access;
use tandem_state::command::{AliasChange, Command, UpdateAliases};
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};
use tandem_state::{AliasMetadata, ClusterState, IndexMetadata, index_names};

/// The permission to change aliases, which is needed on the index and on the alias.
pub(super) const ACTION: &str = "indices:admin/aliases";
/// The estimated memory of one alias of one index once it is committed: in the Raft log, in the
/// states and in a snapshot.
const CHANGE_BYTES: usize = 2 << 10;

/// One action of a request.
#[derive(Clone, Debug)]
pub enum AliasAction {
    /// Adds every alias to every matching index.
    Add {
        /// The indices.
        indices: Vec<String>,
        /// The aliases.
        aliases: Vec<String>,
        /// `{"filter": …, "routing": …, …}`.
        body: Value,
    },
    /// Removes the matching aliases from every matching index.
    Remove {
        /// The indices.
        indices: Vec<String>,
        /// The aliases, wildcards included.
        aliases: Vec<String>,
        /// Whether it is an error if none of the aliases exists. With `None`, it is an error only
        /// if the whole request then has no effect.
        must_exist: Option<bool>,
    },
    /// Deletes the indices.
    RemoveIndex {
        /// The indices.
        indices: Vec<String>,
    },
}

/// Returns the alias property that a body key names, in any of its spellings.
pub fn property(key: &str) -> Option<&str> {
    match key {
        "filter" | "routing" | "index_routing" | "search_routing" | "is_write_index"
        | "is_hidden" => Some(key),
        "indexRouting" | "index-routing" => Some("index_routing"),
        "searchRouting" | "search-routing" => Some("search_routing"),
        _ => None,
    }
}

/// Parses the definition of an alias.
///
/// # Errors
/// The filter is not a query, or the index routing has several values.
pub fn read(alias: &str, body: &Value) -> Result<AliasMetadata> {
    let given = body
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(_, value)| !value.is_null() && **value != json!({}));
    let metadata = AliasMetadata::from_json(
        &given
            .filter_map(|(key, value)| Some((property(key)?, value.clone())))
            .collect(),
    );
    if metadata
        .index_routing
        .as_deref()
        .is_some_and(|routing| routing.contains(','))
    {
        return Err(Error::illegal_argument(format!(
            "alias [{alias}] has several index routing values associated with it"
        )));
    }
    if let Some(filter) = &metadata.filter {
        Query::parse(filter).map_err(|error| Error::IllegalArgument {
            reason: format!("failed to parse filter for alias [{alias}]"),
            cause: Some(Box::new(error)),
        })?;
    }
    Ok(metadata)
}

/// Applies all actions atomically.
///
/// # Errors
/// No such index; an invalid name; missing aliases to remove; a block.
#[tandem_common::boxed]
pub async fn update(
    services: &Services,
    context: &Context,
    actions: &[AliasAction],
) -> Result<Acknowledged> {
    if actions.is_empty() {
        return Err(Error::illegal_argument("No action specified"));
    }
    let state = services.cluster.state();
    let mut changes = Vec::new();
    for action in actions {
        require_indices(services, context, action)?;
        plan(&state, action, &mut changes)?;
    }
    for change in &changes {
        if let AliasChange::Add { alias, .. } | AliasChange::Remove { alias, .. } = change {
            access::require_index(&services.access, context, &[ACTION], alias)?;
            context.audit.add_subject("alias", alias);
        }
        if let AliasChange::RemoveIndex { uuid } = change
            && let Some(index) = state.index_by_uuid(uuid)
        {
            context.audit.add_subject("deleted_index", &index.name);
        }
    }
    if changes.is_empty()
        && let Some(missing) = only_missing(actions)
    {
        return Err(Error::AliasesNotFound { aliases: missing });
    }
    if !changes.is_empty() {
        services
            .cluster
            .submit(context, Command::UpdateAliases(UpdateAliases { changes }))
            .await?;
    }
    Ok(Acknowledged { acknowledged: true })
}

fn require_indices(services: &Services, context: &Context, action: &AliasAction) -> Result<()> {
    match action {
        AliasAction::Add { indices, .. } | AliasAction::Remove { indices, .. } => {
            access::require_all(&services.access, context, &[ACTION], &expression(indices))
        }
        AliasAction::RemoveIndex { indices } => access::require_all(
            &services.access,
            context,
            &[ACTION, "indices:admin/delete"],
            &expression(indices),
        ),
    }
}

fn expression(indices: &[String]) -> IndexNames {
    IndexNames {
        names: indices.to_vec(),
        options: IndicesOptions {
            expand_closed: true,
            allow_no_indices: false,
            ..IndicesOptions::default()
        },
    }
}

/// Returns the named aliases if every action is a removal without `must_exist`.
fn only_missing(actions: &[AliasAction]) -> Option<Vec<String>> {
    let mut missing = Vec::new();
    for action in actions {
        match action {
            AliasAction::Remove {
                aliases,
                must_exist: None,
                ..
            } => missing.extend(aliases.iter().cloned()),
            _ => return None,
        }
    }
    Some(missing)
}

fn plan(state: &ClusterState, action: &AliasAction, changes: &mut Vec<AliasChange>) -> Result<()> {
    match action {
        AliasAction::Add {
            indices,
            aliases,
            body,
        } => {
            for alias in aliases {
                // A clash with an index name can be checked only after the other actions, which may
                // remove that index.
                index_names::validate_alias(alias)?;
                let metadata = read(alias, body)?;
                for index in concrete(state, indices)? {
                    budget::reserve(changes.len() * CHANGE_BYTES);
                    changes.push(AliasChange::Add {
                        uuid: index.uuid.clone(),
                        alias: alias.clone(),
                        metadata: metadata.clone(),
                    });
                }
            }
        }
        AliasAction::Remove {
            indices,
            aliases,
            must_exist,
        } => {
            let before = changes.len();
            for index in concrete(state, indices)? {
                let goes = |name: &&String| {
                    aliases
                        .iter()
                        .any(|pattern| pattern == "_all" || pattern::matches(pattern, name))
                };
                for alias in index.aliases.keys().filter(goes) {
                    changes.push(AliasChange::Remove {
                        uuid: index.uuid.clone(),
                        alias: alias.clone(),
                    });
                }
            }
            if *must_exist == Some(true) && changes.len() == before {
                return Err(Error::AliasesNotFound {
                    aliases: aliases.clone(),
                });
            }
        }
        AliasAction::RemoveIndex { indices } => {
            changes.extend(concrete(state, indices)?.into_iter().map(|index| {
                AliasChange::RemoveIndex {
                    uuid: index.uuid.clone(),
                }
            }));
        }
    }
    Ok(())
}

/// Resolves an expression to indices, without matching aliases.
fn concrete(state: &ClusterState, indices: &[String]) -> Result<Vec<Arc<IndexMetadata>>> {
    let found = resolve::indices(state, &expression(indices), Purpose::Delete)?;
    for index in &found {
        if let Some((stream, _)) = state.data_stream_of(&index.name) {
            return Err(Error::illegal_argument(format!(
                "The provided expressions [{}] match a backing index belonging to data stream [{stream}]. Data streams and their backing \
                 indices don't support aliases.",
                indices.join(",")
            )));
        }
        resolve::refuse_blocked(&index.name, state.metadata_blocks(index))?;
    }
    Ok(found)
}

/// The aliases that a request found.
#[derive(Clone, Debug, Default)]
pub struct GetAliasesResponse {
    /// The requested aliases of each index, sorted by name.
    pub indices: BTreeMap<String, BTreeMap<String, AliasMetadata>>,
    /// The requested names without wildcards that no index has as an alias, in order.
    pub missing: Vec<String>,
}

/// Returns the aliases of the matching indices: all of them, or those that match `names`. If
/// `names` is empty, indices without aliases are listed too.
///
/// # Errors
/// No such index.
#[tandem_common::boxed]
pub async fn get(
    services: &Services,
    indices: IndexNames,
    names: &[String],
    view: View,
) -> Result<GetAliasesResponse> {
    let all = names.is_empty() || names.iter().any(|name| name == "_all");
    let mut response = GetAliasesResponse::default();
    let parts = NamePart::read(names);
    let state = services.cluster.state();
    let mut found = resolve::indices(&state, &indices, Purpose::Metadata)?;
    // A request without indices reaches a branch through the prefix of an alias.
    if indices
        .names
        .iter()
        .all(|name| name == "_all" || name == "*")
    {
        let drills = names.iter().filter_map(|name| state.drill_over(name));
        found.extend(drills.flat_map(|drill| state.branch_of(drill)).cloned());
    }
    for index in &found {
        let index = view.of(&state, index);
        let asked = index
            .aliases
            .iter()
            .filter(|(alias, _)| all || is_asked_for(&parts, alias));
        let matching: BTreeMap<String, AliasMetadata> = asked
            .map(|(name, alias)| (name.clone(), alias.clone()))
            .collect();
        if names.is_empty() || !matching.is_empty() {
            response.indices.insert(index.name.clone(), matching);
        }
    }
    for part in &parts {
        if let NamePart::Name(name) = *part
            && is_asked_for(&parts, name)
            && !response
                .indices
                .values()
                .any(|aliases| aliases.contains_key(name))
        {
            response.missing.push(name.to_owned());
        }
    }
    response.missing.sort_unstable();
    Ok(response)
}

/// One part of a list of alias names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NamePart<'a> {
    Name(&'a str),
    Pattern(&'a str),
    /// An exclusion. Before the first pattern, the leading minus of a name without a wildcard is
    /// part of that name.
    Excluded(&'a str),
}

impl NamePart<'_> {
    fn read(names: &[String]) -> Vec<NamePart<'_>> {
        let mut behind_pattern = false;
        let mut parts = Vec::with_capacity(names.len());
        for name in names {
            let wild = name.contains('*') || name == "_all";
            parts.push(match name.strip_prefix('-') {
                Some(excluded) if behind_pattern || wild => NamePart::Excluded(excluded),
                _ if wild => NamePart::Pattern(name),
                _ => NamePart::Name(name),
            });
            behind_pattern |= wild;
        }
        parts
    }
}

fn is_asked_for(parts: &[NamePart<'_>], alias: &str) -> bool {
    parts.iter().fold(false, |asked, part| match part {
        NamePart::Name(name) | NamePart::Pattern(name) => asked || pattern::matches(name, alias),
        NamePart::Excluded(excluded) => asked && !pattern::matches(excluded, alias),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exclusion_applies_only_after_a_wildcard() {
        let asked = |names: &[&str], alias: &str| {
            let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
            is_asked_for(&NamePart::read(&names), alias)
        };
        assert!(asked(&["al*", "-al1"], "al2") && !asked(&["al*", "-al1"], "al1"));
        assert!(!asked(&["-al1"], "al1") && asked(&["al1", "x"], "al1"));
        assert!(!asked(&["al1", "-a*"], "al1"));
    }
}
