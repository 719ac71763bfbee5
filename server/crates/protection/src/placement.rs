//! Finds the indices and templates whose allocation filters no node of this cluster satisfies.
//! Pure.
//!
//! A started shard stays where it is in spite of such a filter, but no new copy of it can be
//! placed, and no index from such a template.

use crate::findings::{Findings, NAMED_MAX, with_rest};
use tandem_api::problem::ProblemKind;
use tandem_common::Settings;
use tandem_state::definitions::Needed;
use tandem_state::groups::Group;
use tandem_state::{ClusterState, node_filters};

impl Findings {
    /// Adds a problem if the filters of these followers cannot be satisfied. Those that do not
    /// follow have been reported already.
    pub(crate) fn add_index_filters<'a>(
        &mut self,
        state: &ClusterState,
        names: impl Iterator<Item = &'a String>,
    ) {
        let indices = names
            .filter(|name| !self.not_followed.contains_key(*name))
            .filter_map(|name| state.indices.get(name));
        let found: Vec<String> = indices
            .filter_map(|index| describe(state, "index", &index.name, &index.settings))
            .collect();
        self.add_unsatisfied(&found);
    }

    /// Adds a problem if the filters of a group's members, or of the templates that it keeps,
    /// cannot be satisfied.
    pub(crate) fn add_group_filters(&mut self, state: &ClusterState, group: &Group, kept: &Needed) {
        self.add_index_filters(
            state,
            state.members_of(group).into_iter().map(|index| &index.name),
        );

        let templates = &state.templates;
        let mut found = Vec::new();
        for (name, template) in templates
            .composable
            .iter()
            .filter(|(name, _)| kept.has("index_templates", name))
        {
            found.extend(describe(
                state,
                "index template",
                name,
                &templates.layers_of(template).settings,
            ));
        }
        for (name, component) in templates
            .components
            .iter()
            .filter(|(name, _)| kept.has("component_templates", name))
        {
            found.extend(
                component
                    .template
                    .settings
                    .as_ref()
                    .and_then(|settings| describe(state, "component template", name, settings)),
            );
        }
        for (name, template) in templates
            .legacy
            .iter()
            .filter(|(name, _)| kept.has("legacy_templates", name))
        {
            found.extend(describe(state, "legacy template", name, &template.settings));
        }
        self.add_unsatisfied(&found);
    }

    fn add_unsatisfied(&mut self, found: &[String]) {
        if !found.is_empty() {
            let (first, rest) = found.split_at(found.len().min(NAMED_MAX));
            self.add(
                ProblemKind::MetadataDiffers,
                format!(
                    "no node here satisfies the allocation filters of {}",
                    with_rest(first.join("; "), rest.len())
                ),
            );
        }
    }
}

fn describe(state: &ClusterState, kind: &str, name: &str, settings: &Settings) -> Option<String> {
    node_filters::unsatisfied(state, settings).map(|filters| format!("{kind} [{name}]: {filters}"))
}
