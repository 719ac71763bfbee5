//! Scripts: Painless and Lucene expressions, which share an interpreter, and Mustache templates.
//!
//! - *What it is*: a one-pass compiler from source to a tree with resolved variables and methods,
//!   and an interpreter of that tree. It knows no index: a caller supplies doc values through
//!   [`Document`].
//! - *Types to know*: [`Script`], [`ScriptContext`], [`Compiled`], [`Runner`], [`Value`].
//! - **Invariants**: every run has a budget of steps, memory and stack. No value contains itself or
//!   nests without bound, so reference counting frees everything. No lock on a container is held
//!   while script code runs.
//! - *How it fails*: with a `script_exception` that points into the source.
//! - *How it is tested*: a table of scripts with the results and errors of OpenSearch's
//!   `_scripts/painless/_execute`.
#![warn(missing_docs)]

pub mod backtracking;
mod budget;
mod cache;
mod compiler;
pub mod contexts;
mod decimal_format;
mod document;
mod fault;
pub mod java_regex;
mod library;
mod machine;
pub mod mustache;
mod program;
pub mod renaming;
mod request;
mod runner;
mod signature;
pub mod smoothing;
mod text_pattern;
mod value;
pub mod watchdog;

pub use cache::cache_stats;
pub use contexts::ScriptContext;
pub use decimal_format::DecimalFormat;
pub use document::{Document, NoDocument};
pub use library::TokenView;
pub use machine::batch::Numbers;
pub use machine::formula::Number;
pub use request::{EXPRESSION_CONTEXTS, Script};
pub use runner::{Compiled, Runner};
pub use text_pattern::TextPattern;
pub use value::{Value, WireValue};

use compiler::Language;

#[cfg(test)]
mod tests;
