//! `indices:admin/index_template/*`, `cluster:admin/component_template/*`,
//! `indices:admin/template/*`: index templates.

use super::{Acknowledged, template_body};
use crate::Services;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_cluster::ClusterService;
use tandem_common::settings::catalogue::{INDEX_HIDDEN, warnings};
use tandem_common::{Context, Error, Result, Settings, budget, pattern};
use tandem_mapping::{Mapping, MappingRules, compose};
use tandem_security::access;
use tandem_state::command::{Command, DeleteTemplates, NewTemplate, PutTemplate, TemplateKind};
use tandem_state::{
    AliasMetadata, IndexTemplate, Layers, LegacyTemplate, Templates, resolve, settings,
};

/// The result of a template simulation.
#[derive(Clone, Debug, PartialEq)]
pub struct Simulated {
    /// The resolved settings.
    pub settings: Settings,
    /// The resolved mapping, or `None` if no template has one.
    pub mappings: Option<Value>,
    /// The resolved aliases.
    pub aliases: BTreeMap<String, AliasMetadata>,
    /// The names and patterns of other templates whose index patterns overlap.
    pub overlapping: Vec<(String, Vec<String>)>,
}

/// Returns the current templates.
pub fn get(cluster: &ClusterService) -> Arc<Templates> {
    Arc::clone(&cluster.state().templates)
}

/// Stores a component template.
///
/// # Errors
/// The name or content is invalid, or `create` is set and the template exists.
#[tandem_common::boxed]
pub async fn put_component(
    services: &Services,
    context: &Context,
    name: &str,
    body: &[u8],
    create: bool,
) -> Result<Acknowledged> {
    let command = new_component(&services.cluster.state().templates, name, body, create)?;
    put(services, context, command).await
}

fn new_component(
    templates: &Templates,
    name: &str,
    body: &[u8],
    create: bool,
) -> Result<PutTemplate> {
    let template = template_body::component(body)?;
    refuse_bad_names(name, &[])?;
    let settings = template.template.settings.clone().unwrap_or_default();
    settings::check_create(&settings)?;
    Mapping::parse(
        template.template.mappings.as_ref().unwrap_or(&Value::Null),
        &MappingRules::from_settings(&settings),
    )?;
    // The composable templates that use this component must remain valid.
    let mut changed = templates.clone();
    changed
        .components
        .insert(name.to_owned(), Arc::new(template.clone()));
    for (user, composed) in changed
        .composable
        .iter()
        .filter(|(_, composed)| composed.components().iter().any(|part| part == name))
    {
        compose_checked(user, &changed.layers_of(composed)).map_err(|error| {
            let reason =
                format!("updating component template [{name}] results in invalid composable template [{user}] after templates are merged");
            refusal(reason, error)
        })?;
    }
    Ok(PutTemplate {
        name: name.to_owned(),
        create,
        template: NewTemplate::Component(template),
    })
}

/// Stores a composable template.
///
/// # Errors
/// The name or content is invalid, a component is missing, a template with overlapping patterns has
/// the same priority, or `create` is set and the template exists.
#[tandem_common::boxed]
pub async fn put_composable(
    services: &Services,
    context: &Context,
    name: &str,
    body: &[u8],
    create: bool,
) -> Result<Acknowledged> {
    let command = new_composable(&services.cluster.state().templates, name, body, create)?;
    put(services, context, command).await
}

fn new_composable(
    templates: &Templates,
    name: &str,
    body: &[u8],
    create: bool,
) -> Result<PutTemplate> {
    let template = template_body::composable(body)?;
    if template.priority.is_some_and(|priority| priority < 0) {
        return Err(Error::invalid_request(
            "index template priority must be >= 0",
        ));
    }
    let settings = template
        .template
        .as_ref()
        .and_then(|parts| parts.settings.clone())
        .unwrap_or_default();
    if template.index_patterns.iter().any(|pattern| pattern == "*")
        && settings.get(INDEX_HIDDEN.key).is_some()
    {
        return Err(Error::invalid_request(
            "global composable templates may not specify the setting index.hidden",
        ));
    }
    let command = PutTemplate {
        name: name.to_owned(),
        create,
        template: NewTemplate::Composable(template.clone()),
    };
    command.check(templates)?;
    refuse_bad_names(name, &template.index_patterns)?;
    settings::check_create(&settings).map_err(|error| match error {
        error @ (Error::Settings { .. } | Error::Several { .. }) => error,
        other => invalid(name, &[other.to_string()]),
    })?;
    compose_checked(name, &templates.layers_of(&template)).map_err(|error| {
        refusal(
            format!("composable template [{name}] template after composition is invalid"),
            error,
        )
    })?;
    Ok(command)
}

