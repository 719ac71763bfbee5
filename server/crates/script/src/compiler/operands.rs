//! Literals, variables and `new`.

use super::lexer::{self, Token, TokenKind};
use super::{Compiler, allot, refuse};
use crate::contexts::Access;
use crate::fault::Flow;
use crate::library::{self, Pattern};
use crate::program::{Expression, Node};
use crate::value::{ListKind, Object, Type, Value};

/// The maximum number of regular expressions in one script. Each may take megabytes.
const PATTERNS_MAX: usize = 100;
const TOKEN_FILTER_PATTERNS_MAX: usize = 500;
const DIMENSIONS_MAX: usize = 255;

impl<'s> Compiler<'s> {
    pub(super) fn operand(&mut self) -> Flow<Expression> {
        let token = self.peek(0);
        let patterns_max = if self.is_token_filter() {
            TOKEN_FILTER_PATTERNS_MAX
        } else {
            PATTERNS_MAX
        };
        let literal = match (token.kind, token.text) {
            (TokenKind::Name, _) => return self.named(),
            (TokenKind::Number, text) => lexer::number("", text),
            (TokenKind::Text, text) => Ok(lexer::unquoted(text).into()),
            (TokenKind::Regex, _) if allot(&mut self.program.counts.patterns) >= patterns_max => {
                refuse!(
                    token.at,
                    "The script has more than [{patterns_max}] regular expressions."
                )
            }
            (TokenKind::Regex, text) => Pattern::of_literal(text)
                .and_then(|pattern| Object::Pattern(pattern.into()).value()),
            (_, "true" | "false") => Ok(Value::Bool(token.text == "true")),
            (_, "null") => Ok(Value::Null),
            (_, "[") => return self.collection(),
            (_, "new") => return self.construction(),
            (_, "(") => {
                self.advance();
                let inner = self.expression()?;
                return self.expect(")").map(|()| inner);
            }
            _ => return Err(self.unexpected(None)),
        };
        self.advance();
        Ok(self.constant(literal.map_err(|fault| fault.at(token.at))?, token.at))
    }

    fn named(&mut self) -> Flow<Expression> {
        if let Some((class, length)) = self.class_at(0)
            && self.peek(length).text == "."
        {
            self.next += length;
            return self.static_member(class);
        }
        let name = self.advance();
        if !self.accept("(") {
            return self.variable_named(name);
        }
        self.mark = name.at;
        let arguments = self.arguments()?;
        self.function_call(name.text, arguments, name.at)
    }

    pub(super) fn variable_named(&mut self, name: Token<'s>) -> Flow<Expression> {
        let local = self
            .frame
            .find(name.text, &mut self.outer_frames)
            .map(|local| (Node::Local(local.slot), local.declared));
        let Some((node, kind)) = local.or_else(|| self.context_variable(name.text)) else {
            match (self.peek(0), self.peek(2).text) {
                (Token { text: ".", at, .. }, "(") => {
                    refuse!(at, "cannot resolve symbol [{}]", name.text)
                }
                (Token { text: ".", at, .. }, _) => refuse!(
                    at,
                    "cannot resolve symbol [{}.{}]",
                    name.text,
                    self.peek(1).text
                ),
                _ => refuse!(name.at, "cannot resolve symbol [{}]", name.text),
            }
        };
        self.node(node, kind, name.at)
    }

    fn context_variable(&mut self, name: &str) -> Option<(Node, Type)> {
        let access = self.context.access;
        Some(match name {
            _ if !self.sees_context => return None,
            "params" if !self.is_token_filter() => (Node::Params, Type::Def),
            "doc" if access >= Access::Fields => (Node::Constant(Value::Doc), Type::Def),
            "explanation" if access >= Access::Scoring => (Node::Explanation, Type::Def),
            "_score" if access >= Access::Score => {
                self.program.uses_score = true;
                (Node::Score, Type::DOUBLE)
            }
            "token" if self.context.variables == ["token"] => (Node::Variable(0), Type::TOKEN),
            _ => (
                Node::Variable(
                    self.context
                        .variables
                        .iter()
                        .position(|known| *known == name)?,
                ),
                Type::Def,
            ),
        })
    }

    fn static_member(&mut self, class: Type) -> Flow<Expression> {
        let dot = self.advance().at;
        let name = self.name()?.text;
        if self.accept("(") {
            self.mark = dot;
            return self.static_call(class, name, dot);
        }
        let Some(value) = library::constant(class.simple_name(), name) else {
            refuse!(dot, "field [{class}, {name}] not found")
        };
        Ok(self.constant(value, dot))
    }

    /// `[a, b]` or `[k: v]`.
    fn collection(&mut self) -> Flow<Expression> {
        let start = self.advance().at;
        let mut items = Vec::new();
        let mut entries = Vec::new();
        let is_empty_map = self.accept(":");
        let mut continues = !is_empty_map && !self.sees("]");
        while continues {
            let item = self.element()?;
            if items.is_empty() && (self.sees(":") || !entries.is_empty()) {
                self.expect(":")?;
                entries.push((item, self.element()?));
            } else {
                items.push(item);
            }
            continues = self.accept(",");
        }
        self.expect("]")?;
        let is_map = is_empty_map || !entries.is_empty();
        let (node, class) = if is_map {
            (Node::Map(entries), "HashMap")
        } else {
            (Node::Row(ListKind::List, items), "ArrayList")
        };
        self.node(node, Type::named(class).unwrap_or(Type::Def), start)
    }

    fn construction(&mut self) -> Flow<Expression> {
        let start = self.advance().at;
        let Some((class, length)) = self.class_at(0) else {
            refuse!(start, "Not a type [{}].", self.peek(0).text)
        };
        (self.next, self.mark) = (self.next + length, start);
        if self.accept("(") {
            return Ok(Expression {
                kind: class,
                ..self.static_call(class, "new", start)?
            });
        }
        self.expect("[")?;
        let mut items = Vec::new();
        if self.accept("]") {
            self.expect("{")?;
            while !self.accept("}") {
                if !items.is_empty() {
                    self.expect(",")?;
                }
                items.push(self.expression_of(class)?);
            }
            return self.node(
                Node::Row(ListKind::Array(class.primitive()), items),
                Type::Array(class.primitive()),
                start,
            );
        }
        while items.is_empty() || self.accept("[") {
            items.push(self.expression_of(Type::INT)?);
            self.expect("]")?;
        }
        if items.len() > DIMENSIONS_MAX {
            refuse!(start, "An array has at most [{DIMENSIONS_MAX}] dimensions.");
        }
        let primitive = if items.len() == 1 {
            class.primitive()
        } else {
            None
        };
        let kind = Type::Array(primitive);
        self.node(Node::NewArray(class, items), kind, start)
    }
}
