//! Functions and lambdas, and the variables in their frames.

use super::flow::always_leaves;
use super::lexer::{Token, TokenKind};
use super::{Compiler, allot, refuse};
use crate::fault::Flow;
use crate::program::{Expression, Function, Node, Statement};
use crate::value::{ListKind, Type};

#[derive(Clone)]
pub(super) struct Signature<'s> {
    pub(super) name: &'s str,
    pub(super) parameters: Vec<(Token<'s>, Type)>,
    pub(super) returns: Type,
    at: usize,
    /// The position of the token that opens the body.
    body: usize,
}

#[derive(Clone, Copy)]
pub(super) struct Local<'s> {
    pub(super) name: &'s str,
    pub(super) declared: Type,
    pub(super) slot: usize,
}

pub(super) struct Frame<'s> {
    /// The variables in scope.
    pub(super) locals: Vec<Local<'s>>,
    /// The captured variables, each with its slot in the enclosing frame.
    pub(super) captures: Vec<(Local<'s>, usize)>,
    pub(super) returns: Type,
    pub(super) open_loops: usize,
    size: usize,
}

impl<'s> Frame<'s> {
    pub(super) fn new(returns: Type) -> Self {
        Frame {
            locals: Vec::new(),
            captures: Vec::new(),
            returns,
            open_loops: 0,
            size: 0,
        }
    }