/// Stores a legacy template.
///
/// # Errors
/// The name or content is invalid, or `create` is set and the template exists.
#[tandem_common::boxed]
pub async fn put_legacy(
    services: &Services,
    context: &Context,
    name: &str,
    template: LegacyTemplate,
    create: bool,
) -> Result<Acknowledged> {
    let command = new_legacy(name, template, create)?;
    put(services, context, command).await
}

fn new_legacy(name: &str, template: LegacyTemplate, create: bool) -> Result<PutTemplate> {
    refuse_bad_names(name, &template.index_patterns)?;
    settings::check_create(&template.settings)?;
    Mapping::parse(
        &template.mappings,
        &MappingRules::from_settings(&template.settings),
    )?;
    Ok(PutTemplate {
        name: name.to_owned(),
        create,
        template: NewTemplate::Legacy(template),
    })
}

/// Validates one of several templates that are stored together, and returns its command.
/// `templates` gets it, for those that follow.
///
/// # Errors
/// As when it is stored alone.
pub fn prepare(
    context: &Context,
    templates: &mut Templates,
    kind: TemplateKind,
    name: &str,
    body: &Value,
) -> Result<PutTemplate> {
    let command = match kind {
        TemplateKind::Component => {
            new_component(templates, name, body.to_string().as_bytes(), false)?
        }
        TemplateKind::Composable => {
            new_composable(templates, name, body.to_string().as_bytes(), false)?
        }
        TemplateKind::Legacy => new_legacy(name, template_body::legacy(body, 0)?, false)?,
    };
    review_settings(context, templates, &command)?;
    match command.template.clone() {
        NewTemplate::Component(template) => drop(
            templates
                .components
                .insert(name.to_owned(), Arc::new(template)),
        ),
        NewTemplate::Composable(template) => drop(
            templates
                .composable
                .insert(name.to_owned(), Arc::new(template)),
        ),
        NewTemplate::Legacy(template) => {
            templates.legacy.insert(name.to_owned(), Arc::new(template));
        }
    }
    Ok(command)
}

/// Returns the aliases that a template gives new indices, with each of its patterns in the place of
/// `{index}`.
fn alias_names(
    present: &Templates,
    PutTemplate { name, template, .. }: &PutTemplate,
) -> Vec<String> {
    let (aliases, patterns): (Vec<String>, Vec<&String>) = match template {
        NewTemplate::Legacy(new) => (
            new.aliases.keys().cloned().collect(),
            new.index_patterns.iter().collect(),
        ),
        NewTemplate::Composable(new) => (
            present.layers_of(new).aliases.into_keys().collect(),
            new.index_patterns.iter().collect(),
        ),
        NewTemplate::Component(new) => {
            let users = present
                .composable
                .values()
                .filter(|composed| composed.components().contains(name));
            (
                new.template
                    .aliases
                    .iter()
                    .flat_map(BTreeMap::keys)
                    .cloned()
                    .collect(),
                users.flat_map(|user| &user.index_patterns).collect(),
            )
        }
    };
    let (derived, mut names): (Vec<String>, Vec<String>) = aliases
        .into_iter()
        .partition(|alias| alias.contains("{index}"));
    for alias in &derived {
        let places = alias.matches("{index}").count();
        for pattern in &patterns {
            budget::reserve(alias.len() + places * pattern.len());
            names.push(alias.replace("{index}", pattern));
        }
    }
    names
}

