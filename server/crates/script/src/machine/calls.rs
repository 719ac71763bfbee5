//! Calls of methods, functions and lambdas.

use super::Machine;
use super::access::not_found;
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::library::{Method, functions};
use crate::program::{Expression, Invocation};
use crate::value::{Cast, ListKind, Value};
use smallvec::SmallVec;
use std::sync::Arc;

/// The native stack that a run may have used when it makes a call. The threads of a node have four
/// times as much.
const STACK_BYTES_MAX: usize = 4 << 20;
/// The maximum number of variables in all running functions together.
const SLOTS_MAX: usize = 1 << 20;

type Arguments = SmallVec<[Value; 5]>;

impl Machine<'_> {
    #[inline(never)]
    pub(super) fn invoke(&mut self, receiver: &Expression, invocation: &Invocation) -> Flow<Value> {
        let receiver = self.evaluate(receiver)?;
        match invocation.methods.on(receiver.family()) {
            Some(method) => {
                let result = self.call_method(method, &receiver, &invocation.arguments);
                // Java's streams hold no elements, so a stage that is used up does not count
                // against the memory of the run.
                if let Value::List(stage) = &receiver
                    && matches!(stage.kind, ListKind::Stream(_))
                    && Arc::strong_count(stage) == 1
                {
                    budget::release(stage.len());
                }
                result
            }
            None if invocation.is_null_safe && receiver.is_null() => Ok(Value::Null),
            None => Err(not_found(
                &receiver,
                "method",
                &invocation.methods.signature,
            )),
        }
    }

    pub(super) fn call_method(
        &mut self,
        method: &Method,
        receiver: &Value,
        arguments: &[Expression],
    ) -> Flow<Value> {
        let mut values = Arguments::new();
        self.push_arguments(arguments, &mut values)?;
        method.call(self, receiver, &values)
    }

    pub(super) fn call_own(&mut self, function: usize, arguments: &[Expression]) -> Flow<Value> {
        let mut values = Arguments::new();
        self.push_arguments(arguments, &mut values)?;
        self.call_function(function, &values, &[])
    }

    fn push_arguments(&mut self, arguments: &[Expression], values: &mut Arguments) -> Flow<()> {
        arguments
            .iter()
            .try_for_each(|argument| self.evaluate(argument).map(|value| values.push(value)))
    }

    /// Calls a function value.
    pub(crate) fn apply(&mut self, function: &Value, arguments: &[Value]) -> Flow<Value> {
        let Value::List(closure) = function else {
            return Err(function.class_cast_fault("java.util.function.Function"));
        };
        self.check_stack()?;
        budget::steps(4)?;
        // Nothing writes to a function value, so its lock can be held.
        match closure.kind {
            ListKind::Lambda(function) => self.call_function(function, arguments, &closure.read()),
            ListKind::Reference(reference) => {
                self.call_reference(reference, &[&closure.read(), arguments].concat())
            }
            ListKind::Function(name) => functions::apply(self, name, &closure.read(), arguments),
            _ => Err(function.class_cast_fault("java.util.function.Function")),
        }
    }

    /// The machine lives on the stack, so its distance from a local variable measures the stack
    /// usage of the run.
    fn check_stack(&self) -> Flow<()> {
        let here = 0_u8;
        if (&raw const here)
            .addr()
            .abs_diff(std::ptr::from_ref(self).addr())
            > STACK_BYTES_MAX
            || self.state.stack.len() > SLOTS_MAX
        {
            throw!(StackOverflow, "");
        }
        Ok(())
    }

    fn call_reference(&mut self, reference: usize, arguments: &[Value]) -> Flow<Value> {
        let mismatch = || {
            fault!(
                IllegalArgument,
                "function reference with [{}] arguments not found",
                arguments.len()
            )
        };
        let reference = self
            .program
            .references
            .get(reference)
            .ok_or_else(mismatch)?;
        if let Some(Some(method)) = reference.statics.get(arguments.len()) {
            return method.call(self, &Value::Null, arguments);
        }
        let (receiver, rest) = arguments.split_first().ok_or_else(mismatch)?;
        let methods = reference.members.get(rest.len()).ok_or_else(mismatch)?;
        methods
            .on(receiver.family())
            .ok_or_else(|| not_found(receiver, "method", &methods.signature))?
            .call(self, receiver, rest)
    }

    fn call_function(
        &mut self,
        function: usize,
        arguments: &[Value],
        captured: &[Value],
    ) -> Flow<Value> {
        let Some(function) = self
            .program
            .functions
            .get(function)
            .filter(|function| function.parameters.len() == arguments.len())
        else {
            throw!(
                IllegalArgument,
                "Incorrect number of parameters for a function of [{}] arguments",
                arguments.len()
            );
        };
        self.check_stack()?;
        budget::steps(function.cost)?;
        let caller = (self.base, self.rounds);
        (self.base, self.rounds) = (self.state.stack.len(), 0);
        self.state
            .stack
            .resize(self.base + function.frame_size, Value::Null);
        for (slot, value) in function.captures.iter().zip(captured) {
            *self.local(*slot) = value.clone();
        }
        let passed = arguments
            .iter()
            .zip(&function.parameters)
            .enumerate()
            .try_for_each(|(slot, (value, declared))| {
                value
                    .clone()
                    .cast(*declared, Cast::Implicit)
                    .map(|value| *self.local(slot) = value)
            });
        let result = passed.and_then(|()| self.run_body(function));
        self.state.stack.truncate(self.base);
        (self.base, self.rounds) = caller;
        result
    }
}
