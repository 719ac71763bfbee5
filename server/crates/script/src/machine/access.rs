//! Reading and writing members, elements and variables.

use super::Machine;
use crate::fault::{Fault, Flow, fault, throw};
use crate::program::{Assignment, Expression, Member, Place};
use crate::value::{Cast, Key, List, Operator, Type, Value, family};
use std::sync::Arc;

impl Machine<'_> {
    #[inline(never)]
    pub(super) fn member(&mut self, holder: &Expression, member: &Member) -> Flow<Value> {
        let holder = self.evaluate(holder)?;
        match member.getters.on(holder.family()) {
            Some(getter) => getter.call(self, &holder, &[]),
            None if member.is_null_safe && holder.is_null() => Ok(Value::Null),
            None => self.entry(&holder, &member.key),
        }
    }

    fn entry(&mut self, holder: &Value, key: &Key) -> Flow<Value> {
        match holder {
            Value::Map(map) => match map.find(key) {
                None if Arc::ptr_eq(map, &self.state.params) => self.implicit_param(key.name()),
                found => Ok(found.into()),
            },
            Value::Doc => self.field_named(key.value.text()?),
            _ => shortcut(holder, key, "getter").and_then(|index| holder.row()?.get(index)),
        }
    }

    pub(super) fn element(&mut self, holder: &Value, index: &Value) -> Flow<Value> {
        match holder {
            Value::Map(_) | Value::Doc => self.entry(holder, &Key::new(index.clone())?),
            _ => position(holder, index).and_then(|(list, index)| list.get(index)),
        }
    }

    #[inline(never)]
    pub(super) fn assign(&mut self, assignment: &Assignment) -> Flow<Value> {
        let is_compound = assignment.operator.is_some();
        let (old, new);
        match &assignment.place {
            Place::Local(slot) => {
                old = if is_compound {
                    self.local(*slot).clone()
                } else {
                    Value::Null
                };
                new = self.assigned(assignment, &old)?;
                *self.local(*slot) = new.clone();
            }
            Place::Member(holder, key) => {
                let holder = self.evaluate(holder)?;
                old = if is_compound {
                    self.entry(&holder, key)?
                } else {
                    Value::Null
                };
                new = self.assigned(assignment, &old)?;
                match &holder {
                    Value::Map(map) => {
                        map.insert(key, new.clone())?;
                    }
                    _ => drop(
                        shortcut(&holder, key, "setter")
                            .and_then(|index| holder.row()?.set(index, new.clone()))?,
                    ),
                }
            }
            Place::Index(holder, index) => {
                let (holder, index) = self.pair(holder, index)?;
                old = if is_compound {
                    self.element(&holder, &index)?
                } else {
                    Value::Null
                };
                new = self.assigned(assignment, &old)?;
                match &holder {
                    Value::Map(map) => {
                        map.put(index, new.clone())?;
                    }
                    _ => drop(
                        position(&holder, &index)
                            .and_then(|(list, index)| list.set(index, new.clone()))?,
                    ),
                }
            }
        }
        Ok(if assignment.is_postfix { old } else { new })
    }

    /// The value to store. A compound assignment keeps the type of the old value, even in a `def`.
    fn assigned(&mut self, assignment: &Assignment, old: &Value) -> Flow<Value> {
        let value = self.evaluate(&assignment.value)?;
        let result = match assignment.operator {
            None => return Ok(value),
            Some(Operator::Add) if assignment.declared == Type::STRING => {
                return old.joined(&value);
            }
            Some(operator) => operator.apply(old, &value)?,
        };
        match old.primitive() {
            Some(kept) if result.primitive() != Some(kept) => {
                result.to_primitive(kept, Cast::Explicit)
            }
            _ => result.cast(
                if old.primitive().is_some() {
                    Type::Def
                } else {
                    assignment.declared
                },
                Cast::Implicit,
            ),
        }
    }
}

/// The exception for a method, getter or setter that a value does not have.
pub(super) fn not_found(receiver: &Value, what: &str, name: &str) -> Box<Fault> {
    if receiver.is_null() {
        return Value::null_fault("callArgs[0]");
    }
    fault!(
        IllegalArgument,
        "dynamic {what} [{}, {name}] not found",
        receiver.class_name()
    )
}

/// The index in `list.0`.
fn shortcut(holder: &Value, key: &Key, what: &str) -> Flow<i32> {
    if !holder.is(family::ANY_LIST) {
        return Err(not_found(holder, what, key.name()));
    }
    key.name().parse().map_err(|_| {
        fault!(
            IllegalArgument,
            "Illegal list shortcut value [{}].",
            key.name()
        )
    })
}

/// A negative index counts from the end.
fn position<'v>(holder: &'v Value, index: &Value) -> Flow<(&'v List, i32)> {
    match holder {
        Value::List(list) if holder.is(family::ANY_LIST | family::ARRAY) => {
            index.int().map(|index| {
                (
                    &**list,
                    if index < 0 {
                        index.wrapping_add(list.len() as i32)
                    } else {
                        index
                    },
                )
            })
        }
        Value::Null => Err(Value::null_fault("callArgs[0]")),
        _ => throw!(
            IllegalArgument,
            "Attempting to address a non-array-like type [{}] as an array.",
            holder.class_name()
        ),
    }
}
