//! The subset of Painless that token filters use: types, values, operators and methods.
//!
//! Scripts are type-checked before evaluation, so the only runtime errors are an out-of-bounds string index and division by zero. Strings
//! are indexed in UTF-16 code units; a split surrogate pair becomes U+FFFD.
//!
//! Two Painless rules are surprising:
//! - A term is a `CharSequence`, not a `String`. It has few methods, and never equals a string without `toString()`.
//! - `'a'` is a `String`, so the result of `charAt` must be compared with `(char)'a'`.

use super::java_regex::JavaRegex;
use super::predicate::TokenView;
use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;

/// The Painless types. Order matters: a numeric type widens to later numeric types, and a reference type to later reference types.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Char,
    Int,
    Long,
    Double,
    Boolean,
    String,
    CharSequence,
    Object,
}

impl Kind {
    pub(super) fn name(self) -> &'static str {
        ["char", "int", "long", "double", "boolean", "java.lang.String", "java.lang.CharSequence", "java.lang.Object"][self as usize]
    }

    /// Whether this type converts implicitly to `wanted`.
    fn fits(self, wanted: Kind) -> bool {
        self == wanted || (self < wanted && (wanted <= Kind::Double || self >= Kind::String))
    }
}

/// The value of an expression.
#[derive(Clone, Debug)]
pub(super) enum Value<'v> {
    Boolean(bool),
    Char(u16),
    /// `int` and `long`.
    Whole(i64),
    Real(f64),
    Text(Cow<'v, str>),
    /// The term of the token, which equals only itself.
    Term(&'v str),
    Null,
}

type Evaluated<'v> = Result<Value<'v>, String>;

/// Type checking guarantees that these accessors are called only on values of a matching type.
impl Value<'_> {
    fn text(&self) -> &str {
        match self {
            Value::Text(text) => text,
            Value::Term(text) => text,
            _ => "",
        }
    }

    fn whole(&self) -> i64 {
        match self {
            Value::Whole(number) => *number,
            Value::Char(unit) => i64::from(*unit),
            _ => 0,
        }
    }

    fn real(&self) -> f64 {
        if let Value::Real(number) = self { *number } else { self.whole() as f64 }
    }

    fn compare(&self, other: &Value<'_>) -> Option<Ordering> {
        let real = [self, other].iter().any(|value| matches!(value, Value::Real(_)));
        if real { self.real().partial_cmp(&other.real()) } else { Some(self.whole().cmp(&other.whole())) }
    }

    fn equals(&self, other: &Value<'_>) -> bool {
        match (self, other) {
            (Value::Boolean(one), Value::Boolean(other)) => one == other,
            (Value::Text(one), Value::Text(other)) => one == other,
            (Value::Term(_), Value::Term(_)) => true,
            (Value::Text(_) | Value::Term(_) | Value::Null, _) => false,
            _ => self.compare(other) == Some(Ordering::Equal),
        }
    }
}

/// Formats a value for string concatenation. Doubles are never concatenated, because Java formats them differently.
impl fmt::Display for Value<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Boolean(value) => write!(out, "{value}"),
            Value::Char(unit) => out.write_str(&String::from_utf16_lossy(&[*unit])),
            Value::Text(_) | Value::Term(_) => out.write_str(self.text()),
            Value::Null => out.write_str("null"),
            Value::Whole(_) | Value::Real(_) => write!(out, "{}", self.whole()),
        }
    }
}

pub(super) type Property = for<'v> fn(&TokenView<'v>) -> Value<'v>;
/// The implementation of an operator or method. Unused operands are null.
pub(super) type Function = for<'v> fn(&Value<'v>, &Value<'v>, &Value<'v>) -> Evaluated<'v>;

/// A type-checked expression.
#[derive(Debug)]
pub(super) enum Node {
    Constant(Value<'static>),
    Property(Property),
    Call(Function, Box<[Node; 3]>),
    /// A conditional: condition, then, else. `&&` and `||` compile to this too.
    Choice(Box<[Node; 3]>),
    Matches(Box<Node>, JavaRegex),
}

impl Node {
    /// Evaluates a boolean expression.
    pub(super) fn holds(&self, token: &TokenView<'_>) -> Result<bool, String> {
        Ok(matches!(self.value(token)?, Value::Boolean(true)))
    }

