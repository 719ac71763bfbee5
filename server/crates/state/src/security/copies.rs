//! The sources of an index that was restored or resized under other names. Document and field rules
//! go by name, and must follow the documents.
//!
//! They are an index setting, so snapshots, the archive, followers, drills and further copies carry
//! them like any other.

use super::{IndexPermission, SecurityDocument};
use crate::streams::split_backing_name;
use crate::{ClusterState, IndexMetadata};
use std::collections::BTreeSet;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::RULES_OF;
use tandem_common::{Error, Result, Settings, feature_level, pattern};

/// No name of an index or alias has it.
const SEPARATOR: &str = "|";

/// An index that another is a copy of. It need not exist any more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopySource {
    /// Its name.
    pub name: String,
    /// The aliases that it had.
    pub aliases: BTreeSet<String>,
}

impl CopySource {
    /// Describes an index with the aliases that a backup of it has. Those of the present index of
    /// that name are added.
    pub fn new<'a>(
        state: &'a ClusterState,
        name: &str,
        aliases: impl IntoIterator<Item = &'a String>,
    ) -> Self {
        let present = state
            .indices
            .get(name)
            .into_iter()
            .flat_map(|index| index.aliases.keys());
        Self {
            name: name.to_owned(),
            aliases: aliases.into_iter().chain(present).cloned().collect(),
        }
    }

    /// Iterates over its name, its data stream, the aliases that it had, and those that an index of
    /// its name has now.
    pub fn names<'a>(&'a self, state: &'a ClusterState) -> impl Iterator<Item = &'a str> {
        let present = state
            .indices
            .get(&self.name)
            .into_iter()
            .flat_map(|index| index.aliases.keys());
        let stream = split_backing_name(&self.name).map(|(stream, _)| stream);
        [&self.name]
            .into_iter()
            .chain(&self.aliases)
            .chain(present)
            .map(String::as_str)
            .chain(stream)
    }

    /// Records it in the settings of its copy, which has this name and these aliases. It is not
    /// needed if the copy has all its names.
    pub fn pass_rules_on<'a>(
        &self,
        state: &ClusterState,
        name: &str,
        aliases: impl Iterator<Item = &'a String>,
        settings: &mut Settings,
    ) {
        if state.security.is_none() || state.feature_level < feature_level::INHERITED_RULES {
            return;
        }
        let aliases: BTreeSet<&String> = aliases.collect();
        if name == self.name && self.aliases.iter().all(|alias| aliases.contains(alias)) {
            return;
        }

        let names: Vec<&str> = [&self.name]
            .into_iter()
            .chain(&self.aliases)
            .map(String::as_str)
            .collect();
        let own = names.join(SEPARATOR);
        let mut sources = settings.list(RULES_OF.key).unwrap_or_default();
        sources.retain(|source| *source != own);
        sources.push(own);
        settings.insert(RULES_OF.key, SettingValue::List(sources));
    }

    fn parse(text: &str) -> Self {
        let mut names = text.split(SEPARATOR).map(str::to_owned);
        Self {
            name: names.next().unwrap_or_default(),
            aliases: names.collect(),
        }
    }
}

impl IndexMetadata {
    /// Returns the indices whose rules it keeps, the nearest first.
    pub fn copy_sources(&self) -> Vec<CopySource> {
        let sources = self.settings.list(RULES_OF.key).unwrap_or_default();
        sources
            .iter()
            .rev()
            .map(|text| CopySource::parse(text))
            .collect()
    }
}

impl ClusterState {
    /// Whether a document rule, a field rule or a mask of some role may apply to an index because
    /// of its sources.
    pub fn may_inherit_rules(&self, index: &IndexMetadata) -> bool {
        let Some(document) = &self.security else {
            return false;
        };
        index
            .copy_sources()
            .iter()
            .any(|source| document.may_restrict(&source.names(self).collect::<Vec<_>>()))
    }

    /// Refuses a follower cluster of feature level `level` that would show what the rules of a
    /// copy's source hide.
    ///
    /// # Errors
    /// The index needs a higher level. Followers of every release pause on this error.
    pub fn check_follower_level(&self, index: &IndexMetadata, level: u32) -> Result<()> {
        if level < feature_level::INHERITED_RULES && self.may_inherit_rules(index) {
            return Err(Error::illegal_argument(format!(
                "[{}] cannot be followed until all nodes of the follower cluster are upgraded: the document and field rules that it keeps \
                 from its source require feature level [{}]",
                index.name,
                feature_level::INHERITED_RULES
            )));
        }
        index.check_follower_level(level)
    }
}

impl SecurityDocument {
    /// Whether a role may have a document rule, a field rule or a mask on one of these names, for
    /// some user.
    pub fn may_restrict(&self, names: &[&str]) -> bool {
        // From a regular expression, a `?` or an attribute of the user on, a pattern is taken to
        // match anything.
        let may_match = |text: &String| {
            let wildcard = text
                .find(['/', '?', '$', '<'])
                .map_or_else(|| text.clone(), |at| format!("{}*", &text[..at]));
            names.iter().any(|name| pattern::matches(&wildcard, name))
        };
        let mut entries = self.roles.values().flat_map(|role| &role.index_permissions);
        entries.any(|entry: &IndexPermission| {
            entry.restricts() && entry.index_patterns.iter().any(may_match)
        })
    }
}
