//! Ingest pipelines, which change a document before it is indexed, and search pipelines, which
//! change a search request and its hits.
//!
//! - *What it is*: a catalogue of processors, and the code that compiles a definition from the
//!   cluster state and runs it. It reads no index and sends no request.
//! - *Types to know*: [`IngestService`], [`Execution`], [`Document`].
//! - **Invariants**: a compiled pipeline depends only on its definition; stored scripts and nested
//!   pipelines are looked up when it runs. The time, growth and nesting of one document's run are
//!   bounded, and no failure handler can catch those limits.
//! - *How it fails*: an invalid definition is rejected with the processor's type, tag and option. A
//!   document fails with its processor's error.
//! - *How it is tested*: by scenarios that also pass on OpenSearch, and by table-driven tests of
//!   the parsers.
#![warn(missing_docs)]

mod config;
mod document;
mod execution;
mod metric;
mod pipeline;
pub mod preflight;
mod processors;
pub mod reports;
pub mod search;
mod service;
pub mod simulate;
mod template;

pub use document::{Document, Metadata};
pub use execution::{Execution, Verdict};
pub use pipeline::{validate, warnings};
pub use processors::{grok_patterns, processor_info};
pub use service::IngestService;
