//! The interpreter.

mod access;
pub(crate) mod batch;
mod calls;
mod fields;
pub(crate) mod formula;
mod score_formulas;
mod statements;

pub(crate) use statements::thrown;

use super::fault::{Flow, fault};
use super::library::decay::Decay;
use super::library::{Memos, lucene};
use super::program::{Expression, Node, Program, Statement};
use super::value::{ListKind, Map, Order, Type, Value};
use super::{Document, budget};
use std::collections::HashMap;
use std::sync::Arc;

/// What a runner keeps between runs.
#[derive(Debug)]
pub(crate) struct State {
    pub(crate) variables: Vec<Value>,
    pub(crate) params: Arc<Map>,
    pub(crate) memos: Memos,
    /// The value of each `params.name`, with the version of `params` that it was read from.
    param_values: Vec<(usize, Value)>,
    /// The slot of each `doc[name]` whose name is a constant or a parameter, with the version of
    /// `params`.
    field_sites: Vec<(usize, usize)>,
    field_slots: HashMap<String, usize, foldhash::fast::RandomState>,
    /// The parsed arguments of each decay function in a formula, by the id of its expression, with
    /// the version of `params`.
    decay_sites: Vec<(usize, usize, Decay)>,
    /// Marks the formulas that have encountered a non-numeric value.
    failed_formulas: Vec<bool>,
    /// The frames of the running functions.
    stack: Vec<Value>,
    /// The value of the last `return`.
    result: Value,
    /// `params._source`, once the current run has read it.
    source: Option<Value>,
}

impl State {
    pub(crate) fn new(
        program: &Program,
        params: &serde_json::Map<String, serde_json::Value>,
    ) -> State {
        let counts = &program.counts;
        State {
            variables: vec![Value::Null; counts.variables],
            params: Map::of_json(params, Order::Hash, 0),
            memos: Memos::default(),
            param_values: vec![(0, Value::Null); counts.params],
            field_sites: vec![(0, 0); counts.fields],
            field_slots: HashMap::default(),
            decay_sites: Vec::new(),
            failed_formulas: vec![false; counts.expressions],
            result: Value::Null,
            source: None,
            stack: vec![Value::Null; program.main.frame_size],
        }
    }

    pub(crate) fn forget_fields(&mut self) {
        self.field_sites.fill((0, 0));
        self.field_slots.clear();
    }
}

/// One run.
pub(crate) struct Machine<'r> {
    program: &'r Program,
    pub(crate) state: &'r mut State,
    pub(crate) document: &'r mut dyn Document,
    /// Where the current frame starts.
    base: usize,
    /// The total number of loop iterations in the current call.
    rounds: usize,
}

impl<'r> Machine<'r> {
    #[inline]
    pub(crate) fn new(
        program: &'r Program,
        state: &'r mut State,
        document: &'r mut dyn Document,
    ) -> Self {
        Machine {
            program,
            state,
            document,
            base: 0,
            rounds: 0,
        }
    }

    #[inline]
    pub(crate) fn run(&mut self) -> Flow<Value> {
        self.state.source = None;
        match self.program.main.body.as_slice() {
            [Statement::Return(value)] => self.evaluate(value),
            _ => self.run_body(&self.program.main),
        }
    }

    fn local(&mut self, slot: usize) -> &mut Value {
        &mut self.state.stack[self.base + slot]
    }

    fn evaluate(&mut self, expression: &Expression) -> Flow<Value> {
        if let Some(number) = self.try_formula(expression) {
            return Ok(number.value());
        }
        let result = match &expression.node {
            Node::Constant(value) => return Ok(value.clone()),
            Node::Local(slot) => {
                let value = self.local(*slot).clone();
                value.catch_up().map(|()| value)
            }
            Node::Variable(index) => return Ok(self.state.variables[*index].clone()),
            Node::Param(site, key) => return Ok(self.param(*site, key).clone()),
            Node::Field(field, part) => self.read_field(field, *part),
            Node::Member(holder, member) => self.member(holder, member),
            Node::Assign(assignment) => self.assign(assignment),
            Node::Invoke(receiver, invocation) => self.invoke(receiver, invocation),
            _ => self.operate(expression),
        };
        result.map_err(|fault| fault.at(expression.at))
    }

