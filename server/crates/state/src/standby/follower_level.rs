//! Keeps definitions from a follower whose release could not use them.

use crate::definitions::{Definitions, Kind, all_processors};
use crate::{ClusterState, LegacyTemplate, TemplateParts, Templates};
use serde_json::Value;
use tandem_common::{Error, Result, Settings, feature_level};
use tandem_mapping::level_12_feature;

/// The settings and the mappings of a template of any kind.
#[derive(Clone, Copy)]
pub(crate) struct TemplateContent<'t> {
    settings: Option<&'t Settings>,
    mappings: Option<&'t Value>,
}

impl<'t> TemplateContent<'t> {
    pub(crate) fn from_parts(parts: Option<&'t TemplateParts>) -> Self {
        Self { settings: parts.and_then(|parts| parts.settings.as_ref()), mappings: parts.and_then(|parts| parts.mappings.as_ref()) }
    }

    pub(crate) fn from_legacy(legacy: &'t LegacyTemplate) -> Self {
        Self { settings: Some(&legacy.settings), mappings: Some(&legacy.mappings) }
    }

    /// Names the first part for which a release below feature level 12 would refuse to create an index.
    pub(crate) fn level_12_feature(self) -> Option<String> {
        let is_new = |key: &str| key.trim_start_matches("index.").starts_with("derived_source.");
        let setting = self.settings.and_then(|settings| settings.iter().find(|(key, _)| is_new(key)));
        setting.map(|(key, _)| format!("the setting [{key}]")).or_else(|| self.mappings.and_then(level_12_feature))
    }
}

impl Templates {
    /// Returns the templates that the rules of a follower of feature level `level` may copy. A rule deletes none, so the others are left
    /// out, with those that are composed of them.
    #[must_use]
    pub fn for_rule_at(&self, level: u32) -> Self {
        let mut sent = self.clone();
        if level >= feature_level::MAPPINGS_AFTER_3_1 {
            return sent;
        }
        let is_safe = |content: TemplateContent<'_>| content.level_12_feature().is_none();
        sent.components.retain(|_, component| is_safe(TemplateContent::from_parts(Some(&component.template))));
        sent.legacy.retain(|_, legacy| is_safe(TemplateContent::from_legacy(legacy)));
        let withheld: Vec<&String> = self.components.keys().filter(|name| !sent.components.contains_key(*name)).collect();
        sent.composable.retain(|_, composable| {
            is_safe(TemplateContent::from_parts(composable.template.as_ref()))
                && !composable.composed_of.iter().flatten().any(|name| withheld.contains(&name))
        });
        sent
    }

    /// Refuses a standby of feature level `level` if one of these templates is among the definitions that are to be `sent`, and needs more.
    ///
    /// # Errors
    /// A template needs a higher level. It cannot be left out: the standby would take it for deleted.
    pub fn check_follower_level(&self, sent: &Definitions, level: u32) -> Result<()> {
        if level >= feature_level::MAPPINGS_AFTER_3_1 {
            return Ok(());
        }
        let check = |kind: Kind, name: &str, content: TemplateContent<'_>| -> Result<()> {
            let Some(field) = sent.get(kind, name).and_then(|_| content.level_12_feature()) else { return Ok(()) };
            let needed = feature_level::MAPPINGS_AFTER_3_1;
            Err(Error::illegal_argument(format!(
                "template [{name}] cannot be replicated until the standby is upgraded: {field} requires feature level [{needed}]"
            )))
        };
        for (name, component) in &self.components {
            check(Kind::ComponentTemplate, name, TemplateContent::from_parts(Some(&component.template)))?;
        }
        for (name, composable) in &self.composable {
            check(Kind::IndexTemplate, name, TemplateContent::from_parts(composable.template.as_ref()))?;
        }
        for (name, legacy) in &self.legacy {
            check(Kind::LegacyTemplate, name, TemplateContent::from_legacy(legacy))?;
        }
        Ok(())
    }
}

/// Names a processor of an ingest pipeline that is unknown at feature level `level`, with the level that it needs.
pub(crate) fn processor_unknown_at(pipeline: &Value, level: u32) -> Option<(&'static str, u32)> {
    let is_unknown = level < feature_level::TEXT_CHUNKING && all_processors(pipeline).iter().any(|(kind, _)| *kind == "text_chunking");
    is_unknown.then_some(("the processor [text_chunking]", feature_level::TEXT_CHUNKING))
}

impl ClusterState {
    /// Leaves out of the definitions for a standby of feature level `level` what it does not know about users. It would let a disabled person
    /// sign in, so it does not get that user. A refusal would also keep every later revocation from it.
    pub fn withhold_users_from_standby(&self, sent: &mut Definitions, level: u32) {
        if level >= feature_level::FORMER_USERS {
            return;
        }
        sent.retain_kinds(&|kind| kind != Kind::FormerUser.name());
        for (name, user) in self.security.iter().flat_map(|document| &document.users) {
            if user.is_disabled_person() && self.feature_level >= feature_level::FORMER_USERS {
                sent.remove(Kind::User, name);
            }
        }
    }

