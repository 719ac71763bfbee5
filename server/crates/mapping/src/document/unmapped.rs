//! Handles the unmapped fields of a document.

use super::{ObjectContext, Reader, UNKNOWN_OBJECT};
use crate::Dynamic;
use crate::dynamic::{Guess, guess, mapping_for, mapping_for_array};
use crate::merge::join;
use serde_json::Value;
use tandem_common::budget;
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node as Json, NodeValue};

impl Reader<'_> {
    /// Whether to map an unknown field dynamically: only in `ParseMode::Strict`, and only if
    /// `dynamic` allows it.
    pub(super) fn may_add(
        &self,
        name: &str,
        _path: &str,
        context: ObjectContext<'_>,
    ) -> Result<bool> {
        if !self.is_strict() {
            return Ok(false);
        }
        match context.dynamic {
            Dynamic::True | Dynamic::StrictAllowTemplates | Dynamic::FalseAllowTemplates => {
                Ok(true)
            }
            Dynamic::False => Ok(false),
            Dynamic::Strict => Err(self.strict_error(name, context)),
        }
    }

    /// Whether `false_allow_templates` leaves out a new object, with all that is in it.
    pub(super) fn skips_object(&self, name: &str, path: &str, context: ObjectContext<'_>) -> bool {
        context.dynamic == Dynamic::FalseAllowTemplates
            && mapping_for(
                &self.mapping.options,
                name,
                path,
                &(Guess::Object, None),
                true,
            )
            .is_none()
    }

    fn strict_error(&self, name: &str, context: ObjectContext<'_>) -> Error {
        let object = if context.path.is_empty() {
            "_doc"
        } else {
            context.path
        };
        Error::StrictDynamicMapping {
            dynamic: context.dynamic.name().to_owned(),
            field: name.to_owned(),
            object: object.to_owned(),
        }
    }

    /// A null or an empty array adds no field, but strict `dynamic` modes still reject it.
    fn check_unmapped_empty_value(
        &self,
        name: &str,
        context: ObjectContext<'_>,
        dynamic: Dynamic,
    ) -> Result<()> {
        match dynamic {
            Dynamic::Strict | Dynamic::StrictAllowTemplates => {
                self.refuse(|| self.strict_error(name, ObjectContext { dynamic, ..context }))
            }
            Dynamic::True | Dynamic::False | Dynamic::FalseAllowTemplates => Ok(()),
        }
    }

    /// For a null, OpenSearch uses only the parent object's own `dynamic`, not an inherited one.
    pub(super) fn unknown_null(&self, name: &str, context: ObjectContext<'_>) -> Result<()> {
        self.check_unmapped_empty_value(
            name,
            context,
            context.object.dynamic.unwrap_or(Dynamic::True),
        )
    }

    pub(super) fn unknown(
        &mut self,
        name: &str,
        value: &Json<'_>,
        context: ObjectContext<'_>,
        array_depth: usize,
    ) -> Result<()> {
        budget::spend(16);
        match &value.value {
            NodeValue::Broken(_) => return Ok(()),
            NodeValue::Null if array_depth == 0 => return self.unknown_null(name, context),
            NodeValue::Null => {
                return self.check_unmapped_empty_value(name, context, context.dynamic);
            }
            NodeValue::Array(items) if items.is_empty() => {
                return self.check_unmapped_empty_value(name, context, context.dynamic);
            }
            _ => {}
        }
        let path = join(context.path, name);
        if !self.may_add(name, &path, context)? {
            return Ok(());
        }
        if let NodeValue::Array(items) = &value.value {
            if array_depth >= self.limits.depth {
                return self.array_too_deep();
            }
            if let Some(mapping) = mapping_for_array(&self.mapping.options, name, &path) {
                self.additions.insert(path, mapping);
                return Ok(());
            }
            for item in items {
                self.unknown(name, item, context, array_depth + 1)?;
            }
            return Ok(());
        }
        let templates_only = matches!(
            context.dynamic,
            Dynamic::StrictAllowTemplates | Dynamic::FalseAllowTemplates
        );
        let guessed = guess(&self.mapping.options, value);
        if self.guessed.get(&path) != Some(&guessed) {
            let mapping = guessed.as_ref().and_then(|guessed| {
                mapping_for(&self.mapping.options, name, &path, guessed, templates_only)
            });
            match (mapping, self.additions.get(&path)) {
                (Some(mapping), Some(known)) => check_same_type(&path, known, &mapping)?,
                (Some(mapping), None) => {
                    self.additions.insert(path.clone(), mapping);
                }
                (None, Some(_)) => {}
                (None, None) if context.dynamic == Dynamic::StrictAllowTemplates => {
                    return Err(self.strict_error(name, context));
                }
                (None, None) => return Ok(()),
            }
            self.guessed.insert(path.clone(), guessed);
        }
        // Fields inside a new object are new too, unless a dynamic template mapped the object
        // differently.
        let is_plain_object = self
            .additions
            .get(&path)
            .is_some_and(|mapping| *mapping == serde_json::json!({"type": "object"}));
        if let NodeValue::Object(fields) = &value.value
            && is_plain_object
        {
            return self.fields(
                fields,
                ObjectContext {
                    object: &UNKNOWN_OBJECT,
                    path: &path,
                    dynamic: context.dynamic,
                    depth: context.depth + 1,
                },
            );
        }
        Ok(())
    }
}

/// Checks that two values of a new field map to the same type.
fn check_same_type(path: &str, known: &Value, other: &Value) -> Result<()> {
    let kind = |mapping: &Value| {
        mapping
            .get("type")
            .and_then(Value::as_str)
            .filter(|kind| *kind != "object")
            .map(str::to_owned)
    };
    match (kind(known), kind(other)) {
        (Some(known), Some(other)) if known != other => Err(Error::illegal_argument(format!(
            "mapper [{path}] cannot be changed from type [{known}] to [{other}]"
        ))),
        _ => Ok(()),
    }
}
