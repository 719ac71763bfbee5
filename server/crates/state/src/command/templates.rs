//! Stores and deletes templates. The submitter has validated their content; only the checks that
//! involve other templates are made here.

use crate::templates::NewTemplate;
use crate::{ClusterState, IndexTemplate, Templates};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::pattern::matches;
use tandem_common::{Error, Result};

/// Stores a template, replacing any of the same kind and name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PutTemplate {
    /// Its name.
    pub name: String,
    /// Whether to fail if a template of this name exists.
    pub create: bool,
    /// The template.
    pub template: NewTemplate,
}

/// The kinds of template.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TemplateKind {
    /// Component templates.
    Component,
    /// Composable templates.
    Composable,
    /// Legacy templates.
    Legacy,
}

/// Deletes the templates of one kind whose names match a pattern.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeleteTemplates {
    /// The kind of template.
    pub kind: TemplateKind,
    /// A name or pattern.
    pub pattern: String,
}

impl PutTemplate {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        self.check(&state.templates)?;
        if let NewTemplate::Composable(template) = &self.template {
            refuse_orphaned_streams(&self.name, template, state)?;
        }
        let name = self.name.clone();
        let templates = Arc::make_mut(&mut state.templates);
        match &self.template {
            NewTemplate::Component(template) => drop(
                templates
                    .components
                    .insert(name, Arc::new(template.clone())),
            ),
            NewTemplate::Composable(template) => drop(
                templates
                    .composable
                    .insert(name, Arc::new(template.clone())),
            ),
            NewTemplate::Legacy(template) => {
                templates.legacy.insert(name, Arc::new(template.clone()));
            }
        }
        Ok(())
    }

    /// Rejects a template that conflicts with the existing ones.
    ///
    /// # Errors
    /// `illegal_argument_exception` if `create` is set and the name exists, or if the priority is
    /// taken; `invalid_index_template_exception` for missing components.
    pub fn check(&self, templates: &Templates) -> Result<()> {
        let name = &self.name;
        let (exists, kind) = match &self.template {
            NewTemplate::Component(_) => (
                templates.components.contains_key(name),
                "component template",
            ),
            NewTemplate::Composable(_) => {
                (templates.composable.contains_key(name), "index template")
            }
            NewTemplate::Legacy(_) => (templates.legacy.contains_key(name), "index_template"),
        };
        if let NewTemplate::Composable(template) = &self.template {
            refuse_missing_components(name, template, templates)?;
        }
        if self.create && exists {
            return Err(Error::illegal_argument(format!(
                "{kind} [{name}] already exists"
            )));
        }
        match &self.template {
            NewTemplate::Composable(template) => refuse_same_priority(name, template, templates),
            NewTemplate::Component(_) | NewTemplate::Legacy(_) => Ok(()),
        }
    }
}

/// Rejects a template that would make it impossible to roll over an existing data stream.
fn refuse_orphaned_streams(
    name: &str,
    template: &IndexTemplate,
    state: &ClusterState,
) -> Result<()> {
    if state.data_streams.is_empty() {
        return Ok(());
    }
    let mut changed = Templates::clone(&state.templates);
    changed
        .composable
        .insert(name.to_owned(), Arc::new(template.clone()));
    let loses = |stream: &&str| {
        state.templates.for_stream(stream).is_ok() && changed.for_stream(stream).is_err()
    };
    let orphans: Vec<&str> = state
        .data_streams
        .keys()
        .map(String::as_str)
        .filter(loses)
        .collect();
    if orphans.is_empty() {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "composable template [{name}] with index patterns [{}], priority [{}] {}would cause data streams [{}] to no longer match a data \
         stream template",
        template.index_patterns.join(", "),
        template
            .priority
            .map_or_else(|| "null".to_owned(), |priority| priority.to_string()),
        if template.data_stream.is_none() {
            "and no data stream configuration "
        } else {
            ""
        },
        orphans.join(", ")
    )))
}

fn refuse_missing_components(
    name: &str,
    template: &IndexTemplate,
    templates: &Templates,
) -> Result<()> {
    let missing: Vec<&str> = template
        .components()
        .iter()
        .filter(|component| !templates.components.contains_key(*component))
        .map(String::as_str)
        .collect();
    if missing.is_empty() {
        return Ok(());
    }
    let detail = format!(
        "index template [{name}] specifies component templates [{}] that do not exist",
        missing.join(", ")
    );
    Err(Error::InvalidIndexTemplate {
        name: name.to_owned(),
        detail,
    })
}

fn refuse_same_priority(name: &str, template: &IndexTemplate, templates: &Templates) -> Result<()> {
    let priority = template.priority_or_zero();
    let mut rivals = templates.composable_like(name, &template.index_patterns);
    rivals.retain(|(_, other)| other.priority_or_zero() == priority);
    if rivals.is_empty() {
        return Ok(());
    }
    let names: Vec<&str> = rivals.iter().map(|(name, _)| name.as_str()).collect();
    let shown: Vec<String> = rivals
        .iter()
        .map(|(name, other)| format!("{name} => [{}]", other.index_patterns.join(", ")))
        .collect();
    Err(Error::illegal_argument(format!(
        "index template [{name}] has index patterns [{}] matching patterns from existing templates [{}] with patterns ({}) that have \
         the same priority [{priority}], multiple index templates may not match during index creation, please use a different priority",
        template.index_patterns.join(", "),
        names.join(", "),
        shown.join(",")
    )))
}

