//! The scripts, pipelines, templates and policies of an old cluster: reading, judging and storing
//! them.

use super::plan::{Item, Plan, PolicyCheck};
use super::{cluster_settings, in_use, priorities};
use crate::Connection;
use crate::push::target::FENCE;
use crate::translate::{self, Note, Product, ServerVersion, Verdict};
use serde_json::{Value, to_value};
use std::collections::{BTreeMap, BTreeSet};
use tandem_action::admin::scripts::{self, PutScriptRequest};
use tandem_action::admin::{template_body, templates};
use tandem_common::script::StoredScripts;
use tandem_common::security::User;
use tandem_common::settings::catalogue::MAX_INGEST_PROCESSORS;
use tandem_common::{Context, ErrorClass, Result, Settings, budget};
use tandem_following::CcrServices;
use tandem_following::definitions::{self, script_of};
use tandem_ingest::search::SearchPipeline;
use tandem_state::definitions::Kind;
use tandem_state::migration::selects;

pub(super) const SCRIPT: &str = Kind::Script.name();
pub(super) const INGEST_PIPELINE: &str = Kind::IngestPipeline.name();
const SEARCH_PIPELINE: &str = Kind::SearchPipeline.name();
const COMPONENT_TEMPLATE: &str = Kind::ComponentTemplate.name();
pub(super) const INDEX_TEMPLATE: &str = Kind::IndexTemplate.name();
const LEGACY_TEMPLATE: &str = Kind::LegacyTemplate.name();
pub(super) const POLICY: &str = Kind::Policy.name();
const ILM_POLICY: &str = "ilm_policy";

/// Each kind with the request that lists it, in an order in which nothing needs what comes later.
const KINDS: [(&str, &str); 8] = [
    (
        SCRIPT,
        "/_cluster/state/metadata?filter_path=metadata.stored_scripts",
    ),
    (INGEST_PIPELINE, "/_ingest/pipeline"),
    (SEARCH_PIPELINE, "/_search/pipeline"),
    (COMPONENT_TEMPLATE, "/_component_template"),
    (INDEX_TEMPLATE, "/_index_template"),
    (LEGACY_TEMPLATE, "/_template"),
    (POLICY, "/_plugins/_ism/policies?size=10000"),
    (ILM_POLICY, "/_ilm/policy"),
];

/// What only Elasticsearch has in a template, as JSON pointers to the parent and the key.
const ONLY_THERE: [(&str, &str); 9] = [
    ("", "allow_auto_create"),
    ("", "deprecated"),
    ("", "ignore_missing_component_templates"),
    ("/data_stream", "hidden"),
    ("/data_stream", "allow_custom_routing"),
    ("/data_stream", "failure_store"),
    ("/data_stream", "index_mode"),
    ("/template", "lifecycle"),
    ("/template", "data_stream_options"),
];

/// Returns the definitions in the answer for a kind, by name. Pure.
fn named(kind: &str, answer: &Value) -> BTreeMap<String, Value> {
    let of_map = |map: &Value| {
        map.as_object()
            .into_iter()
            .flatten()
            .map(|(name, body)| (name.clone(), body.clone()))
            .collect()
    };
    let of_list = |list: &str, name: &str, body: &str| {
        answer[list]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|one| Some((one[name].as_str()?.to_owned(), one[body].clone())))
            .collect()
    };
    match kind {
        SCRIPT => of_map(&answer["metadata"]["stored_scripts"]),
        COMPONENT_TEMPLATE => of_list("component_templates", "name", kind),
        INDEX_TEMPLATE => of_list("index_templates", "name", kind),
        POLICY => of_list("policies", "_id", kind),
        _ => of_map(answer),
    }
}

