//! Compiles in one pass: the parser resolves names and checks types as it goes.
//!
//! Most library methods have the static result type `def`, so some type errors that OpenSearch
//! reports at compile time occur at run time.

mod access;
mod calls;
mod flow;
mod functions;
mod lexer;
mod lucene;
mod operands;
mod operators;
mod statements;

use super::ScriptContext;
use super::budget::Budget;
use super::contexts::Access;
use super::fault::{Fault, Flow, fault};
use super::machine::formula;
use super::program::{Expression, Node, Program};
use super::value::{Type, Value};
use functions::{Frame, Signature};
use lexer::{Token, TokenKind};

/// A hard limit, which applies even if `script.max_size_in_bytes` is raised.
const SOURCE_BYTES_MAX: usize = 1 << 20;
/// The depth of the parser's recursion.
const NESTING_MAX: usize = 300;
/// The height of the tree. A chain such as `a + b + c` adds to it without recursion.
const HEIGHT_MAX: usize = 1_000;

/// Returns with a compile error at an offset.
macro_rules! refuse {
    ($at:expr, $($message:tt)*) => { return Err($crate::fault::fault!(IllegalArgument, $($message)*).at($at)) };
}
use refuse;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Language {
    Painless,
    Expression,
}

pub(crate) fn compile(
    source: &str,
    language: Language,
    context: &'static ScriptContext,
) -> Flow<Program> {
    if source.len() > SOURCE_BYTES_MAX {
        refuse!(0, "Scripts may be no longer than {SOURCE_BYTES_MAX} bytes.");
    }
    let _budget = Budget::open();
    let mut compiler = Compiler {
        tokens: lexer::tokens(source)?,
        next: 0,
        context,
        program: Program::default(),
        signatures: Vec::new(),
        frame: Frame::new(context.returns),
        outer_frames: Vec::new(),
        sees_context: false,
        mark: 0,
        nesting: 0,
        height: 0,
    };
    compiler.program.counts.source_bytes = source.len();
    compiler.program.counts.variables = context.variables.len();
    compiler.program.has_document = context.access > Access::Nothing;
    match language {
        Language::Painless => compiler.script()?,
        Language::Expression => compiler.lucene_script()?,
    }
    Ok(compiler.program)
}

struct Compiler<'s> {
    tokens: Vec<Token<'s>>,
    next: usize,
    context: &'static ScriptContext,
    program: Program,
    signatures: Vec<Signature<'s>>,
    frame: Frame<'s>,
    /// The frames around the current lambda.
    outer_frames: Vec<Frame<'s>>,
    /// False in the script's own functions, which see only their arguments.
    sees_context: bool,
    /// The offset of the last access or call. OpenSearch reports a runtime error there, even if a
    /// later operator fails.
    mark: usize,
    nesting: usize,
    /// An upper bound of the height of what the current [`Compiler::nested`] has parsed.
    height: usize,
}

/// Increments a counter and returns its previous value.
fn allot(count: &mut usize) -> usize {
    std::mem::replace(count, *count + 1)
}

