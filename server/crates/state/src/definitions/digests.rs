//! The digests by which clusters that are set up separately compare their definitions. What can
//! never be equal is left out of them: password hashes, and the times in policies. A standby has
//! exact copies, and compares [those](Definitions::without_contents).

use super::{Definitions, Difference, Kind, Texts};
use crate::ClusterState;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tandem_common::Settings;

/// The kinds that are compared as they are. A follower that does not know one of them reports its
/// definitions as missing.
const COMPARED: [Kind; 7] = [
    Kind::Setting,
    Kind::Role,
    Kind::RoleMapping,
    Kind::Repository,
    Kind::Script,
    Kind::IngestPipeline,
    Kind::SearchPipeline,
];

/// The digest of each definition of a cluster, by the [`plural`] of its kind and its name.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Digests(Definitions);

impl Digests {
    /// Returns the digests of a cluster.
    pub fn of(state: &ClusterState) -> Self {
        let mut all = Definitions::of_kinds(state, &COMPARED)
            .with_kinds_of(Definitions::of_templates(&state.templates));
        all.add(
            Kind::Policy,
            state
                .lifecycle
                .policies
                .iter()
                .map(|(id, policy)| (id, without_times(policy.definition.clone()))),
        );
        if let Some(security) = &state.security {
            // Hashes are salted, so equal passwords cannot be told from different ones.
            all.add(
                Kind::User,
                security.users.iter().map(|(name, user)| {
                    (name, (&user.backend_roles, &user.roles, &user.attributes))
                }),
            );
        }
        Self::new(&all)
    }

    /// Returns the digests of a cluster's templates, without the filters that name nodes.
    pub fn without_node_filters(state: &ClusterState) -> Self {
        let mut templates = Definitions::of_templates(&state.templates);
        templates.replace_templates(&|template| template.rewritten(&Settings::new()));
        Self::new(&templates)
    }

    fn new(all: &Definitions) -> Self {
        let sorted = |text: &str| {
            let mut value: Value = serde_json::from_slice(text.as_bytes()).unwrap_or_default();
            value.sort_all_objects();
            value.to_string()
        };
        let of_kind = |texts: &Texts| -> Texts {
            texts
                .iter()
                .map(|(name, text)| (name.clone(), sorted(text).into()))
                .collect()
        };
        Self(
            Definitions(
                all.0
                    .iter()
                    .map(|(kind, texts)| (plural(kind), of_kind(texts)))
                    .collect(),
            )
            .without_contents(),
        )
    }

    /// Lists where a follower's definitions differ from these, its leader's. It lacks all of a kind
    /// that it does not have.
    pub fn differences(&self, follower: &Digests) -> Vec<Difference> {
        let none = Definitions(
            self.0
                .0
                .keys()
                .map(|kind| (kind.clone(), Texts::new()))
                .collect(),
        );
        self.0.differences(&none.with_kinds_of(follower.0.clone()))
    }
}

/// Returns the plural of the name of a kind, as readiness shows it. A plural stays as it is.
pub fn plural(kind: &str) -> String {
    kind.strip_suffix('y').map_or_else(
        || format!("{}s", kind.trim_end_matches('s')),
        |stem| format!("{stem}ies"),
    )
}

/// Drops from a policy when it was stored, which differs between clusters.
fn without_times(mut value: Value) -> Value {
    if let Some(fields) = value.as_object_mut() {
        fields.remove("last_updated_time");
        fields
            .values_mut()
            .for_each(|field| *field = without_times(field.take()));
    } else if let Some(items) = value.as_array_mut() {
        items
            .iter_mut()
            .for_each(|item| *item = without_times(item.take()));
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::sync::Arc;

    #[test]
    fn a_digest_is_that_of_the_json_with_sorted_keys() {
        let mut state = ClusterState::default();
        state
            .ingest_pipelines
            .insert("p".into(), Arc::new(json!({"b": 2, "a": 1})));
        let sent = json!(Digests::of(&state));
        assert_eq!(
            sent["ingest_pipelines"],
            json!({"p": tandem_tls::sha256(br#"{"a":1,"b":2}"#)})
        );
        assert_eq!(
            [&sent["policies"], &sent["users"]],
            [&json!({}), &Value::Null]
        );
    }
}
