//! The classes that scripts can use: a catalogue of methods, looked up when a script is compiled.
//!
//! A row lists signatures as `name/arity`. Methods that share a row are distinguished by
//! [`Call::name`].

mod big_integers;
mod bits;
mod calendars;
mod characters;
mod collections;
mod collectors;
mod date_builder;
mod date_fields;
mod date_formats;
mod date_parsing;
mod date_units;
mod dates;
pub(crate) mod decay;
pub(crate) mod decimals;
mod encodings;
mod enums;
pub(crate) mod functions;
mod iteration;
mod locales;
pub(crate) mod lucene;
mod maps;
pub(crate) mod math;
mod moving;
mod navigation;
mod number_formats;
mod numbers;
mod objects;
mod periods;
mod printf;
mod queues;
mod regex;
pub(crate) mod scores;
mod statistics;
mod streams;
mod strings;
mod text_parts;
mod tokens;
pub(crate) mod vectors;
mod zones;

pub(crate) use date_formats::Formatter;
pub(crate) use enums::Enumeration;
pub(crate) use math::Random;
pub(crate) use number_formats::NumberFormat;
pub(crate) use regex::{Matcher, Pattern};
pub use tokens::TokenView;

pub(crate) use scores::point;

use super::budget;
use super::fault::Flow;
use super::machine::Machine;
use super::value::{Families, Primitive, Type, Value, family};
use std::collections::HashMap;
use std::sync::LazyLock;

type Run = fn(&mut Call<'_, '_>) -> Flow<Value>;
/// The receivers, the signatures and the code of instance methods.
type Members = &'static [(Families, &'static str, Run)];
/// The classes, the signatures and the code of static methods. A constructor is named `new`.
type Statics = &'static [(&'static str, &'static str, Run)];

/// The first row that fits a receiver is taken.
const MEMBERS: &[Members] = &[
    strings::MEMBERS,
    collections::MEMBERS,
    maps::MEMBERS,
    iteration::MEMBERS,
    streams::MEMBERS,
    functions::MEMBERS,
    numbers::MEMBERS,
    math::MEMBERS,
    regex::MEMBERS,
    dates::MEMBERS,
    date_units::MEMBERS,
    date_formats::MEMBERS,
    enums::MEMBERS,
    big_integers::MEMBERS,
    calendars::MEMBERS,
    characters::MEMBERS,
    date_builder::MEMBERS,
    date_fields::MEMBERS,
    decimals::MEMBERS,
    encodings::MEMBERS,
    locales::MEMBERS,
    navigation::MEMBERS,
    number_formats::MEMBERS,
    periods::MEMBERS,
    queues::MEMBERS,
    statistics::MEMBERS,
    text_parts::MEMBERS,
    zones::MEMBERS,
    scores::MEMBERS,
    tokens::MEMBERS,
    objects::MEMBERS,
];
const STATICS: &[Statics] = &[
    strings::STATICS,
    collections::STATICS,
    maps::STATICS,
    streams::STATICS,
    collectors::STATICS,
    functions::STATICS,
    numbers::STATICS,
    bits::STATICS,
    math::STATICS,
    regex::STATICS,
    dates::STATICS,
    date_units::STATICS,
    date_formats::STATICS,
    enums::STATICS,
    big_integers::STATICS,
    calendars::STATICS,
    characters::STATICS,
    date_builder::STATICS,
    date_fields::STATICS,
    decimals::STATICS,
    encodings::STATICS,
    locales::STATICS,
    number_formats::STATICS,
    periods::STATICS,
    queues::STATICS,
    statistics::STATICS,
    text_parts::STATICS,
    zones::STATICS,
    scores::STATICS,
    lucene::STATICS,
    moving::STATICS,
    objects::STATICS,
];

/// By `name/arity`, or `Class.name/arity` for static methods.
static METHODS: LazyLock<HashMap<String, Vec<Method>>> = LazyLock::new(|| {
    let members = MEMBERS
        .iter()
        .copied()
        .flatten()
        .map(|(receivers, signatures, run)| ("", *receivers, *signatures, *run));
    let statics = STATICS
        .iter()
        .copied()
        .flatten()
        .map(|(classes, signatures, run)| (*classes, 0, *signatures, *run));
    let mut methods: HashMap<String, Vec<Method>> = HashMap::new();
    for (classes, receivers, signatures, run) in members.chain(statics) {
        for (class, signature) in classes.split(' ').flat_map(|class| {
            signatures
                .split(' ')
                .map(move |signature| (class, signature))
        }) {
            let key = if class.is_empty() {
                signature.to_owned()
            } else {
                format!("{class}.{signature}")
            };
            methods.entry(key).or_default().push(Method {
                class,
                name: signature.split('/').next().unwrap_or_default(),
                receivers,
                run,
            });
        }
    }
    methods
});

#[derive(Clone, Copy)]
pub(crate) struct Method {
    /// The simple name of the class of a static method.
    pub(crate) class: &'static str,
    pub(crate) name: &'static str,
    pub(crate) receivers: Families,
    pub(crate) run: Run,
}

impl Method {
    pub(crate) fn call(
        &self,
        machine: &mut Machine<'_>,
        this: &Value,
        args: &[Value],
    ) -> Flow<Value> {
        this.catch_up()?;
        (self.run)(&mut Call {
            machine,
            class: self.class,
            name: self.name,
            this,
            args,
        })
    }
}

