//! Keeps templates from a standby whose release could make no working index from them.

use super::{Definitions, Kind};
use crate::Templates;
use serde_json::Value;
use tandem_common::{Error, Result, feature_level};
use tandem_mapping::level_11_template_field;

impl Templates {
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
            let state = ClusterState { templates: Arc::new(templates), ..ClusterState::default() };
            let all = Definitions::of(&state, &Group::default());
            assert!(state.templates.check_follower_level(&all, 10).is_err());
            assert_eq!(state.templates.check_follower_level(&all, 11), Ok(()));
            assert_eq!(state.templates.check_follower_level(&Definitions::default(), 10), Ok(()));
        }
    }
}