    fn value<'v>(&'v self, token: &TokenView<'v>) -> Evaluated<'v> {
        match self {
            Node::Constant(Value::Text(text)) => Ok(Value::Text(Cow::Borrowed(text))),
            Node::Constant(value) => Ok(value.clone()),
            Node::Property(read) => Ok(read(token)),
            Node::Call(function, parts) => function(&parts[0].value(token)?, &parts[1].value(token)?, &parts[2].value(token)?),
            Node::Choice(parts) => parts[if parts[0].holds(token)? { 1 } else { 2 }].value(token),
            Node::Matches(text, regex) => truth(regex.is_in(text.value(token)?.text())),
        }
    }
}

/// The properties of `token`: name, getter name, type and accessor.
pub(super) const PROPERTIES: &[(&str, &str, Kind, Property)] = &[
    ("term", "getTerm", Kind::CharSequence, |token| Value::Term(token.term)),
    ("type", "getType", Kind::String, |token| Value::Text(Cow::Borrowed(token.token_type))),
    ("keyword", "isKeyword", Kind::Boolean, |token| Value::Boolean(token.keyword)),
    ("position", "getPosition", Kind::Int, |token| Value::Whole(token.position)),
    ("positionIncrement", "getPositionIncrement", Kind::Int, |token| Value::Whole(token.position_increment)),
    ("positionLength", "getPositionLength", Kind::Int, |token| Value::Whole(token.position_length)),
    ("startOffset", "getStartOffset", Kind::Int, |token| Value::Whole(token.start_offset)),
    ("endOffset", "getEndOffset", Kind::Int, |token| Value::Whole(token.end_offset)),
];

/// Binary operators, from lowest to highest precedence.
pub(super) const OPERATORS: &[&[&str]] =
    &[&["||"], &["&&"], &["==", "!="], &["<", "<=", ">", ">="], &["=~", "==~"], &["+", "-"], &["*", "/", "%"]];

/// Operators and methods: name, operand types (receiver first), result type and implementation. The first matching overload wins.
const FUNCTIONS: &[(&str, &[Kind], Kind, Function)] = {
    use Kind::{Boolean, Char, CharSequence, Double, Int, Long, Object, String};
    &[
        ("!", &[Boolean], Boolean, |a, _, _| truth(!a.equals(&Value::Boolean(true)))),
        ("==", &[Double, Double], Boolean, |a, b, _| truth(a.equals(b))),
        ("==", &[Boolean, Boolean], Boolean, |a, b, _| truth(a.equals(b))),
        ("==", &[Object, Object], Boolean, |a, b, _| truth(a.equals(b))),
        ("<", &[Double, Double], Boolean, |a, b, _| truth(a.compare(b).is_some_and(Ordering::is_lt))),
        ("<=", &[Double, Double], Boolean, |a, b, _| truth(a.compare(b).is_some_and(Ordering::is_le))),
        (">", &[Double, Double], Boolean, |a, b, _| truth(a.compare(b).is_some_and(Ordering::is_gt))),
        (">=", &[Double, Double], Boolean, |a, b, _| truth(a.compare(b).is_some_and(Ordering::is_ge))),
        ("+", &[Int, Int], Int, |a, b, _| int(a.whole().wrapping_add(b.whole()))),
        ("+", &[Long, Long], Long, |a, b, _| Ok(Value::Whole(a.whole().wrapping_add(b.whole())))),
        ("+", &[Double, Double], Double, |a, b, _| Ok(Value::Real(a.real() + b.real()))),
        ("+", &[String, Long], String, |a, b, _| text(format!("{a}{b}"))),
        ("+", &[Long, String], String, |a, b, _| text(format!("{a}{b}"))),
        ("+", &[String, Object], String, |a, b, _| text(format!("{a}{b}"))),
        ("+", &[Object, String], String, |a, b, _| text(format!("{a}{b}"))),
        ("-", &[Int, Int], Int, |a, b, _| int(a.whole().wrapping_sub(b.whole()))),
        ("-", &[Long, Long], Long, |a, b, _| Ok(Value::Whole(a.whole().wrapping_sub(b.whole())))),
        ("-", &[Double, Double], Double, |a, b, _| Ok(Value::Real(a.real() - b.real()))),
        ("*", &[Int, Int], Int, |a, b, _| int(a.whole().wrapping_mul(b.whole()))),
        ("*", &[Long, Long], Long, |a, b, _| Ok(Value::Whole(a.whole().wrapping_mul(b.whole())))),
        ("*", &[Double, Double], Double, |a, b, _| Ok(Value::Real(a.real() * b.real()))),
        ("/", &[Int, Int], Int, |a, b, _| int(a.whole().wrapping_div(divisor(b)?))),
        ("/", &[Long, Long], Long, |a, b, _| Ok(Value::Whole(a.whole().wrapping_div(divisor(b)?)))),
        ("/", &[Double, Double], Double, |a, b, _| Ok(Value::Real(a.real() / b.real()))),
        ("%", &[Int, Int], Int, |a, b, _| int(a.whole().wrapping_rem(divisor(b)?))),
        ("%", &[Long, Long], Long, |a, b, _| Ok(Value::Whole(a.whole().wrapping_rem(divisor(b)?)))),
        ("%", &[Double, Double], Double, |a, b, _| Ok(Value::Real(a.real() % b.real()))),
        ("length", &[CharSequence], Int, |a, _, _| int(length(a.text()))),
        ("charAt", &[CharSequence, Int], Char, |a, index, _| char_at(a.text(), index.whole())),
        ("subSequence", &[CharSequence, Int, Int], CharSequence, |a, start, end| part(a.text(), start.whole(), end.whole())),
        ("substring", &[String, Int, Int], String, |a, start, end| part(a.text(), start.whole(), end.whole())),
        ("substring", &[String, Int], String, |a, start, _| part(a.text(), start.whole(), length(a.text()))),
        ("toString", &[CharSequence], String, |a, _, _| {
            Ok(if let Value::Term(term) = a { Value::Text(Cow::Borrowed(term)) } else { a.clone() })
        }),
        ("toLowerCase", &[String], String, |a, _, _| text(a.text().to_lowercase())),
        ("toUpperCase", &[String], String, |a, _, _| text(a.text().to_uppercase())),
        ("indexOf", &[String, String], Int, |a, b, _| int(a.text().split_once(b.text()).map_or(-1, |(before, _)| length(before)))),
        ("isEmpty", &[String], Boolean, |a, _, _| truth(a.text().is_empty())),
        ("equals", &[CharSequence, Object], Boolean, |a, b, _| truth(a.equals(b))),
        ("contentEquals", &[String, CharSequence], Boolean, |a, b, _| truth(a.text() == b.text())),
        ("equalsIgnoreCase", &[String, String], Boolean, |a, b, _| truth(same_letters(a.text(), b.text()))),
        ("startsWith", &[String, String], Boolean, |a, b, _| truth(a.text().starts_with(b.text()))),
        ("endsWith", &[String, String], Boolean, |a, b, _| truth(a.text().ends_with(b.text()))),
        ("contains", &[String, CharSequence], Boolean, |a, b, _| truth(a.text().contains(b.text()))),
    ]
};

fn truth<'v>(answer: bool) -> Evaluated<'v> {
    Ok(Value::Boolean(answer))
}

fn int<'v>(number: i64) -> Evaluated<'v> {
    Ok(Value::Whole(i64::from(number as i32)))
}

fn text<'v>(text: String) -> Evaluated<'v> {
    Ok(Value::Text(Cow::Owned(text)))
}

fn divisor(value: &Value<'_>) -> Result<i64, String> {
    Some(value.whole()).filter(|number| *number != 0).ok_or_else(|| "/ by zero".to_owned())
}

fn length(text: &str) -> i64 {
    if text.is_ascii() { text.len() as i64 } else { text.encode_utf16().count() as i64 }
}

fn char_at<'v>(text: &str, index: i64) -> Evaluated<'v> {
    let unit = usize::try_from(index).ok().and_then(|index| text.encode_utf16().nth(index));
    unit.map(Value::Char).ok_or_else(|| format!("Index {index} out of bounds for length {}", length(text)))
}

fn part<'v>(text: &str, start: i64, end: i64) -> Evaluated<'v> {
    let units: Vec<u16> = text.encode_utf16().collect();
    let range = usize::try_from(start).ok().zip(usize::try_from(end).ok());
    match range.and_then(|(start, end)| units.get(start..end)) {
        Some(part) => Ok(Value::Text(Cow::Owned(String::from_utf16_lossy(part)))),
        None => Err(format!("Range [{start}, {end}) out of bounds for length {}", units.len())),
    }
}

fn same_letters(one: &str, other: &str) -> bool {
    let small = |text: &str| text.to_uppercase().to_lowercase();
    one.eq_ignore_ascii_case(other) || (length(one) == length(other) && small(one) == small(other))
}

/// An expression and its type.
pub(super) type Typed = (Kind, Node);

/// Returns the expression if its type converts implicitly to `wanted`.
pub(super) fn cast((kind, node): Typed, wanted: Kind) -> Result<Node, String> {
    if kind.fits(wanted) { Ok(node) } else { Err(format!("Cannot cast from [{}] to [{}].", kind.name(), wanted.name())) }
}

/// Resolves the overload of an operator or method and returns the typed call.
pub(super) fn call(name: &str, operands: Vec<Typed>) -> Result<Typed, String> {
    let (kinds, mut nodes): (Vec<Kind>, Vec<Node>) = operands.into_iter().unzip();
    let fits = |wanted: &[Kind]| wanted.len() == kinds.len() && kinds.iter().zip(wanted).all(|(kind, wanted)| kind.fits(*wanted));
    let found = FUNCTIONS.iter().find(|(known, wanted, ..)| *known == name && fits(wanted));
    nodes.resize_with(nodes.len().max(3), || Node::Constant(Value::Null));
    match (found, <[Node; 3]>::try_from(nodes)) {
        (Some((_, _, kind, function)), Ok(parts)) => Ok((*kind, Node::Call(*function, Box::new(parts)))),
        _ => {
            let kinds: Vec<_> = kinds.into_iter().map(Kind::name).collect();
            Err(format!("[{name}] does not exist or is not supported for [{}]", kinds.join(", ")))
        }
    }
}
