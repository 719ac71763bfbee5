//! Component, composable and legacy index templates.
//!
//! This module has only the data, and selects the templates for a name. The code that creates an
//! index merges the mappings of the layers.

use super::AliasMetadata;
use super::streams::DataStreamTemplate;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::pattern::{matches, overlap};
use tandem_common::{Error, Result, Settings, budget};

/// Every template, by name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Templates {
    /// The component templates.
    pub components: BTreeMap<String, Arc<ComponentTemplate>>,
    /// The composable templates. At most one applies to an index.
    pub composable: BTreeMap<String, Arc<IndexTemplate>>,
    /// The legacy templates. All that match apply, unless a composable one matches.
    pub legacy: BTreeMap<String, Arc<LegacyTemplate>>,
}

/// The settings, mappings and aliases of a template; `None` for those that it omits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TemplateParts {
    /// Flat `index.…` keys.
    pub settings: Option<Settings>,
    /// The mappings as they were sent.
    pub mappings: Option<Value>,
    /// The aliases by name. `{index}` in a name stands for the index name.
    pub aliases: Option<BTreeMap<String, AliasMetadata>>,
}

/// A component template.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ComponentTemplate {
    /// Its settings, mappings and aliases.
    pub template: TemplateParts,
    /// A user-defined version.
    pub version: Option<i64>,
    /// User-defined metadata.
    pub meta: Option<Value>,
}

/// A composable template.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct IndexTemplate {
    /// The patterns of the index names that it applies to.
    pub index_patterns: Vec<String>,
    /// Its own settings, mappings and aliases, which override those of its components.
    pub template: Option<TemplateParts>,
    /// Its components. Later ones override earlier ones.
    pub composed_of: Option<Vec<String>>,
    /// Among matching templates, the one with the highest priority wins.
    pub priority: Option<i64>,
    /// A user-defined version.
    pub version: Option<i64>,
    /// User-defined metadata.
    pub meta: Option<Value>,
    /// Set if the template creates data streams rather than indices.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_stream: Option<DataStreamTemplate>,
}

/// A legacy template.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LegacyTemplate {
    /// The patterns of the index names that it applies to.
    pub index_patterns: Vec<String>,
    /// Templates with a higher order override those with a lower one.
    pub order: i32,
    /// A user-defined version.
    pub version: Option<i32>,
    /// Flat `index.…` keys.
    pub settings: Settings,
    /// The mappings as they were sent; a JSON object.
    pub mappings: Value,
    /// The aliases by name. `{index}` in a name stands for the index name.
    pub aliases: BTreeMap<String, AliasMetadata>,
}

/// A template of one of the three kinds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum NewTemplate {
    /// A component template.
    Component(ComponentTemplate),
    /// A composable template.
    Composable(IndexTemplate),
    /// A legacy template.
    Legacy(LegacyTemplate),
}

/// What templates contribute to one index.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Layers {
    /// The merged settings. Higher layers override lower ones.
    pub settings: Settings,
    /// Every mapping, the lowest layer first.
    pub mappings: Vec<Value>,
    /// The merged aliases. Higher layers override lower ones.
    pub aliases: BTreeMap<String, AliasMetadata>,
    /// Whether they come from legacy templates, whose mappings merge as plain JSON.
    pub legacy: bool,
}

/// What one template contributes to an index.
#[derive(Clone, Copy, Debug)]
pub struct TemplateSource<'t> {
    /// Its kind, in words.
    pub kind: &'static str,
    /// Its name.
    pub name: &'t str,
    /// Flat `index.…` keys.
    pub settings: Option<&'t Settings>,
    /// The mappings as they were sent.
    pub mappings: Option<&'t Value>,
}

impl IndexTemplate {
    /// Returns its priority, or zero if it has none.
    pub fn priority_or_zero(&self) -> i64 {
        self.priority.unwrap_or(0)
    }

    /// The names of its components.
    pub fn components(&self) -> &[String] {
        self.composed_of.as_deref().unwrap_or_default()
    }
}

impl Templates {
    /// Returns the layers for a new index: from the matching composable template with the highest
    /// priority, or else from every matching legacy template. Match-all templates do not apply to a
    /// hidden index.
    pub fn layers(&self, index: &str, hidden: bool) -> Layers {
        match self.composable_for(index, hidden) {
            Some((_, template)) => self.layers_of(template),
            None => self.legacy_layers(index, hidden),
        }
    }