/// A definition of the old cluster: its kind, its name and its body.
pub(super) type Found = (&'static str, String, Value);

/// Returns a verdict on each selected definition.
///
/// # Errors
/// The old cluster does not answer.
pub(super) async fn judge(
    services: &CcrServices,
    connection: &Connection,
    patterns: &[String],
    check: PolicyCheck,
) -> Result<Vec<Item>> {
    let version = connection.version().await?;
    let may_be_opensearch = version.product == Product::OpenSearch || version.may_be_disguised();
    let is_asked =
        |kind: &str| !patterns.is_empty() && (kind != SEARCH_PIPELINE || may_be_opensearch);
    let (found, mut items) = list(connection, is_asked).await?;
    items.extend(judge_found(
        services,
        version,
        found,
        |_, name| selects(patterns, name),
        check,
    ));
    Ok(items)
}

/// Returns the definitions of some kinds, and a refusal for each kind that the connection's user
/// may not list.
pub(super) async fn list(
    connection: &Connection,
    is_asked: impl Fn(&str) -> bool,
) -> Result<(Vec<Found>, Vec<Item>)> {
    let version = connection.version().await?;
    let mut found = Vec::new();
    let mut refused = Vec::new();
    for (kind, target) in KINDS {
        if !is_asked(kind) {
            continue;
        }
        match connection.fetch(target).await {
            Ok(answer) => found.extend(
                named(kind, &answer)
                    .into_iter()
                    .map(|(name, body)| (kind, name, body)),
            ),
            // Amazon's service answers 401 for an API that it lacks. ILM policies are not moved, so
            // no right to read them is needed.
            Err(error)
                if (error.class() == ErrorClass::Unauthenticated
                    && in_use::may_lack(version, Kind::named(kind)))
                    || (error.class() == ErrorClass::Forbidden && kind == ILM_POLICY) => {}
            Err(error)
                if matches!(
                    error.class(),
                    ErrorClass::Unauthenticated | ErrorClass::Forbidden
                ) =>
            {
                refused.push(Item::new(
                    kind,
                    "*",
                    vec![Note::refused("listing", &error)],
                    Value::Null,
                ));
            }
            // There are none, or the server does not have the kind.
            Err(error)
                if matches!(
                    error.class(),
                    ErrorClass::Invalid | ErrorClass::NotFound | ErrorClass::Unsupported
                ) => {}
            Err(error) => return Err(error),
        }
    }
    Ok((found, refused))
}

/// Whether a definition is marked as one that the server or a shipper has installed. Pure.
pub(super) fn is_managed(body: &Value) -> bool {
    body["_meta"]["managed"] == true || body["policy"]["_meta"]["managed"] == true
}

/// Returns a verdict on the definitions that are wanted by their kind and name, and on the
/// components of those.
pub(super) fn judge_found(
    services: &CcrServices,
    version: ServerVersion,
    found: Vec<Found>,
    is_wanted: impl Fn(&str, &str) -> bool,
    check: PolicyCheck,
) -> Vec<Item> {
    let mut items = Vec::new();
    let is_built_in = |name: &str, body: &Value| name.starts_with(FENCE) || is_managed(body);
    let is_selected =
        |kind: &str, name: &str, body: &Value| is_wanted(kind, name) && !is_built_in(name, body);
    let composed = found
        .iter()
        .filter(|(kind, name, body)| *kind == INDEX_TEMPLATE && is_selected(kind, name, body));
    let components = composed
        .filter_map(|(.., body)| body["composed_of"].as_array())
        .flatten();
    let parts: BTreeSet<String> = components
        .filter_map(Value::as_str)
        .map(str::to_owned)
        .collect();
    let mut scripts = StoredScripts::clone(&services.cluster.state().scripts);
    for (kind, name, mut body) in found {
        budget::tick();
        if is_selected(kind, &name, &body) || (kind == COMPONENT_TEMPLATE && parts.contains(&name))
        {
            let mut notes = translate_definition(version, kind, &mut body, &items);
            let checked = match kind {
                POLICY => check(services, &name, &body).map(|stored| body = stored),
                _ => validate(services, kind, &name, &body, &mut scripts),
            };
            notes.extend(
                checked
                    .err()
                    .map(|error| Note::refused("definition", &error)),
            );
            items.push(Item::new(kind, &name, notes, body));
        }
    }
    items
}

/// Turns a definition into one that this cluster reads. `earlier` has the components that a
/// template is composed of. Pure.
fn translate_definition(
    version: ServerVersion,
    kind: &str,
    body: &mut Value,
    earlier: &[Item],
) -> Vec<Note> {
    let mut notes = Vec::new();
    let place = match kind {
        COMPONENT_TEMPLATE | INDEX_TEMPLATE => "/template",
        LEGACY_TEMPLATE => "",
        ILM_POLICY => {
            return vec![Note::new(
                Verdict::WithoutEffect,
                "definition",
                "ILM is not moved; write a policy of index state management",
            )];
        }
        _ => return notes,
    };
    for (parent, key) in ONLY_THERE {
        let removed = body
            .pointer_mut(parent)
            .and_then(Value::as_object_mut)
            .and_then(|parent| parent.shift_remove(key));
        if removed.is_some_and(|was| was != false) {
            notes.push(Note::new(
                Verdict::WithoutEffect,
                format!("option [{key}]"),
                "there is no such option",
            ));
        }
    }
    let mut inherited = Settings::new();
    for name in body["composed_of"].as_array().into_iter().flatten() {
        if let Some(component) = earlier
            .iter()
            .find(|item| item.kind == COMPONENT_TEMPLATE && *name == item.name)
        {
            inherited.apply(
                &Settings::from_json(&component.body["template"]["settings"]).unwrap_or_default(),
            );
            if component.verdict == Verdict::Refused {
                notes.push(Note::new(
                    Verdict::Refused,
                    format!("component [{}]", component.name),
                    "it is refused",
                ));
            }
        }
    }
    if let Some(part) = body.pointer_mut(place).filter(|part| part.is_object()) {
        let translated =
            translate::template(version, &part["settings"], &part["mappings"], inherited);
        if part.get("mappings").is_some() {
            part["mappings"] = translated.mappings;
        }
        if part.get("settings").is_some() || !translated.settings.is_empty() {
            part["settings"] = translated.settings.into();
        }
        notes.extend(translated.notes);
    }
    notes
}

/// Returns a definition as the cluster state would hold it. Pure.
pub(super) fn stored_form(kind: &str, body: &Value) -> Result<Value> {
    let stored = match kind {
        SCRIPT => to_value(script_of(body)?),
        COMPONENT_TEMPLATE => to_value(template_body::component(body.to_string().as_bytes())?),
        INDEX_TEMPLATE => to_value(template_body::composable(body.to_string().as_bytes())?),
        LEGACY_TEMPLATE => to_value(template_body::legacy(body, 0)?),
        _ => Ok(body.clone()),
    };
    Ok(stored.unwrap_or_default())
}

/// Validates a definition as far as that is possible without storing it. A script is added to
/// `known`, for the pipelines that run it.
fn validate(
    services: &CcrServices,
    kind: &str,
    name: &str,
    body: &Value,
    known: &mut StoredScripts,
) -> Result<()> {
    match kind {
        SCRIPT => {
            let request = PutScriptRequest {
                id: name.to_owned(),
                script: script_of(body)?,
                context: None,
            };
            scripts::check(services, &request)?;
            known.insert(request.id, request.script);
            Ok(())
        }
        INGEST_PIPELINE => tandem_ingest::validate(
            name,
            body,
            known,
            MAX_INGEST_PROCESSORS.get(&services.cluster_settings()),
        ),
        SEARCH_PIPELINE => {
            SearchPipeline::compile(name, body, Some(known))?;
            Ok(())
        }
        _ => {
            stored_form(kind, body)?;
            Ok(())
        }
    }
}

/// Stores the definitions that the plan accepts, but for the policies. One that fails after all
/// becomes refused.
pub(super) async fn copy(services: &CcrServices, context: &Context, plan: &mut Plan) {
    cluster_settings::copy(services, context, plan).await;
    let aside = priorities::make_way_here(&services.cluster.state().templates, plan.items.iter());
    for item in &aside {
        // A failure shows when the template that needs the priority is stored.
        let _ = put(services, context, item, None).await;
    }
    for item in &mut plan.items {
        if item.verdict != Verdict::Refused
            && item.kind != POLICY
            && let Err(error) = put(services, context, item, None).await
        {
            item.notes.push(Note::refused("storing it", &error));
            item.verdict = Verdict::Refused;
        }
    }
}

/// Stores an item, if it is a definition. A policy runs as `user`.
#[tandem_common::boxed]
pub(super) async fn put(
    services: &CcrServices,
    context: &Context,
    item: &Item,
    user: Option<User>,
) -> Result<()> {
    let name = &item.name;
    let body = &item.body;
    let text = item.body.to_string();
    match Kind::named(item.kind) {
        Some(Kind::ComponentTemplate) => {
            templates::put_component(services, context, name, text.as_bytes(), false).await?;
            Ok(())
        }
        Some(Kind::IndexTemplate) => {
            templates::put_composable(services, context, name, text.as_bytes(), false).await?;
            Ok(())
        }
        Some(Kind::LegacyTemplate) => {
            templates::put_legacy(
                services,
                context,
                name,
                template_body::legacy(body, 0)?,
                false,
            )
            .await?;
            Ok(())
        }
        Some(kind) => {
            definitions::put(services, context, (kind, name.clone()), body.clone(), user).await
        }
        None => Ok(()),
    }
}

/// Returns the policies that the plan accepts, as they are to be stored.
pub(super) fn policies(plan: &Plan) -> BTreeMap<String, Value> {
    let accepted = plan
        .items
        .iter()
        .filter(|item| item.kind == POLICY && item.verdict != Verdict::Refused);
    accepted
        .map(|item| (item.name.clone(), item.body.clone()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_template_is_translated_like_an_index() {
        let template = json!({"index_patterns": ["a*"], "data_stream": {"hidden": false}, "template": {
            "settings": {"index": {"lifecycle": {"name": "p"}}}, "mappings": {"properties": {"l": {"type": "flattened"}}},
        }});
        let mut found = named(
            INDEX_TEMPLATE,
            &json!({"index_templates": [{"name": "a", "index_template": template}]}),
        );
        let body = found.get_mut("a").unwrap();
        let notes = translate_definition(
            ServerVersion {
                product: Product::Elasticsearch,
                major: 7,
                minor: 17,
            },
            INDEX_TEMPLATE,
            body,
            &[],
        );
        assert_eq!(
            notes.iter().map(|note| note.verdict).collect::<Vec<_>>(),
            [Verdict::Translated, Verdict::WithoutEffect]
        );
        assert_eq!(
            body["template"],
            json!({"settings": {}, "mappings": {"properties": {"l": {"type": "flat_object"}}}})
        );
        assert!(template_body::composable(body.to_string().as_bytes()).is_ok());
    }
}
