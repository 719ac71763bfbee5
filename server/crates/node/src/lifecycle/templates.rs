//! Finds the policy whose `ism_template` applies to an index.

use super::policy::{Policy, Template};
use std::sync::Arc;
use tandem_common::settings::catalogue::{AUTO_MANAGE, OLD_AUTO_MANAGE};
use tandem_common::{Error, Result, pattern};
use tandem_state::lifecycle::{Lifecycle, StoredPolicy};
use tandem_state::{ClusterState, IndexMetadata};

/// The templates of all policies, highest priority first.
pub(super) struct Templates(Vec<(Template, Arc<StoredPolicy>)>);

impl Templates {
    pub(super) fn of(lifecycle: &Lifecycle) -> Self {
        let mut all = Vec::new();
        for stored in lifecycle.policies.values() {
            let templates = Policy::parse(&stored.definition)
                .map(|policy| policy.templates)
                .unwrap_or_default();
            all.extend(
                templates
                    .into_iter()
                    .map(|template| (template, Arc::clone(stored))),
            );
        }
        all.sort_by_key(|(template, _)| std::cmp::Reverse(template.priority));
        Self(all)
    }

    /// Returns the policies whose patterns match the index, highest priority first. The flag is
    /// whether the template is older than the index.
    pub(super) fn matching<'a>(
        &'a self,
        state: &'a ClusterState,
        index: &'a IndexMetadata,
    ) -> impl Iterator<Item = (&'a StoredPolicy, bool)> {
        let name = match state.data_stream_of(&index.name) {
            Some((stream, _)) => Some(stream),
            None => Some(&index.name).filter(|name| !name.starts_with('.') && !index.is_hidden()),
        };
        let name = if AUTO_MANAGE.get(&index.settings) && OLD_AUTO_MANAGE.get(&index.settings) {
            name
        } else {
            None
        };
        let matching = self
            .0
            .iter()
            .filter(move |(template, _)| name.is_some_and(|name| template.matches(name)));
        matching.map(|(template, policy)| {
            (
                &**policy,
                template
                    .since
                    .is_some_and(|since| since <= index.creation_date),
            )
        })
    }

    /// Rejects a policy whose template overlaps another one of the same priority.
    pub(super) fn check_overlap(&self, id: &str, policy: &Policy) -> Result<()> {
        let overlaps = |new: &&Template| {
            self.0.iter().any(|(old, owner)| {
                owner.id != id && old.priority == new.priority && old.overlaps(new)
            })
        };
        policy.templates.iter().find(overlaps).map_or(Ok(()), |Template { patterns, priority, .. }| {
            Err(Error::illegal_argument(format!(
                "New policy {id} has an ISM template with index pattern [{}] matching existing policy templates, please use a different priority than {priority}",
                patterns.join(", ")
            )))
        })
    }
}

impl Template {
    fn included(&self) -> impl Iterator<Item = &String> {
        self.patterns
            .iter()
            .filter(|pattern| !pattern.starts_with('-'))
    }

    fn excludes(&self, name: &str) -> bool {
        self.patterns
            .iter()
            .filter_map(|pattern| pattern.strip_prefix('-'))
            .any(|excluded| pattern::matches(excluded, name))
    }

    fn matches(&self, name: &str) -> bool {
        self.included()
            .any(|included| pattern::matches(included, name))
            && !self.excludes(name)
    }

    fn overlaps(&self, other: &Self) -> bool {
        let mut ours = self.included().filter(|pattern| !other.excludes(pattern));
        ours.any(|ours| {
            other
                .included()
                .any(|theirs| !self.excludes(theirs) && pattern::overlap(ours, theirs))
        })
    }
}
