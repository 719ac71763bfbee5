//! Operators, assignments and casts, with their static types.

use super::lexer::{self, TokenKind};
use super::{Compiler, refuse};
use crate::fault::{Fault, Flow, fault};
use crate::program::{Assignment, Expression, Node, Place};
use crate::value::{Cast, Comparison, Operator, Primitive, Type, Unary, Value};

pub(super) fn precedence(symbol: &str) -> Option<u8> {
    Some(match symbol {
        "?:" => 0,
        "||" => 1,
        "&&" => 2,
        "|" => 3,
        "^" => 4,
        "&" => 5,
        "==" | "!=" | "===" | "!==" => 6,
        "instanceof" => 7,
        "<" | "<=" | ">" | ">=" => 8,
        "<<" | ">>" | ">>>" => 9,
        "=~" | "==~" => 10,
        "+" | "-" => 11,
        "*" | "/" | "%" => 12,
        _ => return None,
    })
}

fn cannot_cast(value: &Expression, target: Type) -> Box<Fault> {
    fault!(
        ClassCast,
        "Cannot cast from [{}] to [{target}].",
        value.kind
    )
    .at(value.start)
}

/// The static type of an operation on numbers.
fn result_type(operator: Operator, left: &Expression, right: &Expression) -> Flow<Type> {
    let misfit = match (left.kind, right.kind) {
        (Type::Primitive(a), Type::Primitive(b)) => match operator.result(a, b) {
            Some(result) => return Ok(Type::Primitive(result)),
            None if operator.result(a, Primitive::Int).is_none() => left,
            None => right,
        },
        (Type::STRING | Type::Void, _) => left,
        (_, Type::STRING | Type::Void) => right,
        _ => return Ok(Type::Def),
    };
    Err(cannot_cast(misfit, Type::INT))
}

