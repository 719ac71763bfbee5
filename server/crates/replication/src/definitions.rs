//! The ingest pipelines, stored scripts and lifecycle policies that indices depend on: those that a leader sends, and those that a follower
//! lacks.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::script::StoredScripts;
use tandem_common::settings::catalogue::{DEFAULT_PIPELINE, DEFAULT_SEARCH_PIPELINE, FINAL_PIPELINE};
use tandem_state::{ClusterState, IndexMetadata};

/// The value of a pipeline setting that means no pipeline.
const NONE: &str = "_none";

/// The definitions of a cluster, as sent to a follower.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Definitions {
    pub(crate) pipelines: BTreeMap<String, Arc<Value>>,
    pub(crate) scripts: Arc<StoredScripts>,
    pub(crate) policies: BTreeMap<String, Value>,
}

impl Definitions {
    pub(crate) fn of(state: &ClusterState) -> Self {
        let policies = state.lifecycle.policies.iter().map(|(id, policy)| (id.clone(), policy.definition.clone())).collect();
        Self { pipelines: state.ingest_pipelines.clone(), scripts: Arc::clone(&state.scripts), policies }
    }
}

/// Returns (these pipelines and all that they call, the stored scripts that any of them runs). Pure.
pub(crate) fn with_needs(stored: &BTreeMap<String, Arc<Value>>, mut waiting: Vec<String>) -> (BTreeSet<String>, BTreeSet<String>) {
    let (mut pipelines, mut scripts) = (BTreeSet::new(), BTreeSet::new());
    while let Some(id) = waiting.pop() {
        let definition = stored.get(&id);
        if pipelines.insert(id)
            && let Some(definition) = definition
        {
            let needs = tandem_ingest::needs(definition);
            waiting.extend(needs.pipelines);
            scripts.extend(needs.scripts);
        }
    }
    (pipelines, scripts)
}

/// The definitions that an index needs to behave as it did on its leader, and that this cluster lacks.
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
    /// Finds what an index lacks. `leader_policy` is empty if the leader index is not known to have one. Pure.
    pub(crate) fn of(state: &ClusterState, index: &IndexMetadata, leader_policy: &str) -> Self {
        let is_named = |id: &&str| !id.is_empty() && *id != NONE;
        let own = [DEFAULT_PIPELINE.text(&index.settings), FINAL_PIPELINE.text(&index.settings)];
        let (mut pipelines, mut scripts) =
            with_needs(&state.ingest_pipelines, own.into_iter().filter(is_named).map(str::to_owned).collect());
        pipelines.retain(|id| !state.ingest_pipelines.contains_key(id));
        scripts.retain(|id| !state.scripts.contains_key(id));
        let search =
            Some(DEFAULT_SEARCH_PIPELINE.text(&index.settings)).filter(is_named).filter(|id| !state.search_pipelines.contains_key(*id));
        let policy = Some(leader_policy).filter(|id| !id.is_empty() && !state.lifecycle.managed.contains_key(&index.uuid));
        let stream = state.stream_writing_to(&index.name).filter(|stream| state.templates.for_stream(stream).is_err());
        Self {
            pipelines,
            scripts,
            search_pipelines: search.map(str::to_owned).into_iter().collect(),
            policies: policy.map(str::to_owned).into_iter().collect(),
            template_for: stream.cloned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn pipeline_dependencies_are_transitive_and_may_be_cyclic() {
        let calls = |id: &str| json!({"pipeline": {"name": id}});
        let stored = BTreeMap::from([
            ("a".to_owned(), Arc::new(json!({"processors": [calls("b"), calls("missing")]}))),
            ("b".to_owned(), Arc::new(json!({"processors": [calls("a"), {"script": {"id": "s"}}]}))),
            ("other".to_owned(), Arc::new(json!({"processors": [{"script": {"id": "t"}}]}))),
        ]);
        let (pipelines, scripts) = with_needs(&stored, vec!["a".into()]);
        assert_eq!(
            (Vec::from_iter(pipelines), Vec::from_iter(scripts)),
            (vec!["a".to_owned(), "b".into(), "missing".into()], vec!["s".to_owned()])
        );
    }
}
