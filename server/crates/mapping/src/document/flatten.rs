//! Reads the fields of an object with `disable_objects`, where `{"a": {"b": 1}}` is a value of the
//! field named `a.b`.

use super::{ObjectContext, Reader, failed_to_parse};
use crate::Node;
use crate::dynamic::template_takes_objects;
use crate::merge::join;
use tandem_common::budget;
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node as Json, NodeValue};

impl Reader<'_> {
    pub(super) fn flatten(
        &mut self,
        name: &str,
        value: &Json<'_>,
        context: ObjectContext<'_>,
        array_depth: usize,
    ) -> Result<()> {
        budget::tick();
        let mapping = self.mapping;
        let known = match context
            .object
            .children
            .get(name)
            .filter(|node| self.node_is_known(node))
        {
            Some(Node::Field(field)) => Some(field),
            _ => None,
        };
        let takes_objects = || match known {
            Some(field) => mapping
                .leaf(field.leaf)
                .is_some_and(|leaf| leaf.field_type.takes_objects()),
            // A replay does not consult the templates, which may have changed. A field that they
            // have added is known.
            None => {
                let path = join(context.path, name);
                self.may_add(name, &path, context).unwrap_or(false)
                    && template_takes_objects(&mapping.options, name, &path)
            }
        };
        match &value.value {
            NodeValue::Object(fields) if !takes_objects() => {
                fields
                    .iter()
                    .try_for_each(|(key, inner)| match inner.value {
                        NodeValue::Broken(_) => Ok(()),
                        _ if key.is_empty() => self.refuse(|| {
                            failed_to_parse(Error::illegal_argument(
                                "field name cannot be an empty string",
                            ))
                        }),
                        _ => self.dotted(&join(name, key), inner, context),
                    })
            }
            NodeValue::Array(items)
                if items.iter().any(|item| item.is_object() || item.is_array())
                    && !takes_objects() =>
            {
                if array_depth >= self.limits.depth {
                    return self.array_too_deep();
                }
                items
                    .iter()
                    .try_for_each(|item| self.flatten(name, item, context, array_depth + 1))
            }
            _ => match known {
                Some(field) => self.field(field, value, array_depth),
                None => self.unknown(name, value, context, array_depth),
            },
        }
    }
}
