//! Runs the replication chaos test for any duration: `chaos-replication <node program> [minutes] [seed]`.

#![expect(clippy::print_stdout, reason = "the result is meant for standard output")]

use std::process::ExitCode;
use std::time::Duration;
use tandem_cluster_tests::chaos::Until;
use tandem_cluster_tests::chaos::replication::{self, Options};

/// The minimum work per minute for a meaningful run.
const SNAPSHOTS_A_MINUTE_MIN: usize = 500;
const WRITES_A_MINUTE_MIN: usize = 1_000;

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    let Some(program) = arguments.next() else {
        eprintln!("usage: chaos-replication <node program> [minutes] [seed]");
        return ExitCode::from(2);
    };
    let mut number = |otherwise: u64| arguments.next().and_then(|text| text.parse().ok()).unwrap_or(otherwise);
    let (minutes, seed) = (number(10), number(u64::from(std::process::id())));
    let report = replication::run(&program, &Options::new("soak", seed, Until::Elapsed(Duration::from_secs(minutes * 60))));
    let minutes = usize::try_from(minutes).unwrap_or(usize::MAX);
    let shortcomings = report.shortcomings(SNAPSHOTS_A_MINUTE_MIN.saturating_mul(minutes), WRITES_A_MINUTE_MIN.saturating_mul(minutes));
    println!("{report}");
    for shortcoming in &shortcomings {
        println!("this run proves nothing: {shortcoming}");
    }
    if report.violations.is_empty() && shortcomings.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
