//! The definitions that an auto-follow rule takes. Deletions are not replicated, because the
//! follower may have had a definition first.

use super::{Change, Definitions, Kind, with_needs};
use crate::{ClusterState, FollowRule, Templates};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result, pattern};

/// What a leader sends to a rule besides its templates. A policy has no user or version, since the
/// follower gives it its own.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct KeptDefinitions {
    pipelines: BTreeMap<String, Arc<Value>>,
    scripts: Arc<StoredScripts>,
    policies: BTreeMap<String, Value>,
}

impl KeptDefinitions {
    /// Returns those of a cluster.
    pub fn of(state: &ClusterState) -> Self {
        let policies = state
            .lifecycle
            .policies
            .iter()
            .map(|(id, policy)| (id.clone(), policy.definition.clone()))
            .collect();
        Self {
            pipelines: state.ingest_pipelines.clone(),
            scripts: Arc::clone(&state.scripts),
            policies,
        }
    }

    fn with(&self, templates: &Templates) -> Definitions {
        let mut all = Definitions::of_templates(templates);
        all.add(Kind::IngestPipeline, &self.pipelines);
        all.add(Kind::Script, self.scripts.iter());
        all.add(Kind::Policy, &self.policies);
        all
    }
}

impl FollowRule {
    /// Returns the names and patterns of the definitions of a kind that the rule takes.
    pub fn patterns_of(&self, kind: Kind) -> &[String] {
        match kind {
            Kind::Script => &self.kept.scripts,
            Kind::IngestPipeline => &self.kept.pipelines,
            Kind::Policy => &self.kept.policies,
            _ if Kind::TEMPLATES.contains(&kind) => &self.templates,
            _ => &[],
        }
    }
}

impl Definitions {
    /// Returns the definitions of a cluster as rules see them.
    pub fn for_rules(state: &ClusterState) -> Self {
        KeptDefinitions::of(state).with(&state.templates)
    }

    /// Parses a leader's [`Templates`] and [`KeptDefinitions`]. What the rule has not asked for is
    /// empty.
    ///
    /// # Errors
    /// They cannot be read.
    pub fn sent_to_rule(templates: &[u8], kept: &[u8]) -> Result<Self> {
        Ok(read::<KeptDefinitions>("definitions", kept)?.with(&read("templates", templates)?))
    }

    /// Returns those of these definitions that a rule names or needs and that differ in `state`, in
    /// the order in which to store them.
    pub fn changes_for_rule(&self, rule: &FollowRule, state: &ClusterState) -> Vec<(Kind, Change)> {
        let here = Self::for_rules(state);
        let named = self.names().filter(|(kind, name)| {
            rule.patterns_of(*kind)
                .iter()
                .any(|wanted| pattern::matches(wanted, name))
        });
        let mut wanted = with_needs(
            named.map(|(kind, name)| (kind, name.clone())).collect(),
            &|kind, name| self.value(kind, name),
        );
        wanted.retain(|(kind, name)| {
            self.value(*kind, name)
                .is_some_and(|theirs| Some(theirs) != here.value(*kind, name))
        });
        wanted
            .iter()
            .map(|(kind, name)| (*kind, self.change(kind.name(), name)))
            .collect()
    }
}

fn read<T: Default + DeserializeOwned>(what: &str, sent: &[u8]) -> Result<T> {
    let unreadable = |error: serde_json::Error| Error::Corrupt {
        reason: format!("the leader's {what} cannot be read: {error}"),
    };
    if sent.is_empty() {
        Ok(T::default())
    } else {
        serde_json::from_slice(sent).map_err(unreadable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Kept, LegacyTemplate};
    use serde_json::json;

    #[test]
    fn a_definition_is_copied_after_those_that_it_needs_and_equal_ones_are_skipped() {
        let script = json!({"lang": "painless", "source": "1"});
        let component = json!({"template": {}});
        let composed = json!({"index_patterns": [], "composed_of": ["part"]});
        let templates = json!({
            "components": {"other": component, "part": component},
            "composable": {"logs": composed, "metrics": composed},
            "legacy": {"logs-old": LegacyTemplate::default()},
        });
        let kept = json!({
            "pipelines": {"logs": {"processors": [{"script": {"id": "s"}}]}, "other": {"processors": []}},
            "scripts": {"s": script, "t": script},
            "policies": {"log": {}, "metrics": {}},
        });
        let there = Definitions::sent_to_rule(
            templates.to_string().as_bytes(),
            kept.to_string().as_bytes(),
        )
        .unwrap();
        let kept = Kept {
            pipelines: vec!["log*".into()],
            scripts: Vec::new(),
            policies: vec!["log".into()],
        };
        let rule = FollowRule {
            templates: vec!["logs*".into()],
            kept,
            ..FollowRule::default()
        };
        let mut here = ClusterState::default();
        let changes = there.changes_for_rule(&rule, &here);
        assert_eq!(
            Vec::from_iter(changes.iter().map(|(_, change)| &change.name)),
            ["s", "logs", "log", "part", "logs", "logs-old"]
        );
        changes
            .iter()
            .filter(|(kind, _)| *kind != Kind::Policy)
            .for_each(|(_, change)| change.apply(&mut here).unwrap());
        assert_eq!(there.changes_for_rule(&rule, &here), changes[2..3]);
        Arc::make_mut(here.ingest_pipelines.get_mut("logs").unwrap())["version"] = 1.into();
        assert_eq!(there.changes_for_rule(&rule, &here), changes[1..3]);
    }
}
