//! Fuzz targets for the parsers, with their seeds. `scripts/check/fuzz.sh` runs them under
//! libFuzzer, and `tests/it.rs` on what that has found.
//!
//! A target may refuse any input. It fails if it panics, or does not stop when its budget says so.
//!
//! Private parsers that need little else are included by path. So the crates above `query` are not
//! built with coverage counters, and no interface is widened for a test.

#![allow(
    clippy::disallowed_methods,
    reason = "these tests stand outside of the server, with real files"
)]

mod config;
mod grok;
mod index;
pub mod mutation;
pub mod seeds;
mod shard;
mod targets;

use seeds::Samples;
use std::alloc::System;
use std::time::Duration;
use tandem_common::budget::{self, Budget, Limits};
use tandem_common::env::heap::Counting;
// The included file of the translog looks for this module in its own crate.
use tandem_shard as operation;

#[global_allocator]
static ALLOCATOR: Counting<System> = Counting(System);

const LIMITS: Limits = Limits {
    request: 256 << 20,
    total: u64::MAX,
    resident: u64::MAX,
    step: None,
};

/// A parser, with what is done with its result.
pub struct Target {
    pub name: &'static str,
    parse: fn(&[u8]),
    seeds: fn(&Samples) -> Vec<Vec<u8>>,
    /// The files and folders below `server` whose string literals are the parser's keywords.
    sources: &'static [&'static str],
}

pub static TARGETS: [Target; 10] = [
    Target {
        name: "json",
        parse: targets::json,
        seeds: seeds::json,
        sources: &["crates/common/src/json", "crates/mapping/src/field_types"],
    },
    Target {
        name: "query_string",
        parse: targets::query_string,
        seeds: seeds::query_string,
        sources: &[QUERY_SYNTAX, FIELD_TYPES],
    },
    Target {
        name: "dates",
        parse: targets::dates,
        seeds: seeds::dates,
        sources: &["crates/mapping/src/field_types/date.rs"],
    },
    Target {
        name: "painless",
        parse: targets::painless,
        seeds: seeds::painless,
        sources: &["crates/script/src"],
    },
    Target {
        name: "mustache",
        parse: targets::mustache,
        seeds: seeds::mustache,
        sources: &["crates/script/src/mustache"],
    },
    Target {
        name: "patterns",
        parse: targets::patterns,
        seeds: seeds::patterns,
        sources: &["crates/script/src/java_regex.rs"],
    },
    Target {
        name: "grok",
        parse: grok::parse,
        seeds: seeds::grok,
        sources: &["crates/ingest/src/processors/grok"],
    },
    Target {
        name: "shapes",
        parse: targets::shapes,
        seeds: seeds::shapes,
        sources: &["crates/mapping/src/geometry"],
    },
    Target {
        name: "yaml",
        parse: config::parse,
        seeds: seeds::yaml,
        sources: &["crates/config/src"],
    },
    Target {
        name: "translog",
        parse: shard::parse,
        seeds: |_| shard::seeds(),
        sources: &["crates/shard/src/translog/record.rs"],
    },
];

const QUERY_SYNTAX: &str = "crates/query/src/query/query_syntax.rs";
const FIELD_TYPES: &str = "crates/mapping/src/field_types/mod.rs";

impl Target {
    pub fn named(name: &str) -> Option<&'static Target> {
        TARGETS.iter().find(|target| target.name == name)
    }

    /// Runs an input as a request would, under a memory budget and a timeout. The thread needs the
    /// stack of a node's threads.
    pub fn run(&self, input: &[u8], timeout: Duration) {
        let parse = || Ok(budget::with_timeout(Some(timeout), || (self.parse)(input)));
        drop(Budget::new(LIMITS).enter(|| budget::guarded(parse)));
    }
}

/// Splits an input into its first lines and the rest. Missing lines are empty.
fn lines<const N: usize>(input: &[u8]) -> [String; N] {
    let mut lines = input.splitn(N, |byte| *byte == b'\n');
    std::array::from_fn(|_| String::from_utf8_lossy(lines.next().unwrap_or_default()).into_owned())
}
