//! Statements.

use super::lexer::TokenKind;
use super::{Compiler, refuse};
use crate::fault::Flow;
use crate::program::{Assignment, Catch, Expression, Loop, LoopKind, Node, Place, Statement};
use crate::value::Type;
use tandem_common::script_failure::Exception;

impl Compiler<'_> {
    /// The statements up to a closing brace or the end.
    pub(super) fn statements(&mut self) -> Flow<Vec<Statement>> {
        let start = self.peek(0).at;
        let mut body = Vec::new();
        while !matches!(self.peek(0).text, "}" | "") {
            if matches!(
                body.last(),
                Some(
                    Statement::Return(_)
                        | Statement::Throw(_)
                        | Statement::Break
                        | Statement::Continue
                )
            ) {
                refuse!(start, "invalid block: unreachable statement");
            }
            body.push(self.nested(Self::statement)?);
        }
        Ok(body)
    }

    /// Statements in braces, or a single one.
    pub(super) fn block(&mut self) -> Flow<Vec<Statement>> {
        let scope = self.frame.locals.len();
        let body = if self.accept("{") {
            let body = self.statements()?;
            self.expect("}")?;
            body
        } else {
            vec![self.nested(Self::statement)?]
        };
        self.frame.locals.truncate(scope);
        Ok(body)
    }

    pub(super) fn begin_statement(&mut self) -> usize {
        self.mark = self.peek(0).at;
        self.program.statements.push(self.mark);
        self.mark
    }

    fn statement(&mut self) -> Flow<Statement> {
        let statement = match self.peek(0).text {
            "if" => return self.branches(),
            "while" | "for" => return self.loop_statement(),
            "try" => return self.try_statement(),
            "do" => self.loop_statement()?,
            "return" | "throw" | "break" | "continue" => self.jump()?,
            _ => self.simple_statement()?,
        };
        if self.accept(";") || matches!(self.peek(0).text, "}" | "") {
            Ok(statement)
        } else {
            Err(self.unexpected(Some("{<EOF>, ';'}")))
        }
    }

    fn jump(&mut self) -> Flow<Statement> {
        let at = self.begin_statement();
        let returns = self.frame.returns;
        Ok(match self.advance().text {
            "return" if matches!(self.peek(0).text, ";" | "}" | "") => match returns {
                Type::Primitive(_) => refuse!(at, "cannot cast from [{returns}] to [void]"),
                _ => Statement::Return(self.constant(returns.zero(), at)),
            },
            "return" => {
                self.mark = self.peek(0).at;
                Statement::Return(self.expression_of(returns)?)
            }
            "throw" => Statement::Throw(self.expression_of(Type::Exception(Exception::Any))?),
            keyword if self.frame.open_loops == 0 => {
                refuse!(at, "invalid {keyword} statement: not inside loop")
            }
            "break" => Statement::Break,
            _ => Statement::Continue,
        })
    }

    /// A declaration or an expression.
    fn simple_statement(&mut self) -> Flow<Statement> {
        if self
            .type_at(0)
            .is_some_and(|(_, length)| self.peek(length).kind == TokenKind::Name)
        {
            let declared = self.declared_type()?;
            let mut variables = vec![self.variable(declared)?];
            while self.accept(",") {
                variables.push(self.nested(|compiler| compiler.variable(declared))?);
            }
            return Ok(if variables.len() == 1 {
                variables.remove(0)
            } else {
                Statement::Block(variables)
            });
        }
        if self.peek(0).kind == TokenKind::Name && self.peek(1).kind == TokenKind::Name {
            refuse!(
                self.peek(1).at,
                "invalid declaration: cannot resolve type [{}]",
                self.peek(0).text
            );
        }
        self.begin_statement();
        self.expression().map(Statement::Evaluate)
    }

    fn variable(&mut self, declared: Type) -> Flow<Statement> {
        let at = self.begin_statement();
        let name = self.name()?;
        let value = if self.accept("=") {
            self.expression()
                .and_then(|value| self.stored(value, declared))?
        } else {
            self.constant(declared.zero(), at)
        };
        let assignment = Assignment {
            place: Place::Local(self.declare(name, declared)?),
            declared,
            operator: None,
            value,
            is_postfix: false,
        };
        self.node(Node::Assign(Box::new(assignment)), Type::Void, at)
            .map(Statement::Evaluate)
    }

    fn condition(&mut self) -> Flow<Expression> {
        self.expect("(")?;
        let condition = self.expression_of(Type::BOOLEAN)?;
        self.expect(")")?;
        Ok(condition)
    }

    fn branches(&mut self) -> Flow<Statement> {
        let mut branches = Vec::new();
        while self.sees("if") {
            self.begin_statement();
            self.advance();
            branches.push((self.condition()?, self.block()?));
            if !self.accept("else") {
                return Ok(Statement::If(branches, Vec::new()));
            }
        }
        Ok(Statement::If(branches, self.block()?))
    }

    fn loop_statement(&mut self) -> Flow<Statement> {
        let at = self.begin_statement();
        let first_token = self.next;
        let scope = self.frame.locals.len();
        let mut statements = Vec::new();
        let head = match self.advance().text {
            "while" => Some(LoopKind::While {
                condition: Some(self.condition()?),
                step: None,
            }),
            "for" => Some(self.for_head(&mut statements)?),
            _ => None,
        };
        self.frame.open_loops += 1;
        let body = if self.accept(";") {
            Vec::new()
        } else {
            self.block()?
        };
        self.frame.open_loops -= 1;
        let kind = match head {
            Some(kind) => kind,
            None => self
                .expect("while")
                .and_then(|()| self.condition())
                .map(LoopKind::DoWhile)?,
        };
        self.frame.locals.truncate(scope);
        statements.push(Statement::Loop(Box::new(Loop {
            kind,
            body,
            at,
            cost: self.cost_since(first_token),
        })));
        Ok(Statement::Block(statements))
    }

    fn for_head(&mut self, initializers: &mut Vec<Statement>) -> Flow<LoopKind> {
        self.expect("(")?;
        let is_typed = self
            .type_at(0)
            .is_some_and(|(_, length)| self.peek(length + 1).text == ":");
        let kind = if is_typed || self.peek(1).text == "in" {
            let declared = if is_typed {
                self.declared_type()?
            } else {
                Type::Def
            };
            let name = self.name()?;
            self.advance();
            LoopKind::Each {
                collection: self.expression()?,
                slot: self.declare(name, declared)?,
                declared,
            }
        } else {
            if !self.sees(";") {
                initializers.push(self.simple_statement()?);
            }
            self.expect(";")?;
            let condition = if self.sees(";") {
                None
            } else {
                Some(self.expression_of(Type::BOOLEAN)?)
            };
            self.expect(";")?;
            LoopKind::While {
                condition,
                step: if self.sees(")") {
                    None
                } else {
                    Some(self.expression()?)
                },
            }
        };
        self.expect(")")?;
        Ok(kind)
    }

    fn try_statement(&mut self) -> Flow<Statement> {
        self.begin_statement();
        self.advance();
        let body = self.block()?;
        let mut catches = Vec::new();
        while catches.is_empty() || self.sees("catch") {
            let at = self.begin_statement();
            self.expect("catch")?;
            self.expect("(")?;
            let declared = self.declared_type()?;
            let name = self.name()?;
            let Type::Exception(class) = declared else {
                refuse!(at, "Not an exception type [{declared}].")
            };
            self.expect(")")?;
            catches.push(Catch {
                class,
                slot: self.declare(name, declared)?,
                body: self.block()?,
            });
            self.frame.locals.pop();
        }
        Ok(Statement::Try(body, catches))
    }
}