/// The instance methods with one signature.
pub(crate) struct Overloads {
    pub(crate) signature: String,
    methods: Vec<Method>,
}

impl Overloads {
    pub(crate) fn named(name: &str, arity: usize) -> Overloads {
        let signature = format!("{name}/{arity}");
        Overloads {
            methods: METHODS.get(&signature).cloned().unwrap_or_default(),
            signature,
        }
    }

    /// `getName()` and `isName()`.
    pub(crate) fn getters(name: &str) -> Overloads {
        let (first, rest) = name.split_at(1);
        let [mut getters, tests] = ["get", "is"]
            .map(|verb| Overloads::named(&format!("{verb}{}{rest}", first.to_uppercase()), 0));
        getters.methods.extend(tests.methods);
        if first != first.to_lowercase() {
            getters.methods.clear();
        }
        getters
    }

    /// The static type of the result. It is known for strings and tokens only: a token filter
    /// cannot report an error at run time.
    pub(crate) fn result_type(&self, receiver: Type) -> Type {
        let is_known =
            receiver.families() & !(family::STRING | family::BUILDER | family::TOKEN) == 0;
        let method = if is_known {
            self.on(receiver.families())
        } else {
            None
        };
        match method.map_or("", |method| method.name) {
            "length" | "indexOf" | "lastIndexOf" | "compareTo" | "hashCode" => Type::INT,
            "getPosition"
            | "getPositionIncrement"
            | "getPositionLength"
            | "getStartOffset"
            | "getEndOffset" => Type::INT,
            "isEmpty" | "contains" | "startsWith" | "endsWith" | "equals" | "equalsIgnoreCase"
            | "isKeyword" => Type::BOOLEAN,
            "toString" | "substring" | "trim" | "toLowerCase" | "toUpperCase" | "getType" => {
                Type::STRING
            }
            "getTerm" | "subSequence" => Type::CHAR_SEQUENCE,
            "charAt" => Type::Primitive(Primitive::Char),
            _ => Type::Def,
        }
    }

    /// Whether a receiver of this static type may have the method.
    pub(crate) fn exists_on(&self, receiver: Type) -> bool {
        match receiver {
            Type::Def => true,
            Type::CHAR_SEQUENCE => self
                .on(family::STRING)
                .and(self.on(family::BUILDER))
                .is_some(),
            _ => self.on(receiver.families()).is_some(),
        }
    }

    pub(crate) fn on(&self, receivers: Families) -> Option<&Method> {
        self.methods
            .iter()
            .find(|method| method.receivers & receivers != 0)
    }
}

pub(crate) fn static_method(signature: &str) -> Option<Method> {
    METHODS.get(signature)?.first().copied()
}

/// A static field.
pub(crate) fn constant(class: &str, name: &str) -> Option<Value> {
    let numbers = [
        numbers::constant,
        bits::constant,
        decimals::constant,
        locales::constant,
        collections::constant,
    ];
    let dates = [
        dates::constant,
        date_fields::constant,
        date_formats::constant,
        periods::constant,
        zones::constant,
        calendars::constant,
    ];
    enums::constant(class, name).or_else(|| {
        numbers
            .into_iter()
            .chain(dates)
            .find_map(|constant| constant(class, name))
    })
}

/// A runner's cache of parsed arguments, which rarely change between documents.
#[derive(Debug, Default)]
pub(crate) struct Memos {
    pub(crate) vector: vectors::QueryVector,
    /// Each with the strings that it was parsed from.
    decays: Vec<(Vec<Value>, decay::Decay)>,
    /// Each formatter with the class that it was made for.
    formats: Vec<(&'static str, Formatter)>,
}

/// The maximum length of each list in [`Memos`].
const MEMOS_MAX: usize = 16;

/// A call of a method. `args` has one of the lengths that the method's row lists.
pub(crate) struct Call<'c, 'r> {
    machine: &'c mut Machine<'r>,
    class: &'static str,
    name: &'static str,
    this: &'c Value,
    args: &'c [Value],
}

impl<'c> Call<'c, '_> {
    /// A string argument, charged as if it were read once.
    fn text(&self, index: usize) -> Flow<&'c str> {
        let text = self.args[index].text()?;
        budget::steps(text.len()).map(|()| text)
    }

    fn int(&self, index: usize) -> Flow<i32> {
        self.args[index].int()
    }

    fn int_or(&self, index: usize, default: i32) -> Flow<i32> {
        self.args.get(index).map_or(Ok(default), Value::int)
    }

    fn long(&self, index: usize) -> Flow<i64> {
        self.args[index].long()
    }

    fn double(&self, index: usize) -> Flow<f64> {
        self.args[index].double()
    }

    /// A copy of an argument; `null` if it was left out.
    fn arg(&self, index: usize) -> Value {
        self.args.get(index).cloned().into()
    }

    /// Calls the function that is the last argument.
    fn apply(&mut self, arguments: &[Value]) -> Flow<Value> {
        self.machine
            .apply(&self.args[self.args.len() - 1], arguments)
    }

    fn apply_to(&mut self, argument: &Value) -> Flow<Value> {
        self.apply(std::slice::from_ref(argument))
    }
}

/// The result of a `void` method.
fn void<T>(result: Flow<T>) -> Flow<Value> {
    result.map(|_| Value::Null)
}
