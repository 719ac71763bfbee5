//! Values that do not fit a type which the index or the user has set.
//!
//! Their rows are refused, as the server would refuse them: only the user may loosen a mapping that
//! others write to.

use super::column::Column;
use super::conversion::{Conversion, Reading};
use super::mapping::{FRACTION_TYPES, WHOLE_TYPES};
use super::plan::FieldPlan;
use super::{Plan, Question, shown};
use serde_json::Value;
use tandem_common::budget;

/// The types with the parameter `ignore_malformed`, beside the usual numbers.
const OTHER_LENIENT_TYPES: [&str; 6] = [
    "unsigned_long",
    "date",
    "date_nanos",
    "ip",
    "geo_point",
    "geo_shape",
];

fn is_lenient(field_type: &str) -> bool {
    WHOLE_TYPES.contains(&field_type)
        || FRACTION_TYPES.contains(&field_type)
        || OTHER_LENIENT_TYPES.contains(&field_type)
}

impl FieldPlan {
    /// Whether its type has the parameter `ignore_malformed`.
    #[must_use]
    pub fn can_ignore_malformed(&self) -> bool {
        is_lenient(&self.field_type)
    }
}

/// Has a plan set `ignore_malformed` for a field. An update of a mapping must repeat all that the
/// field has in `existing`.
pub(crate) fn allow(plan: &mut Plan, existing: &Value, name: &str) {
    budget::spend(16 + plan.fields.len());
    let find = |mapping: &Value| {
        name.split('.')
            .fold(mapping, |parent, part| &parent["properties"][part])
            .clone()
    };
    let mut definition = Some(find(existing))
        .filter(|known| !known.is_null())
        .unwrap_or_else(|| find(&plan.mappings));
    match definition["type"].as_str() {
        None | Some("text" | "keyword") => return,
        Some(known) if is_lenient(known) => {}
        Some(known) => {
            let text = format!(
                "{} is {known}, which cannot ignore malformed values",
                shown(name)
            );
            return plan.warnings.push(Question {
                text,
                choices: Vec::new(),
            });
        }
    }
    definition["ignore_malformed"] = true.into();
    *name.split('.').fold(&mut plan.mappings, |parent, part| {
        &mut parent["properties"][part]
    }) = definition;
    if let Some(field) = plan.fields.iter_mut().find(|field| field.name == name) {
        field.note.push_str(if field.note.is_empty() {
            "it gets ignore_malformed"
        } else {
            "; it gets ignore_malformed"
        });
    }
}

/// Returns a warning if the survey of a table has seen a cell whose row `conversion` will refuse.
pub(crate) fn warning(
    column: &Column<'_>,
    field_type: &str,
    conversion: &Conversion,
) -> Option<Question> {
    let name = column.name;
    // The server reads a number in a string of JSON.
    let is_table = !column.survey.reader.table.columns.is_empty();
    if !is_table || conversion.lenient.contains(name) {
        return None;
    }
    let cell = column.tally.text.as_ref()?;
    let choices = match conversion.readings.get(name)? {
        Reading::Boolean => None,
        Reading::Whole(_) | Reading::Number(_) => Some(("ignore-malformed", name)),
        Reading::Date(_, None) if !conversion.stored_formats.contains_key(name) => {
            Some(("ignore-malformed", name))
        }
        _ => return None,
    };
    let text = format!(
        "{}: {cell} does not fit {}, which is {field_type}, so such rows are refused",
        column.survey.name,
        shown(name)
    );
    Some(Question::new(text, choices))
}