    /// Finds a variable, capturing it from the enclosing frames if necessary.
    pub(super) fn find(&mut self, name: &str, outer: &mut [Frame<'s>]) -> Option<Local<'s>> {
        let own = self
            .locals
            .iter()
            .chain(self.captures.iter().map(|(local, _)| local))
            .find(|local| local.name == name)
            .copied();
        own.or_else(|| {
            let (enclosing, rest) = outer.split_last_mut()?;
            let original = enclosing.find(name, rest)?;
            let copy = Local {
                slot: allot(&mut self.size),
                ..original
            };
            self.captures.push((copy, original.slot));
            Some(copy)
        })
    }
}

impl<'s> Compiler<'s> {
    pub(super) fn script(&mut self) -> Flow<()> {
        // The signatures come first, as a function may call a later one.
        while let Some(signature) = self.signature()? {
            self.signatures.push(signature);
            self.program.functions.push(Function::default());
        }
        let main = self.next;
        for (index, signature) in self.signatures.clone().iter().enumerate() {
            self.program.functions[index] = self.function(signature)?;
        }
        (self.next, self.frame, self.sees_context) = (main, Frame::new(self.context.returns), true);
        let body = self.statements()?;
        if self.peek(0).kind != TokenKind::End {
            return Err(self.unexpected(Some("<EOF>")));
        }
        if body.is_empty() {
            refuse!(
                0,
                "invalid function definition: found no statements for function [execute] with [0] parameters"
            );
        }
        self.program.main = self.finish(body, &[], main)?;
        Ok(())
    }

    pub(super) fn declare(&mut self, name: Token<'s>, declared: Type) -> Flow<usize> {
        if self
            .frame
            .locals
            .iter()
            .any(|local| local.name == name.text)
        {
            refuse!(name.at, "variable [{}] is already defined", name.text);
        }
        let slot = allot(&mut self.frame.size);
        self.frame.locals.push(Local {
            name: name.text,
            declared,
            slot,
        });
        Ok(slot)
    }

    /// Reads the head of a function, if one follows, and skips its body.
    fn signature(&mut self) -> Flow<Option<Signature<'s>>> {
        let at = self.peek(0).at;
        let returns = if self.sees("void") {
            Some((Type::Void, 1))
        } else {
            self.type_at(0)
        };
        let is_head = |(_, length): &(Type, usize)| {
            self.peek(*length).kind == TokenKind::Name && self.peek(length + 1).text == "("
        };
        let Some((returns, length)) = returns.filter(is_head) else {
            return Ok(None);
        };
        self.next += length;
        let name = self.advance().text;
        let parameters = self.parameters()?;
        if self.function_named(name, parameters.len()).is_some() {
            refuse!(
                at,
                "invalid function definition: found duplicate function [{name}/{}].",
                parameters.len()
            );
        }
        let body = self.next;
        let mut open = 1;
        self.expect("{")?;
        while open > 0 {
            match self.advance().text {
                "{" => open += 1,
                "}" => open -= 1,
                "" => return Err(self.unexpected(None)),
                _ => {}
            }
        }
        Ok(Some(Signature {
            name,
            parameters,
            returns,
            at,
            body,
        }))
    }

    pub(super) fn function_named(&self, name: &str, arity: usize) -> Option<usize> {
        self.signatures
            .iter()
            .position(|known| known.name == name && known.parameters.len() == arity)
    }

    fn parameters(&mut self) -> Flow<Vec<(Token<'s>, Type)>> {
        let mut parameters = Vec::new();
        self.expect("(")?;
        while !self.accept(")") {
            if !parameters.is_empty() {
                self.expect(",")?;
            }
            let declared = if matches!(self.peek(1).text, "," | ")") {
                Type::Def
            } else {
                self.declared_type()?
            };
            parameters.push((self.name()?, declared));
        }
        Ok(parameters)
    }

    fn function(&mut self, signature: &Signature<'s>) -> Flow<Function> {
        (self.next, self.frame) = (signature.body, Frame::new(signature.returns));
        let function = self.body(&signature.parameters)?;
        if signature.returns != Type::Void && !always_leaves(&function.body) {
            let which = format!(
                "function [{}] with [{}] parameters",
                signature.name,
                signature.parameters.len()
            );
            refuse!(
                signature.at,
                "invalid function definition: not all paths provide a return value for {which}"
            );
        }
        Ok(function)
    }

    fn body(&mut self, parameters: &[(Token<'s>, Type)]) -> Flow<Function> {
        for (name, declared) in parameters {
            self.declare(*name, *declared)?;
        }
        let first = self.next;
        let body = if self.sees("{") {
            self.block()?
        } else {
            self.begin_statement();
            vec![Statement::Evaluate(self.expression()?)]
        };
        self.finish(body, parameters, first)
    }

    fn finish(
        &mut self,
        mut body: Vec<Statement>,
        parameters: &[(Token<'s>, Type)],
        first_token: usize,
    ) -> Flow<Function> {
        self.settle(&mut body)?;
        Ok(Function {
            parameters: parameters.iter().map(|(_, declared)| *declared).collect(),
            captures: self
                .frame
                .captures
                .iter()
                .map(|(local, _)| local.slot)
                .collect(),
            frame_size: self.frame.size,
            body,
            fallback: self.frame.returns.zero(),
            cost: self.cost_since(first_token) + self.frame.size,
        })
    }

    pub(super) fn sees_lambda(&self) -> bool {
        if !self.sees("(") {
            return self.peek(1).text == "->"
                || self
                    .type_at(0)
                    .is_some_and(|(_, length)| self.peek(length + 1).text == "->");
        }
        let is_inside = |token: &Token<'_>| {
            token.kind == TokenKind::Name || matches!(token.text, "," | "." | "[" | "]")
        };
        let inside = (1..)
            .map(|ahead| self.peek(ahead))
            .take_while(is_inside)
            .count();
        self.peek(inside + 1).text == ")" && self.peek(inside + 2).text == "->"
    }

    pub(super) fn lambda(&mut self) -> Flow<Expression> {
        let start = self.peek(0).at;
        let parameters = if self.sees("(") {
            self.parameters()?
        } else {
            let declared = if self.peek(1).text == "->" {
                Type::Def
            } else {
                self.declared_type()?
            };
            vec![(self.name()?, declared)]
        };
        self.expect("->")?;
        self.outer_frames
            .push(std::mem::replace(&mut self.frame, Frame::new(Type::Def)));
        let function = self.body(&parameters)?;
        let own = std::mem::replace(
            &mut self.frame,
            self.outer_frames
                .pop()
                .expect("the enclosing frame was pushed above"),
        );
        let captured = own
            .captures
            .iter()
            .map(|(_, slot)| self.node(Node::Local(*slot), Type::Def, start))
            .collect::<Flow<_>>()?;
        self.program.functions.push(function);
        self.mark = start;
        self.node(
            Node::Row(ListKind::Lambda(self.program.functions.len() - 1), captured),
            Type::Def,
            start,
        )
    }
}
