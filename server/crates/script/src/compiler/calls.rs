//! Calls without a receiver, arguments, and method references.

use super::{Compiler, refuse};
use crate::contexts::Access;
use crate::fault::Flow;
use crate::library::{self, Method, Overloads, math, vectors};
use crate::program::{Expression, FieldPart, Node, Reference};
use crate::value::{ListKind, Type};

/// No functional interface takes more arguments.
const REFERENCE_ARITY_MAX: usize = 2;

fn static_method(class: &str, name: &str, arity: usize) -> Option<Method> {
    library::static_method(&format!("{class}.{name}/{arity}"))
}

impl Compiler<'_> {
    /// The arguments after an opening parenthesis.
    pub(super) fn arguments(&mut self) -> Flow<Vec<Expression>> {
        let mut arguments = Vec::new();
        while !self.accept(")") {
            if !arguments.is_empty() && !self.accept(",") {
                return Err(self.unexpected(None));
            }
            let class = self.class_at(0);
            arguments.push(if self.sees_lambda() {
                self.nested(Self::lambda)?
            } else if let Some((Type::Array(_), length)) = self.type_at(0)
                && (self.peek(length).text, self.peek(length + 1).text) == ("::", "new")
            {
                // Only `toArray` takes this, and arrays of references are all alike.
                let at = self.peek(0).at;
                self.next += length + 2;
                self.node(
                    Node::Row(ListKind::Function("new"), Vec::new()),
                    Type::Def,
                    at,
                )?
            } else if self.peek(class.map_or(1, |(_, length)| length)).text == "::" {
                self.reference(class)?
            } else {
                self.element()?
            });
        }
        Ok(arguments)
    }

    fn reference(&mut self, class: Option<(Type, usize)>) -> Flow<Expression> {
        let owner = self.peek(0);
        self.next += class.map_or(1, |(_, length)| length) + 1;
        let name = self.advance().text;
        if owner.text == "this" {
            let Some(function) = self.signatures.iter().position(|known| known.name == name) else {
                refuse!(owner.at, "function reference [this::{name}] not found");
            };
            return self.node(
                Node::Row(ListKind::Lambda(function), Vec::new()),
                Type::Def,
                owner.at,
            );
        }
        let (class, bound) = match class {
            Some((class, _)) => (class, Vec::new()),
            None => (Type::Def, vec![self.variable_named(owner)?]),
        };
        let statics: Vec<_> = (0..=REFERENCE_ARITY_MAX)
            .map(|arity| static_method(class.simple_name(), name, arity))
            .collect();
        let members: Vec<_> = (0..=REFERENCE_ARITY_MAX)
            .map(|arity| Overloads::named(name, arity))
            .collect();
        if statics.iter().all(Option::is_none)
            && members
                .iter()
                .all(|methods| methods.on(class.families()).is_none())
        {
            refuse!(
                owner.at,
                "function reference [{}::{name}] not found",
                owner.text
            );
        }
        self.program.references.push(Reference { statics, members });
        self.node(
            Node::Row(
                ListKind::Reference(self.program.references.len() - 1),
                bound,
            ),
            Type::Def,
            owner.at,
        )
    }

    /// `Class.name(` or `new Class(`, before the arguments.
    pub(super) fn static_call(&mut self, class: Type, name: &str, at: usize) -> Flow<Expression> {
        let mut arguments = self.arguments()?;
        let owner = class.simple_name();
        let arity = arguments.len();
        let mut next = || arguments.remove(0).into();
        match (owner, arity, math::unary(name), math::binary(name)) {
            ("Math" | "StrictMath", 1, Some(function), _) => {
                return self.node(Node::Math(function, next()), Type::DOUBLE, at);
            }
            ("Math" | "StrictMath", 2, _, Some(function)) => {
                return self.node(Node::Math2(function, next(), next()), Type::DOUBLE, at);
            }
            _ => {}
        }
        let method = match class {
            Type::Exception(_) => static_method("Exception", name, arity).map(|method| Method {
                class: owner,
                ..method
            }),
            _ => static_method(owner, name, arity),
        };
        match method {
            Some(method) => self.node(Node::Static(method, arguments), Type::Def, at),
            None if name == "new" => refuse!(at, "constructor [{class}, <init>/{arity}] not found"),
            None => refuse!(at, "static method [{class}, {name}/{arity}] not found"),
        }
    }

    /// A function of the script or of the context.
    pub(super) fn function_call(
        &mut self,
        name: &str,
        mut arguments: Vec<Expression>,
        at: usize,
    ) -> Flow<Expression> {
        let arity = arguments.len();
        let access = self.context.access;
        if let Some(function) = self.function_named(name, arity) {
            let signature = self.signatures[function].clone();
            let pairs = arguments.into_iter().zip(signature.parameters);
            let arguments = pairs
                .map(|(argument, (_, declared))| self.coerce(argument, declared))
                .collect::<Flow<_>>()?;
            return self.node(Node::Call(function, arguments), signature.returns, at);
        }
        if access >= Access::Fields
            && let Some(function) = vectors::named(name, arity)
        {
            let field = match arguments.remove(1) {
                Expression {
                    node: Node::Field(field, FieldPart::All),
                    ..
                } => field,
                other => refuse!(
                    other.start,
                    "The second argument of [{name}] must be written as doc[<field>]."
                ),
            };
            return self.node(Node::Vector(function, field, arguments), Type::Def, at);
        }
        let scoring = if access >= Access::Scoring {
            static_method("score", name, arity)
        } else {
            None
        };
        let emitting = if self.context.name == "derived_field" {
            static_method("derived_field", name, arity)
        } else {
            None
        };
        match scoring
            .or(emitting)
            .or_else(|| static_method("operator", name, arity))
        {
            Some(method) => self.node(Node::Static(method, arguments), Type::Def, at),
            None => refuse!(at, "Unknown call [{name}] with [{arity}] arguments."),
        }
    }
}