impl<'s> Compiler<'s> {
    fn peek(&self, ahead: usize) -> Token<'s> {
        self.tokens[(self.next + ahead).min(self.tokens.len() - 1)]
    }

    /// Token filter scripts that an earlier release accepted must still compile, or their index
    /// could not be opened.
    fn is_token_filter(&self) -> bool {
        self.context.name == "analysis"
    }

    /// Returns the cost in steps of the source from `first_token` to here. Its length counts too,
    /// because names are hashed and compared.
    fn cost_since(&self, first_token: usize) -> usize {
        let characters = self
            .tokens
            .get(first_token)
            .map_or(0, |first| self.peek(0).at - first.at);
        self.next - first_token + characters / 64
    }

    fn advance(&mut self) -> Token<'s> {
        let token = self.peek(0);
        self.next += 1;
        token
    }

    fn sees(&self, symbol: &str) -> bool {
        self.peek(0).text == symbol
    }

    fn accept(&mut self, symbol: &str) -> bool {
        let is_next = self.sees(symbol);
        self.next += usize::from(is_next);
        is_next
    }

    fn expect(&mut self, symbol: &str) -> Flow<()> {
        if self.accept(symbol) {
            Ok(())
        } else {
            Err(self.unexpected(Some(&format!("'{symbol}'"))))
        }
    }

    fn name(&mut self) -> Flow<Token<'s>> {
        if self.peek(0).kind == TokenKind::Name {
            Ok(self.advance())
        } else {
            Err(self.unexpected(Some("ID")))
        }
    }

    fn unexpected(&self, expected: Option<&str>) -> Box<Fault> {
        let Token { kind, text, at } = self.peek(0);
        let fault = match expected {
            _ if kind == TokenKind::End => fault!(IllegalArgument, "unexpected end of script."),
            Some(expected) => fault!(
                IllegalArgument,
                "unexpected token ['{text}'] was expecting one of [{expected}]."
            ),
            None => fault!(
                IllegalArgument,
                "invalid sequence of tokens near ['{text}']."
            ),
        };
        fault.at(at)
    }

    /// Every recursion of the parser goes through here.
    fn nested<T>(&mut self, parse: impl FnOnce(&mut Self) -> Flow<T>) -> Flow<T> {
        if allot(&mut self.nesting) >= NESTING_MAX {
            refuse!(
                self.peek(0).at,
                "The script is nested more than [{NESTING_MAX}] levels deep."
            );
        }
        let siblings = std::mem::take(&mut self.height);
        let parsed = parse(self);
        self.height = self.height.max(siblings);
        self.nesting -= 1;
        parsed
    }

    fn node(&mut self, node: Node, kind: Type, start: usize) -> Flow<Expression> {
        // A cast is not counted: each node has at most a few above it, but a long array has one for
        // every element.
        if !matches!(node, Node::Cast(..)) && allot(&mut self.height) >= HEIGHT_MAX {
            refuse!(
                start,
                "The expression has a chain of more than [{HEIGHT_MAX}] operations."
            );
        }
        Ok(self.numbered(node, kind, start))
    }

    fn numbered(&mut self, node: Node, kind: Type, start: usize) -> Expression {
        Expression {
            compute: formula::compute(&node, kind),
            node,
            kind,
            start,
            at: self.mark,
            id: allot(&mut self.program.counts.expressions),
        }
    }

    fn constant(&mut self, value: Value, start: usize) -> Expression {
        let kind = value.primitive().map_or(
            if value.as_str().is_some() {
                Type::STRING
            } else {
                Type::Def
            },
            Type::Primitive,
        );
        self.numbered(Node::Constant(value), kind, start)
    }

    /// Returns the class or primitive type whose name starts `ahead` tokens from here, and the
    /// number of tokens in the name.
    fn class_at(&self, ahead: usize) -> Option<(Type, usize)> {
        let first = Some(self.peek(ahead)).filter(|token| token.kind == TokenKind::Name)?;
        let mut name = first.text.to_owned();
        let mut found = Type::named(first.text).map(|class| (class, 1));
        if matches!(
            first.text,
            "java" | "org" | "Map" | "AbstractMap" | "Base64" | "Normalizer"
        ) {
            for dot in (1..12)
                .step_by(2)
                .take_while(|dot| self.peek(ahead + dot).text == ".")
            {
                name = format!("{name}.{}", self.peek(ahead + dot + 1).text);
                found = Type::named(&name).map(|class| (class, dot + 2)).or(found);
            }
        }
        found
    }

    /// Like [`Compiler::class_at`], with any `[]` after it.
    fn type_at(&self, ahead: usize) -> Option<(Type, usize)> {
        let (mut found, mut length) = self.class_at(ahead)?;
        while self.peek(ahead + length).text == "[" && self.peek(ahead + length + 1).text == "]" {
            (found, length) = (Type::Array(found.primitive()), length + 2);
        }
        Some((found, length))
    }

    fn declared_type(&mut self) -> Flow<Type> {
        let Some((found, length)) = self.type_at(0) else {
            refuse!(self.peek(0).at, "Not a type [{}].", self.peek(0).text)
        };
        self.next += length;
        Ok(found)
    }
}
