//! Statements and loops.

use super::Machine;
use crate::budget;
use crate::fault::{Fault, Flow, fault, throw};
use crate::program::{Catch, Expression, Function, Loop, LoopKind, Statement};
use crate::value::{Cast, ListKind, Object, Type, Value, family};

/// The maximum number of loop iterations in one function call, as in OpenSearch.
const ROUNDS_MAX: usize = 1_000_000;

/// How a statement ends.
enum Outcome {
    Next,
    Break,
    Continue,
    /// With the value in `State::result`.
    Return,
}

impl Machine<'_> {
    pub(super) fn run_body(&mut self, function: &Function) -> Flow<Value> {
        Ok(if let Outcome::Return = self.execute(&function.body)? {
            std::mem::take(&mut self.state.result)
        } else {
            function.fallback.clone()
        })
    }

    fn execute(&mut self, body: &[Statement]) -> Flow<Outcome> {
        for statement in body {
            let outcome = match statement {
                Statement::Evaluate(value) => {
                    self.perform(value)?;
                    continue;
                }
                Statement::Block(body) => self.execute(body)?,
                Statement::If(branches, otherwise) => self.branch(branches, otherwise)?,
                Statement::Loop(repeated) => self
                    .repeat(repeated)
                    .map_err(|fault| fault.at(repeated.at))?,
                Statement::Try(body, catches) => self
                    .execute(body)
                    .or_else(|fault| self.catch(fault, catches))?,
                Statement::Throw(exception) => {
                    return Err(thrown(&self.evaluate(exception)?).at(exception.at));
                }
                Statement::Return(value) => {
                    self.state.result = self.evaluate(value)?;
                    Outcome::Return
                }
                Statement::Break => Outcome::Break,
                Statement::Continue => Outcome::Continue,
            };
            if !matches!(outcome, Outcome::Next) {
                return Ok(outcome);
            }
        }
        Ok(Outcome::Next)
    }

    /// Evaluates an expression for its effect.
    fn perform(&mut self, expression: &Expression) -> Flow<()> {
        if self.try_assignment(expression).is_none() {
            self.evaluate(expression)?;
        }
        Ok(())
    }

    fn branch(
        &mut self,
        branches: &[(Expression, Vec<Statement>)],
        otherwise: &[Statement],
    ) -> Flow<Outcome> {
        for (condition, body) in branches {
            if self.test(condition)? {
                return self.execute(body);
            }
        }
        self.execute(otherwise)
    }

    #[cold]
    fn catch(&mut self, fault: Box<Fault>, catches: &[Catch]) -> Flow<Outcome> {
        let Some(catch) = catches.iter().find(|catch| fault.class.is_a(catch.class)) else {
            return Err(fault);
        };
        *self.local(catch.slot) = Object::Exception(fault).value()?;
        self.execute(&catch.body)
    }

    #[inline(never)]
    fn repeat(&mut self, repeated: &Loop) -> Flow<Outcome> {
        let (before, step, after) = match &repeated.kind {
            LoopKind::While { condition, step } => (condition.as_ref(), step.as_ref(), None),
            LoopKind::DoWhile(condition) => (None, None, Some(condition)),
            LoopKind::Each {
                slot,
                declared,
                collection,
            } => return self.each(repeated, *slot, *declared, collection),
        };
        while before.map_or(Ok(true), |condition| self.test(condition))? {
            self.rounds += 1;
            if self.rounds >= ROUNDS_MAX {
                throw!(
                    Limit,
                    "The maximum number of statements that can be executed in a loop has been reached."
                );
            }
            if let Some(outcome) = self.round(repeated)? {
                return Ok(outcome);
            }
            step.map_or(Ok(()), |step| self.perform(step))?;
            if !after.map_or(Ok(true), |condition| self.test(condition))? {
                break;
            }
        }
        Ok(Outcome::Next)
    }

    fn each(
        &mut self,
        repeated: &Loop,
        slot: usize,
        declared: Type,
        source: &Expression,
    ) -> Flow<Outcome> {
        let collection = self.evaluate(source)?;
        let row = match &collection {
            Value::Set(set) => ListKind::List.of(set.keys()?)?,
            Value::Null => return Err(Value::null_fault("callArgs[0]").at(source.at)),
            _ if collection.is(family::COLLECTION | family::ARRAY) => collection.clone(),
            _ => {
                return Err(fault!(
                    IllegalArgument,
                    "Cannot iterate over [{}]",
                    collection.class_name()
                )
                .at(source.at));
            }
        };
        let length = row.length();
        for index in 0.. {
            // As in Java, a concurrent modification is not detected if the list now ends at this
            // index.
            if index == row.length() {
                break;
            }
            if collection.length() != length {
                return Err(fault!(ConcurrentModification, "").at(source.at));
            }
            *self.local(slot) = row
                .row()?
                .get(index as i32)?
                .cast(declared, Cast::Explicit)?;
            if let Some(outcome) = self.round(repeated)? {
                return Ok(outcome);
            }
        }
        Ok(Outcome::Next)
    }

    /// Runs the body once. Returns the outcome of the loop if this ends it.
    fn round(&mut self, repeated: &Loop) -> Flow<Option<Outcome>> {
        budget::steps(repeated.cost)?;
        Ok(match self.execute(&repeated.body)? {
            Outcome::Next | Outcome::Continue => None,
            Outcome::Break => Some(Outcome::Next),
            Outcome::Return => Some(Outcome::Return),
        })
    }
}

pub(crate) fn thrown(value: &Value) -> Box<Fault> {
    if let Some(Object::Exception(fault)) = value.as_object() {
        fault.clone()
    } else {
        value.class_cast_fault("java.lang.Exception")
    }
}
