//! The language `expression`: one formula in JavaScript's syntax, in which everything is a double.
//! It compiles to the same tree.

use super::lexer::{self, Token, TokenKind};
use super::operators::precedence;
use super::{Compiler, allot, refuse};
use crate::contexts::Access;
use crate::fault::Flow;
use crate::library::{self, math};
use crate::program::{Expression, FieldPart, Node, Statement};
use crate::value::{Cast, Comparison, Key, Operator, Primitive, Type, Unary};

impl<'s> Compiler<'s> {
    pub(super) fn lucene_script(&mut self) -> Flow<()> {
        self.sees_context = true;
        let value = self.formula()?;
        if self.peek(0).kind != TokenKind::End {
            return Err(self.unexpected(Some("<EOF>")));
        }
        let result = match self.context.name {
            "aggregation_selector" => self.compared(value, Comparison::Equal, 1.0)?,
            "filter" => self.truth(value)?,
            _ => value,
        };
        self.program.main.body.push(Statement::Return(result));
        Ok(())
    }

    fn double(&mut self, node: Node) -> Flow<Expression> {
        self.node(node, Type::DOUBLE, self.mark)
    }

    /// Converts a number, a boolean or a date to a double.
    fn converted(&mut self, node: Node) -> Flow<Expression> {
        if matches!(node, Node::Math(..) | Node::Math2(..) | Node::Score) {
            return self.double(node);
        }
        let value = self.node(node, Type::Def, self.mark)?;
        self.double(Node::AsDouble(value.into()))
    }

    fn compared(
        &mut self,
        value: Expression,
        comparison: Comparison,
        number: f64,
    ) -> Flow<Expression> {
        let number = self.constant(number.into(), self.mark);
        self.node(
            Node::Compare(comparison, value.into(), number.into()),
            Type::BOOLEAN,
            self.mark,
        )
    }

    fn truth(&mut self, value: Expression) -> Flow<Expression> {
        self.compared(value, Comparison::NotEqual, 0.0)
    }

    fn bits(&mut self, value: Expression) -> Flow<Box<Expression>> {
        self.node(
            Node::Cast(Cast::Explicit, value.into()),
            Type::Primitive(Primitive::Long),
            self.mark,
        )
        .map(Box::new)
    }

    fn formula(&mut self) -> Flow<Expression> {
        self.nested(|compiler| {
            let first = compiler.terms(1)?;
            if !compiler.accept("?") {
                return Ok(first);
            }
            let condition = compiler.truth(first)?;
            let yes = compiler.formula()?;
            let no = compiler.expect(":").and_then(|()| compiler.formula())?;
            compiler.double(Node::Conditional(condition.into(), yes.into(), no.into()))
        })
    }

    fn terms(&mut self, lowest: u8) -> Flow<Expression> {
        let mut left = self.factor()?;
        while let Some(level) = precedence(self.peek(0).text).filter(|level| *level >= lowest) {
            let symbol = self.advance();
            let right = self.nested(|compiler| compiler.terms(level + 1))?;
            let node = match (
                symbol.text,
                Operator::of(symbol.text),
                Comparison::of(symbol.text),
            ) {
                ("+" | "-" | "*" | "/" | "%", Some(operator), _) => {
                    left = self.double(Node::Binary(operator, left.into(), right.into()))?;
                    continue;
                }
                (_, Some(operator), _) => {
                    Node::Binary(operator, self.bits(left)?, self.bits(right)?)
                }
                (_, _, Some(comparison)) => Node::Compare(comparison, left.into(), right.into()),
                ("&&", ..) => Node::And(self.truth(left)?.into(), self.truth(right)?.into()),
                ("||", ..) => Node::Or(self.truth(left)?.into(), self.truth(right)?.into()),
                (text, ..) => refuse!(symbol.at, "unexpected token ['{text}']."),
            };
            left = self.converted(node)?;
        }
        Ok(left)
    }