/// Validates the time settings that differ from the replaced template, and warns about settings
/// that have no effect.
fn review_settings(
    context: &Context,
    present: &Templates,
    PutTemplate { name, template, .. }: &PutTemplate,
) -> Result<()> {
    let (new, old) = match template {
        NewTemplate::Component(new) => (
            new.template.settings.as_ref(),
            present
                .components
                .get(name)
                .and_then(|old| old.template.settings.as_ref()),
        ),
        NewTemplate::Composable(new) => (
            new.template
                .as_ref()
                .and_then(|parts| parts.settings.as_ref()),
            present
                .composable
                .get(name)
                .and_then(|old| old.template.as_ref()?.settings.as_ref()),
        ),
        NewTemplate::Legacy(new) => (
            Some(&new.settings),
            present.legacy.get(name).map(|old| &old.settings),
        ),
    };
    context.warnings.extend(new.into_iter().flat_map(warnings));
    new.map_or(Ok(()), |new| settings::check_time_bounds(new, old))
}

/// Warns if a legacy and a composable template match the same index names, because only the
/// composable one applies.
fn overlap_warning(
    present: &Templates,
    PutTemplate { name, template, .. }: &PutTemplate,
) -> Option<String> {
    let (kind, patterns, theirs, others, outcome): (_, _, _, Vec<(&String, &Vec<String>)>, _) =
        match template {
            NewTemplate::Composable(new) => {
                let others = present
                    .legacy_like(&new.index_patterns)
                    .into_iter()
                    .map(|(name, other)| (name, &other.index_patterns));
                (
                    "index",
                    &new.index_patterns,
                    "older",
                    others.collect(),
                    "will take precedence during new index creation",
                )
            }
            NewTemplate::Legacy(new) => {
                let others = present
                    .composable_like("", &new.index_patterns)
                    .into_iter()
                    .map(|(name, other)| (name, &other.index_patterns));
                let outcome =
                    "may be ignored in favor of a composable template at index creation time";
                (
                    "legacy",
                    &new.index_patterns,
                    "composable",
                    others.collect(),
                    outcome,
                )
            }
            NewTemplate::Component(_) => return None,
        };
    let names: Vec<&str> = others.iter().map(|(name, _)| name.as_str()).collect();
    let shown: Vec<String> = others
        .iter()
        .map(|(name, patterns)| format!("{name} => [{}]", patterns.join(", ")))
        .collect();
    (!others.is_empty()).then(|| {
        format!(
            "{kind} template [{name}] has index patterns [{}] matching patterns from existing {theirs} templates [{}] with patterns ({}); \
             this template [{name}] {outcome}",
            patterns.join(", "),
            names.join(","),
            shown.join(",")
        )
    })
}

async fn put(services: &Services, context: &Context, command: PutTemplate) -> Result<Acknowledged> {
    let present = get(&services.cluster);
    alias_names(&present, &command)
        .iter()
        .try_for_each(|alias| access::require_alias_name(&services.access, context, alias))?;
    review_settings(context, &present, &command)?;
    context.warnings.extend(overlap_warning(&present, &command));
    resolve::refuse_read_only(&services.cluster.state())?;
    services
        .cluster
        .submit(context, Command::PutTemplate(command))
        .await?;
    Ok(Acknowledged { acknowledged: true })
}

/// Deletes the templates of one kind whose names match `pattern`.
///
/// # Errors
/// No template matches, or a component template is in use.
#[tandem_common::boxed]
pub async fn delete(
    services: &Services,
    context: &Context,
    kind: TemplateKind,
    pattern: &str,
) -> Result<Acknowledged> {
    resolve::refuse_read_only(&services.cluster.state())?;
    let state = services.cluster.state();
    let names: Vec<&String> = match kind {
        TemplateKind::Component => state.templates.components.keys().collect(),
        TemplateKind::Composable => state.templates.composable.keys().collect(),
        TemplateKind::Legacy => state.templates.legacy.keys().collect(),
    };
    names
        .into_iter()
        .filter(|name| pattern::matches(pattern, name))
        .for_each(|name| context.audit.add_subject("name", name));
    let command = DeleteTemplates {
        kind,
        pattern: pattern.to_owned(),
    };
    services
        .cluster
        .submit(context, Command::DeleteTemplates(command))
        .await?;
    Ok(Acknowledged { acknowledged: true })
}

