//! The data of a `script_exception`, and the Java exceptions that scripts throw and catch.

use crate::Error;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A script that did not compile, or failed while it ran.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScriptFailure {
    /// `compile error` or `runtime error`.
    pub reason: String,
    /// The source, or the id of a stored script.
    pub script: String,
    /// The language.
    pub lang: String,
    /// An excerpt of the source, and a line that points into it.
    pub stack: Vec<String>,
    /// The offsets of the failure, and of the start and end of the excerpt.
    pub position: [usize; 3],
    /// What `Debug.explain` reports.
    pub explained: Option<ExplainedValue>,
    /// The underlying error.
    pub cause: Error,
}

/// The argument of `Debug.explain`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExplainedValue {
    /// Its Java class.
    pub class: String,
    /// Its `toString()`.
    pub text: String,
}

impl ScriptFailure {
    /// The fields of the rendered error, besides type, reason and cause.
    pub(crate) fn details(&self) -> Vec<(&'static str, Value)> {
        let mut details = Vec::new();
        if let Some(ExplainedValue { class, text }) = &self.explained {
            details.extend([
                ("painless_class", json!(class)),
                ("to_string", json!(text)),
                ("java_class", json!(class)),
            ]);
        }
        let [offset, start, end] = self.position;
        details.extend([
            ("script_stack", json!(self.stack)),
            ("script", json!(self.script)),
            ("lang", json!(self.lang)),
        ]);
        details.push((
            "position",
            json!({"offset": offset, "start": start, "end": end}),
        ));
        details
    }
}

macro_rules! exceptions {
    ($($name:ident $(< $parent:ident)?: $class:literal $type_name:literal,)*) => {
        /// A Java exception class.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Exception {
            $(#[doc = $class] $name,)*
        }

        impl Exception {
            /// Every class.
            pub const ALL: &[Exception] = &[$(Exception::$name),*];

            /// The qualified name.
            pub fn class(self) -> &'static str {
                match self { $(Exception::$name => $class,)* }
            }

            /// The `type` in an error response.
            pub fn type_name(self) -> &'static str {
                match self { $(Exception::$name => $type_name,)* }
            }

            /// Whether this is `other` or a subclass of it.
            pub fn is_a(self, other: Exception) -> bool {
                match self { $(Exception::$name => self == other $(|| Exception::$parent.is_a(other))?,)* }
            }
        }
    };
}

exceptions! {
    Any: "java.lang.Exception" "exception",
    Runtime < Any: "java.lang.RuntimeException" "runtime_exception",
    Parse < Any: "java.text.ParseException" "parse_exception",
    Arithmetic < Runtime: "java.lang.ArithmeticException" "arithmetic_exception",
    ClassCast < Runtime: "java.lang.ClassCastException" "class_cast_exception",
    ConcurrentModification < Runtime: "java.util.ConcurrentModificationException" "concurrent_modification_exception",
    DateTime < Runtime: "java.time.DateTimeException" "date_time_exception",
    DateTimeParse < DateTime: "java.time.format.DateTimeParseException" "date_time_parse_exception",
    UnsupportedTemporalType < DateTime: "java.time.temporal.UnsupportedTemporalTypeException" "unsupported_temporal_type_exception",
    ZoneRules < DateTime: "java.time.zone.ZoneRulesException" "zone_rules_exception",
    IllegalArgument < Runtime: "java.lang.IllegalArgumentException" "illegal_argument_exception",
    NumberFormat < IllegalArgument: "java.lang.NumberFormatException" "number_format_exception",
    IllegalState < Runtime: "java.lang.IllegalStateException" "illegal_state_exception",
    IndexOutOfBounds < Runtime: "java.lang.IndexOutOfBoundsException" "index_out_of_bounds_exception",
    ArrayIndexOutOfBounds < IndexOutOfBounds: "java.lang.ArrayIndexOutOfBoundsException" "array_index_out_of_bounds_exception",
    StringIndexOutOfBounds < IndexOutOfBounds: "java.lang.StringIndexOutOfBoundsException" "string_index_out_of_bounds_exception",
    NegativeArraySize < Runtime: "java.lang.NegativeArraySizeException" "negative_array_size_exception",
    NoSuchElement < Runtime: "java.util.NoSuchElementException" "no_such_element_exception",
    NullPointer < Runtime: "java.lang.NullPointerException" "null_pointer_exception",
    UnsupportedOperation < Runtime: "java.lang.UnsupportedOperationException" "unsupported_operation_exception",
    Limit: "org.opensearch.painless.PainlessError" "painless_error",
    Explain: "org.opensearch.painless.PainlessExplainError" "painless_explain_error",
    StackOverflow: "java.lang.StackOverflowError" "stack_overflow_error",
}
