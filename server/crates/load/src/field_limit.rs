//! The limit on the number of fields in an index, and the way past it.

use super::{Destination, Plan, Question};
use serde_json::{Map, Value};
use tandem_common::settings::catalogue::TOTAL_FIELDS_LIMIT;

impl Plan {
    /// Returns a limit with room for the fields of the load beside those of the `existing` mapping.
    pub fn sufficient_field_limit(&self, existing: &Value) -> usize {
        // Dynamic mapping may give each field a parent and a subfield.
        let added = count_fields(&self.mappings).max(3 * self.fields.len());
        (count_fields(existing) + added).next_multiple_of(1_000)
    }
}

/// Warns if the load takes an index past the default limit. The limit of the index itself is not
/// known here.
pub(crate) fn warning(plan: &Plan, destination: Destination<'_>) -> Option<Question> {
    let key = TOTAL_FIELDS_LIMIT.key;
    let limit = TOTAL_FIELDS_LIMIT.default_value();
    let before = count_fields(destination.mapping);
    let after = before + count_fields(&plan.mappings);
    if before > limit || after <= limit || plan.settings.contains_key(key) {
        return None;
    }
    let text = format!(
        "the index gets about {after} fields with their subfields, and the default limit is {limit}; if you have not raised it, set {key} \
         to {} in the index or a template, or store an object with many keys as one field with --type FIELD=flat_object",
        plan.sufficient_field_limit(destination.mapping)
    );
    Some(Question {
        text,
        choices: Vec::new(),
    })
}

/// Counts objects and subfields too, as the limit does. The JSON parser and `define` have bounded
/// the depth.
fn count_fields(mapping: &Value) -> usize {
    let children = ["properties", "fields"]
        .into_iter()
        .filter_map(|key| mapping[key].as_object())
        .flat_map(Map::values);
    children.map(|child| 1 + count_fields(child)).sum()
}
