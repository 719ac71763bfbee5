//! Sends the fields that a target lacks. Those that it has stay as they are, because they may be what ours were translated from.

use super::target::Target;
use crate::{Connection, Method, encode};
use serde_json::{Map, Value, json};
use tandem_common::Result;
use tandem_mapping::Mapping;
use tandem_state::push::Push;

pub(super) async fn send(connection: &Connection, push: &Push, mapping: &Mapping) -> Result<()> {
    let target = Target::describe(connection, &push.target).await?;
    let fields = lacking(&mapping.to_json()["properties"], &target.mappings["properties"]);
    if fields.is_empty() {
        return Ok(());
    }
    let of_type = push.target_type.as_ref().map(|name| format!("/{}", encode(name))).unwrap_or_default();
    let path = format!("/{}/_mapping{of_type}", encode(push.target_stream.as_ref().unwrap_or(&push.target)));
    connection.json(Method::PUT, &path, Some(&json!({"properties": fields}))).await.map(drop)
}

/// Returns the `properties` or `fields` that add to `there` what only `here` has. It recurses as deep as a mapping may be. Pure.
fn lacking(here: &Value, there: &Value) -> Map<String, Value> {
    let mut fields = Map::new();
    for (name, ours) in here.as_object().into_iter().flatten() {
        let Some(Value::Object(theirs)) = there.get(name) else {
            fields.insert(name.clone(), ours.clone());
            continue;
        };
        for children in ["properties", "fields"] {
            let added = lacking(&ours[children], &there[name][children]);
            if !added.is_empty() {
                // An update repeats the parameters of the field that it adds to.
                let mut update = theirs.clone();
                update.insert(children.into(), added.into());
                fields.insert(name.clone(), update.into());
            }
        }
    }
    fields
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_fields_are_sent() {
        let long = json!({"type": "long"});
        let here = json!({"labels": {"type": "flat_object"}, "a": long, "n": {"type": "nested", "properties": {"x": long, "y": long}}});
        let there = json!({"labels": {"type": "flattened"}, "n": {"type": "nested", "properties": {"x": long}}});
        assert_eq!(Value::Object(lacking(&here, &there)), json!({"a": long, "n": {"type": "nested", "properties": {"y": long}}}));
        assert!(lacking(&here, &here).is_empty());
    }
}
