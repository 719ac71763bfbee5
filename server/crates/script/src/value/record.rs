//! Objects of the library that consist of values, such as a `Period` or a `StringJoiner`.

use super::{Families, List, ListKind, Value};
use crate::fault::Flow;

/// The class of such objects. The module that defines it says what the fields are.
#[derive(Debug)]
pub(crate) struct Class {
    pub name: &'static str,
    pub(crate) family: Families,
    /// Java's `toString`, if it says more than the class.
    pub text: Option<fn(&Value) -> Flow<String>>,
}

impl PartialEq for Class {
    fn eq(&self, other: &Class) -> bool {
        self.name == other.name
    }
}

impl Eq for Class {}

impl Class {
    /// Makes an object, charged to the budget.
    pub(crate) fn of(&'static self, fields: Vec<Value>) -> Flow<Value> {
        ListKind::Record(self).of(fields)
    }

    /// Makes an object of scalars outside of a run.
    pub(crate) fn constant(&'static self, fields: Vec<Value>) -> Value {
        List::at_depth(ListKind::Record(self), 0, fields)
    }

    pub(crate) fn cast<'v>(&self, value: &'v Value) -> Flow<&'v Value> {
        if value.is(self.family) {
            Ok(value)
        } else {
            Err(value.class_cast_fault(self.name))
        }
    }
}

impl Value {
    pub(crate) fn record_class(&self) -> Option<&'static Class> {
        if let Value::List(list) = self
            && let ListKind::Record(class) = list.kind
        {
            Some(class)
        } else {
            None
        }
    }

    pub(crate) fn field(&self, position: usize) -> Flow<Value> {
        self.row()?.get(position as i32)
    }

    pub(crate) fn set_field(&self, position: usize, value: Value) -> Flow<()> {
        self.row()?.set(position as i32, value)?;
        Ok(())
    }
}
