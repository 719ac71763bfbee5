//! An exception that propagates through a script, and its conversion to a `script_exception`.

use super::Script;
use tandem_common::Error;
pub(crate) use tandem_common::script_failure::Exception;
use tandem_common::script_failure::{ExplainedValue, ScriptFailure};

/// The characters shown on each side of a compile error.
const EXCERPT_CHARACTERS: usize = 25;
/// The maximum number of characters of an inline script that an error quotes.
const NAME_CHARACTERS: usize = 256;

/// A result within a script. The error is boxed to keep results small.
pub(crate) type Flow<T> = Result<T, Box<Fault>>;

/// A thrown exception.
#[derive(Clone, Debug)]
pub struct Fault {
    pub(crate) class: Exception,
    pub(crate) reason: String,
    /// The offset in the source, in characters.
    pub(crate) at: Option<usize>,
    pub(crate) explained: Option<ExplainedValue>,
}

/// Creates a [`Fault`] from a class and a formatted message.
macro_rules! fault {
    ($class:ident, $($message:tt)*) => {
        $crate::fault::Fault::new(tandem_common::script_failure::Exception::$class, format_args!($($message)*))
    };
}

/// Returns with a [`fault!`].
macro_rules! throw {
    ($($arguments:tt)*) => { return Err($crate::fault::fault!($($arguments)*)) };
}

pub(crate) use {fault, throw};

impl Fault {
    #[cold]
    #[inline(never)]
    pub(crate) fn new(class: Exception, reason: std::fmt::Arguments<'_>) -> Box<Fault> {
        Box::new(Fault {
            class,
            reason: reason.to_string(),
            at: None,
            explained: None,
        })
    }

    /// Sets the source offset, unless an inner expression has set it.
    #[cold]
    pub(crate) fn at(mut self: Box<Self>, at: usize) -> Box<Fault> {
        self.at.get_or_insert(at);
        self
    }

    pub(crate) fn compile_error(self, script: &Script) -> Error {
        let source = script.code();
        let id = script.id.as_deref();
        let at = self.at.unwrap_or(0);
        let length = source.chars().count();
        let start = at.saturating_sub(EXCERPT_CHARACTERS);
        let end = length.min(at + EXCERPT_CHARACTERS);
        let cuts = (
            if start > 0 { "... " } else { "" },
            if end < length { " ..." } else { "" },
        );
        self.report(
            "compile error",
            script,
            id.unwrap_or(source).to_owned(),
            [at, start, end],
            cuts,
        )
    }

    /// `statements` holds the offsets at which statements start.
    pub(crate) fn runtime_error(self, script: &Script, statements: &[usize]) -> Error {
        let source = script.code();
        let id = script.id.as_deref();
        let at = self.at.unwrap_or(0);
        let start = statements
            .iter()
            .copied()
            .filter(|start| *start <= at)
            .max()
            .unwrap_or(0);
        let end = statements
            .iter()
            .copied()
            .filter(|start| *start > at)
            .min()
            .unwrap_or_else(|| source.chars().count());
        let full_name = id.unwrap_or(source);
        let mut name: String = full_name
            .chars()
            .take_while(|letter| *letter != '\n')
            .take(NAME_CHARACTERS)
            .collect();
        if name.len() < full_name.len() {
            name.push_str(" ...");
        }
        self.report("runtime error", script, name, [at, start, end], ("", ""))
    }

    fn report(
        self,
        reason: &str,
        script: &Script,
        name: String,
        position: [usize; 3],
        (before, after): (&str, &str),
    ) -> Error {
        let [at, start, end] = position;
        let excerpt: String = script.code().chars().take(end).skip(start).collect();
        Error::ScriptFailed(Box::new(ScriptFailure {
            reason: reason.to_owned(),
            script: name,
            lang: script.lang().to_owned(),
            stack: vec![
                format!("{before}{excerpt}{after}"),
                format!("{}^---- HERE", " ".repeat(before.len() + at - start)),
            ],
            position,
            explained: self.explained,
            cause: Error::Thrown {
                class: self.class,
                reason: self.reason,
            },
        }))
    }
}

impl From<Error> for Box<Fault> {
    fn from(error: Error) -> Self {
        let class = Exception::ALL
            .iter()
            .copied()
            .find(|class| class.type_name() == error.type_name());
        Fault::new(class.unwrap_or(Exception::Runtime), format_args!("{error}"))
    }
}

impl From<Box<Fault>> for Error {
    fn from(fault: Box<Fault>) -> Self {
        Error::Thrown {
            class: fault.class,
            reason: fault.reason,
        }
    }
}