    /// The composable template that would apply to this index.
    pub fn composable_for(
        &self,
        index: &str,
        hidden: bool,
    ) -> Option<(&String, &Arc<IndexTemplate>)> {
        let fits = |(_, template): &(&String, &Arc<IndexTemplate>)| {
            applies(&template.index_patterns, index, hidden)
        };
        self.composable
            .iter()
            .filter(fits)
            .max_by_key(|(_, template)| template.priority_or_zero())
    }

    /// Returns the template of the data stream with this name, and its `data_stream` section.
    ///
    /// # Errors
    /// No composable template applies, or the one that does is for indices.
    pub fn for_stream(&self, stream: &str) -> Result<(&IndexTemplate, &DataStreamTemplate)> {
        let Some((name, template)) = self.composable_for(stream, false) else {
            return Err(Error::illegal_argument(format!(
                "no matching index template found for data stream [{stream}]"
            )));
        };
        let template: &IndexTemplate = template;
        template.data_stream.as_ref().map(|section| (template, section)).ok_or_else(|| {
            Error::illegal_argument(format!("matching index template [{name}] for data stream [{stream}] has no data stream template"))
        })
    }

    /// Returns the layers of a composable template and its components. Missing components are
    /// skipped.
    pub fn layers_of(&self, template: &IndexTemplate) -> Layers {
        let mut layers = Layers::default();
        let components = template
            .components()
            .iter()
            .filter_map(|name| self.components.get(name));
        for parts in components
            .map(|component| &component.template)
            .chain(template.template.as_ref())
        {
            budget::tick();
            if let Some(settings) = &parts.settings {
                layers.settings.apply(settings);
            }
            layers.mappings.extend(parts.mappings.clone());
            layers
                .aliases
                .extend(parts.aliases.clone().unwrap_or_default());
        }
        layers
    }

    fn legacy_layers(&self, index: &str, hidden: bool) -> Layers {
        let mut matching: Vec<&Arc<LegacyTemplate>> = self
            .legacy
            .values()
            .filter(|template| applies(&template.index_patterns, index, hidden))
            .collect();
        matching.sort_by_key(|template| template.order);
        let mut layers = Layers {
            legacy: true,
            ..Layers::default()
        };
        for template in matching {
            layers.settings.apply(&template.settings);
            layers.mappings.push(template.mappings.clone());
            layers.aliases.extend(template.aliases.clone());
        }
        layers
    }

    /// Returns the templates that [`Self::layers`] merges, each on its own, and the one that
    /// overrides all others first.
    pub fn sources(&self, index: &str, hidden: bool) -> Vec<TemplateSource<'_>> {
        let Some((name, template)) = self.composable_for(index, hidden) else {
            let mut matching: Vec<_> = self
                .legacy
                .iter()
                .filter(|(_, template)| applies(&template.index_patterns, index, hidden))
                .collect();
            matching.sort_by_key(|(_, template)| template.order);
            let sources = matching
                .into_iter()
                .rev()
                .map(|(name, template)| TemplateSource {
                    kind: "legacy template",
                    name,
                    settings: Some(&template.settings),
                    mappings: Some(&template.mappings),
                });
            return sources.collect();
        };

