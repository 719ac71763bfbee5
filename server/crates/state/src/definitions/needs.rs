//! Which definitions a definition, an index or a group depends on.

use super::{Kind, plural};
use crate::groups::Group;
use crate::{ClusterState, IndexMetadata};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use tandem_common::pattern;
use tandem_common::settings::catalogue::{
    DEFAULT_PIPELINE, DEFAULT_SEARCH_PIPELINE, FINAL_PIPELINE,
};

/// Returns these definitions and all that they need, each after what it needs of other kinds.
/// `body_of` looks a definition up.
pub fn with_needs(
    mut waiting: Vec<(Kind, String)>,
    body_of: &dyn Fn(Kind, &str) -> Option<Value>,
) -> BTreeSet<(Kind, String)> {
    let mut all = BTreeSet::new();
    while let Some((kind, name)) = waiting.pop() {
        if all.insert((kind, name.clone()))
            && let Some(body) = body_of(kind, &name)
        {
            waiting.extend(
                named_in(kind, &body)
                    .into_iter()
                    .filter_map(|(kind, name)| Some((kind, name.as_str()?.to_owned()))),
            );
        }
    }
    all
}

/// Returns the places in a definition that may name another. A pipeline that a template chooses is
/// not known.
fn named_in(kind: Kind, body: &Value) -> Vec<(Kind, &Value)> {
    let mut named = Vec::new();
    if kind == Kind::IndexTemplate {
        named.extend(
            body["composed_of"]
                .as_array()
                .into_iter()
                .flatten()
                .map(|name| (Kind::ComponentTemplate, name)),
        );
    } else if kind == Kind::IngestPipeline {
        for (processor, options) in all_processors(body) {
            let is_called = processor == "pipeline"
                && options["name"]
                    .as_str()
                    .is_some_and(|name| !name.contains("{{"));
            if is_called {
                named.push((Kind::IngestPipeline, &options["name"]));
            }
            if processor == "script" {
                named.push((Kind::Script, &options["id"]));
            }
            named.push((Kind::Script, &options["if"]["id"]));
        }
    }
    named
}

/// The types and options of a list of processors, in the order in which they run.
pub fn listed_processors(list: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let items = list
        .as_array()
        .map_or(std::slice::from_ref(list), Vec::as_slice);
    items
        .iter()
        .filter_map(Value::as_object)
        .flatten()
        .map(|(kind, options)| (kind.as_str(), options))
}

/// The types and options of the processors of an ingest pipeline, at any depth.
pub fn all_processors(definition: &Value) -> Vec<(&str, &Value)> {
    let mut all = Vec::new();
    let mut lists = vec![&definition["processors"], &definition["on_failure"]];
    while let Some(list) = lists.pop() {
        for (kind, options) in listed_processors(list) {
            lists.extend([&options["on_failure"], &options["processor"]]);
            all.push((kind, options));
        }
    }
    all
}

/// Returns the pipelines that these indices name, with all that they need.
fn needed_by<'a>(
    state: &ClusterState,
    indices: impl IntoIterator<Item = &'a IndexMetadata>,
) -> BTreeSet<(Kind, String)> {
    let named = indices.into_iter().flat_map(|index| {
        [
            (Kind::IngestPipeline, DEFAULT_PIPELINE.text(&index.settings)),
            (Kind::IngestPipeline, FINAL_PIPELINE.text(&index.settings)),
            (
                Kind::SearchPipeline,
                DEFAULT_SEARCH_PIPELINE.text(&index.settings),
            ),
        ]
    });
    let named = named
        .filter(|(_, id)| !id.is_empty() && *id != "_none")
        .map(|(kind, id)| (kind, id.to_owned()))
        .collect();
    with_needs(named, &|kind, id| match kind {
        Kind::IngestPipeline => state
            .ingest_pipelines
            .get(id)
            .map(|body| Value::clone(body)),
        _ => None,
    })
}

