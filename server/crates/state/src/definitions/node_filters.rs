//! The allocation filters in templates that name nodes. They stay with their cluster, [as those of
//! indices do](crate::node_filters).
//!
//! A leader sends its templates as they are, and the follower exchanges the filters.

use super::stores::text;
use super::{Change, Definitions, Kind};
use crate::ClusterState;
use crate::node_filters::{names_nodes, unsatisfied};
use crate::templates::NewTemplate;
use std::sync::Arc;
use tandem_common::Settings;

impl Definitions {
    /// Gives these templates of a leader the filters that their namesakes have in `state`, in place
    /// of their own.
    pub fn keep_node_filters_of(&mut self, state: &ClusterState) {
        let here = Self::of_templates(&state.templates);
        self.replace_templates(&|theirs| {
            let own = here.change(&theirs.kind, &theirs.name).node_filters();
            // An earlier release has copied the leader's, and a standby could not remove them.
            let is_copied = own == theirs.node_filters() && unsatisfied(state, &own).is_some();
            theirs.with_node_filters(&if is_copied { Settings::new() } else { own })
        });
    }

    pub(super) fn replace_templates(&mut self, replace: &dyn Fn(&Change) -> Change) {
        for kind in Kind::TEMPLATES.map(Kind::name) {
            for (name, text) in self.0.get_mut(kind).into_iter().flatten() {
                if let Some(new) = replace(&Change {
                    kind: kind.to_owned(),
                    name: name.clone(),
                    text: Some(Arc::clone(text)),
                })
                .text
                {
                    *text = new;
                }
            }
        }
    }
}

impl Change {
    /// Returns the filters that name nodes, if the definition is a template.
    pub fn node_filters(&self) -> Settings {
        let Some(mut template) = self.template() else {
            return Settings::new();
        };
        settings_of(&mut template)
            .iter()
            .filter(|(key, _)| names_nodes(key))
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect()
    }

    /// Returns the definition with `filters` in place of its own.
    #[must_use]
    pub fn with_node_filters(&self, filters: &Settings) -> Change {
        if self.node_filters() == *filters {
            self.clone()
        } else {
            self.rewritten(filters)
        }
    }

    /// Whether two definitions are the same, apart from these filters.
    pub fn is_like(&self, other: &Change) -> bool {
        self.name == other.name
            && self.rewritten(&Settings::new()) == other.rewritten(&Settings::new())
    }

    /// A template always gets settings, so that one which had only filters there equals one which
    /// had none.
    pub(super) fn rewritten(&self, filters: &Settings) -> Change {
        let Some(mut template) = self.template() else {
            return self.clone();
        };
        let settings = settings_of(&mut template);
        let kept = settings
            .iter()
            .filter(|(key, _)| !names_nodes(key))
            .chain(filters.iter());
        *settings = kept
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect();
        let text = match &template {
            NewTemplate::Component(component) => text(component),
            NewTemplate::Composable(composable) => text(composable),
            NewTemplate::Legacy(legacy) => text(legacy),
        };
        Change {
            text: Some(text),
            ..self.clone()
        }
    }
}

fn settings_of(template: &mut NewTemplate) -> &mut Settings {
    match template {
        NewTemplate::Component(component) => component.template.settings.get_or_insert_default(),
        NewTemplate::Composable(composable) => composable
            .template
            .get_or_insert_default()
            .settings
            .get_or_insert_default(),
        NewTemplate::Legacy(legacy) => &mut legacy.settings,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::definitions::Digests;
    use crate::{IndexTemplate, TemplateParts};
    use serde_json::json;

    const NAME: &str = "index.routing.allocation.require._name";

    /// A cluster without nodes, whose template requires a node.
    fn requiring(node: Option<&str>) -> ClusterState {
        let parts = node.map(|node| TemplateParts {
            settings: Settings::from_json(&json!({NAME: node})).ok(),
            ..TemplateParts::default()
        });
        let mut state = ClusterState::default();
        let template = IndexTemplate {
            template: parts,
            ..IndexTemplate::default()
        };
        Arc::make_mut(&mut state.templates)
            .composable
            .insert("t".into(), Arc::new(template));
        state
    }

    #[test]
    fn a_follower_keeps_its_own_node_filters_and_drops_those_that_it_has_copied() {
        let east = Some("east");
        let west = Some("west");
        for (theirs, own, kept) in [
            (east, None, None),
            (east, west, west),
            (None, west, west),
            (east, east, None),
        ] {
            let leader = requiring(theirs);
            let mut follower = requiring(own);
            let take = |follower: &ClusterState| {
                let mut there = Definitions::of_cluster(&leader);
                there.keep_node_filters_of(follower);
                there
            };
            take(&follower)
                .change("index_template", "t")
                .apply(&mut follower)
                .unwrap();
            assert_eq!(
                follower
                    .templates
                    .layers_of(&follower.templates.composable["t"])
                    .settings
                    .text(NAME),
                kept
            );
            assert_eq!(take(&follower), Definitions::of_cluster(&follower));
            assert!(
                Digests::without_node_filters(&leader)
                    .differences(&Digests::without_node_filters(&follower))
                    .is_empty()
            );
        }
    }
}
