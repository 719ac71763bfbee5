//! The fast path for numeric expressions, such as most sort and score scripts.
//!
//! A [`Number`] is returned in two registers and has nothing to drop. A formula has no effects, so
//! on anything unusual (a string, a missing value, a division by zero) the attempt is abandoned for
//! good, and the general interpreter computes the result or the error.

use super::{Machine, score_formulas};
use crate::program::{Expression, Field, FieldPart, Node, Place, Statement};
use crate::value::{Cast, Comparison, Operator, Primitive, Type, Value};

/// A number or a boolean.
#[derive(Clone, Copy, Debug)]
pub struct Number {
    /// `Boolean`, `Int`, `Long` or `Double`.
    kind: Primitive,
    /// An integer, or the bits of a double.
    bits: i64,
}

impl Number {
    /// Returns `None` for a value of another type, and for a `float`.
    #[inline]
    pub fn of(value: &Value) -> Option<Number> {
        match *value {
            Value::Double(number) => Number::double(number),
            Value::Long(number) => Number::long(number),
            Value::Int(number) => Number::int(number),
            Value::Bool(flag) => Number::boolean(flag),
            _ => None,
        }
    }

    /// A `long`.
    #[inline]
    pub fn long(number: i64) -> Option<Number> {
        Some(Number {
            kind: Primitive::Long,
            bits: number,
        })
    }

    /// A `double`.
    #[inline]
    pub fn double(number: f64) -> Option<Number> {
        Some(Number {
            kind: Primitive::Double,
            bits: number.to_bits() as i64,
        })
    }

    fn int(number: i32) -> Option<Number> {
        Some(Number {
            kind: Primitive::Int,
            bits: number.into(),
        })
    }

    fn boolean(flag: bool) -> Option<Number> {
        Some(Number {
            kind: Primitive::Boolean,
            bits: flag.into(),
        })
    }

    pub(super) fn is_true(self) -> bool {
        self.bits != 0
    }

    /// Returns `None` for a boolean.
    #[inline]
    pub fn as_f64(self) -> Option<f64> {
        match self.kind {
            Primitive::Double => Some(f64::from_bits(self.bits as u64)),
            Primitive::Boolean => None,
            _ => Some(self.bits as f64),
        }
    }

    #[inline]
    pub(crate) fn value(self) -> Value {
        match self.kind {
            Primitive::Double => Value::Double(f64::from_bits(self.bits as u64)),
            Primitive::Long => Value::Long(self.bits),
            Primitive::Boolean => Value::Bool(self.is_true()),
            _ => Value::Int(self.bits as i32),
        }
    }

    /// Converts it to a double. A boolean is 0 or 1.
    #[inline]
    fn widened(self) -> Option<Number> {
        Number::double(self.as_f64().unwrap_or(self.bits as f64))
    }

    #[inline(always)]
    pub(super) fn combine(self, operator: Operator, other: Number) -> Option<Number> {
        match operator.result(self.kind, other.kind)? {
            Primitive::Double => {
                Number::double(operator.on_doubles(self.as_f64()?, other.as_f64()?))
            }
            Primitive::Int => Number::int(operator.on_ints(self.bits as i32, other.bits as i32)?),
            kind => Some(Number {
                kind,
                bits: operator.on_longs(self.bits, other.bits)?,
            }),
        }
    }

    fn compare(self, comparison: Comparison, other: Number) -> Option<Number> {
        Number::boolean(
            comparison.holds(match Operator::Add.result(self.kind, other.kind)? {
                Primitive::Double => self.as_f64()?.partial_cmp(&other.as_f64()?),
                _ => self.bits.partial_cmp(&other.bits),
            }),
        )
    }

    #[inline]
    fn cast(self, target: Primitive, cast: Cast) -> Option<Number> {
        if self.kind == target {
            Some(self)
        } else {
            Number::of(&self.value().to_primitive(target, cast).ok()?)
        }
    }
}

