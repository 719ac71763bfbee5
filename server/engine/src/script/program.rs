//! A compiled script: a tree in which variables are resolved to slots and methods to their implementations.

use super::fault::Exception;
use super::library::{Method, Overloads};
use super::machine::formula::Compute;
use super::value::{Cast, Comparison, Key, ListKind, Operator, Type, Unary, Value};

#[derive(Default)]
pub(super) struct Program {
    pub(super) main: Function,
    /// The script's own functions, then its lambdas.
    pub(super) functions: Vec<Function>,
    pub(super) references: Vec<Reference>,
    /// The offsets at which statements start.
    pub(super) statements: Vec<usize>,
    /// The sizes of a runner's state tables.
    pub(super) counts: Counts,
    pub(super) has_document: bool,
    pub(super) uses_score: bool,
    pub(super) is_volatile: bool,
}

#[derive(Default)]
pub(super) struct Counts {
    pub(super) variables: usize,
    pub(super) params: usize,
    pub(super) fields: usize,
    pub(super) expressions: usize,
    pub(super) patterns: usize,
    pub(super) source_bytes: usize,
}

impl Program {
    pub(super) fn estimated_bytes(&self) -> usize {
        1_024 + self.counts.source_bytes * 48 + self.counts.patterns * (256 << 10)
    }
}

#[derive(Default)]
pub(super) struct Function {
    /// The arguments take the first slots of the frame.
    pub(super) parameters: Vec<Type>,
    /// The slots of a lambda's captured values.
    pub(super) captures: Vec<usize>,
    pub(super) frame_size: usize,
    pub(super) body: Vec<Statement>,
    /// The result when the body ends without `return`.
    pub(super) fallback: Value,
    /// The cost of one call, in steps.
    pub(super) cost: usize,
}

/// `Type::method` or `variable::method`. The target depends on the number of arguments, which is the index into both lists.
pub(super) struct Reference {
    pub(super) statics: Vec<Option<Method>>,
    pub(super) members: Vec<Overloads>,
}

pub(super) enum Statement {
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

pub(super) struct Loop {
    pub(super) kind: LoopKind,
    pub(super) body: Vec<Statement>,
    pub(super) at: usize,
    /// The cost of one iteration, in steps.
    pub(super) cost: usize,
}

pub(super) enum LoopKind {
    While { condition: Option<Expression>, step: Option<Expression> },
    DoWhile(Expression),
    Each { slot: usize, declared: Type, collection: Expression },
}

pub(super) struct Catch {
    pub(super) class: Exception,
    pub(super) slot: usize,
    pub(super) body: Vec<Statement>,
}

pub(super) struct Expression {
    pub(super) node: Node,
    pub(super) kind: Type,
    /// The offset that a compile error reports.
    pub(super) start: usize,
    /// The offset that a runtime error reports.
    pub(super) at: usize,
    /// The fast path, for an expression that has no side effects and is likely to be purely numeric.
    pub(super) compute: Option<Compute>,
    pub(super) id: usize,
}

type Child = Box<Expression>;

// An explicit tag is quicker to branch on than one packed into a field.
#[repr(u8)]
pub(super) enum Node {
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

pub(super) struct Field {
    /// The index of the cache entry for its slot.
    pub(super) site: usize,
    pub(super) name: Child,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldPart {
    All,
    First,
    Size,
    IsEmpty,
}

/// `.name`: a getter, or else an entry of a map.
pub(super) struct Member {
    pub(super) key: Key,
    pub(super) getters: Overloads,
    pub(super) is_null_safe: bool,
}

pub(super) struct Invocation {
    pub(super) methods: Overloads,
    pub(super) arguments: Vec<Expression>,
    pub(super) is_null_safe: bool,
}

pub(super) struct Assignment {
    pub(super) place: Place,
    pub(super) declared: Type,
    /// The operator of a compound assignment.
    pub(super) operator: Option<Operator>,
    pub(super) value: Expression,
    /// `x++` and `x--` give the previous value.
    pub(super) is_postfix: bool,
}

pub(super) enum Place {
    Local(usize),
    Member(Child, Key),
    Index(Child, Child),
}