    fn factor(&mut self) -> Flow<Expression> {
        let token = self.advance();
        self.mark = token.at;
        let node = match (token.kind, token.text) {
            (TokenKind::Number, text) => {
                let Some(number) = lexer::number("", text)
                    .map_or_else(|_| text.parse().ok(), |number| number.as_f64())
                else {
                    refuse!(token.at, "Invalid constant [{text}].");
                };
                return Ok(self.constant(number.into(), token.at));
            }
            (_, "(") => {
                return self
                    .formula()
                    .and_then(|inner| self.expect(")").map(|()| inner));
            }
            (_, "+") => return self.nested(Self::factor),
            (_, "-") => Node::Unary(Unary::Minus, self.nested(Self::factor)?.into()),
            (_, "~") => Node::Unary(
                Unary::Complement,
                self.nested(Self::factor)
                    .and_then(|operand| self.bits(operand))?,
            ),
            (_, "!") => Node::Not(
                self.nested(Self::factor)
                    .and_then(|operand| self.truth(operand))?
                    .into(),
            ),
            (_, "doc") if self.context.access >= Access::Fields => self.field_variable()?,
            (TokenKind::Name, _) if self.accept("(") => self.math_function(token)?,
            (TokenKind::Name, name)
                if name == "_score" || self.context.variables.contains(&name) =>
            {
                self.variable_named(token)?.node
            }
            (TokenKind::Name, name) => {
                Node::Param(allot(&mut self.program.counts.params), Key::named(name))
            }
            (_, text) => refuse!(token.at, "invalid sequence of tokens near ['{text}']."),
        };
        self.converted(node)
    }

    fn math_function(&mut self, name: Token<'s>) -> Flow<Node> {
        let mut arguments = vec![self.formula()?];
        while self.accept(",") {
            arguments.push(self.formula()?);
        }
        self.expect(")")?;
        let java_name = if name.text == "ln" { "log" } else { name.text };
        let own = library::static_method(&format!("expression.{}/{}", name.text, arguments.len()));
        Ok(
            match (
                arguments.len(),
                math::unary(java_name),
                math::binary(java_name),
                own,
            ) {
                (1, Some(function), ..) => Node::Math(function, arguments.remove(0).into()),
                (2, _, Some(function), _) => Node::Math2(
                    function,
                    arguments.remove(0).into(),
                    arguments.remove(0).into(),
                ),
                (.., Some(method)) => Node::Static(method, arguments),
                _ => refuse!(name.at, "Unrecognized function call ({}).", name.text),
            },
        )
    }

    /// `['field']` and its members, after `doc`. A missing value counts as 0.
    fn field_variable(&mut self) -> Flow<Node> {
        self.expect("[")?;
        if self.peek(0).kind != TokenKind::Text {
            refuse!(
                self.mark,
                "Variable 'doc' must be used with a specific field like: doc['myfield']"
            );
        }
        let field = lexer::unquoted(self.advance().text);
        let mut member = "value";
        self.expect("]")?;
        while matches!(member, "value" | "date" | "getDate") && self.accept(".") {
            member = self.name()?.text;
            if self.accept("(") {
                self.expect(")")?;
            }
        }
        let mut read = |part| {
            let name = self.constant(field.as_str().into(), self.mark);
            let node = Node::Field(self.field(name), part);
            self.node(node, Type::Def, self.mark)
        };
        let is_empty = read(FieldPart::IsEmpty)?;
        let key = member.trim_start_matches("get").to_lowercase();
        let present = match (
            key.as_str(),
            library::static_method(&format!("field.{key}/1")),
        ) {
            ("empty" | "isempty", _) => return Ok(is_empty.node),
            ("length" | "size" | "count", _) => read(FieldPart::Size)?,
            ("value" | "min", _) => read(FieldPart::First)?,
            ("lat", _) => read(FieldPart::Latitude)?,
            ("lon", _) => read(FieldPart::Longitude)?,
            (_, Some(method)) => read(FieldPart::All)
                .and_then(|values| self.double(Node::Static(method, vec![values])))?,
            _ => refuse!(
                self.mark,
                "Member [{member}] does not exist for field [{field}]."
            ),
        };
        Ok(Node::Conditional(
            is_empty.into(),
            self.constant(0.0.into(), self.mark).into(),
            present.into(),
        ))
    }
}