/// Computes one kind of node. A function pointer per node is faster than one large `match`, because
/// each function has a small stack frame.
pub(crate) type Compute = fn(&mut Machine<'_>, &Expression) -> Option<Number>;

/// A [`Compute`] for the nodes that match a pattern.
macro_rules! compute {
    ($machine:pat, $node:pat => $result:expr) => {
        |$machine, expression| {
            if let $node = &expression.node {
                $result
            } else {
                None
            }
        }
    };
}

/// The function for a node, if the node and all below it can be part of a formula.
pub(crate) fn compute(node: &Node, kind: Type) -> Option<Compute> {
    let fits = |operand: &Expression| operand.compute.is_some();
    Some(match node {
        Node::Binary(operator, a, b) if fits(a) && fits(b) => binary(*operator),
        Node::Compare(_, a, b) if fits(a) && fits(b) => {
            compute!(run, Node::Compare(how, a, b) => run.number(a)?.compare(*how, run.number(b)?))
        }
        Node::Unary(_, a) if fits(a) => {
            compute!(run, Node::Unary(unary, a) => run.number(a)?.combine(unary.as_binary().0, Number::int(unary.as_binary().1)?))
        }
        Node::Not(a) if fits(a) => compute!(run, Node::Not(a) => Number::boolean(!run.holds(a)?)),
        Node::And(a, b) if fits(a) && fits(b) => {
            compute!(run, Node::And(a, b) => Number::boolean(run.holds(a)? && run.holds(b)?))
        }
        Node::Or(a, b) if fits(a) && fits(b) => {
            compute!(run, Node::Or(a, b) => Number::boolean(run.holds(a)? || run.holds(b)?))
        }
        Node::Conditional(a, b, c) if is_fallback(a, c) && fits(b) => {
            compute!(run, Node::Conditional(test, yes, no) => run.number(no).or_else(|| run.holds(test)?.then(|| run.number(yes))?))
        }
        Node::Conditional(a, b, c) if fits(a) && fits(b) && fits(c) => {
            compute!(run, Node::Conditional(test, yes, no) => if run.holds(test)? { run.number(yes) } else { run.number(no) })
        }
        Node::Math(_, a) if fits(a) => {
            compute!(run, Node::Math(function, a) => Number::double(function(run.double(a)?)))
        }
        Node::Math2(_, a, b) if fits(a) && fits(b) => {
            compute!(run, Node::Math2(function, a, b) => Number::double(function(run.double(a)?, run.double(b)?)))
        }
        Node::Cast(_, a) if fits(a) && kind == Type::DOUBLE => {
            compute!(run, Node::Cast(_, a) => Number::double(run.double(a)?))
        }
        Node::Cast(_, a) if fits(a) && kind.primitive().is_some() => |run, expression| {
            let Node::Cast(cast, a) = &expression.node else {
                return None;
            };
            run.number(a)?.cast(expression.kind.primitive()?, *cast)
        },
        Node::AsDouble(a) if fits(a) => match fallback_read(a) {
            Some((_, FieldPart::First)) => {
                compute!(run, Node::AsDouble(a) => run.field_or(a, Machine::first))
            }
            Some((_, FieldPart::Latitude)) => {
                compute!(run, Node::AsDouble(a) => run.field_or(a, |run, field| Number::double(run.point(field)?.0)))
            }
            Some((_, FieldPart::Longitude)) => {
                compute!(run, Node::AsDouble(a) => run.field_or(a, |run, field| Number::double(run.point(field)?.1)))
            }
            _ => compute!(run, Node::AsDouble(a) => run.number(a)?.widened()),
        },
        Node::Static(method, arguments) => return score_formulas::of_function(method, arguments),
        Node::Invoke(receiver, invocation) => {
            return score_formulas::of_distance(receiver, invocation);
        }
        _ => return leaf(node),
    })
}

/// Whether `test` asks if the field that `read` takes its first value from is empty. A value that
/// is found then answers the test too.
fn is_fallback(test: &Expression, read: &Expression) -> bool {
    let (
        Node::Field(tested, FieldPart::IsEmpty),
        Node::Field(field, FieldPart::First | FieldPart::Latitude | FieldPart::Longitude),
    ) = (&test.node, &read.node)
    else {
        return false;
    };
    matches!((&tested.name.node, &field.name.node), (Node::Constant(Value::Text(one)), Node::Constant(Value::Text(other))) if one == other)
}

/// Returns what a conditional reads from a field that is not empty, if it is a
/// [fallback](is_fallback).
fn fallback_read(conditional: &Expression) -> Option<(&Field, FieldPart)> {
    match &conditional.node {
        Node::Conditional(test, _, read) if is_fallback(test, read) => field_of(read),
        _ => None,
    }
}

/// Returns the field that an expression reads, if its name is the same for all documents.
#[inline]
pub(super) fn field_of(expression: &Expression) -> Option<(&Field, FieldPart)> {
    match &expression.node {
        Node::Field(field, part) if is_fixed(&field.name) => Some((field, *part)),
        _ => None,
    }
}

/// Whether an expression changes only when `params` does.
#[inline]
pub(super) fn is_fixed(expression: &Expression) -> bool {
    matches!(expression.node, Node::Constant(_) | Node::Param(..))
}

fn binary(operator: Operator) -> Compute {
    match operator {
        Operator::Add => {
            compute!(run, Node::Binary(_, a, b) => run.number(a)?.combine(Operator::Add, run.number(b)?))
        }
        Operator::Subtract => {
            compute!(run, Node::Binary(_, a, b) => run.number(a)?.combine(Operator::Subtract, run.number(b)?))
        }
        Operator::Multiply => {
            compute!(run, Node::Binary(_, a, b) => run.number(a)?.combine(Operator::Multiply, run.number(b)?))
        }
        Operator::Divide => {
            compute!(run, Node::Binary(_, a, b) => run.number(a)?.combine(Operator::Divide, run.number(b)?))
        }
        _ => {
            compute!(run, Node::Binary(operator, a, b) => run.number(a)?.combine(*operator, run.number(b)?))
        }
    }
}

fn leaf(node: &Node) -> Option<Compute> {
    Some(match node {
        Node::Constant(Value::Int(_)) => {
            compute!(_, Node::Constant(Value::Int(number)) => Number::int(*number))
        }
        Node::Constant(value) if Number::of(value).is_some() => {
            compute!(_, Node::Constant(value) => Number::of(value))
        }
        Node::Local(_) => compute!(run, Node::Local(slot) => Number::of(run.local(*slot))),
        Node::Variable(_) => {
            compute!(run, Node::Variable(index) => Number::of(&run.state.variables[*index]))
        }
        Node::Param(..) => {
            compute!(run, Node::Param(site, key) => Number::of(run.param(*site, key)))
        }
        Node::Score => |run, _| Number::double(run.document.score()),
        Node::Field(field, part) if is_fixed(&field.name) => match part {
            FieldPart::First => compute!(run, Node::Field(field, _) => run.first(field)),
            FieldPart::Size => {
                compute!(run, Node::Field(field, _) => Number::int(run.count(field)?.try_into().ok()?))
            }
            FieldPart::IsEmpty => {
                compute!(run, Node::Field(field, _) => Number::boolean(run.count(field)? == 0))
            }
            FieldPart::Latitude => {
                compute!(run, Node::Field(field, _) => Number::double(run.point(field)?.0))
            }
            FieldPart::Longitude => {
                compute!(run, Node::Field(field, _) => Number::double(run.point(field)?.1))
            }
            FieldPart::All => return None,
        },
        _ => return None,
    })
}

impl Machine<'_> {
    #[inline]
    pub(super) fn try_formula(&mut self, expression: &Expression) -> Option<Number> {
        let compute = expression.compute?;
        if self.state.failed_formulas[expression.id] {
            return None;
        }
        let number = compute(self, expression);
        if number.is_none() {
            self.state.failed_formulas[expression.id] = true;
        }
        number
    }

    /// Runs a script that is one formula. That needs no budget.
    #[inline]
    pub(crate) fn try_run(&mut self) -> Option<Number> {
        if let [Statement::Return(value)] = self.program.main.body.as_slice() {
            self.try_formula(value)
        } else {
            None
        }
    }

    /// Tries to assign a formula to a variable. Has no effect if the fast path does not apply.
    pub(super) fn try_assignment(&mut self, expression: &Expression) -> Option<()> {
        let Node::Assign(assignment) = &expression.node else {
            return None;
        };
        let Place::Local(slot) = assignment.place else {
            return None;
        };
        let mut number = self.try_formula(&assignment.value)?;
        if let Some(operator) = assignment.operator {
            let old = Number::of(self.local(slot))?;
            number = old
                .combine(operator, number)?
                .cast(old.kind, Cast::Explicit)?;
        }
        match (self.local(slot), number.kind) {
            (Value::Double(old), Primitive::Double) => *old = number.as_f64()?,
            (Value::Long(old), Primitive::Long) => *old = number.bits,
            (Value::Int(old), Primitive::Int) => *old = number.bits as i32,
            (old, _) => *old = number.value(),
        }
        Some(())
    }

    #[inline]
    pub(super) fn number(&mut self, expression: &Expression) -> Option<Number> {
        expression.compute?(self, expression)
    }

    #[inline]
    pub(super) fn double(&mut self, expression: &Expression) -> Option<f64> {
        self.number(expression)?.as_f64()
    }

    fn holds(&mut self, condition: &Expression) -> Option<bool> {
        self.number(condition).map(Number::is_true)
    }

    /// Computes a [fallback](is_fallback) as a double. A field that has a value takes one call
    /// instead of three.
    #[inline]
    fn field_or(
        &mut self,
        conditional: &Expression,
        read: impl FnOnce(&mut Self, &Field) -> Option<Number>,
    ) -> Option<Number> {
        let Node::Conditional(_, _, present) = &conditional.node else {
            return None;
        };
        read(self, field_of(present)?.0)
            .or_else(|| self.number(conditional))?
            .widened()
    }

    #[inline]
    fn first(&mut self, field: &Field) -> Option<Number> {
        let slot = self.slot(field).ok()?;
        self.document.number(slot)
    }

    #[inline]
    pub(super) fn point(&mut self, field: &Field) -> Option<(f64, f64)> {
        let slot = self.slot(field).ok()?;
        self.document.point(slot)
    }

    fn count(&mut self, field: &Field) -> Option<usize> {
        self.slot(field).ok().map(|slot| self.document.count(slot))
    }
}
