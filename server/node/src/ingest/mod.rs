//! Pipelines: those that change a document before it is indexed, and those that change a search and its hits.
//!
//! - *What it is*: a catalogue of processors, and the code that compiles a definition from the cluster state and runs it. It reads no
//!   index and sends no request.
//! - *Types to know*: [`IngestService`], [`Execution`], [`Document`].
//! - **Invariants**: a compiled pipeline depends only on its definition; stored scripts and nested pipelines are looked up when it runs.
//!   The time, growth and nesting of one document's run are bounded, and no failure handler can catch those limits.
//! - *How it fails*: a definition with the type, tag and option that are wrong; a document with the error of its processor.
//! - *How it is tested*: by scenarios that also pass on OpenSearch, and tables beside the parsers.

mod config;
mod document;
mod execution;
mod metric;
mod pipeline;
mod processors;
pub mod search;
mod service;
pub mod simulate;
mod template;

pub use document::{Document, Metadata};
pub use execution::{Execution, Verdict};
pub use pipeline::{Needs, needs, validate};
pub use processors::{grok_patterns, processor_info};
pub use service::IngestService;
