//! Runs the chaos test for any duration: `chaos <node program> [minutes] [seed] [fault,…] [register clients]`.

#![expect(clippy::print_stdout, reason = "the result is meant for standard output")]

use std::process::ExitCode;
use std::time::Duration;
use tandem_cluster_tests::chaos::nemesis::Fault;
use tandem_cluster_tests::chaos::{self, Options, Until};

/// The percentage of requests that must succeed. One of three nodes may be down most of the time.
const SUCCESS_PERCENT_MIN: u64 = 40;
/// The minimum number of acknowledged writes per minute.
const WRITES_A_MINUTE_MIN: u64 = 5_000;

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    let Some(program) = arguments.next() else {
        eprintln!("usage: chaos <node program> [minutes] [seed] [fault,...] [register clients]");
        return ExitCode::from(2);
    };
    let mut number = |otherwise: u64| arguments.next().and_then(|text| text.parse().ok()).unwrap_or(otherwise);
    let (minutes, seed) = (number(10), number(u64::from(std::process::id())));
    let mut options = Options::new("soak", seed, Until::Elapsed(Duration::from_secs(minutes * 60)));
    options.fault = (Duration::from_secs(2), Duration::from_secs(5));
    options.calm = Duration::from_secs(1);
    if let Some(names) = arguments.next() {
        let named = |fault: &Fault| names.split(',').any(|name| name == format!("{fault:?}"));
        options.faults.retain(named);
    }
    if let Some(registers) = arguments.next().and_then(|text| text.parse().ok()) {
        // Use many clients on few documents instead of writing many documents.
        options.load.registers = registers;
        options.load.set = 1;
        options.load.pause = Duration::from_millis(30);
        options.stop_when_found = true;
    }
    let report = chaos::run(&program, &options);
    let mut shortcomings = report.shortcomings(WRITES_A_MINUTE_MIN * minutes, SUCCESS_PERCENT_MIN);
    if !report.not_green.is_empty() {
        shortcomings.push("the cluster did not become whole in time".to_owned());
    }
    println!("{report}");
    for shortcoming in &shortcomings {
        println!("this run proves nothing: {shortcoming}");
    }
    if report.violations.is_empty() && shortcomings.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