/// Returns the entries of `known` that match `wanted`, a name or pattern. An empty `wanted` matches
/// all.
pub fn named<'a, T>(known: &'a BTreeMap<String, T>, wanted: &str) -> Vec<(&'a String, &'a T)> {
    known
        .iter()
        .filter(|(name, _)| wanted.is_empty() || pattern::matches(wanted, name))
        .collect()
}

/// Resolves the templates for a new index with this name, as if the template in `body`, if any,
/// were stored. Returns `None` if no composable template matches.
///
/// # Errors
/// As [`put_composable`].
pub fn simulate_index(
    services: &Services,
    index: &str,
    body: Option<&[u8]>,
    create: bool,
) -> Result<Option<Simulated>> {
    let mut templates = Templates::clone(&services.cluster.state().templates);
    if let Some(body) = body {
        let name = format!("simulate_index_template_{index}");
        insert(&mut templates, &name, body, create)?;
    }
    match templates.composable_for(index, false) {
        Some((name, template)) => simulated(&templates, name, template).map(Some),
        None => Ok(None),
    }
}

/// Resolves the template in `body` or, without a body, the stored template `name`.
///
/// # Errors
/// There is neither a body nor a stored template `name`; otherwise as [`put_composable`].
pub fn simulate(
    services: &Services,
    name: &str,
    body: Option<&[u8]>,
    create: bool,
) -> Result<Simulated> {
    let mut templates = Templates::clone(&services.cluster.state().templates);
    let named = match (name, body) {
        ("", None) => {
            return Err(Error::invalid_request(
                "either index name or index template body must be specified for simulation",
            ));
        }
        ("", Some(_)) => "simulate_template",
        (name, _) => name,
    };
    if let Some(body) = body {
        insert(&mut templates, named, body, create)?;
    }
    let Some(template) = templates.composable.get(named) else {
        return Err(Error::illegal_argument(format!(
            "unable to simulate template [{named}] that does not exist"
        )));
    };
    simulated(&templates, named, template)
}

fn insert(templates: &mut Templates, name: &str, body: &[u8], create: bool) -> Result<()> {
    if let NewTemplate::Composable(template) =
        new_composable(templates, name, body, create)?.template
    {
        templates
            .composable
            .insert(name.to_owned(), Arc::new(template));
    }
    Ok(())
}

fn simulated(templates: &Templates, name: &str, template: &IndexTemplate) -> Result<Simulated> {
    let layers = templates.layers_of(template);
    let mappings = match layers.mappings.as_slice() {
        [] => None,
        _ => Some(mapping_of(&layers, &Value::Null)?.to_json()),
    };
    let legacy = templates
        .legacy_like(&template.index_patterns)
        .into_iter()
        .map(|(name, other)| (name.clone(), other.index_patterns.clone()));
    let composable = templates
        .composable_like(name, &template.index_patterns)
        .into_iter();
    let overlapping = legacy
        .chain(composable.map(|(name, other)| (name.clone(), other.index_patterns.clone())))
        .collect();
    Ok(Simulated {
        settings: layers.settings,
        mappings,
        aliases: layers.aliases,
        overlapping,
    })
}

/// Returns the mapping of a new index: the template mappings, overridden by the request's `own`
/// mapping.
///
/// # Errors
/// The layers conflict, or a mapping is invalid.
pub(crate) fn mapping_of(layers: &Layers, own: &Value) -> Result<Mapping> {
    let rules = MappingRules::from_settings(&layers.settings);
    if layers.mappings.is_empty() {
        return Mapping::parse(own, &rules);
    }
    if layers.legacy {
        let mut merged = if own.is_object() {
            own.clone()
        } else {
            Value::Object(Map::new())
        };
        for lower in layers.mappings.iter().rev() {
            compose::fill_in(&mut merged, lower);
        }
        return Mapping::parse(&merged, &rules);
    }
    let mut merged = Map::new();
    for layer in layers
        .mappings
        .iter()
        .chain([own])
        .filter_map(Value::as_object)
    {
        // Validate each layer separately, so that later layers cannot hide its errors.
        Mapping::parse(&Value::Object(layer.clone()), &rules)?;
        compose::merge_over(&mut merged, layer)?;
    }
    Mapping::parse(&Value::Object(merged), &rules)
}