    fn test(&mut self, condition: &Expression) -> Flow<bool> {
        match self.try_formula(condition) {
            Some(number) => Ok(number.is_true()),
            None => self.evaluate(condition)?.boolean(),
        }
    }

    /// Evaluates the less common nodes. This is a separate function to keep the stack frame of
    /// `evaluate` small.
    #[inline(never)]
    fn operate(&mut self, expression: &Expression) -> Flow<Value> {
        match &expression.node {
            Node::Params => Ok(Value::Map(Arc::clone(&self.state.params))),
            Node::Score => Ok(self.document.score().into()),
            Node::Explanation => Ok(self
                .document
                .is_explaining()
                .then_some(Value::Explanation)
                .into()),
            Node::Vector(function, field, arguments) => {
                self.vector_function(function, field, arguments)
            }
            Node::Unary(unary, a) => unary.apply(&self.evaluate(a)?),
            Node::Not(a) => Ok((!self.test(a)?).into()),
            Node::Binary(operator, a, b) => operator.apply(&self.evaluate(a)?, &self.evaluate(b)?),
            Node::Join(a, b) => self.evaluate(a)?.joined(&self.evaluate(b)?),
            Node::Compare(comparison, a, b) => comparison
                .apply(&self.evaluate(a)?, &self.evaluate(b)?)
                .map(Value::Bool),
            Node::And(a, b) => Ok((self.test(a)? && self.test(b)?).into()),
            Node::Or(a, b) => Ok((self.test(a)? || self.test(b)?).into()),
            Node::Elvis(a, b) => self.evaluate(a).and_then(|value| {
                if value.is_null() {
                    self.evaluate(b)
                } else {
                    Ok(value)
                }
            }),
            Node::Conditional(condition, yes, no) => self
                .test(condition)
                .and_then(|holds| self.evaluate(if holds { yes } else { no })),
            Node::Cast(cast, a) => self.evaluate(a)?.cast(expression.kind, *cast),
            Node::AsDouble(a) => lucene::as_double(&self.evaluate(a)?).map(Value::Double),
            Node::InstanceOf(a, class) => Ok(self.evaluate(a)?.is_instance(*class).into()),
            Node::Math(function, a) => Ok(function(self.evaluate(a)?.double()?).into()),
            Node::Math2(function, a, b) => {
                Ok(function(self.evaluate(a)?.double()?, self.evaluate(b)?.double()?).into())
            }
            Node::Index(holder, index) => self
                .pair(holder, index)
                .and_then(|(holder, index)| self.element(&holder, &index)),
            Node::Static(method, arguments) => self.call_method(method, &Value::Null, arguments),
            Node::Call(function, arguments) => self.call_own(*function, arguments),
            Node::Row(kind, items) => kind.of(self.evaluate_all(items)?),
            Node::Map(entries) => Map::of(
                Order::Hash,
                entries
                    .iter()
                    .map(|(key, value)| self.pair(key, value))
                    .collect::<Flow<_>>()?,
            )
            .map(Value::Map),
            Node::NewArray(element, dimensions) => {
                new_array(*element, &self.evaluate_all(dimensions)?)
            }
            Node::Constant(_) | Node::Local(_) | Node::Variable(_) | Node::Param(..) => {
                self.evaluate(expression)
            }
            Node::Field(..) | Node::Member(..) | Node::Assign(_) | Node::Invoke(..) => {
                self.evaluate(expression)
            }
        }
    }

    fn pair(&mut self, first: &Expression, second: &Expression) -> Flow<(Value, Value)> {
        Ok((self.evaluate(first)?, self.evaluate(second)?))
    }

    fn evaluate_all(&mut self, expressions: &[Expression]) -> Flow<Vec<Value>> {
        expressions
            .iter()
            .map(|expression| self.evaluate(expression))
            .collect()
    }
}

fn new_array(element: Type, dimensions: &[Value]) -> Flow<Value> {
    let Some((length, inner)) = dimensions.split_first() else {
        return Ok(element.zero());
    };
    let length = length.int()?;
    let length = usize::try_from(length).map_err(|_| fault!(NegativeArraySize, "{length}"))?;
    budget::values(length)?;
    let items = (0..length)
        .map(|_| new_array(element, inner))
        .collect::<Flow<_>>()?;
    let primitive = if inner.is_empty() {
        element.primitive()
    } else {
        None
    };
    ListKind::Array(primitive).of(items)
}
