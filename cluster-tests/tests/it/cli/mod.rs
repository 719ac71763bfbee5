//! The command line, run as a user runs it.

mod alter;
mod archive;
mod demo;
mod export;
mod failover;
mod groups;
mod load;
mod passwords;
mod read_only;
mod snapshots;
mod standby_advice;
mod unreadable;

use crate::NODE;
use serde_json::Value;
use std::process::{Command, Output, Stdio};
use std::time::Duration;
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode};

/// How long a test waits for a condition.
const LIMIT: Duration = Duration::from_secs(90);

/// The result of running a command.
#[derive(Debug)]
pub(crate) struct Ran {
    code: Option<i32>,
    pub(crate) printed: String,
    pub(crate) errors: String,
}

impl Ran {
    fn of(output: Output) -> Self {
        let [printed, errors] =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        Ran {
            code: output.status.code(),
            printed,
            errors,
        }
    }

    #[track_caller]
    pub(crate) fn ends_with(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "{}\n{}", self.printed, self.errors);
        self
    }

    /// Asserts that standard output or error contains each of `parts`.
    #[track_caller]
    pub(crate) fn says(&self, parts: &[&str]) {
        for part in parts {
            assert!(
                self.printed.contains(part) || self.errors.contains(part),
                "[{part}] is not in\n{}\n{}",
                self.printed,
                self.errors
            );
        }
    }

    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.printed)
            .unwrap_or_else(|error| panic!("{error}: {}", self.printed))
    }
}

/// Builds a `tandem` command with these arguments, without a terminal.
pub(crate) fn command(words: &str) -> Command {
    let mut command = Command::new(NODE);
    command
        .args(words.split_whitespace())
        .stdin(Stdio::null())
        .env_remove("BROWSER")
        .env_remove("CLICOLOR_FORCE");
    command
}

pub(crate) fn run(command: &mut Command) -> Ran {
    Ran::of(command.output().unwrap())
}

/// Runs a command against a node, as its administrator if it is secured.
pub(crate) fn at(node: &TestNode, words: &str) -> Ran {
    let mut command = command(words);
    command.env("TANDEM_URL", node.url());
    if node.url().starts_with("https://") {
        command
            .env("TANDEM_CACERT", node.ca_file())
            .env("TANDEM_PASSWORD", ADMIN_PASSWORD);
    }
    run(&mut command)
}

/// Runs a command that the doctor has printed, which must succeed.
pub(crate) fn follow_advice(node: &TestNode, command: &Value) {
    at(
        node,
        command.as_str().unwrap().strip_prefix("tandem ").unwrap(),
    )
    .ends_with(0);
}

pub(crate) fn in_shell(node: &TestNode, line: &str) -> Ran {
    let script = format!("tandem() {{ \"$NODE\" \"$@\"; }}; {line}");
    run(Command::new("sh")
        .args(["-c", &script])
        .env("NODE", NODE)
        .env("TANDEM_URL", node.url())
        .stdin(Stdio::null()))
}

/// The findings of the doctor's `check`.
pub(crate) fn findings(node: &TestNode, check: &str) -> Vec<Value> {
    let report = at(node, "doctor --json").json();
    report["findings"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|finding| finding["check"] == check)
        .cloned()
        .collect()
}
