//! The cluster metadata that this cluster discarded to follow after a failover, each item beside
//! the one that it has now.

use super::{definitions, parts};
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::Context;
use tandem_following::CcrServices;
use tandem_security::access::Caller;
use tandem_state::definitions::{Change, Definitions, Guard, Kind};
use tandem_state::deleted::DeletedDefinition;
use tandem_state::lost_parts::LostPart;

/// The kinds whose contents may be shown. All others may hold a secret.
const SHOWN: [Kind; 11] = [
    Kind::ActionGroup,
    Kind::Tenant,
    Kind::Role,
    Kind::RoleMapping,
    Kind::Script,
    Kind::IngestPipeline,
    Kind::SearchPipeline,
    Kind::Policy,
    Kind::ComponentTemplate,
    Kind::IndexTemplate,
    Kind::LegacyTemplate,
];

/// A definition that was discarded.
#[derive(Clone, Debug)]
pub struct LostDefinition {
    /// Its record, by whose id it is restored or purged.
    pub record: Arc<DeletedDefinition>,
    /// Whether another definition has its name now.
    pub is_conflict: bool,
    /// The digest of that one, by which a restore replaces only what the operator has seen.
    pub current_digest: Option<String>,
    /// The names of the top-level fields in which the two differ.
    pub differs: Vec<String>,
    /// Its contents, if the user may see them.
    pub lost: Option<Value>,
    /// Those of the other definition, likewise.
    pub current: Option<Value>,
}

/// Returns those that the caller may restore, oldest first.
pub fn lost_definitions(services: &CcrServices, context: &Context) -> Vec<LostDefinition> {
    let state = services.cluster.state();
    let is_listed = |one: &&Arc<DeletedDefinition>| {
        one.is_lost && definitions::is_shown(services, context, &one.definition)
    };
    let records: Vec<&Arc<DeletedDefinition>> = state
        .deleted_definitions
        .0
        .iter()
        .filter(is_listed)
        .collect();
    if records.is_empty() {
        return Vec::new();
    }

    let now = Definitions::of_cluster(&state);
    let mut found = Vec::new();
    for record in records {
        if let Some(part) = LostPart::in_state(&record.definition, &state) {
            found.extend(parts::listed(record, part));
            continue;
        }

        let other = now.change(&record.definition.kind, &record.definition.name);
        if other.is_like(&record.definition) {
            continue;
        }

        let lost = contents(&record.definition);
        let current = contents(&other);
        let differs = lost
            .as_ref()
            .zip(current.as_ref())
            .map(|(lost, current)| differing_fields(lost, current))
            .unwrap_or_default();
        let (lost, current) = if may_read(services, context, &other) {
            (lost, current)
        } else {
            (None, None)
        };
        found.push(LostDefinition {
            record: Arc::clone(record),
            is_conflict: other.text.is_some(),
            current_digest: other.digest(),
            differs,
            lost,
            current,
        });
    }
    found
}

fn may_read(services: &CcrServices, context: &Context, definition: &Change) -> bool {
    let Some(kind) = Kind::named(&definition.kind).filter(|kind| SHOWN.contains(kind)) else {
        return false;
    };
    Caller::of(&services.access, context).is_none_or(|caller| match kind.guard() {
        Guard::Permission(prefix, ..) => caller.grants.allows_cluster(&format!("{prefix}/get")),
        Guard::Endpoint(_) | Guard::FullAdmin | Guard::NoRequest => caller.grants.is_unlimited(),
    })
}

fn contents(definition: &Change) -> Option<Value> {
    let mut value: Value = definition.read().ok()??;
    // A policy holds the user who has stored it, with the attributes of that user's sign-in.
    if definition.kind == Kind::Policy.name()
        && let Some(fields) = value.as_object_mut()
    {
        fields.shift_remove("user");
    }
    Some(value)
}

fn differing_fields(one: &Value, other: &Value) -> Vec<String> {
    let names: BTreeSet<&String> = [one, other]
        .into_iter()
        .filter_map(Value::as_object)
        .flat_map(|fields| fields.keys())
        .collect();
    names
        .into_iter()
        .filter(|name| one.get(name.as_str()) != other.get(name.as_str()))
        .cloned()
        .collect()
}
