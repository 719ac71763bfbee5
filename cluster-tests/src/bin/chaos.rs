//! Runs the chaos test for any duration:
//! `chaos <node program> [minutes] [seed] [fault,…] [register clients]`.

#![expect(
    clippy::print_stdout,
    reason = "the result is meant for standard output"
)]

mod arguments;

use arguments::Soak;
use std::num::NonZeroUsize;
use std::process::ExitCode;
use std::time::Duration;
use tandem_cluster_tests::chaos::nemesis::Fault;
use tandem_cluster_tests::chaos::{self, Options};

/// The percentage of requests that must succeed. One of three nodes may be down most of the time.
const SUCCESS_PERCENT_MIN: u64 = 40;
/// The minimum number of acknowledged writes per minute.
const WRITES_A_MINUTE_MIN: u64 = 5_000;

fn main() -> ExitCode {
    let (soak, options) = match parse(std::env::args().skip(1)) {
        Ok(parsed) => parsed,
        Err(problem) => {
            eprintln!(
                "{problem}\nusage: chaos <node program> [minutes] [seed] [fault,...] [register clients]"
            );
            return ExitCode::from(2);
        }
    };
    let report = chaos::run(&soak.program, &options);
    let mut shortcomings = report.shortcomings(
        WRITES_A_MINUTE_MIN * u64::from(soak.minutes),
        SUCCESS_PERCENT_MIN,
    );
    if !report.not_green.is_empty() {
        shortcomings.push("the cluster did not become whole in time".to_owned());
    }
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

fn parse(mut words: impl Iterator<Item = String>) -> Result<(Soak, Options), String> {
    let soak = Soak::parse(&mut words)?;
    let mut options = Options::new("soak", soak.seed, soak.until());
    options.fault = (Duration::from_secs(2), Duration::from_secs(5));
    options.calm = Duration::from_secs(1);
    if let Some(names) = words.next() {
        let named = names
            .split(',')
            .map(fault_named)
            .collect::<Result<Vec<Fault>, String>>()?;
        options.faults.retain(|fault| named.contains(fault));
    }
    if let Some(registers) = arguments::number::<NonZeroUsize>("register clients", words.next())? {
        // Use many clients on few documents instead of writing many documents.
        options.load.registers = registers.get();
        options.load.set = 1;
        options.load.pause = Duration::from_millis(30);
        options.stop_when_found = true;
    }
    arguments::end(words)?;
    Ok((soak, options))
}

fn fault_named(name: &str) -> Result<Fault, String> {
    let found = Fault::ALL
        .into_iter()
        .find(|fault| name == format!("{fault:?}"));
    found.ok_or_else(|| format!("there is no fault [{name}], only {:?}", Fault::ALL))
}
