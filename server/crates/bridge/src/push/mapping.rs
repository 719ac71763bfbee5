//! Sends the fields that a target lacks. Those that it has stay as they are, because they may be
//! what ours were translated from.
//!
//! The options of the whole mapping, and the changed parameters of a field, are sent only to an
//! index that the writes have moved from, and only when it has every earlier document: `strict`
//! would refuse one that was written before it. What makes it take more documents goes ahead of
//! them (`leniency`).

use super::leniency;
use super::target::{FENCE, Target, refused, stops_other_writers};
use crate::{Connection, Method, encode, translate};
use serde_json::{Map, Value, json};
use tandem_common::{Error, ErrorClass, Result, Settings, log};
use tandem_mapping::{Mapping, MappingRules};
use tandem_state::push::Push;

/// The options of a whole mapping that an update can change.
const OPTIONS: [&str; 7] = [
    "dynamic",
    "_meta",
    "dynamic_templates",
    "dynamic_date_formats",
    "date_detection",
    "numeric_detection",
    "derived",
];

/// The keys of a field that hold other fields, or that no update changes and that a server may fill
/// in its own way.
const NOT_COMPARED: [&str; 4] = ["properties", "fields", "type", "method"];

/// Whether the writes have moved here from the target of a push. Pure.
pub(super) fn has_moved(push: &Push) -> bool {
    push.is_back || stops_other_writers(push) || push.settings.values().any(|value| value == FENCE)
}

/// Sends what the target needs to take the documents. For `has_leftovers`, see
/// [`leniency::has_leftovers`].
#[tandem_common::boxed]
pub(super) async fn send_fields(
    connection: &Connection,
    push: &Push,
    mapping: &Mapping,
    has_leftovers: bool,
) -> Result<()> {
    let mut target = Target::describe(connection, &push.target).await?;
    let here = mapping.to_json();
    let has_put = put_fields(connection, push, &here, &target).await?;
    if !has_moved(push) {
        return Ok(());
    }
    // A new object has come with its `dynamic`.
    if has_put && has_leftovers {
        target = Target::describe(connection, &push.target).await?;
    }
    let update = leniency::loosened(&here, &target.mappings, has_leftovers);
    if update.is_empty() {
        return Ok(());
    }
    match put(
        connection,
        push,
        &push.target,
        &update_for(&target, Value::Object(update)),
    )
    .await
    {
        // No document may need it, and one that does is refused.
        Err(error) if error.class() == ErrorClass::Invalid => {
            log::warn!(index = push.target, alias = push.alias, %error, "the target of a push keeps a stricter mapping");
            Ok(())
        }
        sent => sent,
    }
}

/// Whether an index of another cluster has no option, field or parameter that `mapping` lacks or
/// has otherwise.
#[tandem_common::boxed]
pub(crate) async fn is_part_of(
    connection: &Connection,
    name: &str,
    mapping: &Mapping,
) -> Result<bool> {
    let target = Target::describe(connection, name).await?;
    let translated = translate::index(
        connection.version().await?,
        &target.settings,
        &target.mappings,
        true,
    );
    Ok(as_copied(translated).is_ok_and(|copied| is_part(&copied, &mapping.to_json())))
}

/// Returns the mapping that a copy of an index would have here. Pure.
fn as_copied(translated: translate::Translated) -> Result<Value> {
    let settings = Settings::from_json(&Value::Object(translated.settings))?;
    Ok(Mapping::parse(
        &translated.mappings,
        &MappingRules::from_settings(&settings),
    )?
    .to_json())
}

/// Whether two mappings or fields differ only in the fields that `whole` has more. It recurses as
/// deep as a mapping may be. Pure.
fn is_part(part: &Value, whole: &Value) -> bool {
    let mut keys = [part, whole]
        .into_iter()
        .filter_map(Value::as_object)
        .flat_map(Map::keys)
        .map(String::as_str);
    keys.all(|key| match key {
        "properties" | "fields" => {
            part[key]
                .as_object()
                .into_iter()
                .flatten()
                .all(|(name, field)| {
                    whole[key]
                        .get(name)
                        .is_some_and(|ours| is_part(field, ours))
                })
        }
        "type" => type_of(part) == type_of(whole),
        _ => part[key] == whole[key],
    })
}

