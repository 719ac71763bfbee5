//! Keeps templates from a follower whose release could make no working index from them.

use crate::Templates;
use crate::definitions::{Definitions, Kind};
use serde_json::Value;
use tandem_common::{Error, Result, feature_level};
use tandem_mapping::level_11_template_field;

impl Templates {
    /// Returns the templates that the rules of a follower of feature level `level` may copy. A rule deletes none, so the others are left
    /// out, with those that are composed of them.
    #[must_use]
    pub fn for_rule_at(&self, level: u32) -> Self {
        let mut sent = self.clone();
        if level >= feature_level::FIELD_NAMES {
            return sent;
        }
        let is_safe = |mappings: Option<&Value>| mappings.and_then(level_11_template_field).is_none();
        sent.components.retain(|_, component| is_safe(component.template.mappings.as_ref()));
        sent.legacy.retain(|_, legacy| is_safe(Some(&legacy.mappings)));
        let withheld: Vec<&String> = self.components.keys().filter(|name| !sent.components.contains_key(*name)).collect();
        sent.composable.retain(|_, composable| {
            is_safe(composable.template.as_ref().and_then(|parts| parts.mappings.as_ref()))
                && !composable.composed_of.iter().flatten().any(|name| withheld.contains(&name))
        });
        sent
    }

    /// Refuses a standby of feature level `level` if one of these templates is among the definitions that are to be `sent`, and needs more.
    ///
    /// # Errors
    /// A template needs a higher level. It cannot be left out: the standby would take it for deleted.
    pub fn check_follower_level(&self, sent: &Definitions, level: u32) -> Result<()> {
        let needed = feature_level::FIELD_NAMES;
        if level >= needed {
            return Ok(());
        }
        let check = |kind: Kind, name: &str, mappings: Option<&Value>| -> Result<()> {
            let Some(field) = sent.get(kind, name).and(mappings).and_then(level_11_template_field) else { return Ok(()) };
            Err(Error::illegal_argument(format!(
                "template [{name}] cannot be replicated until the standby is upgraded: {field} requires feature level [{needed}]"
            )))
        };
        for (name, component) in &self.components {
            check(Kind::ComponentTemplate, name, component.template.mappings.as_ref())?;
        }
        for (name, composable) in &self.composable {
            check(Kind::IndexTemplate, name, composable.template.as_ref().and_then(|parts| parts.mappings.as_ref()))?;
        }
        for (name, legacy) in &self.legacy {
            check(Kind::LegacyTemplate, name, Some(&legacy.mappings))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::Group;
    use crate::{ClusterState, ComponentTemplate, IndexTemplate, LegacyTemplate, TemplateParts};
    use serde_json::json;
    use std::sync::Arc;

    #[test]
    fn a_template_with_a_fatal_name_is_not_sent_to_an_earlier_release() {
        let mappings = json!({"properties": {"-a": {"type": "long"}}});
        let parts = TemplateParts { mappings: Some(mappings.clone()), ..TemplateParts::default() };
        let component = ComponentTemplate { template: parts.clone(), version: None, meta: None };
        let composable = IndexTemplate { template: Some(parts), ..IndexTemplate::default() };
        let legacy = LegacyTemplate { mappings, ..LegacyTemplate::default() };
        for templates in [
            Templates { components: [("t".to_owned(), Arc::new(component))].into(), ..Templates::default() },
            Templates { composable: [("t".to_owned(), Arc::new(composable))].into(), ..Templates::default() },
            Templates { legacy: [("t".to_owned(), Arc::new(legacy))].into(), ..Templates::default() },
        ] {
            assert_eq!(templates.for_rule_at(10), Templates::default());
            assert_eq!(templates.for_rule_at(11), templates);
            let state = ClusterState { templates: Arc::new(templates), ..ClusterState::default() };
            let all = Definitions::of(&state, &Group::default());
            assert!(state.templates.check_follower_level(&all, 10).is_err());
            assert_eq!(state.templates.check_follower_level(&all, 11), Ok(()));
            assert_eq!(state.templates.check_follower_level(&Definitions::default(), 10), Ok(()));
        }
    }

    #[test]
    fn a_rule_of_an_earlier_release_gets_the_templates_that_use_no_fatal_component() {
        let component = |field: &str| {
            let template = TemplateParts { mappings: Some(json!({"properties": {field: {"type": "long"}}})), ..TemplateParts::default() };
            (field.to_owned(), Arc::new(ComponentTemplate { template, version: None, meta: None }))
        };
        let composed = |part: &str| {
            (part.to_owned(), Arc::new(IndexTemplate { composed_of: Some(vec![part.to_owned()]), ..IndexTemplate::default() }))
        };
        let all = Templates {
            components: [component("-a"), component("b")].into(),
            composable: [composed("-a"), composed("b")].into(),
            ..Templates::default()
        };
        let safe = Templates { components: [component("b")].into(), composable: [composed("b")].into(), ..Templates::default() };
        assert_eq!(all.for_rule_at(0), safe);
    }
}
