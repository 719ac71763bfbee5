//! Runs the replication chaos test for any duration:
//! `chaos-replication <node program> [minutes] [seed]`.

#![expect(
    clippy::print_stdout,
    reason = "the result is meant for standard output"
)]

mod arguments;

use arguments::Soak;
use std::process::ExitCode;
use tandem_cluster_tests::chaos::replication::{self, Options};

/// The minimum work per minute for a meaningful run.
const SNAPSHOTS_A_MINUTE_MIN: usize = 500;
const WRITES_A_MINUTE_MIN: usize = 1_000;

fn main() -> ExitCode {
    let soak = match parse(std::env::args().skip(1)) {
        Ok(parsed) => parsed,
        Err(problem) => {
            eprintln!("{problem}\nusage: chaos-replication <node program> [minutes] [seed]");
            return ExitCode::from(2);
        }
    };
    let report = replication::run(
        &soak.program,
        &Options::new("soak", soak.seed, soak.until()),
    );
    let minutes = usize::try_from(soak.minutes).unwrap_or(usize::MAX);
    let shortcomings = report.shortcomings(
        SNAPSHOTS_A_MINUTE_MIN.saturating_mul(minutes),
        WRITES_A_MINUTE_MIN.saturating_mul(minutes),
    );
    println!("{report}");
    for shortcoming in &shortcomings {
        println!("this run proves nothing: {shortcoming}");
    }
    if report.violations.is_empty() && shortcomings.is_empty() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

fn parse(mut words: impl Iterator<Item = String>) -> Result<Soak, String> {
    let soak = Soak::parse(&mut words)?;
    arguments::end(words)?;
    Ok(soak)
}