fn type_of(field: &Value) -> &str {
    field["type"].as_str().unwrap_or("object")
}

/// Returns a refusal that names a field which has another type in `copied`. It recurses as deep as
/// a mapping may be. Pure.
fn other_type(prefix: &str, here: &Value, copied: &Value) -> Option<Error> {
    let mut fields = ["properties", "fields"].into_iter().flat_map(|children| {
        let theirs = copied[children].as_object().into_iter().flatten();
        theirs.filter_map(move |(name, theirs)| Some((name, here[children].get(name)?, theirs)))
    });
    fields.find_map(|(name, ours, theirs)| {
        if type_of(ours) == type_of(theirs) {
            return other_type(&format!("{prefix}{name}."), ours, theirs);
        }
        Some(refused(format!(
            "the field [{prefix}{name}] is [{}] here and [{}] there",
            type_of(ours),
            type_of(theirs)
        )))
    })
}

/// Sends the fields, their changes and the options to a target that has every document from before
/// this mapping.
#[tandem_common::boxed]
pub(crate) async fn send_all(
    connection: &Connection,
    push: &Push,
    mapping: &Mapping,
) -> Result<()> {
    let target = Target::describe(connection, &push.target).await?;
    let here = mapping.to_json();
    put_fields(connection, push, &here, &target).await?;
    let mut options: Map<String, Value> = OPTIONS
        .iter()
        .filter_map(|key| Some(((*key).to_owned(), here.get(*key)?.clone())))
        .collect();
    options.retain(|key, ours| target.mappings[key.as_str()] != *ours);
    let translated = translate::index(
        connection.version().await?,
        &target.settings,
        &target.mappings,
        true,
    );
    options.retain(|key, ours| translated.mappings[key.as_str()] != *ours);
    if !options.is_empty() {
        put(connection, push, &push.target, &Value::Object(options)).await?;
    }
    let copied = as_copied(translated)?;
    let fields = changed(
        &here["properties"],
        &copied["properties"],
        &target.mappings["properties"],
    );
    if !fields.is_empty() {
        put(
            connection,
            push,
            &push.target,
            &update_for(&target, Value::from_iter([("properties", fields)])),
        )
        .await?;
    }
    other_type("", &here, &copied).map_or(Ok(()), Err)
}

/// Returns whether the target has lacked a field.
#[tandem_common::boxed]
async fn put_fields(
    connection: &Connection,
    push: &Push,
    here: &Value,
    target: &Target,
) -> Result<bool> {
    let fields = lacking(&here["properties"], &target.mappings["properties"]);
    if fields.is_empty() {
        return Ok(false);
    }
    let update = update_for(target, json!({"properties": fields}));
    if let Some(stream) = &push.target_stream {
        match put(connection, push, stream, &update).await {
            // Another generation may have the field with another type, or lack its analyzer.
            Err(error) if error.class() == ErrorClass::Invalid => {}
            sent => return sent.map(|()| true),
        }
    }
    put(connection, push, &push.target, &update)
        .await
        .map(|()| true)
}

/// OpenSearch refuses the dotted names of an update that does not repeat the target's
/// `disable_objects`. Pure.
fn update_for(target: &Target, mut update: Value) -> Value {
    if target.mappings["disable_objects"] == true {
        update["disable_objects"] = true.into();
    }
    update
}

#[tandem_common::boxed]
async fn put(connection: &Connection, push: &Push, name: &str, update: &Value) -> Result<()> {
    let of_type = push
        .target_type
        .as_ref()
        .map(|name| format!("/{}", encode(name)))
        .unwrap_or_default();
    connection
        .json(
            Method::PUT,
            &format!("/{}/_mapping{of_type}", encode(name)),
            Some(update),
        )
        .await?;
    Ok(())
}