/// The definitions that an index needs to behave as it did on its leader, and that this cluster
/// lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Lacks {
    /// Its default and final pipeline, and those that they call. Writes fail without them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub pipelines: BTreeSet<String>,
    /// The stored scripts that these pipelines run.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub scripts: BTreeSet<String>,
    /// Its default search pipeline.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub search_pipelines: BTreeSet<String>,
    /// The policy of the leader index, if no policy manages the index here.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub policies: BTreeSet<String>,
    /// Its data stream, if no index template lets it roll over.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub template_for: Option<String>,
}

impl Lacks {
    /// Finds what an index lacks. `leader_policy` is empty if the leader index is not known to have
    /// one.
    pub fn of(state: &ClusterState, index: &IndexMetadata, leader_policy: &str) -> Self {
        let policy = Some(leader_policy)
            .filter(|id| !id.is_empty() && !state.lifecycle.managed.contains_key(&index.uuid));
        let stream = state
            .stream_writing_to(&index.name)
            .filter(|stream| state.templates.for_stream(stream).is_err());
        let mut lacks = Self {
            policies: policy.map(str::to_owned).into_iter().collect(),
            template_for: stream.cloned(),
            ..Self::default()
        };
        for (kind, id) in needed_by(state, [index]) {
            match kind {
                Kind::IngestPipeline if !state.ingest_pipelines.contains_key(&id) => {
                    lacks.pipelines.insert(id)
                }
                Kind::SearchPipeline if !state.search_pipelines.contains_key(&id) => {
                    lacks.search_pipelines.insert(id)
                }
                Kind::Script if !state.scripts.contains_key(&id) => lacks.scripts.insert(id),
                _ => continue,
            };
        }
        lacks
    }
}

/// The definitions that a group depends on, as patterns for the [`plural`] of their kind and for
/// their name.
pub struct Needed(Vec<(String, String)>);

impl Needed {
    /// Returns what the rule of a group keeps, and what its indices name.
    pub fn by(state: &ClusterState, group: &Group) -> Self {
        if group.options.standby {
            return Self(vec![("*".to_owned(), "*".to_owned())]);
        }
        let mut needed = needed_by(
            state,
            state.members_of(group).into_iter().map(|index| &**index),
        );
        needed.extend(
            state
                .followers_of(group)
                .into_iter()
                .filter_map(|(_, entry)| Some((Kind::Policy, entry.leader_policy.clone()?))),
        );
        for kind in Kind::ALL {
            needed.extend(
                group
                    .rule
                    .patterns_of(*kind)
                    .iter()
                    .map(|pattern| (*kind, pattern.clone())),
            );
        }
        Self(
            needed
                .into_iter()
                .map(|(kind, name)| (plural(kind.name()), name))
                .collect(),
        )
    }

    /// Whether the group depends on none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether it depends on this one.
    pub fn has(&self, kinds: &str, name: &str) -> bool {
        self.0
            .iter()
            .any(|(of, wanted)| pattern::matches(of, kinds) && pattern::matches(wanted, name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn pipeline_dependencies_are_found_at_any_depth_and_may_be_cyclic() {
        let calls = |id: &str| json!({"pipeline": {"name": id}});
        let inner = json!({"pipeline": {"name": "b", "if": {"id": "condition"}, "on_failure": [{"script": {"id": "handler"}}]}});
        let stored = json!({
            "a": {"processors": [{"foreach": {"processor": inner}}, calls("{{b}}"), {"script": "ctx.a = 1"}]},
            "b": {"processors": [calls("a"), {"script": {"id": "s"}}], "on_failure": [calls("missing")]},
            "other": {"processors": [{"script": {"id": "t"}}]},
        });
        let found = with_needs(vec![(Kind::IngestPipeline, "a".into())], &|_, id| {
            stored.get(id).cloned()
        });
        assert_eq!(
            Vec::from_iter(found.iter().map(|(_, id)| id)),
            ["condition", "handler", "s", "a", "b", "missing"]
        );
    }
}
