//! Computes a [formula](super::formula) for many documents, node by node.
//!
//! The calls from one node to the next cost more than their arithmetic. Here they are made once for
//! a batch.

use super::Machine;
use super::formula::{Number, field_of, is_fixed};
use crate::program::{Expression, FieldPart, Node, Statement};
use crate::value::{Operator, Type};

/// A result for each document of a batch. `None` stands for anything unusual, as in a formula.
pub type Numbers = Vec<Option<Number>>;

impl Machine<'_> {
    /// Runs a script that is one formula on the `count` documents that [`crate::Document::select`]
    /// chooses among.
    pub(crate) fn try_run_batch(&mut self, count: usize) -> Option<Numbers> {
        let [Statement::Return(value)] = self.program.main.body.as_slice() else {
            return None;
        };
        (value.compute.is_some() && !self.state.failed_formulas[value.id])
            .then(|| self.numbers(value, count))
    }

    fn numbers(&mut self, expression: &Expression, count: usize) -> Numbers {
        if let Some((field, FieldPart::First)) = field_of(expression) {
            return self.slot(field).map_or_else(
                |_| vec![None; count],
                |slot| self.document.numbers(slot, count),
            );
        }
        match &expression.node {
            _ if is_fixed(expression) => vec![self.number(expression); count],
            Node::Score => self.document.scores(count),
            // Each of these gets a loop of its own.
            Node::Binary(Operator::Add, a, b) => {
                self.pairs(a, b, count, |a, b| a.combine(Operator::Add, b))
            }
            Node::Binary(Operator::Multiply, a, b) => {
                self.pairs(a, b, count, |a, b| a.combine(Operator::Multiply, b))
            }
            Node::Binary(operator, a, b) => self.pairs(a, b, count, |a, b| a.combine(*operator, b)),
            Node::Math(function, a) => {
                self.singles(a, count, |a| Number::double(function(a.as_f64()?)))
            }
            Node::Math2(function, a, b) => self.pairs(a, b, count, |a, b| {
                Number::double(function(a.as_f64()?, b.as_f64()?))
            }),
            Node::Cast(_, a) if expression.kind == Type::DOUBLE => {
                self.singles(a, count, |a| Number::double(a.as_f64()?))
            }
            _ => (0..count)
                .map(|place| self.number_at(place, expression))
                .collect(),
        }
    }

    fn number_at(&mut self, place: usize, expression: &Expression) -> Option<Number> {
        self.document.select(place);
        self.number(expression)
    }

    #[inline]
    fn singles(
        &mut self,
        operand: &Expression,
        count: usize,
        apply: impl Fn(Number) -> Option<Number>,
    ) -> Numbers {
        let mut numbers = self.numbers(operand, count);
        for number in &mut numbers {
            *number = number.and_then(&apply);
        }
        numbers
    }

    #[inline]
    fn pairs(
        &mut self,
        left: &Expression,
        right: &Expression,
        count: usize,
        apply: impl Fn(Number, Number) -> Option<Number>,
    ) -> Numbers {
        let mut numbers = self.numbers(left, count);
        for (number, other) in numbers.iter_mut().zip(self.numbers(right, count)) {
            *number = number
                .zip(other)
                .and_then(|(number, other)| apply(number, other));
        }
        numbers
    }
}