fn compose_checked(name: &str, layers: &Layers) -> Result<()> {
    let analyzers = AnalyzerRegistry::new(&layers.settings)?;
    let check = |mapping: Mapping| {
        analyzers
            .check_mapping(&mapping)
            .and_then(|()| analyzers.check_updateable(&mapping))
    };
    mapping_of(layers, &Value::Null)
        .and_then(check)
        .map_err(|error| refusal(format!("invalid composite mappings for [{name}]"), error))
}

/// Blames a template for an error, unless that is a file which hangs.
fn refusal(reason: String, cause: Error) -> Error {
    match cause {
        Error::FileHangs { .. } => cause,
        _ => Error::IllegalArgument {
            reason,
            cause: Some(Box::new(cause)),
        },
    }
}

fn invalid(name: &str, reasons: &[String]) -> Error {
    let reasons = Error::Validation {
        reasons: reasons.to_vec(),
    };
    Error::InvalidIndexTemplate {
        name: name.to_owned(),
        detail: reasons.to_string(),
    }
}

/// Rejects invalid template names and index patterns.
fn refuse_bad_names(name: &str, patterns: &[String]) -> Result<()> {
    let mut reasons = Vec::new();
    for (what, bad) in [("a space", ' '), ("a ','", ','), ("a '#'", '#')] {
        if name.contains(bad) {
            reasons.push(format!("name must not contain {what}"));
        }
    }
    if name.chars().any(char::is_uppercase) {
        reasons.push("name must be lower cased".to_owned());
    }
    for pattern in patterns {
        if pattern.contains(' ') {
            reasons.push(format!(
                "index_patterns [{pattern}] must not contain a space"
            ));
        }
        for bad in [',', '#', ':'] {
            if pattern.contains(bad) {
                reasons.push(format!(
                    "index_pattern [{pattern}] must not contain a '{bad}'"
                ));
            }
        }
        if pattern.starts_with('_') {
            reasons.push(format!("index_pattern [{pattern}] must not start with '_'"));
        }
        if pattern.contains(|c: char| "\\/?\"<>| ,".contains(c)) {
            reasons.push(format!("index_pattern [{pattern}] must not contain the following characters [ , \", *, \\, <, |, ,, >, /, ?]"));
        }
    }
    if reasons.is_empty() {
        Ok(())
    } else {
        Err(invalid(name, &reasons))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn layers(legacy: bool, mappings: Vec<Value>) -> Layers {
        Layers {
            legacy,
            mappings,
            ..Layers::default()
        }
    }

    #[test]
    fn the_request_overrides_every_template() {
        let lower = json!({"properties": {"a": {"type": "keyword"}, "b": {"type": "long"}}});
        let own = json!({"properties": {"a": {"type": "text"}}});
        for legacy in [false, true] {
            let mapping = mapping_of(&layers(legacy, vec![lower.clone()]), &own)
                .unwrap()
                .to_json();
            assert_eq!(
                mapping,
                json!({"properties": {"a": {"type": "text"}, "b": {"type": "long"}}}),
                "legacy: {legacy}"
            );
        }
    }

    #[test]
    fn legacy_mappings_mix_as_plain_json_and_composable_ones_by_field() {
        let lower = json!({"properties": {"a": {"type": "keyword"}}});
        let own = json!({"properties": {"a": {"properties": {"x": {"type": "long"}}}}});
        assert!(mapping_of(&layers(true, vec![lower.clone()]), &own).is_err());
        assert_eq!(
            mapping_of(&layers(false, vec![lower]), &own)
                .unwrap()
                .to_json(),
            own
        );
    }

    #[test]
    fn names_and_patterns_follow_the_rules() {
        assert!(refuse_bad_names("a-b", &["a*".into(), "*".into()]).is_ok());
        let error = refuse_bad_names("A", &["a q".into()])
            .unwrap_err()
            .to_string();
        assert_eq!(
            error,
            "index_template [A] invalid, cause [Validation Failed: 1: name must be lower cased;2: index_patterns [a q] must not \
             contain a space;3: index_pattern [a q] must not contain the following characters [ , \", *, \\, <, |, ,, >, /, ?];]"
        );
    }
}