/// Returns the `properties` or `fields` that add to `there` what only `here` has. It recurses as
/// deep as a mapping may be. Pure.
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

/// Returns the `properties` or `fields` that give those of `there` the parameters in which `here`
/// differs from `copied`, which is what a copy of `there` would have. So a translation is no
/// change. It recurses as deep as a mapping may be. Pure.
fn changed(here: &Value, copied: &Value, there: &Value) -> Map<String, Value> {
    let mut fields = Map::new();
    for (name, theirs) in there.as_object().into_iter().flatten() {
        let ours = &here[name];
        let before = &copied[name];
        let (Some(now), Some(then), Some(parameters)) =
            (ours.as_object(), before.as_object(), theirs.as_object())
        else {
            continue;
        };
        let mut update = parameters.clone();
        for key in now
            .keys()
            .chain(then.keys())
            .filter(|key| !NOT_COMPARED.contains(&key.as_str()) && ours[*key] != before[*key])
        {
            match now.get(key) {
                Some(value) => update.insert(key.clone(), value.clone()),
                None => update.shift_remove(key),
            };
        }
        let mut differs = update != *parameters;
        for children in ["properties", "fields"] {
            let inner = changed(&ours[children], &before[children], &theirs[children]);
            if !inner.is_empty() {
                update.insert(children.into(), inner.into());
                differs = true;
            }
        }
        if differs {
            fields.insert(name.clone(), update.into());
        }
    }
    fields
}

/// Sends only the fields that the target lacks, which is safe at any time.
#[tandem_common::boxed]
pub(crate) async fn send_new_fields(
    connection: &Connection,
    push: &Push,
    mapping: &Mapping,
) -> Result<()> {
    let target = Target::describe(connection, &push.target).await?;
    let here = mapping.to_json();
    put_fields(connection, push, &here, &target).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_parameter_is_sent_in_the_terms_of_the_target() {
        let mapping = |kind: &str, inner: Value| json!({"same": {"type": kind}, "a": {"properties": {"b": inner}}});
        let there = mapping("version", json!({"type": "version", "meta": {"unit": "x"}}));
        let copied = mapping("keyword", json!({"type": "keyword", "meta": {"unit": "x"}}));
        let here = mapping("keyword", json!({"type": "keyword", "ignore_above": 9}));
        let expected = json!({"a": {"properties": {"b": {"type": "version", "ignore_above": 9}}}});
        assert_eq!(Value::Object(changed(&here, &copied, &there)), expected);
        assert!(changed(&copied, &copied, &there).is_empty());
    }

    #[test]
    fn a_field_of_another_type_is_named_and_no_part_of_a_mapping() {
        let mapping =
            |kind: &str| json!({"properties": {"a": {"properties": {"n": {"type": kind}}}}});
        let long = mapping("long");
        let keyword = mapping("keyword");
        assert!(
            is_part(&json!({}), &long) && !is_part(&long, &json!({})) && !is_part(&keyword, &long)
        );
        assert!(other_type("", &long, &long).is_none());
        assert!(
            other_type("", &long, &keyword)
                .unwrap()
                .to_string()
                .contains("[a.n] is [long] here and [keyword] there")
        );
    }

    #[test]
    fn only_new_fields_are_sent() {
        let long = json!({"type": "long"});
        let here = json!({"labels": {"type": "flat_object"}, "a": long, "n": {"type": "nested", "properties": {"x": long, "y": long}}});
        let there = json!({"labels": {"type": "flattened"}, "n": {"type": "nested", "properties": {"x": long}}});
        assert_eq!(
            Value::Object(lacking(&here, &there)),
            json!({"a": long, "n": {"type": "nested", "properties": {"y": long}}})
        );
        assert!(lacking(&here, &here).is_empty());
    }
}