    /// As [`Templates::check_follower_level`], for the ingest pipelines.
    ///
    /// # Errors
    /// A pipeline that is to be `sent` needs a higher level.
    pub fn check_pipelines_for_standby(&self, sent: &Definitions, level: u32) -> Result<()> {
        for (id, pipeline) in &self.ingest_pipelines {
            if sent.get(Kind::IngestPipeline, id).is_some()
                && let Some((processor, needed)) = processor_unknown_at(pipeline, level)
            {
                return Err(Error::illegal_argument(format!(
                    "pipeline [{id}] cannot be replicated until the standby is upgraded: {processor} requires feature level [{needed}]"
                )));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Command;
    use crate::command::ingest::IngestCommand;
    use crate::definitions::KeptDefinitions;
    use crate::groups::Group;
    use crate::{ComponentTemplate, IndexTemplate};
    use serde_json::json;
    use std::sync::Arc;

    #[test]
    fn a_pipeline_with_text_chunking_at_any_depth_is_not_sent_to_an_earlier_release() {
        let chunking = json!({"text_chunking": {}});
        for definition in [
            json!({"processors": [chunking]}),
            json!({"processors": [], "on_failure": [chunking]}),
            json!({"processors": [{"set": {"on_failure": [{"foreach": {"processor": chunking}}]}}]}),
        ] {
            let mut state = ClusterState { feature_level: 11, ..ClusterState::default() };
            let put = Command::Ingest(Box::new(IngestCommand::Put { id: "chunks".into(), definition: definition.clone() }));
            assert!(put.check_feature_level(&state).is_err());
            state.ingest_pipelines.insert("chunks".into(), Arc::new(definition));
            state.ingest_pipelines.insert("caller".into(), Arc::new(json!({"processors": [{"pipeline": {"name": "chunks"}}]})));
            state.ingest_pipelines.insert("plain".into(), Arc::new(json!({"processors": []})));
            let all = Definitions::of_cluster(&state);
            assert_eq!([11, 12].map(|level| state.check_pipelines_for_standby(&all, level).is_ok()), [false, true]);
            assert_eq!(state.check_pipelines_for_standby(&Definitions::default(), 11), Ok(()));
            let for_rule = |level: u32| serde_json::to_value(KeptDefinitions::for_rule_at(&state, level)).unwrap()["pipelines"].take();
            assert_eq!(for_rule(11), json!({"plain": {"processors": []}}));
            assert_eq!(for_rule(12).as_object().unwrap().len(), 3);
        }
    }

    #[test]
    fn a_template_with_a_feature_of_level_12_is_not_sent_to_an_earlier_release() {
        let settings = Settings::from_json(&json!({"index.derived_source.enabled": true})).unwrap();
        for legacy in [
            LegacyTemplate { mappings: json!({"disable_objects": true}), ..LegacyTemplate::default() },
            LegacyTemplate { settings, ..LegacyTemplate::default() },
        ] {
            let templates = Templates { legacy: [("t".to_owned(), Arc::new(legacy))].into(), ..Templates::default() };
            assert_eq!(templates.for_rule_at(11), Templates::default());
            assert_eq!(templates.for_rule_at(12), templates);
        }
    }

    #[test]
    fn a_template_with_a_new_field_type_is_not_sent_to_an_earlier_release() {
        let mappings = json!({"properties": {"a": {"type": "version"}}});
        let parts = TemplateParts { mappings: Some(mappings.clone()), ..TemplateParts::default() };
        let component = ComponentTemplate { template: parts.clone(), version: None, meta: None };
        let composable = IndexTemplate { template: Some(parts), ..IndexTemplate::default() };
        let legacy = LegacyTemplate { mappings, ..LegacyTemplate::default() };
        for templates in [
            Templates { components: [("t".to_owned(), Arc::new(component))].into(), ..Templates::default() },
            Templates { composable: [("t".to_owned(), Arc::new(composable))].into(), ..Templates::default() },
            Templates { legacy: [("t".to_owned(), Arc::new(legacy))].into(), ..Templates::default() },
        ] {
            assert_eq!(templates.for_rule_at(11), Templates::default());
            assert_eq!(templates.for_rule_at(12), templates);
            let state = ClusterState { templates: Arc::new(templates), ..ClusterState::default() };
            let all = Definitions::of(&state, &Group::default());
            assert!(state.templates.check_follower_level(&all, 11).is_err());
            assert_eq!(state.templates.check_follower_level(&all, 12), Ok(()));
            assert_eq!(state.templates.check_follower_level(&Definitions::default(), 11), Ok(()));
        }
    }

    #[test]
    fn a_rule_of_an_earlier_release_gets_the_templates_that_use_no_new_component() {
        let component = |field: &str| {
            let template = TemplateParts { mappings: Some(json!({"properties": {"a": {"type": field}}})), ..TemplateParts::default() };
            (field.to_owned(), Arc::new(ComponentTemplate { template, version: None, meta: None }))
        };
        let composed = |part: &str| {
            (part.to_owned(), Arc::new(IndexTemplate { composed_of: Some(vec![part.to_owned()]), ..IndexTemplate::default() }))
        };
        let all = Templates {
            components: [component("version"), component("long")].into(),
            composable: [composed("version"), composed("long")].into(),
            ..Templates::default()
        };
        let safe = Templates { components: [component("long")].into(), composable: [composed("long")].into(), ..Templates::default() };
        assert_eq!(all.for_rule_at(11), safe);
    }
}
