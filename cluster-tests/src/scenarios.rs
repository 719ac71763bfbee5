//! Scenarios: sequences of requests and expected responses, stored as YAML under `scenarios/` (see
//! its README).
//!
//! A scenario uses only HTTP, so the same file tests both Tandem and OpenSearch. Loading is strict
//! (an unknown key is an error), because a misspelt expectation could never fail. There are no
//! retries: a step is sent once, unless it has `within_seconds`. Such a step is repeated until its
//! expectations hold or the time is up.

mod expect;
mod file;
mod path;
mod run;

pub use expect::Expect;
pub use file::{Body, Difference, Scenario, ScenarioFile, Step, load, load_all};
pub use run::{Outcome, Runner, Server, Tally};
