//! Resolves the index names of a restore, each to the mark that it comes from. Aliases and data
//! streams are as they were then.

use super::selection::Selection;
use super::{At, listed, undo};
use crate::format::{Catalogue, MarkId};
use std::collections::BTreeMap;
use tandem_action::snapshots::restore_plan::{Selected, select};
use tandem_common::{Error, IndexUuid, Result, pattern};
use tandem_state::resolve::{IndexNames, IndicesOptions};
use tandem_state::streams::split_backing_name;

/// The names and patterns of a request.
pub(super) struct IndexExpression<'a> {
    pub(super) included: Vec<&'a str>,
    excluded: Vec<&'a str>,
}

impl<'a> IndexExpression<'a> {
    pub(super) fn new(names: &'a [String]) -> Self {
        let mut expression = Self {
            included: Vec::new(),
            excluded: Vec::new(),
        };
        for name in names {
            match name.strip_prefix('-') {
                Some(excluded) => expression.excluded.push(excluded),
                None if name == "_all" => expression.included.push("*"),
                None => expression.included.push(name.trim_start_matches('+')),
            }
        }
        if expression.included.is_empty() && !names.is_empty() {
            expression.included.push("*");
        }
        expression
    }

    pub(super) fn excludes(&self, index: &str, aliases: &[String]) -> bool {
        self.excluded
            .iter()
            .any(|part| matched_name(part, index, aliases).is_some())
    }
}

/// Returns the name by which a name or pattern reaches an index: that of its data stream, its own,
/// or an alias.
pub(super) fn matched_name<'a>(
    part: &str,
    index: &'a str,
    aliases: &'a [String],
) -> Option<&'a str> {
    let mut names = stream_name(index)
        .into_iter()
        .chain([index])
        .chain(aliases.iter().map(String::as_str));
    names.find(|name| pattern::matches(part, name))
}

pub(super) fn stream_name(index: &str) -> Option<&str> {
    split_backing_name(index).map(|(stream, _)| stream)
}

impl Selection<'_> {
    /// Returns the indices that the request names, sorted by name.
    #[tandem_common::boxed]
    pub(super) async fn resolve_names(&mut self) -> Result<Vec<(Selected, IndexUuid, MarkId)>> {
        if self.request.at == At::BeforeDeletion {
            return self.resolve_deleted().await;
        }
        let catalogue = self.catalogue(self.mark).await?;
        let uuids: BTreeMap<&String, &IndexUuid> = catalogue
            .visible_indices()
            .map(|index| (&index.name, &index.uuid))
            .collect();
        let options = IndicesOptions {
            allow_no_indices: self.request.is_whole(),
            ..IndicesOptions::default()
        };
        let names = self
            .request
            .indices
            .iter()
            .flat_map(|name| expand_aliases(&catalogue, name))
            .collect();
        let selected = match select(
            &Vec::from_iter(uuids.keys().copied()),
            &IndexNames { names, options },
        ) {
            Err(Error::IndexNotFound { index }) => {
                return Err(self.not_found(&format!("index [{index}]")));
            }
            selected => selected?,
        };
        let request = self.request;
        let expression = IndexExpression::new(&request.indices);
        let mut unselected = Vec::new();
        for index in catalogue.visible_indices().filter(|index| {
            selected
                .binary_search_by(|one| one.name.cmp(&index.name))
                .is_err()
        }) {
            let aliases: Vec<String> = index.aliases.keys().cloned().collect();
            let is_reached = expression
                .included
                .iter()
                .any(|part| matched_name(part, &index.name, &aliases).is_some());
            if is_reached && !expression.excludes(&index.name, &aliases) {
                unselected.push(index.name.clone());
            }
        }
        if !unselected.is_empty() {
            self.warnings
                .push(format!("a pattern matches these indices only by an alias; name them to restore them too: {}", listed(&unselected)));
        }
        Ok(selected
            .iter()
            .map(|one| (one.clone(), uuids[&one.name].clone(), self.mark))
            .collect())
    }

    #[tandem_common::boxed]
    async fn resolve_deleted(&mut self) -> Result<Vec<(Selected, IndexUuid, MarkId)>> {
        let request = self.request;
        let expression = IndexExpression::new(&request.indices);
        let state = self.state;
        let mut choices = Vec::new();
        for part in &expression.included {
            let found = undo::choose(
                &self.events,
                request,
                part,
                |index| state.indices.contains_key(index),
                &mut self.warnings,
            )?;
            if found.is_empty() {
                return Err(self.not_found(&format!("index [{part}]")));
            }
            choices.extend(found);
        }
        let mut resolved = BTreeMap::<String, (Selected, IndexUuid, MarkId)>::new();
        for mut choice in choices {
            if let Some(mark) = choice.whole_at {
                let catalogue = self.catalogue(mark).await?;
                for index in catalogue.visible_indices() {
                    let aliases: Vec<String> = index.aliases.keys().cloned().collect();
                    if matched_name(&choice.name, &index.name, &aliases).is_some()
                        && !expression.excludes(&index.name, &aliases)
                    {
                        choice
                            .indices
                            .entry(index.name.clone())
                            .or_insert_with(|| (index.uuid.clone(), mark));
                    }
                }
            }
            for (name, (uuid, mark)) in choice.indices {
                // Of two names for one index, the earlier mark undoes both deletions.
                if resolved
                    .get(&name)
                    .is_some_and(|(_, _, known)| *known <= mark)
                {
                    continue;
                }
                let named = if stream_name(&name) == Some(choice.name.as_str()) {
                    &choice.name
                } else {
                    &name
                };
                let selected = select(
                    &[&name],
                    &IndexNames {
                        names: vec![named.clone()],
                        ..IndexNames::default()
                    },
                )?
                .pop();
                resolved.extend(selected.map(|selected| (name, (selected, uuid, mark))));
            }
        }
        Ok(resolved.into_values().collect())
    }
}

/// Replaces a name, pattern or exclusion that matches only aliases with their indices.
pub(super) fn expand_aliases(catalogue: &Catalogue, name: &str) -> Vec<String> {
    let (sign, part) = name
        .strip_prefix('-')
        .map_or(("", name), |part| ("-", part));
    let members = catalogue.visible_indices().filter(|index| {
        index
            .aliases
            .keys()
            .any(|alias| pattern::matches(part, alias))
    });
    let expanded: Vec<String> = members
        .map(|index| format!("{sign}{}", index.name))
        .collect();
    if expanded.is_empty()
        || catalogue
            .visible_indices()
            .any(|index| matched_name(part, &index.name, &[]).is_some())
    {
        return vec![name.to_owned()];
    }
    expanded
}