impl DeleteTemplates {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        if self.kind == TemplateKind::Composable {
            refuse_used_by_streams(&self.matching_names(&state.templates.composable)?, state)?;
        }
        let templates = Arc::make_mut(&mut state.templates);
        match self.kind {
            TemplateKind::Component => {
                let names = self.matching_names(&templates.components)?;
                refuse_in_use(&names, templates)?;
                templates.components.retain(|name, _| !names.contains(name));
            }
            TemplateKind::Composable => {
                let names = self.matching_names(&templates.composable)?;
                templates.composable.retain(|name, _| !names.contains(name));
            }
            TemplateKind::Legacy => {
                let names = self.matching_names(&templates.legacy)?;
                templates.legacy.retain(|name, _| !names.contains(name));
            }
        }
        Ok(())
    }

    /// Returns the names that match the pattern. No match is an error, unless the pattern is `*`.
    fn matching_names<T>(&self, known: &BTreeMap<String, T>) -> Result<Vec<String>> {
        let names: Vec<String> = known
            .keys()
            .filter(|name| matches(&self.pattern, name))
            .cloned()
            .collect();
        if names.is_empty() && self.pattern != "*" {
            return Err(Error::IndexTemplateMissing {
                name: self.pattern.clone(),
            });
        }
        Ok(names)
    }
}

fn refuse_used_by_streams(names: &[String], state: &ClusterState) -> Result<()> {
    let mut used = BTreeSet::new();
    let mut users = Vec::new();
    for stream in state.data_streams.keys() {
        let template = state.templates.composable_for(stream, false);
        if let Some((name, _)) = template
            .filter(|(name, template)| names.contains(name) && template.data_stream.is_some())
        {
            used.insert(name.as_str());
            users.push(stream.as_str());
        }
    }
    if users.is_empty() {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "unable to remove composable templates [{}] as they are in use by a data streams [{}]",
        Vec::from_iter(used).join(", "),
        users.join(", ")
    )))
}

fn refuse_in_use(names: &[String], templates: &Templates) -> Result<()> {
    let users = |component: &String| {
        templates
            .composable
            .iter()
            .any(|(_, template)| template.components().contains(component))
    };
    let used: Vec<&str> = names
        .iter()
        .filter(|name| users(name))
        .map(String::as_str)
        .collect();
    if used.is_empty() {
        return Ok(());
    }
    let uses = |template: &IndexTemplate| {
        template
            .components()
            .iter()
            .any(|component| names.contains(component))
    };
    let users: Vec<&str> = templates
        .composable
        .iter()
        .filter(|(_, template)| uses(template))
        .map(|(name, _)| name.as_str())
        .collect();
    Err(Error::illegal_argument(format!(
        "component templates [{}] cannot be removed as they are still in use by index templates [{}]",
        used.join(", "),
        users.join(", ")
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ComponentTemplate, TemplateParts};

    fn composable(name: &str, pattern: &str, priority: i64, component: &str) -> PutTemplate {
        let template = IndexTemplate {
            index_patterns: vec![pattern.into()],
            priority: Some(priority),
            composed_of: Some(vec![component.into()]),
            ..IndexTemplate::default()
        };
        PutTemplate {
            name: name.into(),
            create: false,
            template: NewTemplate::Composable(template),
        }
    }

    fn component(name: &str, create: bool) -> PutTemplate {
        let template = ComponentTemplate {
            template: TemplateParts::default(),
            version: None,
            meta: None,
        };
        PutTemplate {
            name: name.into(),
            create,
            template: NewTemplate::Component(template),
        }
    }

    fn delete(kind: TemplateKind, pattern: &str) -> DeleteTemplates {
        DeleteTemplates {
            kind,
            pattern: pattern.into(),
        }
    }

    #[test]
    fn a_template_that_conflicts_with_existing_ones_is_rejected() {
        let mut state = ClusterState::default();
        let missing = composable("t", "a*", 1, "c").apply(&mut state).unwrap_err();
        assert_eq!(
            missing.to_string(),
            "index_template [t] invalid, cause [index template [t] specifies component templates [c] that do not exist]"
        );
        component("c", true).apply(&mut state).unwrap();
        assert_eq!(
            component("c", true)
                .apply(&mut state)
                .unwrap_err()
                .to_string(),
            "component template [c] already exists"
        );
        composable("t", "a*", 1, "c").apply(&mut state).unwrap();
        composable("t", "a*", 1, "c").apply(&mut state).unwrap();
        composable("u", "ab*", 2, "c").apply(&mut state).unwrap();
        let taken = composable("v", "*b", 2, "c")
            .apply(&mut state)
            .unwrap_err()
            .to_string();
        assert!(
            taken.contains(
                "existing templates [u] with patterns (u => [ab*]) that have the same priority [2]"
            ),
            "{taken}"
        );
    }

    #[test]
    fn a_component_stays_while_it_is_used() {
        let mut state = ClusterState::default();
        component("c", false).apply(&mut state).unwrap();
        component("d", false).apply(&mut state).unwrap();
        composable("t", "a*", 1, "c").apply(&mut state).unwrap();
        let used = delete(TemplateKind::Component, "*")
            .apply(&mut state)
            .unwrap_err();
        assert_eq!(
            used.to_string(),
            "component templates [c] cannot be removed as they are still in use by index templates [t]"
        );
        assert_eq!(state.templates.components.len(), 2);
        delete(TemplateKind::Component, "d*")
            .apply(&mut state)
            .unwrap();
        delete(TemplateKind::Composable, "t")
            .apply(&mut state)
            .unwrap();
        delete(TemplateKind::Component, "c")
            .apply(&mut state)
            .unwrap();
        assert_eq!(*state.templates, Templates::default());
        assert!(matches!(
            delete(TemplateKind::Legacy, "x*").apply(&mut state),
            Err(Error::IndexTemplateMissing { .. })
        ));
        delete(TemplateKind::Legacy, "*").apply(&mut state).unwrap();
    }
}