impl Compiler<'_> {
    pub(super) fn expression(&mut self) -> Flow<Expression> {
        self.nested(|compiler| {
            let left = compiler.binary(0)?;
            if compiler.accept("?") {
                return compiler.conditional(left);
            }
            let operator = compiler
                .peek(0)
                .text
                .strip_suffix('=')
                .and_then(Operator::of);
            if operator.is_none() && !compiler.sees("=") {
                return Ok(left);
            }
            compiler.advance();
            let value = if operator.is_some() {
                compiler.expression()?
            } else {
                compiler.expression_of(left.kind)?
            };
            compiler.assignment(left, operator, value)
        })
    }

    pub(super) fn expression_of(&mut self, target: Type) -> Flow<Expression> {
        let value = self.expression()?;
        self.coerce(value, target)
    }

    fn conditional(&mut self, condition: Expression) -> Flow<Expression> {
        let start = condition.start;
        let condition = self.coerce(condition, Type::BOOLEAN)?;
        let yes = self.expression()?;
        self.expect(":")?;
        let no = self.expression()?;
        let (kind, promoted) = if yes.kind == no.kind {
            (yes.kind, yes.kind)
        } else {
            (
                Type::Def,
                result_type(Operator::Add, &yes, &no).unwrap_or(Type::Def),
            )
        };
        let choice = self.node(
            Node::Conditional(condition.into(), yes.into(), no.into()),
            kind,
            start,
        )?;
        self.coerce(choice, promoted)
    }

    /// Converts a value for a variable. In a `def` the branches of a conditional keep their own
    /// types.
    pub(super) fn stored(&mut self, value: Expression, declared: Type) -> Flow<Expression> {
        match value.node {
            Node::Cast(Cast::Implicit, choice) if declared == Type::Def => Ok(*choice),
            _ => self.coerce(value, declared),
        }
    }

    /// An element of a literal, or an argument.
    pub(super) fn element(&mut self) -> Flow<Expression> {
        self.expression()
            .and_then(|value| self.stored(value, Type::Def))
    }

    fn assignment(
        &mut self,
        target: Expression,
        operator: Option<Operator>,
        value: Expression,
    ) -> Flow<Expression> {
        let declared = target.kind;
        let start = target.start;
        let place = match target.node {
            Node::Local(slot) => match self
                .frame
                .captures
                .iter()
                .find(|(local, _)| local.slot == slot)
            {
                Some((local, _)) => refuse!(start, "Variable [{}] is read-only.", local.name),
                None => Place::Local(slot),
            },
            Node::Variable(index) => refuse!(
                start,
                "Variable [{}] is read-only.",
                self.context.variables[index]
            ),
            Node::Param(_, key) => {
                Place::Member(self.node(Node::Params, Type::Def, start)?.into(), key)
            }
            Node::Member(holder, member) if !member.is_null_safe => {
                Place::Member(holder, member.key)
            }
            Node::Index(holder, index) => Place::Index(holder, index),
            _ => refuse!(
                start,
                "invalid assignment: cannot assign a value to this expression"
            ),
        };
        if !matches!(place, Place::Local(_)) {
            self.mark = start;
        }
        self.node(
            Node::Assign(Box::new(Assignment {
                place,
                declared,
                operator,
                value,
                is_postfix: false,
            })),
            declared,
            start,
        )
    }

    /// `++x` or `--x`.
    fn step(&mut self, symbol: &str, target: Expression) -> Flow<Expression> {
        let one = self.constant(Value::Int(1), target.start);
        self.assignment(target, Operator::of(&symbol[1..]), one)
    }

    /// Parses operators of at least this precedence.
    fn binary(&mut self, lowest: u8) -> Flow<Expression> {
        let start = self.peek(0).at;
        let mut left = self.unary()?;
        while let Some(level) = precedence(self.peek(0).text).filter(|level| *level >= lowest) {
            self.mark = self.mark.max(start);
            left = match self.advance().text {
                "instanceof" => {
                    let class = self.declared_type()?;
                    self.node(Node::InstanceOf(left.into(), class), Type::BOOLEAN, start)?
                }
                symbol => {
                    let right = self.nested(|compiler| compiler.binary(level + 1))?;
                    self.operation(symbol, left, right, start)?
                }
            };
        }
        Ok(left)
    }

    fn operation(
        &mut self,
        symbol: &str,
        left: Expression,
        right: Expression,
        start: usize,
    ) -> Flow<Expression> {
        let (node, kind) = match (symbol, Operator::of(symbol), Comparison::of(symbol)) {
            ("+", ..) if left.kind == Type::STRING || right.kind == Type::STRING => {
                (Node::Join(left.into(), right.into()), Type::STRING)
            }
            (_, Some(operator), _) => {
                let kind = result_type(operator, &left, &right)?;
                if let (Node::Constant(a), Node::Constant(b), Type::Primitive(_)) =
                    (&left.node, &right.node, kind)
                    && !self.is_token_filter()
                {
                    return Ok(self.constant(
                        operator.apply(a, b).map_err(|fault| fault.at(start))?,
                        start,
                    ));
                }
                (Node::Binary(operator, left.into(), right.into()), kind)
            }
            (_, _, Some(comparison)) => {
                let are_numbers = [&left, &right].iter().any(|side| {
                    side.kind
                        .primitive()
                        .is_some_and(|kind| kind != Primitive::Boolean)
                });
                if are_numbers || symbol.starts_with(['<', '>']) {
                    result_type(Operator::Subtract, &left, &right)?;
                }
                (
                    Node::Compare(comparison, left.into(), right.into()),
                    Type::BOOLEAN,
                )
            }
            ("&&" | "||", ..) => {
                let left = self.coerce(left, Type::BOOLEAN)?.into();
                let right = self.coerce(right, Type::BOOLEAN)?.into();
                (
                    if symbol == "&&" {
                        Node::And(left, right)
                    } else {
                        Node::Or(left, right)
                    },
                    Type::BOOLEAN,
                )
            }
            ("?:", ..) => (Node::Elvis(left.into(), right.into()), Type::Def),
            _ => {
                return self
                    .coerce(left, Type::STRING)
                    .and_then(|text| self.function_call(symbol, vec![text, right], start));
            }
        };
        self.node(node, kind, start)
    }

    fn unary(&mut self) -> Flow<Expression> {
        let symbol = self.peek(0).text;
        let start = self.peek(0).at;
        if symbol == "("
            && let Some((target, length)) = self.type_at(1)
            && self.peek(length + 1).text == ")"
        {
            self.next += length + 2;
            let operand = self.nested(Self::unary)?;
            return self.cast(operand, target, Cast::Explicit);
        }
        if !matches!(symbol, "!" | "~" | "+" | "-" | "++" | "--") {
            return self.postfix();
        }
        self.advance();
        if symbol == "-" && self.peek(0).kind == TokenKind::Number && self.peek(1).text != "." {
            let number =
                lexer::number("-", self.advance().text).map_err(|fault| fault.at(start))?;
            return Ok(self.constant(number, start));
        }
        let operand = self.nested(Self::unary)?;
        let unary = match symbol {
            "!" => {
                return self.coerce(operand, Type::BOOLEAN).and_then(|operand| {
                    self.node(Node::Not(operand.into()), Type::BOOLEAN, start)
                });
            }
            "~" => Unary::Complement,
            "+" => Unary::Plus,
            "-" => Unary::Minus,
            _ => return self.step(symbol, operand),
        };
        let kind = result_type(
            unary.as_binary().0,
            &operand,
            &self.constant(Value::Int(1), start),
        )?;
        self.node(Node::Unary(unary, operand.into()), kind, start)
    }

    fn postfix(&mut self) -> Flow<Expression> {
        let mut operand = self.chain()?;
        if self.sees("++") || self.sees("--") {
            let symbol = self.advance().text;
            operand = self.step(symbol, operand)?;
            if let Node::Assign(assignment) = &mut operand.node {
                assignment.is_postfix = true;
            }
        }
        Ok(operand)
    }

    pub(super) fn coerce(&mut self, value: Expression, target: Type) -> Flow<Expression> {
        self.cast(value, target, Cast::Implicit)
    }

    fn cast(&mut self, value: Expression, target: Type, mut cast: Cast) -> Flow<Expression> {
        let start = value.start;
        let at = value.at;
        match (&value.node, target) {
            _ if value.kind == target
                || (target == Type::Def && cast == Cast::Implicit && value.kind != Type::Void) =>
            {
                return Ok(value);
            }
            (Node::Constant(Value::Null), Type::Primitive(_)) => {
                refuse!(start, "Cannot cast null to a primitive type [{target}].")
            }
            // An `int` constant is narrowed implicitly if it fits.
            (Node::Constant(number @ Value::Int(_)), Type::Primitive(narrow))
                if number
                    .to_primitive(narrow, Cast::Explicit)
                    .is_ok_and(|narrowed| narrowed.as_i64() == number.as_i64()) =>
            {
                cast = Cast::Explicit
            }
            _ => {}
        }
        let may_succeed = match (value.kind, target) {
            (
                Type::Primitive(source) | Type::Boxed(source),
                Type::Primitive(goal) | Type::Boxed(goal),
            ) => source.casts_to(goal, cast),
            (Type::STRING, Type::Primitive(Primitive::Char))
            | (Type::Primitive(Primitive::Char), Type::STRING) => cast == Cast::Explicit,
            (Type::CHAR_SEQUENCE, Type::STRING) => cast == Cast::Explicit,
            (source, _) => source.families() & target.families() != 0,
        };
        if !may_succeed {
            return Err(cannot_cast(&value, target));
        }
        if let (Node::Constant(constant), Type::Primitive(goal)) = (&value.node, target) {
            return Ok(self.constant(
                constant
                    .to_primitive(goal, cast)
                    .map_err(|fault| fault.at(start))?,
                start,
            ));
        }
        Ok(Expression {
            at,
            ..self.node(Node::Cast(cast, value.into()), target, start)?
        })
    }
}