        let components = template
            .components()
            .iter()
            .rev()
            .filter_map(|name| self.components.get_key_value(name));
        let components = components
            .map(|(name, component)| ("component template", name, Some(&component.template)));
        let sources = [("index template", name, template.template.as_ref())]
            .into_iter()
            .chain(components);
        let sources = sources.map(|(kind, name, parts)| TemplateSource {
            kind,
            name,
            settings: parts.and_then(|parts| parts.settings.as_ref()),
            mappings: parts.and_then(|parts| parts.mappings.as_ref()),
        });
        sources.collect()
    }

    /// Returns the name of a template that gives a new index this alias.
    pub fn giving_alias(&self, index: &str, hidden: bool, alias: &str) -> Option<&String> {
        if let Some((name, template)) = self.composable_for(index, hidden) {
            return self
                .layers_of(template)
                .aliases
                .contains_key(alias)
                .then_some(name);
        }
        let gives = |template: &LegacyTemplate| {
            applies(&template.index_patterns, index, hidden) && template.aliases.contains_key(alias)
        };
        self.legacy
            .iter()
            .find(|(_, template)| gives(template))
            .map(|(name, _)| name)
    }

    /// The composable templates, other than `name`, whose patterns overlap these.
    pub fn composable_like(
        &self,
        name: &str,
        patterns: &[String],
    ) -> Vec<(&String, &Arc<IndexTemplate>)> {
        let like = |(other, template): &(&String, &Arc<IndexTemplate>)| {
            *other != name && any_overlap(patterns, &template.index_patterns)
        };
        self.composable.iter().filter(like).collect()
    }

    /// The legacy templates whose patterns overlap these.
    pub fn legacy_like(&self, patterns: &[String]) -> Vec<(&String, &Arc<LegacyTemplate>)> {
        self.legacy
            .iter()
            .filter(|(_, template)| any_overlap(patterns, &template.index_patterns))
            .collect()
    }
}

fn applies(patterns: &[String], index: &str, hidden: bool) -> bool {
    patterns.iter().any(|pattern| matches(pattern, index))
        && !(hidden && patterns.iter().any(|pattern| pattern == "*"))
}

fn any_overlap(ours: &[String], theirs: &[String]) -> bool {
    ours.iter()
        .any(|one| theirs.iter().any(|other| overlap(one, other)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn setting(key: &str, value: &str) -> Settings {
        let mut settings = Settings::new();
        settings.set(key, value);
        settings
    }

    fn templates() -> Templates {
        let parts = |shards: &str| TemplateParts {
            settings: Some(setting("index.number_of_shards", shards)),
            mappings: Some(json!({"n": shards})),
            aliases: None,
        };
        let component = |shards: &str| {
            Arc::new(ComponentTemplate {
                template: parts(shards),
                version: None,
                meta: None,
            })
        };
        let template = |patterns: &[&str], priority: i64, composed_of: &[&str]| {
            Arc::new(IndexTemplate {
                index_patterns: patterns
                    .iter()
                    .map(|pattern| (*pattern).to_owned())
                    .collect(),
                composed_of: Some(composed_of.iter().map(|name| (*name).to_owned()).collect()),
                priority: Some(priority),
                ..IndexTemplate::default()
            })
        };
        let legacy = |pattern: &str, order: i32| {
            Arc::new(LegacyTemplate {
                index_patterns: vec![pattern.into()],
                order,
                settings: setting("index.number_of_shards", &order.to_string()),
                mappings: json!({"n": order}),
                ..LegacyTemplate::default()
            })
        };
        Templates {
            components: [
                ("c2".to_owned(), component("2")),
                ("c3".to_owned(), component("3")),
            ]
            .into(),
            composable: [
                ("all".to_owned(), template(&["*"], 1, &[])),
                (
                    "logs".to_owned(),
                    template(&["logs-*"], 5, &["c2", "gone", "c3"]),
                ),
            ]
            .into(),
            legacy: [
                ("l9".to_owned(), legacy("old*", 9)),
                ("l1".to_owned(), legacy("old-*", 1)),
            ]
            .into(),
        }
    }

    #[test]
    fn the_highest_priority_wins_and_its_last_component_is_on_top() {
        let layers = templates().layers("logs-1", false);
        assert_eq!(layers.settings.text("index.number_of_shards"), Some("3"));
        assert_eq!(layers.mappings, [json!({"n": "2"}), json!({"n": "3"})]);
        assert!(!layers.legacy && !templates().layers("other", false).legacy);
    }

    #[test]
    fn legacy_templates_apply_by_order_where_no_composable_one_does() {
        let mut templates = templates();
        assert!(!templates.layers("old-1", false).legacy);
        let hidden = templates.layers("old-1", true);
        assert_eq!(
            (
                hidden.legacy,
                hidden.settings.text("index.number_of_shards")
            ),
            (true, Some("9"))
        );
        templates.composable.clear();
        assert_eq!(
            templates.layers("old-1", false).mappings,
            [json!({"n": 1}), json!({"n": 9})]
        );
        assert_eq!(templates.layers("older", false).mappings, [json!({"n": 9})]);
    }
}
