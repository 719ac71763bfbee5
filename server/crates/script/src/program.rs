//! A compiled script: a tree in which variables are resolved to slots and methods to their
//! implementations.

use super::library::{Method, Overloads};
use super::machine::formula::Compute;
use super::value::{Cast, Comparison, Key, ListKind, Operator, Type, Unary, Value};
use tandem_common::script_failure::Exception;

#[derive(Default)]
pub(crate) struct Program {
    pub(crate) main: Function,
    /// The script's own functions, then its lambdas.
    pub(crate) functions: Vec<Function>,
    pub(crate) references: Vec<Reference>,
    /// The offsets at which statements start.
    pub(crate) statements: Vec<usize>,
    /// The sizes of a runner's state tables.
    pub(crate) counts: Counts,
    pub(crate) has_document: bool,
    pub(crate) uses_score: bool,
}

#[derive(Default)]
pub(crate) struct Counts {
    pub(crate) variables: usize,
    pub(crate) params: usize,
    pub(crate) fields: usize,
    pub(crate) expressions: usize,
    pub(crate) patterns: usize,
    pub(crate) source_bytes: usize,
}

impl Program {
    pub(crate) fn estimated_bytes(&self) -> usize {
        1_024 + self.counts.source_bytes * 48 + self.counts.patterns * (256 << 10)
    }
}

#[derive(Default)]
pub(crate) struct Function {
    /// The arguments take the first slots of the frame.
    pub(crate) parameters: Vec<Type>,
    /// The slots of a lambda's captured values.
    pub(crate) captures: Vec<usize>,
    pub(crate) frame_size: usize,
    pub(crate) body: Vec<Statement>,
    /// The result when the body ends without `return`.
    pub(crate) fallback: Value,
    /// The cost of one call, in steps.
    pub(crate) cost: usize,
}

/// `Type::method` or `variable::method`. The target depends on the number of arguments, which is
/// the index into both lists.
pub(crate) struct Reference {
    pub(crate) statics: Vec<Option<Method>>,
    pub(crate) members: Vec<Overloads>,
}

pub(crate) enum Statement {
    Evaluate(Expression),
    Block(Vec<Statement>),
    /// The branches of an `else if` chain, and the `else`.
    If(Vec<(Expression, Vec<Statement>)>, Vec<Statement>),
    Loop(Box<Loop>),
    Try(Vec<Statement>, Vec<Catch>),
    Throw(Expression),
    Return(Expression),
    Break,
    Continue,
}

pub(crate) struct Loop {
    pub(crate) kind: LoopKind,
    pub(crate) body: Vec<Statement>,
    pub(crate) at: usize,
    /// The cost of one iteration, in steps.
    pub(crate) cost: usize,
}

pub(crate) enum LoopKind {
    While {
        condition: Option<Expression>,
        step: Option<Expression>,
    },
    DoWhile(Expression),
    Each {
        slot: usize,
        declared: Type,
        collection: Expression,
    },
}

pub(crate) struct Catch {
    pub(crate) class: Exception,
    pub(crate) slot: usize,
    pub(crate) body: Vec<Statement>,
}

pub(crate) struct Expression {
    pub(crate) node: Node,
    pub(crate) kind: Type,
    /// The offset that a compile error reports.
    pub(crate) start: usize,
    /// The offset that a runtime error reports.
    pub(crate) at: usize,
    /// The fast path, for an expression that has no side effects and is likely to be purely
    /// numeric.
    pub(crate) compute: Option<Compute>,
    pub(crate) id: usize,
}

type Child = Box<Expression>;

// An explicit tag is quicker to branch on than one packed into a field.
#[repr(u8)]
pub(crate) enum Node {
    Constant(Value),
    Local(usize),
    /// A variable of the context.
    Variable(usize),
    Params,
    /// `params.name`, with the index of its cache entry.
    Param(usize, Key),
    Score,
    Explanation,
    /// `doc[name]`, or a part of it that needs no list.
    Field(Field, FieldPart),
    /// A vector function with its field, which is the second argument, and its other arguments.
    Vector(&'static str, Field, Vec<Expression>),
    Unary(Unary, Child),
    Not(Child),
    Binary(Operator, Child, Child),
    /// `+` with an operand of the static type `String`, which may be null.
    Join(Child, Child),
    Compare(Comparison, Child, Child),
    And(Child, Child),
    Or(Child, Child),
    Elvis(Child, Child),
    Conditional(Child, Child, Child),
    /// A cast to the type of this expression.
    Cast(Cast, Child),
    /// The conversion of the language `expression`, which also takes booleans and dates.
    AsDouble(Child),
    InstanceOf(Child, Type),
    Math(fn(f64) -> f64, Child),
    Math2(fn(f64, f64) -> f64, Child, Child),
    Member(Child, Box<Member>),
    Index(Child, Child),
    Assign(Box<Assignment>),
    Invoke(Child, Box<Invocation>),
    Static(Method, Vec<Expression>),
    Call(usize, Vec<Expression>),
    /// A list, an array or a function value.
    Row(ListKind, Vec<Expression>),
    Map(Vec<(Expression, Expression)>),
    /// The type of the innermost elements, and the dimensions.
    NewArray(Type, Vec<Expression>),
}

pub(crate) struct Field {
    /// The index of the cache entry for its slot.
    pub(crate) site: usize,
    pub(crate) name: Child,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FieldPart {
    All,
    First,
    Size,
    IsEmpty,
    /// Of the first value, which must be a geo point.
    Latitude,
    Longitude,
}

/// `.name`: a getter, or else an entry of a map.
pub(crate) struct Member {
    pub(crate) key: Key,
    pub(crate) getters: Overloads,
    pub(crate) is_null_safe: bool,
}

pub(crate) struct Invocation {
    pub(crate) methods: Overloads,
    pub(crate) arguments: Vec<Expression>,
    pub(crate) is_null_safe: bool,
}

pub(crate) struct Assignment {
    pub(crate) place: Place,
    pub(crate) declared: Type,
    /// The operator of a compound assignment.
    pub(crate) operator: Option<Operator>,
    pub(crate) value: Expression,
    /// `x++` and `x--` give the previous value.
    pub(crate) is_postfix: bool,
}

pub(crate) enum Place {
    Local(usize),
    Member(Child, Key),
    Index(Child, Child),
}
